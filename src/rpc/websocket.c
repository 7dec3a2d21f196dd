/* Implements the WebSocket handshake and framing (see websocket.h). Each
 * connection carries one call.
 *
 * We read frames until the call ends, or until the client sends a close frame
 * or breaks the protocol. We then send a close frame, and close the connection
 * once the client has read it. */

/* OpenSSL has to come first, because it uses names that banned.h forbids. */
#include <openssl/evp.h>

#include "src/rpc/websocket.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/net/http_conn.h"
#include "src/net/http_server.h"
#include "src/rpc/gateway.h"
#include "src/rpc/proto_json.h"

/* Maximum size of a message from the client. */
#define MESSAGE_MAX (64 * KiB)

/* Maximum payload size for a ping or close frame. */
#define CONTROL_MAX 125

/* We stop reading frames while more than this much output is queued. */
#define UNREAD_MAX (16 * RPC_QUEUE_MAX)

enum opcode {
    WS_CONTINUATION = 0,
    WS_TEXT = 1,
    WS_BINARY = 2,
    WS_CLOSE = 8,
    WS_PING = 9,
    WS_PONG = 10,
};

#define FIN 0x80

/* We wrap each response in this text. */
#define RESULT_BEGIN "{\"result\":"
#define RESULT_END   "}"

/* Status codes of close frames [RFC 6455 7.4.1]. */
enum close_code {
    CLOSE_NORMAL = 1000,
    CLOSE_GOING_AWAY = 1001,
    CLOSE_PROTOCOL_ERROR = 1002,
    CLOSE_NO_CODE = 1005, /* never sent */
    CLOSE_NOT_UTF8 = 1007,
    CLOSE_TOO_LARGE = 1009,
    CLOSE_FAILED = 1011,
};

struct websocket {
    struct http_conn *c;
    struct rpc_call call;
    bool is_over;       /* the service is done with this call */
    bool service_waits; /* the service is waiting for room in the output */

    /* State of the response that we are writing. */
    struct json_writer writer;
    struct buf out;
    size_t left; /* protobuf bytes left in the current message */
    /* If we are in the middle of sending a frame, this is how many payload
     * bytes are left. No other frame can go out until then. */
    size_t unsent;
    bool has_ping;   /* we owe a pong once this frame is done */
    struct buf ping; /* payload to echo in that pong */

    /* State of the frame that we are reading. */
    bool in_frame;
    uint8_t opcode;
    bool is_last; /* this frame ends its message */
    uint8_t mask[4];
    uint64_t frame_read; /* payload bytes read so far */
    uint64_t frame_left; /* payload bytes still to come */
    struct buf control;  /* payload of a ping or close frame */

    struct buf message; /* the incoming message, as far as we have it */
    bool in_message;
    size_t counted; /* bytes that we have charged to the connection */
};

static struct websocket *websocket_of(const struct rpc_call *call)
{
    return container_of(call, struct websocket, call);
}

static void count_websocket(struct websocket *ws)
{
    payer_count(ws->c->payer, &ws->counted,
                sizeof(*ws) + ws->out.cap + ws->message.cap);
}

/* --- sending frames --- */

/* Send the header for a frame with `len` bytes of payload. We always send a
 * message as a single frame. */
static void put_frame_head(struct websocket *ws, enum opcode opcode, size_t len)
{
    uint8_t head[10] = {(uint8_t)(FIN | opcode)};
    unsigned n = len > UINT16_MAX ? 8 : len > 125 ? 2 : 0;

    ASSERT(ws->unsent == 0);
    head[1] = n == 8 ? 127 : n == 2 ? 126 : (uint8_t)len;
    put_be(head + 2, len, n);
    buf_append(http_conn_out(ws->c), head, 2 + n);
    ws->unsent = len;
}

static void put_payload(struct websocket *ws, struct bytes part)
{
    ASSERT(part.len <= ws->unsent);
    buf_append(http_conn_out(ws->c), part.data, part.len);
    ws->unsent -= part.len;
    http_conn_dirty(ws->c);
}

static void put_frame(struct websocket *ws, enum opcode opcode,
                      struct bytes payload)
{
    put_frame_head(ws, opcode, payload.len);
    put_payload(ws, payload);
}

/* Send the text in ws->out. If we have already begun a frame, the text
 * continues it. Otherwise it becomes a complete frame. */
static void send_text(struct websocket *ws)
{
    if (ws->unsent == 0) {
        put_frame_head(ws, WS_TEXT, ws->out.len);
    }
    put_payload(ws, buf_bytes(&ws->out));
    gateway_reset_buf(&ws->out);
    count_websocket(ws);
}

/* Answer a ping. If we are in the middle of a frame, the pong has to wait. If
 * more pings arrive in the meantime, we only answer the last one [RFC 6455
 * 5.5.3]. */
static void answer_ping(struct websocket *ws, struct bytes payload)
{
    if (ws->unsent == 0) {
        put_frame(ws, WS_PONG, payload);
        return;
    }
    ws->has_ping = true;
    buf_reset(&ws->ping);
    buf_append(&ws->ping, payload.data, payload.len);
}

/* Send a close frame, and close the connection after the client has read it. */
static void close_with(struct websocket *ws, enum close_code code)
{
    uint8_t payload[2];

    put_be(payload, code, 2);
    put_frame(ws, WS_CLOSE,
              (struct bytes){payload, code == CLOSE_NO_CODE ? 0 : 2});
    http_conn_finish(ws->c);
}

static void end_message(struct websocket *ws)
{
    json_end(&ws->writer);
    buf_append_str(&ws->out, RESULT_END);
    send_text(ws);
    ASSERT(ws->unsent == 0);
    if (ws->has_ping) {
        ws->has_ping = false;
        put_frame(ws, WS_PONG, buf_bytes(&ws->ping));
    }
}

static void ws_begin_message(struct rpc_call *call, size_t len)
{
    struct websocket *ws = websocket_of(call);

    ws->left = len;
    buf_append_str(&ws->out, RESULT_BEGIN);
    json_begin(&ws->writer, call->method->answer, &ws->out);
    if (len == 0) {
        end_message(ws);
    }
}

static void ws_announce_json(struct rpc_call *call, size_t json_len)
{
    put_frame_head(websocket_of(call), WS_TEXT,
                   strlen(RESULT_BEGIN RESULT_END) + json_len);
}

static void ws_write_data(struct rpc_call *call, struct bytes data)
{
    struct websocket *ws = websocket_of(call);

    if (data.len == 0) {
        return;
    }
    ASSERT(data.len <= ws->left);
    json_write_fields(&ws->writer, data);
    ws->left -= data.len;
    if (ws->left == 0) {
        end_message(ws);
    } else if (ws->unsent > 0 && ws->out.len > rpc_piece(call)) {
        send_text(ws);
    } else {
        count_websocket(ws);
    }
}

static bool ws_has_room(struct rpc_call *call)
{
    struct websocket *ws = websocket_of(call);

    if (http_conn_queued(ws->c) <= rpc_piece(call)) {
        return true;
    }
    ws->service_waits = true;
    ws->c->notify_sent = true;
    return false;
}

static void ws_end_call(struct rpc_call *call, enum rpc_status status,
                        const char *text)
{
    struct websocket *ws = websocket_of(call);

    ws->is_over = true;
    if (ws->left > 0) {
        /* We are in the middle of a message. Drop the connection, so that the
         * client can tell that it is incomplete. */
        http_conn_close(ws->c);
        return;
    }
    if (status != RPC_OK) {
        gateway_put_stream_error(&ws->out, status, text, call->reason);
        send_text(ws);
    }
    close_with(ws, status == RPC_OK            ? CLOSE_NORMAL
                   : status == RPC_UNAVAILABLE ? CLOSE_GOING_AWAY
                                               : CLOSE_FAILED);
}

static void ws_resume(struct rpc_call *call)
{
    http_conn_resume(websocket_of(call)->c);
}

static const struct rpc_carrier carrier = {
    .begin_message = ws_begin_message,
    .announce_json = ws_announce_json,
    .write = ws_write_data,
    .has_room = ws_has_room,
    .end = ws_end_call,
    .resume = ws_resume,
};

/* --- receiving frames --- */

/* End the call without a response, and close the WebSocket. */
static void cancel_call(struct websocket *ws, enum close_code code)
{
    if (!ws->is_over) {
        ws->is_over = true;
        rpc_report_end(&ws->call, RPC_CANCELLED);
        rpc_cancel(&ws->call);
    }
    if (ws->unsent > 0) {
        http_conn_close(ws->c); /* a close frame cannot follow half a frame */
    } else {
        close_with(ws, code);
    }
}

/* Validate the client's close frame, and return the status code to answer it
 * with. */
static enum close_code check_close(struct bytes payload)
{
    uint64_t code;

    if (payload.len == 0) {
        return CLOSE_NO_CODE;
    }
    code = payload.len == 1 ? 0 : get_be(payload.data, 2);
    /* Reject reserved and unassigned codes. 3000 to 4999 are valid, because
     * libraries and applications may use them. */
    if (code < 1000 || (code >= 1004 && code <= 1006) ||
        (code >= 1015 && code < 3000) || code >= 5000) {
        return CLOSE_PROTOCOL_ERROR;
    }
    return text_is_utf8((struct bytes){payload.data + 2, payload.len - 2})
               ? (enum close_code)code
               : CLOSE_NOT_UTF8;
}

static void take_message(struct websocket *ws)
{
    struct bytes text = buf_bytes(&ws->message);
    struct errmsg em = {{0}};

    if (!text_is_utf8(text)) {
        cancel_call(ws, CLOSE_NOT_UTF8);
        return;
    }
    if (gateway_receive(&ws->call, text, &ws->is_over, &em) < 0) {
        rpc_cancel(&ws->call);
        rpc_end(&ws->call, RPC_INVALID_ARGUMENT, em.text);
    }
    ws->in_message = false;
    gateway_reset_buf(&ws->message);
    http_session_set_idle(ws->c, ws->call.data == nullptr);
}

/* Handle a frame once we have its whole payload. */
static void take_frame(struct websocket *ws)
{
    ws->in_frame = false;
    switch (ws->opcode) {
    case WS_CLOSE:
        cancel_call(ws, check_close(buf_bytes(&ws->control)));
        return;
    case WS_PING:
        answer_ping(ws, buf_bytes(&ws->control));
        return;
    case WS_PONG:
        return;
    default:
        if (ws->is_last) {
            take_message(ws);
        }
        return;
    }
}

/* Check the first two bytes of a frame. Returns false if such a frame is not
 * allowed at this point. */
static bool is_expected(const struct websocket *ws, const uint8_t *p)
{
    uint8_t opcode = p[0] & 0xf;

    if ((p[0] & 0x70) != 0 || (p[1] & 0x80) == 0) {
        return false; /* it uses an extension, or is not masked */
    }
    switch (opcode) {
    case WS_CLOSE:
    case WS_PING:
    case WS_PONG:
        return (p[0] & FIN) != 0 && (p[1] & 0x7f) <= CONTROL_MAX;
    case WS_CONTINUATION:
        return ws->in_message;
    default:
        return opcode <= WS_BINARY && !ws->in_message;
    }
}

/* Parse a frame header. Returns the number of bytes consumed, or 0 if the
 * header is incomplete. */
static size_t begin_frame(struct websocket *ws, struct bytes in)
{
    bool is_control;
    size_t n;

    if (in.len < 2) {
        return 0;
    }
    if (!is_expected(ws, in.data)) {
        cancel_call(ws, CLOSE_PROTOCOL_ERROR);
        return in.len;
    }
    n = (in.data[1] & 0x7f) == 127 ? 8 : (in.data[1] & 0x7f) == 126 ? 2 : 0;
    if (in.len < 2 + n + sizeof(ws->mask)) {
        return 0;
    }
    ws->frame_left =
        n == 0 ? in.data[1] & 0x7f : get_be(in.data + 2, (unsigned)n);
    ws->opcode = in.data[0] & 0xf;
    is_control = ws->opcode >= WS_CLOSE;
    if (!is_control && ws->frame_left > MESSAGE_MAX - ws->message.len) {
        cancel_call(ws, CLOSE_TOO_LARGE);
        return in.len;
    }
    ws->is_last = (in.data[0] & FIN) != 0;
    ws->in_frame = true;
    ws->frame_read = 0;
    ws->in_message |= !is_control;
    buf_reset(&ws->control);
    memcpy(ws->mask, in.data + 2 + n, sizeof(ws->mask));
    return 2 + n + sizeof(ws->mask);
}

/* Unmask and store the next piece of the payload. Returns the number of bytes
 * consumed. */
static size_t take_payload(struct websocket *ws, struct bytes in)
{
    struct buf *to = ws->opcode >= WS_CLOSE ? &ws->control : &ws->message;
    size_t n = (size_t)min_u64(ws->frame_left, in.len);
    uint8_t *p = buf_reserve(to, n + 1);

    for (size_t i = 0; i < n; i++) {
        p[i] = in.data[i] ^ ws->mask[(ws->frame_read + i) % 4];
    }
    buf_commit(to, n);
    ws->frame_read += n;
    ws->frame_left -= n;
    return n;
}

static size_t ws_on_input(struct http_conn *c, struct bytes in)
{
    struct websocket *ws = c->session;
    size_t done = 0;

    if (c->state == HTTP_CONN_OPEN && rpc_holds_input(&ws->call)) {
        c->paused = true;
    }
    while (c->state == HTTP_CONN_OPEN && !c->paused) {
        struct bytes rest = {in.data + done, in.len - done};
        size_t n =
            ws->in_frame ? take_payload(ws, rest) : begin_frame(ws, rest);

        done += n;
        if (c->state == HTTP_CONN_OPEN && ws->in_frame && ws->frame_left == 0) {
            take_frame(ws);
        } else if (n == 0) {
            break;
        }
        c->paused = http_conn_queued(c) > payer_queue_max(c->payer, UNREAD_MAX);
        c->notify_sent |= c->paused;
    }
    count_websocket(ws);
    return c->state == HTTP_CONN_OPEN ? done : in.len;
}

/* --- connection callbacks --- */

static void ws_on_todo(struct http_conn *c)
{
    struct websocket *ws = c->session;

    c->notify_sent = false;
    if (ws->call.is_logging_in) {
        return;
    }
    if (ws->service_waits && !ws->is_over) {
        ws->service_waits = false;
        ws->call.method->on_room(&ws->call);
    }
    if (c->paused &&
        http_conn_queued(c) <= payer_queue_max(c->payer, UNREAD_MAX)) {
        http_conn_resume(c);
    }
    c->notify_sent |= c->paused;
}

static void ws_on_broken(struct http_conn *c, int rc)
{
    (void)rc;
    http_conn_close(c);
}

/* The server is shutting down. We close the WebSocket if the client has not
 * started its call yet. Running calls are ended by their service. */
static void ws_on_drain(struct http_conn *c)
{
    struct websocket *ws = c->session;

    if (!ws->is_over && ws->call.data == nullptr) {
        cancel_call(ws, CLOSE_GOING_AWAY);
    }
}

static void ws_on_no_memory(struct http_conn *c)
{
    struct websocket *ws = c->session;

    if (!ws->is_over) {
        rpc_cancel(&ws->call);
        rpc_end(&ws->call, RPC_RESOURCE_EXHAUSTED, ACCOUNT_REFUSAL);
        http_conn_write(c);
    }
}

static void ws_on_gone(struct http_conn *c)
{
    struct websocket *ws = c->session;

    if (!ws->is_over) {
        rpc_report_end(&ws->call, RPC_CANCELLED);
        rpc_cancel(&ws->call);
    }
    rpc_release(&ws->call);
    payer_count(c->payer, &ws->counted, 0);
    json_abandon(&ws->writer);
    buf_release(&ws->out);
    buf_release(&ws->ping);
    buf_release(&ws->control);
    buf_release(&ws->message);
    xfree(ws);
    server_conn_gone(c);
}

static const struct http_conn_ops session_ops = {
    .on_input = ws_on_input,
    .on_broken = ws_on_broken,
    .on_todo = ws_on_todo,
    .on_deadline = http_conn_close,
    .on_drain = ws_on_drain,
    .on_idle_end = http_conn_close,
    .on_no_memory = ws_on_no_memory,
    .on_gone = ws_on_gone,
};

/* --- the opening handshake --- */

/* Return the client's auth token. Browser scripts cannot set the Authorization
 * header, so they send "Bearer, TOKEN" in Sec-WebSocket-Protocol instead. */
static struct bytes token_of(const struct http_head *h)
{
    struct bytes list = http_head_field(h, "Sec-WebSocket-Protocol");
    struct bytes first;
    struct bytes token;

    return text_take_element(&list, &first) && text_is(first, "Bearer") &&
                   text_take_element(&list, &token)
               ? token
               : http_head_field(h, "Authorization");
}

/* Write the headers for our handshake response. Returns false if the request
 * has no valid Sec-WebSocket-Key. */
static bool write_fields(const struct http_head *h, struct buf *out)
{
    static const char guid[] = "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
    struct bytes key = http_head_field(h, "Sec-WebSocket-Key");
    uint8_t hash[20] = {};
    AUTO_BUF b = {};
    bool ok;

    ok = text_get_base64(&b, key) && b.len == 16;
    buf_reset(&b);
    buf_append(&b, key.data, key.len);
    buf_append_str(&b, guid);
    ok = ok &&
         EVP_Digest(b.data, b.len, hash, nullptr, EVP_sha1(), nullptr) == 1;
    buf_append_str(out, "Upgrade: websocket\r\nConnection: Upgrade\r\n"
                        "Sec-WebSocket-Accept: ");
    text_put_base64(out, (struct bytes){hash, sizeof(hash)});
    buf_append_str(out, "\r\n");
    if (token_of(h).data != http_head_field(h, "Authorization").data) {
        buf_append_str(out, "Sec-WebSocket-Protocol: Bearer\r\n");
    }
    return ok;
}

static void refuse(struct http_exchange *x, int status, const char *fields,
                   const char *text)
{
    http_respond(x, &(struct http_response){
                        .status = status,
                        .content_type = "text/plain; charset=utf-8",
                        .fields = fields,
                        .body = text_bytes(text),
                        .close = true,
                    });
}

/* Browsers do not apply CORS to WebSockets, so we check the origin ourselves.
 * If a page from that site would not be allowed to send a POST request, we
 * refuse the request and return true. */
static bool is_foreign_page(struct http_exchange *x, const struct http_head *h)
{
    const struct http_gate *gate = x->sc->l->o.gate;
    struct http_head post = *h;

    post.method = text_bytes("POST");
    xfree(x->gate_fields); /* `admit` may allocate new ones */
    x->gate_fields = nullptr;
    return gate != nullptr && gate->admit != nullptr &&
           !gate->admit(gate->sites, x, &post);
}

static void open_websocket(struct rpc_call *call, struct http_exchange *x,
                           const struct http_head *h, const char *fields)
{
    struct bytes token = token_of(h);
    struct http_conn *c = http_exchange_upgrade(x, fields);
    struct websocket *ws;

    if (c == nullptr) {
        refuse(x, 400, nullptr, "this request cannot open a WebSocket\n");
        return;
    }
    ws = xcalloc(1, sizeof(*ws));
    ws->c = c;
    ws->call = *call;
    ws->call.payer = c->payer;
    c->ops = &session_ops;
    c->session = ws;
    http_session_set_idle(c, true);
    rpc_begin(&ws->call, token, http_conn_peer(c), http_conn_certified(c));
    ws->call.client.is_at_loopback = c->is_at_loopback;
    rpc_report_begin(&ws->call);
}

bool websocket_take(const struct rpc_services *services,
                    struct http_exchange *x, const struct http_head *head)
{
    struct rpc_call call = {
        .services = services, .carrier = &carrier, .began_ns = uv_hrtime()};
    AUTO_BUF fields = {};

    if (!text_is(head->method, "GET") || head->minor == 0 ||
        !http_head_has_element(head, "Upgrade", "websocket") ||
        !http_head_has_element(head, "Connection", "Upgrade")) {
        return false;
    }
    call.method = gateway_find_method(services, head, &call.service);
    if (call.method == nullptr || !call.method->takes_many) {
        return false;
    }
    if (!text_is(http_head_field(head, "Sec-WebSocket-Version"), "13")) {
        refuse(x, 426, "Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n",
               "only version 13 of WebSockets is supported\n");
    } else if (!write_fields(head, &fields)) {
        refuse(x, 400, nullptr, "Sec-WebSocket-Key is not valid\n");
    } else if (!is_foreign_page(x, head)) {
        open_websocket(&call, x, head, buf_cstr(&fields));
    }
    return true;
}
