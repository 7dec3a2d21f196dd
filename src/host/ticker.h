/* Decides when the node ticks.
 *
 * A follower campaigns after a number of ticks without a message from the
 * leader. After a pause of the process (SIGSTOP, a suspended machine, a slow
 * disk), the leader's messages have arrived but are unread, so the pause must
 * not start an election. Therefore a pause of any length counts as one tick,
 * which comes after the input was read.
 *
 * turn.c passes the current time to these functions.
 *
 * Counterpart: the time.Ticker of contrib/raftexample raft.go serveChannels,
 * which drops missed ticks, too. */

#ifndef SRC_HOST_TICKER_H
#define SRC_HOST_TICKER_H

#include "src/base/common.h"

struct ticker {
    uint64_t period_ms; /* interval between two ticks; more than 0 */
    uint64_t due_ms;    /* time of the next tick */
    bool has_paused;    /* process was paused, so read input before a tick */
};

/* Initialize the ticker. The first tick is due one period from now. */
void ticker_init(struct ticker *t, uint64_t now_ms, uint64_t period_ms);

/* Return whether to tick now. If so, the next tick is due one period from now.
 * Call this after input was handled. */
bool ticker_take(struct ticker *t, uint64_t now_ms);

#endif /* SRC_HOST_TICKER_H */
