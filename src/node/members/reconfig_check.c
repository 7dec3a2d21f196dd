/* Refuses membership changes that would stop all writes, and warns if the
 * cluster has only two voters.
 *
 * For example, suppose that one of three voters is down. Removing another one
 * leaves two voters with only one running, which is not a majority. So we
 * refuse a change if it would leave us without a running majority, or with only
 * corrupt voters. We only check changes that remove a running voter or add a
 * voter that is down. An operator can force any change.
 *
 * A voter that has not caught up (safe_to_restart.c) counts as down, because it
 * acknowledges no new entries. Its disk may be full, for example.
 *
 * The leader checks each change just before it adds it to the log. If it
 * refuses a change that another member has forwarded, it sends the reason back
 * in a log entry that changes nothing.
 *
 * Counterpart: etcd server/etcdserver server.go, mayRemoveMember, mayAddMember.
 * Differs: etcd adds no member while a voter is down. We allow that, because a
 * new member has no vote at first (learners.c). */

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/node/members/state.h"
#include "src/node/state.h"
#include "src/raft/confchange.h"

static bool has_responded_recently(const struct raftnode *rn,
                                   const struct roster_member *m)
{
    return follower_responded_within(rn, m->id, rn->cfg.election_ticks);
}

/* As the leader, we also require a recent response, because a hung process
 * stays connected for a while. */
bool majority_has_contact(const struct raftnode *rn,
                          const struct roster_member *m)
{
    return raftnode_may_be_connected(rn, m->id) &&
           (m->id == rn->id || core_state(rn).soft.role != RAFT_LEADER ||
            has_responded_recently(rn, m));
}

/* Return whether the member can help to commit entries now. A joining member
 * cannot, because it stores only entries that are already committed
 * (join_guard.c). */
static bool is_up(const struct raftnode *rn, const struct roster_member *m)
{
    return majority_has_contact(rn, m) &&
           (m->id == rn->id || core_state(rn).soft.role != RAFT_LEADER ||
            !follower_is_joining(rn, m->id));
}

/* Return whether the member may be helping to commit entries, even if we cannot
 * dial it. If we have the wrong URL for a member, it can still respond over the
 * connections that it opens to us. */
static bool may_be_needed(const struct raftnode *rn,
                          const struct roster_member *m)
{
    return core_state(rn).soft.role == RAFT_LEADER &&
           !follower_is_joining(rn, m->id) && has_responded_recently(rn, m);
}

/* Return whether it is too early to count a silent voter as down. After we
 * become leader, we give each connected voter one election timeout to
 * respond. */
static bool may_still_respond(const struct raftnode *rn,
                              const struct roster_member *m)
{
    const struct follower *f = roster_follower(&rn->roster, m->id);

    ASSERT(f != nullptr);
    if (m->id == rn->id || !raftnode_may_be_connected(rn, m->id)) {
        return false;
    }
    if (!raftnode_is_leader(rn)) {
        return true; /* only a leader gets responses */
    }
    return !f->has_responded &&
           follower_silence(rn, m->id) <= rn->cfg.election_ticks;
}

static bool votes_after(const struct raftnode *rn,
                        const struct conf_change_v2 *cc, uint64_t id)
{
    bool votes = id_list_contains(&rn->conf_state.voters, id);

    for (size_t i = 0; i < cc->n_changes; i++) {
        if (cc->changes[i].node_id == id &&
            cc->changes[i].type != CONF_CHANGE_UPDATE_NODE) {
            votes = cc->changes[i].type == CONF_CHANGE_ADD_NODE;
        }
    }
    return votes;
}

/* Describes the voters that we would have after a membership change. */
struct after {
    size_t n;
    size_t n_up;
    size_t n_sound; /* voters that are running and not corrupt */
    bool had_sound; /* a running, uncorrupted voter exists now */
    bool is_worse;  /* we lose a running voter or gain an absent one */
    bool is_open;   /* some voter may be about to respond or to catch up */
    bool has_lag;   /* some voter is connected, but has not caught up */
    char away[128]; /* ids and names of absent voters, as many as fit */
};

/* Add a voter to the list of absent voters for the error message. If its id
 * does not fit, we leave it out completely, because a truncated id could be
 * mistaken for another member. */
static void add_away(struct after *a, const struct roster_member *m)
{
    size_t len = strlen(a->away);
    size_t room = sizeof(a->away) - len;
    size_t n = (size_t)snprintf(a->away + len, room, "%s%" PRI_MEMBER,
                                len == 0 ? "" : ", ", m->id);

    if (n >= room) {
        a->away[len] = '\0';
    } else if (m->name[0] != '\0' && n + strlen(m->name) + 3 < room) {
        (void)snprintf(a->away + len + n, room - n, " (%s)", m->name);
    }
}

static void count_voter(const struct raftnode *rn,
                        const struct conf_change_v2 *cc,
                        const struct roster_member *m, struct after *a)
{
    bool voted = id_list_contains(&rn->conf_state.voters, m->id);
    bool votes = votes_after(rn, cc, m->id);
    bool behind = voted && is_up(rn, m) && readiness_is_behind(rn, m);
    bool open = (voted && may_still_respond(rn, m)) ||
                (behind && !readiness_stays_behind(rn, m->id));
    bool up = is_up(rn, m) && !behind;
    bool sound = up && !raftnode_distrusts(rn, m->id);

    a->is_open |= open;
    a->has_lag |= votes && behind;
    a->n += votes;
    a->n_up += votes && up;
    a->n_sound += votes && sound;
    a->had_sound |= voted && sound;
    a->is_worse |= voted && !votes && (up || open || may_be_needed(rn, m));
    a->is_worse |= !voted && votes && !up;
    if (votes && !up) {
        add_away(a, m);
    }
}

static bool has_majority(const struct after *a)
{
    return a->n_up > a->n / 2;
}

static bool stops_writes(const struct raftnode *rn,
                         const struct conf_change_v2 *cc, struct after *a)
{
    *a = (struct after){};
    for (size_t i = 0; i < roster_size(&rn->roster); i++) {
        struct roster_member m = roster_at(&rn->roster, i);

        count_voter(rn, cc, &m, a);
    }
    for (size_t i = 0; i < cc->n_changes; i++) {
        struct roster_member m = {.id = cc->changes[i].node_id, .name = ""};

        if (m.id != RAFT_NONE && !roster_has(&rn->roster, m.id)) {
            count_voter(rn, cc, &m, a);
        }
    }
    return a->is_worse &&
           (!has_majority(a) || (a->had_sound && a->n_sound == 0));
}

bool majority_needs(const struct raftnode *rn, uint64_t id)
{
    struct conf_change_single one = {CONF_CHANGE_REMOVE_NODE, id};
    struct conf_change_v2 cc = {.changes = &one, .n_changes = 1};
    struct after a;

    return stops_writes(rn, &cc, &a);
}

/* --- refusing membership changes --- */

enum verdict {
    TAKE,
    WAIT,
    REFUSE
};

/* Decide whether to propose, delay or refuse a change. A cluster with one voter
 * may always add a second, even if the new voter is not running yet. */
static enum verdict decide_change(const struct raftnode *rn,
                                  const struct conf_change_v2 *cc,
                                  struct after *a)
{
    if (core_state(rn).soft.role != RAFT_LEADER || !stops_writes(rn, cc, a) ||
        (rn->conf_state.voters.n == 1 && a->n > 1)) {
        return TAKE;
    }
    return a->is_open ? WAIT : REFUSE;
}

/* Return whether the leader refuses the change. If so, store the reason for the
 * client. */
static bool refuse_change(struct raftnode *rn, const struct conf_change_v2 *cc)
{
    struct errmsg em;
    struct after a;

    if (decide_change(rn, cc, &a) != REFUSE) {
        return false;
    }
    if (has_majority(&a)) {
        (void)errmsg_text(&em, 0,
                          "writes would stop: all other connected voters have "
                          "the alarm CORRUPT. Replace these first");
    } else if (a.has_lag) {
        (void)errmsg_text(&em, 0,
                          "writes would stop: %zu of %zu voters would be up to "
                          "date; behind or away: %s. Let these catch up or "
                          "remove them first",
                          a.n_up, a.n, a.away);
    } else {
        (void)errmsg_text(
            &em, 0,
            "writes would stop: %zu of %zu voters would be "
            "connected; away: %s. Start these or remove them first",
            a.n_up, a.n, a.away);
    }
    (void)advise(&rn->cfg.advisor, SITUATION_CHANGE_NEEDS_FORCE, 0, &em);
    (void)snprintf(rn->members->refusal, REFUSAL_SIZE, "%.*s", REFUSAL_SIZE - 1,
                   em.text);
    log_warn(rn->lg, "membership change refused: %s", em.text);
    return true;
}

bool majority_refuses(struct raftnode *rn, const struct request *req)
{
    struct conf_change_single one = {req->change, req->member_id};
    struct conf_change_v2 cc = {.changes = &one, .n_changes = 1};

    return req->stage == REQUEST_WAITING && !req->is_forced &&
           refuse_change(rn, &cc);
}

bool majority_holds(const struct raftnode *rn, const struct request *req)
{
    struct conf_change_single one = {req->change, req->member_id};
    struct conf_change_v2 cc = {.changes = &one, .n_changes = 1};
    struct after a;

    return !req->is_forced && decide_change(rn, &cc, &a) == WAIT;
}

bool majority_awaits(const struct raftnode *rn, const struct raft_entry *e)
{
    AUTO(conf_change_v2_release) struct conf_change_v2 cc = {};
    struct after a;
    return conf_change_of_entry(e, &cc) == 1 &&
           !conf_change_is_forced(raft_entry_data(e)) &&
           decide_change(rn, &cc, &a) == WAIT;
}

struct raft_entry *majority_filter_change(struct raftnode *rn,
                                          struct raft_entry *e)
{
    struct conf_change refusal = {.type = CONF_CHANGE_ADD_LEARNER_NODE};
    struct conf_change asked = {};
    struct conf_change_v2 cc;
    AUTO_BUF b = {};
    int rc = conf_change_of_entry(e, &cc);
    bool refused = rc == 1 && !conf_change_is_forced(raft_entry_data(e)) &&
                   refuse_change(rn, &cc);

    conf_change_v2_release(&cc);
    if (!refused) {
        return raft_entry_ref(e);
    }
    if (e->type == RAFT_ENTRY_CONF_CHANGE) {
        rc = conf_change_decode(raft_entry_data(e), &asked);
        ASSERT(rc == 0);
    }
    refusal.id = asked.id;
    refusal.context = text_bytes(rn->members->refusal);
    rc = conf_change_encode(&refusal, &b);
    ASSERT(rc == 0);
    e = raft_entry_new(RAFT_ENTRY_CONF_CHANGE, buf_bytes(&b));
    return e;
}

bool majority_store_refusal(struct raftnode *rn, const struct conf_change *cc)
{
    if (cc->type != CONF_CHANGE_ADD_LEARNER_NODE || cc->node_id != RAFT_NONE) {
        return false;
    }
    (void)snprintf(rn->members->refusal, REFUSAL_SIZE, "%.*s",
                   (int)min_u64(cc->context.len, REFUSAL_SIZE),
                   (const char *)cc->context.data);
    return true;
}

/* --- warning about clusters with only two voters --- */

/* We wait this many election timeouts before we warn that the cluster has only
 * two voters, because a third may be about to join. */
#define PATIENCE 60

static bool has_two_voters(const struct raftnode *rn)
{
    return rn->conf_state.voters.n == 2 && !learners_will_vote(rn) &&
           !rn->membership.is_leaving;
}

bool members_warning(const struct raftnode *rn, struct errmsg *em)
{
    if (!has_two_voters(rn)) {
        return false;
    }
    (void)errmsg_text(em, 0,
                      "two voters: the loss of either stops all writes; add a "
                      "third member while both run");
    (void)advise(&rn->cfg.advisor, SITUATION_TWO_VOTERS, 0, em);
    return true;
}

void majority_tick(struct raftnode *rn)
{
    struct members *own = rn->members;
    struct errmsg em;

    if (!has_two_voters(rn)) {
        own->two_voters_since = rn->now;
        own->two_voters_logged = false;
    } else if (!own->two_voters_logged &&
               rn->now - own->two_voters_since >
                   PATIENCE * rn->cfg.election_ticks &&
               members_warning(rn, &em)) {
        own->two_voters_logged = true;
        log_warn(rn->lg, "%s", em.text);
    }
}

const char *members_explain_refusal(const struct raftnode *rn)
{
    return rn->members->refusal;
}
