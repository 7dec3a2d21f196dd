/* Works out which rights a request needs on which keys, and checks that the
 * client has them. The decision for each key or range is made by the listener's
 * access control (src/net/access_gate.h). */

#include "httpapi/call.h"
#include "src/base/text.h"
#include "src/kv/lease_rights.h"
#include "src/machine/machine.h"

bool call_is_for_prefix(const struct httpapi_call *call)
{
    const struct route *r = &call->route;

    return r->op == ROUTE_LIST || r->op == ROUTE_WATCH || r->is_recursive ||
           (call->lines != nullptr && !call->lines->is_of_key);
}

/* Check whether the client has `right` on the key `name`, and on the folder of
 * that name. */
static enum access_verdict check_name(const struct httpapi_call *call,
                                      enum access_right right,
                                      struct bytes name)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    enum access_verdict v =
        gate->check(gate->access, &call->client, right, name, (struct bytes){});
    AUTO_BUF folder = {};
    AUTO_BUF end = {};

    if (v == ACCESS_GRANTED) {
        buf_append(&folder, name.data, name.len);
        buf_append_byte(&folder, '/');
        v = gate->check(gate->access, &call->client, right, buf_bytes(&folder),
                        key_end_of_prefix(&end, buf_bytes(&folder)));
    }
    return v;
}

bool call_is_for_name(const struct httpapi_call *call, struct bytes key)
{
    return call->lines != nullptr && call->lines->is_of_name && key.len > 0 &&
           key.data[key.len - 1] != '/';
}

/* Check whether the client has `right` on `key`. If the request is for a
 * prefix, the right must cover every key that begins with `key`. */
static enum access_verdict check_spelling(const struct httpapi_call *call,
                                          enum access_right right,
                                          struct bytes key)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    struct bytes end = {};
    enum access_verdict v;
    AUTO_BUF b = {};

    if (call_is_for_name(call, key)) {
        return check_name(call, right, key);
    }
    if (call_is_for_prefix(call)) {
        end = key_end_of_prefix(&b, key);
    }
    /* An empty X-Prefix selects all keys. That range starts at the smallest
     * possible key, which is a single zero byte. */
    if (key.len == 0) {
        key = (struct bytes){(const uint8_t *)"", 1};
    }
    v = gate->check(gate->access, &call->client, right, key, end);
    return v;
}

/* State for check_decoded, which looks through the client's grants for one that
 * covers the request. */
struct grant_search {
    struct bytes key; /* the requested path, percent-decoded */
    bool is_for_prefix;
    bool is_found;
};

/* Return whether all the requested keys are in the range [from, end). */
static bool is_within(const struct grant_search *s, struct bytes from,
                      struct bytes end)
{
    bool ends_among_keys =
        s->is_for_prefix && (end.len == 0 || key_begins_with(end, s->key));

    return key_is_in_range(s->key, from, end) && !ends_among_keys;
}

static void match_grant(void *arg, struct bytes from, struct bytes end)
{
    struct grant_search *s = arg;
    AUTO_BUF from_buf = {};
    AUTO_BUF end_buf = {};
    struct bytes first = spellings_decode(&from_buf, from);

    /* If the grant is for a prefix, we only compare with its start. Its end may
     * not be decodable: the prefix /%C3%9F ends at /%C3%9G. */
    if (call_range_is_prefix(from, end)) {
        s->is_found |= key_begins_with(s->key, first);
    } else {
        s->is_found |= is_within(s, first, spellings_decode(&end_buf, end));
    }
}

/* Check that the client has `right` on the path after percent-decoding it. If a
 * grant contains escapes, we decode those too.
 *
 * We need this check because "%" sorts before the letters, so an encoded path
 * can fall into a range by accident. For example, /%C3%A9 lies between / and
 * /n, but /é does not. */
static enum access_verdict check_decoded(const struct httpapi_call *call,
                                         enum access_right right)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    AUTO_BUF b = {};
    struct grant_search s = {.key = spellings_decode(&b, buf_bytes(&call->key)),
                             .is_for_prefix = call_is_for_prefix(call)};
    enum access_verdict v = check_spelling(call, right, s.key);

    if (v != ACCESS_GRANTED) {
        gate->each_grant(gate->access, &call->client, right, match_grant, &s);
    }
    return s.is_found ? ACCESS_GRANTED : v;
}

/* Check whether the client has `right` on the requested key or prefix.
 *
 * If the path has several spellings, the request can reach any of them. We then
 * require two things: the right must cover at least one spelling that common
 * programs send, and it must cover the decoded path. */
static enum access_verdict check_right(const struct httpapi_call *call,
                                       enum access_right right)
{
    struct bytes key = buf_bytes(&call->key);
    enum access_verdict v = ACCESS_DENIED;
    struct spellings all;

    if (!spellings_init(&all, key)) {
        return check_spelling(call, right, key);
    }
    for (size_t i = spellings_first_common(&all);
         v == ACCESS_DENIED && i < all.n; i++) {
        v = check_spelling(call, right, all.items[i]);
    }
    spellings_release(&all);
    return v == ACCESS_GRANTED ? check_decoded(call, right) : v;
}

bool call_may_learn(const struct httpapi_call *call)
{
    return http_gate_is_open(call->api->o.listener.gate) ||
           check_right(call, ACCESS_READ) == ACCESS_GRANTED;
}

enum access_verdict call_check_rights(struct httpapi_call *call)
{
    static const enum access_right rights[] = {
        [ROUTE_PUT] = ACCESS_WRITE,
        [ROUTE_DELETE] = ACCESS_WRITE,
        [ROUTE_GET] = ACCESS_READ,
        [ROUTE_LIST] = ACCESS_READ,
        [ROUTE_WATCH] = ACCESS_READ,
        [ROUTE_LINES] = ACCESS_READ,
        [ROUTE_ADD_MEMBER] = ACCESS_MEMBERS,
        [ROUTE_REMOVE_MEMBER] = ACCESS_MEMBERS,
    };
    enum access_verdict v;

    call->is_partial = false;
    if (http_gate_is_open(call->api->o.listener.gate)) {
        return ACCESS_GRANTED;
    }
    call->right = call->lines != nullptr     ? call->lines->right
                  : call->route.is_recursive ? ACCESS_WRITE
                                             : rights[call->route.op];
    v = check_right(call, call->right);
    if (v == ACCESS_GRANTED &&
        (call->lines != nullptr || call->route.is_recursive ||
         route_has_condition(&call->route))) {
        call->right = ACCESS_READ;
        v = check_right(call, call->right);
    }
    call->is_partial = v == ACCESS_DENIED && partial_list_is_possible(call);
    return call->is_partial ? ACCESS_GRANTED : v;
}

/* Return whether `target` is a page for health checks or monitoring, which
 * usually cannot log in. */
static bool is_public_page(struct bytes target)
{
    struct bytes path = text_cut(&target, '?');

    return text_is(path, "/health") || text_is(path, "/metrics") ||
           text_is(path, "/version") || text_starts_with(path, "/livez") ||
           text_starts_with(path, "/readyz");
}

bool call_may_see_page(const struct httpapi_call *call)
{
    return is_public_page(buf_bytes(&call->key)) ||
           http_gate_check_login(call->api->o.listener.gate, &call->client) ==
               ACCESS_GRANTED;
}

bool call_is_allowed(struct httpapi_call *call)
{
    return call_check_rights(call) == ACCESS_GRANTED;
}

bool httpapi_may_read_key(const struct httpapi_lines *l, struct bytes key)
{
    const struct http_gate *gate = l->call->api->o.listener.gate;

    return http_gate_is_open(gate) ||
           gate->check(gate->access, &l->call->client, ACCESS_READ, key,
                       (struct bytes){}) == ACCESS_GRANTED;
}

static bool may_write_lease_key(void *arg, struct bytes key)
{
    const struct httpapi_call *call = arg;
    const struct http_gate *gate = call->api->o.listener.gate;

    return gate->check(gate->access, &call->client, ACCESS_WRITE, key,
                       (struct bytes){}) == ACCESS_GRANTED;
}

bool httpapi_may_use_lease(const struct httpapi_lines *l, int64_t lease)
{
    const struct http_gate *gate = l->call->api->o.listener.gate;
    struct access_stamp stamp = access_stamp_of(&l->call->client, ACCESS_WRITE);
    struct key_test test = {
        .kind = KEY_TEST_CLIENT,
        .name = {(const uint8_t *)&stamp, sizeof(stamp)},
        .passes = may_write_lease_key,
        .arg = l->call,
    };

    if (http_gate_is_open(gate)) {
        return true;
    }
    return kvstore_test_lease_keys(machine_store(l->call->api->node), lease,
                                   &test);
}
