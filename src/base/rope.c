/* An output buffer that refers to large values (see rope.h). We encode each
 * part of a value only when the sender asks for it. */

#include "src/base/rope.h"

#include "src/base/alloc.h"

void rope_init(struct rope *r, struct payer *payer)
{
    *r = (struct rope){.payer = payer};
}

void rope_reset(struct rope *r)
{
    if (r->n_loans > 0) {
        for (size_t i = 0; i < r->n_loans; i++) {
            shared_value_give_back(r->loans[i].value, r->payer);
        }
        xfree(r->loans);
        *r = (struct rope){.text = r->text, .payer = r->payer};
    }
    r->text_done = 0;
    buf_reset(&r->text);
}

void rope_release(struct rope *r)
{
    rope_reset(r);
    buf_release(&r->text);
}

void rope_lend(struct rope *r, struct shared_value *v, rope_encoder *encode)
{
    ASSERT(v->bytes.len > 0);
    shared_value_lend(v, r->payer);
    r->loans =
        xgrow(r->loans, &r->loans_cap, r->n_loans + 1, sizeof(*r->loans));
    r->loans[r->n_loans++] = (struct rope_loan){r->text.len, v, encode};
    r->lent += v->bytes.len;
}

static struct bytes take_from_value(struct rope *r, size_t max,
                                    struct buf *scratch)
{
    const struct rope_loan *l = &r->loans[r->loans_done];
    struct bytes part = {l->value->bytes.data + r->value_done,
                         l->value->bytes.len - r->value_done};

    ASSERT(max >= 3);
    if (part.len > max) {
        part.len = max / 3 * 3;
        r->value_done += part.len;
    } else {
        r->value_done = 0;
        r->loans_done++;
    }
    if (l->encode == nullptr) {
        return part;
    }
    buf_reset(scratch);
    l->encode(scratch, part);
    return buf_bytes(scratch);
}

struct bytes rope_take(struct rope *r, size_t max, struct buf *scratch)
{
    size_t from = r->text_done;

    ASSERT(!rope_is_done(r));
    r->text_done =
        r->loans_done < r->n_loans ? r->loans[r->loans_done].at : r->text.len;
    return from < r->text_done
               ? (struct bytes){r->text.data + from, r->text_done - from}
               : take_from_value(r, max, scratch);
}
