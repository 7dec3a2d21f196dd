/* Parses the server-sent events of a watch (docs/http-api.md), line by line.
 * There is no I/O here. */

#ifndef SRC_CLIENT_SSE_PARSER_H
#define SRC_CLIENT_SSE_PARSER_H

#include "httpapi/log_position.h"

enum stream_news {
    STREAM_NOTHING, /* the line completes nothing */
    STREAM_PUT,
    STREAM_RENEWAL,
    STREAM_DELETE,
    /* All changes up to a revision are complete. Only the last event of a
     * revision has an id, from which any member can continue. */
    STREAM_REACHED,
    STREAM_RESET, /* the member no longer has the changes that we need */
};

/* The event that we are reading. Initialize this with {}. */
struct sse_parser {
    enum stream_news change;      /* its kind, if it is a change */
    uint64_t id;                  /* or 0 */
    struct log_position position; /* or zeros */
};

struct stream_item {
    enum stream_news news;
    struct bytes json;            /* describes a change; points into the line */
    uint64_t revision;            /* for STREAM_REACHED */
    struct log_position position; /* of `revision`, or zeros */
};

/* Take the next line, without its line feed. We ignore lines that we do not
 * understand, as the format requires. */
struct stream_item sse_parser_take(struct sse_parser *s, struct bytes line);

#endif /* SRC_CLIENT_SSE_PARSER_H */
