/* Prints the plan of an import. Nothing is ever left out, however long the plan
 * or a value is. */

#ifndef SRC_CLI_TRANSFER_IMPORT_REPORT_H
#define SRC_CLI_TRANSFER_IMPORT_REPORT_H

#include "src/cli/transfer/import_plan.h"

enum import_view {
    /* The changed lines of each value, on stdout, which must be a terminal. */
    IMPORT_VIEW_DIFF,
    /* Only the names of the keys, on stderr, or on stdout for a dry run. A
     * script's output may end up in a log, and the values may be secret. */
    IMPORT_VIEW_NAMES,
    /* One JSON object for each key, on stdout (docs/import.md). */
    IMPORT_VIEW_JSON,
};

/* Print each change, and name the keys that we leave to the holders of their
 * leases. Returns 0 or -errno. */
MUST_CHECK int import_report_changes(const struct import_plan *p,
                                     enum import_view view, struct errmsg *em);

/* Append the numbers of keys that a dry run reports. */
void import_report_forecast(struct buf *b, const struct import_plan *p);

/* Append the numbers of keys that we report once the plan is carried out. What
 * scripts do not expect on stdout goes to `for_stderr`. */
void import_report_result(struct buf *b, struct buf *for_stderr,
                          const struct import_plan *p);

#endif /* SRC_CLI_TRANSFER_IMPORT_REPORT_H */
