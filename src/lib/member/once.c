/* Implements the table of applied writes (once.h).
 *
 * In a saved state, the table starts with dropped_at. Each session follows as
 * id, used_at, whole_at, floor, the length of its bitmap, and the bitmap. */

#include "src/lib/member/once.h"

#include "src/base/alloc.h"
#include "src/base/endian.h"

/* A write's number may be at most this far above its session's floor. This
 * limits the bitmap to 128 MiB. */
#define SPAN_MAX (UINT64_C(1) << 30)

struct once_session {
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

void once_tag_put(uint8_t *p, const struct once_tag *t)
{
    put_be(p, t->session, 8);
    put_be(p + 8, t->number, 8);
    put_be(p + 16, t->floor, 8);
    put_be(p + 24, t->since, 8);
}

struct once_tag once_tag_get(const uint8_t *p)
{
    return (struct once_tag){get_be(p, 8), get_be(p + 8, 8), get_be(p + 16, 8),
                             get_be(p + 24, 8)};
}

/* --- recording writes --- */

static struct once_session *add_session(struct once_table *t)
{
    struct once_session *s = t->items;

    if (t->n < ONCE_SESSIONS_MAX) {
        t->items = xrealloc_array(t->items, t->n + 1, sizeof(*t->items));
        s = &t->items[t->n++];
    } else {
        for (size_t i = 0; i < t->n; i++) {
            s = t->items[i].used_at < s->used_at ? &t->items[i] : s;
        }
        t->dropped_at = s->used_at;
        buf_release(&s->bits);
    }
    *s = (struct once_session){.whole_at = t->dropped_at};
    return s;
}

static struct once_session *session_of(struct once_table *t, uint64_t id)
{
    for (size_t i = 0; i < t->n; i++) {
        if (t->items[i].id == id) {
            return &t->items[i];
        }
    }
    struct once_session *s = add_session(t);

    s->id = id;
    return s;
}

static void raise_floor(struct once_session *s, uint64_t floor)
{
    size_t n = (size_t)min_u64(floor / 8 - s->floor / 8, s->bits.len);

    if (n > 0) {
        s->bits.len -= n;
        memmove(s->bits.data, s->bits.data + n, s->bits.len);
    }
    s->floor = floor;
}

enum once_verdict once_record(struct once_table *t, const struct once_tag *tag,
                              uint64_t index)
{
    struct once_session *s = session_of(t, tag->session);

    s->used_at = index;
    raise_floor(s, max_u64(s->floor, tag->floor));
    if (tag->number < s->floor) {
        return ONCE_REPEATED;
    }
    if (tag->since < s->whole_at || tag->number - s->floor > SPAN_MAX) {
        return ONCE_TOO_LATE;
    }
    size_t at = (size_t)(tag->number / 8 - s->floor / 8);
    uint8_t bit = (uint8_t)(1u << tag->number % 8);

    while (s->bits.len <= at) {
        buf_append_byte(&s->bits, 0);
    }
    bool was_set = (s->bits.data[at] & bit) != 0;

    s->bits.data[at] |= bit;
    return was_set ? ONCE_REPEATED : ONCE_FIRST;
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

void once_encode(const struct once_table *t, struct buf *out)
{
    once_put(out, t->dropped_at);
    for (size_t i = 0; i < t->n; i++) {
        const struct once_session *s = &t->items[i];

        once_put(out, s->id);
        once_put(out, s->used_at);
        once_put(out, s->whole_at);
        once_put(out, s->floor);
        once_put(out, s->bits.len);
        buf_append(out, s->bits.data, s->bits.len);
    }
}

bool once_decode(struct bytes in, struct once_table *out)
{
    bool ok = once_take(&in, &out->dropped_at);

    while (ok && in.len > 0 && out->n < ONCE_SESSIONS_MAX) {
        struct once_session *s = add_session(out);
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

void once_release(struct once_table *t)
{
    for (size_t i = 0; i < t->n; i++) {
        buf_release(&t->items[i].bits);
    }
    xfree(t->items);
    *t = (struct once_table){};
}
