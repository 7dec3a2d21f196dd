/* Keeps the cluster's record of its secrets (struct secret_record) in step with
 * the files on the machines.
 *
 * Each member announces the lines of its --secret. Once most voters lack a
 * recorded secret, the leader logs that it is *dropped*. All that depends on
 * that secret then ends at every member, even at one whose file still has it:
 *
 *    its certificates           src/modules/tls refuses them at both ports
 *    the passwords set with it  user_has_working_password
 *    all tokens                 the key that signs them is drawn again
 *
 * A member that still signs with that secret is cut off from the others, so it
 * learns nothing of this.
 *
 * We only mark the secret, and delete nothing. So an operator who has dropped
 * it too early can put it back. */

#ifndef SRC_MODULES_AUTH_SECRET_RECORD_H
#define SRC_MODULES_AUTH_SECRET_RECORD_H

#include "proto/peer_hello.h"

struct raftnode;
struct users;

/* Return whether the leader `node` should record other secrets, and put them
 * into *trusted. `own` is what it announces. Users must be enabled. */
bool secret_record_needs_change(const struct raftnode *node,
                                const struct hello_rules *own,
                                struct secret_set *trusted);

/* Return whether the record has secrets, but none of ours. That happens if the
 * data is restored with another secret, or if all nodes get a new one while
 * they are down. `u` may be NULL. */
bool secret_record_is_outdated(const struct users *u,
                               const struct hello_rules *own);

#endif /* SRC_MODULES_AUTH_SECRET_RECORD_H */
