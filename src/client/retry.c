/* See retry.h. A round is one failure at each URL.
 *
 * A member that hangs must not cost much time, but a slow network must still
 * work. So the time limit of a request starts low, and grows with each timeout.
 * While all is well, we now and then fetch the list of members. That shows how
 * long a request really takes, and lowers the limit again. */

#include "src/client/retry.h"

#include <poll.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/client/connection_pool.h"
#include "src/client/credentials.h"
#include "src/client/error_text.h"
#include "src/client/health.h"
#include "src/client/endpoint_choice.h"
#include "src/os/platform.h"

#define PATIENCE_MS     1000
#define PATIENCE_MAX_MS 20000
/* The first limit if we know only one URL, and so have nothing else to try. */
#define PATIENCE_ALONE_MS 5000

/* The least time between two requests for the list. If we know only one URL, we
 * must learn of a second member before the first one leaves. */
#define LIST_MS       30000
#define LIST_ALONE_MS 5000

/* The least pause before a review of our place. It doubles up to the maximum
 * while reviews change nothing. Each command adds a random time of up to the
 * same length, so that a member that is back does not get all of them at once.
 */
#define REVIEW_MS     15000
#define REVIEW_MAX_MS 80000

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

static void plan_review(struct retrier *r, uint64_t pause_ms)
{
    r->review_pause_ms = min_u64(pause_ms, REVIEW_MAX_MS);
    r->review_ms = platform_uptime_ms() + r->review_pause_ms +
                   rng_below(&r->rng, r->review_pause_ms);
}

void retrier_init(struct retrier *r, const char *title,
                  const struct endpoint *first, char *const *given,
                  size_t n_given)
{
    const struct endpoint_choice *choice = first->choice;
    uint64_t seed = 0;

    *r = (struct retrier){
        .to = *first,
        .limit = {.time_ms = PATIENCE_MS, .wake_fd = -1},
        .patience_ms = PATIENCE_MS,
        .cluster = choice == nullptr ? NO_CLUSTER_ID : choice->cluster,
        .title = title,
        .began_ms = platform_uptime_ms(),
        .slow_ms = n_given == 1 ? PATIENCE_ALONE_MS : PATIENCE_MS,
    };
    if (choice == nullptr) {
        (void)uv_random(nullptr, nullptr, &seed, sizeof(seed), 0, nullptr);
    }
    rng_seed(&r->rng, seed);
    endpoint_ring_init(&r->ring, given, n_given, seed);
    if (choice != nullptr) {
        endpoint_ring_move_to(&r->ring, choice->url);
    }
    plan_review(r, REVIEW_MS);
    r->has_urls_of_login =
        first->login_file != nullptr &&
        endpoint_ring_has_given(&r->ring, buf_bytes(&first->login_file->urls));
    r->to.url = r->ring.current;
    r->to.limit = &r->limit;
    connection_pool_keep_idle(r->to.pool);
}

void retrier_release(struct retrier *r)
{
    endpoint_ring_release(&r->ring);
    xfree(r->last_good);
    cluster_free(r->members);
}

static void say(const struct retrier *r, const char *text)
{
    if (r->title != nullptr && !r->is_silent) {
        error_text_print(r->to.long_text, r->title, text);
    }
}

int retrier_sleep(const struct retrier *r, uint64_t ms, struct errmsg *em)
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

static void close_other_connections(struct retrier *r)
{
    struct addr addr;

    if (endpoint_addr(&r->to, &addr, nullptr) == 0) {
        connection_pool_keep_only(r->to.pool, &addr);
    }
}

static bool is_connected(struct retrier *r)
{
    struct addr addr;

    return endpoint_addr(&r->to, &addr, nullptr) == 0 &&
           connection_pool_is_open_to(r->to.pool, &addr);
}

/* --- which cluster a URL leads to --- */

/* An announced URL that has not worked from here may lead anywhere, so we draw
 * no conclusions from what it answers. */
static bool is_url_trusted(const struct retrier *r)
{
    return endpoint_ring_is_at_given(&r->ring) ||
           (r->last_good != nullptr && strcmp(r->to.url, r->last_good) == 0);
}

static void look_up_members(struct retrier *r)
{
    struct endpoint member = r->to;
    struct addr addr;

    for (size_t i = 0; i < r->ring.n; i++) {
        member.url = r->ring.urls[i];
        if (endpoint_addr(&member, &addr, nullptr) == 0) {
            connection_pool_prepare(r->to.pool, &addr);
        }
    }
}

static int report_other_cluster(const struct retrier *r, struct errmsg *em)
{
    return errmsg_text(em, ERR_NEW_CLUSTER,
                       "%s now belongs to another cluster: read the keys "
                       "again, and repeat this command",
                       r->to.url);
}

/* Decide whether the cluster that has sent `list` becomes ours. */
static int adopt_cluster(struct retrier *r,
                         const Etcd__MemberListResponse *list,
                         struct errmsg *em)
{
    struct url_check check;
    int rc = endpoint_choice_check(&r->to, list, r->ring.urls, r->ring.n_given,
                                   0, &check, em);

    close_other_connections(r);
    if (check.owner != nullptr) {
        return errmsg_text(em, ERR_NO_LEADER,
                           "skipping " ENDPOINT_CHOICE_FOREIGN, r->to.url,
                           check.owner);
    }
    r->is_in_doubt = !check.has_majority;
    return rc;
}

/* Return whether the cluster that has sent `list` has taken the place of ours.
 * If it was not made from our data, it must have most of our members'
 * addresses, or of the user's URLs. Otherwise we would go over to any stray
 * cluster whenever ours restarts, and a lock would have a holder in each. */
static bool is_successor(struct retrier *r,
                         const Etcd__MemberListResponse *list,
                         struct cluster_origin origin)
{
    struct url_check check;
    struct errmsg ignored;

    if (origin.name_hash != r->name_hash) {
        return false;
    }
    return origin.is_heir ||
           (r->members != nullptr &&
            endpoint_choice_displaces(list, r->members)) ||
           (endpoint_choice_check(&r->to, list, r->ring.urls, r->ring.n_given,
                                  r->patience_ms / r->ring.n_given, &check,
                                  &ignored) == 0 &&
            check.owner == nullptr && check.has_majority);
}

/* Decide whether we can use the member that has sent `list`. */
static int check_cluster(struct retrier *r,
                         const Etcd__MemberListResponse *list,
                         struct cluster_origin origin, struct errmsg *em)
{
    uint64_t id = cluster_id_of(list);

    if (id == r->cluster) {
        return 0;
    }
    if (r->cluster == NO_CLUSTER_ID) {
        return adopt_cluster(r, list, em);
    }
    if (id == NO_CLUSTER_ID) {
        return errmsg_text(em, ERR_NO_LEADER, "%s has not joined a cluster yet",
                           r->to.url);
    }
    if (!is_successor(r, list, origin)) {
        return errmsg_text(em, ERR_NO_LEADER,
                           "%s leads to another cluster, and no member of ours "
                           "serves: check that most of them are running",
                           r->to.url);
    }
    return report_other_cluster(r, em);
}

/* Ask the current member for the member list, and keep it if it is that of our
 * cluster. */
static int list_members(struct retrier *r, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    struct cluster_origin origin;
    int rc = cluster_members_and_origin(&r->to, r->cluster, &list, &origin, em);

    r->listed_ms = platform_uptime_ms();
    rc = rc < 0 ? rc : check_cluster(r, list, origin, em);
    if (rc == 0 && list->n_members > 0) {
        r->cluster = cluster_id_of(list);
        r->name_hash = origin.name_hash;
        endpoint_ring_set_members(&r->ring, list);
        look_up_members(r);
        cluster_free(r->members);
        r->members = list;
        return 0;
    }
    cluster_free(list);
    return rc;
}

/* Like list_members, and let the time that it takes set our time limit. */
static int list_and_measure(struct retrier *r, struct errmsg *em)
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

int retrier_check(struct retrier *r, uint64_t until_ms, struct errmsg *em)
{
    uint64_t left_ms = until_ms - min_u64(until_ms, platform_uptime_ms());

    r->limit.time_ms = max_u64(r->patience_ms, min_u64(r->slow_ms, left_ms));
    if (r->is_replaced) {
        return report_other_cluster(r, em);
    }
    /* If the connection has ended since our last request, another process may
     * be at this URL now. */
    if (r->is_checked && is_connected(r)) {
        return 0;
    }
    int rc =
        r->last_good == nullptr ? list_and_measure(r, em) : list_members(r, em);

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
    r->is_checked =
        rc == 0 || (r->cluster == NO_CLUSTER_ID && rc != ERR_STOPPED &&
                    rc != ERR_TWO_CLUSTERS && !may_pass(rc));
    return r->is_checked ? 0 : rc;
}

void retrier_accept_new_cluster(struct retrier *r)
{
    ASSERT(r->is_replaced);
    r->is_replaced = false;
    r->cluster = NO_CLUSTER_ID;
    r->trouble = (struct retrier_trouble){};
}

/* --- reviewing our place while all is well --- */

static void move_to(struct retrier *r, const char *url)
{
    endpoint_ring_move_to(&r->ring, url);
    r->to.url = r->ring.current;
    r->is_checked = false;
    r->n_moves++;
    plan_review(r, REVIEW_MS);
    close_other_connections(r);
}

/* Most of the user's URLs did not answer when we chose our cluster. If they are
 * back, and show that we have chosen the wrong one, we go over to theirs. */
static void review_cluster(struct retrier *r)
{
    size_t n = r->ring.n_given;
    Etcd__MemberListResponse *list;
    struct url_check check = {};
    struct errmsg ignored;

    if (cluster_members(&r->to, &list, &ignored) == 0 &&
        endpoint_choice_check(&r->to, list, r->ring.urls, n,
                              2 * r->patience_ms / n, &check, &ignored) == 0) {
        r->is_in_doubt = !check.has_majority;
    }
    cluster_free(list);
    if (check.owner != nullptr && health_passes(&r->to, check.owner)) {
        move_to(r, check.owner);
        r->is_replaced = true;
    }
}

/* Without this, a rolling restart would leave all commands at the members that
 * were restarted first. */
static void return_to_first_url(struct retrier *r)
{
    struct endpoint first = r->to;
    Etcd__MemberListResponse *list = nullptr;
    struct errmsg ignored;

    first.url = r->ring.urls[0];
    if (strcmp(first.url, r->to.url) != 0 && health_passes(&r->to, first.url) &&
        cluster_members(&first, &list, &ignored) == 0 &&
        cluster_id_of(list) == r->cluster) {
        move_to(r, first.url);
    }
    cluster_free(list);
}

/* The caller may have a lease to renew, so other members get little time. */
static void review(struct retrier *r)
{
    uint64_t time_ms = r->limit.time_ms;

    r->limit.time_ms = r->patience_ms;
    plan_review(r, 2 * r->review_pause_ms);
    if (r->is_in_doubt) {
        review_cluster(r);
    }
    if (!r->is_replaced) {
        return_to_first_url(r);
    }
    r->limit.time_ms = time_ms;
    close_other_connections(r);
}

bool retrier_is_settled(const struct retrier *r)
{
    return r->n_moves == 0 || r->review_pause_ms > REVIEW_MS;
}

void retrier_note_progress(struct retrier *r)
{
    struct errmsg news;

    if (r->title != nullptr && credentials_expire_soon(&r->to, &news)) {
        error_text_print(r->to.long_text, r->title, news.text);
    }
    if (r->trouble.is_said) {
        say(r, "the cluster is available now");
    }
    if (r->trouble.n_failures > 0) {
        r->trouble = (struct retrier_trouble){};
    }
    r->has_worked = true;
    uint64_t pause_ms = r->ring.n == 1 ? LIST_ALONE_MS : LIST_MS;

    if (platform_uptime_ms() >= r->listed_ms + pause_ms &&
        list_and_measure(r, nullptr) < 0) {
        r->is_checked = r->cluster == NO_CLUSTER_ID;
    } else if (platform_uptime_ms() >= r->review_ms &&
               r->to.choice == nullptr) {
        review(r);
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

static enum weight weigh(const struct retrier *r, int rc)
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

static void note_failure(struct retrier *r, int rc, const struct errmsg *em)
{
    struct retrier_trouble *t = &r->trouble;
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
    if (rc == ERR_TIMED_OUT || rc == ERR_NOT_SENT) {
        r->slow_ms = min_u64(max_u64(r->slow_ms, r->patience_ms) * 5 / 4,
                             PATIENCE_MAX_MS);
    }
}

/* Return whether a login that has worked is refused, and its file may be about
 * to be replaced. */
static bool awaits_new_login(const struct retrier *r)
{
    return r->has_worked && cluster_has_refused_login(r->trouble.rc) &&
           credentials_are_in_files(&r->to) &&
           platform_uptime_ms() < r->trouble.refused_ms + NEW_LOGIN_MS;
}

/* Return whether the cluster has not had a fair chance yet to answer our very
 * first request. */
static bool is_starting(const struct retrier *r)
{
    return r->last_good == nullptr && !r->has_worked &&
           (r->trouble.n_failures < r->ring.n_given ||
            (connection_pool_is_resolving(r->to.pool) &&
             platform_uptime_ms() < r->began_ms + FIRST_LOOKUP_MS));
}

static bool should_give_up(const struct retrier *r, uint64_t until_ms)
{
    if (r->trouble.n_refusals >= REFUSALS_MAX && !awaits_new_login(r)) {
        return true;
    }
    return platform_uptime_ms() >= until_ms && !is_starting(r);
}

static int give_up(struct retrier *r, struct errmsg *em)
{
    struct retrier_trouble *t = &r->trouble;

    t->n_refusals = 0; /* the caller may try again */
    *em = t->why;
    if (t->weight == WEIGHT_REFUSAL || r->title == nullptr) {
        return t->rc;
    }
    return errmsg_prefix(em, t->rc, "the cluster is not available");
}

static void maybe_say_that_we_wait(struct retrier *r, uint64_t until_ms)
{
    struct retrier_trouble *t = &r->trouble;
    uint64_t now_ms = platform_uptime_ms();

    if (t->is_said || t->n_failures < r->ring.n ||
        (t->weight == WEIGHT_REFUSAL && !awaits_new_login(r)) ||
        (r->has_worked && now_ms < t->began_ms + SILENT_OUTAGE_MS) ||
        until_ms < now_ms + SILENT_WAIT_MS) {
        return;
    }
    const char *awaited =
        t->weight == WEIGHT_REFUSAL ? "new credentials" : "the cluster";
    char *text = xasprintf("waiting for %s: %s", awaited, t->why.text);

    say(r, text);
    xfree(text);
    t->is_said = true;
}

/* --- moving on to another member --- */

/* A new login file may also name new members. */
static void read_login_again(struct retrier *r)
{
    credentials_read_again(&r->to);
    if (r->has_urls_of_login && r->to.login_file->urls.len > 0) {
        endpoint_ring_set_given(&r->ring, buf_bytes(&r->to.login_file->urls));
    }
}

int retrier_move_on(struct retrier *r, int rc, uint64_t until_ms,
                    struct errmsg *em)
{
    if (rc == ERR_STOPPED || rc == ERR_NEW_CLUSTER) {
        return rc;
    }
    note_failure(r, rc, em);
    if (!may_pass(rc) || r->trouble.n_failures % r->ring.n == 0) {
        read_login_again(r);
    }
    move_to(r, endpoint_ring_next(&r->ring));
    if (should_give_up(r, until_ms)) {
        return give_up(r, em);
    }
    maybe_say_that_we_wait(r, until_ms);
    bool is_long = platform_uptime_ms() >= r->trouble.began_ms + LONG_OUTAGE_MS;

    return retrier_sleep(r, is_long ? LONG_PAUSE_MS : PAUSE_MS, em);
}

int retrier_repeat(struct retrier *r, uint64_t until_ms,
                   retrier_attempt *attempt, void *ctx, struct errmsg *em)
{
    int rc;

    do {
        rc = retrier_check(r, until_ms, em);
        if (rc == 0) {
            rc = attempt(ctx, em);
        }
        if (rc >= 0) {
            retrier_note_progress(r);
            return rc;
        }
        rc = retrier_move_on(r, rc, until_ms, em);
    } while (rc == 0);
    return rc;
}
