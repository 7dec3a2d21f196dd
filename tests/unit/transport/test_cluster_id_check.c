/* Goal: nodes of two clusters exchange nothing, whichever of them dials, and a
 * copy of a member's directory is refused while that member is connected.
 * Method: transports that send a hello (proto/peer_hello.h), and raw requests
 * in place of a second process. */

#include <unistd.h>

#include "tests/lib/peer_net.h"
#include "transport/peer.h"
#include "transport/transport_internal.h"

#define A {.level = 2, .id = {0xaa}}
#define B {.level = 2, .id = {0xbb}}

static void start(uint64_t id, struct cluster_identity cluster)
{
    net.nodes[id - 1].hello = (struct hello){.takes = 2,
                                             .release = HELLO_RELEASE,
                                             .process = 0x100 + id,
                                             .cluster = cluster,
                                             .kept = 10 * id,
                                             .id = id};
    (void)peer_net_start(id);
}

/* Send a MsgHeartbeat. It goes by POST, because neither side has a stream for
 * it. */
static void post(uint64_t from, uint64_t to)
{
    peer_net_send(from, peer_message(RAFT_MSG_HEARTBEAT, from, to));
}

static void assert_strangers(const char *said_by_dialer,
                             const char *by_listener)
{
    peer_net_add(1, 2);
    post(1, 2);
    RUN_UNTIL(peer_net_logged(said_by_dialer));
    RUN_UNTIL(peer_net_logged(by_listener));
    peer_net_add(2, 1);
    post(2, 1);
    RUN_UNTIL(node(2)->unreachable > 0);
    assert_int_equal(node(1)->n_got + node(2)->n_got, 0);
    for (int kind = 0; kind < STREAM_KINDS; kind++) {
        assert_false(peer_net_reads(1, 2, (enum stream_kind)kind));
        assert_false(peer_net_reads(2, 1, (enum stream_kind)kind));
    }
    assert_int_equal(node(1)->heard_kept + node(2)->heard_kept, 0);
    assert_false(peer_net_logged(": 412 ")); /* one line, not two */
}

FIXTURE(peer_net_setup, peer_net_teardown);

TEST(test_two_clusters)
{
    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)B);
    assert_strangers("is of another cluster", "node 1 at");
    assert_true(peer_net_logged("bb000000 there, aa000000 here"));
}

/* The receiver of the message has no peer for its sender. */
TEST(test_hello_is_reported_with_requests_and_responses)
{
    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)A);
    peer_net_add(1, 2);
    post(1, 2);
    RUN_UNTIL(node(2)->n_got > 0);
    assert_int_equal(node(2)->heard_kept, 10);
    RUN_UNTIL(node(1)->heard_kept == 20);
}

TEST(test_new_cluster)
{
    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity){1, {0}, 0});
    assert_strangers("is of a new cluster", "is of an older cluster");
}

static void start_at_3(uint64_t id, uint8_t identity, uint64_t awaits)
{
    net.nodes[id - 1].hello = (struct hello){
        .takes = 3,
        .release = HELLO_RELEASE,
        .process = 0x100 + id,
        .cluster = {.level = 3, .id = {identity}},
        .awaits = {awaits},
        .id = id,
    };
    (void)peer_net_start(id);
}

/* Founding members may join late, without the cluster id. */
TEST(test_awaited_member)
{
    start_at_3(1, 0xaa, 2);
    start_at_3(2, 0, 0);
    peer_net_add(1, 2);
    peer_net_add(2, 1);
    RUN_UNTIL(peer_net_linked(1, 2));
    post(1, 2);
    post(2, 1);
    RUN_UNTIL(node(1)->n_got > 0 && node(2)->n_got > 0);
    assert_false(peer_net_logged("cluster"));
}

/* A node can know its leader before it is connected to it, and before it has
 * its hello. It must not drop the writes of its clients then. */
TEST(test_proposal_before_the_hello)
{
    struct raft_message m = {.type = RAFT_MSG_PROP, .from = 1, .to = 2};

    raft_entries_take(&m.entries,
                      raft_entry_new(RAFT_ENTRY_NORMAL, text_bytes("a")));
    start_at_3(1, 0xaa, 0);
    start_at_3(2, 0xaa, 0);
    peer_net_add(1, 2);
    post(1, 2);
    peer_net_send(1, m);
    assert_int_equal(peer_net_peer(1, 2)->dropped_messages, 1); /* the first */
    RUN_UNTIL(node(2)->n_got == 1);
}

/* A request that a member sent before it received the cluster id is refused.
 * The log must not advise anybody to remove the member. */
TEST(test_late_request)
{
    struct buf in = {0};

    start_at_3(1, 0xaa, 0);
    start_at_3(2, 0xaa, 0);
    peer_net_add(1, 2);
    peer_net_add(2, 1);
    RUN_UNTIL(peer_net_linked(1, 2));
    int fd = peer_raw_connect(node(1)->port);
    peer_raw_puts(
        fd, "GET /raft/stream/message/2 HTTP/1.1\r\nHost: x\r\n"
            "X-Etcd-Cluster-ID: 1000\r\nX-Server-From: 2\r\n"
            "X-Server-Version: 3.4.23\r\n"
            "X-Min-Cluster-Version: 3.0.0\r\nX-Raft-To: 1\r\n" HELLO_FIELD
            ": takes=3 process=0000000000000102 level=3 release=9\r\n\r\n");
    peer_raw_read_until(fd, &in, "the identity of this cluster is missing");
    close(fd);
    assert_false(peer_net_logged("is of a new cluster"));
    assert_true(peer_net_linked(1, 2));
    buf_release(&in);
}

/* If members are started with different levels, both log it. */
TEST(test_another_level)
{
    start_at_3(1, 0, 0);
    start(2, (struct cluster_identity){1, {0}, 0});
    assert_strangers("cannot read the log of this cluster",
                     "is of a cluster whose log this node cannot read");
}

/* Node 2 has our code, so it would accept what we send. We must send nothing,
 * although our feature level allows it. */
TEST(test_outdated_peer_is_refused_and_gets_no_messages)
{
    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)A);
    node(2)->hello.release = HELLO_RELEASE_MIN - 1;
    peer_net_add(1, 2);
    peer_net_add(2, 1);
    RUN_UNTIL(peer_net_peer(1, 2)->hello.takes > 0);
    post(1, 2);
    assert_int_equal(peer_net_peer(1, 2)->dropped_messages, 1);
    post(2, 1);
    RUN_UNTIL(node(2)->unreachable > 0);
    RUN_UNTIL(peer_net_logged("412 too old: " HELLO_TOO_OLD_ADVICE));
    assert_true(peer_net_logged("is refused, because it runs a release before "
                                "0.9: " HELLO_TOO_OLD_ADVICE));
    assert_int_equal(node(1)->n_got + node(2)->n_got, 0);
    assert_int_equal(node(1)->heard_kept, 0);
}

/* Node 2 sends a hello. Node 3 sends none, like a Go node. */
TEST(test_one_cluster)
{
    struct hello said;

    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)A);
    (void)peer_net_start(3);
    for (uint64_t id = 1; id <= 3; id++) {
        peer_net_add(id, 1);
        peer_net_add(id, 2);
        peer_net_add(id, 3);
    }
    assert_false(transport_peer_hello(node(1)->t, 2, &said));
    RUN_UNTIL(peer_net_linked(1, 2) && peer_net_linked(1, 3));
    assert_true(transport_peer_hello(node(1)->t, 2, &said));
    assert_int_equal(said.takes, 2);
    assert_int_equal(said.process, 0x102);
    assert_int_equal(said.cluster.id[0], 0xaa);
    assert_true(transport_peer_hello(node(1)->t, 3, &said));
    assert_int_equal(said.takes, 0);
    assert_false(transport_peer_hello(node(1)->t, 7, &said));
}

/* Request a stream from node 1 in the name of node 2, as the process
 * `process`. */
static int open_as_2(const char *process, struct buf *in, const char *until)
{
    char text[512];
    int fd = peer_raw_connect(node(1)->port);

    (void)snprintf(
        text, sizeof(text),
        "GET /raft/stream/message/2 HTTP/1.1\r\nHost: x\r\n"
        "X-Etcd-Cluster-ID: 1000\r\nX-Server-From: 2\r\n"
        "X-Server-Version: 3.4.23\r\nX-Min-Cluster-Version: 3.0.0"
        "\r\nX-Raft-To: 1\r\n" HELLO_FIELD ": takes=2 process=%s level=2 "
        "identity=aa000000000000000000000000000000 release=9\r\n\r\n",
        process);
    peer_raw_puts(fd, text);
    buf_reset(in);
    peer_raw_read_until(fd, in, until);
    return fd;
}

TEST(test_copied_directory)
{
    struct buf in = {0};

    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)A);
    peer_net_add(1, 2);
    peer_net_add(2, 1);
    RUN_UNTIL(peer_net_linked(1, 2));
    close(open_as_2("00000000000000ff", &in, "another process is this member"));
    assert_memory_equal(in.data, "HTTP/1.1 412", 12);
    assert_true(peer_net_logged("a copy of the member's directory"));
    assert_true(peer_net_linked(1, 2));
    close(open_as_2("0000000000000102", &in, "200 OK")); /* the real node 2 */
    buf_release(&in);
}

/* Start two members that refuse Go nodes, and connect them. */
static void link_at_level_3(void)
{
    const struct cluster_identity at_3 = {.level = 3, .id = {0xaa}};

    for (uint64_t id = 1; id <= 2; id++) {
        net.nodes[id - 1].hello = (struct hello){.takes = 3,
                                                 .release = HELLO_RELEASE,
                                                 .process = 0x100 + id,
                                                 .cluster = at_3};
        (void)peer_net_start(id);
    }
    peer_net_add(1, 2);
    peer_net_add(2, 1);
    RUN_UNTIL(peer_net_linked(1, 2));
}

/* A refused request must not disconnect the member in whose name it was
 * sent. */
TEST(test_request_in_the_name_of_a_member)
{
    struct hello said;
    struct buf in = {0};

    link_at_level_3();
    int fd = peer_raw_connect(node(1)->port);
    peer_raw_puts(fd, "GET /raft/stream/message/2 HTTP/1.1\r\nHost: x\r\n"
                      "X-Etcd-Cluster-ID: 1000\r\nX-Server-From: 2\r\n"
                      "X-Server-Version: 3.4.23\r\n"
                      "X-Min-Cluster-Version: 3.0.0\r\nX-Raft-To: 1\r\n\r\n");
    peer_raw_read_until(fd, &in, "run a newer release");
    close(fd);
    assert_true(transport_peer_hello(node(1)->t, 2, &said));
    assert_int_equal(said.takes, 3);
    post(1, 2);
    RUN_UNTIL(node(2)->n_got > 0);
    buf_release(&in);
}

/* Nobody can dial the member, as if its port forwarder had ended. It still
 * dials the others, and sends them messages by POST. */
TEST(test_member_that_nobody_can_dial)
{
    link_at_level_3();
    const struct peer *p = peer_net_peer(2, 1);
    RUN_UNTIL(p->was_connected);
    assert_int_equal(transport_update_peer(node(1)->t, 2, "http://127.0.0.1:1"),
                     0);
    RUN_UNTIL(p->writers[STREAM_MSGAPP].x == NULL &&
              p->writers[STREAM_MESSAGE].x == NULL);
    uint64_t now = node(2)->t->now_ms;
    RUN_UNTIL(node(2)->t->now_ms > now);
    assert_int_equal(p->hello.takes, 3);
    post(2, 1);
    RUN_UNTIL(node(1)->n_got > 0);
}

/* A process with a copy of a member's directory connects while the member is
 * down. Its stream ends when the member returns. */
TEST(test_member_returns_after_its_copy)
{
    struct buf in = {0};

    start(1, (struct cluster_identity)A);
    start(2, (struct cluster_identity)A);
    peer_net_stop(2);
    peer_net_add(1, 2);
    int copy = open_as_2("00000000000000ff", &in, "200 OK");
    (void)peer_net_start(2);
    RUN_UNTIL(peer_net_reads(1, 2, STREAM_MESSAGE) ||
              peer_net_logged("sender not found"));
    peer_net_add(2, 1);
    peer_raw_read_until(copy, &in, "\r\n0\r\n\r\n");
    RUN_UNTIL(peer_net_linked(1, 2));
    close(copy);
    buf_release(&in);
}
