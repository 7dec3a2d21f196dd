/* Decides when a voter whose disk was rolled back may vote again.
 *
 * Such a voter has forgotten writes that it confirmed, and votes that it gave.
 * Its node stops as soon as a peer tells it (src/node/members/disk_rollback.c).
 * If the other voters are a majority, they go on without it, and their leader
 * gives it a new id.
 *
 * But if all machines were restored from snapshots of different moments, only
 * the newest one keeps running. Its log has everything that is left, and yet it
 * needs the votes of the others. So once all members have shown their logs, we
 * start the node again. It then votes only for a log that is as new as all of
 * these, and only in a term that none of them has seen.
 *
 * Until then we wait, however long a member takes to boot. Every node draws the
 * same conclusions from the reports, so each can say for whom it waits.
 * tests/model/seats.pml has a model of the rule. */

#include "src/base/text.h"
#include "src/node/members/disk_rollback.h"
#include "src/autopilot/supervisor_internal.h"

/* What the members of the cluster have shown. */
struct roll_call {
    /* A member that does not answer, or is still loading its data. */
    const struct contact *missing;
    bool has_gap; /* a voter has answered, but its log is gone */
    bool has_us;  /* we are one of the voters that have shown their logs */
    struct shown_logs shown;
    uint64_t lost_index; /* the highest that a voter has reported */
};

static struct entry_id last_entry_of(const struct seat_report *r)
{
    return (struct entry_id){.term = r->last_term, .index = r->last_index};
}

/* --- the roll call --- */

/* Find a voter that knows that it was rolled back. `best` has the newest log,
 * so we go by its list of members. */
static const struct contact *find_rolled_back(const struct supervisor *w,
                                              const struct seat_report *best)
{
    for_each_contact (c, &w->all) {
        const struct seat *m = seat_list_find_id(&best->members, c->r.id);

        if (c->r.lost_index != 0 && m != nullptr && m->is_voter &&
            reports_on_one_line(best, &c->r)) {
            return c;
        }
    }
    return nullptr;
}

static bool shows_log_of(const struct seat_report *r, const struct seat *voter,
                         const struct seat_report *best)
{
    bool can_run = r->state >= SEAT_CLOSED || r->lost_index != 0;

    return can_run && r->id == voter->id && r->is_loaded &&
           reports_on_one_line(best, r);
}

static void add_log(struct roll_call *call, const struct seat_report *r)
{
    if (entry_id_is_newer(last_entry_of(r), call->shown.newest)) {
        call->shown.newest = last_entry_of(r);
    }
    call->shown.term = max_u64(call->shown.term, r->term);
    call->lost_index = max_u64(call->lost_index, r->lost_index);
}

/* We also wait for the non-voters. One of them may have got its vote in an
 * entry that `best` has not applied, and may have confirmed writes since. */
static struct roll_call call_roll(struct supervisor *w,
                                  const struct seat_report *best)
{
    struct roll_call call = {};

    for (size_t i = 0; i < best->members.n; i++) {
        const struct seat *m = &best->members.items[i];
        const struct contact *c = contacts_meet(&w->all, text_bytes(m->url));

        if (c != nullptr && (c->r.state == 0 || report_is_loading(&c->r))) {
            call.missing = c;
        } else if (m->is_voter && c != nullptr &&
                   shows_log_of(&c->r, m, best)) {
            add_log(&call, &c->r);
            call.has_us |= c == w->all.self;
        } else if (m->is_voter) {
            call.has_gap = true;
        }
    }
    return call;
}

/* --- the decision --- */

static bool has_newest_log(const struct supervisor *w, const struct contact *c)
{
    return c != nullptr &&
           !entry_id_is_newer(w->shown.newest, last_entry_of(&c->r));
}

/* Return whether our node waits to vote for a log that has since gone, for
 * example because its machine has failed again. */
static bool waits_in_vain(const struct supervisor *w, const struct census *s)
{
    return w->rn != nullptr && w->self->lost_index != 0 &&
           s->closed == nullptr && !has_newest_log(w, s->best) &&
           !has_newest_log(w, s->unseated);
}

/* Start our node again. It votes as `shown` allows, and stops at once if that
 * is all zero. */
static void reopen(struct supervisor *w, struct shown_logs shown)
{
    struct errmsg em;

    if (supervisor_check(w, seat_dir_unmark_set_back(w->cfg.dir, &em), &em)) {
        w->shown = shown;
        supervisor_enter(w, PHASE_REOPENING);
    }
}

static void say_missing(struct supervisor *w, const struct contact *rolled_back,
                        const struct contact *missing)
{
    supervisor_say(w, CAUSE_ABSENT,
                   "%s was rolled back, so it votes only once all members have "
                   "shown their logs. Waiting for %s: %s",
                   rolled_back->name, missing->name, contact_failure(missing));
}

bool rollback_hold_decide(struct supervisor *w, const struct census *s)
{
    if (s->best == nullptr || s->rival != nullptr || s->is_led_from_here) {
        return false;
    }
    if (waits_in_vain(w, s)) {
        reopen(w, (struct shown_logs){});
        return true;
    }
    const struct contact *rolled_back = find_rolled_back(w, &s->best->r);

    if (rolled_back == nullptr) {
        return false;
    }
    struct roll_call call = call_roll(w, &s->best->r);

    if (call.has_gap) {
        return false;
    }
    if (call.missing != nullptr) {
        say_missing(w, rolled_back, call.missing);
        return true;
    }
    /* Committed entries are on no voter's disk. The right volumes may just not
     * be mounted, so a person has to decide. */
    if (call.lost_index > call.shown.newest.index) {
        return false;
    }
    if (w->phase == PHASE_UNUSABLE && call.has_us) {
        supervisor_say(w, CAUSE_DATA,
                       "all members have shown their logs, so this node votes "
                       "again, for the newest");
        reopen(w, call.shown);
        return true;
    }
    /* The voters that were rolled back are about to start again. */
    if (s->n_rolled_back > 0) {
        supervisor_say(w, CAUSE_LEADER, "waiting for a leader");
        return true;
    }
    return false;
}
