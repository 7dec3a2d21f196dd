/* Parses the JSON lines that a node sends (see change_line.h). One callback
 * handles all kinds of lines, and we reuse the buffers from line to line. */

#include "src/cli/common/change_line.h"

#include "src/base/bounds.h"
#include "src/base/text.h"

void change_line_init(struct change_line *l)
{
    *l = (struct change_line){.revision = 0};
}

void change_line_release(struct change_line *l)
{
    buf_release(&l->key);
    buf_release(&l->value);
    buf_release(&l->before);
    buf_release(&l->time);
    buf_release(&l->by);
}

bool change_line_get_base64(struct buf *out, struct bytes text)
{
    struct buf joined = {0};
    bool ok;

    if (text_find(text, '\n') == NULL) {
        return text_get_base64(out, text);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\n' && text.data[i] != '\r') {
            buf_append_byte(&joined, text.data[i]);
        }
    }
    ok = text_get_base64(out, buf_bytes(&joined));
    buf_release(&joined);
    return ok;
}

/* --- parsing the JSON members of a history line --- */

struct reading {
    struct change_line *l;
    json_member_cb *other;
    void *ctx;
};

static void refuse(struct change_line *l, const struct json_member *m,
                   const char *why)
{
    (void)snprintf(l->problem, sizeof(l->problem), "\"%.*s\" %s",
                   (int)m->name.len, (const char *)m->name.data, why);
}

/* If `m` is the field `name` or its base64 form, such as "key" or "key_base64",
 * store its value in `out` and set *has. Returns false if `m` is a different
 * field. */
static bool take_bytes(struct change_line *l, const struct json_member *m,
                       const char *name, struct buf *out, bool *has)
{
    size_t len = strlen(name);
    bool is_base64 =
        text_starts_with(m->name, name) &&
        text_is((struct bytes){m->name.data + len, m->name.len - len},
                "_base64");

    if (!is_base64 && !text_is(m->name, name)) {
        return false;
    }
    if (!m->is_string || *has) {
        refuse(l, m,
               *has ? "repeats an earlier field" : "is not a string in quotes");
    } else if (!is_base64) {
        buf_append(out, m->value.data, m->value.len);
    } else if (!change_line_get_base64(out, m->value)) {
        refuse(l, m, "is not base64");
    }
    l->has_base64 |= is_base64;
    *has = true;
    return true;
}

static void take_number(struct change_line *l, const struct json_member *m,
                        uint64_t max, uint64_t *out)
{
    if (!text_get_u64(m->value, max, out)) {
        refuse(l, m, "is not a whole number, or is out of range");
    }
}

static void take_member(void *ctx, const struct json_member *m)
{
    struct reading *r = ctx;
    struct change_line *l = r->l;
    bool has_time = l->time.len > 0;
    bool has_by = l->by.len > 0;

    if (take_bytes(l, m, "key", &l->key, &l->has_key) ||
        take_bytes(l, m, "value", &l->value, &l->has_value) ||
        take_bytes(l, m, "before", &l->before, &l->has_before) ||
        take_bytes(l, m, "time", &l->time, &has_time) ||
        take_bytes(l, m, "by", &l->by, &has_by)) {
        return;
    }
    if (text_is(m->name, "revision")) {
        take_number(l, m, UINT64_MAX, &l->revision);
    } else if (text_is(m->name, "version")) {
        (void)text_get_u64(m->value, UINT64_MAX, &l->version);
    } else if (text_is(m->name, "ttl")) {
        take_number(l, m, (uint64_t)TTL_SECONDS_MAX, &l->ttl);
        l->has_expired = l->ttl == 0;
    } else if (text_is(m->name, "expired")) {
        l->is_expiry = text_is(m->value, "true");
    } else if (text_is(m->name, "kept")) {
        l->is_kept = text_is(m->value, "true");
    } else if (r->other != NULL) {
        r->other(r->ctx, m);
    }
}

bool change_line_parse(struct change_line *l, struct bytes text,
                       json_member_cb *other, void *ctx)
{
    struct buf *texts[] = {&l->key, &l->value, &l->before, &l->time, &l->by};
    struct reading r = {l, other, ctx};

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        buf_reset(texts[i]);
    }
    *l = (struct change_line){.key = l->key,
                              .value = l->value,
                              .before = l->before,
                              .time = l->time,
                              .by = l->by};
    if (json_read_members(text, take_member, &r) < 0) {
        (void)snprintf(
            l->problem, sizeof(l->problem),
            "an object such as {\"key\":\"/a\",\"value\":\"b\"} is expected");
    }
    return l->problem[0] == '\0';
}
