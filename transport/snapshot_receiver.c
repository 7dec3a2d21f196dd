/* Writes a large snapshot to a file while we receive it (see
 * snapshot_receiver.h).
 *
 * A worker thread writes each part of the body. If the next part arrives before
 * it is done, we pause the connection. After the last part, the thread decodes
 * the message, and we pass the message or an error to the callback. The
 * snapshot's data stays in the file.
 *
 * If a request to PATH_TRANSFER loses its connection, we keep the file, so that
 * a later request can resume it. We only receive one large snapshot at a time,
 * because the disk only has room for one. A new snapshot replaces the previous
 * one.
 *
 * We may have to drop a snapshot while the worker is writing to it.
 * on_part_done then closes the file, possibly after the transport has been
 * freed. */

#include "transport/snapshot_receiver.h"

#include <inttypes.h>

#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/net/job_pool.h"

struct part {
    uint8_t *data; /* owned */
    size_t len;
    bool is_last;
};

/* The numbers in a PATH_TRANSFER URL, in order. The ones before AT_OFFSET
 * identify the transfer, and stay the same when it is resumed. */
enum {
    AT_TERM,
    AT_BEGIN,
    AT_LEN,
    AT_CRC,
    AT_OFFSET,
    AT_PACKED,
    AT_END,
};

struct incoming_snapshot {
    struct transport *t;     /* NULL once we have dropped this snapshot */
    struct http_exchange *x; /* NULL while the transfer is interrupted */
    snapshot_receiver_cb *cb;
    /* Numbers from the URL; AT_LEN is 0 if we cannot resume. */
    uint64_t path[AT_END];
    uint64_t cut_ms;  /* when the transfer was interrupted */
    struct part next; /* waits here until the worker has written `part` */
    bool has_next;

    struct pool_job job;
    bool is_working;
    /* While is_working is set, the fields below belong to the worker thread. */
    struct part part;
    uint64_t len;                     /* bytes of the message handled so far */
    struct raft_file *file;           /* owned, until we hand it over to `m` */
    struct raft_snapshot_place place; /* where the snapshot is in the body */
    struct buf fields;                /* the rest of the encoded message */
    struct transport_codec codec;
    void *unpacker; /* decompression state, or NULL */
    struct raft_message m;
    int rc;
    struct errmsg em;
};

static void free_unpacker(struct incoming_snapshot *s)
{
    if (s->unpacker != nullptr) {
        s->codec.free_state(s->unpacker);
    }
    s->unpacker = nullptr;
}

/* Free `s`. If the worker thread is still using it, on_part_done will free it
 * later. */
static void free_incoming(struct incoming_snapshot *s)
{
    if (s->t != nullptr) {
        s->t->incoming = nullptr;
        s->t->received = (struct transport_transfers){};
    }
    s->t = nullptr;
    if (s->is_working) {
        return;
    }
    free_unpacker(s);
    raft_message_release(&s->m);
    if (s->file != nullptr) {
        s->file->ops->close(s->file);
    }
    buf_release(&s->fields);
    xfree(s->next.data);
    xfree(s);
}

/* Handle the next `len` bytes of the message. Bytes that belong to the snapshot
 * go into the file, and we collect the other fields in s->fields. */
static int write_part(struct incoming_snapshot *s, const uint8_t *p, size_t len)
{
    uint64_t begin = s->place.begin;
    uint64_t end = begin + s->place.len;
    /* Find the snapshot within `p`. Its protobuf header starts at offset `tag`,
     * and its data runs from `from` to `to`. */
    size_t tag = s->place.tag - (size_t)min_u64(s->place.tag, s->len);
    size_t from = (size_t)min_u64(len, begin - min_u64(begin, s->len));
    size_t to = (size_t)min_u64(len, end - min_u64(end, s->len));
    int rc = 0;

    if (to > from) {
        rc = s->file->ops->append(s->file, p + from, to - from, &s->em);
    }
    if (rc == 0 && tag > 0) {
        rc = buf_append(&s->fields, p, min_size(tag, len));
    }
    if (rc == 0 && to < len) {
        rc = buf_append(&s->fields, p + to, len - to);
    }
    s->len += len;
    return rc == ERR_TOO_LARGE ? ERR_MALFORMED : rc;
}

/* Decompress s->part and write it. A sender cannot make us write more than it
 * announced: the excess goes to s->fields, which has a size limit. */
static int unpack_part(struct incoming_snapshot *s)
{
    struct bytes in = {s->part.data, s->part.len};
    AUTO_FREE uint8_t *p = xmalloc(SPOOL_PART_BYTES);
    int64_t n;
    int rc;

    do {
        n = s->codec.unpack(&s->unpacker, &in, p, SPOOL_PART_BYTES);
        rc = n < 0 ? (int)n : write_part(s, p, (size_t)n);
    } while (rc == 0 && n == SPOOL_PART_BYTES);
    return rc;
}

/* Runs on the worker thread, and writes the next part of the snapshot to its
 * file. After the last part, it also decodes the surrounding message. */
static void on_part_work(void *arg)
{
    struct incoming_snapshot *s = arg;

    s->rc = s->path[AT_PACKED] ? unpack_part(s)
                               : write_part(s, s->part.data, s->part.len);
    if (s->rc == 0 && s->part.is_last && s->path[AT_LEN] > 0 &&
        s->file->crc != s->path[AT_CRC]) {
        s->rc = errmsg_text(&s->em, ERR_DAMAGED, "snapshot: crc mismatch");
    }
    if (s->rc < 0 || !s->part.is_last) {
        return;
    }
    s->rc = s->len < s->place.begin + s->place.len
                ? ERR_MALFORMED
                : raft_message_decode_file(buf_bytes(&s->fields), &s->file,
                                           s->place.len, &s->m, &s->em);
}

static void on_part_done(void *arg);

/* Hand s->next to the worker thread. */
static void write_next(struct incoming_snapshot *s)
{
    ASSERT(!s->is_working && s->has_next);
    s->part = s->next;
    s->next = (struct part){};
    s->has_next = false;
    s->is_working = true;
    s->job =
        (struct pool_job){.work = on_part_work, .done = on_part_done, .arg = s};
    job_pool_add(http_net_file_pool(s->t->net), &s->job);
}

static void on_part_done(void *arg)
{
    struct incoming_snapshot *s = arg;

    s->is_working = false;
    xfree(s->part.data);
    s->part.data = nullptr;
    if (s->t == nullptr ||
        (s->x == nullptr && (s->rc < 0 || s->part.is_last))) {
        free_incoming(s);
        return;
    }
    if (s->rc < 0 || s->part.is_last) {
        struct incoming_snapshot done = *s;

        s->m = (struct raft_message){};
        free_incoming(s);
        done.cb(done.t, done.x, &done.m, done.len, done.rc, &done.em);
        return;
    }
    s->t->received.done_bytes = min_u64(s->len, s->place.len);
    if (s->has_next) {
        write_next(s);
        http_pause_body(s->x, false);
    }
}

static struct incoming_snapshot *new_incoming(struct transport *t,
                                              struct raft_snapshot_place place,
                                              snapshot_receiver_cb *cb)
{
    struct incoming_snapshot *s = xcalloc(1, sizeof(*s));

    snapshot_receiver_expire(t, UINT64_MAX);
    s->t = t;
    s->path[AT_TERM] = UINT64_MAX - 1; /* we do not know the term */
    s->cb = cb;
    s->codec = t->codec;
    s->place = place;
    s->file = t->handler.new_file(t->handler.ctx, place.len);
    buf_init(&s->fields, SPOOL_PART_BYTES);
    t->incoming = s;
    t->received.bytes = place.len;
    return s;
}

bool snapshot_receiver_begin(struct transport *t, struct http_exchange *x,
                             struct bytes front, snapshot_receiver_cb *cb)
{
    struct raft_snapshot_place place;

    if (t->closing || t->handler.new_file == nullptr ||
        !raft_message_find_snapshot(front, &place) ||
        place.len > INT64_MAX / 2) {
        return false;
    }
    new_incoming(t, place, cb)->x = x;
    return true;
}

bool snapshot_receiver_has(const struct transport *t,
                           const struct http_exchange *x)
{
    return t->incoming != nullptr && t->incoming->x == x;
}

void snapshot_receiver_part(struct transport *t, struct http_exchange *x,
                            struct bytes part, bool is_last)
{
    struct incoming_snapshot *s = t->incoming;

    ASSERT(snapshot_receiver_has(t, x));
    ASSERT(!s->has_next);
    s->next = (struct part){http_keep_body(x), part.len, is_last};
    if (s->next.data == nullptr && part.len > 0) {
        s->next.data = xmemdup(part.data, part.len);
    }
    s->has_next = true;
    if (!s->is_working) {
        write_next(s);
    } else {
        http_pause_body(s->x, true);
    }
}

/* Detach the snapshot from the request that was delivering it. If `responds` is
 * set, we end that request with status 409. */
static void interrupt(struct incoming_snapshot *s, bool responds)
{
    if (responds && s->x != nullptr) {
        /* We must include our usual headers, or the sender would think that it
         * has reached a client port. */
        http_respond(s->x,
                     &(struct http_response){.status = 409,
                                             .fields = s->t->fields.answer,
                                             .close = true});
    }
    xfree(s->next.data);
    s->next = (struct part){};
    s->has_next = false;
    s->x = nullptr;
    s->cut_ms = s->t->now_ms;
}

void snapshot_receiver_abort(struct transport *t, const struct http_exchange *x)
{
    if (snapshot_receiver_has(t, x) && t->incoming->path[AT_LEN] > 0) {
        interrupt(t->incoming, false);
    } else if (snapshot_receiver_has(t, x)) {
        free_incoming(t->incoming);
    }
}

void snapshot_receiver_expire(struct transport *t, uint64_t term)
{
    struct incoming_snapshot *s = t->incoming;

    if (s != nullptr &&
        (s->path[AT_TERM] < term ||
         (s->x == nullptr && t->now_ms >= s->cut_ms + TRANSFER_RESUME_MS))) {
        interrupt(s, true);
        free_incoming(s);
    }
}

void snapshot_receiver_transfer(struct transport *t, struct http_exchange *x,
                                const struct http_head *h,
                                snapshot_receiver_cb *cb)
{
    struct http_response r = {.status = 409, .fields = t->fields.answer};
    struct incoming_snapshot *s = t->incoming;
    struct bytes path = {h->target.data + strlen(PATH_TRANSFER),
                         h->target.len - strlen(PATH_TRANSFER)};
    uint64_t v[AT_END] = {};
    uint64_t has = 0;
    size_t n = 0;
    char text[32];

    while (n < AT_END &&
           text_get_u64(text_cut(&path, '/'), INT64_MAX / 2, &v[n])) {
        n++;
    }
    size_t head = 1 + pb_varint_size(v[AT_LEN]);
    struct raft_snapshot_place place = {(size_t)v[AT_BEGIN] - head,
                                        (size_t)v[AT_BEGIN], v[AT_LEN]};

    if (s != nullptr && v[AT_LEN] > 0 &&
        memcmp(v, s->path, AT_OFFSET * sizeof(*v)) == 0) {
        interrupt(s, true);
        has = s->is_working ? 0 : s->len;
    }
    if (t->closing || t->handler.new_file == nullptr || n < AT_END ||
        v[AT_LEN] == 0 || v[AT_BEGIN] < head ||
        v[AT_BEGIN] > SPOOL_PART_BYTES ||
        v[AT_PACKED] > (t->codec.unpack != nullptr)) {
        r.status = 400;
    } else if (h->content_length == 0) {
        (void)snprintf(text, sizeof(text), "%" PRIu64 " %d\n", has,
                       t->codec.unpack != nullptr);
        r.status = s != nullptr && s->x == nullptr && s->is_working ? 503 : 200;
        r.body = text_bytes(text);
    } else if (v[AT_OFFSET] == 0 || v[AT_OFFSET] == has) {
        s = v[AT_OFFSET] == 0 ? new_incoming(t, place, cb) : s;
        free_unpacker(s);
        memcpy(s->path, v, sizeof(v));
        s->x = x;
        http_accept_parts(x, PEER_MESSAGE_MAX, SPOOL_PART_BYTES);
        return;
    }
    http_respond(x, &r);
}
