/* A rope is an output buffer that refers to large values instead of copying
 * them. We call each such reference a loan: the rope borrows a shared value
 * (shared_value.h), which stays alive until the rope gives it back.
 *
 * The writer appends ordinary output to `text`, and inserts values with
 * rope_lend. The sender then takes the output in pieces, as fast as the client
 * reads. So if a thousand clients receive the same value, we hold a thousand
 * small pieces rather than a thousand copies. */

#ifndef SRC_BASE_ROPE_H
#define SRC_BASE_ROPE_H

#include "src/base/buf.h"
#include "src/base/shared_value.h"

/* Encodes part of a value for output, for example in base64, and appends it to
 * `b`. */
typedef void rope_encoder(struct buf *b, struct bytes part);

/* A loan is a reference to a value that belongs at some place in the text. */
struct rope_loan {
    size_t at; /* offset in the text where the value goes */
    struct shared_value *value;
    rope_encoder *encode; /* NULL if the value is sent as it is */
};

struct rope {
    struct buf text;
    struct payer *payer;     /* borrowed; may be NULL */
    struct rope_loan *loans; /* the inserted values, in order; owned */
    size_t n_loans;
    size_t loans_cap;
    size_t lent; /* total size of those values, before encoding */

    /* How much of the output rope_take has already returned. */
    size_t text_done;
    size_t loans_done;
    size_t value_done; /* offset in the value loans[loans_done] */
};

void rope_init(struct rope *r, struct payer *payer);

/* Empty the rope, and drop its references to values. rope_reset keeps the text
 * buffer for reuse, while rope_release frees it. */
void rope_reset(struct rope *r);
void rope_release(struct rope *r);

/* Append a reference to the value `v`, which must not be empty. */
void rope_lend(struct rope *r, struct shared_value *v, rope_encoder *encode);

/* Return the length of the output, counting values at their size before
 * encoding. */
static inline size_t rope_len(const struct rope *r)
{
    return r->text.len + r->lent;
}

/* Return how much memory the rope takes, not counting the values that it refers
 * to. */
static inline size_t rope_bytes(const struct rope *r)
{
    return r->text.cap + r->loans_cap * sizeof(*r->loans);
}

/* Return whether rope_take has returned all the output. */
static inline bool rope_is_done(const struct rope *r)
{
    return r->text_done == r->text.len && r->loans_done == r->n_loans;
}

/* Return the next piece of output. This is either the text up to the next
 * value, or up to `max` bytes of that value. We cut values at multiples of 3
 * bytes, so that each part can be encoded in base64 separately.
 *
 * Encoded parts are written to `scratch`, which may be NULL if no value has an
 * encoder. The piece is valid until the rope or `scratch` changes. */
struct bytes rope_take(struct rope *r, size_t max, struct buf *scratch);

#endif /* SRC_BASE_ROPE_H */
