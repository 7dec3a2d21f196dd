/* Goal: a command tries each URL once in a round, whatever happens to the lists
 * meanwhile. Method: change a ring, and write down its next round. */

#include "src/client/endpoint_ring.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

static char url_a[] = "https://a:1";
static char url_b[] = "https://b:1";
static char url_c[] = "https://c:1";
static char plain_d[] = "http://d:1";

/* `hosts` has one letter for each URL, a capital if it is one of the user's. */
static void expect_round(struct endpoint_ring *ring, const char *hosts)
{
    struct buf seen = {0};

    for (size_t i = 0; i < ring->n; i++) {
        endpoint_ring_move_to(ring, endpoint_ring_next(ring));
        char host = ring->current[strlen("https://")];

        buf_printf(&seen, "%c",
                   endpoint_ring_is_at_given(ring) ? host - 'a' + 'A' : host);
    }
    assert_string_equal(buf_cstr(&seen), hosts);
    buf_release(&seen);
}

static void announce(struct endpoint_ring *ring, char *first, char *second)
{
    Etcd__Member members[] = {{.n_clienturls = 1, .clienturls = &first},
                              {.n_clienturls = 1, .clienturls = &second}};
    Etcd__Member *items[] = {&members[0], &members[1]};

    endpoint_ring_set_members(
        ring, &(Etcd__MemberListResponse){.n_members = 2, .members = items});
}

TEST(test_announced_urls_follow_the_given_ones)
{
    char *const given[] = {url_a, url_b};
    struct endpoint_ring ring;

    endpoint_ring_init(&ring, given, 2, 0);
    endpoint_ring_move_to(&ring, url_b);
    expect_round(&ring, "AB");
    announce(&ring, url_c, url_a);
    expect_round(&ring, "cAB");
    endpoint_ring_release(&ring);
}

TEST(test_current_url_may_leave_the_ring)
{
    char *const given[] = {url_a};
    struct endpoint_ring ring;

    endpoint_ring_init(&ring, given, 1, 0);
    announce(&ring, url_b, url_c);
    endpoint_ring_move_to(&ring, url_b);
    announce(&ring, url_c, plain_d);
    assert_string_equal(ring.current, url_b);
    expect_round(&ring, "Ac");
    endpoint_ring_release(&ring);
}

TEST(test_given_urls_are_replaced)
{
    char *const given[] = {url_a};
    const struct bytes list = text_bytes("https://c:1,https://e:1");
    struct endpoint_ring ring;

    endpoint_ring_init(&ring, given, 1, 0);
    announce(&ring, url_b, url_c);
    assert_false(endpoint_ring_has_given(&ring, list));
    endpoint_ring_set_given(&ring, list);
    assert_true(endpoint_ring_has_given(&ring, list));
    expect_round(&ring, "CEb");
    endpoint_ring_release(&ring);
}

/* The order must also survive a login file that is read again. */
TEST(test_seeds_spread_the_first_and_the_second_url)
{
    char *const given[] = {url_a, url_b, url_c};
    const struct bytes list = text_bytes("https://a:1,https://b:1,https://c:1");
    size_t host = strlen("https://");
    unsigned n_orders[3][3] = {};

    for (uint64_t seed = 1; seed <= 600; seed++) {
        struct endpoint_ring ring;

        endpoint_ring_init(&ring, given, 3, seed);
        assert_true(endpoint_ring_has_given(&ring, list));
        endpoint_ring_set_given(&ring, list);
        assert_string_equal(ring.urls[0], ring.current);
        n_orders[ring.urls[0][host] - 'a'][ring.urls[1][host] - 'a']++;
        endpoint_ring_release(&ring);
    }
    for (size_t first = 0; first < 3; first++) {
        assert_true(n_orders[first][(first + 1) % 3] > 70);
        assert_true(n_orders[first][(first + 2) % 3] > 70);
    }
}
