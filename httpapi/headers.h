/* Knows which request headers the client API supports, and which requests each
 * header applies to. We use this to refuse a write that has a header which we
 * would otherwise ignore. */

#ifndef HTTPAPI_HEADERS_H
#define HTTPAPI_HEADERS_H

#include "src/net/http.h"

struct buf;
struct route;

/* Append the name of every supported header to `b`, each followed by ", ". */
void api_headers_put_names(struct buf *b);

/* Return whether an on/off header such as X-Dry-Run is switched on. Any value
 * other than "false" or "0" counts as on. */
bool api_header_is_on(const struct http_head *h, const char *name);

/* Return whether the headers of a POST ask us to undo changes. */
bool api_headers_select_undo(const struct http_head *h);

/* Check that the headers fit the request, which route_request has parsed into
 * `r`. If a write has one of our headers and would ignore it, we return false
 * and put an error message in `why`. Reads always pass. */
#define API_HEADERS_WHY_SIZE 256
bool api_headers_check(const struct http_head *h, const struct route *r,
                       char why[API_HEADERS_WHY_SIZE]);

#endif /* HTTPAPI_HEADERS_H */
