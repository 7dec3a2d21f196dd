/* Converts protobuf messages to JSON and back, using protobuf-c's descriptors.
 * These functions do no I/O.
 *
 *   bytes                 base64 text; we read both alphabets
 *   64-bit integers       written as text; read as text or number
 *   enums                 written as names; read as names or numbers
 *   fields with defaults  left out; null is read as the default
 *   unknown fields        skipped, because newer clients send them
 *
 * We write field names as they appear in the .proto file, and also accept them
 * in lowerCamelCase. An integer may be given with a zero fraction or an
 * exponent, such as 1e2.
 *
 * Counterpart: ProtoJSON (protobuf.dev/programming-guides/json), as Go's
 * protojson implements it for etcd's gateway. Differs: we refuse an unknown
 * enum name instead of reading it as the default. */

#ifndef SRC_RPC_PROTO_JSON_H
#define SRC_RPC_PROTO_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "src/base/buf.h"
#include "src/base/err.h"

/* Parse the JSON object at the start of *in, and advance *in past it. We append
 * the object to `out` as an encoded protobuf message of type `d`. The caller
 * must have checked that *in is valid UTF-8.
 *
 * Returns ERR_MALFORMED, with the reason in `em`, if the object is invalid,
 * repeats a field, or sets two members of a oneof. */
MUST_CHECK int json_read_message(const ProtobufCMessageDescriptor *d,
                                 struct bytes *in, struct buf *out,
                                 struct errmsg *em);

/* The writer keeps one of these for each nested message that it is in. */
struct json_level {
    struct json_level *outer; /* NULL for the outermost message */
    /* The next deeper level, or NULL. It is owned, and we keep it after its
     * message has ended, so that a long array needs no allocations. */
    struct json_level *inner;
    const ProtobufCMessageDescriptor *d;
    uint64_t left;  /* bytes left; unused for the outermost message */
    uint32_t array; /* number of the field whose array is open, or 0 */
    bool has_fields;
};

/* Converts a protobuf message to JSON, one piece at a time. */
struct json_writer {
    struct buf *out; /* NULL if we only measure the text */
    size_t measured; /* length of the text so far, if `out` is NULL */
    struct json_level message;
    struct json_level *in; /* the innermost message that is still open */
    uint64_t bytes_left;   /* bytes left in the current `bytes` field */
};

/* Begin a message of type `d`, whose text we append to `out`. If `out` is NULL,
 * we write nothing, and w->measured has the length of the text after
 * json_end. */
void json_begin(struct json_writer *w, const ProtobufCMessageDescriptor *d,
                struct buf *out);

/* Convert the next piece of the encoded message. A piece may end inside a
 * nested message, or inside a `bytes` field after a multiple of 3 bytes. It
 * must not end inside any other field. All values of a repeated field must be
 * adjacent. */
void json_write_fields(struct json_writer *w, struct bytes fields);
void json_end(struct json_writer *w);

/* Free a writer without finishing its message. It is safe to call this
 * after json_end, or on a zeroed writer. */
void json_abandon(struct json_writer *w);

#endif /* SRC_RPC_PROTO_JSON_H */
