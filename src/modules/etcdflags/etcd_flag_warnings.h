/* Warns the operator if one of etcd's flags asks for a number, size or
 * duration, but the node runs with a different value.
 *
 * We compare each flag with the final options, so it does not matter which step
 * has changed the value. A test fails if we forget to compare such a flag. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_FLAG_WARNINGS_H
#define SRC_MODULES_ETCDFLAGS_ETCD_FLAG_WARNINGS_H

#include "src/modules/etcdflags/etcd_flags.h"

struct logger;

/* Log a warning for each flag in `f` whose value did not make it into `o`, or
 * that sets something that is fixed in this program. `memory` is the node's
 * memory in bytes. */
void etcd_amounts_warn(const struct etcd_flags *f, const struct options *o,
                       uint64_t memory, const struct logger *lg);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_FLAG_WARNINGS_H */
