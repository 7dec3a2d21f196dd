/* Selects the URLs at which this node dials the other members.
 *
 * Each member has a recorded URL in the log and the snapshots, and a listed URL
 * in --cluster. The two differ if members have moved, or if a machine has
 * several names. A node dials the recorded URL, with two exceptions:
 *
 *   founding members   Their entries have no URL. The listed URL is dialed
 *                      until a snapshot or an UpdateNode records one.
 *   --moved            Nobody can be reached at the recorded URLs, so the
 *                      listed URLs are dialed.
 *
 * A node that was started with --moved announces its new URL in these steps:
 *
 *   1. It finds a leader at a listed URL.
 *   2. It waits for a linearizable read. After that, it knows the URLs that the
 *      cluster has recorded.
 *   3. If its listed URL is not recorded yet, it proposes this URL in an
 *      UpdateNode. Otherwise it has not moved, and dials the recorded URLs
 *      again.
 *
 * A node that needs a snapshot cannot finish the read, because the leader sends
 * the snapshot to the old URL. After two election timeouts, the node proposes
 * its URL without the read.
 *
 * The library has no such flag, and takes these steps at every start. If its
 * list may be older than the log, step 1 tries both kinds of URLs in turn. */

#include "src/base/alloc.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "src/raft/quorum.h"

const char *addresses_dialed(const struct raftnode *rn, uint64_t id)
{
    const struct moved *m = &rn->members->moved;
    const char *recorded = roster_url(&rn->roster, id);
    bool is_listed =
        id_set_contains(&m->ids, id) && (id == rn->id || !m->tries_recorded);

    return recorded == NULL || is_listed ? raftnode_listed_url(rn, id)
                                         : recorded;
}

const char *members_own_url(const struct raftnode *rn)
{
    return addresses_dialed(rn, rn->id);
}

void addresses_dial(struct raftnode *rn, uint64_t id)
{
    const char *url = addresses_dialed(rn, id);

    if (id != rn->id && url != NULL) {
        rn->peers.update(rn->peers.ctx, id, url);
    }
}

static void redial(struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        addresses_dial(rn, roster_at(&rn->roster, i).id);
    }
}

void addresses_reset_peers(struct raftnode *rn)
{
    for (size_t i = 0; i < rn->cfg.n_cluster; i++) {
        uint64_t id = rn->cfg.cluster[i].id;

        if (id != rn->id && !roster_has(&rn->roster, id)) {
            rn->peers.remove(rn->peers.ctx, id);
        }
    }
    redial(rn);
}

/* --- without --moved: comparing --cluster with the recorded URLs --- */

static enum url_relation relation_of_urls(const struct raftnode *rn,
                                          const char *a, const char *b)
{
    return strcmp(a, b) == 0 ? URLS_SAME
                             : rn->peers.compare_urls(rn->peers.ctx, a, b);
}

struct roster_member addresses_holder(const struct raftnode *rn,
                                      const char *url, uint64_t except)
{
    struct roster_member found = {0};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.id != except && m.url != NULL &&
            relation_of_urls(rn, m.url, url) == URLS_SAME &&
            (found.id == 0 || raftnode_is_connected(rn, m.id))) {
            found = m;
        }
    }
    return found;
}

/* Return false if --cluster contains no URL of a current member. Always return
 * true if this node is the only member. */
static bool list_fits(const struct raftnode *rn)
{
    size_t n = roster_size(&rn->roster);
    size_t n_others = 0;

    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        n_others += m.id != rn->id;
        for (size_t j = 0; j < rn->cfg.n_cluster; j++) {
            if (m.url == NULL ||
                relation_of_urls(rn, m.url, rn->cfg.cluster[j].url) !=
                    URLS_DIFFERENT) {
                return true;
            }
        }
    }
    return n_others == 0;
}

/* Return whether this node founded a cluster with others, and now has the URL
 * of none of them. Each founder has one entry of term 1. */
static bool lacks_other_founders(struct raftnode *rn)
{
    size_t n = roster_size(&rn->roster);
    struct raft_storage *log = &rn->log.base;
    uint64_t term = 0;

    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.id != rn->id && m.url != NULL) {
            return false;
        }
    }
    return n > 1 && rn->cfg.n_cluster == 1 &&
           log->ops->term(log, 2, &term) == 0 && term == 1;
}

/* Members and URLs in the format of --cluster, "1=URL,2=URL,...". The end of a
 * long list is cut off. */
struct url_list {
    char text[160];
    size_t len;
};

static void list_add(struct url_list *l, uint64_t id, const char *url)
{
    size_t room = sizeof(l->text) - l->len;
    int n = snprintf(l->text + l->len, room, "%s%" PRIu64 "=%s",
                     l->len == 0 ? "" : ",", id, url);

    l->len += min_size((size_t)n, room - 1);
}

static void refuse_list(struct raftnode *rn)
{
    struct url_list recorded = {.len = 0};
    struct url_list listed = {.len = 0};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        list_add(&recorded, m.id, m.url);
    }
    for (size_t i = 0; i < rn->cfg.n_cluster; i++) {
        list_add(&listed, rn->cfg.cluster[i].id, rn->cfg.cluster[i].url);
    }
    raftnode_fail_with_advice(rn, SITUATION_URLS_UNKNOWN,
                              "this node was started with the members %s, but "
                              "its data has none of these URLs: %s",
                              listed.text, recorded.text);
}

static void warn_of_differences(const struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);
        const char *listed = raftnode_listed_url(rn, m.id);

        if (m.url == NULL && listed == NULL) {
            log_warn(
                rn->lg,
                "this node has no URL of member %s, because its data has none "
                "yet: start it with the list of members of its first start",
                raftnode_name(rn, m.id).text);
        } else if (m.url != NULL && listed != NULL &&
                   relation_of_urls(rn, m.url, listed) != URLS_SAME) {
            struct errmsg em;

            (void)errmsg_text(&em, 0,
                              "member %s is recorded at %s, but this node was "
                              "started with %s",
                              raftnode_name(rn, m.id).text, m.url, listed);
            (void)advise(&rn->cfg.advisor, SITUATION_URL_DIFFERS, 0, &em);
            log_warn(rn->lg, "%s", em.text);
        }
    }
}

void addresses_init(struct raftnode *rn)
{
    struct moved *m = &rn->members->moved;
    const struct raftnode_config *cfg = &rn->cfg;

    m->node = rn;
    m->tries_recorded = cfg->list_age == LIST_IS_OLD;
    /* In a new directory, there are no recorded URLs to compare with
     * --cluster. */
    m->checked = cfg->is_moved || rn->applying.recovered == 0;
    for (size_t i = 0; i < cfg->n_cluster && cfg->is_moved; i++) {
        (void)id_set_add(&m->ids, cfg->cluster[i].id);
    }
    m->state =
        cfg->is_moved && cfg->can_be_dialed ? MOVED_TO_ANNOUNCE : MOVED_NOT;
}

void addresses_check(struct raftnode *rn)
{
    struct members *own = rn->members;

    if (own->moved.checked || rn->applied < rn->applying.recovered) {
        return;
    }
    own->moved.checked = true;
    if (rn->membership.is_leaving || rn->condition != RAFTNODE_RUNNING) {
        return;
    }
    if (!rn->cfg.goes_by_data && lacks_other_founders(rn)) {
        raftnode_fail_with_advice(rn, SITUATION_URLS_UNKNOWN,
                                  "this node was started alone, but its data "
                                  "belongs to a cluster of %zu members",
                                  roster_size(&rn->roster));
        return;
    }
    if (!rn->cfg.goes_by_data && !list_fits(rn)) {
        refuse_list(rn);
        return;
    }
    warn_of_differences(rn);
    redial(rn);
}

/* --- with --moved: announcing the new URL --- */

/* A node with --moved announces its URL after a linearizable read. It waits at
 * most this number of election timeouts for the read. */
#define READ_PATIENCE 2

/* Election timeouts without a leader, after which the other URLs are tried. */
#define DIAL_PATIENCE 3

void addresses_recorded(struct raftnode *rn, uint64_t id, uint64_t index)
{
    struct members *own = rn->members;
    bool is_snapshot = index == 0;
    bool is_from_leader = is_snapshot && rn->raw != NULL;

    if (index > rn->applying.recovered || is_from_leader) {
        (void)id_set_remove(&own->moved.ids, id);
    }
    own->moved.own_is_recorded |= id == rn->id && !is_snapshot;
}

bool addresses_is_announcement(const struct raftnode *rn,
                               const struct request *req)
{
    return req == &rn->members->moved.request;
}

/* Return whether an applied entry contains `url` as the URL of this node. */
static bool is_recorded_at(const struct raftnode *rn, const char *url)
{
    const char *known = roster_url(&rn->roster, rn->id);

    return rn->members->moved.own_is_recorded && known != NULL &&
           strcmp(known, url) == 0;
}

/* Return whether this node still has to propose its new URL. If it is not a
 * member, *rc is set to ERR_NO_MEMBER. */
bool addresses_check_announcement(struct raftnode *rn, int *rc)
{
    const char *url = roster_url(&rn->roster, rn->id);
    struct moved *m = &rn->members->moved;

    if (url == NULL) {
        *rc = ERR_NO_MEMBER; /* not a member yet, or removed */
        return false;
    }
    if (is_recorded_at(rn, m->request.url)) {
        return false;
    }
    m->has_moved |= strcmp(url, m->request.url) != 0;
    return true;
}

static void on_announced(struct request *req, int rc)
{
    struct moved *m = container_of(req, struct moved, request);
    struct raftnode *rn = m->node;

    if (rc < 0) {
        m->state = MOVED_TO_ANNOUNCE;
        m->retry_at = rn->now + rn->cfg.election_ticks;
        return;
    }
    m->state = MOVED_NOT;
    if (!m->has_moved || rn->cfg.list_age == LIST_IS_OLD) {
        m->ids.n = 0;
    }
    addresses_reset_peers(rn);
}

static bool is_reading(const struct request *req)
{
    return req->stage == REQUEST_READ_QUEUED ||
           req->stage == REQUEST_READ_ASKED ||
           req->stage == REQUEST_READ_CONFIRMED;
}

/* Normally, this node reads the current URLs of all members before it proposes
 * its own new URL. If the read takes too long (READ_PATIENCE), propose the new
 * URL without it. */
static void announce_unread(struct raftnode *rn)
{
    struct moved *m = &rn->members->moved;
    const char *url = m->request.url;

    if (rn->now >= m->propose_at && is_reading(&m->request) &&
        rn->soft.lead != RAFT_NONE && !is_recorded_at(rn, url)) {
        m->has_moved = true;
        m->propose_at = UINT64_MAX;
        propose_change(rn, CONF_CHANGE_UPDATE_NODE, rn->id, url);
    }
}

static void announce(struct raftnode *rn)
{
    struct moved *m = &rn->members->moved;

    if (rn->soft.lead == RAFT_NONE || rn->now < m->retry_at ||
        rn->is_draining || rn->membership.is_leaving) {
        return;
    }
    m->state = MOVED_ANNOUNCING;
    m->propose_at = rn->now + READ_PATIENCE * rn->cfg.election_ticks;
    raftnode_init_member(rn, &m->request, REQUEST_ADD_MEMBER, rn->id,
                         raftnode_listed_url(rn, rn->id), on_announced);
    raftnode_submit(rn, &m->request);
}

/* A list with a new URL of this node is never doubted. The data could be a
 * copy, whose original still runs at the recorded URLs. */
static bool doubts_list(const struct raftnode *rn)
{
    const char *recorded = roster_url(&rn->roster, rn->id);

    if (rn->cfg.list_age != LIST_MAY_BE_OLD) {
        return rn->cfg.list_age == LIST_IS_OLD;
    }
    return !rn->members->moved.has_moved && recorded != NULL &&
           strcmp(recorded, raftnode_listed_url(rn, rn->id)) == 0;
}

static void look_for_leader(struct raftnode *rn)
{
    struct moved *m = &rn->members->moved;
    uint64_t patience = DIAL_PATIENCE * rn->cfg.election_ticks;

    if (rn->soft.lead != RAFT_NONE || rn->applied < rn->applying.recovered) {
        m->dialed_at = rn->now;
    } else if (rn->now - m->dialed_at >= patience && doubts_list(rn)) {
        m->dialed_at = rn->now;
        m->tries_recorded = !m->tries_recorded;
        redial(rn);
    }
}

void addresses_tick(struct raftnode *rn)
{
    switch (rn->members->moved.state) {
    case MOVED_NOT:
        break;
    case MOVED_TO_ANNOUNCE:
        look_for_leader(rn);
        announce(rn);
        break;
    case MOVED_ANNOUNCING:
        announce_unread(rn);
        break;
    }
}

void addresses_release(struct raftnode *rn)
{
    struct members *own = rn->members;

    raftnode_cancel(rn, &own->moved.request);
    xfree(own->moved.ids.ids);
}
