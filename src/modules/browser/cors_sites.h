/* Decides which web sites may use this node, and by which host names browsers
 * may reach it.
 *
 * Any web page can make its visitor's browser send requests to this node. The
 * browser only stops the page from reading the responses. So we refuse requests
 * from other sites' pages. Browsers usually mark such requests with the
 * Sec-Fetch-Site header. If that header is missing, as it is without TLS, we
 * require the Origin of a write to match its Host.
 *
 * A page can also make its own host name resolve to this node (DNS rebinding).
 * The browser then treats this node as part of that site, and only the Host
 * header gives it away. So a browser must use a host name that we know as
 * ours.
 *
 * Counterpart: W3C Fetch Metadata, WHATWG Fetch 3.2 (CORS); Go net/http
 * CrossOriginProtection. */

#ifndef SRC_MODULES_BROWSER_CORS_SITES_H
#define SRC_MODULES_BROWSER_CORS_SITES_H

#include "src/base/common.h"

struct http_gate;
struct http_head;
struct sites; /* allowed origins and host names; opaque */

/* Validate the value of --origins or --hosts. Both are comma-separated lists,
 * such as "https://app.example,http://10.0.0.7:3000" for --origins. "*" allows
 * everything. */
bool sites_is_origin_list(const char *text);
bool sites_is_host_list(const char *text);

/* Create the rules from the values of --origins and --hosts. Each value must be
 * valid, or NULL if the flag is not given. Free the result with sites_free. */
struct sites *sites_new(const char *origins, const char *hosts);
void sites_free(struct sites *s); /* `s` may be NULL */

/* Allow more origins, given in the same syntax as --origins. `origins` may be
 * NULL. */
void sites_add_origins(struct sites *s, const char *origins);

/* Make `gate` check all HTTP requests with `s`. */
void sites_fill_gate(struct sites *s, struct http_gate *gate);

/* Add a host name by which browsers may reach this node. The name is copied. */
void sites_add_name(struct sites *s, const char *name);

/* Set a callback that we ask about host names that are not in our list. */
void sites_set_lookup(struct sites *s,
                      bool (*is_known)(void *ctx, const char *name), void *ctx);

struct site_request {
    const struct http_head *head;
    bool is_tls;
};

enum site_verdict {
    SITE_GOOD,
    SITE_PREFLIGHT, /* preflight request from a page of an allowed site */
    SITE_FOREIGN,   /* request from a page of another site: 403 */
    SITE_MISNAMED,  /* a browser used an unknown host name: 421 */
};

/* Return true if the request needs no check, because it does not come from a
 * web page and addresses us by IP address. */
bool sites_is_plain(const struct http_head *h);

enum site_verdict sites_check(const struct sites *s,
                              const struct site_request *r);

/* Return whether --origins lists `origin`. */
bool sites_is_listed(const struct sites *s, struct bytes origin);

/* Return the CORS headers for a response. `reader` is an origin that may read
 * the response, or NULL. The result is either a static string or `out`. */
#define SITES_ORIGIN_MAX 300
#define SITES_FIELDS_MAX (SITES_ORIGIN_MAX + 200)
const char *sites_fields(const struct sites *s, const char *reader,
                         char out[SITES_FIELDS_MAX]);

/* Make text from a client safe to show in a log line or a response. We replace
 * special characters with '?', and truncate long text. */
#define SITES_SHOWN_MAX 80
const char *sites_show(struct bytes text, char out[SITES_SHOWN_MAX]);

#endif /* SRC_MODULES_BROWSER_CORS_SITES_H */
