/* A node that waits, or is still fetching its data, cannot serve clients. But
 * that is when people open its web page. So it serves the HTML of the pages
 * anyway, and a short form of the cluster page (cluster_page.h), both with
 * status 503:
 *
 *    {"message":REASON,"cause":"vote","transfer_bytes":0,"transferred":0,
 *     "listed":[],"asking_listed":false,"verdict":{...}}
 *
 * The commands take the text of an error from `message`. A process that has not
 * started its node yet fills in `listed`.
 *
 * Such a node does not know the users, so it cannot check a login. That is why
 * this page has nothing about the members. */

#ifndef SRC_MODULES_PAGES_STARTUP_PAGE_H
#define SRC_MODULES_PAGES_STARTUP_PAGE_H

#include "src/net/http.h"
#include "transport/transport.h"

struct survey;

struct startup_page {
    const char *reason; /* borrowed */
    const char *cause;  /* as in the metric raftexample_waiting; borrowed */
    struct transport_transfers transfers;
    /* Adds the nodes of --members to the survey. May be NULL. */
    void (*add_listed)(void *ctx, struct survey *s);
    void *ctx;
};

/* Append the JSON document to `b`. */
void startup_page_put(const struct startup_page *w, struct buf *b);

/* If the request asks for the cluster page, the verdict or a web page, answer
 * it and return true. */
bool startup_page_take(const struct startup_page *w, bool is_client_port,
                       struct http_exchange *x, const struct http_head *h);

#endif /* SRC_MODULES_PAGES_STARTUP_PAGE_H */
