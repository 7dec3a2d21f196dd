/* Tells the operator that a member cannot be reached, and when it is back.
 *
 * A member has several connections, and each fails again and again while the
 * member is away. Those failures are for the level debug. We make one story of
 * them: the connection is lost, the loss lasts, the member is back. Only a loss
 * that lasts is a warning, because members also restart, join and leave in a
 * healthy cluster. The exception is a crash, which is never planned. */

#ifndef TRANSPORT_ABSENCE_H
#define TRANSPORT_ABSENCE_H

#include "src/base/log.h"

struct peer;

struct absence {
    bool is_on;        /* a stream from the peer is not open */
    uint64_t since_ms; /* when that began */
    bool was_cut_off;  /* an open stream has ended with an error */

    /* The last line about this absence. `level` is LOG_DEBUG if there is none.
     */
    enum log_level level;
    uint64_t logged_ms;
    uint32_t reason; /* checksum of the reason in that line */
};

/* Record that a stream from the peer is not open, without a line in the log. */
void absence_begin(struct peer *p);

/* Likewise, and log `why` unless the operator has heard of it lately. `rc` is
 * the error of the connection, or 0 if the peer has responded. */
void absence_explain(struct peer *p, int rc, const char *why);

/* Log that the process of the peer has ended after an orderly stop. */
void absence_log_stop(struct peer *p);

/* Record that a stream from the peer has opened. If all are open now, log that
 * the peer is back. */
void absence_end(struct peer *p);

#endif /* TRANSPORT_ABSENCE_H */
