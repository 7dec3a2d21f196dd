/* Divides the memory and the file descriptors of the process (see
 * memory_budget.h).
 *
 *   share           size                  for
 *   clients         1/8                   connections of clients
 *   process         PROCESS_BYTES         code, stacks and tables
 *   replication     WINDOWS windows,      the log, proposals, and buffers for
 *                   and BUFFER_BYTES      files and for peers
 *                                         (src/node/policy/flow_control.h)
 *   large values    VALUE_COPIES values   copies in transit, as far as
 *                                         --max-value-size exceeds its default
 *   store           the rest              --max-data, and old versions that a
 *                                         snapshot still reads
 *
 * --max-data defaults to 3/4 of the memory. With less than 896 MiB, the store's
 * share is too small for that, and the default is lower. If the operator sets a
 * higher --max-data, the store takes memory from the clients. It never takes
 * from the other shares, because we need them to replay the log at startup.
 *
 * This is only the plan. At run time, memory_gauge.h adjusts the limits for the
 * clients and the store to the memory that is really free. */

#include "src/server/memory_budget.h"

#include "src/base/bounds.h"

#define DATA_NUMERATOR   3
#define DATA_DENOMINATOR 4

/* By default, --history-bytes is 1/HISTORY_SHARE of the memory, up to
 * HISTORY_MAX. We keep it small, because every snapshot contains the
 * history. */
#define HISTORY_SHARE 8
#define HISTORY_MAX   (256 * MiB)

#define CLIENTS_SHARE 8
#define PROCESS_BYTES (8 * MiB)
#define WINDOWS       6
#define BUFFER_BYTES  (10 * MiB)
/* While a snapshot is being saved, it keeps old versions of keys alive. The
 * store gets this much room for them on top of --max-data. */
#define PINNED_BYTES (10 * MiB)

/* How many values of the maximum size a node may hold at once. A write passes
 * through several queues, and each of them accepts at least one value, however
 * large. That adds up to four for clients, three among the proposals, two in
 * the replication window, one for writing the log, two in messages to other
 * members, and the old value that a write replaces. */
#define VALUE_COPIES 13

/* budget_least_memory returns a multiple of this. */
#define MEMORY_STEP (16 * MiB)

#define LOG_SHARE      16
#define REQUESTS_SHARE 16
#define SOCKETS_SHARE  16
#define QUEUE_SHARE    32

/* We cap --max-data here, because members send it to each other as a number of
 * at most 18 digits (proto/peer_hello.h). */
#define MAX_DATA_LIMIT (UINT64_C(1) << 59)

static uint64_t clamp(uint64_t v, uint64_t lo, uint64_t hi)
{
    return min_u64(max_u64(v, lo), hi);
}

static uint64_t share_of_large_values(const struct options *o)
{
    return VALUE_COPIES * (max_u64(o->max_value_size, VALUE_SIZE_DEFAULT) -
                           VALUE_SIZE_DEFAULT);
}

static uint64_t room_in(uint64_t memory)
{
    return memory / DATA_DENOMINATOR * DATA_NUMERATOR;
}

static uint64_t window_for(uint64_t room)
{
    return clamp(room / WINDOWS_PER_ROOM, 1, RAFT_MAX_UNCOMMITTED_BYTES);
}

/* Return how much memory the store gets, assuming the default
 * --max-value-size. */
static uint64_t share_of_store(uint64_t memory)
{
    uint64_t others = memory / CLIENTS_SHARE + PROCESS_BYTES +
                      WINDOWS * window_for(room_in(memory)) + BUFFER_BYTES;

    /* Even on a tiny machine, the store gets a quarter of the memory. */
    return memory - min_u64(others, room_in(memory));
}

/* We look for the smallest amount of memory in which the store can still
 * overwrite a value of the maximum size. That needs room for two such
 * values. */
uint64_t budget_least_memory(const struct options *o)
{
    uint64_t large = share_of_large_values(o);
    uint64_t memory = 0;

    while (large > 0 && share_of_store(memory) <
                            large + PINNED_BYTES + 2 * o->max_value_size) {
        memory += MEMORY_STEP;
    }
    return memory;
}

struct budget budget_make(const struct options *o, uint64_t memory)
{
    /* The memory limit can shrink while we run, even below budget_least_memory.
     * Make sure that something is left for the store. */
    uint64_t large =
        min_u64(share_of_large_values(o), share_of_store(memory) / 16 * 15);
    uint64_t store = share_of_store(memory) - large;
    uint64_t pinned = min_u64(PINNED_BYTES, store / 4);
    uint64_t room =
        large == 0 ? room_in(memory) : min_u64(room_in(memory), store);
    uint64_t max_data =
        o->max_data != 0 ? o->max_data : min_u64(room, store - pinned);

    return (struct budget){
        .memory = memory,
        .max_data = clamp(max_data, 1, MAX_DATA_LIMIT),
        .room = min_u64(room, MAX_DATA_LIMIT),
        .history = o->history_bytes != HISTORY_BY_MEMORY
                       ? o->history_bytes
                       : min_u64(memory / HISTORY_SHARE, HISTORY_MAX),
        .store = clamp(min_u64(max_data, memory) + pinned, store,
                       store + memory / CLIENTS_SHARE),
        .large_values = large,
        .window = window_for(room),
        .log = memory / LOG_SHARE,
        /* Allow at least two of the largest values to be received at the same
         * time. */
        .requests = clamp(memory / REQUESTS_SHARE, 2 * o->max_value_size + MiB,
                          HTTP_BODIES_MAX),
        /* This must be enough for the request bodies, which count as client
         * memory. */
        .clients =
            max_u64(memory / REQUESTS_SHARE, 4 * o->max_value_size + 2 * MiB),
        .queue = min_u64(memory / QUEUE_SHARE, PEER_QUEUE_BYTES_MAX),
        .peer_sockets = min_u64(memory / SOCKETS_SHARE, GiB),
    };
}

struct descriptors descriptors_share(uint64_t limit)
{
    uint64_t spare = limit > FD_RESERVE ? limit - FD_RESERVE : 0;
    size_t peers = (size_t)clamp(spare / 8, PEER_CONNS_MIN, PEER_CONNS_MAX);
    /* Peers count twice, because we also dial each peer that connects to us. */
    uint64_t clients = spare > 2 * peers ? spare - 2 * peers : 0;

    return (struct descriptors){
        .clients = (size_t)clamp(clients, CLIENT_CONNS_MIN, CLIENT_CONNS_MAX),
        .peers = peers,
    };
}
