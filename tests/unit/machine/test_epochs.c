/* Goal: each leader begins an epoch, and all members count exactly the writes
 * of clients in it. Method: whole clusters run in one process. */

#include "src/machine/epochs.h"

#include "proto/command.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define LEASE 7

static struct sim_cluster *c;

/* --- the cluster --- */

static struct raftnode *leader(void)
{
    return c->nodes[sim_elect(c)].node;
}

static void start(size_t n)
{
    c = CLUSTER(.n = n, .level = 3, .turn_items = 5, .snapshot_count = 20,
                .catchup_entries = 1);
    (void)leader();
    sim_run(c, 3 * SIM_ELECTION_TICKS);
}

static void hand_over(void)
{
    uint64_t next = sim_other(sim_elect(c));

    assert_true(raftnode_hand_over_to(leader(), next));
    sim_run(c, 2);
    assert_int_equal(sim_elect(c), next);
}

static void restart(uint64_t id)
{
    sim_stop(c, id);
    sim_start_now(c, id, false);
    sim_run(c, SIM_ELECTION_TICKS);
    (void)leader();
}

static const struct lineage *lineage(void)
{
    return machine_lineage(leader());
}

/* Return the writes of the present epoch. */
static uint64_t n_writes(void)
{
    assert_non_null(lineage_last(lineage()));
    return lineage_last(lineage())->n_writes;
}

static void expect_equal_lineages(void)
{
    struct buf expected = {0};

    sim_run(c, SIM_ELECTION_TICKS);
    lineage_encode(lineage(), &expected);
    for (uint64_t id = 1; id <= c->o.n; id++) {
        struct buf found = {0};

        lineage_encode(machine_lineage(c->nodes[id].node), &found);
        assert_true(bytes_equal(buf_bytes(&found), buf_bytes(&expected)));
        buf_release(&found);
    }
    buf_release(&expected);
}

/* --- requests --- */

static int outcome;

static void on_done(struct request *req, int rc)
{
    outcome = rc;
}

static int submit(struct command command)
{
    struct raftnode *rn = leader();
    struct kv_request req = {0};

    outcome = ERR_PENDING;
    kv_request_command(rn, &req, &command, on_done);
    raftnode_submit(rn, &req.base);
    sim_settle(c);
    assert_int_not_equal(outcome, ERR_PENDING);
    return outcome;
}

static int submit_op(struct txn_op op)
{
    return submit(
        (struct command){.kind = COMMAND_TXN, .txn = {.success = {&op, 1}}});
}

static int put_with_lease(const char *key, int64_t lease)
{
    return submit_op((struct txn_op){
        .kind = TXN_OP_PUT, .put = {.key = text_bytes(key), .lease = lease}});
}

static void put_keys(unsigned n)
{
    for (unsigned i = 0; i < n; i++) {
        char key[16];

        (void)snprintf(key, sizeof(key), "k%u", i);
        assert_int_equal(sim_put_now(c, sim_elect(c), key, "v"), 0);
    }
}

static int delete_keys(void)
{
    return submit_op((struct txn_op){
        .kind = TXN_OP_DELETE,
        .delete = {.key = text_bytes("k"), .range_end = text_bytes("l")}});
}

static int grant(uint64_t ttl)
{
    return submit((struct command){.kind = COMMAND_GRANT,
                                   .grant = {.id = LEASE, .ttl = ttl}});
}

static int revoke_lease(void)
{
    int64_t id = LEASE;

    return submit((struct command){.kind = COMMAND_REVOKE,
                                   .revoke = {.ids = &id, .n = 1}});
}

static int add_role(void)
{
    return submit((struct command){
        .kind = COMMAND_AUTH,
        .auth = {.kind = AUTH_ROLE_ADD, .name = text_bytes("readers")}});
}

/* --- epochs --- */

TEST(test_first_leader_of_a_new_cluster_begins_an_epoch)
{
    for (size_t n = 1; n <= 3; n += 2) {
        start(n);
        put_keys(2);
        assert_int_equal(n_writes(), 2);
        assert_false(lineage()->has_earlier_writes);
    }
}

TEST(test_each_leader_begins_an_epoch)
{
    start(3);
    hand_over();
    put_keys(2);
    size_t n_epochs = lineage()->n_epochs;
    uint64_t index = raftnode_last_index(leader());

    hand_over();
    put_keys(1);
    const struct epoch *last = lineage_last(lineage());

    assert_int_equal(lineage()->n_epochs, n_epochs + 1);
    assert_int_equal(last->kind, EPOCH_LEADER);
    assert_int_equal(last->term, raftnode_applied(leader()).term);
    assert_int_equal(last->first_index, index + 1);
    assert_int_equal(last->n_writes, 1);
    assert_int_equal(last[-1].n_writes, 2);
    assert_int_not_equal(last->id, last[-1].id);
    expect_equal_lineages();
}

TEST(test_clones_begin_different_epochs_in_one_term)
{
    start(1);
    struct kv_machine *m = machine_of(leader());
    struct raft_entry *of_original = epochs_first_entry(m, 9);

    m->chance++;
    struct raft_entry *of_clone = epochs_first_entry(m, 9);

    assert_false(
        bytes_equal(raft_entry_data(of_original), raft_entry_data(of_clone)));
    raft_entry_unref(of_original);
    raft_entry_unref(of_clone);
}

TEST(test_cluster_below_level_3_has_no_epochs)
{
    c = CLUSTER(.n = 3, .level = 2);
    hand_over();
    put_keys(1);
    assert_null(lineage_last(lineage()));
}

/* --- what counts as a write --- */

TEST(test_changes_of_keys_and_users_are_writes)
{
    start(1);
    assert_int_equal(grant(3600), 0);
    assert_int_equal(put_with_lease("a", LEASE), 0);
    assert_int_equal(n_writes(), 1);
    assert_int_equal(revoke_lease(), 0);
    assert_int_equal(n_writes(), 2);
    assert_int_equal(add_role(), 0);
    assert_int_equal(n_writes(), 3);
}

TEST(test_requests_that_change_no_key_are_no_writes)
{
    start(1);
    put_keys(1);
    assert_int_equal(add_role(), 0);
    assert_int_equal(delete_keys(), 0);
    assert_int_equal(n_writes(), 3);

    assert_int_equal(delete_keys(), 0);
    assert_int_equal(put_with_lease("a", LEASE), ERR_LEASE_NOT_FOUND);
    assert_int_equal(add_role(), ERR_ROLE_EXISTS);
    assert_int_equal(grant(3600), 0);
    assert_int_equal(revoke_lease(), 0);
    assert_int_equal(
        submit((struct command){.kind = COMMAND_COMPACTION, .compact_to = 2}),
        0);
    assert_int_equal(n_writes(), 3);
}

TEST(test_expiry_is_no_write)
{
    start(3);
    assert_int_equal(grant(2), 0);
    assert_int_equal(put_with_lease("a", LEASE), 0);
    sim_run(c, 10 * SIM_ELECTION_TICKS);
    assert_int_equal(kvstore_len(machine_store(leader())), 0);
    assert_int_equal(n_writes(), 1);
    expect_equal_lineages();
}

/* The nodes delete only a few keys in each turn. */
TEST(test_long_transaction_is_one_write)
{
    start(3);
    put_keys(40);
    assert_int_equal(delete_keys(), 0);
    assert_int_equal(n_writes(), 41);
    expect_equal_lineages();
}

TEST(test_uncommitted_writes_are_counted_apart)
{
    start(3);
    uint64_t id = sim_elect(c);
    struct raftnode *rn = leader();

    sim_isolate(c, id, true);
    (void)sim_put(c, id, "a", "1");
    (void)sim_put(c, id, "b", "1");
    sim_settle(c);
    assert_int_equal(machine_count_unapplied_writes(rn), 2);
    assert_int_equal(lineage_last(machine_lineage(rn))->n_writes, 0);
}

/* --- snapshots and restarts --- */

TEST(test_restart_counts_no_write_twice)
{
    for (unsigned n = 1; n <= 51; n += 50) { /* without and with a snapshot */
        start(1);
        put_keys(n);
        restart(1);
        assert_int_equal(lineage_last(lineage())[-1].n_writes, n);
        assert_int_equal(n_writes(), 0);
    }
}

TEST(test_snapshot_of_the_leader_brings_the_lineage)
{
    start(3);
    uint64_t away = sim_other(sim_elect(c));

    sim_isolate(c, away, true);
    put_keys(50);
    sim_run(c, 5 * SIM_ELECTION_TICKS);
    put_keys(50);
    sim_isolate(c, away, false);
    sim_run(c, 5 * SIM_ELECTION_TICKS);
    assert_int_equal(n_writes(), 100);
    expect_equal_lineages();
}

TEST(test_full_lineage_loses_its_oldest_epoch)
{
    start(1);
    put_keys(1);
    for (int i = 0; i < LINEAGE_EPOCHS_MAX; i++) {
        assert_false(lineage()->has_earlier_writes);
        restart(1);
    }
    assert_int_equal(lineage()->n_epochs, LINEAGE_EPOCHS_MAX);
    assert_true(lineage()->has_earlier_writes);
}

/* --- leaders of release 0.7 --- */

/* Hand over to a leader that begins no epoch. */
static void hand_over_to_release_0_7(void)
{
    struct raftnode *next = c->nodes[sim_other(sim_elect(c))].node;

    rawnode_set_first_entry(next->raw, NULL, NULL);
    hand_over();
}

TEST(test_older_leader_without_writes_leaves_the_lineage)
{
    start(3);
    put_keys(1);
    hand_over_to_release_0_7();
    assert_int_equal(n_writes(), 1);
}

TEST(test_write_under_an_older_leader_clears_the_lineage)
{
    start(3);
    put_keys(1);
    hand_over_to_release_0_7();
    put_keys(1);
    assert_null(lineage_last(lineage()));
    expect_equal_lineages();

    hand_over();
    assert_int_equal(lineage()->n_epochs, 1);
    assert_true(lineage()->has_earlier_writes);
}
