/* Goal: a large snapshot arrives intact or is refused, with and without
 * compression. It continues after a cut, and leaves no partial file. Method:
 * node 2 sends to node 1, and their files are in memory. A cut is a read of the
 * sender that waits until its request has timed out. */

#include <stdatomic.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/rng.h"
#include "src/server/module.h"
#include "src/server/server.h"
#include "tests/lib/peer_net.h"
#include "transport/peer.h"
#include "transport/transport_internal.h"

#define LARGE  (6 * MiB)
#define CUT_AT (4 * MiB)

extern const struct module compress_module;

static struct transport_codec zlib;
static struct {
    size_t n_made; /* files of the receiver */
    size_t n_open; /* files of both nodes */
    atomic_size_t appended;
    atomic_size_t packed;
    atomic_int level; /* highest level of compression */
    atomic_bool is_cut;
} seen;

struct file {
    struct raft_file base;
    struct buf b;
    bool is_sent;
};

static int file_read(struct raft_file *base, uint8_t *p, size_t len,
                     uint64_t off, struct errmsg *em)
{
    struct file *f = container_of(base, struct file, base);

    (void)em;
    while (f->is_sent && off + len > CUT_AT && seen.is_cut) {
        (void)usleep(1000);
    }
    ASSERT(off + len <= f->b.len);
    memcpy(p, f->b.data + off, len);
    return 0;
}

static int file_append(struct raft_file *base, const uint8_t *p, size_t len,
                       struct errmsg *em)
{
    (void)em;
    seen.appended += len;
    base->crc = crc32c(base->crc, p, len);
    return buf_append(&container_of(base, struct file, base)->b, p, len);
}

static void file_close(struct raft_file *base)
{
    struct file *f = container_of(base, struct file, base);

    seen.n_open--;
    buf_release(&f->b);
    xfree(f);
}

static struct file *file_new(uint64_t len)
{
    static const struct raft_file_ops OPS = {
        .read = file_read, .append = file_append, .close = file_close};
    struct file *f = xcalloc(1, sizeof(*f));

    f->base.ops = &OPS;
    buf_init(&f->b, len);
    seen.n_open++;
    return f;
}

static struct raft_file *new_file(void *ctx, uint64_t len)
{
    (void)ctx;
    seen.n_made++;
    return &file_new(len)->base;
}

static void watched_pack(struct bytes piece, int level, struct buf *out)
{
    zlib.pack(piece, level, out);
    seen.level = level > seen.level ? level : seen.level;
    seen.packed += out->len;
}

static void setup(void **state)
{
    static struct server s;

    assert_int_equal(compress_module.open(&s, NULL, NULL), 0);
    zlib = s.codec;
    memset(&seen, 0, sizeof(seen));
    peer_net_setup(state);
    node(1)->new_file = new_file;
    node(1)->hello.takes = node(2)->hello.takes = 1;
    peer_net_start_linked(2);
    node(1)->t->codec = node(2)->t->codec = zlib;
    node(2)->t->codec.pack = watched_pack;
}

static void teardown(void **state)
{
    seen.is_cut = false;
    peer_net_teardown(state);
    assert_int_equal(seen.n_open, 0);
}

FIXTURE(setup, teardown);

/* Fill the data of a snapshot. The seed 0 gives zeros, others random bytes. */
static void fill(uint8_t *data, uint64_t seed)
{
    struct rng rng;

    rng_seed(&rng, seed);
    for (size_t i = 0; i < LARGE; i += sizeof(uint64_t)) {
        uint64_t v = seed == 0 ? 0 : rng_next(&rng);

        memcpy(data + i, &v, sizeof(v));
    }
}

static struct raft_message snapshot(uint64_t seed)
{
    struct raft_message m = peer_snapshot(2, 1, LARGE);
    struct raft_snapshot *head = raft_snapshot_head(m.snapshot);
    size_t len = raft_snapshot_size(m.snapshot);
    struct file *f = file_new(len);

    fill(m.snapshot->data, seed);
    (void)raft_snapshot_encode(m.snapshot, buf_reserve(&f->b, len));
    buf_commit(&f->b, len);
    f->base.crc = crc32c(0, f->b.data, len);
    f->is_sent = true;
    head->file = &f->base;
    head->whole_len = len;
    raft_snapshot_unref(m.snapshot);
    m.snapshot = head;
    m.reject_hint = 77; /* encoded after the snapshot */
    return m;
}

static void expect_arrival(uint64_t seed)
{
    uint8_t *want = xmalloc(LARGE);
    uint8_t *got = xmalloc(LARGE + 1);

    RUN_UNTIL(node(2)->snapshots_ok + node(2)->snapshots_failed > 0);
    assert_int_equal(node(2)->snapshots_failed, 0);
    assert_int_equal(node(1)->n_got, 1);
    assert_int_equal(node(1)->got[0].reject_hint, 77);
    struct raft_snapshot_reader r = {.snap = node(1)->got[0].snapshot};
    assert_int_equal(raft_snapshot_read(&r, got, LARGE + 1, NULL), LARGE);
    fill(want, seed);
    assert_true(memcmp(got, want, LARGE) == 0);
    assert_int_equal(transport_transfers(node(1)->t).bytes, 0);
    assert_int_equal(transport_transfers(node(2)->t).bytes, 0);
    xfree(want);
    xfree(got);
}

static struct lane *lane(void)
{
    return &peer_net_peer(2, 1)->pipeline.lanes[LANE_SNAPSHOT];
}

/* Send `m` until the receiver has stored most of what is before CUT_AT. */
static void send_until_cut(struct raft_message m)
{
    seen.is_cut = true;
    peer_net_send(2, m);
    RUN_UNTIL(transport_transfers(node(1)->t).done_bytes > CUT_AT / 2);
}

static void time_out(void)
{
    while (lane()->transfer.until_ms == 0) {
        peer_net_skip(2, PIPELINE_SNAPSHOT_STALL_MS);
        transport_tick(node(2)->t);
    }
    lane()->backoff.at_ms = UINT64_MAX; /* until end_cut */
}

static void end_cut(void)
{
    seen.is_cut = false;
    lane()->backoff.at_ms = 0;
}

TEST(test_slow_link_gets_compressed_data)
{
    peer_net_send(2, snapshot(0));
    RUN_UNTIL(seen.packed > 0);
    (void)usleep(500000); /* the link takes nothing for a while */
    expect_arrival(0);
    assert_int_equal(seen.level, 6);
    assert_true(seen.packed < LARGE / 3);
}

TEST(test_receiver_without_compression)
{
    node(1)->t->codec = (struct transport_codec){0};
    peer_net_send(2, snapshot(1));
    expect_arrival(1);
    assert_int_equal(seen.packed, 0);
}

/* The receiver has nowhere to store a file, so it refuses the question. */
TEST(test_refused_question_fails_the_snapshot)
{
    node(1)->t->handler.new_file = NULL;
    peer_net_send(2, snapshot(1));
    RUN_UNTIL(peer_net_logged("snapshot not delivered: 400"));
    RUN_UNTIL(node(2)->snapshots_failed == 1);
    assert_int_equal(node(1)->n_got, 0);
}

static void check_resumption(void)
{
    send_until_cut(snapshot(1));
    time_out();
    assert_true(transport_transfers(node(2)->t).bytes > LARGE);
    assert_true(peer_net_logged("snapshot in transit: "));
    end_cut();
    expect_arrival(1);
    assert_int_equal(seen.n_made, 1);
    assert_true(seen.appended < LARGE + KiB);
}

TEST(test_transfer_continues_after_a_cut)
{
    check_resumption();
}

TEST(test_transfer_continues_without_compression)
{
    node(2)->t->codec = (struct transport_codec){0};
    check_resumption();
}

/* The receiver has not noticed that the first connection is dead. */
TEST(test_question_ends_the_earlier_request)
{
    struct buf answer = {0};

    int old = peer_raw_connect(node(1)->port);
    peer_raw_puts(old,
                  "POST /raft/transfer/1/20/100/7/0/0 HTTP/1.1\r\n" PEER_HEAD
                  "Content-Length: 124\r\n\r\n");
    RUN_UNTIL(seen.n_made == 1);
    close(peer_ask(1,
                   "POST /raft/transfer/1/20/100/7/0/0 HTTP/1.1\r\n" PEER_HEAD
                   "Content-Length: 0\r\n\r\n",
                   &answer));
    assert_memory_equal(answer.data, "HTTP/1.1 200", 12);
    buf_reset(&answer);
    peer_raw_read_until(old, &answer, NULL);
    assert_memory_equal(answer.data, "HTTP/1.1 409", 12);
    /* Otherwise the sender would log that this is no peer port. */
    assert_contains(buf_cstr(&answer), node(1)->t->fields.answer);
    buf_release(&answer);
    close(old);
}

/* The other snapshot has the same term, index and size. */
TEST(test_other_snapshot_is_not_continued)
{
    send_until_cut(snapshot(1));
    assert_true(pipeline_reset(&peer_net_peer(2, 1)->pipeline));
    seen.is_cut = false;
    peer_net_send(2, snapshot(2));
    expect_arrival(2);
    assert_int_equal(seen.n_made, 2);
    RUN_UNTIL(seen.n_open == 1);
}

TEST(test_wrong_checksum_is_refused)
{
    struct raft_message m = snapshot(1);

    container_of(m.snapshot->file, struct file, base)->b.data[MiB] ^= 1;
    peer_net_send(2, m);
    RUN_UNTIL(node(2)->snapshots_failed == 1 && seen.n_open == 0);
    assert_int_equal(node(1)->n_got, 0);
    assert_true(peer_net_logged("crc mismatch"));
}

TEST(test_receiver_gives_up)
{
    send_until_cut(snapshot(1));
    time_out();
    while (node(1)->t->incoming != NULL) {
        peer_net_skip(1, TRANSFER_RESUME_MS);
        peer_net_turn();
    }
    end_cut();
    RUN_UNTIL(node(2)->snapshots_failed == 1 && seen.n_open == 0);
    assert_int_equal(node(1)->n_got, 0);
}

TEST(test_sender_gives_up)
{
    send_until_cut(snapshot(1));
    time_out();
    peer_net_stop(1);
    seen.is_cut = false;
    lane()->backoff.at_ms = 0;
    peer_net_skip(2, TRANSFER_RESUME_MS);
    RUN_UNTIL(node(2)->snapshots_failed == 1 && seen.n_open == 0);
}

TEST(test_next_leader_ends_the_transfer)
{
    struct raft_message beat = peer_message(RAFT_MSG_HEARTBEAT, 2, 1);

    send_until_cut(snapshot(1));
    peer_net_send(2, beat);
    RUN_UNTIL(node(1)->n_got == 1);
    assert_non_null(node(1)->t->incoming);
    beat.term++;
    peer_net_send(2, beat);
    RUN_UNTIL(node(1)->n_got == 2);
    assert_null(node(1)->t->incoming);
    seen.is_cut = false;
    RUN_UNTIL(node(2)->snapshots_failed == 1 && seen.n_open == 0);
}

static void expect_status(const char *path, struct bytes body, int status)
{
    char *head = xasprintf("POST /raft/transfer/%s HTTP/1.1\r\n" PEER_HEAD
                           "Content-Length: %zu\r\n\r\n",
                           path, body.len);
    int fd = peer_raw_connect(node(1)->port);
    struct buf answer = {0};

    peer_raw_puts(fd, head);
    if (body.len > 0) {
        peer_raw_write(fd, body.data, body.len);
    }
    peer_raw_read_until(fd, &answer, "\r\n\r\n");
    assert_int_equal(strtol(buf_cstr(&answer) + 9, NULL, 10), status);
    assert_int_equal(seen.n_open, 0);
    assert_int_equal(node(1)->n_got, 0);
    buf_release(&answer);
    xfree(head);
    close(fd);
}

TEST(test_malformed_requests)
{
    static const char *const paths[] = {
        "",
        "1/20/100/7",
        "1/20/0/7/0/0",
        "1/1/100/7/0/0",
        "1/2000000/100/7/0/0",
        "1/20/100/7/0/2",
        "1/20/-1/7/0/0",
        "1/20/18446744073709551615/7/0/0",
    };
    uint8_t *zeros = xcalloc(1, LARGE);
    struct buf packed = {0};

    for_each_row (i, paths) {
        expect_status(paths[i], (struct bytes){0}, 400);
    }
    expect_status("1/20/100/7/50/0", text_bytes("rest"), 409);
    expect_status("1/20/100/7/0/1", text_bytes("\xff is not deflate"), 400);
    expect_status("1/20/100/7/0/0", text_bytes("too short for its checksum"),
                  500);
    seen.appended = 0;
    /* The body expands far beyond the announced length. */
    zlib.pack((struct bytes){zeros, LARGE}, 1, &packed);
    expect_status("1/20/100/7/0/1", buf_bytes(&packed), 400);
    assert_int_equal(seen.appended, 100);
    buf_release(&packed);
    xfree(zeros);
}
