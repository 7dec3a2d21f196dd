/* JSON for protobuf messages, and back, based on the descriptors of protobuf-c.
 *
 *   bytes                 text in base64, in either alphabet
 *   64-bit integers       written as text; read as text or number
 *   enums                 names; read as names or numbers
 *   fields with defaults  left out; null is read as the default
 *   unknown fields        skipped, because newer clients send them
 *
 * Names are those of the .proto file; the lowerCamelCase form is read, too. A
 * whole number can have a fraction of zeros or an exponent, such as 1e2. The
 * functions do no I/O.
 *
 * Counterpart: ProtoJSON (protobuf.dev/programming-guides/json), as Go's
 * protojson implements it for etcd's gateway. Differs: an unknown enum name is
 * refused instead of read as the default. */

#ifndef SRC_RPC_PROTO_JSON_H
#define SRC_RPC_PROTO_JSON_H

#include <protobuf-c/protobuf-c.h>

#include "src/base/buf.h"
#include "src/base/err.h"

/* Read the JSON object at the beginning of *in, and append it to `out` as an
 * encoded protobuf message of the type `d`. Then remove the object from *in.
 * Returns ERR_MALFORMED, with the reason in `em`, if the object is not valid,
 * has a field twice, or has two members of a oneof. The caller has checked that
 * *in is valid UTF-8. */
MUST_CHECK int json_read_message(const ProtobufCMessageDescriptor *d,
                                 struct bytes *in, struct buf *out,
                                 struct errmsg *em);

/* State of one nesting level of the message that is being written. */
struct json_level {
    struct json_level *outer; /* NULL for the outermost message */
    const ProtobufCMessageDescriptor *d;
    uint64_t left;  /* bytes still to come; unused in the outermost message */
    uint32_t array; /* field whose array is being written, or 0 */
    bool has_fields;
};

/* Writes a message as JSON piece by piece. */
struct json_writer {
    struct buf *out;
    struct json_level message;
    struct json_level *in; /* innermost message that is not complete */
    uint64_t bytes_left;   /* of a field of the type bytes that has begun */
    /* If this is set, we do not write the base64 of such fields, but only add
     * its length to *skipped. */
    size_t *skipped;
};

void json_begin(struct json_writer *w, const ProtobufCMessageDescriptor *d,
                struct buf *out);

/* Write the next fields of the message. `fields` may end within a nested
 * message, or after a multiple of 3 bytes of a field of the type bytes, but not
 * within any other field. The values of a repeated field must follow each
 * other. */
void json_write_fields(struct json_writer *w, struct bytes fields);
void json_end(struct json_writer *w);

/* Free the writer of an incomplete message. Call this instead of json_end. */
void json_abandon(struct json_writer *w);

/* Finds out how long a message is in JSON, without keeping the text. */
struct json_meter {
    struct json_writer writer;
    struct buf out; /* text of the last field */
    size_t len;     /* length of the text before it */
};

/* These work like the functions of a writer. json_meter_end returns the length
 * in bytes. json_meter_abandon may also be called after it. */
void json_meter_begin(struct json_meter *m,
                      const ProtobufCMessageDescriptor *d);
void json_meter_add(struct json_meter *m, struct bytes fields);
size_t json_meter_end(struct json_meter *m);
void json_meter_abandon(struct json_meter *m);

#endif /* SRC_RPC_PROTO_JSON_H */
