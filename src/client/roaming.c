/* See roaming.h. A round is one failure at each URL.
 *
 * A member that hangs must not cost much time, but a slow network must still
 * work. So the time limit of a request starts low, and grows with each timeout.
 * While all is well, we now and then fetch the list of members. That shows how
 * long a request really takes, and lowers the limit again. */

#include "src/client/roaming.h"

#include <poll.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/base/upgrade_step.h"
#include "src/client/connections.h"
#include "src/client/credentials.h"
#include "src/client/error_text.h"
#include "src/os/platform.h"

#define PATIENCE_MS     1000
#define PATIENCE_MAX_MS 20000
/* The first limit if we know only one URL, and so have nothing else to try. */
#define PATIENCE_ALONE_MS 5000

#define LIST_MS 5000 /* least time between two requests for the list */

/* The pause before we try the next member. It is longer once an outage has
 * lasted for LONG_OUTAGE_MS, because a whole fleet may be waiting with us. */
#define PAUSE_MS       100
#define LONG_PAUSE_MS  500
#define LONG_OUTAGE_MS 10000

/* cron mails whatever we print. So we say nothing of an outage that is as short
 * as an election, or of a wait that will soon end with a message anyway. */
#define SILENT_OUTAGE_MS 2000
#define SILENT_WAIT_MS   7000

/* One member may refuse what the others accept, for example because it has not
 * read a new token yet. After this many refusals, we believe them. */
#define REFUSALS_MAX 3

/* Whoever replaces a login may end the old one before our file has the new one.
 * We wait this long for the file. */
#define NEW_LOGIN_MS 20000

/* If the first name server is down, the resolver asks the second after 5 s. At
 * the start we know no address yet, so we allow for that twice, even if the
 * caller is in a hurry. */
#define FIRST_LOOKUP_MS 11000

/* The longest that we sleep at a time. A timeout of poll stands still while the
 * machine is suspended, but a lease does not. */
#define SLEEP_MS 1000

void roaming_init(struct roaming *r, const char *title,
                  const struct endpoint *first, char *const *given,
                  size_t n_given)
{
    *r = (struct roaming){
        .to = *first,
        .limit = {.time_ms = PATIENCE_MS, .wake_fd = -1},
        .patience_ms = PATIENCE_MS,
        .cluster = NO_CLUSTER_ID,
        .title = title,
        .began_ms = platform_uptime_ms(),
        .slow_ms = n_given == 1 ? PATIENCE_ALONE_MS : PATIENCE_MS,
    };
    url_ring_init(&r->ring, given, n_given, first->url);
    r->has_urls_of_login =
        first->login_file != NULL &&
        url_ring_has_given(&r->ring, buf_bytes(&first->login_file->urls));
    r->to.url = r->ring.current;
    r->to.limit = &r->limit;
    connection_pool_keep_idle(r->to.pool);
}

void roaming_release(struct roaming *r)
{
    url_ring_release(&r->ring);
    xfree(r->last_good);
}

static void say(const struct roaming *r, const char *text)
{
    if (r->title != NULL && !r->is_silent) {
        error_text_print(r->to.long_text, r->title, text);
    }
}

int roaming_sleep(const struct roaming *r, uint64_t ms, struct errmsg *em)
{
    struct pollfd waker = {.fd = r->limit.wake_fd, .events = POLLIN};
    uint64_t now_ms = platform_uptime_ms();
    uint64_t until_ms = now_ms + ms;

    do {
        if (poll(&waker, 1, (int)min_u64(until_ms - now_ms, SLEEP_MS)) > 0) {
            return errmsg_text(em, ERR_STOPPED, "the wait was cancelled");
        }
        now_ms = platform_uptime_ms();
    } while (now_ms < until_ms);
    return 0;
}

/* --- which cluster a URL leads to --- */

/* An announced URL that has not worked from here may lead anywhere, so we draw
 * no conclusions from what it answers. */
static bool is_url_trusted(const struct roaming *r)
{
    return url_ring_is_at_given(&r->ring) ||
           (r->last_good != NULL && strcmp(r->to.url, r->last_good) == 0);
}

static void look_up_members(struct roaming *r)
{
    struct endpoint member = r->to;
    struct addr addr;

    for (size_t i = 0; i < r->ring.n; i++) {
        member.url = r->ring.urls[i];
        if (endpoint_addr(&member, &addr, NULL) == 0) {
            connection_pool_prepare(r->to.pool, &addr);
        }
    }
}

static int report_other_cluster(const struct roaming *r, struct errmsg *em)
{
    return errmsg_text(em, ERR_NEW_CLUSTER,
                       "%s now belongs to another cluster: read the keys "
                       "again, and repeat this command",
                       r->to.url);
}

/* Ask the current member for the member list, and keep it if it is that of our
 * cluster. The first cluster that tells us its id becomes ours. */
static int list_members(struct roaming *r, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    int rc = cluster_members(&r->to, &list, em);

    r->listed_ms = platform_uptime_ms();
    if (rc < 0) {
        return rc;
    }
    uint64_t id = cluster_id_of(list);

    if (r->cluster != NO_CLUSTER_ID && id == NO_CLUSTER_ID) {
        rc = errmsg_text(em, ERR_NO_LEADER, "%s has not joined a cluster yet",
                         r->to.url);
    } else if (r->cluster != NO_CLUSTER_ID && id != r->cluster) {
        rc = report_other_cluster(r, em);
    } else if (list->n_members > 0) {
        r->cluster = id;
        url_ring_set_members(&r->ring, list);
        look_up_members(r);
    }
    cluster_free(list);
    return rc;
}

/* Like list_members, and let the time that it takes set our time limit. */
static int list_and_measure(struct roaming *r, struct errmsg *em)
{
    uint64_t began_ms = platform_uptime_ms();
    int rc = list_members(r, em);

    if (rc == 0) {
        r->slow_ms = min_u64(4 * (r->listed_ms - began_ms), PATIENCE_MAX_MS);
    }
    return rc;
}

/* Return whether `rc` only says that a member or the network is not ready. That
 * includes all errors of the system, such as those of a machine that boots. */
static bool may_pass(int rc)
{
    return (rc < 0 && rc >= UV_EOF) || rc == ERR_OVERLOADED ||
           cluster_may_answer_later(rc) || cluster_was_interrupted(rc);
}

int roaming_check(struct roaming *r, uint64_t until_ms, struct errmsg *em)
{
    uint64_t left_ms = until_ms - min_u64(until_ms, platform_uptime_ms());

    r->limit.time_ms = max_u64(r->patience_ms, min_u64(r->slow_ms, left_ms));
    if (r->is_replaced) {
        return report_other_cluster(r, em);
    }
    if (r->is_checked) {
        return 0;
    }
    int rc =
        r->last_good == NULL ? list_and_measure(r, em) : list_members(r, em);

    if (rc == 0) {
        xfree(r->last_good);
        r->last_good = xstrdup(r->to.url);
        r->n_missed = 0;
    } else if (rc != ERR_STOPPED) {
        r->n_missed++;
    }
    if (rc == ERR_NEW_CLUSTER) {
        r->is_replaced = is_url_trusted(r) && r->n_missed >= r->ring.n;
        return r->is_replaced ? rc : ERR_NO_LEADER;
    }
    /* As long as we have no cluster, there is nothing to compare. If the server
     * refuses to list members, the real request shows better what is wrong. */
    r->is_checked = rc == 0 || (r->cluster == NO_CLUSTER_ID &&
                                rc != ERR_STOPPED && !may_pass(rc));
    return r->is_checked ? 0 : rc;
}

int roaming_check_again(struct roaming *r, uint64_t until_ms, struct errmsg *em)
{
    r->is_checked = false;
    return roaming_check(r, until_ms, em);
}

void roaming_accept_new_cluster(struct roaming *r)
{
    ASSERT(r->is_replaced);
    r->is_replaced = false;
    r->cluster = NO_CLUSTER_ID;
    r->trouble = (struct roaming_trouble){0};
}

void roaming_note_progress(struct roaming *r)
{
    if (r->trouble.is_said) {
        say(r, "the cluster is available now");
    }
    if (r->trouble.n_failures > 0) {
        r->trouble = (struct roaming_trouble){0};
    }
    r->has_worked = true;
    if (platform_uptime_ms() >= r->listed_ms + LIST_MS &&
        list_and_measure(r, NULL) == ERR_NEW_CLUSTER) {
        r->is_checked = false;
    }
}

/* --- what failures mean --- */

/* How much an error tells the user, from least to most. */
enum weight {
    WEIGHT_UNTRUSTED,
    WEIGHT_NO_ANSWER,
    WEIGHT_NOT_READY,
    WEIGHT_REFUSAL,
};

static enum weight weigh(const struct roaming *r, int rc)
{
    if (!is_url_trusted(r)) {
        return WEIGHT_UNTRUSTED;
    }
    if (!may_pass(rc)) {
        return WEIGHT_REFUSAL;
    }
    return rc == ERR_NO_LEADER || rc == ERR_OVERLOADED ? WEIGHT_NOT_READY
                                                       : WEIGHT_NO_ANSWER;
}

static void note_failure(struct roaming *r, int rc, const struct errmsg *em)
{
    struct roaming_trouble *t = &r->trouble;
    int weight = (int)weigh(r, rc);

    if (t->n_failures++ == 0) {
        t->began_ms = platform_uptime_ms();
    }
    if (weight == WEIGHT_REFUSAL && t->n_refusals++ == 0) {
        t->refused_ms = platform_uptime_ms();
    }
    /* After a round, the URL of the stored error has had a new one. */
    if (weight >= t->weight || t->n_failures - t->noted_at >= r->ring.n) {
        t->rc = rc;
        t->why = *em;
        t->weight = weight;
        t->noted_at = t->n_failures;
    }
    if (t->weight != WEIGHT_REFUSAL) {
        t->n_refusals = 0;
    }
    if (rc == ERR_TIMED_OUT) {
        r->slow_ms = min_u64(max_u64(r->slow_ms, r->patience_ms) * 5 / 4,
                             PATIENCE_MAX_MS);
    }
}

static bool is_about_login(int rc)
{
    return rc == ERR_AUTH_FAILED || rc == ERR_TLS_ALERT ||
           rc == ERR_TLS_ALERT_NO_CERT || rc == ERR_TLS_ALERT_UNKNOWN_CA ||
           rc == ERR_TLS_UNKNOWN_CA || rc == ERR_TLS_BAD_CERT;
}

/* Return whether a login that has worked is refused, and its file may be about
 * to be replaced. */
static bool awaits_new_login(const struct roaming *r)
{
    return r->has_worked && is_about_login(r->trouble.rc) &&
           credentials_are_in_files(&r->to) &&
           platform_uptime_ms() < r->trouble.refused_ms + NEW_LOGIN_MS;
}

/* Return whether the cluster has not had a fair chance yet to answer our very
 * first request. */
static bool is_starting(const struct roaming *r)
{
    return r->last_good == NULL && !r->has_worked &&
           (r->trouble.n_failures < r->ring.n_given ||
            (connection_pool_is_resolving(r->to.pool) &&
             platform_uptime_ms() < r->began_ms + FIRST_LOOKUP_MS));
}

static bool should_give_up(const struct roaming *r, uint64_t until_ms)
{
    if (r->trouble.n_refusals >= REFUSALS_MAX && !awaits_new_login(r)) {
        return true;
    }
    return platform_uptime_ms() >= until_ms && !is_starting(r);
}

static int give_up(struct roaming *r, struct errmsg *em)
{
    struct roaming_trouble *t = &r->trouble;

    t->n_refusals = 0; /* the caller may try again */
    *em = t->why;
    if (t->weight == WEIGHT_REFUSAL || r->title == NULL) {
        return t->rc;
    }
    return errmsg_prefix(em, t->rc, "the cluster is not available");
}

static void maybe_say_that_we_wait(struct roaming *r, uint64_t until_ms)
{
    struct roaming_trouble *t = &r->trouble;
    uint64_t now_ms = platform_uptime_ms();

    if (t->is_said || t->n_failures < r->ring.n ||
        (t->weight == WEIGHT_REFUSAL && !awaits_new_login(r)) ||
        (r->has_worked && now_ms < t->began_ms + SILENT_OUTAGE_MS) ||
        until_ms < now_ms + SILENT_WAIT_MS) {
        return;
    }
    const char *awaited =
        t->weight == WEIGHT_REFUSAL ? "a new login" : "the cluster";
    char *text = xasprintf("waiting for %s: %s%s", awaited, t->why.text,
                           r->has_worked ? "" : SEE_CHECK_LOCKS);

    say(r, text);
    xfree(text);
    t->is_said = true;
}

/* --- moving on to another member --- */

/* A new login file may also name new members. */
static void read_login_again(struct roaming *r)
{
    credentials_read_again(&r->to);
    if (r->has_urls_of_login && r->to.login_file->urls.len > 0) {
        url_ring_set_given(&r->ring, buf_bytes(&r->to.login_file->urls));
    }
}

int roaming_move_on(struct roaming *r, int rc, uint64_t until_ms,
                    struct errmsg *em)
{
    if (rc == ERR_STOPPED || rc == ERR_NEW_CLUSTER) {
        return rc;
    }
    note_failure(r, rc, em);
    if (!may_pass(rc) || r->trouble.n_failures % r->ring.n == 0) {
        read_login_again(r);
    }
    url_ring_advance(&r->ring);
    r->to.url = r->ring.current;
    r->is_checked = false;
    r->n_moves++;
    if (should_give_up(r, until_ms)) {
        return give_up(r, em);
    }
    maybe_say_that_we_wait(r, until_ms);
    bool is_long = platform_uptime_ms() >= r->trouble.began_ms + LONG_OUTAGE_MS;

    return roaming_sleep(r, is_long ? LONG_PAUSE_MS : PAUSE_MS, em);
}

int roaming_repeat(struct roaming *r, uint64_t until_ms,
                   roaming_attempt *attempt, void *ctx, struct errmsg *em)
{
    int rc;

    do {
        rc = roaming_check(r, until_ms, em);
        if (rc == 0) {
            rc = attempt(ctx, em);
        }
        if (rc >= 0) {
            roaming_note_progress(r);
            return rc;
        }
        rc = roaming_move_on(r, rc, until_ms, em);
    } while (rc == 0);
    return rc;
}
