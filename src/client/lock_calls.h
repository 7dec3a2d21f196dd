/* The individual requests that we need for a lock. cluster_lock.h explains the
 * keys, and decides when to send which request.
 *
 * Each request is safe to repeat. They fail like cluster_call, or return
 * ERR_LEASE_NOT_FOUND if our lease has ended. */

#ifndef SRC_CLIENT_LOCK_CALLS_H
#define SRC_CLIENT_LOCK_CALLS_H

#include "src/client/cluster_calls.h"

/* The names in the store, and what we write there. */
struct lock_keys {
    struct buf name;     /* the key that the holder has */
    struct buf queue;    /* "NAME/", with which all tickets begin */
    struct buf ticket;   /* our own key in the queue, once we have a lease */
    struct buf owner;    /* the value of both keys: our machine and process */
    struct buf reserver; /* their value if they belong to our reservation */
    int64_t lease;       /* 0 if we have none */
    int64_t reservation; /* the lease of our reservation, or 0 */
};

/* The state of a lock at one revision. */
struct lock_view {
    uint64_t revision;
    bool has_ticket; /* our ticket is in the queue */
    /* If the key `name` is ours, this is the revision at which we wrote it.
     * Otherwise it is 0. */
    uint64_t fence;
    /* The key that must go before it is our turn: the ticket just before ours,
     * or else somebody's reservation or `name`. It is empty if nothing is in
     * our way. */
    struct buf obstacle;
    struct buf holder;  /* who has the lock, safe for a terminal */
    bool is_incomplete; /* the queue has too many keys to read them all */
    bool is_data;       /* the key `name` exists, and will never expire */
};

/* A client that held the lock until somebody deleted the key `name`. */
struct lock_predecessor {
    int64_t lease;    /* 0 if there is no such client */
    struct buf owner; /* safe for a terminal */
};

enum lock_write {
    LOCK_WRITE_NOTHING,
    LOCK_WRITE_TICKET, /* unless it exists */
    /* Unless it exists, or our ticket is gone. If we have a lease for a
     * reservation, this also writes the reservation. */
    LOCK_WRITE_NAME,
};

void lock_keys_init(struct lock_keys *k, struct bytes name);
void lock_keys_release(struct lock_keys *k);

/* Set k->lease, and k->ticket, which is named after it. */
void lock_keys_set_lease(struct lock_keys *k, int64_t lease);

/* Write one of our keys, and read the resulting state into *view, in one
 * transaction. The buffers of *view are reused. */
MUST_CHECK int lock_call_look(const struct endpoint *to,
                              const struct lock_keys *k, enum lock_write write,
                              struct lock_view *view, struct errmsg *em);

/* Look up in the history whether `name` was last held by another command
 * `lock`, and was deleted before it expired. That is also the case if the
 * holder has freed the lock, but then its lease has ended too. We find nobody
 * if the history is compacted, or if the server is a real etcd. */
MUST_CHECK int lock_call_find_predecessor(const struct endpoint *to,
                                          const struct lock_keys *k,
                                          struct lock_predecessor *out,
                                          struct errmsg *em);

/* Move `name` to the lease of our reservation, so that it outlives our own
 * lease. Nothing happens if `name` is not ours, or the reservation is gone. */
MUST_CHECK int lock_call_hand_to_reservation(const struct endpoint *to,
                                             const struct lock_keys *k,
                                             struct errmsg *em);

#endif /* SRC_CLIENT_LOCK_CALLS_H */
