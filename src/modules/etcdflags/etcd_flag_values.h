/* Parses the values of etcd's flags. We accept the same syntax as the Go
 * packages that etcd uses for this: strconv, time and zap. */

#ifndef SRC_MODULES_ETCDFLAGS_ETCD_FLAG_VALUES_H
#define SRC_MODULES_ETCDFLAGS_ETCD_FLAG_VALUES_H

#include "src/base/common.h"

#define HOUR_MS UINT64_C(3600000)

/* Parse a number such as 10, 1_000, 0x10, 0o17, 017 or 0b11. */
bool etcd_value_number(const char *text, uint64_t *out);

/* Parse a duration such as 1h30m, +5m or 0. Negative durations are returned as
 * 0, because etcd treats them as "disabled". */
bool etcd_value_duration(const char *text, double *ms);

/* Translate one of etcd's log levels to ours, ignoring case. Returns NULL if
 * the level is unknown. */
const char *etcd_value_level(const char *text);

#endif /* SRC_MODULES_ETCDFLAGS_ETCD_FLAG_VALUES_H */
