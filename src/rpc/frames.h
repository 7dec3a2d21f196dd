/* The binary form of a stream from the gateway. Our own commands ask for it, so
 * that neither side has to pass a whole backup through base64 and JSON.
 *
 * Each message is one frame, as in gRPC:
 *
 *   1 byte    RPC_FRAME_MARK
 *   4 bytes   length of the message, big-endian
 *   the message in protobuf
 *
 * If the stream fails, the usual line of JSON follows the last frame. */

#ifndef SRC_RPC_FRAMES_H
#define SRC_RPC_FRAMES_H

/* A request asks for frames with this value in its Accept header. */
#define RPC_FRAMES_TYPE "application/vnd.raftexample.frames"

#define RPC_FRAME_MARK 0
#define RPC_FRAME_HEAD 5

#endif /* SRC_RPC_FRAMES_H */
