/* Prints and parses the first line of a file of changes (see file_head.h). The
 * parser has one callback for each kind of JSON object in that line. */

#include "src/archive/file_head.h"

#include <inttypes.h>

#include "src/archive/file_names.h"
#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/text.h"
#include "src/os/time_text.h"

#define HEAD_START "{\"format\":"
#define FORMAT     2

/* --- printing a head --- */

static void head_put_text(struct buf *b, const char *name, const char *v)
{
    if (v != nullptr && v[0] != '\0') {
        buf_printf(b, ",\"%s\":", name);
        (void)json_put_text(b, v);
    }
}

static void head_put_number(struct buf *b, const char *name, uint64_t v)
{
    if (v != 0) {
        buf_printf(b, ",\"%s\":%" PRIu64, name, v);
    }
}

static void head_put_correction(struct buf *b, const struct time_correction *t)
{
    char time[TIME_TEXT_SIZE];

    time_text_print(t->after, time);
    buf_printf(b, "{\"after\":\"%s\"", time);
    time_text_print(t->until, time);
    head_put_text(b, "until", t->until == UINT32_MAX ? nullptr : time);
    if (t->revision != CORRECTION_OPEN) {
        buf_printf(b, ",\"revision\":%" PRIu64, t->revision);
    }
    head_put_number(b, "seconds", t->width);
    head_put_number(b, "back", t->back);
    buf_append_byte(b, '}');
}

void file_head_print(struct buf *b, const struct file_head *h)
{
    struct bytes urls = text_bytes(h->urls == nullptr ? "" : h->urls);
    struct bytes url;

    buf_printf(b, HEAD_START "%d", FORMAT);
    head_put_text(b, "cluster", h->cluster);
    head_put_text(b, "name", h->name);
    head_put_number(b, "member", h->member);
    buf_append_str(b, ",\"urls\":[");
    for (const char *comma = ""; text_take_element(&urls, &url); comma = ",") {
        buf_append_str(b, comma);
        (void)json_put_bytes(b, url);
    }
    buf_append_byte(b, ']');
    head_put_text(b, "clients", h->clients);
    head_put_number(b, "keep", h->keep_s);
    if (h->parent.cluster[0] != '\0') {
        buf_printf(b,
                   ",\"parent\":{\"cluster\":\"%s\",\"revision\":%" PRIu64
                   ",\"sum\":\"%016" PRIx64 "\"}",
                   h->parent.cluster, h->parent.point.revision,
                   h->parent.point.sum);
    }
    for (size_t i = 0; i < h->corrections.n; i++) {
        buf_append_str(b, i == 0 ? ",\"corrections\":[" : ",");
        head_put_correction(b, &h->corrections.items[i]);
    }
    buf_append_str(b, h->corrections.n > 0 ? "]}\n" : "}\n");
}

/* --- parsing a head ---
 *
 * Unknown fields are skipped, because later releases may add some. */

static int head_text(struct json_reader *r, char **out)
{
    int rc = json_take_string(r);

    if (rc == 0) {
        xfree(*out);
        *out = xstrdup(buf_cstr(&r->text));
    }
    return rc;
}

static int head_cluster(struct json_reader *r, char out[CLUSTER_ID_TEXT_SIZE])
{
    if (json_take_string(r) < 0 || !archive_is_cluster(buf_bytes(&r->text))) {
        return ERR_MALFORMED;
    }
    memcpy(out, buf_cstr(&r->text), CLUSTER_ID_TEXT_SIZE);
    return 0;
}

static int head_number(struct json_reader *r, uint64_t max, uint64_t *out)
{
    json_skip_space(r);
    struct bytes rest = {r->p, (size_t)(r->end - r->p)};

    if (!text_take_u64(&rest, max, out)) {
        return ERR_MALFORMED;
    }
    r->p = rest.data;
    return 0;
}

static int head_sum(struct json_reader *r, uint64_t *out)
{
    if (json_take_string(r) < 0 || !text_get_hex(buf_bytes(&r->text), out)) {
        return ERR_MALFORMED;
    }
    return 0;
}

static int head_time(struct json_reader *r, int64_t *out)
{
    if (json_take_string(r) < 0 ||
        !time_text_parse(buf_bytes(&r->text), 0, out)) {
        return ERR_MALFORMED;
    }
    if (*out < 0 || *out > UINT32_MAX) {
        return ERR_MALFORMED;
    }
    return 0;
}

static int head_url(struct json_reader *r, void *ctx)
{
    char **urls = ctx;
    char *before = *urls;

    if (before == nullptr) {
        return head_text(r, urls);
    }
    int rc = json_take_string(r);

    if (rc == 0) {
        *urls = xasprintf("%s,%s", before, buf_cstr(&r->text));
        xfree(before);
    }
    return rc;
}

static int correction_time(struct json_reader *r, uint32_t *out)
{
    int64_t second = 0;
    int rc = head_time(r, &second);

    *out = (uint32_t)second;
    return rc;
}

static int correction_seconds(struct json_reader *r, uint32_t *out)
{
    uint64_t seconds = 0;
    int rc = head_number(r, UINT32_MAX, &seconds);

    *out = (uint32_t)seconds;
    return rc;
}

static int correction_member(struct json_reader *r, void *ctx)
{
    struct time_correction *t = ctx;
    struct bytes name = buf_bytes(&r->text);

    if (text_is(name, "after")) {
        return correction_time(r, &t->after);
    }
    if (text_is(name, "until")) {
        return correction_time(r, &t->until);
    }
    if (text_is(name, "seconds")) {
        return correction_seconds(r, &t->width);
    }
    if (text_is(name, "back")) {
        return correction_seconds(r, &t->back);
    }
    if (text_is(name, "revision")) {
        return head_number(r, CORRECTION_OPEN, &t->revision);
    }
    return json_skip_value(r, nullptr);
}

static int head_correction(struct json_reader *r, void *ctx)
{
    struct time_correction t = {.revision = CORRECTION_OPEN,
                                .until = UINT32_MAX};
    int rc = json_take_items(r, "{}", correction_member, &t);

    corrections_add(ctx, &t);
    return rc;
}

static int parent_member(struct json_reader *r, void *ctx)
{
    struct head_parent *p = ctx;
    struct bytes name = buf_bytes(&r->text);

    if (text_is(name, "cluster")) {
        return head_cluster(r, p->cluster);
    }
    if (text_is(name, "folder")) {
        return head_text(r, &p->folder);
    }
    if (text_is(name, "sum")) {
        return head_sum(r, &p->point.sum);
    }
    if (text_is(name, "revision")) {
        return head_number(r, ARCHIVE_REVISION_MAX, &p->point.revision);
    }
    return json_skip_value(r, nullptr);
}

static int head_member(struct json_reader *r, void *ctx)
{
    struct file_head *h = ctx;
    struct bytes name = buf_bytes(&r->text);
    uint64_t format;

    if (text_is(name, "format")) {
        return head_number(r, FORMAT, &format);
    }
    if (text_is(name, "cluster")) {
        return head_cluster(r, h->cluster);
    }
    if (text_is(name, "name")) {
        return head_text(r, &h->name);
    }
    if (text_is(name, "clients")) {
        return head_text(r, &h->clients);
    }
    if (text_is(name, "member")) {
        return head_number(r, UINT64_MAX, &h->member);
    }
    if (text_is(name, "keep")) {
        return head_number(r, UINT64_MAX, &h->keep_s);
    }
    if (text_is(name, "began")) {
        return head_time(r, &h->began);
    }
    if (text_is(name, "urls")) {
        return json_take_items(r, "[]", head_url, &h->urls);
    }
    if (text_is(name, "parent")) {
        return json_take_items(r, "{}", parent_member, &h->parent);
    }
    if (text_is(name, "corrections")) {
        return json_take_items(r, "[]", head_correction, &h->corrections);
    }
    return json_skip_value(r, nullptr);
}

static int head_object(struct json_reader *r, void *ctx)
{
    return json_take_items(r, "{}", head_member, ctx);
}

static bool head_document(struct bytes text, json_item_fn *take, void *ctx)
{
    AUTO(json_release) struct json_reader r = {};
    struct errmsg unused;

    json_init(&r, text, &unused);
    return take(&r, ctx) == 0 && json_take_end(&r) == 0;
}

bool file_head_is(struct bytes line)
{
    return text_starts_with(line, HEAD_START);
}

bool file_head_parse(struct bytes text, struct file_head *out)
{
    *out = (struct file_head){};
    if (!head_document(text, head_object, out)) {
        file_head_release(out);
        return false;
    }
    return true;
}

bool file_head_add_correction(struct bytes text, struct corrections *out)
{
    return head_document(text, head_correction, out);
}

void file_head_release(struct file_head *h)
{
    xfree(h->name);
    xfree(h->urls);
    xfree(h->clients);
    xfree(h->parent.folder);
    *h = (struct file_head){};
}
