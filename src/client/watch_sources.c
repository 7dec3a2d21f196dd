/* The two kinds of watches that members offer, as sources for watch_follow.h.
 * Our own knows the spellings of keys and their TTLs. etcd's works on etcd,
 * too. */

#include <inttypes.h>

#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/error_text.h"
#include "src/client/sse_parser.h"
#include "src/client/watch_follow.h"
#include "src/client/key_calls.h"
#include "src/client/line_splitter.h"

/* Our watches have a line at least every 15 s, even if no key changes. */
#define PREFIX_SILENCE_MS 20000

/* We ask etcd's watches for progress notifications. A real etcd sends one only
 * every 10 or 11 minutes. */
#define KEYS_SILENCE_MS (UINT64_C(12) * 60000)

/* The pause after such a watch has broken, in case the next one breaks too. */
#define BROKEN_MS 100

static int report_end(const struct endpoint *to, int rc, struct errmsg *em)
{
    return rc < 0 ? rc
                  : errmsg_text(em, ERR_EOF, "%s has ended the watch", to->url);
}

/* --- Server-sent events for a prefix (docs/http-api.md) --- */

struct prefix_watch {
    struct follow *f;
    struct sse_parser stream;
};

static int take_event_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct prefix_watch *w = ctx;
    struct stream_item item = sse_parser_take(&w->stream, line);

    switch (item.news) {
    case STREAM_NOTHING:
        return 0;
    case STREAM_PUT:
        return follow_report(w->f, FOLLOW_PUT, item.json, em);
    case STREAM_RENEWAL:
        return follow_report(w->f, FOLLOW_RENEWAL, item.json, em);
    case STREAM_DELETE:
        return follow_report(w->f, FOLLOW_DELETE, item.json, em);
    case STREAM_REACHED:
        w->f->revision = max_u64(w->f->revision, item.revision);
        if (item.position.epoch != 0) {
            w->f->position = item.position;
        }
        return follow_report(w->f, FOLLOW_REACHED, (struct bytes){}, em);
    case STREAM_RESET:
        return follow_end(w->f, FOLLOW_LOST, em);
    }
    UNREACHABLE();
}

int follow_prefix(struct follow *f, const struct endpoint *to,
                  struct errmsg *em)
{
    struct prefix_watch w = {.f = f};
    struct line_splitter lines; /* on_line would get a line that is cut off */
    struct http_answer a;
    char fields[80];
    const struct http_call call = {.method = "GET",
                                   .fields = fields,
                                   .silence_ms = PREFIX_SILENCE_MS,
                                   .on_body = line_splitter_add,
                                   .ctx = &lines};

    ASSERT(f->n_keys == 1);
    (void)snprintf(fields, sizeof(fields),
                   "Accept: text/event-stream\r\nLast-Event-ID: %" PRIu64
                   "\r\n",
                   f->revision);
    line_splitter_init(&lines, take_event_line, &w);
    int rc = key_call_prefix(to, f->keys[0], call, &a, em);

    http_answer_release(&a);
    line_splitter_release(&lines);
    return a.status == 410 ? follow_end(f, FOLLOW_LOST, em)
                           : report_end(to, rc, em);
}

static int try_revision(void *ctx, struct errmsg *em)
{
    struct follow *f = ctx;
    struct endpoint to = f->cluster->to;

    f->position = (struct log_position){};
    to.position = &f->position;
    return key_revision(&to, f->keys[0], &f->revision, em);
}

int follow_prefix_from_now(struct follow *f, struct errmsg *em)
{
    return retrier_repeat(f->cluster, RETRIER_NO_END, try_revision, f, em);
}

/* --- etcd's watch for single keys --- */

struct key_watch {
    struct follow *f;
    const struct endpoint *to;
    uint64_t n_lines;
};

static int take_watch_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct key_watch *w = ctx;
    struct bytes result = json_field(line, "result");

    if (line.len == 0) {
        return 0;
    }
    if (json_field(result, "events").len > 0) {
        return follow_end(w->f, FOLLOW_STOP, em);
    }
    if (json_field_u64(result, "compact_revision") > 0) {
        return follow_end(w->f, FOLLOW_LOST, em);
    }
    if (result.len == 0 || json_field_is_true(result, "canceled")) {
        return errmsg_text(em, ERR_EOF, "%s has ended the watch: %s",
                           w->to->url,
                           error_text_quote(w->to->long_text, line).text);
    }
    /* The member confirms each key with one line. Later lines only show that
     * it is still there. */
    if (++w->n_lines >= w->f->n_keys) {
        return follow_report(w->f, FOLLOW_REACHED, (struct bytes){}, em);
    }
    return 0;
}

int follow_keys(struct follow *f, const struct endpoint *to, struct errmsg *em)
{
    struct key_watch w = {.f = f, .to = to};
    struct http_answer a;
    struct buf body = {};

    /* etcd's API cannot prove that the cluster still has the history of our
     * revision. So we use it only at the member that has just given it to us.
     */
    if (f->n_moves != f->n_moves_at_start) {
        return follow_end(f, FOLLOW_LOST, em);
    }
    for (size_t i = 0; i < f->n_keys; i++) {
        json_field_put_base64(&body, "{\"create_request\":{", "key",
                              f->keys[i]);
        buf_printf(&body,
                   ",\"start_revision\":\"%" PRIu64
                   "\",\"progress_notify\":true}}\n",
                   f->revision + 1);
    }
    const struct http_call call = {.method = "POST",
                                   .target = "/v3/watch",
                                   .body = buf_cstr(&body),
                                   .silence_ms = KEYS_SILENCE_MS,
                                   .on_line = take_watch_line,
                                   .ctx = &w};
    int rc = cluster_call(to, &call, &a, em);

    http_answer_release(&a);
    buf_release(&body);
    if (w.n_lines > 0 && rc != ERR_STOPPED && f->result == 0) {
        rc = rc == ERR_TIMED_OUT ? 0 : retrier_sleep(f->cluster, BROKEN_MS, em);
        return rc < 0 ? rc : follow_end(f, FOLLOW_LOST, em);
    }
    return report_end(to, rc, em);
}
