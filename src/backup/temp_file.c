/* Creates temporary files, and cleans up old ones (see temp_file.h). A shared
 * file system may have a different clock than this machine. So to judge a
 * file's age, we compare it with the file that we have just created. */

#include "src/backup/temp_file.h"

#include <errno.h>
#include <inttypes.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/progress_meter.h"
#include "src/os/vfs.h"

#define NAME_BEGIN "raftexample-"
#define NAME_END   ".part"
#define ID_LEN     16

#define LEFT_S (INT64_C(24) * 3600)

static bool is_part(const char *name)
{
    size_t begin = strlen(NAME_BEGIN);

    return strncmp(name, NAME_BEGIN, begin) == 0 &&
           strspn(name + begin, "0123456789abcdef") == ID_LEN &&
           strcmp(name + begin + ID_LEN, NAME_END) == 0;
}

/* Get a file's modification time, in seconds. */
static bool written_at(const char *path, int64_t *out)
{
    uv_fs_t req;
    int rc = uv_fs_stat(nullptr, &req, path, nullptr);

    *out = req.statbuf.st_mtim.tv_sec;
    uv_fs_req_cleanup(&req);
    return rc == 0;
}

/* Delete temporary files that are dated more than a day before or after `now`.
 * We keep the others, because another machine may still be writing them. */
static void delete_left(const char *dir, int64_t now)
{
    struct vfs_names names;

    if (vfs_list_sorted(vfs_posix(), dir, &names) < 0) {
        return;
    }
    for (size_t i = 0; i < names.n; i++) {
        AUTO_FREE char *path = vfs_join(dir, names.names[i]);
        int64_t at;

        if (is_part(names.names[i]) && written_at(path, &at) &&
            (at < now - LEFT_S || at > now + LEFT_S)) {
            (void)vfs_unlink(vfs_posix(), path);
        }
    }
    vfs_names_release(&names);
}

int temp_file_open(const char *dir, char **path, struct vfs_file **file,
                   struct errmsg *em)
{
    int64_t now;
    int rc;

    do {
        uint64_t id = 0;

        (void)uv_random(nullptr, nullptr, &id, sizeof(id), 0, nullptr);
        *path = xasprintf("%s/" NAME_BEGIN "%016" PRIx64 NAME_END, dir, id);
        rc = vfs_open(vfs_posix(), *path,
                      VFS_READ | VFS_WRITE | VFS_CREATE | VFS_EXCL | VFS_BULK,
                      file);
        if (rc < 0) {
            (void)errmsg_set(em, rc, "write %s", *path);
            xfree(*path);
            *path = nullptr;
        }
    } while (rc == -EEXIST);
    if (rc == 0 && written_at(*path, &now)) {
        delete_left(dir, now);
    }
    return rc;
}

int temp_file_copy(struct vfs_file *from, struct vfs_file *to,
                   const struct meter *meter)
{
    AUTO_FREE uint8_t *bytes = xmalloc(MiB);
    uint64_t at = 0;
    int64_t n;
    int rc = 0;

    while (rc == 0 && (n = vfs_pread(from, bytes, MiB, at)) != 0) {
        meter_bytes(meter, "copying the backup", at, 0);
        rc = n < 0 ? (int)n : vfs_pwrite(to, bytes, (size_t)n, at);
        at += (uint64_t)n;
    }
    return rc;
}
