/* Sends the responses that can be too long to buffer: lists, watches and large
 * values. We call such a response a feed.
 *
 * lists.c adds key-value pairs to the output, or watches.c adds events. We
 * send the output in pieces, as fast as the client reads it. If a list fits
 * into one piece and has no large value, we send it with a Content-Length.
 * Other lists and all watches are streamed. After a list, the client can reuse
 * the connection.
 *
 * Counterpart: the server side of Server-sent events [WHATWG HTML 9.2]. */

#include <inttypes.h>

#include "httpapi/call.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/node/machine_services.h"

#define NDJSON     "application/x-ndjson"
#define FIELDS_MAX 320

bool httpapi_piece_is_full(const struct rope *r)
{
    return rope_len(r) >= payer_piece(r->payer, HTTPAPI_PIECE_BYTES);
}

struct log_position feed_position(const struct httpapi_call *call)
{
    const struct raftnode *node = call->api->node;
    const struct epoch *last = lineage_last(machine_lineage(node));

    return last == nullptr
               ? (struct log_position){}
               : (struct log_position){last->id, raftnode_applied(node).index};
}

/* --- sending a list or watch --- */

static void print_fields(const struct httpapi_call *call, char *out,
                         size_t size)
{
    if (call->route.has_position) {
        int n = snprintf(out, size, LOG_POSITION_FIELD ": %s\r\n",
                         log_position_print(feed_position(call)).text);

        out += n;
        size -= (size_t)n;
    }
    if (call->route.has_sizes) {
        int n = snprintf(out, size, "X-Undo-Limit: %" PRIu64 "\r\n",
                         machine_undo_limit(call->api->node));

        out += n;
        size -= (size_t)n;
    }
    if (call->lines != nullptr) {
        (void)snprintf(out, size, "Cache-Control: no-store\r\n%s",
                       call->lines->fields);
    } else if (call_is_list(call)) {
        (void)snprintf(out, size,
                       "Cache-Control: no-store\r\nX-Revision: %" PRIu64 "\r\n",
                       call->revision);
    } else {
        /* Without X-Accel-Buffering, an nginx proxy would hold our events back
         * until it has collected several KB. */
        (void)snprintf(out, size,
                       "Cache-Control: no-store\r\n"
                       "X-Accel-Buffering: no\r\n");
    }
}

static void begin_feed_stream(struct httpapi_call *call)
{
    char fields[FIELDS_MAX];
    int n = snprintf(fields, sizeof(fields), "Content-Type: %s\r\n",
                     call_is_list(call) ? NDJSON : "text/event-stream");

    print_fields(call, fields + n, sizeof(fields) - (size_t)n);
    if (call_is_list(call)) {
        http_stream_begin_finite(call->x, 200, fields);
    } else {
        http_stream_begin(call->x, 200, fields);
    }
    call->is_streaming = true;
}

/* Send pieces of call->feed until the output queue is full. We always send at
 * least one piece. Returns true if we sent everything. Otherwise feed_resume is
 * called when there is room again. */
static bool send_pieces(struct httpapi_call *call)
{
    struct rope *r = &call->feed;
    size_t max = payer_piece(r->payer, HTTPAPI_PIECE_BYTES);
    struct buf encoded = {};
    bool goes_on = !rope_is_done(r);

    if (!call->is_streaming) {
        begin_feed_stream(call);
    }
    while (goes_on) {
        struct bytes piece = rope_take(r, max, &encoded);

        call->sent += piece.len;
        http_stream_write(call->x, piece);
        goes_on = !rope_is_done(r) && http_stream_has_room(call->x, max);
    }
    buf_release(&encoded);
    if (rope_is_done(r) && r->text.cap > ACCOUNT_PIECE_MIN) {
        /* Free a large buffer, because a watch may now be idle for a long
         * time. */
        rope_release(r);
    } else if (rope_is_done(r)) {
        rope_reset(r);
    }
    call_count(call);
    return rope_is_done(r);
}

bool feed_send(struct httpapi_call *call)
{
    ASSERT(call->state == CALL_FEEDING);
    bool has_room =
        send_pieces(call) && http_stream_has_room(call->x, FEED_QUEUE_MAX / 4);

    call->detachable.awaits_client = !has_room;
    call->detachable.waited_ms = 0;
    return has_room;
}

/* Call this once all remaining output is in call->feed. We send as much as we
 * can, and end the call when nothing is left. */
static void send_rest(struct httpapi_call *call)
{
    call->state = CALL_SENDING;
    if (send_pieces(call)) {
        http_stream_end(call->x, HTTP_NO_LIMIT);
        call_free(call);
    } else {
        /* The module has finished its work. Free its state now, so that a slow
         * client cannot tie it up. */
        call_free_lines(call);
    }
}

void feed_resume(struct httpapi_call *call)
{
    if (call->state == CALL_SENDING) {
        send_rest(call);
    } else if (!rope_is_done(&call->feed) && !feed_send(call)) {
        return;
    } else if (call_is_list(call)) {
        call->detachable.awaits_client = false;
        wait_join(&call->api->lists, &call->in_turn);
    } else {
        watcher_resume(&call->watcher);
    }
}

void feed_value(struct httpapi_call *call, const char *fields)
{
    struct shared_value *value = kv_share_value(call->req.item);
    char *all = xasprintf("Content-Type: " CALL_VALUE_TYPE "\r\n%s",
                          fields == nullptr ? "" : fields);

    http_stream_begin_sized(call->x, 200, all, value->bytes.len);
    xfree(all);
    call->is_streaming = true;
    rope_lend(&call->feed, value, nullptr);
    send_rest(call);
}

/* --- ending a list or watch --- */

/* Send a short list in one go, as an ordinary response with a
 * Content-Length. */
static void send_whole_feed(struct httpapi_call *call)
{
    char fields[FIELDS_MAX];

    print_fields(call, fields, sizeof(fields));
    http_respond(call->x, &(struct http_response){
                              .status = 200,
                              .content_type = NDJSON,
                              .fields = fields,
                              .body = buf_bytes(&call->feed.text),
                          });
}

void feed_end(struct httpapi_call *call, bool is_complete)
{
    ASSERT(call->state == CALL_FEEDING);
    if (!is_complete) {
        (void)send_pieces(call);
        http_stream_abort(call->x);
        call_free(call);
    } else if (call->is_streaming || call->feed.n_loans > 0) {
        send_rest(call);
    } else {
        send_whole_feed(call);
        call_free(call);
    }
}
