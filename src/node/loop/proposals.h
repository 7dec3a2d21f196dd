/* Writes and membership changes that wait to be proposed or committed.
 *
 * A request enters the log at most once. If raft refuses the request, the
 * client gets an error. Otherwise the request ends when its entry is applied,
 * at its deadline, or when the node stops.
 *
 * A proposal can be lost if the leader fails. This node then proposes it again,
 * but only when the lost proposal can no longer enter the log. For this reason,
 * a proposal contains its term, and leaders of later terms drop the proposal
 * (requests_is_late). When an entry of a later term is applied, all proposals
 * of earlier terms are either applied or lost.
 *
 * Leaders of releases up to 0.2 ignore the term of a proposal. If a proposal to
 * such a leader is lost, its outcome is unknown.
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
    /* Membership changes in stage WAITING, proposed one at a time. */
    struct list changes;
    struct list sent;   /* requests in stage PROPOSED, oldest first */
    struct map by_id;   /* requests in stage PROPOSED, by id */
    uint64_t room;      /* bytes of writes that may be proposed now */
    bool holds_changes; /* no membership change may be proposed now */
    bool are_bound;     /* the leader drops proposals of earlier terms */
    /* The state machine whose stamp() adds the time to entries. NULL unless
     * this node leads. */
    const struct machine *stamps;
    /* Called with each write before it is proposed. If it returns false, the
     * following writes have to wait. NULL unless this node leads. */
    bool (*charge)(void *ctx, const struct request *req);
    void *charge_ctx;
    size_t n;            /* number of requests in all lists */
    size_t bytes;        /* payload bytes of the waiting writes */
    uint64_t surcharges; /* of the waiting writes */
    /* Limit of their sum, by default PENDING_PROPOSAL_BYTES_MAX. */
    size_t bytes_max;
    /* The part of `bytes` that small writes have added beyond the limit. It is
     * counted apart, because the limit may fall below what already waits. */
    size_t reserve_used;
    uint64_t sent_bytes; /* payloads and surcharges of the requests in `sent` */
    /* Payload bytes kept to repeat lost proposals, at most bytes_max / 4. */
    size_t kept_bytes;
    struct raft_entry **batch; /* scratch space of proposals_flush */
    size_t batch_cap;
};

void proposals_init(struct proposals *p);

/* Free the memory. All lists must be empty. */
void proposals_release(struct proposals *p);

/* Queue a request until there is a leader. Returns ERR_OVERLOADED if too many
 * requests are waiting. */
MUST_CHECK int proposals_add(struct proposals *p, struct request *req);

/* Requests whose result is already known after proposals_flush. The caller must
 * finish them. */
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

/* Return this node's request whose entry has this id and term, or NULL. */
struct request *proposals_find(const struct proposals *p, uint64_t id,
                               uint64_t term);

/* Remove and return the request of an applied entry with this id and term.
 * Returns NULL if this node has no such request. */
struct request *proposals_applied(struct proposals *p, uint64_t id,
                                  uint64_t term);

/* Return the oldest request that was proposed before `term`, or NULL. It stays
 * in its list. */
struct request *proposals_before(const struct proposals *p, uint64_t term);

/* Remove a request whose proposal was lost, so that the caller can queue it
 * again. Does nothing and returns false if the entry was not kept. */
MUST_CHECK bool proposals_take_back(struct proposals *p, struct request *req);

/* Keep the proposed requests from being proposed again. A snapshot from the
 * leader may already contain their entries. */
void proposals_unbind(struct proposals *p);

/* Remove a request, whatever its stage. */
void proposals_remove(struct proposals *p, struct request *req);

#endif /* SRC_NODE_LOOP_PROPOSALS_H */
