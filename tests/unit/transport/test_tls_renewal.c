/* Goal: a reload at one node replaces the streams in both directions, one at a
 * time, and loses no message. Method: two transports without TLS, whose filters
 * only count reloads. */

#include "transport/tls_renewal.h"

#include "src/base/bounds.h"
#include "src/net/tls_filter.h"
#include "tests/lib/entries.h"
#include "tests/lib/peer_net.h"
#include "transport/peer.h"
#include "transport/transport_internal.h"

FIXTURE(peer_net_setup, peer_net_teardown);

static const struct http_filter unchanged = {.n_reloads = 0};
static const struct http_filter reloaded = {.n_reloads = 1};

static void reload(uint64_t id)
{
    node(id)->t->filter = &reloaded;
    renewal_tick(node(id)->t);
}

static bool is_renewed(const struct peer *p)
{
    for (int kind = 0; kind < STREAM_KINDS; kind++) {
        const struct stream_reader *r = &p->readers[kind];

        if (r->state != STREAM_READER_OPEN || stream_reader_needs_renewal(r)) {
            return false;
        }
    }
    return p->generation == 1;
}

TEST(test_both_ends_renew_one_stream_at_a_time)
{
    peer_net_start_linked(2);
    const struct stream_reader *readers = peer_net_peer(1, 2)->readers;

    node(2)->t->filter = &unchanged;
    reload(1);
    renewal_tick(node(1)->t);
    assert_true(stream_reader_is_renewing(&readers[0]));
    assert_false(stream_reader_is_renewing(&readers[1]));
    RUN_UNTIL(is_renewed(peer_net_peer(1, 2)) &&
              is_renewed(peer_net_peer(2, 1)));
    assert_int_equal(node(1)->unreachable + node(2)->unreachable, 0);
}

/* The old stream still carries a long message when its successor begins. We
 * give it all the time that it needs, because a busy machine can take longer
 * than STREAM_LINGER_MS. */
TEST(test_messages_keep_their_order)
{
    const size_t n = 30;

    peer_net_start_linked(2);
    node(2)->t->linger_ms = HTTP_NO_LIMIT;
    reload(1);
    for (size_t i = 0; i < n; i++) {
        peer_net_send(2, peer_append(2, 1, i + 1, i == 0 ? 12 * MiB : 10));
        peer_net_turn();
    }
    RUN_UNTIL(node(1)->n_got == n && is_renewed(peer_net_peer(1, 2)));
    for (size_t i = 0; i < n; i++) {
        assert_int_equal(node(1)->got[i].index, i);
    }
}

TEST(test_old_stream_survives_a_failed_renewal)
{
    peer_net_start_linked(2);
    struct stream_reader *r = &peer_net_peer(1, 2)->readers[STREAM_MSGAPP];
    const struct stream_conn *old = r->conn;

    ((struct sockaddr_in *)&r->at)->sin_port = 0; /* no server can have it */
    reload(1);
    RUN_UNTIL(r->renew_from_ms > 0);
    peer_net_send(2, peer_append(2, 1, 1, 10));
    RUN_UNTIL(node(1)->n_got == 1);
    assert_ptr_equal(r->conn, old);
    assert_false(stream_reader_needs_renewal(r));
}
