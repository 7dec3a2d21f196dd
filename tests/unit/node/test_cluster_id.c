/* Check that a cluster gets one identity, that every member has it before level
 * 2 begins, and that a restarted node reports the identity in its log. Whole
 * nodes run in one process (tests/lib/sim_cluster.h). Some are of an older
 * release, or have data of another cluster. */

#include "src/base/buf.h"
#include "src/kv/kvstore.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static const struct cluster_identity *said_by(const struct sim_cluster *c,
                                              uint64_t id)
{
    return members_identity(c->nodes[id].node);
}

static void start(struct sim_cluster *c, uint64_t id, bool join, uint64_t level)
{
    c->o.level = level;
    sim_start_now(c, id, join);
}

static void restart(struct sim_cluster *c, uint64_t id, uint64_t level)
{
    sim_stop(c, id);
    start(c, id, false, level);
}

/* Check that the nodes 1 to `n` are at level 2 and have the identity of node
 * 1. */
static void assert_level_2(const struct sim_cluster *c, uint64_t n)
{
    for (uint64_t id = 1; id <= n; id++) {
        assert_int_equal(said_by(c, id)->level, 2);
        assert_true(cluster_identity_has_id(said_by(c, id)));
        assert_true(cluster_identity_same_id(said_by(c, id), said_by(c, 1)));
        assert_int_equal(c->nodes[id].node->membership.identity.level, 2);
    }
}

TEST(test_founders_agree)
{
    for (unsigned n = 1; n <= 5; n++) {
        struct sim_cluster *c = CLUSTER(.n = n, .level = 2, .is_stopped = true);

        sim_start_all(c);
        assert_int_equal(said_by(c, 1)->level, n == 1 ? 2 : 1);
        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 5);
        assert_level_2(c, n);
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
        /* A node reports the same identity right after a restart. */
        for (uint64_t id = 1; id <= n; id++) {
            struct cluster_identity before = *said_by(c, id);

            restart(c, id, 2);
            assert_memory_equal(&before, said_by(c, id), sizeof(before));
        }
    }
}

/* The cluster id is chosen before a second member can be added. */
TEST(test_sole_member_before_its_first_request)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 2, .is_stopped = true);

    sim_start_all(c);
    struct cluster_identity own = *said_by(c, 1);
    struct sim_op *add =
        sim_member(c, 1, REQUEST_ADD_MEMBER, 2, c->nodes[2].url);
    for (int i = 0; i < 50 && !add->done; i++) {
        sim_run(c, 1);
    }
    assert_int_equal(add->rc, 0);
    assert_int_equal(c->nodes[1].node->membership.identity.level, 2);
    assert_memory_equal(&own, said_by(c, 1), sizeof(own));
    start(c, 2, true, 2);
    assert_int_equal(said_by(c, 2)->level, 0);
    sim_run(c, 30);
    assert_level_2(c, 2);
}

/* The cluster stays at level 1 while one member is of an older release, has
 * --level 1, or is down. */
TEST(test_one_member_holds_it_back)
{
    for (int kind = 0; kind < 3; kind++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 2, .is_stopped = true);

        start(c, 1, false, 2);
        start(c, 2, false, 2);
        if (kind < 2) {
            start(c, 3, false, (uint64_t)kind);
        }
        assert_true(sim_force_founding(c, 1));
        sim_run(c, 50);
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
        for (uint64_t id = 1; id <= 2; id++) {
            assert_int_equal(said_by(c, id)->level, 1);
            assert_false(cluster_identity_has_id(said_by(c, id)));
        }
        if (kind < 2) {
            sim_stop(c, 3);
        }
        start(c, 3, false, 2);
        sim_run(c, 50);
        assert_level_2(c, 3);
    }
}

/* Level 2 begins only when every member has stored the cluster id. */
TEST(test_level_2_waits_for_the_last_log)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2, .is_stopped = true);

    sim_start_all(c);
    uint64_t leader = sim_elect(c);
    uint64_t behind = leader == 3 ? 2 : 3;
    for (int i = 0;
         i < 50 && c->nodes[leader].node->membership.identity.level < 2 &&
         !cluster_identity_has_id(said_by(c, leader));
         i++) {
        raftnode_tick(c->nodes[leader].node);
        raftnode_process(c->nodes[leader].node);
        if (cluster_identity_has_id(said_by(c, leader))) {
            c->cut[leader][behind] = true;
        }
        sim_settle(c);
    }
    assert_int_equal(said_by(c, leader)->level, 1);
    assert_true(cluster_identity_has_id(said_by(c, leader)));
    c->cut[leader][behind] = false;
    sim_run(c, 50);
    assert_level_2(c, 3);
}

/* An older release writes a snapshot without the identity. After the next
 * upgrade, the node gets the identity from the leader. Until then, the others
 * do not refuse it. */
TEST(test_identity_lost_in_a_snapshot)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2, .is_stopped = true);

    c->o.snapshot_count = 5;
    sim_start_all(c);
    uint64_t leader = sim_elect(c);
    sim_run(c, 5);
    assert_level_2(c, 3);
    uint64_t other = leader == 1 ? 2 : 1;
    /* An older release does not store the cluster id. */
    c->nodes[other].node->membership.identity = (struct cluster_identity){0};
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    }
    restart(c, other, 2);
    assert_int_equal(said_by(c, other)->level, 0);
    assert_int_equal(sim_put_now(c, other, "/a", "2"), 0);
    sim_run(c, 250);
    assert_level_2(c, 3);
}

/* A new leader replaces the log entry that begins level 3. The node must return
 * to level 2, not to level 1, at which members without data may vote
 * (join_guard.c). */
TEST(test_replaced_level_3)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    struct raftnode *rn = c->nodes[1].node;
    struct raft_entry *level = levels_founding_entry();
    struct raft_entry *other =
        raft_entry_new(RAFT_ENTRY_NORMAL, (struct bytes){0});

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 5);
    assert_level_2(c, 3);
    rn->membership.identity.level = 1;
    level->index = other->index = memory_storage_last_index(&rn->log) + 1;
    identity_logged(rn, &level, 1);
    assert_int_equal(said_by(c, 1)->level, 3);
    identity_logged(rn, &other, 1);
    assert_int_equal(said_by(c, 1)->level, 2);

    /* A snapshot that replaces the entry leaves the node at level 2, too. */
    identity_logged(rn, &level, 1);
    identity_restore(
        rn, &(struct raft_snapshot){.index = level->index,
                                    .identity = rn->membership.identity});
    assert_int_equal(said_by(c, 1)->level, 2);
    raft_entry_unref(level);
    raft_entry_unref(other);
}

static struct raft_entry *entry_with(const struct raftnode *rn,
                                     const struct cluster_identity *id)
{
    struct raft_entry *e;
    struct buf b;

    propose_begin_noop(rn, &b);
    assert_int_equal(conf_change_add_identity(id, &b), 0);
    e = raft_entry_new(RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b));
    buf_release(&b);
    return e;
}

/* The node must not announce a cluster id or a level whose log entry was
 * replaced. */
TEST(test_replaced_identity)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    struct raftnode *rn = c->nodes[1].node;
    struct cluster_identity id = {.level = 1, .id = {1}};
    struct raft_entry *set = entry_with(rn, &id);
    struct raft_entry *raised;
    struct raft_entry *other =
        raft_entry_new(RAFT_ENTRY_NORMAL, (struct bytes){0});

    id.level = 2;
    raised = entry_with(rn, &id);
    set->index = other->index = memory_storage_last_index(&rn->log) + 1;
    identity_logged(rn, &set, 1);
    assert_true(cluster_identity_has_id(said_by(c, 1)));
    identity_logged(rn, &other, 1);
    assert_int_equal(said_by(c, 1)->level, 1);
    assert_false(cluster_identity_has_id(said_by(c, 1)));

    identity_logged(rn, &set, 1);
    raised->index = other->index = set->index + 1;
    identity_logged(rn, &raised, 1);
    assert_int_equal(said_by(c, 1)->level, 2);
    identity_logged(rn, &other, 1);
    assert_int_equal(said_by(c, 1)->level, 1);
    assert_true(cluster_identity_has_id(said_by(c, 1)));
    raft_entry_unref(set);
    raft_entry_unref(raised);
    raft_entry_unref(other);
}

/* A new leader does not propose the cluster id again at once, because a member
 * that has just started lacks it for a moment. */
TEST(test_new_leader_does_not_repeat_the_identity_at_once)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    uint64_t leader = sim_elect(c);
    uint64_t next = sim_other(leader);
    uint64_t last;

    sim_run(c, 20 * SIM_ELECTION_TICKS);
    assert_level_2(c, 3);
    c->nodes[leader].node->membership.logged = (struct cluster_identity){0};
    last = memory_storage_last_index(&c->nodes[leader].node->log);
    assert_true(raftnode_hand_over_to(c->nodes[leader].node, next));
    sim_run(c, 5 * SIM_ELECTION_TICKS);
    assert_int_equal(raftnode_leader(c->nodes[leader].node), next);
    assert_int_equal(memory_storage_last_index(&c->nodes[next].node->log),
                     last + 1); /* the first entry of the new leader */
    sim_run(c, 10 * SIM_ELECTION_TICKS);
    assert_level_2(c, 3);
}

/* The others found the cluster at level 3, so the node must drop the
 * uncommitted cluster id in its own log. */
TEST(test_identity_replaced_by_level_3)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 2);
    struct raftnode *rn = c->nodes[1].node;
    struct cluster_identity id = {.level = 1, .id = {1}};
    struct raft_entry *level = levels_founding_entry();
    struct raft_entry *e;
    struct buf b;

    propose_begin_noop(rn, &b);
    assert_int_equal(conf_change_add_identity(&id, &b), 0);
    e = raft_entry_new(RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b));
    buf_release(&b);
    level->index = memory_storage_last_index(&rn->log) + 1;
    e->index = level->index + 1;
    identity_logged(rn, &e, 1);
    assert_true(cluster_identity_has_id(said_by(c, 1)));
    identity_logged(rn, &level, 1);
    assert_int_equal(said_by(c, 1)->level, 3);
    assert_false(cluster_identity_has_id(said_by(c, 1)));
    raft_entry_unref(level);
    raft_entry_unref(e);
}

/* A node with a new directory joins a cluster of an older release and leads it.
 * It cannot know which release founded the cluster, so operators decide about
 * level 3. */
TEST(test_origin_of_a_node_that_joined)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 1);

    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    c->o.level = 2;
    sim_start_now(c, 2, true);
    sim_run(c, 50);
    assert_true(raftnode_hand_over(c->nodes[1].node, HANDOVER_SHUTDOWN));
    sim_run(c, 5);
    restart(c, 1, 2);
    sim_run(c, 50);
    assert_int_equal(raftnode_leader(c->nodes[1].node), 2);
    assert_int_equal(said_by(c, 1)->level, 2);
    assert_int_equal(said_by(c, 1)->origin, 0);
}

/* --- directories of other clusters --- */

static void assert_refuses(struct sim_cluster *c, uint64_t id, const char *why)
{
    struct errmsg em = {{0}};

    assert_int_equal(sim_start(c, id, false, &em), ERR_INVALID);
    if (strstr(em.text, why) == NULL) {
        fail_msg("says \"%s\"", em.text);
    }
}

/* With the directory of an older release that has a snapshot, the node reports
 * an identity from its start. */
TEST(test_sole_member_with_a_snapshot)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 0, .is_stopped = true);

    c->o.snapshot_count = 5;
    sim_start_all(c);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    assert_true(c->nodes[1].node->newest.index > 0);
    c->o.n = 3; /* the others may have been removed */
    restart(c, 1, 2);
    assert_int_equal(said_by(c, 1)->level, 2);
    sim_run(c, 50);
    assert_level_2(c, 1);
}

TEST(test_directory_of_a_sole_member)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 2, .is_stopped = true);

    sim_start_all(c);
    sim_run(c, 30);
    assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    sim_stop(c, 1);
    c->o.n = 3;
    assert_refuses(
        c, 1, "with one member, but this node was started with a list of 3");
    c->o.n = 1;
    c->o.snapshot_count = 5; /* so that the log lacks the first entries */
    start(c, 1, false, 2);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
    }
    assert_true(c->nodes[1].node->newest.index > 0);
    sim_stop(c, 1);
    c->o.n = 3;
    assert_refuses(
        c, 1, "with one member, but this node was started with a list of 3");
    c->o.n = 1;
    start(c, 1, false, 2);
    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 2), 0);
    sim_stop(c, 1);
    c->o.n = 3; /* members may have been added */
    start(c, 1, false, 2);
}

/* Node 4 was added, but started without --join. The cluster, which is at level
 * 2, refuses it. */
TEST(test_founded_beside_a_running_cluster)
{
    struct sim_cluster *c = CLUSTER(.n = 4, .level = 2, .is_stopped = true);
    struct raftnode *node;
    const char *why;

    start(c, 4, false, 2);
    sim_run(c, 5);
    node = c->nodes[4].node;
    raftnode_report_older_cluster(node, 9); /* not a member */
    raftnode_report_older_cluster(node, 1);
    raftnode_report_older_cluster(node, 1);
    assert_int_equal(raftnode_get_condition(node, &why), RAFTNODE_RUNNING);
    raftnode_report_older_cluster(node, 2); /* the other two are no majority */
    assert_int_equal(raftnode_get_condition(node, &why), RAFTNODE_FAILED);
    assert_contains(why, "this node created a new one");
}

/* Until a founder has confirmed the id, the others would take it back without
 * its data. So that must not wait for a tick. */
TEST(test_founders_confirm_the_id_at_once)
{
    struct sim_cluster *cluster = CLUSTER(.n = 3, .level = 3);
    const struct raftnode *leader = cluster->nodes[sim_elect(cluster)].node;

    assert_true(cluster_identity_has_id(members_identity(leader)));
    for (uint64_t id = 1; id <= 3; id++) {
        assert_false(members_awaits(leader, id));
    }
}
