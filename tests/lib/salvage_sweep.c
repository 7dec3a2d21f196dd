/* Salvages damaged logs and judges the results (see salvage_sweep.h). */

#include "tests/lib/salvage_sweep.h"

#include "wal/inspect.h"
#include "wal/salvage.h"

#define INDEX_MAX  256
#define STARTS_MAX 16

/* What the node has really written, from the undamaged log. */
struct history {
    /* The last entry at each index, or NULL if a snapshot has replaced it. */
    struct raft_entry *entries[INDEX_MAX];
    uint64_t commit;
    uint64_t last_index;
    /* The empty state, and the snapshots. */
    struct entry_id starts[STARTS_MAX];
    size_t n_starts;
};

/* --- reading the undamaged log --- */

static void forget_from(struct history *h, uint64_t index)
{
    for (; index < INDEX_MAX; index++) {
        raft_entry_unref(h->entries[index]);
        h->entries[index] = NULL;
    }
}

static void see_marker(struct history *h, struct entry_id id)
{
    ASSERT(id.index < INDEX_MAX);
    ASSERT(h->n_starts < STARTS_MAX);
    const struct raft_entry *e = h->entries[id.index];

    if (id.index > h->commit && (e == NULL || e->term != id.term)) {
        forget_from(h, h->commit + 1); /* the snapshot is from a leader */
        h->last_index = id.index;
    }
    h->commit = max_u64(h->commit, id.index);
    h->starts[h->n_starts++] = id;
}

static void see_record(void *ctx, uint64_t off, const struct record *rec,
                       enum record_fit fit)
{
    struct history *h = ctx;
    struct walpb_snapshot snap;
    struct hard_state hs;
    struct raft_entry *e;

    (void)off;
    (void)fit;
    if (rec->pb.type == WALPB_ENTRY) {
        ASSERT(raft_entry_decode(rec->pb.data, &e) == 0);
        ASSERT(e->index < INDEX_MAX);
        forget_from(h, e->index);
        h->entries[e->index] = e;
        h->last_index = e->index;
    } else if (rec->pb.type == WALPB_STATE) {
        ASSERT(hard_state_decode(rec->pb.data, &hs) == 0);
        h->commit = hs.commit;
    } else if (rec->pb.type == WALPB_SNAPSHOT) {
        ASSERT(walpb_snapshot_decode(rec->pb.data, &snap) == 0);
        if (snap.index > 0) {
            see_marker(h, (struct entry_id){snap.term, snap.index});
        }
    }
}

static void ignore_segment(void *ctx, struct segment_name name, uint64_t size)
{
    (void)ctx;
    (void)name;
    (void)size;
}

static void read_history(const struct wal_sweep *s, struct history *h)
{
    struct recovery_watch watch = {h, ignore_segment, see_record};
    struct recovery rec;

    *h = (struct history){.n_starts = 1};
    ASSERT(recovery_inspect(&s->base.o, &watch, &rec, NULL) == 0);
    recovery_release(&rec);
}

/* --- verdict on a damaged log --- */

static bool is_in_history(const struct history *h, const struct raft_entry *e)
{
    const struct raft_entry *real =
        e->index < INDEX_MAX ? h->entries[e->index] : NULL;

    return real != NULL && real->term == e->term && real->type == e->type &&
           real->len == e->len && memcmp(real->data, e->data, e->len) == 0;
}

/* Return whether the entries are true, and the loss is not understated. If a
 * start accepts the log, it may have lost its end without any trace. Only in
 * that case, or if the salvage says that it does not know the end, may
 * uncommitted entries be ones that were replaced later. */
static bool is_true(const struct history *h, struct entry_id start,
                    const struct salvage *found, bool is_refused)
{
    bool knows_end = is_refused && found->is_end_known;

    for (size_t i = 0; i < found->entries.len; i++) {
        const struct raft_entry *e = found->entries.items[i];

        if (e->index != start.index + 1 + i) {
            return false;
        }
        if ((e->index <= found->commit || knows_end) && !is_in_history(h, e)) {
            return false;
        }
    }
    return found->commit <= h->commit &&
           (!knows_end || found->last_index >= h->last_index);
}

/* Return whether the salvage has all that recovery has read before the damage.
 * This is only promised if the last entry is of the current term. */
static bool has_prefix(const struct history *h, const struct replay *prefix,
                       struct entry_id start, const struct salvage *found)
{
    const struct raft_entries *e = &prefix->entries;

    if (e->len == 0 || start.index < prefix->base.index ||
        e->items[e->len - 1]->term != prefix->hs.term ||
        !is_in_history(h, e->items[e->len - 1])) {
        return true;
    }
    return found->commit >=
           min_u64(prefix->hs.commit, replay_last_index(prefix));
}

static enum sweep_verdict judge_start(const struct history *h,
                                      struct sim_vfs *v, struct entry_id start,
                                      const struct replay *prefix,
                                      bool is_refused)
{
    enum sweep_verdict verdict = SWEEP_REFUSED;
    struct salvage found;

    ASSERT(salvage_read(sim_vfs_base(v), "wal", start, &found, NULL) == 0);
    if (!is_true(h, start, &found, is_refused) ||
        !has_prefix(h, prefix, start, &found)) {
        verdict = SWEEP_LOST;
    } else if (found.commit == h->commit) {
        verdict = SWEEP_SAME;
    } else if (found.commit > start.index) {
        verdict = SWEEP_REPAIRED;
    }
    salvage_release(&found);
    return verdict;
}

static enum sweep_verdict judge(void *ctx, struct sim_vfs *v)
{
    const struct history *h = ctx;
    struct wal_options o = {.fs = sim_vfs_base(v), .dir = "wal"};
    uint32_t before = sim_vfs_hash(v, "wal");
    enum sweep_verdict verdict = SWEEP_SAME;
    struct recovery rec;
    bool is_refused = recovery_inspect(&o, NULL, &rec, NULL) < 0;

    for (size_t i = 0; i < h->n_starts && verdict != SWEEP_LOST; i++) {
        verdict = judge_start(h, v, h->starts[i], &rec.replay, is_refused);
    }
    recovery_release(&rec);
    return sim_vfs_hash(v, "wal") == before ? verdict : SWEEP_LOST;
}

void salvage_sweep_run(struct wal_sweep *s)
{
    struct history h;

    read_history(s, &h);
    s->counts = (struct sweep_counts){0};
    s->judge = judge;
    s->judge_ctx = &h;
    wal_sweep_run(s);
    s->judge = NULL;
    s->judge_ctx = NULL;
    forget_from(&h, 0);
}
