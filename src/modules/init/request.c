/* Decides who may permit a new cluster (see request.h). Users are stored in the
 * cluster, so an empty node knows none. It can only go by its own settings. */

#include "src/modules/init/request.h"

#include "src/base/text.h"
#include "src/net/bind_address.h"

/* Unless we run with --insecure, exposure_check has already looked up the
 * host. */
static bool is_loopback(const struct options *o, const struct addr *a)
{
    return o->insecure ? bind_address_is_loopback(a) : a->must_be_loopback;
}

static bool has_peer_port_on_loopback(const struct options *o)
{
    bool all = is_loopback(o, &o->listen_addr);

    for (size_t i = 0; i < o->more_listen_addrs.n; i++) {
        all = all && is_loopback(o, &o->more_listen_addrs.items[i]);
    }
    return all;
}

/* --if-empty restore does not permit an empty cluster either, because an
 * archive can be missing for the same reason as the data. */
bool init_is_required(const struct options *o)
{
    if (o->if_empty == IF_EMPTY_FOUND || o->if_empty == IF_EMPTY_WAIT) {
        return o->if_empty == IF_EMPTY_WAIT;
    }
    return !has_peer_port_on_loopback(o);
}

bool init_is_request(const struct http_head *h)
{
    return text_is(h->method, "POST") && text_is(h->target, "/") &&
           text_is(http_head_field(h, "Content-Type"), INIT_TYPE);
}

enum init_permission init_requested(const struct http_head *h)
{
    return http_head_has_element(h, "X-Force", "true") ? INIT_FORCED
                                                       : INIT_PLAIN;
}

static bool is_allowed(const struct options *o, const struct http_exchange *x,
                       const struct http_head *h)
{
    const struct certified *cert = http_exchange_certified(x);

    /* Browsers add this header to every POST. Not even a site in --origins may
     * create a cluster. */
    if (http_head_count(h, "Origin") > 0) {
        return false;
    }
    if (cert != nullptr &&
        (cert->kind == CERTIFIED_ROOT || cert->kind == CERTIFIED_BY_OWN_CA)) {
        return true;
    }
    return o->insecure ||
           (o->client_tls.secret == nullptr && http_exchange_is_at_loopback(x));
}

static void respond(struct http_exchange *x, int status, const char *text)
{
    AUTO_BUF b = {};

    buf_printf(&b, "%s\n", text);
    http_respond(
        x, &(struct http_response){status, INIT_TYPE, .body = buf_bytes(&b)});
}

bool init_answer(const struct options *o, struct http_exchange *x,
                 const struct http_head *h, bool may_be_new, const char *reason)
{
    if (!may_be_new) {
        respond(x, INIT_HAS_DATA, "a member has data");
        return false;
    }
    if (!is_allowed(o, x, h)) {
        respond(x, INIT_REFUSED,
                "this node is empty and knows no users yet, so init needs the "
                "cluster's secret (RAFTEXAMPLE_SECRET), or a certificate of "
                "--client-ca");
        return false;
    }
    if (o->given.members != nullptr && init_requested(h) == INIT_FORCED) {
        respond(x, INIT_REFUSED,
                "--force is only for fixed ids. With --members, a new cluster "
                "needs every listed node: start them all, or restart the "
                "others without the missing ones in --members. Then run init "
                "without --force");
        return false;
    }
    respond(x, INIT_PERMITTED, reason);
    return true;
}
