/* Keeps the process within its memory limit, as the kernel measures it.
 *
 * The store, the log and the clients each count the memory that they use. But
 * these counts miss gaps in the heap, library buffers, leaks, and other
 * processes in our control group. The gauge measures this uncounted memory, and
 * lowers the limits for the clients and the store accordingly. As memory fills
 * up:
 *
 *   1. We return free pages to the system. The store's limit falls, so that we
 *      keep fewer old versions and log entries.
 *   2. Clients may only use what is left below GAUGE_CLIENTS_PERCENT, or less
 *      on a small node. The largest clients wait first
 *      (src/base/memory_account.h).
 *   3. Above GAUGE_STORE_PERCENT, the store is over its limit, and refuses to
 *      grow (src/machine/quota.c).
 *
 * The limits depend only on the current use, so they rise again when it falls.
 * The gauge does no I/O itself; server_memory.c connects it to the system. */

#ifndef SRC_SERVER_MEMORY_GAUGE_H
#define SRC_SERVER_MEMORY_GAUGE_H

#include "src/server/memory_budget.h"

struct warning_list;

/* Clients and the store stop growing when this much of the memory is in use. We
 * leave the rest for the program's code, the page cache, and any growth between
 * two measurements. */
#define GAUGE_CLIENTS_PERCENT 86
#define GAUGE_STORE_PERCENT   92

struct gauge_system {
    void *ctx;
    uint64_t (*resident)(void *ctx); /* see memory_resident */
    void (*trim)(void *ctx);         /* returns free pages to the system */
};

/* How many bytes the store, the log and the clients say that they use. */
struct gauge_counts {
    uint64_t store;
    uint64_t log;
    uint64_t clients;
};

enum gauge_level {
    GAUGE_ENOUGH,
    GAUGE_SHORT,     /* clients only get their guaranteed minimum */
    GAUGE_EXHAUSTED, /* the store must not grow */
};

/* To initialize a gauge, set the first two fields and zero the rest. All
 * sizes are in bytes. */
struct gauge {
    struct gauge_system system;
    const struct budget *budget; /* borrowed; may change between updates */

    uint64_t resident;          /* result of the last measurement */
    uint64_t uncounted;         /* the part of `resident` that nobody counted */
    uint64_t measure_ms;        /* time of the next measurement */
    uint64_t trimmed_ms;        /* when we last called system.trim */
    uint64_t least_uncounted;   /* lowest `uncounted` since the last trim */
    struct gauge_counts counts; /* as of the last update */
    uint64_t short_until_ms;    /* until when we warn that memory is short */
    bool is_warning;

    /* The results of gauge_update. */
    enum gauge_level level;
    uint64_t clients_max;
    uint64_t store_max;
};

/* Recompute the limits, and measure the memory first if a measurement is due.
 * Call this in every turn of the event loop. */
void gauge_update(struct gauge *g, struct gauge_counts counts, uint64_t now_ms);

/* Add a warning to `list` if memory is short, or was so a moment ago. */
void gauge_add_warning(const struct gauge *g, struct warning_list *list);

#endif /* SRC_SERVER_MEMORY_GAUGE_H */
