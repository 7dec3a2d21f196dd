/* Elections that do not wait for the random timeout. failover.h has the
 * rules. */

#include "src/node/policy/failover.h"

#include "proto/hello.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/startup.h"
#include "src/node/state.h"

/* Request pre-votes in the next turn, and again after ASK_AGAIN_MS. Each
 * further interval is twice as long. */
#define NEXT_TURN_MS 1
#define ASK_AGAIN_MS 10

/* Nodes that do not yield to a candidate campaign one after another, at this
 * interval. */
#define HEAD_START_MS 5

/* Each candidate has a time slot in which it campaigns. An election timeout has
 * this many slots. Each slot is long enough for an election. */
#define SLOTS_PER_TIMEOUT 5
#define SLOT_MIN_MS       10

/* After this many election timeouts, only the raft core campaigns. */
#define PATIENCE 2

/* A leader reaches a node within this many heartbeats after it has
 * connected. */
#define LISTEN_HEARTBEATS 2

static uint64_t slot_ms(const struct raftnode *rn)
{
    return max_u64(rn->cfg.election_ticks * rn->cfg.tick_ms / SLOTS_PER_TIMEOUT,
                   SLOT_MIN_MS);
}

/* Return whether this node follows no leader and may stand for election. */
static bool may_campaign(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);
    bool is_stopping = rn->condition != RAFTNODE_RUNNING || rn->is_draining;
    bool votes = id_list_contains(&rn->conf_state.voters, rn->id) &&
                 !rn->membership.is_joining;

    if (now.soft.lead != RAFT_NONE || is_stopping || !votes ||
        rn->holds_campaign) {
        return false;
    }
    return !hung_disk_stops_ticks(rn) && !stall_stays_away(rn);
}

/* Determine when it is this node's turn to campaign. The nodes take turns in
 * the order of their ids, beginning after the id of the missing leader.
 *
 * Returns false if a voter may run etcd's raftexample. Such a voter also votes
 * while the leader is alive, so an unnecessary campaign would replace a working
 * leader. */
static bool rank_candidates(struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    struct failover *f = &rn->failover;

    f->rank = 0;
    f->n_ranks = 1;
    for (size_t i = 0; i < voters->n; i++) {
        uint64_t id = voters->ids[i];
        struct hello h;

        if (id == rn->id || !rn->peers.hello(rn->peers.ctx, id, &h)) {
            continue;
        }
        if (h.takes == 0) {
            return false;
        }
        if (id != f->leader) {
            f->n_ranks++;
            f->rank += id - f->leader < rn->id - f->leader;
        }
    }
    return true;
}

/* Campaign after `ms` milliseconds. If the time limit for campaigns (PATIENCE)
 * ends before that, stop campaigning. */
static void campaign_after(struct raftnode *rn, uint64_t ms)
{
    struct failover *f = &rn->failover;

    f->is_on = ms <= f->left_ms;
    if (f->is_on) {
        f->left_ms -= ms;
        rn->cfg.timer.start(rn->cfg.timer.ctx, ms);
    }
}

/* Campaign when this node's time slot begins. The first slot begins after
 * `first_ms`, and each one takes `each_ms`. */
static void await_slot(struct raftnode *rn, uint64_t first_ms, uint64_t each_ms)
{
    rn->failover.asked_ms = 0;
    campaign_after(rn, first_ms + rn->failover.rank * each_ms);
}

/* Process a recent vote request again. Nodes ignore vote requests while they
 * have a leader. */
static void repeat_vote_request(struct raftnode *rn)
{
    struct failover *f = &rn->failover;
    struct raft_message m = f->vote_request;

    f->vote_request.type = 0;
    if (m.type != 0 && m.term > f->term &&
        rn->now - f->vote_request_at < rn->cfg.election_ticks) {
        (void)raftnode_step(rn, &m);
    }
}

/* Forget the missing leader, if there was one, and try to elect another. */
static void replace_leader(struct raftnode *rn, uint64_t leader)
{
    struct failover *f = &rn->failover;

    (void)rawnode_forget_leader(rn->raw);
    f->leader = leader;
    f->candidate = RAFT_NONE;
    f->term = core_state(rn).hard.term;
    f->left_ms = PATIENCE * rn->cfg.election_ticks * rn->cfg.tick_ms;
    f->is_on = false;
    if (may_campaign(rn) && rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
        rank_candidates(rn)) {
        await_slot(rn, NEXT_TURN_MS, slot_ms(rn));
    }
    repeat_vote_request(rn);
}

/* Return the member whose loss must start a new election. */
static uint64_t awaited_member(const struct raftnode *rn)
{
    const struct failover *f = &rn->failover;
    struct core_state now = core_state(rn);

    if (now.soft.lead != RAFT_NONE) {
        return now.soft.lead;
    }
    if (f->leader == RAFT_NONE || f->term != now.hard.term) {
        return now.hard.vote;
    }
    return f->candidate != RAFT_NONE ? f->candidate : f->leader;
}

void raftnode_report_gone(struct raftnode *rn, uint64_t id)
{
    ASSERT(id != RAFT_NONE && id != rn->id);
    if (rn->cfg.timer.start != NULL && awaited_member(rn) == id) {
        log_info(
            rn->lg,
            "member %s has closed its connections: electing another leader",
            raftnode_name(rn, id).text);
        replace_leader(rn, id);
    }
}

/* Return whether enough voters are connected for an election. A cluster without
 * an id needs all of them, because an absent one may have the data of an older
 * cluster (founding.h), or may run etcd's raftexample (rank_candidates). */
static bool has_enough_voters(const struct raftnode *rn)
{
    const struct id_list *voters = &rn->conf_state.voters;
    const struct cluster_identity *c = &rn->membership.logged;
    size_t n = 0;

    for (size_t i = 0; i < voters->n; i++) {
        n += raftnode_is_connected(rn, voters->ids[i]);
    }
    return c->level >= CLUSTER_LEVEL_IDENTITY && cluster_identity_has_id(c)
               ? n > voters->n / 2
               : n == voters->n;
}

/* Return whether the voters have connected so recently that their clocks are
 * not known yet, or that a heartbeat of their leader may be on its way. The
 * first leader has term 2. */
static bool has_just_connected(const struct raftnode *rn)
{
    uint64_t since = rn->failover.lacked_voters_at;

    return startup_awaits_clocks(rn, since) ||
           (rn->term > 1 && rn->conf_state.voters.n > 1 &&
            rn->now - since <=
                LISTEN_HEARTBEATS * (uint64_t)rn->cfg.heartbeat_ticks);
}

void failover_step(struct raftnode *rn)
{
    struct failover *f = &rn->failover;

    ASSERT(rn->soft.lead == RAFT_NONE);
    if (rn->cfg.timer.start == NULL) {
        f->had_voters = true;
    } else if (!has_enough_voters(rn)) {
        f->had_voters = false;
        f->lacked_voters_at = rn->now;
    } else if (!f->had_voters && may_campaign(rn) && !has_just_connected(rn) &&
               core_state(rn).applied >= core_state(rn).hard.commit) {
        f->had_voters = true;
        replace_leader(rn, RAFT_NONE);
    }
}

void failover_on_leader(struct raftnode *rn)
{
    if (rn->soft.lead != RAFT_NONE) {
        rn->failover.had_voters = true;
    }
}

/* Return whether this node is still going to campaign when its timer
 * expires. */
static bool has_slots(const struct raftnode *rn)
{
    return rn->failover.is_on && may_campaign(rn);
}

/* Reconnect to silent members if an election outlasts its first slot, because a
 * firewall may have dropped the connections. The lost leader comes last: only a
 * new term makes followers repeat the proposals that were lost with it. */
static void redial_silent(struct raftnode *rn)
{
    struct failover *f = &rn->failover;
    bool is_over = rn->soft.lead != RAFT_NONE && rn->term > f->term;
    bool is_stuck =
        rn->soft.lead == RAFT_NONE &&
        rn->now - rn->last.led == max_u64(slot_ms(rn) / rn->cfg.tick_ms, 1);

    for (size_t i = 0; rn->peers.redial != NULL && i < rn->roster.n; i++) {
        uint64_t id = roster_at(&rn->roster, i).id;

        if (id == f->leader ? is_over : is_stuck) {
            rn->peers.redial(rn->peers.ctx, id, slot_ms(rn));
        }
    }
    f->leader = is_over ? RAFT_NONE : f->leader;
}

bool failover_tick(struct raftnode *rn)
{
    redial_silent(rn);
    if (rn->cfg.timer.start != NULL && rawnode_leader_is_silent(rn->raw)) {
        log_info(
            rn->lg,
            "the leader, member %s, does not respond: electing another leader",
            raftnode_name(rn, awaited_member(rn)).text);
        replace_leader(rn, awaited_member(rn));
    }
    if (has_slots(rn) || stall_stays_away(rn)) {
        return true;
    }
    /* The first election after a start waits for the clocks of the voters. */
    return !rn->failover.had_voters && has_enough_voters(rn) &&
           startup_awaits_clocks(rn, rn->failover.lacked_voters_at);
}

void raftnode_on_timer(struct raftnode *rn)
{
    struct failover *f = &rn->failover;
    uint64_t next;

    if (!has_slots(rn)) {
        f->is_on = false;
        return;
    }
    /* Do not restart a running election, unless another candidate may have
     * split the votes. */
    if (core_state(rn).soft.role != RAFT_CANDIDATE ||
        f->candidate != RAFT_NONE) {
        f->candidate = RAFT_NONE;
        (void)rawnode_campaign(rn->raw);
    }
    next = 2 * f->asked_ms + ASK_AGAIN_MS;
    if (next < slot_ms(rn)) {
        campaign_after(rn, next - f->asked_ms);
        f->asked_ms = next;
    } else {
        campaign_after(rn, f->n_ranks * slot_ms(rn) - f->asked_ms);
        f->asked_ms = 0;
    }
}

/* Return whether this node yields to the candidate that sent `m`. A candidate
 * with a majority of pre-votes or a newer log takes precedence. If the logs are
 * equal, a node that campaigns yields only to a lower id. */
static bool yields_to(struct raftnode *rn, const struct raft_message *m)
{
    int order = rawnode_compare_log(rn->raw, m);

    return m->type == RAFT_MSG_VOTE || order < 0 ||
           (order == 0 &&
            (m->from < rn->id || core_state(rn).soft.role == RAFT_FOLLOWER));
}

void failover_on_vote_request(struct raftnode *rn, const struct raft_message *m)
{
    struct failover *f = &rn->failover;

    f->vote_request = (struct raft_message){.type = m->type,
                                            .from = m->from,
                                            .to = m->to,
                                            .term = m->term,
                                            .log_term = m->log_term,
                                            .index = m->index};
    f->vote_request_at = rn->now;
    if (!has_slots(rn) || f->candidate == m->from) {
        return;
    }
    if (yields_to(rn, m)) {
        f->candidate = m->from;
        rawnode_withdraw(rn->raw);
        /* Leave enough time for an election with slow disks. */
        await_slot(rn, rn->cfg.election_ticks * rn->cfg.tick_ms / 2,
                   slot_ms(rn));
    } else if (f->candidate == RAFT_NONE && f->rank > 0) {
        await_slot(rn, 0, HEAD_START_MS);
        f->rank = 0;
    }
}
