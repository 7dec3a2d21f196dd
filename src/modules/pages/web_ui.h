/* The two HTML pages for browsers. Each is self-contained, and loads no other
 * files.
 *
 * live_page.html shows the state of the cluster. It is served at /?cluster on
 * the client port, and at / on the peer port and the metrics port. Like the
 * other page, it talks only to the node that served it.
 *
 * keys_page.html shows the keys, and is served at / on the client port.
 * web_ui.c lists the .js files that go into each page. At the client port, both
 * pages share one login (login.js). */

#ifndef SRC_MODULES_PAGES_WEB_UI_H
#define SRC_MODULES_PAGES_WEB_UI_H

#include "src/base/text.h"

/* Return the HTML of a page. The text is static. */
struct bytes live_page(void);
struct bytes keys_page(void);

/* Return whether `path` equals `name`, ignoring any query string. */
static inline bool page_is_at(struct bytes path, const char *name)
{
    size_t len = strlen(name);

    return text_starts_with(path, name) &&
           (path.len == len || path.data[len] == '?');
}

/* Return whether a request with this Accept header wants a web page. */
static inline bool page_is_for_browser(struct bytes accept)
{
    static const char html[] = "text/html";

    return accept.len >= strlen(html) &&
           memmem(accept.data, accept.len, html, strlen(html)) != nullptr;
}

/* Header fields for the web pages and the cluster page. */
#define PAGE_FIELDS                                                            \
    "Cache-Control: no-store\r\n"                                              \
    "Content-Security-Policy: frame-ancestors 'none'\r\n"                      \
    "X-Frame-Options: DENY\r\n"                                                \
    "Vary: Accept\r\n"

/* Media type of the JSON document that describes the whole cluster
 * (cluster_page.h). */
#define CLUSTER_PAGE_TYPE "application/vnd.raftexample.cluster+json"

#endif /* SRC_MODULES_PAGES_WEB_UI_H */
