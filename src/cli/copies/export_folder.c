/* Makes a folder equal to a set of keys (see export_folder.h).
 *
 * 1. We compare each name with the disk, and refuse if anything is in the way
 *    that no export has made.
 * 2. We make the new and changed files and subfolders in FOLDER_STAGE, and sync
 *    them all at once. If the disk is full, we stop here, and nothing has
 *    changed.
 * 3. We add their names to FOLDER_LIST. So even after a crash, the list has
 *    every file that we have made.
 * 4. We rename them into place, and delete our files whose keys are gone.
 * 5. We sync again, and take the deleted names off the list.
 *
 * We never follow a link inside the folder. That is why we open each subfolder
 * by itself with openat, and do not use the vfs, which works with paths. */

#include "src/cli/copies/export_folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/copies/folder_names.h"
#include "src/os/platform.h"
#include "src/os/vfs.h"

#define OPEN_FOLDER (O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)

/* The subfolder that we have opened last. The entries are sorted, so the next
 * one is usually in the same subfolder. To delete or replace a subfolder, we
 * open the one above it. So we never keep one that we have removed. */
struct last_parent {
    struct bytes name; /* with its slash; borrowed from an entry */
    int fd;            /* or -1 */
};

/* The state of one call of export_folder_write. */
struct writing {
    struct export_folder *f;
    struct folder_tree *tree;
    struct errmsg *em;
    struct stat top; /* of the folder itself */
    struct buf list; /* what FOLDER_LIST holds at the moment */
    int stage;       /* FOLDER_STAGE, or -1 */
    struct last_parent *last;
};

/* Where an entry is on the disk. */
struct place {
    int parent; /* the folder that holds it; borrowed until find_place */
    char name[NAME_MAX + 1];
};

/* --- access to files --- */

/* Turn the result of a system call into a result of ours. */
static int result(int rc)
{
    return rc < 0 ? -errno : rc;
}

/* Like result(call), for a call that changes the disk. */
#define CHANGE(w, call)                                                        \
    ((w)->f->before_change != NULL && (errno = -(w)->f->before_change()) != 0  \
         ? -errno                                                              \
         : result(call))

static void close_if_open(int fd)
{
    if (fd >= 0) {
        (void)close(fd);
    }
}

/* If `rc` is an error, report it for the file `name`. Returns `rc`. */
static int report(const struct writing *w, int rc, const char *name)
{
    struct buf shown = {0};

    if (rc < 0) {
        text_put_shown(&shown, text_bytes(name));
        (void)errmsg_set(w->em, rc, "%s%s", w->f->path, buf_cstr(&shown));
        buf_release(&shown);
    }
    return rc;
}

/* Show that a step has got to the entry with the index `i`. */
static void show_progress(const struct writing *w, const char *step, size_t i)
{
    meter_count(&progress_line, step, i, w->tree->n, "files");
}

static void copy_name(char out[static NAME_MAX + 1], struct bytes name)
{
    ASSERT(name.len <= NAME_MAX);
    memcpy(out, name.data, name.len);
    out[name.len] = '\0';
}

/* Open the subfolder `path`, or the folder itself if `path` is empty. */
static int open_subfolder(const struct writing *w, struct bytes path)
{
    int fd = result(fcntl(w->f->fd, F_DUPFD_CLOEXEC, 0));

    while (fd >= 0 && path.len > 0) {
        char name[NAME_MAX + 1];
        int above = fd;

        copy_name(name, text_cut(&path, '/'));
        fd = result(openat(above, name, OPEN_FOLDER));
        (void)close(above);
    }
    return fd;
}

/* Open the folder that holds `e`. Returns -ENOENT if one of the folders on the
 * way is missing, or is a file or a link. */
static int find_place(const struct writing *w, const struct folder_entry *e,
                      struct place *p)
{
    struct bytes name = {(const uint8_t *)e->name,
                         strlen(e->name) - e->is_folder};
    const uint8_t *slash = text_find_last(name, '/');
    struct bytes parent = {name.data,
                           slash == NULL ? 0 : (size_t)(slash - name.data) + 1};

    if (w->last->fd < 0 || !bytes_equal(w->last->name, parent)) {
        int fd = open_subfolder(w, parent);

        if (fd < 0) {
            return fd == -ENOTDIR || fd == -ELOOP ? -ENOENT : fd;
        }
        close_if_open(w->last->fd);
        *w->last = (struct last_parent){parent, fd};
    }
    p->parent = w->last->fd;
    copy_name(p->name,
              (struct bytes){name.data + parent.len, name.len - parent.len});
    return 0;
}

static int stat_place(const struct place *p, struct stat *st)
{
    return result(fstatat(p->parent, p->name, st, AT_SYMLINK_NOFOLLOW));
}

static int read_file(int parent, const char *name, struct buf *out)
{
    int fd = result(
        openat(parent, name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    int n;

    if (fd < 0) {
        return fd;
    }
    while ((n = result((int)read(fd, buf_reserve(out, 64 * KiB), 64 * KiB))) >
           0) {
        buf_commit(out, (size_t)n);
    }
    (void)close(fd);
    return n;
}

/* Append the names in a subfolder to `out`, each followed by a 0 byte. */
static int read_names(int parent, const char *name, struct buf *out)
{
    int fd = openat(parent, name, OPEN_FOLDER);
    DIR *d = fd < 0 ? NULL : fdopendir(fd);
    const struct dirent *e;
    int rc;

    if (d == NULL) {
        rc = -errno;
        close_if_open(fd);
        return rc;
    }
    for (errno = 0; (e = readdir(d)) != NULL; errno = 0) {
        if (strcmp(e->d_name, ".") != 0 && strcmp(e->d_name, "..") != 0) {
            buf_append(out, e->d_name, strlen(e->d_name) + 1);
        }
    }
    rc = -errno;
    (void)closedir(d);
    return rc;
}

/* --- owners and modes --- */

/* We drop the bits setuid and setgid of a file, as a write to it would. */
static struct file_access access_of(const struct stat *st)
{
    return (struct file_access){st->st_uid, st->st_gid,
                                st->st_mode &
                                    (S_ISDIR(st->st_mode) ? 07777 : 0777)};
}

/* Return the access to a new entry in a folder. A file may hold a password, so
 * it is never open to everybody. It belongs to the folder's owner, and the
 * folder's group can read it if it can read the folder. */
static struct file_access access_inside(struct file_access folder,
                                        bool is_folder)
{
    folder.mode = is_folder ? 0700 | (folder.mode & (S_ISGID | 0050))
                            : 0600 | (folder.mode & 0040);
    return folder;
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

/* --- step 1: comparing the names with the disk --- */

static void add_problem(const struct writing *w, const struct folder_entry *e,
                        const char *why)
{
    struct bytes name = text_bytes(e->name);

    name.len -= e->is_folder;
    folder_tree_add_problem(w->tree, w->f->path, name, why);
}

static bool has_kind(const struct folder_entry *e, const struct stat *st)
{
    return e->is_folder ? S_ISDIR(st->st_mode) : S_ISREG(st->st_mode);
}

/* Return whether a file is the one that a crashed export meant to write. */
static bool is_as_planned(const struct folder_entry *e, const struct place *p,
                          const struct stat *st)
{
    struct buf content = {0};
    bool is_equal = (uint64_t)st->st_size == e->planned_size &&
                    read_file(p->parent, p->name, &content) == 0 &&
                    crc32c(0, content.data, content.len) == e->planned_crc;

    buf_release(&content);
    return is_equal;
}

/* Check that an entry of the list still exists. If somebody has replaced it,
 * for example by a link, it is no longer ours. */
static int check_ours(const struct writing *w, struct folder_entry *e)
{
    struct place p;
    struct stat st;
    int rc = find_place(w, e, &p);

    rc = rc < 0 ? rc : stat_place(&p, &st);
    e->is_ours = rc == 0 && has_kind(e, &st) &&
                 (!e->is_in_doubt || is_as_planned(e, &p, &st));
    return rc == -ENOENT ? 0 : report(w, rc, e->name);
}

/* A key may turn from a file into a folder, or back. Return whether we may
 * delete the file or folder `name`, with all that it holds, and mark it as in
 * the way. `name` has no slash at its end. */
static bool can_clear(const struct writing *w, struct buf *name)
{
    struct folder_entry *e = folder_tree_find(w->tree, buf_bytes(name));
    struct buf names = {0};
    struct place p;
    bool ok;

    if (e == NULL || !e->is_ours) {
        buf_append_byte(name, '/');
        e = folder_tree_find(w->tree, buf_bytes(name));
    }
    if (e == NULL || !e->is_ours) {
        return false;
    }
    e->is_in_way = true;
    if (!e->is_folder) {
        return true;
    }
    ok = find_place(w, e, &p) == 0 && read_names(p.parent, p.name, &names) == 0;
    for (struct bytes rest = buf_bytes(&names); ok && rest.len > 0;) {
        struct bytes part = text_cut(&rest, '\0');

        name->len = strlen(e->name);
        buf_append(name, part.data, part.len);
        ok = can_clear(w, name);
    }
    buf_release(&names);
    return ok;
}

static bool has_value(const struct folder_entry *e, const struct place *p,
                      const struct stat *st)
{
    struct buf content = {0};
    bool is_equal =
        (uint64_t)st->st_size == e->len &&
        read_file(p->parent, p->name, &content) == 0 &&
        bytes_equal(buf_bytes(&content), (struct bytes){e->value, e->len});

    buf_release(&content);
    return is_equal;
}

/* Decide about a wanted entry whose name exists on the disk. */
static void compare_existing(const struct writing *w, struct folder_entry *e,
                             const struct place *p, const struct stat *st)
{
    struct buf name = {0};
    bool can_replace = e->is_ours;

    if (has_kind(e, st)) {
        e->access = access_of(st);
        e->is_missing = !e->is_folder && !has_value(e, p, st);
    } else {
        buf_append(&name, e->name, strlen(e->name) - e->is_folder);
        can_replace = can_clear(w, &name);
        buf_release(&name);
    }
    if (e->is_missing && !can_replace) {
        add_problem(w, e,
                    S_ISDIR(st->st_mode)
                        ? "a key needs the name of this folder, but not all of "
                          "it is from an export: move it away"
                        : "a key needs this name, but no export has made what "
                          "is there: move it away");
    } else if (!e->is_missing && !e->is_folder) {
        w->f->n_unchanged++;
        w->f->n_foreign += !e->is_ours;
    }
}

/* Check that we will be able to rename `e` into the folder `parent`. */
static void check_parent(const struct writing *w, const struct folder_entry *e,
                         int parent)
{
    struct stat st;

    if (faccessat(parent, ".", W_OK, 0) < 0) {
        add_problem(w, e, err_str(-errno));
    } else if (fstat(parent, &st) == 0 && st.st_dev != w->top.st_dev) {
        add_problem(w, e,
                    "it is on another volume: export that subfolder by itself");
    }
}

static int compare_wanted(const struct writing *w, struct folder_entry *e)
{
    struct place p;
    struct stat st;
    int rc = find_place(w, e, &p);

    e->is_missing = true;
    e->access = access_inside(e->parent != NULL ? e->parent->access
                                                : access_of(&w->top),
                              e->is_folder);
    rc = rc < 0 ? rc : stat_place(&p, &st);
    if (rc == 0) {
        compare_existing(w, e, &p, &st);
    }
    /* We find the place again, because compare_existing may have left it. */
    if (e->is_missing && find_place(w, e, &p) == 0) {
        check_parent(w, e, p.parent);
    }
    return rc == -ENOENT ? 0 : report(w, rc, e->name);
}

static int compare(struct writing *w)
{
    struct folder_tree *t = w->tree;
    int rc = 0;

    folder_tree_sort(t);
    for (size_t i = 0; rc == 0 && i < t->n; i++) {
        show_progress(w, "checking", i);
        rc = t->entries[i]->is_ours ? check_ours(w, t->entries[i]) : 0;
    }
    for (size_t i = 0; rc == 0 && i < t->n; i++) {
        show_progress(w, "comparing", i);
        rc = t->entries[i]->is_wanted ? compare_wanted(w, t->entries[i]) : 0;
    }
    if (rc == 0 && t->problems.len > 0) {
        return errmsg_text(w->em, ERR_REFUSED,
                           "the files above cannot be written, so nothing was "
                           "changed");
    }
    return rc;
}

/* --- steps 2, 3 and 5: the stage and the list --- */

/* Delete FOLDER_STAGE, which may also be left over from a crash. */
static int remove_stage(const struct writing *w)
{
    int stage = result(openat(w->f->fd, FOLDER_STAGE, OPEN_FOLDER));
    struct buf names = {0};
    int rc;

    if (stage < 0) {
        return stage == -ENOENT ? 0 : stage;
    }
    rc = read_names(stage, ".", &names);
    for (struct bytes rest = buf_bytes(&names); rc == 0 && rest.len > 0;) {
        const char *name = (const char *)text_cut(&rest, '\0').data;

        rc = CHANGE(w, unlinkat(stage, name, 0));
        if (rc == -EISDIR || rc == -EPERM) {
            rc = CHANGE(w, unlinkat(stage, name, AT_REMOVEDIR));
        }
    }
    buf_release(&names);
    (void)close(stage);
    return rc < 0 ? rc
                  : CHANGE(w, unlinkat(w->f->fd, FOLDER_STAGE, AT_REMOVEDIR));
}

static int create_stage(struct writing *w)
{
    int rc = CHANGE(w, mkdirat(w->f->fd, FOLDER_STAGE, 0700));

    if (rc == 0) {
        w->stage = result(openat(w->f->fd, FOLDER_STAGE, OPEN_FOLDER));
        rc = w->stage < 0 ? w->stage : 0;
    }
    return report(w, rc, FOLDER_STAGE);
}

static int stage_file(const struct writing *w, const char *name,
                      struct bytes content, struct file_access access)
{
    int fd = CHANGE(w, openat(w->stage, name,
                              O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600));
    int rc = 0;

    if (fd < 0) {
        return fd;
    }
    alloc_announce(content.len);
    for (size_t at = 0; rc >= 0 && at < content.len; at += (size_t)rc) {
        rc = CHANGE(w, (int)write(fd, content.data + at, content.len - at));
    }
    rc = rc < 0 ? rc : CHANGE(w, set_access(fd, access));
    return close(fd) < 0 && rc == 0 ? -errno : rc;
}

static int stage_folder(const struct writing *w, const char *name,
                        struct file_access access)
{
    int rc = CHANGE(w, mkdirat(w->stage, name, 0700));
    int fd = rc < 0 ? rc : result(openat(w->stage, name, OPEN_FOLDER));

    rc = fd < 0 ? fd : CHANGE(w, set_access(fd, access));
    close_if_open(fd);
    return rc;
}

/* In the stage, an entry is named after its index. */
static const char *staged_name(size_t i, char out[static 21])
{
    (void)snprintf(out, 21, "%zu", i);
    return out;
}

static int stage_missing(const struct writing *w)
{
    char name[21];
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < w->tree->n; i++) {
        const struct folder_entry *e = w->tree->entries[i];
        struct bytes value = {e->value, e->len};

        show_progress(w, "writing", i);
        if (e->is_missing) {
            rc = e->is_folder
                     ? stage_folder(w, staged_name(i, name), e->access)
                     : stage_file(w, staged_name(i, name), value, e->access);
            (void)report(w, rc, e->name);
        }
    }
    return rc;
}

/* Make all that we have written so far durable, and then replace the list if it
 * is out of date. See folder_tree_put_list for `has_missing`. */
static int sync_and_save_list(struct writing *w, bool has_missing)
{
    struct file_access access = access_inside(access_of(&w->top), false);
    struct buf list = {0};
    int top = w->f->fd;

    folder_tree_put_list(w->tree, has_missing, &list);
    bool is_stale = !bytes_equal(buf_bytes(&list), buf_bytes(&w->list));
    int rc = is_stale ? stage_file(w, "list", buf_bytes(&list), access) : 0;

    rc = rc < 0 ? rc : vfs_sync_result(CHANGE(w, platform_sync_volume(top)));
    if (rc == 0 && is_stale) {
        rc = CHANGE(w, renameat(w->stage, "list", top, FOLDER_LIST));
        rc = rc < 0 ? rc : vfs_sync_result(CHANGE(w, platform_sync(top)));
    }
    buf_release(&w->list);
    w->list = list;
    return report(w, rc, FOLDER_LIST);
}

/* --- step 4: changing the files --- */

static int move_into_place(const struct writing *w, size_t i,
                           const struct place *p)
{
    struct folder_entry *e = w->tree->entries[i];
    char name[21];
    struct stat st;
    int rc;

    /* Somebody may have created this file since step 1. On a volume that
     * ignores case, that can even be ourselves, for another key. */
    if (!e->is_ours && stat_place(p, &st) == 0) {
        return -EEXIST;
    }
    rc =
        CHANGE(w, renameat(w->stage, staged_name(i, name), p->parent, p->name));
    if (rc == 0) {
        e->is_ours = true;
        w->f->n_written += !e->is_folder;
    }
    return rc;
}

static int add_missing(const struct writing *w)
{
    int rc = 0;

    for (size_t i = 0; rc == 0 && i < w->tree->n; i++) {
        struct folder_entry *e = w->tree->entries[i];
        struct place p;

        show_progress(w, "moving into place", i);
        if (!e->is_missing) {
            continue;
        }
        rc = find_place(w, e, &p);
        rc = rc < 0 ? rc : move_into_place(w, i, &p);
        (void)report(w, rc, e->name);
    }
    return rc;
}

static bool is_obsolete(const struct folder_entry *e)
{
    return e->is_ours && !e->is_wanted;
}

static int delete_entry(const struct writing *w, struct folder_entry *e)
{
    int flags = e->is_folder ? AT_REMOVEDIR : 0;
    struct place p;
    int rc = find_place(w, e, &p);

    rc = rc < 0 ? rc : CHANGE(w, unlinkat(p.parent, p.name, flags));
    if (rc == -ENOTEMPTY || rc == -EEXIST) {
        return 0; /* our subfolder holds somebody else's files */
    }
    if (rc < 0 && rc != -ENOENT) {
        return report(w, rc, e->name);
    }
    e->is_ours = false;
    w->f->n_deleted += !e->is_folder;
    return 0;
}

/* We go backwards, so that a subfolder comes after its content. */
static int delete_obsolete(const struct writing *w, bool only_in_way)
{
    int rc = 0;

    for (size_t i = w->tree->n; rc == 0 && i > 0; i--) {
        struct folder_entry *e = w->tree->entries[i - 1];

        if (is_obsolete(e) && (e->is_in_way || !only_in_way)) {
            show_progress(w, "deleting", w->tree->n - i);
            rc = delete_entry(w, e);
        }
    }
    return rc;
}

/* We delete as late as we can, so that a renamed file is never missing under
 * both names. */
static int change_files(const struct writing *w)
{
    int rc = delete_obsolete(w, true);

    rc = rc < 0 ? rc : add_missing(w);
    return rc < 0 ? rc : delete_obsolete(w, false);
}

/* --- the whole export --- */

static bool has_work(const struct writing *w)
{
    struct buf list = {0};
    bool is_needed;

    folder_tree_put_list(w->tree, false, &list);
    is_needed = !bytes_equal(buf_bytes(&list), buf_bytes(&w->list));
    buf_release(&list);
    for (size_t i = 0; !is_needed && i < w->tree->n; i++) {
        const struct folder_entry *e = w->tree->entries[i];

        is_needed = e->is_missing || is_obsolete(e);
    }
    return is_needed;
}

/* Carry out steps 2 to 5. */
static int update(struct writing *w)
{
    int rc = create_stage(w);

    rc = rc < 0 ? rc : stage_missing(w);
    rc = rc < 0 ? rc : sync_and_save_list(w, true);
    if (rc == 0) {
        rc = change_files(w);
        if (rc < 0) {
            /* Keep the first error. But the list must not claim the names that
             * we have failed to make. */
            w->em = NULL;
        }
        int list_rc = sync_and_save_list(w, false);

        rc = rc < 0 ? rc : list_rc;
    }
    close_if_open(w->stage);
    /* If this fails, the next export removes the stage. */
    (void)remove_stage(w);
    return rc;
}

/* The lock ends with our process, so a crash cannot leave it behind. */
static int open_and_lock(struct export_folder *f)
{
    f->fd = open(f->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    return f->fd < 0 ? -errno : result(flock(f->fd, LOCK_EX));
}

int export_folder_open(struct export_folder *f, const char *path,
                       const char *prefix, struct errmsg *em)
{
    int rc;

    *f = (struct export_folder){
        .path = xasprintf("%s%s", path, text_ends_in(path, "/") ? "" : "/")};
    folder_tree_init(&f->tree, prefix);
    rc = open_and_lock(f);
    return rc == 0 || rc == -ENOENT ? 0 : errmsg_set(em, rc, "%s", path);
}

void export_folder_close(struct export_folder *f)
{
    close_if_open(f->fd);
    folder_tree_release(&f->tree);
    xfree(f->path);
}

/* We refuse to empty a folder. It is far more likely that the prefix is
 * mistyped, or that we have asked a new cluster or the wrong one. */
static int check_keys(struct export_folder *f, struct errmsg *em)
{
    if (f->tree.n_keys == 0) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "no key begins with %s, so nothing was changed: "
                           "check the prefix and the cluster, or delete the "
                           "files in %s yourself",
                           f->tree.prefix, f->path);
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

static int read_list(struct writing *w)
{
    int rc = read_file(w->f->fd, FOLDER_LIST, &w->list);

    if (rc < 0) {
        return rc == -ENOENT ? 0 : report(w, rc, FOLDER_LIST);
    }
    rc = folder_tree_read_list(w->tree, buf_bytes(&w->list), w->em);
    return rc < 0 ? errmsg_prefix(w->em, rc, "%s", w->f->path) : 0;
}

int export_folder_write(struct export_folder *f, struct errmsg *em)
{
    struct last_parent last = {.fd = -1};
    struct writing w = {
        .f = f, .tree = &f->tree, .em = em, .stage = -1, .last = &last};
    int rc = check_keys(f, em);

    if (rc == 0 && f->fd < 0) {
        rc = create_folder(f, em);
    }
    rc = rc < 0 ? rc : report(&w, result(fstat(f->fd, &w.top)), "");
    rc = rc < 0 ? rc : read_list(&w);
    rc = rc < 0 ? rc : compare(&w);
    rc = rc < 0 ? rc : report(&w, remove_stage(&w), FOLDER_STAGE);
    if (rc == 0 && has_work(&w)) {
        rc = update(&w);
    }
    close_if_open(last.fd);
    buf_release(&w.list);
    return rc;
}
