/* A backup file of this program (src/modules/etcdapi/snapshot.c has the
 * format), or a database of etcd. A database from a member's directory has no
 * checksum. */

#ifndef SRC_BACKUP_BACKUP_FILE_H
#define SRC_BACKUP_BACKUP_FILE_H

#include "proto/lineage.h"
#include "proto/raftpb.h"
#include "src/base/err.h"

struct entry_id;
struct kvstore;
struct vfs_file;

struct backup_file {
    bool is_database; /* a database of etcd */
    bool is_unhashed; /* the database has no checksum */
    uint64_t off;     /* offset of the snapshot or database */
    uint64_t len;
    int64_t second; /* when the backup was made, since 1970; 0 if unknown */
};

/* Check the length and the checksum. Returns ERR_DAMAGED, or an error from
 * reading. The messages contain `path`. */
MUST_CHECK int backup_file_check(struct vfs_file *file, const char *path,
                                 struct backup_file *out, struct errmsg *em);

/* Append the checksum to a database of `size` bytes. Returns an error of the
 * file. */
MUST_CHECK int backup_file_append_hash(struct vfs_file *file, uint64_t size);

/* Read the whole content of a file that backup_file_check has accepted, without
 * keeping it in memory. Returns an error if it cannot be restored. */
MUST_CHECK int backup_file_read(struct vfs_file *file, const char *path,
                                const struct backup_file *b, struct errmsg *em);

/* Return a file that reads from `file`, and shows the progress on the terminal.
 * The content ends at offset `end`. `file` is borrowed. The caller must close
 * the returned file. */
struct raft_file *backup_file_content(struct vfs_file *file, uint64_t end);

/* Origin of a backup: the cluster, and the last revision and log entry. All
 * fields are 0 for a database of etcd. */
struct backup_origin {
    struct cluster_identity cluster; /* may have no id */
    uint64_t revision;
    uint64_t index; /* index of the last log entry */
    uint64_t term;
};

/* Load a backup of this program into the store. */
MUST_CHECK int backup_file_load(struct vfs_file *file,
                                const struct backup_file *b,
                                struct kvstore *store,
                                struct backup_origin *out, struct errmsg *em);

/* Read the lineage of a backup of this program. Backups up to release 0.7 have
 * an empty one. */
MUST_CHECK int backup_file_lineage(struct vfs_file *file,
                                   const struct backup_file *b,
                                   struct lineage *out, struct errmsg *em);

/* Read the origin of a backup, without verifying the checksum. Returns
 * ERR_DAMAGED if the file is not a complete backup. */
MUST_CHECK int backup_file_origin(struct vfs_file *file, const char *path,
                                  struct backup_origin *out, struct errmsg *em);

#endif /* SRC_BACKUP_BACKUP_FILE_H */
