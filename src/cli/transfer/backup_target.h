/* Writes a backup to its destination. That can be a file or a directory of
 * backups, either on disk or in a bucket. It can also be a pipe.
 *
 * We first write to a temporary file, and move the backup to its destination
 * once it is complete. If a key is given, the temporary file is encrypted too.
 *
 * A container may have no directory for temporary files. In that case we stream
 * the backup directly to the pipe or bucket. The object appears in the bucket
 * only when backup_target_finish completes the upload. */

#ifndef SRC_CLI_TRANSFER_BACKUP_TARGET_H
#define SRC_CLI_TRANSFER_BACKUP_TARGET_H

#include "src/objstore/age.h"

struct backup_origin;
struct objstore;
struct objstore_upload;
struct vfs_file;

struct backup_target {
    char *path; /* final name; NULL for a pipe, or if not known yet */
    char *part; /* temporary name, or NULL */
    /* The file at `part`, or NULL if the backup is streamed. */
    struct vfs_file *file;
    struct objstore_upload *upload; /* unfinished upload to `bucket`, or NULL */
    const char *dir;         /* directory for the backup, or NULL; borrowed */
    struct objstore *bucket; /* the bucket that contains `path`, or NULL */
    uint64_t keep;  /* number of backups to keep in `dir`; 0 keeps all */
    bool may_exist; /* we were not allowed to check whether `path` exists */
    bool is_named;  /* the backup has its final name */
    const struct age_keys *keys; /* --archive-key, or NULL; borrowed */
    struct age_writer *age; /* NULL without keys, or before the first write */
    uint64_t len;           /* bytes written, before encryption */
    int64_t size;           /* final file size; valid once is_named is set */
    /* Reads the backup from `file`, and decrypts it if necessary. This is set
     * by backup_target_end. */
    struct vfs_file *content;
};

/* Prepare the destination `name`: a new file, a directory, a URL, or "-" for a
 * pipe. `keep` is the value of --keep, or 0. Release *out even after an error.
 */
MUST_CHECK int backup_target_init(struct backup_target *out, const char *name,
                                  uint64_t keep, const struct age_keys *keys,
                                  struct errmsg *em);

/* Close the file, and free the memory. Deletes the file unless
 * backup_target_finish has given it its final name. */
void backup_target_release(struct backup_target *t);

static inline bool backup_target_is_streamed(const struct backup_target *t)
{
    return t->file == nullptr;
}

/* Call this before writing the first piece of a streamed backup. If the
 * destination is a folder in a bucket, we name the backup after the cluster and
 * revision in `sender`. */
void backup_target_begin_stream(struct backup_target *t,
                                const struct backup_origin *sender);

/* Check that a backup of `size` bytes would leave enough free space for a node
 * on the same volume. Returns 0 or -ENOSPC. Only a local directory can fail. */
MUST_CHECK int backup_target_check_room(const struct backup_target *t,
                                        uint64_t size, struct errmsg *em);

/* Append a piece of the backup. */
MUST_CHECK int backup_target_write(struct backup_target *t, struct bytes piece,
                                   struct errmsg *em);

/* Return whether we can start the backup over. That is impossible once we have
 * written to the pipe, or if the upload has failed. */
bool backup_target_can_reset(const struct backup_target *t);

/* Discard what was written. Requires backup_target_can_reset. */
MUST_CHECK int backup_target_reset(struct backup_target *t, struct errmsg *em);

/* Finish writing. If there is a temporary file, open it as t->content so that
 * the caller can verify it. */
MUST_CHECK int backup_target_end(struct backup_target *t, struct errmsg *em);

/* Call this after verifying the backup. We make it durable under its final
 * name, or copy it to stdout. Then we delete old backups if --keep asks for
 * that. */
MUST_CHECK int backup_target_finish(struct backup_target *t, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_BACKUP_TARGET_H */
