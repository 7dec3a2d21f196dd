/* Finds environment variables that look like settings for raftexample, but
 * match no flag. We must not ignore them, because the operator may rely on a
 * misspelt setting to protect the node. */

#ifndef SRC_SERVER_ENV_CHECK_H
#define SRC_SERVER_ENV_CHECK_H

#include "src/base/err.h"

/* The environment of this process. POSIX expects programs to declare it
 * themselves. */
extern char **environ;

/* Return ERR_INVALID if a RAFTEXAMPLE_* variable matches no flag. `variables`
 * has the same form as environ. We accept the variables of our commands, and
 * those that Kubernetes and Docker set for services. */
MUST_CHECK int environment_check(char *const *variables, struct errmsg *em);

#endif /* SRC_SERVER_ENV_CHECK_H */
