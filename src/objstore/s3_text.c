/* Helpers for the text formats that S3 uses: percent escapes, header fields and
 * XML.
 *
 * S3's XML is simple, so we just search for tags instead of parsing the
 * document. A real parser would also have to refuse the "&#x1;" that Amazon
 * writes for such a character in a key. */

#include <ctype.h>

#include "src/objstore/s3_client.h"

void s3_escape(struct buf *out, const char *before, const char *text,
               const char *kept)
{
    buf_append_str(out, before);
    for (const uint8_t *c = (const uint8_t *)text; *c != '\0'; c++) {
        if ((*c < 128 && isalnum(*c)) || strchr("-._~", *c) != nullptr ||
            strchr(kept, *c) != nullptr) {
            buf_append_byte(out, *c);
        } else {
            buf_printf(out, "%%%02X", *c);
        }
    }
}

size_t s3_unescape(char *text)
{
    char *out = text;
    uint64_t c;

    for (const char *in = text; *in != '\0'; in++) {
        bool is_escape =
            in[0] == '%' && strnlen(in, 3) == 3 &&
            text_get_hex((struct bytes){(const uint8_t *)in + 1, 2}, &c);

        if (is_escape) {
            *out++ = (char)c;
            in += 2;
        } else {
            *out++ = *in;
        }
    }
    *out = '\0';
    return (size_t)(out - text);
}

void s3_print_hex(struct bytes v, char *out)
{
    for (size_t i = 0; i < v.len; i++) {
        *out++ = "0123456789abcdef"[v.data[i] >> 4];
        *out++ = "0123456789abcdef"[v.data[i] & 15];
    }
    *out = '\0';
}

struct bytes s3_field(struct bytes lines, const char *name)
{
    while (lines.len > 0) {
        struct bytes line = text_cut(&lines, '\n');

        if (text_alike(text_cut(&line, ':'), name)) {
            return text_trim(line);
        }
    }
    return text_bytes("");
}

bool s3_skip_past(struct bytes *v, const char *text)
{
    size_t len = strlen(text);
    const uint8_t *at =
        v->len == 0 ? nullptr : memmem(v->data, v->len, text, len);

    if (at != nullptr) {
        *v = (struct bytes){at + len, v->len - (size_t)(at - v->data) - len};
    }
    return at != nullptr;
}

/* A tag of XML, without its attributes and the prefix of its namespace. */
struct tag {
    const uint8_t *start; /* its "<" */
    struct bytes name;
    bool is_end;   /* </name> */
    bool is_empty; /* <name/> */
};

/* Advance *xml past the next tag. Returns false if there is none. */
static bool take_tag(struct bytes *xml, struct tag *out)
{
    if (!s3_skip_past(xml, "<") || text_find(*xml, '>') == nullptr) {
        return false;
    }
    struct bytes inside = text_cut(xml, '>');

    *out = (struct tag){
        .start = inside.data - 1,
        .is_end = text_starts_with(inside, "/"),
        .is_empty = inside.len > 0 && inside.data[inside.len - 1] == '/',
    };
    out->name.data = inside.data + out->is_end;
    for (size_t i = out->is_end;
         i < inside.len && inside.data[i] > ' ' && inside.data[i] != '/'; i++) {
        out->name.len++;
        if (inside.data[i] == ':') {
            out->name = (struct bytes){inside.data + i + 1, 0};
        }
    }
    return true;
}

static bool find_tag(struct bytes *xml, const char *name, bool is_end,
                     struct tag *out)
{
    while (take_tag(xml, out)) {
        if (out->is_end == is_end && text_is(out->name, name)) {
            return true;
        }
    }
    return false;
}

struct bytes s3_xml_next(struct bytes *xml, const char *tag)
{
    struct bytes rest = *xml;
    struct tag found;

    if (!find_tag(&rest, tag, false, &found)) {
        return (struct bytes){};
    }
    struct bytes content = {rest.data, 0};

    if (!found.is_empty) {
        if (!find_tag(&rest, tag, true, &found)) {
            return (struct bytes){};
        }
        content.len = (size_t)(found.start - content.data);
    }
    *xml = rest;
    return content;
}

size_t s3_xml_count(struct bytes xml, const char *tag)
{
    struct tag found;
    size_t n = 0;

    while (find_tag(&xml, tag, false, &found)) {
        n++;
    }
    return n;
}

char *s3_xml_text(struct bytes xml, const char *tag)
{
    static const char *const names[] = {"amp", "lt", "gt", "quot", "apos"};
    struct buf out = {};

    for (struct bytes rest = s3_xml_next(&xml, tag); rest.len > 0;) {
        struct bytes plain = text_cut(&rest, '&');
        struct bytes entity = text_cut(&rest, ';');
        uint64_t c = 0;

        buf_append(&out, plain.data, plain.len);
        for (size_t i = 0; i < ARRAY_LEN(names); i++) {
            c = text_is(entity, names[i]) ? (uint64_t)"&<>\"'"[i] : c;
        }
        if (!(s3_skip_past(&entity, "#x") && text_get_hex(entity, &c)) &&
            s3_skip_past(&entity, "#")) {
            (void)text_get_u64(entity, UINT32_MAX, &c);
        }
        if (c > 0 && c <= 0x10ffff) {
            text_put_utf8(&out, (uint32_t)c);
        }
    }
    buf_append_byte(&out, '\0');
    return (char *)buf_detach(&out, &(size_t){});
}

bool s3_has_escaped_keys(struct bytes page)
{
    return text_is(s3_xml_next(&page, "EncodingType"), "url");
}

char *s3_xml_key(struct bytes item, const char *tag, bool has_escapes)
{
    char *key = s3_xml_text(item, tag);

    if (has_escapes) {
        /* Amazon sends a space as "+". */
        for (char *c = key; (c = strchr(c, '+')) != nullptr; c++) {
            *c = ' ';
        }
        (void)s3_unescape(key);
    }
    return key;
}
