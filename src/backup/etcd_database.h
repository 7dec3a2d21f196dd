/* etcd's database: the state of a member as etcd 3.4 to 3.7 store it, in a file
 * of bbolt. `etcdctl snapshot save` copies it, and `etcdutl snapshot restore`
 * creates new members from it.
 *
 * The folder src/backup reads and writes such files. bolt_writer.c and
 * bolt_reader.c implement bbolt's format (bolt_format.h), bolt_save.c and
 * bolt_load.c what etcd stores in it:
 *
 *   bucket     key                      value
 *   key        change (see below)       KeyValue of etcd's API
 *   lease      id: 8 bytes              Lease: ID (1), TTL (2)
 *   meta       consistent_index         index of the last log entry: 8 bytes
 *              term                     term of the last log entry: 8 bytes
 *              finishedCompactRev,      compacted revision, in the form of a
 *              scheduledCompactRev      change
 *   auth       authEnabled              one byte, 1: clients need a password
 *              authRevision             8 bytes
 *   authRoles  name                     Role: name (1), Permissions (2)
 *   authUsers  name                     User: name (1), bcrypt hash of the
 *                                       password (2), roles (3), Options (4)
 *   alarm, cluster, members, members_removed
 *                                       not used
 *
 * A change has the form: revision (8 bytes), '_', number within the revision,
 * from 0 (8 bytes), and 't' if a key was deleted. The KeyValue of a deletion
 * has only the field `key`.
 *
 * A Permission has the fields right (1), key (2) and range_end (3). Options has
 * no_password (1).
 *
 * Numbers are big-endian. Fields that only 3.6 and later have are left out, so
 * that each release accepts the file.
 *
 * etcd records no time. We put ours in the unused rest of both metadata pages,
 * at offset TIME_NOTE_AT: the text TIME_NOTE, and then the seconds since 1970
 * (8 bytes). In a bucket, the time would live on in etcd, and make etcd's later
 * snapshots look old. Here, etcd's first transaction erases it from one page.
 *
 * Counterpart: etcd server/storage/schema, server/storage/mvcc. */

#ifndef SRC_BACKUP_ETCD_DATABASE_H
#define SRC_BACKUP_ETCD_DATABASE_H

#include "src/base/common.h"
#include "src/base/err.h"

struct kv_view;
struct kvstore;
struct raft_file;
struct vfs_file;

/* Return whether a file that begins with these 20 bytes is a database of
 * bbolt. */
bool etcd_database_begins(const uint8_t head[20]);

#define TIME_NOTE    "raftexample time"
#define TIME_NOTE_AT 128

/* Return the time that etcd_database_save has recorded in a file. Returns 0 if
 * there is none, or if the file cannot be read. */
int64_t etcd_database_time(struct vfs_file *file);

/* Information about a database file that struct kvstore does not have. */
struct etcd_database {
    bool skips_users; /* option for loading: leave out users and roles */
    uint64_t index;   /* index of the last log entry in the database */
    uint64_t term;    /* term of that entry; 0 if unknown */
    int64_t second;   /* for saving: time of the state, or 0 if unknown */
    /* Users are enabled. For saving, it is enough if the store says so. */
    bool needs_auth;
    size_t n_users;
    size_t n_roles;
};

/* Write the state in `view` to an empty file, with the facts in `db`. The
 * store must have revisions (kvstore_has_revisions). *size receives the length
 * of the file. May run on another thread. Returns an error of the file, or
 * ERR_STOPPED. */
MUST_CHECK int etcd_database_save(const struct kv_view *view,
                                  const struct etcd_database *db,
                                  struct vfs_file *file, uint64_t *size);

/* Load a database of `size` bytes into an empty store. Keeps only the newest
 * version of each key. Leases get their full TTL again, and users are disabled.
 * Returns ERR_DAMAGED or an error of the file. The caller must then free the
 * store. */
MUST_CHECK int etcd_database_load(struct raft_file *file, uint64_t size,
                                  struct kvstore *store,
                                  struct etcd_database *db, struct errmsg *em);

#endif /* SRC_BACKUP_ETCD_DATABASE_H */
