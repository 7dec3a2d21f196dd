/* Goal: a large snapshot is written to a file while it is received, and no file
 * is left if the snapshot is incomplete. Method: the files of node 1 are in
 * memory, are counted, and can fail to write. Node 2 sends snapshots, and raw
 * sockets send a part of one. */

#include <errno.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "tests/lib/peer_net.h"

#define LARGE 5000000

static struct {
    size_t n_made;
    size_t n_open;
    uint64_t fails_at; /* byte that cannot be written; 0: none */
} files;

struct file {
    struct raft_file base;
    struct buf b;
};

static int file_read(struct raft_file *base, uint8_t *p, size_t len,
                     uint64_t off, struct errmsg *em)
{
    struct file *f = container_of(base, struct file, base);

    (void)em;
    assert_true(off + len <= f->b.len);
    memcpy(p, f->b.data + off, len);
    return 0;
}

static int file_append(struct raft_file *base, const uint8_t *p, size_t len,
                       struct errmsg *em)
{
    struct file *f = container_of(base, struct file, base);

    if (files.fails_at != 0 && f->b.len + len >= files.fails_at) {
        return errmsg_set(em, -ENOSPC, "write FILE");
    }
    return buf_append(&f->b, p, len);
}

static void file_close(struct raft_file *base)
{
    struct file *f = container_of(base, struct file, base);

    files.n_open--;
    buf_release(&f->b);
    xfree(f);
}

static struct raft_file *new_file(void *ctx, uint64_t len)
{
    static const struct raft_file_ops OPS = {
        .read = file_read, .append = file_append, .close = file_close};
    struct file *f = xmalloc(sizeof(*f));

    (void)ctx;
    f->base.ops = &OPS;
    buf_init(&f->b, len);
    files.n_made++;
    files.n_open++;
    return &f->base;
}

static void setup(void **state)
{
    memset(&files, 0, sizeof(files));
    peer_net_setup(state);
    node(1)->new_file = new_file;
    peer_net_start_linked(2);
}

static void teardown(void **state)
{
    peer_net_teardown(state);
    assert_int_equal(files.n_open, 0);
}

FIXTURE(setup, teardown);

static struct raft_message message(size_t len)
{
    struct raft_message m = peer_snapshot(2, 1, len);

    for (size_t i = 0; i < len; i++) {
        m.snapshot->data[i] = (uint8_t)(i * 7 >> 3);
    }
    m.commit = 5;
    m.reject_hint = 77; /* encoded after the snapshot */
    return m;
}

TEST(test_large_snapshot_is_written_to_a_file)
{
    struct raft_message m = message(LARGE);
    uint8_t *got = xmalloc(LARGE + 1);

    peer_node_send(node(2), &m, 1);
    RUN_UNTIL(node(2)->snapshots_ok == 1);
    assert_int_equal(node(1)->n_got, 1);
    struct raft_snapshot_reader reader = {.snap = node(1)->got[0].snapshot};
    assert_int_equal(files.n_made, 1);
    assert_non_null(reader.snap->file);
    assert_null(reader.snap->data);
    assert_int_equal(reader.snap->index, m.snapshot->index);
    assert_int_equal(node(1)->got[0].reject_hint, 77);
    assert_int_equal(node(1)->got[0].commit, 5);
    assert_int_equal(raft_snapshot_read(&reader, got, LARGE + 1, NULL), LARGE);
    assert_memory_equal(got, m.snapshot->data, LARGE);
    raft_message_release(&m);
    xfree(got);
}

TEST(test_small_snapshot_stays_in_memory)
{
    peer_net_send(2, message(1000));
    RUN_UNTIL(node(2)->snapshots_ok == 1);
    assert_int_equal(files.n_made, 0);
    assert_int_equal(node(1)->got[0].snapshot->len, 1000);
}

/* The sender receives the error, and the next snapshot is accepted. */
TEST(test_disk_is_full)
{
    files.fails_at = 3000000;
    peer_net_send(2, message(LARGE));
    RUN_UNTIL(node(2)->snapshots_failed == 1);
    assert_int_equal(node(1)->n_got, 0);
    assert_int_equal(files.n_open, 0);
    assert_true(peer_net_logged("write FILE: "));
    files.fails_at = 0;
    peer_net_skip(2, 10000);
    while (node(2)->snapshots_ok == 0) {
        size_t n_failed = node(2)->snapshots_failed;

        peer_net_send(2, message(LARGE));
        RUN_UNTIL(node(2)->snapshots_ok == 1 ||
                  node(2)->snapshots_failed > n_failed);
    }
    assert_int_equal(files.n_made, 2);
}

#define POST "POST /raft HTTP/1.1\r\n" PEER_HEAD "X-Server-From: 2\r\n"

/* Send the first `len` bytes of a message, with this Content-Length. */
static int post_part(size_t len, size_t content_length)
{
    struct raft_message m = message(LARGE);
    uint8_t *body = xmalloc(raft_message_size(&m));
    int fd = peer_raw_connect(node(1)->port);
    char *head = xasprintf(POST "Content-Length: %zu\r\n\r\n", content_length);

    (void)raft_message_encode(&m, body);
    peer_raw_puts(fd, head);
    peer_raw_write(fd, body, len);
    xfree(head);
    xfree(body);
    raft_message_release(&m);
    return fd;
}

TEST(test_connection_is_lost)
{
    int fd = post_part(LARGE / 2, LARGE * 2);
    RUN_UNTIL(files.n_open == 1);
    close(fd);
    RUN_UNTIL(files.n_open == 0);
    assert_int_equal(node(1)->n_got, 0);
}

/* The transport is closed while a thread writes. teardown() checks the
 * files. */
TEST(test_transport_is_closed)
{
    int fd = post_part(LARGE / 2, LARGE * 2);
    RUN_UNTIL(files.n_open == 1);
    peer_net_stop(1);
    close(fd);
}

TEST(test_body_ends_in_the_snapshot)
{
    struct buf answer = {0};

    int fd = post_part(LARGE / 2, LARGE / 2);
    peer_raw_read_until(fd, &answer, "\r\n\r\n");
    assert_memory_equal(answer.data, "HTTP/1.1 400", 12);
    assert_int_equal(files.n_made, 1);
    assert_int_equal(node(1)->n_got, 0);
    buf_release(&answer);
    close(fd);
}

/* Only a snapshot may be this large. Any other message is refused when its
 * first part has arrived. */
TEST(test_oversized_message)
{
    struct buf answer = {0};
    char *part = xcalloc(1, 2 << 20);

    int fd = peer_raw_connect(node(1)->port);
    peer_raw_puts(fd, POST "Content-Length: 536870913\r\n\r\n");
    part[0] = 1 << 3;
    part[1] = RAFT_MSG_APP;
    peer_raw_write(fd, part, 2 << 20);
    peer_raw_read_until(fd, &answer, "\r\n\r\n");
    assert_memory_equal(answer.data, "HTTP/1.1 413", 12);
    assert_int_equal(files.n_made, 0);
    buf_release(&answer);
    xfree(part);
    close(fd);
}
