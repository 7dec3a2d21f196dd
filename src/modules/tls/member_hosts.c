/* See member_hosts.h. */

#include "src/modules/tls/member_hosts.h"

#include "src/base/alloc.h"
#include "src/modules/tls/tls_rules.h"

void member_hosts_add(struct member_hosts *h, const char *host)
{
    for (size_t i = 0; i < h->n; i++) {
        if (strcmp(h->names[i], host) == 0) {
            return;
        }
    }
    h->names = xgrow(h->names, &h->cap, h->n + 1, sizeof(*h->names));
    h->names[h->n++] = xstrdup(host);
}

bool member_hosts_match(const struct member_hosts *h, struct x509_st *cert)
{
    for (size_t i = 0; i < h->n; i++) {
        if (tls_rules_is_for_host(cert, h->names[i])) {
            return true;
        }
    }
    return false;
}

void member_hosts_release(struct member_hosts *h)
{
    for (size_t i = 0; i < h->n; i++) {
        xfree(h->names[i]);
    }
    xfree(h->names);
    *h = (struct member_hosts){};
}
