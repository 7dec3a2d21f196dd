/* Goal: only one thread at a time runs the loop, and each long wait passes the
 * loop to the other thread. Method: a "loop" that only waits until the other
 * thread has taken over, and counts. */

#include "src/host/standby_thread.h"

#include "tests/lib/test.h"

#define TAKEOVERS 20

static struct {
    struct standby standby;
    int n_runs;                /* how often the loop has run */
    uv_thread_t last;          /* thread that ran it last */
    uv_sem_t taken[TAKEOVERS]; /* posted when another thread takes over */
    bool kept[TAKEOVERS];      /* no other thread took over */
} t;

static bool run(void *arg)
{
    uv_thread_t self = uv_thread_self();
    int number = t.n_runs++;

    assert_ptr_equal(arg, &t);
    if (number > 0) {
        assert_false(uv_thread_equal(&t.last, &self));
        uv_sem_post(&t.taken[number - 1]);
    }
    t.last = self;
    if (number == TAKEOVERS) {
        return true;
    }
    uint64_t wait = standby_begin_wait(&t.standby);
    uv_sem_wait(&t.taken[number]);
    t.kept[number] = standby_end_wait(&t.standby, wait);
    return false;
}

TEST(test_each_long_wait_gives_the_loop_away)
{
    for (size_t i = 0; i < ARRAY_LEN(t.taken); i++) {
        assert_int_equal(uv_sem_init(&t.taken[i], 0), 0);
    }
    standby_run(&t.standby, run, &t);
    assert_int_equal(t.n_runs, TAKEOVERS + 1);
    for (size_t i = 0; i < ARRAY_LEN(t.taken); i++) {
        assert_false(t.kept[i]);
        uv_sem_destroy(&t.taken[i]);
    }
}

static bool run_without_waits(void *arg)
{
    ++*(int *)arg;
    return true;
}

TEST(test_loop_that_never_waits)
{
    struct standby sb = {0};
    int n = 0;

    standby_run(&sb, run_without_waits, &n);
    assert_int_equal(n, 1);
}
