/* What `raftexample user` needs to know about all members, and not only about
 * the one that it calls. */

#ifndef SRC_CLI_CLUSTER_USER_MEMBERS_H
#define SRC_CLI_CLUSTER_USER_MEMBERS_H

#include "src/cli/command_line.h"

/* A list of texts without duplicates. Initialize it with {0}. */
struct text_set {
    char **items; /* owned, like each item */
    size_t n;
};

void text_set_release(struct text_set *set);

/* Collect the URLs at which clients reach the members over TLS. These are the
 * ones that the members announce, and then those that the user has given. */
MUST_CHECK int user_members_urls(const struct command_line *c,
                                 struct text_set *out, struct errmsg *em);

/* Collect all hosts in the certificates of the members. */
MUST_CHECK int user_members_hosts(const struct command_line *c,
                                  struct text_set *out, struct errmsg *em);

/* Wait until the members at `urls` have applied all changes so far. We skip
 * members that do not answer soon, because they will apply the changes before
 * they serve any newer data. We also skip c->to, so the changes must have been
 * sent there. */
void user_members_await(const struct command_line *c,
                        const struct text_set *urls);

#endif /* SRC_CLI_CLUSTER_USER_MEMBERS_H */
