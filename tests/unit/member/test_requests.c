/* Goal: each request gets one result, from whichever thread or callback it
 * comes, and a repeated write happens once. Method: several members in this
 * process. */

#include <stdatomic.h>

#include "src/lib/member/state.h"
#include "src/node/loop/proposals.h"
#include "src/node/state.h"
#include "tests/unit/member/group.h"

#define N_THREADS  8
#define PER_THREAD 200

FIXTURE(set_up, tear_down);

static unsigned n_confirmed;
static unsigned n_repeated;

static void repeat_or_count(void *ctx, const struct etcdraft_member_result *r)
{
    if (etcdraft_member_repeat(r)) {
        n_repeated++;
    } else {
        result = *r;
        n_confirmed += r->error == 0;
    }
}

/* --- requests in callbacks --- */

static void write_again(void *m, const struct etcdraft_member_result *r)
{
    if (r->error == ETCDRAFT_MEMBER_NOT_DONE) {
        n_repeated++;
        etcdraft_member_write(m, "\1", 1, write_again, m);
    }
    n_confirmed += r->error == 0;
}

TEST(test_repeating_when_the_queue_is_full)
{
    const unsigned n = PENDING_PROPOSALS_MAX + 1000;
    struct etcdraft_member_options o = {.save_every = 2 * n,
                                        .request_ms = 600000};
    struct etcdraft_member *m = open_alone(&o);

    n_confirmed = n_repeated = 0;
    for (unsigned i = 0; i < n; i++) {
        etcdraft_member_write(m, "\1", 1, write_again, m);
    }
    while (n_confirmed < n) {
        assert_int_equal(etcdraft_member_run(m, 10), 0);
    }
    assert_true(n_repeated >= 1000);
    assert_int_equal(ones[1].count, n);
    etcdraft_member_close(m);
}

static void read_again(void *m, const struct etcdraft_member_result *r)
{
    if (++n_confirmed == 1000) {
        etcdraft_member_wake(m);
    }
    etcdraft_member_read(m, read_again, m); /* even after the end */
}

TEST(test_endless_reads_hold_neither_run_nor_close)
{
    struct etcdraft_member_options o = {0};
    struct etcdraft_member *m = open_alone(&o);

    n_confirmed = 0;
    etcdraft_member_read(m, read_again, m);
    assert_int_equal(etcdraft_member_run(m, -1), 0);
    etcdraft_member_fail(m, "enough");
    assert_int_equal(etcdraft_member_run(m, -1), ETCDRAFT_MEMBER_FAILED);
    etcdraft_member_close(m);
}

static void apply_and_write(void *ctx, const struct etcdraft_member_command *c)
{
    apply(ctx, c);
    etcdraft_member_write(ones[1].m, "\1", 1, on_done_wake, ones[1].m);
}

TEST(test_write_inside_of_apply)
{
    struct etcdraft_member_options o = {.apply = apply_and_write};
    struct etcdraft_member *m = open_alone(&o);

    ones[1].m = m;
    etcdraft_member_write(m, "\1", 1, NULL, NULL);
    assert_int_equal(etcdraft_member_run(m, -1), 0);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_REFUSED);
    assert_contains(why, "apply cannot write");
    assert_int_equal(ones[1].count, 1);
    etcdraft_member_close(m);
    ones[1].m = NULL;
}

/* --- time limits --- */

/* A request that begins just before a tick must still have its whole time. */
TEST(test_request_has_its_time_whatever_the_election_takes)
{
    static const uint32_t TIMES[][2] = {{5000, 500}, {1000, 10}, {60000, 33},
                                        {10, 10},    {15, 5000}, {999, 101}};

    for (size_t i = 0; i < ARRAY_LEN(TIMES); i++) {
        struct etcdraft_member_options o = {.election_ms = TIMES[i][0],
                                            .request_ms = TIMES[i][1]};
        struct etcdraft_member *m = open_alone(&o);
        const struct raftnode_config *cfg = &m->host.node->cfg;

        assert_true((cfg->request_timeout_ticks - 1) * cfg->tick_ms >=
                    o.request_ms);
        assert_true(cfg->request_timeout_ticks * cfg->tick_ms <=
                    o.request_ms * 3 / 2);
        assert_true(o.election_ms - cfg->election_ticks * cfg->tick_ms <
                    cfg->tick_ms);
        etcdraft_member_close(m);
    }
}

/* --- threads --- */

struct caller {
    uv_thread_t thread;
    uv_sem_t has_result;
    struct etcdraft_member *m;
    uint64_t seen; /* the last count */
    bool is_wrong;
};

static atomic_uint n_ended;

static void on_answer(void *ctx, const struct etcdraft_member_result *r)
{
    struct caller *c = ctx;

    if (etcdraft_member_repeat(r)) {
        return;
    }
    uint64_t count = r->len > 0 ? *(const uint64_t *)r->data : ones[1].count;

    c->is_wrong |= r->error != 0 || count < c->seen + (r->len > 0);
    c->seen = count;
    uv_sem_post(&c->has_result);
}

static void call(void *arg)
{
    struct caller *c = arg;

    for (int i = 0; i < 2 * PER_THREAD; i++) {
        if (i % 2 == 0) {
            etcdraft_member_write(c->m, "\1", 1, on_answer, c);
        } else {
            etcdraft_member_read(c->m, on_answer, c);
        }
        uv_sem_wait(&c->has_result);
    }
    n_ended++;
    etcdraft_member_wake(c->m);
}

static void call_on_threads(struct etcdraft_member *m)
{
    struct caller callers[N_THREADS] = {0};

    n_ended = 0;
    for (size_t i = 0; i < N_THREADS; i++) {
        callers[i].m = m;
        assert_int_equal(uv_sem_init(&callers[i].has_result, 0), 0);
        assert_int_equal(
            uv_thread_create(&callers[i].thread, call, &callers[i]), 0);
    }
    while (n_ended < N_THREADS) {
        if (m->o.loop != NULL) {
            run_for(WAIT_MS);
        } else {
            assert_int_equal(etcdraft_member_run(m, -1), 0);
        }
    }
    for (size_t i = 0; i < N_THREADS; i++) {
        assert_int_equal(uv_thread_join(&callers[i].thread), 0);
        uv_sem_destroy(&callers[i].has_result);
        assert_false(callers[i].is_wrong);
    }
    assert_int_equal(ones[1].count, N_THREADS * PER_THREAD);
}

TEST(test_threads_and_an_own_loop)
{
    struct etcdraft_member_options o = {.once = 1};
    struct etcdraft_member *m = open_alone(&o);

    call_on_threads(m);
    etcdraft_member_close(m);
}

TEST(test_threads_and_the_loop_of_the_program)
{
    options.once = 1;
    (void)snprintf(members, sizeof(members), "1=%s", addresses[1]);
    start(1, members);
    call_on_threads(ones[1].m);
}

/* --- repeating a write --- */

static int leader(void)
{
    return (int)etcdraft_member_get_number(ones[1].m, ETCDRAFT_MEMBER_LEADER);
}

/* Let the leader append a write that it cannot commit. Returns that member. */
static int write_without_majority(void)
{
    options.request_ms = 30;
    start_all();
    run_until(add(1, 0) == 0);
    int alone = leader();

    n_confirmed = n_repeated = 0;
    result.error = 0;
    for (int i = 1; i <= N_FOUNDERS; i++) {
        if (i != alone) {
            etcdraft_member_fail(ones[i].m, "stopped by the test");
        }
    }
    etcdraft_member_write(ones[alone].m, "\1", 1, repeat_or_count, NULL);
    return alone;
}

TEST(test_repeated_write_happens_once)
{
    options.once = 1;
    int alone = write_without_majority();

    run_until(n_repeated >= 3);
    stop(alone % 3 + 1);
    start(alone % 3 + 1, NULL);
    run_until(n_confirmed == 1);
    assert_int_equal(result.len, sizeof(uint64_t));
    run_until(add(alone, 0) == 0);
    assert_int_equal(answered, 1);
}

TEST(test_unknown_write_is_not_repeated_without_once)
{
    (void)write_without_majority();
    run_until(result.error != 0);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_UNKNOWN);
    assert_int_equal(n_repeated, 0);
    assert_false(etcdraft_member_repeat(&result));
}

/* --- batches --- */

static unsigned n_batches;

static void commit(void *ctx)
{
    struct one *one = ctx;

    assert_true(one->count > one->committed);
    one->committed = one->count;
    n_batches++;
}

static void expect_committed(void *ctx, const struct etcdraft_member_result *r)
{
    assert_int_equal(r->error, 0);
    assert_true(*(const uint64_t *)r->data <= ones[1].committed);
    n_confirmed++;
}

TEST(test_results_follow_their_batch)
{
    struct etcdraft_member_options o = {.batch = commit};
    struct etcdraft_member *m = open_alone(&o);

    n_confirmed = n_batches = 0;
    for (int i = 0; i < 500; i++) {
        etcdraft_member_write(m, "\1", 1, expect_committed, NULL);
    }
    while (n_confirmed < 500) {
        assert_int_equal(etcdraft_member_run(m, 10), 0);
    }
    assert_true(n_batches < 250);
    etcdraft_member_close(m);
}

TEST(test_writes_beyond_the_limit_are_not_copied)
{
    static const char command[1000] = {1};
    struct etcdraft_member_options o = {0};
    struct etcdraft_member *m = open_alone(&o);
    const size_t of_others = 512 * MiB;

    n_repeated = 0;
    result.error = 0;
    m->write_bytes += of_others;
    etcdraft_member_write(m, command, sizeof(command), repeat_or_count, NULL);
    assert_int_equal(container_of(m->inbox.prev, struct call, link)->len, 0);
    assert_int_equal(etcdraft_member_run(m, 10), 0);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_NOT_DONE);
    assert_int_equal(n_repeated, 0);
    assert_int_equal(m->write_bytes, of_others);
}
