/* Check that a new cluster accepts every kind of request as soon as it has a
 * leader. Members with --level 3 and others do not found a
 * cluster together. Whole nodes run in one process
 * (tests/lib/sim_cluster.h). */

#include "proto/command.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/sim_feed.h"
#include "tests/lib/test.h"

static void start(struct sim_cluster *c, uint64_t id, uint64_t level)
{
    c->o.level = level;
    sim_start_now(c, id, false);
}

static void restart(struct sim_cluster *c, uint64_t id, uint64_t level)
{
    sim_stop(c, id);
    start(c, id, level);
}

static const struct cluster_identity *said_by(const struct sim_cluster *c,
                                              uint64_t id)
{
    return members_identity(c->nodes[id].node);
}

static uint64_t last_of(const struct sim_cluster *c, uint64_t id)
{
    return memory_storage_last_index(&c->nodes[id].node->log);
}

/* --- requests of every kind --- */

struct call {
    struct kv_request req;
    bool done;
    int rc;
    uint64_t revision;
};

static void on_done(struct request *req, int rc)
{
    struct call *q = container_of(req, struct call, req);

    q->done = true;
    q->rc = rc;
    q->revision = q->req.revision;
}

static void init_call(struct raftnode *rn, struct call *q, int kind)
{
    static const struct bytes key = {(const uint8_t *)"/a", 2};
    struct command grant = {.kind = COMMAND_GRANT, .grant = {7, 60}};

    *q = (struct call){.done = false};
    switch (kind) {
    case 0:
        kv_request_put(rn, &q->req, key, key, false, on_done);
        break;
    case 1:
        kv_request_command(rn, &q->req, &grant, on_done);
        break;
    case 2:
        kv_request_read(rn, &q->req, on_done);
        break;
    default:
        kv_request_lease(rn, &q->req, 7, false, on_done);
        break;
    }
}

#define KINDS 4

/* Check that every running node accepts all kinds of requests, from the first
 * one on. They are submitted at once, before there is a leader. */
static void assert_takes_all(struct sim_cluster *c)
{
    struct call calls[SIM_NODES_MAX + 1][KINDS];
    const char *why;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        for (int kind = 0; kind < KINDS && c->nodes[id].node != NULL; kind++) {
            init_call(c->nodes[id].node, &calls[id][kind], kind);
            raftnode_submit(c->nodes[id].node, &calls[id][kind].req.base);
        }
    }
    sim_run(c, 45); /* less than the request timeout */
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        if (c->nodes[id].node == NULL) {
            continue;
        }
        assert_true(raftnode_healthy(c->nodes[id].node, &why));
        for (int kind = 0; kind < KINDS; kind++) {
            const struct call *q = &calls[id][kind];
            bool may_fail = kind == 1 || kind == 3; /* all nodes use lease 7 */

            assert_true(q->done);
            if (q->rc != 0 && !(may_fail && (q->rc == ERR_LEASE_EXISTS ||
                                             q->rc == ERR_LEASE_NOT_FOUND))) {
                fail_msg("node %d, kind %d: %s", (int)id, kind, err_str(q->rc));
            }
            assert_true(q->rc != 0 || q->revision > 0);
        }
    }
}

static bool know_each_other(const struct sim_cluster *c)
{
    const struct raftnode *first = NULL;

    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        const struct raftnode *rn = c->nodes[id].node;

        if (rn == NULL) {
            continue;
        }
        first = first == NULL ? rn : first;
        if (!cluster_identity_has_id(&rn->membership.identity) ||
            rn->members->awaited.n > 0 ||
            !cluster_identity_same_id(&rn->membership.identity,
                                      &first->membership.identity)) {
            return false;
        }
    }
    return true;
}

/* Wait until no node follows `lost` any more. */
static void wait_for_another(struct sim_cluster *c, uint64_t lost)
{
    for (int i = 0; i < 10 && sim_elect(c) == lost; i++) {
        sim_run(c, 10);
    }
    assert_int_not_equal(sim_elect(c), lost);
}

/* Force the running members at level 3 to found the cluster. */
static void found_without_others(struct sim_cluster *c)
{
    uint64_t id = 1;

    while (c->nodes[id].node == NULL || c->nodes[id].level < 3) {
        id++;
    }
    assert_true(sim_force_founding(c, id));
    assert_int_not_equal(sim_elect(c), 0);
}

/* --- new clusters --- */

TEST(test_majority_takes_all)
{
    for (unsigned n = 1; n <= 7; n++) {
        struct sim_cluster *c = CLUSTER(.n = n, .level = 3, .is_stopped = true);

        for (unsigned i = 0; i < n / 2 + 1; i++) {
            start(c, n - i, 3);
        }
        found_without_others(c);
        assert_takes_all(c);
        for (unsigned i = n / 2 + 1; i < n; i++) {
            sim_run(c, 100);
            start(c, n - i, 3);
        }
        assert_takes_all(c);
        assert_true(know_each_other(c));
        sim_expect_equal_maps(c);
    }
}

/* The removal comes before the id of the cluster. The node must still take the
 * entries after it, and not blame its list of members. */
TEST(test_removed_before_the_id)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);
    struct conf_change cc = {.type = CONF_CHANGE_REMOVE_NODE, .node_id = 1};
    struct command revoke = {.kind = COMMAND_REVOKE};
    struct raft_entry *entries[] = {sim_change_entry(&cc),
                                    command_entry(&revoke)};

    start(c, 1, 3);
    sim_feed(c, entries, ARRAY_LEN(entries));
    sim_settle(c);
    assert_true(c->nodes[1].node->membership.is_leaving);
    assert_int_equal(c->nodes[1].node->applied, last_of(c, 1));
    assert_int_not_equal(c->nodes[1].node->condition, RAFTNODE_FAILED);
}

/* A node that has a leader may still lack the first entries. It is not healthy
 * then. */
TEST(test_healthy_takes_all)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);
    const char *why;
    int n_not_yet = 0;
    int n_healthy = 0;

    sim_start_all(c);
    for (int i = 0; i < 1000 && n_healthy < 3; i++) {
        for (uint64_t id = 1; id <= 3 && i % 20 == 0; id++) {
            raftnode_tick(c->nodes[id].node);
            raftnode_on_timer(c->nodes[id].node);
        }
        (void)sim_round(c);
        n_healthy = 0;
        for (uint64_t id = 1; id <= 3; id++) {
            const struct raftnode *rn = c->nodes[id].node;
            bool is_healthy = raftnode_healthy(rn, &why);

            assert_true(!is_healthy ||
                        kvstore_has_revisions(machine_store(rn)));
            n_healthy += is_healthy;
            n_not_yet += !is_healthy && raftnode_leader(rn) != RAFT_NONE;
        }
    }
    assert_int_equal(n_healthy, 3);
    assert_true(n_not_yet > 0);
}

TEST(test_last_member_replaces_the_first)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    start(c, 1, 3);
    start(c, 2, 3);
    found_without_others(c);
    assert_takes_all(c);
    sim_crash(c, 1, SIM_CRASH_DROP);
    start(c, 3, 3);
    wait_for_another(c, 1);
    assert_takes_all(c);
    start(c, 1, 3);
    assert_takes_all(c);
    assert_true(know_each_other(c));
}

/* Start all nodes. Returns the first leader, as soon as another member has its
 * first entry. */
static uint64_t elect_first(struct sim_cluster *c)
{
    sim_start_all(c);
    for (int i = 0; i < 1000; i++) {
        for (uint64_t id = 1; id <= 3; id++) {
            if (i % 20 == 0) {
                raftnode_tick(c->nodes[id].node);
                raftnode_on_timer(c->nodes[id].node);
            }
            if (raftnode_is_leader(c->nodes[id].node) &&
                last_of(c, sim_other(id)) == 5) {
                return id;
            }
        }
        (void)sim_round(c);
    }
    fail_msg("no leader");
    return 0;
}

/* The leader crashes with a cluster id that no other member has. The others
 * choose a new one. */
TEST(test_leader_lost_with_its_identity)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);
    uint64_t lost = elect_first(c);

    for (uint64_t id = 1; id <= 3; id++) {
        c->cut[lost][id] = true;
    }
    for (int i = 0; last_of(c, lost) == 5; i++) {
        assert_true(i < 100);
        (void)sim_round(c);
    }
    sim_crash(c, lost, SIM_CRASH_KEEP);
    sim_isolate(c, lost, false);
    wait_for_another(c, lost);
    assert_takes_all(c);
    start(c, lost, 3);
    assert_false(cluster_identity_has_id(said_by(c, lost)));
    assert_takes_all(c);
    assert_true(know_each_other(c));
}

/* The leader crashes before it has stored that its cluster id is committed. The
 * others already use this id. */
TEST(test_leader_forgets_its_identity)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);
    uint64_t id = elect_first(c);

    for (int i = 0; last_of(c, id) == 5; i++) {
        assert_true(i < 100);
        (void)sim_round(c);
    }
    c->nodes[id].held_writes = true;
    for (int i = 0; !cluster_identity_has_id(said_by(c, sim_other(id))); i++) {
        assert_true(i < 100);
        (void)sim_round(c); /* the leader's disk is one round behind */
        raftnode_process(c->nodes[sim_other(id)].node);
    }
    sim_crash(c, id, SIM_CRASH_DROP);
    c->nodes[id].held_writes = false;
    wait_for_another(c, id);
    start(c, id, 3);
    assert_false(cluster_identity_has_id(said_by(c, id)));
    assert_takes_all(c);
    assert_true(know_each_other(c));
}

/* A member is away until the log has been compacted. */
TEST(test_identity_with_a_snapshot)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    c->o.snapshot_count = 5;
    start(c, 1, 3);
    start(c, 2, 3);
    found_without_others(c);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    sim_run(c, 20);
    restart(c, 1, 3);
    restart(c, 2, 3);
    sim_run(c, 1);
    assert_int_equal(c->nodes[1].node->members->awaited.n, 1);
    start(c, 3, 3);
    assert_takes_all(c);
    assert_true(know_each_other(c));
}

/* A member whose --cluster lists one member less, or one more, would count
 * other majorities than the others. It stops, and the others continue. */
TEST(test_lists_that_differ)
{
    for (unsigned n = 3; n <= 5; n += 2) {
        struct sim_cluster *c = CLUSTER(.n = 4, .level = 3, .is_stopped = true,
                                        .catchup_entries = 1000);

        start(c, 1, 3);
        start(c, 2, 3);
        start(c, 4, 3);
        found_without_others(c);
        assert_takes_all(c);
        c->o.n = n;
        start(c, 3, 3);
        sim_run(c, 50);
        assert_int_equal(c->nodes[3].node->condition, RAFTNODE_FAILED);
        assert_contains(c->nodes[3].node->why.text, "different lists");
        sim_stop(c, 3);
        assert_takes_all(c);
    }
}

/* --- members that have lost their data --- */

static void wipe(struct sim_cluster *c, uint64_t id)
{
    sim_stop(c, id);
    sim_vfs_free(c->nodes[id].disk);
    c->nodes[id].disk = sim_vfs_new();
}

/* The cluster refuses a member that starts again without its data. */
TEST(test_founded_again_is_kept_out)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    assert_takes_all(c);
    assert_true(know_each_other(c));
    wipe(c, 3);
    start(c, 3, 3);
    sim_run(c, 50);
    assert_int_equal(sim_put_now(c, 1, "/b", "1"), 0);
    assert_int_equal(c->nodes[3].node->soft.lead, RAFT_NONE);
    assert_int_equal(kvstore_len(machine_store(c->nodes[3].node)), 0);
    sim_stop(c, 1);
    sim_run(c, 100); /* its vote could elect a leader that lacks a write */
    assert_int_equal(raftnode_leader(c->nodes[2].node), RAFT_NONE);
}

/* --- members with another --level --- */

/* A member with a lower --level can join after a restart with --level 3. */
TEST(test_one_is_below)
{
    for (uint64_t level = 0; level < 3; level++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

        start(c, 3, level);
        start(c, 1, 3);
        start(c, 2, 3);
        sim_run(c, 50);
        assert_int_equal(raftnode_leader(c->nodes[3].node), RAFT_NONE);
        sim_stop(c, 3);
        found_without_others(c);
        assert_takes_all(c);
        start(c, 3, 3);
        assert_takes_all(c);
        assert_true(know_each_other(c));
    }
}

/* A member with a higher --level cannot join before all members have the same
 * one. */
TEST(test_one_is_above)
{
    for (int is_raised = 0; is_raised < 2; is_raised++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

        start(c, 1, 3);
        start(c, 2, 2);
        start(c, 3, 2);
        assert_true(sim_force_founding(c, 2));
        sim_run(c, 50);
        assert_int_equal(raftnode_leader(c->nodes[1].node), RAFT_NONE);
        assert_int_equal(sim_put_now(c, 2, "/a", "1"), 0);
        assert_int_equal(said_by(c, 2)->level, 1);
        if (is_raised) {
            restart(c, 2, 3);
            restart(c, 3, 3);
        } else {
            restart(c, 1, 2);
        }
        sim_run(c, 100);
        sim_expect(c, 1, "/a", "1");
        for (uint64_t id = 1; id <= 3; id++) {
            assert_int_equal(said_by(c, id)->level, is_raised ? 3 : 2);
        }
        if (is_raised) {
            assert_takes_all(c);
        }
    }
}

/* Below level 3, a request that needs this level fails with ERR_LEVEL when
 * there is a leader. */
TEST(test_request_below_level_3)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    char why[LEVEL_TEXT_MAX];

    for (int kind = 1; kind < KINDS; kind++) {
        struct call q;

        init_call(c->nodes[1].node, &q, kind);
        raftnode_submit(c->nodes[1].node, &q.req.base);
        sim_run(c, 45);
        assert_true(q.done);
        assert_int_equal(q.rc, ERR_LEVEL);
    }
    members_explain_level(c->nodes[1].node, why);
    assert_contains(why, "member 1 does not accept level 3");
}

/* A command that needs level 3 fails if a new leader has replaced the entry
 * that begins this level. */
TEST(test_command_outlives_the_level)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    struct raftnode *leader = c->nodes[sim_elect(c)].node;
    struct call q;

    for (int kind = 1; kind < KINDS; kind++) {
        leader->membership.logged.level = 3;
        init_call(leader, &q, kind);
        raftnode_submit(leader, &q.req.base);
        leader->membership.logged.level = 2;
        sim_run(c, 45);
        assert_true(q.done);
        assert_int_equal(q.rc, ERR_LEVEL);
    }
    assert_int_equal(raftnode_get_condition(leader, &(const char *){NULL}),
                     RAFTNODE_RUNNING);
}

/* The cluster was founded by an earlier release. A member that is away may be
 * unable to read level 3, so the others wait for it. */
TEST(test_upgrade_waits_for_all)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);

    (void)sim_elect(c);
    sim_run(c, 100);
    assert_int_equal(said_by(c, 1)->level, 2);
    sim_isolate(c, 3, true);
    for (uint64_t id = 1; id <= 3; id++) {
        restart(c, id, 3);
    }
    sim_run(c, 350);
    assert_int_equal(said_by(c, 1)->level, 2);
    sim_isolate(c, 3, false);
    sim_run(c, 350);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(said_by(c, id)->level, 3);
    }
}

/* A new leader waits before it logs that a member prevents the next level,
 * because the member may be about to connect. */
TEST(test_new_leader_waits_before_it_logs)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    struct raftnode *rn = c->nodes[1].node;
    struct announced_levels a = {.member = 3, .why = "is not connected"};
    struct members *own = rn->members;

    levels_log_waiting(rn, &a, 3);
    rn->now += 100 * SIM_ELECTION_TICKS;
    own->followed_at = rn->now;
    levels_log_waiting(rn, &a, 3);
    assert_false(own->level_wait.is_logged);
    rn->now += 10 * SIM_ELECTION_TICKS;
    levels_log_waiting(rn, &a, 3);
    assert_true(own->level_wait.is_logged);
}

/* The followers can store the entry of level 3 before their leader does. */
TEST(test_command_overtakes_the_disk_of_the_leader)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2, .late_writes = true);
    uint64_t leader = sim_elect(c);
    uint64_t follower = sim_other(leader);
    struct call grant;

    sim_run(c, 30);
    c->hung[leader] = true;
    for (uint64_t id = 1; id <= 3; id++) {
        c->nodes[id].level = c->nodes[id].node->cfg.level = 3;
    }
    sim_run(c, 2);
    assert_int_equal(said_by(c, follower)->level, 3);
    assert_int_equal(said_by(c, leader)->level, 2);
    init_call(c->nodes[follower].node, &grant, 1);
    raftnode_submit(c->nodes[follower].node, &grant.req.base);
    sim_settle(c);
    c->hung[leader] = false;
    sim_run(c, 100);
    assert_true(grant.done);
    assert_int_equal(grant.rc, 0);
}
