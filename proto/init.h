/* The request with which `raftexample init` permits a new cluster. It is a POST
 * to / at the client port, with the Content-Type INIT_TYPE and without a body.
 * The response has the same type, and one line of text.
 *
 * A permission that was left behind could create an empty cluster during some
 * later accident. So a node keeps it only in memory and only for a few seconds,
 * and the command repeats its request until the cluster serves. */

#ifndef PROTO_INIT_H
#define PROTO_INIT_H

#include "src/base/common.h"

#define INIT_TYPE "application/vnd.raftexample.init"

/* What a node may do. Each value includes the previous one. Hellos carry these
 * numbers. */
enum init_permission {
    INIT_NONE,
    INIT_PLAIN,  /* create a cluster together with all other founders */
    INIT_FORCED, /* a majority is enough; the request has "X-Force: true" */
};

/* The HTTP status of the response. */
enum init_status {
    INIT_PERMITTED = 202, /* the text says what the node is waiting for */
    INIT_HAS_DATA = 409,  /* a cluster exists, so the request has no effect */
    INIT_REFUSED = 503,   /* the text says why we refuse the request */
};

/* What nodes tell the operator while they wait for the request. */
#define INIT_ADVICE                                                            \
    ": mount their volumes, or run raftexample init for a new "                \
    "cluster"
#define INIT_ALL_EMPTY "all members are empty" INIT_ADVICE

/* Return for how many ticks a permission lasts: for three election timeouts, so
 * that the other nodes can hear of it, and for at least three seconds. */
static inline uint64_t init_permission_ticks(uint64_t election_ticks,
                                             uint64_t tick_ms)
{
    return max_u64(3 * election_ticks, 3000 / tick_ms);
}

#endif /* PROTO_INIT_H */
