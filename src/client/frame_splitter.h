/* Splits a streamed response of the gateway, for a request that has asked for
 * frames (RPC_FRAMES_TYPE in src/rpc/frames.h).
 *
 * The response has any number of frames, and then any number of lines. The
 * gateway reports an error in a line. etcd and older releases ignore the
 * request for frames, and send only lines. */

#ifndef SRC_CLIENT_FRAME_SPLITTER_H
#define SRC_CLIENT_FRAME_SPLITTER_H

#include "src/client/line_splitter.h"

/* Set the fields up to `len_max`, and leave the others zero. */
struct frame_splitter {
    /* Receives the message in a frame. An error ends the splitting. */
    int (*take_message)(void *ctx, struct bytes message, struct errmsg *em);
    void *ctx;
    struct line_splitter lines; /* receives all that follows the frames */
    size_t len_max;             /* longest message or line that we buffer */
    struct buf frame;           /* the start of an incomplete frame */
    bool has_lines;             /* the frames have ended */
};

void frame_splitter_release(struct frame_splitter *s);

/* Take the next piece of the response. Returns ERR_MALFORMED without a text in
 * `em` if a message or line is too long, or the error of a callback. */
MUST_CHECK int frame_splitter_add(struct frame_splitter *s, struct bytes piece,
                                  struct errmsg *em);

/* Call this at the end of the response, to pass on a last line that has no
 * newline. An incomplete frame is dropped. */
MUST_CHECK int frame_splitter_end(struct frame_splitter *s, struct errmsg *em);

#endif /* SRC_CLIENT_FRAME_SPLITTER_H */
