/* Output for a client that refers to large values instead of containing them.
 *
 * A writer appends to `text`, and inserts values with rope_lend. The sender
 * then takes the output in pieces, as fast as the client reads. A thousand
 * clients that receive one value thus hold a thousand pieces, not a thousand
 * copies. */

#ifndef SRC_BASE_ROPE_H
#define SRC_BASE_ROPE_H

#include "src/base/buf.h"
#include "src/base/shared_value.h"

/* Appends a part of a value to `b`, in the encoding of the output. */
typedef void rope_encoder(struct buf *b, struct bytes part);

struct rope_loan {
    size_t at; /* place of the value in the text */
    struct shared_value *value;
    rope_encoder *encode; /* NULL if the value is sent as it is */
};

struct rope {
    struct buf text;
    struct payer *payer;     /* borrowed; may be NULL */
    struct rope_loan *loans; /* owned */
    size_t n_loans;
    size_t loans_cap;
    size_t lent; /* size of the values in `loans`, before their encoding */

    /* What rope_take has passed. */
    size_t text_done;
    size_t loans_done;
    size_t value_done; /* bytes of the value loans[loans_done] */
};

void rope_init(struct rope *r, struct payer *payer);

/* Empty the rope, and give back its values. rope_reset keeps the memory of the
 * text. */
void rope_reset(struct rope *r);
void rope_release(struct rope *r);

/* Insert a value, which is not empty, at the end of the text. */
void rope_lend(struct rope *r, struct shared_value *v, rope_encoder *encode);

/* Return the length of the output, without the effect of encoders. */
static inline size_t rope_len(const struct rope *r)
{
    return r->text.len + r->lent;
}

/* Return the memory of the rope, without its values. */
static inline size_t rope_bytes(const struct rope *r)
{
    return r->text.cap + r->loans_cap * sizeof(*r->loans);
}

/* Return whether rope_take has passed all output. */
static inline bool rope_is_done(const struct rope *r)
{
    return r->text_done == r->text.len && r->loans_done == r->n_loans;
}

/* Return the next piece of the output: the text up to the next value, or up to
 * `max` bytes of this value. Values are cut at multiples of 3 bytes, so that
 * their parts can be encoded in base64. `scratch` receives the output of an
 * encoder, and may be NULL if there is none. The piece is valid until the rope
 * or `scratch` changes. */
struct bytes rope_take(struct rope *r, size_t max, struct buf *scratch);

#endif /* SRC_BASE_ROPE_H */
