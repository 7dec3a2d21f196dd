/* See change_line.h. */

#include "src/cli/change_line.h"

#include "src/base/json.h"
#include "src/base/text.h"

void change_line_init(struct change_line *l)
{
    *l = (struct change_line){.revision = 0};
    buf_init(&l->key, BUF_UNLIMITED);
    buf_init(&l->value, BUF_UNLIMITED);
    buf_init(&l->before, BUF_UNLIMITED);
    buf_init(&l->time, BUF_UNLIMITED);
    buf_init(&l->by, BUF_UNLIMITED);
}

void change_line_release(struct change_line *l)
{
    buf_release(&l->key);
    buf_release(&l->value);
    buf_release(&l->before);
    buf_release(&l->time);
    buf_release(&l->by);
}

/* --- parsing the JSON members of a history line --- */

struct reading {
    struct change_line *l;
    unsigned n_keys;
    bool ok;
};

/* Read the JSON field `name`, such as "key", or its base64 form, "key_base64".
 * Returns false if `m` is another field. */
static bool take_bytes(struct reading *r, const struct json_member *m,
                       const char *name, struct buf *out)
{
    size_t len = strlen(name);
    struct bytes rest;

    if (!text_starts_with(m->name, name)) {
        return false;
    }
    rest = (struct bytes){m->name.data + len, m->name.len - len};
    if (rest.len > 0 && !text_is(rest, "_base64")) {
        return false;
    }
    buf_reset(out);
    r->ok &= m->is_string;
    if (rest.len == 0) {
        (void)buf_append(out, m->value.data, m->value.len);
    } else {
        r->ok &= text_get_base64(out, m->value);
    }
    return true;
}

static void take_number(struct reading *r, const struct json_member *m)
{
    struct change_line *l = r->l;

    if (text_is(m->name, "revision")) {
        r->ok &= text_get_u64(m->value, UINT64_MAX, &l->revision);
    } else if (text_is(m->name, "ttl")) {
        r->ok &= text_get_u64(m->value, UINT64_MAX, &l->ttl);
        l->has_expired = l->ttl == 0;
    } else if (text_is(m->name, "created")) {
        l->is_pair = true;
    } else if (text_is(m->name, "expired")) {
        l->is_expiry = text_is(m->value, "true");
    } else if (text_is(m->name, "kept")) {
        l->is_kept = text_is(m->value, "true");
    }
}

static void take_member(void *ctx, const struct json_member *m)
{
    struct reading *r = ctx;
    struct change_line *l = r->l;

    if (take_bytes(r, m, "key", &l->key)) {
        r->n_keys++;
    } else if (take_bytes(r, m, "value", &l->value)) {
        l->has_value = true;
    } else if (take_bytes(r, m, "before", &l->before)) {
        l->has_before = true;
    } else if (!take_bytes(r, m, "time", &l->time) &&
               !take_bytes(r, m, "by", &l->by)) {
        take_number(r, m);
    }
}

bool change_line_read(struct change_line *l, struct bytes text)
{
    struct reading r = {.l = l, .ok = true};

    buf_reset(&l->time);
    buf_reset(&l->by);
    l->has_value = l->has_before = l->is_pair = false;
    l->has_expired = l->is_expiry = l->is_kept = false;
    l->revision = l->ttl = 0;
    return json_read_members(text, take_member, &r) == 0 && r.ok &&
           r.n_keys == 1;
}
