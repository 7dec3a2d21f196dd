/* Splits text that arrives in arbitrary pieces into lines. */

#ifndef SRC_CLIENT_LINE_SPLITTER_H
#define SRC_CLIENT_LINE_SPLITTER_H

#include "src/base/buf.h"
#include "src/base/err.h"

struct line_splitter {
    struct buf rest; /* beginning of an incomplete line */
    /* Called for each line, without its newline. The line is only valid during
     * the call. Returning an error stops the splitting. */
    int (*take)(void *ctx, struct bytes line, struct errmsg *em);
    void *ctx;
};

void line_splitter_init(struct line_splitter *l,
                        int (*take)(void *ctx, struct bytes line,
                                    struct errmsg *em),
                        void *ctx);
void line_splitter_release(struct line_splitter *l);

/* Add the next piece of text. `lines` is a struct line_splitter, passed as void
 * * so that this function can serve as http_call.on_body. */
MUST_CHECK int line_splitter_add(void *lines, struct bytes piece,
                                 struct errmsg *em);

/* Call `take` for the last line if it has no newline. */
MUST_CHECK int line_splitter_end(struct line_splitter *l, struct errmsg *em);

#endif /* SRC_CLIENT_LINE_SPLITTER_H */
