/* `raftexample blame` prints who wrote each line of a value, and when.
 *
 * We ask the member for the key's versions. Then we read their values, newest
 * first, until we know who wrote every line. */

#include <inttypes.h>

#include "httpapi/key_aliases.h"
#include "httpapi/change_json.h"
#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_text.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/history/changes.h"
#include "src/cli/history/line_blame.h"
#include "src/cli/terminal.h"
#include "src/client/key_calls.h"
#include "src/client/txn_call.h"
#include "src/os/private_stdout.h"
#include "src/os/time_text.h"

#define VERSIONS "10000"

struct version {
    uint64_t revision;
    uint64_t version; /* 1 if it created the key, 0 for a deletion */
    int64_t second;   /* Unix time, or 0 if unknown */
    struct buf by;    /* author, ready to print; empty if unknown */
};

struct blame {
    const struct command_line *c;
    struct bytes key; /* c->prefix, possibly escaped differently */
    struct change_line line;
    struct version *versions; /* newest first */
    size_t n;
    size_t cap;
    uint64_t revision; /* revision at which we read the newest value */
};

/* --- list of the versions --- */

static int take_version(void *ctx, struct bytes line, struct errmsg *em)
{
    struct blame *b = ctx;
    struct change_line *l = &b->line;
    struct version *v;

    if (!change_line_parse(l, line, nullptr, nullptr) || l->has_key ||
        l->revision == 0) {
        return errmsg_text(em, ERR_REFUSED, CLUSTER_NOT_A_MEMBER, b->c->to.url);
    }
    b->versions = xgrow(b->versions, &b->cap, b->n + 1, sizeof(*b->versions));
    v = &b->versions[b->n++];
    *v = (struct version){.revision = l->revision, .version = l->version};
    (void)time_text_parse(buf_bytes(&l->time), 0, &v->second);
    if (b->c->json) {
        buf_append(&v->by, l->by.data, l->by.len);
    } else {
        text_put_shown(&v->by, buf_bytes(&l->by));
    }
    return 0;
}

static int read_versions(struct blame *b, const char *at, struct errmsg *em)
{
    AUTO_BUF fields = {};
    struct http_call call = {.method = "GET",
                             .target = "/",
                             .field = "X-Revision",
                             .success = SUCCESS_LIST,
                             .on_line = take_version,
                             .ctx = b};
    AUTO(http_answer_release) struct http_answer a = {};
    int rc;

    buf_append_str(&fields, "Accept: application/x-ndjson\r\n"
                            "X-Versions: " VERSIONS "\r\n");
    if (at != nullptr) {
        buf_printf(&fields, "X-Revision: %s\r\n", at);
    }
    key_put_prefix_field(&fields, b->key);
    call.fields = buf_cstr(&fields);
    rc = cluster_call(&b->c->to, &call, &a, em);
    if (a.status == 404 ||
        (rc == 0 &&
         (!text_get_u64(buf_bytes(&a.field), INT64_MAX, &b->revision) ||
          b->n == 0 || b->versions[0].version == 0))) {
        rc = errmsg_text(em, ERR_NOT_FOUND, "%s: there is no such key%s",
                         b->c->prefix, at == nullptr ? "" : " at this moment");
    }
    return rc;
}

static void forget_versions(struct blame *b)
{
    while (b->n > 0) {
        buf_release(&b->versions[--b->n].by);
    }
}

/* Read the versions of the key exactly as the user typed it. If there is no
 * such key, try the other ways to percent-encode it, and use the first that
 * exists. */
static int find_versions(struct blame *b, const struct key_prefix *typed,
                         const char *at, struct errmsg *em)
{
    size_t n = typed->aliases == nullptr ? 0 : typed->aliases->all.n;
    struct errmsg ignored;
    int rc;

    b->key = typed->text;
    rc = read_versions(b, at, em);
    for (size_t i = 0; rc == ERR_NOT_FOUND && i < n; i++) {
        forget_versions(b);
        b->key = typed->aliases->all.items[i];
        rc = read_versions(b, at, &ignored) == 0 ? 0 : rc;
    }
    return rc;
}

/* --- values --- */

/* Append the value of version `i` to `out`. A JSON value is spread out with one
 * field per line. Returns ERR_NOT_FOUND if the member no longer has this
 * version. */
static int read_value(const struct blame *b, size_t i, struct buf *out,
                      struct errmsg *em)
{
    /* The revision that wrote the oldest version may already be compacted away.
     * So we read each version at the last revision before it was replaced. */
    uint64_t revision = i == 0 ? b->revision : b->versions[i - 1].revision - 1;
    Etcd__RangeResponse *r;
    int rc = range_call(
        &b->c->to, (struct txn_range){b->key, .revision = (int64_t)revision},
        &r, em);

    if (rc == 0 && r->n_kvs != 1) {
        rc = ERR_NOT_FOUND;
    } else if (rc == 0) {
        line_blame_spread_json(out, etcd_value(r->kvs[0]));
    }
    cluster_free(r);
    return rc;
}

/* Find out who wrote each line. *last is set to the index of the oldest version
 * that we have read. */
static int find_writers(const struct blame *b, struct line_blame *lines,
                        size_t *last, struct errmsg *em)
{
    AUTO_BUF value = {};
    int rc = 0;

    for (*last = 0; rc == 0 && lines->n_open > 0 && *last + 1 < b->n &&
                    b->versions[*last].version > 1;) {
        meter_count(&progress_line, "comparing", *last, b->n, "versions");
        buf_reset(&value);
        rc = read_value(b, *last + 1, &value, em);
        if (rc == 0) {
            line_blame_compare(lines, buf_bytes(&value), ++*last);
        }
    }
    progress_line_clear();
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* --- printing the lines --- */

/* Append the time of a version, or its revision if the time is unknown. If
 * `is_limit` is set, we add one, so that the result can follow the word
 * "before". */
static void put_time(struct buf *b, const struct version *v, bool is_limit)
{
    if (v->second == 0) {
        buf_printf(b, "revision %" PRIu64, v->revision + is_limit);
    } else {
        change_text_put_time(b, v->second + is_limit);
    }
}

struct widths {
    int time;
    int by;
    int number;
};

/* Append the time and author of a line. `writer` is NULL if we only know that
 * the line already existed in the version `oldest`. */
static void put_writer(struct buf *b, const struct version *writer,
                       const struct version *oldest, const struct widths *w)
{
    struct bytes by = writer == nullptr || writer->by.len == 0
                          ? text_bytes("-")
                          : buf_bytes(&writer->by);
    AUTO_BUF time = {};

    if (writer == nullptr) {
        ASSERT(oldest != nullptr);
        buf_append_str(&time, "before ");
    }
    put_time(&time, writer == nullptr ? oldest : writer, writer == nullptr);
    buf_printf(b, "%-*s  %-*.*s  ", w->time, buf_cstr(&time), w->by,
               (int)by.len, (const char *)by.data);
}

/* Append a line as JSON. If `writer` is NULL, we leave out the time, revision
 * and author. */
static void put_json(struct buf *b, const struct version *writer, size_t number,
                     struct bytes text)
{
    buf_append_byte(b, '{');
    if (writer != nullptr) {
        const struct revision_origin o = {.second = writer->second,
                                          .author = buf_bytes(&writer->by)};

        change_json_put_time(b, &o);
        buf_printf(b, "\"revision\":%" PRIu64, writer->revision);
        change_json_put_author(b, &o);
        buf_append_byte(b, ',');
    }
    buf_printf(b, "\"line\":%zu", number);
    pair_json_put_member(b, ',', "text", text);
    buf_append_byte(b, '}');
}

static struct widths measure(const struct blame *b,
                             const struct line_blame *lines,
                             const struct version *oldest)
{
    bool has_before = lines->n_open > 0 && oldest->version > 1;
    struct widths w = {.time = has_before ? 26 : 19,
                       .by = 1,
                       .number = snprintf(nullptr, 0, "%zu", lines->n)};

    for (size_t i = 0; i < b->n; i++) {
        int len = (int)b->versions[i].by.len;

        w.by = len > w.by ? len : w.by;
    }
    return w;
}

static int print_lines(const struct blame *b, const struct line_blame *lines,
                       const struct version *oldest, struct bytes text,
                       struct errmsg *em)
{
    struct widths w = measure(b, lines, oldest);
    struct buf out = {};
    int rc;

    for (size_t i = 0; i < lines->n; i++) {
        struct bytes line = text_cut(&text, '\n');
        size_t index = lines->writers[i];
        const struct version *writer = index > 0 ? &b->versions[index - 1]
                                       : oldest->version == 1 ? oldest
                                                              : nullptr;

        if (b->c->json) {
            put_json(&out, writer, i + 1, line);
        } else {
            put_writer(&out, writer, oldest, &w);
            buf_printf(&out, "%*zu  ", w.number, i + 1);
            text_put_shown(&out, line);
        }
        buf_append_byte(&out, '\n');
    }
    rc = key_text_print(&out, em);
    buf_release(&out);
    return terminal_allow_closed_pipe(rc);
}

static int blame_value(struct blame *b, struct errmsg *em)
{
    struct line_blame lines;
    AUTO_BUF text = {};
    size_t last;
    int rc;

    rc = read_value(b, 0, &text, em);
    if (rc == ERR_NOT_FOUND) {
        rc = errmsg_text(em, rc, "%s has changed meanwhile: repeat the command",
                         b->c->prefix);
    } else if (rc == 0 && !text_is_utf8(buf_bytes(&text))) {
        rc = errmsg_text(em, ERR_INVALID, "the value of %s is not text",
                         b->c->prefix);
    }
    if (rc == 0) {
        line_blame_init(&lines, buf_bytes(&text));
        rc = find_writers(b, &lines, &last, em);
        if (rc == 0) {
            rc = print_lines(b, &lines, &b->versions[last], buf_bytes(&text),
                             em);
        }
        line_blame_release(&lines);
    }
    return rc;
}

int blame_run(const struct command_line *c, struct errmsg *em)
{
    char at[HISTORY_MOMENT_SIZE];
    struct blame b = {.c = c};
    struct key_prefix typed;
    int rc = history_moment(&c->to, "--at", c->at, at, em);

    rc = rc < 0 ? rc : private_stdout_ensure(em);
    if (rc < 0) {
        return rc;
    }
    key_prefix_init(&typed, c->prefix);
    change_line_init(&b.line);
    rc = find_versions(&b, &typed, c->at == nullptr ? nullptr : at, em);
    rc = rc < 0 ? rc : blame_value(&b, em);
    forget_versions(&b);
    xfree(b.versions);
    change_line_release(&b.line);
    key_prefix_release(&typed);
    return rc;
}
