/* Receives large snapshots that a peer sends by POST. inbound.c passes us the
 * body part by part, and we write it to a file on a worker thread, so that the
 * snapshot is never all in memory. */

#ifndef TRANSPORT_SNAPSHOT_RECEIVER_H
#define TRANSPORT_SNAPSHOT_RECEIVER_H

#include "src/base/bounds.h"
#include "transport/transport_internal.h"

/* We receive large request bodies in parts of this size. */
#define SPOOL_PART_BYTES (1 * MiB)

/* Called when we have finished receiving the request `x`. The callback must
 * send the response.
 *
 * If `rc` is 0, it must also process and release the message `m`, whose encoded
 * size is `len`. Otherwise `rc` is ERR_MALFORMED, or an I/O error that `em`
 * describes. */
typedef void snapshot_receiver_cb(struct transport *t, struct http_exchange *x,
                                  struct raft_message *m, uint64_t len, int rc,
                                  const struct errmsg *em);

/* Start writing the snapshot in the request `x` to a file. `front` is the first
 * part of the body. We only inspect it, so the caller must still pass it to
 * snapshot_receiver_part. Returns false if the body has no snapshot, or has to
 * stay in memory for another reason. */
bool snapshot_receiver_begin(struct transport *t, struct http_exchange *x,
                             struct bytes front, snapshot_receiver_cb *cb);

/* Handle the headers of a request to PATH_TRANSFER (docs/dev/formats.md). We
 * either respond at once, or accept the body, which the caller then passes to
 * snapshot_receiver_part. */
void snapshot_receiver_transfer(struct transport *t, struct http_exchange *x,
                                const struct http_head *h,
                                snapshot_receiver_cb *cb);

/* Delete the snapshot that we are receiving if it is from a term before `term`,
 * or if its transfer was interrupted and not resumed in time. */
void snapshot_receiver_expire(struct transport *t, uint64_t term);

bool snapshot_receiver_has(const struct transport *t,
                           const struct http_exchange *x);

/* Write the next part of the body to the file. The last part may be empty. */
void snapshot_receiver_part(struct transport *t, struct http_exchange *x,
                            struct bytes part, bool is_last);

/* Call this when the request `x` is aborted. We will not call the callback. We
 * keep the partial file if the transfer can be resumed, and otherwise delete
 * it. */
void snapshot_receiver_abort(struct transport *t,
                             const struct http_exchange *x);

#endif /* TRANSPORT_SNAPSHOT_RECEIVER_H */
