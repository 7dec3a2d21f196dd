/* The destination of a backup: a file, a directory of backups, the same in
 * a bucket, or a pipe. The backup is first written to a temporary file. It
 * reaches the destination when it is complete. */

#ifndef SRC_CLI_BACKUP_TARGET_H
#define SRC_CLI_BACKUP_TARGET_H

#include "src/base/err.h"

struct depot;
struct vfs_file;

struct backup_target {
    char *path; /* final name; NULL for a pipe, or if not known yet */
    char *part; /* temporary name, or NULL */
    /* The file at `part`, or NULL if the data goes directly to the pipe. */
    struct vfs_file *file;
    const char *dir;      /* directory for the backup, or NULL; borrowed */
    struct depot *bucket; /* the bucket that contains `path`, or NULL */
    uint64_t keep;        /* number of backups to keep in `dir`; 0 keeps all */
    bool is_named;        /* the backup has its final name */
};

/* Prepare the destination `name`: a new file, a directory, a URL, or "-" for a
 * pipe. `keep` is the value of --keep, or 0. Release *out even after an error.
 */
MUST_CHECK int backup_target_init(struct backup_target *out, const char *name,
                                  uint64_t keep, struct errmsg *em);

/* Close the file, and free the memory. Deletes the file unless
 * backup_target_finish has given it its final name. */
void backup_target_release(struct backup_target *t);

/* Set `em` to a message for the error `rc` of a write. Returns `rc`. */
int backup_target_fail(const struct backup_target *t, int rc,
                       struct errmsg *em);

/* Write a piece of the backup to stdout, which is a pipe. */
MUST_CHECK int backup_target_pipe(struct bytes piece, struct errmsg *em);

/* Move the complete backup durably to its final name, or write its `len` bytes
 * to stdout. Then delete old backups. */
MUST_CHECK int backup_target_finish(struct backup_target *t, uint64_t len,
                                    struct errmsg *em);

#endif /* SRC_CLI_BACKUP_TARGET_H */
