/* Lets a long operation report how far it has got, without knowing who watches.
 * Commands pass the meter of src/cli/common/progress_line.h, and a node passes
 * NULL. */

#ifndef SRC_BASE_PROGRESS_METER_H
#define SRC_BASE_PROGRESS_METER_H

#include "src/base/bounds.h"

struct meter {
    void (*show)(const char *what, uint64_t done, uint64_t total,
                 const char *unit);
};

/* Report that `done` of `total` items are finished. `what` is the activity,
 * such as "importing", and `unit` names the items, such as "keys". Pass 0 for
 * `total` if it is unknown. Does nothing if `m` is NULL. */
static inline void meter_count(const struct meter *m, const char *what,
                               uint64_t done, uint64_t total, const char *unit)
{
    if (m != nullptr) {
        m->show(what, done, total, unit);
    }
}

/* Like meter_count, but takes bytes, and reports them as MiB. */
static inline void meter_bytes(const struct meter *m, const char *what,
                               uint64_t done, uint64_t total)
{
    meter_count(m, what, done / MiB, total / MiB, "MiB");
}

#endif /* SRC_BASE_PROGRESS_METER_H */
