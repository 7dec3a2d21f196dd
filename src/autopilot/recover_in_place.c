/* Handles `raftexample recover --in-place`, which turns this node's data into a
 * new cluster. We decide here whether to accept the request.
 *
 * The recovery records how far each reachable node has come, in a "mark"
 * (proto/lineage.h). Those nodes then give up their data and join the new
 * cluster. If one of them has writes that we lack, the operator must pass
 * --choose, and we report what is lost. We refuse while one of them is
 * serving clients, because we could not count its writes.
 *
 * We never give up writes that the recovery has not seen. A node that returns
 * with such writes waits for the operator. */

#include "src/archive/survivor_lag.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/node/machine_services.h"
#include "src/autopilot/supervisor_internal.h"

#define ARCHIVE_MS 10000 /* how long we wait for the archive */

static bool chooses(enum seat_recover request)
{
    return request == SEAT_RECOVER_CHOSEN ||
           request == SEAT_RECOVER_CHOSEN_FORCED;
}

static bool forces(enum seat_recover request)
{
    return request == SEAT_RECOVER_FORCED ||
           request == SEAT_RECOVER_CHOSEN_FORCED;
}

void in_place_put_recover(const struct seat_report *r, struct buf *out)
{
    buf_append_str(out, "raftexample recover");
    text_put_shell_word(out, r->path[0] != '\0' ? r->path : "DIR");
}

void in_place_put_command(const struct seat_report *r, struct buf *out)
{
    in_place_put_recover(r, out);
    buf_append_str(out, " --in-place");
}

/* --- checking how far the archive goes --- */

static bool is_looking(const struct supervisor *w)
{
    return __atomic_load_n(&w->recovery.look.is_running, __ATOMIC_ACQUIRE);
}

static void run_look(void *arg)
{
    struct archive_look *look = arg;
    const struct seat_dir_config *d = &look->cfg->dir->cfg;

    survivor_find_archived(d->archive_fs ? d->archive_fs : d->fs,
                           look->cfg->archive, look->cfg->archive_keys,
                           &look->cluster, &look->end);
    __atomic_store_n(&look->is_running, false, __ATOMIC_RELEASE);
}

static void begin_look(struct supervisor *w)
{
    if (w->cfg.archive == nullptr || is_looking(w)) {
        return;
    }
    w->recovery.look =
        (struct archive_look){&w->cfg, w->self->cluster, .is_running = true};
    if (w->cfg.run_aside != nullptr) {
        w->cfg.run_aside(run_look, &w->recovery.look);
    } else {
        run_look(&w->recovery.look);
    }
}

/* --- the decision --- */

/* Return the reason if we can refuse a recovery without asking the other nodes.
 * Otherwise return NULL. */
static const char *own_refusal(const struct supervisor *w)
{
    if (w->rn != nullptr && raftnode_leader(w->rn) != RAFT_NONE) {
        return "the cluster has a leader";
    }
    if (w->rn == nullptr &&
        (w->self->commit == 0 || w->all.self->seat == nullptr)) {
        return "this member has no usable data";
    }
    return nullptr;
}

/* Answer the command once the recovered node serves, or has had to close. */
static void maybe_answer(struct supervisor *w)
{
    struct recovery *rec = &w->recovery;

    if (w->rn != nullptr && w->phase != PHASE_SERVING) {
        return;
    }
    if (w->rn == nullptr) {
        buf_printf(&rec->answer, "\nbut it does not serve: %s", w->st.reason);
    }
    seat_dir_answer(w->cfg.dir, w->rn != nullptr, buf_cstr(&rec->answer));
    rec->is_starting = false;
}

enum seat_recover in_place_poll(struct supervisor *w)
{
    if (w->recovery.is_starting) {
        maybe_answer(w);
        return SEAT_RECOVER_NONE;
    }
    enum seat_recover request = seat_dir_request(w->cfg.dir);
    const char *refusal = own_refusal(w);

    if (request != SEAT_RECOVER_NONE && refusal != nullptr) {
        seat_dir_answer(w->cfg.dir, false, refusal);
        request = SEAT_RECOVER_NONE;
    }
    if (request == SEAT_RECOVER_NONE) {
        w->recovery.requested_at = 0;
    } else if (w->recovery.requested_at == 0) {
        w->recovery.requested_at = w->all.now;
        begin_look(w);
    }
    return request;
}

static bool has_rival(const struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        if (report_has_history(w->self) &&
            sides_is_rival(&w->all, c, w->self)) {
            return true;
        }
    }
    return false;
}

/* Each of the check_* functions below tests one condition for a recovery. If we
 * must refuse, it appends the reason to `why` and returns false. */

/* Refuse while another history serves. Without --choose, also refuse if we are
 * about to join another cluster, or if writes would be lost. */
static bool check_rivals(struct supervisor *w, enum seat_recover request,
                         struct buf *why)
{
    const struct contact *line = census_count(&w->all).line;

    if (!chooses(request) && line != w->all.self) {
        buf_printf(why, "this node is about to join the cluster of %s",
                   line->name);
        return false;
    }
    const struct contact *c = sides_find_serving_rival(&w->all, w->self);

    if (c == nullptr && !chooses(request)) {
        c = sides_find_loser(&w->all, w->self);
    }
    if (c != nullptr) {
        conflict_explain(&w->all, w->all.self, c, why);
    }
    return c == nullptr;
}

/* Refuse if the cluster can elect a leader, because it then needs no recovery.
 * Also refuse if our data cannot be used here, because it is usually just on
 * the wrong machine. Unless a leader exists, --choose can override both
 * refusals (`overrules`). */
static bool check_need(const struct supervisor *w, const struct census *s,
                       bool overrules, struct buf *why)
{
    bool can_elect = census_can_elect(s) && s->rival == nullptr;

    if (s->leader != nullptr || (can_elect && !overrules)) {
        buf_append_str(why, "enough voters have data to elect a leader");
        return false;
    }
    if (w->rn == nullptr && w->phase != PHASE_STOPPED && !overrules) {
        buf_append_str(why, w->st.reason);
        if (w->st.cause == CAUSE_ABSENT && s->best != nullptr) {
            buf_printf(why,
                       ". If it is lost for good, run on %s: ", s->best->name);
            in_place_put_command(&s->best->r, why);
            buf_append_str(why, " --force");
        }
        return false;
    }
    return true;
}

static bool is_ahead(const struct supervisor *w, const struct contact *c)
{
    return c != nullptr && reports_order_logs(&c->r, w->self) > 0;
}

/* Refuse unless we have the newest log in our history. If several logs are
 * equal, all nodes agree on one of them, so that two operators cannot create
 * two clusters. */
static bool check_log(const struct supervisor *w, const struct census *s,
                      bool overrules, struct buf *why)
{
    bool has_better = s->best != w->all.self;

    ASSERT(s->best != nullptr || overrules);
    if (overrules) {
        has_better = is_ahead(w, s->best);
    }
    if (has_better) {
        buf_printf(why,
                   "the log of %s is at least as new: run the command there",
                   s->best->name);
        return false;
    }
    if (is_ahead(w, s->unseated)) {
        buf_printf(why,
                   "%s has a newer log, in files that do not belong to its "
                   "peer URL: give each machine its own address and volume "
                   "again, or run "
                   "the command there with --choose",
                   s->unseated->name);
        return false;
    }
    return true;
}

static const struct contact *find_unknown(const struct census *s)
{
    return s->silent != nullptr ? s->silent : s->closed;
}

static bool check_all_known(const struct census *s, enum seat_recover request,
                            struct buf *why)
{
    if (find_unknown(s) != nullptr && !forces(request)) {
        buf_printf(why,
                   "%s does not run, and may have newer data: start it, "
                   "or add --force if it is lost for good",
                   find_unknown(s)->name);
        return false;
    }
    return true;
}

static bool check_request(struct supervisor *w, const struct census *s,
                          enum seat_recover request, struct buf *why)
{
    bool overrules = chooses(request) && (w->rn == nullptr || has_rival(w));

    return (!has_rival(w) || check_rivals(w, request, why)) &&
           check_need(w, s, overrules, why) &&
           check_log(w, s, overrules, why) && check_all_known(s, request, why);
}

/* --- accepting the request --- */

static void mark_others(struct supervisor *w)
{
    struct recovery *rec = &w->recovery;

    rec->n_marks = 0;
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (sides_heeds(&w->all, c)) {
            rec->marks = xrealloc_array(rec->marks, rec->n_marks + 1,
                                        sizeof(*rec->marks));
            rec->marks[rec->n_marks++] = report_mark(contact_shown(c));
        }
    }
}

/* Work out which writes the recovery will lose, and log that before we change
 * anything. We also keep the text for our answer to the command. */
static void announce_losses(struct supervisor *w, const struct census *s)
{
    struct buf *out = &w->recovery.answer;
    struct buf losses = {};

    buf_reset(out);
    if (has_rival(w)) {
        conflict_put_losses(&w->all, &losses);
    }
    if (losses.len > 0) {
        buf_printf(out,
                   "giving up %s; the old files stay there, in the "
                   "folder before-recover of the data directory",
                   buf_cstr(&losses));
        log_warn(w->cfg.lg, "%s", buf_cstr(out));
        buf_append_byte(out, '\n');
    }
    buf_release(&losses);
    if (find_unknown(s) != nullptr) {
        buf_printf(out,
                   "%s was not compared: if it returns with writes that "
                   "this member lacks, it waits for you\n",
                   find_unknown(s)->name);
    }
}

void in_place_decide(struct supervisor *w, enum seat_recover request)
{
    uint64_t waited_ms =
        (w->all.now - w->recovery.requested_at) * w->cfg.tick_ms;
    struct census s = census_count_own(&w->all);
    AUTO_BUF why = {};

    ASSERT(w->recovery.requested_at != 0);
    if (!check_request(w, &s, request, &why)) {
        seat_dir_answer(w->cfg.dir, false, buf_cstr(&why));
        w->recovery.requested_at = 0;
    } else if (!is_looking(w) || waited_ms > ARCHIVE_MS) {
        mark_others(w);
        announce_losses(w, &s);
        supervisor_say(w, CAUSE_DATA,
                       "recovering the cluster from this member");
        supervisor_enter(w, PHASE_RECOVERING);
    }
}

/* --- the recovery --- */

static void describe_outcome(struct supervisor *w)
{
    static const struct archived_end unfinished = {
        .why = {"reading it takes too long"}};
    struct seat_dir *d = w->cfg.dir;
    int64_t now = (int64_t)(d->cfg.now_us(d->cfg.ctx) / 1000000);
    struct buf *text = &w->recovery.answer;

    buf_append_str(text,
                   "this member is a new cluster, and the others join it");
    if (w->cfg.is_copy) {
        buf_printf(text,
                   ". It votes now. To make it a non-voter again, wait until "
                   "they vote, and run: raftexample member demote %" PRI_MEMBER,
                   d->id);
    }
    buf_append_str(text, "\n");
    survivor_describe(d->recovered, now, w->cfg.archive, w->cfg.archive_keys,
                      is_looking(w) ? &unfinished : &w->recovery.look.end,
                      text);
}

int in_place_run(struct supervisor *w, struct errmsg *em)
{
    struct seat_dir *d = w->cfg.dir;
    struct recovery *rec = &w->recovery;

    ASSERT(w->phase == PHASE_RECOVERING);
    ASSERT(w->rn == nullptr);
    int rc = seat_dir_recover(d, w->cfg.url, rec->marks, rec->n_marks, em);

    rec->requested_at = 0;
    if (rc < 0) {
        seat_dir_answer(d, false, em->text);
    } else {
        describe_outcome(w);
        rec->is_starting = true;
    }
    if (rc == ERR_INVALID || rc == ERR_DAMAGED) {
        return 0; /* the files are unchanged, so we can carry on */
    }
    return rc;
}
