/* Selects the changes of an author and a period, and explains an empty result,
 * which is often caused by a mistyped author or prefix. */

#ifndef SRC_CLI_CHANGE_FILTER_H
#define SRC_CLI_CHANGE_FILTER_H

#include "src/archive/query.h"

struct change_filter {
    const char *by; /* author; "-" for changes without one; NULL for all */
    struct archive_moment until; /* all 0 if the period has no end */

    uint64_t n_seen; /* changes in the period */
    uint64_t n_selected;
    char authors[256]; /* names of the first of the other authors */
};

/* Count a change, and return whether it is selected. `second` is 0 if it is
 * unknown. */
bool change_filter_take(struct change_filter *f, uint64_t revision,
                        int64_t second, struct bytes by);

/* Return ERR_NOT_FOUND if the author has made none of the changes that were
 * counted, or if `prefix` has neither changes nor keys. */
MUST_CHECK int change_filter_check(const struct change_filter *f,
                                   const char *prefix, bool has_keys,
                                   struct errmsg *em);

#endif /* SRC_CLI_CHANGE_FILTER_H */
