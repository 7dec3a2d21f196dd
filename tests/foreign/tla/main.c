/* Writes a trace for etcd's TLA+ specification: nodes of the raft core go
 * through elections, crashes, lost messages and membership changes, in a random
 * order that depends on a seed.
 *
 *   tla SEED [EVENTS]
 *
 * A vote depends on the terms in the logs only after several leaders have each
 * left entries that the others lack. A short trace rarely gets there by chance.
 * So every fourth seed has "brief leaders", which crash soon after their
 * election, and most of whose entries reach nobody.
 *
 * The traces avoid cases in which the specification differs from the core.
 * README.md lists them. */

#include <stdio.h>
#include <stdlib.h>

#include "src/base/rng.h"
#include "src/lib/core/etcdraft.h"
#include "tests/foreign/tla/events.h"

#define FOUNDERS_MAX 5
#define SPARES       2
#define NODES_MAX    (FOUNDERS_MAX + SPARES)

struct node {
    uint64_t id;
    struct memory_storage log;
    struct hard_state disk; /* survives a crash, as do all entries */
    uint64_t applied;
    uint64_t applied_disk;     /* `applied` at the last Ready */
    bool has_new_members;      /* members have changed since the last Ready */
    struct rawnode *raw;       /* NULL: down */
    struct view view;          /* state after the last event */
    struct message_queue acks; /* acknowledgements of its own storage */
    uint64_t change_term;      /* term of a proposed member change; 0: none */
};

static struct rng rng;
static struct node nodes[NODES_MAX + 1]; /* indexed by id */
static uint64_t n_founders;
static uint64_t n_nodes;          /* founders, and nodes that may be added */
static uint64_t n_added;          /* nodes that have ever been members */
static struct raft_config config; /* without id, storage and seed */
static struct message_queue wire;
static bool has_brief_leaders;
static bool has_cuts;    /* in this run, leaders are sometimes cut off */
static uint64_t cut_off; /* id of the node that is cut off; 0: none */

static bool one_in(uint64_t n)
{
    return rng_below(&rng, n) == 0;
}

static bool is_leader(const struct node *n)
{
    return n->raw != NULL && n->raw->raft.role == RAFT_LEADER;
}

/* --- actions of a node --- */

/* Write the events of the last call on the node. `m` is the message that the
 * node has processed, or NULL. */
static void note(struct node *n, const struct raft_message *m)
{
    struct view now = view_take(&n->raw->raft, &n->view);

    events_between(&n->raw->raft, &n->view, &now, m);
    view_release(&n->view);
    n->view = now;
}

static void step(struct node *n, const struct raft_message *m)
{
    /* The core refuses responses of nodes that are not members. */
    note(n, rawnode_step(n->raw, m) == 0 ? m : NULL);
}

/* Take a snapshot with the new member list, because added nodes need it.
 * Sometimes also drop the entries that only they lack. */
static void take_snapshot(struct node *n)
{
    uint64_t index = n->applied;
    struct raft_snapshot *snap =
        raft_take_snapshot(n->raw, &n->log.base, (struct bytes){NULL, 0});

    if (memory_storage_create_snapshot(&n->log, snap) == 0 && one_in(2)) {
        for (uint64_t id = 1; id <= n_nodes; id++) {
            if (nodes[id].disk.commit > 0) {
                index = min_u64(index, nodes[id].disk.commit);
            }
        }
        (void)!memory_storage_compact(&n->log, index);
    }
    raft_snapshot_unref(snap);
}

/* Store a Ready. Without must_sync, a crash loses a new term or vote, but not
 * the commit index, which the specification always stores. */
static void store(struct node *n, const struct raft_ready *rd)
{
    memory_storage_save(&n->log, rd);
    if (rd->hard_state != NULL && rd->must_sync) {
        n->disk = *rd->hard_state;
    } else if (rd->hard_state != NULL) {
        n->disk.commit = rd->hard_state->commit;
    }
    if (rd->snapshot != NULL) {
        n->applied = rd->snapshot->index;
    } else if (n->has_new_members) {
        take_snapshot(n);
    }
    n->has_new_members = false;
    n->applied_disk = n->applied;
}

static void apply(struct node *n, const struct raft_message *m)
{
    for (size_t i = 0; i < m->entries.len; i++) {
        struct conf_state cs;

        if (rawnode_apply_conf_entry(n->raw, m->entries.items[i], &cs) == 1) {
            n->has_new_members = true;
            n->change_term = is_leader(n) ? 0 : n->change_term;
            note(n, m);
        }
        conf_state_release(&cs);
        n->applied = m->entries.items[i]->index;
    }
    step(n, &m->responses[0]);
}

/* Process a Ready: store it, send its messages, and apply its entries. The
 * specification has no event for a Ready that only applies entries. */
static void take_ready(struct node *n)
{
    struct raft_ready rd;

    if (!rawnode_has_ready(n->raw)) {
        return;
    }
    rawnode_ready(n->raw, &rd);
    if (rd.n_messages > 1 || rd.n_committed_entries == 0) {
        event_ready(&n->raw->raft, &n->view);
        store(n, &rd);
    }
    note(n, NULL);
    for (size_t i = 0; i < rd.n_messages; i++) {
        const struct raft_message *m = &rd.messages[i];

        if (m->type == RAFT_MSG_STORAGE_APPLY) {
            apply(n, m);
        } else if (m->type != RAFT_MSG_STORAGE_APPEND) {
            message_queue_push_copy(&wire, m);
        }
        for (size_t j = 0;
             m->type == RAFT_MSG_STORAGE_APPEND && j < m->n_responses; j++) {
            const struct raft_message *ack = &m->responses[j];

            message_queue_push_copy(ack->to == n->id ? &n->acks : &wire, ack);
        }
    }
}

static struct raft_message take_out(struct message_queue *q, size_t i)
{
    struct raft_message m = q->items[i];

    q->len--;
    memmove(&q->items[i], &q->items[i + 1], (q->len - i) * sizeof(m));
    q->items[q->len] = (struct raft_message){0};
    return m;
}

static void take_ack(struct node *n)
{
    if (n->acks.len > 0) {
        struct raft_message m = take_out(&n->acks, 0);

        step(n, &m);
        raft_message_release(&m);
    }
}

/* --- the network --- */

/* Return whether to drop a message. Some are dropped because the specification
 * would handle them differently (README.md). */
static bool is_lost(const struct node *n, const struct raft_message *m)
{
    const struct raft *r;

    if (n->raw == NULL || m->from == cut_off || m->to == cut_off ||
        one_in(30)) {
        return true;
    }
    if (has_brief_leaders && m->type == RAFT_MSG_APP && !one_in(8)) {
        return true;
    }
    r = &n->raw->raft;
    return (m->type == RAFT_MSG_PRE_VOTE_RESP && m->reject &&
            m->term > r->term) ||
           (m->type == RAFT_MSG_VOTE && m->term == r->term &&
            r->vote == RAFT_NONE && r->lead != RAFT_NONE) ||
           (m->type == RAFT_MSG_SNAP && r->log.committed > 0 &&
            m->snapshot->index > r->log.committed);
}

static void deliver(void)
{
    struct raft_message m;
    struct node *from;
    bool lost;

    if (wire.len == 0) {
        return;
    }
    m = take_out(&wire, rng_below(&rng, rng_below(&rng, wire.len) + 1));
    from = &nodes[m.from];
    lost = is_lost(&nodes[m.to], &m);
    if (m.type == RAFT_MSG_VOTE_RESP) {
        m.log_term = 0; /* etcd does not send this field here */
    }
    if (!lost) {
        step(&nodes[m.to], &m);
    }
    if (m.type == RAFT_MSG_SNAP && from->raw != NULL) {
        rawnode_report_snapshot(from->raw, m.to,
                                lost ? SNAPSHOT_FAILURE : SNAPSHOT_FINISH);
        note(from, NULL);
    }
    raft_message_release(&m);
}

/* --- starts and crashes --- */

static void start(struct node *n)
{
    struct raft_config cfg = config;

    cfg.id = n->id;
    cfg.storage = &n->log.base;
    cfg.seed = rng_next(&rng);
    cfg.applied = n->applied = n->applied_disk;
    memory_storage_set_hard_state(&n->log, &n->disk);
    n->raw = rawnode_new(&cfg);
    n->view = view_take(&n->raw->raft, &(struct view){0});
    event_start(&n->raw->raft, &n->view);
}

/* Create and start a node. Founders have a snapshot of the first entry; other
 * nodes have nothing. */
static void found(struct node *n, uint64_t id)
{
    struct conf_state cs = {0};
    struct raft_snapshot *snap;

    n->id = id;
    memory_storage_init(&n->log, NULL);
    if (id <= n_founders) {
        for (uint64_t i = 1; i <= n_founders; i++) {
            id_list_push(&cs.voters, i);
        }
        n->disk = (struct hard_state){.term = 1, .commit = 1};
        n->applied_disk = 1;
        snap = raft_snapshot_make(1, 1, &cs, (struct bytes){NULL, 0});
        ASSERT(memory_storage_apply_snapshot(&n->log, snap) == 0);
        raft_snapshot_unref(snap);
        conf_state_release(&cs);
    }
    start(n);
}

/* Crash a node. New entries that replace stored ones are stored first, because
 * the specification cannot bring the old ones back. */
static void crash(struct node *n)
{
    if (n->raw->raft.log.unstable.offset <=
        memory_storage_last_index(&n->log)) {
        take_ready(n);
    }
    message_queue_reset(&n->acks);
    view_release(&n->view);
    rawnode_free(n->raw);
    n->raw = NULL;
    n->has_new_members = false;
    n->change_term = 0;
}

/* Return the id of a leader, or 0 if there is none. */
static uint64_t a_leader(void)
{
    for (uint64_t id = 1; id <= n_nodes; id++) {
        if (is_leader(&nodes[id])) {
            return id;
        }
    }
    return 0;
}

/* Campaign, but rarely if there is a leader or candidate already, so that short
 * traces have more of what follows an election. */
static void campaign(struct node *n)
{
    for (uint64_t id = 1; id <= n_nodes; id++) {
        if (nodes[id].raw != NULL && (id == cut_off) == (n->id == cut_off) &&
            nodes[id].raw->raft.role != RAFT_FOLLOWER && !one_in(20)) {
            return;
        }
    }
    rawnode_campaign(n->raw);
    note(n, NULL);
}

/* Advance the clocks until a node has a Ready. */
static void pass_time(void)
{
    for (unsigned ticks = 0; ticks < 20; ticks++) {
        for (uint64_t id = 1; id <= n_nodes; id++) {
            struct node *n = &nodes[id];

            if (n->raw == NULL) {
                continue;
            }
            rawnode_tick(n->raw);
            if (rawnode_has_ready(n->raw)) {
                note(n, NULL);
                return;
            }
        }
    }
}

/* --- the application --- */

static void propose(struct node *n)
{
    struct raft_entry *e =
        raft_entry_new(RAFT_ENTRY_NORMAL, (struct bytes){(uint8_t *)"x", 1});

    (void)!rawnode_propose(n->raw, e);
    note(n, NULL);
}

/* Return whether the node may propose a membership change. The specification
 * does not support this if the node lost its leadership before its previous
 * change was applied. */
static bool may_change(const struct node *n)
{
    return n->change_term == 0 || n->change_term == n->raw->raft.term;
}

static void change_members(struct node *n)
{
    const struct tracker_config *c = &n->raw->raft.trk.config;
    const struct id_list *voters = &c->voters.incoming;
    struct conf_change cc = {0};
    int rc;

    if (!may_change(n)) {
        return;
    }
    if (c->learners.n > 0 && one_in(2)) {
        cc.node_id = c->learners.ids[0]; /* promote a learner */
    } else if (n_added < n_nodes && one_in(2)) {
        cc.type =
            one_in(2) ? CONF_CHANGE_ADD_NODE : CONF_CHANGE_ADD_LEARNER_NODE;
        cc.node_id = ++n_added;
    } else if (voters->n > 1) {
        cc.type = CONF_CHANGE_REMOVE_NODE;
        cc.node_id = voters->ids[rng_below(&rng, voters->n)];
    } else {
        return;
    }
    rc = rawnode_propose_conf_change(n->raw, &cc);
    if (rc == 0 && n->raw->raft.pending_conf_index ==
                       raft_log_last_index(&n->raw->raft.log)) {
        n->change_term = n->raw->raft.term;
    }
    note(n, NULL);
}

static void transfer(struct node *n)
{
    rawnode_transfer_leader(n->raw, 1 + rng_below(&rng, n_nodes));
    note(n, NULL);
}

/* --- the run --- */

/* Restart a new leader, and let its rival campaign. Nodes 1 and 2 take turns in
 * this way. Only node 1 gets a proposal first, so its log is the longer one,
 * even when that of node 2 ends in a later term. */
static void end_brief_term(struct node *leader)
{
    struct node *rival = &nodes[leader->id == 1 ? 2 : 1];

    if (leader->id == 1) {
        propose(leader);
    }
    take_ready(leader);
    crash(leader);
    start(leader);
    if (rival->raw != NULL) {
        campaign(rival);
    }
}

static void draw_run(uint64_t seed)
{
    n_founders = one_in(2) ? 3 : 1 + rng_below(&rng, FOUNDERS_MAX);
    n_added = n_founders;
    has_cuts = one_in(2);
    n_nodes = n_founders + (one_in(2) ? SPARES : 0);
    config = (struct raft_config){
        .election_ticks = 10,
        .heartbeat_ticks = 5,
        .async_storage_writes = true,
        .max_size_per_msg = one_in(2) ? 0 : RAFT_NO_LIMIT,
        .max_committed_size_per_ready = RAFT_NO_LIMIT,
        .max_inflight_msgs = 1 + rng_below(&rng, 4),
        .check_quorum = one_in(3),
        .pre_vote = one_in(3),
        .step_down_on_removal = one_in(2),
    };
    has_brief_leaders = seed % 4 == 0;
    if (has_brief_leaders) {
        /* Three nodes need the fewest events for an election. A pre-vote or a
         * leader's lease would stop a candidate before the specification sees
         * its request. */
        n_nodes = n_added = n_founders = 3;
        has_cuts = false;
        config.pre_vote = false;
        config.check_quorum = false;
    }
}

static void act(struct node *n)
{
    uint64_t what = rng_below(&rng, 100);

    if (n->raw == NULL) {
        if (what < 20) {
            start(n);
        }
        return;
    }
    if (what < 40) {
        take_ready(n);
    } else if (what < 60) {
        take_ack(n);
    } else if (what < 61) {
        crash(n);
    } else if (what < 68) {
        campaign(n);
    } else if (!is_leader(n)) {
        return;
    } else if (what < 78) {
        propose(n);
    } else if (what < 83 && n_nodes > n_founders) {
        change_members(n);
    } else if (what < 84) {
        transfer(n);
    }
}

int main(int argc, char **argv)
{
    uint64_t seed = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    size_t events = argc > 2 ? strtoull(argv[2], NULL, 10) : 120;

    rng_seed(&rng, seed);
    draw_run(seed);
    events_begin();
    for (uint64_t id = 1; id <= n_nodes; id++) {
        found(&nodes[id], id);
    }
    if (has_brief_leaders) {
        campaign(&nodes[1]);
    }
    while (events_count() < events) {
        if (has_brief_leaders && a_leader() != 0) {
            end_brief_term(&nodes[a_leader()]);
        } else if (one_in(2)) {
            deliver();
        } else if (one_in(30)) {
            pass_time();
        } else if (has_cuts && one_in(30)) {
            cut_off = cut_off != 0 ? 0 : a_leader();
        } else {
            act(&nodes[1 + rng_below(&rng, n_nodes)]);
        }
    }
    events_end();
    return 0;
}
