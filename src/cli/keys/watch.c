/* `raftexample watch` prints the changes of keys as they happen, or runs a
 * command after them. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/jobs/job.h"
#include "src/cli/terminal.h"
#include "src/client/watch_follow.h"
#include "src/os/platform.h"
#include "src/os/private_stdout.h"

/* --- printing the changes --- */

/* If a member fails in the middle of a revision, the next one sends the whole
 * revision again. So we hold the changes back until their revision is complete,
 * and none is printed twice. */
struct watch {
    const struct command_line *c;
    struct follow follow;
    struct change_line change;
    struct buf held; /* output for the current revision */
};

static void hold_change(struct watch *w, const char *event, struct bytes json)
{
    struct buf *b = &w->held;

    if (w->c->json) {
        buf_printf(b, "{\"event\":\"%s\",", event);
        key_text_put_json(b, (struct bytes){json.data + 1, json.len - 1});
        return;
    }
    buf_printf(b, "%" PRIu64 "  %-6s  ", w->change.revision, event);
    key_text_put(b, buf_bytes(&w->change.key));
    if (w->change.has_value) {
        buf_append_str(b, "  ");
        text_put_shown(b, buf_bytes(&w->change.value));
    }
    buf_append_byte(b, '\n');
}

/* Implements follow.on_event. */
static int take_event(void *ctx, enum follow_kind kind, struct bytes json,
                      struct errmsg *em)
{
    struct watch *w = ctx;

    switch (kind) {
    case FOLLOW_PUT:
    case FOLLOW_RENEWAL:
    case FOLLOW_DELETE:
        if (!change_line_read(&w->change, json)) {
            return errmsg_text(em, ERR_MALFORMED, "an event has no key");
        }
        hold_change(w, kind == FOLLOW_DELETE ? "delete" : "put", json);
        return 0;
    case FOLLOW_REACHED:
        return key_text_print(&w->held, em);
    case FOLLOW_BROKEN:
        buf_reset(&w->held);
        (void)fprintf(stderr, "%s; continuing after revision %" PRIu64 "\n",
                      em->text, w->follow.revision);
        return 0;
    }
    UNREACHABLE();
}

/* Without a prefix before it, a word after "--" is the prefix. Whoever meant it
 * as a command must learn that nothing will run. */
static void warn_of_missing_prefix(const struct command_line *c)
{
    if (c->prefix == c->argv[c->argc - 1] &&
        strcmp(c->argv[c->argc - 2], "--") == 0) {
        (void)fputs("the word after -- is the prefix: to run it as a command, "
                    "name a prefix such as / before --\n",
                    stderr);
    }
}

static int follow_from_now(struct follow *f, struct errmsg *em)
{
    int rc = follow_prefix_from_now(f, em);

    if (rc < 0) {
        return rc;
    }
    (void)fprintf(stderr, "watching for changes after revision %" PRIu64 "\n",
                  f->revision);
    rc = follow_run(f, em);
    if (rc == FOLLOW_LOST) {
        return errmsg_text(em, ERR_REFUSED,
                           "the changes after revision %" PRIu64 " are not "
                           "stored, or the cluster was rolled back: read the "
                           "keys again, and start a new watch",
                           f->revision);
    }
    return rc;
}

static int print_changes(const struct command_line *c, struct errmsg *em)
{
    struct watch w = {.c = c};
    struct retrier cluster;
    struct buf name = {};

    warn_of_missing_prefix(c);
    change_line_init(&w.change);
    key_text_get(&name, c->prefix != nullptr ? c->prefix : "");
    const struct bytes prefix = buf_bytes(&name);

    retrier_init(&cluster, "raftexample watch", &c->to, c->urls, c->n_urls);
    w.follow = (struct follow){.cluster = &cluster,
                               .source = follow_prefix,
                               .keys = &prefix,
                               .n_keys = 1,
                               .on_event = take_event,
                               .due_ms = RETRIER_NO_END,
                               .ctx = &w};
    int rc = follow_from_now(&w.follow, em);

    retrier_release(&cluster);
    change_line_release(&w.change);
    buf_release(&w.held);
    buf_release(&name);
    return terminal_allow_closed_pipe(rc);
}

/* --- running a command after changes --- */

/* `raftexample watch PREFIX -- COMMAND` keeps something in step with keys.
 *
 * We go round three steps: read the store's revision, run the command, and wait
 * for a change after that revision. Whatever the command reads is at least as
 * new as the revision, so it cannot miss a change. All changes during one run
 * cause only one more run.
 *
 * We need not know what has changed. So if the cluster has forgotten the
 * changes since our revision, or has been restored or rolled back, we simply
 * run the command. A write that only renews a key with a TTL is no change. */

/* A command may fail only because a member was restarting, and no later change
 * may come to repair that. So we repeat it, after a pause that doubles. */
#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000

/* If we are told to end during a run, the command gets this long to follow. */
#define GRACE_MS 10000

struct follower {
    const struct command_line *c;
    struct retrier cluster;
    /* The last run has seen all changes up to its revision. It is due when a
     * failed run should be repeated. */
    struct follow follow;
    uint64_t pause_ms; /* after a failed run; 0 after a success */
    uint64_t epoch;    /* in which the last run began; 0 once we are watching */
    bool has_run;
};

/* Run the command once, and return its exit status or an error. */
static int run_once(const struct follower *f, struct errmsg *em)
{
    const struct job_options o = {.argv = f->c->program,
                                  .deadline_ms = JOB_NO_DEADLINE,
                                  .grace_ms = GRACE_MS,
                                  .shutdown_ms = GRACE_MS};
    struct job_outcome outcome;
    struct job job;
    int rc = job_init(&job, em);

    if (rc < 0) {
        return rc;
    }
    rc = job_start(&job, &o, em);
    if (rc == 0) {
        rc = job_wait(&job, &outcome, em);
    }
    job_release(&job);
    if (job_caught_signal() != 0) {
        job_die_by_signal();
    }
    return rc < 0 ? rc : job_exit_status(&outcome);
}

static void plan_retry(struct follower *f, int status)
{
    if (status == 0) {
        f->pause_ms = 0;
        f->follow.due_ms = RETRIER_NO_END;
        return;
    }
    f->pause_ms = min_u64(max_u64(2 * f->pause_ms, RETRY_MIN_MS), RETRY_MAX_MS);
    f->follow.due_ms = platform_uptime_ms() + f->pause_ms;
    (void)fprintf(stderr,
                  "raftexample watch: the command has ended with status %d, "
                  "and will run again within %" PRIu64 " s\n",
                  status, f->pause_ms / 1000);
}

/* Implements follow.on_event. The command may have read changes that came after
 * our position, and that a rollback has removed before we could see them. A
 * rollback begins a new epoch (httpapi/log_position.h). So if one has begun
 * between the start of the run and that of our watch, we run the command again.
 */
static int stop_at_change(void *ctx, enum follow_kind kind, struct bytes,
                          struct errmsg *)
{
    struct follower *f = ctx;
    bool may_be_lost = f->epoch != 0 && f->epoch != f->follow.position.epoch;

    f->epoch = 0;
    return may_be_lost || kind == FOLLOW_PUT || kind == FOLLOW_DELETE
               ? FOLLOW_STOP
               : 0;
}

/* Go round once. Returns 0 to go on, and else an exit status or an error. */
static int run_and_wait(struct follower *f, struct errmsg *em)
{
    int rc = follow_prefix_from_now(&f->follow, em);

    if (rc < 0) {
        return rc;
    }
    int status = run_once(f, em);
    bool is_mistyped = !f->has_run && (status == 126 || status == 127);

    if (status < 0 || is_mistyped) {
        return status;
    }
    f->has_run = true;
    f->epoch = f->follow.position.epoch;
    plan_retry(f, status);
    rc = follow_run(&f->follow, em);
    return rc < 0 ? rc : 0;
}

/* Run c->program at the start, and again after changes under c->prefix. */
static int watch_and_run(const struct command_line *c, struct errmsg *em)
{
    struct follower f = {.c = c};
    AUTO_BUF name = {};
    int rc = 0;

    if (c->json) {
        return errmsg_text(em, ERR_USAGE,
                           "--json has no effect, because with a COMMAND the "
                           "changes are not printed");
    }
    key_text_get(&name, c->prefix);
    const struct bytes prefix = buf_bytes(&name);

    retrier_init(&f.cluster, "raftexample watch", &c->to, c->urls, c->n_urls);
    f.follow = (struct follow){.cluster = &f.cluster,
                               .source = follow_prefix,
                               .keys = &prefix,
                               .n_keys = 1,
                               .on_event = stop_at_change,
                               .ctx = &f};
    while (rc == 0) {
        rc = run_and_wait(&f, em);
        if (rc == ERR_NEW_CLUSTER) {
            (void)fputs("raftexample watch: the cluster has been restored or "
                        "replaced, so the command runs again\n",
                        stderr);
            retrier_accept_new_cluster(&f.cluster);
            rc = 0;
        }
    }
    retrier_release(&f.cluster);
    return rc;
}

int watch_run(const struct command_line *c, struct errmsg *em)
{
    if (c->program != nullptr) {
        return watch_and_run(c, em);
    }
    int rc = private_stdout_ensure(em);

    return rc < 0 ? rc : print_changes(c, em);
}
