/* Implements linearizable reads with raft's ReadIndex, in batches [Thesis 6.4].
 *
 * All reads that arrived since the last turn share one ReadIndex request, which
 * we identify by a unique context. If the leader or the term changes, we
 * request the unconfirmed reads again with a new context, and ignore late
 * responses to the old one. If a response is merely overdue, the link may just
 * be slow. We then send another ReadIndex, and accept whichever response comes
 * first.
 *
 * A read can include a "question" that only the leader can answer, for example
 * how long a lease still lasts. A follower sends a separate ReadIndex for each
 * question, with the question in the context. The leader appends its answer to
 * that context. The table shows the offset and size of each part in bytes.
 * Numbers are big-endian.
 *
 *   0   8  id of the requesting node
 *   8   8  sequence number
 *   16  9  the question
 *   25  8  the answer
 *   33  8  index to apply before the answer is used
 *
 * A client can send thousands of questions in a few packets. The resulting raft
 * messages take more memory than we count against that client. So a follower
 * holds back new questions while READS_ASKED_MAX batches are in flight.
 *
 * In a cluster of three, the leader and the member that sends a ReadIndex are
 * already a majority. The leader therefore answers without contacting the third
 * member (rawnode_confirm_by_read).
 *
 * Counterpart: etcd server/etcdserver/v3_server.go, linearizableReadLoop.
 * Differs: several batches may be in flight at once. */

#ifndef SRC_NODE_LOOP_READ_INDEX_H
#define SRC_NODE_LOOP_READ_INDEX_H

#include "src/node/state_machine.h"
#include "src/node/request.h"

#define READS_ASKED_MAX 4096

struct read_state;
struct rawnode;

struct reads {
    uint64_t node_id;
    uint64_t next_seq;     /* sequence number of the next ReadIndex request */
    struct list queued;    /* requests in stage READ_QUEUED */
    struct list deferred;  /* questions held back by READS_ASKED_MAX */
    struct list asked;     /* batches without a response, oldest first */
    struct list confirmed; /* batches that wait until their index is applied */
    size_t n;              /* number of requests in all four lists */
    size_t n_asked;        /* number of batches in `asked` */
    /* reads_applied is called once per request, and should not scan the same
     * waiting batches every time. So we remember the last batch that it skipped
     * in `passed`. We start over when the applied index differs from
     * `passed_at`, or holds_questions differs from `passed_holding`. */
    struct list *passed;
    uint64_t passed_at;
    bool passed_holding;
    /* If this is not 0, the next flush repeats the batches sent before this
     * tick. */
    uint64_t overdue_before;
    bool holds_questions; /* reads with a question must not finish yet */
    bool is_leader;       /* this node considers itself the leader */
};

/* Initialize `r`. `first_seq` must differ from all sequence numbers that this
 * node used before it restarted. */
void reads_init(struct reads *r, uint64_t node_id, uint64_t first_seq);
void reads_release(struct reads *r); /* no requests may be left */

/* Queue a request. Returns ERR_OVERLOADED if too many requests are waiting. */
MUST_CHECK int reads_add(struct reads *r, struct request *req);

/* Return whether reads_flush has something to send. */
bool reads_need_flush(const struct reads *r);

/* Request a ReadIndex for the queued reads, if there are any. Call this only
 * while a leader is known. `now` is the current tick. */
void reads_flush(struct reads *r, struct rawnode *raw, uint64_t now);

/* Mark the batches that were sent before the tick `before` and still have no
 * response. The next reads_flush sends them again. */
void reads_repeat(struct reads *r, uint64_t before);

/* Put all reads that have no response yet back into the queue. */
void reads_restart(struct reads *r);

/* Put confirmed reads back into the queue if their index is above `commit`. A
 * new leader may never commit an entry at that index, so they could wait
 * forever [raft-rules FC-5]. */
void reads_restart_uncommitted(struct reads *r, uint64_t commit);

/* Process a ReadState, raft's response to a ReadIndex. */
void reads_confirmed(struct reads *r, const struct read_state *rs);

/* A ReadIndex request can include a question that only the leader can answer,
 * for example how long a lease still lasts. Extract the question from the
 * request's context `ctx`. The result is empty if there is none. */
struct bytes reads_question(struct bytes ctx);

/* Build the context for our response in `out`: the request's context `ctx`,
 * then the answer, then `applied`. The format is at the top of this file. */
#define READ_ANSWER_SIZE 41
void reads_put_answer(struct bytes ctx,
                      const uint8_t answer[MACHINE_ANSWER_SIZE],
                      uint64_t applied, uint8_t out[READ_ANSWER_SIZE]);

/* Put back a request that reads_applied has returned. It will be returned again
 * once `index` is applied. */
void reads_wait(struct reads *r, struct request *req, uint64_t index);

/* Remove and return the next confirmed request whose index is <= applied, or
 * NULL. We skip reads with a question while holds_questions is set. */
struct request *reads_applied(struct reads *r, uint64_t applied);

/* Remove a request, whatever its stage. */
void reads_remove(struct reads *r, struct request *req);

#endif /* SRC_NODE_LOOP_READ_INDEX_H */
