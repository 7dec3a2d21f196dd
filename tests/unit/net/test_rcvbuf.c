/* Goal: receive buffers stay within their pool, and a busy socket gets a large
 * one however many others are idle. No buffer is cut below its window as long
 * as the limit stays. Method: TCP connections on loopback, whose sizes we ask
 * the kernel for. */

#include "src/net/rcvbuf.h"

#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "tests/lib/test.h"

#define N_LINKS 64

struct link {
    int sender;
    int receiver;
    struct rcvbuf rcvbuf;
};

static struct rcvbuf_pool pool;
static struct link links[N_LINKS];
static uint8_t data[256 * KiB];

static void connect_links(bool begins_small)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(a);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    if (begins_small) {
        rcvbuf_listen(listener);
    }
    assert_int_equal(bind(listener, (struct sockaddr *)&a, len), 0);
    assert_int_equal(listen(listener, 1), 0);
    assert_int_equal(getsockname(listener, (struct sockaddr *)&a, &len), 0);
    rcvbuf_pool_init(&pool);
    for_each_row (i, links) {
        struct link *l = &links[i];

        l->sender = socket(AF_INET, SOCK_STREAM, 0);
        assert_int_equal(connect(l->sender, (struct sockaddr *)&a, len), 0);
        l->receiver = accept(listener, NULL, NULL);
        rcvbuf_join(&l->rcvbuf, &pool, l->receiver, 0);
        l->rcvbuf.is_distant = false; /* even if this machine is very slow */
    }
    (void)close(listener);
}

static void setup(void **state)
{
    (void)state;
    connect_links(false);
}

static void teardown(void **state)
{
    (void)state;
    for_each_row (i, links) {
        rcvbuf_leave(&links[i].rcvbuf);
        (void)close(links[i].receiver);
        (void)close(links[i].sender);
    }
    assert_int_equal(pool.used, 0);
    assert_int_equal(pool.n_sockets, 0);
    assert_int_equal(pool.n_paused, 0);
}

FIXTURE(setup, teardown);

static size_t size_of(const struct link *l)
{
    int n;
    socklen_t len = sizeof(n);

    assert_int_equal(getsockopt(l->receiver, SOL_SOCKET, SO_RCVBUF, &n, &len),
                     0);
    return (size_t)n;
}

static size_t size_of_all(void)
{
    size_t sum = 0;

    for_each_row (i, links) {
        sum += size_of(&links[i]);
    }
    return sum;
}

static void transfer(struct link *l, size_t bytes, uint64_t now_ms)
{
    for (size_t sent = 0, received = 0; received < bytes;) {
        ssize_t n = send(l->sender, data, min_size(bytes - sent, sizeof(data)),
                         MSG_DONTWAIT);

        sent += n < 0 ? 0 : (size_t)n;
        n = recv(l->receiver, data, sizeof(data), 0);
        assert_true(n > 0);
        received += (size_t)n;
        rcvbuf_on_read(&l->rcvbuf, (size_t)n, now_ms);
    }
}

TEST(test_kernel_decides_while_there_is_room)
{
    rcvbuf_pool_limit(&pool, GiB, 0);
    transfer(&links[0], 4 * MiB, 0);
    for_each_row (i, links) {
        assert_false(links[i].rcvbuf.is_fixed);
    }
}

TEST(test_buffers_that_have_grown_are_cut)
{
    for_each_row (i, links) {
        transfer(&links[i], MiB, 0);
    }
    rcvbuf_pool_limit(&pool, 2 * MiB, 0);
    assert_true(size_of_all() <= 2 * MiB + N_LINKS * RCVBUF_MIN);
    assert_true(links[0].rcvbuf.excess > 0);
}

TEST(test_sockets_that_take_turns_stay_within_the_pool)
{
    rcvbuf_pool_limit(&pool, 16 * MiB, 0);
    for_each_row (i, links) {
        transfer(&links[i], 2 * MiB, 2000 * i);
        rcvbuf_pool_limit(&pool, 16 * MiB, 2000 * i);
        assert_true(size_of_all() <= 17 * MiB + N_LINKS * RCVBUF_MIN);
    }
}

TEST(test_busy_socket_grows_among_idle_ones)
{
    size_t first = size_of(&links[0]);

    rcvbuf_pool_limit(&pool, 0, 0);
    assert_int_equal(size_of(&links[0]), RCVBUF_MIN);
    rcvbuf_pool_limit(&pool, 8 * MiB, 0);
    transfer(&links[0], MiB, 5000);
    assert_true(links[0].rcvbuf.size >= 4 * MiB);
    assert_true(size_of(&links[0]) > first);
    assert_int_equal(links[0].rcvbuf.excess, 0);
    assert_int_equal(size_of(&links[1]), RCVBUF_MIN);
}

TEST(test_longest_silent_sockets_are_cut_first)
{
    size_t usual = size_of(&links[0]);

    transfer(&links[0], 100, 0);
    rcvbuf_pool_limit(&pool, pool.used / 2, 0);
    assert_int_equal(size_of(&links[1]), RCVBUF_MIN);
    assert_int_equal(size_of(&links[0]), usual);
    assert_int_equal(size_of(&links[N_LINKS - 1]), usual);
}

TEST(test_paused_socket_is_counted_instead_of_cut)
{
    struct link *l = &links[0];

    transfer(l, MiB, 0);
    rcvbuf_pause(&l->rcvbuf);
    rcvbuf_pause(&links[1].rcvbuf);
    size_t size = size_of(l);

    rcvbuf_pool_limit(&pool, 0, 0);
    assert_int_equal(size_of(l), size);
    assert_int_equal(l->rcvbuf.held, size);

    rcvbuf_resume(&l->rcvbuf, 0);
    rcvbuf_pool_limit(&pool, 0, 0);
    assert_int_equal(size_of(l), RCVBUF_MIN);
    assert_int_equal(l->rcvbuf.held, 0);
}

/* --- windows that were offered --- */

/* Replace the links with ones that come from rcvbuf_listen. */
static void begin_small(size_t limit)
{
    teardown(NULL);
    connect_links(true);
    rcvbuf_pool_limit(&pool, limit, 0);
    if (!links[0].rcvbuf.is_new) {
        test_skip("this needs Linux 5.14");
    }
}

static void expect_no_excess(void)
{
    for_each_row (i, links) {
        assert_int_equal(links[i].rcvbuf.excess, 0);
    }
}

TEST(test_new_sockets_need_no_cut)
{
    begin_small(0);
    assert_int_equal(size_of_all(), N_LINKS * RCVBUF_MIN);
    transfer(&links[0], MiB, 0);
    assert_int_equal(size_of(&links[0]), RCVBUF_MIN);
    expect_no_excess();
}

TEST(test_trickle_of_requests_grows_no_buffer)
{
    begin_small(GiB);
    for (uint64_t i = 0; i < 100; i++) {
        transfer(&links[0], 500, 200 * i);
    }
    assert_int_equal(pool.used, 0);
}

TEST(test_kernel_takes_over_a_new_socket_that_gets_busy)
{
    begin_small(GiB);
    transfer(&links[0], 64 * KiB, 0);
    assert_true(size_of(&links[0]) >= 256 * KiB);
    assert_false(links[0].rcvbuf.is_fixed);
}

TEST(test_near_senders_leave_a_reserve_for_distant_ones)
{
    struct link *last = &links[N_LINKS - 1];

    begin_small(8 * MiB);
    for_each_row (i, links) {
        transfer(&links[i], 64 * KiB, 2000 * i);
        rcvbuf_pool_limit(&pool, 8 * MiB, 2000 * i);
    }
    assert_int_equal(size_of(last), RCVBUF_MIN);
    last->rcvbuf.is_distant = true;
    transfer(last, 64 * KiB, 2000 * N_LINKS);
    assert_true(size_of(last) >= 256 * KiB);
    expect_no_excess();
}

TEST(test_busy_socket_shrinks_only_as_its_window_is_used)
{
    struct link *l = &links[0];

    begin_small(8 * MiB);
    l->rcvbuf.is_fixed = true;
    l->rcvbuf.is_new = false; /* so that we decide on its size */
    transfer(l, 8 * MiB, 0);
    size_t before = l->rcvbuf.size;

    pool.busy_share = 256 * KiB; /* as if many others had got busy */
    for (int i = 0; i < 256; i++) {
        transfer(l, 64 * KiB, 0);
        expect_no_excess();
    }
    assert_true(l->rcvbuf.size < before / 2);
}
