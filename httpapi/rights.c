/* Checks the rights of a client for the keys and leases of its request. The
 * gate of the listener (src/net) decides about each key or range. */

#include "httpapi/call.h"
#include "src/machine/machine.h"

/* Check whether the client has a right for the keys that begin with `key`, or
 * only for `key` if the request is for a single key. */
static enum access_verdict check_spelling(const struct httpapi_call *call,
                                          enum access_right right,
                                          struct bytes key)
{
    const struct http_gate *gate = call->api->o.listener.gate;
    const struct route *r = &call->route;
    struct bytes end = {0};
    enum access_verdict v;
    struct buf b = {0};

    if (r->op == ROUTE_LIST || r->op == ROUTE_WATCH || r->is_recursive ||
        (call->lines != NULL && !call->lines->is_of_key)) {
        end = key_end_of_prefix(&b, key);
    }
    /* An empty X-Prefix selects all keys. Their range begins with a zero byte,
     * which is the smallest key. */
    if (key.len == 0) {
        key = (struct bytes){(const uint8_t *)"", 1};
    }
    v = gate->check(gate->access, &call->client, right, key, end);
    buf_release(&b);
    return v;
}

/* Check whether the client has a right for the requested key, or for all keys
 * that begin with the path. A right for one spelling of the key, such as
 * /straße, is also a right for the others.
 *
 * Only the spellings that common programs send are checked. For example, a
 * right for the range from / to /b must not allow a read of /secret as
 * /%73ecret. */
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
         (v == ACCESS_DENIED || v == ACCESS_NO_TOKEN) && i < all.n; i++) {
        v = check_spelling(call, right, all.items[i]);
    }
    spellings_release(&all);
    return v;
}

bool call_may_learn(const struct httpapi_call *call)
{
    return http_gate_limits(call->api->o.listener.gate) == ACCESS_FREE ||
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
    if (http_gate_limits(call->api->o.listener.gate) == ACCESS_FREE) {
        return ACCESS_GRANTED;
    }
    v = check_right(call, call->lines != NULL        ? call->lines->right
                          : call->route.is_recursive ? ACCESS_WRITE
                                                     : rights[call->route.op]);
    if (v == ACCESS_GRANTED &&
        (call->lines != NULL || call->route.is_recursive ||
         route_has_condition(&call->route))) {
        v = check_right(call, ACCESS_READ);
    }
    call->is_partial = v == ACCESS_DENIED && partial_list_is_possible(call);
    return call->is_partial ? ACCESS_GRANTED : v;
}

bool call_is_allowed(struct httpapi_call *call)
{
    return call_check_rights(call) == ACCESS_GRANTED;
}

struct lease_check {
    const struct httpapi_call *call;
    bool ok;
};

static void check_lease_key(void *arg, int64_t lease, struct bytes key)
{
    struct lease_check *lc = arg;
    const struct http_gate *gate = lc->call->api->o.listener.gate;

    (void)lease;
    lc->ok =
        lc->ok && gate->check(gate->access, &lc->call->client, ACCESS_WRITE,
                              key, (struct bytes){0}) == ACCESS_GRANTED;
}

bool httpapi_may_use_lease(const struct httpapi_lines *l, int64_t lease)
{
    struct lease_check lc = {l->call, true};

    if (http_gate_limits(l->call->api->o.listener.gate) != ACCESS_FREE) {
        kvstore_each_lease_key(machine_store(l->call->api->node), lease,
                               check_lease_key, &lc);
    }
    return lc.ok;
}
