/* Goal: a sender that is not a peer gets answers at its X-PeerURLs. The number
 * of unknown senders is limited. An unknown sender is dropped when it becomes a
 * peer or is removed, and a refused request does not create one. Method: two
 * transports, one of which does not have the other as a peer, and requests over
 * a raw socket. */

#include "transport/remote.h"

#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/entries.h"
#include "tests/lib/peer_net.h"
#include "transport/peer.h"
#include "transport/transport_internal.h"

/* Start nodes 1 and 2, which are not peers yet. Node 2 has removed member 8. */
static void setup(void **state)
{
    peer_net_setup(state);
    peer_net_start(1);
    peer_net_start(2);
    node(2)->removed_id = 8;
}

FIXTURE(setup, peer_net_teardown);

/* Return the unknown sender `id` of node 2, or NULL. The call counts as a
 * use. */
static struct peer *remote(uint64_t id)
{
    return unknown_senders_use(node(2)->t, id);
}

static size_t n_unknown_senders(void)
{
    size_t n = 0;

    list_for_each (it, &node(2)->t->unknown_senders) {
        n++;
    }
    assert_int_equal(n, node(2)->t->n_unknown_senders);
    return n;
}

/* --- requests over a raw socket --- */

#define GOOD PEER_HEAD
#define URL  "http://127.0.0.1:1"
#define URLS "X-PeerURLs: " URL "\r\n"

/* Send a request to node 2. Returns the status of the answer. */
static int ask(const char *request)
{
    struct buf in = {0};

    close(peer_ask(2, request, &in));
    int status = (int)strtol(buf_cstr(&in) + 9, NULL, 10);
    buf_release(&in);
    return status;
}

/* Send a POST to node 2. `from` is the text of X-Server-From, or NULL. */
static int post(const char *from, const char *fields)
{
    char *request = xasprintf(
        "POST /raft HTTP/1.1\r\n%s%s%s%s"
        "Content-Length: 0\r\n\r\n",
        from == NULL ? "" : "X-Server-From: ", from == NULL ? "" : from,
        from == NULL ? "" : "\r\n", fields);
    int status = ask(request);

    xfree(request);
    return status;
}

static int stream(const char *from, const char *fields)
{
    char *request = xasprintf("GET /raft/stream/message/%s HTTP/1.1\r\n"
                              "X-Raft-To: 2\r\n%s\r\n",
                              from, fields);
    int status = ask(request);

    xfree(request);
    return status;
}

static void post_as(uint64_t id, const char *url)
{
    char from[HEX_ID_SIZE];
    char *fields = xasprintf(GOOD "X-PeerURLs: %s\r\n", url);

    hex_id_print(id, from);
    assert_int_equal(post(from, fields), 204);
    xfree(fields);
}

/* --- messages to an unknown sender --- */

TEST(test_answer_to_a_post)
{
    peer_net_send(2, peer_message(RAFT_MSG_APP_RESP, 2, 1));
    peer_net_add(1, 2);
    peer_net_send(1, peer_message(RAFT_MSG_HEARTBEAT, 1, 2));
    RUN_UNTIL(node(2)->n_got == 1);
    peer_net_send(2, peer_message(RAFT_MSG_HEARTBEAT_RESP, 2, 1));
    RUN_UNTIL(node(1)->n_got == 1);
    assert_int_equal(node(1)->got[0].type, RAFT_MSG_HEARTBEAT_RESP);

    /* An unknown sender has neither streams nor probes. */
    struct transport_peer_status st;
    assert_false(transport_peer_status(node(2)->t, 1, &st));
    assert_true(peer_net_logged("404 error sender not found"));
    for (int k = 0; k < STREAM_KINDS; k++) {
        assert_int_equal(remote(1)->readers[k].state, STREAM_READER_CLOSED);
    }
    peer_net_skip(2, PROBING_INTERVAL_MS);
    transport_tick(node(2)->t);
    assert_null(remote(1)->polling.probe.client);
}

/* The request for a stream is refused, but still creates an unknown sender. */
TEST(test_answer_to_a_stream_request)
{
    peer_net_add(1, 2);
    RUN_UNTIL(remote(1) != NULL);
    peer_net_send(2, peer_append(2, 1, 1, 100));
    RUN_UNTIL(node(1)->n_got == 1);
}

TEST(test_snapshot_to_a_unknown_sender)
{
    peer_net_add(1, 2);
    RUN_UNTIL(remote(1) != NULL);
    peer_net_send(2, peer_snapshot(2, 1, MiB));
    RUN_UNTIL(node(2)->snapshots_ok == 1);
    assert_int_equal(node(1)->got[0].snapshot->len, MiB);
}

TEST(test_unreachable_unknown_sender)
{
    post_as(7, URL);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 7));
    RUN_UNTIL(node(2)->unreachable == 1);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 7));
    RUN_UNTIL(node(2)->unreachable == 2); /* too early for another attempt */

    /* A request of the unknown sender ends the pause between attempts. */
    uint64_t at_ms = remote(7)->pipeline.lanes[LANE_MESSAGES].backoff.at_ms;
    assert_true(at_ms > 0);
    post_as(7, URL);
    assert_int_equal(remote(7)->pipeline.lanes[LANE_MESSAGES].backoff.at_ms, 0);
}

/* Messages go to the latest URL of an unknown sender. */
TEST(test_unknown_sender_changes_its_url)
{
    post_as(1, URL);
    post_as(1, node(1)->url);
    assert_int_equal(n_unknown_senders(), 1);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 1));
    RUN_UNTIL(node(1)->n_got == 1);
}

TEST(test_first_of_several_urls)
{
    char *urls = xasprintf("%s, " URL ",http://[::1]:2", node(1)->url);

    post_as(1, urls);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 1));
    RUN_UNTIL(node(1)->n_got == 1);
    xfree(urls);
}

/* --- the end of an unknown sender --- */

TEST(test_unknown_sender_becomes_a_peer)
{
    peer_net_add(1, 2);
    RUN_UNTIL(remote(1) != NULL);
    peer_net_send(2, peer_append(2, 1, 1, 2 * MiB)); /* is still sent */
    peer_net_add(2, 1);
    assert_null(remote(1));
    assert_int_equal(n_unknown_senders(), 0);
    RUN_UNTIL(peer_net_linked(1, 2) && node(1)->n_got == 1);

    /* The URL of a peer is not taken from its requests. */
    post_as(1, URL);
    assert_int_equal(n_unknown_senders(), 0);
    peer_net_send(2, peer_append(2, 1, 2, 5));
    RUN_UNTIL(node(1)->n_got == 2);
    RUN_UNTIL(list_is_empty(&node(2)->t->leaving));
}

TEST(test_unknown_sender_is_removed)
{
    post_as(1, node(1)->url);
    post_as(7, URL);
    transport_remove_peer(node(2)->t, 1);
    assert_int_equal(n_unknown_senders(), 1);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 1));

    /* An unknown sender is also dropped if only is_id_removed reports its
     * removal. */
    node(2)->removed_id = 7;
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 7));
    assert_int_equal(n_unknown_senders(), 0);
    RUN_UNTIL(list_is_empty(&node(2)->t->leaving));
    assert_int_equal(node(1)->n_got, 0);
    assert_int_equal(node(2)->unreachable, 0);
}

/* All raftexample clusters have the same cluster id. The unknown sender may
 * therefore belong to another cluster, from which this node's id was
 * removed. */
TEST(test_removal_told_by_a_unknown_sender_is_ignored)
{
    node(1)->removed_id = 2;
    post_as(1, node(1)->url);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 1));
    RUN_UNTIL(node(2)->unreachable == 1);
    assert_true(peer_net_logged("410 removed member"));
    assert_int_equal(node(2)->removed_by, 0);
}

TEST(test_remotes_are_bounded)
{
    for (uint64_t i = 0; i < UNKNOWN_SENDERS_MAX; i++) {
        post_as(100 + i, URL);
    }
    assert_int_equal(n_unknown_senders(), UNKNOWN_SENDERS_MAX);
    assert_non_null(remote(100)); /* 101 is now the least recently used */
    post_as(102, URL);
    post_as(200, URL);
    post_as(201, URL);
    assert_int_equal(n_unknown_senders(), UNKNOWN_SENDERS_MAX);
    assert_null(remote(101));
    assert_null(remote(103));
    assert_non_null(remote(100));
    assert_non_null(remote(102));
    assert_non_null(remote(200));
}

/* Unknown senders without messages to send are replaced first. */
TEST(test_busy_remotes_stay)
{
    uint16_t port;
    int listener = peer_raw_listen(&port);
    char *url = xasprintf("http://127.0.0.1:%d", port);

    post_as(100, url);
    peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 100));
    int fd = peer_raw_accept(listener); /* the message gets no answer */
    for (uint64_t i = 1; i <= UNKNOWN_SENDERS_MAX; i++) {
        post_as(100 + i, URL);
    }
    assert_null(remote(101));
    assert_non_null(remote(100));

    /* If all unknown senders have pending messages, the oldest is replaced. */
    for (uint64_t i = 2; i <= UNKNOWN_SENDERS_MAX; i++) {
        post_as(100 + i, url);
        peer_net_send(2, peer_message(RAFT_MSG_VOTE_RESP, 2, 100 + i));
    }
    post_as(200, url);
    assert_null(remote(100));
    assert_non_null(remote(200));
    assert_int_equal(n_unknown_senders(), UNKNOWN_SENDERS_MAX);
    close(fd);
    close(listener);
    xfree(url);
}

/* --- requests that make no unknown sender --- */

TEST(test_senders_that_are_known)
{
#define OLD "Host: x\r\nX-Server-Version: 2.3.0\r\nX-Etcd-Cluster-ID: 1000\r\n"
#define ELSE                                                                   \
    "Host: x\r\nX-Server-Version: 3.4.23\r\nX-Etcd-Cluster-ID: 1001\r\n"
#define BAD "X-PeerURLs: nonsense\r\n"
    static const struct {
        const char *name;
        const char *from;
        const char *fields;
        int posted;
        int streamed;
    } CASES[] = {
        {"another version", "7", OLD URLS, 412, 412},
        {"another cluster", "7", ELSE URLS, 412, 412},
        {"refused before it is malformed", "7", ELSE BAD, 412, 412},
        {"malformed", "7", GOOD BAD, 400, 400},
        {"malformed after a good one", "7", GOOD "X-PeerURLs: " URL ",\r\n",
         400, 400},
        {"removed", "8", GOOD URLS, 410, 410},
        {"removed before it is malformed", "8", GOOD BAD, 410, 410},
        {"ourselves", "2", GOOD URLS, 204, 404},
        {"nobody", "0", GOOD URLS, 204, 404},
        {"no id", "x", GOOD URLS, 204, 404},
        {"nothing said", "7", GOOD, 204, 404},
        {"nothing in it", "7", GOOD "X-PeerURLs: \r\n", 204, 404},
        {"a peer", "3", GOOD URLS, 204, 200},
        {"a peer, of which it is not asked", "3", GOOD BAD, 204, 200},
    };

    assert_int_equal(transport_add_peer(node(2)->t, 3, URL), 0);
    for_each_row (i, CASES) {
        assert_int_equal(post(CASES[i].from, CASES[i].fields), CASES[i].posted);
        assert_int_equal(stream(CASES[i].from, CASES[i].fields),
                         CASES[i].streamed);
        assert_int_equal(n_unknown_senders(), 0);
    }
    assert_int_equal(post(NULL, GOOD URLS), 204);
    assert_int_equal(n_unknown_senders(), 0);
}

/* --- the node's own URL --- */

/* Receive a stream request of node 1 if `index` is 0, otherwise a POST. */
static void request_of(uint64_t index, struct buf *in)
{
    uint16_t port;
    int listener = peer_raw_listen(&port);

    node(3)->port = port;
    peer_net_add(1, 3);
    buf_reset(in);
    int fd = peer_raw_accept(listener);
    if (index > 0) { /* after the requests for two streams */
        close(fd);
        close(peer_raw_accept(listener));
        peer_net_send(1, peer_append(1, 3, index, 5));
        do {
            fd = peer_raw_accept(listener);
            buf_reset(in);
            peer_raw_read_until(fd, in, "\r\n\r\n");
            close(fd);
        } while (strncmp(buf_cstr(in), "POST /raft ", 11) != 0);
    } else {
        peer_raw_read_until(fd, in, "\r\n\r\n");
        close(fd);
    }
    transport_remove_peer(node(1)->t, 3);
    close(listener);
    node(3)->port = 0;
}

TEST(test_own_url)
{
    struct buf in = {0};
    char *line = xasprintf("\r\nX-PeerURLs: %s\r\n", node(1)->url);

    request_of(0, &in);
    assert_contains(buf_cstr(&in), line);
    request_of(1, &in);
    assert_contains(buf_cstr(&in), line);

    /* own_url is called for each request. A URL that others cannot dial is not
     * sent. */
    static const char *NONE[] = {"", "http://0.0.0.0:1", URL "/x", "nonsense"};
    for_each_row (i, NONE) {
        (void)snprintf(node(1)->url, sizeof(node(1)->url), "%s", NONE[i]);
        request_of(i % 2, &in);
        assert_null(strcasestr(buf_cstr(&in), "PeerURLs"));
    }
    xfree(line);
    buf_release(&in);
}
