/* Check that a node knows whether all members run its release, whichever of
 * them are down. Whole nodes run in one process (tests/lib/sim_cluster.h), and
 * some imitate the hello of the last release. */

#include "proto/capabilities.h"

#include "proto/attributes.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define LAST_RELEASE (HELLO_RELEASE - 1)

/* Elect a leader, and give it the time to record the members. */
static uint64_t settle(struct sim_cluster *c)
{
    uint64_t leader = sim_elect(c);

    assert_int_not_equal(leader, 0);
    sim_run(c, 20);
    return leader;
}

/* Begin a cluster whose member 3 runs `release`. */
static struct sim_cluster *begin(uint64_t release)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .snapshot_count = 20,
                                    .catchup_entries = 1, .is_stopped = true);

    c->nodes[3].release = release;
    sim_start_all(c);
    (void)settle(c);
    return c;
}

static void stop(struct sim_cluster *c, uint64_t id)
{
    sim_stop(c, id);
    (void)settle(c);
}

static void start_as(struct sim_cluster *c, uint64_t id, uint64_t release)
{
    c->nodes[id].release = release;
    sim_start_now(c, id, false);
    (void)settle(c);
}

static void restart_as(struct sim_cluster *c, uint64_t id, uint64_t release)
{
    sim_stop(c, id);
    start_as(c, id, release);
}

/* Write until member 1 has a snapshot of all that was logged before. */
static void take_snapshot(struct sim_cluster *c)
{
    uint64_t applied = c->nodes[1].node->applied;

    while (c->nodes[1].node->newest.index <= applied + 20) {
        assert_int_equal(sim_put_now(c, 1, "/a", "1"), 0);
        sim_run(c, 1);
    }
}

/* Ask members 1 and 2 whether all run this release. `reason` is the end of the
 * explanation that we expect, or NULL if the answer must be yes. */
static void expect(struct sim_cluster *c, const char *reason)
{
    for (uint64_t id = 1; id <= 2; id++) {
        const struct raftnode *rn = c->nodes[id].node;
        struct errmsg why = {{0}};

        assert_int_equal(members_run_release(rn, HELLO_RELEASE, &why),
                         reason == NULL);
        assert_int_equal(members_run_release(rn, HELLO_RELEASE, NULL),
                         reason == NULL);
        if (reason != NULL) {
            assert_contains(why.text, reason);
        }
    }
}

#define OLDER     "member 3 runs an older release"
#define WAS_OLDER "member 3 is not connected, and last ran an older release"
#define UNKNOWN   " is not connected, and its release is unknown"

TEST(test_older_member_counts_up_or_down)
{
    struct sim_cluster *c = begin(LAST_RELEASE);

    assert_true(members_run_release(c->nodes[1].node, LAST_RELEASE, NULL));
    expect(c, OLDER);
    stop(c, 3);
    expect(c, WAS_OLDER);
    take_snapshot(c);
    restart_as(c, 1, HELLO_RELEASE);
    expect(c, WAS_OLDER);
    start_as(c, 3, HELLO_RELEASE);
    expect(c, NULL);
}

TEST(test_upgraded_member_may_be_down)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    expect(c, NULL);
    stop(c, 3);
    expect(c, NULL);
}

TEST(test_record_outlives_restarts_snapshots_and_leaders)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    stop(c, 3);
    for (int has_snapshot = 0; has_snapshot <= 1; has_snapshot++) {
        uint64_t term = raftnode_term(c->nodes[1].node);

        assert_int_equal(c->nodes[1].node->newest.index > 20, has_snapshot);
        restart_as(c, 1, HELLO_RELEASE);
        restart_as(c, 2, HELLO_RELEASE);
        assert_true(raftnode_term(c->nodes[1].node) > term);
        expect(c, NULL);
        take_snapshot(c);
    }
}

/* Member 2 misses the upgrade of member 3, and learns of it from the snapshot
 * of the leader. */
TEST(test_record_arrives_in_a_snapshot)
{
    struct sim_cluster *c = begin(LAST_RELEASE);

    stop(c, 2);
    restart_as(c, 3, HELLO_RELEASE);
    take_snapshot(c);
    sim_stop(c, 3);
    start_as(c, 2, HELLO_RELEASE);
    expect(c, NULL);
}

TEST(test_record_follows_the_latest_hello)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    restart_as(c, 3, LAST_RELEASE);
    expect(c, OLDER);
    stop(c, 3);
    expect(c, WAS_OLDER);
}

TEST(test_founder_that_has_never_started)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    sim_start_now(c, 1, false);
    sim_start_now(c, 2, false);
    assert_true(sim_force_founding(c, 1));
    expect(c, "member 3" UNKNOWN);
    start_as(c, 3, HELLO_RELEASE);
    stop(c, 3);
    expect(c, NULL);
}

TEST(test_added_member_that_has_never_connected)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    sim_run(c, 20);
    expect(c, "member 4" UNKNOWN);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 4), 0);
    sim_run(c, 20);
    expect(c, NULL);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 5), 0);
    sim_start_now(c, 5, true);
    sim_run(c, 50);
    stop(c, 5);
    expect(c, NULL);
}

/* Log the name of member 3 as it stands in the logs of release 0.7. */
static void log_name_without_abilities(struct sim_cluster *c)
{
    struct raftnode *leader = c->nodes[settle(c)].node;
    struct buf name = {0};
    struct buf entry;

    attributes_put(
        &name, &(struct member_attributes){.id = 3, .name = text_bytes("n3")});
    propose_begin_noop(leader, &entry);
    assert_int_equal(conf_change_add_attributes(buf_bytes(&name), &entry), 0);
    assert_true(propose_end(leader, &entry));
    buf_release(&name);
    sim_run(c, 20);
}

TEST(test_entry_without_abilities_clears_the_record)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    stop(c, 3);
    log_name_without_abilities(c);
    expect(c, "member 3" UNKNOWN);

    /* While the member is connected, our leader writes the record again. */
    start_as(c, 3, HELLO_RELEASE);
    log_name_without_abilities(c);
    stop(c, 3);
    expect(c, NULL);
}

/* A follower starts from a snapshot of release 0.7, which has no records. It
 * gets the records from the leader, even the one of a member that is down. */
TEST(test_lost_records_come_again)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    stop(c, 3);
    struct raftnode *follower = c->nodes[3 - settle(c)].node;

    roster_set_abilities(&follower->roster, 3, (struct abilities){0});
    assert_false(members_run_release(follower, HELLO_RELEASE, NULL));
    sim_run(c, 150);
    expect(c, NULL);
}
