/* Choosing the folder to which a member archives its changes. See own_folder.h.
 */

#include "src/modules/archive/own_folder.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/folder.h"
#include "src/base/alloc.h"
#include "src/os/vfs.h"

#define NUMBER_MAX 1000000000 /* highest number in the name of a folder */

void own_folder_init(struct own_folder *p)
{
    buf_init(&p->notes, BUF_UNLIMITED);
}

void own_folder_release(struct own_folder *p)
{
    folder_info_release(&p->own);
    folder_info_release(&p->memory);
    folder_info_release(&p->lost);
    xfree(p->folder);
    p->folder = NULL;
    buf_release(&p->notes);
}

/* --- notes about the archive in the data directory --- */

static int read_memory(struct own_folder *p, const char *name,
                       struct folder_info *out, struct errmsg *em)
{
    char *path = vfs_join(p->data_dir, name);
    int rc;

    folder_info_release(out); /* an earlier call may have read only this file */
    rc = folder_info_read(p->data_fs, path, out, em);
    if (rc == ERR_DAMAGED) {
        (void)buf_printf(&p->notes, "%s\n", em->text);
        folder_info_release(out);
    }
    xfree(path);
    return rc == -ENOENT || rc == ERR_DAMAGED ? 0 : rc;
}

/* Write a file in the data directory. After an error, adds a note and
 * returns false. */
static bool write_memory(struct own_folder *p, const char *name,
                         const struct folder_info *about)
{
    char *path = vfs_join(p->data_dir, name);
    struct errmsg em;
    int rc = folder_info_write(p->data_fs, path, about, &em);

    if (rc < 0) {
        (void)buf_printf(&p->notes, "%s\n", em.text);
    }
    xfree(path);
    return rc == 0;
}

static void delete_lost(struct own_folder *p)
{
    char *path = vfs_join(p->data_dir, ABOUT_LOST);

    (void)vfs_unlink(p->data_fs, path);
    xfree(path);
    folder_info_release(&p->lost);
}

static int recall(struct own_folder *p, struct errmsg *em)
{
    int rc = 0;

    if (!p->has_memory) {
        rc = read_memory(p, ABOUT_MEMORY, &p->memory, em);
        rc = rc < 0 ? rc : read_memory(p, ABOUT_LOST, &p->lost, em);
        p->has_memory = rc == 0;
    }
    return rc;
}

void own_folder_remember(struct own_folder *p, uint64_t revision,
                         int64_t passed)
{
    p->memory.revision = revision;
    p->memory.passed = passed;
    (void)write_memory(p, ABOUT_MEMORY, &p->memory);
}

bool own_folder_forgets_lost(struct own_folder *p)
{
    char *path = vfs_join(p->data_dir, ABOUT_LOST);
    bool is_gone = p->lost.folder != NULL && !vfs_exists(p->data_fs, path);

    if (is_gone) {
        (void)buf_printf(&p->notes,
                         "%s was deleted: %s is no longer expected\n", path,
                         p->lost.folder);
        folder_info_release(&p->lost);
    }
    xfree(path);
    return is_gone;
}

/* --- finding the archive folder of this member --- */

/* Determine from about.json to whom the folder `path` belongs. The file may be
 * missing: earlier releases did not write it. */
static int look(const struct own_folder *p, const char *path,
                const struct folder_info *memory, enum place_kind *kind,
                struct errmsg *em)
{
    char *name = vfs_join(path, ABOUT_NAME);
    struct folder_info about;
    int rc = folder_info_read(p->fs, name, &about, em);

    if (rc == 0) {
        *kind = about.owner != 0 && (about.owner == memory->owner ||
                                     about.owner == memory->next_owner)
                    ? PLACE_OWN
                    : PLACE_OTHER;
    } else if (rc == ERR_DAMAGED) {
        *kind = PLACE_OTHER;
        rc = 0;
    } else if (rc == -ENOENT) {
        rc = folder_has_files(p->fs, path);
        *kind = rc > 0 ? PLACE_UNMARKED : PLACE_NEW;
        rc = rc < 0 && rc != -ENOENT ? errmsg_set(em, rc, "%s", path) : 0;
    }
    folder_info_release(&about);
    xfree(name);
    return rc;
}

/* Return the path of the i-th folder that this member may write:
 * DIR/CLUSTER/ID, then DIR/CLUSTER/ID-2, and so on. */
static char *path_of(const struct own_folder *p, unsigned i)
{
    char number[16] = "";

    if (i > 1) {
        (void)snprintf(number, sizeof(number), "-%u", i);
    }
    return xasprintf("%s/%s/%" PRIu64 "%s", p->dir, p->own.cluster,
                     p->own.member, number);
}

/* Return i if `name` is that of the i-th folder of this member, otherwise 0. */
static unsigned number_of(const struct own_folder *p, const char *name)
{
    uint64_t id;
    uint64_t i;
    bool is_own = folder_parse_name(name, &id, &i) && id == p->own.member;

    return is_own && i <= NUMBER_MAX ? (unsigned)i : 0;
}

/* Find the number of the last folder of this member that has files. *out is 0
 * if there is none. */
static int find_last(const struct own_folder *p, unsigned *out,
                     struct errmsg *em)
{
    char *home = vfs_join(p->dir, p->own.cluster);
    struct vfs_names names = {0};
    int rc = vfs_list_sorted(p->fs, home, &names);

    *out = 0;
    rc = rc == -ENOENT ? 0 : rc < 0 ? errmsg_set(em, rc, "%s", home) : 0;
    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        unsigned number = number_of(p, names.names[i]);

        if (number > *out) {
            char *path = path_of(p, number);
            enum place_kind kind;

            rc = look(p, path, &p->memory, &kind, em);
            *out = rc == 0 && kind != PLACE_NEW ? number : *out;
            xfree(path);
        }
    }
    vfs_names_release(&names);
    xfree(home);
    return rc;
}

/* Return whether a folder is in --archive, and belongs to the current cluster.
 * `folder` may be NULL. */
static bool is_of_cluster(const struct own_folder *p, const char *folder)
{
    char *home = xasprintf("%s/%s/", p->dir, p->own.cluster);
    bool is = folder != NULL && strncmp(folder, home, strlen(home)) == 0;

    xfree(home);
    return is;
}

static bool is_remembered(const struct own_folder *p)
{
    return is_of_cluster(p, p->memory.folder);
}

/* Set p->folder to the folder that this member wrote last. If the member has no
 * memory of it, for example because it has lost its disk, choose its last
 * folder in the archive. Later calls must choose the same one, because it is
 * compared with the store in between. */
static int choose_folder(struct own_folder *p, struct errmsg *em)
{
    unsigned last;
    int rc = 0;

    if (is_remembered(p)) {
        xfree(p->folder);
        p->folder = xstrdup(p->memory.folder);
    } else if (!is_of_cluster(p, p->folder)) {
        rc = find_last(p, &last, em);
        if (rc == 0) {
            xfree(p->folder);
            p->folder = path_of(p, last == 0 ? 1 : last);
        }
    }
    return rc;
}

/* Remember that the member's folder is missing, for example because a disk is
 * not mounted. If the folder appears again, the member continues it. */
static void lose(struct own_folder *p)
{
    struct folder_info rest = {.began = p->memory.began,
                               .parent = p->memory.parent,
                               .passed = p->memory.passed};

    rest.parent.folder = xstrdup(p->memory.parent.folder);
    if (p->lost.folder == NULL) {
        p->lost = p->memory;
        (void)write_memory(p, ABOUT_LOST, &p->lost);
    } else {
        folder_info_release(&p->memory);
    }
    p->memory = rest;
}

/* Use the missing folder again after it was found. */
static void find_again(struct own_folder *p)
{
    (void)buf_printf(&p->notes,
                     "%s is there again, and is continued; %s has what was "
                     "written meanwhile\n",
                     p->lost.folder,
                     p->memory.folder == NULL ? "no other folder"
                                              : p->memory.folder);
    folder_info_release(&p->memory);
    p->memory = p->lost;
    p->lost = (struct folder_info){0};
    (void)write_memory(p, ABOUT_MEMORY, &p->memory);
    delete_lost(p);
    p->is_taken = false;
    p->kind = PLACE_OWN;
}

int own_folder_find(struct own_folder *p, struct errmsg *em)
{
    enum place_kind kind = PLACE_NEW;
    int rc = recall(p, em);

    if (rc == 0 && p->lost.folder != NULL) {
        rc = look(p, p->lost.folder, &p->lost, &kind, em);
        if (rc == 0 && kind == PLACE_OWN) {
            find_again(p);
        }
    }
    rc = rc < 0 ? rc : choose_folder(p, em);
    if (rc < 0) {
        return rc;
    }
    rc = look(p, p->folder, &p->memory, &kind, em);
    if (rc == 0 && kind == PLACE_NEW && is_remembered(p) &&
        p->memory.owner != 0) {
        lose(p);
    }
    if (rc == 0 && kind == PLACE_UNMARKED) { /* about.json is missing: add it */
        p->is_taken = false;
        kind = PLACE_OWN;
    }
    if (rc == 0 && (p->kind != PLACE_OTHER || kind == PLACE_NEW)) {
        p->kind = kind;
    }
    return rc;
}

/* --- copies of this node --- */

/* Return a checksum that changes when a process writes to the folder. */
static uint32_t sum_of(struct vfs *fs, const char *dir)
{
    char *path = vfs_join(dir, ABOUT_NAME);
    struct folder_info about;
    uint64_t parts[3] = {0};
    struct folder f;

    if (folder_info_read(fs, path, &about, NULL) == 0) {
        parts[0] = about.owner;
    }
    if (folder_open(fs, dir, &f) == 0 && f.changes.n > 0) {
        parts[1] = f.changes.n;
        parts[2] = (uint64_t)folder_file_size(
            fs, f.changes.items[f.changes.n - 1].path);
    }
    folder_release(&f);
    folder_info_release(&about);
    xfree(path);
    return (uint32_t)crc32(0, (const uint8_t *)parts, sizeof(parts));
}

bool own_folder_has_copy(struct own_folder *p)
{
    char *home = vfs_parent(p->folder);
    struct vfs_names names = {0};
    uint32_t before = p->others;
    uint32_t sum = 0;

    if (vfs_list_sorted(p->fs, home, &names) < 0) {
        xfree(home);
        return false;
    }
    for (size_t i = 0; i < names.n; i++) {
        char *path = vfs_join(home, names.names[i]);

        if (number_of(p, names.names[i]) > 0 && strcmp(path, p->folder) != 0) {
            sum += sum_of(p->fs, path);
        }
        xfree(path);
    }
    p->others = sum;
    vfs_names_release(&names);
    xfree(home);
    return sum != before;
}

/* --- preparing the archive folder of this member --- */

/* Create the folder `path` in DIR/CLUSTER. Other members may create their
 * folders there, too. */
static int make_dirs(const struct own_folder *p, const char *path,
                     struct errmsg *em)
{
    char *home = vfs_parent(path);
    int rc = vfs_make_dirs(p->fs, home, em);

    if (rc == 0) {
        vfs_share(p->fs, home, true);
        rc = vfs_make_dirs(p->fs, path, em);
    }
    if (rc == 0) {
        vfs_share(p->fs, path, false);
    }
    xfree(home);
    return rc;
}

/* Create a folder after the last one of this member. The names of deleted
 * folders are not used again while a later folder may continue them. */
static int make_folder(struct own_folder *p, struct errmsg *em)
{
    unsigned last;
    int rc = find_last(p, &last, em);
    char *path = path_of(p, last + 1);

    rc = rc < 0 ? rc : make_dirs(p, path, em);
    if (rc == 0) {
        xfree(p->folder);
        p->folder = path;
    } else {
        xfree(path);
    }
    return rc;
}

/* Record when the new folder began, and which older folder it continues.
 * `before` is the path of the older folder. If this node has never written it,
 * nothing in it may be from this node, for example because two clusters were
 * restored from the same state. The parent then remains the one from which this
 * node was restored. */
static void set_parent(struct own_folder *p, const char *before, int64_t began)
{
    struct archive_parent *parent = &p->memory.parent;

    if (p->kind == PLACE_OTHER &&
        (p->revision > 0 || p->memory.folder != NULL)) {
        xfree(parent->folder);
        *parent = (struct archive_parent){
            .folder = xstrdup(strrchr(before, '/') + 1),
            .revision = p->revision,
            .second = p->second,
        };
        memcpy(parent->cluster, p->own.cluster, sizeof(parent->cluster));
        p->memory.began = began;
    }
    p->memory.began = p->memory.began == 0 ? began : p->memory.began;
}

/* Read the random number of the folder's owner from about.json. Syncs the
 * folder, so that a crash does not restore an older number. */
static int read_owner(const struct own_folder *p, const char *name,
                      uint64_t *owner, struct errmsg *em)
{
    struct folder_info there;
    int rc = folder_info_read(p->fs, name, &there, em);

    *owner = there.owner;
    folder_info_release(&there);
    if (rc == 0) {
        rc = folder_sync_error(vfs_sync_dir(p->fs, p->folder));
        return rc < 0 ? errmsg_set(em, rc, "sync %s", p->folder) : 0;
    }
    return rc == -ENOENT ? 0 : rc;
}

static void remember_folder(struct own_folder *p)
{
    xfree(p->memory.folder);
    p->memory.folder = xstrdup(p->folder);
}

/* Mark this process as the owner of the folder, by a new random number
 * (own_folder.h). If the data directory is full, continue with the old number.
 */
static int mark(struct own_folder *p, struct errmsg *em)
{
    struct folder_info about = p->own;
    char *name = vfs_join(p->folder, ABOUT_NAME);
    uint64_t owner;
    int rc = read_owner(p, name, &owner, em);

    if (rc < 0) {
        xfree(name);
        return rc;
    }
    memcpy(p->memory.cluster, p->own.cluster, sizeof(p->memory.cluster));
    p->memory.member = p->own.member;
    remember_folder(p);
    p->memory.owner = owner;
    p->memory.next_owner = rng_next(&p->rng) | 1;
    if (write_memory(p, ABOUT_MEMORY, &p->memory) || owner == 0) {
        about.owner = p->memory.next_owner;
        about.parent = p->memory.parent;
        about.began = p->memory.began;
        rc = folder_info_write(p->fs, name, &about, em);
        p->memory.owner = rc == 0 ? about.owner : owner;
    }
    if (rc == 0) { /* remember the folder, to notice if it is missing later */
        (void)write_memory(p, ABOUT_MEMORY, &p->memory);
        p->is_taken = true;
        (void)own_folder_has_copy(p);
    }
    xfree(name);
    return rc;
}

static void note_new(struct own_folder *p, const char *before)
{
    if (p->kind == PLACE_OTHER) {
        (void)buf_printf(
            &p->notes,
            "%s has another history after revision %" PRIu64
            ", because a copy of this node has written it, or this "
            "node was set back to an old state: from now on, this "
            "node writes %s\n",
            before, p->revision, p->folder);
    } else if (p->lost.folder != NULL) {
        (void)buf_printf(&p->notes,
                         "%s is missing, which this node has written: a new "
                         "archive begins in %s\n",
                         p->lost.folder, p->folder);
    }
}

/* Begin a new folder. */
static int begin_folder(struct own_folder *p, int64_t began, struct errmsg *em)
{
    char *before = xstrdup(p->folder);
    int rc = make_folder(p, em);

    if (rc == 0) {
        p->has_moved = p->kind == PLACE_OTHER;
        set_parent(p, before, began);
        note_new(p, before);
        remember_folder(p);
        p->memory.owner = 0;
        p->kind = PLACE_OWN;
    }
    xfree(before);
    return rc;
}

int own_folder_take(struct own_folder *p, int64_t began, struct errmsg *em)
{
    int rc = 0;

    if (p->kind != PLACE_OWN) {
        p->is_taken = false;
        rc = begin_folder(p, began, em);
    }
    return rc < 0 || p->is_taken ? rc : mark(p, em);
}
