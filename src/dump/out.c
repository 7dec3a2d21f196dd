/* Builds the lines of a dump (see out.h). We collect each line in a buffer, and
 * write it when it is complete. */

#include "src/dump/out.h"

#include <inttypes.h>
#include <stdarg.h>

#include "src/base/json.h"
#include "src/base/text.h"

/* In the text format, we truncate keys and values to this many bytes. */
#define SHOWN_MAX 64

void out_words(struct out *o, const char *fmt, ...)
{
    va_list ap;

    if (!o->to->json) {
        va_start(ap, fmt);
        buf_vprintf(&o->line, fmt, ap);
        va_end(ap);
    }
}

/* Start a field, by appending its name in JSON or `words` in text. Returns
 * false if the field is left out of this format, and the caller must then skip
 * the value. */
static bool out_field(struct out *o, const char *name, const char *suffix,
                      const char *words)
{
    struct buf *b = &o->line;

    if (!o->to->json) {
        buf_append_str(b, words != nullptr ? words : "");
        return words != nullptr;
    }
    if (name == nullptr) {
        return false;
    }
    if (b->data[b->len - 1] != '{' && b->data[b->len - 1] != '[') {
        buf_append_byte(b, ',');
    }
    if (name[0] != '\0') {
        buf_printf(b, "\"%s%s\":", name, suffix);
    }
    return true;
}

void out_begin(struct out *o, const char *kind)
{
    if (o->to->json) {
        buf_append_byte(&o->line, '{');
        out_string(o, "kind", nullptr, kind);
    }
}

void out_end(struct out *o)
{
    buf_append_str(&o->line, o->to->json ? "}\n" : "\n");
    o->to->write(o->to->ctx, buf_bytes(&o->line));
    buf_reset(&o->line);
}

void out_open(struct out *o, const char *name, const char *words,
              const char *bracket)
{
    if (out_field(o, name, "", words) && o->to->json) {
        buf_append_str(&o->line, bracket);
    }
}

void out_close(struct out *o, const char *bracket)
{
    if (o->to->json) {
        buf_append_str(&o->line, bracket);
    }
}

void out_number(struct out *o, const char *name, const char *words, uint64_t v)
{
    if (out_field(o, name, "", words)) {
        buf_printf(&o->line, "%" PRIu64, v);
    }
}

void out_signed(struct out *o, const char *name, const char *words, int64_t v)
{
    if (out_field(o, name, "", words)) {
        buf_printf(&o->line, "%" PRId64, v);
    }
}

void out_id(struct out *o, const char *name, const char *words, uint64_t id)
{
    if (out_field(o, name, "", words)) {
        buf_printf(&o->line, o->to->json ? "\"%016" PRIx64 "\"" : "%016" PRIx64,
                   id);
    }
}

void out_flag(struct out *o, const char *name, const char *words, bool v)
{
    if (out_field(o, name, "", v ? words : nullptr) && o->to->json) {
        buf_append_str(&o->line, v ? "true" : "false");
    }
}

void out_string(struct out *o, const char *name, const char *words,
                const char *s)
{
    if (!out_field(o, name, "", words)) {
        return;
    }
    if (!o->to->json) {
        buf_append_str(&o->line, s != nullptr ? s : "none");
    } else if (s == nullptr) {
        buf_append_str(&o->line, "null");
    } else {
        (void)json_put_as_go(&o->line, text_bytes(s));
    }
}

/* --- fields with bytes in a dump --- */

static void put_hex(struct buf *b, struct bytes v)
{
    for (size_t i = 0; i < v.len; i++) {
        buf_printf(b, "%02x", v.data[i]);
    }
}

static void put_quoted(struct buf *b, struct bytes v)
{
    struct bytes shown = {v.data, (size_t)min_u64(v.len, SHOWN_MAX)};

    text_put_quoted(b, shown);
    if (shown.len < v.len) {
        buf_printf(b, "... (%zu bytes)", v.len);
    }
}

/* Append a field that holds bytes. If they are not valid UTF-8, the JSON gets
 * them through `encode`, and `suffix` is added to the name. */
static void out_encoded(struct out *o, const char *name, const char *words,
                        struct bytes v, const char *suffix,
                        void (*encode)(struct buf *b, struct bytes v))
{
    bool is_text = text_is_utf8(v);

    if (!out_field(o, name, is_text ? "" : suffix, words)) {
        return;
    }
    if (!o->to->json) {
        put_quoted(&o->line, v);
    } else if (is_text) {
        (void)json_put_as_go(&o->line, v);
    } else {
        buf_append_byte(&o->line, '"');
        encode(&o->line, v);
        buf_append_byte(&o->line, '"');
    }
}

void out_bytes(struct out *o, const char *name, const char *words,
               struct bytes v)
{
    out_encoded(o, name, words, v, "_hex", put_hex);
}

void out_base64(struct out *o, const char *name, const char *words,
                struct bytes v)
{
    out_encoded(o, name, words, v, "_base64", text_put_base64);
}

void out_hex(struct out *o, const char *name, struct bytes v)
{
    if (out_field(o, name, "", nullptr)) {
        buf_append_byte(&o->line, '"');
        put_hex(&o->line, v);
        buf_append_byte(&o->line, '"');
    }
}

/* --- fields that a dump may leave out --- */

void out_maybe_number(struct out *o, const char *name, const char *words,
                      uint64_t v)
{
    if (v != 0) {
        out_number(o, name, words, v);
    }
}

void out_maybe_signed(struct out *o, const char *name, int64_t v)
{
    if (v != 0) {
        out_signed(o, name, nullptr, v);
    }
}

void out_maybe_id(struct out *o, const char *name, const char *words,
                  uint64_t id)
{
    if (id != 0) {
        out_id(o, name, words, id);
    }
}

void out_maybe_flag(struct out *o, const char *name, bool v)
{
    if (v) {
        out_flag(o, name, nullptr, v);
    }
}

void out_maybe_base64(struct out *o, const char *name, const char *words,
                      struct bytes v)
{
    if (v.len > 0) {
        out_base64(o, name, words, v);
    }
}
