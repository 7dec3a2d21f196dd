/* Builds the list of everything that opens the cluster, which `raftexample
 * rights` prints: the secrets, and each user with its rights, its login files
 * and its password. The list has nothing with which somebody could log in.
 *
 * An administrator gets it by sending GET / with ACCESS_LIST_TYPE or
 * ACCESS_LIST_JSON_TYPE in the Accept header. docs/access.md describes the
 * JSON. */

#ifndef SRC_MODULES_AUTH_RIGHTS_LIST_H
#define SRC_MODULES_AUTH_RIGHTS_LIST_H

#include "src/base/secret_id.h"

struct buf;
struct users;

/* What we list. */
struct rights {
    const struct users *users; /* may be NULL */
    struct secret_set secrets; /* that log in as root */
    bool is_closed;            /* see access_is_closed */
    uint64_t now_s;            /* the cluster's Unix time */
};

void rights_put_text(const struct rights *r, struct buf *out);
void rights_put_json(const struct rights *r, struct buf *out);

#endif /* SRC_MODULES_AUTH_RIGHTS_LIST_H */
