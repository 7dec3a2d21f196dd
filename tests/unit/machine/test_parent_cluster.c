/* Check that all members get the parent that one of them offers, and keep it.
 * Clusters run in one process. */

#include "src/machine/parent_cluster.h"

#include "src/machine/state.h"
#include "src/node/members/members.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define SETTLE_TICKS (5 * SIM_ELECTION_TICKS)

static const struct cluster_parent parent = {{.id = {1, [15] = 2}}, {7, 9}};

static struct sim_cluster *start(void)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 10, .catchup_entries = 1);

    machine_offer_parent(c->nodes[sim_other(sim_elect(c))].node, &parent);
    sim_run(c, SETTLE_TICKS);
    return c;
}

static void expect_parent(const struct sim_cluster *c, uint64_t id)
{
    const struct cluster_parent *p = machine_parent(c->nodes[id].node);

    assert_non_null(p);
    assert_true(cluster_identity_same_id(&p->cluster, &parent.cluster));
    assert_true(point_equal(p->point, parent.point));
}

static void compact_logs(struct sim_cluster *c)
{
    for (int i = 0; i < 40; i++) {
        assert_int_equal(sim_put_now(c, sim_elect(c), "/a", "1"), 0);
        sim_run(c, 1);
    }
}

TEST(test_follower_passes_the_parent_on_and_then_rests)
{
    struct sim_cluster *c = start();
    uint64_t index = raftnode_last_index(c->nodes[1].node);

    for (uint64_t id = 1; id <= 3; id++) {
        expect_parent(c, id);
    }
    sim_run(c, SETTLE_TICKS);
    assert_int_equal(raftnode_last_index(c->nodes[1].node), index);
}

TEST(test_snapshots_keep_the_parent)
{
    struct sim_cluster *c = start();

    compact_logs(c);
    for (uint64_t id = 1; id <= 3; id++) {
        sim_stop(c, id);
    }
    sim_start_now(c, 1, false);
    expect_parent(c, 1);
}

/* The member drops the parent as release 0.6 does, and is then restarted. */
TEST(test_upgraded_member_gets_the_parent)
{
    struct sim_cluster *c = start();
    uint64_t old = sim_other(sim_elect(c));

    machine_of(c->nodes[old].node)->parent.value = (struct cluster_parent){0};
    compact_logs(c);
    sim_stop(c, old);
    sim_start_now(c, old, false);
    assert_null(machine_parent(c->nodes[old].node));
    sim_run(c, SETTLE_TICKS);
    expect_parent(c, old);
}

TEST(test_cluster_is_not_its_own_parent)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    struct raftnode *rn = c->nodes[sim_elect(c)].node;

    sim_run(c, SETTLE_TICKS);
    assert_true(cluster_identity_has_id(members_identity(rn)));
    machine_offer_parent(
        rn, &(struct cluster_parent){.cluster = *members_identity(rn)});
    assert_null(machine_parent(rn));
}
