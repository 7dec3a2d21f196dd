/* Lets the leader make the changes of users that no client asks for.
 *
 * It enables users as soon as all members serve only the logins of the
 * cluster's secret. We call such a member *closed*. It refuses strangers
 * because of its own flags. But a node that is later started without the
 * secret, or with --insecure, would give the data in its directory to anybody.
 * Once users are enabled, the data itself says that a login is needed. In a new
 * cluster that happens at once. In an open one, it happens when the last member
 * has dropped --insecure.
 *
 * Just before that, it removes the passwords that were not set with the secret.
 * They had no effect so far, so nobody has looked after them.
 *
 * From then on, it records which secrets the members trust
 * (secret_record.h). */

#ifndef SRC_MODULES_AUTH_AUTO_ENABLE_H
#define SRC_MODULES_AUTH_AUTO_ENABLE_H

#include "proto/peer_hello.h"
#include "src/machine/requests.h"

/* Initialize this with {}. */
struct auto_enable {
    struct raftnode *node;         /* NULL unless this member is running */
    const struct hello_rules *own; /* what it announces */
    struct kv_request req;
    bool is_waiting;  /* the node is processing `req` */
    uint64_t next_ms; /* when we may look at the members again */
};

/* Both pointers are borrowed. */
void auto_enable_start(struct auto_enable *k, struct raftnode *node,
                       const struct hello_rules *own);

/* Call this in each turn of the event loop. */
void auto_enable_step(struct auto_enable *k, uint64_t now_ms);

/* Call this when the node begins to shut down. */
void auto_enable_stop(struct auto_enable *k);

#endif /* SRC_MODULES_AUTH_AUTO_ENABLE_H */
