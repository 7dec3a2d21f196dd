/* Replaces the connections between two members after either has reloaded its
 * TLS certificates. A connection keeps the certificates from its handshake. If
 * we left it open, it would trigger warnings about the old certificates, and
 * break when they expire.
 *
 * Each node replaces the connections that it opened. When it requests a stream,
 * it says how many times it has reloaded. That way the peer notices a reload
 * too, and replaces the connections in the other direction.
 *
 * We replace streams one at a time, without losing messages
 * (stream_reader_renew). Probes and status requests reconnect between two
 * requests. The pipeline needs no help, because it closes its connections when
 * they are idle.
 *
 * Counterpart: none; etcd checks a certificate only in the handshake. */

#ifndef TRANSPORT_TLS_RENEWAL_H
#define TRANSPORT_TLS_RENEWAL_H

struct http_head;
struct peer;
struct transport;

/* Check the headers of a stream request to see whether the peer has reloaded
 * its certificates. */
void renewal_note_request(struct peer *p, const struct http_head *h);

/* Check whether we have reloaded our own certificates. If any stream is out of
 * date and no other is being replaced, start replacing it. */
void renewal_tick(struct transport *t);

#endif /* TRANSPORT_TLS_RENEWAL_H */
