/* Finds which version wrote each line of a text, by comparing the text with its
 * earlier versions. This code does no I/O.
 *
 * The web UI implements the same algorithm (src/modules/pages/text_diff.js).
 * Both must pass the test cases in tests/lib/samples/blame. */

#ifndef SRC_CLI_HISTORY_LINE_BLAME_H
#define SRC_CLI_HISTORY_LINE_BLAME_H

#include "src/base/buf.h"

struct line_blame {
    /* For each line of the text, the number of the version that wrote it. It is
     * 0 as long as we have found the line in every version. */
    size_t *writers;
    size_t n;
    size_t n_open; /* number of lines whose writer is 0 */
    /* `version` is the text that we compared last. `places` maps each of its
     * lines to an index in `writers`, or to SIZE_MAX if the line was later
     * removed. */
    struct buf version;
    size_t *places;
};

void line_blame_init(struct line_blame *b, struct bytes text);
void line_blame_release(struct line_blame *b);

/* Go back one version. `writer` is the number of the current version, where 1
 * is the newest, and `before` is the text that it replaced. Lines that are not
 * in `before` are attributed to `writer`. Call this for each version in turn,
 * newest first. */
void line_blame_compare(struct line_blame *b, struct bytes before,
                        size_t writer);

/* Append `text` to `b`. If it is a JSON object or array on a single line, we
 * pretty-print it, so that its fields can be compared line by line. The web UI
 * does the same (src/modules/pages/readable.js). */
void line_blame_spread_json(struct buf *b, struct bytes text);

#endif /* SRC_CLI_HISTORY_LINE_BLAME_H */
