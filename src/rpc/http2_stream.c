/* Implements HTTP/2 streams. We queue each stream's response until nghttp2 can
 * send it, and apply flow control to its request. See the top of http2.c for
 * how a stream begins, ends and fails.
 *
 * Counterpart: RFC 9113, section 5. */

#include "src/rpc/http2_internal.h"

#include "src/base/alloc.h"
#include "src/base/text.h"

/* A stream starts with a flow-control window of 65535 bytes. We enlarge it to
 * this size once we have memory for the whole request. */
#define STREAM_WINDOW (1024 * 1024)

/* We sometimes finish a response before the client has sent the whole request.
 * A connection may have at most this many such streams. */
#define ANSWERED_MAX 1000

/* Estimated memory that nghttp2 uses for each stream. */
#define NG_STREAM_BYTES 640

/* The session's output limit rises when memory becomes free. While streams are
 * waiting for room, we check it again at this interval. */
#define RECHECK_MS 100

/* If streams that the client does not read block all other streams for this
 * long, we reset them. */
#define DEADLOCK_MS 5000

/* --- creating and freeing a stream --- */

void http2_stream_count(struct http2_stream *st, size_t of_owner)
{
    st->of_owner = of_owner;
    payer_count(st->s->c->payer, &st->counted,
                NG_STREAM_BYTES + st->out.cap + of_owner);
}

static void count_early(struct http2_stream *st)
{
    st->s->early_bytes -= st->early_bytes;
    st->early_bytes = st->upload.is_promised ? 0 : st->upload.bytes;
    st->s->early_bytes += st->early_bytes;
}

static void on_promise(struct upload *up)
{
    struct http2_stream *st = container_of(up, struct http2_stream, upload);

    count_early(st);
    http2_stream_hold(st, false);
    http2_stream_await_more(st, 0);
}

void http2_stream_init(struct http2_stream *st, struct http2_session *s,
                       int32_t id, const struct http2_stream_ops *ops)
{
    *st = (struct http2_stream){
        .s = s,
        .id = id,
        .ops = ops,
        .announced = http2_content_length(&s->head),
        .deadline_ms = HTTP_NEVER,
        .latest_ms = HTTP_NEVER,
    };
    upload_init(&st->upload, on_promise);
    list_push_back(&s->streams, &st->node);
    http_session_set_idle(s->c, false);
    list_init(&st->timed_link);
    waiter_init(&st->waiter, nullptr);
    s->h->n_streams++;
    (void)nghttp2_session_set_stream_user_data(s->ng, id, st);
}

static bool session_has_room(const struct http2_session *s)
{
    return s->out_bytes <= ACCOUNT_QUEUE_MIN ||
           s->out_bytes <= payer_queue_max(s->c->payer, HTTP2_ANSWERS_MAX);
}

/* Schedule the next call to http2_streams_serve. */
static void schedule_waiting(struct http2_session *s)
{
    if (session_has_room(s)) {
        http_conn_todo(s->c);
    } else {
        http2_session_check_at(s, http2_now(s) + RECHECK_MS);
    }
}

/* Record that `n` bytes have left the session's output queue, which may make
 * room for waiting streams. */
static void give_room(struct http2_session *s, size_t n)
{
    s->out_bytes -= n;
    if (n > 0 && !wait_is_empty(&s->waiting)) {
        s->moved_ms = http2_now(s);
        schedule_waiting(s);
    }
}

void http2_stream_release(struct http2_stream *st)
{
    struct http2_session *s = st->s;

    uploads_give_back(http_session_uploads(s->c), &st->upload);
    count_early(st);
    s->h->n_streams--;
    s->n_answered -= st->is_answered;
    list_remove(&st->node);
    if (list_is_empty(&s->streams)) {
        http_session_set_idle(s->c, true);
    }
    list_remove(&st->timed_link);
    wait_leave(&st->waiter);
    give_room(s, http2_stream_queued(st));
    http_net_give_buf(s->c->net, &st->out);
    payer_count(s->c->payer, &st->counted, 0);
    xfree(st->text);
}

/* --- waiting for room in the session --- */

static void await_room(struct http2_stream *st)
{
    struct http2_session *s = st->s;

    if (wait_is_empty(&s->waiting)) {
        s->moved_ms = http2_now(s);
        schedule_waiting(s);
    }
    wait_join(&s->waiting, &st->waiter);
}

static bool has_window(const struct http2_stream *st)
{
    return nghttp2_session_get_stream_remote_window_size(st->s->ng, st->id) > 0;
}

/* Return whether the session is stuck. This happens if the client is ready to
 * read a waiting stream, but our output queue has long been filled by other
 * streams that it does not read. */
static bool is_deadlocked(const struct http2_session *s)
{
    bool accepts_output =
        !s->c->writing && nghttp2_session_get_remote_window_size(s->ng) > 0;

    if (!accepts_output || http2_now(s) - s->moved_ms < DEADLOCK_MS) {
        return false;
    }
    list_for_each (it, &s->waiting.waiters) {
        if (has_window(container_of(it, struct http2_stream, waiter.link))) {
            return true;
        }
    }
    return false;
}

/* Reset the streams whose output the client is not reading. gRPC libraries
 * report ENHANCE_YOUR_CALM as RESOURCE_EXHAUSTED. */
static void reset_unread(struct http2_session *s)
{
    list_for_each (it, &s->streams) {
        struct http2_stream *st = container_of(it, struct http2_stream, node);

        if (http2_stream_queued(st) > 0 && !has_window(st)) {
            http2_stream_reset(st, NGHTTP2_ENHANCE_YOUR_CALM);
        }
    }
}

void http2_streams_serve(struct http2_session *s)
{
    struct waiter *first;

    while ((first = wait_first(&s->waiting)) != nullptr &&
           session_has_room(s)) {
        struct http2_stream *st =
            container_of(first, struct http2_stream, waiter);

        wait_leave(first);
        st->ops->on_room(st);
    }
    if (wait_is_empty(&s->waiting)) {
        return;
    }
    if (is_deadlocked(s)) {
        reset_unread(s);
    }
    schedule_waiting(s);
}

/* --- stream output --- */

nghttp2_nv http2_nv(struct bytes name, struct bytes value)
{
    return (nghttp2_nv){
        .name = (uint8_t *)(uintptr_t)name.data,
        .value = (uint8_t *)(uintptr_t)value.data,
        .namelen = name.len,
        .valuelen = value.len,
    };
}

size_t http2_stream_queued(const struct http2_stream *st)
{
    return st->out.len - st->out_pos;
}

static void submit_trailers(struct http2_stream *st)
{
    nghttp2_nv fields[2] = {http2_literal_nv("grpc-status", "0")}; /* RPC_OK */
    char digits[8];

    if (st->status != 0) {
        (void)snprintf(digits, sizeof(digits), "%d", st->status);
        fields[0] = http2_nv(text_bytes("grpc-status"), text_bytes(digits));
    }
    if (st->text != nullptr) {
        fields[1] = http2_nv(text_bytes("grpc-message"), text_bytes(st->text));
    }
    (void)nghttp2_submit_trailer(st->s->ng, st->id, fields,
                                 st->text == nullptr ? 1 : 2);
}

void http2_stream_move_output(struct http2_stream *st, struct buf *to, size_t n)
{
    struct http2_session *s = st->s;

    buf_append(to, st->out.data + st->out_pos, n);
    st->out_pos += n;
    if (st->out_pos == st->out.len) {
        http_net_give_buf(s->c->net, &st->out);
        st->out_pos = 0;
        http2_stream_count(st, st->of_owner);
    }
    if (st->needs_room && http2_stream_queued(st) <= st->room_below) {
        st->needs_room = false;
        await_room(st);
    }
    give_room(s, n);
}

/* Tell nghttp2 how many bytes to put into the next DATA frame. Implements
 * nghttp2_data_source_read_callback. */
static ssize_t pull(nghttp2_session *, int32_t id, uint8_t *to, size_t len,
                    uint32_t *flags, nghttp2_data_source *source, void *)
{
    struct http2_stream *st = source->ptr;
    size_t n = http2_stream_queued(st);

    (void)id;
    (void)to;
    n = n < len ? n : len;
    if (n == 0 && !st->has_ended) {
        st->is_waiting = true;
        return NGHTTP2_ERR_DEFERRED;
    }
    *flags |= NGHTTP2_DATA_FLAG_NO_COPY; /* see write_frame in http2.c */
    if (st->has_ended && http2_stream_queued(st) == n) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (st->has_trailers) {
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            submit_trailers(st);
        }
    }
    return (ssize_t)n;
}

void http2_stream_respond(struct http2_stream *st, const nghttp2_nv *fields,
                          size_t n, bool has_body)
{
    nghttp2_data_provider body = {.source = {.ptr = st}, .read_callback = pull};

    (void)nghttp2_submit_response(st->s->ng, st->id, fields, n,
                                  has_body ? &body : nullptr);
    http2_wake(st->s);
}

void http2_stream_send_interim(struct http2_stream *st,
                               const nghttp2_nv *fields, size_t n)
{
    (void)nghttp2_submit_headers(st->s->ng, NGHTTP2_FLAG_NONE, st->id, nullptr,
                                 fields, n, nullptr);
    http2_wake(st->s);
}

static void go_on(struct http2_stream *st)
{
    if (st->is_waiting) {
        st->is_waiting = false;
        (void)nghttp2_session_resume_data(st->s->ng, st->id);
    }
    http2_wake(st->s);
}

void http2_stream_write(struct http2_stream *st, struct bytes data)
{
    size_t cap = st->out.cap;

    ASSERT(!st->has_ended);
    if (data.len == 0 || st->s->c->state == HTTP_CONN_CLOSING) {
        return;
    }
    if (st->out.data == nullptr) {
        http_net_take_buf(st->s->c->net, &st->out);
    }
    if (st->out_pos > st->out.len / 2) {
        buf_consume(&st->out, st->out_pos);
        st->out_pos = 0;
    }
    buf_append(&st->out, data.data, data.len);
    st->s->out_bytes += data.len;
    if (st->out.cap != cap) {
        http2_stream_count(st, st->of_owner);
    }
    go_on(st);
}

void http2_stream_end(struct http2_stream *st)
{
    st->has_ended = true;
    go_on(st);
}

void http2_stream_reset(struct http2_stream *st, uint32_t code)
{
    st->input_ended = true; /* ignore any input that is still on its way */
    (void)nghttp2_submit_rst_stream(st->s->ng, NGHTTP2_FLAG_NONE, st->id, code);
    http2_wake(st->s);
}

bool http2_stream_has_room(struct http2_stream *st, size_t queue_max)
{
    if (http2_stream_queued(st) > queue_max) {
        st->needs_room = true;
        st->room_below = queue_max;
        return false;
    }
    if (!session_has_room(st->s)) {
        await_room(st);
        return false;
    }
    return true;
}

/* --- stream input --- */

void http2_stream_set_deadline(struct http2_stream *st, uint64_t at_ms)
{
    struct http2_session *s = st->s;

    st->deadline_ms = at_ms;
    list_remove(&st->timed_link);
    if (at_ms == HTTP_NEVER) {
        return;
    }
    list_push_back(&s->timed, &st->timed_link);
    http2_session_check_at(s, at_ms);
}

void http2_stream_await_more(struct http2_stream *st, size_t n)
{
    size_t pace = uploads_pace(http_session_uploads(st->s->c), &st->upload);

    st->progress += n;
    if (upload_is_waiting(&st->upload)) {
        http2_stream_set_deadline(st, st->latest_ms);
    } else if (n == 0 || st->progress >= pace) {
        st->progress = 0;
        http2_stream_set_deadline(
            st, min_u64(st->latest_ms,
                        http2_now(st->s) + st->s->o->body_timeout_ms));
    }
}

static void read_on(struct http2_stream *st)
{
    if (!st->is_paused && !st->is_held && st->unread > 0) {
        (void)nghttp2_session_consume_stream(st->s->ng, st->id, st->unread);
        st->unread = 0;
        http2_wake(st->s);
    }
}

void http2_stream_pause(struct http2_stream *st, bool pause)
{
    st->is_paused = pause;
    read_on(st);
}

void http2_stream_hold(struct http2_stream *st, bool is_held)
{
    st->is_held = is_held;
    if (!is_held) {
        (void)nghttp2_session_set_local_window_size(
            st->s->ng, NGHTTP2_FLAG_NONE, st->id, STREAM_WINDOW);
        http2_wake(st->s);
    }
    read_on(st);
}

bool http2_stream_keep(struct http2_stream *st, size_t kept, size_t len)
{
    bool is_kept =
        uploads_take(http_session_uploads(st->s->c), &st->upload, kept, len);

    st->is_held = upload_is_waiting(&st->upload);
    count_early(st);
    return is_kept && st->s->early_bytes <= HTTP2_EARLY_MAX;
}

void http2_stream_unkeep(struct http2_stream *st)
{
    uploads_give_back(http_session_uploads(st->s->c), &st->upload);
    count_early(st);
    st->is_held = false;
    read_on(st);
}

/* Return whether to accept `len` more bytes of the request. If they would
 * exceed its content-length, we reset the stream. */
static bool take_data(struct http2_stream *st, size_t len)
{
    if (st->input_ended) {
        return false;
    }
    if (st->announced < 0) {
        return true;
    }
    if (len > (size_t)st->announced) {
        http2_stream_reset(st, NGHTTP2_PROTOCOL_ERROR);
        return false;
    }
    st->announced -= (int64_t)len;
    return true;
}

void http2_stream_input(struct http2_stream *st, struct bytes data)
{
    if (take_data(st, data.len)) {
        if (st->is_answered) {
            http2_stream_await_more(st, data.len);
        }
        st->ops->on_data(st, data, false);
    }
    if (st->is_paused || st->is_held) {
        st->unread += data.len;
    } else {
        (void)nghttp2_session_consume_stream(st->s->ng, st->id, data.len);
    }
}

void http2_stream_end_input(struct http2_stream *st)
{
    if (st->announced > 0) {
        http2_stream_reset(st, NGHTTP2_PROTOCOL_ERROR);
        return;
    }
    st->input_ended = true;
    st->ops->on_data(st, (struct bytes){nullptr, 0}, true);
}

/* We could simply reset the stream here [RFC 9113 8.1], but curl 7.88 would
 * then lose the response. */
void http2_stream_discard_rest(struct http2_stream *st)
{
    struct http2_session *s = st->s;

    if (s->n_answered == ANSWERED_MAX) {
        http2_stream_reset(st, NGHTTP2_NO_ERROR);
        return;
    }
    st->is_answered = true;
    s->n_answered++;
    st->latest_ms = HTTP_NEVER;
    st->is_paused = false;
    st->is_held = false;
    read_on(st);
    http2_stream_await_more(st, 0);
}
