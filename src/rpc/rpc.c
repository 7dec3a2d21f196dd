/* Helpers for rpc.h. They send a rope as a message, decode a request, and look
 * inside one without decoding all of it. */

#include "src/rpc/rpc.h"

#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/rope.h"
#include "src/base/text.h"
#include "src/rpc/proto_json.h"

/* Decoding a request may allocate its own size, plus this much. That is enough
 * for a thousand fields, and the requests that we decode have a handful. */
#define UNPACK_ROOM (128 * KiB)

/* What malloc needs for each block, besides the bytes that we ask for. */
#define BLOCK_OVERHEAD 32

static size_t json_len_of(const ProtobufCMessageDescriptor *d,
                          const struct rope *r)
{
    /* Work on a shallow copy, so that rope_take does not advance the
     * original. */
    struct rope rest = *r;
    struct json_writer meter;

    json_begin(&meter, d, nullptr);
    while (!rope_is_done(&rest)) {
        json_write_fields(&meter, rope_take(&rest, SIZE_MAX, nullptr));
    }
    json_end(&meter);
    return meter.measured;
}

void rpc_begin_rope(struct rpc_call *call, const struct rope *r)
{
    rpc_begin_measured(
        call, rope_len(r),
        rpc_needs_json_len(call) ? json_len_of(call->method->answer, r) : 0);
}

bool rpc_write_rope(struct rpc_call *call, struct rope *r)
{
    while (!rope_is_done(r)) {
        if (!rpc_has_room(call)) {
            return false;
        }
        rpc_write(call, rope_take(r, rpc_piece(call), nullptr));
    }
    return true;
}

/* Allocate memory for protobuf-c. `budget` points to the bytes that are left.
 * We never give any back, so it limits the time for decoding, too. */
static void *allocate_within(void *budget, size_t size)
{
    size_t *left = budget;

    if (size > *left || *left - size < BLOCK_OVERHEAD) {
        return nullptr;
    }
    *left -= size + BLOCK_OVERHEAD;
    return xmalloc(size);
}

static void free_block(void *budget, void *block)
{
    (void)budget;
    xfree(block);
}

/* protobuf-c keeps a record of each field, even an unknown one. A field can be
 * as short as two bytes, so without a budget a request could take fifty times
 * its size. */
void *rpc_unpack(const struct rpc_call *call, struct bytes message)
{
    size_t budget = message.len + UNPACK_ROOM;
    ProtobufCAllocator allocator = {allocate_within, free_block, &budget};

    return protobuf_c_message_unpack(
        call->method->request, &allocator, message.len,
        message.data == nullptr ? (const uint8_t *)"" : message.data);
}

static bool has_strings(const ProtobufCMessageDescriptor *d)
{
    for (unsigned i = 0; d != nullptr && i < d->n_fields; i++) {
        if (d->fields[i].type == PROTOBUF_C_TYPE_STRING) {
            return true;
        }
    }
    return false;
}

bool rpc_has_valid_strings(const ProtobufCMessageDescriptor *d,
                           struct bytes message)
{
    struct pb_reader r = pb_reader_of(message);
    struct pb_field f;

    if (!has_strings(d)) {
        return true;
    }
    while (pb_next(&r, &f) > 0) {
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field(d, f.number);

        if (field != nullptr && field->type == PROTOBUF_C_TYPE_STRING &&
            (text_find(f.bytes, '\0') != nullptr || !text_is_utf8(f.bytes))) {
            return false;
        }
    }
    return true;
}

/* Search a message for a field called "key" or "name". We only look at `bytes`
 * fields, so we can never return a password, which is a string. */
static struct bytes find_key(const ProtobufCMessageDescriptor *d,
                             struct bytes message, unsigned depth_left)
{
    struct pb_reader r = pb_reader_of(message);
    struct bytes key = {nullptr, 0};
    struct pb_field f;

    while (key.len == 0 && pb_next(&r, &f) > 0) {
        const ProtobufCFieldDescriptor *field =
            protobuf_c_message_descriptor_get_field(d, f.number);

        if (field == nullptr || f.wire != PB_BYTES) {
            continue;
        }
        if (field->type == PROTOBUF_C_TYPE_MESSAGE && depth_left > 0) {
            key = find_key(field->descriptor, f.bytes, depth_left - 1);
        } else if (field->type == PROTOBUF_C_TYPE_BYTES &&
                   (strcmp(field->name, "key") == 0 ||
                    strcmp(field->name, "name") == 0)) {
            key = f.bytes;
        }
    }
    return key;
}

struct bytes rpc_first_key(const ProtobufCMessageDescriptor *d,
                           struct bytes message)
{
    return find_key(d, message, 4); /* deep enough for a nested transaction */
}
