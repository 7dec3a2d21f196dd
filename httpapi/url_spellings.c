/* Generates the spellings of a path (see url_spellings.h). We first decode the
 * path into tokens, one per byte. Then we encode the tokens again in each of
 * the ways that the table `styles` lists. */

#include "httpapi/url_spellings.h"

#include <strings.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/base/text.h"

/* --- decoding a path into tokens --- */

enum kind {
    FIXED,   /* a byte that is the same in every spelling, such as "/" */
    LETTER,  /* part of a printable non-ASCII character */
    RAW,     /* any other byte that the client sent unescaped */
    ESCAPED, /* any other byte that the client sent as %XX */
};

#define UPPER_DIGITS "0123456789ABCDEF"
#define LOWER_DIGITS "0123456789abcdef"

struct token {
    uint8_t byte;
    uint8_t kind; /* one of the values of enum kind */
};

struct tokens {
    struct token *items;
    size_t n;
};

static void add_token(struct tokens *t, uint8_t byte, enum kind kind)
{
    t->items[t->n++] = (struct token){byte, (uint8_t)kind};
}

/* If `p` points at an escape such as %2F, return the byte that it encodes.
 * Otherwise return -1. */
static int read_escape(const uint8_t *p, const uint8_t *end)
{
    if (end - p < 3 || *p != '%' || text_hex_digit(p[1]) < 0 ||
        text_hex_digit(p[2]) < 0) {
        return -1;
    }
    return text_hex_digit(p[1]) << 4 | text_hex_digit(p[2]);
}

/* Write `byte` to `out` in the form %XX, and return the position after it. */
static uint8_t *put_percent_escape(uint8_t *out, uint8_t byte,
                                   const char *digits)
{
    out[0] = '%';
    out[1] = (uint8_t)digits[byte >> 4];
    out[2] = (uint8_t)digits[byte & 15];
    return out + 3;
}

static void add_escape(struct tokens *t, uint8_t byte)
{
    uint8_t escape[3];

    (void)put_percent_escape(escape, byte, UPPER_DIGITS);
    for (size_t i = 0; i < sizeof(escape); i++) {
        add_token(t, escape[i], FIXED);
    }
}

static void read_target(struct tokens *t, struct bytes target)
{
    const uint8_t *end = target.data + target.len;
    bool in_query = false;

    for (const uint8_t *p = target.data; p < end;) {
        int escape = read_escape(p, end);
        uint8_t byte = escape < 0 ? *p : (uint8_t)escape;
        bool is_fixed = byte == '/' || byte == '?' || (in_query && byte < 0x80);

        if (escape >= 0 && is_fixed) {
            add_escape(t, byte);
        } else {
            add_token(t, byte, is_fixed ? FIXED : escape < 0 ? RAW : ESCAPED);
        }
        in_query |= *p == '?';
        p += escape < 0 ? 1 : 3;
    }
}

/* If a non-ASCII UTF-8 character starts at token `i`, return its length in
 * bytes. Otherwise return 0. We also return 0 for control characters, so that
 * they stay escaped and cannot affect a terminal that displays the key. */
static size_t letter_at(const struct tokens *t, size_t i)
{
    uint8_t first = t->items[i].byte;
    size_t len = first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
    uint8_t bytes[4];

    if (first < 0x80 || t->n - i < len) {
        return 0;
    }
    for (size_t k = 0; k < len; k++) {
        bytes[k] = t->items[i + k].byte;
    }
    return text_is_utf8((struct bytes){bytes, len}) &&
                   (first != 0xc2 || bytes[1] >= 0xa0)
               ? len
               : 0;
}

static void find_letters(struct tokens *t)
{
    for (size_t i = 0; i < t->n;) {
        size_t len = letter_at(t, i);

        for (size_t k = 0; k < len; k++) {
            t->items[i + k].kind = LETTER;
        }
        i += len == 0 ? 1 : len;
    }
}

/* --- encoding the tokens --- */

#define BROWSERS  "\"<>[\\]^`{|}"
#define COMPONENT BROWSERS "$&+,:;=@"

enum escapes {
    NEEDED, /* escape bytes that a URL forbids, but not letters like ß */
    LOWER,  /* escape those letters too, with lower-case hex digits */
    UPPER,
    NONE,
    TEXT, /* like NEEDED, but leave spaces unescaped */
};

/* The ways in which common programs percent-encode a path. */
static const struct style {
    enum escapes escapes;
    const char *ascii; /* characters that it escapes although URLs allow them */
} styles[] = {
    {NEEDED, ""},
    {LOWER, ""},                /* curl */
    {UPPER, BROWSERS},          /* encodeURI */
    {UPPER, BROWSERS "!'()*"},  /* Go's net/url */
    {UPPER, COMPONENT},         /* encodeURIComponent for each path segment */
    {UPPER, COMPONENT "!'()*"}, /* urllib.parse.quote */
    {NONE, ""},                 /* etcd's clients */
    {TEXT, ""},                 /* names of new keys */
};

/* Indexes into `styles`. We name a new key in one of these two styles. */
#define AS_SENT (ARRAY_LEN(styles) - 2)
#define AS_TEXT (ARRAY_LEN(styles) - 1)

static_assert(ARRAY_LEN(styles) + 1 == SPELLINGS_MAX, "and the target");

/* Return whether token `i` is followed by two hex digits. A literal percent
 * sign there would be mistaken for an escape. */
static bool begins_escape(const struct tokens *t, size_t i)
{
    return t->n - i > 2 && text_hex_digit(t->items[i + 1].byte) >= 0 &&
           text_hex_digit(t->items[i + 2].byte) >= 0;
}

static bool is_legal(uint8_t c)
{
    return c > ' ' && c < 0x7f && c != '#' && c != '%';
}

static bool is_escaped(const struct style *s, const struct tokens *t, size_t i)
{
    const struct token *at = &t->items[i];
    uint8_t c = at->byte;

    if (at->kind == FIXED) {
        return false;
    }
    if (c == '%' && begins_escape(t, i)) {
        return true;
    }
    if (is_legal(c)) {
        return strchr(s->ascii, c) != nullptr;
    }
    switch (s->escapes) {
    case NEEDED:
        return at->kind != LETTER;
    case TEXT:
        return at->kind != LETTER && c != ' ';
    case LOWER:
    case UPPER:
        return true;
    case NONE:
        return false;
    }
    UNREACHABLE();
}

/* Encode the tokens in the style `s`, and write them to `out`. Returns the
 * position after the last byte written. */
static uint8_t *print_spelling(const struct style *s, const struct tokens *t,
                               uint8_t *out)
{
    for (size_t i = 0; i < t->n; i++) {
        uint8_t c = t->items[i].byte;

        if (is_escaped(s, t, i)) {
            out = put_percent_escape(
                out, c,
                s->escapes == LOWER && c >= 0x80 ? LOWER_DIGITS : UPPER_DIGITS);
        } else {
            *out++ = c;
        }
    }
    return out;
}

/* Return whether the client sent bytes that a URL forbids, and escaped none of
 * them. If so, we also leave them unescaped when we name a new key. */
static bool is_raw(const struct tokens *t)
{
    bool is = false;

    for (size_t i = 0; i < t->n; i++) {
        const struct token *at = &t->items[i];

        if (at->kind == ESCAPED && !is_legal(at->byte)) {
            return false;
        }
        is |= at->kind == RAW && !is_legal(at->byte);
    }
    return is;
}

/* Add `text` to s->items unless it is already there, and return its index. If
 * it is too long to be a key, we ignore it and return 0. */
static size_t add_spelling(struct spellings *s, struct bytes text)
{
    size_t i = 0;

    while (i < s->n && !bytes_equal(s->items[i], text)) {
        i++;
    }
    if (text.len > KEY_SIZE_MAX) {
        return 0;
    }
    if (i == s->n) {
        s->items[s->n++] = text;
    }
    s->is_common |= i == 0;
    return i;
}

/* Return whether the path has only ASCII letters, digits and the characters
 * -._~/. No program escapes these, so such a path has just one spelling. */
static bool is_usual(struct bytes target)
{
    static const uint32_t usual[8] = {0, 0x03ffe000, 0x87fffffe, 0x47fffffe};

    for (size_t i = 0; i < target.len; i++) {
        uint8_t c = target.data[i];

        if ((usual[c / 32] >> c % 32 & 1) == 0) {
            return false;
        }
    }
    return true;
}

bool spellings_init(struct spellings *s, struct bytes target)
{
    struct tokens t = {.n = 0};
    uint8_t *begin;
    size_t plain;

    if (is_usual(target)) {
        return false;
    }
    t.items = xmalloc(target.len * sizeof(*t.items));
    read_target(&t, target);
    find_letters(&t);
    plain = is_raw(&t) ? AS_SENT : AS_TEXT;
    begin = xmalloc(target.len * (1 + 3 * ARRAY_LEN(styles)));
    *s = (struct spellings){.text = begin};
    memcpy(begin, target.data, target.len);
    s->items[s->n++] = (struct bytes){begin, target.len};
    begin += target.len;
    for (size_t i = 0; i < ARRAY_LEN(styles); i++) {
        uint8_t *end = print_spelling(&styles[i], &t, begin);
        size_t item =
            add_spelling(s, (struct bytes){begin, (size_t)(end - begin)});

        if (i == plain) {
            s->plain = item;
        }
        begin = end;
    }
    xfree(t.items);
    if (s->n == 1) {
        spellings_release(s);
    }
    return s->n > 1;
}

void spellings_release(struct spellings *s)
{
    xfree(s->text);
}

size_t spellings_first_common(const struct spellings *s)
{
    struct bytes target = s->items[0];
    bool is_common = s->is_common;

    for (size_t i = 1; i < s->n; i++) {
        is_common |= s->items[i].len == target.len &&
                     strncasecmp((const char *)s->items[i].data,
                                 (const char *)target.data, target.len) == 0;
    }
    return is_common ? 0 : 1;
}

struct bytes spellings_decode(struct buf *b, struct bytes target)
{
    struct tokens t = {.n = 0};

    if (target.len == 0) {
        return target;
    }
    t.items = xmalloc(target.len * sizeof(*t.items));
    read_target(&t, target);
    for (size_t i = 0; i < t.n; i++) {
        buf_append_byte(b, t.items[i].byte);
    }
    xfree(t.items);
    return buf_bytes(b);
}
