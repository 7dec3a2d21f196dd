/* Decides what a node's status pages may reveal, and to whom.
 *
 * /status and /metrics need no login, and anybody can get the status of all
 * members through the client port. We treat counts and sizes as public. But we
 * only show key names, and anything computed from values, to clients that could
 * read those keys anyway. */

#ifndef SRC_SERVER_SERVER_DISCLOSURE_H
#define SRC_SERVER_SERVER_DISCLOSURE_H

#include "src/server/server.h"

/* Return an anonymous client, with neither a login nor a certificate. Pages
 * that need no login must only show what this client may see. Returns NULL if
 * the client port requires a certificate, or if other machines can reach
 * --listen-metrics without --insecure. */
const struct access_client *disclosure_anybody(const struct server *s);

/* Return whether `client`, which may be NULL, has `right` for all keys. */
bool disclosure_allows(const struct server *s,
                       const struct access_client *client,
                       enum access_right right);

/* Append a comma and the JSON field "point", which gives our position in the
 * history for `undo --from`. A client could use its checksum to test guesses
 * about the last value written. So we only include the checksum if `client` may
 * read all keys. If the node keeps no checksum, we append nothing. */
void disclosure_put_point(const struct server *s,
                          const struct access_client *client, struct buf *b);

#endif /* SRC_SERVER_SERVER_DISCLOSURE_H */
