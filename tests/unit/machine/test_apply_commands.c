/* Check that no client or snapshot gets a part of a long command, and that a
 * node completes the command after a crash. The nodes delete only a few keys at
 * a time, so that the tests can interrupt a deletion. */

#include "proto/command.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define N_KEYS 40

static void key_of(unsigned i, char out[8])
{
    (void)snprintf(out, 8, "k%02u", i);
}

static bool has_key(const struct raftnode *rn, unsigned i)
{
    struct bytes value;
    char key[8];

    key_of(i, key);
    return kvstore_get(machine_store(rn), text_bytes(key), &value);
}

static bool is_half_done(const struct raftnode *rn)
{
    return machine_of(rn)->running.is_running;
}

/* Write all keys. Returns the leader. */
static uint64_t begin(struct sim_cluster *c)
{
    uint64_t leader = sim_elect(c);
    char key[8];

    for (int i = 0; i < 30; i++) {
        sim_run(c, 1);
    }
    assert_true(kvstore_has_revisions(machine_store(c->nodes[leader].node)));
    for (unsigned i = 0; i < N_KEYS; i++) {
        key_of(i, key);
        assert_int_equal(sim_put_now(c, leader, key, "v"), 0);
    }
    return leader;
}

static unsigned n_done;

static void on_done(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
    assert_int_equal(kv_request_of(req)->result->responses[0].n_deleted,
                     N_KEYS);
    n_done++;
}

static void submit_deletion(struct raftnode *rn, struct kv_request *req)
{
    struct txn_op op = {
        .kind = TXN_OP_DELETE,
        .delete = {.key = text_bytes("k"), .range_end = text_bytes("l")},
    };
    struct command command = {.kind = COMMAND_TXN,
                              .txn = {.success = {&op, 1}}};

    n_done = 0;
    kv_request_command(rn, req, &command, on_done);
    raftnode_submit(rn, &req->base);
}

static void go_to_the_middle(struct sim_cluster *c, const struct raftnode *rn)
{
    unsigned n = 0;

    while (!is_half_done(rn)) {
        (void)sim_round(c);
        assert_true(n++ < 100);
    }
}

TEST(test_nobody_sees_a_part)
{
    struct sim_cluster *c =
        sim_begin(&(struct sim_options){.n = 1, .level = 3, .turn_items = 5});
    uint64_t leader = begin(c);
    struct raftnode *rn = c->nodes[leader].node;
    uint64_t revision = kvstore_revision(machine_store(rn));
    uint64_t applied = rn->applied;
    uint64_t newest = rn->newest.index;
    struct kv_request req = {0};
    unsigned n_turns = 0;

    submit_deletion(rn, &req);
    go_to_the_middle(c, rn);
    (void)raftnode_request_snapshot(rn);
    for (; is_half_done(rn); n_turns++) {
        assert_int_equal(kvstore_revision(machine_store(rn)), revision);
        assert_int_equal(kvstore_len(machine_store(rn)), N_KEYS);
        assert_true(has_key(rn, 0));
        assert_true(has_key(rn, N_KEYS - 1));
        assert_int_equal(rn->applied, applied);
        assert_int_equal(n_done, 0);
        assert_int_equal(rn->take.state, TAKE_NONE);
        assert_int_equal(rn->newest.index, newest); /* no snapshot was taken */
        bool more = raftnode_process(rn);
        assert_true(more || !is_half_done(rn));
    }
    assert_true(n_turns > N_KEYS / 10);
    assert_int_equal(n_done, 1);
    assert_int_equal(kvstore_revision(machine_store(rn)), revision + 1);
    assert_int_equal(kvstore_len(machine_store(rn)), 0);
    assert_int_equal(rn->applied, applied + 1);
}

/* After the crash, the node applies the whole deletion again. */
TEST(test_crash_in_the_middle)
{
    struct sim_cluster *c =
        sim_begin(&(struct sim_options){.n = 1, .level = 3, .turn_items = 5});
    uint64_t leader = begin(c);
    struct raftnode *rn = c->nodes[leader].node;
    uint64_t revision = kvstore_revision(machine_store(rn));
    struct kv_request req = {0};

    submit_deletion(rn, &req);
    go_to_the_middle(c, rn);
    raftnode_cancel(rn, &req.base);
    sim_crash(c, leader, SIM_CRASH_DROP);
    sim_start_now(c, leader, false);
    (void)sim_elect(c);
    sim_settle(c);
    rn = c->nodes[leader].node;
    assert_int_equal(kvstore_revision(machine_store(rn)), revision + 1);
    assert_int_equal(kvstore_len(machine_store(rn)), 0);
}

static void on_ok(struct request *req, int rc)
{
    (void)req;
    assert_int_equal(rc, 0);
}

static void submit(struct sim_cluster *c, struct raftnode *rn,
                   struct kv_request *req, struct command *command)
{
    kv_request_command(rn, req, command, on_ok);
    raftnode_submit(rn, &req->base);
    if (command->kind != COMMAND_REVOKE) {
        sim_settle(c);
    }
}

/* Each lease is revoked in a revision of its own, and watchers may read the
 * first of them before the command ends. They must have the right time. */
TEST(test_time_of_a_revocation)
{
    struct sim_cluster *c =
        sim_begin(&(struct sim_options){.n = 1, .level = 3, .turn_items = 5});
    uint64_t leader = begin(c);
    struct raftnode *rn = c->nodes[leader].node;
    int64_t ids[20];
    struct command revoke = {.kind = COMMAND_REVOKE,
                             .revoke = {.ids = ids, .n = ARRAY_LEN(ids)}};
    struct kv_request req = {0};
    uint64_t revision;
    unsigned n = 0;

    c->nodes[leader].wall_s = 1000;
    for_each_row (i, ids) {
        struct command grant = {.kind = COMMAND_GRANT,
                                .grant = {.id = (int64_t)i + 1, .ttl = 3600}};
        uint8_t key = (uint8_t)i;
        struct txn_op op = {.kind = TXN_OP_PUT,
                            .put = {.key = {&key, 1}, .lease = (int64_t)i + 1}};
        struct command put = {.kind = COMMAND_TXN,
                              .txn = {.success = {&op, 1}}};

        ids[i] = grant.grant.id;
        submit(c, rn, &req, &grant);
        submit(c, rn, &req, &put);
    }
    revision = kvstore_revision(machine_store(rn));
    c->nodes[leader].wall_s = 1100;
    submit(c, rn, &req, &revoke);
    go_to_the_middle(c, rn);
    for (; is_half_done(rn); (void)raftnode_process(rn)) {
        uint64_t now = kvstore_revision(machine_store(rn));

        n += now > revision;
        assert_int_equal(machine_origin_of(rn, now).second,
                         now > revision ? 1100 : 1000);
    }
    assert_true(n > 0);
    sim_settle(c);
    assert_int_equal(kvstore_revision(machine_store(rn)),
                     revision + ARRAY_LEN(ids));
}

/* The client disconnects during the deletion, and another client writes. */
TEST(test_members_end_alike)
{
    struct sim_cluster *c =
        sim_begin(&(struct sim_options){.n = 3, .level = 3, .turn_items = 5});
    uint64_t leader = begin(c);
    struct raftnode *rn = c->nodes[leader].node;
    struct kv_request req = {0};

    submit_deletion(rn, &req);
    go_to_the_middle(c, rn);
    raftnode_cancel(rn, &req.base);
    assert_int_equal(sim_put_now(c, sim_other(leader), "k05", "new"), 0);
    sim_settle(c);
    assert_int_equal(n_done, 0);
    assert_int_equal(kvstore_len(machine_store(rn)), 1);
    sim_expect_equal_maps(c);
}
