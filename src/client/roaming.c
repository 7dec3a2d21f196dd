/* See roaming.h. We try the user's URLs in turn, and then the client URLs that
 * the members have announced.
 *
 * A member that hangs must not cost much time, but a slow network must still
 * work. So the time limit of a request starts low, and grows with each timeout.
 * Whenever we fetch the list of members, we see how long a request really
 * takes, and lower the limit again. */

#include "src/client/roaming.h"

#include <uv.h>

#include "src/base/alloc.h"
#include "src/os/platform.h"

#define PATIENCE_MS     1000
#define PATIENCE_MAX_MS 20000
#define PAUSE_MS        100  /* before we try the next member */
#define LIST_MS         5000 /* least time between two requests for the list */

/* One member may refuse what the others accept, for example because it has not
 * read a new token yet. After this many refusals, we believe them. */
#define REFUSALS_MAX 3

static void set_text(char **field, const char *text)
{
    char *copy = xstrdup(text);

    xfree(*field);
    *field = copy;
}

static void set_url(struct roaming *r, const char *url)
{
    set_text(&r->url, url);
    r->to.url = r->url;
}

/* Ask the current member for the member list. We keep the list only if it
 * belongs to our cluster. */
static void list_members(struct roaming *r)
{
    uint64_t began_ms = platform_uptime_ms();
    Etcd__MemberListResponse *list;

    if (cluster_members(&r->to, &list, NULL) == 0 && list->n_members > 0 &&
        (r->cluster == NO_CLUSTER_ID || r->cluster == cluster_id_of(list))) {
        uint64_t took_ms = platform_uptime_ms() - began_ms;

        cluster_free(r->members);
        r->members = list;
        r->cluster = cluster_id_of(list);
        r->limit.time_ms = max_u64(r->patience_ms, 4 * took_ms);
    } else {
        cluster_free(list);
    }
    r->listed_ms = platform_uptime_ms();
}

int roaming_init(struct roaming *r, const struct endpoint *first,
                 char *const *given, size_t n_given, struct errmsg *em)
{
    uint64_t began_ms = platform_uptime_ms();

    *r = (struct roaming){
        .to = *first,
        .limit.wake_fd = -1,
        .patience_ms = PATIENCE_MS,
        .given = given,
        .n_given = n_given,
        .last_good = xstrdup(first->url),
        .is_checked = true,
    };
    set_url(r, first->url);
    r->to.limit = &r->limit;
    while (r->position + 1 < n_given && given[r->position] != first->url) {
        r->position++;
    }
    int rc = cluster_members(first, &r->members, em);

    if (rc < 0) {
        return rc;
    }
    r->cluster = cluster_id_of(r->members);
    r->listed_ms = platform_uptime_ms();
    r->limit.time_ms = max_u64(r->patience_ms, 4 * (r->listed_ms - began_ms));
    return 0;
}

void roaming_release(struct roaming *r)
{
    cluster_free(r->members);
    xfree(r->url);
    xfree(r->last_good);
}

void roaming_note_progress(struct roaming *r)
{
    r->n_refusals = 0;
    if (platform_uptime_ms() >= r->listed_ms + LIST_MS) {
        list_members(r);
    }
}

/* --- moving on to another member --- */

static bool is_given(const struct roaming *r, const char *url)
{
    for (size_t i = 0; i < r->n_given; i++) {
        if (strcmp(r->given[i], url) == 0) {
            return true;
        }
    }
    return false;
}

/* Return the URL at r->position, or NULL if we should skip it. An announced URL
 * must have the user's scheme, so that a token is never sent in the clear. */
static const char *url_at_position(const struct roaming *r)
{
    if (r->position < r->n_given) {
        return r->given[r->position];
    }
    const Etcd__Member *m = r->members->members[r->position - r->n_given];

    for (size_t i = 0; i < m->n_clienturls; i++) {
        const char *url = m->clienturls[i];

        if (strncmp(url, r->given[0], strlen("https")) == 0) {
            return is_given(r, url) ? NULL : url;
        }
    }
    return NULL;
}

static void move_on(struct roaming *r)
{
    do {
        r->position = (r->position + 1) % (r->n_given + r->members->n_members);
    } while (url_at_position(r) == NULL);
    set_url(r, url_at_position(r));
    r->is_checked = false;
    r->n_moves++;
}

/* Make sure that the current URL leads to our cluster. */
static int check_member(struct roaming *r, struct errmsg *em)
{
    if (r->is_checked) {
        return 0;
    }
    int rc = cluster_check_same(&r->to, &r->cluster, em);

    if (rc == 0) {
        r->is_checked = true;
        set_text(&r->last_good, r->url);
    }
    return rc;
}

/* Return whether the error `rc` tells us something about our request, and not
 * just about one URL. An announced URL that has never worked from here may lead
 * anywhere, so its refusals do not count. */
static bool is_refusal(const struct roaming *r, int rc)
{
    if (cluster_may_answer_later(rc) || cluster_was_interrupted(rc)) {
        return false;
    }
    return is_given(r, r->url) || strcmp(r->url, r->last_good) == 0;
}

int roaming_repeat(struct roaming *r, uint64_t until_ms,
                   roaming_attempt *attempt, void *ctx, struct errmsg *em)
{
    for (;;) {
        int rc = check_member(r, em);

        if (rc == 0) {
            rc = attempt(ctx, em);
        }
        if (rc >= 0) {
            roaming_note_progress(r);
            return rc;
        }
        if (rc == ERR_STOPPED) {
            return rc;
        }
        if (rc == ERR_TIMED_OUT) {
            r->limit.time_ms =
                min_u64(r->limit.time_ms * 5 / 4, PATIENCE_MAX_MS);
        }
        r->n_refusals += is_refusal(r, rc);
        move_on(r);
        if (r->n_refusals >= REFUSALS_MAX || platform_uptime_ms() >= until_ms) {
            r->n_refusals = 0;
            return rc;
        }
        uv_sleep(PAUSE_MS);
    }
}
