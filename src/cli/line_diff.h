/* The lines in which two texts differ, with some equal lines around them. Does
 * no I/O. */

#ifndef SRC_CLI_LINE_DIFF_H
#define SRC_CLI_LINE_DIFF_H

#include "src/base/common.h"

enum line_diff_kind {
    LINE_SAME = ' ',
    LINE_OLD = '-',
    LINE_NEW = '+',
    LINE_GAP = '@', /* stands for equal lines that are left out */
};

/* Receives a line with its newline, which the last line may lack. The line is
 * borrowed. */
typedef void line_diff_cb(void *arg, enum line_diff_kind kind,
                          struct bytes line);

/* Call `cb` for the lines that differ, and for up to `context` equal lines
 * around each change. Finds the shortest difference, unless more than 1,000
 * lines were moved. */
void line_diff(struct bytes before, struct bytes after, size_t context,
               line_diff_cb *cb, void *arg);

#endif /* SRC_CLI_LINE_DIFF_H */
