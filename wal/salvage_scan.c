/* Reads whatever records remain in a damaged log (see salvage_scan.h).
 *
 * Counterpart: none. etcd reads nothing after damage. */

#include "wal/salvage_scan.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "wal/record.h"

/* If a file cannot be read as a whole, we read it in pieces of this size. */
#define PAGE_BYTES 4096

/* We fill an unreadable page with this byte. We cannot use zeros, because they
 * would look like the unused end of a segment. */
#define UNREADABLE 0xff

/* If we find the next frame after skipping at most this many bytes, it cannot
 * be inside a client's value. The headers of the record, the entry and the
 * command would come first, and they take more room. The limit lets us skip a
 * damaged seal or a typical hard state. */
#define SKIPPED_BYTES_MAX 32

struct reader {
    void *ctx;
    remains_cb *cb;

    uint32_t good_crc;  /* crc of the last record that we have verified */
    uint32_t frame_crc; /* crc field of the last frame, even if it is wrong */

    /* These three describe what has happened since the last verified record. */
    bool has_damage;
    bool has_new_file;
    uint64_t skipped_bytes; /* bytes that are not part of any frame */

    /* We report these two with the next record that we pass to the callback. */
    struct remains_stretch stretch;
    bool has_gap;

    /* Index at which the log ends so far. It is 0 from a gap until the next
     * entry, because we do not know it then. */
    uint64_t last_index;
    uint64_t commit; /* the highest commit index that we have passed on */
    /* The last record that read as a hard state, even if we skipped it. */
    struct hard_state last_state;
    /* Set while we wait for the next record to tell us what that one was. */
    bool is_state_doubtful;
    bool follows_metadata; /* the last record was a segment's metadata */
    uint64_t n_ambiguous;
};

/* --- decoding a verified record --- */

/* A record's crc does not cover its type. If damage changes the type, an entry
 * can look like a hard state, or the other way round, because both begin with
 * three numbers:
 *
 *   entry        type   term   index    data
 *   hard state   term   vote   commit
 *
 * Most records fit only one kind. But a membership change without data has the
 * same bytes as a hard state of term 1 or 2. We accept such a record as an
 * entry only at the next index of the log, where no commit index can point. We
 * accept it as a hard state only if no entry can be in its place, or if the
 * next record shows that it is none. Otherwise we skip it, as if it were
 * unreadable. */

static bool is_next_index(const struct reader *r, uint64_t index)
{
    return r->last_index > 0 && index == r->last_index + 1;
}

/* Return whether the bytes of `hs` could also be an entry at this place. */
static bool could_be_entry(const struct reader *r, const struct hard_state *hs)
{
    uint64_t index = hs->commit;

    if (hs->term > RAFT_ENTRY_CONF_CHANGE_V2 || hs->vote == 0) {
        return false; /* no entry has such a type or term */
    }
    /* A committed entry is never replaced, and each later segment begins with a
     * hard state. */
    if (index <= r->commit || r->follows_metadata) {
        return false;
    }
    if (r->last_index == 0 || is_next_index(r, index)) {
        return true;
    }
    /* An entry could replace an earlier one. But that takes a new leader, so we
     * believe a record that repeats the current term and vote. */
    return index <= r->last_index &&
           (hs->term != r->last_state.term || hs->vote != r->last_state.vote);
}

static bool decode_state(struct bytes data, struct hard_state *out)
{
    if (hard_state_decode(data, out) < 0) {
        return false;
    }
    return out->term > 0 && hard_state_size(out) == data.len;
}

static bool decode_entry(struct bytes data, struct raft_entry **out)
{
    return raft_entry_decode(data, out) == 0 && (*out)->index > 0 &&
           (*out)->term > 0;
}

/* Return whether the bytes of `e` could also be a hard state at this place. */
static bool could_be_state(const struct reader *r, const struct raft_entry *e)
{
    return e->type != RAFT_ENTRY_NORMAL && e->len == 0 &&
           !is_next_index(r, e->index);
}

static bool decode_marker(struct bytes data, struct entry_id *out)
{
    struct walpb_snapshot snap;

    if (walpb_snapshot_decode(data, &snap) < 0) {
        return false;
    }
    *out = (struct entry_id){.term = snap.term, .index = snap.index};
    return true;
}

static void note_gap(struct reader *r)
{
    r->has_gap = true;
    r->follows_metadata = false;
    r->last_index = 0;
}

/* Keep track of where the log ends, and how far it is committed. A snapshot
 * from the leader can move the end forward without any entry. */
static void note_progress(struct reader *r, const struct remains_record *rec)
{
    if (rec->type == WALPB_ENTRY) {
        r->last_index = rec->entry->index;
    } else if (rec->type == WALPB_STATE) {
        r->commit = max_u64(r->commit, rec->hs.commit);
    } else {
        r->commit = max_u64(r->commit, rec->marker.index);
        if (r->last_index > 0) {
            r->last_index = max_u64(r->last_index, rec->marker.index);
        }
    }
}

static void report(struct reader *r, struct remains_record *rec)
{
    rec->stretch = r->stretch;
    rec->follows_gap = r->has_gap;
    r->cb(r->ctx, rec);
    r->has_gap = false;
    note_progress(r, rec);
}

/* Report or skip a doubtful hard state, if we have one. `next` is the entry
 * that directly follows it, or NULL. Terms never fall within a log. So if the
 * doubtful record were an entry, `next` could not have both a higher index and
 * a lower term. */
static void settle_doubt(struct reader *r, const struct raft_entry *next)
{
    const struct hard_state *hs = &r->last_state;

    if (!r->is_state_doubtful) {
        return;
    }
    r->is_state_doubtful = false;
    if (next != nullptr && next->index > hs->commit && next->term < hs->vote) {
        report(r, &(struct remains_record){.type = WALPB_STATE, .hs = *hs});
    } else {
        r->n_ambiguous++;
        note_gap(r);
    }
}

static void pass_on_entry(struct reader *r, struct bytes data)
{
    struct remains_record rec = {.type = WALPB_ENTRY};
    bool is_valid = decode_entry(data, &rec.entry);

    settle_doubt(r, is_valid ? rec.entry : nullptr);
    if (is_valid && !could_be_state(r, rec.entry)) {
        report(r, &rec);
    } else {
        note_gap(r);
    }
    raft_entry_unref(rec.entry);
}

static void pass_on_state(struct reader *r, struct bytes data)
{
    struct remains_record rec = {.type = WALPB_STATE};

    if (!decode_state(data, &rec.hs)) {
        note_gap(r);
        return;
    }
    r->is_state_doubtful = could_be_entry(r, &rec.hs);
    r->last_state = rec.hs;
    if (!r->is_state_doubtful) {
        report(r, &rec);
    }
}

static void pass_on(struct reader *r, const struct walpb_record *pb)
{
    struct remains_record rec = {.type = WALPB_SNAPSHOT};

    if (pb->type == WALPB_CRC) {
        return;
    }
    if (pb->type == WALPB_ENTRY) {
        pass_on_entry(r, pb->data);
        return;
    }
    settle_doubt(r, nullptr);
    if (pb->type == WALPB_STATE) {
        pass_on_state(r, pb->data);
    } else if (pb->type == WALPB_SNAPSHOT &&
               decode_marker(pb->data, &rec.marker)) {
        report(r, &rec);
    } else if (pb->type != WALPB_METADATA) {
        note_gap(r);
    }
}

/* --- finding and verifying frames --- */

static bool continues(uint32_t crc, const struct walpb_record *pb)
{
    if (pb->type != WALPB_CRC) {
        crc = crc32c(crc, pb->data.data, pb->data.len);
    }
    return pb->crc == crc;
}

/* Verify the frame at `place`, and pass it to the callback if its crc is
 * correct. If the crc continues the last verified record, we have lost nothing
 * in between. Any damage there only hit records without content, such as
 * seals. */
static void take_frame(struct reader *r, const struct walpb_record *pb,
                       struct remains_stretch place)
{
    bool is_seamless = continues(r->good_crc, pb);
    bool is_right = is_seamless || continues(r->frame_crc, pb);

    r->frame_crc = pb->crc;
    if (!is_right) {
        r->has_damage = true;
        return;
    }
    if (!is_seamless) {
        settle_doubt(r, nullptr);
        note_gap(r);
        if (r->has_new_file || r->skipped_bytes > SKIPPED_BYTES_MAX) {
            r->stretch = place;
        }
    }
    r->good_crc = pb->crc;
    r->has_damage = false;
    r->has_new_file = false;
    r->skipped_bytes = 0;
    pass_on(r, pb);
    r->follows_metadata = pb->type == WALPB_METADATA;
}

static void read_frames(struct reader *r, uint64_t seq, struct bytes file)
{
    size_t used = file.len;

    while (used > 0 && file.data[used - 1] == 0) {
        used--;
    }
    for (size_t off = 0; off < used;) {
        struct bytes rest = {file.data + off, file.len - off};
        struct record rec;

        if (record_decode(rest, &rec) == RECORD_OK) {
            take_frame(r, &rec.pb, (struct remains_stretch){seq, off});
            off += (size_t)rec.size;
        } else {
            r->has_damage = true;
            r->skipped_bytes += RECORD_ALIGN;
            off += RECORD_ALIGN;
        }
    }
}

/* --- reading files --- */

/* Read the first `len` bytes of a file. Pages that the disk cannot read are
 * filled with UNREADABLE. */
static int read_good_pages(struct vfs_file *file, uint8_t *data, size_t len)
{
    if (vfs_pread(file, data, len, 0) == (int64_t)len) {
        return 0;
    }
    for (size_t off = 0; off < len; off += PAGE_BYTES) {
        size_t want = min_size(PAGE_BYTES, len - off);
        int64_t n = vfs_pread(file, data + off, want, off);

        if (n < 0 && n != -EIO) {
            return (int)n;
        }
        if (n != (int64_t)want) {
            memset(data + off, UNREADABLE, want);
        }
    }
    return 0;
}

static int read_file(struct reader *r, uint64_t seq, struct vfs_file *file)
{
    int64_t size = vfs_size(file);

    if (size <= 0) {
        return (int)size;
    }
    AUTO_FREE uint8_t *data = xmalloc((size_t)size);
    int rc = read_good_pages(file, data, (size_t)size);

    if (rc == 0) {
        read_frames(r, seq, (struct bytes){data, (size_t)size});
    }
    return rc;
}

static int search_segment(struct reader *r, struct vfs *fs, const char *dir,
                          struct segment_name name, struct errmsg *em)
{
    AUTO_FREE char *path = segment_path(dir, name);
    struct vfs_file *file;
    int rc = vfs_open(fs, path, VFS_READ, &file);

    if (rc == 0) {
        rc = read_file(r, name.seq, file);
        (void)vfs_close(file);
    }
    /* If an I/O error stops us from even opening the file, we treat it as
     * empty. */
    return rc < 0 && rc != -EIO ? errmsg_set(em, rc, "read %s", path) : 0;
}

int remains_read(struct vfs *fs, const char *dir,
                 const struct segment_list *segments,
                 struct remains_summary *summary, void *ctx, remains_cb *cb,
                 struct errmsg *em)
{
    struct reader r = {.ctx = ctx, .cb = cb};

    for (size_t i = 0; i < segments->len; i++) {
        /* Every file but the oldest must continue the one before it. */
        r.has_new_file = i > 0;
        int rc = search_segment(&r, fs, dir, segments->items[i], em);

        if (rc < 0) {
            return rc;
        }
    }
    settle_doubt(&r, nullptr);
    *summary = (struct remains_summary){
        .ends_in_gap = r.has_gap || r.has_damage || r.has_new_file,
        .n_ambiguous = r.n_ambiguous,
    };
    return 0;
}
