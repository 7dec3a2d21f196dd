/* See json_field.h. We build no tree. Even an index has only the fields at the
 * top of its object. */

#include "src/base/json_field.h"

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"

struct lookup {
    const char *name;
    struct bytes value;
};

static int take_json_text(struct json_reader *r, struct bytes *out)
{
    int rc;

    json_skip_space(r);
    out->data = r->p;
    rc = json_skip_value(r, nullptr);
    out->len = (size_t)(r->p - out->data);
    return rc;
}

static int take_field(struct json_reader *r, void *ctx)
{
    struct lookup *l = ctx;

    return text_is(buf_bytes(&r->text), l->name) ? take_json_text(r, &l->value)
                                                 : json_skip_value(r, nullptr);
}

struct bytes json_field(struct bytes object, const char *name)
{
    struct lookup l = {name, text_bytes("")};
    struct json_reader r;
    int rc;

    json_init(&r, object.len > 0 ? object : l.value, nullptr);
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
    return json_value_u64(json_field(object, name));
}

bool json_field_string(struct bytes object, const char *name, struct buf *out)
{
    return json_value_string(json_field(object, name), out);
}

char *json_field_text(struct bytes object, const char *name)
{
    return json_value_text(json_field(object, name));
}

void json_field_shown(struct bytes object, const char *name, char *out,
                      size_t size)
{
    json_value_shown(json_field(object, name), out, size);
}

/* --- values --- */

uint64_t json_value_u64(struct bytes value)
{
    uint64_t n = 0;

    if (text_starts_with(value, "\"")) {
        value = (struct bytes){value.data + 1, value.len - 2};
    }
    (void)text_get_u64(value, UINT64_MAX, &n);
    return n;
}

bool json_value_string(struct bytes value, struct buf *out)
{
    AUTO(json_release) struct json_reader r = {};
    bool ok;

    json_init(&r, value, nullptr);
    ok = json_take_string(&r) == 0 &&
         buf_append(out, r.text.data, r.text.len) == 0;
    return ok;
}

char *json_value_text(struct bytes value)
{
    AUTO_BUF text = {};
    AUTO_BUF shown = {};

    (void)json_value_string(value, &text);
    text_put_shown(&shown, buf_bytes(&text));
    return xstrdup(buf_cstr(&shown));
}

void json_value_shown(struct bytes value, char *out, size_t size)
{
    AUTO_FREE char *text = json_value_text(value);

    (void)snprintf(out, size, "%s", text);
}

/* --- indexes --- */

struct json_index_entry {
    size_t name_at; /* offset in json_index.names */
    size_t name_len;
    struct bytes value;
};

static int index_field(struct json_reader *r, void *ctx)
{
    struct json_index *ix = ctx;
    struct json_index_entry e = {ix->names.len, r->text.len, {0}};
    int rc = buf_append(&ix->names, r->text.data, r->text.len);

    rc = rc < 0 ? rc : take_json_text(r, &e.value);
    if (rc == 0) {
        ix->entries = xgrow(ix->entries, &ix->cap, ix->n + 1, sizeof(e));
        ix->entries[ix->n++] = e;
    }
    return rc;
}

void json_index_read(struct bytes object, struct json_index *out)
{
    AUTO(json_release) struct json_reader r = {};

    *out = (struct json_index){};
    json_init(&r, object.len > 0 ? object : text_bytes(""), nullptr);
    if (json_take_items(&r, "{}", index_field, out) != 0) {
        json_index_release(out);
    }
}

/* We search backwards, because the last of several equal names counts. */
struct bytes json_index_find(const struct json_index *ix, const char *name)
{
    size_t len = strlen(name);

    for (size_t i = ix->n; i > 0; i--) {
        const struct json_index_entry *e = &ix->entries[i - 1];

        if (e->name_len == len &&
            (len == 0 || memcmp(ix->names.data + e->name_at, name, len) == 0)) {
            return e->value;
        }
    }
    return text_bytes("");
}

void json_index_release(struct json_index *ix)
{
    xfree(ix->entries);
    buf_release(&ix->names);
    *ix = (struct json_index){};
}

/* --- arrays, and writing --- */

bool json_field_take_item(struct bytes *array, struct bytes *out)
{
    AUTO(json_release) struct json_reader r = {};
    bool ok;

    json_init(&r, array->len > 0 ? *array : text_bytes(""), nullptr);
    ok = (json_take(&r, '[') || json_take(&r, ',')) &&
         take_json_text(&r, out) == 0;
    *array = (struct bytes){r.p, (size_t)(r.end - r.p)};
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
