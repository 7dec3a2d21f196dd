/* Check that no log has a request that was answered "not done". Clients write
 * to a cluster in one process, while random faults happen. */

#include "src/base/rng.h"
#include "tests/lib/sim_feed.h"
#include "tests/lib/test.h"

#define CHAOS_PUTS 120

static bool is_not_done(int rc)
{
    return rc == ERR_NO_LEADER || rc == ERR_PROPOSAL_DROPPED ||
           rc == ERR_OVERLOADED || rc == ERR_STOPPED || rc == ERR_SELF_REMOVED;
}

/* Cause a random fault, repair or transfer of leadership, or do nothing. */
static void disturb(struct sim_cluster *c, struct rng *rng)
{
    uint64_t id = 1 + rng_next(rng) % 3;

    switch (rng_next(rng) % 8) {
    case 0:
        sim_isolate(c, id, true);
        break;
    case 1:
        for (uint64_t i = 1; i <= 3; i++) {
            sim_isolate(c, i, false);
        }
        break;
    case 2:
        if (c->nodes[id].node != NULL) {
            sim_crash(c, id, SIM_CRASH_DROP);
        }
        break;
    case 3:
    case 4:
        if (c->nodes[id].node == NULL) {
            sim_start_now(c, id, false);
        }
        break;
    case 5:
        if (c->nodes[id].node != NULL) {
            raftnode_hand_over(c->nodes[id].node, HANDOVER_SHUTDOWN);
        }
        break;
    default:
        break;
    }
}

static unsigned run_chaos(uint64_t seed)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .seed = seed, .request_timeout_ticks = 15,
                .late_writes = seed % 2 == 0);
    struct sim_op *ops[CHAOS_PUTS] = {NULL};
    unsigned not_done = 0;
    struct rng rng;

    rng_seed(&rng, seed);
    for (unsigned i = 0; i < CHAOS_PUTS; i++) {
        uint64_t id = 1 + rng_next(&rng) % 3;
        char value[16];

        (void)snprintf(value, sizeof(value), "value %u", i);
        if (c->nodes[id].node != NULL) {
            ops[i] = sim_put(c, id, "/chaos", value);
        }
        disturb(c, &rng);
        sim_run(c, 1 + (unsigned)(rng_next(&rng) % 4));
    }
    for (uint64_t id = 1; id <= 3; id++) {
        sim_isolate(c, id, false);
        if (c->nodes[id].node == NULL) {
            sim_start_now(c, id, false);
        }
    }
    sim_run(c, 60);
    for (unsigned i = 0; i < CHAOS_PUTS; i++) {
        char value[16];

        if (ops[i] == NULL) {
            continue;
        }
        (void)snprintf(value, sizeof(value), "value %u", i);
        assert_true(ops[i]->done);
        if (is_not_done(ops[i]->rc)) {
            not_done++;
            if (sim_in_a_log(c, value)) {
                fail_msg("seed %d: %s was said, and %s is in a log", (int)seed,
                         err_str(ops[i]->rc), value);
            }
        } else if (ops[i]->rc == 0) {
            assert_true(sim_in_a_log(c, value));
        } else {
            assert_int_equal(ops[i]->rc, ERR_OUTCOME_UNKNOWN);
        }
    }
    sim_expect_equal_maps(c);
    return not_done;
}

TEST(test_what_is_called_not_done_is_in_no_log)
{
    unsigned not_done = 0;

    for (uint64_t seed = 1; seed <= 60; seed++) {
        not_done += run_chaos(seed);
    }
    assert_true(not_done > 200); /* otherwise the test proves nothing */
}
