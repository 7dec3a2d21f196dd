/* See health_check.h. The check writes into a pipe, which we must read while it
 * runs, because a check with much output would otherwise hang. */

#include "src/cli/jobs/health_check.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/os/platform.h"

/* How much of the output we show. */
#define TAIL_BYTES 300

/* How long we wait for the end of a check that is being killed. */
#define DYING_MS 200

/* The longest that we sleep before we look at the clock again. */
#define SLEEP_MS 1000

/* What we keep of a check's output. */
struct tail {
    uint8_t data[TAIL_BYTES];
    size_t len;
    bool is_cut; /* there was more before `data` */
};

/* --- the output --- */

/* Read what the pipe holds. That is at most 64 KiB, unless the check has
 * enlarged the pipe. */
static void read_output(int fd, struct tail *t)
{
    uint8_t all[TAIL_BYTES + 64 * KiB];
    ssize_t n = read(fd, all + t->len, sizeof(all) - t->len);

    if (n <= 0) {
        return;
    }
    size_t len = t->len + (size_t)n;

    memcpy(all, t->data, t->len);
    t->is_cut |= len > TAIL_BYTES;
    t->len = min_size(len, TAIL_BYTES);
    memcpy(t->data, all + len - t->len, t->len);
}

static void put_output(struct buf *b, const struct tail *t)
{
    struct bytes text = {t->data, t->len};

    while (text.len > 0 && text.data[text.len - 1] <= ' ') {
        text.len--;
    }
    if (text.len > 0) {
        buf_append_str(b, t->is_cut ? ": ..." : ": ");
        text_put_shown(b, text);
    }
}

/* --- the job --- */

static int start(struct check *c, uint64_t deadline_ms, int output,
                 struct errmsg *em)
{
    char *const argv[] = {"/bin/sh", "-c", (char *)c->command, nullptr};
    const struct job_options o = {.argv = argv,
                                  .output = output,
                                  .deadline_ms = deadline_ms,
                                  .ends_leftovers = true};
    int rc = job_start(c->job, &o, em);

    c->is_running = rc == 0;
    return rc;
}

/* Collect the output until the job ends. We leave early after a signal, and if
 * the job survives its deadline. */
static void await_end(const struct check *c, uint64_t deadline_ms, int output,
                      struct tail *t)
{
    uint64_t until_ms = deadline_ms + DYING_MS;
    uint64_t now_ms;

    while (!job_has_ended(c->job) && job_caught_signal() == 0 &&
           (now_ms = platform_uptime_ms()) < until_ms) {
        struct pollfd files[] = {{.fd = job_wake_fd(c->job), .events = POLLIN},
                                 {.fd = output, .events = POLLIN}};

        (void)poll(files, ARRAY_LEN(files),
                   (int)min_u64(until_ms - now_ms, SLEEP_MS));
        read_output(output, t);
    }
    read_output(output, t);
}

/* Fill *out with the outcome of the job. If it is still alive, we report it as
 * cut short. */
static int finish(struct check *c, struct job_outcome *out, struct errmsg *em)
{
    if (!job_has_ended(c->job)) {
        job_kill(c->job);
        *out = (struct job_outcome){.was_cut_short = true};
        return 0;
    }
    c->is_running = false;
    return job_wait(c->job, out, em);
}

static int run_job(struct check *c, uint64_t limit_ms, struct job_outcome *out,
                   struct tail *t, struct errmsg *em)
{
    uint64_t deadline_ms = platform_uptime_ms() + limit_ms;
    int output[2];

    if (platform_pipe(output) < 0) {
        return errmsg_set(em, -errno, "create a pipe");
    }
    (void)fcntl(output[0], F_SETFL, O_NONBLOCK);
    int rc = start(c, deadline_ms, output[1], em);

    if (rc == 0) {
        await_end(c, deadline_ms, output[0], t);
        rc = finish(c, out, em);
    }
    (void)close(output[0]);
    (void)close(output[1]);
    return rc;
}

static enum check_result judge(const struct job_outcome *outcome,
                               uint64_t limit_ms, struct buf *why)
{
    int status = job_exit_status(outcome);

    if (outcome->was_cut_short) {
        buf_printf(why, "its check has not ended within %.1f s",
                   (double)limit_ms / 1000);
        return CHECK_FAILED;
    }
    if (status == 0) {
        return CHECK_PASSED;
    }
    buf_printf(why, "its check has ended with status %d", status);
    return status == 126 || status == 127 ? CHECK_CANNOT_RUN : CHECK_FAILED;
}

enum check_result check_run(struct check *c, uint64_t limit_ms, struct buf *why)
{
    struct job_outcome outcome = {};
    struct tail tail = {};
    struct errmsg em;
    /* The result of a check that we have given up is too old to count. */
    int rc = c->is_running ? finish(c, &outcome, &em) : 0;

    if (rc == 0 && !c->is_running) {
        rc = run_job(c, limit_ms, &outcome, &tail, &em);
    }
    if (rc < 0) {
        buf_printf(why, "its check could not be run: %s", em.text);
        return CHECK_FAILED;
    }
    enum check_result result = judge(&outcome, limit_ms, why);

    if (result != CHECK_PASSED) {
        put_output(why, &tail);
    }
    return result;
}
