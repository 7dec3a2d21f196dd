/* Check that a lease ends when its time is over, and that no other lease ends
 * in its place. Whole nodes run in one process (tests/lib/sim_cluster.h). The
 * leader is cut off while the lease expires, so that its log has entries that
 * are not applied. */

#include "proto/command.h"
#include "src/base/endian.h"
#include "src/kv/kvstore.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define LEASE       4
#define TTL_SECONDS 2
#define TICKS       (TTL_SECONDS * 10)

static void on_done(struct request *req, int rc)
{
    (void)req;
    (void)rc;
}

static void submit(struct sim_cluster *c, uint64_t leader,
                   struct kv_request *req, struct command cmd)
{
    struct raftnode *rn = c->nodes[leader].node;

    kv_request_command(rn, req, &cmd, on_done);
    raftnode_submit(rn, &req->base);
    sim_settle(c);
}

static struct command grant(void)
{
    return (struct command){.kind = COMMAND_GRANT,
                            .grant = {LEASE, TTL_SECONDS}};
}

static bool exists(const struct sim_cluster *c, uint64_t id)
{
    uint64_t ttl;

    return kvstore_lease_ttl(machine_store(c->nodes[id].node), LEASE, &ttl);
}

TEST(test_a_lease_ends)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    struct kv_request req = {0};

    sim_run(c, 20);
    submit(c, leader, &req, grant());
    sim_run(c, TICKS);
    assert_true(exists(c, leader));
    sim_run(c, 2);
    assert_false(exists(c, leader));
}

struct question {
    struct kv_request req;
    int rc;
};

static void on_answer(struct request *req, int rc)
{
    container_of(req, struct question, req)->rc = rc;
}

static void ask(struct sim_cluster *c, uint64_t id, bool renews,
                struct question *q)
{
    struct raftnode *rn = c->nodes[id].node;

    q->rc = 1;
    kv_request_lease(rn, &q->req, LEASE, renews, on_answer);
    raftnode_submit(rn, &q->req.base);
    sim_settle(c);
}

/* Return the remaining time of the lease in ms, or an error. */
static int64_t answer_of(const struct question *q)
{
    assert_int_not_equal(q->rc, 1);
    return q->rc == 0 ? (int64_t)kv_request_left_ms(&q->req) : q->rc;
}

static int64_t remaining_ms(struct sim_cluster *c, uint64_t id, bool renews)
{
    struct question q;

    ask(c, id, renews, &q);
    return answer_of(&q);
}

/* Like remaining_ms, but end the loss of messages and the hanging of disks
 * after the leader has received the question. */
static int64_t remaining_ms_after_faults(struct sim_cluster *c, uint64_t id,
                                         bool renews)
{
    struct question q;

    ask(c, id, renews, &q);
    c->lost = 0;
    memset(c->hung, 0, sizeof(c->hung));
    sim_run(c, 2);
    return answer_of(&q);
}

/* The follower commits the revocation before its leader does. */
TEST(test_a_lease_that_was_revoked_at_a_follower_is_not_renewed)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = sim_other(leader);
    struct kv_request req = {0};

    sim_run(c, 20);
    submit(c, leader, &req, grant());
    c->nodes[other].is_distant = true;
    c->lost = RAFT_MSG_APP_RESP;
    submit(c, other, &req,
           (struct command){.kind = COMMAND_REVOKE,
                            .revoke = {.ids = (int64_t[]){LEASE}, .n = 1}});
    assert_true(exists(c, leader));
    assert_false(exists(c, other));
    assert_int_equal(remaining_ms_after_faults(c, other, true),
                     ERR_LEASE_NOT_FOUND);
}

/* Every node can report the remaining time. Only the leader measures it. */
TEST(test_a_lease_is_renewed)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    uint64_t other = leader % 3 + 1;
    struct kv_request req = {0};

    sim_run(c, 20);
    assert_int_equal(remaining_ms(c, leader, true), ERR_LEASE_NOT_FOUND);
    assert_int_equal(remaining_ms(c, other, false), ERR_LEASE_NOT_FOUND);
    submit(c, leader, &req, grant());
    sim_run(c, TICKS / 2);
    assert_in_range(remaining_ms(c, other, false), 1,
                    TTL_SECONDS * 1000 / 2 + 100);
    assert_int_equal(remaining_ms(c, leader, false),
                     remaining_ms(c, other, false));
    assert_int_equal(remaining_ms(c, other, true), TTL_SECONDS * 1000);
    sim_run(c, TICKS - 1);
    assert_int_equal(remaining_ms(c, leader, true), TTL_SECONDS * 1000);
    sim_run(c, TICKS);
    assert_true(exists(c, leader));
    sim_run(c, 2);
    assert_int_equal(remaining_ms(c, other, true), ERR_LEASE_NOT_FOUND);
}

/* The end of the lease is already in the log, and cannot be undone. */
TEST(test_a_lease_that_ends_is_not_renewed)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    struct kv_request req = {0};

    sim_run(c, 20);
    submit(c, leader, &req, grant());
    sim_run(c, TICKS - 1);
    sim_isolate(c, leader, true);
    sim_run(c, 3);
    assert_true(exists(c, leader));
    assert_true(lessor_remaining(machine_of(c->nodes[leader].node), LEASE,
                                 true) == LEASE_UNANSWERED);
    sim_isolate(c, leader, false);
    assert_int_equal(remaining_ms_after_faults(c, leader, true),
                     ERR_LEASE_NOT_FOUND);
}

TEST(test_a_lease_that_was_granted_again)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);
    uint64_t leader = sim_elect(c);
    int64_t id = LEASE;
    struct kv_request reqs[3] = {0};

    sim_run(c, 20);
    submit(c, leader, &reqs[0], grant());
    sim_run(c, TICKS - 3);
    sim_isolate(c, leader, true);
    submit(c, leader, &reqs[1],
           (struct command){.kind = COMMAND_REVOKE,
                            .revoke = {.ids = &id, .n = 1}});
    submit(c, leader, &reqs[2], grant());
    sim_run(c, 5); /* the first lease expires */
    sim_isolate(c, leader, false);
    sim_run(c, 5);
    assert_int_equal(raftnode_leader(c->nodes[1].node), leader);
    assert_true(list_is_empty(&c->nodes[leader].node->requests.due));
    assert_true(exists(c, leader));
    sim_run(c, TICKS);
    assert_false(exists(c, leader));
}

/* --- changes of the leader --- */

#define QUIET (TICKS / 2) /* ticks until the remaining time is logged */

static struct sim_cluster *with_lease(uint64_t *leader)
{
    static struct kv_request req;
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3, .late_writes = true);

    *leader = sim_elect(c);
    sim_run(c, 20);
    submit(c, *leader, &req, grant());
    return c;
}

/* Let the process of the leader end. Returns the next leader, which is elected
 * at once. */
static uint64_t lose(struct sim_cluster *c, uint64_t leader)
{
    uint64_t next = leader % 3 + 1;

    sim_crash(c, leader, SIM_CRASH_DROP);
    for (uint64_t id = 1; id <= 3; id++) {
        if (id != leader && c->nodes[id].node != NULL) {
            raftnode_report_gone(c->nodes[id].node, leader);
        }
    }
    sim_settle(c);
    while (raftnode_leader(c->nodes[next].node) == RAFT_NONE) {
        assert_int_not_equal(sim_end_timer(c), 0);
    }
    return raftnode_leader(c->nodes[next].node);
}

static uint64_t follower(const struct sim_cluster *c, uint64_t leader)
{
    uint64_t id = leader % 3 + 1;

    return c->nodes[id].node != NULL ? id : id % 3 + 1;
}

static unsigned ticks_left(struct sim_cluster *c, uint64_t id)
{
    unsigned n = 0;

    for (; exists(c, id); n++) {
        assert_true(n < 3 * TICKS);
        sim_run(c, 1);
    }
    return n;
}

/* A new leader counts down from the remaining time that was last logged. */
TEST(test_remaining_time_under_a_new_leader)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    leader = lose(c, leader);
    assert_in_range(remaining_ms(c, leader, false), 400,
                    TTL_SECONDS * 1000 / 2 + 100);
    assert_int_equal(remaining_ms(c, leader, false),
                     remaining_ms(c, follower(c, leader), false));
    assert_in_range(ticks_left(c, leader), 3, QUIET + 2);
}

/* A new leader immediately logs the remaining time of each lease. */
TEST(test_two_changes_of_the_leader)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, QUIET + 2);
    uint64_t first = leader;
    leader = lose(c, leader);
    sim_start_now(c, first, false);
    sim_run(c, 2);
    leader = lose(c, leader);
    assert_in_range(ticks_left(c, leader), QUIET - 4, QUIET + 2);
}

/* The log states that half of the time is left when the client renews the
 * lease. */
TEST(test_a_late_renewal_outlives_the_leader)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    assert_int_equal(remaining_ms(c, follower(c, leader), true),
                     TTL_SECONDS * 1000);
    sim_run(c, 1);
    leader = lose(c, leader);
    assert_in_range(ticks_left(c, leader), TICKS - 1, TICKS + 2);
}

/* The client gets no response before the renewal is in the log. Otherwise, the
 * next leader could end the lease too early. */
TEST(test_a_late_renewal_waits_for_the_log)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    struct raftnode *rn = c->nodes[leader].node;
    struct question q = {.rc = 1};

    sim_run(c, QUIET + 2);
    sim_isolate(c, leader, true);
    assert_true(lessor_remaining(machine_of(rn), LEASE, true) ==
                LEASE_UNANSWERED);
    assert_true(lessor_remaining(machine_of(rn), LEASE, true) ==
                LEASE_UNANSWERED);
    assert_in_range(lessor_remaining(machine_of(rn), LEASE, false), 100,
                    TTL_SECONDS * 1000 / 2);
    sim_isolate(c, leader, false);
    kv_request_lease(rn, &q.req, LEASE, true, on_answer);
    raftnode_submit(rn, &q.req.base);
    sim_run(c, 2);
    assert_int_equal(q.rc, 0);
    assert_int_equal(kv_request_left_ms(&q.req), TTL_SECONDS * 1000);
}

static void skip_work(void *machine)
{
    (void)machine;
}

static bool have_no_work(void *machine)
{
    (void)machine;
    return false;
}

static uint64_t hand_over(struct sim_cluster *c, uint64_t leader)
{
    uint64_t next = follower(c, leader);

    assert_true(raftnode_hand_over_to(c->nodes[leader].node, next));
    sim_settle(c);
    assert_true(raftnode_is_leader(c->nodes[next].node));
    return next;
}

/* Hand over to a node that logs no times of leases, like one that is
 * stopping. */
static uint64_t hand_over_to_idle(struct sim_cluster *c, uint64_t leader)
{
    c->nodes[follower(c, leader)].node->machine.turn = skip_work;
    c->nodes[follower(c, leader)].node->machine.has_work = have_no_work;
    return hand_over(c, leader);
}

TEST(test_a_record_outlives_a_leader_that_does_not_copy_it)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    leader = hand_over(c, hand_over_to_idle(c, leader));
    assert_in_range(ticks_left(c, leader), 3, QUIET + 2);
}

TEST(test_a_renewal_replaces_the_record_of_an_earlier_term)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    leader = hand_over_to_idle(c, leader);
    c->nodes[leader].node->machine.turn =
        c->nodes[follower(c, leader)].node->machine.turn;
    assert_int_equal(remaining_ms(c, leader, true), TTL_SECONDS * 1000);
    leader = hand_over(c, leader);
    assert_in_range(ticks_left(c, leader), TICKS, TICKS + 2);
}

/* A leader of an earlier release may have renewed the lease without an
 * entry. */
TEST(test_a_term_without_the_promise_invalidates_records)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    rawnode_set_first_entry(c->nodes[follower(c, leader)].node->raw, NULL,
                            NULL);
    leader = hand_over(c, hand_over_to_idle(c, leader));
    assert_in_range(ticks_left(c, leader), TICKS, TICKS + 2);
}

static void restart_from_snapshot(struct sim_cluster *c, uint64_t id)
{
    raftnode_schedule_snapshot(c->nodes[id].node);
    sim_run(c, 1);
    sim_stop(c, id);
    sim_start_now(c, id, false);
    sim_run(c, 2);
    assert_true(
        kv_lease_of_timer(
            kvstore_lease_timer(machine_of(c->nodes[id].node)->store, LEASE))
            .is_from_snapshot);
}

TEST(test_a_snapshot_keeps_what_is_left)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, QUIET + 2);
    restart_from_snapshot(c, follower(c, leader));
    leader = hand_over(c, leader);
    assert_in_range(ticks_left(c, leader), 5, QUIET + 2);
}

/* A small snapshot arrives in memory, not in a file. */
TEST(test_a_received_snapshot_keeps_what_is_left)
{
    static struct kv_request req;
    struct sim_cluster *c =
        CLUSTER(.n = 3, .level = 3, .catchup_entries = 1, .spare_log_bytes = 1);
    uint64_t leader = sim_elect(c);
    uint64_t next = follower(c, leader);

    sim_run(c, 20);
    sim_stop(c, next);
    submit(c, leader, &req, grant());
    sim_run(c, QUIET + 2);
    raftnode_schedule_snapshot(c->nodes[leader].node);
    sim_run(c, 1);
    sim_start_now(c, next, false);
    sim_run(c, 2);

    struct kv_machine *m = machine_of(c->nodes[next].node);
    struct kv_lease lease =
        kv_lease_of_timer(kvstore_lease_timer(m->store, LEASE));

    assert_true(lease.is_from_snapshot);
    assert_in_range(lease_checkpoints_left_ms(m, &lease), 1, TTL_SECONDS * 500);
}

/* Freeze the store like release 0.6, whose snapshots have no records. */
static struct machine_image *freeze_without_records(void *machine)
{
    struct kv_machine *m = machine;
    struct lease_record none = {0};

    kvstore_set_lease_record(m->store, LEASE, none);
    return snapshots_freeze(m);
}

TEST(test_a_renewal_replaces_a_record_that_the_leader_lacks)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    uint64_t next = follower(c, leader);

    sim_run(c, QUIET + 2);
    c->nodes[next].node->machine.freeze = freeze_without_records;
    restart_from_snapshot(c, next);
    leader = hand_over(c, leader);
    assert_int_equal(remaining_ms(c, leader, true), TTL_SECONDS * 1000);
    leader = hand_over(c, leader);
    assert_in_range(ticks_left(c, leader), TICKS, TICKS + 2);
}

/* Leases that are renewed in time make no entries in the log. */
TEST(test_renewals_in_time_write_nothing)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    uint64_t applied = c->nodes[leader].node->applied;

    for (unsigned i = 0; i < 10; i++) {
        sim_run(c, TICKS / 3);
        assert_int_equal(remaining_ms(c, leader, true), TTL_SECONDS * 1000);
    }
    assert_int_equal(c->nodes[leader].node->applied, applied);
}

/* The remaining time of the lease is in the log. */
TEST(test_a_restart_of_all_keeps_what_is_left)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    sim_run(c, TICKS - 3);
    for (uint64_t id = 1; id <= 3; id++) {
        sim_crash(c, id, SIM_CRASH_DROP);
    }
    sim_start_all(c);
    leader = sim_elect(c);
    assert_int_not_equal(leader, 0);
    assert_in_range(ticks_left(c, leader), 1, QUIET + 2);
}

/* --- a leader whose state is older than that of a follower --- */

#define LONG_TTL_MS 600000

/* Revoke the lease at node `id`, and grant a longer one with the same id. */
static void replace_lease(struct sim_cluster *c, uint64_t id)
{
    struct kv_request req = {0};
    uint64_t ttl = 0;

    submit(c, id, &req,
           (struct command){.kind = COMMAND_REVOKE,
                            .revoke = {.ids = (int64_t[]){LEASE}, .n = 1}});
    assert_false(exists(c, id));
    submit(c, id, &req,
           (struct command){.kind = COMMAND_GRANT,
                            .grant = {LEASE, LONG_TTL_MS / 1000}});
    assert_true(
        kvstore_lease_ttl(machine_store(c->nodes[id].node), LEASE, &ttl));
    assert_int_equal(ttl, LONG_TTL_MS / 1000);
}

/* Try renewals and queries at each member. The leader still has the earlier
 * lease, which is `age` ticks old [raft-rules FC-6]. */
static void expect_lease_of_follower(unsigned age)
{
    for (unsigned i = 0; i < 6; i++) {
        uint64_t leader;
        struct sim_cluster *c = with_lease(&leader);

        c->nodes[sim_other(leader)].is_distant = true;
        sim_run(c, age - 2);
        c->lost = RAFT_MSG_APP_RESP;
        sim_run(c, 2);
        replace_lease(c, sim_other(leader));
        assert_in_range(remaining_ms_after_faults(c, 1 + i / 2, i % 2 == 0),
                        LONG_TTL_MS - 200, LONG_TTL_MS + 100);
    }
}

TEST(test_a_follower_commits_the_successor_of_an_expired_lease)
{
    expect_lease_of_follower(TICKS + 2);
}

TEST(test_a_follower_commits_the_successor_of_a_running_lease)
{
    expect_lease_of_follower(2);
}

/* The leader commits the grant, but cannot apply it before it is on disk. */
TEST(test_a_leader_with_a_slow_disk_answers_for_the_new_lease)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);

    c->hung[leader] = true;
    replace_lease(c, sim_other(leader));
    assert_in_range(remaining_ms_after_faults(c, sim_other(leader), false),
                    LONG_TTL_MS - 200, LONG_TTL_MS + 100);
}

/* The renewal of the earlier lease must not become a record of the new one. */
TEST(test_a_late_renewal_does_not_shorten_the_successor_of_a_lease)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    struct kv_machine *m = machine_of(c->nodes[leader].node);

    sim_run(c, QUIET + 2);
    c->hung[leader] = true;
    replace_lease(c, sim_other(leader));
    assert_true(lessor_remaining(m, LEASE, true) == LEASE_UNANSWERED);
    c->hung[leader] = false;
    sim_run(c, 2);
    leader = hand_over(c, leader);
    assert_true(remaining_ms(c, leader, false) >= LONG_TTL_MS - 200);
}

TEST(test_a_renewal_counts_while_its_answer_waits)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    struct kv_machine *m = machine_of(c->nodes[leader].node);
    static struct question q;

    sim_run(c, QUIET - 2);
    c->hung[leader] = true;
    assert_int_equal(sim_put_now(c, sim_other(leader), "/a", "1"), 0);
    ask(c, sim_other(leader), true, &q);
    assert_int_equal(q.rc, 1);
    assert_true(lessor_remaining(m, LEASE, false) >= TTL_SECONDS * 1000);

    /* The disk does not recover, so the next leader answers. */
    sim_run(c, 3 * TICKS);
    assert_false(raftnode_is_leader(c->nodes[leader].node));
    assert_int_equal(answer_of(&q), TTL_SECONDS * 1000);
    c->hung[leader] = false;
    sim_settle(c);
}

/* The revocation is lost with the leader, so the lease lives on. */
TEST(test_an_uncommitted_expiry_is_not_reported)
{
    uint64_t leader;
    struct sim_cluster *c = with_lease(&leader);
    struct question q;

    sim_run(c, TICKS);
    c->lost = RAFT_MSG_APP;
    sim_run(c, 2);
    ask(c, sim_other(leader), true, &q);
    c->lost = 0;
    leader = lose(c, leader);
    sim_run(c, 2);
    assert_true(exists(c, leader));
    assert_int_equal(answer_of(&q), TTL_SECONDS * 1000);
}

/* --- crowds of leases --- */

#define CROWD       60000
#define CROWD_FIRST 1000 /* id of its first lease */

/* Grant `n` leases in the store of each node, which is much faster than the
 * log. They are in no snapshot yet. */
static struct sim_cluster *with_crowd(uint64_t *leader, size_t n, uint64_t ttl)
{
    struct sim_cluster *c = CLUSTER(.n = 3, .level = 3);

    *leader = sim_elect(c);
    sim_run(c, 20);
    for (uint64_t id = 1; id <= 3; id++) {
        for (size_t i = 0; i < n; i++) {
            assert_int_equal(kvstore_grant(machine_of(c->nodes[id].node)->store,
                                           CROWD_FIRST + (int64_t)i, ttl),
                             0);
        }
    }
    sim_settle(c);
    return c;
}

static size_t n_leases(const struct sim_cluster *c, uint64_t id)
{
    return kvstore_n_leases(machine_store(c->nodes[id].node));
}

/* The new leader has to log the remaining time of the whole crowd. */
TEST(test_a_lock_ends_in_time_after_a_handover_among_a_crowd)
{
    uint64_t leader;
    struct sim_cluster *c = with_crowd(&leader, CROWD, 10);
    struct kv_request req = {0};

    sim_run(c, 52);
    leader = hand_over(c, leader);
    submit(c, leader, &req, grant());
    assert_in_range(ticks_left(c, leader), TICKS, TICKS + 2);
    sim_run(c, 50 - TICKS - 5);
    assert_int_equal(n_leases(c, leader), CROWD);
    sim_run(c, 6);
    assert_int_equal(n_leases(c, leader), 0);
}

static size_t most_revoked;       /* in one turn */
static size_t left_after_lock;    /* when the lock had just ended */
static void (*real_turn)(void *); /* of the leader's machine */

static void watch_turn(void *machine)
{
    static size_t before;
    struct kv_machine *m = machine;
    size_t n = kvstore_n_leases(m->store);

    most_revoked = max_size(most_revoked, before - min_size(before, n));
    before = n;
    if (kvstore_lease_timer(m->store, LEASE) == NULL) {
        left_after_lock = max_size(left_after_lock, n);
    }
    real_turn(machine);
}

/* The log is slow, so the crowd is still ending when the lock expires. */
TEST(test_a_lock_overtakes_a_crowd_that_expires)
{
    uint64_t leader;
    struct sim_cluster *c = with_crowd(&leader, CROWD, 10);
    struct raftnode *rn = c->nodes[leader].node;
    struct kv_request req = {0};

    sim_run(c, 100 - TICKS + 2);
    submit(c, leader, &req, grant());
    real_turn = rn->machine.turn;
    rn->machine.turn = watch_turn;
    sim_run(c, TICKS - 3);
    c->lost = RAFT_MSG_APP_RESP;
    sim_run(c, 5);
    assert_int_equal(n_leases(c, leader), CROWD + 1);
    c->lost = 0;
    sim_run(c, 2);
    assert_int_equal(n_leases(c, leader), 0);
    assert_true(left_after_lock > CROWD / 2);
    assert_in_range(most_revoked, 1, rn->cfg.turn_items);
}

static size_t n_renewed;

static void count_renewal(struct request *req, int rc)
{
    assert_int_equal(rc, 0);
    assert_int_equal(kv_request_left_ms(kv_request_of(req)), 10000);
    n_renewed++;
}

/* Each of these renewals must be in the log. With an entry for each, every one
 * of them would search those before it. */
TEST(test_late_renewals_share_their_entries)
{
    static struct kv_request reqs[6000];
    uint64_t leader;
    struct sim_cluster *c = with_crowd(&leader, ARRAY_LEN(reqs), 10);

    sim_run(c, 52);
    uint64_t applied = c->nodes[leader].node->applied;

    for (size_t i = 0; i < ARRAY_LEN(reqs); i++) {
        /* A few ask at a follower. */
        struct raftnode *rn =
            c->nodes[i % 100 == 0 ? sim_other(leader) : leader].node;

        kv_request_lease(rn, &reqs[i], CROWD_FIRST + (int64_t)i, true,
                         count_renewal);
        raftnode_submit(rn, &reqs[i].base);
    }
    sim_run(c, 2);
    assert_int_equal(n_renewed, ARRAY_LEN(reqs));
    assert_in_range(c->nodes[leader].node->applied - applied, 6, 70);
}

TEST(test_a_restart_from_snapshots_keeps_what_is_left_of_a_crowd)
{
    uint64_t leader;
    struct sim_cluster *c = with_crowd(&leader, CROWD, 10);

    sim_run(c, 52);
    for (uint64_t id = 1; id <= 3; id++) {
        raftnode_schedule_snapshot(c->nodes[id].node);
    }
    sim_run(c, 2);
    for (uint64_t id = 1; id <= 3; id++) {
        sim_crash(c, id, SIM_CRASH_DROP);
    }
    sim_start_all(c);
    leader = sim_elect(c);
    sim_run(c, 40);
    assert_int_equal(n_leases(c, leader), CROWD);
    sim_run(c, 12);
    assert_int_equal(n_leases(c, leader), 0);
}

/* --- late ticks --- */

/* Return the steady time of a node whose ticks come at half of their rate. */
static uint64_t time_with_late_ticks(void *node)
{
    const struct sim_node *n = node;

    return 2 * raftnode_now(n->node) * n->node->cfg.tick_ms;
}

TEST(test_late_ticks_do_not_extend_a_lease)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3);
    uint64_t leader = sim_elect(c);
    struct kv_request req = {0};

    machine_of(c->nodes[leader].node)->times.steady_ms = time_with_late_ticks;
    submit(c, leader, &req, grant());
    assert_in_range(ticks_left(c, leader), TICKS / 2, TICKS / 2 + 2);
}

TEST(test_late_ticks_do_not_extend_the_history)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .history_ticks = 600);
    uint64_t leader = sim_elect(c);
    struct kv_machine *m = machine_of(c->nodes[leader].node);

    m->times.steady_ms = time_with_late_ticks;
    assert_int_equal(sim_put_now(c, leader, "/a", "1"), 0);
    sim_run(c, 300);
    assert_true(kvstore_compacted(m->store) < kvstore_revision(m->store));
    sim_run(c, 70);
    assert_int_equal(kvstore_compacted(m->store), kvstore_revision(m->store));
}
