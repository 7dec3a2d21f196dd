/* What `raftexample status` takes from the list of rights. */

#ifndef SRC_CLI_CLUSTER_RIGHTS_H
#define SRC_CLI_CLUSTER_RIGHTS_H

#include "src/client/http_call.h"

/* Append whose login files are about to expire, in brackets. Only an
 * administrator may know that, so we append nothing for other clients. */
void rights_put_expiring(const struct endpoint *to, struct buf *out);

#endif /* SRC_CLI_CLUSTER_RIGHTS_H */
