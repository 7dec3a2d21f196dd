/* The snapshot format for stores that have revisions (docs/dev/formats.md,
 * "Records"). snapshot_write.c and snapshot_read.c use this file to write and
 * read it.
 *
 * A snapshot is a stream of records. Each record has this layout:
 *
 *   type       1 byte
 *   length     4 bytes, little-endian: length of the payload
 *   payload
 *   checksum   4 bytes, little-endian: CRC-32C of the stream up to here,
 *              without the checksums
 *
 * The types come in this order:
 *
 *   M   metadata. This first byte also tells us that the stream is not JSON
 *   A   users and roles (users_records.c)
 *   P   staged parts of transactions (txn_staging.h), oldest first
 *   L   leases, sorted by id
 *   K   keys, sorted bytewise
 *   D   deletions from before the last compaction (tombstones.h), sorted by key
 *   H   changes since the last compaction, oldest first
 *   E   end of the stream, with counts of leases, keys, changes and deletions
 *
 * Records of type A, P, L, K, D and H hold many items each. Once a record has
 * reached RECORD_BYTES, we start a new one.
 *
 * This header is private to src/kv. */

#ifndef SRC_KV_SNAPSHOT_RECORDS_H
#define SRC_KV_SNAPSHOT_RECORDS_H

#include "src/base/buf.h"
#include "src/base/varint.h"
#include "src/kv/kvstore.h"

#define RECORD_BYTES ((size_t)65536)

#define RECORD_VARINT_MAX ((size_t)10) /* bytes of the longest number */

/* The metadata starts with one of these format versions. Version 1 was JSON.
 * Version 2 does not list deleted keys. We read it, but write only version
 * 3. */
#define RECORDS_WITHOUT_DELETIONS 2
#define RECORDS_WITH_DELETIONS    3
/* We add this to the version if the snapshot has a data size limit
 * (quota.h). */
#define RECORDS_WITH_LIMIT 2
/* We add this to the version if the snapshot has users (users.h). */
#define RECORDS_WITH_USERS 4
/* We add this to the version if the snapshot has alarms (alarms.h). */
#define RECORDS_WITH_ALARMS 8

/* A snapshot can be preceded by a table that tells how much time each lease has
 * left. The table starts with these two bytes, the first being
 * RAFT_PREFACE_MARK. One big-endian number of LEASE_LEFT_SIZE bytes follows for
 * each lease, in id order. It gives the time in ms, or 0 if none was
 * recorded. */
#define LEASE_TABLE_HEAD      "\0L"
#define LEASE_TABLE_HEAD_SIZE 2

static inline uint64_t lease_table_size(uint64_t n_leases)
{
    return LEASE_TABLE_HEAD_SIZE + n_leases * LEASE_LEFT_SIZE;
}

/* Flags of a change in a record of type H. */
#define CHANGE_DELETION 1U
#define CHANGE_BEFORE   2U /* the key is followed by its old value */

/* --- writing the records of a snapshot --- */

struct record_writer {
    struct buf record; /* the record that we are filling */
    uint32_t crc;      /* CRC of the stream so far */
    size_t len;        /* length of the stream so far */
    kv_view_sink *sink;
    void *arg;
    int rc; /* first error; once set, we stop calling the sink */
};

void record_writer_init(struct record_writer *w, kv_view_sink *sink, void *arg);
void record_writer_release(struct record_writer *w);

/* Start a new item of the given type, and return the buffer to write it to. If
 * the current record is full or has another type, we first send it to the
 * sink. */
struct buf *record_begin_item(struct record_writer *w, char type);

/* Pass the last record to the sink. */
void record_writer_finish(struct record_writer *w);

/* Return the payload of a complete record, as the sink receives it. This strips
 * the type, length and checksum. */
struct bytes record_items(struct bytes record);

void record_put_varint(struct buf *b, uint64_t v);
void record_put_bytes(struct buf *b, struct bytes v);

/* --- reading the records of a snapshot --- */

struct record_reader {
    kv_content_source *source;
    void *ctx;
    struct errmsg *em;
    uint64_t off;    /* offset in the stream */
    uint32_t crc;    /* CRC of the records so far */
    uint8_t head[5]; /* type and length of the next record */
    struct buf record;
};

/* Initialize a reader. The caller has already read the first byte of the
 * stream, and passes it as `first`. */
void record_reader_init(struct record_reader *r, uint8_t first,
                        kv_content_source *source, void *ctx,
                        struct errmsg *em);
void record_reader_release(struct record_reader *r);

/* Read the next record. *payload stays valid until the next call. Returns the
 * record's type, or 0 if there are no more records. Returns ERR_MALFORMED if
 * the stream is invalid, and passes on any error from the source. */
int record_read(struct record_reader *r, struct bytes *payload);

/* Return whether enough input has arrived to call record_read. `unread` must
 * hold the next record, and also the header that follows it. Always returns
 * false for the last record. */
bool record_is_within(const struct record_reader *r, struct bytes unread);

/* Report an invalid record. We put `what` and the current offset into the
 * reader's error message, and return ERR_MALFORMED. */
int record_is_bad(struct record_reader *r, const char *what);

/* Remove a number from the front of *in, and store it in *out. Returns false if
 * *in does not begin with a valid number. */
static inline bool record_take_varint(struct bytes *in, uint64_t *out)
{
    if (in->len == 0) {
        return false;
    }
    const uint8_t *end = in->data + in->len;
    bool ok = pb_read_varint(&in->data, end, out);

    in->len = (size_t)(end - in->data);
    return ok;
}

/* Remove a length-prefixed byte string from the front of *in, and point *out at
 * it. Returns false if *in is too short. */
static inline bool record_take_bytes(struct bytes *in, struct bytes *out)
{
    uint64_t len;

    if (!record_take_varint(in, &len) || len > in->len) {
        return false;
    }
    *out = (struct bytes){in->data, (size_t)len};
    in->data += len;
    in->len -= (size_t)len;
    return true;
}

#endif /* SRC_KV_SNAPSHOT_RECORDS_H */
