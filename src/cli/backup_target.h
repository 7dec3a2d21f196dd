/* The destination of a backup: a file, a directory of backups, the same in
 * a bucket, or a pipe. The backup is first written to a temporary file. It
 * reaches the destination when it is complete. With a key, even the temporary
 * file is encrypted. */

#ifndef SRC_CLI_BACKUP_TARGET_H
#define SRC_CLI_BACKUP_TARGET_H

#include "src/depot/age.h"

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
    bool may_exist; /* the bucket has refused to show whether `path` exists */
    bool is_named;  /* the backup has its final name */
    const struct age_keys *keys; /* --archive-key, or NULL; borrowed */
    struct age_writer *age; /* NULL without keys, or before the first write */
    uint64_t len;           /* bytes written, before encryption */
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

/* Append a piece of the backup. */
MUST_CHECK int backup_target_write(struct backup_target *t, struct bytes piece,
                                   struct errmsg *em);

/* Discard what was written. Nothing may have gone directly to the pipe. */
MUST_CHECK int backup_target_reset(struct backup_target *t, struct errmsg *em);

/* End the writing, and open t->content if there is a temporary file. */
MUST_CHECK int backup_target_end(struct backup_target *t, struct errmsg *em);

/* Move the temporary file durably to its final name, or write it to stdout.
 * Then delete old backups. */
MUST_CHECK int backup_target_finish(struct backup_target *t, struct errmsg *em);

#endif /* SRC_CLI_BACKUP_TARGET_H */
