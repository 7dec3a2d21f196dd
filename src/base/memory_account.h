/* Keeps track of how much memory a node holds on behalf of its clients.
 *
 * We call each client connection a payer, and charge it for everything that
 * exists because of it: buffers, requests, streams and watches. A payer's
 * limits are fractions of the memory that is still free. So the limits drop as
 * the account fills up, and the largest payers hit them first:
 *
 *   1. We produce long responses in smaller pieces (payer_piece), and queue
 *      fewer of them per connection (payer_queue_max). The client has to wait.
 *   2. We refuse new watches and streams from a large payer, and later all its
 *      requests (payer_admits). We never refuse a small payer.
 *   3. If the account still goes over its limit, src/net/http_memory.c closes
 *      the largest payer's connection.
 *
 * The connections themselves may take half of the account (http_listener.c). We
 * do not copy a large value for a client, but lend it a reference
 * (shared_value.h). That costs nothing as long as the store holds the value
 * too.
 *
 * Counterpart: Choudhury and Hahne, "Dynamic queue length thresholds for
 * shared-memory packet switches", 1998. */

#ifndef SRC_BASE_MEMORY_ACCOUNT_H
#define SRC_BASE_MEMORY_ACCOUNT_H

#include "src/base/common.h"

#define ACCOUNT_UNLIMITED (SIZE_MAX / 4)

/* A payer counts as small up to this size, which is enough for a few requests
 * and watches. */
#define ACCOUNT_SMALL ((size_t)16384)

/* The range of piece sizes that payer_piece chooses from. */
#define ACCOUNT_PIECE_MIN ((size_t)4096)
#define ACCOUNT_PIECE_MAX ((size_t)262144)

/* A connection may always queue this much output, however full the account
 * is. */
#define ACCOUNT_QUEUE_MIN (4 * ACCOUNT_PIECE_MIN)

/* Error text for a request that payer_admits has refused. */
#define ACCOUNT_REFUSAL                                                        \
    "this connection holds too much memory: read its responses, and close "    \
    "the watches and streams that it no longer needs"

/* All sizes are in bytes. */
struct account {
    size_t limit; /* may change at any time; at most ACCOUNT_UNLIMITED */
    size_t used;  /* `bases` + `orphaned` + all payers' `bytes` */
    size_t bases; /* sum of payer.base over all payers */
    size_t lent;  /* sum of payer.lent over all payers */
    /* Size of the values that the store has dropped, but that we are still
     * sending to clients. */
    size_t orphaned;
    size_t n_payers;
    uint64_t n_refused; /* requests that payer_admits has refused */
    uint64_t n_ended;   /* connections closed for lack of memory */
};

/* A connection that we charge for memory. Some connections are not charged,
 * such as those from other members. For them, pass NULL as the payer. */
struct payer {
    struct account *account;
    size_t refs;
    size_t base;  /* memory that the connection needs when idle */
    size_t bytes; /* all other memory */
    size_t lent;  /* size of the shared values that it has borrowed */
};

/* Create a payer with one reference. Before dropping the last reference, the
 * caller must give back everything counted in `bytes` and `lent`. */
struct payer *payer_new(struct account *a);
struct payer *payer_ref(struct payer *p);
void payer_unref(struct payer *p);

void payer_set_base(struct payer *p, size_t base);

/* Charge the payer `bytes` for an object, in place of what we charged for it
 * before. The object must keep *held between calls, starting at 0, so that we
 * know the previous amount. */
static inline void payer_count(struct payer *p, size_t *held, size_t bytes)
{
    if (p != nullptr) {
        p->bytes = p->bytes - *held + bytes;
        p->account->used = p->account->used - *held + bytes;
        *held = bytes;
    }
}

/* Estimate how much memory we would free by closing this connection, not
 * counting its `base`. This includes its share of account.orphaned. */
size_t payer_weight(const struct payer *p);

/* Return how much memory is left for long responses, watches and streams. We
 * hold back a quarter of the account for small payers. */
static inline size_t account_free(const struct account *a)
{
    size_t usable = a->limit / 4 * 3;

    return usable - min_size(a->used, usable);
}

static inline size_t account_piece(const struct account *a)
{
    return min_size(max_size(account_free(a) / 256, ACCOUNT_PIECE_MIN),
                    ACCOUNT_PIECE_MAX);
}

/* Return how many bytes of a long response to produce at a time. The result is
 * at most `max`. */
static inline size_t payer_piece(const struct payer *p, size_t max)
{
    return p == nullptr ? max : min_size(account_piece(p->account), max);
}

/* Return how much output a connection may queue before its responses have to
 * wait. The result is at most `max`. */
static inline size_t payer_queue_max(const struct payer *p, size_t max)
{
    return p == nullptr ? max
                        : min_size(max_size(account_free(p->account) / 4,
                                            ACCOUNT_QUEUE_MIN),
                                   max);
}

/* Return whether the account is over its limit. Work for clients must then wait
 * for the next turn of the event loop, so that we can close connections
 * first. */
static inline bool payer_must_yield(const struct payer *p)
{
    return p != nullptr && p->account->used > p->account->limit;
}

enum payer_use {
    PAYER_PASSING, /* a request that ends by itself */
    PAYER_LASTING, /* a watch or stream, open until the client quits */
};

/* Return whether the payer may take `bytes` more memory. If not, payer_admits
 * also counts the refusal in account.n_refused. */
bool payer_can_afford(const struct payer *p, enum payer_use use, size_t bytes);
bool payer_admits(const struct payer *p, enum payer_use use, size_t bytes);

#endif /* SRC_BASE_MEMORY_ACCOUNT_H */
