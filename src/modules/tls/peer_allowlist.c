/* See peer_allowlist.h. */

#include "src/modules/tls/peer_allowlist.h"

#include "src/base/alloc.h"
#include "src/modules/tls/tls_rules.h"

void peer_allowlist_add(struct peer_allowlist *h, const char *host)
{
    for (size_t i = 0; i < h->n; i++) {
        if (strcmp(h->names[i], host) == 0) {
            return;
        }
    }
    h->names = xgrow(h->names, &h->cap, h->n + 1, sizeof(*h->names));
    h->names[h->n++] = xstrdup(host);
}

bool peer_allowlist_match(const struct peer_allowlist *h, struct x509_st *cert)
{
    for (size_t i = 0; i < h->n; i++) {
        if (tls_rules_is_for_host(cert, h->names[i])) {
            return true;
        }
    }
    return false;
}

void peer_allowlist_release(struct peer_allowlist *h)
{
    for (size_t i = 0; i < h->n; i++) {
        xfree(h->names[i]);
    }
    xfree(h->names);
    *h = (struct peer_allowlist){};
}
