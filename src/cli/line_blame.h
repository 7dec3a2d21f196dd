/* Finds who wrote each line of a text, by comparing the text with its earlier
 * versions. Does no I/O.
 *
 * The page of the keys does the same (src/modules/pages/text_diff.js). Both
 * pass the cases in tests/lib/samples/blame. */

#ifndef SRC_CLI_LINE_BLAME_H
#define SRC_CLI_LINE_BLAME_H

#include "src/base/buf.h"

struct line_blame {
    /* For each line of the text, the number of the version that wrote it. 0 if
     * it is in all versions that were compared. */
    size_t *writers;
    size_t n;
    size_t n_open; /* number of lines whose writer is 0 */
    /* The version that was compared last, and for each of its lines the index
     * of this line in `writers`, or SIZE_MAX. */
    struct buf version;
    size_t *places;
};

void line_blame_init(struct line_blame *b, struct bytes text);
void line_blame_release(struct line_blame *b);

/* Compare the text with `before`, the version that version number `writer`,
 * from 1, has replaced. Call this for one version after another, beginning with
 * the newest. */
void line_blame_compare(struct line_blame *b, struct bytes before,
                        size_t writer);

/* Append `text` to `b`. If it is an object or an array of JSON in one line,
 * each of its members gets a line, so that they can be compared. The page of
 * the keys does the same (src/modules/pages/readable.js). */
void line_blame_spread_json(struct buf *b, struct bytes text);

#endif /* SRC_CLI_LINE_BLAME_H */
