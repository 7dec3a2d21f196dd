/* Makes requests of each kind, so that scripts/check-cost can count the
 * instructions that they take. The cluster of three and its clients are in this
 * process, without sockets and clocks, so each run does the same. callgrind
 * writes its counts for a kind to a dump with the name of that kind. */

#include <nghttp2/nghttp2.h>
#include <valgrind/callgrind.h>

#include "src/base/alloc.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/modules/auth/access.h"
#include "src/modules/etcdapi/etcdapi.h"
#include "src/rpc/http2.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define REQUESTS 200
#define VALUE                                                                  \
    "0123456789012345678901234567890123456789012345678901234567890123456789"   \
    "012345678901234567890123456789"

static struct api_rig *rig;
static struct fake_end client;

/* Send a request, and let the cluster process it and respond. */
static void exchange(struct bytes request)
{
    assert_int_equal(fake_uv_give(&client, request), request.len);
    sim_settle(rig->c);
    (void)watch_hub_turn(machine_watches(rig->c->nodes[1].node), 0);
    http_net_flush(rig->w.net);
}

/* --- HTTP/2, as Go's client uses it --- */

/* Field i of the first request was the i-th entry of the header table. Later
 * requests only send its index [RFC 7541 2.3.3]. */
#define N_FIELDS    6
#define FIRST_INDEX 62

struct grpc_kind {
    const char *path;
    struct bytes message;
    struct bytes create; /* request for each watcher of the call's key */
    size_t n_watchers;
};

static void put_frame(struct buf *b, uint8_t type, uint8_t flags, uint32_t id,
                      const void *payload, size_t len)
{
    const uint8_t head[] = {(uint8_t)(len >> 16),
                            (uint8_t)(len >> 8),
                            (uint8_t)len,
                            type,
                            flags,
                            (uint8_t)(id >> 24),
                            (uint8_t)(id >> 16),
                            (uint8_t)(id >> 8),
                            (uint8_t)id};

    buf_append(b, head, sizeof(head));
    buf_append(b, payload, len);
}

static void put_head(struct buf *b, const char *path, uint32_t id)
{
    const char *const fields[N_FIELDS][2] = {
        {":method", "POST"},
        {":scheme", "http"},
        {":path", path},
        {":authority", "127.0.0.1:2379"},
        {"user-agent", "grpc-go/1"},
        {"content-type", "application/grpc"},
    };
    struct buf head = {0};

    for (unsigned i = 0; i < N_FIELDS; i++) {
        if (id > 1) {
            buf_append_byte(&head,
                            (uint8_t)(0x80 | (FIRST_INDEX + N_FIELDS - 1 - i)));
            continue;
        }
        buf_append_byte(&head, 0x40); /* literal, added to header table */
        for (unsigned k = 0; k < 2; k++) {
            buf_append_byte(&head, (uint8_t)strlen(fields[i][k]));
            buf_append_str(&head, fields[i][k]);
        }
    }
    put_frame(b, NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, id, head.data,
              head.len);
    buf_release(&head);
}

/* Begin a connection with large flow-control windows, because the client never
 * updates them. */
static void put_preface(struct buf *b)
{
    buf_append_str(b, "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
    put_frame(b, NGHTTP2_SETTINGS, 0, 0, "\0\4\x3f\0\0\0", 6);
    put_frame(b, NGHTTP2_WINDOW_UPDATE, 0, 0, "\x3f\0\0\0", 4);
}

static void put_message(struct buf *b, struct bytes message)
{
    buf_append(b, "\0\0\0", 3);
    buf_append_byte(b, (uint8_t)(message.len >> 8));
    buf_append_byte(b, (uint8_t)message.len);
    buf_append(b, message.data, message.len);
}

static bool awaits_ping; /* a ping was sent and is not answered yet */

/* Fail the test unless the last frame of the response ends the stream. */
static void expect_answer(uint32_t id)
{
    struct bytes got = buf_bytes(&client.got);
    const uint8_t *f = got.data;

    while ((size_t)(got.data + got.len - f) > 9) {
        size_t len = (size_t)f[0] << 16 | (size_t)f[1] << 8 | f[2];

        awaits_ping &= f[3] != NGHTTP2_PING;
        if (f[3] == NGHTTP2_HEADERS && f[8] == (uint8_t)id &&
            (f[4] & NGHTTP2_FLAG_END_STREAM) != 0) {
            return;
        }
        f += 9 + len;
    }
    fail_msg("no answer");
}

static void call(const void *kind, uint32_t n)
{
    const struct grpc_kind *k = kind;
    uint32_t id = 2 * n + 1;
    struct buf in = {0};
    struct buf data = {0};

    if (n == 0) {
        put_preface(&in);
    } else if (n == 1 || !awaits_ping) {
        put_frame(&in, NGHTTP2_PING, 0, 0, "12345678", 8);
        awaits_ping = true;
    }
    put_head(&in, k->path, id);
    put_message(&data, k->message);
    put_frame(&in, NGHTTP2_DATA, NGHTTP2_FLAG_END_STREAM, id, data.data,
              data.len);
    buf_release(&data);
    exchange(buf_bytes(&in));
    buf_release(&in);
    expect_answer(id);
}

/* --- events --- */

static struct fake_end watching;

/* Replace the watchers by those of `k`, in one stream. */
static void watch(const struct grpc_kind *k)
{
    struct buf in = {0};
    struct buf data = {0};

    put_preface(&in);
    put_head(&in, "/etcdserverpb.Watch/Watch", 1);
    for (size_t i = 0; i < k->n_watchers; i++) {
        put_message(&data, k->create);
    }
    put_frame(&in, NGHTTP2_DATA, 0, 1, data.data, data.len);
    buf_release(&data);
    api_release(&watching);
    api_dial(&watching, SIZE_MAX);
    api_give(&watching, buf_bytes(&in));
    buf_release(&in);
}

/* Make a call while the key is watched. The first call creates the watchers. */
static void call_watched(const void *kind, uint32_t n)
{
    static const struct grpc_kind *k;

    if (k != kind) {
        k = kind;
        watch(k);
    }
    buf_reset(&watching.got);
    call(kind, n);
    assert_true(watching.got.len > k->n_watchers * strlen(VALUE));
}

/* --- HTTP/1.1 --- */

static void ask(const void *request, uint32_t n)
{
    (void)n;
    exchange((struct bytes){request, strlen(request)});
    assert_true(client.got.len > 12);
    assert_int_equal(client.got.data[9], '2');
}

/* --- kinds --- */

#define MESSAGE(s) {(const uint8_t *)(s), sizeof(s) - 1}
#define PUT        "\x0a\3key\x12\x64" VALUE
#define RANGE      "\x0a\3key"

/* Kubernetes renews the lease of a node like this, and its watchers ask for the
 * previous value. This comparison of the revision always succeeds. */
#define NODE     "\x2d/registry/leases/kube-node-lease/node-0000001"
#define IF_MOD   "\x0a\x37\x08\2\x10\2\x1a" NODE "\x30\xff\xff\x7f"
#define THEN_PUT "\x12\xa9\4\x12\xa6\4\x0a" NODE "\x12\xf4\3"
#define ELSE_GET "\x1a\x31\x0a\x2f\x0a" NODE

static const struct grpc_kind put = {
    .path = "/etcdserverpb.KV/Put",
    .message = MESSAGE(PUT),
    .create = MESSAGE("\x0a\5\x0a\3key"),
    .n_watchers = 100,
};
static const struct grpc_kind range = {.path = "/etcdserverpb.KV/Range",
                                       .message = MESSAGE(RANGE)};
static const struct grpc_kind txn = {
    .path = "/etcdserverpb.KV/Txn",
    .message = MESSAGE("\x12\x6d\x12\x6b" PUT "\x12\7\x0a\5" RANGE)};
static const struct grpc_kind grant = {.path = "/etcdserverpb.Lease/LeaseGrant",
                                       .message = MESSAGE("\x08\x64\x10\7")};
static const struct grpc_kind keep_alive = {
    .path = "/etcdserverpb.Lease/LeaseKeepAlive", .message = MESSAGE("\x08\7")};
static const struct grpc_kind renewal = {
    .path = "/etcdserverpb.KV/Txn",
    .message = MESSAGE(IF_MOD THEN_PUT VALUE VALUE VALUE VALUE VALUE ELSE_GET),
    .create = MESSAGE("\x0a\x31\x0a" NODE "\x30\1"),
    .n_watchers = 3,
};

static const struct {
    const char *name;
    void (*send)(const void *what, uint32_t n);
    const void *what;
} kinds[] = {
    {"PUT", ask,
     "PUT /key HTTP/1.1\r\nHost: a\r\nContent-Length: 100\r\n\r\n" VALUE},
    {"GET", ask, "GET /key HTTP/1.1\r\nHost: a\r\n\r\n"},
    {"KV/Put", call, &put},
    {"KV/Range", call, &range},
    {"KV/Txn", call, &txn},
    {"Lease/LeaseGrant", call, &grant},
    {"Lease/LeaseKeepAlive", call, &keep_alive},
    {"KV/Put, 100 watchers", call_watched, &put},
    {"KV/Txn, 3 watchers", call_watched, &renewal},
};

static uint64_t now_s(void)
{
    return 1000;
}

/* Send all requests of a kind on a new connection. On an old one, the
 * flow-control window could run out. */
static void send_all(size_t kind)
{
    api_release(&client);
    api_dial(&client, SIZE_MAX);
    for (uint32_t n = 0; n < REQUESTS; n++) {
        kinds[kind].send(kinds[kind].what, n);
        buf_reset(&client.got);
    }
}

int main(void)
{
    struct http2 *http2;
    struct access *access;
    struct rpc_services services;
    struct httpapi_options o = {.max_value_size = 1000};
    struct etcdapi *api;

    access = access_new(false, NULL);
    api = etcdapi_new(&(struct etcdapi_options){
        .access = access,
        .logins = {.now_s = now_s, .ttl_s = 300, .bcrypt_cost = 4},
        .id = 1,
        .election_ms = 1000,
        .max_request_size = 1000,
        .max_txn_ops = 100,
    });
    services = etcdapi_services(api);
    http2 = http2_new(&services);
    o.listener.http2 = http2_accept;
    o.listener.http2_ctx = http2;
    rig = api_rig_begin(
        &(struct sim_options){.level = 3, .n = 3, .delays_messages = true}, &o);
    /* Time stands still from now on. Wait until the members have proposed their
     * names, because the leader then delays commit indexes. */
    sim_run(rig->c, 20);
    etcdapi_set_node(api, rig->c->nodes[1].node);
    for_each_row (i, kinds) {
        (void)etcdapi_turn(api, 0); /* it limits the keys of one turn */
        send_all(i);
        CALLGRIND_ZERO_STATS;
        send_all(i);
        CALLGRIND_DUMP_STATS_AT(kinds[i].name);
    }
    api_release(&client);
    api_release(&watching);
    api_close();
    http2_free(http2);
    etcdapi_free(api);
    access_free(access);
    return 0;
}
