/* Goal: a WebSocket carries the requests and responses of a call, and frames
 * that break a rule end it with the right code. Method: a listener with the
 * services of the test, and raw sockets. */

#include "src/rpc/websocket.h"

#include <unistd.h>

#include "proto/etcd.pb-c.h"
#include "proto/pb_append.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/rope.h"
#include "src/base/text.h"
#include "src/net/http_server.h"
#include "tests/lib/http_site.h"
#include "tests/lib/test.h"

static unsigned n_cancelled;
static struct rpc_call *held;
static struct rope response; /* the large response that is being sent */

/* --- services --- */

static void on_watch(struct rpc_call *call, struct bytes message)
{
    call->data = &held;
    held = call;
    rpc_send(call, message);
}

static void on_cancel(struct rpc_call *call)
{
    (void)call;
    rope_release(&response);
    n_cancelled++;
    held = NULL;
}

#define VALUE_BYTES 600000
#define RESPONSES   30 /* more than the sockets hold */

static unsigned left; /* responses that have not begun */

static void keep_zeros(void *owner)
{
    (void)owner;
}

static void begin_response(struct rpc_call *call)
{
    static const uint8_t zeros[VALUE_BYTES];
    struct shared_value *value = shared_value_new(
        (struct bytes){zeros, sizeof(zeros)}, NULL, keep_zeros);

    rope_reset(&response);
    pb_append_head(&response.text, 2, pb_bytes_size(VALUE_BYTES)); /* kvs */
    pb_append_head(&response.text, 5, VALUE_BYTES);
    rope_lend(&response, value, NULL);
    shared_value_drop(value);
    rpc_begin_rope(call, &response);
    left--;
}

/* Send large responses, in pieces, as long as there is room. */
static void send_more(struct rpc_call *call)
{
    while (rpc_write_rope(call, &response)) {
        if (left == 0) {
            rope_release(&response);
            call->data = NULL;
            rpc_end(call, RPC_OK, NULL);
            return;
        }
        begin_response(call);
    }
}

static void on_many(struct rpc_call *call, struct bytes message)
{
    (void)message;
    call->data = &left;
    left = RESPONSES;
    send_more(call);
}

static const struct rpc_method methods[] = {
    {
        .name = "Watch",
        .path = "watch",
        .request = &etcd__lease_status__descriptor,
        .answer = &etcd__lease_status__descriptor,
        .on_message = on_watch,
        .on_cancel = on_cancel,
        .takes_many = true,
        .sends_many = true,
    },
    {
        .name = "Many",
        .path = "many",
        .request = &etcd__lease_status__descriptor,
        .answer = &etcd__range_response__descriptor,
        .on_message = on_many,
        .on_cancel = on_cancel,
        .on_room = send_more,
        .takes_many = true,
        .sends_many = true,
    },
    {
        .name = "Range",
        .path = "kv/range",
        .request = &etcd__range_request__descriptor,
        .answer = &etcd__range_response__descriptor,
        .on_message = on_watch,
    },
    {.name = NULL},
};

static const struct rpc_service table[] = {{"a.Test", methods}, {NULL, NULL}};
static const struct rpc_services services = {.table = table,
                                             .message_max = 1000};

static void on_request(void *ctx, struct http_exchange *x,
                       const struct http_head *head)
{
    (void)ctx;
    if (!websocket_take(&services, x, head)) {
        http_respond(x, &(struct http_response){.status = 404});
    }
}

/* Refuse pages of b.example that send requests. */
static bool admit(struct sites *s, struct http_exchange *x,
                  const struct http_head *h)
{
    (void)s;
    if (text_is(h->method, "POST") &&
        text_is(http_head_field(h, "Origin"), "http://b.example")) {
        http_respond(x, &(struct http_response){.status = 403});
        return false;
    }
    return true;
}

static void setup(void **state)
{
    static const struct http_server_ops ops = {.on_request = on_request};
    static const struct http_gate gate = {.admit = admit};

    site_setup(state);
    n_cancelled = 0;
    held = NULL;
    site.options.ops = &ops;
    site.options.gate = &gate;
    site_open();
}

FIXTURE(setup, site_teardown);

/* --- a client --- */

#define UPGRADE "Connection: keep-alive, upgrade\r\nUpgrade: WebSocket\r\n"
#define VERSION "Sec-WebSocket-Version: 13\r\n"
#define KEY     "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n"

static int open_client(const char *path)
{
    char text[300];

    (void)snprintf(text, sizeof(text),
                   "GET /v3/%s HTTP/1.1\r\n" H UPGRADE VERSION KEY E, path);
    int fd = site_ask(text);

    buf_reset(&site.got);
    raw_read_until(&site.f, fd, &site.got, "\r\n\r\n");
    assert_memory_equal(site.got.data, "HTTP/1.1 101 ", 13);
    /* The key and the response are those of RFC 6455 1.3. */
    assert_contains(buf_cstr(&site.got),
                    "Sec-WebSocket-Accept: s3pPLMBiTxaQ9kYGzzhZRbK+xOo=\r\n");
    buf_reset(&site.got);
    return fd;
}

/* Append a masked frame of up to 65,535 bytes. */
static void append_frame(struct buf *b, uint8_t first, struct bytes payload)
{
    static const uint8_t mask[4] = {1, 2, 0xfe, 4};
    uint8_t len[2];

    buf_append_byte(b, first);
    buf_append_byte(b,
                    (uint8_t)(0x80 | (payload.len > 125 ? 126 : payload.len)));
    if (payload.len > 125) {
        put_be(len, payload.len, 2);
        buf_append(b, len, 2);
    }
    buf_append(b, mask, 4);
    for (size_t i = 0; i < payload.len; i++) {
        buf_append_byte(b, payload.data[i] ^ mask[i % 4]);
    }
}

static void send_frame(int fd, uint8_t first, const char *payload)
{
    struct buf b = {0};

    append_frame(&b, first, text_bytes(payload));
    raw_send(&site.f, fd, buf_bytes(&b));
    buf_release(&b);
}

/* Read until the server has closed the connection, and compare the code in its
 * close frame. */
static void expect_close(int fd, unsigned code)
{
    (void)site_read_all(fd);
    assert_true(site.got.len >= 4);
    const uint8_t *end = site.got.data + site.got.len;
    assert_int_equal(end[-4], 0x88);
    assert_int_equal(end[-3], 2);
    assert_int_equal(get_be(end - 2, 2), code);
}

/* --- tests --- */

TEST(test_handshakes)
{
    static const struct {
        const char *request;
        const char *status;
    } rows[] = {
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE KEY E, "426"},
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE
         "Sec-WebSocket-Version: 8\r\n" KEY E,
         "426"},
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE VERSION E, "400"},
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE VERSION
         "Sec-WebSocket-Key: YQ==\r\n" E,
         "400"},
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE VERSION KEY
         "Content-Length: 1\r\n" E "x",
         "400"},
        {"GET /v3/watch HTTP/1.1\r\n" H UPGRADE VERSION KEY
         "Origin: http://b.example\r\nConnection: close\r\n" E,
         "403"},
        {"GET /v3/watch HTTP/1.1\r\n" H "Connection: close\r\n" E, "404"},
        {"GET /v3/kv/range HTTP/1.1\r\n" H UPGRADE VERSION KEY
         "Connection: close\r\n" E,
         "404"},
        {"GET /watch HTTP/1.1\r\n" H UPGRADE VERSION KEY
         "Connection: close\r\n" E,
         "404"},
    };

    for_each_row (i, rows) {
        site_expect(rows[i].request, rows[i].status);
    }
}

TEST(test_token_as_a_protocol)
{
    int fd = site_ask("GET /v3/watch HTTP/1.1\r\n" H UPGRADE VERSION KEY
                      "Sec-WebSocket-Protocol: Bearer, abc\r\n" E);

    raw_read_until(&site.f, fd, &site.got, "\r\n\r\n");
    assert_contains(buf_cstr(&site.got), "Sec-WebSocket-Protocol: Bearer\r\n");
    (void)close(fd);
}

TEST(test_requests_and_responses)
{
    int fd = open_client("watch?pretty=true");

    send_frame(fd, 0x81, "{\"ID\":1}{\"ID\":2}");
    raw_read_until(&site.f, fd, &site.got,
                   "\x81\x15{\"result\":{\"ID\":\"1\"}}"
                   "\x81\x15{\"result\":{\"ID\":\"2\"}}");
    buf_reset(&site.got);
    /* A ping can come between the frames of a message. */
    send_frame(fd, 0x02, "{\"ID\"");
    send_frame(fd, 0x89, "are you there");
    send_frame(fd, 0x00, "");
    send_frame(fd, 0x80, ":3}");
    raw_read_until(&site.f, fd, &site.got,
                   "\x8a\x0d"
                   "are you there\x81\x15{\"result\":{\"ID\":\"3\"}}");
    send_frame(fd, 0x8a, "");
    send_frame(fd, 0x88, "\x0f\xa0 bye");
    expect_close(fd, 4000);
    assert_int_equal(n_cancelled, 1);
}

TEST(test_end_of_the_call)
{
    int fd = open_client("watch");

    send_frame(fd, 0x81, "{\"ID\":1}");
    raw_read_until(&site.f, fd, &site.got, "result");
    held->data = NULL;
    rpc_end(held, RPC_UNAVAILABLE, "stopped");
    expect_close(fd, 1001);
    assert_contains(buf_cstr(&site.got),
                    "{\"error\":{\"code\":14,\"grpc_code\":14,"
                    "\"http_code\":503,\"message\":\"stopped\"}}");

    fd = open_client("watch");
    send_frame(fd, 0x81, "{\"ID\":1,\"ID\":2}");
    expect_close(fd, 1011);
    assert_contains(buf_cstr(&site.got), "\"http_code\":400,");
}

TEST(test_drain)
{
    int idle = open_client("watch");
    int fd = open_client("watch");

    send_frame(fd, 0x81, "{}");
    raw_read_until(&site.f, fd, &site.got, "result");
    http_listener_drain(site.l);
    expect_close(idle, 1001);
    assert_int_equal(n_cancelled, 0);
    held->data = NULL;
    rpc_end(held, RPC_OK, NULL);
    expect_close(fd, 1000);
    site_until_empty();
    assert_false(http_listener_is_busy(site.l));
}

/* A WebSocket without requests makes room for another client. */
TEST(test_idle_client)
{
    site_close();
    site.options.conns_max = 1;
    site_open();
    int fd = open_client("watch");
    site_expect("GET /a HTTP/1.1\r\n" H "Connection: close\r\n" E, "404");
    (void)site_read_all(fd);
    assert_int_equal(site.got.len, 0);
}

TEST(test_client_that_disconnects)
{
    int fd = open_client("watch");

    send_frame(fd, 0x81, "{}");
    raw_read_until(&site.f, fd, &site.got, "result");
    (void)close(fd);
    site_until_empty();
    assert_int_equal(n_cancelled, 1);
}

/* Open a WebSocket whose large responses get stuck in the middle of a frame,
 * because we do not read them yet. The memory for clients is hardly more than
 * one response needs in JSON. */
static int open_stuck_client(void)
{
    site.l->o.is_counted = true;
    http_net_account(site.f.net)->limit = 1000000;
    int fd = open_client("many");

    send_frame(fd, 0x81, "{}");
    http_fixture_turns(&site.f, 200);
    assert_true(left > 0);
    assert_false(rope_is_done(&response));
    return fd;
}

/* A response is one frame, even if it is larger than the queue. A pong waits
 * for the end of that frame. */
TEST(test_large_responses)
{
    int fd = open_stuck_client();
    size_t n_responses = 0;
    size_t n_pongs = 0;
    size_t at = 0;

    send_frame(fd, 0x89, "first");
    send_frame(fd, 0x89, "last");
    http_fixture_turns(&site.f, 5);
    (void)site_read_all(fd);
    while (site.got.len - at > 4) {
        const uint8_t *p = site.got.data + at;
        unsigned n = p[1] == 127 ? 8 : p[1] == 126 ? 2 : 0;
        size_t len = n == 0 ? p[1] : (size_t)get_be(p + 2, n);
        struct bytes payload = {p + 2 + n, len};

        if (p[0] == 0x8a) {
            assert_true(text_is(payload, "last"));
            n_pongs++;
        } else {
            assert_int_equal(p[0], 0x81);
            assert_true(text_starts_with(payload, "{\"result\":"));
            assert_memory_equal(payload.data + len - 6, "A\"}]}}", 6);
            n_responses++;
        }
        at += 2 + n + len;
    }
    assert_int_equal(n_responses, RESPONSES);
    assert_int_equal(n_pongs, 1);
    assert_memory_equal(site.got.data + at, "\x88\x02\x03\xe8", 4);
}

/* A close frame would become a part of the response, so we send none. */
TEST(test_close_inside_a_frame)
{
    int fd = open_stuck_client();

    send_frame(fd, 0x88, "\x03\xe8");
    site_until_empty();
    assert_int_equal(n_cancelled, 1);
    (void)site_read_all(fd);
    assert_int_not_equal(site.got.data[site.got.len - 4], 0x88);
}

/* Frames that break a rule of RFC 6455. */
TEST(test_broken_rules)
{
    static const struct {
        struct bytes frames;
        unsigned code;
    } rows[] = {
#define BYTES(text) {(const uint8_t *)(text), sizeof(text) - 1}
#define MASK        "\0\0\0\0"
        {BYTES("\x81\x02{}"), 1002},                    /* no mask */
        {BYTES("\xc1\x82" MASK "{}"), 1002},            /* an extension */
        {BYTES("\x83\x80" MASK), 1002},                 /* unknown opcodes */
        {BYTES("\x8b\x80" MASK), 1002},                 /* */
        {BYTES("\x80\x80" MASK), 1002},                 /* nothing to go on */
        {BYTES("\x01\x80" MASK "\x81\x80" MASK), 1002}, /* two messages */
        {BYTES("\x09\x80" MASK), 1002},                 /* a part of a ping */
        {BYTES("\x89\xfe\x00\x7e" MASK), 1002},         /* a long ping */
        {BYTES("\x81\x81" MASK "\xff"), 1007},          /* not UTF-8 */
        {BYTES("\x81\xff\0\0\0\0\0\1\0\1" MASK), 1009}, /* 65,537 bytes */
        {BYTES("\x81\xff\xff\xff\xff\xff\xff\xff\xff\xff" MASK), 1009},
        {BYTES("\x88\x81" MASK "\x03"), 1002},         /* half a code */
        {BYTES("\x88\x82" MASK "\x03\xed"), 1002},     /* code 1005 */
        {BYTES("\x88\x83" MASK "\x03\xe8\xff"), 1007}, /* reason not UTF-8 */
        {BYTES("\x88\x82" MASK "\x03\xe8"), 1000},
    };

    for_each_row (i, rows) {
        int fd = open_client("watch");

        raw_send(&site.f, fd, rows[i].frames);
        expect_close(fd, rows[i].code);
    }
}

/* The result does not depend on how the input was split. */
TEST(test_single_bytes)
{
    int fd = open_client("watch");
    struct buf b = {0};

    append_frame(&b, 0x81,
                 text_bytes("{\"ID\":1,                          "
                            "                                   "
                            "                                   "
                            "                        \"TTL\":2}"));
    for (size_t i = 0; i < b.len; i++) {
        raw_send(&site.f, fd, (struct bytes){b.data + i, 1});
        http_fixture_turn(&site.f);
    }
    raw_read_until(&site.f, fd, &site.got, "{\"result\":{\"ID\":\"1\"}}");
    (void)close(fd);
    buf_release(&b);
}

TEST(test_end_for_lack_of_memory)
{
    site.l->o.is_counted = true;
    int fd = open_client("watch");

    http_net_account(site.f.net)->limit = 1;
    raw_read_until(&site.f, fd, &site.got, ACCOUNT_REFUSAL);
    assert_int_equal(http_net_account(site.f.net)->n_ended, 1);
    (void)close(fd);
}
