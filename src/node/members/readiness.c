/* Determines which members can restart while the others still have a majority.
 * /status reports the result.
 *
 * A voter that has just restarted is connected long before it has caught up.
 * While it still needs a snapshot or many entries, it acknowledges no new
 * entries, and writes stop if another voter fails. Therefore, it counts as
 * ready only when it has caught up as defined in learners.c, and has all
 * entries that were committed until it returned.
 *
 * Only the leader knows how far each log reaches. The other members know who is
 * connected, so they can report that a restart is not safe, but never that it
 * is. */

#include "proto/hello.h"
#include "src/base/alloc.h"
#include "src/node/members/state.h"

/* --- members that return --- */

static uint64_t process_of(const struct raftnode *rn, uint64_t id)
{
    struct hello h = {0};

    return rn->peers.hello(rn->peers.ctx, id, &h) ? h.process : 0;
}

static const struct attendance *find_attendance(const struct raftnode *rn,
                                                uint64_t id)
{
    const struct members *own = rn->members;

    for (size_t i = 0; i < own->n_attendances; i++) {
        if (own->attendances[i].id == id) {
            return &own->attendances[i];
        }
    }
    return NULL;
}

/* Return the commit index when this leader last had no contact with the member.
 * This is the current one if the member has returned since the last tick. */
static uint64_t index_at_return(const struct raftnode *rn,
                                const struct roster_member *m)
{
    const struct attendance *a = find_attendance(rn, m->id);

    return a != NULL && majority_has_contact(rn, m) &&
                   a->process == process_of(rn, m->id)
               ? a->needs
               : core_state(rn).hard.commit;
}

static void record_attendances(struct raftnode *rn)
{
    struct members *own = rn->members;
    size_t n = raftnode_is_leader(rn) ? roster_size(&rn->roster) : 0;
    struct attendance *items = n == 0 ? NULL : xcalloc(n, sizeof(*items));

    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        items[i] = (struct attendance){m.id, process_of(rn, m.id),
                                       index_at_return(rn, &m)};
    }
    xfree(own->attendances);
    own->attendances = items;
    own->n_attendances = n;
}

/* --- how fast members catch up --- */

static void add_pace(void *ctx, const struct raft_progress_status *pr)
{
    struct paces *p = ctx;

    p->items = xrealloc_array(p->items, p->n + 1, sizeof(*p->items));
    p->items[p->n++] = (struct pace){pr->id, pr->match};
}

void readiness_tick(struct raftnode *rn)
{
    struct paces *p = rn->members->paces;

    record_attendances(rn);
    if (rn->now < p[1].at + rn->cfg.election_ticks) {
        return;
    }
    xfree(p[0].items);
    p[0] = p[1];
    p[1] = (struct paces){.at = rn->now, .commit = core_state(rn).hard.commit};
    if (raftnode_is_leader(rn)) {
        rawnode_with_progress(rn->raw, &p[1], add_pace);
    }
}

void readiness_release(struct raftnode *rn)
{
    xfree(rn->members->paces[0].items);
    xfree(rn->members->paces[1].items);
    xfree(rn->members->attendances);
}

/* Estimate how many seconds a member needs to catch up with the commit index,
 * at its current rate. `match` is the end of its log. Returns 0 if the time is
 * unknown. */
static uint64_t seconds_left(const struct raftnode *rn, uint64_t id,
                             uint64_t match)
{
    const struct paces *p = &rn->members->paces[0];
    uint64_t commit = core_state(rn).hard.commit;

    for (size_t i = 0; i < p->n; i++) {
        uint64_t gained = match - min_u64(match, p->items[i].match);
        uint64_t grown = commit - min_u64(commit, p->commit);

        if (p->items[i].id == id && gained > grown) {
            uint64_t ms = (rn->now - p->at) * rn->cfg.tick_ms;

            return (commit - match) * ms / (gained - grown) / 1000 + 1;
        }
    }
    return 0;
}

/* --- state of one member --- */

/* Arguments of compare_progress, which determines what a connected member still
 * lacks. */
struct lag {
    const struct raftnode *rn;
    uint64_t needs; /* log index at which the member has caught up */
    struct member_state *out;
};

static void compare_progress(void *ctx, const struct raft_progress_status *pr)
{
    struct lag *lag = ctx;
    const struct raftnode *rn = lag->rn;
    uint64_t commit = core_state(rn).hard.commit;
    uint64_t match = min_u64(pr->match, commit);
    bool lacks_snapshot = pr->pending_snapshot != 0 ||
                          pr->match + 1 < memory_storage_first_index(&rn->log);

    if (pr->id != lag->out->id ||
        (match >= min_u64(commit, lag->needs) && !lacks_snapshot)) {
        return;
    }
    lag->out->lacks =
        lacks_snapshot ? MEMBER_LACKS_SNAPSHOT : MEMBER_LACKS_ENTRIES;
    lag->out->entries = commit - match;
    lag->out->seconds = seconds_left(rn, pr->id, match);
}

static struct member_state assess_member(const struct raftnode *rn,
                                         const struct roster_member *m)
{
    struct member_state s = {.id = m->id};
    struct lag lag = {rn, 0, &s};

    if (!majority_has_contact(rn, m) || members_awaits(rn, m->id)) {
        s.lacks = MEMBER_LACKS_CONNECTION;
        return s;
    }
    if (raftnode_is_leader(rn) && m->id != rn->id) {
        lag.needs =
            max_u64(rn->members->learners.reached, index_at_return(rn, m));
        rawnode_with_progress(rn->raw, &lag, compare_progress);
    }
    if (s.lacks == MEMBER_LACKS_NOTHING &&
        ((m->is_joining && raftnode_is_leader(rn)) ||
         (raftnode_is_learner(rn, m->id) && !raftnode_is_copy(rn, m->id)))) {
        s.lacks = MEMBER_LACKS_VOTE;
    }
    return s;
}

/* --- state of all members --- */

/* Return how many of `voters` may fail in addition to the member `without`. A
 * negative result means that there is no majority. */
static int spare_of(const struct id_list *voters,
                    const struct members_state *st, uint64_t without)
{
    int spare = -(int)(voters->n / 2 + 1);

    for (size_t i = 0; i < st->n; i++) {
        const struct member_state *m = &st->items[i];

        spare += id_list_contains(voters, m->id) && m->id != without &&
                 m->lacks == MEMBER_LACKS_NOTHING;
    }
    return spare;
}

/* Return how many voters may fail in addition to `without`. In a joint
 * configuration, the old and the new voters each need a majority. */
static int spare_without(const struct raftnode *rn,
                         const struct members_state *st, uint64_t without)
{
    const struct conf_state *cs = &rn->conf_state;
    int now = spare_of(&cs->voters, st, without);
    int before = spare_of(&cs->voters_outgoing, st, without);

    return cs->voters_outgoing.n == 0 || now < before ? now : before;
}

void members_get_state(const struct raftnode *rn, struct members_state *out)
{
    size_t n = roster_size(&rn->roster);

    *out = (struct members_state){
        .items = xcalloc(n, sizeof(*out->items)),
        .n = n,
        .is_known = raftnode_is_leader(rn),
    };
    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        out->items[i] = assess_member(rn, &m);
    }
    out->spare = spare_without(rn, out, RAFT_NONE);
    for (size_t i = 0; i < n; i++) {
        out->items[i].may_restart =
            spare_without(rn, out, out->items[i].id) >= 0;
    }
}

struct member_state readiness_of(const struct raftnode *rn, uint64_t id)
{
    struct member_state found = {.lacks = MEMBER_LACKS_CONNECTION};
    struct members_state st;

    members_get_state(rn, &st);
    for (size_t i = 0; i < st.n; i++) {
        found = st.items[i].id == id ? st.items[i] : found;
    }
    members_state_release(&st);
    return found;
}

void members_state_release(struct members_state *st)
{
    xfree(st->items);
}
