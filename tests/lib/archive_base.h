/* Lets a test write archive files directly, without running a node. Most of
 * them are bases, which are the backups of all keys in an archive. We create
 * any folders that are missing. */

#ifndef TESTS_LIB_ARCHIVE_BASE_H
#define TESTS_LIB_ARCHIVE_BASE_H

#include "src/base/common.h"

struct kvstore;
struct vfs;

/* Append `text` to the file `path`, as one gzip stream. */
void archive_stream_append(struct vfs *fs, const char *path, struct bytes text);

/* Write a base with the data of `s` to the file `path`. */
void archive_base_put(struct vfs *fs, const char *path,
                      const struct kvstore *s);

/* Write a base of the old form to the folder `dir`. All data in `s` was written
 * by the time `second`. */
void archive_base_write(struct vfs *fs, const char *dir,
                        const struct kvstore *s, int64_t second);

/* Return the path of the old file with the changes after `revision`, owned by
 * the caller. */
char *archive_old_path(const char *dir, uint64_t revision);

#endif /* TESTS_LIB_ARCHIVE_BASE_H */
