/* Checks and reads backup files. We accept two formats: our own backups (see
 * src/modules/etcdapi/snapshot.c) and etcd's databases.
 *
 * Both normally end with a checksum. An etcd database lacks it if it was copied
 * straight from a member's directory. */

#ifndef SRC_BACKUP_BACKUP_FILE_H
#define SRC_BACKUP_BACKUP_FILE_H

#include "proto/lineage.h"
#include "proto/raftpb.h"
#include "src/backup/backup_format.h"
#include "src/base/err.h"

struct buf;
struct etcd_database;
struct kvstore;
struct meter;
struct vfs_file;

struct backup_file {
    struct vfs_file *file; /* borrowed */
    const char *path;      /* only used in error messages; borrowed */
    bool is_database;      /* the file is an etcd database */
    bool is_unhashed;      /* the database has no checksum */
    uint64_t off; /* where the snapshot or database starts in the file */
    uint64_t len;
    /* When the backup was made, in seconds since 1970, or 0 if unknown. */
    int64_t second;
    bool has_name; /* the file says which --cluster-name its cluster had */
    char name[BACKUP_NAME_SIZE];

    /* The caller may set these fields before it reads the file. */
    const struct meter *meter; /* is told how much we have read */
    bool skips_history;        /* load only the newest version of each key */
    /* We add the client URLs of the members to this list (trial_restore.h). */
    struct buf *client_urls;
};

/* Detect the file's format, and check its length. Returns ERR_DAMAGED or a read
 * error. The checksum is verified by the functions that read the content. */
MUST_CHECK int backup_file_open(struct vfs_file *file, const char *path,
                                struct backup_file *out, struct errmsg *em);

/* Append a checksum to an etcd database of `size` bytes. Returns 0 or an I/O
 * error. */
MUST_CHECK int backup_file_append_hash(struct vfs_file *file, uint64_t size);

/* Verify the checksum, and check that the backup can be restored. We read all
 * of it, without keeping it in memory. */
MUST_CHECK int backup_file_check(const struct backup_file *b,
                                 struct errmsg *em);

/* Says which cluster a backup came from, and how far that cluster had got. All
 * fields are 0 for an etcd database. */
struct backup_origin {
    struct cluster_identity cluster; /* may have no id */
    uint64_t revision;
    uint64_t index; /* index of the last log entry */
    uint64_t term;
};

/* Verify and load a backup in our own format. After an error, `store` is
 * unchanged.
 *
 * `lineage` may be NULL. Otherwise release it even after an error. It stays
 * empty if the backup was made by release 0.7 or earlier. */
MUST_CHECK int backup_file_load(const struct backup_file *b,
                                struct kvstore *store,
                                struct backup_origin *origin,
                                struct lineage *lineage, struct errmsg *em);

/* Verify an etcd database, and load it like etcd_database_load. */
MUST_CHECK int backup_file_load_database(const struct backup_file *b,
                                         struct kvstore *store,
                                         struct etcd_database *db,
                                         struct errmsg *em);

/* Find out where a backup came from, without verifying its checksum. Returns
 * ERR_DAMAGED if the file is not a complete backup. */
MUST_CHECK int backup_file_origin(struct vfs_file *file, const char *path,
                                  struct backup_origin *out, struct errmsg *em);

#endif /* SRC_BACKUP_BACKUP_FILE_H */
