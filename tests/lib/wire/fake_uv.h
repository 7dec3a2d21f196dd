/* A fake libuv that works in memory, without sockets. It has only the functions
 * that src/net needs.
 *
 * A program that links fake_uv.o instead of libuv controls the other end of
 * each connection. Callbacks run only inside fake_uv_dial, fake_uv_give,
 * fake_uv_end_input and fake_uv_turn. As in libuv, a handle is not closed until
 * its close callback runs in a later turn.
 *
 * There is a single loop, and its time advances only in fake_uv_turn. */

#ifndef TESTS_LIB_WIRE_FAKE_UV_H
#define TESTS_LIB_WIRE_FAKE_UV_H

#include <uv.h>

#include "src/base/buf.h"

/* The test's end of a connection. */
struct fake_end {
    uv_stream_t *handle; /* handle of src/net; NULL once it is closed */
    struct buf got;      /* data written to the connection */
    size_t room;         /* bytes that can still be written */
    bool fin;            /* uv_shutdown was called */
    bool begun;          /* a connection opened by src/net is established */
};

void fake_uv_init(uv_loop_t *loop);

/* Release the loop. Aborts if a handle is not closed. */
void fake_uv_release(void);

/* Connect to the only listener. */
void fake_uv_dial(struct fake_end *end, size_t room);

/* Accept the next outgoing connection. Without this call, it is refused. */
void fake_uv_expect(struct fake_end *end, size_t room);
void fake_end_release(struct fake_end *end);

/* Send bytes to src/net. Returns how many it has read. */
size_t fake_uv_give(struct fake_end *end, struct bytes data);

/* Return the number of bytes that src/net has written to all connections. */
size_t fake_uv_written(void);

/* End the input with UV_EOF or an error. */
void fake_uv_end_input(struct fake_end *end, int rc);

/* Advance the time by `ms`, and run the callbacks of timers, connects, writes
 * and closes that are due. */
void fake_uv_turn(uint64_t ms);

#endif /* TESTS_LIB_WIRE_FAKE_UV_H */
