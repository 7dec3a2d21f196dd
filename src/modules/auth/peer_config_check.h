/* Compares our access rules with those of the other members.
 *
 * The lists of revoked certificates and the secret are files on each machine,
 * so a machine may lack one, or have an old one. It would then serve what the
 * others protect. Each member therefore announces a sum of each kind of rules
 * in its hello (struct hello_rules), and we act on what we hear:
 *
 *    we lack a list that most others have     refuse all clients
 *    any other difference that lasts          warn
 *
 * "Most" means more than half of the members that have told us, including those
 * that have gone down since. In a tie we serve, so rules can be added or
 * removed by restarting one member after another.
 *
 * A member without data has nothing to give away before it hears from the
 * others. One with data has, so we keep a note of the kinds that the cluster
 * uses. If we restart without one of them, we refuse clients until we have
 * heard from half of the others. */

#ifndef SRC_MODULES_AUTH_PEER_CONFIG_CHECK_H
#define SRC_MODULES_AUTH_PEER_CONFIG_CHECK_H

#include "proto/peer_hello.h"
#include "src/node/raftnode.h"

struct access;
struct peer_rules; /* opaque */
struct vfs;
struct warning_list;

/* All pointers are borrowed. */
struct peer_rules_options {
    struct raftnode *node;
    struct access *access;
    const struct hello_rules *own; /* the caller keeps this up to date */
    struct vfs *fs;
    const char *dir; /* for the note */
    struct raftnode_worker worker;
};

/* Call this before the first request, because it may suspend o->access. */
struct peer_rules *peer_rules_new(const struct peer_rules_options *o);
void peer_rules_free(struct peer_rules *p); /* does nothing if `p` is NULL */

/* Take note of a member's hello, before any of its messages reach the node. */
void peer_rules_hear(struct peer_rules *p, const struct hello *its);

void peer_rules_tick(struct peer_rules *p, uint64_t now_ms);

void peer_rules_add_warnings(const struct peer_rules *p,
                             struct warning_list *list);

#endif /* SRC_MODULES_AUTH_PEER_CONFIG_CHECK_H */
