/* Chooses the IP address on which a listener with a given host listens. These
 * functions look up the host, and block until they have the answer. */

#ifndef SRC_NET_BIND_ADDRESS_H
#define SRC_NET_BIND_ADDRESS_H

#include <uv.h>

#include "src/net/addr.h"

/* Find the socket address for `a`, which must not be a UNIX socket. Returns 0
 * or an error of libuv. That is UV_EADDRNOTAVAIL if a->must_be_loopback is set,
 * but the host has another address. */
MUST_CHECK int bind_address_find(uv_loop_t *loop, const struct addr *a,
                                 struct sockaddr_storage *out);

/* Return whether only programs on this machine could reach a listener on `a`.
 * If the host does not resolve, we cannot be sure, and return false. */
bool bind_address_is_loopback(const struct addr *a);

#endif /* SRC_NET_BIND_ADDRESS_H */
