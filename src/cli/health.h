/* raftexample health: check whether a member serves its clients. For containers
 * without a shell or curl. */

#ifndef SRC_CLI_HEALTH_H
#define SRC_CLI_HEALTH_H

#include "src/server/options.h"

struct endpoint;

/* Return 0 if the member serves its clients, or an error. With `alive`, only
 * check that its process works. */
MUST_CHECK int health_check(const struct endpoint *to, bool alive,
                            struct errmsg *em);

/* Run `raftexample health`, and return the exit status. The arguments are
 * a URL and client flags, or the flags of the member on this machine. Without
 * arguments, the flags are those of process 1. */
int health_run(char *const *args, size_t n);

/* Run `raftexample health` for the member on this machine that has these
 * options. */
int health_run_own(const struct options *o, bool alive);

#endif /* SRC_CLI_HEALTH_H */
