/* Decides how much history (old versions of keys) we keep. It is limited by
 * --history, --history-bytes and --history-revisions, and by each member's
 * memory and disk. When a limit is exceeded, the leader proposes a compaction.
 * Going through the log ensures that all members agree on which revisions can
 * be read.
 *
 * To tell how old a revision is, the leader notes the current revision at
 * regular intervals, in `marks`. A new leader starts without marks, so a
 * cluster with many elections keeps more history.
 *
 * Most stores change rarely, and people may only notice a mistake hours later.
 * So unless --history is set, we keep a whole day of changes if they need
 * little memory.
 *
 * etcd only compacts at intervals, and its clients rely on that: however short
 * the retention, they have time to list keys and then watch them. When we stand
 * in for etcd, we therefore enforce the age and the number of revisions at the
 * same intervals. Size limits are always enforced at once.
 *
 * A large undo takes several transactions, and its own writes can push the old
 * values out of the history. If its node then stopped, nobody could restore the
 * remaining keys. So each part names the revision that the undo needs. We keep
 * that until the last part, or until the client has had time to repeat the
 * undo. Only a lack of memory or disk space overrules this *hold*.
 *
 * Counterpart: etcd server/etcdserver/api/v3compactor. */

#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/base/bounds.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "src/node/propose.h"

/* If the history exceeds its size limit, it is compacted to this fraction of
 * the limit. */
#define KEPT_NUMERATOR   3
#define KEPT_DENOMINATOR 4

/* Return how much of the data limit `max_data` is set aside for the history
 * (src/kv/quota.h). */
static uint64_t share_of_history(uint64_t max_data)
{
    if (max_data == 0) {
        return UINT64_MAX;
    }
    return max_data - kvstore_share_of_keys(max_data);
}

/* Return the size limit for the history. We start from --history-bytes, and
 * lower it if the cluster's data limit, the smallest disk or the smallest
 * member's memory does not allow that much. */
static uint64_t bytes_max(const struct kv_machine *m)
{
    uint64_t share = min_u64(share_of_history(kvstore_max_data(m->store)),
                             share_of_history(m->space.disk));

    return min_u64(m->retention.bytes, min_u64(share, quota_history_max(m)));
}

uint64_t machine_history_limit(const struct raftnode *rn)
{
    return bytes_max(machine_of(rn));
}

/* An undo of this size is one transaction, which needs no spare memory. */
#define ALWAYS_UNDONE_BYTES MiB

/* A compaction keeps only three quarters of the limit. We promise half, so that
 * the next writes of other clients do not push the deleted keys out at once. A
 * large undo also holds these keys in memory while it writes them again. */
uint64_t machine_undo_limit(const struct raftnode *rn)
{
    return min_u64(machine_history_limit(rn) / 2,
                   max_u64(machine_spare_memory(rn), ALWAYS_UNDONE_BYTES));
}

/* --- how much history fits into the members' memory --- */

/* A compaction takes time, so we start it while some memory is still free. This
 * margin is 1/MARGIN_SHARE of the store's memory, but at most MARGIN_MAX. */
#define MARGIN_SHARE 32
#define MARGIN_MAX   (4 * MiB)

/* Even when memory is very short, we let the history use 1/LEAST_SHARE of the
 * margin. Otherwise we would compact after every write, and clients could
 * neither page through keys nor start a watch after a list. */
#define LEAST_SHARE 8

/* Numbers in a hello have at most 18 digits. */
#define ANNOUNCED_MAX (UINT64_C(1) << 59)

/* Tell the other members how much history we can hold without using up our
 * memory margin. We do this even while we have plenty of memory, because our
 * hello can take seconds to reach the leader, and writes can fill the margin
 * much faster. */
static void announce_history(struct kv_machine *m)
{
    /* In these cases the store holds extra memory that it will soon release. We
     * cannot tell how much, and it should not shorten the history, so we keep
     * our last announcement. */
    if (!kvstore_is_tidy(m->store) || raftnode_is_replaying(m->rn) ||
        raftnode_snapshot_activity(m->rn).is_saving ||
        kvstore_list_bytes(m->store) > 0) {
        return;
    }
    uint64_t margin = min_u64(m->store_bytes / MARGIN_SHARE, MARGIN_MAX);
    uint64_t limit = m->store_bytes - margin;
    uint64_t memory = kvstore_memory(m->store);
    uint64_t rest = memory - min_u64(memory, kvstore_history_bytes(m->store));
    uint64_t fits = limit - min_u64(limit, rest);

    m->report->history =
        min_u64(max_u64(fits, margin / LEAST_SHARE + 1), ANNOUNCED_MAX);
}

/* Return the smallest history size that we or any connected member can hold. We
 * ignore disconnected members, because they have probably freed their
 * memory. */
static uint64_t bytes_by_memory(const struct kv_machine *m)
{
    const struct roster *roster = raftnode_roster(m->rn);
    uint64_t least = m->report->history == 0 ? UINT64_MAX : m->report->history;

    for (size_t i = 0; i < roster_size(roster); i++) {
        uint64_t id = roster_at(roster, i).id;
        struct hello h;

        if (id != raftnode_id(m->rn) && raftnode_peer_hello(m->rn, id, &h) &&
            h.history != 0) {
            least = min_u64(least, h.history);
        }
    }
    return least;
}

/* --- compacting the history --- */

#define DAY 86400 /* seconds */

/* We are about to compact up to revision `to`. If that would remove changes
 * from the last day, return an earlier revision that keeps them, as far as they
 * fit into day_bytes. */
static uint64_t spare_a_day(struct kv_machine *m, uint64_t to)
{
    uint64_t bytes = m->retention.day_bytes;
    uint64_t now = clocks_slowest(m);
    uint64_t old = 0;

    if (bytes == 0) {
        return to;
    }
    if (now < DAY ||
        machine_revision_at(m->rn, (int64_t)(now - DAY), &old) < 0) {
        old = 0;
    }
    if (kvstore_history_bytes(m->store) > bytes) {
        old = max_u64(old, kvstore_revision_for(m->store, bytes));
    }
    return min_u64(to, old);
}

/* Return whether it is time to enforce the limits on age and number of
 * revisions. If so, start the next interval. Followers track the interval too,
 * so that frequent elections cannot postpone compaction forever. */
static bool take_compaction_turn(struct kv_machine *m)
{
    struct retention *r = &m->retention;

    if (r->every_ms == 0) {
        return true;
    }
    uint64_t now_ms = clocks_steady_ms(m);
    bool has_begun = r->due_ms != 0;

    if (now_ms < r->due_ms) {
        return false;
    }
    r->due_ms = now_ms + r->every_ms;
    return has_begun;
}

/* Return the revision to compact to because the history is larger than `limit`
 * or than the members' memory allows, or 0 if it is not. */
static uint64_t revision_by_size(const struct kv_machine *m, uint64_t limit)
{
    uint64_t most = min_u64(limit, bytes_by_memory(m));

    if (kvstore_history_bytes(m->store) <= most) {
        return 0;
    }
    uint64_t to = kvstore_revision_for(m->store, most / KEPT_DENOMINATOR *
                                                     KEPT_NUMERATOR);
    /* Compact at least one revision. A single one, such as a large deletion,
     * may exceed the limit. */
    uint64_t next =
        min_u64(kvstore_compacted(m->store) + 1, kvstore_revision(m->store));

    return max_u64(to, next);
}

/* Return the revision to compact to because the history has too many revisions,
 * or 0 if it does not. */
static uint64_t revision_by_length(const struct kv_machine *m)
{
    const struct retention *r = &m->retention;
    uint64_t revision = kvstore_revision(m->store);
    uint64_t length = revision - kvstore_compacted(m->store);
    uint64_t most = r->revisions;

    if (r->revisions == 0 || raftnode_now(m->rn) < r->retry_at) {
        return 0;
    }
    /* If we check on every tick, let the history grow a quarter beyond its
     * limit first. Otherwise the log would fill up with compactions. */
    if (r->every_ms == 0) {
        most += r->revisions / 4;
    }
    return length > most ? revision - r->revisions : 0;
}

/* Note the current revision in `marks` if it is time to. The mark that we
 * overwrite has reached the age limit, so it tells us how far to compact. */
static void maybe_add_mark(struct kv_machine *m)
{
    struct retention *r = &m->retention;
    uint64_t *oldest = &r->marks[r->next % RETENTION_MARKS];
    uint64_t now_ms = clocks_steady_ms(m);

    if (now_ms < r->next_ms) {
        return;
    }
    r->next_ms = now_ms + r->age_ms / (RETENTION_MARKS - 1) + 1;
    r->aged = spare_a_day(m, *oldest);
    *oldest = kvstore_revision(m->store);
    r->next++;
}

/* Return the revision to compact to, or 0 if no limit is exceeded. If `is_due`
 * is false, we only check the size limit. */
static uint64_t revision_to_compact(struct kv_machine *m, bool is_due)
{
    struct retention *r = &m->retention;
    uint64_t to = revision_by_size(m, bytes_max(m));

    maybe_add_mark(m);
    if (!is_due) {
        return to;
    }
    to = max_u64(to, revision_by_length(m));
    to = max_u64(to, r->aged);
    r->aged = 0;
    return to;
}

/* How long after a part of an undo we keep the history for the next one. */
#define HOLD_MS 600000

static bool is_held(const struct kv_machine *m)
{
    const struct undo_hold *h = &m->retention.hold;

    return clocks_steady_ms(m) < h->until_ms &&
           h->revision >= kvstore_compacted(m->store);
}

/* Every member keeps track of the hold, because the undo may be running on the
 * leader. If undos overlap, we hold the earliest of their revisions. */
void compactor_note_txn(struct kv_machine *m, const struct txn *t)
{
    struct undo_hold *h = &m->retention.hold;

    if (t->undo_to == 0) {
        return;
    }
    if (!t->ends_undo) {
        h->revision =
            is_held(m) ? min_u64(h->revision, t->undo_to) : t->undo_to;
        h->until_ms = clocks_steady_ms(m) + HOLD_MS;
    } else if (t->undo_to == h->revision) {
        *h = (struct undo_hold){};
    }
}

/* Return how much of the data limit `max_data` the keys leave unused. */
static uint64_t left_by_keys(const struct kv_machine *m, uint64_t max_data)
{
    uint64_t keys =
        kvstore_data_bytes(m->store) + kvstore_lease_bytes(m->store);

    return max_data == 0 ? UINT64_MAX : max_data - min_u64(max_data, keys);
}

/* We are about to compact up to revision `to`. If that would remove what an
 * undo still needs, return an earlier revision. The history may then take all
 * the room that the keys leave. */
static uint64_t spare_an_undo(const struct kv_machine *m, uint64_t to)
{
    if (!is_held(m)) {
        return to;
    }
    uint64_t room = min_u64(left_by_keys(m, quota_limit(m)),
                            left_by_keys(m, m->space.disk));
    uint64_t by_size = revision_by_size(m, max_u64(room, bytes_max(m)));

    return min_u64(to, max_u64(m->retention.hold.revision, by_size));
}

static void maybe_propose_compaction(struct kv_machine *m, uint64_t to)
{
    struct retention *r = &m->retention;
    struct command c = {.kind = COMMAND_COMPACTION, .compact_to = to};
    uint64_t compacted = kvstore_compacted(m->store);
    uint64_t now = raftnode_now(m->rn);

    if (to <= compacted || raftnode_is_ending(m->rn)) {
        return;
    }
    /* We keep only one compaction in flight. If it has not been applied after
     * an election timeout, it may have been lost, so we propose again. */
    if (compacted < r->proposed && now < r->retry_at) {
        return;
    }
    ASSERT(raftnode_is_leader(m->rn));
    if (propose_command(m->rn, &c)) {
        r->retry_at = now + m->cfg->election_ticks;
        r->proposed = to;
    }
}

void compactor_tick(struct kv_machine *m)
{
    struct retention *r = &m->retention;
    bool is_due = take_compaction_turn(m);

    announce_history(m);
    if (!raftnode_is_leader(m->rn) || raftnode_term(m->rn) != r->term ||
        !kvstore_has_revisions(m->store)) {
        *r = (struct retention){.age_ms = r->age_ms,
                                .bytes = r->bytes,
                                .day_bytes = r->day_bytes,
                                .revisions = r->revisions,
                                .every_ms = r->every_ms,
                                .due_ms = r->due_ms,
                                .hold = r->hold,
                                .term = raftnode_term(m->rn)};
        return;
    }
    maybe_propose_compaction(m,
                             spare_an_undo(m, revision_to_compact(m, is_due)));
}
