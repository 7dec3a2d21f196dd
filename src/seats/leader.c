/* Grants seats, and makes the members follow the lists. leader.h has the
 * contract.
 *
 * The *asker* is a node that wants a seat, and the *holder* is the member that
 * has it now. The asker repeats its request until it gets an id. Each time, we
 * take the next step that is possible:
 *
 *   1. refusal_of    we check that the asker may have the seat
 *   2. claim.seen    we call the URL of the seat, and the asker itself answers
 *   3. free_seat     we remove the holder, also if it had another URL
 *   4. add_holder    we add a learner with a new id
 *   5. answer_claim  that entry is applied, and we tell the asker its id */

#include "src/seats/leader.h"

#include "proto/hello.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/follower.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/services.h"

/* Both are in election timeouts without a response. After the first, we give a
 * member's seat to an asker. After the second, we may remove an unlisted member
 * although we do not know its own list. */
#define SILENCE_TO_REPLACE 2
#define SILENCE_TO_REMOVE  60

/* The longest pause before we replace a holder that has never caught up. */
#define PAUSE_MS_MAX 600000

#define NOT_REACHED "the leader has not reached this node's URL"

/* What we know about the requests for one seat. Times are ticks. */
struct claim {
    char *url;

    /* The process that has last answered our call to `url`, or 0. */
    uint64_t seen;
    uint64_t seen_at;     /* its first answer */
    uint64_t answered_at; /* its last answer */
    uint64_t idle_at;     /* its last answer without a running node */

    /* The id that we have proposed for that process, or 0, and when. */
    uint64_t id;
    uint64_t term;
    uint64_t added_at;

    /* The last asker that was not that process, and its first request. */
    uint64_t unseen;
    uint64_t unseen_at;

    /* The holders that we have removed. */
    uint64_t n_replaced;
    uint64_t n_unproven; /* how many in a row have not caught up */
    bool was_copy;       /* the last one was a copy, so the next one is, too */
    /* The last one had a vote. The next one gets it if it comes by then. */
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

    ASSERT(list->n > 0);
    l->rn = rn;
    l->list = list;
    l->cluster_name = cluster_name;
    return l;
}

void seat_leader_free(struct seat_leader *l)
{
    if (l == NULL) {
        return;
    }
    for (size_t i = 0; i < l->n_claims; i++) {
        xfree(l->claims[i].url);
    }
    xfree(l);
}

/* --- members and their seats --- */

/* Return the id of the member at `url`, or RAFT_NONE. */
static uint64_t holder_of(const struct raftnode *rn, const char *url)
{
    return addresses_holder(rn, url, RAFT_NONE).id;
}

static bool is_ready(const struct raftnode *rn, uint64_t id)
{
    return readiness_of(rn, id).lacks == MEMBER_LACKS_NOTHING;
}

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
           holder_of(rn, c->url) == RAFT_NONE;
}

/* Return whether `m` votes in place of a listed seat. That happens after
 * `member replace`: we do not list the new member, but it runs with another
 * list, so we may not remove it either. */
static bool is_substitute(const struct seat_leader *l,
                          const struct roster_member *m)
{
    bool is_listed = m->url != NULL && seat_list_find(l->list, m->url) != NULL;

    return !is_listed && !raftnode_is_copy(l->rn, m->id) &&
           !has_same_list(l->rn, m->id) &&
           !is_silent(l->rn, m, SILENCE_TO_REMOVE);
}

/* There should be no more voters than we list. Return whether a vote is left
 * for a vacant seat or a guest. Substitutes that are not connected take a vote
 * only with `counts_absent`. */
static bool has_free_vote(const struct seat_leader *l, bool counts_absent)
{
    const struct raftnode *rn = l->rn;
    size_t n_taken = 0;

    for (size_t i = 0; i < l->list->n; i++) {
        uint64_t id = holder_of(rn, l->list->items[i].url);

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

/* Return whether the asker will vote.
 *
 * An unlisted voter may be absent. If the asker was removed, that voter may be
 * its successor, so we leave the vote to it. For any other asker, it is more
 * likely a lost predecessor, and we do not wait for it. */
static bool gets_vote(const struct seat_leader *l, const struct claim *c,
                      const struct seat_report *asker)
{
    bool was_removed = roster_was_removed(raftnode_roster(l->rn), asker->id);

    if (keeps_vote(l->rn, c)) {
        return true;
    }
    if (seat_list_find(l->list, c->url) == NULL) {
        return false;
    }
    return has_free_vote(l, was_removed);
}

/* --- granting a seat --- */

/* Return `id`, or the id after `used` if that is higher. The ids of etcd are
 * random, and counting on from one of them could overflow. So we ignore them.
 */
static uint64_t id_after(uint64_t id, uint64_t used)
{
    if (used > UINT32_MAX) {
        return id;
    }
    return max_u64(id, used + 1);
}

/* Return an id that no present or removed member has. Snapshots before release
 * 0.4 do not list the removed ones. So if the cluster has begun without
 * --members, we continue at 1001, above the ids that people usually choose. */
static uint64_t unused_id(const struct raftnode *rn)
{
    const struct roster *r = raftnode_roster(rn);
    uint64_t id = members_began_with_seats(rn) ? 1 : 1001;

    for (size_t i = 0; i < r->n; i++) {
        id = id_after(id, roster_at(r, i).id);
    }
    for (size_t i = 0; i < r->n_removed; i++) {
        id = id_after(id, r->removed[i]);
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
    int rc;

    ASSERT(c->seen == asker->process);
    ASSERT(holder_of(l->rn, c->url) == RAFT_NONE);
    propose_begin_change(&b, CONF_CHANGE_ADD_LEARNER_NODE, id, c->url);
    if (is_copy || is_guest) {
        rc = conf_change_add_stays_learner(&b);
        ASSERT(rc == 0);
    }
    rc = conf_change_add_marks((struct seat_marks){.is_guest = is_guest}, &b);
    ASSERT(rc == 0);
    if (propose_end(l->rn, &b)) {
        c->id = id;
        c->term = members_leading_term(l->rn);
        c->added_at = raftnode_now(l->rn);
    }
}

/* A node that loses its disk at each start would make us change the members
 * again and again. So we pause before we replace a holder that has not caught
 * up, and double the pause each time. Returns whether it still lasts. */
static bool is_pausing(const struct raftnode *rn, const struct claim *c)
{
    uint64_t least = ticks_of(rn, SILENCE_TO_REPLACE);
    uint64_t most = PAUSE_MS_MAX / raftnode_get_config(rn)->tick_ms;
    uint64_t pause = min_u64(least << min_u64(c->n_unproven, 20), most);

    return c->n_unproven > 0 && raftnode_now(rn) - c->added_at < pause;
}

/* Propose to remove `m`, and note what the next holder inherits from it. */
static void remove_holder(struct raftnode *rn, struct claim *c,
                          const struct roster_member *m)
{
    ASSERT(m->id != raftnode_id(rn));
    log_info(raftnode_logger(rn),
             "replacing member %s at %s, because a node without its data has "
             "asked to take its place",
             raftnode_name(rn, m->id).text, c->url);
    c->was_copy = is_plain_copy(rn, m->id);
    if (!raftnode_is_copy(rn, m->id) && strcmp(m->url, c->url) == 0) {
        c->keeps_vote_until =
            raftnode_now(rn) + ticks_of(rn, SILENCE_TO_REMOVE);
    }
    c->n_replaced++;
    propose_change(rn, CONF_CHANGE_REMOVE_NODE, m->id, NULL);
}

/* Remove the holder `m` if we may. Returns why the asker has to wait. */
static const char *free_seat(struct raftnode *rn, struct claim *c,
                             const struct roster_member *m)
{
    ASSERT(m->id != RAFT_NONE);
    if (!is_silent(rn, m, SILENCE_TO_REPLACE)) {
        return "the previous member at this URL has just responded";
    }
    /* The request may be an old one, from before the asker became the holder.
     * We first have to see the asker without a node again. */
    if (follower_responded_after(rn, m->id, c->idle_at)) {
        return NOT_REACHED;
    }
    if (is_pausing(rn, c)) {
        return "the previous member at this URL never caught up, so the "
               "leader waits longer each time, up to 10 minutes";
    }
    if (!readiness_of(rn, m->id).may_restart) {
        return "too few other voters are ready";
    }
    if (members_may_change(rn)) {
        remove_holder(rn, c, m);
    }
    return "the leader is removing the previous member at this URL";
}

/* Return whether the asker has brought the files of `m` from a URL that is no
 * longer in use. It gives them up when it gets a seat, so `m` never returns. */
static bool has_files_of(const struct seat_leader *l,
                         const struct seat_report *asker,
                         const struct roster_member *m)
{
    if (m->id != asker->id ||
        !cluster_identity_same_id(&asker->cluster, members_identity(l->rn))) {
        return false;
    }
    if (raftnode_is_connected(l->rn, m->id)) {
        return false;
    }
    /* A copy that had moved would still have --copy, so this is a clone. */
    if (is_plain_copy(l->rn, m->id) && !asker->is_copy) {
        return false;
    }
    return seat_list_find(l->list, m->url) == NULL &&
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

/* Return whether the id that we have proposed now holds the seat. A proposal of
 * an earlier term does not count, because another leader may since have given
 * the same id to another process. */
static bool is_added(const struct raftnode *rn, const struct claim *c)
{
    return c->id != RAFT_NONE && c->id == holder_of(rn, c->url) &&
           c->term == members_leading_term(rn);
}

/* Return the new id, and forget it, so that we tell it only once. */
static uint64_t take_id(struct claim *c)
{
    uint64_t id = c->id;

    ASSERT(id != RAFT_NONE);
    c->id = RAFT_NONE;
    c->seen = 0;
    c->was_copy = false;
    c->keeps_vote_until = 0;
    c->n_unproven++;
    return id;
}

/* Take the next step, and return its description. The last one sets v->id. */
static const char *answer_claim(struct seat_leader *l, struct claim *c,
                                const struct seat_report *asker,
                                struct seat_verdict *v)
{
    static const char adding[] = "the leader is adding a member at this URL";
    struct roster_member holder = addresses_holder(l->rn, c->url, RAFT_NONE);
    struct roster_member moved = moved_holder(l, asker);

    if (is_added(l->rn, c)) {
        v->id = take_id(c);
        return adding;
    }
    if (holder.id != RAFT_NONE) {
        v->is_held = follower_responded_after(l->rn, holder.id, c->seen_at);
        return free_seat(l->rn, c, &holder);
    }
    if (moved.id != RAFT_NONE) {
        return free_seat(l->rn, c, &moved);
    }
    if (members_may_change(l->rn)) {
        add_holder(l, c, asker);
    }
    return adding;
}

/* The asker has not answered at its URL yet. Returns why it has to wait.
 *
 * If another process has answered there, that may have been the asker's
 * predecessor. We only say that the seat is held if that process has answered
 * recently, and after the asker's first request. */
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
    if (v->is_held) {
        return "the leader finds another process at this URL";
    }
    return NOT_REACHED;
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

/* Return the claim for `url`, and begin one if there is none. If the table is
 * full, we forget another claim. Its asker then begins again at step 1. */
static struct claim *open_claim(struct seat_leader *l, const char *url)
{
    size_t i = find_claim(l, url);

    if (i < l->n_claims) {
        return &l->claims[i];
    }
    if (l->n_claims < MEMBERS_MAX) {
        l->n_claims++;
    } else {
        i = l->n_evicted++ % MEMBERS_MAX;
        xfree(l->claims[i].url);
    }
    l->claims[i] = (struct claim){.url = xstrdup(url)};
    return &l->claims[i];
}

static bool lists_most_voters(const struct raftnode *rn,
                              const struct seat_report *asker)
{
    const struct id_list *voters = raftnode_voters(rn);
    size_t n_listed = 0;

    for (size_t i = 0; i < voters->n; i++) {
        const char *url = roster_url(raftnode_roster(rn), voters->ids[i]);

        n_listed += url != NULL && seat_list_find(&asker->list, url) != NULL;
    }
    return 2 * n_listed > voters->n;
}

/* Return why the asker may not have its seat, or NULL. */
static const char *refusal_of(const struct seat_leader *l,
                              const struct seat_report *asker,
                              bool may_be_guest)
{
    const struct raftnode *rn = l->rn;
    bool is_new = holder_of(rn, asker->url) == RAFT_NONE;
    bool is_listed = seat_list_find(l->list, asker->url) != NULL;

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
    if (!is_listed && is_new && !lists_most_voters(rn, asker)) {
        return "this node is not listed, and lists too few voters";
    }
    if (roster_size(raftnode_roster(rn)) + is_new > MEMBERS_MAX) {
        return "the cluster has too many members";
    }
    return NULL;
}

static const char *answer(struct seat_leader *l,
                          const struct seat_report *asker,
                          struct seat_verdict *v)
{
    struct claim *c = open_claim(l, asker->url);

    ASSERT(members_leading_term(l->rn) != 0);
    if (c->seen == 0 || c->seen != asker->process) {
        return answer_unseen(l->rn, c, asker, v);
    }
    return answer_claim(l, c, asker, v);
}

void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out)
{
    const char *why = refusal_of(l, asker, may_be_guest);

    *out = (struct seat_verdict){.needs_look = why == NULL};
    if (why == NULL) {
        why = answer(l, asker, out);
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
        c->id = RAFT_NONE; /* it was meant for the previous process */
    }
    if (found->state != SEAT_RUNNING) {
        c->idle_at = c->answered_at;
    }
}

uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url)
{
    size_t i = find_claim(l, url);

    if (i == l->n_claims) {
        return 0;
    }
    return l->claims[i].n_replaced;
}

/* --- following the lists --- */

bool seat_leader_lists_differ(const struct seat_leader *l)
{
    for (size_t i = 0; i < roster_size(raftnode_roster(l->rn)); i++) {
        uint64_t id = roster_at(raftnode_roster(l->rn), i).id;

        if (raftnode_is_connected(l->rn, id) && !has_same_list(l->rn, id)) {
            return true;
        }
    }
    return false;
}

/* Return whether `m` is a voter that may be running with another list. Then our
 * list may be the outdated one, and we remove nobody. */
static bool may_disagree(const struct raftnode *rn,
                         const struct roster_member *m)
{
    if (has_same_list(rn, m->id) || raftnode_is_learner(rn, m->id)) {
        return false;
    }
    return raftnode_is_connected(rn, m->id) ||
           !is_silent(rn, m, SILENCE_TO_REPLACE);
}

/* Return whether we may remove `m`, which we do not list. Copies need not be
 * listed. Any other member must have our list, or have been gone for long. */
static bool may_remove(const struct raftnode *rn, const struct roster_member *m)
{
    if (is_plain_copy(rn, m->id)) {
        return false;
    }
    if (!has_same_list(rn, m->id) && !is_silent(rn, m, SILENCE_TO_REMOVE)) {
        return false;
    }
    return !majority_needs(rn, m->id);
}

/* Return a member that is not in `listed` and can go, or RAFT_NONE. */
static uint64_t find_unlisted(const struct raftnode *rn,
                              const struct id_list *listed)
{
    uint64_t id = RAFT_NONE;

    for (size_t i = 0; i < roster_size(raftnode_roster(rn)); i++) {
        struct roster_member m = roster_at(raftnode_roster(rn), i);

        if (may_disagree(rn, &m)) {
            return RAFT_NONE;
        }
        if (!id_list_contains(listed, m.id) && may_remove(rn, &m)) {
            id = m.id;
        }
    }
    return id;
}

static void remove_unlisted(struct raftnode *rn, const struct id_list *listed)
{
    uint64_t id = find_unlisted(rn, listed);

    if (id == RAFT_NONE) {
        return;
    }
    /* We leave our own removal to the next leader. */
    if (id == raftnode_id(rn)) {
        (void)raftnode_hand_over(rn, HANDOVER_UNLISTED);
        return;
    }
    log_info(raftnode_logger(rn), "no voter lists member %s any more",
             raftnode_name(rn, id).text);
    propose_change(rn, CONF_CHANGE_REMOVE_NODE, id, NULL);
}

/* Record in the log that all seats were filled once. From then on, the cluster
 * serves clients. */
static void end_forming(struct raftnode *rn)
{
    struct buf b;

    propose_begin_noop(rn, &b);
    int rc =
        conf_change_add_marks((struct seat_marks){.stage = CLUSTER_FORMED}, &b);

    ASSERT(rc == 0);
    propose_end(rn, &b);
}

/* The members that have our listed seats. */
struct holders {
    struct id_list ids; /* owned; RAFT_NONE stands for a vacant seat */
    uint64_t guest;     /* one of them that is a guest, or RAFT_NONE */
    bool are_ready;
    bool one_may_lead;
};

static struct holders find_holders(const struct seat_leader *l)
{
    struct holders h = {.guest = RAFT_NONE, .are_ready = true};

    for (size_t i = 0; i < l->list->n; i++) {
        uint64_t id = holder_of(l->rn, l->list->items[i].url);

        id_list_push(&h.ids, id);
        if (raftnode_is_guest(l->rn, id)) {
            h.guest = id;
        }
        h.one_may_lead |= raftnode_may_lead(l->rn, id);
        h.are_ready &= is_ready(l->rn, id);
    }
    return h;
}

/* Propose at most one change that brings the members closer to the list. We
 * only remove members once the listed ones can do without them. */
static void follow_list(const struct seat_leader *l, const struct holders *h)
{
    if (h->guest != RAFT_NONE) {
        /* The update makes it an ordinary learner, which learners.c promotes.
         */
        if (has_free_vote(l, true)) {
            propose_change(l->rn, CONF_CHANGE_UPDATE_NODE, h->guest, NULL);
        }
        return;
    }
    if (!h->are_ready) {
        return;
    }
    if (raftnode_is_forming(l->rn)) {
        end_forming(l->rn);
    } else if (h->one_may_lead) {
        remove_unlisted(l->rn, &h->ids);
    }
}

/* Once a holder has caught up, its seat needs no pause (is_pausing). */
static void end_pauses(struct seat_leader *l)
{
    for (size_t i = 0; i < l->n_claims; i++) {
        struct claim *c = &l->claims[i];

        if (is_ready(l->rn, holder_of(l->rn, c->url))) {
            c->n_unproven = 0;
        }
    }
}

void seat_leader_tick(struct seat_leader *l)
{
    struct raftnode *rn = l->rn;
    uint64_t now = raftnode_now(rn);

    /* A handover holds back writes. We wait a timeout before we try another
     * one, so that writes get through even if each handover fails. */
    if (raftnode_is_handing_over(rn)) {
        l->lists_at = now + ticks_of(rn, 1);
    }
    /* Clients wait while the cluster forms, so we then look at each tick. */
    bool is_due = now >= l->lists_at || raftnode_is_forming(rn);

    if (!is_due || !members_may_change(rn)) {
        return;
    }
    struct holders h = find_holders(l);

    l->lists_at = now + ticks_of(rn, 1);
    end_pauses(l);
    follow_list(l, &h);
    xfree(h.ids.ids);
}
