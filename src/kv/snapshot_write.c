/* Writes a view of the store as a snapshot. snapshot_read.c reads it back.
 *
 * Stores without revisions are written as JSON, and all others as records
 * (snapshot_records.h). The encoder can pause after each record. This lets us
 * stream a snapshot to a connection at its own pace, without a temporary file.
 */

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/endian.h"
#include "src/base/json.h"
#include "src/base/prefetch.h"
#include "src/base/varint.h"
#include "src/kv/snapshot_records.h"
#include "src/kv/state.h"

/* JSON is passed to the sink in pieces of about this size. */
#define PIECE_BYTES ((size_t)65536)

/* The items of the history are scattered all over memory. To hide the cache
 * misses, we prefetch this many ahead of the one that we are writing. */
#define ITEMS_AHEAD 16

static int check_stopped(const struct kv_view *v, int rc)
{
    return kv_view_is_stopped(v) ? ERR_STOPPED : rc;
}

/* --- writing a view as JSON --- */

/* Pass the bytes in `piece` to the sink, and then empty `piece`. */
static int pass_piece(struct kv_view *v, struct buf *piece, kv_view_sink *sink,
                      void *arg)
{
    int rc = sink(arg, buf_bytes(piece));

    v->bytes += piece->len;
    buf_reset(piece);
    return check_stopped(v, rc);
}

static int write_json(struct kv_view *v, kv_view_sink *sink, void *arg)
{
    struct tree_cursor c;
    const struct item *item;
    AUTO_BUF piece = {};
    const char *before = "{";
    int rc = 0;

    v->bytes = 0;
    tree_seek(&c, v->keys, (struct bytes){});
    while (rc == 0 && (item = tree_next(&c)) != nullptr) {
        buf_append_str(&piece, before);
        (void)json_put_as_go(&piece, item_key(item));
        buf_append_byte(&piece, ':');
        (void)json_put_as_go(&piece, item_value(item));
        before = ",";
        if (piece.len >= PIECE_BYTES) {
            rc = pass_piece(v, &piece, sink, arg);
        }
    }
    if (rc == 0) {
        buf_append_str(&piece, *before == '{' ? "{}" : "}");
        rc = pass_piece(v, &piece, sink, arg);
    }
    return rc;
}

/* --- writing a view as records --- */

/* The parts of a snapshot, in the order in which we write them
 * (snapshot_records.h). */
enum section {
    SECTION_LEASE_TABLE, /* comes before the records, and is optional */
    SECTION_METADATA,    /* also includes the users */
    SECTION_STAGED,
    SECTION_LEASES,
    SECTION_KEYS,
    SECTION_DELETIONS,
    SECTION_CHANGES,
    SECTION_END,
    SECTIONS,
};

struct kv_encoder {
    const struct kv_view *view; /* borrowed */
    struct record_writer w;
    enum section section;              /* SECTIONS when all is written */
    struct tree_cursor cursor;         /* next lease, key or deletion */
    uint64_t change;                   /* number of the next change */
    const struct history_block *block; /* history block that we are in */
    /* These four count the items that we have written so far. */
    size_t n_staged;
    uint64_t n_leases;
    uint64_t n_keys;
    uint64_t n_deletions;
    size_t table_len; /* bytes of the lease table written so far */
};

static void write_metadata(const struct kv_view *v, struct record_writer *w)
{
    struct buf *b = record_begin_item(w, 'M');
    uint64_t version = RECORDS_WITH_DELETIONS;

    version += v->max_data > 0 ? RECORDS_WITH_LIMIT : 0;
    version += v->users != nullptr ? RECORDS_WITH_USERS : 0;
    version += v->alarms.n > 0 ? RECORDS_WITH_ALARMS : 0;
    record_put_varint(b, version);
    record_put_varint(b, v->revision);
    record_put_varint(b, v->compacted);
    record_put_varint(b, v->deletions_since);
    record_put_varint(b, v->deletions_recent);
    if (v->max_data > 0) {
        record_put_varint(b, v->max_data);
    }
    if (v->alarms.n > 0) {
        alarms_write(&v->alarms, b);
    }
}

static void put_item_version(struct buf *b, const struct item *item)
{
    struct kv_numbers n = item_numbers(item);

    record_put_bytes(b, item_value(item));
    uint8_t *start = buf_reserve(b, 4 * RECORD_VARINT_MAX);
    uint8_t *p = pb_put_varint(start, n.mod);

    p = pb_put_varint(p, n.mod - n.created);
    p = pb_put_varint(p, n.version);
    p = pb_put_varint(p, (uint64_t)n.lease);
    buf_commit(b, (size_t)(p - start));
}

uint64_t kv_view_add_lease_table(struct kv_view *view, uint64_t since)
{
    ASSERT(since > 0);
    ASSERT(view->revision != 0);
    view->table_since = since;
    return lease_table_size(tree_count(view->leases));
}

/* Send the next piece of the lease table to the sink. Returns false when the
 * table is complete. */
static bool write_lease_table(struct kv_encoder *e)
{
    const struct item *item = nullptr;
    AUTO_BUF piece = {};

    if (e->table_len == 0) {
        buf_append(&piece, LEASE_TABLE_HEAD, LEASE_TABLE_HEAD_SIZE);
    }
    while (piece.len < PIECE_BYTES &&
           (item = tree_next(&e->cursor)) != nullptr) {
        struct lease_record record = lease_record_of(item);

        put_be(buf_reserve(&piece, LEASE_LEFT_SIZE),
               record.term >= e->view->table_since ? record.left_ms : 0,
               LEASE_LEFT_SIZE);
        buf_commit(&piece, LEASE_LEFT_SIZE);
    }
    if (piece.len > 0) {
        e->w.rc = e->w.sink(e->w.arg, buf_bytes(&piece));
        e->table_len += piece.len;
    }
    return item != nullptr;
}

/* The next five functions write one item of their section. They return false if
 * none is left. */

static bool write_staged(struct kv_encoder *e)
{
    if (e->n_staged == e->view->staging.n) {
        return false;
    }
    staging_write(&e->view->staging, e->n_staged++, &e->w);
    return true;
}

static bool write_lease(struct kv_encoder *e)
{
    const struct item *item = tree_next(&e->cursor);

    if (item == nullptr) {
        return false;
    }
    struct buf *b = record_begin_item(&e->w, 'L');

    record_put_varint(b, (uint64_t)lease_id(item));
    record_put_varint(b, lease_ttl(item));
    record_put_varint(b, lease_is_private(item));
    e->n_leases++;
    return true;
}

static bool write_pair(struct kv_encoder *e)
{
    const struct item *item = tree_next(&e->cursor);

    if (item != nullptr && item_exists(item)) {
        struct buf *b = record_begin_item(&e->w, 'K');

        record_put_bytes(b, item_key(item));
        put_item_version(b, item);
        e->n_keys++;
    }
    return item != nullptr;
}

/* Here we only write deletions from before the last compaction (tombstones.h).
 * Later deletions are part of the history, so write_change covers them. */
static bool write_deletion(struct kv_encoder *e)
{
    const struct kv_view *v = e->view;

    if (v->deletions_since >= v->compacted) {
        return false;
    }
    const struct item *item = tree_next(&e->cursor);

    if (item != nullptr && !item_exists(item) &&
        item->stamp >= v->deletions_since && item->stamp < v->compacted) {
        struct buf *b = record_begin_item(&e->w, 'D');

        record_put_varint(b, item->stamp);
        record_put_bytes(b, item_key(item));
        e->n_deletions++;
    }
    return item != nullptr;
}

/* For each change, we write only the value that it replaced. The reader finds
 * the new value in the key's next change, or in its 'K' record. */
static bool write_change(struct kv_encoder *e)
{
    const struct kv_view *v = e->view;
    size_t at = e->change % HISTORY_BLOCK;

    if (e->change >= v->end) {
        return false;
    }
    if (e->change > v->first && at == 0) {
        e->block = e->block->next;
    }
    if (at + ITEMS_AHEAD < HISTORY_BLOCK && e->change + ITEMS_AHEAD < v->end) {
        prefetch_bytes(e->block->items[at + ITEMS_AHEAD], CACHE_LINE_BYTES);
    }
    const struct item *item = e->block->items[at];
    const struct item *before = item_before(item);
    bool has_before = before != nullptr && item_exists(before);
    struct buf *b = record_begin_item(&e->w, 'H');

    record_put_varint(b, (item_exists(item) ? 0U : CHANGE_DELETION) |
                             (has_before ? CHANGE_BEFORE : 0U));
    record_put_varint(b, item->stamp);
    record_put_bytes(b, item_key(item));
    if (has_before) {
        put_item_version(b, before);
    }
    e->change++;
    return true;
}

static void write_end(struct kv_encoder *e)
{
    struct buf *b = record_begin_item(&e->w, 'E');

    record_put_varint(b, e->n_leases);
    record_put_varint(b, e->n_keys);
    record_put_varint(b, e->view->end - e->view->first);
    record_put_varint(b, e->n_deletions);
    record_writer_finish(&e->w);
}

/* Continue the current section. Returns false when it is complete. */
static bool continue_section(struct kv_encoder *e)
{
    switch (e->section) {
    case SECTION_LEASE_TABLE:
        return e->view->table_since != 0 && write_lease_table(e);
    case SECTION_METADATA:
        write_metadata(e->view, &e->w);
        users_write(e->view->users, &e->w);
        return false;
    case SECTION_STAGED:
        return write_staged(e);
    case SECTION_LEASES:
        return write_lease(e);
    case SECTION_KEYS:
        return write_pair(e);
    case SECTION_DELETIONS:
        return write_deletion(e);
    case SECTION_CHANGES:
        return write_change(e);
    case SECTION_END:
        write_end(e);
        return false;
    case SECTIONS:
        break;
    }
    UNREACHABLE();
}

static void begin_section(struct kv_encoder *e, enum section section)
{
    e->section = section;
    tree_seek(&e->cursor,
              section <= SECTION_LEASES ? e->view->leases : e->view->keys,
              (struct bytes){});
}

struct kv_encoder *kv_encoder_new(const struct kv_view *view,
                                  kv_view_sink *sink, void *arg)
{
    struct kv_encoder *e = xcalloc(1, sizeof(*e));

    ASSERT(view->revision != 0);
    e->view = view;
    e->change = view->first;
    e->block = view->block;
    record_writer_init(&e->w, sink, arg);
    begin_section(e, SECTION_LEASE_TABLE);
    return e;
}

void kv_encoder_free(struct kv_encoder *e)
{
    if (e != nullptr) {
        record_writer_release(&e->w);
        xfree(e);
    }
}

static size_t encoded_len(const struct kv_encoder *e)
{
    return e->table_len + e->w.len;
}

int kv_encoder_continue(struct kv_encoder *e)
{
    size_t len = encoded_len(e);

    while (e->section < SECTIONS && encoded_len(e) == len &&
           check_stopped(e->view, e->w.rc) == 0) {
        if (!continue_section(e)) {
            begin_section(e, e->section + 1);
        }
    }
    int rc = check_stopped(e->view, e->w.rc);

    return rc < 0 ? rc : e->section < SECTIONS;
}

static int write_records(struct kv_view *v, kv_view_sink *sink, void *arg)
{
    struct kv_encoder *e = kv_encoder_new(v, sink, arg);
    int rc;

    do {
        rc = kv_encoder_continue(e);
    } while (rc > 0);
    v->bytes = encoded_len(e);
    kv_encoder_free(e);
    return rc;
}

int kv_view_write(void *view, kv_view_sink *sink, void *arg)
{
    struct kv_view *v = view;

    return v->revision == 0 ? write_json(v, sink, arg)
                            : write_records(v, sink, arg);
}
