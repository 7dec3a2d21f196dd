/* Keeps track of nodes that have sent us a request, but that we do not know as
 * members. See remote.h. */

#include "transport/remote.h"

#include <inttypes.h>

#include "src/base/bounds.h"
#include "transport/handler.h"
#include "transport/peer.h"

/* Choose which unknown sender to evict. We take the least recently used one
 * that has no messages queued. If they all have some, we take the least
 * recently used of all. */
static struct peer *longest_unused(struct transport *t)
{
    list_for_each (it, &t->unknown_senders) {
        struct peer *p = container_of(it, struct peer, link);

        if (pipeline_is_idle(&p->pipeline)) {
            return p;
        }
    }
    return container_of(t->unknown_senders.next, struct peer, link);
}

/* If the list of unknown senders is full, free one to make room. We cannot use
 * unknown_senders_remove here, because it keeps the sender around until a later
 * transport_tick. */
static void limit_unknown_senders(struct transport *t)
{
    ASSERT(t->n_unknown_senders <= UNKNOWN_SENDERS_MAX);
    if (t->n_unknown_senders < UNKNOWN_SENDERS_MAX) {
        return;
    }
    struct peer *p = longest_unused(t);

    list_remove(&p->link);
    t->n_unknown_senders--;
    peer_close(p);
    peer_free(p);
}

void unknown_senders_add(struct transport *t, uint64_t id,
                         const struct addr *addr)
{
    struct peer *p = peer_find(&t->unknown_senders, id);
    char url[ADDR_URL_MAX];

    ASSERT(peer_find(&t->peers, id) == nullptr);
    if (t->closing || id == RAFT_NONE || id == t->id ||
        transport_is_removed(t, id)) {
        return;
    }
    if (p != nullptr) {
        list_move_back(&t->unknown_senders, &p->link);
        peer_update(p, addr);
        peer_hurry(p);
        return;
    }
    limit_unknown_senders(t);
    p = peer_new_unknown(t, id, addr);
    list_push_back(&t->unknown_senders, &p->link);
    t->n_unknown_senders++;
    addr_print_url(addr, url);
    log_debug(t->lg, "sender %" PRI_MEMBER ": not a member yet, has URL %s", id,
              url);
}

struct peer *unknown_senders_use(struct transport *t, uint64_t id)
{
    struct peer *p = peer_find(&t->unknown_senders, id);

    if (p == nullptr) {
        return nullptr;
    }
    if (transport_is_removed(t, id)) {
        unknown_senders_remove(t, id);
        return nullptr;
    }
    list_move_back(&t->unknown_senders, &p->link);
    return p;
}

void unknown_senders_remove(struct transport *t, uint64_t id)
{
    struct peer *p = peer_find(&t->unknown_senders, id);

    if (p == nullptr) {
        return;
    }
    ASSERT(t->n_unknown_senders > 0);
    peer_leave(p);
    list_move_back(&t->leaving, &p->link);
    t->n_unknown_senders--;
}
