/* Refuses an undo whose name could mean different keys.
 *
 * `undo /prices/tea` covers that key and the folder /prices/tea/. But the user
 * may also have meant a prefix, which includes /prices/teapot. If that would
 * make a difference, we call it an overlap, and let the user choose. */

#ifndef SRC_CLI_HISTORY_UNDO_OVERLAP_H
#define SRC_CLI_HISTORY_UNDO_OVERLAP_H

#include "src/cli/history/undo.h"

/* Look for an overlap with a silent dry run. If there is one, return
 * ERR_REFUSED, and print the command for each meaning to stderr. Also returns
 * any error from the dry run. */
MUST_CHECK int undo_overlap_check(struct undo *u, struct errmsg *em);

#endif /* SRC_CLI_HISTORY_UNDO_OVERLAP_H */
