/* Limits the memory for request bodies across all clients of a listener. A body
 * counts toward the limit while we receive and process it.
 *
 * We read short bodies right away. After the first bytes of a long body, we
 * wait until we can reserve memory for all of it. The code calls this
 * reservation a promise. In the meantime we stop the client, by not reading its
 * socket or not opening its HTTP/2 window. Once a body has its reservation, we
 * can always read it to the end.
 *
 *   first bytes --body is long--> waiting --memory--> promised --> released
 *
 * Half of the memory is for reservations. The other half is for short bodies
 * and the first bytes of long ones. We only refuse a request if this second
 * half is full, and never before it has sent more than UPLOAD_SMALL_MAX
 * bytes. */

#ifndef SRC_NET_UPLOAD_LIMIT_H
#define SRC_NET_UPLOAD_LIMIT_H

#include "src/base/common.h"
#include "src/base/wait_queue.h"

struct uploads {
    size_t max;      /* limit for all bodies in bytes; 0 means no limit */
    size_t early;    /* bytes received for bodies without a reservation */
    size_t promised; /* total size of all reservations */
    struct wait_queue waiting; /* struct upload, oldest first */
};

/* Tracks the memory of one request body. The caller embeds this in its request
 * struct. */
struct upload {
    struct waiter
        waiter;   /* in uploads.waiting while the body waits for memory */
    size_t bytes; /* bytes received, or `len` once is_promised is set */
    size_t len;   /* bytes to reserve; 0 for a short body */
    bool is_promised;
    /* Called when memory for the whole body is reserved. Must not call
     * uploads_take or uploads_give_back. */
    void (*on_promise)(struct upload *up);
};

void uploads_init(struct uploads *u, size_t max);
void upload_init(struct upload *up, void (*on_promise)(struct upload *up));

/* Account for a body of which we have now received `received` bytes in total.
 * `len` is the most that the whole body can have. Returns false if there is not
 * enough memory. */
MUST_CHECK bool uploads_take(struct uploads *u, struct upload *up,
                             size_t received, size_t len);

/* Release the memory of a body that is complete or no longer needed. */
void uploads_give_back(struct uploads *u, struct upload *up);

/* Return whether the client must wait for on_promise before it sends more of
 * the body. */
bool upload_is_waiting(const struct upload *up);

/* Return how many bytes the client must send before we restart the body's
 * timeout. We demand more from a client that holds a reservation while others
 * are waiting for one. */
size_t uploads_pace(const struct uploads *u, const struct upload *up);

#endif /* SRC_NET_UPLOAD_LIMIT_H */
