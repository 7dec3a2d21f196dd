/* Sessions of HTTP/2. http2_stream.c has their streams.
 *
 * Normal operation: input goes to nghttp2, whose callbacks collect the head of
 * a request, begin a stream for it, and then pass on its data. Responses are
 * appended to the output of their streams. In each turn, nghttp2 makes frames
 * of this output, as far as the socket takes them.
 *
 * Possible failures:
 * - The connection breaks. Every stream gets on_close.
 * - The client resets a stream, which then gets on_close.
 * - The response is complete before the request is. The rest of the request is
 *   discarded, and the stream is reset if that takes too long.
 * - The client reads slowly. Output is queued in the streams, and services
 *   check for space before they add to it. New requests are refused while the
 *   connection holds too much memory (src/base/account.h).
 * - Streams that the client does not read take all room of the session. They
 * are reset after some seconds if other streams wait for this room.
 * - The client sends a request that breaks a rule or a limit. Its stream is
 *   reset.
 * - The client has vanished. After a long silence it gets a PING, and the
 *   connection is closed if it does not respond.
 *
 * Counterpart: RFC 9113. */

#include "src/rpc/http2_internal.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

/* Flow-control window of a connection, as it is announced to the client. */
#define CONNECTION_WINDOW (4 * 1024 * 1024)

/* Number of streams that a client may reset at once, and per second. Each
 * cancelled call is a reset, so the default of nghttp2 is too low. */
#define RESETS_MAX   20000
#define RESETS_PER_S 2000

/* Refuse new requests while a connection has more queued output than this. */
#define REFUSE_BYTES (2 * HTTP2_ANSWERS_MAX)

/* Limit of the output that is collected for one write to the socket. */
#define OUTPUT_BYTES ((size_t)65536)

#define FRAME_HEAD_LEN 9

/* Memory of a frame that is queued in nghttp2, with its header fields. */
#define QUEUED_FRAME_BYTES 640

/* A silent client gets a PING, and must respond within PING_TIMEOUT_MS. This
 * time is long, because a client program may be blocked for a while. */
#define PING_AFTER_MS   45000 /* time without input */
#define PING_TIMEOUT_MS (HTTP_IDLE_TIMEOUT_MS - PING_AFTER_MS)

/* A session ends with two GOAWAY frames. The second one is sent when the client
 * has responded to the PING after the first one, or after GOAWAY_AFTER_MS. */
#define GOAWAY_AFTER_MS 1000
static const uint8_t goaway_ping[8] = "goaway"; /* content of that PING */

/* Longest time that the response to a client's PING waits for other output. */
#define PING_ACK_AFTER_MS 20

/* Pause between responses to PINGs, because each response causes another PING.
 * There is no pause while PING_ACK_BYTES are queued, so that the client soon
 * enlarges its window. */
#define PING_ACK_PAUSE_MS 10
#define PING_ACK_BYTES    16384

/* --- deadlines of a session --- */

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

/* --- callbacks of nghttp2 --- */

static int on_begin_headers(nghttp2_session *ng, const nghttp2_frame *frame,
                            void *ctx)
{
    struct http2_session *s = ctx;

    (void)ng;
    (void)frame;
    http2_head_reset(&s->head);
    return 0;
}

static int on_header(nghttp2_session *ng, const nghttp2_frame *frame,
                     const uint8_t *name, size_t name_len, const uint8_t *value,
                     size_t value_len, uint8_t flags, void *ctx)
{
    struct http2_session *s = ctx;

    (void)ng;
    (void)frame;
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

/* Respond to the last PING, unless this node has already responded. */
static int send_ping_ack(struct http2_session *s)
{
    if (!s->needs_ping_ack) {
        return 0;
    }
    s->needs_ping_ack = false;
    s->ping_acked_ms = http2_now(s);
    return nghttp2_submit_ping(s->ng, NGHTTP2_FLAG_ACK, s->ping_data);
}

/* Delay the response to a PING, to send it together with other output. Go's
 * clients send many PINGs, and each extra write is expensive. */
static int on_ping(struct http2_session *s, const nghttp2_ping *ping)
{
    int rc = send_ping_ack(s); /* for the previous PING */

    s->needs_ping_ack = true;
    s->ping_ack_due_ms = http2_now(s) + PING_ACK_AFTER_MS;
    memcpy(s->ping_data, ping->opaque_data, sizeof(s->ping_data));
    http2_session_check_at(s, s->ping_ack_due_ms);
    /* nghttp2 reports an error if too many responses to PINGs are queued. */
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

/* Send the second GOAWAY frame, which states the last processed request.
 * Clients repeat the later ones. */
static void send_last_goaway(struct http2_session *s)
{
    s->drain = DRAIN_LAST;
    (void)nghttp2_submit_goaway(s->ng, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(s->ng),
                                NGHTTP2_NO_ERROR, NULL, 0);
}

/* The client has sent this response after it got the first GOAWAY, so all its
 * requests have arrived. */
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
    if (st == NULL || st->input_ended) {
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

/* Process data of a request. The window of the connection must be restored
 * immediately. Otherwise paused streams could use it up, and stop all
 * others. */
static int on_data_chunk(nghttp2_session *ng, uint8_t flags, int32_t id,
                         const uint8_t *data, size_t len, void *ctx)
{
    struct http2_stream *st = nghttp2_session_get_stream_user_data(ng, id);

    (void)flags;
    (void)ctx;
    (void)nghttp2_session_consume_connection(ng, len);
    if (st != NULL) {
        http2_stream_input(st, (struct bytes){data, len});
    } else {
        (void)nghttp2_session_consume_stream(ng, id, len);
    }
    return 0;
}

/* Write a frame of a response's body. Implements
 * nghttp2_send_data_callback. */
static int write_frame(nghttp2_session *ng, nghttp2_frame *frame,
                       const uint8_t *head, size_t len,
                       nghttp2_data_source *source, void *ctx)
{
    struct http2_session *s = ctx;
    struct buf *out = http_conn_out(s->c);

    (void)ng;
    (void)frame;
    if (out->len >= payer_piece(s->c->payer, OUTPUT_BYTES)) {
        return NGHTTP2_ERR_WOULDBLOCK;
    }
    (void)buf_append(out, head, FRAME_HEAD_LEN);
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

    /* Queue the PING only now, because nghttp2 sends it before all other frames
     * in its queue, and the client's response must prove that it has read the
     * first GOAWAY. */
    if (frame->hd.type == NGHTTP2_GOAWAY && s->drain == DRAIN_NOTICED) {
        (void)nghttp2_submit_ping(ng, NGHTTP2_FLAG_NONE, goaway_ping);
    }
    if ((frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA) &&
        (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0) {
        st = nghttp2_session_get_stream_user_data(ng, frame->hd.stream_id);
        if (st != NULL && !st->input_ended) {
            http2_stream_discard_rest(st);
        }
    }
    return 0;
}

static int on_stream_close(nghttp2_session *ng, int32_t id, uint32_t code,
                           void *ctx)
{
    struct http2_stream *st = nghttp2_session_get_stream_user_data(ng, id);

    (void)code;
    (void)ctx;
    if (st != NULL) {
        st->ops->on_close(st);
    }
    return 0;
}

/* --- HTTP/2 sessions --- */

static void *ng_malloc(size_t size, void *ctx)
{
    (void)ctx;
    return xmalloc(size);
}

static void ng_free(void *p, void *ctx)
{
    (void)ctx;
    xfree(p);
}

static void *ng_calloc(size_t n, size_t size, void *ctx)
{
    (void)ctx;
    return xcalloc(n, size);
}

static void *ng_realloc(void *p, size_t size, void *ctx)
{
    (void)ctx;
    return xrealloc_array(p, 1, size);
}

static nghttp2_session *new_ng(struct http2_session *s)
{
    nghttp2_mem mem = {NULL, ng_malloc, ng_free, ng_calloc, ng_realloc};
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    nghttp2_session *ng;
    int rc = nghttp2_session_callbacks_new(&callbacks);

    rc |= nghttp2_option_new(&option);
    ASSERT(rc == 0); /* these functions fail only without memory */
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

/* A client that sends requests but reads nothing makes frames pile up. */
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
        (void)buf_append(http_conn_out(c), data, (size_t)n);
    }
    count_session(s);
    if (n < 0) {
        http_conn_close(c);
    } else if (nghttp2_session_want_read(s->ng) == 0 &&
               nghttp2_session_want_write(s->ng) == 0) {
        http_conn_finish(c);
    }
}

/* Close the connection. http2_on_gone frees the streams later. */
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

/* End the streams whose deadline has passed, and set s->due_ms. */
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

/* Return whether a silent client is still reading output. The client receives a
 * PING only after all earlier output. */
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
        (void)nghttp2_submit_ping(s->ng, NGHTTP2_FLAG_NONE, NULL);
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

/* After the first GOAWAY frame, clients open no more streams. */
void http2_session_leave(struct http2_session *s)
{
    if (s->drain <= DRAIN_UNUSED) {
        s->drain = DRAIN_NOTICED;
        (void)nghttp2_submit_shutdown_notice(s->ng);
        set_goaway_time(s, GOAWAY_AFTER_MS);
        http2_wake(s);
    }
}

/* If the session has had no request yet, wait for the first one. curl fails if
 * it gets a GOAWAY frame before it has sent a request. */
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

/* End an idle session. The GOAWAY frame allows the client to repeat a request
 * that is in flight. */
static void http2_on_idle_end(struct http_conn *c)
{
    struct http2_session *s = c->session;

    (void)nghttp2_session_terminate_session(s->ng, NGHTTP2_NO_ERROR);
    http2_wake(s);
}

/* gRPC libraries show the text of a GOAWAY in the errors of the open calls.
 * Their status is UNAVAILABLE, so that watches and keepalives connect again. */
static void http2_on_no_memory(struct http_conn *c)
{
    struct http2_session *s = c->session;
    struct bytes text = text_bytes(ACCOUNT_REFUSAL);

    (void)nghttp2_submit_goaway(s->ng, NGHTTP2_FLAG_NONE,
                                nghttp2_session_get_last_proc_stream_id(s->ng),
                                NGHTTP2_ENHANCE_YOUR_CALM, text.data, text.len);
    http_conn_write(c);
}

/* Free the session and its open streams. nghttp2 does not call on_stream_close
 * for them. */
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
    /* No limit of concurrent streams is announced, because clients that reach
     * such a limit wait without an error. */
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
    /* The client waits for the settings before its first call. */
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
    ASSERT(h == NULL || h->n_streams == 0);
    xfree(h);
}
