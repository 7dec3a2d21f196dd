/* Resolves host names without blocking the event loop.
 *
 * The system's resolver can be slow without being broken. If its first name
 * server is down, it waits 5 s before it asks the second, and it repeats that
 * for each search domain. So we leave the timeouts to the resolver, and try to
 * make few connections wait for it. Connections to the same host share one
 * lookup, and if an answer was slow, we cache it for a while.
 *
 * A command that holds a lock cannot wait for seconds at all. So commands let
 * us keep the last answer for each host. We still ask for each new connection,
 * so that we notice when a host has moved. But if the resolver fails or takes
 * long, we use the old answer [RFC 8767]. */

#ifndef SRC_NET_DNS_LOOKUPS_H
#define SRC_NET_DNS_LOOKUPS_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "src/base/common.h"
#include "src/base/list.h"

struct addr;
struct http_net;
struct known_name; /* opaque */
struct lookup;     /* opaque */

#define ADDRESSES_MAX 32 /* we ignore any further addresses of a name */

union ip_address {
    struct sockaddr any;
    struct sockaddr_in v4;
    struct sockaddr_in6 v6;
};

/* The addresses of a host, in the order in which to try them. */
struct address_list {
    union ip_address items[ADDRESSES_MAX];
    size_t n;
};

/* A cache of DNS answers that were slow to arrive. Initialize it with zeros. */
struct known_names {
    struct known_name *newest;
    bool keeps_answers; /* keep the last answer for each host instead */
};

void known_names_release(struct known_names *names);

struct lookup_waiter {
    /* Called from the loop when the lookup is done. If `rc` is 0, `found` has
     * the addresses, without ports, and is only valid during the call.
     * Otherwise `rc` is a libuv error code. */
    void (*on_answer)(struct lookup_waiter *w, int rc,
                      const struct address_list *found);

    /* Private to dns_lookups.c. */
    struct lookup *lookup; /* NULL if we are not waiting */
    struct list link;
};

/* Return the cached addresses of `host`, or NULL if it has to be looked up. The
 * result is valid until the loop runs again. */
const struct address_list *lookup_recall(const struct http_net *net,
                                         const char *host);

/* Return the last addresses that we have got for `host`, however old they are.
 * Returns NULL if there are none, or unless the cache keeps answers. The result
 * is valid until the loop runs again. */
const struct address_list *lookup_last_answer(const struct http_net *net,
                                              const char *host);

/* Return whether `addr` has a host name that has not been looked up lately.
 * `names` must keep answers. */
bool lookup_is_due(const struct known_names *names, const struct addr *addr);

/* Look up `host` only to have its answer in the cache. */
void lookup_begin(struct http_net *net, const char *host);

/* Return whether any lookup is running, or one that somebody waits for. */
bool lookup_is_running(const struct http_net *net);
bool lookup_is_awaited(const struct http_net *net);

/* Look up `host` and call w->on_answer with the result. If a lookup for `host`
 * is already running, we join it.
 *
 * Returns the loop time at which the caller should give up, because the
 * resolver must have hung, or because lookup_last_answer will do. If we have
 * joined an old lookup, that time may already have passed. */
uint64_t lookup_join(struct http_net *net, const char *host,
                     struct lookup_waiter *w);

/* Stop waiting for the lookup. Does nothing if `w` is not waiting. We cannot
 * cancel a lookup that has already started, so it keeps the loop alive until it
 * ends. Later connections can still use its answer. */
void lookup_leave(struct lookup_waiter *w);

#endif /* SRC_NET_DNS_LOOKUPS_H */
