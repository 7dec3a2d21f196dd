/* The hosts whose certificates may connect to the peer port. Private to
 * src/modules/tls.
 *
 * An operator's CA may also serve other machines, such as all web servers of a
 * company. So unless --peer-names says who is a member, a certificate must be
 * valid for a member's host. Members have such a certificate anyway, because we
 * check it when we connect to them.
 *
 * We learn the hosts through http_filter.expect, from these sources:
 *
 * - Our own flags list them, or our log has a member there.
 * - Another member names them, in response to a probe or in its report. Without
 *   this, we would refuse a leader that joined while we were down.
 * - `raftexample member replace` announces a new machine.
 *
 * We keep a host until the process ends, because a member that was removed has
 * to connect once more to learn of that. */

#ifndef SRC_MODULES_TLS_PEER_ALLOWLIST_H
#define SRC_MODULES_TLS_PEER_ALLOWLIST_H

#include "src/base/common.h"

struct x509_st; /* X509 */

/* Initialize this with {}. */
struct peer_allowlist {
    char **names; /* owned, like each name */
    size_t n;
    size_t cap;
};

/* Add a copy of `host`, unless we already have it. */
void peer_allowlist_add(struct peer_allowlist *h, const char *host);

/* Return whether `cert` is valid for one of the hosts. */
bool peer_allowlist_match(const struct peer_allowlist *h, struct x509_st *cert);

void peer_allowlist_release(struct peer_allowlist *h);

#endif /* SRC_MODULES_TLS_PEER_ALLOWLIST_H */
