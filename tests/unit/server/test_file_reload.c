/* Goal: the event loop reads a file only after the worker has read its current
 * content. Method: a worker whose job ends when the test calls end_job(). */

#include "src/server/file_reload.h"

#include <stdlib.h>
#include <unistd.h>

#include "tests/lib/test.h"

static struct fixture {
    struct file_reload files;
    char path[32];
    int fd;
    uint64_t now_ms;
    void (*done)(void *arg); /* ends the job in progress; NULL if none */
    int n_refreshes;
    bool is_refused; /* result of refresh() */
} f;

static bool refresh(void *ctx)
{
    (void)ctx;
    f.n_refreshes++;
    return f.is_refused;
}

static void run(void *ctx, bool brief, void (*work)(void *arg),
                void (*done)(void *arg), void *arg)
{
    (void)ctx;
    (void)brief;
    work(arg);
    f.done = done;
}

static void tick(uint64_t after_ms)
{
    f.now_ms += after_ms;
    file_reload_tick(&f.files, f.now_ms);
}

static void end_job(void)
{
    void (*done)(void *arg) = f.done;

    assert_non_null(done);
    f.done = NULL;
    done(&f.files);
}

static void change_file(void)
{
    assert_int_equal(write(f.fd, "x", 1), 1);
}

/* Create an empty file, and complete the first look at it. */
static void set_up(void **state)
{
    f = (struct fixture){
        .files = {.paths = {f.path}, .refresh = refresh, .worker.run = run},
        .path = "/tmp/test_file_reload.XXXXXX",
    };
    f.fd = mkstemp(f.path);
    assert_true(f.fd >= 0);
    file_reload_begin(&f.files);
    tick(0);
    end_job();
}

static void tear_down(void **state)
{
    (void)close(f.fd);
    (void)unlink(f.path);
}

FIXTURE(set_up, tear_down);

TEST(test_only_a_changed_file_is_read)
{
    tick(1000);
    end_job();
    assert_int_equal(f.n_refreshes, 0);
    change_file();
    tick(1);
    assert_null(f.done);
    tick(1000);
    assert_int_equal(f.n_refreshes, 0);
    end_job();
    assert_int_equal(f.n_refreshes, 1);
}

TEST(test_a_refused_file_is_read_again)
{
    f.is_refused = true;
    change_file();
    for (int i = 1; i <= 2; i++) {
        tick(1000);
        end_job();
        assert_int_equal(f.n_refreshes, i);
    }
}

TEST(test_a_change_after_the_look_needs_another_look)
{
    change_file();
    tick(1000);
    change_file();
    end_job();
    assert_int_equal(f.n_refreshes, 0);
    tick(1);
    end_job();
    assert_int_equal(f.n_refreshes, 1);
}
