/* What `raftexample user` needs to know about all members, and not only about
 * the one that it calls. */

#ifndef SRC_CLI_CLUSTER_USER_MEMBERS_H
#define SRC_CLI_CLUSTER_USER_MEMBERS_H

#include "proto/etcd.pb-c.h"
#include "src/cli/command_line.h"

/* A list of texts without duplicates. Initialize it with {}. */
struct text_set {
    char **items; /* owned, like each item */
    size_t n;
};

void text_set_release(struct text_set *set);

/* Initialize this with {}. */
struct user_members {
    Etcd__MemberListResponse *list; /* owned */
    bool is_restored; /* the cluster was made from the data of another one */
    /* The URLs at which clients reach the members over TLS. These are the ones
     * that the members announce, and then those that the user has given. */
    struct text_set urls;
};

MUST_CHECK int user_members_find(const struct command_line *c,
                                 struct user_members *out, struct errmsg *em);
void user_members_release(struct user_members *m);

/* Collect all hosts in the certificates of the members. */
MUST_CHECK int user_members_hosts(const struct command_line *c,
                                  struct text_set *out, struct errmsg *em);

/* Wait until the members have applied all changes so far, which must have been
 * sent to c->to. Returns false if one of them does not confirm that soon. It
 * will apply the changes before it serves any newer data, but until then it
 * serves its old data by the old rights. If `warns` is set, we say so, and name
 * it. */
bool user_members_await(const struct command_line *c,
                        const struct user_members *m, bool warns);

#endif /* SRC_CLI_CLUSTER_USER_MEMBERS_H */
