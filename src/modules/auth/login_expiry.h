/* Decides when login files expire, and warns before they do.
 *
 * We go by the time on which most members agree (src/machine/clock_skew.h). So
 * one wrong clock neither keeps a login alive nor ends it early. */

#ifndef SRC_MODULES_AUTH_LOGIN_EXPIRY_H
#define SRC_MODULES_AUTH_LOGIN_EXPIRY_H

#include "src/kv/users.h"

struct raftnode;
struct warning_list;

/* Return the cluster's Unix time. While the members agree on none, return
 * `own_s`, the time of our own clock. */
uint64_t expiry_now_s(const struct raftnode *node, uint64_t own_s);

/* Return whether somebody should hear that the file `c` of `user` is about to
 * expire, or that it has just done so and left the user without one. */
bool expiry_needs_warning(const struct users *u, const struct user *user,
                          const struct user_certificate *c, uint64_t now_s);

/* Add a warning if any file needs one. `u` may be NULL, also in the next
 * function. */
void expiry_add_warning(const struct users *u, uint64_t now_s,
                        struct warning_list *list);

/* Return when the latest of the expired files ended, or 0 if there is none. */
uint64_t expiry_latest_s(const struct users *u, uint64_t now_s);

#endif /* SRC_MODULES_AUTH_LOGIN_EXPIRY_H */
