/* Check that a clearly better member gets the lead, and that leadership never
 * goes back and forth. Whole nodes run in one process
 * (tests/lib/sim_cluster.h), and get their measurements from a model of disks,
 * processors and links. */

#include "src/node/policy/leader_placement.h"

#include "src/node/state.h"
#include "tests/lib/sim_corruption.h"
#include "tests/lib/test.h"

#define MS     UINT64_C(1000)
#define MINUTE (60000 / PLACEMENT_PERIOD_MS) /* in periods */

struct model {
    uint64_t sync_us;
    uint64_t stall_us;
    uint64_t work_us;
    uint64_t far_us;     /* added to each round trip from or to the member */
    uint64_t leading_us; /* added to stall_us while the member leads */
    bool is_silent;      /* like an earlier release */
};

static struct sim_cluster *c;
static struct model models[SIM_NODES_MAX + 1];
static uint64_t noise_percent; /* each duration is up to this much longer */
static uint64_t spike_percent; /* share of the durations with 200 ms more */
static bool is_idle;
static char said[512]; /* last log line with a decision */
static unsigned n_said;

static uint64_t noisy(uint64_t us)
{
    return us + us * (rng_next(&c->rng) % (noise_percent + 1)) / 100 +
           (rng_next(&c->rng) % 100 < spike_percent ? 200 * MS : 0);
}

static uint64_t round_trip_us(void *ctx, uint64_t id)
{
    const struct sim_node *n = ctx;

    return id == n->id ? 0
                       : noisy(MS + models[n->id].far_us + models[id].far_us);
}

static void note_line(void *ctx, struct sim_node *n, enum log_level level,
                      const char *line)
{
    if (strstr(line, "would commit") != NULL) {
        (void)snprintf(said, sizeof(said), "%s", line);
        n_said++;
    }
}

static uint64_t leader(void)
{
    return sim_elect(c);
}

/* Let `n` periods pass, and return how often the leader has changed. */
static unsigned pass(unsigned n)
{
    unsigned n_changes = 0;

    for (; n > 0; n--) {
        uint64_t before = leader();

        for (uint64_t id = 1; id <= c->o.n; id++) {
            const struct model *m = &models[id];
            struct placement_sample s = {
                .sync_us = is_idle ? 0 : noisy(m->sync_us),
                .stall_us = noisy(m->stall_us + (id == before) * m->leading_us),
                .work_us = m->work_us,
                .round_trip_us = round_trip_us,
                .ctx = &c->nodes[id],
            };

            if (c->nodes[id].node != NULL && !m->is_silent) {
                placement_review(c->nodes[id].node, &s);
            }
        }
        sim_run(c, 1);
        n_changes += leader() != before;
    }
    return n_changes;
}

/* Start equal members with syncs and round trips of 1 ms. Member 1 leads. */
static void begin(size_t n, uint64_t seed)
{
    c = CLUSTER(.n = n, .level = 3, .seed = seed);
    noise_percent = spike_percent = n_said = 0;
    is_idle = false;
    for (uint64_t id = 1; id <= n; id++) {
        models[id] = (struct model){.sync_us = MS};
        c->nodes[id].hooks.line = note_line;
        c->nodes[id].lg.level = LOG_INFO;
    }
    assert_int_equal(sim_put_now(c, leader(), "/a", "1"), 0);
    sim_run(c, 2 * SIM_ELECTION_TICKS);
    rawnode_transfer_leader(c->nodes[leader()].node->raw, 1);
    sim_run(c, 1);
    assert_int_equal(leader(), 1);
}

TEST(test_each_cause_moves_the_leader_after_a_minute)
{
    static const struct {
        struct model slow;
        const char *why;
    } cases[] = {
        {{.sync_us = 30 * MS}, "30.0 ms for its disk"},
        {{.sync_us = MS, .stall_us = 50 * MS}, "50.0 ms for its processor"},
        {{.sync_us = MS, .far_us = 79 * MS}, "81.0 ms for a majority"},
    };

    for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
        begin(i % 2 == 0 ? 3 : 5, 0);
        models[2].sync_us = 4 * MS;
        assert_int_equal(pass(2), 0);
        models[1] = cases[i / 2].slow;
        assert_int_equal(pass(MINUTE), 0);
        assert_int_equal(pass(1), 1);
        assert_true(leader() > 2); /* the best one */
        assert_non_null(strstr(said, "choosing member"));
        assert_non_null(strstr(said, cases[i / 2].why));
        models[1] = (struct model){.sync_us = 1};
        assert_int_equal(pass(10 * MINUTE), 0);
    }
}

TEST(test_gain_must_be_double_and_noticeable)
{
    static const struct {
        uint64_t leader_us, others_us;
        unsigned n_changes;
    } cases[] = {
        {11 * MS, MS, 0},
        {12 * MS, MS, 1},
        {61 * MS, 30 * MS, 0},
        {62 * MS, 30 * MS, 1},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        begin(3, 0);
        models[1].sync_us = cases[i].leader_us;
        models[2].sync_us = models[3].sync_us = cases[i].others_us;
        assert_int_equal(pass(5 * MINUTE), cases[i].n_changes);
    }
}

/* Member 2 has a fast disk, but would need member 1 or the distant member 3. */
TEST(test_candidate_needs_a_fast_majority)
{
    begin(3, 0);
    models[1].sync_us = 100 * MS;
    models[3].far_us = 80 * MS;
    assert_int_equal(pass(5 * MINUTE), 0);
}

TEST(test_short_delays_do_not_add_up)
{
    begin(3, 0);
    for (unsigned i = 0; i < 20; i++) {
        models[1].sync_us = 100 * MS;
        assert_int_equal(pass(MINUTE - 1), 0);
        models[1].sync_us = MS;
        assert_int_equal(pass(MINUTE / 3), 0);
    }
}

TEST(test_noise_neither_causes_nor_prevents_a_handover)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        begin(3 + seed % 2 * 2, seed);
        noise_percent = 100;
        spike_percent = 3;
        for (uint64_t id = 1; id <= c->o.n; id++) {
            models[id].sync_us = 20 * MS;
        }
        assert_int_equal(pass(20 * MINUTE), 0);
        models[1].sync_us = 150 * MS;
        assert_int_equal(pass(10 * MINUTE), 1);
        assert_int_equal(pass(20 * MINUTE), 0);
    }
}

/* Each member is slow while it leads, and fast otherwise. None leads twice,
 * even if the load pauses. */
TEST(test_load_that_follows_the_leader)
{
    for (uint64_t seed = 1; seed <= 4; seed++) {
        bool has_led[SIM_NODES_MAX + 1] = {[1] = true};

        begin(3 + seed % 2 * 2, seed);
        noise_percent = 50;
        for (uint64_t id = 1; id <= c->o.n; id++) {
            models[id].leading_us = 100 * MS;
        }
        for (unsigned i = 0; i < 30 * MINUTE; i++) {
            if (pass(1) > 0) {
                assert_false(has_led[leader()]);
                has_led[leader()] = true;
                is_idle = true;
                assert_int_equal(pass(2 * MINUTE), 0);
                is_idle = false;
            }
        }
        assert_int_equal(n_said, c->o.n - 1);
    }
}

TEST(test_own_work_of_the_leader_is_no_reason)
{
    begin(3, 0);
    models[1].stall_us = 50 * MS;
    models[1].work_us = 45 * MS;
    assert_int_equal(pass(5 * MINUTE), 0);
}

/* Member 1 leads again only if its disk was slow without leading, too. */
TEST(test_repaired_member_may_lead_again)
{
    for (unsigned slow_minutes = 0; slow_minutes <= 2; slow_minutes += 2) {
        begin(3, 0);
        models[3].is_silent = true;
        models[1].sync_us = 50 * MS;
        assert_int_equal(pass(MINUTE + 2), 1);
        assert_int_equal(pass(slow_minutes * MINUTE), 0);
        models[1].sync_us = MS;
        models[2].sync_us = 50 * MS;
        assert_int_equal(pass(5 * MINUTE), slow_minutes > 0);
    }
}

TEST(test_idle_cluster_only_judges_the_distance)
{
    begin(3, 0);
    models[1].sync_us = 500 * MS;
    assert_int_equal(pass(2), 0);
    is_idle = true;
    assert_int_equal(pass(5 * MINUTE), 0);
    models[1].far_us = 80 * MS;
    assert_int_equal(pass(MINUTE + 1), 1);
}

TEST(test_rare_writes_add_up)
{
    unsigned n_changes = 0;

    begin(3, 0);
    models[1].sync_us = 50 * MS;
    for (unsigned i = 0; i < 4 * MINUTE; i++) {
        is_idle = i % 3 != 0;
        n_changes += pass(1);
    }
    assert_int_equal(n_changes, 1);
}

/* The choice holds without the former leader, and ends with the term. */
TEST(test_choice_of_the_operator_holds)
{
    for (uint64_t id = 1; id <= 2; id++) {
        begin(5, 0);
        models[id].sync_us = 50 * MS;
        assert_true(raftnode_hand_over_to(c->nodes[1].node, id));
        sim_run(c, 1);
        if (id != 1) {
            sim_stop(c, 1);
        }
        assert_int_equal(pass(10 * MINUTE), 0);
        assert_int_equal(leader(), id);
        assert_non_null(strstr(said, "move-leader prevents"));
        assert_int_equal(n_said, 3); /* after 1, 3 and 7 minutes */

        models[id].sync_us = MS;
        models[3].sync_us = 50 * MS;
        rawnode_transfer_leader(c->nodes[id].node->raw, 3);
        sim_run(c, 1);
        assert_int_equal(leader(), 3);
        assert_int_equal(pass(MINUTE + 1), 1);
    }
}

TEST(test_unfit_members_are_not_chosen)
{
    enum {
        SILENT,
        DOWN,
        STOPPING,
        BEHIND,
        LEARNER,
        FIT
    };

    for (int kind = SILENT; kind <= FIT; kind++) {
        begin(3, 0);
        models[1].sync_us = 50 * MS;
        models[3].is_silent = true;
        models[2].is_silent = kind == SILENT;
        assert_int_equal(pass(2), 0);
        if (kind == DOWN) {
            sim_stop(c, 2);
        } else if (kind == STOPPING) {
            raftnode_drain(c->nodes[2].node);
        } else if (kind == BEHIND) {
            c->nodes[2].held_writes = c->hung[2] = true;
            models[2].is_silent = true; /* its last offer remains */
            assert_int_equal(sim_put_now(c, 1, "/a", "2"), 0);
        } else if (kind == LEARNER) {
            struct sim_op *op =
                sim_member(c, 1, REQUEST_ADD_MEMBER, 2, c->nodes[2].url);

            op->req.base.learner = LEARNER_STAYS;
            sim_settle(c);
            assert_true(raftnode_is_learner(c->nodes[1].node, 2));
        }
        (void)pass(3 * MINUTE);
        assert_int_equal(n_said, kind == FIT);
    }
}

/* Member 2 looks fast, but its entries get lost when it leads. */
TEST(test_failed_leader_is_not_chosen_again)
{
    begin(3, 0);
    models[1].sync_us = 50 * MS;
    models[3].is_silent = true;
    assert_int_equal(pass(MINUTE + 2), 1);
    assert_int_equal(leader(), 2);
    c->lost = RAFT_MSG_APP;
    (void)sim_put(c, 2, "/a", "2");
    for (unsigned i = 0; i < 400 && raftnode_is_leader(c->nodes[2].node); i++) {
        sim_run(c, 1);
    }
    c->lost = 0;
    assert_int_not_equal(leader(), 2);
    rawnode_transfer_leader(c->nodes[leader()].node->raw, 1);
    sim_run(c, SIM_ELECTION_TICKS);
    assert_int_equal(leader(), 1);
    assert_int_equal(pass(70 * MINUTE), 0);
}

TEST(test_failed_transfer_is_repeated_ever_more_rarely)
{
    begin(3, 0);
    models[1].sync_us = 50 * MS;
    c->lost = RAFT_MSG_TIMEOUT_NOW;
    assert_int_equal(pass(12 * MINUTE), 0);
    assert_int_equal(n_said, 3);
    c->lost = 0;
    assert_int_equal(pass(8 * MINUTE), 1);
}

TEST(test_corrupt_member_is_no_candidate)
{
    begin(3, 1);
    models[1].sync_us = 100 * MS;
    models[3].sync_us = 20 * MS;
    sim_set_corrupt(c, 2, true);
    assert_int_equal(pass(5 * MINUTE), 1);
    assert_int_equal(n_said, 1);
    assert_int_equal(leader(), 3);
}

/* A candidate and the leader that it becomes have the same term. */
TEST(test_periods_before_the_election_are_no_evidence)
{
    begin(3, 0);
    struct raftnode *next = c->nodes[2].node;
    struct placement_sample s = {
        .sync_us = MS, .round_trip_us = round_trip_us, .ctx = &c->nodes[2]};

    c->lost = RAFT_MSG_VOTE_RESP;
    rawnode_transfer_leader(c->nodes[1].node->raw, 2);
    sim_settle(c);
    for (unsigned i = 0; i < 2 * MINUTE; i++) {
        placement_review(next, &s);
    }
    c->lost = 0;
    sim_run(c, 1);
    assert_int_equal(leader(), 2);
    assert_int_equal(pass(MINUTE), 0);
    assert_int_equal(n_said, 0);
}
