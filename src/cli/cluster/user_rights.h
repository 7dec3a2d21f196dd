/* The rights of one user, as `raftexample user` compares and prints them. They
 * either come from the cluster, or from the flags --admin, --read and --write.
 *
 * Our commands change only whether the user is an administrator, and its own
 * role (OWN_ROLE_PREFIX). Other roles may be shared, so they are left to
 * etcdctl. */

#ifndef SRC_CLI_CLUSTER_USER_RIGHTS_H
#define SRC_CLI_CLUSTER_USER_RIGHTS_H

#include "src/cli/command_line.h"
#include "src/kv/users.h"

struct user_rights {
    bool exists; /* the cluster has the user */
    bool is_admin;
    bool has_own_role;   /* the cluster has given `own` to the user */
    struct users *roles; /* `own` and the user's other roles; owned */
    struct role *own;    /* never NULL, but it may be empty */
};

/* Return ERR_USAGE if the three flags are not valid. */
MUST_CHECK int user_rights_check_flags(const struct command_line *c,
                                       bool grants, struct errmsg *em);

/* Make rights without any permission, or from the three flags. */
void user_rights_init(struct user_rights *r, const struct command_line *c);
void user_rights_of_flags(struct user_rights *r, const struct command_line *c);

/* Ask the cluster for the rights of the command's user. It is no error if the
 * user does not exist. Release *r even after an error. */
MUST_CHECK int user_rights_read(struct user_rights *r,
                                const struct command_line *c,
                                struct errmsg *em);

void user_rights_release(struct user_rights *r);

/* Return whether there is any right in the own role, or as an administrator. */
bool user_rights_has_any(const struct user_rights *r);

/* Return whether `r` allows all that the permission `p` does. */
bool user_rights_cover(const struct user_rights *r, const struct permission *p);

/* Append the rights for people, such as " --read /config/, role \"ops\"". */
void user_rights_put(struct buf *b, const struct user_rights *r);

/* Append the flags for those rights of `r` that `others` does not cover. */
void user_rights_put_flags(struct buf *b, const struct user_rights *r,
                           const struct user_rights *others);

/* Append `p` as etcd's Permission in JSON. */
void user_rights_put_json(struct buf *b, const struct permission *p);

#endif /* SRC_CLI_CLUSTER_USER_RIGHTS_H */
