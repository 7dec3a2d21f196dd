/* Goal: connections are grouped by host, and the clients with most connections
 * or most memory are named. Method: sockets from several loopback addresses. */

#include "src/net/client_usage.h"

#include <arpa/inet.h>
#include <unistd.h>

#include "src/base/memory_account.h"
#include "tests/lib/http_site.h"
#include "tests/lib/test.h"

FIXTURE(site_setup, site_teardown);

/* Connect from 127.0.0.`host`, and wait until the listener has accepted. */
static int dial_from(unsigned host)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr = {htonl(INADDR_LOOPBACK - 1 + host)}};
    size_t n = http_listener_conns(site.l);
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    if (bind(fd, (struct sockaddr *)&a, sizeof(a)) != 0) {
        test_skip("this system has only one loopback address");
    }
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    a.sin_port = htons(site.port);
    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof(a)), 0);
    while (http_listener_conns(site.l) == n) {
        http_fixture_turn(&site.f);
    }
    return fd;
}

TEST(test_largest_clients)
{
    static const unsigned hosts[] = {1, 2, 3, 4, 5, 6, 7, 7, 3, 5, 5, 3, 5, 8};
    int fds[ARRAY_LEN(hosts)];
    struct http_clients c;

    site.options.is_counted = true;
    site_open();
    http_clients_count(site.l, &c);
    assert_int_equal(c.n_top, 0);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        fds[i] = dial_from(hosts[i]);
    }
    site.answer_bytes = 32 * MiB; /* more than the kernel buffers */
    raw_send_str(&site.f, fds[ARRAY_LEN(hosts) - 1], NEXT);
    while (site.n_requests == 0) {
        http_fixture_turn(&site.f);
    }
    http_clients_count(site.l, &c);
    assert_int_equal(c.n_conns, ARRAY_LEN(hosts));
    assert_int_equal(c.n_top, ARRAY_LEN(c.top));
    assert_string_equal(c.top[0].host, "127.0.0.5");
    assert_int_equal(c.top[0].n_conns, 4);
    assert_string_equal(c.top[1].host, "127.0.0.3");
    assert_string_equal(c.top[2].host, "127.0.0.7");
    assert_string_equal(c.top[3].host, "127.0.0.8");
    assert_true(c.top[3].bytes > MiB);
    assert_int_equal(c.most_bytes, c.top[3].bytes);
    for (size_t i = 0; i < ARRAY_LEN(hosts); i++) {
        (void)close(fds[i]);
    }
}

/* Connections that would overdraw the account wait, or replace others. */
TEST(test_memory_limits_the_connections)
{
    int fds[11];
    struct http_clients c;

    site.options.is_counted = true;
    site_open();
    http_net_account(site.f.net)->limit = 2 * 10 * HTTP_CONN_BYTES;
    for (size_t i = 0; i < 10; i++) {
        fds[i] = dial_from(1);
    }
    fds[10] = site_dial();
    http_fixture_turns(&site.f, 5);
    http_clients_count(site.l, &c);
    assert_int_equal(c.conns_max, 10);
    assert_true(c.n_conns <= 10);
    assert_contains(buf_cstr(&site.f.log), "127.0.0.1 holds 10 of them");
    for (size_t i = 0; i < ARRAY_LEN(fds); i++) {
        (void)close(fds[i]);
    }
}
