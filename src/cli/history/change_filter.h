/* Filters changes by author (--by) and end time (--until). It can also explain
 * why nothing matched, which is often due to a mistyped author or prefix. */

#ifndef SRC_CLI_HISTORY_CHANGE_FILTER_H
#define SRC_CLI_HISTORY_CHANGE_FILTER_H

#include "src/archive/point_in_time.h"

struct change_filter {
    /* Select only changes by this author. "-" selects changes without an
     * author, and NULL selects all changes. */
    const char *by;
    struct archive_moment until; /* all 0 if the period has no end */

    uint64_t n_seen; /* changes seen in the period, by any author */
    uint64_t n_selected;
    char authors[256]; /* the first few authors that did not match `by` */
};

/* Count a change, and return whether it passes the filter. Pass 0 for `second`
 * if the time of the change is unknown. */
bool change_filter_take(struct change_filter *f, uint64_t revision,
                        int64_t second, struct bytes by);

/* Check for a likely typo after all changes have been counted. Returns
 * ERR_NOT_FOUND if none of them was made by f->by, or if `prefix` matched no
 * changes and no keys. */
MUST_CHECK int change_filter_check(const struct change_filter *f,
                                   const char *prefix, bool has_keys,
                                   struct errmsg *em);

#endif /* SRC_CLI_HISTORY_CHANGE_FILTER_H */
