/* Runs HTTP/2 sessions (see http2.h). Their streams are in http2_stream.c.
 *
 * We feed all input to nghttp2. Our callbacks collect the headers for a
 * request, start a stream for it, and then pass on its data. Responses go into
 * their stream's output buffer. In each turn of the event loop, nghttp2 turns
 * as much of that output into frames as the socket will take.
 *
 * This is how we handle failures:
 *
 * - If the connection breaks, every stream gets on_close.
 * - If the client resets a stream, that stream gets on_close.
 * - If we finish the response before the request has ended, we discard the rest
 *   of the request. If that takes too long, we reset the stream.
 * - If the client reads slowly, output queues up in the streams, and services
 *   check for room before they add more. We refuse new requests while the
 *   connection holds too much memory (src/base/memory_account.h).
 * - Streams that the client does not read can use up the session's output
 *   limit. If that blocks other streams for several seconds, we reset the
 *   unread streams.
 * - If a request breaks a rule or exceeds a limit, we reset its stream.
 * - If the client is silent for a long time, we send a PING, and close the
 *   connection if there is no response.
 *
 * Counterpart: RFC 9113. */

#include "src/rpc/http2_internal.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

/* The flow-control window that we advertise for the whole connection. */
#define CONNECTION_WINDOW (4 * 1024 * 1024)

/* How many streams a client may reset in a burst, and per second. Every
 * cancelled call resets its stream, so nghttp2's default limits are too low. */
#define RESETS_MAX   20000
#define RESETS_PER_S 2000

/* We refuse new requests while a connection has more than this much output
 * queued. */
#define REFUSE_BYTES (2 * HTTP2_ANSWERS_MAX)

/* How much output we collect for one write to the socket. */
#define OUTPUT_BYTES ((size_t)65536)

#define FRAME_HEAD_LEN 9

/* Estimated memory for each frame in nghttp2's send queue, including its
 * headers. */
#define QUEUED_FRAME_BYTES 640

/* If a client is silent for PING_AFTER_MS, we send a PING, and it must respond
 * within PING_TIMEOUT_MS. The timeout is long because a client program may be
 * blocked for a while. */
#define PING_AFTER_MS   45000
#define PING_TIMEOUT_MS (HTTP_IDLE_TIMEOUT_MS - PING_AFTER_MS)

/* To end a session, we send a GOAWAY and a PING. We send the final GOAWAY when
 * the client answers the PING, or after GOAWAY_AFTER_MS at the latest. */
#define GOAWAY_AFTER_MS 1000
static const uint8_t goaway_ping[8] = "goaway"; /* payload of the PING */

/* We delay a PING ACK for up to this long, hoping to send it together with
 * other output. */
#define PING_ACK_AFTER_MS 20

/* Each PING ACK makes the client send another PING, so we pause between ACKs.
 * We skip the pause if at least PING_ACK_BYTES of output are queued, so that
 * the client enlarges its window sooner. */
#define PING_ACK_PAUSE_MS 10
#define PING_ACK_BYTES    16384

/* --- session deadlines --- */

static void update_deadline(struct http2_session *s)
{
    uint64_t silence =
        s->silent_since_ms +
        (s->has_pinged ? PING_AFTER_MS + PING_TIMEOUT_MS : PING_AFTER_MS);

    http_conn_set_deadline(s->c, min_u64(silence, s->due_ms));
}

void http2_session_check_at(struct http2_session *s, uint64_t at_ms)
{
    if (at_ms < s->due_ms) {
        s->due_ms = at_ms;
        update_deadline(s);
    }
}

/* --- nghttp2 callbacks --- */

static int on_begin_headers(nghttp2_session *, const nghttp2_frame *, void *ctx)
{
    struct http2_session *s = ctx;

    http2_head_reset(&s->head);
    return 0;
}

static int on_header(nghttp2_session *, const nghttp2_frame *,
                     const uint8_t *name, size_t name_len, const uint8_t *value,
                     size_t value_len, uint8_t flags, void *ctx)
{
    struct http2_session *s = ctx;

    (void)flags;
    http2_head_add(&s->head, (struct bytes){name, name_len},
                   (struct bytes){value, value_len});
    return 0;
}

static bool is_call(const struct http2_head *h)
{
    static const char type[] = "application/grpc";
    struct bytes v = http2_field(h, "content-type");
    size_t len = sizeof(type) - 1;

    return v.len >= len && memcmp(v.data, type, len) == 0 &&
           (v.len == len || v.data[len] == '+' || v.data[len] == ';');
}

static void begin_request(struct http2_session *s, int32_t id)
{
    if (!s->head.is_too_large && !http2_head_is_valid(&s->head, &s->valid)) {
        (void)nghttp2_submit_rst_stream(s->ng, NGHTTP2_FLAG_NONE, id,
                                        NGHTTP2_PROTOCOL_ERROR);
    } else if (s->h->n_streams >= HTTP2_STREAMS_MAX ||
               s->out_bytes > REFUSE_BYTES) {
        (void)nghttp2_submit_rst_stream(s->ng, NGHTTP2_FLAG_NONE, id,
                                        NGHTTP2_REFUSED_STREAM);
    } else if (!s->head.is_too_large && is_call(&s->head)) {
        grpc_begin(s, id);
    } else {
        page_begin(s, id);
    }
}

/* Acknowledge the client's last PING, unless we already have. */
static int send_ping_ack(struct http2_session *s)
{
    if (!s->needs_ping_ack) {
        return 0;
    }
    s->needs_ping_ack = false;
    s->ping_acked_ms = http2_now(s);
    return nghttp2_submit_ping(s->ng, NGHTTP2_FLAG_ACK, s->ping_data);
}

/* Handle a PING from the client. Go clients send many of them, and an extra
 * write for each would be expensive. So we delay the ACK, and try to send it
 * with other output. */
static int on_ping(struct http2_session *s, const nghttp2_ping *ping)
{
    int rc = send_ping_ack(s); /* for the previous PING */

    s->needs_ping_ack = true;
    s->ping_ack_due_ms = http2_now(s) + PING_ACK_AFTER_MS;
    memcpy(s->ping_data, ping->opaque_data, sizeof(s->ping_data));
    http2_session_check_at(s, s->ping_ack_due_ms);
    /* nghttp2 fails if too many PING ACKs are queued. */
    return rc == 0 ? 0 : NGHTTP2_ERR_CALLBACK_FAILURE;
}

static bool ping_ack_is_due(const struct http2_session *s)
{
    bool is_soon = http2_now(s) - s->ping_acked_ms < PING_ACK_PAUSE_MS &&
                   s->out_bytes < PING_ACK_BYTES;

    return s->needs_ping_ack && !is_soon &&
           (list_is_empty(&s->streams) ||
            nghttp2_session_want_write(s->ng) != 0);
}

/* Send the final GOAWAY, which names the last request that we have accepted.
 * The client will retry any later ones. */
static void send_last_goaway(struct http2_session *s)
{
    s->drain = DRAIN_LAST;
    (void)nghttp2_submit_goaway(s->ng, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(s->ng),
                                NGHTTP2_NO_ERROR, nullptr, 0);
}

/* If the client answers the PING that followed our first GOAWAY, it has seen
 * that GOAWAY, and all its requests have arrived. We can then send the final
 * one. */
static int on_ping_ack(struct http2_session *s, const nghttp2_ping *ping)
{
    if (s->drain == DRAIN_NOTICED &&
        memcmp(ping->opaque_data, goaway_ping, sizeof(goaway_ping)) == 0) {
        send_last_goaway(s);
    }
    return 0;
}

static int on_frame(nghttp2_session *ng, const nghttp2_frame *frame, void *ctx)
{
    struct http2_session *s = ctx;
    int32_t id = frame->hd.stream_id;
    bool is_head = frame->hd.type == NGHTTP2_HEADERS;
    bool ends = (is_head || frame->hd.type == NGHTTP2_DATA) &&
                (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    struct http2_stream *st;

    if (frame->hd.type == NGHTTP2_PING) {
        return (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0
                   ? on_ping(s, &frame->ping)
                   : on_ping_ack(s, &frame->ping);
    }
    if (is_head && frame->headers.cat == NGHTTP2_HCAT_REQUEST) {
        begin_request(s, id);
        if (s->drain == DRAIN_UNUSED) {
            http2_session_leave(s);
        }
    }
    st = nghttp2_session_get_stream_user_data(ng, id);
    if (st == nullptr || st->input_ended) {
        return 0;
    }
    if (is_head && frame->headers.cat == NGHTTP2_HCAT_HEADERS &&
        !(ends && http2_trailers_are_valid(&s->head))) {
        http2_stream_reset(st, NGHTTP2_PROTOCOL_ERROR);
    } else if (ends) {
        http2_stream_end_input(st);
    }
    return 0;
}

/* Handle a piece of request data. We always reopen the connection's
 * flow-control window at once. Otherwise paused streams could use it up and
 * block all other streams. */
static int on_data_chunk(nghttp2_session *ng, uint8_t flags, int32_t id,
                         const uint8_t *data, size_t len, void *)
{
    struct http2_stream *st = nghttp2_session_get_stream_user_data(ng, id);

    (void)flags;
    (void)nghttp2_session_consume_connection(ng, len);
    if (st != nullptr) {
        http2_stream_input(st, (struct bytes){data, len});
    } else {
        (void)nghttp2_session_consume_stream(ng, id, len);
    }
    return 0;
}

/* Write one DATA frame of a response. Implements nghttp2_send_data_callback. */
static int write_frame(nghttp2_session *, nghttp2_frame *, const uint8_t *head,
                       size_t len, nghttp2_data_source *source, void *ctx)
{
    struct http2_session *s = ctx;
    struct buf *out = http_conn_out(s->c);

    if (out->len >= payer_piece(s->c->payer, OUTPUT_BYTES)) {
        return NGHTTP2_ERR_WOULDBLOCK;
    }
    buf_append(out, head, FRAME_HEAD_LEN);
    if (len > 0) {
        http2_stream_move_output(source->ptr, out, len);
    }
    return 0;
}

static int on_frame_sent(nghttp2_session *ng, const nghttp2_frame *frame,
                         void *ctx)
{
    const struct http2_session *s = ctx;
    struct http2_stream *st;

    /* The PING must follow the first GOAWAY, so that its ACK proves that the
     * client has seen the GOAWAY. nghttp2 sends PINGs ahead of other queued
     * frames, so we could not queue it earlier. */
    if (frame->hd.type == NGHTTP2_GOAWAY && s->drain == DRAIN_NOTICED) {
        (void)nghttp2_submit_ping(ng, NGHTTP2_FLAG_NONE, goaway_ping);
    }
    if ((frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        st = nghttp2_session_get_stream_user_data(ng, frame->hd.stream_id);
        if (st != nullptr && !st->input_ended) {
            http2_stream_discard_rest(st);
        }
    }
    return 0;
}

static int on_stream_close(nghttp2_session *ng, int32_t id, uint32_t code,
                           void *)
{
    struct http2_stream *st = nghttp2_session_get_stream_user_data(ng, id);

    (void)code;
    if (st != nullptr) {
        st->ops->on_close(st);
    }
    return 0;
}

/* --- HTTP/2 sessions --- */

static void *ng_malloc(size_t size, void *)
{
    return xmalloc(size);
}

static void ng_free(void *p, void *)
{
    xfree(p);
}

static void *ng_calloc(size_t n, size_t size, void *)
{
    return xcalloc(n, size);
}

static void *ng_realloc(void *p, size_t size, void *)
{
    return xrealloc_array(p, 1, size);
}

static nghttp2_session *new_ng(struct http2_session *s)
{
    nghttp2_mem mem = {nullptr, ng_malloc, ng_free, ng_calloc, ng_realloc};
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    nghttp2_session *ng;
    int rc = nghttp2_session_callbacks_new(&callbacks);

    rc |= nghttp2_option_new(&option);
    ASSERT(rc == 0); /* they can only fail if out of memory */
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks,
                                                            on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks,
                                                              on_data_chunk);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks,
                                                         on_frame_sent);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, write_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks,
                                                           on_stream_close);
    nghttp2_option_set_no_http_messaging(option, 1); /* see http2_rules.c */
    nghttp2_option_set_no_closed_streams(option, 1); /* see http2_rules.c */
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_auto_ping_ack(option, 1); /* see on_ping */
    nghttp2_option_set_stream_reset_rate_limit(option, RESETS_MAX,
                                               RESETS_PER_S);
    rc = nghttp2_session_server_new3(&ng, callbacks, s, option, &mem);
    ASSERT(rc == 0);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(callbacks);
    return ng;
}

/* Charge the connection for the session's memory. We include nghttp2's send
 * queue, because frames pile up there if a client sends requests but never
 * reads. */
static void count_session(struct http2_session *s)
{
    payer_count(s->c->payer, &s->counted,
                nghttp2_session_get_outbound_queue_size(s->ng) *
                        QUEUED_FRAME_BYTES +
                    s->head.bytes.cap + s->valid.bytes.cap);
}

static size_t http2_on_input(struct http_conn *c, struct bytes in)
{
    struct http2_session *s = c->session;
    ssize_t n = nghttp2_session_mem_recv(s->ng, in.data, in.len);
    uint32_t code = http2_frames_read(&s->frames, s->ng, in);

    s->silent_since_ms = http2_now(s);
    s->has_pinged = false;
    if (n < 0) {
        log_debug(c->net->lg, "%s %s: %s", s->o->what, http_conn_peer(c),
                  nghttp2_strerror((int)n));
        http_conn_close(c);
        return in.len;
    }
    if (code != NGHTTP2_NO_ERROR) {
        (void)nghttp2_session_terminate_session(s->ng, code);
    }
    count_session(s);
    http2_wake(s);
    return in.len;
}

static void http2_on_output(struct http_conn *c)
{
    struct http2_session *s = c->session;
    size_t max = payer_piece(c->payer, OUTPUT_BYTES);
    const uint8_t *data;
    ssize_t n = 1;

    if (ping_ack_is_due(s)) {
        (void)send_ping_ack(s);
    }
    while (c->out.len < max &&
           (n = nghttp2_session_mem_send(s->ng, &data)) > 0) {
        buf_append(http_conn_out(c), data, (size_t)n);
    }
    count_session(s);
    if (n < 0) {
        http_conn_close(c);
    } else if (nghttp2_session_want_read(s->ng) == 0 &&
               nghttp2_session_want_write(s->ng) == 0) {
        http_conn_finish(c);
    }
}

/* Close the connection. The streams are freed later, in http2_on_gone. */
static void http2_on_broken(struct http_conn *c, int rc)
{
    (void)rc;
    http_conn_close(c);
}

static void http2_on_todo(struct http_conn *c)
{
    struct http2_session *s = c->session;

    http2_streams_serve(s);
    http2_wake(s);
}

/* Time out the streams whose deadline has passed, and set s->due_ms to the next
 * deadline. */
static void expire_streams(struct http2_session *s)
{
    uint64_t now = http2_now(s);

    s->due_ms = s->needs_ping_ack ? s->ping_ack_due_ms : HTTP_NEVER;
    if (s->drain == DRAIN_NOTICED || s->drain == DRAIN_UNUSED) {
        s->due_ms = min_u64(s->due_ms, s->goaway_due_ms);
    }
    list_for_each_safe (it, &s->timed) {
        struct http2_stream *st =
            container_of(it, struct http2_stream, timed_link);

        if (st->deadline_ms <= now) {
            list_remove(it);
            if (st->is_answered) {
                http2_stream_reset(st, NGHTTP2_NO_ERROR);
            } else {
                st->ops->on_deadline(st);
            }
        } else {
            s->due_ms = min_u64(s->due_ms, st->deadline_ms);
        }
    }
}

/* Return whether a silent client is still reading our output. If it is, we must
 * not time it out, because our PING has to wait behind that output. */
static bool is_reading(struct http2_session *s)
{
    uint64_t before = s->taken;

    s->taken = http_conn_taken(s->c);
    return s->taken < s->c->written && (!s->has_pinged || s->taken > before);
}

static void http2_on_deadline(struct http_conn *c)
{
    struct http2_session *s = c->session;
    uint64_t silence = http2_now(s) - s->silent_since_ms;

    if (silence >= PING_AFTER_MS && is_reading(s)) {
        s->silent_since_ms = http2_now(s);
        s->has_pinged = false;
        silence = 0;
    }

    if (s->drain == DRAIN_NOTICED && s->goaway_due_ms <= http2_now(s)) {
        send_last_goaway(s);
    }
    if (s->drain == DRAIN_UNUSED && s->goaway_due_ms <= http2_now(s)) {
        http2_session_leave(s);
    }
    if (s->has_pinged && silence >= PING_AFTER_MS + PING_TIMEOUT_MS) {
        log_debug(c->net->lg,
                  "%s %s: no response to a PING, closing the connection",
                  s->o->what, http_conn_peer(c));
        http_conn_close(c);
        return;
    }
    if (!s->has_pinged && silence >= PING_AFTER_MS) {
        s->has_pinged = true;
        (void)nghttp2_submit_ping(s->ng, NGHTTP2_FLAG_NONE, nullptr);
    }
    if (s->ping_ack_due_ms <= http2_now(s)) {
        (void)send_ping_ack(s);
    }
    expire_streams(s);
    http2_streams_serve(s);
    update_deadline(s);
    http2_wake(s);
}

static void set_goaway_time(struct http2_session *s, uint64_t in_ms)
{
    s->goaway_due_ms = http2_now(s) + in_ms;
    http2_session_check_at(s, s->goaway_due_ms);
}

/* Send the first GOAWAY, which tells the client not to open any more
 * streams. */
void http2_session_leave(struct http2_session *s)
{
    if (s->drain <= DRAIN_UNUSED) {
        s->drain = DRAIN_NOTICED;
        (void)nghttp2_submit_shutdown_notice(s->ng);
        set_goaway_time(s, GOAWAY_AFTER_MS);
        http2_wake(s);
    }
}

/* Start a graceful shutdown. curl fails if it gets a GOAWAY before it has sent
 * a request, so on a new session we first wait for a request. */
static void http2_on_drain(struct http_conn *c)
{
    struct http2_session *s = c->session;

    if (nghttp2_session_get_last_proc_stream_id(s->ng) != 0) {
        http2_session_leave(s);
    } else if (s->drain == DRAIN_NOT) {
        s->drain = DRAIN_UNUSED;
        set_goaway_time(s, HTTP_FIRST_REQUEST_MS);
    }
}

/* End an idle session. We send a GOAWAY, so that the client can safely retry a
 * request that is already on its way. */
static void http2_on_idle_end(struct http_conn *c)
{
    struct http2_session *s = c->session;

    (void)nghttp2_session_terminate_session(s->ng, NGHTTP2_NO_ERROR);
    http2_wake(s);
}

/* We are about to close the connection because it holds too much memory. We put
 * the reason into a GOAWAY, and gRPC libraries show it in the error for each
 * open call. These calls fail with UNAVAILABLE, so watches and keep-alives
 * reconnect. */
static void http2_on_no_memory(struct http_conn *c)
{
    struct http2_session *s = c->session;
    struct bytes text = text_bytes(ACCOUNT_REFUSAL);

    (void)nghttp2_submit_goaway(s->ng, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(s->ng),
                                NGHTTP2_ENHANCE_YOUR_CALM, text.data, text.len);
    http_conn_write(c);
}

/* Free the session. nghttp2 does not call on_stream_close for streams that are
 * still open, so we close them ourselves. */
static void http2_on_gone(struct http_conn *c)
{
    struct http2_session *s = c->session;

    while (!list_is_empty(&s->streams)) {
        struct http2_stream *st =
            container_of(s->streams.next, struct http2_stream, node);

        st->ops->on_close(st);
    }
    payer_count(c->payer, &s->counted, 0);
    nghttp2_session_del(s->ng);
    buf_release(&s->head.bytes);
    buf_release(&s->valid.bytes);
    xfree(s);
    server_conn_gone(c);
}

static const struct http_conn_ops session_ops = {
    .on_input = http2_on_input,
    .on_output = http2_on_output,
    .on_broken = http2_on_broken,
    .on_todo = http2_on_todo,
    .on_deadline = http2_on_deadline,
    .on_drain = http2_on_drain,
    .on_idle_end = http2_on_idle_end,
    .on_no_memory = http2_on_no_memory,
    .on_gone = http2_on_gone,
};

void http2_accept(void *http2, struct http_conn *c,
                  const struct http_listener_options *o)
{
    /* We do not advertise a limit on concurrent streams. A client that reached
     * it would just hang, without any error. */
    static const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, HTTP2_HEADER_LIST_MAX},
    };
    struct http2_session *s = xcalloc(1, sizeof(*s));

    c->ops = &session_ops;
    c->session = s;
    s->c = c;
    s->h = http2;
    s->o = o;
    s->ng = new_ng(s);
    s->frames.skip = sizeof(HTTP2_PREFACE) - 1;
    s->due_ms = HTTP_NEVER;
    s->silent_since_ms = http2_now(s);
    list_init(&s->streams);
    list_init(&s->timed);
    wait_queue_init(&s->waiting);
    /* The client waits for our SETTINGS before it makes its first call. */
    (void)nghttp2_submit_settings(s->ng, NGHTTP2_FLAG_NONE, settings,
                                  ARRAY_LEN(settings));
    (void)nghttp2_session_set_local_window_size(s->ng, NGHTTP2_FLAG_NONE, 0,
                                                CONNECTION_WINDOW);
    update_deadline(s);
}

struct http2 *http2_new(const struct rpc_services *services)
{
    struct http2 *h = xcalloc(1, sizeof(*h));

    h->services = *services;
    return h;
}

void http2_free(struct http2 *h)
{
    ASSERT(h == nullptr || h->n_streams == 0);
    xfree(h);
}
