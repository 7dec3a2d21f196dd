/* The first block and the checksum of a backup file. The snapshot is between
 * them. src/modules/etcdapi/snapshot.c describes the format. */

#ifndef SRC_BACKUP_BACKUP_H
#define SRC_BACKUP_BACKUP_H

#include "src/base/common.h"

#define BACKUP_BLOCK ((size_t)512)
#define BACKUP_HASH  ((size_t)32)

/* The end of the year 9999. We treat a later time in a file as unknown. */
#define BACKUP_SECOND_MAX UINT64_C(253402300799)

/* Return the size of a backup file with a snapshot of `len` bytes. */
uint64_t backup_size(uint64_t len);

/* Write the first block of a backup file. The snapshot has `len` bytes. */
void backup_put_head(uint64_t len, uint8_t out[BACKUP_BLOCK]);

/* Get the length of the snapshot from the first block of a file. Returns false
 * if the file is not a backup. */
bool backup_read_head(const uint8_t block[BACKUP_BLOCK], uint64_t *len);

/* Add the time of the backup to a block that backup_put_head has written.
 * `second` counts from 1970. If it is 0, the time stays unknown. */
void backup_put_time(int64_t second, uint8_t block[BACKUP_BLOCK]);

/* Return the time in a block that backup_read_head has accepted, or 0 if there
 * is none. Releases up to 0.7 wrote none, and they ignore ours. */
int64_t backup_read_time(const uint8_t block[BACKUP_BLOCK]);

/* Compute the SHA-256 of all data that is passed to backup_hash_add.
 * backup_hash_end frees `h`. Its `out` may be NULL. */
struct backup_hash;
struct backup_hash *backup_hash_begin(void);
void backup_hash_add(struct backup_hash *h, const void *data, size_t len);
void backup_hash_end(struct backup_hash *h, uint8_t out[BACKUP_HASH]);

#endif /* SRC_BACKUP_BACKUP_H */
