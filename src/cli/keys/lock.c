/* `raftexample lock` runs a command while it holds a lock in the cluster.
 *
 * We join two parts. cluster_lock.h takes and renews the lock, and says until
 * when it is safely ours. src/cli/jobs/job.h runs the command, and makes sure
 * that all of it has ended by that time. We free the lock only when the job is
 * gone. */

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/permission_advice.h"
#include "src/cli/jobs/job.h"
#include "src/client/cluster_lock.h"
#include "src/client/error_text.h"
#include "src/os/platform.h"

#define DEFAULT_TTL_S 15

/* Commands rarely end with these. timeout(1) uses them too. */
#define STATUS_TIMED_OUT 124
#define STATUS_LOCK_LOST 125

/* What our functions return in place of an exit status if we should end by the
 * signal that we have caught. */
#define STATUS_SIGNAL 256

struct locking {
    const struct command_line *c;
    struct buf shown; /* the name of the lock, for messages */
    struct retrier cluster;
    struct cluster_lock lock;
    struct job job;
    bool may_job_live; /* we could not make sure that the job has ended */
};

static void say(struct locking *l, const char *what, const char *detail)
{
    AUTO_FREE char *text =
        xasprintf("%s %s%s", buf_cstr(&l->shown), what, detail);

    error_text_print(l->c->to.long_text, "raftexample lock", text);
}

static void on_wait(void *ctx, const char *why, const char *whom)
{
    say(ctx, why, whom);
}

static void on_renewed(void *ctx)
{
    struct locking *l = ctx;

    job_move_deadline(&l->job, cluster_lock_deadline_ms(&l->lock));
}

static int start_job(struct locking *l, struct errmsg *em)
{
    char fence[48];
    const struct job_options o = {
        .argv = l->c->program,
        .variable = fence,
        .deadline_ms = cluster_lock_deadline_ms(&l->lock),
        .grace_ms = cluster_lock_grace_ms(&l->lock),
        .shutdown_ms = l->lock.ttl_ms,
        .ends_leftovers = true,
        .is_exclusive = true,
    };

    (void)snprintf(fence, sizeof(fence), "RAFTEXAMPLE_FENCE=%" PRIu64,
                   l->lock.view.fence);
    return job_start(&l->job, &o, em);
}

/* Run the job while we keep the lock. Returns an exit status or an error. */
static int run_job(struct locking *l, struct errmsg *em)
{
    struct errmsg why;
    struct job_outcome outcome;
    int rc = start_job(l, em);

    if (rc < 0) {
        return rc;
    }
    l->cluster.limit.wake_fd = job_wake_fd(&l->job);
    rc = cluster_lock_keep(&l->lock, &why);
    bool is_lost = rc < 0;

    if (rc == ERR_CHANGED) {
        job_kill(&l->job); /* the next job may be about to start */
    } else if (is_lost) {
        job_abort(&l->job);
    }
    rc = job_wait(&l->job, &outcome, em);
    if (rc < 0) {
        l->may_job_live = rc == ERR_STOPPED;
        return rc;
    }
    if (outcome.was_cut_short) {
        if (!is_lost) {
            (void)cluster_lock_explain_delay(&l->lock, &why);
        }
        say(l, "was lost, so the command was ended: ", why.text);
        return STATUS_LOCK_LOST;
    }
    if (outcome.had_leftovers) {
        say(l, "is free again: ",
            "the processes that the command had left behind were ended");
    }
    int status = job_exit_status(&outcome);
    bool has_died_by_our_signal =
        job_caught_signal() != 0 && status == 128 + job_caught_signal();

    return has_died_by_our_signal ? STATUS_SIGNAL : status;
}

/* Wait for the lock, and run the job. Returns an exit status or an error. */
static int take_and_run(struct locking *l, struct errmsg *em)
{
    const struct patience *p = &l->c->patience;
    uint64_t until_ms =
        p->is_limited ? platform_uptime_ms() + p->ms : RETRIER_NO_END;

    l->cluster.limit.wake_fd = job_wake_fd(&l->job);
    int rc = cluster_lock_take(&l->lock, until_ms, em);

    if (job_caught_signal() != 0) {
        return STATUS_SIGNAL;
    }
    if (rc == ERR_CHANGED) {
        /* Without any wait, to skip the command is the usual outcome. cron
         * would send a mail for each message. */
        if (p->ms > 0) {
            say(l, "is taken, so the command was not run: it is held by ",
                buf_cstr(&l->lock.holder));
        }
        return STATUS_TIMED_OUT;
    }
    return rc < 0 ? write_right_explain(l->c, rc, em) : run_job(l, em);
}

/* Returns an exit status or an error. */
static int use_lock(struct locking *l, struct errmsg *em)
{
    struct errmsg why;
    int rc = job_init(&l->job, em);

    if (rc < 0) {
        return rc;
    }
    rc = take_and_run(l, em);
    l->cluster.limit.wake_fd = -1;
    job_release(&l->job);
    if (l->may_job_live) {
        return rc; /* the lease still protects the job for a while */
    }
    bool was_held = l->lock.is_held && rc != STATUS_LOCK_LOST;

    if (cluster_lock_leave(&l->lock, &why) < 0 && was_held) {
        say(l, "could not be freed, and will expire: ", why.text);
    }
    return rc;
}

int lock_run(const struct command_line *c, struct errmsg *em)
{
    struct locking l = {.c = c};
    struct buf name = {};

    key_text_get(&name, c->prefix);
    key_text_put(&l.shown, buf_bytes(&name));
    const struct cluster_lock_options o = {
        .name = buf_bytes(&name),
        .ttl_s = c->ttl_s > 0 ? c->ttl_s : DEFAULT_TTL_S,
        .at_least_s = c->at_least_s,
        .on_wait = on_wait,
        .on_renewed = on_renewed,
        .ctx = &l,
    };
    int rc = name.len == 0 ? errmsg_text(em, ERR_USAGE, "/KEY is empty") : 0;

    if (rc == 0) {
        retrier_init(&l.cluster, "raftexample lock", &c->to, c->urls,
                     c->n_urls);
        cluster_lock_init(&l.lock, &l.cluster, &o);
        rc = use_lock(&l, em);
        cluster_lock_release(&l.lock);
        retrier_release(&l.cluster);
    }
    buf_release(&l.shown);
    buf_release(&name);
    if (rc == STATUS_SIGNAL) {
        job_die_by_signal();
    }
    return rc;
}
