/* Adds and removes members.
 *
 * We check each membership change before we propose it. We check it again when
 * we apply it, because other changes may have been applied in between.
 *
 * Counterpart: etcd contrib/raftexample raft.go, publishEntries.
 * Differs: we only log a warning for a malformed URL or an unknown id, where
 * etcd's raftexample panics. */

#include "src/base/alloc.h"
#include "src/node/members/state.h"
#include "src/node/propose.h"
#include "src/node/state.h"
#include "src/raft/confchange.h"
#include "src/raft/quorum.h"

/* --- connections to the current members --- */

static bool is_in_conf_state(const struct conf_state *cs, uint64_t id)
{
    return id_list_contains(&cs->voters, id) ||
           id_list_contains(&cs->learners, id) ||
           id_list_contains(&cs->voters_outgoing, id);
}

static void add_missing_members(struct raftnode *rn, const struct id_list *ids)
{
    for (size_t i = 0; i < ids->n; i++) {
        if (!roster_has(&rn->roster, ids->ids[i])) {
            roster_set(&rn->roster, ids->ids[i],
                       raftnode_listed_url(rn, ids->ids[i]));
        }
    }
}

static void set_guest(struct raftnode *rn, uint64_t id, bool is_guest)
{
    (void)(is_guest ? id_set_add : id_set_remove)(&rn->membership.guests, id);
}

/* Fill the roster from a snapshot. Snapshots written by etcd's example program
 * contain no URLs, so we take missing URLs from --cluster. */
static void add_members_of_snapshot(struct raftnode *rn,
                                    const struct raft_snapshot *snap)
{
    const struct conf_state *cs = &snap->conf_state;

    for (size_t i = 0; i < snap->n_members; i++) {
        if (is_in_conf_state(cs, snap->members[i].id)) {
            roster_set(&rn->roster, snap->members[i].id, snap->members[i].url);
            roster_set_stays_learner(&rn->roster, snap->members[i].id,
                                     snap->members[i].stays_learner);
            set_guest(rn, snap->members[i].id, snap->members[i].is_guest);
            addresses_recorded(rn, snap->members[i].id, 0);
        }
    }
    add_missing_members(rn, &cs->voters);
    add_missing_members(rn, &cs->voters_outgoing);
    add_missing_members(rn, &cs->learners);
    attributes_apply(rn,
                     (struct bytes){snap->attributes, snap->attributes_len});
    rn->members->sole_member =
        snap->always_one && cs->voters.n == 1 ? cs->voters.ids[0] : 0;
}

void membership_restore(struct raftnode *rn, const struct raft_snapshot *snap)
{
    struct id_list old = raftnode_member_ids(rn);

    roster_clear(&rn->roster);
    add_members_of_snapshot(rn, snap);
    for (size_t i = 0; i < old.n; i++) {
        if (old.ids[i] != rn->id && !roster_has(&rn->roster, old.ids[i])) {
            rn->peers.remove(rn->peers.ctx, old.ids[i]);
        }
    }
    xfree(old.ids);
    addresses_reset_peers(rn);
    conf_state_release(&rn->conf_state);
    conf_state_copy(&rn->conf_state, &snap->conf_state);
    rn->membership.stage = snap->stage;
}

void membership_save(const struct raftnode *rn, struct raft_snapshot *snap)
{
    const struct members *own = rn->members;
    size_t n = roster_size(&rn->roster);

    snap->members = xcalloc(n + 1, sizeof(*snap->members));
    for (size_t i = 0; i < n; i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.url != nullptr) {
            snap->members[snap->n_members++] =
                (struct snapshot_member){m.id, xstrdup(m.url), m.stays_learner,
                                         id_set_contains(&own->awaited, m.id),
                                         raftnode_is_guest(rn, m.id)};
        }
    }
    snap->stage = min_u64(rn->membership.stage, CLUSTER_FORMED) & 3;
    /* Snapshots written with --level 1 do not record whether the cluster has
     * always had only one member. */
    if (rn->cfg.level >= CLUSTER_LEVEL_IDENTITY) {
        snap->always_one = own->sole_member != 0;
    }
}

/* --- checking requested membership changes --- */

static bool is_last_voter(const struct raftnode *rn, const struct request *req)
{
    const struct id_list *voters = &rn->conf_state.voters;

    return voters->n == 1 && voters->ids[0] == req->member_id &&
           request_takes_vote(req) && !learners_hold(rn, req);
}

/* Check a request to promote or demote an existing member. */
static bool check_vote(struct raftnode *rn, struct request *req, int *rc)
{
    const char *url = roster_url(&rn->roster, req->member_id);

    if (url != nullptr && req->url != nullptr && strcmp(url, req->url) != 0) {
        *rc = ERR_MEMBER_URL_DIFFERS;
        return false;
    }
    if (!learners_check(rn, req)) {
        return false;
    }
    *rc = is_last_voter(rn, req) ? ERR_LAST_VOTER : 0;
    return *rc == 0;
}

static bool check_addition(struct raftnode *rn, struct request *req, int *rc)
{
    const char *url = roster_url(&rn->roster, req->member_id);

    if (url != nullptr) {
        req->change = CONF_CHANGE_UPDATE_NODE;
    } else {
        req->change = learners_needed(rn) ? CONF_CHANGE_ADD_LEARNER_NODE
                                          : CONF_CHANGE_ADD_NODE;
    }
    if (req->is_new && roster_has(&rn->roster, req->member_id)) {
        *rc = ERR_MEMBER_URL_DIFFERS;
        return false;
    }
    if (req->learner != LEARNER_FOR_NOW &&
        roster_has(&rn->roster, req->member_id)) {
        return check_vote(rn, req, rc);
    }
    if (req->url == nullptr) { /* asked to promote an id that is no member */
        *rc = ERR_NO_MEMBER;
        return false;
    }
    if (req->learner == LEARNER_STAYS) {
        req->change = CONF_CHANGE_ADD_LEARNER_NODE;
    }
    if (addresses_is_announcement(rn, req)) {
        return addresses_check_announcement(rn, rc);
    }
    if (url != nullptr && strcmp(url, req->url) == 0) {
        return false;
    }
    if (roster_was_removed(&rn->roster, req->member_id)) {
        *rc = ERR_MEMBER_REMOVED;
    } else if (addresses_holder(rn, req->url, req->member_id).id != 0) {
        *rc = ERR_MEMBER_URL_TAKEN;
    }
    return *rc == 0;
}

/* A running node that is listed in --members would simply join again if we
 * removed it. Return whether that applies to the member `id`, and if so, store
 * the reason for the client. */
static bool would_return(struct raftnode *rn, uint64_t id)
{
    struct errmsg em;
    struct hello h;

    if (rn->cfg.level < CLUSTER_LEVEL_IDENTITY ||
        !rn->peers.hello(rn->peers.ctx, id, &h) || !h.is_listed) {
        return false;
    }
    (void)errmsg_text(&em, 0,
                      "member %s runs, and would return with fresh data. Take "
                      "it out of the list on all members",
                      raftnode_name(rn, id).text);
    (void)advise(&rn->cfg.advisor, SITUATION_CHANGE_NEEDS_FORCE, 0, &em);
    (void)snprintf(rn->members->refusal, REFUSAL_SIZE, "%.*s", REFUSAL_SIZE - 1,
                   em.text);
    return true;
}

static bool check_removal(struct raftnode *rn, struct request *req, int *rc)
{
    req->change = CONF_CHANGE_REMOVE_NODE;
    if (!roster_has(&rn->roster, req->member_id)) {
        *rc = ERR_NO_MEMBER;
    } else if (is_last_voter(rn, req)) {
        *rc = ERR_LAST_VOTER;
    } else if (!req->is_forced && would_return(rn, req->member_id)) {
        *rc = ERR_UNHEALTHY;
    }
    return *rc == 0;
}

bool membership_holds(const struct raftnode *rn, const struct request *req)
{
    return majority_holds(rn, req) || learners_hold(rn, req);
}

bool membership_check(struct raftnode *rn, struct request *req, int *rc)
{
    *rc = 0;
    if (!(req->kind == REQUEST_ADD_MEMBER ? check_addition(rn, req, rc)
                                          : check_removal(rn, req, rc))) {
        return false;
    }
    if (!learners_hold(rn, req) && majority_refuses(rn, req)) {
        *rc = ERR_UNHEALTHY;
    }
    return *rc == 0;
}

/* Return whether we must reject a forwarded change that adds a member. We
 * reject it if another member has the same URL, if it adds a voter that should
 * start as a learner, or if the id has been removed in the meantime.
 *
 * While an earlier change is pending, the sender may know newer members than we
 * do, so we return false. src/node/loop/peer_messages.c then holds the change
 * back, and asks again later. */
static bool adds_wrongly(const struct raftnode *rn,
                         const struct conf_change *cc, const char *url)
{
    if (!change_adds_member(cc) || rawnode_conf_change_pending(rn->raw)) {
        return false;
    }
    if (url != nullptr && addresses_holder(rn, url, cc->node_id).id != 0) {
        return true;
    }
    return !roster_has(&rn->roster, cc->node_id) && learners_needed(rn) &&
           (cc->type == CONF_CHANGE_ADD_NODE ||
            roster_was_removed(&rn->roster, cc->node_id));
}

bool membership_can_apply(const struct raftnode *rn, const struct raft_entry *e)
{
    struct conf_change cc;
    struct conf_change_v2 v2;
    char *url = nullptr;
    bool ok = true;

    switch (e->type) {
    case RAFT_ENTRY_CONF_CHANGE:
        if (conf_change_decode(raft_entry_data(e), &cc) < 0 ||
            conf_change_type_name(cc.type) == nullptr) {
            return false;
        }
        if (cc.context.len > 0) {
            url = rn->peers.check_url(rn->peers.ctx, cc.context);
            ok = url != nullptr;
        }
        ok = ok && !adds_wrongly(rn, &cc, url);
        xfree(url);
        return ok;
    case RAFT_ENTRY_CONF_CHANGE_V2:
        if (conf_change_v2_decode(raft_entry_data(e), &v2) < 0) {
            return false;
        }
        for (size_t i = 0; i < v2.n_changes; i++) {
            ok = ok && conf_change_type_name(v2.changes[i].type) != nullptr;
        }
        conf_change_v2_release(&v2);
        return ok;
    default:
        return false;
    }
}

/* --- changes that a leader makes by itself --- */

uint64_t members_leading_term(const struct raftnode *rn)
{
    struct core_state now = core_state(rn);

    return now.soft.role == RAFT_LEADER ? now.hard.term : 0;
}

bool members_may_change(const struct raftnode *rn)
{
    if (!raftnode_is_leader(rn) || !may_propose_change(rn)) {
        return false;
    }
    return rn->conf_state.voters_outgoing.n == 0 &&
           cluster_identity_has_id(&rn->membership.identity);
}

bool members_began_with_seats(const struct raftnode *rn)
{
    return rn->membership.stage != CLUSTER_UNSTAGED;
}

/* --- applying a membership change --- */

/* Return whether the change can be applied. If not, every node ignores it. Sets
 * *url to the URL in the change, or to NULL if it has none. The caller frees
 * it. */
static bool is_applicable(const struct raftnode *rn,
                          const struct conf_change *cc, char **url)
{
    struct conf_change_single one;
    struct conf_change_v2 v2;

    *url = nullptr;
    conf_change_as_v2(cc, &one, &v2);
    if (cc->node_id == RAFT_NONE || !rawnode_can_apply(rn->raw, &v2)) {
        return false;
    }
    if (cc->type == CONF_CHANGE_REMOVE_NODE) {
        return is_in_conf_state(&rn->conf_state, cc->node_id);
    }
    if (cc->context.len == 0) {
        /* The URL may be missing, for example in the first entries of a
         * cluster. */
        return true;
    }
    *url = rn->peers.check_url(rn->peers.ctx, cc->context);
    return *url != nullptr;
}

/* Record whether the change makes the member a permanent learner. An UpdateNode
 * with a URL only moves the member, so it leaves this setting alone. */
static void set_learner(struct raftnode *rn, const struct conf_change *cc,
                        struct bytes data)
{
    if (cc->type == CONF_CHANGE_ADD_LEARNER_NODE || cc->context.len == 0) {
        roster_set_stays_learner(&rn->roster, cc->node_id,
                                 conf_change_stays_learner(data));
    }
    if (cc->type == CONF_CHANGE_ADD_LEARNER_NODE) {
        set_guest(rn, cc->node_id, conf_change_marks(data).is_guest);
    }
}

/* With --members, a node that has lost its data is removed and then added again
 * under a new id. The log would show the same name leaving and joining, so we
 * add a line that explains it. */
static void log_replacement(struct raftnode *rn, uint64_t id)
{
    struct member_name name = raftnode_name(rn, id);

    if (strcmp(name.text, rn->members->last_removed.text) == 0 &&
        rn->cfg.seat.list != 0) {
        log_change(rn,
                   "member %s has come back without usable data, and gets all "
                   "data from the leader: if you did not expect this, look at "
                   "its log and its disk",
                   name.text);
    }
}

static void member_added(struct raftnode *rn, uint64_t id, const char *url,
                         const struct raft_entry *e)
{
    const char *known = roster_url(&rn->roster, id);
    bool votes = id_list_contains(&rn->conf_state.voters, id);
    bool stays = conf_change_stays_learner(raft_entry_data(e));

    if (known != nullptr) {
        log_change(rn, "member %s %s", raftnode_name(rn, id).text,
                   votes   ? "votes now"
                   : stays ? "is a non-voter now"
                           : "is a non-voter that is catching up");
        return; /* AddNode never changes the URL of a member */
    }
    roster_set(&rn->roster, id,
               url == nullptr ? raftnode_listed_url(rn, id) : url);
    follower_begin(rn, id);
    if (url != nullptr) {
        addresses_recorded(rn, id, e->index);
    }
    known = roster_url(&rn->roster, id);
    /* Entries of term 1 add the founders. The operator listed those, so we only
     * log them at debug level. */
    LOG_IF(rn->lg, e->term == 1 ? LOG_DEBUG : log_level_of_change(rn),
           "member %s added at %s%s", raftnode_name(rn, id).text,
           known == nullptr ? "an unknown address" : known,
           votes ? ""
           : conf_change_marks(raft_entry_data(e)).is_guest
               ? " as a non-voter, until the leader's settings list it"
           : stays ? " as a non-voter, until it is promoted"
                   : "; it votes once it is connected and has caught up");
    log_replacement(rn, id);
    addresses_dial(rn, id);
}

static void member_removed(struct raftnode *rn, uint64_t id)
{
    rn->members->last_removed = raftnode_name(rn, id);
    log_change(rn, "member %s removed", rn->members->last_removed.text);
    roster_remove(&rn->roster, id);
    (void)id_set_remove(&rn->members->awaited, id);
    if (id == rn->id) {
        self_removal_begin(rn);
        return;
    }
    rn->peers.remove(rn->peers.ctx, id);
}

static void member_moved(struct raftnode *rn, uint64_t id, const char *url,
                         uint64_t index)
{
    if (url == nullptr || !roster_has(&rn->roster, id)) {
        return;
    }
    roster_set(&rn->roster, id, url);
    addresses_recorded(rn, id, index);
    log_change(rn, "member %s is at %s now", raftnode_name(rn, id).text, url);
    addresses_dial(rn, id);
}

static void member_changed(struct raftnode *rn, const struct conf_change *cc,
                           const char *url, const struct raft_entry *e)
{
    switch (cc->type) {
    case CONF_CHANGE_ADD_NODE:
    case CONF_CHANGE_ADD_LEARNER_NODE:
        member_added(rn, cc->node_id, url, e);
        break;
    case CONF_CHANGE_REMOVE_NODE:
        member_removed(rn, cc->node_id);
        break;
    case CONF_CHANGE_UPDATE_NODE:
        member_moved(rn, cc->node_id, url, e->index);
        break;
    default:
        break;
    }
}

static int change_outcome(const struct raftnode *rn,
                          const struct conf_change *cc, bool applies,
                          const char *url)
{
    const char *known = roster_url(&rn->roster, cc->node_id);

    if (cc->type == CONF_CHANGE_REMOVE_NODE &&
        !is_in_conf_state(&rn->conf_state, cc->node_id)) {
        return ERR_NO_MEMBER;
    }
    if (cc->type == CONF_CHANGE_UPDATE_NODE &&
        !is_in_conf_state(&rn->conf_state, cc->node_id)) {
        return ERR_MEMBER_REMOVED;
    }
    if (!applies) {
        return ERR_LAST_VOTER; /* membership_check has ruled out other errors */
    }
    if (change_adds_member(cc) && url != nullptr && known != nullptr) {
        return strcmp(url, known) != 0 ? ERR_MEMBER_URL_DIFFERS
                                       : MEMBER_EXISTED;
    }
    return 0;
}

/* Keep track of whether the cluster has only ever had one member
 * (members.sole_member). Call this before applying a change to the member
 * `id`. */
static void update_sole_member(struct raftnode *rn, uint64_t id)
{
    struct members *own = rn->members;
    bool is_first = rn->conf_state.voters.n == 0 && !own->lacks_first_entries;

    if (is_first) {
        own->sole_member = id;
    } else if (id != own->sole_member) {
        own->sole_member = 0;
    }
}

int membership_apply(struct raftnode *rn, const struct raft_entry *e,
                     uint64_t *id)
{
    struct conf_change cc;
    AUTO_FREE char *url = nullptr;
    bool applies;
    int outcome;

    if (conf_change_decode(raft_entry_data(e), &cc) < 0) {
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 ": its membership change is unreadable",
                      e->index);
        return 0;
    }
    *id = cc.id;
    if (majority_store_refusal(rn, &cc)) {
        return ERR_UNHEALTHY;
    }
    applies = is_applicable(rn, &cc, &url);
    outcome = change_outcome(rn, &cc, applies, url);
    if (!applies) {
        log_warn(rn->lg,
                 "entry %" PRIu64
                 ": change of member %s ignored: there is no such member, its "
                 "URL is malformed, or no voter would be left",
                 e->index, raftnode_name(rn, cc.node_id).text);
    } else {
        update_sole_member(rn, cc.node_id);
        conf_state_release(&rn->conf_state);
        rawnode_apply_conf_change(rn->raw, &cc, &rn->conf_state);
        member_changed(rn, &cc, url, e);
        set_learner(rn, &cc, raft_entry_data(e));
        rn->membership.stage = max_u64(
            rn->membership.stage, conf_change_marks(raft_entry_data(e)).stage);
        identity_apply(rn, e, cc.node_id);
        attributes_apply(rn, conf_change_attributes(raft_entry_data(e)));
        if (conf_change_is_check(raft_entry_data(e))) {
            rn->machine.compare(rn->machine.ctx, e->index);
        }
    }
    return outcome;
}

/* Remove the members that are no longer in the configuration. */
static void drop_removed_members(struct raftnode *rn)
{
    for (size_t i = roster_size(&rn->roster); i-- > 0;) {
        uint64_t id = roster_at(&rn->roster, i).id;

        if (!is_in_conf_state(&rn->conf_state, id)) {
            member_removed(rn, id);
        }
    }
}

/* We return no result, because no client waits for a ConfChangeV2. Only
 * operators' tools propose them. */
void membership_apply_v2(struct raftnode *rn, const struct raft_entry *e)
{
    struct conf_change_v2 cc;

    if (conf_change_v2_decode(raft_entry_data(e), &cc) < 0) {
        raftnode_fail(rn, RAFTNODE_FAILED,
                      "entry %" PRIu64 ": its membership change is unreadable",
                      e->index);
        return;
    }
    if (!rawnode_can_apply(rn->raw, &cc)) {
        log_warn(rn->lg,
                 "entry %" PRIu64
                 ": membership change ignored: it does not fit the current "
                 "members, or no voter would be left",
                 e->index);
        conf_change_v2_release(&cc);
        return;
    }
    rn->members->sole_member = 0;
    conf_state_release(&rn->conf_state);
    rawnode_apply_conf_change_v2(rn->raw, &cc, &rn->conf_state);
    for (size_t i = 0; i < cc.n_changes; i++) {
        struct conf_change one = {
            .type = cc.changes[i].type,
            .node_id = cc.changes[i].node_id,
        };

        if (one.type != CONF_CHANGE_REMOVE_NODE &&
            is_in_conf_state(&rn->conf_state, one.node_id)) {
            member_changed(rn, &one, nullptr, e);
        }
    }
    drop_removed_members(rn);
    conf_change_v2_release(&cc);
}
