/* Decides what to do while our node has no leader, or is not running at all.
 * Depending on the other nodes' reports, we recover the cluster on request,
 * switch to new member URLs, ask a leader for a member id, or help to create a
 * cluster. If none of that applies, we tell the operator what we are waiting
 * for. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/autopilot/supervisor_internal.h"

/* --- another node leads --- */

static bool was_removed_by(const struct seat_report *own,
                           const struct seat_report *leader)
{
    for (size_t i = 0; i < leader->n_removed; i++) {
        if (leader->removed[i] == own->id) {
            return true;
        }
    }
    return false;
}

/* Return whether we are sure that the leader has every write that is in our
 * files. */
static bool has_nothing_to_lose(const struct seat_report *own,
                                const struct seat_report *leader)
{
    return own->is_loaded && own->n_unsure == 0 &&
           report_may_yield(own, leader);
}

static void say_asking(struct supervisor *w, const struct contact *leader)
{
    const struct seat_report *reply = &w->reply;

    if (reply->refusal == nullptr) {
        supervisor_say(w, CAUSE_SEAT, "%s; asking %s for a member id",
                       w->problem.text, leader->name);
    } else if (!reply->is_held) {
        supervisor_say(w, CAUSE_SEAT, "%s; asking %s for a member id: %s",
                       w->problem.text, leader->name, reply->refusal);
    } else {
        supervisor_say(
            w, CAUSE_HOLDER,
            "%s; asking %s for a member id: %s. If two processes have "
            "it, stop one",
            w->problem.text, leader->name, reply->refusal);
    }
}

/* Ask the leader for a member id by posting our report to it. We repeat the
 * request several times per election timeout, and when we are notified. */
static void ask_for_seat(struct supervisor *w, const struct contact *leader)
{
    const struct seat *holder = seat_list_find(&leader->r.members, w->cfg.url);
    struct buf post;

    ASSERT(w->rn == nullptr);
    if (w->replaced == 0 && holder != nullptr) {
        w->replaced = holder->id;
    }
    say_asking(w, leader);
    if (w->post != 0 || !w->may_post) {
        return;
    }
    w->may_post = false;
    buf_init(&post, SEAT_REPORT_MAX);
    seat_report_encode(w->self, &post);
    w->post = contacts_call(&w->all, leader->url, buf_bytes(&post));
    buf_release(&post);
}

/* Another node is leading, but our node does not know of it or is not running.
 * Decide whether to ask it for a member id, give up our data, or wait. */
static void decide_with_leader(struct supervisor *w,
                               const struct contact *leader)
{
    const struct seat_report *r = &leader->r;
    bool is_ours = reports_on_one_line(w->self, r);
    bool is_removed = is_ours && was_removed_by(w->self, r);
    bool is_unknown = is_ours && !is_removed &&
                      seat_list_find_id(&r->members, w->self->id) == nullptr;

    if (is_unknown && !has_nothing_to_lose(w->self, r)) {
        supervisor_say(
            w, CAUSE_CONFLICT,
            "the others do not know member %s: were they rolled back?",
            w->all.self->name);
    } else if (w->rn == nullptr && !report_may_yield(w->self, r)) {
        conflict_say(w, w->all.self, leader);
    } else if (w->rn == nullptr) {
        ask_for_seat(w, leader);
    } else if (is_removed) {
        supervisor_give_up(
            w, "this directory is out of date: its member was removed", "");
    } else if (is_unknown) {
        /* We had only just joined, and then the other nodes were rolled back to
         * a time before that. */
        supervisor_give_up(w, "our member id is unknown to ", leader->name);
    } else if (!is_ours && w->self->commit == 0) {
        /* We had only just joined and have committed nothing, so
         * split_brain_guard.c cannot detect this conflict. */
        supervisor_give_up(w, "the cluster was recovered on ", leader->name);
    } else {
        supervisor_say(w, CAUSE_LEADER,
                       "%s leads, but does not reach this node", leader->name);
    }
}

/* --- nobody leads --- */

/* Return whether the cluster is unable to elect a leader, even if all
 * unreachable nodes come back. */
static bool needs_recovery(const struct census *s)
{
    if (s->n_voters == 0) {
        return false;
    }
    if (2 * (s->n_with_data + s->n_silent) <= s->n_voters) {
        return true;
    }
    return s->silent == nullptr && s->closed == nullptr && !s->has_candidate;
}

/* Append why no leader can be elected, and how the operator can keep all data.
 * The text ends with the condition under which a recovery is right. */
static void put_cause_of_recovery(const struct supervisor *w,
                                  const struct census *s,
                                  const struct contact *survivor,
                                  struct buf *out)
{
    size_t n_lost = s->n_voters - s->n_with_data - s->n_silent;

    if (2 * s->n_with_data > s->n_voters) {
        buf_printf(out,
                   "all voters lack writes that %s has. Check their volumes. "
                   "If they were rolled back",
                   survivor->name);
    } else if (s->misplaced != nullptr) {
        const struct seat *owner =
            seat_list_find_id(&s->best->r.members, s->misplaced->r.id);

        buf_printf(out,
                   "the data of %s is on %s. Give each machine its own address "
                   "and volume again. If you cannot",
                   seat_list_name(w->cfg.list, owner->url), s->misplaced->name);
    } else if (s->n_rolled_back == n_lost) {
        buf_printf(
            out,
            "%zu of %zu voters were rolled back, and no voter has all "
            "that they had. Check their volumes. If the newer ones are lost",
            n_lost, s->n_voters);
    } else {
        buf_printf(out,
                   "%zu of %zu voters have no data%s. Check their volumes. "
                   "If they are lost",
                   n_lost, s->n_voters,
                   s->n_rolled_back > 0 ? ", or were rolled back" : "");
    }
}

static void advise_recovery(struct supervisor *w, const struct census *s)
{
    const struct contact *survivor = s->best;
    AUTO_BUF text = {};

    ASSERT(survivor != nullptr);
    /* Mention the problem with our own files first, because repairing them may
     * save writes. */
    if (w->phase == PHASE_UNUSABLE) {
        buf_printf(&text, "%s; ", w->problem.text);
    }
    if (s->unseated != nullptr &&
        reports_order_logs(&s->unseated->r, &survivor->r) > 0) {
        survivor = s->unseated;
    }
    put_cause_of_recovery(w, s, survivor, &text);
    buf_append_str(&text, ", ");
    if (!conflict_put_referral(&w->all, survivor, &text)) {
        buf_printf(&text, "run on %s: ", survivor->name);
        in_place_put_command(&survivor->r, &text);
        buf_append_str(&text, survivor != s->best ? " --choose" : "");
    }
    supervisor_say(w, CAUSE_RECOVER, "%s", buf_cstr(&text));
}

/* We are about to join the history of `line`. Return whether keeping ours
 * instead would give up the writes of some other node. The others may not know
 * of these writes, and then refer the operator to our advice. */
static bool knows_further_writes(const struct supervisor *w,
                                 const struct contact *line)
{
    if (line == w->all.self || !report_has_history(w->self)) {
        return false;
    }
    for_each_contact (c, &w->all) {
        if (sides_is_loser(&w->all, c, w->self) &&
            !reports_on_one_line(contact_shown(line), &c->r)) {
            return true;
        }
    }
    return false;
}

/* If the operator has to choose between two histories, explain the choice and
 * return true. */
static bool explain_conflict(struct supervisor *w, const struct census *s)
{
    const struct contact *other = nullptr;

    if (s->rival != nullptr) {
        conflict_say(w, s->line, s->rival);
        return true;
    }
    if (w->phase == PHASE_AWAY) {
        other = url_change_find_original(w);
    }
    if (other != nullptr) {
        conflict_say(w, w->all.self, other);
        return true;
    }
    /* The history that we follow wins, but it needs a recovery, which would
     * discard writes on another node. */
    if (needs_recovery(s) && s->line != nullptr &&
        report_has_history(contact_shown(s->line))) {
        other = knows_further_writes(w, s->line)
                    ? w->all.self
                    : sides_find_loser(&w->all, contact_shown(s->line));
    }
    if (other != nullptr) {
        conflict_say(w, s->line, other);
    }
    return other != nullptr;
}

/* Tell the operator what to do when no node has usable data. `own` is appended
 * to the message. It is empty, or "; " followed by our own problem. */
static void explain_no_data(struct supervisor *w, const struct census *s,
                            const char *own)
{
    if (s->unseated != nullptr) {
        AUTO_BUF command = {};

        in_place_put_command(&s->unseated->r, &command);
        supervisor_say(
            w, CAUSE_RECOVER,
            "no node can run with the files that it has. Give each "
            "machine its own address and volume again, or run on %s: "
            "%s --choose%s",
            s->unseated->name, buf_cstr(&command), own);
    } else if (s->used != nullptr) {
        AUTO_BUF command = {};

        in_place_put_recover(&s->used->r, &command);
        supervisor_say(
            w, CAUSE_DISK,
            "%s has unusable files, and no member has data: repair "
            "them, try %s to see what can be "
            "saved, restore a backup or an archive, or move them away "
            "for an empty cluster, and restart it%s",
            s->used->name, buf_cstr(&command), own);
    } else {
        supervisor_say(w, CAUSE_LEADER, "waiting for a leader%s", own);
    }
}

/* Name the nodes that do not answer. `own` is as for explain_no_data. */
static void explain_silent(struct supervisor *w, const struct census *s,
                           const char *own)
{
    AUTO_BUF others = {};

    for_each_contact (c, &w->all) {
        if (c != s->silent && c->seat != nullptr && c->r.state == 0) {
            buf_printf(&others, "%s%s", others.len == 0 ? "; also for " : ", ",
                       c->name);
        }
    }
    if (s->silent->seat == nullptr && s->silent->had_data &&
        w->phase == PHASE_EMPTY) {
        buf_append_str(&others, ". If it is gone for good, restart this node");
    }
    supervisor_say(w, s->best != nullptr ? CAUSE_LEADER : CAUSE_MEMBERS,
                   "waiting for %s, which may have data: %s%s%s",
                   s->silent->name, s->silent->failure, buf_cstr(&others), own);
}

/* Return whether our node runs, and too few voters answer. Those that do not
 * may well be running, so we must not ask the operator to start one of them. */
static bool is_cut_off(const struct supervisor *w, const struct census *s)
{
    return w->rn != nullptr && s->silent != nullptr && s->n_voters > 0 &&
           2 * s->n_with_data <= s->n_voters;
}

static void explain_away(struct supervisor *w)
{
    AUTO_BUF command = {};

    in_place_put_command(w->self, &command);
    supervisor_say(w, CAUSE_LEADER,
                   "%s. A move needs the data of most members, and none at the "
                   "URL of another. If the others are lost, run %s --choose",
                   w->problem.text, buf_cstr(&command));
}

static bool has_data(const struct census *s)
{
    return s->best != nullptr &&
           (s->n_voters > 0 || s->closed != nullptr || s->best->r.commit != 0);
}

static void explain_no_leader(struct supervisor *w, const struct census *s)
{
    char own[sizeof(w->problem.text) + 2] = "";

    if (explain_conflict(w, s)) {
        return;
    }
    if (w->rn == nullptr) {
        (void)snprintf(own, sizeof(own), "; %s", w->problem.text);
    }
    if (s->is_led_from_here && w->all.now < supervisor_timeouts(w, 3)) {
        /* We have only just started, and the others may not have noticed yet
         * that our previous process is gone. */
        supervisor_say(w, CAUSE_LEADER, "waiting for a new leader%s", own);
    } else if (s->is_led_from_here) {
        supervisor_say(
            w, CAUSE_HOLDER,
            "the others follow a leader at this URL. If another process runs "
            "as %s, stop one of the two",
            w->all.self->name);
    } else if (needs_recovery(s)) {
        advise_recovery(w, s);
    } else if (is_cut_off(w, s)) {
        supervisor_lack_majority(w);
    } else if (s->silent != nullptr) {
        explain_silent(w, s, own);
    } else if (w->phase == PHASE_AWAY && s->n_voters == 0) {
        explain_away(w);
    } else if (has_data(s)) {
        supervisor_say(w, CAUSE_LEADER, "waiting for a leader: %s has data%s",
                       s->best->name, own);
    } else {
        explain_no_data(w, s, own);
    }
}

/* --- the decision --- */

/* Poll the other nodes, and sum up their latest reports. Besides the nodes in
 * --members, we ask all members of our cluster, and the URL under which our
 * data was written. */
static struct census look_around(struct supervisor *w)
{
    describe_node(w);
    contacts_meet_members(&w->all);
    (void)contacts_meet(&w->all, text_bytes(w->cfg.dir->url));
    return census_count(&w->all);
}

void leaderless_follow_move(struct supervisor *w)
{
    (void)look_around(w);
    (void)url_change_try(w, nullptr);
}

/* Return whether we may create a new cluster. All nodes must answer that they
 * are empty. We also accept leftovers from an earlier attempt to create one, if
 * it can never finish because too many of its voters have lost their disks. */
static bool may_found(const struct census *s)
{
    return s->silent == nullptr && s->used == nullptr &&
           2 * s->n_with_data <= s->n_voters;
}

static bool may_have_moved(const struct supervisor *w, const struct census *s)
{
    if (w->rn == nullptr && w->phase != PHASE_AWAY) {
        return false;
    }
    return s->leader == nullptr || reports_on_one_line(w->self, &s->leader->r);
}

void leaderless_decide(struct supervisor *w, enum seat_recover request)
{
    struct census s = look_around(w);

    w->st.is_leaderless = s.known_at > 0 && !s.is_led;
    w->st.awaits_later = s.is_later_silent && w->st.is_leaderless;
    w->st.lists_differ = s.differs != nullptr;
    if (!may_found(&s)) {
        supervisor_doubt(w);
    }
    if (request != SEAT_RECOVER_NONE &&
        s.known_at >= w->recovery.requested_at) {
        in_place_decide(w, request);
        return;
    }
    if (may_have_moved(w, &s) && url_change_try(w, s.leader)) {
        return;
    }
    if (s.leader != nullptr && s.rival == nullptr) {
        decide_with_leader(w, s.leader);
    } else if (may_found(&s)) {
        bootstrap_decide(w, &s);
    } else if (s.known_at > 0 && !rollback_hold_decide(w, &s)) {
        explain_no_leader(w, &s);
    }
}
