/* Splits a stream of text into lines. */

#ifndef SRC_CLIENT_LINE_SPLITTER_H
#define SRC_CLIENT_LINE_SPLITTER_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct line_splitter {
    struct buf rest; /* beginning of an incomplete line */
    /* Receives a line without its newline. The line is borrowed. After an
     * error, no more lines follow. */
    int (*take)(void *ctx, struct bytes line, struct errmsg *em);
    void *ctx;
};

void line_splitter_init(struct line_splitter *l,
                        int (*take)(void *ctx, struct bytes line,
                                    struct errmsg *em),
                        void *ctx);
void line_splitter_release(struct line_splitter *l);

/* Add a piece of the text. Implements http_call.on_body; `lines` is a struct
 * line_splitter. */
MUST_CHECK int line_splitter_add(void *lines, struct bytes piece,
                                 struct errmsg *em);

/* Call `take` for the last line if it has no newline. */
MUST_CHECK int line_splitter_end(struct line_splitter *l, struct errmsg *em);

#endif /* SRC_CLIENT_LINE_SPLITTER_H */
