/* Keeps the history's running checksum and its recent steps (see
 * history_hash.h).
 *
 * To keep writes cheap, we only update the checksum on each tick and when
 * somebody asks for it. To get the checksum for an earlier revision, we
 * subtract the changes made since then.
 *
 * A seed is sent as a COMMAND_REVOKE with no leases. Members that already have
 * a checksum apply the seed too, so that everyone ends up with the same value.
 *
 * A snapshot stores the current point and the newest steps as these varints:
 *
 *   revision, sum, since
 *   for each step: revision, sum before, sum after, second, latest, and the
 *   users, preceded by their length */

#include "src/machine/history_hash.h"

#include "src/base/alloc.h"
#include "src/kv/snapshot_records.h"
#include "src/kv/users.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"

/* How many bytes of steps we keep in memory, and how many we save in a
 * snapshot. We always keep the newest step in memory, even if it is larger. */
#define KEPT_BYTES  (4 * MiB)
#define SAVED_BYTES (256 * KiB)

/* --- updating the checksum --- */

/* Return the checksum of the changes after revision `from`, up to `to`. */
static uint64_t sum_between(const struct kvstore *s, uint64_t from, uint64_t to)
{
    uint64_t end = min_u64(kvstore_place_of(s, to + 1), kvstore_end_place(s));
    struct kv_change c;
    uint64_t sum = 0;

    ASSERT(from <= to);
    for (uint64_t at = kvstore_place_of(s, from + 1); at < end; at++) {
        kvstore_change_at(s, at, &c);
        sum += change_sum(c.revision, c.is_deletion, &c.pair);
    }
    return sum;
}

void steps_count(struct kv_machine *m)
{
    struct point *p = &m->steps.point;
    uint64_t revision = kvstore_revision(m->store);

    if (!m->steps.counts) {
        steps_begin(m, (struct point){});
    } else if (p->sum != 0 && p->revision < revision) {
        p->sum += sum_between(m->store, p->revision, revision);
        p->revision = revision;
    }
}

void machine_count_points(struct raftnode *rn)
{
    machine_of(rn)->steps.counts = true;
}

/* --- recording the steps --- */

static size_t size_of_step(const struct history_step *s)
{
    return sizeof(*s) + s->users.len;
}

/* Forget the oldest `n` steps. After this, we can no longer compute checksums
 * from before them. */
static void drop_steps(struct step_keeper *k, size_t n)
{
    ASSERT(n <= k->n);
    for (size_t i = 0; i < n; i++) {
        k->since = k->items[i].from.revision;
        k->bytes -= size_of_step(&k->items[i]);
        xfree((void *)(uintptr_t)k->items[i].users.data);
    }
    if (n > 0) {
        k->n -= n;
        memmove(k->items, k->items + n, k->n * sizeof(*k->items));
    }
}

/* Return how many of the oldest steps we must drop so that the rest fit into
 * `bytes`. */
static size_t count_excess(const struct step_keeper *k, size_t bytes)
{
    size_t left = k->bytes;
    size_t n = 0;

    while (left > bytes) {
        ASSERT(n < k->n);
        left -= size_of_step(&k->items[n++]);
    }
    return n;
}

static void append_step(struct step_keeper *k, struct history_step s)
{
    s.users.data = xmemdup(s.users.data, s.users.len);
    k->items = xgrow(k->items, &k->cap, k->n + 1, sizeof(*k->items));
    k->items[k->n++] = s;
    k->bytes += size_of_step(&s);
    drop_steps(k, min_size(count_excess(k, KEPT_BYTES), k->n - 1));
}

void steps_begin(struct kv_machine *m, struct point p)
{
    struct step_keeper *k = &m->steps;

    drop_steps(k, k->n);
    ASSERT(k->bytes == 0);
    xfree(k->items);
    *k = (struct step_keeper){
        .counts = k->counts, .point = p, .since = p.revision};
}

void steps_add(struct kv_machine *m, uint64_t seed, bool has_time)
{
    const struct revision_times *o = &m->times.origins;
    struct step_keeper *k = &m->steps;
    AUTO_BUF users = {};

    steps_count(m);
    if (k->point.sum == 0 && seed == 0) {
        return;
    }
    kvstore_save_users(m->store, &users);
    struct history_step s = {
        .from = k->point,
        .sum = step_sum(seed != 0 ? seed : k->point.sum, buf_bytes(&users)),
        .second = o->second,
        .latest = has_time ? o->latest : UINT32_MAX,
        .users = buf_bytes(&users),
    };
    if (k->point.sum == 0) {
        steps_begin(m, (struct point){kvstore_revision(m->store), s.sum});
    } else {
        k->point.sum = s.sum;
        append_step(k, s);
    }
}

/* --- proposing a seed --- */

bool steps_ask(struct kv_machine *m)
{
    struct command c = {.kind = COMMAND_REVOKE};

    if (!m->steps.counts || m->steps.point.sum != 0 || m->is_restored ||
        !kvstore_has_revisions(m->store)) {
        return true;
    }
    c.revoke.seed = m->chance | 1;
    m->steps.retry_at = raftnode_now(m->rn) + m->cfg->election_ticks;
    return times_propose(m, &c);
}

void steps_tick(struct kv_machine *m)
{
    const struct raftnode *rn = m->rn;
    struct step_keeper *k = &m->steps;
    size_t n = 0;

    if (!k->counts) {
        return;
    }
    steps_count(m);
    /* Drop the steps that are older than the store's history. Steps that come
     * directly before the oldest revision stay, because the store still has
     * that revision's changes. */
    while (n < k->n &&
           k->items[n].from.revision + 1 < kvstore_oldest(m->store)) {
        n++;
    }
    drop_steps(k, n);
    /* Before we propose a seed, wait until we have applied an entry from the
     * current term. An earlier entry may already contain one. */
    if (raftnode_now(rn) >= k->retry_at && raftnode_leader(rn) != RAFT_NONE &&
        raftnode_applied(rn).term == raftnode_term(rn) &&
        !raftnode_is_ending(rn)) {
        (void)steps_ask(m);
    }
}

/* --- points of the history --- */

struct point machine_point(const struct raftnode *rn)
{
    struct kv_machine *m = machine_of(rn);

    steps_count(m);
    if (m->is_restored) {
        return (struct point){};
    }
    return m->steps.point;
}

/* Return the point just before step `i`. For i == k->n, this is the current
 * point. */
static struct point point_before_step(const struct step_keeper *k, size_t i)
{
    ASSERT(i <= k->n);
    return i < k->n ? k->items[i].from : k->point;
}

/* Return the revision of the last step before step `i`. If there is none,
 * return the oldest revision for which we have a checksum. */
static uint64_t revision_of_previous_step(const struct step_keeper *k, size_t i)
{
    ASSERT(i <= k->n);
    return i > 0 ? k->items[i - 1].from.revision : k->since;
}

static size_t first_step_since(const struct step_keeper *k, uint64_t revision)
{
    size_t i = k->n;

    while (i > 0 && k->items[i - 1].from.revision >= revision) {
        i--;
    }
    return i;
}

static uint64_t oldest_revision(const struct kv_machine *m)
{
    return max_u64(m->steps.since, kvstore_oldest(m->store));
}

/* Return the point right after `revision` was written, before any step that
 * followed it. Its sum is 0 if we cannot compute it. */
static struct point first_point_of(const struct raftnode *rn, uint64_t revision)
{
    const struct kv_machine *m = machine_of(rn);
    const struct step_keeper *k = &m->steps;
    struct point now = machine_point(rn);

    if (now.sum == 0 || revision < oldest_revision(m) ||
        revision > now.revision) {
        return (struct point){};
    }
    /* A step cannot be subtracted from a checksum, so we work backwards from
     * just before the next step. */
    struct point next = point_before_step(k, first_step_since(k, revision));
    uint64_t changes = sum_between(m->store, revision, next.revision);

    return (struct point){revision, next.sum - changes};
}

struct point machine_oldest_point(const struct raftnode *rn)
{
    return machine_point_since(rn, 0);
}

struct point machine_point_since(const struct raftnode *rn, uint64_t revision)
{
    return first_point_of(rn,
                          max_u64(revision, oldest_revision(machine_of(rn))));
}

/* Return the index of the first step that comes after the point `p`, or k->n if
 * there is none. Several steps can share a revision, so we use the checksum to
 * find our place among them. */
static size_t step_after(const struct step_keeper *k, struct point p)
{
    size_t first = first_step_since(k, p.revision);

    for (size_t i = first; i < k->n && k->items[i].from.revision == p.revision;
         i++) {
        if (k->items[i].sum == p.sum) {
            return i + 1;
        }
    }
    return first;
}

/* Return the step that led to the point `p`, or NULL if no known step did. */
static const struct history_step *step_to_point(const struct step_keeper *k,
                                                struct point p)
{
    size_t i = step_after(k, p);

    if (i == first_step_since(k, p.revision)) {
        return nullptr;
    }
    ASSERT(i > 0);
    return &k->items[i - 1];
}

bool machine_has_point(const struct raftnode *rn, struct point p)
{
    uint64_t first = first_point_of(rn, p.revision).sum;

    if (first == 0) {
        return false;
    }
    return first == p.sum ||
           step_to_point(&machine_of(rn)->steps, p) != nullptr;
}

int64_t machine_point_second(const struct raftnode *rn, struct point p)
{
    const struct history_step *step = step_to_point(&machine_of(rn)->steps, p);

    if (step != nullptr) {
        return step->second;
    }
    return machine_origin_of(rn, p.revision).second;
}

int machine_next_step(const struct raftnode *rn, struct point p,
                      struct history_step *out)
{
    const struct step_keeper *k = &machine_of(rn)->steps;
    size_t i = step_after(k, p);
    struct point next = point_before_step(k, i);

    if (k->point.sum == 0 || p.revision < k->since) {
        return ERR_REVISION_COMPACTED;
    }
    /* We may have dropped some of the steps at our oldest revision. */
    if (p.revision == k->since && !machine_has_point(rn, p)) {
        return ERR_REVISION_COMPACTED;
    }
    /* Within one revision, only a step changes the checksum. If the checksums
     * differ, we must be missing a step. */
    if (next.revision == p.revision && next.sum != p.sum) {
        return ERR_REVISION_COMPACTED;
    }
    if (i == k->n) {
        return 0;
    }
    *out = k->items[i];
    return 1;
}

/* --- the point and the steps in snapshots --- */

void steps_save(struct kv_machine *m, struct raft_snapshot *snap)
{
    const struct step_keeper *k = &m->steps;
    struct buf b = {};

    if (machine_point(m->rn).sum == 0) {
        return;
    }
    size_t first = count_excess(k, SAVED_BYTES);

    record_put_varint(&b, k->point.revision);
    record_put_varint(&b, k->point.sum);
    record_put_varint(&b, revision_of_previous_step(k, first));
    for (size_t i = first; i < k->n; i++) {
        const struct history_step *s = &k->items[i];

        record_put_varint(&b, s->from.revision);
        record_put_varint(&b, s->from.sum);
        record_put_varint(&b, s->sum);
        record_put_varint(&b, (uint64_t)s->second);
        record_put_varint(&b, (uint64_t)s->latest);
        record_put_bytes(&b, s->users);
    }
    snap->steps_len = (uint32_t)b.len;
    snap->steps = buf_detach(&b, &(size_t){});
}

static bool take_step(struct step_keeper *k, struct bytes *in)
{
    struct history_step s;
    uint64_t second;
    uint64_t latest;

    if (!record_take_varint(in, &s.from.revision) ||
        !record_take_varint(in, &s.from.sum) ||
        !record_take_varint(in, &s.sum) || !record_take_varint(in, &second) ||
        !record_take_varint(in, &latest) || !record_take_bytes(in, &s.users)) {
        return false;
    }
    if (s.from.revision < revision_of_previous_step(k, k->n) ||
        s.from.revision > k->point.revision) {
        return false;
    }
    if (second > latest || latest > UINT32_MAX) {
        return false;
    }
    s.second = (int64_t)second;
    s.latest = (int64_t)latest;
    append_step(k, s);
    return true;
}

static struct point take_point(struct bytes *in)
{
    struct point p = {};

    if (!record_take_varint(in, &p.revision) ||
        !record_take_varint(in, &p.sum)) {
        return (struct point){};
    }
    return p;
}

struct point machine_snapshot_point(const struct raft_snapshot *snap)
{
    return take_point(&(struct bytes){snap->steps, snap->steps_len});
}

void steps_restore(struct kv_machine *m, const struct raft_snapshot *snap)
{
    struct bytes in = {snap->steps, snap->steps_len};
    struct step_keeper *k = &m->steps;
    bool ok;

    steps_begin(m, take_point(&in));
    ok = k->point.sum != 0 && k->point.revision == kvstore_revision(m->store) &&
         record_take_varint(&in, &k->since) && k->since <= k->point.revision;
    while (ok && in.len > 0) {
        ok = take_step(k, &in);
    }
    if (!ok) { /* start without a checksum; a seed will give us one */
        steps_begin(m, (struct point){});
    }
}
