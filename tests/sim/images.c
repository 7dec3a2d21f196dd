/* Starts a member on an old image of its disk (I50). One fault takes the image,
 * and a later one starts a process on it. That process hears from a member that
 * has seen a longer log there, and is asked for its vote. It must stop, and
 * must not start again after a power failure.
 *
 * The real member keeps running, and nobody hears the process. A member that
 * knows nothing of the longer log would accept it, and could then lose writes
 * [docs/guarantees.md, Not guaranteed].
 *
 * False alarms need no fault: network.c delivers a hello with each message,
 * however late, and a node that stops without a reason violates I15. */

#include "src/node/state.h"
#include "tests/sim/world.h"

static void on_send(void *ctx, struct sim_node *n, const struct raft_message *m)
{
    struct sim *s = ctx;

    checker_fail(s->checker, "I50", "node %d was set back, but sends a %s",
                 (int)n->id, raft_message_type_name(m->type));
}

static int start(struct sim *s, struct sim_node *n, struct errmsg *em)
{
    struct sim_options o = {
        .join = true,
        .n = SIM_NODES_MAX,
        .urls = s->urls,
        .is_moved = true,
        .snapshot_count = s->swarm.snapshot_count,
        .segment_bytes = s->swarm.segment_bytes,
        .seed = choose_seed(&s->choices),
        .id_base = ++s->starts << 24,
        .level = s->swarm.level,
    };

    return sim_node_start(n, &o, em);
}

static bool shows_longer_log(const struct hello *h, const struct sim_node *n)
{
    for (size_t i = 0; i < HELLO_AWAITS_MAX; i++) {
        if (h->peers.ids[i] == sim_id_of(n->id) &&
            h->peers.kept[i] > raftnode_last_entry(n->node).index) {
            return cluster_identity_has_id(&h->cluster);
        }
    }
    return false;
}

/* Find a member that has seen a longer log than `n` has, and get its hello. */
static bool find_witness(const struct sim *s, const struct sim_node *n,
                         struct hello *out)
{
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        if (!host_is_up(&s->machines[id])) {
            continue;
        }
        *out = sim_node_hello(&s->machines[id].n);
        if (sim_node_admits(n, out) && shows_longer_log(out, n)) {
            return true;
        }
    }
    return false;
}

static void check_stops(struct sim *s, struct sim_node *n,
                        const struct hello *witness)
{
    struct entry_id last = raftnode_last_entry(n->node);
    struct raft_message vote = {.type = RAFT_MSG_VOTE,
                                .from = witness->id,
                                .to = sim_id_of(n->id),
                                .term = core_state(n->node).hard.term + 1,
                                .log_term = last.term,
                                .index = last.index};
    struct errmsg em = {{0}};

    sim_node_take_hello(n, witness);
    (void)raftnode_step(n->node, &vote);
    raftnode_process(n->node);
    if (raftnode_get_failure(n->node) != SITUATION_SET_BACK) {
        checker_fail(s->checker, "I50", "node %d was set back, but runs",
                     (int)n->id);
    }
    sim_node_crash(n, SIM_CRASH_DROP, &s->crash_rng);
    if (start(s, n, &em) == 0 || strstr(em.text, "rolled back") == NULL) {
        checker_fail(s->checker, "I50",
                     "node %d has forgotten that it was set back: %s",
                     (int)n->id, em.text);
    }
}

static void start_on_image(struct sim *s)
{
    struct sim_node_hooks hooks = {.ctx = s, .send = on_send};
    struct errmsg em = {{0}};
    struct hello witness;
    struct sim_node n;

    sim_node_init(&n, s->imaged_id, &hooks);
    sim_vfs_free(n.disk);
    n.disk = s->image;
    s->image = NULL;
    if (start(s, &n, &em) < 0) {
        checker_fail(s->checker, "I15",
                     "an image of node %d does not start: %s", (int)n.id,
                     em.text);
    }
    /* A node that is joining has no vote, so it need not stop. */
    if (!n.node->membership.is_joining && find_witness(s, &n, &witness)) {
        fault_note(s, &s->machines[n.id], "starts on an old image", 0);
        s->n_set_back++;
        check_stops(s, &n, &witness);
    } else {
        sim_node_stop(&n);
    }
    sim_node_release(&n);
}

void images_strike(struct sim *s, struct host *m)
{
    if (s->image != NULL) {
        start_on_image(s);
    } else if (host_level(s, m) >= 2 && !m->is_damaged && !m->disk_faulty) {
        s->image = sim_vfs_clone(m->n.disk);
        s->imaged_id = m->n.id;
    }
}
