/* Writes and reads a stream of records (see snapshot_records.h). We keep only
 * one record in memory at a time, together with the running CRC. */

#include "src/kv/snapshot_records.h"

#include <inttypes.h>

#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/base/varint.h"

#define HEAD_SIZE 5
#define CRC_SIZE  4

/* Maximum size of a record. It leaves room for several small items, followed by
 * the longest key (16 MiB) with the longest value. */
#define RECORD_MAX (VALUE_SIZE_LIMIT + (17 * MiB))

/* --- writing the records of a snapshot --- */

void record_writer_init(struct record_writer *w, kv_view_sink *sink, void *arg)
{
    *w = (struct record_writer){.sink = sink, .arg = arg};
}

void record_writer_release(struct record_writer *w)
{
    buf_release(&w->record);
}

void record_writer_finish(struct record_writer *w)
{
    struct buf *b = &w->record;
    uint8_t crc[CRC_SIZE];

    if (b->len == 0) {
        return;
    }
    ASSERT(b->len - HEAD_SIZE <= RECORD_MAX);
    put_le(b->data + 1, b->len - HEAD_SIZE, 4);
    w->crc = crc32c(w->crc, b->data, b->len);
    put_le(crc, w->crc, CRC_SIZE);
    buf_append(b, crc, sizeof(crc));
    w->len += b->len;
    if (w->rc == 0) {
        w->rc = w->sink(w->arg, buf_bytes(b));
    }
    buf_reset(b);
}

struct buf *record_begin_item(struct record_writer *w, char type)
{
    static const uint8_t length[HEAD_SIZE - 1];
    struct buf *b = &w->record;

    if (b->len > 0 && (b->data[0] != (uint8_t)type || b->len >= RECORD_BYTES)) {
        record_writer_finish(w);
    }
    if (b->len == 0) {
        buf_append_byte(b, (uint8_t)type);
        buf_append(b, length, sizeof(length));
    }
    return b;
}

struct bytes record_items(struct bytes record)
{
    return (struct bytes){record.data + HEAD_SIZE,
                          record.len - HEAD_SIZE - CRC_SIZE};
}

void record_put_varint(struct buf *b, uint64_t v)
{
    uint8_t *start = buf_reserve(b, RECORD_VARINT_MAX);

    buf_commit(b, (size_t)(pb_put_varint(start, v) - start));
}

void record_put_bytes(struct buf *b, struct bytes v)
{
    uint8_t *start = buf_reserve(b, RECORD_VARINT_MAX + v.len);
    uint8_t *p = pb_put_varint(start, v.len);

    if (v.len > 0) {
        memcpy(p, v.data, v.len);
    }
    buf_commit(b, (size_t)(p - start) + v.len);
}

/* --- reading the records of a snapshot --- */

void record_reader_init(struct record_reader *r, uint8_t first,
                        kv_content_source *source, void *ctx, struct errmsg *em)
{
    *r = (struct record_reader){
        .source = source, .ctx = ctx, .em = em, .head = {first}};
}

void record_reader_release(struct record_reader *r)
{
    buf_release(&r->record);
}

int record_is_bad(struct record_reader *r, const char *what)
{
    return errmsg_text(r->em, ERR_MALFORMED,
                       "%s in the record before offset %" PRIu64, what, r->off);
}

static int read_exactly(struct record_reader *r, uint8_t *p, size_t len)
{
    while (len > 0) {
        int64_t n = r->source(r->ctx, p, len, r->em);

        if (n < 0) {
            return (int)n;
        }
        if (n == 0) {
            return record_is_bad(r, "the content ends");
        }
        p += n;
        len -= (size_t)n;
        r->off += (uint64_t)n;
    }
    return 0;
}

/* Check that the stream ends here. Returns 'E', the type of the last record, or
 * an error. */
static int check_end_of_stream(struct record_reader *r)
{
    uint8_t more;
    int64_t n = r->source(r->ctx, &more, 1, r->em);

    if (n < 0) {
        return (int)n;
    }
    return n == 0 ? 'E' : record_is_bad(r, "there is more after the end");
}

/* We fetch the payload, its checksum and the next record's header together, so
 * that we need only one read per record. */
int record_read(struct record_reader *r, struct bytes *payload)
{
    struct buf *b = &r->record;
    bool is_first = r->off == 0;
    int rc = 0;

    if (r->head[0] == 0) {
        return 0;
    }
    if (is_first) {
        r->off = 1;
        rc = read_exactly(r, r->head + 1, HEAD_SIZE - 1);
    }
    uint8_t type = r->head[0];
    size_t len = (size_t)get_le(r->head + 1, 4);
    size_t next = type == 'E' ? 0 : HEAD_SIZE;
    if (rc == 0 && len > RECORD_MAX) {
        rc = record_is_bad(r, "a length beyond the limit");
    }
    if (rc < 0) {
        return rc;
    }
    buf_reset(b);
    uint8_t *p = buf_reserve(b, len + CRC_SIZE + next);
    rc = read_exactly(r, p, len + CRC_SIZE + next);
    if (rc < 0) {
        return rc;
    }
    r->crc = crc32c(r->crc, r->head, HEAD_SIZE);
    r->crc = crc32c(r->crc, p, len);
    if (get_le(p + len, CRC_SIZE) != r->crc) {
        return record_is_bad(r, "a wrong checksum");
    }
    r->head[0] = 0;
    memcpy(r->head, p + len + CRC_SIZE, next);
    *payload = (struct bytes){p, len};
    return type == 'E' ? check_end_of_stream(r) : type;
}

bool record_is_within(const struct record_reader *r, struct bytes unread)
{
    size_t rest_of_head = r->off == 0 ? HEAD_SIZE - 1 : 0;

    if (r->head[0] == 'E' || unread.len < rest_of_head) {
        return false;
    }
    uint64_t len = get_le(rest_of_head > 0 ? unread.data : r->head + 1, 4);

    /* If the length is over the limit, record_read fails at once, so it needs
     * no more input. */
    return len > RECORD_MAX ||
           rest_of_head + len + CRC_SIZE + HEAD_SIZE <= unread.len;
}
