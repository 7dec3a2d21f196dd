/* Builds the list of who may do what, which `raftexample rights` prints.
 *
 * A client gets the list by sending GET / with ACCESS_LIST_TYPE in the Accept
 * header. It needs the right ACCESS_BACKUP. */

#ifndef SRC_MODULES_AUTH_RIGHTS_H
#define SRC_MODULES_AUTH_RIGHTS_H

struct access;
struct buf;
struct kvstore;

/* Append a human-readable list of the users with their roles and permissions,
 * and of the tokens with their rights. The text contains no secrets. */
void rights_put(const struct access *a, const struct kvstore *store,
                struct buf *out);

#endif /* SRC_MODULES_AUTH_RIGHTS_H */
