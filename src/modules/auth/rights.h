/* Builds the list of who may do what, which `raftexample rights` prints.
 *
 * A client gets the list by sending GET / with ACCESS_LIST_TYPE in the Accept
 * header. It needs the right ACCESS_BACKUP. */

#ifndef SRC_MODULES_AUTH_RIGHTS_H
#define SRC_MODULES_AUTH_RIGHTS_H

#include "src/base/common.h"

struct access;
struct buf;
struct kvstore;
struct warning_list;

/* Append a human-readable list of the users with their permissions and logins,
 * and of the tokens with their rights. The text contains no secrets. `now_s` is
 * the Unix time. */
void rights_put(const struct access *a, const struct kvstore *store,
                uint64_t now_s, struct buf *out);

/* Add a warning if the last login of some user is about to expire, or has just
 * done so. */
void rights_warn_of_expiry(const struct kvstore *store, uint64_t now_s,
                           struct warning_list *list);

#endif /* SRC_MODULES_AUTH_RIGHTS_H */
