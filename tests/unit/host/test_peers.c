/* Goal: members agree on which URLs are valid, and on which lead to the same
 * node. A closed host knows no peers. Method: tables of URLs, and a host that
 * has no transport. */

#include "src/host/host.h"

#include "src/base/alloc.h"
#include "tests/lib/test.h"

TEST(test_urls_are_compared_by_address)
{
    assert_int_equal(host_compare_urls(NULL, "http://h:1", "http://H:1"),
                     URLS_SAME);
    assert_int_equal(host_compare_urls(NULL, "http://h:1", "http://10.0.0.1:1"),
                     URLS_MAYBE_SAME);
    assert_int_equal(host_compare_urls(NULL, "http://h:1", "http://h:2"),
                     URLS_DIFFERENT);
    assert_int_equal(host_compare_urls(NULL, "nonsense", "http://h:2"),
                     URLS_DIFFERENT);
}

/* Accept only URLs that earlier releases accept. Otherwise members would
 * disagree about the cluster. */
TEST(test_urls_in_the_log_are_those_of_all_releases)
{
    static const struct {
        const char *given;
        const char *taken; /* NULL: refused */
    } cases[] = {
        {"http://h:1", "http://h:1"}, {"https://[::1]:1", "https://[::1]:1"},
        {"http://h:0", NULL},         {"http://h:1/", NULL},
        {"unix://h:1", NULL},         {"unixs:///run/a.sock", NULL},
    };

    for_each_row (i, cases) {
        struct bytes given = {(const uint8_t *)cases[i].given,
                              strlen(cases[i].given)};
        char *taken = host_check_url(NULL, given);

        if (cases[i].taken == NULL) {
            assert_null(taken);
        } else {
            assert_string_equal(taken, cases[i].taken);
        }
        xfree(taken);
    }
}

/* A worker's job may end that late, and ask about the peers. */
TEST(test_no_peer_is_connected_once_the_transport_has_closed)
{
    struct host closed = {.id = 1};
    struct raftnode_peers peers = host_peers(&closed);

    assert_false(peers.hello(peers.ctx, 2, &(struct hello){}));
    assert_int_equal(peers.round_trip_us(peers.ctx, 2), 0);
}
