/* See tls_filter.h. */

#include "src/net/tls_filter.h"

#include "src/net/addr.h"

void http_filter_expect(const struct http_filter *f, struct bytes url)
{
    struct addr addr;

    if (http_filter_checks_hosts(f) &&
        addr_parse_url(url, &addr, nullptr) == 0) {
        f->expect(f->ctx, addr_server_name(&addr));
    }
}
