/* Gives member ids to nodes that ask for one, and keeps the cluster's members
 * in line with --members (see replace_members.h).
 *
 * We call the node that wants an id the "asker", and the member that currently
 * has its URL the "holder". The asker repeats its request until it gets an id.
 * Each time, we take the next step that is possible:
 *
 *   1. refusal_of    we check that the asker may join
 *   2. claim.seen    we poll its URL, and check that the asker itself answers
 *   3. free_seat     we remove the holder, even if it had another URL before
 *   4. add_holder    we add a learner with a new id
 *   5. answer_claim  once that entry is applied, we tell the asker its id */

#include "src/autopilot/replace_members.h"

#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/machine/epochs.h"
#include "src/node/follower_state.h"
#include "src/node/members/members.h"
#include "src/node/propose.h"
#include "src/node/machine_services.h"

/* Both count election timeouts in which a member has not responded. After
 * SILENCE_TO_REPLACE, another node may take its place. After SILENCE_TO_REMOVE,
 * we may remove it if it is not in our --members, even though we cannot check
 * that it has the same list. */
#define SILENCE_TO_REPLACE 2
#define SILENCE_TO_REMOVE  60

/* A node on its way to a seat does not answer all the time, for example while
 * it hands its ports over to its real server. We expect it for this many
 * election timeouts after its last answer. */
#define SILENCE_TO_ARRIVE 20

/* Upper limit for the pause before we replace a member that never caught up
 * (see is_pausing). */
#define PAUSE_MS_MAX 600000

#define NOT_REACHED "the leader has not reached this node's URL"

/* Tracks the requests for a member id that come from one URL. All times are in
 * ticks. */
struct claim {
    char *url;

    /* The process that answered when we last polled `url`, or 0. */
    uint64_t seen;
    uint64_t seen_at;     /* when it first answered */
    uint64_t answered_at; /* when it last answered */
    uint64_t idle_at;     /* when it last said that its node was not running */
    /* Until this tick, we expect that process to connect as a member. */
    uint64_t arriving_until;

    /* The member id that we have proposed for that process, or 0. We also note
     * the term and the time of the proposal. */
    uint64_t id;
    uint64_t term;
    uint64_t added_at;

    /* The last process that asked for an id but did not answer at `url`, and
     * the time of its first request. */
    uint64_t unseen;
    uint64_t unseen_at;

    /* The process that we want to ask again once is_ready_for holds, or 0. */
    uint64_t to_recall;

    /* These fields describe the members that we have removed from this URL. */
    uint64_t n_replaced;
    bool is_vacated;     /* we have not handed out the last one's place yet */
    uint64_t n_unproven; /* new members in a row that never caught up */
    /* We last removed a permanent learner, so its replacement will be one
     * too. */
    bool was_copy;
    /* If we removed a voter, we reserve its vote for the replacement until this
     * tick. */
    uint64_t keeps_vote_until;
};

struct seat_leader {
    struct raftnode *rn;
    const struct seat_list *list;
    uint64_t cluster_name;
    struct claim claims[MEMBERS_MAX];
    size_t n_claims, n_evicted;
    uint64_t lists_at; /* tick at which to check --members again */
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
    if (l == nullptr) {
        return;
    }
    for (size_t i = 0; i < l->n_claims; i++) {
        xfree(l->claims[i].url);
    }
    xfree(l);
}

/* --- facts about the members --- */

/* Return the id of the member at `url`, or RAFT_NONE. */
static uint64_t holder_of(const struct raftnode *rn, const char *url)
{
    return addresses_holder(rn, url, RAFT_NONE).id;
}

static bool is_ready(const struct raftnode *rn, uint64_t id)
{
    return readiness_of(rn, id).lacks == MEMBER_LACKS_NOTHING;
}

/* Return whether the member is meant to stay a learner, unlike a guest, which
 * may get a vote later. */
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

/* Return whether the member is connected, and has the same --members as we
 * do. */
static bool has_same_list(const struct raftnode *rn, uint64_t id)
{
    struct hello h;

    return raftnode_peer_hello(rn, id, &h) &&
           h.list == raftnode_get_config(rn)->seat.list;
}

/* --- who gets a vote --- */

/* Return whether we have removed a voter from this URL, and are still reserving
 * its vote for the replacement. */
static bool keeps_vote(const struct raftnode *rn, const struct claim *c)
{
    return raftnode_now(rn) < c->keeps_vote_until &&
           holder_of(rn, c->url) == RAFT_NONE;
}

/* Return whether `m` is voting in place of a node in our --members. That
 * happens after `member replace`. The new member is not in our list, but it
 * runs with a different list, so we must not remove it either. */
static bool is_substitute(const struct seat_leader *l,
                          const struct roster_member *m)
{
    bool is_listed =
        m->url != nullptr && seat_list_find(l->list, m->url) != nullptr;

    return !is_listed && !raftnode_is_copy(l->rn, m->id) &&
           !has_same_list(l->rn, m->id) &&
           !is_silent(l->rn, m, SILENCE_TO_REMOVE);
}

/* Return whether we can give one more node a vote. The cluster should not have
 * more voters than --members has entries. Unlisted voters (see is_substitute)
 * count while they are connected. With `counts_absent`, they count even if they
 * are not. */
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

/* Decide whether the asker will become a voter.
 *
 * The hard case is a disconnected voter that is not in our --members. If the
 * asker was removed earlier, that voter may have replaced it, so we let the
 * voter keep the vote. Otherwise the asker is more likely replacing that voter,
 * so we do not wait for it to return. */
static bool gets_vote(const struct seat_leader *l, const struct claim *c,
                      const struct seat_report *asker)
{
    bool was_removed = roster_was_removed(raftnode_roster(l->rn), asker->id);

    if (keeps_vote(l->rn, c)) {
        return true;
    }
    if (seat_list_find(l->list, c->url) == nullptr) {
        return false;
    }
    return has_free_vote(l, was_removed);
}

/* --- giving out a member id --- */

/* Raise `id` so that it is above `used`. We ignore very large ids, because etcd
 * chooses them at random, and counting up from one could overflow. */
static uint64_t id_after(uint64_t id, uint64_t used)
{
    if (used > UINT32_MAX) {
        return id;
    }
    return max_u64(id, used + 1);
}

/* Return an id that no current or removed member has. Snapshots from before
 * release 0.4 do not list the removed members. So if the cluster was created
 * without --members, we start at 1001, above the ids that people usually
 * choose. */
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

/* A node that loses its disk at every start would make us change the membership
 * over and over. So we pause before we replace a member that never caught up,
 * and double the pause each time. Returns true while the pause lasts. */
static bool is_pausing(const struct raftnode *rn, const struct claim *c)
{
    uint64_t least = ticks_of(rn, SILENCE_TO_REPLACE);
    uint64_t most = PAUSE_MS_MAX / raftnode_get_config(rn)->tick_ms;
    uint64_t pause = min_u64(least << min_u64(c->n_unproven, 20), most);

    return c->n_unproven > 0 && raftnode_now(rn) - c->added_at < pause;
}

/* Propose to remove `m`. We remember whether it was a voter or a permanent
 * learner, so that its replacement gets the same role. */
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
    c->is_vacated = true;
    propose_change(rn, CONF_CHANGE_REMOVE_NODE, m->id, nullptr);
}

/* Remove the old member `m` if that is allowed, so that a new one can take its
 * place. Returns a message that tells the asker what it is waiting for. */
static const char *free_seat(struct raftnode *rn, struct claim *c,
                             const struct roster_member *m)
{
    ASSERT(m->id != RAFT_NONE);
    if (!is_silent(rn, m, SILENCE_TO_REPLACE)) {
        return "the previous member at this URL has just responded";
    }
    /* This may be a delayed request from a node that has since got its id and
     * become `m`. So we only continue if we have polled the URL after the last
     * response from `m`, and found no node running there. */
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

/* Return whether the asker has the data of member `m`, brought over from a URL
 * that is no longer in use. The asker will discard that data when it gets a new
 * id, so `m` can never come back. */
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
    /* `m` is a permanent learner, so we expect it to run with --copy even after
     * a move. The asker does not, so we take it for a clone. */
    if (is_plain_copy(l->rn, m->id) && !asker->is_copy) {
        return false;
    }
    return seat_list_find(l->list, m->url) == nullptr &&
           seat_list_find(&asker->list, m->url) == nullptr;
}

/* Find a member that has moved to the asker's URL, but is still recorded in the
 * log under its old URL. The result has id 0 if there is none. */
static struct roster_member moved_holder(const struct seat_leader *l,
                                         const struct seat_report *asker)
{
    for (size_t i = 0; i < roster_size(raftnode_roster(l->rn)); i++) {
        struct roster_member m = roster_at(raftnode_roster(l->rn), i);

        if (m.url != nullptr &&
            (strcmp(addresses_dialed(l->rn, m.id), asker->url) == 0 ||
             has_files_of(l, asker, &m))) {
            return m;
        }
    }
    return (struct roster_member){};
}

/* Return whether the member that we proposed has been added. We do not trust a
 * proposal from an earlier term, because another leader may since have given
 * the same id to a different process. */
static bool is_added(const struct raftnode *rn, const struct claim *c)
{
    return c->id != RAFT_NONE && c->id == holder_of(rn, c->url) &&
           c->term == members_leading_term(rn);
}

/* Return the new member id and forget it, so that we never hand it out
 * twice. */
static uint64_t take_id(struct claim *c)
{
    uint64_t id = c->id;

    ASSERT(id != RAFT_NONE);
    c->id = RAFT_NONE;
    c->seen = 0;
    c->is_vacated = false;
    c->was_copy = false;
    c->keeps_vote_until = 0;
    c->n_unproven++;
    return id;
}

/* Take the next step towards giving the asker an id, and return a message that
 * describes the step. The final step sets v->id. */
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

/* We have not yet seen the asker answer at its URL, so it has to wait. Returns
 * the reason.
 *
 * If a different process answered there, it may just have been the asker's
 * predecessor. We only report a conflict if that process has answered recently,
 * and after the asker's first request. */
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

/* Return the index of the claim for `url`, or l->n_claims if there is none. */
static size_t find_claim(const struct seat_leader *l, const char *url)
{
    size_t i = 0;

    while (i < l->n_claims && strcmp(l->claims[i].url, url) != 0) {
        i++;
    }
    return i;
}

/* Find or create the claim for `url`. If the table is full, we evict another
 * claim, and its node has to start over. */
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

        n_listed +=
            url != nullptr && seat_list_find(&asker->list, url) != nullptr;
    }
    return 2 * n_listed > voters->n;
}

/* Return whether `url` belongs to a member, for example after `member add`. We
 * remove that member before we add the node that asks for its place, and the
 * URL still counts in between. */
static bool is_of_member(const struct seat_leader *l, const char *url)
{
    size_t i = find_claim(l, url);

    return holder_of(l->rn, url) != RAFT_NONE ||
           (i < l->n_claims && l->claims[i].is_vacated);
}

/* Return whether we may be the trial of a backup: a single node whose data was
 * restored, and has not been recovered since. If the trial runs on a machine of
 * a real cluster, the empty nodes of that cluster ask us for ids. They must not
 * take over our data unless the operator says that they belong to us. */
static bool may_be_trial(const struct raftnode *rn)
{
    const struct lineage *lineage = machine_lineage(rn);
    size_t n = lineage->n_epochs;

    while (n > 0 && lineage->epochs[n - 1].kind == EPOCH_LEADER) {
        n--;
    }
    return roster_size(raftnode_roster(rn)) == 1 && n > 0 &&
           lineage->epochs[n - 1].kind == EPOCH_RESTORE;
}

/* Return the reason why the asker may not join, or NULL if it may. */
static const char *refusal_of(const struct seat_leader *l,
                              const struct seat_report *asker,
                              bool may_be_guest)
{
    const struct raftnode *rn = l->rn;
    bool is_new = holder_of(rn, asker->url) == RAFT_NONE;
    bool is_listed = seat_list_find(l->list, asker->url) != nullptr;

    if (members_leading_term(rn) == 0) {
        return "the leader has changed";
    }
    if (members_identity(rn)->level < CLUSTER_LEVEL_COMMANDS) {
        return "the cluster needs --level 3 on all members";
    }
    if (asker->cluster_name != l->cluster_name) {
        return "the leader has another --cluster-name";
    }
    if (!is_listed && !may_be_guest && !is_of_member(l, asker->url)) {
        return "this node is not listed, and may not add a member: add it to "
               "the leader's --members, or run raftexample member "
               "add";
    }
    if (!is_listed && may_be_trial(rn) && !is_of_member(l, asker->url)) {
        return "it is a restored single node that does not list this one, so "
               "it may be a trial. To keep its data, restart it with the "
               "--members of this node. Otherwise stop it";
    }
    if (!is_listed && is_new && !lists_most_voters(rn, asker)) {
        return "this node is not listed, and lists too few voters";
    }
    if (roster_size(raftnode_roster(rn)) + is_new > MEMBERS_MAX) {
        return "the cluster has too many members";
    }
    return nullptr;
}

/* Return whether a request of `process` would wait neither for our look at its
 * URL, nor for a membership change. */
static bool is_ready_for(const struct raftnode *rn, const struct claim *c,
                         uint64_t process)
{
    return c->seen == process && members_may_change(rn);
}

static const char *answer(struct seat_leader *l,
                          const struct seat_report *asker,
                          struct seat_verdict *v)
{
    struct claim *c = open_claim(l, asker->url);
    const char *why;

    ASSERT(members_leading_term(l->rn) != 0);
    if (c->seen == 0 || c->seen != asker->process) {
        why = answer_unseen(l->rn, c, asker, v);
    } else {
        why = answer_claim(l, c, asker, v);
    }
    bool must_wait = v->id == 0 && !is_ready_for(l->rn, c, asker->process);

    c->to_recall = must_wait ? asker->process : 0;
    return why;
}

const char *seat_leader_take_ready(struct seat_leader *l)
{
    for (size_t i = 0; i < l->n_claims; i++) {
        struct claim *c = &l->claims[i];

        if (c->to_recall != 0 && is_ready_for(l->rn, c, c->to_recall)) {
            c->to_recall = 0;
            return c->url;
        }
    }
    return nullptr;
}

void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out)
{
    const char *why = refusal_of(l, asker, may_be_guest);

    *out = (struct seat_verdict){.needs_look = why == nullptr};
    if (why == nullptr) {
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
        c->arriving_until = c->idle_at + ticks_of(l->rn, SILENCE_TO_ARRIVE);
    }
}

static bool is_arriving(const struct raftnode *rn, const struct claim *c)
{
    return members_leading_term(rn) != 0 &&
           raftnode_now(rn) < c->arriving_until;
}

/* Stop expecting the nodes that have connected as members. If we lose one of
 * them from now on, it is down like any other member. */
static void end_arrivals(struct seat_leader *l)
{
    for (size_t i = 0; i < l->n_claims; i++) {
        struct claim *c = &l->claims[i];

        if (!is_arriving(l->rn, c)) {
            continue;
        }
        uint64_t id = holder_of(l->rn, c->url);

        if (follower_responded_after(l->rn, id, c->idle_at) &&
            readiness_of(l->rn, id).lacks != MEMBER_LACKS_CONNECTION) {
            c->arriving_until = 0;
        }
    }
}

size_t seat_leader_arriving(const struct seat_leader *l,
                            const char *urls[MEMBERS_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < l->n_claims; i++) {
        if (is_arriving(l->rn, &l->claims[i])) {
            urls[n++] = l->claims[i].url;
        }
    }
    return n;
}

uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url)
{
    size_t i = find_claim(l, url);

    if (i == l->n_claims) {
        return 0;
    }
    return l->claims[i].n_replaced;
}

/* --- keeping the members in line with --members --- */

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

/* Return whether `m` is a voter that may be running with a different --members.
 * If so, our list may be the outdated one, and we must not remove anybody. */
static bool may_disagree(const struct raftnode *rn,
                         const struct roster_member *m)
{
    if (has_same_list(rn, m->id) || raftnode_is_learner(rn, m->id)) {
        return false;
    }
    return raftnode_is_connected(rn, m->id) ||
           !is_silent(rn, m, SILENCE_TO_REPLACE);
}

/* Return whether we may remove `m`, which is not in our --members. Permanent
 * learners may stay without being listed. We remove any other member only if it
 * has the same list as we do, or has been gone for a long time. We never remove
 * a member that the majority needs. */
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

/* Find a member that is not in `listed` and that we may remove. Returns
 * RAFT_NONE if there is none. */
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
    /* We do not remove ourselves. We hand over the leadership, and let the next
     * leader do it. */
    if (id == raftnode_id(rn)) {
        (void)raftnode_hand_over(rn, HANDOVER_UNLISTED);
        return;
    }
    log_info(raftnode_logger(rn), "no voter lists member %s any more",
             raftnode_name(rn, id).text);
    propose_change(rn, CONF_CHANGE_REMOVE_NODE, id, nullptr);
}

/* Record in the log that all nodes of a new cluster have joined. From then on,
 * the cluster serves clients. */
static void end_forming(struct raftnode *rn)
{
    struct buf b;

    propose_begin_noop(rn, &b);
    int rc =
        conf_change_add_marks((struct seat_marks){.stage = CLUSTER_FORMED}, &b);

    ASSERT(rc == 0);
    propose_end(rn, &b);
}

/* The members at the URLs in our --members. */
struct holders {
    struct id_list ids; /* RAFT_NONE if a URL has no member; owned */
    uint64_t guest;     /* one that is waiting for a vote, or RAFT_NONE */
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

/* Propose at most one change that brings the membership closer to --members. We
 * only remove unlisted members once the listed ones can manage without them. */
static void follow_list(const struct seat_leader *l, const struct holders *h)
{
    if (h->guest != RAFT_NONE) {
        /* This update turns the guest into an ordinary learner, which
         * learners.c will then promote. */
        if (has_free_vote(l, true)) {
            propose_change(l->rn, CONF_CHANGE_UPDATE_NODE, h->guest, nullptr);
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

/* Reset the back-off of is_pausing for every URL whose member has caught up. */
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

    end_arrivals(l);
    /* Writes are blocked during a handover of the leadership. We wait one
     * election timeout before we try another, so that writes get through even
     * if every handover fails. */
    if (raftnode_is_handing_over(rn)) {
        l->lists_at = now + ticks_of(rn, 1);
    }
    /* Clients have to wait until a new cluster is complete, so we check in
     * every call until then. */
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
