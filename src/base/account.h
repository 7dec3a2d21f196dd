/* The account of the memory that clients make a node hold.
 *
 * Each connection of a client is a payer. Whatever exists because of it is
 * counted to it: buffers, requests, streams, watches. All limits of a payer are
 * fractions of the memory that is still free. They therefore fall as the
 * account fills, and the largest payers reach them first:
 *
 *   1. Long responses are made in smaller pieces (payer_piece), and a
 *      connection queues fewer of them (payer_queue_max). Its client waits.
 *   2. A large payer gets no further watches or streams, and then no further
 *      requests (payer_admits). A small payer is never refused.
 *   3. If the account is overdrawn nevertheless, src/net/http_memory.c ends the
 *      largest payer.
 *
 * The connections themselves may take half of the account (http_listener.c).
 * Large values are not copied for clients, but lent to them (shared_value.h). A
 * lent value costs nothing while the store has it too.
 *
 * Counterpart: Choudhury and Hahne, "Dynamic queue length thresholds for
 * shared-memory packet switches", 1998. */

#ifndef SRC_BASE_ACCOUNT_H
#define SRC_BASE_ACCOUNT_H

#include "src/base/common.h"

#define ACCOUNT_UNLIMITED (SIZE_MAX / 4)

/* A payer that holds no more than this is small: a few requests and watches. */
#define ACCOUNT_SMALL ((size_t)16384)

/* Limits of payer_piece. */
#define ACCOUNT_PIECE_MIN ((size_t)4096)
#define ACCOUNT_PIECE_MAX ((size_t)262144)

/* Lowest result of payer_queue_max. */
#define ACCOUNT_QUEUE_MIN (4 * ACCOUNT_PIECE_MIN)

/* Error text for a request that payer_admits has refused. */
#define ACCOUNT_REFUSAL                                                        \
    "this connection holds too much memory: read its responses, and close "    \
    "the watches and streams that it no longer needs"

/* All sizes are in bytes. */
struct account {
    size_t limit;    /* may change at any time; at most ACCOUNT_UNLIMITED */
    size_t used;     /* `bases`, `orphaned` and the `bytes` of all payers */
    size_t bases;    /* sum of the `base` of all payers */
    size_t lent;     /* sum of the `lent` of all payers */
    size_t orphaned; /* lent values that the store no longer has */
    size_t n_payers;
    uint64_t n_refused; /* requests that payer_admits has refused */
    uint64_t n_ended;   /* payers that were ended for lack of memory */
};

/* The functions below accept NULL for a payer without an account, such as the
 * connection of another member. */
struct payer {
    struct account *account;
    size_t refs;
    size_t base;  /* memory of the connection while it does nothing */
    size_t bytes; /* all other memory */
    size_t lent;  /* size of the values that are lent to this payer */
};

/* Create a payer with one reference. Before the last payer_unref, all `bytes`
 * and `lent` values must have been given back. */
struct payer *payer_new(struct account *a);
struct payer *payer_ref(struct payer *p);
void payer_unref(struct payer *p);

void payer_set_base(struct payer *p, size_t base);

/* Record that an object now holds `bytes` for the payer. *held belongs to the
 * object, is 0 at first, and remembers the last call. */
static inline void payer_count(struct payer *p, size_t *held, size_t bytes)
{
    if (p != NULL) {
        p->bytes = p->bytes - *held + bytes;
        p->account->used = p->account->used - *held + bytes;
        *held = bytes;
    }
}

/* Return the memory that the end of the payer would free, without its base. Its
 * share of the orphaned values is an estimate. */
size_t payer_weight(const struct payer *p);

/* Return the memory that is left for long responses, watches and streams. A
 * quarter of the account is reserved for small payers. */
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

/* Return how many bytes of a long response to make at a time, at most `max`. */
static inline size_t payer_piece(const struct payer *p, size_t max)
{
    return p == NULL ? max : min_size(account_piece(p->account), max);
}

/* Return how much output a connection may queue before its responses wait, at
 * most `max`. */
static inline size_t payer_queue_max(const struct payer *p, size_t max)
{
    return p == NULL ? max
                     : min_size(max_size(account_free(p->account) / 4,
                                         ACCOUNT_QUEUE_MIN),
                                max);
}

/* Return whether work for clients must wait for the next turn, because payers
 * have to be ended first. */
static inline bool payer_must_yield(const struct payer *p)
{
    return p != NULL && p->account->used > p->account->limit;
}

enum payer_use {
    PAYER_PASSING, /* a request that ends by itself */
    PAYER_LASTING, /* a watch or stream, which only the client ends */
};

/* Return whether the payer may hold `bytes` more. payer_admits also counts a
 * refusal. */
bool payer_can_afford(const struct payer *p, enum payer_use use, size_t bytes);
bool payer_admits(const struct payer *p, enum payer_use use, size_t bytes);

#endif /* SRC_BASE_ACCOUNT_H */
