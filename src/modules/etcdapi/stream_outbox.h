/* An outbox queues the outgoing messages for one stream. It sends long messages
 * in pieces, only as fast as the client reads. */

#ifndef SRC_MODULES_ETCDAPI_STREAM_OUTBOX_H
#define SRC_MODULES_ETCDAPI_STREAM_OUTBOX_H

#include "src/modules/etcdapi/internal.h"

enum outbox_progress {
    OUTBOX_MORE,   /* there is more to send */
    OUTBOX_SENT,   /* the whole message has been sent */
    OUTBOX_FAILED, /* the remaining data is no longer available */
};

/* A message waiting in an outbox. To generate a message while it is being sent,
 * embed this as the first member of a larger struct, and replace send_part. */
struct outbox_message {
    struct list link;
    struct rope rope; /* the part to send next */
    bool has_begun;
    size_t size;    /* size of the enclosing struct */
    size_t counted; /* bytes that we have charged to rope.payer */
    /* Send as much of the message as there is room for. The default function
     * assumes that the rope holds the whole message. */
    enum outbox_progress (*send_part)(struct outbox_message *m,
                                      struct rpc_call *rpc);
    void (*release)(struct outbox_message *m); /* may be NULL */
};

struct outbox {
    struct rpc_call *rpc;
    struct list messages; /* messages not yet fully sent */
    struct waiter waiter; /* in api->outboxes while ready to send */
    /* Called when the queue becomes empty, or when a message fails. After a
     * failure, the callback must end the call. It is allowed to release the
     * outbox. */
    void (*on_sent)(struct outbox *o, bool has_failed);
};

void outbox_init(struct outbox *o, struct rpc_call *rpc,
                 void (*on_sent)(struct outbox *o, bool has_failed));
void outbox_release(struct outbox *o);

static inline bool outbox_is_empty(const struct outbox *o)
{
    return list_is_empty(&o->messages);
}

/* Return whether we can send another message right now. If not, on_sent will be
 * called when we can. */
static inline bool outbox_has_room(const struct outbox *o)
{
    return outbox_is_empty(o) && rpc_has_room(o->rpc);
}

/* Call this from rpc_method.on_room. We resume sending, or call on_sent if the
 * outbox is empty. */
void outbox_on_room(struct outbox *o);

/* Let the outboxes in a->outboxes send some more. Returns true if work may be
 * left, so the event loop must not sleep. */
bool outboxes_turn(struct etcdapi *a);

/* Send a short message. If it has to wait, we queue a copy. */
void outbox_send(struct outbox *o, struct bytes message);

/* Send the message in `r`, leaving `r` empty. Returns true if it went out at
 * once, in which case on_sent is not called. */
bool outbox_send_rope(struct outbox *o, struct rope *r);

/* Allocate a message struct of `size` bytes, and move the contents of `r` into
 * it. The caller must pass the result to outbox_add or outbox_message_free. */
void *outbox_message_new(size_t size, struct rope *r);
void outbox_message_free(struct outbox_message *m);
void outbox_add(struct outbox *o, struct outbox_message *m);

#endif /* SRC_MODULES_ETCDAPI_STREAM_OUTBOX_H */
