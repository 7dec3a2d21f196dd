/* `raftexample register` keeps a key while a service is healthy.
 *
 * We work in rounds. Each runs the check (src/cli/jobs/check.h), and then keeps
 * or removes the key (src/client/registration.h). This is a round with the
 * default TTL:
 *
 *   |--- the check, at most 5 s ---|--- requests, then a pause: 3 s ---|
 *
 * A service may fail just after a slow check has looked at it, and the next
 * check may hang. Even then we remove the key 13 s later, within the TTL.
 *
 * We renew the lease only after a check has passed. So if we hang, or cannot
 * reach the cluster, the key of a failed service still expires. */

#include <poll.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/jobs/check.h"
#include "src/client/error_text.h"
#include "src/client/registration.h"
#include "src/os/platform.h"

#define DEFAULT_TTL_S 15

/* How long we try to remove the key when we end. Docker waits for 10 s. */
#define FAREWELL_MS 5000

/* The longest that we sleep. A timeout of poll stands still while the machine
 * is suspended, but the lease does not. */
#define SLEEP_MS 1000

/* We print a line whenever we go from one of these to another. */
enum standing {
    STARTING,
    REGISTERED,
    UNHEALTHY,
    UNHEALTHY_BUT_LISTED, /* we could not remove the key */
    TAKEN,
    HOLDS_DATA,
    NO_ANSWER,
    REFUSED,
};

struct service {
    const struct command_line *c;
    struct buf shown; /* the key, for messages */
    struct roaming cluster;
    struct registration key;
    struct job job;
    struct check check;
    uint64_t ttl_ms;
    enum standing standing;
    bool has_checked;
    bool has_registered;
};

/* --- messages --- */

static void say(struct service *s, const char *what, const char *detail)
{
    char *text = xasprintf("%s %s%s", buf_cstr(&s->shown), what, detail);

    error_text_print(s->c->to.long_text, "raftexample register", text);
    xfree(text);
}

static void enter(struct service *s, enum standing standing, const char *what,
                  const char *detail)
{
    if (standing != s->standing) {
        s->standing = standing;
        say(s, what, detail);
    }
}

/* Return the end of the sentence "KEY is registered". */
static const char *why_registered(const struct service *s)
{
    if (s->key.has_taken_over) {
        return ", in place of an earlier registration";
    }
    if (s->standing == TAKEN || s->standing == HOLDS_DATA) {
        return ", because it has become free";
    }
    return s->c->check != NULL ? ", because its check has passed" : "";
}

/* `was_ours` tells whether we had the key before this round. */
static void report_state(struct service *s, bool was_ours)
{
    switch (s->key.state) {
    case REGISTRATION_FREE:
        return; /* we have lost a race, and write it in the next round */
    case REGISTRATION_OURS:
        if (s->key.loss != NULL) {
            s->standing = REGISTERED;
            say(s, "is registered again, because ", s->key.loss);
        } else if (was_ours) {
            enter(s, REGISTERED, "is still registered, and renewed again", "");
        } else {
            enter(s, REGISTERED, "is registered", why_registered(s));
        }
        s->has_registered = true;
        break;
    case REGISTRATION_TAKEN:
        enter(s, TAKEN, "is kept by somebody else, so we wait until it is free",
              ": give each instance of a service a key of its own");
        break;
    case REGISTRATION_DATA:
        enter(s, HOLDS_DATA, "has been written without a TTL, so we leave it",
              " alone: to register the service again, delete the key");
        break;
    }
    s->key.loss = NULL;
}

static void report_failure(struct service *s, int rc, const struct errmsg *why)
{
    bool is_away = cluster_may_answer_later(rc) || cluster_was_interrupted(rc);

    enter(s, is_away ? NO_ANSWER : REFUSED,
          s->key.state == REGISTRATION_OURS
              ? "cannot be renewed, and we keep trying: "
              : "cannot be registered, and we keep trying: ",
          why->text);
}

/* --- a round --- */

static void pause_until(const struct service *s, uint64_t until_ms)
{
    struct pollfd wake = {.fd = job_wake_fd(&s->job), .events = POLLIN};
    uint64_t now_ms;

    while (job_caught_signal() == 0 &&
           (now_ms = platform_uptime_ms()) < until_ms &&
           poll(&wake, 1, (int)min_u64(until_ms - now_ms, SLEEP_MS)) <= 0) {
    }
}

/* Keep the key after a check has passed. Returns an error only if it shows that
 * the command was wrong from the start. Later, the same error may come from a
 * change of rights or from a restore, which somebody will repair. */
static int keep(struct service *s, uint64_t checked_ms, uint64_t until_ms,
                struct errmsg *em)
{
    bool was_ours = s->key.state == REGISTRATION_OURS;
    int rc = registration_keep(&s->key, checked_ms, until_ms, em);

    if (rc == ERR_STOPPED) {
        return 0; /* we have caught a signal, or must check again at once */
    }
    if (!s->has_registered &&
        (rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE)) {
        return rc;
    }
    if (rc == 0) {
        report_state(s, was_ours);
    } else {
        report_failure(s, rc, em);
    }
    pause_until(s, until_ms);
    return 0;
}

static void withdraw(struct service *s, uint64_t until_ms, const char *why)
{
    bool was_ours = s->key.state == REGISTRATION_OURS;
    struct errmsg ignored;

    if (registration_withdraw(&s->key, until_ms, &ignored) < 0 && was_ours) {
        enter(s, UNHEALTHY_BUT_LISTED,
              "cannot be removed yet, but is no longer renewed, because ", why);
    } else {
        enter(s, UNHEALTHY,
              was_ours ? "is withdrawn, because "
                       : "is not registered, because ",
              why);
    }
    pause_until(s, until_ms);
}

/* Act on the result of a check that began at `checked_ms`, and wait until the
 * next one is due. */
static int follow_check(struct service *s, enum check_result result,
                        uint64_t checked_ms, const char *why, struct errmsg *em)
{
    uint64_t until_ms = platform_uptime_ms() + s->ttl_ms / 5;

    if (result == CHECK_CANNOT_RUN && !s->has_checked) {
        say(s, "is not registered, because ", why);
        return errmsg_text(em, ERR_INVALID,
                           "--check needs /bin/sh, and programs that exist");
    }
    s->has_checked = true;
    if (result == CHECK_PASSED) {
        return keep(s, checked_ms, until_ms, em);
    }
    withdraw(s, until_ms, why);
    return 0;
}

static int run_round(struct service *s, struct errmsg *em)
{
    uint64_t began_ms = platform_uptime_ms();
    struct buf why = {0};
    enum check_result result = s->c->check == NULL
                                   ? CHECK_PASSED
                                   : check_run(&s->check, s->ttl_ms / 3, &why);
    int rc = 0;

    /* After a signal, the check has failed only because we have killed it. */
    if (job_caught_signal() == 0) {
        s->cluster.limit.wake_fd = job_wake_fd(&s->job);
        rc = follow_check(s, result, began_ms, buf_cstr(&why), em);
    }
    buf_release(&why);
    return rc;
}

/* --- the start and the end --- */

/* Wait for the cluster, and refuse a key that holds data. We do that before the
 * first check, so that a mistake shows even while the service is down. */
static int begin(struct service *s, struct errmsg *em)
{
    const struct command_line *c = s->c;

    roaming_init(&s->cluster, "raftexample register", &c->to, c->urls,
                 c->n_urls);
    s->cluster.limit.wake_fd = job_wake_fd(&s->job);
    int rc = registration_look(&s->key, ROAMING_NO_END, em);

    if (rc == 0 && s->key.state == REGISTRATION_DATA) {
        return errmsg_text(em, ERR_REFUSED,
                           "%s holds data, which would be lost: choose another "
                           "key, or delete this one with raftexample del",
                           buf_cstr(&s->shown));
    }
    return rc;
}

static void end(struct service *s)
{
    bool was_ours = s->key.state == REGISTRATION_OURS;
    struct errmsg why;

    s->cluster.limit.wake_fd = -1;
    int rc = registration_withdraw(&s->key, platform_uptime_ms() + FAREWELL_MS,
                                   &why);

    if (was_ours && rc < 0) {
        say(s, "could not be removed, and will expire: ", why.text);
    } else if (was_ours) {
        say(s, "is withdrawn, because we were told to stop", "");
    }
}

/* Returns after an error or a signal. */
static int serve(struct service *s, struct errmsg *em)
{
    int rc = job_init(&s->job, em);

    if (rc < 0) {
        return rc;
    }
    rc = begin(s, em);
    while (rc == 0 && job_caught_signal() == 0) {
        rc = run_round(s, em);
    }
    end(s);
    roaming_release(&s->cluster);
    job_release(&s->job);
    return rc;
}

int register_run(const struct command_line *c, struct errmsg *em)
{
    uint64_t ttl_s = c->ttl_s > 0 ? c->ttl_s : DEFAULT_TTL_S;
    struct service s = {.c = c, .ttl_ms = ttl_s * 1000};
    struct buf key = {0};

    key_text_get(&key, c->prefix);
    key_text_put(&s.shown, buf_bytes(&key));
    s.key = (struct registration){.cluster = &s.cluster,
                                  .key = buf_bytes(&key),
                                  .value = text_bytes(c->words[2]),
                                  .ttl_s = ttl_s};
    s.check = (struct check){.job = &s.job, .command = c->check};
    int rc = key.len == 0 ? errmsg_text(em, ERR_USAGE, "/KEY is empty")
                          : serve(&s, em);

    buf_release(&s.shown);
    buf_release(&key);
    if (job_caught_signal() != 0) {
        job_die_by_signal();
    }
    return rc;
}
