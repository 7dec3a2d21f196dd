/* Reads etcd's log (see etcd_wal.h) with the segment reader from wal/. For most
 * entries, we keep only a short summary in memory. */

#include "src/modules/etcdflags/etcd_wal.h"

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/base/varint.h"
#include "src/os/vfs.h"
#include "wal/record.h"
#include "wal/segment.h"

/* Read the protobuf tag `tag` and the number after it. */
static bool take_number(struct bytes *rest, uint8_t tag, uint64_t *out)
{
    const uint8_t *p = rest->data;

    if (rest->len == 0 || *p++ != tag ||
        !pb_read_varint(&p, rest->data + rest->len, out)) {
        return false;
    }
    rest->len -= (size_t)(p - rest->data);
    rest->data = p;
    return true;
}

/* --- requests in etcd's raft log --- */

static bool take_text(struct bytes *rest, uint8_t tag, struct bytes *out)
{
    uint64_t len;

    if (!take_number(rest, tag, &len) || len > rest->len) {
        return false;
    }
    *out = (struct bytes){rest->data, (size_t)len};
    *rest = (struct bytes){rest->data + len, rest->len - (size_t)len};
    return true;
}

/* The entry is an etcdserverpb.Request, which begins with the fields ID (1),
 * Method (2), Path (3) and Val (4). */
bool etcd_log_read_v2(const struct raft_entry *e, struct etcd_v2_write *out)
{
    struct bytes data = raft_entry_data(e);
    struct bytes method;
    uint64_t id;

    if (!take_number(&data, 0x08, &id) || !take_text(&data, 0x12, &method) ||
        !take_text(&data, 0x1a, &out->path) ||
        !take_text(&data, 0x22, &out->value)) {
        return false;
    }
    out->deletes = text_is(method, "DELETE");
    return out->deletes || text_is(method, "PUT") || text_is(method, "POST");
}

static struct etcd_log_entry summary_of(struct raft_entry *e, uint64_t applied)
{
    bool is_normal = e->type == RAFT_ENTRY_NORMAL;
    struct etcd_log_entry s = {e->term, .is_empty = is_normal && e->len == 0};
    struct etcd_v2_write w;
    bool is_v2 = is_normal && etcd_log_read_v2(e, &w);

    if (is_v2 && text_starts_with(w.path, ETCD_V2_KEYS)) {
        s.deletes = w.deletes;
        s.v2_path =
            xasprintf("%.*s", (int)w.path.len, (const char *)w.path.data);
    }
    if (e->index > applied || !is_normal ||
        (is_v2 && text_starts_with(w.path, ETCD_V2_MEMBERS))) {
        s.whole = raft_entry_ref(e);
    }
    return s;
}

/* --- records of etcd's raft log --- */

static void drop_from(struct etcd_log *l, size_t n)
{
    while (l->n > n) {
        xfree(l->entries[--l->n].v2_path);
        raft_entry_unref(l->entries[l->n].whole);
    }
}

/* Add an entry. As in raft, it overwrites any entries at the same or a higher
 * index. */
static int add_entry(struct etcd_log *l, struct bytes data)
{
    struct raft_entry *e;
    int rc = raft_entry_decode(data, &e);

    if (rc < 0) {
        return rc;
    }
    if (l->n == 0) {
        l->first = e->index;
    }
    if (e->index < l->first || e->index - l->first > l->n) {
        /* The log has a gap, because the leader has sent a snapshot. */
        drop_from(l, 0);
        l->first = e->index;
    }
    drop_from(l, (size_t)(e->index - l->first));
    l->entries = xgrow(l->entries, &l->cap, l->n + 1, sizeof(*l->entries));
    l->entries[l->n++] = summary_of(e, l->applied);
    raft_entry_unref(e);
    return 0;
}

/* Decode a walpb.Metadata, which has the fields NodeID (1) and ClusterID
 * (2). */
static int take_ids(struct etcd_log *l, struct bytes data)
{
    return take_number(&data, 0x08, &l->member) &&
                   take_number(&data, 0x10, &l->cluster) && l->member != 0
               ? 0
               : ERR_MALFORMED;
}

static int take_commit(struct etcd_log *l, struct bytes data)
{
    struct hard_state hs = {};
    int rc = hard_state_decode(data, &hs);

    l->commit = hs.commit;
    return rc;
}

static int take_record(struct etcd_log *l, const struct record *r)
{
    switch ((enum walpb_record_type)r->pb.type) {
    case WALPB_METADATA:
        return take_ids(l, r->pb.data);
    case WALPB_ENTRY:
        return add_entry(l, r->pb.data);
    case WALPB_STATE:
        return take_commit(l, r->pb.data);
    case WALPB_CRC:
    case WALPB_SNAPSHOT:
        return 0;
    }
    return ERR_MALFORMED;
}

/* Read the frame at `off`. Returns 1 on success, or 0 at the end of the
 * segment. record_decode reports etcd's metadata record as bad, but we accept
 * it. */
static int read_frame(struct segment_reader *r, uint64_t off,
                      struct bytes *frame, struct record *out)
{
    enum record_status st;
    int rc = segment_reader_view(r, off, RECORD_LENGTH_BYTES, frame);

    if (rc < 0) {
        return rc;
    }
    st = record_decode(*frame, out);
    if (st == RECORD_SHORT && out->size <= r->size - off) {
        rc = segment_reader_view(r, off, (size_t)out->size, frame);
        if (rc < 0) {
            return rc;
        }
        st = record_decode(*frame, out);
    }
    if (st == RECORD_END || off == r->size) {
        return 0;
    }
    return st == RECORD_OK ||
                   (st == RECORD_BAD && out->pb.type == WALPB_METADATA)
               ? 1
               : ERR_DAMAGED;
}

static int read_segment(struct etcd_log *l, struct vfs_file *file,
                        struct record_chain *chain)
{
    struct segment_reader r;
    struct bytes frame;
    struct record rec;
    uint64_t off = 0;
    int rc = segment_reader_init(&r, file);

    if (rc < 0) {
        return rc;
    }
    while ((rc = read_frame(&r, off, &frame, &rec)) > 0) {
        if (off == 0 && l->member == 0) {
            /* Start from the CRC in this segment, because earlier segments may
             * have been deleted. */
            chain->crc = rec.pb.crc;
        }
        rc = record_verify(chain, &rec, frame.data) == RECORD_FITS
                 ? take_record(l, &rec)
                 : ERR_DAMAGED;
        if (rc < 0) {
            break;
        }
        off += rec.size;
    }
    segment_reader_release(&r);
    return rc;
}

int etcd_log_read(struct vfs *fs, const char *dir, uint64_t applied,
                  struct etcd_log *out, struct errmsg *em)
{
    struct record_chain chain = {};
    AUTO(segment_list_release) struct segment_list segments = {};
    int rc = segment_list_read(fs, dir, nullptr, &segments, em);

    *out = (struct etcd_log){.applied = applied};
    for (size_t i = 0; i < segments.len && rc == 0; i++) {
        AUTO_FREE char *path = segment_path(dir, segments.items[i]);
        struct vfs_file *file;

        rc = vfs_open(fs, path, VFS_READ, &file);
        if (rc == 0) {
            rc = read_segment(out, file, &chain);
            (void)vfs_close(file);
        }
        rc = rc < 0 ? errmsg_set(em, rc, "read %s", path) : 0;
    }
    return rc == ERR_WAL_NOT_FOUND ? 0 : rc;
}

void etcd_log_release(struct etcd_log *l)
{
    drop_from(l, 0);
    xfree(l->entries);
    *l = (struct etcd_log){};
}

/* --- position in etcd's raft log --- */

struct entry_id etcd_log_state(const struct etcd_log *l, uint64_t applied)
{
    for (size_t i = l->n; i > 0; i--) {
        uint64_t index = l->first + i - 1;

        if (index <= applied && !l->entries[i - 1].is_empty) {
            return (struct entry_id){l->entries[i - 1].term, index};
        }
    }
    return (struct entry_id){};
}

bool etcd_log_has_more(const struct etcd_log *l, uint64_t applied)
{
    for (size_t i = l->n; i > 0 && l->first + i - 1 > applied; i--) {
        if (!l->entries[i - 1].is_empty) {
            return true;
        }
    }
    return false;
}
