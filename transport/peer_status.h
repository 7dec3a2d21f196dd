/* Tells the operator when a member cannot be reached, and when it is back.
 *
 * We have several connections to each member, and all of them fail again and
 * again while it is away. We log those failures only at debug level. The
 * operator gets a short summary instead: the connection is lost, it is still
 * lost, the member is back.
 *
 * We only warn if the absence lasts, because members also restart, join and
 * leave in a healthy cluster. The exception is a crash, which we warn about at
 * once. */

#ifndef TRANSPORT_PEER_STATUS_H
#define TRANSPORT_PEER_STATUS_H

#include "src/base/log.h"

struct peer;

struct absence {
    bool is_on;        /* at least one stream from the peer is down */
    uint64_t since_ms; /* when the absence began */
    bool was_cut_off;  /* an open stream ended with an error */

    /* The level of our last log line about this absence, or LOG_DEBUG if we
     * have not logged anything yet. */
    enum log_level level;
    uint64_t logged_ms;
    uint32_t reason; /* checksum of the reason that we last logged */
};

/* Record that a stream from the peer is down. This logs nothing. */
void absence_begin(struct peer *p);

/* Like absence_begin, but also log the reason `why`, unless we have logged
 * about this absence recently. `rc` is the connection error, or 0 if the peer
 * did respond. */
void absence_explain(struct peer *p, int rc, const char *why);

/* Log that the peer has shut down cleanly. */
void absence_log_stop(struct peer *p);

/* Call this when a stream from the peer has opened. If all its streams are now
 * open, we log that it is back. */
void absence_end(struct peer *p);

#endif /* TRANSPORT_PEER_STATUS_H */
