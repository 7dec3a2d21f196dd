/* Linearizable reads: ReadIndex in batches [Thesis 6.4].
 *
 * All reads that arrived since the last turn share one ReadIndex request, which
 * has a new context. If the leader or the term changes, the unconfirmed reads
 * are requested again with a new context, and a late response to the old
 * context is ignored. If a response is only overdue, another ReadIndex is sent,
 * and the first response to either counts, because the link may just be slow.
 *
 * A read can contain a question that only the leader can answer, for example
 * how long a lease still lasts. A follower sends each question in the context
 * of its own ReadIndex, and the leader appends the answer to that context. This
 * table has the offset and size of each part in bytes; numbers are big-endian:
 *
 *   0   8  id of the requesting node
 *   8   8  sequence number
 *   16  9  the question
 *   25  8  the answer
 *   33  8  index to apply before the answer is used
 *
 * A client can send thousands of such questions in a few packets, and raft's
 * messages for them take more memory than the client has paid for. So a
 * follower lets questions wait while READS_ASKED_MAX batches are in flight.
 *
 * In a cluster of three, the leader and the member that sends a ReadIndex are
 * already a majority. The leader therefore answers without contacting the third
 * member (rawnode_confirm_by_read).
 *
 * Counterpart: etcd server/etcdserver/v3_server.go, linearizableReadLoop.
 * Differs: several batches may be in flight at once. */

#ifndef SRC_NODE_LOOP_READS_H
#define SRC_NODE_LOOP_READS_H

#include "src/node/machine.h"
#include "src/node/request.h"

#define READS_ASKED_MAX 4096

struct read_state;
struct rawnode;

struct reads {
    uint64_t node_id;
    uint64_t next_seq;     /* sequence number of the next ReadIndex request */
    struct list queued;    /* requests in stage READ_QUEUED */
    struct list deferred;  /* likewise: questions that wait for room */
    struct list asked;     /* batches without a response, oldest first */
    struct list confirmed; /* batches that wait until their index is applied */
    size_t n;              /* number of requests in all four lists */
    size_t n_asked;        /* number of batches in `asked` */
    /* reads_applied is called once for each request, so it must not pass the
     * same waiting batches again and again. Those up to `passed` cannot finish
     * while the applied index is `passed_at` and holds_questions stays
     * `passed_holding`. */
    struct list *passed;
    uint64_t passed_at;
    bool passed_holding;
    uint64_t overdue_before; /* tick from reads_repeat, or 0 */
    bool holds_questions;    /* delays reads that only the leader can answer */
    bool is_leader;          /* this node considers itself the leader */
};

/* Initialize `r`. `first_seq` must differ from every number that the node used
 * before a restart. */
void reads_init(struct reads *r, uint64_t node_id, uint64_t first_seq);
void reads_release(struct reads *r); /* no requests may be left */

/* Queue a request. Returns ERR_OVERLOADED if too many requests are waiting. */
MUST_CHECK int reads_add(struct reads *r, struct request *req);

/* Return whether reads_flush has something to send. */
bool reads_need_flush(const struct reads *r);

/* Request a ReadIndex for the queued requests, if there are any. A leader must
 * be known. `now` is the current tick. */
void reads_flush(struct reads *r, struct rawnode *raw, uint64_t now);

/* Let reads_flush repeat the requests from before tick `before` that have no
 * response yet. */
void reads_repeat(struct reads *r, uint64_t before);

/* Queue all reads again that have no response yet. */
void reads_restart(struct reads *r);

/* Queue confirmed reads again if their index is above `commit`, because a new
 * leader may never commit an entry at that index [raft-rules FC-5]. */
void reads_restart_uncommitted(struct reads *r, uint64_t commit);

/* Process a ReadState, raft's response to a ReadIndex. */
void reads_confirmed(struct reads *r, const struct read_state *rs);

/* A ReadIndex request can contain a question that only the leader can answer,
 * for example how long a lease still lasts. Return this question from `ctx`,
 * the context of the request. The result is empty if there is none. */
struct bytes reads_question(struct bytes ctx);

/* Fill `out` with the response to the question in `ctx`. The table above has
 * the format. */
#define READ_ANSWER_SIZE 41
void reads_put_answer(struct bytes ctx,
                      const uint8_t answer[MACHINE_ANSWER_SIZE],
                      uint64_t applied, uint8_t out[READ_ANSWER_SIZE]);

/* Put back a request that reads_applied removed, until `index` is applied. */
void reads_wait(struct reads *r, struct request *req, uint64_t index);

/* Remove and return the next request whose index is <= applied, or NULL. */
struct request *reads_applied(struct reads *r, uint64_t applied);

/* Remove a request, whatever its stage. */
void reads_remove(struct reads *r, struct request *req);

#endif /* SRC_NODE_LOOP_READS_H */
