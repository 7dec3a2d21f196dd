/* Check that the log in memory stays small while all members keep up, and that
 * a member that needs a dropped entry gets a snapshot. The clusters have a low
 * limit for the log and no periodic snapshots. */

#include "src/base/bounds.h"
#include "src/node/policy/log_compaction.h"
#include "src/node/state.h"
#include "src/raft/raft_internal.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define SPARE_BYTES 4096
#define VALUE                                                                  \
    "a value of some bytes, so that not many of them fit into what is spared"

static struct sim_cluster *begin(size_t n, bool late_writes)
{
    return CLUSTER(.n = n, .seed = 9, .spare_log_bytes = SPARE_BYTES,
                   .late_writes = late_writes);
}

static struct raftnode *node_of(struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

static uint64_t first_index(struct sim_cluster *c, uint64_t id)
{
    return memory_storage_first_index(&node_of(c, id)->log);
}

static void put_many(struct sim_cluster *c, uint64_t at, unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        char key[32];

        (void)snprintf(key, sizeof(key), "/k%u", i);
        assert_int_equal(sim_put_now(c, at, key, VALUE), 0);
    }
}

TEST(test_log_is_short_before_any_snapshot)
{
    struct sim_cluster *c = begin(3, false);

    put_many(c, sim_elect(c), 200);
    sim_run(c, 3);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(node_of(c, id)->newest.index, 0);
        assert_true(first_index(c, id) > 100);
        assert_true(node_of(c, id)->log.bytes <= SPARE_BYTES);
    }
    /* All entries are still on disk. */
    sim_crash(c, 2, SIM_CRASH_DROP);
    sim_start_now(c, 2, false);
    assert_int_equal(first_index(c, 2), 1);
    sim_run(c, 30);
    sim_expect(c, 2, "/k3", VALUE);
    sim_expect_equal_maps(c);
}

/* While there is little data, only 1 MiB of the log stays in memory. */
TEST(test_log_is_short_if_there_is_little_data)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .spare_log_bytes = SPARE_LOG_BYTES);
    uint64_t leader = sim_elect(c);
    char value[100001];

    memset(value, 'v', sizeof(value) - 1);
    value[sizeof(value) - 1] = '\0';
    for (unsigned i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, leader, "/k", value), 0);
    }
    sim_run(c, 3);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_true(node_of(c, id)->log.bytes <= SPARE_LOG_BYTES_MIN);
        node_of(c, id)->newest.bytes = 16 * MiB;
    }
    for (unsigned i = 0; i < 30; i++) {
        assert_int_equal(sim_put_now(c, leader, "/k", value), 0);
    }
    sim_run(c, 3);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_true(node_of(c, id)->log.bytes > 19 * MiB / 10);
        assert_true(node_of(c, id)->log.bytes <= 2 * MiB);
    }
}

/* The node has applied more entries than it has reported to raft. These entries
 * stay, because raft may search them for membership changes, for example when
 * the leadership is transferred to this node. */
TEST(test_raft_keeps_what_it_may_look_at)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .spare_log_bytes = 1 << 20);

    put_many(c, sim_elect(c), 100);
    struct raftnode *rn = node_of(c, 1);
    struct raft_log *log = &rn->raw->raft.log;
    uint64_t applied = log->applied;
    log->applied = 50;
    rn->cfg.spare_log_bytes = 1;
    for (int i = 0; i < 10; i++) {
        compaction_turn(rn);
    }
    assert_int_equal(first_index(c, 1), 51);
    log->applied = applied;
}

TEST(test_leader_keeps_what_a_member_lacks)
{
    struct sim_cluster *c = begin(3, false);
    uint64_t leader = sim_elect(c);
    uint64_t away = leader % 3 + 1;

    put_many(c, leader, 5);
    uint64_t had = node_of(c, away)->applied;
    sim_crash(c, away, SIM_CRASH_DROP);
    put_many(c, leader, 200);
    assert_true(node_of(c, leader)->log.bytes > SPARE_BYTES);
    assert_true(first_index(c, leader) <= had + 1);
    sim_start_now(c, away, false);
    sim_run(c, 30);
    sim_expect(c, away, "/k199", VALUE);
    for (uint64_t id = 1; id <= 3; id++) {
        assert_int_equal(node_of(c, id)->newest.index, 0);
        assert_true(node_of(c, id)->log.bytes <= SPARE_BYTES);
    }
}

/* Overwrite one key with `n` values of nearly 1 MiB. */
static void put_large(struct sim_cluster *c, uint64_t at, unsigned n)
{
    static char value[MiB - KiB];

    memset(value, 'v', sizeof(value) - 1);
    for (unsigned i = 0; i < n; i++) {
        assert_int_equal(sim_put_now(c, at, "/large", value), 0);
    }
    sim_run(c, 3);
}

TEST(test_leader_gives_up_on_a_member_that_has_missed_much)
{
    struct sim_cluster *c = begin(3, false);
    uint64_t leader = sim_elect(c);
    uint64_t away = sim_other(leader);
    struct raftnode *rn = node_of(c, leader);

    put_many(c, leader, 5);
    uint64_t had = node_of(c, away)->applied;
    sim_crash(c, away, SIM_CRASH_DROP);
    sim_run(c, 30);
    put_large(c, leader, CATCHUP_BYTES_MAX / MiB - 1);
    assert_true(first_index(c, leader) <= had + 1);

    /* A large state raises the limit. */
    rn->newest.bytes = GiB;
    put_large(c, leader, 2);
    assert_true(first_index(c, leader) <= had + 1);

    rn->newest.bytes = 0;
    put_many(c, leader, 200);
    sim_run(c, 3);
    assert_true(rn->log.bytes <= SPARE_BYTES);

    sim_start_now(c, away, false);
    sim_run(c, 30);
    sim_expect(c, away, "/k199", VALUE);
    assert_true(node_of(c, away)->newest.index > had);
}

/* The old leader restarts while the new one saves a large snapshot. */
TEST(test_large_snapshot_keeps_what_a_restarting_member_lacks)
{
    struct sim_cluster *c = CLUSTER(.n = 3);
    uint64_t away = sim_elect(c);

    put_many(c, away, 5);
    sim_crash(c, away, SIM_CRASH_DROP);
    uint64_t leader = sim_elect(c);
    struct raftnode *rn = node_of(c, leader);

    put_many(c, leader, 20);
    rn->cfg.snapshot_catchup_entries = 1000;
    (void)raftnode_request_snapshot(rn);
    sim_run(c, 3);
    assert_true(rn->newest.index > 20);
    rn->newest.bytes = GiB;
    rn->cfg.snapshot_catchup_entries = 0;
    rn->compaction.is_due = true;
    sim_run(c, 3);
    sim_start_now(c, away, false);
    sim_run(c, 30);
    assert_int_equal(node_of(c, away)->applied, rn->applied);
    assert_int_equal(node_of(c, away)->newest.index, 0);
    assert_int_equal(first_index(c, leader), rn->newest.index + 1);
}

/* The leader has no snapshot when a new member needs one. */
TEST(test_snapshot_is_made_for_a_new_member)
{
    struct sim_cluster *c = begin(3, false);
    uint64_t leader = sim_elect(c);

    put_many(c, leader, 200);
    sim_run(c, 3);
    assert_false(raftnode_needs_snapshot(node_of(c, leader)));
    assert_int_equal(sim_member_now(c, leader, REQUEST_ADD_MEMBER, 4), 0);
    sim_start_now(c, 4, true);
    sim_run(c, 30);
    assert_true(node_of(c, leader)->newest.index > 0);
    assert_true(node_of(c, 4)->newest.index > 0);
    assert_false(raftnode_needs_snapshot(node_of(c, leader)));
    sim_expect(c, 4, "/k199", VALUE);
    sim_expect_equal_maps(c);
}

/* The new leader has dropped entries that the old one had kept. */
TEST(test_snapshot_of_a_new_leader)
{
    struct sim_cluster *c = begin(3, false);
    uint64_t leader = sim_elect(c);
    uint64_t away = leader % 3 + 1;
    uint64_t next = away % 3 + 1;

    put_many(c, leader, 5);
    sim_crash(c, away, SIM_CRASH_DROP);
    put_many(c, leader, 200);
    sim_run(c, 3);
    assert_true(first_index(c, next) > 100);
    sim_crash(c, leader, SIM_CRASH_DROP);
    sim_start_now(c, away, false);
    assert_int_equal(sim_elect(c), next);
    sim_run(c, 30);
    sim_expect(c, away, "/k199", VALUE);
    assert_true(node_of(c, away)->newest.index > 100);
}

/* A node that receives a snapshot need not take one itself. */
TEST(test_received_snapshot_is_enough)
{
    struct sim_cluster *c = begin(3, false);
    uint64_t leader = sim_elect(c);
    uint64_t away = leader % 3 + 1;
    uint64_t next = away % 3 + 1;

    put_many(c, leader, 5);
    sim_crash(c, away, SIM_CRASH_DROP);
    put_many(c, leader, 200);
    sim_run(c, 3);
    sim_crash(c, leader, SIM_CRASH_DROP);
    sim_start_now(c, away, false);
    node_of(c, away)->compaction.lacks_snapshot = true;
    node_of(c, away)->take.retry_at = UINT64_MAX; /* take no snapshot yet */
    assert_int_equal(sim_elect(c), next);
    sim_run(c, 30);
    node_of(c, away)->take.retry_at = 0;
    assert_int_equal(sim_put_now(c, next, "/k", "v"), 0);
    sim_run(c, 3);
    assert_false(raftnode_needs_snapshot(node_of(c, away)));
    assert_int_equal(node_of(c, away)->newest.index,
                     node_of(c, next)->newest.index);
}

/* The log is compacted beyond the index of a snapshot that is still being
 * written. */
TEST(test_log_passes_a_snapshot_in_the_making)
{
    struct sim_cluster *c = begin(1, true);

    assert_int_equal(sim_elect(c), 1);
    struct raftnode *rn = node_of(c, 1);
    put_many(c, 1, 10);
    rn->compaction.lacks_snapshot = true;
    raftnode_process(rn);
    assert_int_equal(rn->take.state, TAKE_SAVING);
    /* The write of the snapshot file is slow. */
    struct sim_file filing = c->nodes[1].held_file;
    c->nodes[1].held_file = (struct sim_file){0};
    put_many(c, 1, 200);
    assert_int_equal(rn->take.state, TAKE_SAVING);
    assert_true(first_index(c, 1) > rn->take.snap->index + 1);
    c->nodes[1].held_file = filing;
    sim_run(c, 3);
    assert_true(rn->newest.index > 0);
    assert_true(first_index(c, 1) > rn->newest.index + 1);
    assert_false(raftnode_needs_snapshot(rn));
}

/* --- members behind a slow link --- */

/* The link from the leader to `to` holds back messages of the type `type`. */
static struct {
    void (*send)(void *ctx, const struct raft_message *messages, size_t n);
    uint64_t to;
    uint64_t type;
    unsigned n_loaded; /* messages with entries or with a snapshot */
    struct raft_message first;
} slow;

static void send_slowly(void *ctx, const struct raft_message *m, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        bool is_loaded = m[i].entries.len > 0 || m[i].type == RAFT_MSG_SNAP;

        if (m[i].to != slow.to || m[i].type != slow.type ||
            (!is_loaded && slow.n_loaded == 0)) {
            slow.send(ctx, &m[i], 1);
        } else if (is_loaded && slow.n_loaded++ == 0) {
            raft_message_copy(&slow.first, &m[i]);
        }
    }
}

/* Start a follower that has missed `n` writes behind the slow link. Returns its
 * leader. */
static uint64_t return_slowly(struct sim_cluster *c, unsigned n, uint64_t type)
{
    uint64_t leader = sim_elect(c);
    struct raftnode *rn = node_of(c, leader);

    sim_run(c, 5);
    slow.to = sim_other(leader);
    sim_stop(c, slow.to);
    put_many(c, leader, n);
    sim_run(c, 3);
    slow.send = rn->peers.send;
    slow.type = type;
    slow.n_loaded = 0;
    rn->peers.send = send_slowly;
    sim_start_now(c, slow.to, false);
    sim_run(c, 3);
    assert_int_equal(slow.n_loaded, 1);
    return leader;
}

static void end_slowness(struct sim_cluster *c, uint64_t leader, bool arrives)
{
    struct raftnode *rn = node_of(c, leader);

    if (arrives) {
        slow.send(rn->peers.ctx, &slow.first, 1);
    }
    raft_message_release(&slow.first);
    if (slow.type == RAFT_MSG_APP) {
        rn->peers.send = slow.send;
    }
    sim_run(c, 5);
    sim_expect_equal_maps(c);
    assert_int_equal(slow.n_loaded, 1);
}

/* Each read causes a round of heartbeats. The member catches up even if the
 * only probe with entries is lost. [raft-rules PR-10] */
TEST(test_reads_do_not_repeat_the_entries_of_a_probe)
{
    for (int arrives = 0; arrives < 2; arrives++) {
        struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
        uint64_t leader = return_slowly(c, 30, RAFT_MSG_APP);

        for (int i = 0; i < 20; i++) {
            sim_expect(c, leader, "/k1", VALUE);
        }
        end_slowness(c, leader, arrives);
    }
}

/* A member that has just started may respond before its hello has arrived. */
TEST(test_entries_in_transit_outlast_a_snapshot)
{
    for (int has_hello = 0; has_hello < 2; has_hello++) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .snapshot_count = 50,
                    .catchup_entries = 1);
        uint64_t leader = return_slowly(c, 10, RAFT_MSG_APP);

        c->is_undialed[slow.to] = !has_hello;
        sim_run(c, 1);
        put_many(c, leader, 60);
        c->is_undialed[slow.to] = false;
        assert_true(node_of(c, leader)->newest.index > 50);
        assert_true(first_index(c, leader) <= slow.first.index + 1);
        slow.n_loaded = 1; /* the appends after the first one were lost */
        end_slowness(c, leader, true);
        assert_true(first_index(c, leader) >= node_of(c, leader)->newest.index);
    }
}

TEST(test_snapshot_in_transit_stays_useful)
{
    for (int is_cut = 0; is_cut < 2; is_cut++) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .snapshot_count = 20,
                    .catchup_entries = 1);
        uint64_t leader = return_slowly(c, 30, RAFT_MSG_SNAP);

        sim_isolate(c, slow.to, is_cut);
        put_many(c, leader, 70);
        assert_true(node_of(c, leader)->newest.index >
                    slow.first.snapshot->index + 40);
        sim_isolate(c, slow.to, false);
        end_slowness(c, leader, true);
        assert_true(first_index(c, leader) >= node_of(c, leader)->newest.index);
    }
}

TEST(test_snapshot_in_transit_keeps_more_than_an_absence)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .snapshot_count = 200,
                                    .catchup_entries = 1);
    uint64_t leader = return_slowly(c, 210, RAFT_MSG_SNAP);

    put_large(c, leader, CATCHUP_BYTES_MAX / MiB + 2);
    assert_true(first_index(c, leader) <= slow.first.snapshot->index + 1);
    raft_message_release(&slow.first);
}

TEST(test_snapshot_in_transit_keeps_no_more_than_fits)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 20, .catchup_entries = 1);
    uint64_t leader = return_slowly(c, 30, RAFT_MSG_SNAP);

    sim_isolate(c, slow.to, true);
    node_of(c, leader)->cfg.log_bytes = SPARE_BYTES;
    put_many(c, leader, 100);
    assert_true(node_of(c, leader)->log.bytes <= SPARE_BYTES);
    raft_message_release(&slow.first);
}

/* The entries after the old snapshot would be sent without compression. */
TEST(test_stale_snapshot_is_renewed_before_it_is_sent)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 50, .catchup_entries = 1);
    uint64_t leader = sim_elect(c);
    struct raftnode *rn = node_of(c, leader);

    sim_run(c, 5);
    sim_stop(c, sim_other(leader));
    put_many(c, leader, 70);
    uint64_t old = rn->newest.index;
    rn->applying.bytes += SPARE_LOG_BYTES;
    sim_run(c, 3);
    assert_int_equal(rn->newest.index, old);
    sim_start_now(c, sim_other(leader), false);
    sim_run(c, 5);
    assert_true(rn->newest.index > old);
    assert_int_equal(node_of(c, sim_other(leader))->newest.index,
                     rn->newest.index);
}
