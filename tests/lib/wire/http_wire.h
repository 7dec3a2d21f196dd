/* Helpers for the HTTP fuzz targets. They feed input to a fake connection
 * (fake_uv.h) piece by piece, and parse the responses. */

#ifndef TESTS_LIB_WIRE_HTTP_WIRE_H
#define TESTS_LIB_WIRE_HTTP_WIRE_H

#include "src/base/common.h"
#include "src/net/http.h"
#include "tests/lib/wire/fake_uv.h"

/* A simulated connection to src/net. There is one at a time. All of them share
 * one http_net, because creating it is slow. */
struct wire {
    struct http_net *net;
    struct fake_end end;
};

void wire_init(struct wire *w);

/* Release `w`. Aborts unless all listeners and connections are closed or
 * closing. */
void wire_release(struct wire *w);

/* Advance the time by `ms`, and run the event loop once. */
void wire_turn(struct wire *w, uint64_t ms);

/* Send `in` in pieces, and call wire_turn after each. `cuts` has their lengths
 * minus 1, and is repeated as needed; if it is empty, there is one piece. Gives
 * up if src/net stops reading. Returns the number of bytes that were read. */
size_t wire_feed(struct wire *w, struct bytes in, struct bytes cuts,
                 uint64_t ms);

/* A parsed response. */
struct wire_answer {
    int status;
    bool close; /* has "Connection: close" */
    struct bytes body;
};

/* Remove the first response from *in. Returns false if it is incomplete, and
 * aborts if it is malformed. A response to HEAD is recognized by the "HTTP/1.1
 * " of the next response, so no body may begin like that. */
bool wire_next_answer(struct bytes *in, struct wire_answer *a);

#endif /* TESTS_LIB_WIRE_HTTP_WIRE_H */
