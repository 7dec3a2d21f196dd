/* Check that a member whose memory has changed unexpectedly is found, named in
 * an alarm and then ignored, and that this happens to no other member. Whole
 * nodes run in one process (tests/lib/sim_cluster.h). A bit of a value is
 * flipped in one of them. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/alarms.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"

#define CHECK 50          /* ticks between two comparisons of the members */
#define LONG  (4 * CHECK) /* enough ticks for the first comparison */

static struct sim_cluster *begin(size_t n)
{
    struct sim_cluster *c =
        CLUSTER(.n = n, .level = 3, .check_ticks = CHECK, .snapshot_count = 20);

    assert_int_not_equal(sim_elect(c), 0);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, 1, i % 2 == 0 ? "/a" : "/b", "12"), 0);
    }
    return c;
}

static const struct alarms *alarms_at(const struct sim_cluster *c, uint64_t id)
{
    return kvstore_alarms(machine_store(c->nodes[id].node));
}

/* The checksum is the same on every machine, and in all releases: otherwise a
 * healthy member would seem to be corrupt. */
TEST(test_checksum)
{
    struct raftnode *rn = xcalloc(1, sizeof(*rn));
    struct kv_machine m = {.rn = rn,
                           .cfg = &rn->cfg,
                           .report = &rn->report,
                           .store = kv_new_store()};

    for (int i = 0; i < 3; i++) {
        (void)kvstore_set(m.store, text_bytes(i == 1 ? "/b" : "/a"),
                          text_bytes("value"));
    }
    corrupt_check_begin(&m, 7);
    corrupt_check_tick(&m);
    assert_int_equal(rn->report.checked, 7);
    assert_int_equal(rn->report.sum, 0x7cc20f45);
    corrupt_check_release(&m);
    kvstore_free(m.store);
    xfree(rn);
}

/* A tick reads about 10 MB, however large the values are. */
TEST(test_large_values_take_more_ticks)
{
    struct raftnode *rn = xcalloc(1, sizeof(*rn));
    struct kv_machine m = {.rn = rn,
                           .cfg = &rn->cfg,
                           .report = &rn->report,
                           .store = kv_new_store()};
    uint8_t *value = xcalloc(1, 6000000);
    unsigned ticks = 0;

    for (uint8_t key = 'a'; key < 'f'; key++) {
        (void)kvstore_set(m.store, (struct bytes){&key, 1},
                          (struct bytes){value, 6000000});
    }
    corrupt_check_begin(&m, 7);
    for (; !m.check.is_done; ticks++) {
        corrupt_check_tick(&m);
    }
    assert_int_equal(ticks, 3);
    kvstore_free(m.store);
    xfree(value);
    xfree(rn);
}

/* The log must not blame a client, and must say that nothing was compared. */
TEST(test_comparison_that_writes_overtake)
{
    struct sim_cluster *c = begin(1);
    struct kv_machine *m = machine_of(c->nodes[1].node);

    m->retention.bytes = 1;
    corrupt_check_begin(m, 7);
    for (int i = 0; i < 2; i++) { /* a turn begins by checking the limit */
        (void)sim_put(c, 1, "/a", "3");
        sim_settle(c);
    }
    assert_contains(c->nodes[1].last_error,
                    "the data after entry 7 is not compared");
    sim_run(c, 2);
    assert_int_equal(c->nodes[1].node->report.checked, 0);
}

TEST(test_equal_members)
{
    struct sim_cluster *c = begin(3);
    uint64_t applied;

    sim_run(c, LONG);
    applied = c->nodes[1].node->applied;
    sim_run(c, 10 * LONG);
    assert_in_range(c->nodes[1].node->applied, applied + 30, applied + 40);
    sim_run(c, CHECK / 2);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_true(machine_of(c->nodes[id].node)->check.index > applied);
        assert_int_equal(machine_of(c->nodes[id].node)->check.sum,
                         machine_of(c->nodes[1].node)->check.sum);
        assert_int_equal(alarms_at(c, id)->n, 0);
    }
}

TEST(test_changed_member)
{
    for (int i = 0; i < 2; i++) {
        struct sim_cluster *c = begin(3);
        uint64_t leader = sim_elect(c);
        uint64_t bad = i == 0 ? sim_other(leader) : leader;
        uint64_t good = sim_other(bad);

        sim_flip_bit(c, bad, "/a");
        sim_run(c, LONG);
        for (uint64_t id = 1; id <= 3; id++) {
            assert_int_equal(alarms_at(c, id)->n, 1);
            assert_int_equal(alarms_at(c, id)->items[0].member, bad);
            assert_int_equal(alarms_at(c, id)->items[0].kind, ALARM_CORRUPT);
        }
        assert_int_not_equal(raftnode_leader(c->nodes[good].node), bad);
        assert_int_equal(sim_put_now(c, bad, "/a", "2"), ERR_CORRUPT);
        assert_int_equal(sim_put_now(c, good, "/b", "2"), 0);
        /* The data on its disk is right. */
        sim_stop(c, bad);
        sim_start_now(c, bad, false);
        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 20);
        sim_expect_equal_maps(c);
    }
}

/* With only two members, it is unknown whose data is corrupt. */
TEST(test_two_members)
{
    struct sim_cluster *c = begin(2);
    uint64_t leader = sim_elect(c);

    sim_flip_bit(c, 1, "/a");
    sim_run(c, LONG);
    assert_int_equal(alarms_at(c, 1)->n, 0);
    assert_contains(c->nodes[leader].last_error, "no majority shows");
    assert_int_equal(sim_put_now(c, 1, "/b", "2"), 0);
}

/* While one of three members is away, it is unknown whose data is corrupt. */
TEST(test_member_that_is_away)
{
    struct sim_cluster *c = begin(3);
    uint64_t leader = sim_elect(c);
    uint64_t away = sim_other(leader);
    uint64_t bad = 6 - leader - away;

    sim_stop(c, away);
    sim_flip_bit(c, bad, "/a");
    sim_run(c, 700);
    assert_int_equal(alarms_at(c, leader)->n, 0);
    sim_start_now(c, away, false);
    sim_run(c, 700);
    assert_int_equal(alarms_at(c, leader)->n, 1);
    assert_int_equal(alarms_at(c, leader)->items[0].member, bad);
}

TEST(test_corrupt_members_do_not_hand_over_to_each_other)
{
    for (uint64_t n_bad = 2; n_bad <= 5; n_bad++) {
        struct sim_cluster *c = begin(5);
        uint64_t term;

        assert_true(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, 1));
        sim_run(c, 1);
        term = c->nodes[1].node->term;
        for (uint64_t id = n_bad; id > 0; id--) {
            sim_set_corrupt(c, id, true);
        }
        sim_run(c, LONG);
        assert_int_equal(c->nodes[1].node->term, term + (n_bad < 5));
        assert_int_equal(sim_elect(c), n_bad % 5 + 1);
    }
}

TEST(test_corrupt_member_gets_the_lead_by_no_request)
{
    struct sim_cluster *c = begin(5);
    uint64_t leader = sim_elect(c);
    uint64_t bad = sim_other(leader);

    sim_set_corrupt(c, bad, true);
    assert_int_equal(sim_member_now(c, bad, REQUEST_REMOVE_MEMBER, leader), 0);
    assert_false(raftnode_is_leader(c->nodes[bad].node));
    sim_stop(c, leader);
    sim_run(c, LONG);
    assert_false(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, bad));
}

/* An alarm for an unknown id is the operator's business. */
TEST(test_alarm_ends_with_its_member)
{
    struct sim_cluster *c = begin(3);
    uint64_t leader = sim_elect(c);
    uint64_t bad = sim_other(leader);

    sim_set_corrupt(c, bad, true);
    sim_set_corrupt(c, 9, true);
    sim_run(c, LONG);
    assert_int_equal(alarms_at(c, leader)->n, 2);
    assert_int_equal(sim_member_now(c, leader, REQUEST_REMOVE_MEMBER, bad), 0);
    sim_run(c, LONG);
    assert_int_equal(alarms_at(c, leader)->n, 1);
    assert_int_equal(alarms_at(c, leader)->items[0].member, 9);
}

/* The log shows that the absent member supports alarms. */
TEST(test_majority_without_the_member_that_is_away)
{
    struct sim_cluster *c = begin(5);
    uint64_t leader = sim_elect(c);

    sim_stop(c, sim_other(leader));
    sim_flip_bit(c, leader, "/a");
    sim_run(c, 1000);
    assert_int_equal(alarms_at(c, leader)->n, 1);
    assert_int_equal(alarms_at(c, leader)->items[0].member, leader);
}

/* Only the corrupt member can lead, and its only follower needs a snapshot. */
TEST(test_corrupt_leader_sends_its_data_after_a_restart)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .spare_log_bytes = 1);
    uint64_t lost = sim_elect(c);
    uint64_t behind = sim_other(lost);
    uint64_t bad = 6 - lost - behind;

    sim_run(c, LONG);
    sim_stop(c, behind);
    for (int i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, lost, "/a", "12"), 0);
    }
    sim_run(c, LONG);
    sim_flip_bit(c, bad, "/a");
    sim_set_corrupt(c, bad, true);
    sim_run(c, LONG);
    sim_stop(c, lost);
    sim_start_now(c, behind, false);
    sim_run(c, LONG);
    assert_int_equal(kvstore_len(machine_store(c->nodes[behind].node)), 0);
    assert_contains(c->nodes[bad].last_error, "restart this node");
    sim_stop(c, bad);
    sim_start_now(c, bad, false);
    sim_run(c, LONG);
    sim_expect(c, behind, "/a", "12");
}
