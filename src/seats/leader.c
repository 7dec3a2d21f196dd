/* Grants seats, and makes the members follow the lists. leader.h has the
 * contract.
 *
 * A request for a seat passes through these steps:
 *
 *   1. refuse_asker   the asker may have the seat
 *   2. is_claimed     the asker itself answers at the URL of the seat
 *   3. free_seat      the old holder is silent, and the majority does not need
 *                     it. Its removal is proposed
 *   4. add_holder     a learner with a new id is proposed
 *   5. advance        the entry is applied. The next request gets the id
 *
 * Nothing of this is on disk. If another member becomes the leader, the asker
 * begins again there, and an id that it never received is spent. */

#include "src/seats/leader.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/members/state.h"
#include "src/node/propose.h"
#include "src/seats/report.h"

/* Election timeouts for which a member must be silent before it is replaced,
 * and before it is removed although its list is unknown. */
#define SILENCE_TO_REPLACE 2
#define SILENCE_TO_REMOVE  60

/* Longest wait for a seat whose last holders never caught up. */
#define PAUSE_MS_MAX 600000

/* A request or a look counts for this time, plus two election timeouts. */
#define FRESH_MS 3000

/* Snapshots before release 0.4 lack the removed ids, so a cluster that was not
 * founded with --members continues here, above the ids that people choose. */
#define FIRST_ID_OF_UNSTAGED 1001

/* What this node knows about the requests for one seat. Times are ticks. */
struct claim {
    char *url;
    uint64_t asker;       /* process that requests the seat, or 0 */
    uint64_t asked_until; /* when its request lapses */
    uint64_t seen;        /* process that has last answered at `url` */
    uint64_t seen_until;
    bool is_copy;  /* the next holder gets no vote from a list */
    uint64_t id;   /* id that was proposed for `asker`, or 0 */
    uint64_t term; /* term of that proposal; 0 once it is applied */
    uint64_t added_at;
    unsigned n_unproven; /* holders in a row that have not caught up */
    uint64_t n_replaced;
    bool is_vacated; /* the removal of the last holder was proposed */
};

struct seat_leader {
    struct raftnode *rn;
    const struct seat_list *list;
    uint64_t cluster_name;
    struct claim *claims;
    size_t n_claims;
    uint64_t lists_at; /* tick of the next comparison with the list */
};

struct seat_leader *seat_leader_new(struct raftnode *rn,
                                    const struct seat_list *list,
                                    uint64_t cluster_name)
{
    struct seat_leader *l = xmalloc(sizeof(*l));

    ASSERT(rn->cfg.seat.list != 0);
    *l = (struct seat_leader){
        .rn = rn, .list = list, .cluster_name = cluster_name};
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
    xfree(l->claims);
    xfree(l);
}

/* --- members and their seats --- */

static bool is_same_url(const struct raftnode *rn, const char *a, const char *b)
{
    return a != NULL &&
           (strcmp(a, b) == 0 ||
            rn->peers.compare_urls(rn->peers.ctx, a, b) == URLS_SAME);
}

static bool lists(const struct raftnode *rn, const struct seat_list *list,
                  const char *url)
{
    for (size_t i = 0; i < list->n; i++) {
        if (is_same_url(rn, url, list->items[i].url)) {
            return true;
        }
    }
    return false;
}

/* Return the member at `url`. Its id is 0 if there is none. */
static struct roster_member holder_of(const struct raftnode *rn,
                                      const char *url)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        if (is_same_url(rn, roster_at(&rn->roster, i).url, url)) {
            return roster_at(&rn->roster, i);
        }
    }
    return (struct roster_member){0};
}

/* Return whether only an operator can give the member a vote or remove it. */
static bool is_plain_copy(const struct raftnode *rn, uint64_t id)
{
    return raftnode_is_copy(rn, id) && !raftnode_is_guest(rn, id);
}

/* Return for how many ticks this leader has had no response of the member. */
static uint64_t silence_of(const struct raftnode *rn,
                           const struct roster_member *m)
{
    return m->id == rn->id
               ? 0
               : rn->now - max_u64(m->heard_at, rn->members.own->followed_at);
}

static struct member_state state_of(const struct raftnode *rn, uint64_t id)
{
    struct member_state found = {.lacks = MEMBER_LACKS_CONNECTION};
    struct members_state st;

    members_get_state(rn, &st);
    for (size_t i = 0; i < st.n; i++) {
        if (st.items[i].id == id) {
            found = st.items[i];
        }
    }
    members_state_release(&st);
    return found;
}

/* Return whether a change that is proposed now is appended to this log, and
 * follows the applied ones directly. */
static bool may_change(const struct raftnode *rn)
{
    return may_propose_change(rn) && !rawnode_transfer_pending(rn->raw) &&
           rn->conf_state.voters_outgoing.n == 0 &&
           rn->membership.identity.level >= CLUSTER_LEVEL_COMMANDS &&
           cluster_identity_has_id(&rn->membership.identity);
}

/* --- granting a seat --- */

/* Return an id above all present and removed ones. The random ids that come
 * from etcd are only skipped, because one of them may be the highest number. */
static uint64_t unused_id(const struct raftnode *rn)
{
    const struct roster *r = &rn->roster;
    uint64_t id =
        rn->membership.stage == CLUSTER_UNSTAGED ? FIRST_ID_OF_UNSTAGED : 1;

    for (size_t i = 0; i < r->n + r->n_removed; i++) {
        uint64_t used = i < r->n ? roster_at(r, i).id : r->removed[i - r->n];

        id = used <= UINT32_MAX ? max_u64(id, used + 1) : id;
    }
    while (roster_has(r, id) || roster_was_removed(r, id)) {
        id++;
    }
    return id;
}

static void add_holder(struct seat_leader *l, struct claim *c)
{
    struct raftnode *rn = l->rn;
    bool is_guest = !c->is_copy && !lists(rn, l->list, c->url);
    struct conf_change cc = {.type = CONF_CHANGE_ADD_LEARNER_NODE,
                             .node_id = unused_id(rn),
                             .context = text_bytes(c->url)};
    struct buf b;
    int rc;

    buf_init(&b, BUF_UNLIMITED);
    rc = conf_change_encode(&cc, &b);
    rc |= c->is_copy || is_guest ? conf_change_add_stays_learner(&b) : 0;
    rc |= is_guest ? conf_change_add_guest(&b) : 0;
    ASSERT(rc == 0);
    if (propose_noop(rn, &b)) {
        c->id = cc.node_id;
        c->term = core_state(rn).hard.term;
    }
}

/* Propose to remove the holder `m`, or store why that has to wait. */
static void free_seat(struct seat_leader *l, struct claim *c,
                      const struct roster_member *m, struct seat_verdict *v)
{
    struct raftnode *rn = l->rn;
    uint64_t least = SILENCE_TO_REPLACE * rn->cfg.election_ticks;
    uint64_t pause = min_u64(least << min_u64(c->n_unproven, 20),
                             PAUSE_MS_MAX / rn->cfg.tick_ms);

    if (silence_of(rn, m) < least) {
        v->is_held =
            silence_of(rn, m) < least / 2 && raftnode_is_connected(rn, m->id);
        (void)errmsg_text(&v->why, 0,
                          "member %" PRI_MEMBER
                          " has this seat, and has just responded",
                          m->id);
    } else if (c->n_unproven > 0 && rn->now - c->added_at < pause) {
        (void)errmsg_text(&v->why, 0,
                          "member %" PRI_MEMBER
                          " never caught up, so it keeps this seat for %" PRIu64
                          " s",
                          m->id, (pause * rn->cfg.tick_ms + 999) / 1000);
    } else if (!state_of(rn, m->id).may_restart) {
        (void)errmsg_text(
            &v->why, 0,
            "too few voters are ready to replace member %" PRI_MEMBER, m->id);
    } else if (may_change(rn)) {
        log_info(rn->lg,
                 "replacing member %" PRI_MEMBER
                 ", because %s has no usable data",
                 m->id, seat_list_name(l->list, c->url));
        c->is_copy |= is_plain_copy(rn, m->id);
        c->is_vacated = true;
        propose_change(rn, CONF_CHANGE_REMOVE_NODE, m->id, NULL);
    }
}

static bool is_claimed(const struct raftnode *rn, const struct claim *c)
{
    return c->asker != 0 && c->asker == c->seen &&
           rn->now < min_u64(c->asked_until, c->seen_until);
}

/* Take the next step for the seat. */
static void advance(struct seat_leader *l, struct claim *c,
                    struct seat_verdict *v)
{
    struct raftnode *rn = l->rn;
    struct core_state now = core_state(rn);
    bool leads = now.soft.role == RAFT_LEADER;

    if (c->term != 0 && (!leads || now.hard.term != c->term)) {
        /* Another leader may have given the same id to another process. */
        c->id = c->term = 0;
    } else if (c->term != 0 && roster_has(&rn->roster, c->id)) {
        c->term = 0;
        c->added_at = rn->now;
        c->n_unproven++;
        c->n_replaced += c->is_vacated;
        c->is_vacated = false;
    }
    if (leads && c->id == 0 && is_claimed(rn, c)) {
        struct roster_member holder = holder_of(rn, c->url);

        if (holder.id != 0) {
            free_seat(l, c, &holder, v);
        } else if (may_change(rn)) {
            add_holder(l, c);
        }
    }
}

static struct claim *find_claim(const struct seat_leader *l, const char *url)
{
    for (size_t i = 0; i < l->n_claims; i++) {
        if (strcmp(l->claims[i].url, url) == 0) {
            return &l->claims[i];
        }
    }
    return NULL;
}

/* Return ERR_REFUSED if the asker may not have its seat. */
static int refuse_asker(const struct seat_leader *l,
                        const struct seat_report *asker, bool may_be_guest,
                        struct errmsg *why)
{
    const struct raftnode *rn = l->rn;
    const struct id_list *voters = &rn->conf_state.voters;
    char *url = rn->peers.check_url(rn->peers.ctx, text_bytes(asker->url));
    bool is_new = holder_of(rn, asker->url).id == 0;
    bool is_listed = lists(rn, l->list, asker->url);
    const char *reason = NULL;
    size_t n_known = 0;

    for (size_t i = 0; i < voters->n; i++) {
        n_known +=
            lists(rn, &asker->list, roster_url(&rn->roster, voters->ids[i]));
    }
    if (core_state(rn).soft.role != RAFT_LEADER) {
        reason = "the member that was asked does not lead";
    } else if (rn->membership.logged.level < CLUSTER_LEVEL_COMMANDS) {
        reason =
            "the cluster is not at level 3: start all members with --level 3";
    } else if (asker->cluster_name != l->cluster_name) {
        reason = "the leader has another --cluster-name";
    } else if (!is_listed && !may_be_guest) {
        reason = "the leader does not list this node, which has no right to "
                 "add a member";
    } else if (!is_listed && is_new && 2 * n_known <= voters->n) {
        reason = "the leader does not list this node, which lists no majority "
                 "of the voters";
    } else if (url == NULL || asker->process == 0) {
        reason = "the request is malformed";
    } else if ((is_new && roster_size(&rn->roster) >= MEMBERS_MAX) ||
               (l->n_claims >= MEMBERS_MAX &&
                find_claim(l, asker->url) == NULL)) {
        reason = "the cluster has too many members";
    }
    xfree(url);
    return reason == NULL ? 0 : errmsg_text(why, ERR_REFUSED, "%s", reason);
}

static uint64_t fresh_until(const struct raftnode *rn)
{
    return rn->now + FRESH_MS / rn->cfg.tick_ms + 2 * rn->cfg.election_ticks;
}

void seat_leader_ask(struct seat_leader *l, const struct seat_report *asker,
                     bool may_be_guest, struct seat_verdict *out)
{
    const struct raftnode *rn = l->rn;
    struct claim *c = find_claim(l, asker->url);

    *out = (struct seat_verdict){0};
    if (refuse_asker(l, asker, may_be_guest, &out->why) < 0) {
        return;
    }
    if (c == NULL) {
        l->claims = xrealloc_array(l->claims, l->n_claims + 1, sizeof(*c));
        c = &l->claims[l->n_claims++];
        *c = (struct claim){.url = xstrdup(asker->url)};
    }
    out->needs_look = true;
    if (rn->now < c->seen_until && c->seen != asker->process) {
        out->is_held = true;
        (void)errmsg_text(&out->why, 0,
                          "the leader finds another process at %s", c->url);
        return;
    }
    if (c->asker != asker->process) {
        c->asker = asker->process;
        c->id = c->term = 0;
        c->is_copy = asker->is_copy || (c->is_copy && c->is_vacated);
    }
    c->asked_until = fresh_until(rn);
    (void)errmsg_text(&out->why, 0,
                      is_claimed(rn, c)
                          ? "the leader is adding a member at %s"
                          : "the leader has not reached this node at %s",
                      c->url);
    advance(l, c, out);
    if (c->id != 0 && c->term == 0) {
        *out = (struct seat_verdict){
            .id = roster_has(&rn->roster, c->id) ? c->id : 0, .why = out->why};
        c->id = c->asker = c->seen_until = 0;
    }
}

void seat_leader_saw(struct seat_leader *l, const char *url,
                     const struct seat_report *found)
{
    struct claim *c = find_claim(l, url);

    if (c != NULL) {
        c->seen = found->process;
        c->seen_until = fresh_until(l->rn);
        if (found->state != SEAT_EMPTY && found->state != SEAT_UNUSABLE) {
            c->asked_until = 0; /* the request was late, or a duplicate */
        }
    }
}

uint64_t seat_leader_replacements(const struct seat_leader *l, const char *url)
{
    const struct claim *c = find_claim(l, url);

    return c == NULL ? 0 : c->n_replaced;
}

/* --- following the lists --- */

/* Return whether the member is connected, and has this list (`same` is true) or
 * another one. */
static bool has_list(const struct raftnode *rn, uint64_t id, bool same)
{
    struct hello h;

    return rn->cfg.level >= CLUSTER_LEVEL_IDENTITY &&
           rn->peers.hello(rn->peers.ctx, id, &h) &&
           (h.list == rn->cfg.seat.list) == same;
}

bool seat_leader_lists_differ(const struct seat_leader *l)
{
    bool differ = false;

    for (size_t i = 0; i < roster_size(&l->rn->roster); i++) {
        differ |= has_list(l->rn, roster_at(&l->rn->roster, i).id, false);
    }
    return differ;
}

/* Return whether no voter that may be running has another list. */
static bool voters_agree(const struct raftnode *rn)
{
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (!raftnode_is_learner(rn, m.id) && !has_list(rn, m.id, true) &&
            (raftnode_is_connected(rn, m.id) ||
             silence_of(rn, &m) <
                 SILENCE_TO_REPLACE * rn->cfg.election_ticks)) {
            return false;
        }
    }
    return true;
}

/* Remove one unlisted member. If that is this node, it transfers its leadership
 * to the listed voter `heir`, which then does the rest. */
static void remove_unlisted(struct seat_leader *l, uint64_t heir)
{
    struct raftnode *rn = l->rn;

    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        if (m.url == NULL || lists(rn, l->list, m.url) ||
            is_plain_copy(rn, m.id)) {
            continue;
        }
        if (m.id == rn->id) {
            (void)raftnode_hand_over_to(rn, heir);
            return;
        }
        if ((has_list(rn, m.id, true) ||
             silence_of(rn, &m) >=
                 SILENCE_TO_REMOVE * rn->cfg.election_ticks) &&
            !majority_needs(rn, m.id)) {
            log_info(rn->lg,
                     "removing member %" PRI_MEMBER
                     " at %s, because no voter has it in --members",
                     m.id, m.url);
            propose_change(rn, CONF_CHANGE_REMOVE_NODE, m.id, NULL);
            return;
        }
    }
}

static void end_forming(struct raftnode *rn)
{
    struct buf b;
    int rc;

    propose_begin_noop(rn, &b);
    rc = conf_change_add_stage(CLUSTER_FORMED, &b);
    ASSERT(rc == 0);
    (void)propose_noop(rn, &b);
}

/* Propose at most one change that brings the members closer to the list. */
static void follow_list(struct seat_leader *l)
{
    struct raftnode *rn = l->rn;
    bool are_ready = true;
    uint64_t voter = 0;

    for (size_t i = 0; i < l->list->n; i++) {
        uint64_t id = holder_of(rn, l->list->items[i].url).id;

        if (raftnode_is_guest(rn, id)) {
            /* learners.c gives it the vote when it has caught up. */
            propose_change(rn, CONF_CHANGE_UPDATE_NODE, id, NULL);
            return;
        }
        are_ready = are_ready && state_of(rn, id).lacks == MEMBER_LACKS_NOTHING;
        voter = raftnode_is_learner(rn, id) ? voter : id;
    }
    if (are_ready && raftnode_is_forming(rn)) {
        end_forming(rn);
    } else if (are_ready && voter != 0 && voters_agree(rn)) {
        remove_unlisted(l, voter);
    }
}

void seat_leader_tick(struct seat_leader *l)
{
    struct raftnode *rn = l->rn;
    struct seat_verdict unused;

    for (size_t i = 0; i < l->n_claims; i++) {
        struct claim *c = &l->claims[i];

        advance(l, c, &unused);
        if (c->n_unproven > 0 && raftnode_is_leader(rn) &&
            state_of(rn, holder_of(rn, c->url).id).lacks ==
                MEMBER_LACKS_NOTHING) {
            c->n_unproven = 0;
        }
    }
    if ((rn->now >= l->lists_at || raftnode_is_forming(rn)) && may_change(rn)) {
        l->lists_at = rn->now + rn->cfg.election_ticks;
        follow_list(l);
    }
}
