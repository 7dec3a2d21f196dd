/* Rescues the intact part of a damaged log. The rules are in salvage.h.
 *
 * Records that come after damage may belong to another log, so salvage_scan.h
 * groups them into stretches. We take entries from a later stretch only if it
 * also contains the marker for our snapshot. That marker can come after the
 * entries, so we read the log twice. The first pass looks for the marker, and
 * the second collects the entries.
 *
 * Counterpart: none. etcd reads nothing after damage. */

#include "wal/salvage.h"

#include <errno.h>

#include "wal/salvage_scan.h"
#include "wal/sync_mark.h"

struct collector {
    struct salvage *out;
    struct entry_id start;
    /* The part of the log (salvage_scan.h) in which we found the marker for the
     * snapshot `start`. All zero if we found none. */
    struct remains_stretch marked;

    /* We know that the node's log matched ours up to this index when the node
     * wrote the current record. After a gap we know nothing, so this drops to
     * 0. */
    uint64_t matched;

    struct hard_state hs; /* the last hard state that we read */
    /* The highest term in any record. */
    uint64_t newest_term;
    /* Index of the last entry that we read, or 0 if later entries may be lost.
     * That is possible if a gap follows the entry. It is also possible if we
     * have seen its index before, because the disk may have returned an old
     * sector in place of a new one. */
    uint64_t final_index;
};

/* --- the log that we have collected so far --- */

static uint64_t last_index(const struct collector *c)
{
    return c->start.index + c->out->entries.len;
}

static uint64_t our_term_at(const struct collector *c, uint64_t index)
{
    ASSERT(index >= c->start.index);
    ASSERT(index <= last_index(c));
    return index == c->start.index
               ? c->start.term
               : c->out->entries.items[index - c->start.index - 1]->term;
}

static bool has_entry(const struct collector *c, struct entry_id id)
{
    return id.index >= c->start.index && id.index <= last_index(c) &&
           our_term_at(c, id.index) == id.term;
}

static void keep_up_to(struct collector *c, uint64_t index)
{
    ASSERT(index >= c->out->commit);
    raft_entries_truncate(&c->out->entries, (size_t)(index - c->start.index));
}

/* --- taking records --- */

/* Advance our commit index from c->hs, but only if that hard state has the same
 * term as our last entry. salvage.h explains why this is safe. */
static void maybe_commit(struct collector *c)
{
    uint64_t last = last_index(c);

    if (c->hs.term == our_term_at(c, last)) {
        c->out->commit = max_u64(c->out->commit, min_u64(c->hs.commit, last));
    }
}

/* Return whether we can be sure that `e` directly followed the entry that we
 * have at e->index - 1. */
static bool follows_our_log(const struct collector *c,
                            const struct raft_entry *e)
{
    uint64_t before = e->index - 1;

    if (e->index <= c->out->commit || before > last_index(c)) {
        return false;
    }
    return e->term == our_term_at(c, before) ||
           (e->term > our_term_at(c, before) && before <= c->matched);
}

static void take_entry(struct collector *c, struct raft_entry *e)
{
    if (has_entry(c, (struct entry_id){.term = e->term, .index = e->index})) {
        c->matched = e->index;
    } else if (follows_our_log(c, e)) {
        keep_up_to(c, e->index - 1);
        raft_entries_push(&c->out->entries, e);
        c->matched = e->index;
        maybe_commit(c);
    } else {
        c->matched = min_u64(c->matched, e->index - 1);
    }
}

static void take_state(struct collector *c, const struct hard_state *hs)
{
    c->hs = *hs;
    maybe_commit(c);
    /* All logs agree on committed entries, so the node's log matches ours up to
     * the lower commit index. */
    c->matched = max_u64(c->matched, min_u64(hs->commit, c->out->commit));
}

static void take_marker(struct collector *c, struct entry_id id)
{
    if (has_entry(c, id)) {
        c->out->commit = max_u64(c->out->commit, id.index);
        c->matched = max_u64(c->matched, id.index);
    } else if (id.index > c->start.index) {
        /* This may be a snapshot from the leader, which has replaced the whole
         * log of the node. */
        c->matched = 0;
    }
}

static bool is_same_stretch(struct remains_stretch a, struct remains_stretch b)
{
    return a.seq == b.seq && a.offset == b.offset;
}

static bool is_trusted(const struct collector *c, struct remains_stretch s)
{
    return is_same_stretch(s, (struct remains_stretch){}) ||
           is_same_stretch(s, c->marked);
}

static void note_trace(struct collector *c, uint64_t term, uint64_t index)
{
    c->newest_term = max_u64(c->newest_term, term);
    c->out->last_index = max_u64(c->out->last_index, index);
}

/* The second pass, which collects the entries. We accept hard states and
 * markers even from parts of the log that we do not trust, because they can
 * only confirm entries that we already have. */
static void collect(void *ctx, const struct remains_record *rec)
{
    struct collector *c = ctx;

    if (rec->follows_gap) {
        c->matched = 0;
        c->final_index = 0;
    }
    if (rec->type == WALPB_STATE) {
        note_trace(c, rec->hs.term, rec->hs.commit);
        take_state(c, &rec->hs);
    } else if (rec->type == WALPB_SNAPSHOT) {
        note_trace(c, rec->marker.term, rec->marker.index);
        take_marker(c, rec->marker);
    } else {
        bool is_new = rec->entry->index > c->out->last_index;

        c->final_index = is_new ? rec->entry->index : 0;
        note_trace(c, rec->entry->term, rec->entry->index);
        if (is_trusted(c, rec->stretch)) {
            take_entry(c, rec->entry);
        }
    }
}

/* The first pass, which looks for the marker of our snapshot. */
static void find_marker(void *ctx, const struct remains_record *rec)
{
    struct collector *c = ctx;

    if (rec->type == WALPB_SNAPSHOT && c->start.index > 0 &&
        entry_id_equal(rec->marker, c->start)) {
        c->marked = rec->stretch;
    }
}

/* --- reading the directory --- */

/* A segment's name shows how far the log had got when the segment was created.
 * We can use that even if its content is lost. */
static void note_name(struct salvage *out, struct segment_name name)
{
    if (name.index > 0) {
        out->last_index = max_u64(out->last_index, name.index - 1);
    }
}

/* The sync mark shows how far the log had got, even if its end is lost without
 * a trace. If we cannot read it, we do not know the end. */
static int note_sync_mark(struct vfs *fs, const char *dir,
                          const struct segment_list *segments,
                          struct salvage *out, struct errmsg *em)
{
    struct sync_mark w;
    int rc = sync_mark_peek(fs, dir, &w, em);

    if (rc < 0 || w.last_index > out->last_index ||
        sync_mark_check_segments(&w, dir, segments, nullptr) < 0) {
        out->is_end_known = false;
    }
    note_name(out, w.segment);
    out->last_index = max_u64(out->last_index, w.last_index);
    return rc == -EIO ? 0 : rc;
}

/* Return whether the last entry that we read could really be the end of the
 * log. It must be in the newest segment, and we must have seen no sign of a
 * higher index. */
static bool has_final_entry(const struct collector *c,
                            const struct segment_list *segments)
{
    return c->final_index > 0 && c->final_index == c->out->last_index &&
           c->final_index >= segments->items[segments->len - 1].index;
}

static int read_log(struct vfs *fs, const char *dir,
                    const struct segment_list *segments, struct collector *c,
                    struct errmsg *em)
{
    struct salvage *out = c->out;
    struct remains_summary summary;
    int rc = remains_read(fs, dir, segments, &summary, c, find_marker, em);

    if (rc == 0) {
        rc = remains_read(fs, dir, segments, &summary, c, collect, em);
    }
    if (rc < 0) {
        return rc;
    }
    /* If a later term has begun, its leader may have replaced the uncommitted
     * entries in records that we could not read. */
    if (c->newest_term > our_term_at(c, last_index(c))) {
        keep_up_to(c, out->commit);
    }
    out->term = our_term_at(c, last_index(c));
    /* Count the snapshot only now. Otherwise, collect would think that it had
     * seen the snapshot's last entry before. */
    out->last_index = max_u64(out->last_index, c->start.index);
    for (size_t i = 0; i < segments->len; i++) {
        note_name(out, segments->items[i]);
    }
    out->n_ambiguous = summary.n_ambiguous;
    out->is_end_known = !summary.ends_in_gap && has_final_entry(c, segments);
    return note_sync_mark(fs, dir, segments, out, em);
}

int salvage_read(struct vfs *fs, const char *dir, struct entry_id start,
                 struct salvage *out, struct errmsg *em)
{
    struct collector c = {.out = out, .start = start};
    struct segment_list segments;
    int rc = segment_list_scan(fs, dir, nullptr, &segments, em);

    *out = (struct salvage){.commit = start.index};
    if (rc == 0 || rc == -ENOENT) {
        rc = read_log(fs, dir, &segments, &c, em);
    }
    segment_list_release(&segments);
    if (rc < 0) {
        salvage_release(out);
    }
    return rc;
}

void salvage_release(struct salvage *s)
{
    raft_entries_release(&s->entries);
    *s = (struct salvage){};
}
