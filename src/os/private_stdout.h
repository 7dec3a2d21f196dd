/* We create files so that only their owner can read them. But with `>FILE` it
 * is the shell that creates the file, and usually everybody may read it then.
 * So commands that print credentials, or values from many keys or revisions,
 * call this function first. */

#ifndef SRC_OS_PRIVATE_STDOUT_H
#define SRC_OS_PRIVATE_STDOUT_H

#include "src/base/err.h"

/* If stdout is a file that everybody may read, leave it to its owner alone.
 * Fails if we may not change its mode. Any other mode stays, because somebody
 * has chosen it, for example to share the file with a group. */
MUST_CHECK int private_stdout_ensure(struct errmsg *em);

#endif /* SRC_OS_PRIVATE_STDOUT_H */
