/* Looks up host names without blocking the event loop.
 *
 * The system's resolver can be slow without being broken. If its first name
 * server is down, it asks the second one after 5 s, and it does so again for
 * each search domain. So we leave the timeouts to the resolver, and make sure
 * that few connections have to wait for it: those that need the same name share
 * one lookup, and an answer that came late is remembered for a while. */

#ifndef SRC_NET_LOOKUPS_H
#define SRC_NET_LOOKUPS_H

#include <netinet/in.h>
#include <sys/socket.h>

#include "src/base/common.h"
#include "src/base/list.h"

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

/* The late answers that we remember. A struct of zeros has none. */
struct known_names {
    struct known_name *newest;
};

void known_names_release(struct known_names *names);

struct lookup_waiter {
    /* Called by the loop with 0 and the addresses, which are borrowed and have
     * no port, or with an error code of libuv. */
    void (*on_answer)(struct lookup_waiter *w, int rc,
                      const struct address_list *found);

    /* Private to lookups.c. */
    struct lookup *lookup; /* NULL while it does not wait */
    struct list link;
};

/* Return the remembered addresses of `host`, or NULL if it must be looked up.
 * They are borrowed until the loop runs again. */
const struct address_list *lookup_recall(const struct http_net *net,
                                         const char *host);

/* Let `w` wait for the addresses of `host`. Returns the time, on the clock of
 * the loop, at which the caller should give up because the resolver hangs. That
 * time may have passed already, if we have joined an old lookup. */
uint64_t lookup_join(struct http_net *net, const char *host,
                     struct lookup_waiter *w);

/* Stop waiting, if `w` waits. A lookup that has begun cannot be cancelled. It
 * keeps the loop running, and later connections can use its answer. */
void lookup_leave(struct lookup_waiter *w);

#endif /* SRC_NET_LOOKUPS_H */
