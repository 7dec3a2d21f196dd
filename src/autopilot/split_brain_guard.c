/* Stops our node from serving clients if another node has a conflicting
 * history. That can happen if the cluster was recovered while we were down, or
 * if a disk was cloned or rolled back. arbitration.h decides which side has to
 * stop.
 *
 * When the node starts, we make clients wait while we ask every node in
 * --members, and every member of our cluster, for its report. After this
 * startup check, we only poll the nodes that are not connected to us as
 * members. That includes any node that polls us, as we may not list it.
 *
 * If our history does not win against another node's, we close our node. We
 * also keep that node's report and save it to disk, so that it still applies if
 * the other node goes down or loses its disk, or if we restart. We drop it once
 * our history wins against it. */

#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"
#include "src/node/storage/note_files.h"
#include "src/autopilot/supervisor_internal.h"

/* How long the startup check waits for the other nodes, in election timeouts.
 * If our voters are a majority of --members, we wait only briefly, because a
 * node that does not answer is most likely just a dead member. */
#define MAJORITY_TIMEOUTS 1
#define MINORITY_TIMEOUTS 10

/* If our history wins against a running node, we give that node this many
 * election timeouts to stop. If it is still running after that, it probably
 * cannot reach us. */
#define RIVAL_TIMEOUTS 10

#define SAVE_AGAIN_MS 10000

/* If the file `histories` is no longer than this, it has no room for any report
 * besides our own. */
#define OWN_REPORT_MAX 32

/* --- the file `histories` ---
 *
 * The file is a series of reports. The first is our own, and only records
 * whether we took part in creating the cluster. The rest are the reports that
 * block our node (contact.kept). */

static void note_change(struct supervisor *w)
{
    if (w->note.save_at == 0) {
        w->note.save_at = w->all.now + 1;
    }
}

static void drop_kept_reports(struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        seat_report_release(&c->kept);
    }
}

void guard_begin_note(struct supervisor *w, const struct seat_report *leader)
{
    drop_kept_reports(w);
    w->note.saw_founding = leader->is_founding;
    note_change(w);
}

/* Take the reports from the content of the file. Returns false if damage may
 * have cost us the report of another node. */
static bool take_note(struct supervisor *w, struct bytes note)
{
    struct seat_report r = {};
    struct bytes rest = note;

    if (!seat_report_load(&rest, &r)) {
        return note.len <= OWN_REPORT_MAX;
    }
    w->note.saw_founding = r.is_founding;
    seat_report_release(&r);
    while (rest.len > 0) {
        if (!seat_report_load(&rest, &r)) {
            return false;
        }
        struct contact *c = contacts_meet(&w->all, text_bytes(r.url));

        if (c != nullptr && c != w->all.self) {
            seat_report_copy(&c->kept, &r);
        }
        seat_report_release(&r);
    }
    return true;
}

int guard_load(struct supervisor *w, struct errmsg *em)
{
    struct buf note = {};
    int rc = seat_dir_read_histories(w->cfg.dir, &note, em);

    w->note.saw_founding = false;
    drop_kept_reports(w);
    if (rc == 0 && !take_note(w, buf_bytes(&note))) {
        rc = ERR_DAMAGED;
    }
    buf_release(&note);
    if (rc != ERR_DAMAGED) {
        return rc;
    }
    /* We may have been waiting, and no longer know for whom. So we treat our
     * data like that of a disk that was set back: it does not run again unless
     * the operator chooses it. Once that is on disk, we can mend the file. */
    note_change(w);
    /* With this file, rollback_hold.c could let the node run again. */
    rc = note_write(w->cfg.dir->cfg.fs, w->cfg.dir->snap_dir, NOTE_SET_BACK, 0,
                    em);
    if (rc < 0) {
        return rc;
    }
    return seat_dir_mark_set_back(
        w->cfg.dir,
        "the file histories is damaged, so this data may conflict with that "
        "of another node",
        em);
}

static int save_note(struct supervisor *w, struct errmsg *em)
{
    const struct seat_report own = {.id = w->self->id,
                                    .is_founding = w->note.saw_founding};
    AUTO_BUF note = {};

    seat_report_store(&own, &note);
    for_each_contact (c, &w->all) {
        if (c->kept.state != 0) {
            seat_report_store(&c->kept, &note);
        }
    }
    return seat_dir_write_histories(w->cfg.dir, buf_bytes(&note), em);
}

/* Write the file `histories` if it is out of date. If that fails, we log a
 * warning and try again later. Exiting would be worse, because we would lose
 * the reports that we could not save. */
static void save_if_changed(struct supervisor *w)
{
    struct errmsg em;

    if (w->note.save_at == 0 || w->note.save_at > w->all.now + 1) {
        return;
    }
    if (save_note(w, &em) == 0) {
        w->note.save_at = 0;
        return;
    }
    log_warn(w->cfg.lg, "%s", em.text);
    w->note.save_at = w->all.now + SAVE_AGAIN_MS / w->cfg.tick_ms;
}

/* --- tracking the reports that block our node --- */

/* Return whether the latest response from `c` should replace the report that we
 * have kept. If the node did not answer or is still loading, we have learned
 * nothing new. */
static bool has_news(const struct supervisor *w, const struct contact *c)
{
    if (c->r.state == 0 ||
        (reports_same_cluster(&c->r, &c->kept) && !report_has_history(&c->r))) {
        return false;
    }
    if (report_has_history(&c->r) &&
        (!report_is_empty(&c->r) || reports_on_one_line(w->self, &c->r))) {
        return true;
    }
    /* The node has lost its data. That must not decide the conflict for us,
     * because its volume may merely be missing. We only forget data that was
     * worthless, or if that cannot make our history start serving. */
    return report_is_empty(&c->kept) || c->kept.is_founding ||
           !sides_may_elect(&w->all, w->self) ||
           sides_is_serving(&w->all, w->self);
}

static void keep_response(struct supervisor *w, struct contact *c)
{
    ASSERT(c != w->all.self);
    ASSERT(c->r.state != 0);
    /* A serving node's report changes all the time. To avoid constant disk
     * writes, we only save it again if it comes from a new process. */
    if (c->kept.state == 0 || c->r.process != c->kept.process) {
        note_change(w);
    }
    seat_report_copy(&c->kept, &c->r);
}

static void refresh_kept(struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        if (c->kept.state != 0 && has_news(w, c)) {
            keep_response(w, c);
        }
    }
}

static bool is_obstacle(const struct supervisor *w, const struct contact *c)
{
    const struct seat_report *r = contact_shown(c);

    if (r->state == 0) {
        return false;
    }
    if (w->phase == PHASE_AWAY) {
        return c->seat == nullptr && url_change_has_outrun(r, w->self);
    }
    return sides_is_rival(&w->all, c, w->self) &&
           sides_judge(&w->all, w->self, r) != OUTCOME_WINS;
}

/* Keep the reports that block our node, and drop those that no longer do.
 * Returns the first contact that blocks us, or NULL. */
static const struct contact *update_kept(struct supervisor *w)
{
    const struct contact *first = nullptr;

    ASSERT(report_has_history(w->self));
    /* Whether one node blocks us also depends on the reports of the others. So
     * we refresh all kept reports before we judge any of them. */
    refresh_kept(w);
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (is_obstacle(w, c)) {
            if (c->kept.state == 0) {
                keep_response(w, c);
            }
            first = first != nullptr ? first : c;
        } else if (c->kept.state != 0) {
            seat_report_release(&c->kept);
            note_change(w);
        }
    }
    return first;
}

/* --- asking the others --- */

static bool is_in_touch(const struct supervisor *w, const struct contact *c)
{
    const struct seat *member = seat_list_find(&w->self->members, c->url);

    return member != nullptr && id_list_contains(&w->all.in_touch, member->id);
}

/* Return whether `c` is running with a conflicting history. It should stop if
 * our history wins. */
static bool is_running_rival(const struct supervisor *w,
                             const struct contact *c)
{
    return c->r.state == SEAT_RUNNING && report_has_history(w->self) &&
           sides_is_rival(&w->all, c, w->self) &&
           !report_ignores(&c->r, w->self);
}

/* Poll all nodes for the startup check. Our clients are waiting, so we ask on
 * every tick if a node is about to finish loading or to stop. */
static void ask_at_start(struct supervisor *w)
{
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (report_is_loading(&c->r) || is_running_rival(w, c)) {
            contacts_ask_each_tick(&w->all, c);
        } else {
            contacts_ask_if_due(&w->all, c);
        }
    }
}

/* Poll the nodes that are not connected to us. We do not poll the others, so
 * their last reports would go stale. Forget those, unless census_count is using
 * them. */
static void ask_the_absent(struct supervisor *w)
{
    bool is_counting = w->all.counted_at + 1 == w->all.now;

    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (!is_in_touch(w, c)) {
            contacts_ask_if_due(&w->all, c);
        } else if (!is_counting) {
            contact_forget(c);
        }
    }
}

/* --- the startup check --- */

void guard_begin(struct supervisor *w)
{
    w->started_at = w->all.now;
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        contact_forget(c);
    }
    contacts_abandon_calls(&w->all);
    raftnode_hold_clients(w->rn, true);
    w->holds_campaign = w->cfg.list->n > 1;
    raftnode_hold_campaign(w->rn, w->holds_campaign);
}

/* Return whether we have heard from enough nodes to compare histories. If we
 * judged earlier, we might overlook nodes that are on our side. */
static bool has_heard_all(const struct supervisor *w)
{
    if (report_has_majority(w->self, w->cfg.list)) {
        return history_check_has_heard_all(w, MAJORITY_TIMEOUTS);
    }
    return history_check_has_heard_all(w, MINORITY_TIMEOUTS);
}

/* Return whether the startup check has to keep waiting for `c`. */
static bool awaits(const struct supervisor *w, const struct contact *c)
{
    /* If the node's cluster was recovered or restored from ours, it will
     * probably win. So we wait for it, however long it takes to load. */
    if (report_is_loading(&c->r) && !sides_is_stranger(&w->all, &c->r) &&
        !reports_same_cluster(&c->r, w->self) &&
        (report_was_recovered(&c->r, w->self) ||
         report_was_restored(&c->r, w->self))) {
        return true;
    }
    return is_running_rival(w, c) &&
           w->all.now - w->started_at <= supervisor_timeouts(w, RIVAL_TIMEOUTS);
}

const struct contact *guard_find_unmet(const struct supervisor *w)
{
    const struct contact *unmet = nullptr;
    size_t n_unmet = 0;

    /* After a removal, a recovery or a restore, the listed machines may be gone
     * for good, and the operator has chosen to go on without them. */
    if (w->phase != PHASE_COMPARING || w->self->n_removed > 0 ||
        report_has_begun_anew(w->self)) {
        return nullptr;
    }
    for_each_contact (c, &w->all) {
        if (c->seat != nullptr && c != w->all.self &&
            seat_list_find(&w->self->members, c->url) == nullptr &&
            (c->r.state == 0 || report_is_loading(&c->r))) {
            unmet = unmet != nullptr ? unmet : c;
            n_unmet++;
        }
    }
    return 2 * n_unmet > w->cfg.list->n ? unmet : nullptr;
}

static bool may_serve(const struct supervisor *w)
{
    ASSERT(w->phase == PHASE_COMPARING);
    if (guard_find_unmet(w) != nullptr) {
        return false;
    }
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (awaits(w, c)) {
            return false;
        }
    }
    /* We also wait until we have applied an entry from the current leader. Only
     * then can we tell whether that leader has diverged from another node's
     * history. */
    return w->self->leader != RAFT_NONE &&
           raftnode_applied(w->rn).term == w->self->term;
}

/* --- ticks --- */

static void stop_node(struct supervisor *w, const struct contact *obstacle)
{
    const struct seat_report *r = &obstacle->kept;
    const char *event = "has diverged from this node (split brain)";

    ASSERT(w->rn != nullptr);
    ASSERT(r->state != 0);
    if (w->self->is_founding) {
        event = "has created the cluster again";
    } else if (report_was_recovered(r, w->self)) {
        event = "has recovered the cluster";
    }
    (void)errmsg_text(&w->problem, 0, "%s %s", obstacle->name, event);
    raftnode_hold_clients(w->rn, true);
    supervisor_enter(w, PHASE_STOPPED);
    if (census_count(&w->all).rival == nullptr) {
        supervisor_say(w, CAUSE_LEADER, "%s", w->problem.text);
    } else {
        conflict_say(w, w->all.self, obstacle);
    }
}

/* Close our node if another node's history blocks it. Returns whether it may
 * keep running. */
static bool check_rivals(struct supervisor *w)
{
    if (!report_has_history(w->self)) {
        return true;
    }
    const struct contact *obstacle = update_kept(w);

    if (obstacle != nullptr) {
        stop_node(w, obstacle);
    }
    return obstacle == nullptr;
}

static void step_running(struct supervisor *w)
{
    describe_node(w);
    contacts_meet_members(&w->all);
    if (w->phase == PHASE_LOADING && w->self->is_loaded) {
        supervisor_enter(w, PHASE_COMPARING);
        contacts_announce(&w->all); /* they can compare our history now */
    }
    history_check_step(w);
    w->self->n_present = sides_count_present(&w->all, w->self);
    if (w->phase == PHASE_SERVING) {
        return;
    }
    ask_at_start(w);
    if (w->phase == PHASE_COMPARING && has_heard_all(w) && check_rivals(w) &&
        may_serve(w)) {
        supervisor_enter(w, PHASE_SERVING);
        raftnode_hold_clients(w->rn, false);
        if (raftnode_is_leader(w->rn)) {
            contacts_announce(&w->all); /* they can ask for member ids now */
        }
    }
}

/* While we serve, we judge the reports only on ticks. If we judged each one as
 * it arrives, a rival's could stop us just before those of our own side. */
static void tick_running(struct supervisor *w)
{
    bool was_serving = w->phase == PHASE_SERVING;

    step_running(w);
    if (was_serving && check_rivals(w)) {
        ask_the_absent(w);
    }
}

static void tick_closed(struct supervisor *w)
{
    if (!report_has_history(w->self)) {
        refresh_kept(w); /* our files are damaged, so we cannot judge them */
        return;
    }
    w->self->n_present = sides_count_present(&w->all, w->self);
    if (update_kept(w) == nullptr && w->phase == PHASE_STOPPED) {
        supervisor_enter(w, PHASE_REOPENING);
    }
}

void guard_tick(struct supervisor *w)
{
    if (w->rn != nullptr) {
        tick_running(w);
    } else {
        tick_closed(w);
    }
    save_if_changed(w);
}

void guard_step(struct supervisor *w)
{
    ASSERT(w->rn != nullptr);
    step_running(w);
    save_if_changed(w);
}
