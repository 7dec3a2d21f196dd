/* Check that a leader asks only a quorum to confirm its reads, and the other
 * followers when that one does not answer. Time passes only in sim_run, so a
 * test ends the timer itself. */

#include "src/node/policy/read_quorum.h"

#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

static struct sim_cluster *cluster;
static struct raftnode *leader;

static struct sim_op *begin_read(void)
{
    struct sim_op *op = sim_get(cluster, leader->id, "/a");

    sim_settle(cluster);
    return op;
}

static void end_timer(void)
{
    raftnode_on_read_timer(leader);
    sim_settle(cluster);
}

static void begin(uint64_t n)
{
    cluster = CLUSTER(.n = n, .level = 3, .delays_messages = true);
    leader = cluster->nodes[sim_elect(cluster)].node;
    sim_run(cluster, 20);
    assert_int_equal(sim_put_now(cluster, leader->id, "/a", "1"), 0);
    sim_run(cluster, 1);
    assert_true(begin_read()->done); /* the first read after a tick asks all */
}

/* Read once, and return the followers that were asked as a set of bits. */
static unsigned asked_by_a_read(void)
{
    uint64_t before = leader->read_quorum.n_responses;
    unsigned asked = 0;

    assert_true(begin_read()->done);
    for (uint64_t id = 1; id <= cluster->o.n; id++) {
        if (roster_follower(&leader->roster, id)->read_quorum.arrival >
            before) {
            asked |= 1u << id;
        }
    }
    return asked;
}

static uint64_t first_of(unsigned set)
{
    return (uint64_t)__builtin_ctz(set);
}

TEST(test_only_a_quorum_is_asked)
{
    for (uint64_t n = 2; n <= 5; n++) {
        begin(n);
        unsigned asked = asked_by_a_read();

        assert_int_equal(__builtin_popcount(asked), n / 2);
        assert_int_equal(asked_by_a_read(), asked);
    }
}

TEST(test_first_read_after_a_tick_asks_all)
{
    begin(5);
    sim_run(cluster, 1);
    assert_int_equal(__builtin_popcount(asked_by_a_read()), 4);
    assert_int_equal(__builtin_popcount(asked_by_a_read()), 2);
}

TEST(test_timer_of_confirmed_reads_asks_nobody)
{
    begin(3);
    (void)asked_by_a_read();
    uint64_t n_responses = leader->read_quorum.n_responses;

    end_timer();
    assert_int_equal(leader->read_quorum.n_responses, n_responses);
}

TEST(test_silent_follower_delays_one_read)
{
    for (uint64_t n = 3; n <= 5; n++) {
        begin(n);
        uint64_t silent = first_of(asked_by_a_read());

        end_timer();
        sim_isolate(cluster, silent, true);
        struct sim_op *op = begin_read();

        assert_false(op->done);
        end_timer();
        assert_true(op->done);
        assert_int_equal(asked_by_a_read() & 1u << silent, 0);
    }
}

/* The timer was started for an earlier read, which has been confirmed. */
TEST(test_younger_read_gets_its_own_time)
{
    begin(3);
    sim_isolate(cluster, first_of(asked_by_a_read()), true);
    struct sim_op *op = begin_read();

    end_timer();
    assert_false(op->done);
    end_timer();
    assert_true(op->done);
}

TEST(test_leader_without_a_quorum_answers_no_read)
{
    begin(3);
    sim_isolate(cluster, leader->id, true);
    struct sim_op *op = begin_read();

    end_timer();
    end_timer();
    sim_run(cluster, 3);
    assert_false(op->done);
}

/* Raft's regular heartbeats also ask about the reads that are waiting. */
TEST(test_spare_follower_keeps_its_leader_during_reads)
{
    begin(3);
    uint64_t term = leader->term;

    for (unsigned tick = 0; tick < 100; tick++) {
        struct sim_op *op = sim_get(cluster, leader->id, "/a");

        (void)sim_round(cluster);
        sim_run(cluster, 1);
        assert_true(op->done);
        for (uint64_t id = 1; id <= 3; id++) {
            assert_true(id == leader->id || follower_silence(leader, id) <= 1);
        }
    }
    assert_int_equal(leader->term, term);
}
