/* Checks and reads backup files. We accept two formats: our own backups (see
 * src/modules/etcdapi/snapshot.c) and etcd's databases.
 *
 * Both normally end with a checksum. An etcd database lacks it if it was copied
 * straight from a member's directory. */

#ifndef SRC_BACKUP_BACKUP_FILE_H
#define SRC_BACKUP_BACKUP_FILE_H

#include "proto/lineage.h"
#include "proto/raftpb.h"
#include "src/base/err.h"

struct entry_id;
struct kvstore;
struct meter;
struct vfs_file;

struct backup_file {
    bool is_database; /* the file is an etcd database */
    bool is_unhashed; /* the database has no checksum */
    uint64_t off;     /* where the snapshot or database starts in the file */
    uint64_t len;
    /* When the backup was made, in seconds since 1970, or 0 if unknown. */
    int64_t second;
    const struct meter *meter; /* is told how much was read; may be NULL */
};

/* Detect the file's format, and verify its length and checksum. Returns
 * ERR_DAMAGED or a read error. `path` is only used in error messages. */
MUST_CHECK int backup_file_check(struct vfs_file *file, const char *path,
                                 const struct meter *meter,
                                 struct backup_file *out, struct errmsg *em);

/* Append a checksum to an etcd database of `size` bytes. Returns 0 or an I/O
 * error. */
MUST_CHECK int backup_file_append_hash(struct vfs_file *file, uint64_t size);

/* Check that a backup can be restored, by reading all of it without keeping it
 * in memory. The file must have passed backup_file_check. */
MUST_CHECK int backup_file_read(struct vfs_file *file, const char *path,
                                const struct backup_file *b, struct errmsg *em);

/* Wrap `file` so that reading it reports the progress to b->meter. The caller
 * must close the wrapper. That does not close `file`. */
struct raft_file *backup_file_content(struct vfs_file *file,
                                      const struct backup_file *b);

/* Says which cluster a backup came from, and how far that cluster had got. All
 * fields are 0 for an etcd database. */
struct backup_origin {
    struct cluster_identity cluster; /* may have no id */
    uint64_t revision;
    uint64_t index; /* index of the last log entry */
    uint64_t term;
};

/* Load a backup in our own format into `store`. */
MUST_CHECK int backup_file_load(struct vfs_file *file,
                                const struct backup_file *b,
                                struct kvstore *store,
                                struct backup_origin *out, struct errmsg *em);

/* Read the lineage (proto/lineage.h) from a backup in our own format. It is
 * empty if the backup was made by release 0.7 or earlier. */
MUST_CHECK int backup_file_lineage(struct vfs_file *file,
                                   const struct backup_file *b,
                                   struct lineage *out, struct errmsg *em);

/* Find out where a backup came from, without verifying its checksum. Returns
 * ERR_DAMAGED if the file is not a complete backup. */
MUST_CHECK int backup_file_origin(struct vfs_file *file, const char *path,
                                  struct backup_origin *out, struct errmsg *em);

#endif /* SRC_BACKUP_BACKUP_FILE_H */
