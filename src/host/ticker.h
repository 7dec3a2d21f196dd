/* Decides when the node ticks.
 *
 * A follower starts an election after a number of ticks without hearing from
 * the leader. But the process can be paused, by SIGSTOP, a suspended machine or
 * a slow disk. The leader's messages have then arrived, and we just have not
 * read them. To avoid a needless election, we count a pause of any length as
 * one tick, and deliver that tick after reading the input.
 *
 * event_loop.c passes the current time to these functions.
 *
 * Counterpart: the time.Ticker of contrib/raftexample raft.go serveChannels,
 * which drops missed ticks, too. */

#ifndef SRC_HOST_TICKER_H
#define SRC_HOST_TICKER_H

#include "src/base/common.h"

struct ticker {
    uint64_t period_ms; /* interval between two ticks; more than 0 */
    uint64_t due_ms;    /* time of the next tick */
    bool has_paused;    /* we are holding back a tick after a pause */
};

/* Initialize the ticker. The first tick is due one period from now. */
void ticker_init(struct ticker *t, uint64_t now_ms, uint64_t period_ms);

/* Return whether to tick now. If so, the next tick is due one period from now.
 * Call this after input was handled. */
bool ticker_take(struct ticker *t, uint64_t now_ms);

#endif /* SRC_HOST_TICKER_H */
