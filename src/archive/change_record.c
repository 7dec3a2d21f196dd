/* Prints and parses the lines of archive files as JSON (see change_record.h).
 * We can also pack a line into a buffer, for use inside this process. */

#include "src/archive/change_record.h"

#include <inttypes.h>

#include "httpapi/pair_json.h"
#include "src/archive/file_names.h"
#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/kv/item.h"
#include "src/os/time_text.h"

/* text_get_base64 reserves this many bytes more than it needs. */
#define BASE64_ROOM 3

/* JSON needs six bytes for a control character. To limit the memory for writing
 * a file, we switch to base64 if a key or value has many of them. It may have
 * CONTROLS_MIN, plus one for every CONTROLS_SHARE bytes. */
#define CONTROLS_MIN   16
#define CONTROLS_SHARE 16

/* --- printing archive lines as JSON --- */

/* Append the key's creation revision, its version and its lease. For a new key
 * we leave out the first two, because the parser can derive them. */
static void put_numbers(struct buf *b, const struct line *l)
{
    const struct kv_numbers *n = &l->pair.numbers;

    if (n->version != 1 || n->created != l->revision) {
        pair_json_put_number(b, ",\"created\":", n->created);
        pair_json_put_number(b, ",\"version\":", n->version);
    }
    if (n->lease != 0) {
        buf_printf(b, ",\"lease\":\"%" PRIx64 "\",\"ttl\":%" PRIu64,
                   (uint64_t)n->lease, l->pair.ttl);
    }
}

/* Append l->latest, unless line_parse can derive it from l->second. */
static void put_latest(struct buf *b, const struct line *l)
{
    char time[TIME_TEXT_SIZE];

    if (l->latest > l->second || (l->kind == LINE_MARK && l->latest != 0)) {
        time_text_print(l->latest, time);
        buf_printf(b, ",\"latest\":\"%s\"", time);
    }
}

/* Return whether `v` has so many control characters that it would grow too much
 * as a JSON string. Tabs and line breaks do not count, because they have short
 * escapes. */
static bool swells_as_text(struct bytes v)
{
    size_t n_controls = 0;

    for (size_t i = 0; i < v.len; i++) {
        uint8_t c = v.data[i];
        bool is_space = c == '\n' || c == '\r' || c == '\t';

        n_controls += (c < ' ' && !is_space) || c == 0x7f;
    }
    return n_controls > CONTROLS_MIN + v.len / CONTROLS_SHARE;
}

static void put_line_member(struct buf *b, const char *name, struct bytes v)
{
    if (swells_as_text(v)) {
        buf_printf(b, ",\"%s_base64\":\"", name);
        text_put_base64(b, v);
        buf_append_byte(b, '"');
    } else {
        pair_json_put_member(b, ',', name, v);
    }
}

void line_print(struct buf *b, const struct line *l)
{
    char time[TIME_TEXT_SIZE];

    buf_append_byte(b, '{');
    if (l->second != 0) {
        time_text_print(l->second, time);
        buf_append_str(b, "\"time\":\"");
        buf_append_str(b, time);
        buf_append_str(b, "\",");
    }
    pair_json_put_number(b, "\"revision\":", l->revision);
    if (line_is_change(l)) {
        put_line_member(b, "key", l->pair.key);
    }
    if (l->kind == LINE_PUT) {
        put_line_member(b, "value", l->pair.value);
    }
    if (l->by.len > 0) {
        pair_json_put_member(b, ',', "by", l->by);
    }
    if (l->kind == LINE_PUT) {
        put_numbers(b, l);
    }
    if (l->kind == LINE_USERS) {
        buf_append_str(b, ",\"users_base64\":\"");
        text_put_base64(b, l->users);
        buf_append_byte(b, '"');
    }
    if (l->sum != 0) {
        buf_printf(b, ",\"sum\":\"%016" PRIx64 "\"", l->sum);
    }
    put_latest(b, l);
    if (l->is_expired) {
        buf_append_str(b, ",\"expired\":true");
    }
    if (l->kind == LINE_BEGIN) {
        buf_append_str(b, ",\"begins\":true");
    } else if (l->is_followed) {
        buf_append_str(b, ",\"more\":true");
    }
    buf_append_str(b, "}\n");
}

/* --- parsing archive lines ---
 *
 * A restore spends most of its time here, so we avoid copying strings unless
 * they contain escapes. */

struct parsing {
    struct json_reader r;
    struct line *l;
    /* We reserve room in m->text for the whole line, so pointers into it stay
     * valid while we parse. */
    struct line_memory *m;
    bool has_key;
    bool has_value;
    bool has_by;
    bool has_users;
};

static inline bool take_char(struct json_reader *r, char c)
{
    if (r->p < r->end && *r->p == (uint8_t)c) {
        r->p++;
        return true;
    }
    return json_take(r, c);
}

/* Parse a string field, and decode it if it is in base64. Sets *is_there. Fails
 * if that was already set, because a field may appear only once in a line. */
static bool take_bytes(struct parsing *p, bool is_base64, struct bytes *out,
                       bool *is_there)
{
    struct buf *b = &p->m->text;
    size_t at = b->len;

    if (*is_there || json_borrow_string(&p->r, out) < 0) {
        return false;
    }
    *is_there = true;
    if (!is_base64 && out->data != p->r.text.data) {
        return true; /* *out points into the input, and needs no copy */
    }
    bool ok = is_base64 ? text_get_base64(b, *out)
                        : buf_append(b, out->data, out->len) >= 0;

    if (ok) {
        *out = (struct bytes){b->data + at, b->len - at};
    }
    return ok;
}

static bool take_number(struct json_reader *r, uint64_t *out)
{
    json_skip_space(r);
    struct bytes rest = {r->p, (size_t)(r->end - r->p)};
    bool ok = text_take_u64(&rest, ARCHIVE_REVISION_MAX, out);

    r->p = rest.data;
    return ok;
}

static bool take_hex(struct json_reader *r, uint64_t *out)
{
    struct bytes text;

    return json_borrow_string(r, &text) == 0 && text_get_hex(text, out);
}

static bool take_time(struct parsing *p, int64_t *out)
{
    struct line_memory *m = p->m;
    const uint8_t *start = p->r.p;
    struct bytes text;

    if (m->second != 0 && (size_t)(p->r.end - start) >= sizeof(m->time) &&
        memcmp(start, m->time, sizeof(m->time)) == 0) {
        p->r.p += sizeof(m->time);
        *out = m->second;
        return true;
    }
    bool ok =
        json_borrow_string(&p->r, &text) == 0 && time_text_parse(text, 0, out);

    if (ok && (size_t)(p->r.p - start) == sizeof(m->time)) {
        memcpy(m->time, start, sizeof(m->time));
        m->second = *out;
    }
    return ok;
}

static bool take_flag(struct json_reader *r, bool *out)
{
    *out = json_take_word(r, "true");
    return *out || json_skip_value(r, nullptr) == 0;
}

/* Like text_is, but for a string literal, so that the compiler can inline the
 * comparison. */
#define IS(name, word)                                                         \
    ((name).len == sizeof(word) - 1 &&                                         \
     memcmp((name).data, word, sizeof(word) - 1) == 0)

/* Parse the value of the field `name`. We skip unknown fields, because later
 * releases may add some. */
static bool take_field(struct parsing *p, struct bytes name)
{
    struct json_reader *r = &p->r;
    struct line *l = p->l;
    struct kv_numbers *n = &l->pair.numbers;

    if (IS(name, "key") || IS(name, "key_base64")) {
        return take_bytes(p, !IS(name, "key"), &l->pair.key, &p->has_key);
    }
    if (IS(name, "value") || IS(name, "value_base64")) {
        return take_bytes(p, !IS(name, "value"), &l->pair.value, &p->has_value);
    }
    if (IS(name, "by") || IS(name, "by_base64")) {
        return take_bytes(p, !IS(name, "by"), &l->by, &p->has_by);
    }
    if (IS(name, "begins")) {
        l->kind = LINE_BEGIN;
    }
    if (IS(name, "time")) {
        return take_time(p, &l->second);
    }
    if (IS(name, "revision")) {
        return take_number(r, &l->revision);
    }
    if (IS(name, "created")) {
        return take_number(r, &n->created);
    }
    if (IS(name, "version")) {
        return take_number(r, &n->version);
    }
    if (IS(name, "lease")) {
        return take_hex(r, (uint64_t *)&n->lease);
    }
    if (IS(name, "ttl")) {
        return take_number(r, &l->pair.ttl);
    }
    if (IS(name, "latest")) {
        return take_time(p, &l->latest);
    }
    if (IS(name, "more")) {
        return take_flag(r, &l->is_followed);
    }
    if (IS(name, "expired")) {
        return take_flag(r, &l->is_expired);
    }
    if (IS(name, "sum")) {
        return take_hex(r, &l->sum);
    }
    if (IS(name, "users_base64")) {
        return take_bytes(p, true, &l->users, &p->has_users);
    }
    return json_skip_value(r, nullptr) == 0;
}

static bool take_object(struct parsing *p)
{
    struct bytes name;
    bool ok = take_char(&p->r, '{');

    do {
        ok = ok && json_borrow_string(&p->r, &name) == 0 &&
             take_char(&p->r, ':') && take_field(p, name);
    } while (ok && take_char(&p->r, ','));
    return ok && take_char(&p->r, '}') && json_take_end(&p->r) == 0;
}

/* A line leaves out some of a key's numbers if they can be derived. Fill them
 * in, and return whether the change is valid. */
static bool complete_change(struct line *l)
{
    struct kv_numbers *n = &l->pair.numbers;

    ASSERT(line_is_change(l));
    if (l->kind == LINE_PUT) {
        n->mod = l->revision;
        if (n->created == 0) {
            n->version = 1;
            n->created = l->revision;
        }
    }
    return l->pair.key.len > 0 && l->pair.key.len < KEY_LEN_LIMIT &&
           l->pair.value.len <= VALUE_SIZE_LIMIT && n->created <= n->mod &&
           (l->kind == LINE_DELETION || n->version > 0);
}

/* A line does not state its kind, so we tell it from the fields it has. */
static enum line_kind kind_by_fields(const struct parsing *p)
{
    if (p->has_users) {
        return LINE_USERS;
    }
    if (!p->has_key) {
        return p->l->kind; /* LINE_MARK or LINE_BEGIN */
    }
    return p->has_value ? LINE_PUT : LINE_DELETION;
}

void line_memory_release(struct line_memory *m)
{
    buf_release(&m->text);
    buf_release(&m->unescaped);
}

bool line_parse(struct bytes text, struct line_memory *m, struct line *out)
{
    struct parsing p = {.l = out, .m = m};
    struct buf *b = &m->text;

    *out = (struct line){.kind = LINE_MARK};
    buf_reset(b);
    json_init(&p.r, text, nullptr);
    p.r.text = m->unescaped;
    /* Decoding never makes a string longer, so this is room for all strings in
     * the line. */
    bool ok =
        buf_reserve(b, text.len + BASE64_ROOM) != nullptr && take_object(&p);

    m->unescaped = p.r.text;
    out->kind = kind_by_fields(&p);
    if (out->kind != LINE_MARK && out->latest < out->second) {
        out->latest = out->second;
    }
    return ok && (!line_is_change(out) || complete_change(out));
}

/* --- packing a line: first the struct, then its strings --- */

void line_pack(struct buf *b, const struct line *l)
{
    buf_append(b, l, sizeof(*l));
    buf_append(b, l->pair.key.data, l->pair.key.len);
    buf_append(b, l->pair.value.data, l->pair.value.len);
    buf_append(b, l->by.data, l->by.len);
    buf_append(b, l->users.data, l->users.len);
}

static void point_to(struct bytes *in, struct bytes *part)
{
    ASSERT(part->len <= in->len);
    part->data = in->data;
    in->data += part->len;
    in->len -= part->len;
}

bool line_unpack(struct bytes *in, struct line *out)
{
    if (in->len == 0) {
        return false;
    }
    ASSERT(in->len >= sizeof(*out));
    memcpy(out, in->data, sizeof(*out));
    in->data += sizeof(*out);
    in->len -= sizeof(*out);
    point_to(in, &out->pair.key);
    point_to(in, &out->pair.value);
    point_to(in, &out->by);
    point_to(in, &out->users);
    return true;
}
