/* Goal: receive buffers stay within their pool, and a busy socket gets a large
 * one however many others are idle. Method: TCP connections on loopback, whose
 * sizes we ask the kernel for. */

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

static void setup(void **state)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t len = sizeof(a);
    int listener = socket(AF_INET, SOCK_STREAM, 0);

    (void)state;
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
    }
    (void)close(listener);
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
