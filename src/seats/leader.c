/* Grants seats, and makes the members follow the lists. leader.h has the
 * contract. Each request for a seat takes the next possible step:
 *
 *   1. refusal_of    the asker may have the seat
 *   2. claim.seen    the asker itself answers at the URL of the seat
 *   3. free_seat     the old holder is removed, also if it had another URL
 *   4. add_holder    a learner with a new id is added
 *   5. answer_claim  that entry is applied, and the asker gets the id */

#include "src/seats/leader.h"

#include "proto/hello.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/follower.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/services.h"

#define SILENCE_TO_REPLACE 2  /* election timeouts without a response */
#define SILENCE_TO_REMOVE  60 /* likewise, if the member's list is unknown */
#define PAUSE_MS_MAX       600000 /* wait for a seat whose holders never catch up */

#define NOT_REACHED "the leader has not reached this node's URL"

/* What this node knows about the requests for one seat. */
struct claim {
    char *url;
    uint64_t seen;        /* process that has last answered at `url`, or 0 */
    uint64_t seen_at;     /* tick of its first answer */
    uint64_t answered_at; /* tick of its last answer */
    uint64_t idle_at;     /* tick of its last answer without a running node */
    uint64_t id, term;    /* id that was proposed for `seen` in `term`, or 0 */
    uint64_t added_at;    /* tick of that proposal */
    uint64_t n_unproven;  /* holders in a row that have not caught up */
    uint64_t n_replaced;
    uint64_t unseen;    /* last asker that was not the process `seen` */
    uint64_t unseen_at; /* tick of its first request */
    bool was_copy; /* the holder that was removed for the asker was a copy */
    /* If the removed holder had a vote, the next one gets it before this tick.
     */
    uint64_t keeps_vote_until;
};

struct seat_leader {
    struct raftnode *rn;
    const struct seat_list *list;
    uint64_t cluster_name;
    struct claim claims[MEMBERS_MAX];
    size_t n_claims, n_evicted;
    uint64_t lists_at; /* tick of the next comparison with the list */
};

struct seat_leader *seat_leader_new(struct raftnode *rn,
                                    const struct seat_list *list,
                                    uint64_t cluster_name)
{
    struct seat_leader *l = xcalloc(1, sizeof(*l));

    l->rn = rn;
    l->list = list;
    l->cluster_name = cluster_name;
    return l;
}

void seat_leader_free(struct seat_leader *l)
{
    for (size_t i = 0; l != NULL && i < l->n_claims; i++) {
        xfree(l->claims[i].url);
    }
    xfree(l);
}

/* --- members and their seats --- */

/* Return whether the member is a copy, but no guest. */
static bool is_plain_copy(const struct raftnode *rn, uint64_t id)
{
    return raftnode_is_copy(rn, id) && !raftnode_is_guest(rn, id);
}

static uint64_t ticks_of(const struct raftnode *rn, uint64_t timeouts)
{
    return timeouts * raftnode_get_config(rn)->election_ticks;
}

static bool is_silent(const struct raftnode *rn, const struct roster_member *m,
                      uint64_t timeouts)
{
    return m->id != raftnode_id(rn) &&
           follower_silence(rn, m->id) >= ticks_of(rn, timeouts);
}

/* Return whether the member is connected, and has the list of this node. */
static bool has_same_list(const struct raftnode *rn, uint64_t id)
{
    struct hello h;

    return raftnode_peer_hello(rn, id, &h) &&
           h.list == raftnode_get_config(rn)->seat.list;
}

/* --- who gets a vote --- */

/* Return whether the seat is between two holders, and keeps its vote. */
static bool keeps_vote(const struct raftnode *rn, const struct claim *c)
{
    return raftnode_now(rn) < c->keeps_vote_until &&
           addresses_holder(rn, c->url, RAFT_NONE).id == 0;
}

/* Return whether `m` votes in place of a listed seat, as it does after `member
 * replace`: this node does not list it, but may not remove it either. */
static bool is_substitute(const struct seat_leader *l,
                          const struct roster_member *m)
{
    bool is_listed = m->url != NULL && seat_list_find(l->list, m->url) != NULL;

    return !is_listed && !raftnode_is_copy(l->rn, m->id) &&
           !has_same_list(l->rn, m->id) &&
           !is_silent(l->rn, m, SILENCE_TO_REMOVE);
}

/* Return whether the list has a vote left for a vacant seat or a guest.
 * Substitutes that are not connected count only with `counts_absent`. */
static bool has_free_vote(const struct seat_leader *l, bool counts_absent)
{
    const struct raftnode *rn = l->rn;
    size_t n_taken = 0;

    for (size_t i = 0; i < l->list->n; i++) {
        uint64_t id = addresses_holder(rn, l->list->items[i].url, RAFT_NONE).id;

        n_taken += id != RAFT_NONE && !raftnode_is_guest(rn, id);
    }
    for (size_t i = 0; i < roster_size(raftnode_roster(rn)); i++) {
        struct roster_member m = roster_at(raftnode_roster(rn), i);

        n_taken += is_substitute(l, &m) &&
                   (counts_absent || raftnode_is_connected(rn, m.id));
    }
    for (size_t i = 0; i < l->n_claims; i++) {
        n_taken += keeps_vote(rn, &l->claims[i]);
    }
    return n_taken < l->list->n;
}

/* Return whether the asker will vote. An absent voter that is not listed may be
 * the successor of a removed asker. For other askers, it is more likely their
 * lost predecessor, so they do not wait for it. */
static bool gets_vote(const struct seat_leader *l, const struct claim *c,
                      const struct seat_report *asker)
{
    bool was_removed = roster_was_removed(raftnode_roster(l->rn), asker->id);
    bool is_listed = seat_list_find(l->list, c->url) != NULL;

    return keeps_vote(l->rn, c) || (is_listed && has_free_vote(l, was_removed));
}

/* --- granting a seat --- */

/* Return an id above all present and removed ones. Snapshots before release 0.4
 * lack the latter, so a cluster that began without --members continues at 1001.
 * The random ids of etcd are only skipped, because the sum could overflow. */
static uint64_t unused_id(const struct raftnode *rn)
{
    const struct roster *r = raftnode_roster(rn);
    uint64_t id = members_began_with_seats(rn) ? 1 : 1001;

    for (size_t i = 0; i < r->n + r->n_removed; i++) {
        uint64_t used = i < r->n ? roster_at(r, i).id : r->removed[i - r->n];

        id = used <= UINT32_MAX ? max_u64(id, used + 1) : id;
    }
    while (roster_has(r, id) || roster_was_removed(r, id)) {
        id++;
    }
    return id;
}

static void add_holder(struct seat_leader *l, struct claim *c,
                       const struct seat_report *asker)
{
    bool is_copy = asker->is_copy || c->was_copy;
    bool is_guest = !is_copy && !gets_vote(l, c, asker);
    uint64_t id = unused_id(l->rn);
    struct buf b;

    propose_begin_change(&b, CONF_CHANGE_ADD_LEARNER_NODE, id, c->url);
    int rc = is_copy || is_guest ? conf_change_add_stays_learner(&b) : 0;
    rc |= conf_change_add_marks((struct seat_marks){.is_guest = is_guest}, &b);
    ASSERT(rc == 0);
    if (propose_end(l->rn, &b)) {
        c->id = id;
        c->term = members_leading_term(l->rn);
        c->added_at = raftnode_now(l->rn);
    }
}

/* Propose to remove the holder `m`. Returns why the asker has to wait. */
static const char *free_seat(struct raftnode *rn, struct claim *c,
                             const struct roster_member *m)
{
    uint64_t least = ticks_of(rn, SILENCE_TO_REPLACE);
    uint64_t pause = min_u64(least << min_u64(c->n_unproven, 20),
                             PAUSE_MS_MAX / raftnode_get_config(rn)->tick_ms);

    if (!is_silent(rn, m, SILENCE_TO_REPLACE)) {
        return "the previous member at this URL has just responded";
    }
    /* The request may be an old one of the holder itself. */
    if (follower_responded_after(rn, m->id, c->idle_at)) {
        return NOT_REACHED;
    }
    if (c->n_unproven > 0 && raftnode_now(rn) - c->added_at < pause) {
        return "the previous member at this URL never caught up, so the "
               "leader waits longer each time, up to 10 minutes";
    }
    if (!readiness_of(rn, m->id).may_restart) {
        return "too few other voters are ready";
    }
    if (members_may_change(rn)) {
        log_info(raftnode_logger(rn), "replacing member %" PRI_MEMBER " at %s",
                 m->id, c->url);
        c->was_copy = is_plain_copy(rn, m->id);
        if (!raftnode_is_copy(rn, m->id) && strcmp(m->url, c->url) == 0) {
            c->keeps_vote_until =
                raftnode_now(rn) + ticks_of(rn, SILENCE_TO_REMOVE);
        }
        c->n_replaced++;
        propose_change(rn, CONF_CHANGE_REMOVE_NODE, m->id, NULL);
    }
    return "the leader is removing the previous member at this URL";
}

/* Return whether the asker has brought the files of `m` from a URL that is no
 * longer in use. It gives them up when it gets a seat. An asker with the files
 * of a copy, but without --copy, is taken for a clone. */
static bool has_files_of(const struct seat_leader *l,
                         const struct seat_report *asker,
                         const struct roster_member *m)
{
    return m->id == asker->id &&
           cluster_identity_same_id(&asker->cluster, members_identity(l->rn)) &&
           !raftnode_is_connected(l->rn, m->id) &&
           (asker->is_copy || !is_plain_copy(l->rn, m->id)) &&
           seat_list_find(l->list, m->url) == NULL &&
           seat_list_find(&asker->list, m->url) == NULL;
}

/* Return a member that has moved to the asker's seat, but whose new URL is not
 * in the log. Its id is 0 if there is none. */
static struct roster_member moved_holder(const struct seat_leader *l,
                                         const struct seat_report *asker)
{
    for (size_t i = 0; i < roster_size(raftnode_roster(l->rn)); i++) {
        struct roster_member m = roster_at(raftnode_roster(l->rn), i);

        if (m.url != NULL &&
            (strcmp(addresses_dialed(l->rn, m.id), asker->url) == 0 ||
             has_files_of(l, asker, &m))) {
            return m;
        }
    }
    return (struct roster_member){0};
}

/* Take the next step, and return its description. The last one sets v->id. */
static const char *answer_claim(struct seat_leader *l, struct claim *c,
                                const struct seat_report *asker,
                                struct seat_verdict *v)
{
    struct roster_member holder = addresses_holder(l->rn, c->url, RAFT_NONE);
    struct roster_member moved = moved_holder(l, asker);

    /* Since a proposal of an earlier term, another leader may have given the
     * same id to another process. */
    if (c->id != 0 && c->id == holder.id &&
        c->term == members_leading_term(l->rn)) {
        v->id = c->id;
        c->id = c->seen = 0;
        c->was_copy = false;
        c->keeps_vote_until = 0;
        c->n_unproven++;
    } else if (holder.id != 0) {
        v->is_held = follower_responded_after(l->rn, holder.id, c->seen_at);
        return free_seat(l->rn, c, &holder);
    } else if (moved.id != 0) {
        return free_seat(l->rn, c, &moved);
    } else if (members_may_change(l->rn)) {
        add_holder(l, c, asker);
    }
    return "the leader is adding a member at this URL";
}

/* Return why an asker has to wait that has not answered at its URL. Another
 * process has the URL only if it still answers while the asker runs. An earlier
 * answer may be from the predecessor of the asker. */
static const char *answer_unseen(const struct raftnode *rn, struct claim *c,
                                 const struct seat_report *asker,
                                 struct seat_verdict *v)
{
    uint64_t now = raftnode_now(rn);

    if (c->unseen != asker->process) {
        c->unseen = asker->process;
        c->unseen_at = now;
    }
    v->is_held = c->seen != 0 && c->answered_at > c->unseen_at &&
                 now - c->answered_at < ticks_of(rn, SILENCE_TO_REPLACE);
    return v->is_held ? "the leader finds another process at this URL"
                      : NOT_REACHED;
}

/* Return the position of the claim for `url`, or l->n_claims. */
static size_t find_claim(const struct seat_leader *l, const char *url)
{
    size_t i = 0;

    while (i < l->n_claims && strcmp(l->claims[i].url, url) != 0) {
        i++;
    }
    return i;
}

/* Return why the asker may not have its seat, or NULL. */
static const char *refusal_of(const struct seat_leader *l,
                              const struct seat_report *asker,
                              bool may_be_guest)
{
    const struct raftnode *rn = l->rn;
    const struct id_list *voters = raftnode_voters(rn);
    bool is_new = addresses_holder(rn, asker->url, RAFT_NONE).id == 0;
    bool is_listed = seat_list_find(l->list, asker->url) != NULL;
    size_t n_known = 0;

    for (size_t i = 0; i < voters->n; i++) {
        const char *url = roster_url(raftnode_roster(rn), voters->ids[i]);

        n_known += url != NULL && seat_list_find(&asker->list, url) != NULL;
    }
    if (members_leading_term(rn) == 0) {
        return "the leader has changed";
    }
    if (members_identity(rn)->level < CLUSTER_LEVEL_COMMANDS) {
        return "the cluster needs --level 3 on all members";
    }
    if (asker->cluster_name != l->cluster_name) {
        return "the leader has another --cluster-name";
    }
    if (!is_listed && !may_be_guest) {
        return "this node is not listed, and may not add a member";
    }
    if (!is_listed && is_new && 2 * n_known <= voters->n) {
        return "this node is not listed, and lists too few voters";
    }
    if (roster_size(raftnode_roster(rn)) + is_new > MEMBERS_MAX) {
        return "the cluster has too many members";
    }
    return NULL;
}

void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out)
{
    const char *why = refusal_of(l, asker, may_be_guest);

    *out = (struct seat_verdict){.needs_look = why == NULL};
    if (why == NULL) {
        struct claim *c = &l->claims[find_claim(l, asker->url)];

        if (c == l->claims + MEMBERS_MAX) { /* forgetting a claim is safe */
            c = &l->claims[l->n_evicted++ % MEMBERS_MAX];
            xfree(c->url);
            *c = (struct claim){.url = xstrdup(asker->url)};
        } else if (c->url == NULL) {
            c->url = xstrdup(asker->url);
            l->n_claims++;
        }
        bool is_seen = c->seen != 0 && c->seen == asker->process;

        why = is_seen ? answer_claim(l, c, asker, out)
                      : answer_unseen(l->rn, c, asker, out);
    }
    (void)errmsg_text(&out->why, 0, "%s", why);
}

void seat_leader_saw(struct seat_leader *l, const char *url,
                     const struct seat_report *found)
{
    size_t i = find_claim(l, url);

    if (i == l->n_claims) {
        return;
    }
    struct claim *c = &l->claims[i];

    c->answered_at = raftnode_now(l->rn);
    if (c->seen != found->process) {
        c->seen = found->process;
        c->seen_at = c->answered_at;
        c->id = 0;
    }
    if (found->state != SEAT_RUNNING) {
        c->idle_at = c->answered_at;
    }
}

uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url)
{
    size_t i = find_claim(l, url);

    return i < l->n_claims ? l->claims[i].n_replaced : 0;
}

/* --- following the lists --- */

bool seat_leader_lists_differ(const struct seat_leader *l)
{
    bool differ = false;

    for (size_t i = 0; i < roster_size(raftnode_roster(l->rn)); i++) {
        uint64_t id = roster_at(raftnode_roster(l->rn), i).id;

        differ |= raftnode_is_connected(l->rn, id) && !has_same_list(l->rn, id);
    }
    return differ;
}

/* Remove one member that is not in `listed`, unless a voter that may be running
 * has another list. This node leaves its own removal to another leader. */
static void remove_unlisted(struct raftnode *rn, const struct id_list *listed)
{
    uint64_t id = RAFT_NONE;

    for (size_t i = 0; i < roster_size(raftnode_roster(rn)); i++) {
        struct roster_member m = roster_at(raftnode_roster(rn), i);
        bool agrees = has_same_list(rn, m.id);

        if (!agrees && !raftnode_is_learner(rn, m.id) &&
            (raftnode_is_connected(rn, m.id) ||
             !is_silent(rn, &m, SILENCE_TO_REPLACE))) {
            return;
        }
        if (!id_list_contains(listed, m.id) && !is_plain_copy(rn, m.id) &&
            (agrees || is_silent(rn, &m, SILENCE_TO_REMOVE)) &&
            !majority_needs(rn, m.id)) {
            id = m.id;
        }
    }
    if (id == raftnode_id(rn)) {
        (void)raftnode_hand_over(rn, HANDOVER_UNLISTED);
    } else if (id != RAFT_NONE) {
        log_info(raftnode_logger(rn),
                 "no voter lists member %" PRI_MEMBER " any more", id);
        propose_change(rn, CONF_CHANGE_REMOVE_NODE, id, NULL);
    }
}

/* Propose at most one change that brings the members closer to the list. */
static void follow_list(const struct seat_leader *l)
{
    struct raftnode *rn = l->rn;
    const struct seat_list *list = l->list;
    struct id_list listed = {0};
    uint64_t guest = RAFT_NONE;
    bool one_may_lead = false;
    bool are_ready = true;
    struct buf b;

    for (size_t i = 0; i < list->n; i++) {
        uint64_t id = addresses_holder(rn, list->items[i].url, RAFT_NONE).id;

        id_list_push(&listed, id);
        guest = raftnode_is_guest(rn, id) ? id : guest;
        one_may_lead |= raftnode_may_lead(rn, id);
        are_ready &= readiness_of(rn, id).lacks == MEMBER_LACKS_NOTHING;
    }
    if (guest != RAFT_NONE) {
        if (has_free_vote(l, true)) { /* learners.c then promotes the guest */
            propose_change(rn, CONF_CHANGE_UPDATE_NODE, guest, NULL);
        }
    } else if (are_ready && raftnode_is_forming(rn)) {
        propose_begin_noop(rn, &b);
        int rc = conf_change_add_marks(
            (struct seat_marks){.stage = CLUSTER_FORMED}, &b);
        ASSERT(rc == 0);
        propose_end(rn, &b);
    } else if (are_ready && one_may_lead) {
        remove_unlisted(rn, &listed);
    }
    xfree(listed.ids);
}

void seat_leader_tick(struct seat_leader *l)
{
    struct raftnode *rn = l->rn;

    /* Pause after a transfer, so that writes pass even if each one fails. */
    if (raftnode_is_handing_over(rn)) {
        l->lists_at =
            raftnode_now(rn) + raftnode_get_config(rn)->election_ticks;
    }
    if ((raftnode_now(rn) < l->lists_at && !raftnode_is_forming(rn)) ||
        !members_may_change(rn)) {
        return;
    }
    l->lists_at = raftnode_now(rn) + raftnode_get_config(rn)->election_ticks;
    for (struct claim *c = l->claims; c < l->claims + l->n_claims; c++) {
        uint64_t id = addresses_holder(rn, c->url, RAFT_NONE).id;

        if (readiness_of(rn, id).lacks == MEMBER_LACKS_NOTHING) {
            c->n_unproven = 0;
        }
    }
    follow_list(l);
}
