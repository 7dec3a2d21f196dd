/* Tracks which peers we listen to when the cluster runs with --members.
 * history_admission.h explains why, and lists the states of a peer. */

#include "src/node/members/history_admission.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/node/members/state.h"

static struct admission *find(const struct raftnode *rn, uint64_t id)
{
    for (size_t i = 0; i < rn->members->n_admissions; i++) {
        if (rn->members->admissions[i].id == id) {
            return &rn->members->admissions[i];
        }
    }
    return nullptr;
}

const struct admission *admission_at(const struct raftnode *rn, size_t i)
{
    return i < rn->members->n_admissions ? &rn->members->admissions[i]
                                         : nullptr;
}

bool admission_is_granted(const struct raftnode *rn, uint64_t id)
{
    const struct admission *a = find(rn, id);

    return a == nullptr || a->state == ADMISSION_ADMITTED;
}

static void ask_for_comparison(const struct raftnode *rn, struct admission *a)
{
    a->state = ADMISSION_UNCOMPARED;
    a->since = rn->now;
    a->first_call = 0;
    a->heartbeat.term = 0;
}

static void hear(const struct raftnode *rn, struct admission *a)
{
    a->heard_at = rn->now;
    if (a->state == ADMISSION_ABSENT) {
        ask_for_comparison(rn, a);
    }
}

static void forget_peer(struct raftnode *rn, struct admission *a)
{
    *a = rn->members->admissions[--rn->members->n_admissions];
}

/* --- hellos --- */

/* Add a record for the peer `id`. Returns NULL if we already track as many
 * peers as a cluster can have. */
static struct admission *add(struct raftnode *rn, uint64_t id)
{
    struct members *own = rn->members;

    if (own->n_admissions == MEMBERS_MAX) {
        return nullptr;
    }
    own->admissions = xrealloc_array(own->admissions, own->n_admissions + 1,
                                     sizeof(*own->admissions));
    own->admissions[own->n_admissions] = (struct admission){.id = id};
    return &own->admissions[own->n_admissions++];
}

void members_report_hello(struct raftnode *rn, const struct hello *h)
{
    struct kept_indexes kept = rollback_read_hello(rn, h);
    struct admission *a = find(rn, h->id);

    early_heartbeat_on_hello(rn, h);
    if (rn->cfg.seat.list == 0 || h->list == 0) {
        if (a != nullptr) {
            forget_peer(rn, a); /* the peer was restarted without --members */
        }
        rollback_check(rn, h->id, &kept);
        return;
    }
    if (a == nullptr && (a = add(rn, h->id)) == nullptr) {
        return;
    }
    hear(rn, a);
    a->kept = kept;
    /* If the peer claims that our log used to be longer, we give up our files.
     * So we must be sure that the peer shares our history. Our last comparison
     * may be out of date, so we ask for a new one first. */
    bool has_new_claim =
        a->state == ADMISSION_ADMITTED && rollback_has_happened(rn, &kept);

    if (a->process != h->process || has_new_claim) {
        a->process = h->process;
        ask_for_comparison(rn, a);
    } else if (a->state == ADMISSION_ADMITTED) {
        rollback_check(rn, a->id, &kept);
    }
}

void admission_set_first_call(struct raftnode *rn, uint64_t id, uint64_t call)
{
    struct admission *a = find(rn, id);

    ASSERT(a != nullptr);
    a->first_call = call;
}

/* Process the heartbeat that we have held, unless the next one is overdue. In
 * that case its sender may no longer lead. */
static void release_heartbeat(struct raftnode *rn, const struct admission *a)
{
    const struct held_heartbeat *h = &a->heartbeat;

    if (h->term != 0 && rn->now - h->at <= (uint64_t)rn->cfg.heartbeat_ticks) {
        (void)raftnode_step(rn, &(struct raft_message){
                                    .type = RAFT_MSG_HEARTBEAT,
                                    .from = a->id,
                                    .to = rn->id,
                                    .term = h->term,
                                    .commit = h->commit,
                                });
    }
}

void admission_decide(struct raftnode *rn, uint64_t id, bool is_on_one_line)
{
    struct admission *a = find(rn, id);

    ASSERT(a != nullptr);
    if (!is_on_one_line) {
        a->state = ADMISSION_PARTED;
        return;
    }
    ASSERT(a->state == ADMISSION_UNCOMPARED);
    a->state = ADMISSION_ADMITTED;
    a->term = raftnode_term(rn);
    rollback_check(rn, id, &a->kept);
    early_heartbeat_plan(rn, id);
    release_heartbeat(rn, a);
}

/* --- messages and ticks --- */

void admission_hold_votes(struct raftnode *rn, uint64_t index)
{
    rn->members->vote_index_min = index;
}

void admission_doubt(struct raftnode *rn, uint64_t id, bool is_doubted)
{
    struct admission *a = find(rn, id);

    ASSERT(a != nullptr);
    a->is_doubted = is_doubted;
}

/* Return whether a peer says that our disk was rolled back, and we have yet to
 * compare its history. That can take long if it is loading its data. */
static bool has_open_claim(const struct raftnode *rn)
{
    for (size_t i = 0; i < rn->members->n_admissions; i++) {
        const struct admission *a = &rn->members->admissions[i];

        if (a->state == ADMISSION_UNCOMPARED &&
            rollback_has_happened(rn, &a->kept)) {
            return true;
        }
    }
    return false;
}

/* Return whether `m` is part of an election that we must stay out of. `a` is
 * the record of its sender, or NULL. */
static bool is_held_vote(const struct raftnode *rn, const struct admission *a,
                         const struct raft_message *m)
{
    switch (m->type) {
    case RAFT_MSG_PRE_VOTE:
    case RAFT_MSG_VOTE:
        return m->index < rn->members->vote_index_min || has_open_claim(rn);
    case RAFT_MSG_PRE_VOTE_RESP:
        return (a != nullptr && a->is_doubted) || has_open_claim(rn);
    case RAFT_MSG_VOTE_RESP:
        /* If we have admitted the sender during this election, its hello has
         * come too late to cast doubt on the votes that we have counted. */
        return (a != nullptr && (a->is_doubted || m->term <= a->term)) ||
               has_open_claim(rn);
    default:
        return false;
    }
}

bool admission_screen(struct raftnode *rn, const struct raft_message *m)
{
    struct admission *a = find(rn, m->from);

    if (a != nullptr) {
        hear(rn, a);
    }
    if (a != nullptr && a->state == ADMISSION_UNCOMPARED &&
        m->type == RAFT_MSG_HEARTBEAT) {
        a->heartbeat = (struct held_heartbeat){m->term, m->commit, rn->now};
    }
    if (is_held_vote(rn, a, m)) {
        return false;
    }
    /* Always let forwarded writes and reads through, because nobody would
     * resend them. They are harmless, since they say nothing about the sender's
     * log. */
    if (m->type == RAFT_MSG_PROP || m->type == RAFT_MSG_READ_INDEX) {
        return true;
    }
    return a == nullptr || a->state == ADMISSION_ADMITTED;
}

void admission_tick(struct raftnode *rn)
{
    for (size_t i = rn->members->n_admissions; i-- > 0;) {
        struct admission *a = &rn->members->admissions[i];

        if (rn->now - a->heard_at <= rn->cfg.election_ticks ||
            raftnode_is_connected(rn, a->id)) {
            continue;
        }
        if (roster_has(&rn->roster, a->id)) {
            a->state = ADMISSION_ABSENT;
        } else {
            forget_peer(rn, a);
        }
    }
}
