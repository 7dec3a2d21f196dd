/* Chooses the URL at which we dial each of the other members.
 *
 * A member can have two URLs. Its recorded URL is stored in the log and in
 * snapshots, and its listed URL comes from --cluster. They differ if members
 * have moved, or if a machine has several names. We dial the recorded URL, with
 * two exceptions:
 *
 *   founding members   Their log entries contain no URL. We dial the listed URL
 *                      until a snapshot or an UpdateNode records one.
 *   --moved            Nobody can be reached at the recorded URLs any more, so
 *                      we dial the listed URLs.
 *
 * If we were started with --moved, we announce our new URL in three steps:
 *
 *   1. We find a leader at one of the listed URLs.
 *   2. We do a linearizable read. After that, we know which URLs the cluster
 *      has recorded.
 *   3. If our listed URL is not recorded yet, we propose it in an UpdateNode.
 *      Otherwise we have not moved, and go back to the recorded URLs.
 *
 * If we need a snapshot, the read never finishes, because the leader sends the
 * snapshot to our old URL. So after two election timeouts, we propose our URL
 * without waiting for the read.
 *
 * The library has no --moved flag, and takes these steps at every start. Its
 * list may be older than the log. In that case, step 1 alternates between the
 * listed and the recorded URLs. */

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

    return recorded == nullptr || is_listed ? raftnode_listed_url(rn, id)
                                            : recorded;
}

const char *members_own_url(const struct raftnode *rn)
{
    return addresses_dialed(rn, rn->id);
}

void addresses_dial(struct raftnode *rn, uint64_t id)
{
    const char *url = addresses_dialed(rn, id);

    if (id != rn->id && url != nullptr) {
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
    struct roster_member found = {};

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.id != except && m.url != nullptr &&
            relation_of_urls(rn, m.url, url) == URLS_SAME &&
            (found.id == 0 || raftnode_is_connected(rn, m.id))) {
            found = m;
        }
    }
    return found;
}

/* Return whether --cluster plausibly describes our cluster, which it does if it
 * contains the URL of at least one member. We also accept it if a member has no
 * recorded URL to compare, or if we are the only member. */
static bool list_fits(const struct raftnode *rn)
{
    size_t n = roster_size(&rn->roster);
    size_t n_others = 0;

    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        n_others += m.id != rn->id;
        for (size_t j = 0; j < rn->cfg.n_cluster; j++) {
            if (m.url == nullptr ||
                relation_of_urls(rn, m.url, rn->cfg.cluster[j].url) !=
                    URLS_DIFFERENT) {
                return true;
            }
        }
    }
    return n_others == 0;
}

/* Return whether we founded the cluster together with other nodes, but were now
 * started alone and know none of their URLs. Each founder adds one entry of
 * term 1 to the log, so there were several founders if entry 2 has term 1. */
static bool lacks_other_founders(struct raftnode *rn)
{
    size_t n = roster_size(&rn->roster);
    struct raft_storage *log = &rn->log.base;
    uint64_t term = 0;

    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.id != rn->id && m.url != nullptr) {
            return false;
        }
    }
    return n > 1 && rn->cfg.n_cluster == 1 &&
           log->ops->term(log, 2, &term) == 0 && term == 1;
}

/* A list of members for error messages, in the format of --cluster:
 * "1=URL,2=URL,...". If the list is too long, we cut off its end. */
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

        if (m.url == nullptr && listed == nullptr) {
            log_warn(
                rn->lg,
                "this node has no URL of member %s, because its data has none "
                "yet: start it with the list of members of its first start",
                raftnode_name(rn, m.id).text);
        } else if (m.url != nullptr && listed != nullptr &&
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
    /* A new data directory has no recorded URLs, so there is nothing to check
     * --cluster against. */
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

/* Before we announce our new URL, we wait for a linearizable read. We stop
 * waiting after this many election timeouts. */
#define READ_PATIENCE 2

/* If we find no leader for this many election timeouts, we switch from the
 * listed URLs to the recorded ones, or back. */
#define DIAL_PATIENCE 3

void addresses_recorded(struct raftnode *rn, uint64_t id, uint64_t index)
{
    struct members *own = rn->members;
    bool is_snapshot = index == 0;
    bool is_from_leader = is_snapshot && rn->raw != nullptr;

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

/* Return whether we have applied a log entry that records `url` as our URL. */
static bool is_recorded_at(const struct raftnode *rn, const char *url)
{
    const char *known = roster_url(&rn->roster, rn->id);

    return rn->members->moved.own_is_recorded && known != nullptr &&
           strcmp(known, url) == 0;
}

/* Return whether we still have to propose our new URL. If we are not a member,
 * set *rc to ERR_NO_MEMBER and return false. */
bool addresses_check_announcement(struct raftnode *rn, int *rc)
{
    const char *url = roster_url(&rn->roster, rn->id);
    struct moved *m = &rn->members->moved;

    if (url == nullptr) {
        *rc = ERR_NO_MEMBER; /* we were not added yet, or were removed */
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

/* We normally wait for a linearizable read before we propose our new URL. If
 * the read has not finished after READ_PATIENCE, propose the URL anyway. */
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

/* Return whether our list of members may be out of date, so that we should try
 * the recorded URLs too. We trust a list that gives us a new URL. Our data
 * might have been copied from a node that is still running, and we must not
 * contact that node's cluster. */
static bool doubts_list(const struct raftnode *rn)
{
    const char *recorded = roster_url(&rn->roster, rn->id);

    if (rn->cfg.list_age != LIST_MAY_BE_OLD) {
        return rn->cfg.list_age == LIST_IS_OLD;
    }
    return !rn->members->moved.has_moved && recorded != nullptr &&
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
