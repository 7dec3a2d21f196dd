/* Lets a run begin with an old cluster (tests/lib/sim_age.h). We prepare the
 * founders' disks, let them elect a leader, and then skip ahead by the
 * cluster's age. */

#include "src/kv/kvstore.h"
#include "tests/sim/world.h"

/* Time in which the members elect the leader that will have led for long. */
#define ELECTION_US (3 * SIM_ELECTION_TICKS * SIM_TICK)

/* Lowest id of a former member. It is above the numbers of the machines. */
#define FIRST_FORMER 100

static void write_disk(struct sim *s, struct sim_node *n,
                       const struct raftnode_peer *voters)
{
    struct raftnode_recovered found;
    struct errmsg em;
    int rc = sim_node_open(n, s->swarm.segment_bytes, &found, &em);

    ASSERT(rc == 0);
    raftnode_recovered_release(&found);
    sim_age_write(&s->age, n->storage, voters, s->swarm.n_founders);
    sim_node_close(n);
}

static void write_disks(struct sim *s)
{
    struct kvstore *store = sim_age_store(&s->age);
    struct raftnode_peer voters[SIM_NODES_MAX];
    uint64_t machines[SIM_NODES_MAX];
    size_t n = s->swarm.n_founders;

    s->age.first_former = FIRST_FORMER;
    sim_ids_sort(n, machines);
    for (size_t i = 0; i < n; i++) {
        voters[i] = (struct raftnode_peer){sim_id_of(machines[i]),
                                           s->urls[machines[i]]};
    }
    for (uint64_t id = 1; id <= n; id++) {
        write_disk(s, &s->machines[id].n, voters);
    }
    checker_restored(s->checker, n, s->age.last, store, 0);
    kvstore_free(store);
}

static void postpone_events(struct sim *s, uint64_t us)
{
    for (size_t i = 0; i < s->n_events; i++) {
        s->heap[i].time += us;
    }
}

void age_prepare(struct sim *s)
{
    if (s->swarm.is_at_level_3) {
        write_disks(s);
    } else {
        s->age.revision = 0;
    }
    s->swarm.apart_us = 0;
    postpone_events(s, ELECTION_US);
}

void age_skip_uptime(struct sim *s)
{
    uint64_t elected_at = s->now + ELECTION_US;
    uint64_t us = s->age.uptime_ms * SIM_MS;

    while (s->heap[0].time < elected_at) {
        sim_step(s);
    }
    sim_trace(s, TRACE_FAULT, 0, 0, "skips milliseconds", s->age.uptime_ms, 0);
    s->now += us;
    s->skipped_us += us;
    postpone_events(s, us);
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        struct host *m = &s->machines[id];

        if (host_is_up(m)) {
            m->ticked_at += us;
            sim_age_skip(m->n.node, us / m->tick_us);
        }
    }
}
