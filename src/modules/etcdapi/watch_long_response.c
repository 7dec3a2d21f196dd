/* Sends a long watch response in two passes (see watch_long_response.h).
 *
 * Both passes encode a few events at a time into a rope. The first pass records
 * how long each fragment is, and throws the bytes away. The second pass sends
 * them, and starts a new message for each fragment. */

#include "src/modules/etcdapi/watch_long_response.h"

#include "src/base/alloc.h"
#include "src/rpc/proto_json.h"

/* Maximum total size of the events in one message. A gRPC message must stay
 * below 2 GiB. */
#define LONG_EVENTS_MAX (2 * GiB - 4 * VALUE_SIZE_LIMIT)

/* Describes the events that go into one message. */
struct fragment {
    size_t n_events;
    size_t len;
    size_t json_len; /* their length when wrapped in a JSON object */
};

struct long_response {
    struct outbox_message m;
    struct rpc_call *rpc;
    struct event_filter filter;
    size_t fragment_max;
    struct fragment *fragments; /* owned; at least one */
    size_t n_fragments;
    size_t fragments_cap;
    struct json_writer meter; /* measures the last fragment, if we send JSON */

    struct watcher reader; /* reads the events for the second pass */
    size_t reading;        /* index of the fragment that `reader` is in */
    struct fragment read;  /* how much of that fragment we have read */
    /* Set if the events no longer match what we measured. This happens when a
     * snapshot replaces the store, and their previous values are lost. */
    bool has_shrunk;

    struct buf head; /* encoded fields that start every message */
    size_t n_begun;  /* how many fragments we have started to send */
    size_t unsent;   /* bytes left to send in the current fragment */
};

/* --- measuring a long response --- */

static struct fragment *last_fragment(const struct long_response *l)
{
    return &l->fragments[l->n_fragments - 1];
}

static void open_fragment(struct long_response *l)
{
    l->fragments = xgrow(l->fragments, &l->fragments_cap, l->n_fragments + 1,
                         sizeof(*l->fragments));
    l->fragments[l->n_fragments++] = (struct fragment){};
    json_begin(&l->meter, l->rpc->method->answer, nullptr);
}

static void close_fragment(struct long_response *l)
{
    json_end(&l->meter);
    last_fragment(l)->json_len = l->meter.measured;
}

/* Count the event that starts at `piece` towards the last fragment, or start a
 * new fragment if it does not fit. Returns the event's length, which may be
 * more than piece.len. */
static size_t place_event(struct long_response *l, struct bytes piece)
{
    struct pb_reader r = pb_reader_of(piece);
    struct pb_field field;
    uint64_t inner;
    bool ok = pb_get_head(&r, &field, &inner);
    size_t len;

    ASSERT(ok && field.number == RESPONSE_EVENTS);
    len = pb_bytes_size((size_t)inner);
    if (last_fragment(l)->n_events > 0 &&
        last_fragment(l)->len + len >= l->fragment_max) {
        close_fragment(l);
        open_fragment(l);
    }
    last_fragment(l)->n_events++;
    last_fragment(l)->len += len;
    return len;
}

static void measure_rope(struct long_response *l, const struct rope *events)
{
    /* Work on a shallow copy, so that rope_take does not advance the
     * original. */
    struct rope rest = *events;
    bool is_json = rpc_needs_json_len(l->rpc);
    struct bytes piece = {nullptr, 0};
    size_t left = 0; /* bytes left in the current event */

    while (piece.len > 0 || !rope_is_done(&rest)) {
        size_t n;

        if (piece.len == 0) {
            piece = rope_take(&rest, SIZE_MAX, nullptr);
        }
        if (left == 0) {
            left = place_event(l, piece);
        }
        n = min_size(piece.len, left);
        if (is_json) {
            json_write_fields(&l->meter, (struct bytes){piece.data, n});
        }
        piece = (struct bytes){piece.data + n, piece.len - n};
        left -= n;
    }
}

struct measuring {
    const struct event_filter *filter;
    struct rope *events;
};

/* Encode one event so that we can measure it. We stop at the end of the
 * revision, where e->id is nonzero. The rope is emptied right away, so we can
 * use the largest piece size even if memory is short. */
static bool add_event_to_measure(void *arg, const struct watch_event *e)
{
    const struct measuring *m = arg;

    if (event_is_wanted(m->filter, e)) {
        event_put(m->events, m->filter, e);
    }
    return e->id == 0 && m->events->text.len < ACCOUNT_PIECE_MAX;
}

void long_response_measure(struct long_response *l, struct watcher *w,
                           struct rope *scratch)
{
    struct measuring m = {&l->filter, scratch};

    scratch->payer = l->rpc->payer;
    watcher_take(w, WATCHER_CHANGES, add_event_to_measure, &m);
    measure_rope(l, scratch);
    rope_reset(scratch);
}

/* --- reading the events again --- */

static bool is_fragment_read(const struct long_response *l)
{
    return l->read.n_events == l->fragments[l->reading].n_events;
}

static bool is_response_read(const struct long_response *l)
{
    return l->reading + 1 == l->n_fragments && is_fragment_read(l);
}

static bool add_measured_event(void *arg, const struct watch_event *e)
{
    struct long_response *l = arg;
    size_t before = rope_len(&l->m.rope);

    if (event_is_wanted(&l->filter, e) && !is_response_read(l)) {
        if (is_fragment_read(l)) {
            l->reading++;
            l->read = (struct fragment){};
        }
        event_put(&l->m.rope, &l->filter, e);
        l->read.n_events++;
        l->read.len += rope_len(&l->m.rope) - before;
        l->has_shrunk |=
            is_fragment_read(l) && l->read.len != l->fragments[l->reading].len;
    }
    l->has_shrunk |= e->id != 0 && !is_response_read(l);
    return !is_response_read(l) && events_have_space(&l->m.rope);
}

/* Refill the rope with the next events. It may stay empty if we only come
 * across changes to other keys. Returns false if the events are gone, or no
 * longer match what we measured. */
static bool read_again(struct long_response *l)
{
    rope_reset(&l->m.rope);
    if (l->reader.next < kvstore_oldest(l->reader.hub->store)) {
        return false;
    }
    watcher_take(&l->reader, WATCHER_CHANGES, add_measured_event, l);
    return !l->has_shrunk;
}

/* --- sending a long response --- */

/* Start the message for the next fragment, and write everything except its
 * events. */
static void begin_fragment(struct long_response *l)
{
    const struct fragment *f = &l->fragments[l->n_begun++];
    size_t head_len = l->head.len;
    size_t json_len = 0;

    pb_append_u64(&l->head, RESPONSE_FRAGMENT, l->n_begun < l->n_fragments);
    if (rpc_needs_json_len(l->rpc)) {
        json_begin(&l->meter, l->rpc->method->answer, nullptr);
        json_write_fields(&l->meter, buf_bytes(&l->head));
        json_end(&l->meter);
        /* We measured the head and the events as two JSON objects. Joining them
         * replaces two braces with one comma. */
        json_len = l->meter.measured + f->json_len - 1;
    }
    rpc_begin_measured(l->rpc, l->head.len + f->len, json_len);
    rpc_write(l->rpc, buf_bytes(&l->head));
    l->head.len = head_len;
    l->unsent = f->len;
}

static void write_events(struct long_response *l, struct bytes piece)
{
    while (piece.len > 0) {
        size_t n;

        if (l->unsent == 0) {
            begin_fragment(l);
        }
        n = min_size(piece.len, l->unsent);
        rpc_write(l->rpc, (struct bytes){piece.data, n});
        piece = (struct bytes){piece.data + n, piece.len - n};
        l->unsent -= n;
    }
}

/* Implements outbox_message.send_part. */
static enum outbox_progress send_long_part(struct outbox_message *m,
                                           struct rpc_call *rpc)
{
    struct long_response *l = container_of(m, struct long_response, m);

    if (rope_is_done(&m->rope) && !read_again(l)) {
        return OUTBOX_FAILED;
    }
    while (!rope_is_done(&m->rope) && rpc_has_room(rpc)) {
        write_events(l, rope_take(&m->rope, rpc_piece(rpc), nullptr));
    }
    return rope_is_done(&m->rope) && is_response_read(l) ? OUTBOX_SENT
                                                         : OUTBOX_MORE;
}

bool long_response_send(struct long_response *l, struct outbox *out,
                        struct bytes head)
{
    close_fragment(l);
    if (last_fragment(l)->len > LONG_EVENTS_MAX) {
        long_response_free(l);
        return false;
    }
    buf_append(&l->head, head.data, head.len);
    outbox_add(out, &l->m);
    return true;
}

/* --- creating and freeing a long response --- */

static void release_response(struct outbox_message *m)
{
    struct long_response *l = container_of(m, struct long_response, m);

    watcher_stop(&l->reader);
    json_abandon(&l->meter);
    buf_release(&l->head);
    xfree(l->fragments);
}

struct long_response *long_response_new(struct rpc_call *rpc,
                                        const struct watcher *w,
                                        const struct event_filter *filter,
                                        struct rope *events,
                                        size_t fragment_max)
{
    struct long_response *l = outbox_message_new(sizeof(*l), events);

    l->m.send_part = send_long_part;
    l->m.release = release_response;
    l->rpc = rpc;
    l->filter = *filter;
    l->fragment_max = fragment_max;
    open_fragment(l);
    /* The first events are already encoded, so we keep them. The second pass
     * starts after them. */
    measure_rope(l, &l->m.rope);
    l->reading = l->n_fragments - 1;
    l->read = *last_fragment(l);
    if (watcher_is_inside(w)) {
        watcher_start_copy(&l->reader, w);
    }
    return l;
}

void long_response_free(struct long_response *l)
{
    if (l != nullptr) {
        outbox_message_free(&l->m);
    }
}
