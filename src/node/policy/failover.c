/* Elects a new leader without waiting for the random timeout. failover.h
 * explains the idea.
 *
 * We are always in one of five states. No variable holds the state. It follows
 * from the raft core and from struct failover:
 *
 *   LED       The core knows a leader, which may be this node.
 *   PASSIVE   There is no leader, and is_on is clear. Only the core campaigns.
 *   WAITING   Only is_on is set. The timer runs until our time slot begins.
 *   ASKING    is_on and asked_ms are set. We request pre-votes repeatedly.
 *   YIELDING  is_on and `candidate` are set. We let that candidate go first.
 *
 * We call the last three "active". The diagram shows the main transitions, with
 * their numbers in the table below.
 *
 *                           +---------------- active ----------------+
 *   +---------+     1       |                  4                     |
 *   |   LED   | ----------> |   WAITING  ------------>  ASKING       |
 *   |         | <---------- |      |     <------------   |  ^        |
 *   +---------+     10      |      |           6       7 |  | 4      |
 *     11 |  ^ 10            |      |                     v  |        |
 *        v  |               |      +----------------> YIELDING       |
 *   +---------+    2, 3     |              7                         |
 *   | PASSIVE | ----------> |                                        |
 *   |         | <---------- |   (1, 2 and 3 lead to WAITING)         |
 *   +---------+     9       +----------------------------------------+
 *
 *      from      to        when                       made by
 *   1  LED       WAITING   the leader's process ends  raftnode_report_gone
 *                          the leader is silent       failover_tick
 *   2  PASSIVE,  WAITING   enough voters have just    failover_step
 *      active              connected
 *   3  PASSIVE,  WAITING   the member that we count   raftnode_report_gone
 *      active              on (awaited_member) ends
 *   4  WAITING,  ASKING    our time slot begins       raftnode_on_timer
 *      YIELDING
 *   5  ASKING    ASKING    it is time to ask again    raftnode_on_timer
 *   6  ASKING    WAITING   our time slot is used up   raftnode_on_timer
 *   7  active    YIELDING  a better candidate asks    failover_on_vote_request
 *                          for our vote
 *   8  WAITING,  WAITING   a worse candidate asks,    failover_on_vote_request
 *      ASKING              so we go sooner
 *   9  active    PASSIVE   PATIENCE has run out       campaign_after
 *                          may_campaign is false      raftnode_on_timer
 *  10  any       LED       a leader is known          the raft core
 *  11  LED       PASSIVE   a new term begins, or we   the raft core
 *                          step down as the leader
 *
 * Transitions 1 to 3 go through replace_leader. They lead to PASSIVE instead if
 * we may not campaign, if we are limited to level 1, or if a voter may be
 * running etcd's raftexample. After transition 10, is_on stays set until the
 * timer expires. */

#include "src/node/policy/failover.h"

#include "proto/peer_hello.h"
#include "src/node/policy/bootstrap.h"
#include "src/node/policy/hung_disk.h"
#include "src/node/policy/startup.h"
#include "src/node/state.h"

/* The first candidate requests pre-votes after NEXT_TURN_MS, which means in the
 * next turn of the event loop. It asks again after ASK_AGAIN_MS, and then
 * doubles the interval each time. */
#define NEXT_TURN_MS 1
#define ASK_AGAIN_MS 10

/* If a worse candidate asks for votes, we do not wait for our time slot. Other
 * nodes may react the same way, so we stagger our campaigns by this
 * interval. */
#define HEAD_START_MS 5

/* Each candidate campaigns in its own time slot. We divide the election timeout
 * into SLOTS_PER_TIMEOUT of them, but keep each one long enough for an
 * election. */
#define SLOTS_PER_TIMEOUT 5
#define SLOT_MIN_MS       10

/* After this many election timeouts, we give up and leave campaigning to the
 * raft core. */
#define PATIENCE 2

/* If there is a leader, we expect to hear from it within this many heartbeats
 * after we connect. */
#define LISTEN_HEARTBEATS 2

static uint64_t slot_ms(const struct raftnode *rn)
{
    return max_u64(rn->cfg.election_ticks * rn->cfg.tick_ms / SLOTS_PER_TIMEOUT,
                   SLOT_MIN_MS);
}

/* Return whether we have no leader and are allowed to stand for election. */
static bool may_campaign(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);
    bool is_stopping = rn->condition != RAFTNODE_RUNNING || rn->is_draining;
    bool votes = id_list_contains(&rn->conf_state.voters, rn->id) &&
                 !rn->membership.is_joining;

    if (now.soft.lead != RAFT_NONE || is_stopping || !votes ||
        rn->holds_campaign || bootstrap_is_held(rn)) {
        return false;
    }
    return !hung_disk_stops_ticks(rn) && !stall_stays_away(rn);
}

/* Work out our position among the candidates. They campaign in the order of
 * their ids, starting after the missing leader's id and wrapping around.
 *
 * Returns false if a voter may be running etcd's raftexample. Such a voter
 * grants votes even while the leader is alive, so a false alarm would replace a
 * working leader. */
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

/* Set the timer to campaign in `ms` milliseconds. If that would be past our
 * time limit (PATIENCE), give up instead. */
static void campaign_after(struct raftnode *rn, uint64_t ms)
{
    struct failover *f = &rn->failover;

    f->is_on = ms <= f->left_ms;
    if (f->is_on) {
        f->left_ms -= ms;
        rn->cfg.timer.start(rn->cfg.timer.ctx, ms);
    }
}

/* Set the timer for the start of our time slot. The first candidate starts in
 * `first_ms`, and the others follow at intervals of `each_ms`. */
static void await_slot(struct raftnode *rn, uint64_t first_ms, uint64_t each_ms)
{
    rn->failover.asked_ms = 0;
    campaign_after(rn, first_ms + rn->failover.rank * each_ms);
}

/* Another candidate may have noticed the leader's loss before we did. We
 * ignored its vote request because we still had a leader, so process that
 * request again now. */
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

/* Return the member that we are counting on to lead. That is the current
 * leader, or else the candidate that we voted for or yielded to, or else the
 * leader that we lost. If it goes away, we start a new election. */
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
    if (rn->cfg.timer.start != nullptr && awaited_member(rn) == id) {
        log_info(
            rn->lg,
            "member %s has closed its connections: electing another leader",
            raftnode_name(rn, id).text);
        replace_leader(rn, id);
    }
}

/* Return whether enough voters are connected for an election. If the cluster
 * has no id yet, we need all of them. An absent voter could have data from an
 * older cluster (bootstrap.h), or be running etcd's raftexample (see
 * rank_candidates). */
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

/* Return whether the voters connected too recently for us to campaign. We first
 * want to read their clocks. We also listen for a heartbeat from an existing
 * leader, unless we are still in term 1, which never has a leader. */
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
    if (rn->cfg.timer.start == nullptr) {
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

/* Reconnect to silent members if an election takes longer than one time slot,
 * because a firewall may have dropped our connections.
 *
 * We only redial the lost leader once there is a new one. If it came back in
 * the same term, followers would never resend the proposals that were lost on
 * the old connection. */
static void redial_silent(struct raftnode *rn)
{
    struct failover *f = &rn->failover;
    bool is_over = rn->soft.lead != RAFT_NONE && rn->term > f->term;
    bool is_stuck =
        rn->soft.lead == RAFT_NONE &&
        rn->now - rn->last.led == max_u64(slot_ms(rn) / rn->cfg.tick_ms, 1);

    for (size_t i = 0; rn->peers.redial != nullptr && i < rn->roster.n; i++) {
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
    if (rn->cfg.timer.start != nullptr && rawnode_leader_is_silent(rn->raw)) {
        log_info(
            rn->lg,
            "the leader, member %s, does not respond: electing another leader",
            raftnode_name(rn, awaited_member(rn)).text);
        replace_leader(rn, awaited_member(rn));
    }
    if (has_slots(rn) || stall_stays_away(rn)) {
        return true;
    }
    /* After a start, hold back the first election until we have read the
     * voters' clocks. */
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
    /* If we are already collecting real votes, do not start over, unless a
     * rival may have split the vote. */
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

/* Return whether we should yield to the candidate that sent `m`. We yield if it
 * has already won the pre-vote, or if its log is newer than ours. With equal
 * logs, we yield if it has the lower id, or if we are not campaigning yet. */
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
