/* Finds and reads the files of an exported folder.
 *
 * We never follow a link inside the folder. That is why we open each subfolder
 * by itself with openat, and do not use the vfs, which works with paths.
 * Functions that return an int return -errno if they fail. */

#ifndef SRC_CLI_TRANSFER_EXPORT_DISK_H
#define SRC_CLI_TRANSFER_EXPORT_DISK_H

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/stat.h>

#include "src/cli/transfer/export_folder.h"

constexpr int DISK_OPEN_FOLDER =
    O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
constexpr int DISK_OPEN_FILE = O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC;

/* Where a file or a subfolder is on the disk. We go through the entries in
 * order, so the next one is usually in the same folder, and we keep that open.
 * To delete a subfolder, we move to the one above it. So we never keep one that
 * we have removed. Start with `parent` set to -1. */
struct place {
    int parent; /* the folder that holds it; owned */
    struct buf parent_path;
    char name[NAME_MAX + 1];
};

/* Move `p` to `path`, which is relative to the folder `f`, and may end in a
 * slash. Returns -ENOENT if one of the folders on the way is missing, or is a
 * file or a link. */
MUST_CHECK int place_find(struct place *p, const struct export_folder *f,
                          const char *path);
void place_release(struct place *p);

MUST_CHECK int place_stat(const struct place *p, struct stat *st);

/* Open the subfolder `path`, or the folder itself if `path` is empty. Returns a
 * file descriptor, or fails like place_find. */
MUST_CHECK int disk_open_folder(const struct export_folder *f,
                                struct bytes path);

MUST_CHECK int disk_read_file(int parent, const char *name, struct buf *out);

/* Append the names in a subfolder to `out`, each followed by a 0 byte. */
MUST_CHECK int disk_read_names(int parent, const char *name, struct buf *out);

/* Close `fd`, unless it is negative. */
void disk_close(int fd);

/* Turn the result of a system call into a result of ours. */
static inline int disk_result(int rc)
{
    return rc < 0 ? -errno : rc;
}

/* If `rc` is an error, report it for the file `name`. Returns `rc`. */
int disk_report(const struct export_folder *f, int rc, const char *name,
                struct errmsg *em);

/* We drop the bits setuid and setgid of a file, as a write to it would. */
struct file_access disk_access_of(const struct stat *st);

/* Return the access to a new entry in a folder. A file may hold a password, so
 * it is never open to everybody. It belongs to the folder's owner, and the
 * folder's group can read it if it can read the folder. */
struct file_access disk_access_inside(struct file_access folder,
                                      bool is_folder);

#endif /* SRC_CLI_TRANSFER_EXPORT_DISK_H */
