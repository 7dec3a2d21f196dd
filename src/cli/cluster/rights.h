/* What other commands take from the list of rights. */

#ifndef SRC_CLI_CLUSTER_RIGHTS_H
#define SRC_CLI_CLUSTER_RIGHTS_H

#include "src/client/http_call.h"

/* Append whose login files are about to expire, in brackets. Only an
 * administrator may know that, so we append nothing for other clients. */
void rights_put_expiring(const struct endpoint *to, struct buf *out);

/* A summary of one user's logins. It is all zero if there is no such user. */
struct user_logins {
    bool exists;
    bool has_password; /* one that has not ended */
    size_t n_files;
    size_t n_valid;       /* of the files */
    size_t n_without_end; /* of the files */
    bool is_newest_valid;
};

MUST_CHECK int rights_read_logins(const struct endpoint *to, const char *name,
                                  struct user_logins *out, struct errmsg *em);

#endif /* SRC_CLI_CLUSTER_RIGHTS_H */
