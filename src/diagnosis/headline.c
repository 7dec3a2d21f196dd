/* Chooses the headline (see parts.h). It names the most urgent thing that we
 * know for certain, in this order:
 *
 * 1. There is no majority, or no leader.
 * 2. A member has corrupt data.
 * 3. Members are not up, or listed nodes are not members.
 * 4. Answers are outstanding.
 *
 * If none of these applies, all members are up. store_usage.c may then still
 * find that writes lack room, and backup_age.c that the archive has a
 * problem. */

#include "src/diagnosis/parts.h"

#include <inttypes.h>

#include "src/base/size_text.h"
#include "src/diagnosis/member_lists.h"

#define NO_LEADER  "no leader answers"
#define NOT_ALL_UP "not all members are up"
#define FETCHING   "fetching its data"
#define LOADING    "loading its data"

/* Which members are not up. */
struct tally {
    size_t n_ill;    /* we know that they are not up */
    size_t last_ill; /* index of one of them */
    size_t n_unknown;
    int n_unknown_voters;
    int n_waiting_voters; /* their processes answer, but they cannot vote */
    const struct survey_member *corrupt; /* one such member, or NULL */
};

static struct tally count_members(const struct survey *s)
{
    struct tally t = {};

    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];

        if (m->state == SURVEY_UNKNOWN) {
            t.n_unknown++;
            t.n_unknown_voters += m->is_voter;
        } else if (m->state != SURVEY_UP) {
            t.n_ill++;
            t.last_ill = i;
            t.n_waiting_voters += m->is_voter && m->state == SURVEY_WAITING;
        }
        t.corrupt = m->is_corrupt ? m : t.corrupt;
    }
    return t;
}

/* Return how many voters are running, as far as we can see. */
static int count_live_voters(const struct survey *s)
{
    int n = 0;

    for (size_t i = 0; i < s->n_members; i++) {
        const struct survey_member *m = &s->members[i];
        bool answers_leader = s->leader != nullptr && m->listed.is_connected &&
                              m->state != SURVEY_UNKNOWN;

        n += m->is_voter && (m->status != nullptr || answers_leader);
    }
    return n;
}

/* --- sentences of the detail --- */

static void explain_progress(struct diagnosis *v, struct survey_progress p)
{
    v->progress = p;
    if (p.total > 0) {
        diagnosis_explain(v, "It has %s of %s.", size_text_of(p.done).text,
                          size_text_of(p.total).text);
    }
}

/* Say what happens to writes if voters fail. */
static void explain_safety(const struct survey *s, const struct tally *t,
                           struct diagnosis *v)
{
    if (t->n_unknown_voters > 0 || s->is_changing) {
        return;
    }
    if (s->spare > 1) {
        diagnosis_explain(v, "Writes continue if %d fail.", s->spare);
    } else if (s->spare == 1) {
        diagnosis_explain(v, "Writes continue if one %sfails.",
                          t->n_ill > 0 ? "more " : "");
    } else if (s->spare == 0) {
        diagnosis_explain(v, "Writes stop if a voter fails.");
    } else {
        diagnosis_explain(v, "Writes may wait until more voters are up.");
    }
}

/* --- headlines --- */

static void announce_unknown(struct diagnosis *v)
{
    diagnosis_announce(v, DIAGNOSIS_UNKNOWN, "not all members have answered",
                       "Waiting for the members to answer");
}

static void announce_ill(const struct survey *s, const struct tally *t,
                         struct diagnosis *v)
{
    const struct survey_member *m = &s->members[t->last_ill];
    enum diagnosis_severity severity =
        s->spare + t->n_unknown_voters < 0 ? DIAGNOSIS_BAD : DIAGNOSIS_WARN;

    if (t->n_ill > 1) {
        diagnosis_announce(v, severity, NOT_ALL_UP,
                           "%zu of %zu members are not up", t->n_ill,
                           s->n_members);
    } else if (m->listed.is_too_small && m->state != SURVEY_DOWN) {
        diagnosis_announce(v, severity, NOT_ALL_UP,
                           "Member %s has too little memory for the data",
                           m->listed.label);
    } else {
        diagnosis_announce(
            v, severity, NOT_ALL_UP, "Member %s is %s", m->listed.label,
            diagnosis_is_fetching(m)         ? FETCHING
            : diagnosis_is_loading(m)        ? LOADING
            : m->state == SURVEY_NOT_STARTED ? "not started"
                                             : survey_state_name(m->state));
        explain_progress(v, v->members[t->last_ill].progress);
    }
}

/* Return a listed node that is between its old and its new member id, or
 * NULL. */
static const struct survey_node *find_rejoining(const struct survey *s)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        const struct survey_node *node = &s->listed[i];

        if (node->wait.cause == SURVEY_FOR_SEAT &&
            member_lists_holder(s, node->url) == nullptr) {
            return node;
        }
    }
    return nullptr;
}

/* Judge a cluster that has a leader, and enough running voters. */
static void judge_working(const struct survey *s, const struct tally *t,
                          struct diagnosis *v)
{
    const struct survey_node *rejoining = find_rejoining(s);
    uint64_t n_vacant = member_lists_count_vacant(s);

    if (t->corrupt != nullptr) {
        diagnosis_announce(v, DIAGNOSIS_BAD, "an alarm is on",
                           "Member %s has corrupt data",
                           t->corrupt->listed.label);
    } else if (t->n_ill > 0) {
        announce_ill(s, t, v);
    } else if (rejoining != nullptr && (n_vacant == 1 || s->is_changing)) {
        diagnosis_announce(v, DIAGNOSIS_WARN, NOT_ALL_UP,
                           "Member %s is " FETCHING, rejoining->name);
    } else if (t->n_unknown > 0 || s->is_changing) {
        announce_unknown(v);
    } else if (n_vacant > 0) {
        diagnosis_announce(v, DIAGNOSIS_WARN, NOT_ALL_UP,
                           "%" PRIu64 " listed %s yet", n_vacant,
                           n_vacant == 1 ? "node is not a member"
                                         : "nodes are not members");
    } else if (s->n_members > 1) {
        diagnosis_announce(v, DIAGNOSIS_GOOD, nullptr, "All %zu members are up",
                           s->n_members);
    } else {
        diagnosis_announce(v, DIAGNOSIS_GOOD, nullptr, "The only member is up");
    }
    explain_safety(s, t, v);
}

static void explain_no_majority(const struct survey *s, const struct tally *t,
                                struct diagnosis *v)
{
    int n_live = count_live_voters(s);

    if (t->n_waiting_voters > 0) {
        diagnosis_explain(v,
                          "Only %d of %d voters can vote, and %d %s waiting.",
                          n_live, s->n_voters, t->n_waiting_voters,
                          t->n_waiting_voters == 1 ? "is" : "are");
        diagnosis_explain(v, "Writes have stopped.");
        return;
    }
    diagnosis_explain(v, "Member %s reaches %d of %d voters.", s->own->label,
                      n_live, s->n_voters);
    diagnosis_explain(v, "Nothing can be written until %d answer.",
                      s->n_voters / 2 + 1);
}

void diagnosis_judge_members(const struct survey *s, struct diagnosis *v)
{
    struct tally t = count_members(s);
    int n_live = count_live_voters(s);
    int majority = s->n_voters / 2 + 1;

    if (n_live + t.n_unknown_voters < majority) {
        diagnosis_announce(v, DIAGNOSIS_BAD,
                           s->leader == nullptr ? NO_LEADER : NOT_ALL_UP,
                           "No majority");
        explain_no_majority(s, &t, v);
    } else if (s->leader != nullptr) {
        judge_working(s, &t, v);
    } else if (s->elected != 0 && t.n_ill > 0) {
        announce_ill(s, &t, v);
    } else if (t.n_unknown_voters > 0) {
        announce_unknown(v);
    } else {
        diagnosis_announce(v, DIAGNOSIS_BAD, NO_LEADER, "No leader answers");
        diagnosis_explain(v, "Requests wait until one does.");
    }
}

/* --- a node that waits --- */

/* Return a listed node that does not wait, or NULL. */
static const struct survey_node *find_serving(const struct survey *s)
{
    for (size_t i = 0; i < s->n_listed; i++) {
        if (s->listed[i].wait.reason[0] == '\0') {
            return &s->listed[i];
        }
    }
    return nullptr;
}

void diagnosis_judge_waiting(const struct survey *s, struct diagnosis *v)
{
    static const char fault[] = "no node that was asked serves clients";
    const struct survey_node *serving = find_serving(s);

    if (s->wait.reason[0] == '\0') {
        diagnosis_announce(v, DIAGNOSIS_UNKNOWN, fault,
                           "This node is starting");
        return;
    }
    if (s->wait.cause == SURVEY_FOR_RECOVERY) {
        diagnosis_announce(v, DIAGNOSIS_BAD, fault, "Writes have stopped");
        diagnosis_explain(v, "The cluster cannot elect a leader without your "
                             "help.");
        return;
    }
    if (s->wait.cause == SURVEY_FOR_DATA) {
        /* It cannot ask the others meanwhile, so we know nothing of them. */
        diagnosis_announce(v, DIAGNOSIS_WARN, fault, "This node is " LOADING);
    } else if (s->wait.cause == SURVEY_FOR_SEAT ||
               s->wait.cause == SURVEY_FOR_VOTE) {
        diagnosis_announce(v, DIAGNOSIS_WARN, fault, "This node is " FETCHING);
        explain_progress(v, s->wait.progress);
    } else if (serving != nullptr || s->n_listed == 0) {
        diagnosis_announce(v, DIAGNOSIS_WARN, fault, "This node is waiting");
    } else if (s->n_listed == 1) {
        diagnosis_announce(v, DIAGNOSIS_WARN, fault,
                           "The only node that answers is waiting");
    } else {
        diagnosis_announce(v, DIAGNOSIS_WARN, fault,
                           "All %zu nodes that answer are waiting",
                           s->n_listed);
    }
    if (serving != nullptr) {
        diagnosis_explain(v, "To see the members, ask %s.", serving->name);
    }
}
