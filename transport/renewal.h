/* Replaces the connections between members after either end has reloaded its
 * certificates. A connection keeps the certificates of its handshake, so it
 * would otherwise cause warnings about them, and end when they expire.
 *
 * Each node replaces the connections that it has dialed. Its requests for
 * streams contain the number of its reloads, so the peer notices a reload, and
 * replaces the other half. Streams are replaced one at a time and lose no
 * message (stream_reader_renew), and polls reconnect between two requests. The
 * pipeline needs no renewal, because it closes idle connections.
 *
 * Counterpart: none; etcd checks a certificate only in the handshake. */

#ifndef TRANSPORT_RENEWAL_H
#define TRANSPORT_RENEWAL_H

struct http_head;
struct peer;
struct transport;

/* Notice a reload at the peer, from its request for a stream. */
void renewal_note_request(struct peer *p, const struct http_head *h);

/* Notice a reload at this node, and begin to replace the next stream. */
void renewal_tick(struct transport *t);

#endif /* TRANSPORT_RENEWAL_H */
