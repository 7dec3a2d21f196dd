/* Builds a log segment in etcd's format (see etcd_wal.h). */

#include "tests/lib/etcd_wal.h"

#include "src/base/text.h"
#include "src/base/varint.h"

void etcd_wal_begin(struct etcd_wal *w, uint64_t member, uint64_t cluster)
{
    uint8_t ids[32] = {0x08};
    uint8_t *p = pb_put_varint(ids + 1, member);

    *p++ = 0x10;
    p = pb_put_varint(p, cluster);
    *w = (struct etcd_wal){.chain = {0}};
    buf_init(&w->bytes, BUF_UNLIMITED);
    record_append_crc(&w->bytes, &w->chain);
    record_append(&w->bytes, WALPB_METADATA,
                  (struct bytes){ids, (size_t)(p - ids)}, &w->chain);
}

static void add(struct etcd_wal *w, uint64_t term, uint64_t index,
                enum raft_entry_type type, struct bytes data)
{
    struct raft_entry *e = raft_entry_new(type, data);
    uint8_t *p;

    e->term = term;
    e->index = index;
    p = record_begin(&w->bytes, raft_entry_size(e));
    (void)raft_entry_encode(e, p);
    record_end(&w->bytes, WALPB_ENTRY, raft_entry_size(e), &w->chain);
    raft_entry_unref(e);
}

void etcd_wal_add(struct etcd_wal *w, uint64_t term, uint64_t index,
                  const char *data)
{
    add(w, term, index, RAFT_ENTRY_NORMAL,
        (struct bytes){(const uint8_t *)data, data == NULL ? 0 : strlen(data)});
}

void etcd_wal_add_v2(struct etcd_wal *w, uint64_t index, const char *method,
                     const char *path, const char *value)
{
    char data[200];
    int n = snprintf(data, sizeof(data), "\x08\x05\x12%c%s\x1a%c%s\"%c%s",
                     (int)strlen(method), method, (int)strlen(path), path,
                     (int)strlen(value), value);

    etcd_wal_add_request(w, index,
                         (struct bytes){(const uint8_t *)data, (size_t)n});
}

void etcd_wal_add_request(struct etcd_wal *w, uint64_t index, struct bytes data)
{
    add(w, 2, index, RAFT_ENTRY_NORMAL, data);
}

void etcd_wal_add_change(struct etcd_wal *w, uint64_t index,
                         enum conf_change_type type, uint64_t id,
                         const char *json)
{
    struct conf_change cc = {
        .type = type, .node_id = id, .context = text_bytes(json)};
    struct buf b = {0};

    (void)conf_change_encode(&cc, &b);
    add(w, 2, index, RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b));
    buf_release(&b);
}

void etcd_wal_commit(struct etcd_wal *w, uint64_t index)
{
    uint8_t state[16] = {0x08, 2, 0x10, 0, 0x18}; /* term, vote, commit */
    const uint8_t *end = pb_put_varint(state + 5, index);

    record_append(&w->bytes, WALPB_STATE,
                  (struct bytes){state, (size_t)(end - state)}, &w->chain);
}
