/* Turns the outcome of a request into an HTTP response, and ends the call.
 * status_codes.c chooses the status and the usual text. We add what depends on
 * the state of the node or on the client's rights. */

#include <inttypes.h>

#include "httpapi/call.h"
#include "httpapi/v2_and_consul_paths.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"

/* Buffer size for the headers that we add to a response, including the ETag. */
#define FIELDS_MAX 256

/* A GET copies a value into its response if the value is no longer than this
 * many pieces (see payer_piece). We stream larger values. */
#define COPIED_PIECES 4

void call_send_answer(struct http_exchange *x, const struct route_answer *a,
                      const char *fields, struct bytes value)
{
    char text[ACCESS_REFUSAL_MAX + 1];
    struct http_response r = {
        .status = a->status,
        .fields = fields != nullptr ? fields : a->fields,
        .close = a->close,
    };

    if (a->text != nullptr) {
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
    size_t len = a->fields == nullptr ? 0 : strlen(a->fields);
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
    answer_call(call, a, 0, (struct bytes){});
}

void call_refuse_client(struct httpapi_call *call, enum access_verdict v)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    struct access_wish wish = {.right = call->right,
                               .key = buf_bytes(&call->key)};
    struct route_answer a = route_refused(v);
    AUTO_BUF end = {};
    AUTO_BUF why = {};

    if (call_is_for_prefix(call) && !call_is_for_name(call, wish.key)) {
        wish.end = key_end_of_prefix(&end, wish.key);
    }
    if (gate->refuse != nullptr) {
        gate->refuse(gate->access, &call->client, v, &wish, &why);
    }
    if (why.len > 0) {
        a.text = buf_cstr(&why);
    }
    call_refuse(call, &a);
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
    AUTO_BUF body = {};

    if (o->page == nullptr || call->route.op != ROUTE_GET ||
        route_is_of_past(&call->route) || !call_may_see_page(call)) {
        return false;
    }
    r.status = o->page(o->ctx, buf_bytes(&call->key), &body, &r.content_type);
    r.body = buf_bytes(&body);
    if (r.status != 0) {
        call_free(call);
        http_respond(x, &r);
    }
    return r.status != 0;
}

/* Return a hint if the path of a missing key suggests that the client has meant
 * something else, or NULL. */
static const char *explain_missing_key(const struct httpapi_call *call,
                                       char why[FOREIGN_WHY_SIZE])
{
    struct bytes key = buf_bytes(&call->key);
    const struct foreign_option *option =
        foreign_api_find_option(key, (struct bytes){});

    return option != nullptr ? foreign_api_explain(option, why)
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

        a.text = text != nullptr ? text : a.text;
    } else if (outcome == ERR_IS_KEY) {
        a.text = explain_key_or_member(call, why);
    } else if (outcome == ERR_LEVEL) {
        members_explain_level(call->api->node, why);
        a.text = why;
    } else if (call->lines != nullptr && call->lines->why != nullptr) {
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
