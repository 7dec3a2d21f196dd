/* Creates and frees calls (see call.h), and turns the outcome of a request into
 * an HTTP response. */

#include "httpapi/call.h"

#include <inttypes.h>

#include "httpapi/foreign_paths.h"
#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"

/* Buffer size for the headers that we add to a response, including the ETag. */
#define FIELDS_MAX 256

/* A GET copies a value into its response if the value is no longer than this
 * many pieces (see payer_piece). We stream larger values. */
#define COPIED_PIECES 4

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

    if (link != NULL) {
        api->n_free--;
        call = container_of(link, struct httpapi_call, link);
    } else {
        call = xcalloc(1, sizeof(*call));
        buf_init(&call->key, KEY_SIZE_MAX);
        buf_init(&call->after, HTTP_HEADERS_MAX);
        buf_init(&call->search, HTTP_HEADERS_MAX);
        rope_init(&call->feed, NULL);
        list_init(&call->lasting.link);
        buf_init(&call->authorization, HTTP_HEADERS_MAX);
        waiter_init(&call->in_turn, NULL);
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
        r->prefix.len == 0 ? aliases_new(buf_bytes(&call->key)) : NULL;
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
                           (call->lines == NULL ? 0 : call->lines->bytes));
}

void call_free(struct httpapi_call *call)
{
    struct httpapi *api = call->api;

    list_remove(&call->link);
    lists_free_lines(call);
    aliases_free(call->aliases);
    call->aliases = NULL;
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

    while ((it = list_pop_front(&api->free_calls)) != NULL) {
        struct httpapi_call *call = container_of(it, struct httpapi_call, link);

        release_buffers(call);
        xfree(call);
    }
}

/* --- responses to clients --- */

void call_send_answer(struct http_exchange *x, const struct route_answer *a,
                      const char *fields, struct bytes value)
{
    char text[ACCESS_REFUSAL_MAX + 1];
    struct http_response r = {
        .status = a->status,
        .fields = fields != NULL ? fields : a->fields,
        .close = a->close,
    };

    if (a->text != NULL) {
        bool is_event = a->status == 200;
        int n = snprintf(text, sizeof(text),
                         is_event ? ": %s\nretry: 2000\n\n" : "%s\n", a->text);

        ASSERT((size_t)n < sizeof(text));
        r.content_type =
            is_event ? "text/event-stream" : "text/plain; charset=utf-8";
        r.body = (struct bytes){(const uint8_t *)text, (size_t)n};
    } else if (a->status == 200) {
        r.content_type = CALL_VALUE_TYPE;
        r.body = value;
    }
    http_respond(x, &r);
}

static char *put_text(char *p, const char *text, size_t len)
{
    memcpy(p, text, len);
    return p + len;
}

/* Write the literal `before`, then `number`, then the literal `after` at `p`,
 * and advance `p`. */
#define PUT_NUMBER(p, before, number, after)                                   \
    do {                                                                       \
        char digits_[20];                                                      \
        struct bytes d_ = text_digits(number, digits_);                        \
                                                                               \
        (p) = put_text(p, before, sizeof(before) - 1);                         \
        (p) = put_text(p, (const char *)d_.data, d_.len);                      \
        (p) = put_text(p, after, sizeof(after) - 1);                           \
    } while (0)

/* Build the response headers in `out`: first a->fields, then ETag and
 * X-Revision, unless their numbers are 0. We do this by hand because snprintf
 * is slower. */
static const char *add_numbers(const struct route_answer *a, uint64_t etag,
                               uint64_t revision, char out[FIELDS_MAX])
{
    size_t len = a->fields == NULL ? 0 : strlen(a->fields);
    char *p = out;

    ASSERT(len + sizeof("ETag: \"\"\r\nX-Revision: \r\n") + 40 < FIELDS_MAX);
    if (len > 0) {
        p = put_text(p, a->fields, len);
    }
    if (etag > 0) {
        PUT_NUMBER(p, "ETag: \"", etag, "\"\r\n");
    }
    if (revision > 0) {
        PUT_NUMBER(p, "X-Revision: ", revision, "\r\n");
    }
    *p = '\0';
    return out;
}

/* Return whether we should stream this value instead of copying it into the
 * response. If many clients read a large value at once, the copies would take
 * too much memory. */
static bool is_lent(const struct httpapi_call *call, struct bytes value)
{
    return kv_is_lent(value.len, call->feed.payer) && !call->route.head &&
           value.len > COPIED_PIECES *
                           payer_piece(call->feed.payer, HTTPAPI_PIECE_BYTES);
}

static void answer_call(struct httpapi_call *call, const struct route_answer *a,
                        uint64_t revision, struct bytes value)
{
    struct http_exchange *x = call->x;
    uint64_t at = call->route.op == ROUTE_GET ? call->revision : 0;
    char text[FIELDS_MAX];
    const char *fields =
        revision > 0 || at > 0 ? add_numbers(a, revision, at, text) : a->fields;

    if (a->status == 200 && is_lent(call, value)) {
        feed_value(call, fields);
    } else {
        call_free(call);
        call_send_answer(x, a, fields, value);
    }
}

void call_refuse(struct httpapi_call *call, const struct route_answer *a)
{
    answer_call(call, a, 0, (struct bytes){0});
}

/* Apply the If-Match and If-None-Match headers of a GET, and return the
 * resulting outcome. Below feature level 3, keys have no revisions, so
 * `revision` is 0 even though the key exists. We then ignore these headers. */
static int check_get(const struct httpapi_call *call, int outcome,
                     uint64_t revision)
{
    if (outcome == ERR_NOT_FOUND) {
        return route_check_tags(&call->route, 0);
    }
    return outcome == 0 && revision > 0
               ? route_check_tags(&call->route, revision)
               : outcome;
}

bool call_answer_with_page(struct httpapi_call *call)
{
    const struct httpapi_options *o = &call->api->o;
    struct http_exchange *x = call->x;
    struct http_response r = {.status = 0};
    struct buf body = {0};

    if (o->page == NULL || call->route.op != ROUTE_GET ||
        route_is_of_past(&call->route) || !call_may_see_page(call)) {
        return false;
    }
    r.status = o->page(o->ctx, buf_bytes(&call->key), &body, &r.content_type);
    r.body = buf_bytes(&body);
    if (r.status != 0) {
        call_free(call);
        http_respond(x, &r);
    }
    buf_release(&body);
    return r.status != 0;
}

void call_record_outcome(const struct httpapi_call *call, int outcome)
{
    const struct httpapi_options *o = &call->api->o;

    if (o->on_outcome != NULL) {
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

/* Return a hint if the path of a missing key suggests that the client has meant
 * something else, or NULL. */
static const char *explain_missing_key(const struct httpapi_call *call,
                                       char why[FOREIGN_WHY_SIZE])
{
    struct bytes key = buf_bytes(&call->key);
    const struct foreign_option *option =
        foreign_api_find_option(key, (struct bytes){0});

    return option != NULL ? foreign_api_explain(option, why)
                          : route_missing_folder(&call->route, key);
}

/* We name only the client's own path, because it may not be allowed to read the
 * names of keys. */
static const char *explain_key_or_member(const struct httpapi_call *call,
                                         char why[MOMENT_ERROR_SIZE])
{
    (void)snprintf(
        why, MOMENT_ERROR_SIZE,
        "this could mean a key or a member, because keys here may "
        "be numbers, so nothing was deleted. For the key, run "
        "raftexample del URL %.*s. For the member, run raftexample "
        "member remove URL %" PRIu64 ", or add the header X-Member: true",
        (int)call->key.len, (const char *)call->key.data, call->route.id);
    return why;
}

void call_finish(struct httpapi_call *call, int outcome, uint64_t revision,
                 struct bytes value)
{
    const struct route *r = &call->route;
    int recorded = outcome;      /* we report this even if a condition fails */
    char why[MOMENT_ERROR_SIZE]; /* room for an error message */

    static_assert(sizeof(why) >= LEVEL_TEXT_MAX &&
                      sizeof(why) >= SPACE_TEXT_MAX &&
                      sizeof(why) >= FOREIGN_WHY_SIZE,
                  "room for all texts");
    ASSERT(call->state == CALL_SUBMITTED || call->state == CALL_FEEDING);
    if (r->op == ROUTE_GET) {
        outcome = check_get(call, outcome, revision);
        call->sent = outcome == 0 ? value.len : 0;
        if (outcome == 0 && !r->head &&
            !http_exchange_has_room(call->x, value.len)) {
            call->took_ns = uv_hrtime() - call->began_ns;
            call->state = CALL_DEFERRED;
            return;
        }
    }
    call_record_outcome(call, recorded);
    if (outcome == ERR_NOT_FOUND && r->op == ROUTE_DELETE &&
        !call_may_learn(call)) {
        outcome = 0; /* do not reveal that the key did not exist */
    }
    if (outcome < 0 && call_answer_with_page(call)) {
        return;
    }
    struct route_answer a = route_for_browser(r, route_outcome(r, outcome));
    if (outcome == ERR_NOT_FOUND) {
        const char *text = explain_missing_key(call, why);

        a.text = text != NULL ? text : a.text;
    } else if (outcome == ERR_IS_KEY) {
        a.text = explain_key_or_member(call, why);
    } else if (outcome == ERR_LEVEL) {
        members_explain_level(call->api->node, why);
        a.text = why;
    } else if (call->lines != NULL && call->lines->why != NULL) {
        (void)snprintf(why, sizeof(why), "%s", call->lines->why);
        /* We need a copy, because answer_call frees call->lines. */
        a.text = why;
    } else if (outcome == ERR_NO_SPACE) {
        machine_explain_space(call->api->node, why);
        a.text = why;
    } else if (outcome == ERR_UNHEALTHY) {
        a.text = members_explain_refusal(call->api->node);
    } else if (outcome == ERR_CHANGED && route_has_condition(r)) {
        a.text = route_failed_condition(r, revision);
    } else if (outcome == ERR_REVISION_COMPACTED ||
               outcome == ERR_TIME_UNCERTAIN) {
        a.text = moment_error(&r->at, call->api->node, outcome, why);
    } else if (a.status == 503) {
        (void)raftnode_has_cluster_state(call->api->node, &a.text);
    }
    answer_call(call, &a, revision, value);
}

/* --- accessors for a call's keys and client --- */

size_t call_n_spellings(const struct httpapi_call *call)
{
    return call->aliases == NULL ? 1 : call->aliases->all.n;
}

struct bytes call_spelling(const struct httpapi_call *call, size_t i)
{
    return call->aliases == NULL ? buf_bytes(&call->key)
                                 : call->aliases->all.items[i];
}

struct bytes call_prefix(const struct httpapi_call *call)
{
    return call->aliases != NULL ? aliases_common(call->aliases)
                                 : buf_bytes(&call->key);
}

struct bytes call_prefix_of(const struct httpapi_call *call, struct bytes key)
{
    struct bytes target = buf_bytes(&call->key);

    return call->aliases != NULL ? aliases_prefix_of(call->aliases, key)
           : key_begins_with(key, target) ? target
                                          : (struct bytes){NULL, 0};
}

bool call_covers_key(const struct httpapi_call *call, struct bytes key)
{
    return call->aliases != NULL ? aliases_prefix_of(call->aliases, key).len > 0
                                 : key_begins_with(key, buf_bytes(&call->key));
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
                                         : (struct bytes){0};
}

struct bytes httpapi_author(const struct httpapi_lines *l)
{
    return call_author(l->call);
}

const struct access_client *httpapi_client(const struct httpapi_lines *l)
{
    return &l->call->client;
}
