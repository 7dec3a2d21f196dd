/* Counts the comparisons and operations in an encoded transaction. A few bytes
 * can expand to a lot of memory when decoded, so callers count first. The
 * decoder is in command.c. */

#include "proto/command.h"
#include "proto/pb_wire.h"

/* Field numbers of a transaction's first and last list (see TXN_LISTS in
 * command.c). */
enum {
    LIST_COMPARES = 1,
    LIST_FAILURE = 3,
};

static size_t count_elements(struct bytes txn, unsigned depth);

static size_t count_inner_elements(struct bytes op, unsigned depth)
{
    struct pb_reader r = pb_reader_of(op);
    struct pb_field f;
    size_t n = 0;

    while (depth < TXN_DEPTH_MAX && pb_next(&r, &f) > 0) {
        if (f.number == TXN_OP_TXN && f.wire == PB_BYTES) {
            n += count_elements(f.bytes, depth + 1);
        }
    }
    return n;
}

/* We stop at a malformed field, because the decoder stops there, too. */
static size_t count_elements(struct bytes txn, unsigned depth)
{
    struct pb_reader r = pb_reader_of(txn);
    struct pb_field f;
    size_t n = 0;

    while (pb_next(&r, &f) > 0) {
        if (f.number > LIST_FAILURE || f.wire != PB_BYTES) {
            continue;
        }
        n++;
        if (f.number != LIST_COMPARES) {
            n += count_inner_elements(f.bytes, depth);
        }
    }
    return n;
}

size_t txn_count_elements(struct bytes in)
{
    return count_elements(in, 0);
}
