/* The table of the request headers of the client API. */

#ifndef HTTPAPI_HEADERS_H
#define HTTPAPI_HEADERS_H

#include "src/net/http.h"

struct buf;

/* Append the names of all headers, each followed by ", ". */
void api_headers_put_names(struct buf *b);

/* Return whether the request has the header `name`, such as X-Dry-Run, with any
 * value but false or 0. */
bool api_header_is_on(const struct http_head *h, const char *name);

/* Return whether a POST requests an undo. */
bool api_headers_select_undo(const struct http_head *h);

/* Return whether the request may be carried out. If it would write while
 * ignoring a header that asks for something else, returns false and sets `why`
 * to the text of the refusal. Reads are never refused. */
#define API_HEADERS_WHY_SIZE 200
bool api_headers_check(const struct http_head *h,
                       char why[API_HEADERS_WHY_SIZE]);

#endif /* HTTPAPI_HEADERS_H */
