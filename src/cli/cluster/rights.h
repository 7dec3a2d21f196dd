/* What other commands take from the list of rights. */

#ifndef SRC_CLI_CLUSTER_RIGHTS_H
#define SRC_CLI_CLUSTER_RIGHTS_H

#include "src/base/secret_id.h"
#include "src/cli/command_line.h"

/* Append to `names`, in brackets, whose login files are about to expire, and to
 * `remedy` the commands that replace them. Only an administrator may know that,
 * so we append nothing for other clients. We ask the member `to`. */
void rights_put_expiring(const struct command_line *c,
                         const struct endpoint *to, struct buf *names,
                         struct buf *remedy);

/* A summary of one user's logins. */
struct user_logins {
    bool exists;
    bool has_password; /* one that has not ended */
    size_t n_files;
    size_t n_valid;       /* of the files */
    size_t n_without_end; /* of the files */
    bool is_newest_valid;
    uint64_t newest_lifetime_s; /* 0 if that file has no end */
    /* The secrets that the cluster has dropped. If there is no such user, all
     * other fields are zero. */
    struct secret_set dropped;
};

MUST_CHECK int rights_read_logins(const struct endpoint *to, const char *name,
                                  struct user_logins *out, struct errmsg *em);

#endif /* SRC_CLI_CLUSTER_RIGHTS_H */
