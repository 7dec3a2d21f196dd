/* Makes a folder equal to a set of keys (see export_folder.h).
 *
 * 1. We compare each name with the disk, and refuse if anything is in the way
 *    that no export has made (export_compare.h).
 * 2. We add the new names to FOLDER_LIST. So even after a crash, the list has
 *    every file that we have made, and leads to every stage.
 * 3. We make the new and changed files in stages, and sync them. If the disk is
 *    full or rejects a name, we stop here, and no file has changed.
 * 4. We rename them into place, and delete our files whose keys are gone.
 * 5. We sync the folders, and take the deleted names off the list.
 *
 * A stage is a subfolder FOLDER_STAGE in the folder to which a file belongs. So
 * the file is on the right volume, and inherits that folder's default ACL. A
 * new subfolder is staged with all its content, and moves into place as a
 * whole. */

#include "src/cli/transfer/export_folder.h"

#include <stdatomic.h>
#include <sys/file.h>
#include <unistd.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/export_compare.h"
#include "src/cli/transfer/export_disk.h"
#include "src/cli/transfer/folder_names.h"
#include "src/os/platform.h"
#include "src/os/vfs.h"

/* The state of one call of export_folder_write. */
struct writing {
    struct export_folder *f;
    struct folder_tree *tree;
    struct errmsg *em;
    struct place place;  /* where the current entry belongs */
    struct place staged; /* where it waits */
};

typedef int entry_step(struct writing *w, struct folder_entry *e);

/* Like disk_result(call), for a call that changes the disk. */
#define CHANGE(w, call)                                                        \
    ((w)->f->before_change != nullptr &&                                       \
             (errno = -(w)->f->before_change()) != 0                           \
         ? -errno                                                              \
         : disk_result(call))

/* Call `step` for the folder itself, and then for each entry. */
static int for_each(struct writing *w, const char *title, entry_step *step)
{
    int rc = disk_report(w->f, step(w, &w->tree->top), "", w->em);

    for (size_t i = 0; rc == 0 && i < w->tree->n; i++) {
        struct folder_entry *e = w->tree->entries[i];

        meter_count(&progress_line, title, i, w->tree->n, "files");
        rc = disk_report(w->f, step(w, e), e->name, w->em);
    }
    return rc;
}

/* --- stages --- */

/* Delete `name` with all that it holds. */
static int remove_all(const struct writing *w, int parent, const char *name)
{
    int fd = disk_result(openat(parent, name, DISK_OPEN_FOLDER));
    struct buf names = {};

    if (fd < 0) {
        return fd == -ENOENT ? 0 : CHANGE(w, unlinkat(parent, name, 0));
    }
    int rc = disk_read_names(fd, ".", &names);

    for (struct bytes rest = buf_bytes(&names); rc == 0 && rest.len > 0;) {
        rc = remove_all(w, fd, (const char *)text_cut(&rest, '\0').data);
    }
    buf_release(&names);
    (void)close(fd);
    return rc < 0 ? rc : CHANGE(w, unlinkat(parent, name, AT_REMOVEDIR));
}

/* A stage may also be left over from a crash. */
static int remove_stage(struct writing *w, struct folder_entry *e)
{
    int fd =
        e->is_folder ? disk_open_folder(w->f, text_bytes(e->name)) : -ENOENT;
    int rc = fd < 0 ? fd : remove_all(w, fd, FOLDER_STAGE);

    place_release(&w->staged);
    e->has_stage = false;
    disk_close(fd);
    return rc == -ENOENT ? 0 : rc;
}

/* Move w->staged to where `e` waits. We create the stage if it is missing. */
static int find_staged(struct writing *w, const struct folder_entry *e)
{
    struct folder_entry *home = e->parent;
    AUTO_BUF path = {};
    int rc = 0;

    while (home->is_missing) {
        home = home->parent;
    }
    buf_printf(&path, "%s" FOLDER_STAGE "/", home->name);
    if (!home->has_stage) {
        rc = place_find(&w->staged, w->f, buf_cstr(&path));
        rc = rc < 0 ? rc
                    : CHANGE(w, mkdirat(w->staged.parent, FOLDER_STAGE, 0700));
        home->has_stage = rc == 0;
    }
    buf_append_str(&path, e->name + strlen(home->name));
    return rc < 0 ? rc : place_find(&w->staged, w->f, buf_cstr(&path));
}

/* --- step 3: making the new files --- */

/* The new file `fd` will replace `e`. Give it the ACL and the other extended
 * attributes that the operator has set. */
static int keep_attributes(struct writing *w, const struct folder_entry *e,
                           int fd)
{
    int rc = place_find(&w->place, w->f, e->name);
    int old = rc < 0 ? rc
                     : disk_result(openat(w->place.parent, w->place.name,
                                          DISK_OPEN_FILE));

    rc = old < 0 ? old : CHANGE(w, platform_copy_attributes(old, fd));
    disk_close(old);
    return rc;
}

/* Only root can give a file away, so we set the owner if we can. If we cannot
 * even set the group, we must not pass its rights on to our own group. */
static int set_access(int fd, struct file_access a)
{
    if (fchown(fd, a.owner, a.group) < 0 &&
        fchown(fd, (uid_t)-1, a.group) < 0) {
        a.mode &= ~(mode_t)(S_ISGID | S_IRWXG);
    }
    return fchmod(fd, a.mode);
}

static int create_staged(const struct writing *w, bool is_folder)
{
    const struct place *p = &w->staged;

    if (!is_folder) {
        return CHANGE(w, openat(p->parent, p->name,
                                O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    }
    int rc = CHANGE(w, mkdirat(p->parent, p->name, 0700));

    return rc < 0 ? rc
                  : disk_result(openat(p->parent, p->name, DISK_OPEN_FOLDER));
}

static int stage(struct writing *w, struct folder_entry *e)
{
    if (!e->is_missing) {
        return 0;
    }
    int rc = find_staged(w, e);
    int fd = rc < 0 ? rc : create_staged(w, e->is_folder);

    if (fd == -EEXIST) {
        folder_tree_add_problem(w->tree, w->f->path, text_bytes(e->name),
                                "this volume cannot tell this name from that "
                                "of another key: rename one of them");
    }
    if (fd < 0) {
        return fd;
    }
    alloc_announce(e->len);
    for (size_t at = 0; rc >= 0 && at < e->len; at += (size_t)rc) {
        rc = CHANGE(w, (int)write(fd, (char *)e->value + at, e->len - at));
    }
    if (rc >= 0 && e->is_ours) {
        rc = keep_attributes(w, e, fd);
    }
    rc = rc < 0 ? rc : CHANGE(w, set_access(fd, e->access));
    platform_begin_write_out(fd, 0, e->len);
    return close(fd) < 0 && rc == 0 ? -errno : rc;
}

/* Sync and close `fd`, which may be an error instead. */
static int sync_and_close(const struct writing *w, int fd)
{
    int rc = fd < 0 ? fd : vfs_sync_result(CHANGE(w, platform_sync(fd)));

    disk_close(fd);
    return rc;
}

static int sync_staged(struct writing *w, struct folder_entry *e)
{
    if (!e->is_missing) {
        return 0;
    }
    int rc = find_staged(w, e);

    return rc < 0 ? rc
                  : sync_and_close(
                        w, disk_result(openat(w->staged.parent, w->staged.name,
                                              DISK_OPEN_FILE)));
}

/* We sync only after we have written all files. The disk has most of them by
 * then, and one commit of its journal serves them all. But each sync still
 * waits for the disk to flush its cache. The kernel merges the flushes that
 * wait at the same time, so we sync many files in several threads. */
constexpr size_t SYNCERS_MAX = 16;
constexpr size_t FILES_PER_SYNCER = 32;

struct syncer {
    struct writing w;    /* has its own places */
    atomic_size_t *next; /* the first entry that no syncer has taken */
    const struct meter *meter;
    uv_thread_t thread;
    int rc;
    const char *name; /* of the entry that has failed */
};

static void run_syncer(void *arg)
{
    struct syncer *s = arg;
    const struct folder_tree *t = s->w.tree;

    for (size_t i; s->rc == 0 && (i = (*s->next)++) < t->n;) {
        meter_count(s->meter, "syncing", i, t->n, "files");
        s->name = t->entries[i]->name;
        s->rc = sync_staged(&s->w, t->entries[i]);
    }
    *s->next = t->n; /* after a failure, this stops the others */
    place_release(&s->w.staged);
}

static size_t count_missing(const struct folder_tree *t)
{
    size_t n = 0;

    for (size_t i = 0; i < t->n; i++) {
        n += t->entries[i]->is_missing;
    }
    return n;
}

/* The first syncer runs on our own thread. So if the system refuses us further
 * threads, we are only slower. */
static int sync_all_staged(const struct writing *w)
{
    size_t n =
        min_size(1 + count_missing(w->tree) / FILES_PER_SYNCER, SYNCERS_MAX);
    struct syncer all[SYNCERS_MAX];
    atomic_size_t next = 0;
    size_t n_started = 1;

    for (size_t i = 0; i < SYNCERS_MAX; i++) {
        all[i] = (struct syncer){
            .w = {.f = w->f, .tree = w->tree, .staged.parent = -1},
            .next = &next,
            .meter = i == 0 ? &progress_line : nullptr,
        };
    }
    while (n_started < n && uv_thread_create(&all[n_started].thread, run_syncer,
                                             &all[n_started]) == 0) {
        n_started++;
    }
    run_syncer(&all[0]);
    const struct syncer *result = &all[0];

    for (size_t i = 1; i < n_started; i++) {
        (void)uv_thread_join(&all[i].thread);
        result = result->rc < 0 ? result : &all[i];
    }
    return disk_report(w->f, result->rc, result->name, w->em);
}

/* --- step 4: changing the files --- */

static int rename_staged(struct writing *w, const struct folder_entry *e,
                         bool may_replace)
{
    struct stat st;
    int rc = find_staged(w, e);

    rc = rc < 0 ? rc : place_find(&w->place, w->f, e->name);
    /* Somebody may have created this file since step 1. */
    if (rc == 0 && !may_replace && place_stat(&w->place, &st) == 0) {
        return -EEXIST;
    }
    e->parent->needs_sync = true;
    return rc < 0 ? rc
                  : CHANGE(w, renameat(w->staged.parent, w->staged.name,
                                       w->place.parent, w->place.name));
}

static int move_into_place(struct writing *w, struct folder_entry *e)
{
    if (!e->is_missing) {
        return 0;
    }
    /* The content of a new subfolder has already moved with it. A name that we
     * have cleared may still be in the kernel's cache under its new spelling.
     */
    int rc = e->parent->is_missing
                 ? 0
                 : rename_staged(w, e, e->is_ours || e->is_cleared);

    if (rc == 0) {
        e->is_ours = true;
        e->was_executable = e->is_executable;
        w->f->n_written += !e->is_folder;
    }
    return rc;
}

static bool is_obsolete(const struct folder_entry *e)
{
    return e->is_ours && !e->is_wanted;
}

static int delete_entry(struct writing *w, struct folder_entry *e)
{
    int flags = e->is_folder ? AT_REMOVEDIR : 0;
    int rc = place_find(&w->place, w->f, e->name);

    rc = rc < 0 ? rc
                : CHANGE(w, unlinkat(w->place.parent, w->place.name, flags));
    if (e->is_folder && (rc == -ENOTEMPTY || rc == -EEXIST || rc == -EBUSY)) {
        return 0; /* it holds somebody else's files, or is a mount point */
    }
    if (rc < 0 && rc != -ENOENT) {
        return disk_report(w->f, rc, e->name, w->em);
    }
    e->is_ours = false;
    e->needs_sync = false;
    e->parent->needs_sync = true;
    w->f->n_deleted += !e->is_folder;
    return 0;
}

/* We go backwards, so that a subfolder comes after its content. */
static int delete_obsolete(struct writing *w, bool only_in_way)
{
    int rc = 0;

    for (size_t i = w->tree->n; rc == 0 && i > 0; i--) {
        struct folder_entry *e = w->tree->entries[i - 1];

        if (is_obsolete(e) && (e->is_in_way || !only_in_way)) {
            meter_count(&progress_line, "deleting", w->tree->n - i, w->tree->n,
                        "files");
            rc = delete_entry(w, e);
        }
    }
    return rc;
}

/* We delete as late as we can, so that a renamed file is never missing under
 * both names. */
static int change_files(struct writing *w)
{
    int rc = delete_obsolete(w, true);

    rc = rc < 0 ? rc : for_each(w, "moving into place", move_into_place);
    return rc < 0 ? rc : delete_obsolete(w, false);
}

/* --- steps 2 and 5: the list --- */

static int sync_folder(struct writing *w, struct folder_entry *e)
{
    if (!e->needs_sync) {
        return 0;
    }
    e->needs_sync = false;
    return sync_and_close(w, disk_open_folder(w->f, text_bytes(e->name)));
}

static int replace_list(struct writing *w, const struct buf *list)
{
    char name[] = FOLDER_LIST;
    struct folder_entry e = {
        .name = name,
        .value = list->data,
        .len = list->len,
        .parent = &w->tree->top,
        .is_missing = true,
        .access = disk_access_inside(w->tree->top.access, false),
    };
    int rc = stage(w, &e);

    rc = rc < 0 ? rc : sync_staged(w, &e);
    rc = rc < 0 ? rc : rename_staged(w, &e, true);
    return rc < 0 ? rc : sync_folder(w, e.parent);
}

/* Replace the list if it is out of date. See folder_tree_put_list for
 * `has_missing`. */
static int save_list(struct writing *w, bool has_missing)
{
    struct buf list = {};

    folder_tree_put_list(w->tree, has_missing, &list);
    int rc = bytes_equal(buf_bytes(&list), buf_bytes(&w->f->list))
                 ? 0
                 : replace_list(w, &list);

    buf_release(&w->f->list);
    w->f->list = list;
    return disk_report(w->f, rc, FOLDER_LIST, w->em);
}

/* --- the whole export --- */

static bool has_changes(const struct folder_tree *t)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->entries[i]->is_missing || is_obsolete(t->entries[i])) {
            return true;
        }
    }
    return false;
}

/* Carry out steps 2 to 5. */
static int update(struct writing *w)
{
    int rc = save_list(w, true);

    if (rc < 0) {
        return rc;
    }
    rc = for_each(w, "writing", stage);
    rc = rc < 0 ? rc : sync_all_staged(w);
    rc = rc < 0 ? rc : change_files(w);
    if (rc < 0) {
        /* Keep the first error. But the list must not claim the names that we
         * have failed to make. */
        w->em = nullptr;
    }
    int end_rc = for_each(w, "cleaning up", remove_stage);

    end_rc = end_rc < 0 ? end_rc : for_each(w, "syncing", sync_folder);
    end_rc = end_rc < 0 ? end_rc : save_list(w, false);
    return rc < 0 ? rc : end_rc;
}

/* The lock ends with our process, so a crash cannot leave it behind. But an
 * export that is suspended keeps it, and the log should tell that. */
static int open_and_lock(struct export_folder *f)
{
    f->fd = open(f->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = f->fd < 0 ? -errno : disk_result(flock(f->fd, LOCK_EX | LOCK_NB));

    if (rc == -EWOULDBLOCK) {
        (void)fprintf(stderr,
                      "waiting for another export, or another program that has "
                      "locked %s, to end\n",
                      f->path);
        rc = disk_result(flock(f->fd, LOCK_EX));
    }
    return rc;
}

int export_folder_open(struct export_folder *f, const char *path,
                       const char *prefix, struct errmsg *em)
{
    int rc;

    *f = (struct export_folder){
        .path = xasprintf("%s%s", path, text_ends_in(path, "/") ? "" : "/")};
    folder_tree_init(&f->tree, prefix);
    rc = open_and_lock(f);
    if (rc < 0) {
        return rc == -ENOENT ? 0 : errmsg_set(em, rc, "%s", path);
    }
    rc = disk_read_file(f->fd, FOLDER_LIST, &f->list);
    f->tree.position =
        folder_tree_listed_position(&f->tree, buf_bytes(&f->list));
    return rc == -ENOENT ? 0 : disk_report(f, rc, FOLDER_LIST, em);
}

void export_folder_close(struct export_folder *f)
{
    disk_close(f->fd);
    folder_tree_release(&f->tree);
    buf_release(&f->list);
    xfree(f->path);
}

const char *export_folder_why_empty(const struct export_folder *f)
{
    return f->has_any_key ? "only keys that are no files begin with"
                          : "no key begins with";
}

/* We empty a folder only if its keys have been deleted. Otherwise the prefix is
 * mistyped, or we have asked a new cluster or the wrong one. */
static int check_keys(struct export_folder *f, struct errmsg *em)
{
    if (f->tree.n_keys == 0 && !f->is_same_history) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s %s, so nothing was changed: "
                           "check the prefix and the cluster, or delete the "
                           "files in %s yourself",
                           export_folder_why_empty(f), f->tree.prefix, f->path);
    }
    folder_tree_check(&f->tree);
    if (f->tree.problems.len > 0) {
        return errmsg_text(em, ERR_REFUSED,
                           "the keys above cannot be files, so nothing was "
                           "changed: rename or delete them");
    }
    return 0;
}

static int create_folder(struct export_folder *f, struct errmsg *em)
{
    int rc = vfs_make_dirs(vfs_posix(), f->path, em);

    if (rc < 0) {
        return rc;
    }
    rc = open_and_lock(f);
    if (rc < 0) {
        return errmsg_set(em, rc, "%s", f->path);
    }
    if (faccessat(f->fd, FOLDER_LIST, F_OK, 0) == 0) {
        return errmsg_text(em, ERR_CHANGED, "another export has created %s",
                           f->path);
    }
    return 0;
}

static int take_list(struct export_folder *f, struct errmsg *em)
{
    int rc = folder_tree_read_list(&f->tree, buf_bytes(&f->list), em);

    folder_tree_sort(&f->tree);
    return rc < 0 ? errmsg_prefix(em, rc, "%s", f->path) : 0;
}

int export_folder_write(struct export_folder *f, struct errmsg *em)
{
    struct writing w = {.f = f,
                        .tree = &f->tree,
                        .em = em,
                        .place.parent = -1,
                        .staged.parent = -1};
    int rc = check_keys(f, em);

    if (rc == 0 && f->fd < 0) {
        rc = create_folder(f, em);
    }
    rc = rc < 0 ? rc : take_list(f, em);
    rc = rc < 0 ? rc : for_each(&w, "cleaning up", remove_stage);
    rc = rc < 0 ? rc : export_compare(f, em);
    if (rc == 0) {
        /* The position moves with each write to the cluster. That alone is no
         * reason to write the list. */
        if (has_changes(&f->tree) ||
            f->position.epoch != f->tree.position.epoch) {
            f->tree.position = f->position;
        }
        rc = update(&w);
        /* If this fails, the next export removes the stage. */
        (void)remove_stage(&w, &f->tree.top);
    }
    place_release(&w.place);
    place_release(&w.staged);
    return rc;
}
