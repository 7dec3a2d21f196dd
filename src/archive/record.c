/* Lines of an archive. See record.h. */

#include "src/archive/record.h"

#include <inttypes.h>

#include "httpapi/pair_json.h"
#include "src/archive/names.h"
#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/kv/item.h"
#include "src/os/time_text.h"

/* Extra bytes that text_get_base64 reserves for a text. */
#define BASE64_ROOM 3

/* --- printing archive lines as JSON --- */

/* Append the revision that created the key, its version, and its lease. The
 * first two are left out for a new key. */
static void put_numbers(struct buf *b, const struct line *l)
{
    const struct kv_numbers *n = &l->pair.numbers;

    if (n->version != 1 || n->created != l->revision) {
        (void)buf_printf(b, ",\"created\":%" PRIu64 ",\"version\":%" PRIu64,
                         n->created, n->version);
    }
    if (n->lease != 0) {
        (void)buf_printf(b, ",\"lease\":\"%" PRIx64 "\",\"ttl\":%" PRIu64,
                         (uint64_t)n->lease, l->pair.ttl);
    }
}

/* Append l->latest, unless line_parse can derive it from l->second. */
static void put_latest(struct buf *b, const struct line *l)
{
    char time[TIME_TEXT_SIZE];

    if (l->latest > l->second || (l->kind == LINE_MARK && l->latest != 0)) {
        time_text_print(l->latest, time);
        (void)buf_printf(b, ",\"latest\":\"%s\"", time);
    }
}

void line_print(struct buf *b, const struct line *l)
{
    char time[TIME_TEXT_SIZE];

    (void)buf_append_byte(b, '{');
    if (l->second != 0) {
        time_text_print(l->second, time);
        (void)buf_printf(b, "\"time\":\"%s\",", time);
    }
    (void)buf_printf(b, "\"revision\":%" PRIu64, l->revision);
    if (line_is_change(l)) {
        pair_json_put_member(b, ',', "key", l->pair.key);
    }
    if (l->kind == LINE_PUT) {
        pair_json_put_member(b, ',', "value", l->pair.value);
    }
    if (l->by.len > 0) {
        pair_json_put_member(b, ',', "by", l->by);
    }
    if (l->kind == LINE_PUT) {
        put_numbers(b, l);
    }
    if (l->kind == LINE_USERS) {
        (void)buf_append_str(b, ",\"users_base64\":\"");
        text_put_base64(b, l->users);
        (void)buf_append_byte(b, '"');
    }
    if (l->sum != 0) {
        (void)buf_printf(b, ",\"sum\":\"%016" PRIx64 "\"", l->sum);
    }
    put_latest(b, l);
    if (l->is_expired) {
        (void)buf_append_str(b, ",\"expired\":true");
    }
    (void)buf_append_str(b, l->kind == LINE_BEGIN ? ",\"begins\":true}\n"
                            : l->is_followed      ? ",\"more\":true}\n"
                                                  : "}\n");
}

/* Fields of a JSON line that contain text. While a line is parsed, they are
 * stored as offsets in `b`, because `b` may move. */
enum part {
    PART_KEY,
    PART_VALUE,
    PART_BY,
    PART_USERS,
    N_PARTS
};

struct parsing {
    struct line *l;
    struct buf *b;
    struct {
        size_t at;
        size_t len;
        bool is_there;
    } parts[N_PARTS];
    bool ok;
};

/* Take a JSON field that contains text: "key", "value", "by" or "users". The
 * text may be in base64. Returns false for other fields. */
static bool take_part(struct parsing *p, const struct json_member *m)
{
    static const char *const names[N_PARTS] = {"key", "value", "by", "users"};
    static const char in_base64[] = "_base64";

    for (size_t i = 0; i < N_PARTS; i++) {
        size_t len = strlen(names[i]);
        size_t at = p->b->len;

        if (!m->is_string || !text_starts_with(m->name, names[i])) {
            continue;
        }
        if (m->name.len == len) {
            (void)buf_append(p->b, m->value.data, m->value.len);
        } else if (text_is(
                       (struct bytes){m->name.data + len, m->name.len - len},
                       in_base64)) {
            p->ok = text_get_base64(p->b, m->value) && p->ok;
        } else {
            continue;
        }
        p->ok = p->ok && !p->parts[i].is_there;
        p->parts[i].is_there = true;
        p->parts[i].at = at;
        p->parts[i].len = p->b->len - at;
        return true;
    }
    return false;
}

static bool take_number(struct line *l, const struct json_member *m)
{
    struct kv_numbers *n = &l->pair.numbers;
    uint64_t *to = text_is(m->name, "revision")  ? &l->revision
                   : text_is(m->name, "created") ? &n->created
                   : text_is(m->name, "version") ? &n->version
                   : text_is(m->name, "ttl")     ? &l->pair.ttl
                                                 : NULL;

    return to == NULL || text_get_u64(m->value, ARCHIVE_REVISION_MAX, to);
}

/* Take a field of the JSON object. Unknown fields are skipped, because later
 * releases may add some. */
static void take_member(void *ctx, const struct json_member *m)
{
    struct parsing *p = ctx;
    struct line *l = p->l;
    uint64_t lease = 0;

    if (take_part(p, m)) {
        return;
    }
    if (text_is(m->name, "time")) {
        p->ok = time_text_parse(m->value, 0, &l->second) && p->ok;
    } else if (text_is(m->name, "latest")) {
        p->ok = time_text_parse(m->value, 0, &l->latest) && p->ok;
    } else if (text_is(m->name, "lease")) {
        p->ok = text_get_hex(m->value, &lease) && p->ok;
        l->pair.numbers.lease = (int64_t)lease;
    } else if (text_is(m->name, "sum")) {
        p->ok = text_get_hex(m->value, &l->sum) && p->ok;
    } else if (text_is(m->name, "expired")) {
        l->is_expired = text_is(m->value, "true");
    } else if (text_is(m->name, "more")) {
        l->is_followed = text_is(m->value, "true");
    } else if (text_is(m->name, "begins")) {
        l->kind = LINE_BEGIN;
    } else {
        p->ok = take_number(l, m) && p->ok;
    }
}

static struct bytes part_of(const struct parsing *p, enum part i)
{
    struct bytes v = {0};

    if (p->parts[i].len > 0) {
        v = (struct bytes){p->b->data + p->parts[i].at, p->parts[i].len};
    }
    return v;
}

/* Set the key's revisions and version. The archive leaves them out if the
 * change has created the key. */
static void complete_put(struct line *l)
{
    struct kv_numbers *n = &l->pair.numbers;

    n->mod = l->revision;
    if (n->created == 0) {
        n->created = l->revision;
        n->version = 1;
    }
}

/* Return whether the change is valid. */
static bool is_possible(const struct line *l)
{
    const struct kv_numbers *n = &l->pair.numbers;

    return l->pair.key.len > 0 && l->pair.key.len < KEY_LEN_LIMIT &&
           l->pair.value.len <= VALUE_SIZE_LIMIT && n->created <= n->mod &&
           (l->kind == LINE_DELETION || n->version > 0);
}

/* Parse a line that parse_usual rejects. */
static bool parse_any(struct bytes text, struct buf *b, struct line *out)
{
    struct parsing p = {.l = out, .b = b, .ok = true};

    *out = (struct line){.kind = LINE_MARK};
    buf_reset(b);
    if (json_read_members(text, take_member, &p) < 0 || !p.ok || b->failed) {
        return false;
    }
    out->pair.key = part_of(&p, PART_KEY);
    out->pair.value = part_of(&p, PART_VALUE);
    out->by = part_of(&p, PART_BY);
    out->users = part_of(&p, PART_USERS);
    if (p.parts[PART_USERS].is_there) {
        out->kind = LINE_USERS;
    } else if (p.parts[PART_KEY].is_there) {
        out->kind = p.parts[PART_VALUE].is_there ? LINE_PUT : LINE_DELETION;
    }
    return true;
}

/* --- fast parsing of archive lines in their usual form ---
 *
 * Nearly all lines are marks and changes exactly as line_print writes them.
 * These functions parse them several times faster, and reject everything else.
 * `in` is the rest of the line. */

static bool take_word(struct bytes *in, const char *word)
{
    size_t len = strlen(word);

    if (in->len < len || memcmp(in->data, word, len) != 0) {
        return false;
    }
    *in = (struct bytes){in->data + len, in->len - len};
    return true;
}

/* Take the character after a backslash. */
static bool take_escaped(struct bytes *in, struct buf *b)
{
    static const char from[] = "\"\\nrt";
    static const char to[] = "\"\\\n\r\t";
    const char *at =
        in->len == 0 ? NULL : memchr(from, *in->data, sizeof(from) - 1);

    if (at == NULL) {
        return false;
    }
    *in = (struct bytes){in->data + 1, in->len - 1};
    return buf_append_byte(b, (uint8_t)to[at - from]) == 0;
}

/* Take the rest of a string and its final quote. *out refers to the line, or to
 * `b` if the string has escapes. */
static bool take_text(struct bytes *in, struct buf *b, struct bytes *out)
{
    size_t at = b->len;
    size_t n;

    while ((n = json_plain_len(*in)) < in->len) {
        struct bytes plain = {in->data, n};
        bool is_end = in->data[n] == '"';

        *in = (struct bytes){in->data + n + 1, in->len - n - 1};
        if (is_end && b->len == at) {
            *out = plain;
            return true;
        }
        (void)buf_append(b, plain.data, plain.len);
        if (is_end) {
            *out = (struct bytes){b->data + at, b->len - at};
            return true;
        }
        if (plain.data[n] != '\\' || !take_escaped(in, b)) {
            return false;
        }
    }
    return false;
}

/* Take a string in base64 and its final quote. */
static bool take_base64(struct bytes *in, struct buf *b, struct bytes *out)
{
    size_t at = b->len;
    struct bytes text;

    if (!take_text(in, b, &text) || b->len > at || !text_get_base64(b, text)) {
        return false;
    }
    *out = (struct bytes){b->data + at, b->len - at};
    return true;
}

/* If the next JSON field is `name`, take its text, which may be in base64.
 * Returns false if the text is invalid. */
static bool take_bytes(struct bytes *in, const char *name, struct buf *b,
                       struct bytes *out, bool *is_there)
{
    struct bytes rest = *in;
    bool ok = true;

    *is_there = take_word(&rest, name);
    if (*is_there) {
        ok = take_word(&rest, "\":\"")          ? take_text(&rest, b, out)
             : take_word(&rest, "_base64\":\"") ? take_base64(&rest, b, out)
                                                : false;
        *in = rest;
        out->data = out->len == 0 ? NULL : out->data;
    }
    return ok;
}

/* Take the numbers that put_numbers has written. */
static bool take_numbers(struct bytes *in, struct line *l)
{
    struct kv_numbers *n = &l->pair.numbers;
    const uint8_t *quote;
    uint64_t lease;

    if (take_word(in, ",\"created\":") &&
        (!text_take_u64(in, ARCHIVE_REVISION_MAX, &n->created) ||
         !take_word(in, ",\"version\":") ||
         !text_take_u64(in, ARCHIVE_REVISION_MAX, &n->version))) {
        return false;
    }
    if (!take_word(in, ",\"lease\":\"")) {
        return true;
    }
    quote = text_find(*in, '"');
    if (quote == NULL ||
        !text_get_hex((struct bytes){in->data, (size_t)(quote - in->data)},
                      &lease)) {
        return false;
    }
    n->lease = (int64_t)lease;
    *in = (struct bytes){quote, in->len - (size_t)(quote - in->data)};
    return take_word(in, "\",\"ttl\":") &&
           text_take_u64(in, ARCHIVE_REVISION_MAX, &l->pair.ttl);
}

/* Take a time and its final quote. */
static bool take_time(struct bytes *in, int64_t *out)
{
    struct bytes time = {in->data, TIME_TEXT_SIZE - 1};

    if (in->len < time.len || json_plain_len(time) < time.len ||
        !time_text_parse(time, 0, out)) {
        return false;
    }
    *in = (struct bytes){in->data + time.len, in->len - time.len};
    return take_word(in, "\"");
}

/* Take the time and the revision. */
static bool take_moment(struct bytes *in, struct line *l)
{
    if (take_word(in, "{\"time\":\"")) {
        if (!take_time(in, &l->second) || !take_word(in, ",\"revision\":")) {
            return false;
        }
    } else if (!take_word(in, "{\"revision\":")) {
        return false;
    }
    return text_take_u64(in, ARCHIVE_REVISION_MAX, &l->revision);
}

static bool parse_usual(struct bytes in, struct buf *b, struct line *out)
{
    bool has_key;
    bool has_value = false;
    bool has_author;

    *out = (struct line){.kind = LINE_MARK};
    buf_reset(b);
    /* Text does not get longer when it is decoded, so `b` will not move. */
    if (buf_reserve(b, in.len + BASE64_ROOM) == NULL ||
        !take_moment(&in, out) ||
        !take_bytes(&in, ",\"key", b, &out->pair.key, &has_key)) {
        return false;
    }
    if (has_key) {
        if (!take_bytes(&in, ",\"value", b, &out->pair.value, &has_value) ||
            !take_bytes(&in, ",\"by", b, &out->by, &has_author) ||
            (has_value && !take_numbers(&in, out))) {
            return false;
        }
        out->kind = has_value ? LINE_PUT : LINE_DELETION;
    }
    if (take_word(&in, ",\"latest\":\"") && !take_time(&in, &out->latest)) {
        return false;
    }
    out->is_expired = take_word(&in, ",\"expired\":true");
    out->is_followed = take_word(&in, ",\"more\":true");
    return text_is(in, "}");
}

/* --- parsing of archive lines --- */

bool line_parse(struct bytes text, struct buf *b, struct line *out)
{
    if (!parse_usual(text, b, out) && !parse_any(text, b, out)) {
        return false;
    }
    if (out->kind == LINE_PUT) {
        complete_put(out);
    }
    if (out->kind != LINE_MARK && out->latest < out->second) {
        out->latest = out->second;
    }
    return !line_is_change(out) || is_possible(out);
}

/* --- archive line as bytes: the struct, then what it refers to --- */

void line_pack(struct buf *b, const struct line *l)
{
    (void)buf_append(b, l, sizeof(*l));
    (void)buf_append(b, l->pair.key.data, l->pair.key.len);
    (void)buf_append(b, l->pair.value.data, l->pair.value.len);
    (void)buf_append(b, l->by.data, l->by.len);
    (void)buf_append(b, l->users.data, l->users.len);
}

static void point_to(struct bytes *in, struct bytes *part)
{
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
