/* See endpoint_choice.h. */

#include "src/client/endpoint_choice.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/client/health.h"

/* Ask the member at `url` for the members. We keep the caller's wake_fd. */
static int ask(const struct endpoint *to, const char *url, uint64_t limit_ms,
               Etcd__MemberListResponse **out, struct errmsg *em)
{
    const struct call_limit limit = {
        .time_ms = limit_ms,
        .wake_fd = to->limit == nullptr ? -1 : to->limit->wake_fd};
    struct endpoint member = *to;

    member.url = url;
    member.limit = &limit;
    member.long_text = nullptr;
    return cluster_members(&member, out, em);
}

/* --- which cluster the URLs stand for --- */

static bool has_address(const Etcd__Member *m, const struct addr *wanted)
{
    struct addr a;

    for (size_t i = 0; i < m->n_clienturls; i++) {
        if (addr_parse_typed_url(text_bytes(m->clienturls[i]), &a, nullptr) ==
                0 &&
            addr_compare(&a, wanted) == ADDR_SAME) {
            return true;
        }
    }
    /* The others forget the client URL of a member that is down when they
     * restart, but they still know its machine. */
    return m->n_clienturls == 0 && m->n_peerurls > 0 &&
           addr_parse_url(text_bytes(m->peerurls[0]), &a, nullptr) == 0 &&
           !addr_is_loopback(&a) &&
           text_alike(text_bytes(a.host), wanted->host);
}

static bool is_listed(const Etcd__MemberListResponse *list, const char *url)
{
    struct addr wanted;
    bool is = false;

    if (addr_parse_typed_url(text_bytes(url), &wanted, nullptr) < 0) {
        return false;
    }
    for (size_t i = 0; i < list->n_members; i++) {
        is |= has_address(list->members[i], &wanted);
    }
    return is;
}

bool endpoint_choice_displaces(const Etcd__MemberListResponse *list,
                               const Etcd__MemberListResponse *old)
{
    size_t n = 0;

    for (size_t i = 0; i < old->n_members; i++) {
        const Etcd__Member *m = old->members[i];

        n += m->n_clienturls > 0 && is_listed(list, m->clienturls[0]);
    }
    return 2 * n > old->n_members;
}

static int refuse_two_clusters(const char *one, const char *other,
                               const char *how, struct errmsg *em)
{
    return errmsg_text(em, ERR_TWO_CLUSTERS,
                       "%s and %s %s: give only the URLs of the cluster that "
                       "you mean",
                       one, other, how);
}

int endpoint_choice_check(const struct endpoint *to,
                          const Etcd__MemberListResponse *list,
                          char *const *urls, size_t n, uint64_t limit_ms,
                          struct url_check *out, struct errmsg *em)
{
    const char *foreign = nullptr;
    const char *refusing = nullptr;
    size_t n_ours = 0;

    *out = (struct url_check){};
    for (size_t i = 0; i < n; i++) {
        n_ours += strcmp(urls[i], to->url) == 0 || is_listed(list, urls[i]);
    }
    for (size_t i = 0; i < n && out->owner == nullptr; i++) {
        Etcd__MemberListResponse *theirs;
        struct errmsg ignored;

        if (strcmp(urls[i], to->url) == 0 || is_listed(list, urls[i])) {
            continue;
        }
        /* A login may still name a machine that is long gone. That must not
         * slow down each command, if there is little doubt. */
        uint64_t usual_ms =
            2 * n_ours > n ? HEALTH_BRIEF_MS : HEALTH_PATIENT_MS;
        int rc = ask(to, urls[i], limit_ms == 0 ? usual_ms : limit_ms, &theirs,
                     &ignored);

        if (rc < 0) {
            refusing = cluster_has_refused_login(rc) ? urls[i] : refusing;
        } else if (cluster_id_of(theirs) == cluster_id_of(list)) {
            n_ours++;
        } else if (cluster_id_of(theirs) != NO_CLUSTER_ID) {
            foreign = urls[i];
            out->owner = is_listed(theirs, to->url) ? urls[i] : nullptr;
        }
        cluster_free(theirs);
    }
    out->has_majority = 2 * n_ours > n;
    if (out->owner == nullptr && foreign != nullptr) {
        return refuse_two_clusters(to->url, foreign,
                                   "belong to different clusters", em);
    }
    if (out->owner == nullptr && refusing != nullptr && !out->has_majority) {
        return refuse_two_clusters(to->url, refusing,
                                   "may belong to different clusters, because "
                                   "only the first accepts your credentials",
                                   em);
    }
    return 0;
}

/* --- the member of a short command --- */

static void use(struct endpoint_choice *c, size_t i)
{
    c->current = i;
    memcpy(c->url, c->urls[i], strlen(c->urls[i]) + 1);
}

/* Return the index of the first healthy member that lists the members, and
 * that list. If none does, *list is NULL, and we return any member that can
 * tell the command what is wrong. */
static size_t find_member(const struct endpoint *to, char *const *urls,
                          size_t n, Etcd__MemberListResponse **list)
{
    struct errmsg why;
    size_t first = health_find(to, urls, n, false, &why);

    *list = nullptr;
    for (size_t i = first; i < n;
         i += 1 + health_find(to, urls + i + 1, n - i - 1, false, &why)) {
        if (ask(to, urls[i], HEALTH_PATIENT_MS, list, &why) == 0) {
            return i;
        }
    }
    return (first < n ? first : health_find(to, urls, n, true, &why)) % n;
}

int endpoint_choice_make(struct endpoint_choice *c, struct endpoint *to,
                         char *const *urls, size_t n, size_t *index,
                         struct url_check *out, struct errmsg *em)
{
    Etcd__MemberListResponse *list;
    size_t longest = 0;
    int rc = 0;

    ASSERT(n > 0 && n <= 32);
    for (size_t i = 0; i < n; i++) {
        longest = max_size(longest, strlen(urls[i]));
    }
    *c = (struct endpoint_choice){.url = xmalloc(longest + 1),
                                  .cluster = NO_CLUSTER_ID,
                                  .urls = urls,
                                  .n = n};
    to->url = c->url;
    to->choice = c;
    *index = find_member(to, urls, n, &list);
    *out = (struct url_check){};
    use(c, *index);
    if (list != nullptr) {
        c->cluster = cluster_id_of(list);
        rc = endpoint_choice_check(to, list, urls, n, 0, out, em);
    }
    cluster_free(list);
    return rc;
}

void endpoint_choice_release(struct endpoint_choice *c)
{
    xfree(c->url);
}

bool endpoint_choice_excludes(const struct endpoint *to, const char *url)
{
    const struct endpoint_choice *c = to->choice;
    Etcd__MemberListResponse *list = nullptr;
    struct errmsg ignored;

    if (c == nullptr || c->cluster == NO_CLUSTER_ID ||
        strcmp(url, c->url) == 0) {
        return false;
    }
    bool is_ours = ask(to, url, HEALTH_PATIENT_MS, &list, &ignored) == 0 &&
                   cluster_id_of(list) == c->cluster;

    cluster_free(list);
    return !is_ours;
}

/* A member that is not healthy would make us wait as long as the last one. */
static bool can_take_over(const struct endpoint *to, const char *url)
{
    Etcd__MemberListResponse *list = nullptr;
    struct errmsg ignored;
    bool can = ask(to, url, HEALTH_PATIENT_MS, &list, &ignored) == 0 &&
               cluster_id_of(list) == to->choice->cluster &&
               health_passes(to, url);

    cluster_free(list);
    return can;
}

bool endpoint_choice_move_on(const struct endpoint *to, unsigned *tried)
{
    struct endpoint_choice *c = to->choice;

    if (c == nullptr || to->url != c->url) {
        return false;
    }
    *tried |= 1u << c->current;
    for (size_t i = 0; i < c->n; i++) {
        bool is_new = (*tried >> i & 1) == 0;

        *tried |= 1u << i;
        if (is_new && can_take_over(to, c->urls[i])) {
            use(c, i);
            return true;
        }
    }
    return false;
}
