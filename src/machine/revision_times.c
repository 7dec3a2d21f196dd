/* Records when each revision was made, and looks up revisions by time (see
 * revision_times.h).
 *
 * The leader adds a timestamp to the first write in each second. Every member
 * collects the timestamps in a table (src/kv/revision_times.h), which is saved
 * in the metadata of snapshots.
 *
 * Logs of release 0.3 and earlier have terms without timestamps. We clear the
 * table on the first change in such a term, because that change would otherwise
 * get the last recorded time, which is wrong.
 *
 * If the clocks disagree, the timestamp is an interval from the earliest to the
 * latest possible time (clock_skew.c). Once they agree again, the members
 * correct the uncertain times in their tables. */

#include "src/machine/revision_times.h"

#include "src/machine/state.h"
#include "src/node/propose.h"

/* --- adding the time to log entries, on the leader --- */

/* Return the timestamp for the next log entry (clock_time_pack), or 0 if there
 * is no clock. If we have corrected our time since we last logged it in this
 * term, we return the correction first. */
static uint64_t time_to_log(struct kv_machine *m)
{
    struct time_keeper *t = &m->times;
    struct clock_time now = clocks_read(m);

    if (t->term != raftnode_term(m->rn)) {
        t->clocks.moved = 0;
        t->stamped = 0;
    } else if (t->clocks.moved != 0) {
        now = clocks_move(m);
    }
    /* CLOCK_AGREED tells the members that an earlier timestamp was too high, so
     * we only use it when that is the case. */
    if (now.kind == CLOCK_AGREED &&
        now.earliest + CLOCK_TOLERANCE >= t->origins.second) {
        now.kind = CLOCK_USUAL;
    }
    return now.latest == 0 ? 0 : clock_time_pack(&now);
}

/* Remember that we have put the timestamp `now` into an entry, along with any
 * pending correction. */
static void note_stamp(struct kv_machine *m, uint64_t now)
{
    struct time_keeper *t = &m->times;

    t->stamped = now;
    t->term = raftnode_term(m->rn);
    t->moved += t->clocks.moved;
    t->clocks.moved = 0;
}

/* Add the time to an entry. Returns false if this kind of entry cannot contain
 * a time. */
static bool stamp(struct raft_entry **e, uint64_t now)
{
    size_t len = (*e)->len;

    if ((*e)->type != RAFT_ENTRY_NORMAL || (*e)->len == 0) {
        return false;
    }
    *e = raft_entry_extend(*e, COMMAND_STAMP_MAX);
    (*e)->len = command_stamp((*e)->data, len, now);
    return (*e)->len > len;
}

static bool changes_users(const struct raft_entry *e)
{
    return command_is_one(raft_entry_data(e)) &&
           command_kind_of(raft_entry_data(e)) == COMMAND_AUTH;
}

void times_stamp(void *machine, struct raft_entry **entries, size_t n)
{
    struct kv_machine *m = machine;
    struct time_keeper *t = &m->times;
    uint64_t now = time_to_log(m);

    if (n == 0) { /* raft refused the last entries */
        t->clocks.moved += t->moved;
        t->stamped = 0;
    }
    t->moved = 0;
    /* Check the feature level in the log, not the applied one. A cluster's
     * first leader proposes writes before it has applied the entry that sets
     * the level. */
    if (now == 0 || !raftnode_may_log_commands(m->rn)) {
        return;
    }
    for (size_t i = 0; i < n; i++) {
        /* We stamp every change to users, so that members can tell that its
         * time is known. The next entry gets a timestamp too. */
        bool is_of_users = changes_users(entries[i]);

        if (now == t->stamped && !is_of_users) {
            continue;
        }
        if (!stamp(&entries[i], now)) {
            continue;
        }
        bool was_correction = t->clocks.moved != 0;

        note_stamp(m, is_of_users ? 0 : now);
        if (was_correction) {
            now = time_to_log(m);
        }
    }
}

bool times_propose(struct kv_machine *m, struct command *c)
{
    ASSERT(c->kind == COMMAND_REVOKE);
    c->second = raftnode_is_leader(m->rn) ? time_to_log(m) : 0;
    if (!propose_command(m->rn, c)) {
        return false;
    }
    if (c->second != 0) {
        note_stamp(m, c->second);
    }
    return true;
}

void times_tick(struct kv_machine *m)
{
    const struct time_keeper *t = &m->times;
    uint64_t packed = time_to_log(m);
    struct clock_time now = clock_time_unpack(packed);

    if (!raftnode_is_leader(m->rn) || raftnode_is_ending(m->rn)) {
        return;
    }
    /* A jump only matters if we have already logged another time in this
     * term. */
    if (t->term != raftnode_term(m->rn) || packed == t->stamped) {
        return;
    }
    if (t->clocks.moved != 0 || clock_time_step(&now) != t->origins.step) {
        (void)times_propose(m, &(struct command){.kind = COMMAND_REVOKE});
    }
}

/* --- table of times, on all members --- */

void times_applied(struct kv_machine *m, uint64_t term, uint64_t before,
                   const struct revision_origin *origin)
{
    struct revision_times *o = &m->times.origins;
    bool is_change = kvstore_revision(m->store) > before;

    if (origin->second != 0) {
        revision_times_set_time(o, (uint64_t)origin->second, term, before);
    } else if (is_change && o->latest != 0 && o->term != term) {
        revision_times_clear(o, before);
    }
    if (is_change && o->latest != 0) {
        revision_times_add(
            o, before + 1,
            author_to_stored(origin->author, origin->is_revocation),
            origin->is_expiry || origin->is_revocation);
    }
    if (m->has_large_undo) {
        return; /* keep the authors, because the undo may filter by them */
    }
    /* Forget the times of revisions that the store has dropped. Compacted
     * changes that are still waiting to be archived keep theirs. */
    revision_times_forget(
        o, min_u64(kvstore_oldest(m->store), kvstore_compacted(m->store)));
}

void times_save(struct kv_machine *m, struct raft_snapshot *snap)
{
    struct buf b = {};

    if (m->times.origins.latest != 0 || m->times.origins.corrections.n > 0) {
        revision_times_encode(&m->times.origins, &b);
        snap->origins_len = (uint32_t)b.len;
        snap->origins = buf_detach(&b, &(size_t){});
        revision_times_encode_doubts(&m->times.origins, &b);
        snap->doubts_len = (uint32_t)b.len;
        snap->doubts = buf_detach(&b, &(size_t){});
    }
}

void times_restore(struct kv_machine *m, const struct raft_snapshot *snap)
{
    struct bytes in = {snap->origins, snap->origins_len};
    struct bytes doubts = {snap->doubts, snap->doubts_len};
    struct revision_times *o = &m->times.origins;
    bool ok = revision_times_decode(o, in, doubts);

    if (revision_times_next(o, kvstore_revision(m->store)) != nullptr) {
        /* The snapshot has times for revisions that the store does not have, so
         * they must belong to other data. Discard them all. */
        ok = revision_times_decode(o, (struct bytes){}, (struct bytes){});
    }
    if (!ok && in.len > 0) {
        log_warn(
            raftnode_logger(m->rn),
            "the snapshot has invalid times of revisions, which are ignored: "
            "to read older data, give a revision instead of a time");
    }
}

/* --- looking up times and revisions --- */

#define REVISION_OF_NOTHING 1 /* revision of a new cluster */

static struct revision_origin origin_of(const struct origin_row *row)
{
    struct revision_origin o = {};

    if (row != nullptr) {
        struct bytes stored = origin_author_name(row);

        o = (struct revision_origin){
            .revision = row->revision,
            .second = row->second,
            .latest = row->latest,
            .author = author_from_stored(stored, row->ends_lease),
            .is_expiry = row->ends_lease && stored.len == 0,
            .is_revocation = row->ends_lease && stored.len > 0,
        };
    }
    return o;
}

int64_t machine_now(const struct raftnode *rn)
{
    return (int64_t)clocks_read(machine_of(rn)).earliest;
}

int64_t machine_now_doubt(const struct raftnode *rn)
{
    struct clock_time now = clocks_read(machine_of(rn));

    return (int64_t)(now.latest - now.earliest);
}

struct revision_origin machine_origin_of(const struct raftnode *rn,
                                         uint64_t revision)
{
    return origin_of(
        revision_times_find(&machine_of(rn)->times.origins, revision));
}

void machine_corrections(const struct raftnode *rn, struct corrections *out)
{
    revision_times_corrections(&machine_of(rn)->times.origins, out);
}

bool machine_next_origin(const struct raftnode *rn, uint64_t revision,
                         struct revision_origin *out)
{
    *out = origin_of(
        revision_times_next(&machine_of(rn)->times.origins, revision));
    return out->revision != 0;
}

/* Return the revision that was current just before `row`. NULL stands for the
 * end of the table. */
static uint64_t revision_before(const struct kv_machine *m,
                                const struct origin_row *row)
{
    return row == nullptr ? kvstore_revision(m->store) : row->revision - 1;
}

/* We cannot tell whether some changes were made before or after the requested
 * time. Describe them in `doubt`. */
static void describe_doubt(const struct kv_machine *m,
                           const struct revision_times_moment *at,
                           const struct clock_time *now,
                           struct time_doubt *doubt)
{
    const struct revision_times *o = &m->times.origins;
    const struct origin_row *end =
        at->last == nullptr ? o->rows + o->end : at->last;
    uint64_t present = o->second;

    ASSERT(at->first != nullptr);
    doubt->before = revision_before(m, at->first);
    doubt->after = revision_before(m, at->last);
    doubt->from = revision_times_widen(o, at->first).second;
    if (o->doubt != 0 && o->doubt < doubt->from) {
        doubt->from = o->doubt;
    }
    /* Do not report an end that lies in the future. */
    if (now->latest != UINT32_MAX) {
        present = max_u64(present, now->latest);
    }
    doubt->until =
        (int64_t)min_u64(revision_times_widen(o, end - 1).latest, present);
}

/* `revision` was current just before `row`, which is NULL for the end of the
 * table. Return whether our timestamps go back far enough to be sure that it
 * was already current at the requested time. */
static bool is_dated(const struct revision_times *o,
                     const struct origin_row *row, uint64_t revision)
{
    if (revision <= REVISION_OF_NOTHING) {
        return true; /* nothing came before the empty store */
    }
    return row != nullptr && row != &o->rows[o->first];
}

int machine_revision_between(const struct raftnode *rn, int64_t from,
                             int64_t to, uint64_t *revision,
                             struct time_doubt *doubt)
{
    struct kv_machine *m = machine_of(rn);
    const struct revision_times *o = &m->times.origins;
    struct clock_time now = clocks_read(m);
    struct revision_times_moment at =
        revision_times_at(o, from < 0 ? 0 : (uint64_t)from);

    if (from > (int64_t)max_u64(now.latest, o->second)) {
        return ERR_REVISION_FUTURE;
    }
    if (to > from) {
        at.last = revision_times_at(o, (uint64_t)to).last;
    } else {
        to = from;
    }
    if (at.first != at.last) {
        describe_doubt(m, &at, &now, doubt);
        return ERR_TIME_UNCERTAIN;
    }
    *revision = revision_before(m, at.first);

    /* If no recorded change is later than the requested time, the current
     * revision is the answer. But if we have no recorded times at all, we can
     * only be sure of that when the client asks for the present. */
    bool has_times = o->first < o->end;
    bool is_now = from == (int64_t)now.earliest && to >= (int64_t)now.latest;

    if (at.first == nullptr && (has_times || is_now)) {
        return 0;
    }
    if (!is_dated(o, at.first, *revision) ||
        *revision < kvstore_compacted(m->store)) {
        return ERR_REVISION_COMPACTED;
    }
    return 0;
}

int machine_revision_at(const struct raftnode *rn, int64_t second,
                        uint64_t *revision)
{
    struct time_doubt doubt;

    return machine_revision_between(rn, second, second, revision, &doubt);
}
