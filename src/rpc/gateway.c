/* Carries RPC calls as JSON over HTTP (see gateway.h).
 *
 *   READING --body--> RUNNING --rpc_end--> over
 *
 * If the client has sent a password, we hold the request body until the
 * password has been checked.
 *
 * Methods with `sends_many` respond with a stream, and each message is one HTTP
 * chunk. For other methods, we collect the response and send it with a
 * Content-Length. But if it arrives in pieces and grows beyond rpc_piece(), we
 * stream it too.
 *
 * The two kinds of methods report errors in different forms. A stream uses its
 * own form even if it fails before its first message, because clients read both
 * cases with the same code.
 *
 * Our commands can ask for a stream in binary frames instead (frames.h). */

#include "src/rpc/gateway.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/base/endian.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/net/http.h"
#include "src/rpc/frames.h"
#include "src/rpc/proto_json.h"

#define JSON "application/json"

/* We wrap each streamed message in this text. */
#define LINE_BEGIN "{\"result\":"
#define LINE_END   "}\n"

struct gateway_call {
    struct rpc_call call;
    struct http_exchange *x;
    struct json_writer writer;
    struct buf out;
    struct buf held;    /* request body, held during the password check */
    size_t left;        /* protobuf bytes left in the current message */
    bool may_send_part; /* we may flush before the message is complete */
    bool is_streaming;
    bool is_malformed; /* the request is not valid JSON for this method */
    bool is_taking;    /* take_requests is running, so do not free us yet */
    bool is_over;
};

static struct gateway_call *gateway_of_call(const struct rpc_call *call)
{
    return container_of(call, struct gateway_call, call);
}

/* --- sending responses --- */

static void count_call(struct gateway_call *gc)
{
    http_exchange_hold(gc->x, sizeof(*gc) + gc->out.cap + gc->held.cap);
}

/* A watch goes on until one side closes the connection. But some streams end
 * with their requests, such as that of lease renewals. We have the whole body
 * by now, so the client can use its connection again after those. */
static void begin_stream(struct gateway_call *gc)
{
    const struct rpc_method *m = gc->call.method;
    const char *fields = m->sends_many ? "Content-Type: " JSON "\r\n"
                                         "X-Accel-Buffering: no\r\n"
                                       : "Content-Type: " JSON "\r\n";

    if (gc->is_streaming) {
        return;
    }
    gc->is_streaming = true;
    if (!m->sends_many || m->is_read || m->on_half_close != nullptr) {
        http_stream_begin_finite(gc->x, 200, fields);
    } else {
        http_stream_begin(gc->x, 200, fields);
    }
}

static void send_out(struct gateway_call *gc)
{
    begin_stream(gc);
    http_stream_write(gc->x, buf_bytes(&gc->out));
    gateway_reset_buf(&gc->out);
    count_call(gc);
}

static void end_message(struct gateway_call *gc)
{
    json_end(&gc->writer);
    if (gc->call.method->sends_many) {
        buf_append_str(&gc->out, LINE_END);
        send_out(gc);
    }
}

static void gateway_begin_message(struct rpc_call *call, size_t len)
{
    struct gateway_call *gc = gateway_of_call(call);

    gc->left = len;
    gc->may_send_part = !call->method->sends_many;
    if (call->method->sends_many) {
        buf_append_str(&gc->out, LINE_BEGIN);
    }
    json_begin(&gc->writer, call->method->answer, &gc->out);
    if (len == 0) {
        end_message(gc);
    }
}

static void gateway_announce_json(struct rpc_call *call, size_t json_len)
{
    struct gateway_call *gc = gateway_of_call(call);

    begin_stream(gc);
    http_stream_begin_chunk(gc->x, strlen(LINE_BEGIN LINE_END) + json_len);
    gc->may_send_part = true;
}

static void gateway_write_data(struct rpc_call *call, struct bytes data)
{
    struct gateway_call *gc = gateway_of_call(call);

    if (data.len == 0) {
        return;
    }
    ASSERT(data.len <= gc->left);
    json_write_fields(&gc->writer, data);
    gc->left -= data.len;
    if (gc->left == 0) {
        end_message(gc);
    } else if (gc->may_send_part && gc->out.len > rpc_piece(call)) {
        send_out(gc);
    } else {
        count_call(gc);
    }
}

static void gateway_begin_frame(struct rpc_call *call, size_t len)
{
    struct gateway_call *gc = gateway_of_call(call);
    uint8_t head[RPC_FRAME_HEAD] = {RPC_FRAME_MARK};

    if (!gc->is_streaming) {
        gc->is_streaming = true;
        http_stream_begin(gc->x, 200, "Content-Type: " RPC_FRAMES_TYPE "\r\n");
    }
    gc->left = len;
    put_be(head + 1, len, sizeof(head) - 1);
    http_stream_write(gc->x, (struct bytes){head, sizeof(head)});
}

static void gateway_write_frame(struct rpc_call *call, struct bytes data)
{
    struct gateway_call *gc = gateway_of_call(call);

    ASSERT(data.len <= gc->left);
    gc->left -= data.len;
    http_stream_write(gc->x, data);
}

static bool gateway_has_room(struct rpc_call *call)
{
    struct gateway_call *gc = gateway_of_call(call);

    return !gc->is_streaming || http_stream_has_room(gc->x, RPC_QUEUE_MAX);
}

static int http_status(enum rpc_status status)
{
    static const int statuses[] = {
        [RPC_OK] = 200,
        [RPC_CANCELLED] = 408,
        [RPC_UNKNOWN] = 500,
        [RPC_INVALID_ARGUMENT] = 400,
        [RPC_DEADLINE_EXCEEDED] = 504,
        [RPC_NOT_FOUND] = 404,
        [RPC_PERMISSION_DENIED] = 403,
        [RPC_RESOURCE_EXHAUSTED] = 429,
        [RPC_FAILED_PRECONDITION] = 400, /* 412 is for HTTP preconditions */
        [RPC_OUT_OF_RANGE] = 400,
        [RPC_UNIMPLEMENTED] = 501,
        [RPC_INTERNAL] = 500,
        [RPC_UNAVAILABLE] = 503,
        [RPC_DATA_LOSS] = 500,
        [RPC_UNAUTHENTICATED] = 401,
    };

    return statuses[status];
}

/* End an error object. If access was denied, `reason` explains why. */
static void end_error(struct buf *b, const char *reason)
{
    if (reason != nullptr) {
        buf_append_str(b, ",\"refusal\":");
        (void)json_put_text(b, reason);
    }
    buf_append_byte(b, '}');
}

static void put_message_and_code(struct buf *b, enum rpc_status status,
                                 const char *text)
{
    buf_append_str(b, ",\"message\":");
    (void)json_put_text(b, text);
    buf_printf(b, ",\"code\":%d", (int)status);
}

static void put_error(struct buf *b, enum rpc_status status, const char *text,
                      const char *reason)
{
    buf_append_str(b, "{\"error\":");
    (void)json_put_text(b, text);
    put_message_and_code(b, status, text);
    end_error(b, reason);
}

/* Unlike etcd's, our status 503 promises that a write has had no effect. Our
 * commands recognize that by Retry-After. */
static void respond(struct http_exchange *x, int status, const char *fields,
                    struct bytes body)
{
    http_respond(x, &(struct http_response){
                        .status = status,
                        .content_type = JSON,
                        .fields = status == 503 ? "Retry-After: 1\r\n" : fields,
                        .body = body,
                    });
}

void gateway_reset_buf(struct buf *b)
{
    if (b->cap > ACCOUNT_PIECE_MIN) {
        buf_release(b);
    }
    buf_reset(b);
}

/* etcd 3.4 sends `grpc_code` and `http_code`, and etcd 3.7 only `code`. We send
 * all three, so that the clients of either release find theirs. */
static void begin_stream_error(struct buf *b, enum rpc_status status,
                               const char *text)
{
    buf_printf(b,
               "{\"error\":{\"code\":%d,\"grpc_code\":%d,\"http_code\":%d,"
               "\"message\":",
               (int)status, (int)status, http_status(status));
    (void)json_put_text(b, text);
    buf_append_byte(b, '}');
}

void gateway_put_stream_error(struct buf *b, enum rpc_status status,
                              const char *text, const char *reason)
{
    begin_stream_error(b, status, text);
    end_error(b, reason);
}

void gateway_put_stream_refusal(struct buf *b, enum rpc_status status,
                                const char *text, const char *reason)
{
    begin_stream_error(b, status, text);
    put_message_and_code(b, status, text);
    end_error(b, reason);
    buf_append_byte(b, '\n');
}

static void end_stream(struct gateway_call *gc, enum rpc_status status,
                       const char *text)
{
    if (status != RPC_OK) {
        gateway_put_stream_error(&gc->out, status, text, gc->call.reason);
        buf_append_byte(&gc->out, '\n');
    }
    send_out(gc);
    http_stream_end(gc->x, HTTP_NO_LIMIT);
}

/* Respond with an error to a call for which we have sent nothing yet. etcd
 * parses the request before it opens a stream, so it refuses malformed JSON in
 * the same form for all methods. */
static void refuse(struct gateway_call *gc, enum rpc_status status,
                   const char *text)
{
    buf_reset(&gc->out);
    if (gc->call.method->sends_many && !gc->is_malformed) {
        gateway_put_stream_refusal(&gc->out, status, text, gc->call.reason);
    } else {
        put_error(&gc->out, status, text, gc->call.reason);
    }
    respond(gc->x, http_status(status), nullptr, buf_bytes(&gc->out));
}

static void free_call(struct gateway_call *gc)
{
    gc->is_over = true;
    if (gc->is_taking) {
        return;
    }
    rpc_release(&gc->call);
    buf_release(&gc->held);
    json_abandon(&gc->writer);
    buf_release(&gc->out);
    xfree(gc);
}

static void respond_with_message(struct gateway_call *gc)
{
    AUTO_BUF fields = {};

    if (gc->call.put_http_fields != nullptr) {
        gc->call.put_http_fields(&gc->call, &fields);
    }
    respond(gc->x, 200, fields.len > 0 ? buf_cstr(&fields) : nullptr,
            buf_bytes(&gc->out));
}

static void gateway_end_call(struct rpc_call *call, enum rpc_status status,
                             const char *text)
{
    struct gateway_call *gc = gateway_of_call(call);

    if (gc->is_streaming && gc->left > 0) {
        /* We are in the middle of a message. Abort, so that the client can tell
         * that it is incomplete. */
        http_stream_abort(gc->x);
    } else if (gc->is_streaming) {
        end_stream(gc, status, text);
    } else if (status != RPC_OK) {
        refuse(gc, status, text);
    } else {
        respond_with_message(gc);
    }
    free_call(gc);
}

static void gateway_resume(struct rpc_call *call);

static const struct rpc_carrier carrier = {
    .begin_message = gateway_begin_message,
    .announce_json = gateway_announce_json,
    .write = gateway_write_data,
    .has_room = gateway_has_room,
    .end = gateway_end_call,
    .resume = gateway_resume,
};

static const struct rpc_carrier frame_carrier = {
    .begin_message = gateway_begin_frame,
    .write = gateway_write_frame,
    .has_room = gateway_has_room,
    .end = gateway_end_call,
    .resume = gateway_resume,
};

/* --- receiving requests --- */

int gateway_receive(struct rpc_call *call, struct bytes text,
                    const bool *is_over, struct errmsg *em)
{
    const struct rpc_method *m = call->method;
    AUTO_BUF message = {};
    int rc = 0;

    if (!rpc_admit_size(call, text.len)) {
        return 0;
    }
    if (!text_is_utf8(text)) {
        return errmsg_text(em, ERR_MALFORMED, "the request is not in UTF-8");
    }
    while (rc == 0 && !*is_over && text.len > 0) {
        buf_reset(&message);
        rc = json_read_message(m->request, &text, &message, em);
        if (rc == 0 && text.len > 0 && !m->takes_many) {
            rc = errmsg_text(em, ERR_MALFORMED,
                             "something follows the JSON object");
        }
        if (rc == 0) {
            rpc_receive(call, buf_bytes(&message)); /* may set *is_over */
        }
    }
    return rc;
}

/* Pass the requests in the body to the service. */
static int take_requests(struct gateway_call *gc, struct bytes body,
                         struct errmsg *em)
{
    const struct rpc_method *m = gc->call.method;
    int rc;

    if (body.len == 0) {
        body = text_bytes("{}");
    }
    rc = gateway_receive(&gc->call, body, &gc->is_over, em);
    if (rc == 0 && !gc->is_over && m->on_half_close != nullptr) {
        m->on_half_close(&gc->call);
    }
    return rc;
}

static void run_call(struct gateway_call *gc, struct bytes body)
{
    struct errmsg em = {{0}};
    int rc;

    if (gc->call.method->is_long) {
        http_release_body(gc->x);
    }
    if (!rpc_admit(&gc->call)) {
        return;
    }
    gc->is_taking = true;
    rc = take_requests(gc, body, &em);
    gc->is_taking = false;
    if (gc->is_over) {
        free_call(gc);
    } else if (rc < 0) {
        rpc_cancel(&gc->call);
        gc->is_malformed = true;
        gateway_end_call(&gc->call, RPC_INVALID_ARGUMENT, em.text);
    }
}

static void gateway_resume(struct rpc_call *call)
{
    struct gateway_call *gc = gateway_of_call(call);
    AUTO_BUF body = gc->held; /* run_call may free `gc` */

    gc->held = (struct buf){};
    count_call(gc);
    run_call(gc, buf_bytes(&body));
}

static void gateway_on_complete(void *, struct http_exchange *x,
                                struct bytes body)
{
    struct gateway_call *gc = http_exchange_data(x);

    if (rpc_holds_input(&gc->call)) {
        buf_append(&gc->held, body.data, body.len);
        count_call(gc);
    } else {
        run_call(gc, body);
    }
}

static void gateway_on_abort(void *, struct http_exchange *x)
{
    struct gateway_call *gc = http_exchange_data(x);

    rpc_report_end(&gc->call, RPC_CANCELLED);
    rpc_cancel(&gc->call);
    free_call(gc);
}

static void gateway_on_room(void *, struct http_exchange *x)
{
    struct gateway_call *gc = http_exchange_data(x);

    gc->call.method->on_room(&gc->call);
}

static const struct http_server_ops exchange_ops = {
    .on_complete = gateway_on_complete,
    .on_abort = gateway_on_abort,
    .on_room = gateway_on_room,
};

/* --- mapping URL paths to methods --- */

/* Strip the /v3/ prefix and any query string from a request target. We also
 * accept /v3beta/ and /v3alpha/. Returns {NULL, 0} if the target has none of
 * these prefixes. */
static struct bytes path_of(struct bytes target)
{
    static const char *const bases[] = {"/v3/", "/v3beta/", "/v3alpha/"};

    for (size_t i = 0; i < ARRAY_LEN(bases); i++) {
        if (text_starts_with(target, bases[i])) {
            struct bytes path = text_cut(&target, '?');
            size_t len = strlen(bases[i]);

            return (struct bytes){path.data + len, path.len - len};
        }
    }
    return (struct bytes){nullptr, 0};
}

bool gateway_serves(const struct http_head *head)
{
    return text_is(head->method, "POST") &&
           path_of(head->target).data != nullptr;
}

bool gateway_asks_for_stream(const struct http_head *head)
{
    struct bytes path = path_of(head->target);

    return text_is(path, "watch") || text_is(path, "lease/keepalive") ||
           text_is(path, "election/observe") ||
           text_is(path, "maintenance/snapshot");
}

/* Return whether the request comes from one of our command-line tools, such as
 * `raftexample backup`. No release of these tools sends User-Agent or
 * Accept-Encoding, while other clients send at least one of the two [RFC 9110
 * 10.1.5]. */
static bool is_of_command(const struct http_head *head)
{
    return http_head_field(head, "User-Agent").data == nullptr &&
           http_head_field(head, "Accept-Encoding").data == nullptr;
}

const struct rpc_method *
gateway_find_method(const struct rpc_services *services,
                    const struct http_head *head, const char **service)
{
    struct bytes path = path_of(head->target);

    if (path.data == nullptr) {
        return nullptr;
    }
    /* etcd also serves some lease methods under kv/lease/. */
    if (text_starts_with(path, "kv/lease/")) {
        path = (struct bytes){path.data + 3, path.len - 3};
    }
    /* etcd 3.4 calls this path maintenance/hash. We accept both names. */
    if (text_is(path, "maintenance/hashkv")) {
        path.len -= 2;
    }
    for (const struct rpc_service *s = services->table; s->name != nullptr;
         s++) {
        for (const struct rpc_method *m = s->methods; m->name != nullptr; m++) {
            if (m->path != nullptr && text_is(path, m->path) &&
                (!m->is_for_commands || is_of_command(head))) {
                *service = s->name;
                return m;
            }
        }
    }
    return nullptr;
}

static bool wants_frames(const struct rpc_method *m,
                         const struct http_head *head)
{
    return m->is_for_commands && m->sends_many &&
           text_is(http_head_field(head, "Accept"), RPC_FRAMES_TYPE);
}

void gateway_take(const struct rpc_services *services, struct http_exchange *x,
                  const struct http_head *head)
{
    const struct rpc_method *m;
    const char *service;
    struct bytes authorization = http_head_field(head, "Authorization");
    struct gateway_call *gc;

    ASSERT(gateway_serves(head));
    m = gateway_find_method(services, head, &service);
    if (m == nullptr) {
        AUTO_BUF b = {};

        put_error(&b, RPC_NOT_FOUND, "Not Found", nullptr);
        respond(x, 404, nullptr, buf_bytes(&b));
        return;
    }
    gc = xcalloc(1, sizeof(*gc));
    gc->call = (struct rpc_call){
        .services = services,
        .service = service,
        .method = m,
        .carrier = wants_frames(m, head) ? &frame_carrier : &carrier,
        .payer = http_exchange_payer(x),
        .began_ns = uv_hrtime(),
        .needs_leader =
            text_is(http_head_field(head, "Grpc-Metadata-hasleader"), "true"),
    };
    rpc_begin(&gc->call, authorization, http_exchange_peer(x),
              http_exchange_certified(x));
    gc->call.client.is_at_loopback = http_exchange_is_at_loopback(x);
    gc->x = x;
    rpc_report_begin(&gc->call);
    http_exchange_set_ops(x, &exchange_ops, nullptr);
    http_exchange_set_data(x, gc);
    count_call(gc);
    /* Leave room for base64, which turns every three bytes into four. */
    http_accept_body(x, services->message_max / 3 * 4 + 4 * KiB);
}
