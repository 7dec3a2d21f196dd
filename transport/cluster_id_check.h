/* Checks that the requests and responses we receive come from nodes of our own
 * cluster.
 *
 * Each of them has a "hello" header that describes the sender and its cluster
 * (proto/peer_hello.h). If the clusters differ, both nodes log a warning.
 * Otherwise we store the description in peer.hello. */

#ifndef TRANSPORT_CLUSTER_ID_CHECK_H
#define TRANSPORT_CLUSTER_ID_CHECK_H

#include "src/net/http.h"

struct peer;
struct peer_answer;
struct transport;

/* Error messages that we send in the same words as etcd. */
#define TEXT_UNKNOWN_SENDER "error sender not found"
#define TEXT_OTHER_RECEIVER "to field mismatch"

/* Check whether we may exchange messages with the sender of a request. Returns
 * NULL if so, and otherwise the error text to send with status 412. */
const char *screening_request(struct transport *t,
                              const struct http_exchange *x,
                              const struct http_head *h);

/* Check the sender of a response. Returns false if we must not exchange
 * messages with it. This does not look at whether the request succeeded, so the
 * caller must still check the status. */
bool screening_answer(struct peer *p, const struct http_head *h);

/* Return whether this is an error response that lacks the headers a peer would
 * send. That usually means that we have reached some other kind of server. */
bool screening_is_alien(const struct http_head *h);

/* The node at the peer's URL has refused our request with the response `a`.
 * Write an explanation to `out`, with advice for the operator. */
void screening_explain(const struct peer *p, const struct peer_answer *a,
                       char *out, size_t size);

/* Append `text`, which is an error message from the peer protocol, to `em`. For
 * the more cryptic messages, we add an explanation and advice. */
void screening_append_refusal(const struct transport *t, const char *text,
                              struct errmsg *em);

#endif /* TRANSPORT_CLUSTER_ID_CHECK_H */
