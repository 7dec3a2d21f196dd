/* Lets us reply to "unknown senders": nodes that have sent us a request, but
 * that we do not know as members.
 *
 * Suppose that a member was added, and we have not yet applied the log entry
 * with its URL. We would be unable to answer its appends and vote requests. So
 * every request carries its sender's URL, in X-PeerURLs. If the sender is
 * neither a peer nor a removed member, we remember that URL. We then POST our
 * messages to it until the sender becomes a peer.
 *
 * Any program on the network can make us create unknown senders. So we keep at
 * most UNKNOWN_SENDERS_MAX, and a new one replaces the least recently used. We
 * open no streams to them, and do not probe them.
 *
 * Counterpart: etcd rafthttp remote.go, Transport.AddRemote.
 * Differs: we limit their number. We use only the first of several URLs, and a
 * later request can change it. We forget an unknown sender when its id becomes
 * a peer or is removed. */

#ifndef TRANSPORT_REMOTE_H
#define TRANSPORT_REMOTE_H

#include "src/net/addr.h"

struct peer;
struct transport;

/* Remember the address of the unknown sender `id`. We ignore our own id and
 * removed members.
 *
 * This may free another unknown sender to make room. So do not call it from a
 * callback on a connection to an unknown sender. */
void unknown_senders_add(struct transport *t, uint64_t id,
                         const struct addr *addr);

/* Find the unknown sender `id`, and mark it as recently used. Returns NULL if
 * there is none. */
struct peer *unknown_senders_use(struct transport *t, uint64_t id);

/* Stop treating `id` as an unknown sender. We still send the messages that are
 * queued for it. */
void unknown_senders_remove(struct transport *t, uint64_t id);

#endif /* TRANSPORT_REMOTE_H */
