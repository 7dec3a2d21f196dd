/* `raftexample register` keeps a key while a service is healthy.
 *
 * We work in rounds. Each runs the check (src/cli/jobs/health_check.h), and
 * then keeps or removes the key (src/client/service_registration.h). This is a
 * round with the default TTL:
 *
 *   |--- the check, at most 5 s ---|--- requests, then a pause: 3 s ---|
 *
 * A service may fail just after a slow check has looked at it, and the next
 * check may hang. Even then we remove the key 13 s later, within the TTL.
 *
 * During the pause we watch the key. If somebody deletes or writes it, we begin
 * the next round early.
 *
 * We renew the lease only after a check has passed. So if we hang, or cannot
 * reach the cluster, the key of a failed service still expires. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/permission_advice.h"
#include "src/cli/jobs/health_check.h"
#include "src/client/error_text.h"
#include "src/client/service_registration.h"
#include "src/os/platform.h"

#define DEFAULT_TTL_S 15

/* How long we try to remove the key when we end. Docker waits for 10 s. */
#define FAREWELL_MS 5000

/* The pause after a change of the key. Without it, a client that keeps writing
 * the key would make us run the check without a break. */
#define REACTION_MS 100

/* The longest pause after our watch has broken. All services of a member lose
 * their watches at once, and the next member must not get all their handshakes
 * at once. With the default TTL, each of them simply waits for its round. */
#define RECONNECTION_MS 3000

/* We print a line whenever we go from one of these to another. */
enum state {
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
    struct retrier cluster;
    struct registration key;
    struct job job;
    struct check check;
    uint64_t ttl_ms;
    enum state state;
    uint64_t due_ms;   /* when the next round begins */
    bool may_watch;    /* the last round was healthy, and has seen the key */
    int failure;       /* an error that ends the command, or 0 */
    struct errmsg *em; /* receives the message of `failure`; borrowed */
    bool has_checked;
    bool has_registered;
};

/* --- messages --- */

static void say(struct service *s, const char *what, const char *detail)
{
    AUTO_FREE char *text =
        xasprintf("%s %s%s", buf_cstr(&s->shown), what, detail);

    error_text_print(s->c->to.long_text, "raftexample register", text);
}

static void enter(struct service *s, enum state state, const char *what,
                  const char *detail)
{
    if (state != s->state) {
        s->state = state;
        say(s, what, detail);
    }
}

/* Return the end of the sentence "KEY is registered". */
static const char *why_registered(const struct service *s)
{
    if (s->key.has_taken_over) {
        return ", in place of an earlier registration";
    }
    if (s->state == TAKEN || s->state == HOLDS_DATA) {
        return ", because it has become free";
    }
    return s->c->check != nullptr ? ", because its check has passed" : "";
}

/* `was_ours` tells whether we had the key before this round. */
static void report_state(struct service *s, bool was_ours)
{
    switch (s->key.state) {
    case REGISTRATION_FREE:
        return; /* we have lost a race, and write it in the next round */
    case REGISTRATION_OURS:
        if (s->key.loss != nullptr) {
            s->state = REGISTERED;
            say(s, "is registered again, because ", s->key.loss);
        } else if (was_ours) {
            enter(s, REGISTERED, "is still registered, and renewed again", "");
        } else {
            enter(s, REGISTERED, "is registered", why_registered(s));
        }
        s->has_registered = true;
        break;
    case REGISTRATION_TAKEN:
        enter(s, TAKEN,
              "is kept by somebody else, so we wait until it is free: ",
              "give each instance of a service a key of its own");
        break;
    case REGISTRATION_DATA:
        enter(s, HOLDS_DATA,
              "has been written without a TTL, so we leave it alone: ",
              "to register the service again, delete the key");
        break;
    }
    s->key.loss = nullptr;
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

/* Keep the key after a check has passed. We give up only if an error shows that
 * the command was wrong from the start. Later, the same error may come from a
 * change of rights or from a restore, which somebody will repair. */
static void keep(struct service *s, uint64_t checked_ms)
{
    bool was_ours = s->key.state == REGISTRATION_OURS;
    int rc = registration_keep(&s->key, checked_ms, s->due_ms, s->em);

    if (rc == 0) {
        report_state(s, was_ours);
        s->may_watch = s->key.state != REGISTRATION_FREE;
    } else if (rc == ERR_STOPPED) {
        s->due_ms = 0; /* we have caught a signal, or must check again */
    } else if (!s->has_registered &&
               (rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE)) {
        s->failure = rc;
    } else {
        report_failure(s, rc, s->em);
    }
}

/* If we have just killed a check, its end interrupts our request as a signal
 * would. The key must not stay for another round because of that. So we repeat
 * the request, and this time let nothing interrupt it. */
static int remove_key(struct service *s)
{
    struct errmsg ignored;
    int rc = registration_withdraw(&s->key, s->due_ms, &ignored);

    if (rc == ERR_STOPPED && job_caught_signal() == 0) {
        s->cluster.limit.wake_fd = -1;
        rc = registration_withdraw(&s->key, platform_uptime_ms() + FAREWELL_MS,
                                   &ignored);
        s->cluster.limit.wake_fd = job_wake_fd(&s->job);
    }
    return rc;
}

static void withdraw(struct service *s, const char *why)
{
    bool was_ours = s->key.state == REGISTRATION_OURS;

    if (remove_key(s) < 0 && was_ours) {
        enter(s, UNHEALTHY_BUT_LISTED,
              "cannot be removed yet, but is no longer renewed, because ", why);
    } else {
        enter(s, UNHEALTHY,
              was_ours ? "is withdrawn, because "
                       : "is not registered, because ",
              why);
    }
}

static void refuse_check(struct service *s, const char *why)
{
    say(s, "is not registered, because ", why);
    s->failure = errmsg_text(s->em, ERR_INVALID,
                             "the command in --check cannot be run: it needs "
                             "/bin/sh, and programs that are installed");
}

static void run_round(struct service *s)
{
    uint64_t began_ms = platform_uptime_ms();
    AUTO_BUF why = {};
    enum check_result result = s->c->check == nullptr
                                   ? CHECK_PASSED
                                   : check_run(&s->check, s->ttl_ms / 3, &why);

    s->cluster.limit.wake_fd = job_wake_fd(&s->job);
    s->due_ms = platform_uptime_ms() + s->ttl_ms / 5;
    s->may_watch = false;
    if (job_caught_signal() != 0) {
        s->due_ms = 0; /* we have killed the check, so it tells us nothing */
    } else if (result == CHECK_PASSED) {
        keep(s, began_ms);
    } else if (result == CHECK_CANNOT_RUN && !s->has_checked) {
        refuse_check(s, buf_cstr(&why));
    } else {
        withdraw(s, buf_cstr(&why));
    }
    s->has_checked = true;
}

/* --- between rounds --- */

/* Implements follow.on_due. As long as all is well, the rounds run from here,
 * so that the watch stays open. */
static int run_round_in_watch(void *ctx, uint64_t *due_ms, struct errmsg *)
{
    struct service *s = ctx;

    run_round(s);
    *due_ms = s->due_ms;
    return s->may_watch ? 0 : FOLLOW_DUE;
}

/* A watch that fails is no error, because the next round then reads the key. */
static void watch_key(struct service *s)
{
    const struct follow f = {
        .due_ms = s->due_ms, .on_due = run_round_in_watch, .ctx = s};
    struct errmsg ignored;
    int rc = registration_follow(&s->key, f, &ignored);

    if (rc == FOLLOW_STOP || rc == FOLLOW_LOST || rc == ERR_NEW_CLUSTER) {
        uint64_t pause_ms = rc == FOLLOW_LOST ? RECONNECTION_MS : REACTION_MS;

        s->due_ms = min_u64(s->due_ms, platform_uptime_ms() + pause_ms);
    }
}

/* A watch takes a second connection. After a member has failed, the renewals of
 * all its services need their handshakes first. We can do without the watch for
 * a while, if our rounds are frequent. */
static bool is_watch_worth_it(const struct service *s)
{
    return retrier_is_settled(&s->cluster) || s->ttl_ms / 5 > RECONNECTION_MS;
}

/* Besides a signal, the end of a check that we could not kill also wakes us. */
static void await_round(struct service *s)
{
    uint64_t now_ms = platform_uptime_ms();
    struct errmsg ignored;

    if (s->failure == 0 && now_ms < s->due_ms &&
        retrier_sleep(&s->cluster, s->due_ms - now_ms, &ignored) < 0) {
        s->due_ms = 0;
    }
}

/* --- the start and the end --- */

/* Wait for the cluster, and refuse a key that holds data. We do that before the
 * first check, so that a mistake shows even while the service is down. */
static int begin(struct service *s, struct errmsg *em)
{
    const struct command_line *c = s->c;

    retrier_init(&s->cluster, "raftexample register", &c->to, c->urls,
                 c->n_urls);
    /* With a short TTL, a member that hangs must not use up all our time. */
    s->cluster.patience_ms = min_u64(s->cluster.patience_ms, s->ttl_ms / 8);
    s->cluster.limit.wake_fd = job_wake_fd(&s->job);
    int rc = registration_look(&s->key, RETRIER_NO_END, em);

    s->cluster.is_silent = true; /* from now on, report_failure speaks */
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
    s->failure = begin(s, em);
    while (s->failure == 0 && job_caught_signal() == 0) {
        run_round(s);
        if (s->may_watch && is_watch_worth_it(s)) {
            watch_key(s);
        }
        await_round(s);
    }
    end(s);
    registration_release(&s->key);
    retrier_release(&s->cluster);
    job_release(&s->job);
    return write_right_explain(s->c, s->failure, em);
}

int register_run(const struct command_line *c, struct errmsg *em)
{
    uint64_t ttl_s = c->ttl_s > 0 ? c->ttl_s : DEFAULT_TTL_S;
    struct service s = {.c = c, .ttl_ms = ttl_s * 1000, .em = em};
    struct buf key = {};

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
