/* The destination of a backup: a file, a directory of backups, the same in
 * a bucket, or a pipe. The backup is first written to a temporary file. It
 * reaches the destination when it is complete. With a key, even the temporary
 * file is encrypted.
 *
 * If there is no directory for temporary files, as in a container, a backup for
 * a pipe or a bucket is streamed. A bucket shows the object only after
 * backup_target_finish has completed the upload. */

#ifndef SRC_CLI_BACKUP_TARGET_H
#define SRC_CLI_BACKUP_TARGET_H

#include "src/depot/age.h"

struct backup_origin;
struct depot;
struct depot_upload;
struct vfs_file;

struct backup_target {
    char *path; /* final name; NULL for a pipe, or if not known yet */
    char *part; /* temporary name, or NULL */
    /* The file at `part`, or NULL if the backup is streamed. */
    struct vfs_file *file;
    struct depot_upload *upload; /* unfinished upload to `bucket`, or NULL */
    const char *dir;      /* directory for the backup, or NULL; borrowed */
    struct depot *bucket; /* the bucket that contains `path`, or NULL */
    uint64_t keep;        /* number of backups to keep in `dir`; 0 keeps all */
    bool may_exist; /* the bucket has refused to show whether `path` exists */
    bool is_named;  /* the backup has its final name */
    const struct age_keys *keys; /* --archive-key, or NULL; borrowed */
    struct age_writer *age; /* NULL without keys, or before the first write */
    uint64_t len;           /* bytes written, before encryption */
    int64_t size;           /* bytes at `path`, once is_named is set */
    /* The backup in `file`, decrypted if necessary. Set by backup_target_end.
     */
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
    return t->file == NULL;
}

/* Prepare for the first piece of a streamed backup. In a folder, the backup is
 * named after the cluster and the revision of `sender`. */
void backup_target_begin_stream(struct backup_target *t,
                                const struct backup_origin *sender);

/* Append a piece of the backup. */
MUST_CHECK int backup_target_write(struct backup_target *t, struct bytes piece,
                                   struct errmsg *em);

/* Return whether the backup can begin again. It cannot after data has gone to
 * the pipe, or after the upload has failed. */
bool backup_target_can_reset(const struct backup_target *t);

/* Discard what was written. Requires backup_target_can_reset. */
MUST_CHECK int backup_target_reset(struct backup_target *t, struct errmsg *em);

/* End the writing, and open t->content if there is a temporary file. */
MUST_CHECK int backup_target_end(struct backup_target *t, struct errmsg *em);

/* Make a verified backup durable under its final name, or write the temporary
 * file to stdout. Then delete old backups. */
MUST_CHECK int backup_target_finish(struct backup_target *t, struct errmsg *em);

#endif /* SRC_CLI_BACKUP_TARGET_H */
