/* Works out why a server has refused a request.
 *
 * The HTTP status alone does not tell all reasons apart. etcd and our members
 * explain the rest only in an error text. We translate these texts into codes
 * here, so that the rest of the client does not have to search them. */

#ifndef SRC_CLIENT_ERROR_CODES_H
#define SRC_CLIENT_ERROR_CODES_H

#include "src/base/common.h"

enum refusal {
    REFUSAL_OTHER,
    REFUSAL_AUTH_OFF,      /* we tried to log in, but authentication is off */
    REFUSAL_NO_TOKEN,      /* the request has no token */
    REFUSAL_OLD_TOKEN,     /* users have changed since the login */
    REFUSAL_COMPACTED,     /* the revision is no longer stored */
    REFUSAL_ROLLED_BACK,   /* the cluster lacks our position in the log */
    REFUSAL_TOO_LARGE,     /* too many bytes or operations */
    REFUSAL_TIMED_OUT,     /* the cluster has not responded in time */
    REFUSAL_NO_LEASE,      /* the lease has ended */
    REFUSAL_LEASE_EXISTS,  /* the id that we chose is in use */
    REFUSAL_NO_SPACE,      /* the store is full */
    REFUSAL_CORRUPT,       /* the member distrusts its own data */
    REFUSAL_BAD_SUCCESSOR, /* this member cannot become the leader */
    REFUSAL_LEVEL_PENDING, /* a new cluster has no feature level yet */
    REFUSAL_PEER_PORT,     /* the request was sent to a peer port */
    REFUSAL_NEEDS_TLS,     /* the port accepts only HTTPS */
    REFUSAL_NO_LOGIN,      /* the node has a secret, and we have no login */
    REFUSAL_ENDED,         /* our certificate is no longer a login */
    REFUSAL_TOO_MANY_LOGINS,
    REFUSAL_NO_USER, /* the user that we named does not exist */
    REFUSAL_NO_ROLE, /* the role that we named does not exist */
};

/* Classify an error from a server. `body` is either an error response, or the
 * last line of a stream that failed. */
enum refusal refusal_of(struct bytes body);

#endif /* SRC_CLIENT_ERROR_CODES_H */
