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
    AUTO_BUF joined = {};
    bool ok;

    if (text_find(text, '\n') == nullptr) {
        return text_get_base64(out, text);
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] != '\n' && text.data[i] != '\r') {
            buf_append_byte(&joined, text.data[i]);
        }
    }
    ok = text_get_base64(out, buf_bytes(&joined));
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

/* Cut "_base64" off the end of a field's name. Returns false if it is not
 * there. */
static bool cut_base64_suffix(struct bytes *name)
{
    static const char suffix[] = "_base64";
    size_t len = sizeof(suffix) - 1;

    if (name->len < len ||
        !text_is((struct bytes){name->data + name->len - len, len}, suffix)) {
        return false;
    }
    name->len -= len;
    return true;
}

/* Store the string `m` in `out`, and set *has. */
static void take_bytes(struct change_line *l, const struct json_member *m,
                       bool is_base64, struct buf *out, bool *has)
{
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
    struct bytes stem = m->name;
    bool is_base64 = cut_base64_suffix(&stem);

    if (text_is(stem, "key")) {
        take_bytes(l, m, is_base64, &l->key, &l->has_key);
    } else if (text_is(stem, "value")) {
        take_bytes(l, m, is_base64, &l->value, &l->has_value);
    } else if (text_is(stem, "before")) {
        take_bytes(l, m, is_base64, &l->before, &l->has_before);
    } else if (text_is(stem, "time")) {
        take_bytes(l, m, is_base64, &l->time, &has_time);
    } else if (text_is(stem, "by")) {
        take_bytes(l, m, is_base64, &l->by, &has_by);
    } else if (text_is(m->name, "revision")) {
        take_number(l, m, UINT64_MAX, &l->revision);
    } else if (text_is(m->name, "version")) {
        (void)text_get_u64(m->value, UINT64_MAX, &l->version);
    } else if (text_is(m->name, "ttl")) {
        take_number(l, m, TTL_SECONDS_MAX, &l->ttl);
        l->has_expired = l->ttl == 0;
    } else if (text_is(m->name, "expired")) {
        l->is_expiry = text_is(m->value, "true");
    } else if (text_is(m->name, "kept")) {
        l->is_kept = text_is(m->value, "true");
    } else if (text_is(m->name, "leased")) {
        l->is_leased = text_is(m->value, "true");
    } else if (r->other != nullptr) {
        r->other(r->ctx, m);
    }
}

void change_line_reset(struct change_line *l)
{
    size_t from = offsetof(struct change_line, has_key);

    buf_reset(&l->key);
    buf_reset(&l->value);
    buf_reset(&l->before);
    buf_reset(&l->time);
    buf_reset(&l->by);
    /* This runs for each line, and to assign the whole struct is slow. */
    memset((char *)l + from, 0, offsetof(struct change_line, problem) - from);
    l->problem[0] = '\0';
}

int change_line_take(struct change_line *l, struct json_reader *json,
                     json_member_cb *other, void *ctx)
{
    struct reading r = {l, other, ctx};

    change_line_reset(l);
    return json_take_members(json, take_member, &r);
}

bool change_line_parse(struct change_line *l, struct bytes text,
                       json_member_cb *other, void *ctx)
{
    struct reading r = {l, other, ctx};

    change_line_reset(l);
    if (json_read_members(text, take_member, &r) < 0) {
        (void)snprintf(l->problem, sizeof(l->problem), CHANGE_LINE_EXPECTED);
    }
    return l->problem[0] == '\0';
}
