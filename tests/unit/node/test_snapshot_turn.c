/* Check that voters save large snapshots one after the other, and that nobody
 * waits for a turn for too long. Three members pretend to have a large state
 * and a slow disk. */

#include <limits.h>

#include "src/base/bounds.h"
#include "src/base/io_pacer.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

/* The tests pretend these sizes, so a snapshot is due after 328 steps. */
#define STATE_BYTES (512 * MiB)
#define STEP_BYTES  (1600 * KiB)
#define SAVE_STEPS  40

static struct sim_cluster *cluster;

/* A member whose disk takes SAVE_STEPS steps for a snapshot. */
static struct saver {
    struct sim_file file;
    unsigned steps_left; /* 0 if it saves no snapshot */
    unsigned n_begun;
    uint64_t longest_log; /* in bytes, when a snapshot began */
} savers[4];
static unsigned n_overlaps;

static void save_slowly(void *ctx, const struct raft_snapshot *snap,
                        const struct snapshot_content *content,
                        raftnode_written_cb *done, void *arg)
{
    struct saver *s = &savers[((struct sim_node *)ctx)->id];

    for_each_row (i, savers) {
        n_overlaps += savers[i].steps_left > 0;
    }
    s->file = (struct sim_file){snap, *content, done, arg};
    s->steps_left = SAVE_STEPS;
    s->n_begun++;
}

/* Return the leader of three members with large snapshots. */
static uint64_t begin_large(void)
{
    cluster = CLUSTER(.n = 3, .level = 3, .snapshot_count = 1000);
    uint64_t leader = sim_elect(cluster);

    memset(savers, 0, sizeof(savers));
    n_overlaps = 0;
    for (uint64_t id = 1; id <= 3; id++) {
        cluster->nodes[id].node->disk.save_snapshot = save_slowly;
    }
    return leader;
}

static void go_on_saving(struct sim_node *n)
{
    struct saver *s = &savers[n->id];

    if (s->steps_left > 0 && --s->steps_left == 0) {
        n->held_file = s->file;
        assert_true(sim_node_file(n));
        n->node->take.image->bytes = STATE_BYTES;
        sim_node_tell_filed(n);
    }
}

/* In each step, write `n_entries` with `bytes` in all, and let a tick pass. */
static void run_steps(uint64_t leader, unsigned n_steps, unsigned n_entries,
                      uint64_t bytes)
{
    for (; n_steps > 0; n_steps--) {
        for (unsigned i = 0; i < n_entries; i++) {
            (void)sim_put(cluster, leader, "/a", "1");
        }
        for (uint64_t id = 1; id <= 3; id++) {
            go_on_saving(&cluster->nodes[id]);
        }
        sim_settle(cluster);
        for (uint64_t id = 1; id <= 3; id++) {
            struct raftnode *rn = cluster->nodes[id].node;

            if (rn != NULL) {
                rn->newest.bytes = STATE_BYTES;
                rn->applying.bytes += bytes;
                savers[id].longest_log =
                    max_u64(savers[id].longest_log,
                            rn->applying.bytes - rn->take.begun_at_bytes);
            }
        }
        sim_run(cluster, 1);
    }
}

/* Check that each member has taken `n` snapshots, alone and in time. */
static void expect_turns(unsigned n, uint64_t log_max)
{
    assert_int_equal(n_overlaps, 0);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(savers[id].n_begun, n);
        assert_in_range(savers[id].longest_log, 1, log_max);
    }
}

/* Turns do not make snapshots more frequent. */
TEST(test_members_take_turns)
{
    run_steps(begin_large(), 950, 4, STEP_BYTES);
    expect_turns(2, 2 * STATE_BYTES);
}

/* A few large entries, as in an import, are followed by many small ones. */
TEST(test_turns_stay_apart_when_the_entries_shrink)
{
    uint64_t leader = begin_large();

    run_steps(leader, 70, 1, 8 * STEP_BYTES);
    run_steps(leader, 200, 8, STEP_BYTES);
    expect_turns(1, 3 * STATE_BYTES);
}

TEST(test_turns_stay_apart_on_different_volumes)
{
    static struct volume volumes[4];
    uint64_t leader = begin_large();

    for (uint64_t id = 1; id <= 3; id++) {
        volumes[id] = volume_unlimited;
        volumes[id].plan.log_between = STATE_BYTES - id * 20 * MiB;
        cluster->nodes[id].node->disk.volume = &volumes[id];
    }
    run_steps(leader, 800, 4, STEP_BYTES);
    expect_turns(2, STATE_BYTES / 2 * 3);
}

/* The wait must not make the log too long for the memory of a restart. */
TEST(test_turns_begin_early_if_memory_is_scarce)
{
    uint64_t leader = begin_large();

    for (uint64_t id = 1; id <= 3; id++) {
        cluster->nodes[id].node->cfg.start_bytes = STATE_BYTES;
        cluster->nodes[id].node->cfg.log_bytes = STATE_BYTES / 2;
    }
    run_steps(leader, 700, 4, STEP_BYTES / 2);
    expect_turns(1, STATE_BYTES);
}

/* Run until one member saves a snapshot, and let that never end. */
static uint64_t hang_first_saver(uint64_t leader)
{
    for (unsigned i = 0; i < 3 * 500; i++) {
        uint64_t id = i % 3 + 1;

        if (id == 1) {
            run_steps(leader, 1, 4, STEP_BYTES);
        }
        if (savers[id].steps_left > 0) {
            savers[id].steps_left = UINT_MAX;
            return id;
        }
    }
    fail_msg("no snapshot has begun");
    return 0;
}

static void end_hanging(uint64_t id)
{
    savers[id].steps_left = 1;
    go_on_saving(&cluster->nodes[id]);
}

TEST(test_no_turn_waits_for_a_member_that_is_cut_off)
{
    uint64_t first = hang_first_saver(begin_large());

    sim_isolate(cluster, first, true);
    run_steps(sim_elect(cluster), 3 * SAVE_STEPS, 4, STEP_BYTES);
    assert_int_equal(savers[1].n_begun + savers[2].n_begun + savers[3].n_begun,
                     3);
    end_hanging(first);
}

TEST(test_wait_for_a_turn_ends_with_the_room_for_the_log)
{
    uint64_t leader = begin_large();
    uint64_t first = hang_first_saver(leader);
    const struct saver *other = &savers[first % 3 + 1];

    run_steps(leader, 50, 1, 10 * STEP_BYTES);
    assert_int_equal(other->n_begun, 0);
    run_steps(leader, 16 + SAVE_STEPS, 1, 10 * STEP_BYTES);
    assert_int_equal(other->n_begun, 1);
    end_hanging(first);
}

TEST(test_snapshot_for_a_backup_waits_for_no_turn)
{
    uint64_t leader = begin_large();
    uint64_t first = hang_first_saver(leader);
    struct raftnode *rn = cluster->nodes[first % 3 + 1].node;

    rn->take.backup_index = rn->applied;
    run_steps(leader, SAVE_STEPS + 2, 1, STEP_BYTES);
    assert_true(rn->newest.index >= rn->take.backup_index);
    end_hanging(first);
}

/* --- the time of the next start --- */

static unsigned n_begun(void)
{
    return savers[1].n_begun + savers[2].n_begun + savers[3].n_begun;
}

/* Write enough entries for a snapshot, which have `bytes` in all. */
static void write_log(uint64_t leader, uint64_t bytes)
{
    run_steps(leader, 1, 1, 0);
    run_steps(leader, 11, 100, bytes / 11);
}

TEST(test_entries_count_beside_their_bytes)
{
    uint64_t leader = begin_large();

    write_log(leader, STATE_BYTES - MiB);
    run_steps(leader, 100, 1, 0);
    assert_int_equal(n_begun(), 0);
    run_steps(leader, 100, 10, 0);
    run_steps(leader, 3 * SAVE_STEPS + 60, 1, 0);
    expect_turns(1, STATE_BYTES);
}

TEST(test_idle_members_save_a_shorter_log)
{
    uint64_t leader = begin_large();

    write_log(leader, STATE_BYTES / 3);
    run_steps(leader, 100, 1, 0);
    assert_int_equal(n_begun(), 0);
    run_steps(leader, 3 * SAVE_STEPS + 200, 0, 0);
    expect_turns(1, STATE_BYTES);
}

TEST(test_idle_members_leave_a_short_log_alone)
{
    uint64_t leader = begin_large();

    write_log(leader, STATE_BYTES / 5);
    run_steps(leader, 200, 0, 0);
    assert_int_equal(n_begun(), 0);
}

TEST(test_idle_member_saves_at_full_speed)
{
    uint64_t leader = begin_large();
    uint64_t first = hang_first_saver(leader);
    struct pacer pace = {0};

    cluster->nodes[first].node->disk.pace = &pace;
    run_steps(leader, 40, 1, 0);
    assert_true(pace.due < STATE_BYTES);
    run_steps(leader, 40, 0, 0);
    assert_int_equal(pace.due, PACE_ALL);
    run_steps(leader, 1, 1, 0);
    assert_true(pace.due < STATE_BYTES);
    cluster->nodes[first].node->disk.pace = NULL;
    end_hanging(first);
}
