/* Implements the table of applied writes (dedup.h).
 *
 * In a saved state, the table starts with dropped_at. Each session follows as
 * id, used_at, whole_at, floor, the length of its bitmap, and the bitmap. */

#include "src/lib/member/dedup.h"

#include "src/base/alloc.h"
#include "src/base/endian.h"

/* A write's number may be at most this far above its session's floor. This
 * limits the bitmap to 128 MiB. */
#define SPAN_MAX (UINT64_C(1) << 30)

struct dedup_session {
    uint64_t id;
    uint64_t used_at; /* index of the session's latest log entry */
    /* The bitmap has every write that was applied after this index. Earlier
     * writes may be missing if we once dropped this session. */
    uint64_t whole_at;
    uint64_t floor;
    /* One bit per write number, set if we have applied that write. The bitmap
     * starts at `floor`, rounded down to a multiple of 8. */
    struct buf bits;
};

void dedup_tag_put(uint8_t *p, const struct dedup_tag *t)
{
    put_be(p, t->session, 8);
    put_be(p + 8, t->number, 8);
    put_be(p + 16, t->floor, 8);
    put_be(p + 24, t->since, 8);
}

struct dedup_tag dedup_tag_get(const uint8_t *p)
{
    return (struct dedup_tag){get_be(p, 8), get_be(p + 8, 8), get_be(p + 16, 8),
                              get_be(p + 24, 8)};
}

/* --- recording writes --- */

static struct dedup_session *add_session(struct dedup_table *t)
{
    struct dedup_session *s = t->items;

    if (t->n < DEDUP_SESSIONS_MAX) {
        t->items = xrealloc_array(t->items, t->n + 1, sizeof(*t->items));
        s = &t->items[t->n++];
    } else {
        for (size_t i = 0; i < t->n; i++) {
            s = t->items[i].used_at < s->used_at ? &t->items[i] : s;
        }
        t->dropped_at = s->used_at;
        buf_release(&s->bits);
    }
    *s = (struct dedup_session){.whole_at = t->dropped_at};
    return s;
}

static struct dedup_session *session_of(struct dedup_table *t, uint64_t id)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->items[i].id == id) {
            return &t->items[i];
        }
    }
    struct dedup_session *s = add_session(t);

    s->id = id;
    return s;
}

static void raise_floor(struct dedup_session *s, uint64_t floor)
{
    size_t n = (size_t)min_u64(floor / 8 - s->floor / 8, s->bits.len);

    if (n > 0) {
        s->bits.len -= n;
        memmove(s->bits.data, s->bits.data + n, s->bits.len);
    }
    s->floor = floor;
}

enum dedup_verdict dedup_record(struct dedup_table *t,
                                const struct dedup_tag *tag, uint64_t index)
{
    struct dedup_session *s = session_of(t, tag->session);

    s->used_at = index;
    raise_floor(s, max_u64(s->floor, tag->floor));
    if (tag->number < s->floor) {
        return DEDUP_REPEATED;
    }
    if (tag->since < s->whole_at || tag->number - s->floor > SPAN_MAX) {
        return DEDUP_TOO_LATE;
    }
    size_t at = (size_t)(tag->number / 8 - s->floor / 8);
    uint8_t bit = (uint8_t)(1u << tag->number % 8);

    while (s->bits.len <= at) {
        buf_append_byte(&s->bits, 0);
    }
    bool was_set = (s->bits.data[at] & bit) != 0;

    s->bits.data[at] |= bit;
    return was_set ? DEDUP_REPEATED : DEDUP_FIRST;
}

/* --- the table in a saved state --- */

static void once_put(struct buf *out, uint64_t number)
{
    uint8_t bytes[8];

    put_be(bytes, number, sizeof(bytes));
    buf_append(out, bytes, sizeof(bytes));
}

static bool once_take(struct bytes *in, uint64_t *out)
{
    if (in->len < 8) {
        return false;
    }
    *out = get_be(in->data, 8);
    *in = (struct bytes){in->data + 8, in->len - 8};
    return true;
}

void dedup_encode(const struct dedup_table *t, struct buf *out)
{
    once_put(out, t->dropped_at);
    for (size_t i = 0; i < t->n; i++) {
        const struct dedup_session *s = &t->items[i];

        once_put(out, s->id);
        once_put(out, s->used_at);
        once_put(out, s->whole_at);
        once_put(out, s->floor);
        once_put(out, s->bits.len);
        buf_append(out, s->bits.data, s->bits.len);
    }
}

bool dedup_decode(struct bytes in, struct dedup_table *out)
{
    bool ok = once_take(&in, &out->dropped_at);

    while (ok && in.len > 0 && out->n < DEDUP_SESSIONS_MAX) {
        struct dedup_session *s = add_session(out);
        uint64_t len;

        ok = once_take(&in, &s->id) && once_take(&in, &s->used_at) &&
             once_take(&in, &s->whole_at) && once_take(&in, &s->floor) &&
             once_take(&in, &len) && len <= in.len;
        if (ok) {
            buf_append(&s->bits, in.data, (size_t)len);
            in = (struct bytes){in.data + len, in.len - (size_t)len};
        }
    }
    return ok && in.len == 0;
}

void dedup_release(struct dedup_table *t)
{
    for (size_t i = 0; i < t->n; i++) {
        buf_release(&t->items[i].bits);
    }
    xfree(t->items);
    *t = (struct dedup_table){};
}
