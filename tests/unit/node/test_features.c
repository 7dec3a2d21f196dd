/* Check for each feature that the cluster uses it exactly if all members have
 * it, whichever members are down. Whole nodes run in one process
 * (tests/lib/sim_cluster.h), and imitate the hellos of earlier releases. */

#include "proto/features.h"

#include "proto/attributes.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static const enum feature features[] = {
#define X(name, text, release, if_unknown) FEATURE_##name,
    FEATURES(X)
#undef X
};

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

/* Check the answer of members 1 and 2. `reason` is the end of the explanation
 * that we expect, or NULL if they may use the feature. */
static void expect(struct sim_cluster *c, enum feature f, const char *reason)
{
    for (uint64_t id = 1; id <= 2; id++) {
        char why[LEVEL_TEXT_MAX] = "";

        assert_int_equal(members_can(c->nodes[id].node, f, why),
                         reason == NULL);
        assert_int_equal(members_can(c->nodes[id].node, f, NULL),
                         reason == NULL);
        if (reason != NULL) {
            assert_contains(why, feature_row(f)->text);
            assert_contains(why, reason);
        }
    }
}

static void expect_all_usable(struct sim_cluster *c)
{
    for_each_row (i, features) {
        expect(c, features[i], NULL);
    }
}

static void expect_unknown(struct sim_cluster *c, const char *reason)
{
    for_each_row (i, features) {
        bool is_used =
            features[i] == FEATURE_SPELLINGS || features[i] == FEATURE_ONCE;

        expect(c, features[i], is_used ? NULL : reason);
    }
}

#define OLDER     "member 3 runs an older release"
#define WAS_OLDER "member 3 is not connected, and last ran an older release"
#define UNKNOWN   " is not connected, and its release is unknown"

TEST(test_refused_beside_an_older_member_up_or_down)
{
    for_each_row (i, features) {
        struct sim_cluster *c = begin(feature_row(features[i])->release - 1);

        expect(c, features[i], OLDER);
        stop(c, 3);
        expect(c, features[i], WAS_OLDER);
        take_snapshot(c);
        restart_as(c, 1, HELLO_RELEASE);
        expect(c, features[i], WAS_OLDER);
        start_as(c, 3, HELLO_RELEASE);
        expect(c, features[i], NULL);
    }
}

TEST(test_allowed_while_a_member_with_the_feature_is_down)
{
    for_each_row (i, features) {
        struct sim_cluster *c = begin(feature_row(features[i])->release);

        expect(c, features[i], NULL);
        stop(c, 3);
        expect(c, features[i], NULL);
    }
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
        expect_all_usable(c);
        take_snapshot(c);
    }
}

/* Member 2 misses the upgrade of member 3, and learns of it from the snapshot
 * of the leader. */
TEST(test_record_arrives_in_a_snapshot)
{
    struct sim_cluster *c = begin(2);

    stop(c, 2);
    restart_as(c, 3, HELLO_RELEASE);
    take_snapshot(c);
    sim_stop(c, 3);
    start_as(c, 2, HELLO_RELEASE);
    expect_all_usable(c);
}

TEST(test_downgrade_replaces_the_record)
{
    for_each_row (i, features) {
        struct sim_cluster *c = begin(HELLO_RELEASE);

        restart_as(c, 3, feature_row(features[i])->release - 1);
        expect(c, features[i], OLDER);
        stop(c, 3);
        expect(c, features[i], WAS_OLDER);
    }
}

TEST(test_founder_that_has_never_started)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .is_stopped = true);

    sim_start_now(c, 1, false);
    start_as(c, 2, HELLO_RELEASE);
    expect_unknown(c, "member 3" UNKNOWN);
    start_as(c, 3, HELLO_RELEASE);
    stop(c, 3);
    expect_all_usable(c);
}

TEST(test_added_member_that_has_never_connected)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 4), 0);
    sim_run(c, 20);
    expect_unknown(c, "member 4" UNKNOWN);
    assert_int_equal(sim_member_now(c, 1, REQUEST_REMOVE_MEMBER, 4), 0);
    sim_run(c, 20);
    expect_all_usable(c);

    assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, 5), 0);
    sim_start_now(c, 5, true);
    sim_run(c, 50);
    stop(c, 5);
    expect_all_usable(c);
}

/* Log the name of member 3 as a leader of release 0.7 does. */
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

TEST(test_older_leader_clears_the_record)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    stop(c, 3);
    log_name_without_abilities(c);
    expect_unknown(c, "member 3" UNKNOWN);

    /* While the member is connected, our leader writes the record again. */
    start_as(c, 3, HELLO_RELEASE);
    log_name_without_abilities(c);
    stop(c, 3);
    expect_all_usable(c);
}

/* A follower is upgraded, and starts from its snapshot of release 0.7. It gets
 * the records from the leader, even the one of a member that is down. */
TEST(test_lost_records_come_again)
{
    struct sim_cluster *c = begin(HELLO_RELEASE);

    stop(c, 3);
    struct raftnode *follower = c->nodes[3 - settle(c)].node;

    roster_set_abilities(&follower->roster, 3, (struct abilities){0});
    assert_false(members_can(follower, FEATURE_USERS, NULL));
    sim_run(c, 150);
    expect_all_usable(c);
}
