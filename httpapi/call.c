/* Creates and frees calls (see call.h), and answers questions about their keys
 * and clients. The other files that handle calls all build on this one. */

#include "httpapi/call.h"

#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/kv/range_cursor.h"

/* When we keep a call for reuse, we also keep its buffers, unless together they
 * are larger than this. */
#define KEEP_BYTES 1024

/* --- creating and freeing calls --- */

static void release_buffers(struct httpapi_call *call)
{
    buf_release(&call->key);
    buf_release(&call->after);
    buf_release(&call->search);
    rope_release(&call->feed);
    buf_release(&call->authorization);
    buf_release(&call->body);
}

struct httpapi_call *call_new(struct httpapi *api, struct http_exchange *x,
                              const struct route *r, struct bytes key)
{
    struct list *link = list_pop_front(&api->free_calls);
    struct httpapi_call *call;

    if (link != nullptr) {
        api->n_free--;
        call = container_of(link, struct httpapi_call, link);
    } else {
        call = xcalloc(1, sizeof(*call));
        buf_init(&call->key, KEY_SIZE_MAX);
        buf_init(&call->after, HTTP_HEADERS_MAX);
        buf_init(&call->search, HTTP_HEADERS_MAX);
        rope_init(&call->feed, nullptr);
        list_init(&call->detachable.link);
        buf_init(&call->authorization, HTTP_HEADERS_MAX);
        waiter_init(&call->in_turn, nullptr);
    }
    call->api = api;
    call->x = x;
    call->feed.payer = http_exchange_payer(x);
    call->state = CALL_READING;
    call->route = *r;
    call->revision = 0;
    buf_reset(&call->key);
    int rc = 0;
    if (r->prefix.len == 0) {
        rc = buf_append(&call->key, key.data, key.len);
    } else {
        bool ok = pair_json_get_key(&call->key, r->prefix);
        ASSERT(ok); /* take_prefix has already validated r->prefix */
    }
    ASSERT(rc == 0); /* a key has at most KEY_SIZE_MAX bytes */
    call->aliases =
        r->prefix.len == 0 ? aliases_new(buf_bytes(&call->key)) : nullptr;
    buf_reset(&call->after);
    if (r->after.len > 0 && !pair_json_get_key(&call->after, r->after)) {
        buf_reset(&call->after);
        rc = buf_append(&call->after, r->after.data, r->after.len);
        ASSERT(rc == 0); /* the buffer is as large as all headers together */
    }
    buf_reset(&call->search);
    rc = buf_append(&call->search, r->search.data, r->search.len);
    ASSERT(rc == 0);
    list_push_back(&api->calls, &call->link);
    http_exchange_set_data(x, call);
    call_count(call);
    return call;
}

static size_t buffer_bytes(const struct httpapi_call *call)
{
    return call->key.cap + call->after.cap + call->search.cap + call->body.cap +
           rope_bytes(&call->feed);
}

void call_count(const struct httpapi_call *call)
{
    /* The key counts several times, because the watcher or cursor has a copy of
     * it, and so does each spelling. */
    http_exchange_hold(call->x,
                       sizeof(*call) + buffer_bytes(call) +
                           call->key.len * 3 * call_n_spellings(call) +
                           (call->lines == nullptr ? 0 : call->lines->bytes));
}

void call_stop_list(struct httpapi_call *call)
{
    kv_cursor_close(call->cursor);
    call->cursor = nullptr;
    wait_leave(&call->in_turn);
}

/* Turn a detachable call back into an ordinary one, and free its extra state.
 */
static void detached_release(struct httpapi_call *call)
{
    list_remove(&call->detachable.link);
    xfree(call->detachable.peer);
    xfree(call->detachable.certified);
    call->detachable = (struct detachable){};
    list_init(&call->detachable.link);
}

void call_free_lines(struct httpapi_call *call)
{
    if (call->lines != nullptr) {
        call->lines->ops->free(call->lines);
        call->lines = nullptr;
        detached_release(call);
    }
}

void call_free(struct httpapi_call *call)
{
    struct httpapi *api = call->api;

    list_remove(&call->link);
    call_free_lines(call);
    aliases_free(call->aliases);
    call->aliases = nullptr;
    buf_release(&call->authorization); /* it may contain a password */
    buf_reset(&call->body);
    rope_reset(&call->feed);
    if (api->n_free == HTTP_POOL_EXCHANGES) {
        release_buffers(call);
        xfree(call);
        return;
    }
    if (buffer_bytes(call) > KEEP_BYTES) {
        release_buffers(call);
    }
    list_push_back(&api->free_calls, &call->link);
    api->n_free++;
}

void call_free_unused(struct httpapi *api)
{
    struct list *it;

    while ((it = list_pop_front(&api->free_calls)) != nullptr) {
        AUTO_FREE struct httpapi_call *call =
            container_of(it, struct httpapi_call, link);

        release_buffers(call);
    }
}

/* --- reporting the end of a request --- */

void call_record_outcome(const struct httpapi_call *call, int outcome)
{
    const struct httpapi_options *o = &call->api->o;

    if (o->on_outcome != nullptr) {
        o->on_outcome(o->ctx, call, &call->route, outcome,
                      call->state == CALL_DEFERRED
                          ? call->took_ns
                          : uv_hrtime() - call->began_ns);
    }
}

struct request_summary httpapi_summarize(const struct httpapi_call *call)
{
    return (struct request_summary){
        .peer = http_exchange_peer(call->x),
        .user = call_author(call),
        .key = buf_bytes(&call->key),
        .received = call->received,
        .sent = call->sent +
                (call->state == CALL_FEEDING ? rope_len(&call->feed) : 0),
    };
}

/* --- accessors for a call's keys and client --- */

size_t call_n_spellings(const struct httpapi_call *call)
{
    return call->aliases == nullptr ? 1 : call->aliases->all.n;
}

struct bytes call_spelling(const struct httpapi_call *call, size_t i)
{
    return call->aliases == nullptr ? buf_bytes(&call->key)
                                    : call->aliases->all.items[i];
}

struct bytes call_prefix(const struct httpapi_call *call)
{
    return call->aliases != nullptr ? aliases_common(call->aliases)
                                    : buf_bytes(&call->key);
}

struct bytes call_prefix_of(const struct httpapi_call *call, struct bytes key)
{
    struct bytes target = buf_bytes(&call->key);

    return call->aliases != nullptr ? aliases_prefix_of(call->aliases, key)
           : key_begins_with(key, target) ? target
                                          : (struct bytes){nullptr, 0};
}

bool call_covers_key(const struct httpapi_call *call, struct bytes key)
{
    return call->aliases != nullptr
               ? aliases_prefix_of(call->aliases, key).len > 0
               : key_begins_with(key, buf_bytes(&call->key));
}

struct bytes call_folder_of(const struct httpapi_call *call, struct bytes key)
{
    size_t len = call_prefix_of(call, key).len;
    const uint8_t *end;

    if (call->route.delimiter == 0 || key.len <= len ||
        (len == 0 && call->key.len > 0)) {
        return (struct bytes){nullptr, 0};
    }
    end = memchr(key.data + len, call->route.delimiter, key.len - len);
    return end == nullptr
               ? (struct bytes){nullptr, 0}
               : (struct bytes){key.data, (size_t)(end + 1 - key.data)};
}

bool call_range_is_prefix(struct bytes from, struct bytes end)
{
    AUTO_BUF b = {};

    return bytes_equal(key_end_of_prefix(&b, from), end);
}

void call_keep_body(struct httpapi_call *call, struct bytes body)
{
    if (body.data != call->body.data) {
        buf_reset(&call->body);
        buf_append(&call->body, body.data, body.len);
        call_count(call);
    }
}

struct bytes call_author(const struct httpapi_call *call)
{
    return http_gate_name(call->api->o.listener.gate, &call->client);
}

/* --- functions for modules that generate lines --- */

void httpapi_lines_resume(struct httpapi_lines *l)
{
    wait_join(&l->call->api->lists, &l->call->in_turn);
}

bool httpapi_covers_key(const struct httpapi_lines *l, struct bytes key)
{
    if (!l->is_of_key) {
        return call_covers_key(l->call, key);
    }
    for (size_t i = 0; i < call_n_spellings(l->call); i++) {
        if (bytes_equal(key, call_spelling(l->call, i))) {
            return true;
        }
    }
    return false;
}

bool httpapi_is_longer_name(const struct httpapi_lines *l, struct bytes key)
{
    return aliases_is_longer_name(call_prefix_of(l->call, key), key);
}

struct bytes httpapi_spelling(const struct httpapi_lines *l, size_t i)
{
    return i < call_n_spellings(l->call) ? call_spelling(l->call, i)
                                         : (struct bytes){};
}

struct bytes httpapi_author(const struct httpapi_lines *l)
{
    return call_author(l->call);
}

const struct access_client *httpapi_client(const struct httpapi_lines *l)
{
    return &l->call->client;
}
