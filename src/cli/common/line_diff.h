/* Computes a line-by-line diff of two texts, with some lines of context around
 * each change. This code does no I/O. */

#ifndef SRC_CLI_COMMON_LINE_DIFF_H
#define SRC_CLI_COMMON_LINE_DIFF_H

#include "src/base/common.h"

enum line_diff_kind {
    LINE_SAME = ' ',
    LINE_OLD = '-',
    LINE_NEW = '+',
    LINE_GAP = '@', /* marks a run of omitted, unchanged lines */
};

/* Called for each line of the diff. The line is borrowed. It includes its
 * newline, unless the text ends without one. */
typedef void line_diff_cb(void *arg, enum line_diff_kind kind,
                          struct bytes line);

/* Call `cb` for the lines that differ, and for up to `context` unchanged lines
 * around each change. The diff is minimal, unless more than 1,000 lines were
 * moved. */
void line_diff(struct bytes before, struct bytes after, size_t context,
               line_diff_cb *cb, void *arg);

#endif /* SRC_CLI_COMMON_LINE_DIFF_H */
