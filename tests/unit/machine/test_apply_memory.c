/* Check that short entries cannot take more memory than the members have. Whole
 * nodes run in one process, and we read what their stores count after each
 * round. */

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define WINDOW      (100 * KiB)
#define HISTORY     (256 * KiB)
#define VALUE_BYTES 10000
#define N_KEYS      8
#define N_TXNS      200

/* A cluster in which only member 3 is small. */
#define SMALL_MEMBER                                                           \
    .n = 3, .level = 3, .history_bytes = HISTORY,                              \
    .window_bytes = {[3] = WINDOW}, .room = {[3] = WINDOW * WINDOWS_PER_ROOM}

static const char keys[N_KEYS + 1] = "abcdefgh";
static struct sim_op ops[N_TXNS];

static struct raftnode *node_of(const struct sim_cluster *c, uint64_t id)
{
    return c->nodes[id].node;
}

static uint64_t memory_of(const struct sim_cluster *c, uint64_t id)
{
    return kvstore_memory(machine_store(node_of(c, id)));
}

static struct sim_cluster *led_by_1(struct sim_cluster *c)
{
    uint64_t leader = sim_elect(c);

    sim_run(c, 30);
    assert_true(leader == 1 || raftnode_hand_over_to(node_of(c, leader), 1));
    sim_run(c, 30);
    assert_int_equal(sim_elect(c), 1);
    return c;
}

/* Begin to give each key a value of `len` bytes. */
static void put_keys(struct sim_cluster *c, size_t len)
{
    char *value = xcalloc(1, len + 1);

    memset(value, 'v', len);
    for (size_t i = 0; i < N_KEYS; i++) {
        (void)sim_put(c, 1, (char[]){keys[i], '\0'}, value);
    }
    xfree(value);
}

/* Followers of release 0.7 forward writes without knowing their apply memory.
 */
static bool are_followers_old;

static void on_done(struct request *req, int rc)
{
    container_of(kv_request_of(req), struct sim_op, req)->rc = rc;
}

/* Submit a transaction that makes new versions of the first `n` keys. */
static void copy_keys(struct sim_cluster *c, uint64_t at, size_t n,
                      struct sim_op *op)
{
    struct txn_op puts[N_KEYS];
    struct command command = {.kind = COMMAND_TXN, .txn.success = {puts, n}};

    for (size_t i = 0; i < n; i++) {
        puts[i] = (struct txn_op){
            .kind = TXN_OP_PUT,
            .put = {.key = {(const uint8_t *)keys + i, 1},
                    .ignore_value = true},
        };
    }
    *op = (struct sim_op){.rc = ERR_PENDING};
    kv_request_command(node_of(c, at), &op->req, &command, on_done);
    if (are_followers_old && !raftnode_is_leader(node_of(c, at))) {
        op->req.base.apply_memory = 0;
    }
    raftnode_submit(node_of(c, at), &op->req.base);
}

static void copy_keys_often(struct sim_cluster *c, uint64_t at)
{
    are_followers_old = true;
    for (size_t i = 0; i < N_TXNS; i++) {
        copy_keys(c, at, N_KEYS, &ops[i]);
    }
    are_followers_old = false;
}

/* Run the cluster until it rests. Returns the most memory that the store of
 * member `id` has taken. */
static uint64_t peak_of(struct sim_cluster *c, uint64_t id)
{
    uint64_t peak = memory_of(c, id);

    while (sim_round(c)) {
        peak = max_u64(peak, memory_of(c, id));
    }
    return peak;
}

static void expect_all_applied(struct sim_cluster *c)
{
    sim_run(c, 5);
    for (size_t i = 0; i < N_TXNS; i++) {
        assert_int_equal(ops[i].rc, 0);
    }
    sim_expect_equal_maps(c);
}

/* All transactions together copy 16 MB, and their entries have 20 KB. A
 * follower forwards them in one message. */
TEST(test_copies_wait_for_the_smallest_window)
{
    for (uint64_t at = 1; at <= 3; at++) {
        struct sim_cluster *c =
            led_by_1(CLUSTER(SMALL_MEMBER, .window_bytes[1] = 2 * WINDOW));

        put_keys(c, VALUE_BYTES);
        sim_settle(c);
        copy_keys_often(c, at);
        assert_in_range(peak_of(c, 3), HISTORY, 2 * MiB);
        expect_all_applied(c);
    }
}

/* When the transactions arrive, the store does not have the long values yet. */
TEST(test_copies_of_unapplied_values_count)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(SMALL_MEMBER, .window_bytes[1] = 2 * WINDOW));

    put_keys(c, 1);
    sim_settle(c);
    put_keys(c, VALUE_BYTES);
    copy_keys_often(c, 1);
    assert_in_range(peak_of(c, 3), HISTORY, 2 * MiB);
    expect_all_applied(c);
}

/* A member gets the whole log at once if it has been away, and when it reads
 * the log at a start. */
TEST(test_replay_frees_copies_as_it_goes)
{
    struct sim_cluster *c = led_by_1(CLUSTER(
        SMALL_MEMBER, .window_bytes[1] = 2 * WINDOW, .turn_items = 256));

    put_keys(c, VALUE_BYTES);
    sim_settle(c);
    copy_keys_often(c, 1);
    expect_all_applied(c);
    sim_crash(c, 3, SIM_CRASH_DROP);
    sim_start_now(c, 3, false);
    assert_in_range(peak_of(c, 3), HISTORY, 2 * MiB);
    expect_all_applied(c);
}

/* Member 3 has accepted all entries before it begins to save a snapshot, which
 * keeps the replaced versions in memory. Only its log is written meanwhile. */
TEST(test_short_follower_applies_no_copies_while_it_saves)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(.n = 3, .level = 3, .history_bytes = HISTORY,
                         .late_writes = true, .turn_items = 64,
                         .window_bytes = {[3] = WINDOW}));
    struct raftnode *small = node_of(c, 3);

    put_keys(c, VALUE_BYTES);
    sim_settle(c);
    c->hung[3] = true;
    copy_keys_often(c, 1);
    sim_settle(c);
    small->take.is_lost = true;
    machine_limit_store(small, 1);
    sim_settle(c);
    while (sim_node_write(&c->nodes[3])) {
        sim_node_tell(&c->nodes[3]);
        sim_settle(c);
    }
    assert_int_equal(small->take.state, TAKE_SAVING);
    assert_int_equal(raftnode_commit_index(small),
                     raftnode_commit_index(node_of(c, 1)));
    assert_in_range(small->report.apply_memory, WINDOW, 2 * WINDOW);
    c->hung[3] = false;
    expect_all_applied(c);
}

TEST(test_transaction_that_copies_too_much_is_refused)
{
    struct sim_cluster *c = led_by_1(
        CLUSTER(.n = 3, .level = 3, .max_data = {0, GiB, GiB, 64 * MiB}));

    put_keys(c, MiB);
    sim_run(c, 5);
    uint64_t last = raftnode_last_index(node_of(c, 1));

    for (uint64_t at = 1; at <= 3; at++) {
        copy_keys(c, at, 6, &ops[0]);
        assert_int_equal(ops[0].rc, ERR_TOO_LARGE);
    }
    sim_settle(c);
    assert_int_equal(raftnode_last_index(node_of(c, 1)), last);
    copy_keys(c, 2, 4, &ops[0]);
    sim_run(c, 5);
    assert_int_equal(ops[0].rc, 0);
}

/* --- members that are short of memory --- */

static void overwrite(struct sim_cluster *c, unsigned n_times)
{
    for (unsigned i = 0; i < n_times; i++) {
        put_keys(c, VALUE_BYTES);
        sim_run(c, 2);
    }
}

/* Even without any history, the store would exceed its memory. */
TEST(test_history_is_cut_however_short_memory_is)
{
    for (uint64_t id = 1; id <= 2; id++) {
        struct sim_cluster *c =
            led_by_1(CLUSTER(.n = 3, .level = 3, .history_bytes = GiB,
                             .history_ticks = 100000));

        overwrite(c, 1);
        machine_limit_store(node_of(c, id), VALUE_BYTES);
        overwrite(c, 50);
        assert_in_range(kvstore_history_bytes(machine_store(node_of(c, id))), 0,
                        2 * N_KEYS * VALUE_BYTES);
    }
}

TEST(test_short_follower_gets_room_and_history_grows_again)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(.n = 3, .level = 3, .history_bytes = GiB,
                         .history_ticks = 100000));
    const struct kvstore *store = machine_store(node_of(c, 2));

    overwrite(c, 50);
    machine_limit_store(node_of(c, 2), 2 * MiB);
    assert_int_equal(sim_put_now(c, 2, "new", "x"), ERR_NO_SPACE);
    sim_run(c, 10);
    assert_int_equal(sim_put_now(c, 2, "new", "x"), 0);
    assert_in_range(kvstore_history_bytes(store), MiB / 2, 2 * MiB);

    machine_limit_store(node_of(c, 2), GiB);
    overwrite(c, 50);
    assert_in_range(kvstore_history_bytes(store), 4 * MiB, 6 * MiB);
}

/* Otherwise the small write would wait until 16 MB have been copied. */
TEST(test_a_follower_does_not_queue_all_copies_at_the_leader)
{
    struct sim_cluster *c =
        led_by_1(CLUSTER(SMALL_MEMBER, .window_bytes[1] = 2 * WINDOW));
    size_t n_earlier = 0;

    put_keys(c, VALUE_BYTES);
    sim_settle(c);
    for (size_t i = 0; i < N_TXNS; i++) {
        copy_keys(c, 3, N_KEYS, &ops[i]);
    }
    for (int i = 0; i < 3; i++) {
        (void)sim_round(c);
    }
    const struct sim_op *small = sim_put(c, 2, "small", "v");

    while (small->rc == ERR_PENDING && sim_round(c)) {
    }
    assert_int_equal(small->rc, 0);
    for (size_t i = 0; i < N_TXNS; i++) {
        n_earlier += ops[i].rc == 0;
    }
    assert_in_range(n_earlier, 0, N_TXNS / 10);
    expect_all_applied(c);
}
