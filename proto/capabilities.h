/* What a member is capable of: the release that it runs, and how much data it
 * can hold.
 *
 * The member announces this in its hello header (peer_hello.h). The leader
 * copies it into the log (attributes.h), so that the others still know it while
 * the member is down. */

#ifndef PROTO_CAPABILITIES_H
#define PROTO_CAPABILITIES_H

#include "src/base/common.h"

struct hello;

/* A field is 0 if unknown. */
struct abilities {
    uint64_t release;  /* 9 for release 0.9 */
    uint64_t max_data; /* its limit on the store's size, in bytes */
    uint64_t room;     /* bytes of data that fit into its memory */
    uint64_t disk;     /* bytes of data that fit on its volume */
};

/* Return the release that the sender of `h` runs, or 0 if it does not say,
 * because its node has not started. A node that sends no hello, such as etcd's
 * raftexample, counts as release 0.1. */
uint64_t hello_release(const struct hello *h);

struct abilities hello_abilities(const struct hello *h);

#endif /* PROTO_CAPABILITIES_H */
