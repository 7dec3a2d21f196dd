/* Works out which members can be restarted without losing the majority. /status
 * reports the result.
 *
 * A voter that has just restarted is connected long before it has caught up.
 * While it still needs a snapshot or many entries, it acknowledges no new
 * entries, and writes stop if another voter fails. So we only count it as ready
 * when it has caught up (see learners.c), and has every entry that was
 * committed before it came back.
 *
 * Only the leader knows how much of the log each member has. The other members
 * only know who is connected. They can report that a restart is unsafe, but
 * never that it is safe. */

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/node/members/state.h"

/* --- samples that the leader takes at each tick --- */

static uint64_t process_of(const struct raftnode *rn, uint64_t id)
{
    struct hello h = {};

    return rn->peers.hello(rn->peers.ctx, id, &h) ? h.process : 0;
}

/* Return what the commit index was when the member last came back into contact
 * with us. If it came back after the last tick or is still away, that is the
 * current commit index. */
static uint64_t index_at_return(const struct raftnode *rn,
                                const struct roster_member *m)
{
    const struct follower *f = roster_follower(&rn->roster, m->id);
    bool has_stayed = f->is_sampled && majority_has_contact(rn, m) &&
                      f->process == process_of(rn, m->id);

    return has_stayed ? f->commit_at_return : core_state(rn).hard.commit;
}

static void sample_member(struct raftnode *rn, const struct roster_member *m)
{
    struct follower *f = roster_follower(&rn->roster, m->id);
    struct progress_sample now = {
        .at = rn->now,
        .match = rawnode_progress_of(rn->raw, m->id).match,
        .commit = core_state(rn).hard.commit,
    };

    f->commit_at_return = index_at_return(rn, m);
    f->process = process_of(rn, m->id);
    if (!f->is_sampled) {
        f->samples[0] = now;
        f->samples[1] = now;
    } else if (rn->now >= f->samples[1].at + rn->cfg.election_ticks) {
        f->samples[0] = f->samples[1];
        f->samples[1] = now;
    }
    f->is_sampled = true;
}

void readiness_tick(struct raftnode *rn)
{
    if (!raftnode_is_leader(rn)) {
        return;
    }
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        sample_member(rn, &m);
    }
}

/* --- state of one member --- */

/* Estimate how many seconds a member needs to catch up with the commit index,
 * at its current rate. `match` is the end of its log. Returns 0 if the time is
 * unknown. */
static uint64_t seconds_left(const struct raftnode *rn,
                             const struct follower *f, uint64_t match)
{
    const struct progress_sample *then = &f->samples[0];
    uint64_t commit = core_state(rn).hard.commit;
    uint64_t gained = match - min_u64(match, then->match);
    uint64_t grown = commit - min_u64(commit, then->commit);
    uint64_t ms = (rn->now - then->at) * rn->cfg.tick_ms;

    if (!f->is_sampled || gained <= grown) {
        return 0;
    }
    return (commit - match) * ms / (gained - grown) / 1000 + 1;
}

/* Check whether a connected member is behind us. If so, describe in *s what it
 * is missing. */
static void compare_progress(const struct raftnode *rn,
                             const struct roster_member *m,
                             struct member_state *s)
{
    struct raft_progress_status pr = rawnode_progress_of(rn->raw, m->id);
    uint64_t commit = core_state(rn).hard.commit;
    uint64_t match = min_u64(pr.match, commit);
    uint64_t needs =
        max_u64(rn->members->learners.reached, index_at_return(rn, m));
    bool lacks_snapshot = pr.pending_snapshot != 0 ||
                          pr.match + 1 < memory_storage_first_index(&rn->log);

    if (match >= min_u64(commit, needs) && !lacks_snapshot) {
        return;
    }
    s->lacks = lacks_snapshot ? MEMBER_LACKS_SNAPSHOT : MEMBER_LACKS_ENTRIES;
    s->entries = commit - match;
    s->seconds = seconds_left(rn, roster_follower(&rn->roster, m->id), match);
}

static bool awaits_vote(const struct raftnode *rn, uint64_t id)
{
    if (raftnode_is_leader(rn) && follower_is_joining(rn, id)) {
        return true;
    }
    return raftnode_is_learner(rn, id) && !raftnode_is_copy(rn, id);
}

static struct member_state assess_member(const struct raftnode *rn,
                                         const struct roster_member *m)
{
    struct member_state s = {.id = m->id};

    if (!majority_has_contact(rn, m) || members_awaits(rn, m->id)) {
        s.lacks = MEMBER_LACKS_CONNECTION;
        return s;
    }
    if (raftnode_is_leader(rn) && m->id != rn->id) {
        compare_progress(rn, m, &s);
    }
    if (s.lacks == MEMBER_LACKS_NOTHING && awaits_vote(rn, m->id)) {
        s.lacks = MEMBER_LACKS_VOTE;
    }
    return s;
}

bool readiness_is_behind(const struct raftnode *rn,
                         const struct roster_member *m)
{
    struct member_state s = assess_member(rn, m);

    return s.lacks == MEMBER_LACKS_ENTRIES || s.lacks == MEMBER_LACKS_SNAPSHOT;
}

bool readiness_stays_behind(const struct raftnode *rn, uint64_t id)
{
    const struct follower *f = roster_follower(&rn->roster, id);
    const struct progress_sample *then = &f->samples[0];

    return f->is_sampled && rn->now - then->at >= rn->cfg.election_ticks &&
           rawnode_progress_of(rn->raw, id).match < then->commit;
}

/* --- state of all members --- */

/* Return how many more of `voters` may fail while the member `without` is down.
 * The result is negative if the majority is already lost. */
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

/* Return how many more voters may fail while the member `without` is down. In a
 * joint configuration, the old and the new voters each need a majority. */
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
    AUTO(members_state_release) struct members_state st = {};

    members_get_state(rn, &st);
    for (size_t i = 0; i < st.n; i++) {
        found = st.items[i].id == id ? st.items[i] : found;
    }
    return found;
}

void members_state_release(struct members_state *st)
{
    xfree(st->items);
}
