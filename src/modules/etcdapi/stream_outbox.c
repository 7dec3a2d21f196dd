/* Output queues for streams (see stream_outbox.h). All outboxes that are able
 * to send take turns, and each sends one part of a message at a time. */

#include "src/modules/etcdapi/stream_outbox.h"

#include "src/base/alloc.h"

/* Memory overhead that we charge for each message, on top of its struct and its
 * rope. */
#define MESSAGE_EXTRA_BYTES 384

/* Maximum number of parts that we send in one turn of the event loop, over all
 * outboxes. */
#define TURN_PARTS 64

static void count_message(struct outbox_message *m)
{
    payer_count(m->rope.payer, &m->counted,
                m->size + MESSAGE_EXTRA_BYTES + rope_bytes(&m->rope));
}

static enum outbox_progress send_rope_part(struct outbox_message *m,
                                           struct rpc_call *rpc)
{
    if (!m->has_begun) {
        m->has_begun = true;
        rpc_begin_rope(rpc, &m->rope);
    }
    return rpc_write_rope(rpc, &m->rope) ? OUTBOX_SENT : OUTBOX_MORE;
}

void *outbox_message_new(size_t size, struct rope *r)
{
    struct outbox_message *m = xcalloc(1, size);

    list_init(&m->link);
    m->rope = *r;
    m->size = size;
    m->send_part = send_rope_part;
    rope_init(r, r->payer);
    count_message(m);
    return m;
}

void outbox_message_free(struct outbox_message *m)
{
    if (m->release != nullptr) {
        m->release(m);
    }
    list_remove(&m->link);
    payer_count(m->rope.payer, &m->counted, 0);
    rope_release(&m->rope);
    xfree(m);
}

void outbox_init(struct outbox *o, struct rpc_call *rpc,
                 void (*on_sent)(struct outbox *o, bool has_failed))
{
    *o = (struct outbox){.rpc = rpc, .on_sent = on_sent};
    list_init(&o->messages);
    waiter_init(&o->waiter, rpc->payer);
}

static struct outbox_message *first_message(const struct outbox *o)
{
    return container_of(o->messages.next, struct outbox_message, link);
}

void outbox_release(struct outbox *o)
{
    wait_leave(&o->waiter);
    while (!outbox_is_empty(o)) {
        outbox_message_free(first_message(o));
    }
}

/* Send the next part of the first message. May release the outbox. */
static void outbox_send_some(struct outbox *o)
{
    struct outbox_message *m = first_message(o);

    if (!rpc_has_room(o->rpc)) {
        wait_leave(&o->waiter); /* outbox_on_room will queue it again */
        return;
    }
    switch (m->send_part(m, o->rpc)) {
    case OUTBOX_MORE:
        count_message(m);
        return;
    case OUTBOX_FAILED:
        o->on_sent(o, true);
        return;
    case OUTBOX_SENT:
        outbox_message_free(m);
        break;
    }
    if (outbox_is_empty(o)) {
        wait_leave(&o->waiter);
        o->on_sent(o, false);
    }
}

bool outboxes_turn(struct etcdapi *a)
{
    /* We report more work even if we finish everything below, because on_sent
     * may resume watchers. */
    bool has_work = !wait_is_empty(&a->outboxes);
    struct waiter *next;

    for (size_t n = 0;
         n < TURN_PARTS && (next = wait_rotate(&a->outboxes)) != nullptr; n++) {
        outbox_send_some(container_of(next, struct outbox, waiter));
    }
    return has_work;
}

void outbox_on_room(struct outbox *o)
{
    if (outbox_is_empty(o)) {
        o->on_sent(o, false);
    } else {
        wait_join(&api_of(o->rpc)->outboxes, &o->waiter);
    }
}

void outbox_add(struct outbox *o, struct outbox_message *m)
{
    if (outbox_is_empty(o)) {
        wait_join(&api_of(o->rpc)->outboxes, &o->waiter);
    }
    list_push_back(&o->messages, &m->link);
}

bool outbox_send_rope(struct outbox *o, struct rope *r)
{
    if (outbox_is_empty(o) && r->n_loans == 0) {
        rpc_send(o->rpc, buf_bytes(&r->text));
        rope_reset(r);
        return true;
    }
    outbox_add(o, outbox_message_new(sizeof(struct outbox_message), r));
    return false;
}

void outbox_send(struct outbox *o, struct bytes message)
{
    struct rope r;

    if (outbox_is_empty(o)) {
        rpc_send(o->rpc, message);
        return;
    }
    rope_init(&r, o->rpc->payer);
    buf_append(&r.text, message.data, message.len);
    (void)outbox_send_rope(o, &r);
}
