/* Plans how the process divides its memory and file descriptors among clients,
 * replication and the store. On a small machine, this gives lower limits than
 * the constants in src/base/bounds.h. */

#ifndef SRC_SERVER_MEMORY_BUDGET_H
#define SRC_SERVER_MEMORY_BUDGET_H

#include "src/server/options.h"

/* How many bytes of memory each part of the process may use. */
struct budget {
    uint64_t memory;   /* all memory that the process may use */
    uint64_t max_data; /* --max-data, for keys, values and history */
    /* How much data would fit into memory. The default of --max-data is never
     * higher than this. */
    uint64_t room;
    uint64_t history;      /* --history-bytes */
    uint64_t store;        /* the key-value store, including old versions */
    uint64_t large_values; /* extra memory if --max-value-size is raised */
    uint64_t
        window; /* log entries in flight (src/node/policy/flow_control.h) */
    /* The limit for log entries that we keep in memory. We keep fewer when the
     * key-value store has nearly used up its share. */
    uint64_t log;
    /* The limit for request bodies that we are still receiving. The same limit
     * applies separately to proposals that are not yet committed. */
    uint64_t requests;
    uint64_t clients;      /* clients always get at least this much */
    uint64_t queue;        /* messages waiting to be sent to one member */
    uint64_t peer_sockets; /* receive buffers for members (src/net/rcvbuf.h) */
};

/* Return the limits for a process that may use `memory` bytes. */
struct budget budget_make(const struct options *o, uint64_t memory);

/* Return how much memory the process needs for the configured --max-value-size.
 * Returns 0 unless that flag is above its default. */
uint64_t budget_least_memory(const struct options *o);

struct descriptors {
    size_t clients; /* maximum number of connections on the client port */
    size_t peers;   /* maximum number of connections on the peer port */
};

/* Divide `limit` file descriptors between the client port and the peer port. We
 * reserve some for files, because a node has to stop if it cannot open its next
 * log segment. Each port gets a minimum, even if `limit` is below
 * FD_LIMIT_MIN. */
struct descriptors descriptors_share(uint64_t limit);

#endif /* SRC_SERVER_MEMORY_BUDGET_H */
