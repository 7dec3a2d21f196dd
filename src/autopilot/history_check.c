/* Holds raft back until we have compared our history with the other nodes. We
 * do that in three ways.
 *
 * First, the node ignores a peer's messages until that peer's report shows that
 * it has the same history (src/node/members/history_admission.h). Histories can
 * diverge in an election, so we poll all peers again after each one. We keep
 * listening to them in the meantime, or every failover would take longer.
 *
 * Second, while another node may have writes that we lack, the node neither
 * campaigns nor votes for a candidate that lacks them too. Raft's own voting
 * rule is enough as long as disks never lose data. But if disks were rolled
 * back, those nodes could elect a leader without the writes.
 *
 * Third, the node does not count the vote of a peer whose disk was rolled back,
 * unless that peer knows it, and so votes with care (rollback_hold.c). */

#include "src/base/text.h"
#include "src/node/members/history_admission.h"
#include "src/node/members/members.h"
#include "src/node/members/disk_rollback.h"
#include "src/node/machine_services.h"
#include "src/autopilot/supervisor_internal.h"

/* A peer may be able to reach us although we cannot reach it, and raft works
 * over such a link. So if we cannot fetch its report for this many election
 * timeouts, we accept its messages anyway. The peer still compares its history
 * with ours. */
#define UNREACHED_TIMEOUTS 10

/* --- admitting peers --- */

static uint64_t age_of(const struct supervisor *w, const struct admission *a)
{
    return raftnode_now(w->rn) - a->since;
}

/* Return the contact for the URL at which we dial this peer, or NULL. */
static struct contact *dialed_contact(struct supervisor *w,
                                      const struct admission *a)
{
    const char *url = addresses_dialed(w->rn, a->id);

    return url == nullptr ? nullptr : contacts_meet(&w->all, text_bytes(url));
}

/* Find the contact whose report came from this peer, or return NULL. We match
 * by the random id of its process rather than by URL, because the peer may have
 * moved. */
static const struct contact *find_response(const struct supervisor *w,
                                           const struct admission *a)
{
    for_each_contact (c, &w->all) {
        if (c != w->all.self && c->r.state == SEAT_RUNNING &&
            c->r.process == a->process && c->r.id == a->id) {
            return c;
        }
    }
    return nullptr;
}

static bool has_parted(const struct supervisor *w, const struct seat_report *r)
{
    return report_has_history(w->self) && report_has_history(r) &&
           !reports_on_one_line(w->self, r);
}

/* Poll for the report of a peer that is waiting to be admitted. It cannot take
 * part in raft until then, so we ask at once, and at first again on every tick.
 * It may have moved to any URL, so we also poll the other contacts. */
static void ask_for_report(struct supervisor *w, const struct admission *a,
                           struct contact *dialed)
{
    bool is_urgent = age_of(w, a) < supervisor_timeouts(w, 1);

    for_each_contact (c, &w->all) {
        bool is_likely = c == dialed || dialed == nullptr || c->r.id == a->id;

        if (is_likely && c->known_call < a->first_call) {
            contacts_ask(&w->all, c);
        } else if (is_likely && is_urgent) {
            contacts_ask_each_tick(&w->all, c);
        } else {
            contacts_ask_if_due(&w->all, c);
        }
    }
}

static void admit(struct supervisor *w, const struct admission *a)
{
    admission_decide(w->rn, a->id, true);
    w->has_acted = true;
}

static void vet_newcomer(struct supervisor *w, const struct admission *a,
                         const struct contact *c)
{
    struct contact *dialed = dialed_contact(w, a);

    ASSERT(a->state == ADMISSION_UNCOMPARED);
    ASSERT(w->self->is_loaded);
    if (a->first_call == 0) {
        admission_set_first_call(w->rn, a->id, w->all.n_calls + 1);
    }
    if (c != nullptr) {
        if (c->known_call >= a->first_call && !report_is_loading(&c->r)) {
            admit(w, a);
            return;
        }
    } else if (age_of(w, a) > supervisor_timeouts(w, UNREACHED_TIMEOUTS) &&
               (dialed == nullptr || dialed->known_at != 0)) {
        admit(w, a);
        return;
    }
    ask_for_report(w, a, dialed);
}

static void vet_peers(struct supervisor *w)
{
    bool is_after_election =
        w->self->leader != RAFT_NONE && w->self->term != w->vetted_term;
    const struct admission *a;

    for (size_t i = 0; (a = admission_at(w->rn, i)) != nullptr; i++) {
        const struct contact *c = find_response(w, a);

        if (c != nullptr && has_parted(w, &c->r)) {
            admission_decide(w->rn, a->id, false);
        } else if (a->state == ADMISSION_UNCOMPARED) {
            vet_newcomer(w, a, c);
        } else if (a->state == ADMISSION_ADMITTED && is_after_election) {
            contacts_ask(&w->all, dialed_contact(w, a));
        }
    }
    if (is_after_election) {
        w->vetted_term = w->self->term;
    }
}

/* A peer that was rolled back stops at our next hello. But we may have learned
 * of its position from another peer since our last one. */
static void doubt_peers(struct supervisor *w)
{
    const struct admission *a;

    for (size_t i = 0; (a = admission_at(w->rn, i)) != nullptr; i++) {
        const struct contact *c = find_response(w, a);

        admission_doubt(w->rn, a->id,
                        c != nullptr && c->r.lost_index == 0 &&
                            c->r.last_index <
                                rollback_position_of(w->rn, a->id));
    }
}

bool history_check_has_newcomer(const struct supervisor *w)
{
    const struct admission *a;

    for (size_t i = 0; (a = admission_at(w->rn, i)) != nullptr; i++) {
        if (a->state == ADMISSION_UNCOMPARED && a->first_call == 0) {
            return true;
        }
    }
    return false;
}

static void list_members_in_touch(struct supervisor *w)
{
    w->all.in_touch.n = 0;
    for (size_t i = 0; i < w->self->members.n; i++) {
        uint64_t id = w->self->members.items[i].id;

        if (id != w->self->id && raftnode_is_connected(w->rn, id) &&
            admission_is_granted(w->rn, id)) {
            id_list_push(&w->all.in_touch, id);
        }
    }
}

/* --- holding back elections --- */

bool history_check_has_heard_all(const struct supervisor *w,
                                 uint64_t n_timeouts)
{
    if (w->all.now - w->started_at > supervisor_timeouts(w, n_timeouts)) {
        return true;
    }
    for (const struct contact *c = w->all.self->next; c != nullptr;
         c = c->next) {
        if (report_names(w->self, c->url) &&
            (c->known_at == 0 || report_is_loading(&c->r))) {
            return false;
        }
    }
    return true;
}

/* Return the shortest log that we know to have all the writes of `r`. It need
 * not have the other entries, which a rolled-back cluster can do without. */
static uint64_t find_shortest_log(const struct supervisor *w,
                                  const struct seat_report *r)
{
    uint64_t index = r->commit;

    for_each_contact (c, &w->all) {
        if (report_has_history(&c->r) && reports_on_one_line(&c->r, r) &&
            !report_lacks_writes(&c->r, r)) {
            index = min_u64(index, c->r.last_index);
        }
    }
    return index;
}

/* Return the index that the log of a new leader has to reach, or 0 if we know
 * of no write that we lack ourselves. */
static uint64_t find_required_index(const struct supervisor *w)
{
    uint64_t index = 0;

    /* If we are the only voter, we have to elect ourselves before we can
     * describe our history. Clients still wait until it has been compared. */
    if (votes_alone(w->rn)) {
        return 0;
    }
    if (w->phase == PHASE_LOADING ||
        (w->phase == PHASE_COMPARING && !history_check_has_heard_all(w, 1))) {
        return UINT64_MAX;
    }
    for_each_contact (c, &w->all) {
        if (sides_heeds(&w->all, c) && report_lacks_writes(w->self, &c->r)) {
            index = max_u64(index, find_shortest_log(w, &c->r));
        }
    }
    return index;
}

void history_check_step(struct supervisor *w)
{
    ASSERT(w->rn != nullptr);
    if (w->phase != PHASE_LOADING) {
        vet_peers(w);
        doubt_peers(w);
    }
    list_members_in_touch(w);
    uint64_t required = find_required_index(w);

    w->has_acted |= w->holds_campaign && required == 0;
    w->holds_campaign = required != 0;
    raftnode_hold_campaign(w->rn, w->holds_campaign);
    admission_hold_votes(w->rn, required);
}
