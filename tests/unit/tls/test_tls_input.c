/* Goal: no input is lost, whatever its pieces. Method: both ends of a
 * connection in one process. */

#include "src/modules/tls/tls.h"

#include "src/net/addr.h"
#include "tests/lib/certs.h"
#include "tests/lib/test.h"

static struct certs files;
static struct tls *tls;
static struct tls_conn *server;
static struct tls_conn *client;

/* Feed the output of `from` in pieces of `size` bytes. Returns the number of
 * bytes that were decrypted. */
static int carry(struct tls_conn *from, struct tls_conn *to, size_t size)
{
    struct buf *out = tls_conn_out(from);
    uint8_t data[100];
    int n = 0;

    for (size_t i = 0; i < out->len; i += size) {
        uint8_t *piece = out->data + i;
        size_t len = min_size(size, out->len - i);

        tls_conn_feed(to, (struct bytes){piece, len});
        n += tls_conn_read(to, data, sizeof(data));
        tls_conn_keep(to);
        memset(piece, 0, len); /* the input was borrowed only until now */
    }
    buf_reset(out);
    while (tls_conn_has_input(to)) {
        n += tls_conn_read(to, data, sizeof(data));
    }
    return n;
}

static void setup(void **state)
{
    struct tls_options o = {.trusts_all = true, .what = "client"};
    struct addr to = {.host = "127.0.0.1", .port = 1, .is_tls = true};

    certs_init(&files);
    certs_make(&files, &(struct cert_spec){.name = "node"});
    o.cert = certs_path(&files, "node.pem");
    o.key = certs_path(&files, "node.key");
    assert_int_equal(tls_new(&o, &tls, NULL), 0);
    server = tls_accept(tls, false);
    client = tls_connect(tls, &to);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(carry(client, server, SIZE_MAX / 2), 0);
        assert_int_equal(carry(server, client, SIZE_MAX / 2), 0);
    }
    assert_true(tls_conn_is_open(server));
}

static void teardown(void **state)
{
    tls_conn_free(server);
    tls_conn_free(client);
    tls_destroy(tls);
    certs_release(&files);
}

FIXTURE(setup, teardown);

TEST(test_input_in_pieces)
{
    static const size_t sizes[] = {1, 4, 100, 1000, 70000};
    static const uint8_t data[40000];

    for_each_row (i, sizes) {
        tls_conn_write(client, (struct bytes){data, sizeof(data)});
        tls_conn_write(client, (struct bytes){data, 1});
        assert_int_equal(carry(client, server, sizes[i]), sizeof(data) + 1);
    }
}
