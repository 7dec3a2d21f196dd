/* Tracks writes and membership changes while they wait to be proposed or
 * committed.
 *
 * A request enters the log at most once. If raft refuses it, the client gets an
 * error. Otherwise the request ends when its entry is applied, when its
 * deadline passes, or when the node stops.
 *
 * A proposal can be lost if the leader fails. We then propose it again, but
 * only once we are sure that the first attempt can no longer enter the log. To
 * make that possible, we "bind" each proposal to the current term, and leaders
 * of later terms drop it (requests_is_late). So once we apply an entry from a
 * later term, every earlier proposal is either applied or lost.
 *
 * A leader that runs etcd's raftexample ignores the term. If we lose a proposal
 * to such a leader, its outcome is unknown.
 *
 * Counterpart: etcd pkg/wait. */

#ifndef SRC_NODE_LOOP_PROPOSALS_H
#define SRC_NODE_LOOP_PROPOSALS_H

#include "src/base/map.h"
#include "src/node/request.h"

struct machine;
struct rawnode;

struct proposals {
    struct list writes; /* writes in stage WAITING */
    /* Membership changes in stage WAITING. We propose them one at a time. */
    struct list changes;
    struct list sent;   /* requests in stage PROPOSED, oldest first */
    struct map by_id;   /* requests in stage PROPOSED, by id */
    uint64_t room;      /* bytes of writes that may be proposed now */
    bool holds_changes; /* no membership change may be proposed now */
    bool are_bound;     /* the leader drops proposals of earlier terms */
    /* If we are the leader, this is the state machine, and we call its stamp()
     * to add the current time to entries. Otherwise NULL. */
    const struct machine *stamps;
    /* If we are the leader, we call this before proposing each write. It
     * returns false if the writes after this one have to wait. NULL on other
     * nodes. */
    bool (*charge)(void *ctx, const struct request *req);
    void *charge_ctx;
    size_t n;     /* number of requests in all lists */
    size_t bytes; /* payload bytes of the waiting writes */
    uint64_t
        apply_memory; /* extra memory needed to apply them (flow_control.h) */
    /* The queue is full when `bytes` plus `apply_memory` would exceed this
     * limit. The default is PENDING_PROPOSAL_BYTES_MAX. */
    size_t bytes_max;
    /* A full queue still accepts small writes from a reserve. This is how much
     * of the reserve they use. We cannot derive it from bytes_max, because that
     * limit may be lowered while writes are waiting. */
    size_t reserve_used;
    uint64_t sent_bytes; /* size of the requests in `sent`, with apply memory */
    /* We keep the entries of proposed writes in case we have to repeat them.
     * This is their total size, which is at most bytes_max / 4. */
    size_t kept_bytes;
    struct raft_entry **batch; /* scratch space of proposals_flush */
    size_t batch_cap;
};

void proposals_init(struct proposals *p);

/* Free the memory. All lists must be empty. */
void proposals_release(struct proposals *p);

/* Queue a request for proposals_flush. Returns ERR_OVERLOADED if too many
 * requests are waiting. */
MUST_CHECK int proposals_add(struct proposals *p, struct request *req);

/* proposals_flush returns the requests that are already decided in these lists.
 * The caller must finish them. */
struct proposals_outcome {
    struct list refused; /* failed with ERR_PROPOSAL_DROPPED */
    struct list handed;  /* succeeded without waiting for a commit */
};
void proposals_flush(struct proposals *p, struct rawnode *raw, uint64_t term,
                     struct proposals_outcome *out);

/* Return the membership change that proposals_flush would propose now, or
 * NULL. */
struct request *proposals_next_change(const struct proposals *p,
                                      const struct rawnode *raw);

/* Find the request that proposed the entry with this id and term. Returns NULL
 * if the entry did not come from one of our requests. */
struct request *proposals_find(const struct proposals *p, uint64_t id,
                               uint64_t term);

/* Call this when an entry is applied. If one of our requests proposed it, we
 * remove that request and return it. Otherwise we return NULL. */
struct request *proposals_applied(struct proposals *p, uint64_t id,
                                  uint64_t term);

/* Return the oldest request that was proposed in a term before `term`, or NULL.
 * The request is not removed. */
struct request *proposals_before(const struct proposals *p, uint64_t term);

/* Remove a request whose proposal was lost, so that the caller can queue it
 * again. If we did not keep its entry, we change nothing and return false. */
MUST_CHECK bool proposals_take_back(struct proposals *p, struct request *req);

/* Make sure that the requests proposed so far are never repeated. Call this
 * after loading a snapshot from the leader, which may already include them. */
void proposals_unbind(struct proposals *p);

/* Remove a request, whatever its stage. */
void proposals_remove(struct proposals *p, struct request *req);

#endif /* SRC_NODE_LOOP_PROPOSALS_H */
