/* See json_field.h. We build no tree, so every lookup parses the object
 * again. */

#include "src/client/json_field.h"

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"

struct lookup {
    const char *name;
    struct bytes value;
};

static int take_value(struct json_reader *r, struct bytes *out)
{
    int rc;

    json_skip_space(r);
    out->data = r->p;
    rc = json_skip_value(r, NULL);
    out->len = (size_t)(r->p - out->data);
    return rc;
}

static int take_field(struct json_reader *r, void *ctx)
{
    struct lookup *l = ctx;

    return text_is(buf_bytes(&r->text), l->name) ? take_value(r, &l->value)
                                                 : json_skip_value(r, NULL);
}

struct bytes json_field(struct bytes object, const char *name)
{
    struct lookup l = {name, text_bytes("")};
    struct json_reader r;
    int rc;

    json_init(&r, object.len > 0 ? object : l.value, NULL);
    rc = json_take_items(&r, "{}", take_field, &l);
    json_release(&r);
    return rc == 0 ? l.value : text_bytes("");
}

bool json_field_is_true(struct bytes object, const char *name)
{
    return text_is(json_field(object, name), "true");
}

uint64_t json_field_u64(struct bytes object, const char *name)
{
    struct bytes v = json_field(object, name);
    uint64_t n = 0;

    if (text_starts_with(v, "\"")) {
        v = (struct bytes){v.data + 1, v.len - 2};
    }
    (void)text_get_u64(v, UINT64_MAX, &n);
    return n;
}

bool json_field_string(struct bytes object, const char *name, struct buf *out)
{
    struct json_reader r;
    bool ok;

    json_init(&r, json_field(object, name), NULL);
    ok = json_take_string(&r) == 0 &&
         buf_append(out, r.text.data, r.text.len) == 0;
    json_release(&r);
    return ok;
}

char *json_field_text(struct bytes object, const char *name)
{
    struct buf text = {0};
    struct buf shown = {0};

    (void)json_field_string(object, name, &text);
    text_put_shown(&shown, buf_bytes(&text));
    char *copy = xstrdup(buf_cstr(&shown));

    buf_release(&text);
    buf_release(&shown);
    return copy;
}

void json_field_shown(struct bytes object, const char *name, char *out,
                      size_t size)
{
    char *text = json_field_text(object, name);

    (void)snprintf(out, size, "%s", text);
    xfree(text);
}

bool json_field_take_item(struct bytes *array, struct bytes *out)
{
    struct json_reader r;
    bool ok;

    json_init(&r, array->len > 0 ? *array : text_bytes(""), NULL);
    ok = (json_take(&r, '[') || json_take(&r, ',')) && take_value(&r, out) == 0;
    *array = (struct bytes){r.p, (size_t)(r.end - r.p)};
    json_release(&r);
    return ok;
}

void json_field_put_base64(struct buf *b, const char *before, const char *name,
                           struct bytes v)
{
    buf_append_str(b, before);
    buf_append_byte(b, '"');
    buf_append_str(b, name);
    buf_append_str(b, "\":\"");
    text_put_base64(b, v);
    buf_append_byte(b, '"');
}
