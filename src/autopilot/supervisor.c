/* The state machine of a process with --members (see supervisor.h). It acts on
 * the content of our data directory, and on the reports of the other nodes.
 * While we have no leader, we poll all of them twice per election timeout.
 *
 * Every transition can happen on a tick. Those of a new cluster and of a normal
 * start also happen in between, as soon as their cause arrives
 * (between_ticks.c).
 *
 *   from        to          when
 *   EMPTY       OPENING     all nodes are empty, and we are first (bootstrap.c)
 *   any closed  OPENING     a leader gives us a member id (report_exchange.c)
 *   UNUSABLE    OPENING     we try again after a read error
 *   UNUSABLE    REOPENING   all members have shown their logs (rollback_hold.c)
 *   OPENING     LOADING     the server has opened the node (supervisor_started)
 *   LOADING     COMPARING   the node has applied its log (split_brain_guard.c)
 *   COMPARING   SERVING     no node blocks us, and there is a leader
 *                           (split_brain_guard.c)
 *   running     STOPPED     we do not win against another history
 *                           (split_brain_guard.c)
 *   running     UNUSABLE    our data is damaged or outdated, or we were removed
 *   STOPPED     REOPENING   the other history is gone, or loses now
 *                           (split_brain_guard.c)
 *   any         REOPENING   the members have moved to new URLs (url_change.c)
 *   any         RECOVERING  we have accepted recover --in-place
 *                           (recover_in_place.c)
 *   RECOVERING  OPENING     on the next tick, as from REOPENING (reopen)
 *
 * Depending on the files that we find, we may end up in UNUSABLE or AWAY
 * instead of OPENING (supervisor_use_directory). We never go back to EMPTY.
 * bootstrap.c relies on that. */

#include "src/autopilot/supervisor.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/node/members/members.h"
#include "src/node/machine_services.h"
#include "src/autopilot/replace_members.h"
#include "src/autopilot/supervisor_internal.h"

/* A leader counts as stuck if it cannot commit for this many election
 * timeouts. */
#define STUCK_TIMEOUTS 10
/* After a bad sector, we read the files again after this many election
 * timeouts. */
#define REREAD_TIMEOUTS 60

/* --- phases --- */

/* For each phase: what we tell the server to do with the node, and which state
 * we report to other nodes. */
static const struct {
    enum supervisor_order order;
    enum seat_state state;
} phases[] = {
    [PHASE_EMPTY] = {SUPERVISOR_CLOSE, SEAT_EMPTY},
    [PHASE_UNUSABLE] = {SUPERVISOR_CLOSE, SEAT_UNUSABLE},
    [PHASE_AWAY] = {SUPERVISOR_CLOSE, SEAT_CLOSED},
    [PHASE_STOPPED] = {SUPERVISOR_CLOSE, SEAT_CLOSED},
    [PHASE_RECOVERING] = {SUPERVISOR_CLOSE, SEAT_CLOSED},
    [PHASE_REOPENING] = {SUPERVISOR_CLOSE, SEAT_CLOSED},
    [PHASE_OPENING] = {SUPERVISOR_OPEN, SEAT_CLOSED},
    [PHASE_LOADING] = {SUPERVISOR_OPEN, SEAT_RUNNING},
    [PHASE_COMPARING] = {SUPERVISOR_OPEN, SEAT_RUNNING},
    [PHASE_SERVING] = {SUPERVISOR_OPEN, SEAT_RUNNING},
    [PHASE_FAILED] = {SUPERVISOR_EXIT, SEAT_UNUSABLE},
};

bool phase_wants_seat(enum phase phase)
{
    return phase == PHASE_EMPTY || phase == PHASE_UNUSABLE ||
           phase == PHASE_AWAY || phase == PHASE_STOPPED;
}

void supervisor_enter(struct supervisor *w, enum phase phase)
{
    ASSERT(phase != PHASE_EMPTY);
    if (w->phase == PHASE_FAILED) {
        return;
    }
    w->phase = phase;
    w->has_news = w->has_acted = true;
    w->st.order = phases[phase].order;
    w->self->state = phases[phase].state;
    if (!phase_wants_seat(phase)) {
        w->post = 0; /* ignore the response to any pending request for an id */
    }
}

/* Set a new reason for waiting, and clear the flags that we derived from other
 * nodes' reports. */
static void reset_status(struct supervisor *w, enum waiting_cause cause,
                         const char *text)
{
    w->st = (struct supervisor_status){.order = phases[w->phase].order};
    w->n_logged = 0;
    supervisor_set_reason(w, cause, text);
}

/* --- this node and its directory --- */

bool supervisor_check(struct supervisor *w, int rc, const struct errmsg *em)
{
    if (rc < 0) {
        supervisor_enter(w, PHASE_FAILED);
        reset_status(w, CAUSE_DISK, em->text);
    }
    return rc >= 0;
}

/* Record why our node is not running, and log the reason if it is new. If the
 * node is missing from its own --members, it is meant to stop, so we do not log
 * a warning. */
static void set_problem(struct supervisor *w, const char *why,
                        const char *detail)
{
    struct errmsg old = w->problem;

    (void)errmsg_text(&w->problem, 0, "%s%s", why, detail);
    if (strcmp(old.text, w->problem.text) != 0) {
        log_at(w->cfg.lg, w->all.self->seat == nullptr ? LOG_INFO : LOG_WARN,
               "%s", w->problem.text);
    }
}

void supervisor_give_up(struct supervisor *w, const char *why,
                        const char *detail)
{
    supervisor_enter(w, PHASE_UNUSABLE);
    w->moved.n = 0;
    w->reread_at = w->all.now + supervisor_timeouts(w, REREAD_TIMEOUTS);
    set_problem(w, why, detail);
}

/* Our data is usable, but was written under a different URL. If that URL is in
 * --members, the data is a copy of another node's, and we must not run with it.
 * Otherwise the member may have moved here. */
static void use_foreign_files(struct supervisor *w)
{
    const char *url = w->cfg.dir->url;
    const struct seat *owner = seat_list_find(w->cfg.list, url);

    if (owner != nullptr) {
        struct errmsg why;

        (void)errmsg_text(&why, 0,
                          "this directory is a copy of %s, or their addresses "
                          "or volumes are swapped",
                          owner->name);
        supervisor_give_up(w, why.text, "");
    } else {
        supervisor_enter(w, PHASE_AWAY);
        w->moved.n = 0;
        set_problem(w, "this directory is from ", url);
    }
    describe_files(w);
}

static void use_own_files(struct supervisor *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->url[0] == '\0' &&
        !supervisor_check(w, seat_dir_set_url(d, w->cfg.url, &em), &em)) {
        return;
    }
    supervisor_enter(w, PHASE_OPENING);
    reset_status(w, CAUSE_DATA, "loading the data");
    w->replaced = 0;
    log_info(w->cfg.lg, "%s has the member id %" PRI_MEMBER, w->all.self->name,
             d->id);
}

void supervisor_use_directory(struct supervisor *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    ASSERT(w->rn == nullptr);
    if (d->state == SEAT_DIR_EMPTY) {
        return;
    }
    if (w->self->id != d->id && !supervisor_check(w, guard_load(w, &em), &em)) {
        return;
    }
    describe_nothing(w);
    w->self->id = d->id;
    w->self->cluster = d->cluster;
    if (d->state != SEAT_DIR_USABLE) {
        supervisor_give_up(w, d->damage.text, "");
        /* The node must not vote with data that has lost entries. We still
         * report the data, because it may have writes that the others lack. */
        if (d->is_set_back) {
            describe_files(w);
            w->self->lost_index = d->lost_index;
        }
    } else if (d->url[0] != '\0' && strcmp(d->url, w->cfg.url) != 0) {
        use_foreign_files(w);
    } else {
        use_own_files(w);
    }
}

void peer_set_add(struct peer_set *set, uint64_t id, const char *url)
{
    set->items = xrealloc_array(set->items, set->n + 1, sizeof(*set->items));
    size_t i = set->n++;

    for (; i > 0 && set->items[i - 1].id > id; i--) {
        set->items[i] = set->items[i - 1];
    }
    set->items[i] = (struct raftnode_peer){id, url};
}

/* --- ticks --- */

/* Open the node again after we have closed it on purpose. If we closed it for a
 * recovery, run the recovery first. */
static void reopen(struct supervisor *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em = {{0}};

    ASSERT(w->phase == PHASE_RECOVERING || w->phase == PHASE_REOPENING);
    if (w->phase == PHASE_RECOVERING &&
        !supervisor_check(w, in_place_run(w, &em), &em)) {
        return;
    }
    int rc = seat_dir_inspect(d, &em);

    if (rc == 0 && d->state == SEAT_DIR_EMPTY) {
        rc = errmsg_text(&em, ERR_NOT_FOUND, "the data is gone: start again");
    }
    if (supervisor_check(w, rc, &em)) {
        supervisor_use_directory(w);
    }
}

size_t supervisor_vacant(const struct supervisor *w)
{
    size_t n = 0;

    if (w->rn == nullptr) {
        return 0;
    }
    for (size_t i = 0; i < roster_size(raftnode_roster(w->rn)); i++) {
        const char *url =
            addresses_dialed(w->rn, roster_at(raftnode_roster(w->rn), i).id);

        n += url != nullptr && seat_list_find(w->cfg.list, url) != nullptr;
    }
    return w->cfg.list->n - min_size(n, w->cfg.list->n);
}

/* Return whether we are the leader, but have been unable to commit for a long
 * time. That can happen if a voter has moved and needs a snapshot. We send the
 * snapshot to its old URL, and without it the voter cannot record its new
 * one. */
static bool is_stuck(struct supervisor *w)
{
    uint64_t commit = raftnode_commit_index(w->rn);

    if (!raftnode_is_leader(w->rn) || commit != w->commit ||
        commit == raftnode_last_entry(w->rn).index) {
        w->commit = commit;
        w->commit_at = w->all.now;
    }
    return w->all.now - w->commit_at > supervisor_timeouts(w, STUCK_TIMEOUTS);
}

static void tick_running(struct supervisor *w, enum seat_recover request)
{
    if (w->phase == PHASE_SERVING) {
        seat_leader_tick(w->leader);
    }
    if (w->phase == PHASE_LOADING) {
        return; /* we have no history to compare with the reports yet */
    }
    if (raftnode_is_cut_off(w->rn)) {
        leaderless_decide(w, request);
        return;
    }
    if (is_stuck(w) && supervisor_vacant(w) > 0) {
        leaderless_follow_move(w);
        return;
    }
    supervisor_report_progress(w);
}

void supervisor_decide_closed(struct supervisor *w, enum seat_recover request)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY && vfs_is_locked(d->files[SEAT_RESTORE])) {
        supervisor_say(w, CAUSE_DATA, "waiting for the restore into %s",
                       d->cfg.data_dir);
        return;
    }
    /* Try the files again some time after a read error. The error may be
     * temporary, and the other nodes may need our data to elect a leader. */
    if (d->unreadable_rc == -EIO && w->post == 0 &&
        w->all.now >= w->reread_at &&
        supervisor_check(w, seat_dir_set_unreadable(d, 0, "", &em), &em)) {
        supervisor_use_directory(w);
    }
    /* Look at the directory again, because a volume may have been mounted, or
     * the operator may have deleted aside/. */
    if ((d->state == SEAT_DIR_EMPTY || d->state == SEAT_DIR_WORN) &&
        supervisor_check(w, seat_dir_inspect(d, &em), &em) &&
        d->state != SEAT_DIR_EMPTY) {
        w->permitted_until = 0;
        supervisor_use_directory(w);
    }
    if (w->phase == PHASE_EMPTY && w->all.now >= w->founding.look_at) {
        bootstrap_look_at_archive(w, false);
    }
    if (!phase_wants_seat(w->phase)) {
        return;
    }
    if (w->all.self->seat == nullptr && !w->self->is_disputed) {
        supervisor_say(w, CAUSE_LEFT,
                       "%s has left the cluster, and can be switched off: %s",
                       w->cfg.url, w->problem.text);
    } else if (d->state == SEAT_DIR_WORN) {
        supervisor_say(w, CAUSE_DISK,
                       "replace this disk, or delete %s/aside to try again: %s",
                       d->cfg.data_dir, w->problem.text);
    } else {
        leaderless_decide(w, request);
    }
}

bool supervisor_is_order_done(const struct supervisor *w)
{
    if (w->rn != nullptr) {
        return w->st.order == SUPERVISOR_OPEN;
    }
    return w->st.order == SUPERVISOR_CLOSE;
}

void supervisor_tick(struct supervisor *w)
{
    contacts_tick(&w->all);
    bootstrap_poll_archive(w);
    permission_update(w);
    w->may_post |= w->all.now % (supervisor_timeouts(w, 1) / 10 + 1) == 0;
    if (!supervisor_is_order_done(w)) {
        return;
    }
    contacts_follow_up(&w->all);
    guard_tick(w);
    if (!supervisor_is_order_done(w)) {
        return; /* guard_tick has just ordered the node to close */
    }
    if (w->rn != nullptr) {
        tick_running(w, in_place_poll(w));
    } else if (phase_wants_seat(w->phase)) {
        supervisor_decide_closed(w, in_place_poll(w));
    } else {
        reopen(w);
    }
}

/* --- the process and its node --- */

struct supervisor *supervisor_new(const struct supervisor_config *cfg)
{
    struct supervisor *w = xcalloc(1, sizeof(*w));

    w->cfg = *cfg;
    contacts_init(&w->all, &w->cfg);
    w->self = &w->all.self->r;
    bool has_path = cfg->path != nullptr && seat_report_allows(cfg->path);

    w->self->path = xstrdup(has_path ? cfg->path : "");
    (void)errmsg_text(&w->problem, 0, "%s has no data", w->all.self->name);
    reset_status(w, CAUSE_MEMBERS, w->problem.text);
    supervisor_use_directory(w);
    if (w->phase == PHASE_EMPTY) {
        bootstrap_begin(w);
    }
    return w;
}

void supervisor_free(struct supervisor *w)
{
    if (w == nullptr) {
        return;
    }
    archive_search_release(&w->founding.search);
    contacts_release(&w->all);
    seat_leader_free(w->leader);
    seat_report_release(&w->reply);
    buf_release(&w->recovery.answer);
    xfree(w->recovery.marks);
    xfree(w->moved.items);
    xfree(w);
}

const struct supervisor_status *supervisor_status(const struct supervisor *w)
{
    return &w->st;
}

size_t supervisor_arriving(const struct supervisor *w,
                           const char *urls[MEMBERS_MAX])
{
    return w->leader == nullptr ? 0 : seat_leader_arriving(w->leader, urls);
}

uint64_t supervisor_replacements(const struct supervisor *w, const char *url)
{
    return w->leader == nullptr ? 0 : seat_leader_replacements(w->leader, url);
}

static const char *name_in_list(const void *list, const char *url)
{
    return seat_list_name(list, url);
}

void supervisor_configure(struct supervisor *w, struct raftnode_config *cfg)
{
    const struct seat_dir *d = w->cfg.dir;

    ASSERT(w->phase == PHASE_OPENING);
    cfg->is_moved = true;
    if (w->moved.n > 0) {
        cfg->cluster = w->moved.items;
        cfg->n_cluster = w->moved.n;
    } else if (d->n_members == 0) {
        /* We have no member list on record, for example because the cluster was
         * created with --cluster. The other members may not know our URL, so we
         * announce it as if we had moved. */
        w->alone = (struct raftnode_peer){d->id, w->cfg.url};
        cfg->cluster = &w->alone;
        cfg->n_cluster = 1;
    } else {
        cfg->is_moved = false;
        cfg->cluster = d->members;
        cfg->n_cluster = d->n_members;
    }
    cfg->id = d->id;
    cfg->join = d->n_members != 1;
    cfg->goes_by_data = cfg->can_be_dialed = true;
    cfg->seat =
        (struct raftnode_seat){.list = seat_list_hash(w->cfg.list),
                               .is_listed = w->all.self->seat != nullptr,
                               .cluster = d->cluster,
                               .name_at = name_in_list,
                               .names = w->cfg.list,
                               .shown = w->shown};
}

void supervisor_started(struct supervisor *w, struct raftnode *rn)
{
    ASSERT(w->phase == PHASE_OPENING);
    ASSERT(w->rn == nullptr);
    w->rn = rn;
    w->leader = seat_leader_new(rn, w->cfg.list, w->cfg.cluster_name);
    w->moved.n = 0;
    w->n_io_errors = 0;
    seat_report_release(&w->reply);
    supervisor_enter(w, PHASE_LOADING);
    reset_status(w, CAUSE_NONE, "");
    guard_begin(w);
}

/* --- the end of a node --- */

/* Handle an error that kept the node from starting. We retry if it looks like a
 * bad sector, and keep the process running if the data is damaged. Any other
 * error is fatal. */
static void fail_start(struct supervisor *w, int rc, const char *why)
{
    struct errmsg em;
    bool is_suspect = seat_dir_may_have_bad_sector(w->cfg.dir, rc);

    supervisor_give_up(w, "", why);
    if (is_suspect && ++w->n_io_errors < BAD_SECTOR_TRIES) {
        supervisor_enter(w, PHASE_REOPENING);
    } else if (is_suspect || rc == ERR_DAMAGED) {
        w->n_io_errors = 0;
        (void)supervisor_check(
            w, seat_dir_set_unreadable(w->cfg.dir, rc, why, &em), &em);
    } else {
        (void)supervisor_check(w, ERR_STOPPED, &w->problem);
    }
}

/* Handle the failure of a running node. The process keeps running if the log
 * has lost entries, or conflicts with the leader's. Any other failure is
 * fatal. */
static void fail_node(struct supervisor *w, enum situation failure,
                      const char *why)
{
    struct errmsg em;

    supervisor_give_up(w, "", why);
    w->shown = (struct shown_logs){};
    if (failure == SITUATION_ENTRIES_LOST) {
        (void)supervisor_check(w, seat_dir_mark_set_back(w->cfg.dir, why, &em),
                               &em);
        w->self->lost_index = w->cfg.dir->lost_index;
        /* If the node has failed at its start, we have yet to describe its
         * files. We can read them once the server has closed them. */
        if (!w->self->is_loaded) {
            supervisor_enter(w, PHASE_REOPENING);
        }
    } else if (failure == SITUATION_ENTRIES_DIFFER) {
        w->self->is_disputed = true;
        supervisor_say(w, CAUSE_CONFLICT, "%s; the files stay in place", why);
    } else {
        (void)supervisor_check(w, ERR_STOPPED, &w->problem);
    }
}

void supervisor_ended(struct supervisor *w, int rc, const char *why)
{
    struct raftnode *rn = w->rn;

    describe_ended_node(w);
    seat_leader_free(w->leader);
    w->leader = nullptr;
    w->rn = nullptr;
    w->all.in_touch.n = 0;
    contacts_abandon_calls(&w->all);
    if (w->phase == PHASE_FAILED) {
        return;
    }
    if (rn == nullptr) {
        fail_start(w, rc, why);
        return;
    }
    enum raftnode_condition end = raftnode_get_condition(rn, &why);

    if (end == RAFTNODE_REMOVED) {
        supervisor_give_up(
            w, "this directory is out of date: its member was removed", "");
    } else if (end == RAFTNODE_FAILED) {
        fail_node(w, raftnode_get_failure(rn), why);
    } else if (end != RAFTNODE_RUNNING) {
        supervisor_give_up(w, "", why);
    }
}
