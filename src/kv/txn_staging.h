/* Keeps the parts of transactions that are too large for one log entry.
 *
 * A deployment must be one revision, or else a machine could read half of it.
 * But one huge entry would delay heartbeats, and every queue on its way would
 * need room for it. So a client sends such a transaction in parts, each in an
 * entry of its own. We *stage* them: we keep their bytes, and change no key.
 * When the last part arrives, we join them and run them as one transaction.
 *
 * Staged parts are replicated state. They are in snapshots, and count as data
 * (quota.h). They have no revision, so watchers and the archive never see them.
 *
 * A part is etcd's TxnRequest. It has any conditions, and puts or deletes
 * single keys if they hold. The keys must ascend through all parts, which
 * proves that none is written twice. */

#ifndef SRC_KV_TXN_STAGING_H
#define SRC_KV_TXN_STAGING_H

#include "proto/command.h"
#include "src/base/bounds.h"

struct kv_state;
struct kvstore;
struct record_writer;

/* A transaction's *weight* is the memory that it takes while we run it. That is
 * the size of its parts, plus this for each condition and operation. */
#define STAGED_ELEMENT_BYTES 128

/* Other writes wait while we run a transaction, so we limit its weight even on
 * the largest machines. */
#define STAGED_WEIGHT_MAX (256 * MiB)

#define STAGED_PARTS_MAX 4096 /* of all transactions together */

/* Return the greatest weight that the data limit `max_data` allows. */
uint64_t staging_weight_max(uint64_t max_data);

/* Apply a COMMAND_PART. A part that is staged already has no effect, so that a
 * client can repeat it.
 *
 * Returns 0, or ERR_NOT_FOUND if we do not have the parts before this one. The
 * other errors also drop these parts:
 *   ERR_MALFORMED  the part breaks the rules above
 *   ERR_TOO_LARGE  the transaction is too heavy, or there are too many parts
 *   ERR_NO_SPACE   the part does not fit within the data limit
 *   ERR_AUTH_OLD   a right was revoked since the first part */
int kvstore_stage(struct kvstore *s, const struct command *c);

/* Return the weight of the staged parts of a transaction. */
uint64_t kvstore_staged_weight(const struct kvstore *s, uint64_t id);

/* Call this regularly, to find transactions whose clients have died. Returns
 * the id of one that has had no new part for `patience_ms`, or 0. We return the
 * same id again after the same time. */
uint64_t kvstore_find_stalled(struct kvstore *s, uint64_t now_ms,
                              uint64_t patience_ms);

/* --- running a transaction whose parts are complete --- */

struct staging {
    struct staged_part **parts; /* oldest first; we hold a reference to each */
    size_t n;
    uint64_t bytes; /* what they add to the size of the data */
};

/* Initialize this with {}. */
struct joined_txn {
    struct staging staging;
    size_t n_decoded; /* of its parts */
    size_t n_dropped; /* so many of the first parts are gone, and NULL */
    struct txn txn;   /* points into the parts */
};

/* Move the parts of a transaction out of the store. They no longer count as
 * data then. */
void kvstore_unstage(struct kvstore *s, uint64_t id, struct joined_txn *out);

/* Decode further parts into j->txn, and subtract their conditions and
 * operations from the budget *n. Returns true once all are decoded. */
bool joined_txn_go_on(struct joined_txn *j, size_t *n);

/* Let go of the parts that have only the first `n_done` operations. By then the
 * store has copied their values, so a large transaction is never in memory
 * twice. */
void joined_txn_drop_done(struct joined_txn *j, size_t n_done);
void joined_txn_release(struct joined_txn *j);

/* --- functions for src/kv alone --- */

void staging_drop_all(struct kv_state *st);
void staging_copy(struct staging *to, const struct staging *from);
void staging_release(struct staging *s);

/* A snapshot has an item of type P for each part (snapshot_records.h). */
void staging_write(const struct staging *s, size_t i, struct record_writer *w);
bool staging_read(struct kv_state *st, struct bytes *in);

#endif /* SRC_KV_TXN_STAGING_H */
