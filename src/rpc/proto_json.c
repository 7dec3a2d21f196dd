/* Converts between JSON and protobuf (see proto_json.h). */

#include "src/rpc/proto_json.h"

#include <inttypes.h>
#include <stdckdint.h>

#include "proto/pb_append.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/buf_inline.h"
#include "src/base/json.h"
#include "src/base/text.h"

/* --- converting JSON to protobuf --- */

/* Return whether a field of this type can hold the number. */
static bool in_range(ProtobufCType type, bool negative, uint64_t v)
{
    switch (type) {
    case PROTOBUF_C_TYPE_UINT64:
        return !negative || v == 0;
    case PROTOBUF_C_TYPE_UINT32:
        return v <= (negative ? 0 : UINT32_MAX);
    case PROTOBUF_C_TYPE_INT64:
        return v <= (uint64_t)INT64_MAX + negative;
    default: /* int32 and enumerations */
        return v <= (uint64_t)INT32_MAX + negative;
    }
}

/* We stop accumulating an exponent at this value, to avoid overflow. No real
 * input has that many digits. */
#define EXPONENT_MAX 1000000000000

/* Cut the exponent off a number such as 15e-1, and return it. Returns 0 if
 * there is no exponent. */
static int64_t cut_exponent(struct bytes *number)
{
    int64_t exponent = 0;
    size_t at = 0;

    while (at < number->len && (number->data[at] | 0x20) != 'e') {
        at++;
    }
    for (size_t i = at + 1; i < number->len; i++) {
        uint8_t c = number->data[i];

        if (c >= '0' && c <= '9' && exponent < EXPONENT_MAX) {
            exponent = 10 * exponent + (c - '0');
        }
    }
    if (at + 1 < number->len && number->data[at + 1] == '-') {
        exponent = -exponent;
    }
    number->len = at;
    return exponent;
}

/* Append a digit to *v. Returns false if *v would exceed 64 bits. */
static bool add_digit(uint64_t *v, unsigned digit)
{
    return !ckd_mul(v, *v, 10) && !ckd_add(v, *v, digit);
}

/* Convert an unsigned JSON number, such as 150e-1, to an integer in *v. Returns
 * NULL on success, or else an error message. */
static const char *read_whole(struct bytes number, uint64_t *v)
{
    int64_t exponent = cut_exponent(&number);
    const uint8_t *point = text_find(number, '.');
    int64_t n_digits = (int64_t)number.len - (point != nullptr);
    int64_t n_whole = point == nullptr ? n_digits : point - number.data;
    int64_t n = 0; /* digits read so far */

    n_whole += exponent;
    *v = 0;
    for (size_t i = 0; i < number.len; i++) {
        unsigned digit = number.data[i] - (unsigned)'0';

        if (number.data + i == point) {
            continue;
        }
        if (n >= n_whole && digit != 0) {
            return "a whole number is expected";
        }
        if (n < n_whole && !add_digit(v, digit)) {
            return "the number is out of range";
        }
        n++;
    }
    for (; n < n_whole && *v != 0; n++) {
        if (!add_digit(v, 0)) {
            return "the number is out of range";
        }
    }
    return nullptr;
}

/* Read an integer, with or without quotes. */
static int take_integer(struct json_reader *r, ProtobufCType type,
                        uint64_t *out)
{
    struct bytes number;
    const char *why;
    bool negative;
    uint64_t v;

    json_skip_space(r);
    if (r->p < r->end && *r->p == '"') {
        int rc = json_borrow_string(r, &number);

        if (rc < 0) {
            return rc;
        }
    } else {
        number = (struct bytes){r->p, (size_t)(r->end - r->p)};
        number.len = json_number_len(number);
        r->p += number.len;
    }
    if (number.len == 0 || json_number_len(number) != number.len) {
        return json_fail(r, "a whole number is expected");
    }
    negative = number.data[0] == '-';
    number = (struct bytes){number.data + negative, number.len - negative};
    why =
        text_get_u64(number, UINT64_MAX, &v) ? nullptr : read_whole(number, &v);
    if (why == nullptr && !in_range(type, negative, v)) {
        why = "the number is out of range";
    }
    if (why != nullptr) {
        return json_fail(r, why);
    }
    *out = negative ? 0 - v : v;
    return 0;
}

static int take_enum(struct json_reader *r, const ProtobufCEnumDescriptor *d,
                     uint64_t *out)
{
    json_skip_space(r);
    if (r->p < r->end && *r->p != '"') {
        return take_integer(r, PROTOBUF_C_TYPE_ENUM, out);
    }
    int rc = json_take_string(r);

    if (rc == 0) {
        const ProtobufCEnumValue *v =
            protobuf_c_enum_descriptor_get_value_by_name(d, buf_cstr(&r->text));

        if (v == nullptr) {
            return json_fail(r, "an unknown name");
        }
        *out = (uint64_t)(int64_t)v->value;
    }
    return rc;
}

static int take_message(struct json_reader *r,
                        const ProtobufCMessageDescriptor *d, struct buf *out);

/* Read one JSON value, and append it to `out` as the field `f`. We encode even
 * default values, because their presence can select a member of a oneof. */
static int take_value(struct json_reader *r, const ProtobufCFieldDescriptor *f,
                      struct buf *out)
{
    struct bytes text;
    uint64_t v = 0;
    size_t at;
    int rc;

    switch (f->type) {
    case PROTOBUF_C_TYPE_MESSAGE:
        at = pb_begin_message(out, f->id);
        rc = take_message(r, f->descriptor, out);
        pb_end_message(out, at);
        return rc;
    case PROTOBUF_C_TYPE_BYTES:
    case PROTOBUF_C_TYPE_STRING:
        rc = json_borrow_string(r, &text);
        at = pb_begin_message(out, f->id);
        if (rc == 0 && f->type == PROTOBUF_C_TYPE_STRING) {
            /* Services read these fields as C strings. */
            rc = text_find(text, '\0') != nullptr
                     ? json_fail(r, "a character U+0000 in a text")
                     : rc;
            buf_append(out, text.data, text.len);
        } else if (rc == 0 && !text_get_base64(out, text)) {
            rc = json_fail(r, "the string is not in base64");
        }
        pb_end_message(out, at);
        return rc;
    case PROTOBUF_C_TYPE_BOOL:
        v = json_take_word(r, "true");
        rc = v || json_take_word(r, "false")
                 ? 0
                 : json_fail(r, "true or false expected");
        break;
    case PROTOBUF_C_TYPE_ENUM:
        rc = take_enum(r, f->descriptor, &v);
        break;
    default:
        rc = take_integer(r, f->type, &v);
        break;
    }
    pb_append_varint(out, (uint64_t)f->id << 3 | PB_VARINT);
    pb_append_varint(out, v);
    return rc;
}

/* Return whether a JSON key names this protobuf field. For example, we accept
 * both range_end and rangeEnd. */
static bool is_name_of(struct bytes name, const char *field)
{
    size_t at = 0;

    for (const char *p = field; *p != '\0'; p++, at++) {
        char c = *p;

        if (c == '_' && p[1] >= 'a' && p[1] <= 'z' &&
            text_find(name, '_') == nullptr) {
            c = (char)(*++p - 'a' + 'A');
        }
        if (at == name.len || name.data[at] != (uint8_t)c) {
            return false;
        }
    }
    return at == name.len;
}

static const ProtobufCFieldDescriptor *
json_find_field(const ProtobufCMessageDescriptor *d, struct bytes name)
{
    for (unsigned i = 0; i < d->n_fields && name.len > 0; i++) {
        if (is_name_of(name, d->fields[i].name)) {
            return &d->fields[i];
        }
    }
    return nullptr;
}

/* Our state while we convert one JSON object to a message. */
struct json_target {
    const ProtobufCMessageDescriptor *d;
    const ProtobufCFieldDescriptor *f;
    struct buf *out;
    /* Bit masks of the fields that we have seen, indexed like d->fields. A
     * field whose value is null counts in `named`, but not in `set`. */
    uint64_t named;
    uint64_t set;
};

/* Return whether `f` belongs to a oneof that already has a value. We can
 * recognize members of the same oneof because they share a
 * quantifier_offset. */
static bool is_oneof_set(const struct json_target *to,
                         const ProtobufCFieldDescriptor *f)
{
    if ((f->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) == 0) {
        return false;
    }
    for (unsigned i = 0; i < to->d->n_fields; i++) {
        const ProtobufCFieldDescriptor *other = &to->d->fields[i];

        if ((to->set >> i & 1) != 0 &&
            (other->flags & PROTOBUF_C_FIELD_FLAG_ONEOF) != 0 &&
            other->quantifier_offset == f->quantifier_offset) {
            return true;
        }
    }
    return false;
}

static int take_item(struct json_reader *r, void *ctx)
{
    const struct json_target *to = ctx;

    return take_value(r, to->f, to->out);
}

/* Read the value for one key in a JSON object. The key is in r->text. */
static int take_field(struct json_reader *r, void *ctx)
{
    struct json_target *to = ctx;
    uint64_t bit;

    to->f = json_find_field(to->d, buf_bytes(&r->text));
    if (to->f == nullptr) {
        return json_skip_value(r, nullptr);
    }
    bit = UINT64_C(1) << (to->f - to->d->fields);
    if ((to->named & bit) != 0) {
        return json_fail(r, "the object has this field twice");
    }
    to->named |= bit;
    if (json_take_word(r, "null")) {
        return 0;
    }
    if (is_oneof_set(to, to->f)) {
        return json_fail(r, "the object can have only one of these fields");
    }
    to->set |= bit;
    return to->f->label == PROTOBUF_C_LABEL_REPEATED
               ? json_take_items(r, "[]", take_item, to)
               : take_item(r, to);
}

static int take_message(struct json_reader *r,
                        const ProtobufCMessageDescriptor *d, struct buf *out)
{
    struct json_target to = {.d = d, .out = out};

    ASSERT(d->n_fields <= 64);
    return json_take_items(r, "{}", take_field, &to);
}

int json_read_message(const ProtobufCMessageDescriptor *d, struct bytes *in,
                      struct buf *out, struct errmsg *em)
{
    struct json_reader r;
    int rc;

    json_init(&r, *in, em);
    r.is_strict = true;
    rc = take_message(&r, d, out);
    json_skip_space(&r);
    json_release(&r);
    in->len -= (size_t)(r.p - in->data);
    in->data = r.p;
    return rc;
}

/* --- converting protobuf to JSON --- */

/* Write a piece of text, or only count it if we are measuring. */
static inline void put(struct json_writer *w, const void *text, size_t len)
{
    if (w->out == nullptr) {
        w->measured += len;
    } else {
        buf_inline_append(w->out, text, len);
    }
}

static inline void put_str(struct json_writer *w, const char *text)
{
    put(w, text, strlen(text));
}

static void put_number(struct json_writer *w, uint64_t v, bool is_signed)
{
    bool is_negative = is_signed && (int64_t)v < 0;
    char out[20];
    struct bytes digits = text_digits(is_negative ? 0 - v : v, out);

    if (is_negative) {
        put_str(w, "-");
    }
    put(w, digits.data, digits.len);
}

static void put_enum(struct json_writer *w, const ProtobufCEnumDescriptor *d,
                     int v)
{
    const ProtobufCEnumValue *e = protobuf_c_enum_descriptor_get_value(d, v);

    if (e != nullptr) {
        put_str(w, "\"");
        put_str(w, e->name);
        put_str(w, "\"");
    } else {
        put_number(w, (uint64_t)(int64_t)v, true);
    }
}

static void put_text(struct json_writer *w, struct bytes text)
{
    AUTO_BUF scratch = {}; /* stays empty unless we are measuring */

    (void)json_put_bytes(w->out != nullptr ? w->out : &scratch, text);
    w->measured += scratch.len;
}

/* Write a value that is neither a message nor bytes. */
static void put_value(struct json_writer *w, const ProtobufCFieldDescriptor *f,
                      const struct pb_field *v)
{
    switch (f->type) {
    case PROTOBUF_C_TYPE_STRING:
        put_text(w, v->bytes);
        break;
    case PROTOBUF_C_TYPE_BOOL:
        put_str(w, v->value != 0 ? "true" : "false");
        break;
    case PROTOBUF_C_TYPE_ENUM:
        put_enum(w, f->descriptor, (int)v->value);
        break;
    case PROTOBUF_C_TYPE_INT64:
    case PROTOBUF_C_TYPE_UINT64:
        put_str(w, "\"");
        put_number(w, v->value, f->type == PROTOBUF_C_TYPE_INT64);
        put_str(w, "\"");
        break;
    default:
        put_number(w, v->value, false);
        break;
    }
}

void json_begin(struct json_writer *w, const ProtobufCMessageDescriptor *d,
                struct buf *out)
{
    *w = (struct json_writer){.out = out, .message = {.d = d}};
    w->in = &w->message;
    put_str(w, "{");
}

/* Write the field name before a value, or just a comma if the value continues
 * an array. */
static void put_name(struct json_writer *w, const ProtobufCFieldDescriptor *f)
{
    struct json_level *l = w->in;

    if (l->array == f->id) {
        put_str(w, ",");
        return;
    }
    if (l->array != 0) {
        put_str(w, "]");
    }
    if (l->has_fields) {
        put_str(w, ",");
    }
    put_str(w, "\"");
    put_str(w, f->name);
    put_str(w, "\":");
    l->array = f->label == PROTOBUF_C_LABEL_REPEATED ? f->id : 0;
    if (l->array != 0) {
        put_str(w, "[");
    }
    l->has_fields = true;
}

static void open_message(struct json_writer *w,
                         const ProtobufCMessageDescriptor *d, uint64_t len)
{
    if (w->in->inner == nullptr) {
        w->in->inner = xcalloc(1, sizeof(*w->in->inner));
    }
    struct json_level *l = w->in->inner;

    *l = (struct json_level){
        .outer = w->in, .inner = l->inner, .d = d, .left = len};
    w->in = l;
    put_str(w, "{");
}

static void close_level(struct json_writer *w, const struct json_level *l)
{
    if (l->array != 0) {
        put_str(w, "]");
    }
    put_str(w, "}");
}

/* Close any nested messages that are now complete. */
static void close_complete(struct json_writer *w)
{
    while (w->in != &w->message && w->in->left == 0) {
        close_level(w, w->in);
        w->in = w->in->outer;
    }
}

/* Record that we have consumed `n` more bytes of the innermost message. */
static void note_written(struct json_writer *w, uint64_t n)
{
    if (w->in != &w->message) {
        ASSERT(n <= w->in->left);
        w->in->left -= n;
    }
}

/* Write as much of the current `bytes` field as is available in `r`. */
static void write_bytes(struct json_writer *w, struct pb_reader *r)
{
    size_t n = (size_t)min_u64(w->bytes_left, (uint64_t)(r->end - r->p));

    if (w->out == nullptr) {
        w->measured += (n + 2) / 3 * 4;
    } else {
        text_put_base64(w->out, (struct bytes){r->p, n});
    }
    r->p += n;
    w->bytes_left -= n;
    ASSERT(w->bytes_left == 0 || n % 3 == 0);
    if (w->bytes_left == 0) {
        put_str(w, "\"");
    }
}

/* The fields are sorted by their numbers, and most messages leave no number
 * out. We then need no search. */
static const ProtobufCFieldDescriptor *
field_with_number(const ProtobufCMessageDescriptor *d, uint32_t number)
{
    return number <= d->n_fields && d->fields[number - 1].id == number
               ? &d->fields[number - 1]
               : protobuf_c_message_descriptor_get_field(d, number);
}

/* Write the next field. We encoded the message ourselves, so we can assume that
 * it is well-formed. */
static void write_field(struct json_writer *w, struct pb_reader *r)
{
    const uint8_t *from = r->p;
    const ProtobufCFieldDescriptor *f;
    struct pb_field v;
    uint64_t len;
    bool ok = pb_get_head(r, &v, &len);

    ASSERT(ok);
    f = field_with_number(w->in->d, v.number);
    ASSERT(f != nullptr);
    put_name(w, f);
    note_written(w, (uint64_t)(r->p - from) + len);
    if (f->type == PROTOBUF_C_TYPE_MESSAGE) {
        open_message(w, f->descriptor, len);
        return;
    }
    if (f->type == PROTOBUF_C_TYPE_BYTES) {
        put_str(w, "\"");
        w->bytes_left = len;
        write_bytes(w, r);
        return;
    }
    ASSERT(len <= (uint64_t)(r->end - r->p));
    v.bytes = (struct bytes){r->p, (size_t)len};
    r->p += len;
    put_value(w, f, &v);
}

void json_write_fields(struct json_writer *w, struct bytes fields)
{
    struct pb_reader r = pb_reader_of(fields);

    while (r.p < r.end) {
        if (w->bytes_left > 0) {
            write_bytes(w, &r);
        } else {
            write_field(w, &r);
        }
        if (w->bytes_left == 0) {
            close_complete(w);
        }
    }
}

void json_end(struct json_writer *w)
{
    ASSERT(w->in == &w->message);
    close_level(w, &w->message);
    json_abandon(w);
}

void json_abandon(struct json_writer *w)
{
    while (w->message.inner != nullptr) {
        AUTO_FREE struct json_level *l = w->message.inner;

        w->message.inner = l->inner;
    }
    w->in = nullptr;
}
