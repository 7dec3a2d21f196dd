/* Decides what the pages of a node may show to whom.
 *
 * /status and /metrics need no login, and the client port passes the status of
 * all members on to anybody. Counts and sizes are public. But names of keys,
 * and anything that is computed from values, are only for those who could read
 * the keys anyway. */

#ifndef SRC_SERVER_SERVER_DISCLOSURE_H
#define SRC_SERVER_SERVER_DISCLOSURE_H

#include "src/server/server.h"

/* Return the client that has neither a login nor a certificate, or NULL if the
 * client port does not admit it. A page that needs no login shows only what
 * this client may see. */
const struct access_client *disclosure_anybody(const struct server *s);

/* Return whether `client`, which may be NULL, has `right` for all keys. */
bool disclosure_allows(const struct server *s,
                       const struct access_client *client,
                       enum access_right right);

/* Append a comma and the JSON field "point", which tells `undo --from` how far
 * the history has come. Its checksum would let a client test guesses of the
 * last value, so we leave that out unless `client` may read all keys. Appends
 * nothing if the node keeps no checksum. */
void disclosure_put_point(const struct server *s,
                          const struct access_client *client, struct buf *b);

#endif /* SRC_SERVER_SERVER_DISCLOSURE_H */
