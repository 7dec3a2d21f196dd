/* Goal: whatever frames the client of a WebSocket sends, and however they are
 * cut, its messages are complete, nothing that waits for the client grows
 * without bound, and everything is freed when it has gone. Method: a valid
 * handshake and then the input go through listener, connection and WebSocket,
 * over a libuv without sockets. The first byte determines how much the client
 * reads, and how the input is cut. */

#include "src/rpc/websocket.h"

#include "proto/etcd.pb-c.h"
#include "src/base/alloc.h"
#include "tests/fuzz/lib/fuzz.h"
#include "tests/lib/wire/http_wire.h"

static const char handshake[] =
    "GET /v3/watch HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\n"
    "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
    "Sec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n";

static int n_open; /* calls with state that must be freed */

static void on_message(struct rpc_call *call, struct bytes message)
{
    fuzz_use(message);
    n_open += call->data == NULL;
    call->data = &n_open;
    if (message.len % 4 == 3) {
        n_open--;
        call->data = NULL;
        rpc_end(call, RPC_NOT_FOUND, "the end");
        return;
    }
    rpc_send(call, message);
    (void)rpc_has_room(call);
}

static void on_cancel(struct rpc_call *call)
{
    (void)call;
    n_open--;
}

static void on_room(struct rpc_call *call)
{
    (void)call;
}

static const struct rpc_method methods[] = {
    {.name = "Watch",
     .path = "watch",
     .request = &etcd__lease_status__descriptor,
     .answer = &etcd__lease_status__descriptor,
     .on_message = on_message,
     .on_cancel = on_cancel,
     .on_room = on_room,
     .takes_many = true,
     .sends_many = true},
    {.name = NULL},
};

static const struct rpc_service table[] = {{"T", methods}, {NULL, NULL}};

static void on_request(void *ctx, struct http_exchange *x,
                       const struct http_head *head)
{
    static const struct rpc_services services = {.table = table,
                                                 .message_max = 64};
    bool is_taken = websocket_take(&services, x, head);

    (void)ctx;
    ASSERT(is_taken);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t len)
{
    static const struct http_server_ops ops = {.on_request = on_request};
    struct fuzz_input in = {data, len};
    uint8_t how = fuzz_byte(&in);
    struct bytes cuts = fuzz_take(&in, how % 3);
    struct http_listener_options o = {
        .addr = {.host = "127.0.0.1", .port = 1},
        .what = "client",
        .conns_max = 4,
        .ops = &ops,
    };
    struct http_listener *l;
    struct wire w;

    wire_init(&w);
    ASSERT(http_listener_open(w.net, &o, &l, NULL) == 0);
    fake_uv_dial(&w.end, how % 2 == 0 ? SIZE_MAX : (size_t)how * 8);
    wire_feed(&w,
              (struct bytes){(const uint8_t *)handshake, sizeof(handshake) - 1},
              cuts, 0);
    wire_feed(&w, (struct bytes){in.p, in.left}, cuts, 0);
    if (how % 7 == 0) {
        http_listener_drain(l);
        wire_turn(&w, 0);
    }
    w.end.room += how % 5 == 0 ? 0 : 1000;
    wire_turn(&w, 0);
    fake_uv_end_input(&w.end, UV_EOF);
    wire_turn(&w, 0);
    http_listener_close(l, NULL, NULL);
    wire_release(&w);
    ASSERT(n_open == 0);
    return 0;
}
