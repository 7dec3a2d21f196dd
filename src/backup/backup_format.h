/* A backup file consists of a header block, a snapshot of the store, and a
 * checksum. This file handles the header and the checksum. The format is
 * described in src/modules/etcdapi/snapshot.c. */

#ifndef SRC_BACKUP_BACKUP_FORMAT_H
#define SRC_BACKUP_BACKUP_FORMAT_H

#include "src/base/common.h"

struct errmsg;
struct raft_snapshot;

#define BACKUP_BLOCK ((size_t)512)
#define BACKUP_HASH  ((size_t)32)

/* The end of the year 9999. We treat a later time in a file as unknown. */
#define BACKUP_SECOND_MAX UINT64_C(253402300799)

/* Return how large a backup file is if its snapshot has `len` bytes. */
uint64_t backup_size(uint64_t len);

/* Write the header block for a snapshot of `len` bytes. */
void backup_put_head(uint64_t len, uint8_t out[BACKUP_BLOCK]);

/* Read the snapshot's length from the first block of a file. Returns false if
 * the file is not a backup. */
bool backup_read_head(const uint8_t block[BACKUP_BLOCK], uint64_t *len);

/* Record in the header when the backup was made, in seconds since 1970. Call
 * this after backup_put_head. If `second` is 0, we record nothing. */
void backup_put_time(int64_t second, uint8_t block[BACKUP_BLOCK]);

/* Return when the backup was made, or 0 if the header does not say. The block
 * must have passed backup_read_head. Backups from before release 0.8 do not
 * have this time. */
int64_t backup_read_time(const uint8_t block[BACKUP_BLOCK]);

/* Record in the header the --cluster-name, or "" if there is none. Call this
 * last. We record nothing if the name is too long, or has several lines. */
#define BACKUP_NAME_SIZE 256
void backup_put_name(const char *name, uint8_t block[BACKUP_BLOCK]);

/* Read that name from a block that has passed backup_read_head. Returns false
 * if the header has none, as in backups from before release 0.10. */
bool backup_read_name(const uint8_t block[BACKUP_BLOCK],
                      char out[BACKUP_NAME_SIZE]);

/* Compute a SHA-256 hash piece by piece. backup_hash_end stores the result in
 * `out`, unless that is NULL, and frees `h`. */
struct backup_hash;
struct backup_hash *backup_hash_begin(void);
void backup_hash_add(struct backup_hash *h, const void *data, size_t len);
void backup_hash_end(struct backup_hash *h, uint8_t out[BACKUP_HASH]);

/* Read `len` bytes at offset `off` from the file of a whole snapshot, for a
 * backup. The key that signs tokens reads as zeros, so that nobody can log in
 * with the help of a backup. */
MUST_CHECK int backup_read_snapshot(const struct raft_snapshot *snap,
                                    uint8_t *p, size_t len, uint64_t off,
                                    struct errmsg *em);

#endif /* SRC_BACKUP_BACKUP_FORMAT_H */
