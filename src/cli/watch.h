/* What the two forms of `raftexample watch` share. */

#ifndef SRC_CLI_WATCH_H
#define SRC_CLI_WATCH_H

#include "src/client/http_call.h"

/* Ask one member for the changes of the keys with `prefix` after `revision`,
 * and pass each complete line of its Server-sent events to `take`. A watch has
 * no regular end, so this always returns an error, which may be that of `take`.
 */
MUST_CHECK int watch_read_events(const struct endpoint *to, struct bytes prefix,
                                 uint64_t revision,
                                 int (*take)(void *ctx, struct bytes line,
                                             struct errmsg *em),
                                 void *ctx, struct errmsg *em);

#endif /* SRC_CLI_WATCH_H */
