/* This file implements `raftexample changes`, and the helpers that it shares
 * with other commands (see changes.h).
 *
 * We read and print times in this machine's time zone. An age such as 10m
 * counts back from the cluster's clock, not from ours. */

#include "src/cli/history/changes.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/archive_moment.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/terminal.h"
#include "src/client/cluster_calls.h"
#include "src/client/watch_follow.h"
#include "src/client/key_calls.h"
#include "src/kv/range_difference.h"
#include "src/os/private_stdout.h"

#define DAY       86400 /* seconds */
#define FOLLOW_MS 250   /* pause between the requests of --follow */

/* --- parsing times and revisions --- */

/* The response to GET /times. If the members' clocks disagree, the current time
 * is somewhere between `now` and `latest`. */
struct times {
    uint64_t now;
    uint64_t latest;
    uint64_t oldest; /* first revision that can be read */
    /* True if we are talking to `raftexample view` rather than to a member. */
    bool is_view;
};

/* Ask the member for its current time. *out is all zeros if the server has no
 * /times, or if we are not allowed to read it. The caller then falls back to
 * our own clock. We don't want that after a temporary failure, so we return an
 * error for those. */
static int get_times(const struct endpoint *to, struct times *out,
                     struct errmsg *em)
{
    const struct http_call call = {.method = "GET", .target = "/times"};
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = cluster_call(to, &call, &a, em);

    *out = (struct times){};
    if (rc == 0) {
        out->now = json_field_u64(buf_bytes(&a.body), "now");
        out->latest = json_field_u64(buf_bytes(&a.body), "latest");
        out->oldest = json_field_u64(buf_bytes(&a.body), "oldest");
        out->is_view = json_field(buf_bytes(&a.body), "shown").len > 0;
    } else if (a.status / 100 == 4 && a.status != 408 && a.status != 429) {
        rc = 0;
    }
    return rc;
}

/* Return whether the member accepts an age such as 10m. If it is unsure of the
 * current time, it accepts the age only if the data was the same at every time
 * that the age could mean. */
static bool accepts_age(const struct endpoint *to, const char *age)
{
    AUTO_FREE char *fields = xasprintf("X-Revision: %s\r\n", age);
    const struct http_call call = {
        .method = "GET", .target = "/-", .fields = fields};
    AUTO(http_answer_release) struct http_answer a = {};

    return http_call(to, &call, &a, nullptr) == 0 &&
           (a.status == 200 || a.status == 404);
}

/* Parse a relative time such as 10m or 14:02, using the member's clock. We
 * leave *second unchanged if the member does not report a time. We also leave
 * it unchanged for `raftexample view`, whose clock stands still, so that a time
 * means the same there as in the archive itself. */
static int relative_moment(const struct endpoint *to, const char *flag,
                           const char *text, int64_t *second, struct errmsg *em)
{
    bool is_since = strcmp(flag, "--since") == 0;
    struct times t;
    int64_t last;
    int rc = get_times(to, &t, em);

    if (rc < 0 || t.is_view || max_u64(t.now, t.latest) > INT64_MAX ||
        (t.now == 0 && (t.latest == 0 || is_since))) {
        return rc;
    }
    (void)time_text_parse(text_bytes(text), (int64_t)t.now, second);
    (void)time_text_parse(text_bytes(text),
                          (int64_t)(t.latest == 0 ? t.now : t.latest), &last);
    bool is_age = (uint64_t)(last - *second) == t.latest - t.now;
    return last == *second || is_since || (is_age && accepts_age(to, text))
               ? 0
               : errmsg_text(em, ERR_INVALID,
                             "%s %s: the clocks of the members differ, so this "
                             "moment is uncertain: give a time with its date, "
                             "or a revision",
                             flag, text);
}

int history_moment(const struct endpoint *to, const char *flag,
                   const char *text, char out[HISTORY_MOMENT_SIZE],
                   struct errmsg *em)
{
    text = text == nullptr ? "" : text;
    struct bytes v = text_bytes(text);
    int64_t now = (int64_t)time(nullptr);
    uint64_t revision;
    int64_t second;
    int64_t later;
    int rc = 0;

    out[0] = '\0';
    if (text_get_u64(v, UINT64_MAX, &revision)) {
        (void)snprintf(out, HISTORY_MOMENT_SIZE, "%" PRIu64, revision);
    } else if (time_text_parse(v, now, &second)) {
        if (to->url != nullptr && time_text_parse(v, now + DAY, &later) &&
            later != second) {
            rc = relative_moment(to, flag, text, &second, em);
        }
        time_text_print_in(second, time_text_zone(v), out);
    }
    return rc;
}

int history_period(const struct command_line *c, struct history_period *out,
                   struct errmsg *em)
{
    const char *flag = c->target != nullptr ? "--to" : "--since";
    const char *text = c->target != nullptr  ? c->target
                       : c->since != nullptr ? c->since
                                             : "10m";
    struct archive_moment since;
    struct archive_moment until;
    int rc = history_moment(&c->to, flag, text, out->since, em);

    rc = rc < 0 ? rc
                : history_moment(&c->to, "--until", c->until, out->until, em);
    if (rc < 0) {
        return rc;
    }
    since = archive_moment_of(out->since);
    until = archive_moment_of(out->until);
    /* In an archive_moment, revision 0 means the last state. Here the user
     * means "from the very beginning", so we use revision 1 instead. */
    out->start = since;
    out->start.revision += moment_is_last(&since);
    out->filter = (struct change_filter){.by = c->by, .until = until};
    if (c->until != nullptr &&
        (until.second != 0 ? until.second < since.second
                           : until.revision < max_u64(since.revision, 1))) {
        return errmsg_text(em, ERR_USAGE,
                           "--until %s is before %s %s: set %s to an earlier "
                           "moment than --until",
                           c->until, flag, text, flag);
    }
    return 0;
}

int history_is_future(const struct endpoint *to, int64_t second,
                      struct errmsg *em)
{
    struct times t = {};
    int rc = second > 0 ? get_times(to, &t, em) : 0;

    return rc < 0 ? rc
                  : t.now != 0 && (uint64_t)second > max_u64(t.now, t.latest);
}

/* --- printing the history of changes --- */

void history_printer_init(struct history_printer *p, bool is_json,
                          uint64_t shown_max)
{
    *p = (struct history_printer){.is_json = is_json,
                                  .shown_max = shown_max,
                                  .has_color = terminal_has_color()};
    change_line_init(&p->line);
}

void history_printer_release(struct history_printer *p)
{
    change_line_release(&p->line);
    buf_release(&p->out);
    buf_release(&p->kept);
}

/* Save the line for a key that the undo leaves alone, so that we can print it
 * at the end. */
static void collect_kept(struct history_printer *p)
{
    if (p->line.revision > p->kept_after && p->n_kept++ < HISTORY_SHOWN_MAX) {
        change_text_put_kept(&p->kept, &p->line);
    }
}

static bool is_selected(const struct history_printer *p)
{
    int64_t second = 0;

    if (p->only_key.len > 0 &&
        !bytes_equal(p->only_key, buf_bytes(&p->line.key))) {
        return false;
    }
    if (p->filter->until.second != 0) {
        (void)time_text_parse(buf_bytes(&p->line.time), 0, &second);
    }
    return change_filter_take(p->filter, p->line.revision, second,
                              buf_bytes(&p->line.by));
}

/* Filter and count the change in p->line. Returns whether to print it now. */
static bool take_line(struct history_printer *p)
{
    p->n_overwritten += p->line.is_kept && !p->line.is_leased;
    if (p->line.is_kept && !p->is_json) {
        collect_kept(p);
        return false;
    }
    p->n_received++;
    if (p->activity != nullptr) {
        meter_count(&progress_line, p->activity, p->n_received, 0, "changes");
    }
    if (p->n_received <= p->n_repeated ||
        (p->filter != nullptr && !is_selected(p))) {
        return false;
    }
    if (!p->line.is_kept) {
        p->n++;
        p->n_created += p->line.has_value && !p->line.has_before;
        p->n_deleted += !p->line.has_value;
        if (p->on_key != nullptr) {
            p->on_key(p->ctx, buf_bytes(&p->line.key));
        }
    }
    return p->n <= p->shown_max && p->shown_max > 0;
}

/* Append p->line to p->out, as text for people. */
static void put_text(struct history_printer *p)
{
    if (p->n == 1 && p->heading != nullptr) {
        buf_printf(&p->out, "%s\n", p->heading);
    }
    if (p->hides_values) {
        change_text_put_without_values(&p->out, &p->line, &p->last_time);
    } else if (p->has_color) {
        change_text_put_colored(&p->out, &p->line, &p->last_time);
    } else {
        change_text_put(&p->out, &p->line, &p->last_time);
    }
}

/* Print p->out, and empty it. If we only show the first few lines, the progress
 * line comes back after them. */
static int write_out(struct history_printer *p, struct errmsg *em)
{
    if (p->shown_max < UINT64_MAX) {
        progress_line_clear();
    } else if (p->n <= 1) {
        progress_line_yield_to_output();
    }
    bool ok = fwrite(p->out.data, 1, p->out.len, stdout) == p->out.len;

    buf_reset(&p->out);
    return ok ? 0 : errmsg_set(em, -errno, "stdout");
}

int history_print(void *printer, struct bytes line, struct errmsg *em)
{
    struct history_printer *p = printer;

    if (!change_line_read(&p->line, line)) {
        return errmsg_text(em, ERR_MALFORMED,
                           "the response has a line that is not a change of a "
                           "key: " CLUSTER_OTHER_URL);
    }
    if (!take_line(p)) {
        return 0;
    }
    if (p->is_json) {
        buf_append(&p->out, line.data, line.len);
        buf_append_byte(&p->out, '\n');
    } else {
        put_text(p);
    }
    return write_out(p, em);
}

/* Fill in `l` as if we had parsed the output of change_json_put. */
static void set_line(struct change_line *l, const struct kv_change *c,
                     struct revision_origin origin, enum change_view view)
{
    struct change_sides sides = change_sides_of(c, view);
    char time[TIME_TEXT_SIZE];

    change_line_reset(l);
    l->revision = c->revision;
    l->has_key = true;
    l->has_before = sides.before != nullptr;
    l->has_value = sides.after != nullptr;
    l->is_expiry = origin.is_expiry && !l->has_value;
    l->is_kept = view == CHANGE_KEPT;
    l->is_leased = l->is_kept && kv_undo_leaves_to_holder(c);
    buf_append(&l->key, c->pair.key.data, c->pair.key.len);
    buf_append(&l->by, origin.author.data, origin.author.len);
    if (sides.before != nullptr) {
        buf_append(&l->before, sides.before->value.data,
                   sides.before->value.len);
    }
    if (sides.after != nullptr) {
        buf_append(&l->value, sides.after->value.data, sides.after->value.len);
        l->ttl = sides.after->ttl;
    }
    if (origin.second != 0) {
        time_text_print(origin.second, time);
        buf_append_str(&l->time, time);
    }
}

int history_print_change(struct history_printer *p, const struct kv_change *c,
                         struct revision_origin origin, enum change_view view,
                         struct errmsg *em)
{
    set_line(&p->line, c, origin, view);
    if (!take_line(p)) {
        return 0;
    }
    if (p->is_json) {
        change_json_put(&p->out, nullptr, c, origin, view);
    } else {
        put_text(p);
    }
    return write_out(p, em);
}

void history_print_rest(const struct history_printer *p)
{
    progress_line_clear();
    if (p->n > p->shown_max && p->shown_max > 0) {
        (void)printf("and %" PRIu64 " more keys; --json lists all\n",
                     p->n - p->shown_max);
    }
    (void)fwrite(p->kept.data, 1, p->kept.len, stdout);
    if (p->n_kept > HISTORY_SHOWN_MAX) {
        (void)printf("and %" PRIu64 " more keys are kept; --json lists all\n",
                     p->n_kept - HISTORY_SHOWN_MAX);
    }
    (void)fflush(stdout);
}

/* --- requests for the history of changes --- */

const char *history_prefix(const struct command_line *c)
{
    if (c->prefix == nullptr) {
        return "";
    }
    return strcmp(c->prefix, "/") == 0 && !c->is_exact ? "" : c->prefix;
}

/* Return whether we send c->prefix as the path, rather than in X-Prefix. */
static bool is_sent_as_path(const struct command_line *c)
{
    return history_prefix(c)[0] == '/' && !c->is_exact;
}

static void put_prefix_field(struct buf *b, const struct command_line *c)
{
    AUTO_BUF name = {};

    if (c->is_exact) {
        key_text_get(&name, history_prefix(c));
    } else {
        buf_append_str(&name, history_prefix(c));
    }
    key_put_prefix_field(b, buf_bytes(&name));
}

int history_call(const struct command_line *c, const struct http_call *call,
                 struct http_answer *a, struct errmsg *em)
{
    struct http_call with = *call;
    const char *prefix = history_prefix(c);
    AUTO_BUF fields = {};
    int rc;

    with.success = SUCCESS_LIST;
    with.target = "/";
    if (is_sent_as_path(c)) {
        with.target = key_put_path(&fields, text_bytes(prefix));
        return cluster_call(&c->to, &with, a, em);
    }
    buf_append_str(&fields, call->fields);
    put_prefix_field(&fields, c);
    with.fields = buf_cstr(&fields);
    rc = cluster_call(&c->to, &with, a, em);
    if (a->status == 403 && prefix[0] == '\0') {
        /* We may not read all keys. Try again with only the keys that begin
         * with a slash. */
        http_answer_release(a);
        buf_reset(&fields);
        buf_append_str(&fields, call->fields);
        key_put_prefix_field(&fields, text_bytes("/"));
        with.fields = buf_cstr(&fields);
        rc = cluster_call(&c->to, &with, a, em);
    }
    return rc;
}

bool history_has_keys(const struct command_line *c)
{
    const struct http_call call = {
        .method = "GET",
        .fields = "Accept: application/x-ndjson\r\nX-Limit: 1\r\n",
    };
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg em;
    bool has_none = history_prefix(c)[0] != '\0' &&
                    history_call(c, &call, &a, &em) == 0 && !a.has_body;

    return !has_none;
}

void history_explain_empty(const struct change_filter *f, const char *prefix,
                           bool has_keys)
{
    const struct change_filter all = {};
    struct errmsg em;

    if (change_filter_check(f == nullptr ? &all : f, prefix, has_keys, &em) <
        0) {
        (void)fprintf(stderr, "%s\n", em.text);
    } else if (f != nullptr) {
        (void)fputs("no changes in this period\n", stderr);
    }
}

int history_call_and_print(const struct command_line *c, const char *method,
                           const char *fields, struct history_printer *p,
                           uint64_t *revision, struct errmsg *em)
{
    const struct http_call call = {
        .method = method,
        .fields = fields,
        .field = "X-Revision",
        .on_line = history_print,
        .ctx = p,
    };
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = history_call(c, &call, &a, em);

    if (rc == 0) {
        (void)text_get_u64(buf_bytes(&a.field), UINT64_MAX, revision);
    }
    return rc;
}

int history_list(const struct command_line *c, struct history_period *period,
                 struct history_printer *p, uint64_t *revision,
                 struct errmsg *em)
{
    char fields[200];
    int rc;

    (void)snprintf(fields, sizeof(fields),
                   "Accept: application/x-ndjson\r\nX-Since: %s\r\n%s%s%s",
                   period->since,
                   c->until == nullptr ? "" : "X-Until: ", period->until,
                   c->until == nullptr ? "" : "\r\n");
    p->filter = &period->filter;
    p->n_received = 0;
    rc = history_call_and_print(c, "GET", fields, p, revision, em);
    progress_line_clear();
    return fflush(stdout) != 0 && rc == 0 ? errmsg_set(em, -errno, "stdout")
                                          : rc;
}

/* --- the command "changes" --- */

/* The request for the period has failed with `rc`. If the history is shorter
 * than the period, we list all of it. For a view of an old archive, we first
 * try its own last ten minutes, unless the user gave --since.
 *
 * A script that polls with a revision must not miss changes. So if --since is a
 * revision, we still return the error after the list. */
static int list_from_oldest(const struct command_line *c, int rc,
                            struct history_period *period,
                            struct history_printer *p, uint64_t *revision,
                            struct errmsg *em)
{
    struct times t;

    if (get_times(&c->to, &t, nullptr) == 0 && t.is_view &&
        c->since == nullptr &&
        t.now < (uint64_t)archive_moment_of(period->since).second) {
        time_text_print((int64_t)t.now - 600, period->since);
        rc = history_list(c, period, p, revision, em);
    }
    if (t.oldest == 0 || rc != ERR_NOT_FOUND ||
        period->start.revision >= t.oldest) {
        return rc;
    }
    (void)fprintf(stderr,
                  "%s\nlisting what is left, which begins after revision "
                  "%" PRIu64 "\n",
                  em->text, t.oldest);
    (void)snprintf(period->since, sizeof(period->since), "%" PRIu64, t.oldest);
    rc = history_list(c, period, p, revision, em);
    if (rc == 0 && period->start.second == 0) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "the list is incomplete, because the history does "
                           "not go back to revision %s",
                           c->since);
    }
    return rc;
}

/* Print the changes of the period that the user has asked for. */
static int list_period(const struct command_line *c,
                       struct history_period *period, struct history_printer *p,
                       uint64_t *revision, struct errmsg *em)
{
    int rc = history_list(c, period, p, revision, em);

    if (rc < 0 && p->n_received == 0) {
        rc = list_from_oldest(c, rc, period, p, revision, em);
    }
    if (rc == 0 && p->n == 0) {
        history_explain_empty(&period->filter, history_prefix(c),
                              history_has_keys(c));
    }
    return rc;
}

static int list_once(const struct command_line *c, struct history_printer *p,
                     struct errmsg *em)
{
    struct history_period period;
    uint64_t revision = 0;
    int rc = history_period(c, &period, em);

    return rc < 0 ? rc : list_period(c, &period, p, &revision, em);
}

/* --- the flag --follow --- */

struct following {
    struct command_line at; /* the command, with the member that we ask now */
    struct retrier cluster;
    struct history_period period;
    struct history_printer *printer;
    bool has_listed; /* the period that the user has asked for is printed */
};

/* Implements retrier_attempt. */
static int try_period(void *ctx, struct errmsg *em)
{
    struct following *w = ctx;

    w->at.to = w->cluster.to;
    return history_period(&w->at, &w->period, em);
}

/* Implements follow_source. We poll instead of using a watch, because watch
 * events have no authors and no old values. */
static int poll_changes(struct follow *f, const struct endpoint *to,
                        struct errmsg *em)
{
    struct following *w = f->ctx;
    struct history_printer *p = w->printer;

    w->at.to = *to;
    int rc = (w->has_listed ? history_list : list_period)(&w->at, &w->period, p,
                                                          &f->revision, em);

    if (rc == ERR_NOT_FOUND || (rc < 0 && ferror(stdout))) {
        return follow_end(f, rc, em); /* no other member can help */
    }
    if (rc < 0) {
        p->n_repeated = max_u64(p->n_repeated, p->n_received);
        return rc;
    }
    w->has_listed = true;
    p->n_repeated = 0;
    (void)snprintf(w->period.since, sizeof(w->period.since), "%" PRIu64,
                   f->revision);
    rc = follow_report(f, FOLLOW_REACHED, (struct bytes){}, em);
    return rc < 0 ? rc : retrier_sleep(f->cluster, FOLLOW_MS, em);
}

/* Print the period, and then each further change exactly once. */
static int list_and_follow(const struct command_line *c,
                           struct history_printer *p, struct errmsg *em)
{
    struct following w = {.at = *c, .printer = p};
    struct follow f = {.cluster = &w.cluster,
                       .source = poll_changes,
                       .due_ms = RETRIER_NO_END,
                       .ctx = &w};

    retrier_init(&w.cluster, "raftexample changes", &c->to, c->urls, c->n_urls);
    int rc = retrier_repeat(&w.cluster, RETRIER_NO_END, try_period, &w, em);

    if (rc == 0) {
        rc = follow_run(&f, em);
    }
    retrier_release(&w.cluster);
    return rc;
}

int changes_run(const struct command_line *c, struct errmsg *em)
{
    struct history_printer p;

    if (c->follow && c->until != nullptr) {
        return errmsg_text(
            em, ERR_USAGE,
            "--follow has no end: leave out --follow or --until");
    }
    int rc = private_stdout_ensure(em);

    if (rc < 0) {
        return rc;
    }
    history_printer_init(&p, c->json, UINT64_MAX);
    p.activity = c->follow ? nullptr : "listing";
    rc = c->follow ? list_and_follow(c, &p, em) : list_once(c, &p, em);

    history_printer_release(&p);
    return terminal_allow_closed_pipe(rc);
}
