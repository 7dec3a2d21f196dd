/* Tells the operator which of etcd's numbers, sizes and durations are not in
 * force as they were given.
 *
 * We compare each flag with the finished options, not with what the translation
 * meant to set. So it does not matter which step has changed a value. A test
 * fails if a flag that takes an amount is not compared. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_AMOUNTS_H
#define SRC_MODULES_ETCDFLAGS_ETCD_AMOUNTS_H

#include "src/modules/etcdflags/etcd_flags.h"

struct logger;

/* Log a warning for each flag of `f` that has another value in `o`, or whose
 * value is fixed in this program. `memory` is the node's memory in bytes. */
void etcd_amounts_warn(const struct etcd_flags *f, const struct options *o,
                       uint64_t memory, const struct logger *lg);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_AMOUNTS_H */
