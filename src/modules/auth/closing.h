/* Enables users as soon as all members serve only the logins of the cluster's
 * secret. We call such a member *closed*.
 *
 * A closed member refuses strangers because of its own flags. But a node that
 * is later started without the secret, or with --insecure, would give the data
 * in its directory to anybody. Once users are enabled, the data itself says
 * that a login is needed.
 *
 * Each member says in its hello whether it is closed, and the leader proposes
 * AUTH_CLOSE when all are. In a new cluster that happens at once. In an open
 * one, it happens when the last member has dropped --insecure. */

#ifndef SRC_MODULES_AUTH_CLOSING_H
#define SRC_MODULES_AUTH_CLOSING_H

#include "src/machine/requests.h"

/* Initialize this with {0}. */
struct closing {
    struct raftnode *node; /* NULL unless this member is closed and running */
    struct kv_request req;
    bool is_waiting;  /* the node is processing `req` */
    uint64_t next_ms; /* when we may look at the members again */
};

/* Announce that this member is closed. `node` is borrowed. */
void closing_start(struct closing *c, struct raftnode *node);

/* Call this in each turn of the event loop. */
void closing_step(struct closing *c, uint64_t now_ms);

/* Call this when the node begins to shut down. */
void closing_stop(struct closing *c);

#endif /* SRC_MODULES_AUTH_CLOSING_H */
