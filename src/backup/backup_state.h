/* Loads a backup into a store in memory, wherever and however it is kept: in a
 * file, a pipe or a bucket; encrypted, packed with gzip, or both; in our format
 * or as a database of etcd. */

#ifndef SRC_BACKUP_BACKUP_STATE_H
#define SRC_BACKUP_BACKUP_STATE_H

#include "src/backup/backup_file.h"

struct age_keys;

struct backup_query {
    const char *from;            /* path or URL, or "-" for stdin */
    const struct age_keys *keys; /* --archive-key, or NULL */
    /* A backup is read twice, so we may need a temporary copy. It goes to this
     * directory, or to its nearest parent that exists. */
    const char *scratch_dir;
    bool skips_users; /* leave out the users and roles */
};

struct backup_state {
    struct kvstore *store; /* owned */
    struct backup_file file;
    /* For a database of etcd, only the index and the term are set. */
    struct backup_origin origin;
    struct lineage lineage; /* owned; empty for a database of etcd */
    bool is_encrypted;
    /* The rest is only set for a database of etcd. Its users are disabled in
     * `store`, even if `needs_auth` shows that etcd required a login. */
    bool needs_auth;
    size_t n_users;
    size_t n_roles;
};

/* Return whether `path` is a regular file that begins like a backup, or like an
 * encrypted or packed file. */
bool backup_state_recognizes(const char *path);

/* Verify the checksum of a backup, and load it. Release *out even after an
 * error. */
MUST_CHECK int backup_state_read(const struct backup_query *q,
                                 struct backup_state *out, struct errmsg *em);
void backup_state_release(struct backup_state *s);

#endif /* SRC_BACKUP_BACKUP_STATE_H */
