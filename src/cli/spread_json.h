/* Spreads JSON over several lines, so that its lines can be compared. */

#ifndef SRC_CLI_SPREAD_JSON_H
#define SRC_CLI_SPREAD_JSON_H

#include "src/base/buf.h"

/* Append `text` to `b`. If it is an object or an array of JSON in one line,
 * each of its members gets a line. The page of the keys does the same
 * (src/modules/pages/readable.js). */
void spread_json(struct buf *b, struct bytes text);

#endif /* SRC_CLI_SPREAD_JSON_H */
