/* Folders that nobody writes any more. See prune.h. */

#include "src/modules/archive/prune.h"

#include <errno.h>

#include "src/archive/folder.h"
#include "src/archive/folder_info.h"
#include "src/archive/times_file.h"
#include "src/base/alloc.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

/* Returns 0, or an error that ends `each`. */
typedef int folder_cb(void *arg, const char *path);

static bool is_member(const char *name)
{
    uint64_t id;
    uint64_t n;

    return folder_parse_name(name, &id, &n);
}

/* Call `cb` for each path in `dir` whose name is wanted. Skips directories that
 * this process may not read. */
static int each(struct vfs *fs, const char *dir, bool (*wants)(const char *),
                folder_cb *cb, void *arg)
{
    struct vfs_names names = {0};
    int rc = vfs_list_sorted(fs, dir, &names);

    for (size_t i = 0; rc == 0 && i < names.n; i++) {
        if (wants(names.names[i])) {
            char *path = vfs_join(dir, names.names[i]);

            rc = cb(arg, path);
            xfree(path);
        }
    }
    vfs_names_release(&names);
    return rc == -ENOENT || rc == -EACCES || rc == -ENOTDIR ? 0 : rc;
}

/* --- time of the newest data in an archive --- */

/* Get the time of the newest data in the folder `path`, or 0 if there is none.
 * Stops searching at a time of `enough` or later. */
static int last_of(struct vfs *fs, const char *path, int64_t enough,
                   int64_t *second)
{
    struct folder f;
    struct line l;
    int rc = folder_open(fs, path, &f);

    *second = rc < 0 || f.bases.n == 0 ? 0 : f.bases.items[f.bases.n - 1].named;
    for (size_t i = f.changes.n; rc == 0 && *second < enough && i-- > 0;) {
        struct record_reader lines;

        record_reader_open(&lines, &f, i);
        while ((rc = record_reader_next(&lines, &l)) > 0) {
            *second = l.second > *second ? l.second : *second;
        }
        record_reader_close(&lines);
        if (lines.revision != 0) {
            break;
        }
    }
    folder_release(&f);
    return rc;
}

struct search {
    struct vfs *fs;
    int64_t second;
    const struct former_kept *kept;
    struct buf *notes;
};

static int note_last(void *arg, const char *path)
{
    struct search *s = arg;
    int64_t last;
    int rc = last_of(s->fs, path, INT64_MAX, &last);

    s->second = last > s->second ? last : s->second;
    return rc == -EACCES ? 0 : rc;
}

static int note_last_of_all(void *arg, const char *path)
{
    struct search *s = arg;

    return each(s->fs, path, is_member, note_last, s);
}

int former_last(struct vfs *fs, const char *dir, int64_t *second,
                struct errmsg *em)
{
    struct search s = {.fs = fs};
    int rc = each(fs, dir, folder_is_cluster, note_last_of_all, &s);

    *second = s.second;
    return rc < 0 ? errmsg_set(em, rc, "read %s", dir) : 0;
}

/* --- deleting former folders --- */

static bool is_of_archive(const char *name)
{
    return strncmp(name, "changes-", 8) == 0 ||
           strncmp(name, "base-", 5) == 0 || strcmp(name, "base.part") == 0 ||
           strncmp(name, TIMES_NAME, strlen(TIMES_NAME)) == 0;
}

static bool is_about(const char *name)
{
    return strncmp(name, ABOUT_NAME, strlen(ABOUT_NAME)) == 0;
}

static int delete_file(void *arg, const char *path)
{
    return vfs_unlink(((struct search *)arg)->fs, path);
}

/* Return whether a folder belongs to a current member of this node's cluster.
 */
static bool is_kept(const struct former_kept *kept, const char *path)
{
    size_t len = (size_t)(strrchr(kept->own, '/') + 1 - kept->own);
    uint64_t id;

    if (strcmp(path, kept->own) == 0) {
        return true;
    }
    if (strncmp(path, kept->own, len) != 0) { /* folder of another cluster */
        return false;
    }
    id = strtoull(path + len, NULL, 10);
    for (size_t i = 0; i < kept->n; i++) {
        if (kept->members[i] == id) {
            return true;
        }
    }
    return false;
}

/* Delete the archive files of an old folder, and the folder if it is empty. */
static int delete_old(void *arg, const char *path)
{
    struct search *s = arg;
    char text[TIME_TEXT_SIZE];
    int64_t last;
    int rc;

    if (is_kept(s->kept, path)) {
        return 0;
    }
    rc = last_of(s->fs, path, s->second, &last);
    if (rc < 0 || last == 0 || last >= s->second) {
        return rc == -EACCES ? 0 : rc;
    }
    rc = each(s->fs, path, is_of_archive, delete_file, s);
    rc = rc < 0 ? rc : each(s->fs, path, is_about, delete_file, s);
    if (rc == 0 && vfs_rmdir(s->fs, path) == 0) {
        time_text_print(last, text);
        (void)buf_printf(s->notes,
                         "%s was deleted, because it ended at %s, before the "
                         "time of --archive-for\n",
                         path, text);
    }
    return rc;
}

static int delete_old_of(void *arg, const char *path)
{
    struct search *s = arg;
    int rc = each(s->fs, path, is_member, delete_old, s);

    (void)vfs_rmdir(s->fs, path); /* if it is empty */
    return rc;
}

int former_prune(struct vfs *fs, const char *dir,
                 const struct former_kept *kept, int64_t second,
                 struct buf *notes, struct errmsg *em)
{
    struct search s = {fs, second, kept, notes};
    int rc = each(fs, dir, folder_is_cluster, delete_old_of, &s);

    return rc < 0 ? errmsg_set(em, rc, "delete old folders in %s", dir) : 0;
}
