/* Runs a command after changes of keys (see watch_command.h).
 *
 * We go round three steps: read the store's revision, run the command, and wait
 * for a change after that revision. Whatever the command reads is at least as
 * new as the revision, so it cannot miss a change. All changes during one run
 * cause only one more run.
 *
 * We need not know what has changed. So if the cluster has forgotten the
 * changes since our revision, we simply run the command. */

#include "src/cli/keys/watch_command.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/common/key_text.h"
#include "src/cli/jobs/job.h"
#include "src/client/key_calls.h"
#include "src/client/roaming.h"
#include "src/os/platform.h"

/* A command may fail only because a member was restarting, and no later change
 * may come to repair that. So we repeat it, after a pause that doubles. */
#define RETRY_MIN_MS 1000
#define RETRY_MAX_MS 60000

/* If we are told to end during a run, the command gets this long to follow. */
#define GRACE_MS 10000

struct follower {
    const struct command_line *c;
    struct roaming cluster;
    struct buf prefix;
    uint64_t revision; /* the last run has seen all changes up to here */
    uint64_t
        pause_ms; /* between a failed run and the next; 0 after a success */
    uint64_t retry_ms; /* when that pause ends, or ROAMING_NO_END */
    bool has_run;
    bool has_change;
};

static int try_revision(void *ctx, struct errmsg *em)
{
    struct follower *f = ctx;

    return key_revision(&f->cluster.to, buf_bytes(&f->prefix), &f->revision,
                        em);
}

/* --- waiting for a change --- */

/* Look at one line of the stream of events. An id that comes without a change
 * lets us resume from a later revision. */
static int take_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct follower *f = ctx;

    (void)em;
    if (text_starts_with(line, "event: ") && !text_is(line, "event: synced")) {
        f->has_change = true;
        return ERR_CHANGED;
    }
    if (text_starts_with(line, "id: ")) {
        (void)text_cut(&line, ' ');
        (void)text_get_u64(line, UINT64_MAX, &f->revision);
        roaming_note_progress(&f->cluster);
    }
    return 0;
}

static int try_waiting(void *ctx, struct errmsg *em)
{
    struct follower *f = ctx;
    uint64_t now_ms = platform_uptime_ms();
    struct call_limit limit = {.wake_fd = -1};
    struct endpoint to = f->cluster.to;

    if (now_ms >= f->retry_ms) {
        return 0;
    }
    if (f->retry_ms != ROAMING_NO_END) {
        limit.time_ms = f->retry_ms - now_ms;
    }
    to.limit = &limit;
    f->has_change = false;
    int rc =
        key_watch(&to, buf_bytes(&f->prefix), f->revision, take_line, f, em);
    bool is_retry_due = rc == ERR_TIMED_OUT && limit.time_ms > 0;

    return f->has_change || is_retry_due ? 0 : rc;
}

/* --- running the command --- */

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
        f->retry_ms = ROAMING_NO_END;
        return;
    }
    f->pause_ms = min_u64(max_u64(2 * f->pause_ms, RETRY_MIN_MS), RETRY_MAX_MS);
    f->retry_ms = platform_uptime_ms() + f->pause_ms;
    (void)fprintf(stderr,
                  "raftexample watch: the command has ended with status %d, "
                  "and will run again within %" PRIu64 " s\n",
                  status, f->pause_ms / 1000);
}

/* Go round once. Returns 0 to go on, and else an exit status or an error. */
static int run_and_wait(struct follower *f, struct errmsg *em)
{
    int rc = roaming_repeat(&f->cluster, ROAMING_NO_END, try_revision, f, em);

    if (rc < 0) {
        return rc;
    }
    int status = run_once(f, em);
    bool is_mistyped = !f->has_run && (status == 126 || status == 127);

    if (status < 0 || is_mistyped) {
        return status;
    }
    f->has_run = true;
    plan_retry(f, status);
    return roaming_repeat(&f->cluster, ROAMING_NO_END, try_waiting, f, em);
}

int watch_and_run(const struct command_line *c, struct errmsg *em)
{
    struct follower f = {.c = c};
    int rc;

    if (c->json) {
        return errmsg_text(em, ERR_USAGE,
                           "--json has no effect, because with a COMMAND the "
                           "changes are not printed");
    }
    key_text_get(&f.prefix, c->prefix);
    rc = roaming_init(&f.cluster, &c->to, c->urls, c->n_urls, em);
    while (rc == 0) {
        rc = run_and_wait(&f, em);
    }
    roaming_release(&f.cluster);
    buf_release(&f.prefix);
    return rc;
}
