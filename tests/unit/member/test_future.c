/* Goal: etcdraft_member_await always returns, and its result is true. Method:
 * members in this process, which the test's thread runs while other threads
 * wait. */

#include <stdatomic.h>
#include <sys/wait.h>

#include "src/lib/member/future.h"
#include "src/node/machine_services.h"
#include "tests/unit/member/group.h"

#define N_THREADS  8
#define PER_THREAD 100
#define LONG_MS    600000 /* no test reaches this limit */

FIXTURE(set_up, tear_down);

static struct etcdraft_member_future *write_one(struct etcdraft_member *m)
{
    struct etcdraft_member_future *f = NULL;

    etcdraft_member_write(m, "\1", 1, ETCDRAFT_MEMBER_FUTURE, &f);
    return f;
}

/* Check the result, and free it. */
static void expect(struct etcdraft_member_result *r, int error,
                   const char *text)
{
    assert_int_equal(r->error, error);
    assert_contains(r->why, text);
    free(r);
}

static void expect_count(struct etcdraft_member_result *r, uint64_t count)
{
    assert_int_equal(r->error, 0);
    assert_int_equal(r->len, sizeof(count));
    assert_int_equal((uintptr_t)r->data % alignof(max_align_t), 0);
    assert_int_equal(*(const uint64_t *)r->data, count);
    free(r);
}

static void start_alone(void)
{
    (void)snprintf(members, sizeof(members), "1=%s", addresses[1]);
    start(1, members);
    run_until(add(1, 0) == 0);
}

/* --- a thread that waits for one future --- */

struct waiter {
    uv_thread_t thread;
    struct etcdraft_member_future *f;
    int ms;
    struct etcdraft_member_result *_Atomic r;
};

static void await_future(void *arg)
{
    struct waiter *w = arg;

    w->r = etcdraft_member_await(w->f, w->ms);
}

static void begin_to_wait(struct waiter *w, struct etcdraft_member_future *f,
                          int ms)
{
    *w = (struct waiter){.f = f, .ms = ms};
    assert_int_equal(uv_thread_create(&w->thread, await_future, w), 0);
}

static struct etcdraft_member_result *join(struct waiter *w)
{
    assert_int_equal(uv_thread_join(&w->thread), 0);
    return w->r;
}

/* Wait on another thread, while the members run. */
static struct etcdraft_member_result *
await_running(struct etcdraft_member_future *f, int ms)
{
    struct waiter w;

    begin_to_wait(&w, f, ms);
    run_until(w.r != NULL);
    return join(&w);
}

/* Wait on another thread, while the members do not run. */
static struct etcdraft_member_result *
await_paused(struct etcdraft_member_future *f, int ms)
{
    struct waiter w;

    begin_to_wait(&w, f, ms);
    return join(&w);
}

/* --- results --- */

/* docs/lib/library.md quotes the following function. */

/* Add 1 to the counter. Returns the new count, or -1. */
static int64_t add_one(struct etcdraft_member *m)
{
    struct etcdraft_member_future *f;
    int64_t count = -1;

    etcdraft_member_write(m, "\1", 1, ETCDRAFT_MEMBER_FUTURE, &f);
    struct etcdraft_member_result *r = etcdraft_member_await(f, 30000);

    if (r->error == 0) {
        count = *(const int64_t *)r->data;
    } else {
        (void)fprintf(stderr, "%s\n", r->why);
    }
    free(r);
    return count;
}

static atomic_uint n_ended;
static _Atomic int64_t sum; /* of all answers */

static void add_many(void *m)
{
    for (int i = 0; i < PER_THREAD; i++) {
        sum += add_one(m);
    }
    n_ended++;
    etcdraft_member_wake(m);
}

TEST(test_each_thread_gets_its_own_answers)
{
    const int64_t n = (int64_t)N_THREADS * PER_THREAD;
    struct etcdraft_member_options o = {.once = 1};
    struct etcdraft_member *m = open_alone(&o);
    uv_thread_t threads[N_THREADS];

    for (size_t i = 0; i < N_THREADS; i++) {
        assert_int_equal(uv_thread_create(&threads[i], add_many, m), 0);
    }
    while (n_ended < N_THREADS) {
        assert_int_equal(etcdraft_member_run(m, -1), 0);
    }
    for (size_t i = 0; i < N_THREADS; i++) {
        assert_int_equal(uv_thread_join(&threads[i]), 0);
    }
    assert_int_equal(sum, n * (n + 1) / 2);
    etcdraft_member_close(m);
}

TEST(test_other_requests_have_futures)
{
    char *path = xasprintf("%s/backup", dir);
    struct etcdraft_member_future *f;

    start_alone();
    etcdraft_member_read(ones[1].m, ETCDRAFT_MEMBER_FUTURE, &f);
    expect(await_running(f, -1), 0, "");
    etcdraft_member_backup(ones[1].m, path, ETCDRAFT_MEMBER_FUTURE, &f);
    expect(await_running(f, -1), 0, "");
    assert_int_equal(access(path, R_OK), 0);
    etcdraft_member_add_copy(ones[1].m, 4, addresses[4], ETCDRAFT_MEMBER_FUTURE,
                             &f);
    expect(await_running(f, -1), 0, "");
    assert_int_equal(etcdraft_member_list(ones[1].m, 1)->id, 4);
    etcdraft_member_add(ones[1].m, 0, addresses[2], ETCDRAFT_MEMBER_FUTURE, &f);
    expect(await_running(f, -1), ETCDRAFT_MEMBER_REFUSED, "the id is 0");
    xfree(path);
}

TEST(test_future_outlives_its_member)
{
    start_alone();
    struct etcdraft_member_future *f = write_one(ones[1].m);

    run_until(ones[1].count == 1);
    stop(1);
    expect_count(etcdraft_member_await(f, 0), 1);
}

/* --- threads that must not wait --- */

static struct etcdraft_member_result *_Atomic inner;

static void write_and_wait(void)
{
    if (inner == NULL) {
        inner = etcdraft_member_await(write_one(ones[1].m), -1);
    }
}

static void wait_in_apply(void *ctx, const struct etcdraft_member_command *c)
{
    apply(ctx, c);
    write_and_wait();
}

static void wait_in_done(void *ctx, const struct etcdraft_member_result *r)
{
    write_and_wait();
}

static void expect_inner_refusal(void)
{
    run_until(inner != NULL);
    assert_int_equal(add(1, 0), 0);
    assert_int_equal(answered, 0);
    expect(inner, ETCDRAFT_MEMBER_REFUSED, "a function that a member calls");
}

TEST(test_wait_in_apply_is_refused)
{
    inner = NULL;
    options.request_ms = LONG_MS;
    options.apply = wait_in_apply;
    start_alone();
    expect_inner_refusal();
}

TEST(test_wait_in_done_is_refused)
{
    inner = NULL;
    options.request_ms = LONG_MS;
    start_alone();
    etcdraft_member_read(ones[1].m, wait_in_done, NULL);
    expect_inner_refusal();
}

static struct etcdraft_member_future *_Atomic for_save;

static int wait_in_save(void *ctx, struct etcdraft_member_stream *to)
{
    struct etcdraft_member_future *f = atomic_exchange(&for_save, NULL);

    if (f != NULL) {
        inner = etcdraft_member_await(f, -1);
    }
    return save_frozen(ctx, to);
}

/* The backup calls `save` on a worker, and cannot end before that returns. */
TEST(test_worker_does_not_wait)
{
    char *path = xasprintf("%s/backup", dir);
    struct etcdraft_member_future *f;

    inner = NULL;
    options = (struct etcdraft_member_options){
        .freeze = freeze, .save = wait_in_save, .thaw = thaw};
    start_alone();
    etcdraft_member_backup(ones[1].m, path, ETCDRAFT_MEMBER_FUTURE, &f);
    for_save = f;
    run_until(inner != NULL);
    expect(inner, ETCDRAFT_MEMBER_UNKNOWN, "a function that a member calls");
    xfree(path);
}

TEST(test_wait_on_the_only_thread_is_refused)
{
    struct etcdraft_member_options o = {.request_ms = 10};
    struct etcdraft_member *m = open_alone(&o);

    for (int i = 0; i < 2; i++) { /* before the first run, and after it */
        expect(etcdraft_member_await(write_one(m), -1), ETCDRAFT_MEMBER_REFUSED,
               "the thread that runs the member");
        do {
            etcdraft_member_write(m, "", 1, on_done_wake, m);
            assert_int_equal(etcdraft_member_run(m, -1), 0);
        } while (result.error != 0);
        assert_int_equal(answered, 0);
    }
    etcdraft_member_close(m);
}

static void run_until_woken(void *m)
{
    (void)etcdraft_member_run(m, -1);
}

TEST(test_another_thread_takes_the_member_over)
{
    struct etcdraft_member_options o = {.request_ms = LONG_MS};
    struct etcdraft_member *m = open_alone(&o);
    struct etcdraft_member_future *f;
    uv_thread_t thread;

    assert_int_equal(etcdraft_member_run(m, 0), 0);
    f = write_one(m);
    assert_int_equal(uv_thread_create(&thread, run_until_woken, m), 0);
    expect_count(etcdraft_member_await(f, -1), 1);
    etcdraft_member_wake(m);
    assert_int_equal(uv_thread_join(&thread), 0);
    etcdraft_member_close(m);
}

/* --- time limits and repetitions --- */

TEST(test_write_that_has_not_begun_in_time_never_happens)
{
    start_alone();
    expect(await_paused(write_one(ones[1].m), 1), ETCDRAFT_MEMBER_NOT_DONE,
           "no result in time");
    assert_int_equal(add(1, 0), 0);
    assert_int_equal(answered, 0);
}

static uint64_t number(int i, int which)
{
    return etcdraft_member_get_number(ones[i].m, which);
}

/* Start a group, and stop all members but its leader. Returns the leader. */
static int lose_majority(void)
{
    start_all();
    run_until(add(1, 0) == 0);
    int alone = (int)number(1, ETCDRAFT_MEMBER_LEADER);

    for (int i = 1; i <= N_FOUNDERS; i++) {
        if (i != alone) {
            etcdraft_member_fail(ones[i].m, "stopped by the test");
        }
    }
    return alone;
}

TEST(test_time_ends_during_an_attempt)
{
    options.request_ms = LONG_MS;
    start(1, members);
    struct etcdraft_member_future *write = write_one(ones[1].m);
    struct etcdraft_member_future *read;

    etcdraft_member_read(ones[1].m, ETCDRAFT_MEMBER_FUTURE, &read);
    run_until(number(1, ETCDRAFT_MEMBER_PENDING) == 2);
    expect(await_paused(write, 0), ETCDRAFT_MEMBER_UNKNOWN,
           "no result in time");
    expect(await_paused(read, 0), ETCDRAFT_MEMBER_NOT_DONE,
           "no result in time");
}

TEST(test_write_is_repeated_until_there_is_a_leader)
{
    options.request_ms = 30;
    options.once = 1;
    start(1, members);
    struct etcdraft_member_future *f = write_one(ones[1].m);

    run_until(number(1, ETCDRAFT_MEMBER_FAILED_WRITES) >= 3);
    start(2, members);
    start(3, members);
    expect_count(await_running(f, -1), 1);
}

TEST(test_no_repetition_that_would_outlast_the_limit)
{
    options.request_ms = 30;
    start(1, members);
    struct etcdraft_member_future *f = write_one(ones[1].m);
    uint64_t long_ns = (uint64_t)LONG_MS * 1000000;

    /* Pretend that the first attempt takes longer than the time left. */
    f->began_ns -= 2 * long_ns;
    f->until_ns = uv_hrtime() + long_ns;
    run_until(f->result != NULL);
    assert_int_equal(number(1, ETCDRAFT_MEMBER_FAILED_WRITES), 1);
    expect(etcdraft_member_await(f, 0), ETCDRAFT_MEMBER_NOT_DONE, "leader");
}

TEST(test_unknown_write_is_repeated_with_once)
{
    options.request_ms = 30;
    options.once = 1;
    int alone = lose_majority();
    struct etcdraft_member_future *f = write_one(ones[alone].m);

    run_until(f->is_uncertain);
    stop(alone % 3 + 1);
    start(alone % 3 + 1, NULL);
    expect_count(await_running(f, -1), 1);
    run_until(add(alone, 0) == 0);
    assert_int_equal(answered, 1);
}

TEST(test_unknown_write_ends_the_wait_without_once)
{
    options.request_ms = 30;
    int alone = lose_majority();

    expect(await_running(write_one(ones[alone].m), -1), ETCDRAFT_MEMBER_UNKNOWN,
           err_str(ERR_OUTCOME_UNKNOWN));
}

/* Only the first attempt may have had an effect, and the program has not seen
 * its result. */
TEST(test_change_stays_unknown_after_a_later_attempt)
{
    struct etcdraft_member_future *f;

    start_alone();
    etcdraft_member_add(ones[1].m, 0, addresses[2], ETCDRAFT_MEMBER_FUTURE, &f);
    f->is_uncertain = true;
    expect(await_running(f, -1), ETCDRAFT_MEMBER_UNKNOWN, "the id is 0");
}

/* --- the end of the member --- */

TEST(test_close_ends_the_wait)
{
    struct waiter w;

    options.request_ms = LONG_MS;
    open_member(1, members, NULL);
    begin_to_wait(&w, write_one(ones[1].m), -1);
    etcdraft_member_close(ones[1].m);
    ones[1].m = NULL;
    expect(join(&w), ETCDRAFT_MEMBER_ENDED, "");
}

TEST(test_failure_ends_present_and_later_waits)
{
    struct etcdraft_member_options o = {0};
    struct etcdraft_member *m = open_alone(&o);
    struct waiter w;

    etcdraft_member_fail(m, "enough");
    begin_to_wait(&w, write_one(m), -1);
    assert_int_equal(etcdraft_member_run(m, -1), ETCDRAFT_MEMBER_FAILED);
    expect(join(&w), ETCDRAFT_MEMBER_ENDED, "enough");
    expect(await_paused(write_one(m), -1), ETCDRAFT_MEMBER_ENDED, "enough");
    assert_int_equal(m->write_bytes, 0);
    etcdraft_member_close(m);
}

/* The node of a removed member keeps its requests until it is closed. */
TEST(test_removal_ends_the_wait)
{
    options.request_ms = LONG_MS;
    start(1, members);
    struct etcdraft_member_future *write = write_one(ones[1].m);
    struct etcdraft_member_future *read;

    etcdraft_member_read(ones[1].m, ETCDRAFT_MEMBER_FUTURE, &read);
    run_until(number(1, ETCDRAFT_MEMBER_PENDING) == 2);
    raftnode_fail(ones[1].m->host.node, RAFTNODE_REMOVED, "removed");
    run_until(write->result != NULL && read->result != NULL);
    expect(etcdraft_member_await(write, 0), ETCDRAFT_MEMBER_UNKNOWN, "removed");
    expect(etcdraft_member_await(read, 0), ETCDRAFT_MEMBER_ENDED, "removed");
}

TEST(test_member_that_could_not_start)
{
    struct etcdraft_member_options o = {.address = "here"};
    struct etcdraft_member *m = open_alone(&o);

    expect(etcdraft_member_await(write_one(m), -1), ETCDRAFT_MEMBER_ENDED,
           "HOST:PORT");
    etcdraft_member_close(m);
}

TEST(test_fatal_error_ends_the_wait)
{
    start_alone();
    fails_in_apply = ones[1].m;
    expect(await_running(write_one(ones[1].m), -1), ETCDRAFT_MEMBER_UNKNOWN,
           "assertion failed");
    fails_in_apply = NULL;
}

static struct etcdraft_member_future *last;

/* Ignores the rule that no request may follow ETCDRAFT_MEMBER_ENDED. */
static void request_for_ever(void *m, const struct etcdraft_member_result *r)
{
    if (last != NULL) {
        free(etcdraft_member_await(last, 0));
    }
    etcdraft_member_read(m, ETCDRAFT_MEMBER_FUTURE, &last);
    etcdraft_member_read(m, request_for_ever, m);
}

TEST(test_close_leaves_no_future_without_a_result)
{
    struct etcdraft_member_options o = {0};
    struct etcdraft_member *m = open_alone(&o);

    etcdraft_member_read(m, request_for_ever, m);
    etcdraft_member_close(m);
    expect(etcdraft_member_await(last, 0), ETCDRAFT_MEMBER_ENDED, "");
}

TEST(test_child_of_fork_does_not_wait)
{
    int status;

    start_alone();
    struct etcdraft_member_future *f = write_one(ones[1].m);
    pid_t child = fork();

    if (child == 0) {
        _exit(etcdraft_member_await(f, -1)->error != ETCDRAFT_MEMBER_UNKNOWN ||
              etcdraft_member_await(write_one(ones[1].m), -1)->error !=
                  ETCDRAFT_MEMBER_ENDED);
    }
    assert_int_equal(waitpid(child, &status, 0), child);
    assert_int_equal(status, 0);
    expect_count(await_running(f, -1), 1);
}
