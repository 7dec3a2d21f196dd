/* Loads any kind of backup into a store in memory.
 *
 * The backup can come from a file, a pipe or an S3 bucket. It can be encrypted,
 * compressed with gzip, or both. Inside, it can be in our own format or an etcd
 * database (backup_file.h). */

#ifndef SRC_BACKUP_BACKUP_STATE_H
#define SRC_BACKUP_BACKUP_STATE_H

#include "src/backup/backup_file.h"
#include "src/base/buf.h"

struct age_keys;

struct backup_query {
    const char *from;            /* path or URL, or "-" for stdin */
    const struct age_keys *keys; /* --archive-key, or NULL */
    /* We may need a temporary copy, for example of a pipe. We put it in
     * this directory, or in the nearest parent that exists. */
    const char *scratch_dir;
    bool skips_users;          /* leave out the users and roles of etcd */
    bool needs_history;        /* also load the older versions of keys */
    const struct meter *meter; /* may be NULL */
};

struct backup_state {
    struct kvstore *store; /* owned */
    struct backup_file file;
    /* For an etcd database, only the index and the term are set. */
    struct backup_origin origin;
    struct lineage lineage; /* owned; empty for an etcd database */
    struct buf client_urls; /* as in struct original; likewise */
    bool is_encrypted;
    /* The remaining fields are only set for an etcd database. `needs_auth` is
     * true if etcd required a login and we did not skip its users. Even then,
     * authentication is turned off in `store`. */
    bool needs_auth;
    size_t n_users;
    size_t n_roles;
};

/* Guess from its first bytes whether `path` is a backup. Any encrypted or
 * compressed file counts, too. Returns false if `path` is not a regular
 * file. */
bool backup_state_recognizes(const char *path);

/* Verify the checksum of a backup, and load it. Release *out even after an
 * error. */
MUST_CHECK int backup_state_read(const struct backup_query *q,
                                 struct backup_state *out, struct errmsg *em);
void backup_state_release(struct backup_state *s);

#endif /* SRC_BACKUP_BACKUP_STATE_H */
