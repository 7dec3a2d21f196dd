/* Check that members agree on the points of the history, and on the times of
 * changes of users, also after restarts and snapshots. Clusters run in one
 * process. */

#include "src/machine/history_hash.h"

#include "proto/command.h"
#include "src/base/text.h"
#include "src/machine/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define T0 1000

static struct raftnode *node(struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

static void set_clocks(struct sim_cluster *c, uint64_t second)
{
    for (uint64_t id = 1; id <= c->o.n; id++) {
        c->nodes[id].wall_s = second;
    }
}

/* Start a cluster of three, whose members count, and return its leader. */
static uint64_t start(struct sim_cluster *c)
{
    for (uint64_t id = 1; id <= 3; id++) {
        machine_count_points(node(c, id));
    }
    set_clocks(c, T0);
    return sim_elect(c);
}

static void on_done(struct request *req, int rc)
{
    (void)req;
    assert_int_equal(rc, 0);
}

static void submit(struct sim_cluster *c, uint64_t id, struct command command)
{
    struct kv_request req = {0};

    kv_request_command(node(c, id), &req, &command, on_done);
    raftnode_submit(node(c, id), &req.base);
    sim_run(c, 3);
}

static void add_role(struct sim_cluster *c, uint64_t id, const char *name)
{
    submit(c, id,
           (struct command){
               .kind = COMMAND_AUTH,
               .auth = {.kind = AUTH_ROLE_ADD, .name = text_bytes(name)}});
}

static struct point put(struct sim_cluster *c, uint64_t id)
{
    assert_int_equal(sim_put_now(c, id, "/a", "1"), 0);
    sim_run(c, 1);
    return machine_point(node(c, id));
}

static void expect_point(struct point p, struct point expected)
{
    assert_int_not_equal(p.sum, 0);
    assert_int_equal(p.revision, expected.revision);
    assert_int_equal(p.sum, expected.sum);
}

/* Check the step after `p`, and return the point after that step. */
static struct point expect_step(const struct raftnode *rn, struct point p,
                                uint64_t revision, int64_t second)
{
    struct history_step s;

    assert_true(machine_has_point(rn, p));
    assert_int_equal(machine_next_step(rn, p, &s), 1);
    assert_int_equal(s.from.revision, revision);
    assert_int_equal(s.second, second);
    assert_int_equal(s.latest, second);
    return (struct point){revision, s.sum};
}

/* A member that was down gets the changes of users with their times, from the
 * log or from a snapshot. */
TEST(test_changes_of_users)
{
    for (uint64_t count = 10; count <= 1000; count *= 100) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .snapshot_count = count,
                    .catchup_entries = 1);
        uint64_t leader = start(c);
        uint64_t away = sim_other(leader);
        struct point first = put(c, leader);
        struct point last;
        struct history_step s;

        sim_stop(c, away);
        set_clocks(c, T0 + 10);
        add_role(c, leader, "a");
        set_clocks(c, T0 + 20);
        add_role(c, leader, "b");
        for (int i = 0; i < 30; i++) {
            last = put(c, leader);
        }
        set_clocks(c, T0 + 30);
        sim_start_now(c, away, false);
        machine_count_points(node(c, away));
        sim_run(c, 20);
        for (uint64_t id = 1; id <= 3; id++) {
            struct point p = POINT_OF_NOTHING;

            expect_point(machine_point(node(c, id)), last);
            expect_point(machine_oldest_point(node(c, id)), p);
            assert_true(machine_has_point(node(c, id), first));
            p = expect_step(node(c, id), p, 2, T0 + 10);
            p = expect_step(node(c, id), p, 2, T0 + 20);
            assert_int_equal(machine_next_step(node(c, id), p, &s), 0);
            p.sum++;
            assert_false(machine_has_point(node(c, id), p));
        }
    }
}

/* Earlier releases skip the time of a change of users, so a write in the same
 * second has its own. */
TEST(test_write_after_a_change_of_users)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = start(c);

    add_role(c, sim_other(leader), "a");
    assert_int_equal(machine_of(node(c, leader))->times.stamped, 0);
    expect_step(node(c, leader), POINT_OF_NOTHING, 1, T0);
}

/* A member that begins to count late proposes a seed, which the others record
 * as a step. */
TEST(test_seed)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = start(c);
    uint64_t late = sim_other(leader);
    struct point before;

    machine_of(node(c, late))->steps.counts = false;
    before = put(c, leader);
    assert_int_equal(machine_point(node(c, late)).sum, 0);
    machine_count_points(node(c, late));
    sim_run(c, 30);
    expect_point(machine_point(node(c, late)),
                 expect_step(node(c, leader), before, 2, T0));
    expect_point(machine_oldest_point(node(c, late)),
                 machine_point(node(c, leader)));
    assert_false(machine_has_point(node(c, late), before));
}

TEST(test_log_compaction)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = start(c);
    struct point old = put(c, leader);
    struct history_step s;
    struct point kept;

    add_role(c, leader, "a");
    (void)put(c, leader);
    kept = put(c, leader);
    (void)put(c, leader);
    submit(c, leader,
           (struct command){.kind = COMMAND_COMPACTION,
                            .compact_to = kept.revision});
    expect_point(machine_oldest_point(node(c, leader)), kept);
    assert_false(machine_has_point(node(c, leader), old));
    assert_int_equal(machine_next_step(node(c, leader), old, &s),
                     ERR_REVISION_COMPACTED);
}

/* A snapshot with incomplete steps gives no point, or one with fewer steps. */
TEST(test_cut_steps)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = start(c);
    struct kv_machine *m = machine_of(node(c, leader));
    struct raft_snapshot *snap = raft_snapshot_new();
    struct point p;
    size_t n_valid = 0;

    add_role(c, leader, "a");
    p = put(c, leader);
    steps_save(m, snap);
    expect_point(machine_snapshot_point(snap), p);
    for (; snap->steps_len > 0; snap->steps_len--) {
        steps_restore(m, snap);
        n_valid += m->steps.point.sum != 0;
    }
    assert_int_equal(n_valid, 2);
    raft_snapshot_unref(snap);
}
