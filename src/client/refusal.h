/* Recognizes why a server has refused a request.
 *
 * The HTTP status does not distinguish all reasons, and etcd and releases up to
 * 0.7 send nothing else but a text. This file turns these texts into codes, so
 * that no other part of the client has to search them. */

#ifndef SRC_CLIENT_REFUSAL_H
#define SRC_CLIENT_REFUSAL_H

#include "src/base/common.h"

enum refusal {
    REFUSAL_OTHER,
    REFUSAL_AUTH_OFF,      /* a login, although users are not enabled */
    REFUSAL_NO_TOKEN,      /* the request has no token */
    REFUSAL_OLD_TOKEN,     /* users have changed since the login */
    REFUSAL_COMPACTED,     /* the revision is no longer stored */
    REFUSAL_TOO_LARGE,     /* too many bytes or operations */
    REFUSAL_TIMED_OUT,     /* the cluster has not responded in time */
    REFUSAL_NO_LEASE,      /* the lease has ended */
    REFUSAL_BAD_SUCCESSOR, /* this member cannot become the leader */
    REFUSAL_LEVEL_PENDING, /* a new cluster has not chosen its level yet */
    REFUSAL_PEER_PORT,     /* the request was sent to a peer port */
    REFUSAL_NEEDS_TLS,     /* the port accepts only HTTPS */
    /* Releases up to 0.5 take a request that they do not support for an invalid
     * change of the members, and report one of the following. */
    REFUSAL_UNKNOWN_PATH,
    REFUSAL_BAD_MEMBER_ID,
    REFUSAL_BAD_NEW_MEMBER,
    /* Releases 0.5 to 0.7 don't know X-Undo-Key-To, so they complain about the
     * other headers of such an undo. */
    REFUSAL_INCOMPLETE_UNDO,
};

/* Return the reason in the body of an error response, or in the line that ends
 * a stream with an error. */
enum refusal refusal_of(struct bytes body);

#endif /* SRC_CLIENT_REFUSAL_H */
