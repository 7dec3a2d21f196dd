/* See bind_address.h. */

#include "src/net/bind_address.h"

#include <netdb.h>

static bool is_loopback(const struct sockaddr *sa)
{
    struct addr a = {.port = 0};

    return uv_ip_name(sa, a.host, sizeof(a.host)) == 0 && addr_is_loopback(&a);
}

/* A host name can resolve to several addresses, and we listen on the one with
 * the highest rank. Loopback addresses rank lowest, because a machine's own
 * name often also resolves to 127.0.1.1. We prefer IPv4 to IPv6, like Go's
 * net.Listen. */
static int rank(const struct addrinfo *ai)
{
    return (is_loopback(ai->ai_addr) ? 0 : 2) + (ai->ai_family == AF_INET);
}

static int resolve(uv_loop_t *loop, const struct addr *a,
                   struct sockaddr_storage *out)
{
    uv_getaddrinfo_t req;
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_PASSIVE};
    char service[8];
    const struct addrinfo *best = nullptr;

    (void)snprintf(service, sizeof(service), "%u", (unsigned)a->port);
    int rc = uv_getaddrinfo(loop, &req, nullptr, a->host, service, &hints);
    if (rc != 0) {
        return rc;
    }
    for (const struct addrinfo *ai = req.addrinfo; ai != nullptr;
         ai = ai->ai_next) {
        if (best == nullptr || rank(ai) > rank(best)) {
            best = ai;
        }
    }
    ASSERT(best != nullptr);
    ASSERT(best->ai_addrlen <= sizeof(*out));
    memcpy(out, best->ai_addr, best->ai_addrlen);
    uv_freeaddrinfo(req.addrinfo);
    return 0;
}

int bind_address_find(uv_loop_t *loop, const struct addr *a,
                      struct sockaddr_storage *out)
{
    int rc = resolve(loop, a, out);

    if (rc == 0 && a->must_be_loopback &&
        !is_loopback((struct sockaddr *)out)) {
        return UV_EADDRNOTAVAIL;
    }
    return rc;
}

bool bind_address_is_loopback(const struct addr *a)
{
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    struct addrinfo *all;
    bool is_local = true;

    if (a->is_unix) {
        return true;
    }
    if (getaddrinfo(a->host, nullptr, &hints, &all) != 0) {
        return addr_is_loopback(a);
    }
    for (const struct addrinfo *ai = all; ai != nullptr; ai = ai->ai_next) {
        is_local &= is_loopback(ai->ai_addr);
    }
    freeaddrinfo(all);
    return is_local;
}
