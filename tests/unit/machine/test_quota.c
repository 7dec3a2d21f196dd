/* Check that all members apply the smallest of their data limits. Whole nodes
 * run in one process (tests/lib/sim_cluster.h). */

#include "proto/peer_hello.h"
#include "src/base/text.h"
#include "src/kv/range_cursor.h"
#include "src/kv/kvstore.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define VALUE "0123456789012345678901234567890123456789"

static int put(struct sim_cluster *c, uint64_t at, int number)
{
    char key[16];

    (void)snprintf(key, sizeof(key), "/k%d", number);
    return sim_put_now(c, at, key, VALUE);
}

/* Write until a write is refused. Returns the number of keys. */
static int fill(struct sim_cluster *c, uint64_t at)
{
    int n = 0;
    int rc;

    while ((rc = put(c, at, n)) == 0) {
        n++;
        sim_run(c, 1);
        assert_in_range(n, 0, 1000);
    }
    assert_int_equal(rc, ERR_NO_SPACE);
    sim_run(c, 2);
    return n;
}

static const struct kvstore *store_of(const struct sim_cluster *c, uint64_t id)
{
    return machine_store(c->nodes[id].node);
}

static void assert_limit(struct sim_cluster *c, size_t n, uint64_t max_data)
{
    for (uint64_t id = 1; id <= n; id++) {
        assert_int_equal(kvstore_max_data(store_of(c, id)), max_data);
        assert_int_equal(kvstore_data_bytes(store_of(c, id)),
                         kvstore_data_bytes(store_of(c, 1)));
    }
}

static void restart(struct sim_cluster *c, uint64_t id, uint64_t max_data)
{
    sim_stop(c, id);
    c->o.max_data[id] = max_data;
    sim_start_now(c, id, false);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
}

TEST(test_smallest_limit_counts)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .max_data = {0, 30000, 9000, 20000});
    struct machine_data data;

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    /* With little data, no limit is logged. Earlier releases cannot read it. */
    assert_int_equal(put(c, 1, 0), 0);
    sim_run(c, 5);
    assert_limit(c, 3, 0);
    int n = fill(c, 1);
    assert_limit(c, 3, 9000);
    assert_true(kvstore_data_bytes(store_of(c, 1)) <=
                kvstore_share_of_keys(9000));
    for (uint64_t id = 1; id <= 3; id++) {
        machine_get_data(c->nodes[id].node, &data);
        assert_true(data.is_full);
        assert_false(data.is_short);
        assert_int_equal(data.member, 2);
        assert_int_equal(put(c, id, n), ERR_NO_SPACE);
        assert_int_equal(put(c, id, 0), 0); /* it adds no data */
    }
    restart(c, 2, 25000);
    assert_limit(c, 3, 20000);
    assert_int_equal(put(c, 1, n), 0);
    /* The limit is below the size of the stored data, so only writes that add
     * data are refused. */
    restart(c, 3, 1000);
    assert_limit(c, 3, 1000);
    assert_int_equal(put(c, 2, n + 1), ERR_NO_SPACE);
    assert_int_equal(put(c, 2, 0), 0);
}

TEST(test_large_write_does_not_make_the_store_full)
{
    static char large[15000];
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .max_data = {0, 120000, 120000, 120000});
    char why[SPACE_TEXT_MAX];
    struct machine_data data;

    memset(large, 'x', sizeof(large) - 1);
    sim_run(c, 400);
    for (int i = 0; i < 375; i++) {
        assert_int_equal(put(c, 1, i), 0);
    }
    sim_run(c, 30);
    assert_int_equal(sim_put_now(c, 1, "/large", large), ERR_NO_SPACE);
    sim_run(c, 2);
    for (uint64_t id = 1; id <= 3; id++) {
        machine_get_data(c->nodes[id].node, &data);
        assert_true(data.has_refused);
        assert_false(data.is_full);
        machine_explain_space(c->nodes[id].node, why);
        assert_contains(why, "small writes still work");
        assert_contains(why, " KiB of 97.7 KiB are free");
        assert_int_equal(put(c, id, 1000 + (int)id), 0);
    }
    (void)fill(c, 1);
    for (uint64_t id = 1; id <= 3; id++) {
        machine_get_data(c->nodes[id].node, &data);
        assert_true(data.is_full);
    }
}

/* While a member is away, the others accept no data for which it has no
 * room. */
TEST(test_member_away)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .max_data = {0, 30000, 30000, 9000});

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    (void)fill(c, 1);
    sim_stop(c, 3);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    assert_limit(c, 2, 9000);
    assert_int_equal(put(c, 1, 999), ERR_NO_SPACE);
    /* Without member 3, the limit may fall, but rises only to its limit. */
    restart(c, 2, 5000);
    assert_limit(c, 2, 5000);
    restart(c, 2, 30000);
    assert_limit(c, 2, 9000);
    c->o.max_data[3] = 20000;
    sim_start_now(c, 3, false);
    sim_run(c, 30);
    assert_limit(c, 3, 20000);
}

/* The others restart from their logs or from snapshots, before the store is
 * half full. They still know the limit of member 3, and log it without that
 * member. */
TEST(test_limit_of_a_member_that_is_away_outlives_restarts)
{
    for (unsigned snapshot_count = 0; snapshot_count <= 5;
         snapshot_count += 5) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .max_data = {0, 30000, 30000, 9000},
                    .snapshot_count = snapshot_count);
        struct machine_data data;

        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 30);
        sim_stop(c, 3);
        assert_int_not_equal(sim_elect(c), 0);
        for (int i = 0; i < 30; i++) {
            assert_int_equal(put(c, 1, 0), 0);
        }
        restart(c, 1, 30000);
        restart(c, 2, 30000);
        assert_limit(c, 2, 0);
        (void)fill(c, 1);
        assert_limit(c, 2, 9000);
        machine_get_data(c->nodes[1].node, &data);
        assert_int_equal(data.member, 3);
    }
}

/* The log has no limit yet, because the store was never half full. */
TEST(test_member_away_from_an_empty_store)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .max_data = {0, 30000, 30000, 9000});
    struct machine_data data;

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    sim_stop(c, 3);
    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    (void)fill(c, 1);
    machine_get_data(c->nodes[1].node, &data);
    assert_int_equal(data.max_data, 9000);
    assert_int_equal(data.member, 3);
    assert_true(data.bytes <= 9000);

    c->o.max_data[3] = 30000;
    sim_start_now(c, 3, false);
    sim_run(c, 30);
    assert_int_equal(put(c, 1, 999), 0);
}

/* Writes are refused even though the log contains no limit. */
TEST(test_below_level_3)
{
    for (uint64_t level = 1; level <= 2; level++) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = level, .max_data = {0, 9000, 9000, 9000});

        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 30);
        (void)fill(c, 1);
        assert_limit(c, 3, 0);
        assert_int_equal(put(c, 2, 0), 0);
    }
}

TEST(test_small_learner_gets_no_vote)
{
    struct sim_cluster *c =
        CLUSTER(.n = 2, .level = 3, .max_data = {0, 30000, 30000, 2000});

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(c, 1, i), 0);
    }
    (void)sim_member(c, 1, REQUEST_ADD_MEMBER, 3, c->urls[3]);
    sim_run(c, 5);
    sim_start_now(c, 3, true);
    sim_run(c, 100);
    const struct conf_state *cs = &c->nodes[1].node->conf_state;
    assert_true(id_list_contains(&cs->learners, 3));
    assert_int_equal(put(c, 1, 20), 0);
    sim_stop(c, 3);
    c->o.max_data[3] = 30000;
    sim_start_now(c, 3, true);
    sim_run(c, 100);
    assert_true(id_list_contains(&cs->voters, 3));
}

/* The old store is freed before the snapshot of the leader is read. */
TEST(test_no_room_for_two_stores)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .snapshot_count = 20, .catchup_entries = 1);
    uint64_t leader = sim_elect(c);
    uint64_t away = sim_other(leader);

    assert_int_equal(put(c, leader, 0), 0);
    sim_run(c, 5);
    sim_stop(c, away);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(put(c, leader, i), 0);
    }
    c->o.store_bytes = 1;
    sim_start_now(c, away, false);
    sim_run(c, 50);
    assert_int_equal(kvstore_len(store_of(c, away)), 100);
    assert_int_equal(kvstore_data_bytes(store_of(c, away)),
                     kvstore_data_bytes(store_of(c, leader)));
}

/* The learner would run out of memory while it gets the data, from the log or
 * as a snapshot. Therefore it gets none, and reports the reason. */
TEST(test_learner_without_the_memory_gets_no_data)
{
    for (unsigned snapshot_count = 0; snapshot_count <= 10;
         snapshot_count += 10) {
        struct sim_cluster *c =
            CLUSTER(.n = 2, .level = 3, .room = {0, 30000, 30000, 2000, 2000},
                    .snapshot_count = snapshot_count, .catchup_entries = 1);
        const char *why = "";

        assert_int_not_equal(sim_elect(c), 0);
        sim_run(c, 30);
        for (int i = 0; i < 20; i++) {
            assert_int_equal(put(c, 1, i), 0);
        }
        for (uint64_t id = 3; id <= 4; id++) {
            assert_int_equal(sim_member_now(c, 1, REQUEST_ADD_MEMBER, id), 0);
            sim_start_now(c, id, true);
        }
        sim_run(c, 100);
        for (uint64_t id = 3; id <= 4; id++) {
            assert_int_equal(kvstore_len(store_of(c, id)), 0);
            assert_false(raftnode_healthy(c->nodes[id].node, &why));
            assert_non_null(strstr(why, "too small for the cluster"));
        }
        assert_int_equal(put(c, 1, 20), 0);
        /* Snapshots are not taken for this learner again and again. */
        uint64_t newest = c->nodes[1].node->newest.index;
        for (int i = 0; i < 5; i++) {
            assert_int_equal(put(c, 1, i), 0);
        }
        assert_true(c->nodes[1].node->newest.index - newest <= 10);

        sim_stop(c, 3);
        c->o.room[3] = 30000;
        sim_start_now(c, 3, true);
        sim_run(c, 100);
        assert_true(raftnode_healthy(c->nodes[3].node, &why));
        assert_int_equal(kvstore_len(store_of(c, 3)), 21);
    }
}

/* A permanent learner already has data, which then outgrows its memory. */
TEST(test_data_outgrows_a_learner)
{
    struct sim_cluster *c =
        CLUSTER(.n = 2, .level = 3, .room = {0, 30000, 30000, 2000});
    const char *why = "";

    assert_int_not_equal(sim_elect(c), 0);
    sim_run(c, 30);
    struct sim_op *op = sim_member(c, 1, REQUEST_ADD_MEMBER, 3, c->urls[3]);
    op->req.base.learner = LEARNER_STAYS;
    sim_run(c, 5);
    sim_start_now(c, 3, true);
    sim_run(c, 30);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(put(c, 1, i), 0);
    }
    sim_run(c, 30);
    size_t n = kvstore_len(store_of(c, 3));
    assert_true(n > 0 && n < 20);
    assert_false(raftnode_healthy(c->nodes[3].node, &why));
    sim_stop(c, 3);
    c->o.room[3] = 30000;
    sim_start_now(c, 3, false);
    sim_run(c, 100);
    assert_true(raftnode_healthy(c->nodes[3].node, &why));
    assert_int_equal(kvstore_len(store_of(c, 3)), 20);
}

/* --- leases, users and roles --- */

static int last_rc;

static void on_done(struct request *req, int rc)
{
    (void)req;
    last_rc = rc;
}

/* Carry out a command at a member, and return its result. */
static int carry_out(struct sim_cluster *c, uint64_t at, struct command cmd)
{
    struct kv_request req = {0};

    last_rc = ERR_PENDING;
    kv_request_command(c->nodes[at].node, &req, &cmd, on_done);
    raftnode_submit(c->nodes[at].node, &req.base);
    sim_run(c, 1);
    assert_int_not_equal(last_rc, ERR_PENDING);
    return last_rc;
}

/* Create `key` with the lease 0x1f, under a condition on the key `compared`. */
static int put_leased(struct sim_cluster *c, const char *key,
                      const char *compared)
{
    struct txn_compare any = {.result = TXN_GREATER,
                              .target = TXN_CREATE,
                              .key = text_bytes(compared),
                              .number = -1};
    struct txn_op op = {.kind = TXN_OP_PUT,
                        .put = {.key = text_bytes(key),
                                .value = text_bytes(VALUE),
                                .lease = 0x1f}};

    return carry_out(
        c, 2,
        (struct command){
            .kind = COMMAND_TXN,
            .txn = {.compares = &any, .n_compares = 1, .success = {&op, 1}}});
}

static struct sim_cluster *full_cluster_with_a_lease(void)
{
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .max_data = {0, 24000, 24000, 24000});
    struct command grant = {.kind = COMMAND_GRANT, .grant = {0x1f, 100000}};

    sim_run(c, 400);
    (void)fill(c, 1);
    assert_int_equal(carry_out(c, 1, grant), 0);
    return c;
}

TEST(test_full_store_has_room_for_some_locks)
{
    struct sim_cluster *c = full_cluster_with_a_lease();
    char ticket[16];
    int n = 0;

    assert_int_equal(put_leased(c, "/l", "/l"), ERR_NO_SPACE);
    assert_int_equal(put_leased(c, "/l/20", "/l/20"), ERR_NO_SPACE);
    assert_int_equal(put_leased(c, "/l/1f", "/l/1f"), 0);
    assert_int_equal(put_leased(c, "/l", "/l/1f"), 0);
    assert_int_equal(put(c, 1, 1000), ERR_NO_SPACE);
    do {
        assert_true(++n < 100);
        (void)snprintf(ticket, sizeof(ticket), "/l%d/1f", n);
    } while (put_leased(c, ticket, ticket) == 0);
    assert_int_equal(last_rc, ERR_NO_SPACE);
    sim_run(c, 2);
    assert_limit(c, 3, 24000);
    assert_in_range(kvstore_data_bytes(store_of(c, 1)), 21000, 22500);
}

/* In the second round a member is away, so that no limit can be logged. */
TEST(test_leases_count_as_data)
{
    for (uint64_t n = 3; n >= 2; n--) {
        struct sim_cluster *c =
            CLUSTER(.n = 3, .level = 3, .max_data = {0, 12000, 12000, 12000});
        struct command grant = {.kind = COMMAND_GRANT, .grant = {1, 100000}};
        char why[SPACE_TEXT_MAX];
        struct machine_data data;

        if (n == 2) {
            sim_stop(c, 3);
            assert_true(sim_force_founding(c, 1));
        }
        sim_run(c, 400);
        while (carry_out(c, 1, grant) == 0) {
            assert_true(++grant.grant.id < 100);
        }
        assert_int_equal(last_rc, ERR_NO_SPACE);
        sim_run(c, 2);
        assert_limit(c, (size_t)n, n == 3 ? 12000 : 0);
        for (uint64_t id = 1; id <= n; id++) {
            machine_get_data(c->nodes[id].node, &data);
            assert_in_range(data.bytes, 10000, 12000);
            assert_int_equal(data.lease_bytes, data.bytes);
            assert_true(data.is_full);
            machine_explain_space(c->nodes[id].node, why);
            assert_non_null(strstr(why, "leases take"));
            assert_non_null(strstr(why, "revoke leases"));
            assert_int_equal(put(c, id, 0), ERR_NO_SPACE);
        }
        for (int64_t id = 1; id < 30; id++) {
            struct command revoke = {.kind = COMMAND_REVOKE,
                                     .revoke = {.ids = &id, .n = 1}};

            assert_int_equal(carry_out(c, 2, revoke), 0);
        }
        /* Keys get only the space that the other leases leave. */
        assert_in_range(fill(c, 1), 10, 25);
    }
}

TEST(test_roles_are_limited)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .max_data = {0, 12000});
    static uint8_t name[100000];
    struct command cmd = {
        .kind = COMMAND_AUTH,
        .auth = {.kind = AUTH_ROLE_ADD, .name = {name, sizeof(name)}}};

    sim_run(c, 30);
    while (carry_out(c, 1, cmd) == 0) {
        assert_true(++name[0] < 20);
    }
    assert_int_equal(last_rc, ERR_NO_SPACE);
    assert_non_null(strstr(c->nodes[1].last_error, "users and roles take"));
    name[0] = 0;
    cmd.auth.kind = AUTH_ROLE_DELETE;
    assert_int_equal(carry_out(c, 1, cmd), 0);
    cmd.auth.kind = AUTH_ROLE_ADD;
    assert_int_equal(carry_out(c, 1, cmd), 0);
}

static void overwrite(struct sim_cluster *c, int n)
{
    for (int i = 0; i < n; i++) {
        assert_int_equal(put(c, 1, i), 0);
    }
}

/* A view keeps the versions that are overwritten while it exists. */
TEST(test_a_busy_store_frees_memory_as_the_turns_come)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .snapshot_count = 100000);
    struct raftnode *rn = c->nodes[sim_elect(c)].node;
    uint64_t index;
    uint64_t term;

    overwrite(c, 4000);
    struct kv_view *view = machine_freeze(rn, &index, &term);

    overwrite(c, 4000);
    sim_run(c, 1);
    kv_view_free(view);
    overwrite(c, 2);
    assert_false(kvstore_is_tidy(store_of(c, 1)));
    assert_false(machine_is_tidying(rn));
    sim_run(c, 1);
    assert_true(machine_is_tidying(rn));
}

/* Delete `n_keys` large values in one revision, and write them again. Returns
 * after how many writes the store still has it for a watcher that stalls. */
static size_t count_writes_until_dropped(uint8_t n_keys)
{
    static const struct watch_owner stalled = {.go_on = watcher_pause};
    static const uint8_t value[100 * KiB];
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .store_bytes = 8 * MiB,
                                    .history_bytes = MiB);
    struct watch_hub *hub = machine_watches(c->nodes[sim_elect(c)].node);
    struct kvstore *store = hub->store;
    struct watcher w;
    size_t n = 0;

    assert_int_equal(put(c, 1, 0), 0);
    kvstore_keep_loaded(store);
    for (uint8_t key = 'A'; key < 'A' + n_keys; key++) {
        (void)kvstore_set(store, (struct bytes){&key, 1},
                          (struct bytes){value, sizeof(value)});
    }
    struct kv_change deletion = {.revision = kvstore_revision(store) + 1,
                                 .is_deletion = true};

    watcher_start_prefix(&w, hub, &stalled, (struct bytes){0},
                         deletion.revision);
    for (uint8_t key = 'A'; key < 'A' + n_keys; key++) {
        deletion.pair.key = (struct bytes){&key, 1};
        kvstore_load(store, &deletion);
    }
    for (uint8_t key = 'A'; key < 'A' + n_keys; key++) {
        uint64_t revision = kvstore_set(store, (struct bytes){&key, 1},
                                        (struct bytes){value, sizeof(value)});

        assert_int_equal(kvstore_compact(store, revision), 0);
        (void)watch_hub_turn(hub, 0);
        kvstore_tidy(store, SIZE_MAX);
        assert_in_range(kvstore_memory(store), 0, c->o.store_bytes);
        n += kvstore_oldest(store) <= deletion.revision;
    }
    assert_true(watcher_is_lost(&w));
    watcher_stop(&w);
    return n;
}

TEST(test_stalled_watcher_keeps_a_deletion_only_in_spare_memory)
{
    assert_in_range(count_writes_until_dropped(50), 11, 21);
}

/* A deletion in a full store is compacted at once, so even a fast watcher may
 * not have read it yet. */
TEST(test_full_store_keeps_a_deletion_until_it_grows)
{
    assert_in_range(count_writes_until_dropped(73), 2, 4);
}

TEST(test_history_yields_memory_without_writes)
{
    static const uint8_t value[100 * KiB];
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .store_bytes = 4 * MiB,
                                    .history_bytes = 64 * MiB);
    struct kvstore *store = machine_watches(c->nodes[sim_elect(c)].node)->store;

    assert_int_equal(put(c, 1, 0), 0);
    for (int i = 0; i < 50; i++) {
        (void)kvstore_set(store, (struct bytes){value, 1},
                          (struct bytes){value, sizeof(value)});
    }
    assert_true(kvstore_memory(store) > c->o.store_bytes);
    sim_run(c, 30);
    assert_in_range(kvstore_memory(store), 2 * MiB, c->o.store_bytes);
}

TEST(test_history_yields_memory_before_writes_are_refused)
{
    static const uint8_t value[50 * KiB];
    struct sim_cluster *c =
        CLUSTER(.n = 1, .level = 3, .history_bytes = 64 * MiB);
    struct raftnode *node = c->nodes[sim_elect(c)].node;
    struct kvstore *store = machine_watches(node)->store;
    struct machine_data data;

    assert_int_equal(put(c, 1, 0), 0);
    machine_limit_store(node, 4 * MiB);
    for (int i = 0; i < 200; i++) {
        (void)kvstore_set(store, (struct bytes){value, 1},
                          (struct bytes){value, sizeof(value)});
        machine_get_data(node, &data);
        assert_false(data.is_short);
        sim_run(c, 2);
    }
    assert_true(kvstore_history_bytes(store) > 2 * MiB);
}

TEST(test_slow_list_yields_memory_before_writes_are_refused)
{
    static const uint8_t value[100 * KiB];
    static const struct txn_range all = {.limit = 0};
    struct sim_cluster *c =
        CLUSTER(.n = 1, .level = 3, .history_bytes = 64 * MiB);
    struct raftnode *node = c->nodes[sim_elect(c)].node;
    struct kvstore *store = machine_watches(node)->store;
    struct kv_cursor *list;
    uint8_t key;

    assert_int_equal(put(c, 1, 0), 0);
    for (key = 'A'; key < 'A' + 40; key++) {
        (void)kvstore_set(store, (struct bytes){&key, 1},
                          (struct bytes){value, sizeof(value)});
    }
    assert_int_equal(kv_cursor_open(store, &all, true, &list), 0);
    kv_cursor_hold(list);
    key = 'A';
    for (int i = 0; i < 2; i++) {
        (void)kvstore_set(store, (struct bytes){&key, 1},
                          (struct bytes){value, 1});
    }
    assert_int_equal(kvstore_compact(store, kvstore_revision(store)), 0);
    sim_run(c, 5);
    assert_true(kvstore_list_bytes(store) >= sizeof(value));

    machine_limit_store(node, kvstore_memory(store) - sizeof(value) / 4);
    sim_run(c, 5);
    assert_int_equal(put(c, 1, 1), 0);
    assert_int_equal(kvstore_list_bytes(store), 0);
    kv_cursor_close(list);
}
