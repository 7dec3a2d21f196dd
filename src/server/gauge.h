/* Keeps the process within its memory as the kernel counts it.
 *
 * The store, the log and the clients count their memory, but counting misses
 * gaps in the heap, buffers of libraries, leaks, and other processes of the
 * control group. The gauge measures the difference, and deducts it from what
 * the clients and the store may hold. As the memory fills:
 *
 *   1. Free pages go back to the system. The store's limit falls, so that old
 *      versions and the log get less.
 *   2. Clients may hold what is left below GAUGE_CLIENTS_PERCENT, or less on
 *      a small node. The largest ones wait before that (src/base/account.h).
 *   3. Above GAUGE_STORE_PERCENT, the store exceeds its limit, and refuses to
 *      grow (src/machine/space.c).
 *
 * The limits depend only on the present use, so they rise again when it falls.
 * The gauge does no I/O of its own. */

#ifndef SRC_SERVER_GAUGE_H
#define SRC_SERVER_GAUGE_H

#include "src/server/budget.h"

struct logger;

/* The rest is for the program's code, the page cache, and the growth between
 * two measurements. */
#define GAUGE_CLIENTS_PERCENT 86
#define GAUGE_STORE_PERCENT   92

struct gauge_system {
    void *ctx;
    uint64_t (*resident)(void *ctx); /* as memory_resident */
    void (*trim)(void *ctx);         /* returns free pages to the system */
};

/* The memory that the parts of the process have counted, in bytes. */
struct gauge_counts {
    uint64_t store;
    uint64_t log;
    uint64_t clients;
};

enum gauge_level {
    GAUGE_ENOUGH,
    GAUGE_SHORT,     /* clients have only their minimum */
    GAUGE_EXHAUSTED, /* the store must not grow */
};

/* Set the first three fields, and zero the others. Sizes are in bytes. */
struct gauge {
    struct gauge_system system;
    const struct budget *budget; /* borrowed; may change between updates */
    const struct logger *lg;

    uint64_t resident;        /* result of the last measurement */
    uint64_t uncounted;       /* by how much `resident` exceeded the counts */
    uint64_t measure_ms;      /* time of the next measurement */
    uint64_t trimmed_ms;      /* time of the last trim */
    uint64_t least_uncounted; /* lowest `uncounted` since the last trim */
    enum gauge_level logged;  /* level that the log has last reported */
    uint64_t logged_seen_ms;  /* last time at which `logged` was reached */

    /* The results of gauge_update. */
    enum gauge_level level;
    uint64_t clients_max;
    uint64_t store_max;
};

/* Measure if that is due, and compute the limits. Call this in each turn. */
void gauge_update(struct gauge *g, struct gauge_counts counts, uint64_t now_ms);

#endif /* SRC_SERVER_GAUGE_H */
