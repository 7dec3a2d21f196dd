/* The state machine of a process with --members (see waiting.h). It acts on the
 * content of our data directory, and on the reports of the other nodes. While
 * we have no leader, we poll all of them twice per election timeout.
 *
 * Every transition can happen on a tick. Those of a new cluster and of a normal
 * start also happen in between, as soon as their cause arrives (steps.c).
 *
 *   from        to          when
 *   EMPTY       OPENING     all nodes are empty, and we are first (founding.c)
 *   any closed  OPENING     a leader gives us a member id (take_seat)
 *   UNUSABLE    OPENING     we try again after a read error
 *   OPENING     LOADING     the server has opened the node (waiting_started)
 *   LOADING     COMPARING   the node has applied its log (guard.c)
 *   COMPARING   SERVING     no node blocks us, and there is a leader (guard.c)
 *   running     STOPPED     we do not win against another history (guard.c)
 *   running     UNUSABLE    our data is damaged or outdated, or we were removed
 *   STOPPED     REOPENING   the other history is gone, or loses now (guard.c)
 *   any         REOPENING   the members have moved to new URLs (moving.c)
 *   any         RECOVERING  we have accepted recover --in-place (in_place.c)
 *   RECOVERING  OPENING     on the next tick, as from REOPENING (reopen)
 *
 * Depending on the files that we find, we may end up in UNUSABLE or AWAY
 * instead of OPENING (waiting_use_directory). We never go back to EMPTY.
 * founding.c relies on that. */

#include "src/seats/waiting.h"

#include <errno.h>

#include "proto/hello.h"
#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/flag_names.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/services.h"
#include "src/seats/leader.h"
#include "src/seats/waiting_internal.h"

/* A leader counts as stuck if it cannot commit for this many election
 * timeouts. */
#define STUCK_TIMEOUTS 10
/* After a bad sector, we read the files again after this many election
 * timeouts. */
#define REREAD_TIMEOUTS 60
#define LOG_AGAIN_MS    60000 /* how often we repeat a message in the log */
/* Any wait is logged as a warning once it has lasted this many election
 * timeouts. */
#define LASTING_TIMEOUTS 30

/* Why we ignore the report of a node, and why we give it no member id. */
#define TOO_OLD "releases before 0.8 are refused: " HELLO_TOO_OLD_ADVICE

static_assert(sizeof(TOO_OLD) <= sizeof((struct contact){0}.failure),
              "advice is never cut");

/* --- phases --- */

/* For each phase: what we tell the server to do with the node, and which state
 * we report to other nodes. */
static const struct {
    enum waiting_order order;
    enum seat_state state;
} phases[] = {
    [PHASE_EMPTY] = {WAITING_CLOSE, SEAT_EMPTY},
    [PHASE_UNUSABLE] = {WAITING_CLOSE, SEAT_UNUSABLE},
    [PHASE_AWAY] = {WAITING_CLOSE, SEAT_CLOSED},
    [PHASE_STOPPED] = {WAITING_CLOSE, SEAT_CLOSED},
    [PHASE_RECOVERING] = {WAITING_CLOSE, SEAT_CLOSED},
    [PHASE_REOPENING] = {WAITING_CLOSE, SEAT_CLOSED},
    [PHASE_OPENING] = {WAITING_OPEN, SEAT_CLOSED},
    [PHASE_LOADING] = {WAITING_OPEN, SEAT_RUNNING},
    [PHASE_COMPARING] = {WAITING_OPEN, SEAT_RUNNING},
    [PHASE_SERVING] = {WAITING_OPEN, SEAT_RUNNING},
    [PHASE_FAILED] = {WAITING_EXIT, SEAT_UNUSABLE},
};

/* Return whether we would accept a new member id from a leader in this
 * phase. */
static bool wants_seat(enum phase phase)
{
    return phase == PHASE_EMPTY || phase == PHASE_UNUSABLE ||
           phase == PHASE_AWAY || phase == PHASE_STOPPED;
}

void waiting_enter(struct waiting *w, enum phase phase)
{
    ASSERT(phase != PHASE_EMPTY);
    if (w->phase == PHASE_FAILED) {
        return;
    }
    w->phase = phase;
    w->has_news = w->has_acted = true;
    w->st.order = phases[phase].order;
    w->self->state = phases[phase].state;
    if (!wants_seat(phase)) {
        w->post = 0; /* ignore the response to any pending request for an id */
    }
}

/* --- what the process waits for --- */

static const struct {
    const char *word;
    /* This wait is a normal part of a start, an election or a membership
     * change. It only becomes a warning if it lasts. */
    bool is_normal;
    /* All members are empty, and need different settings before they can
     * start. */
    bool needs_settings;
} causes[] = {
    [CAUSE_NONE] = {.word = ""},
    [CAUSE_MEMBERS] = {.word = "members", .is_normal = true},
    [CAUSE_FOUNDER] = {.word = "founder", .is_normal = true},
    [CAUSE_LEADER] = {.word = "leader", .is_normal = true},
    [CAUSE_SEAT] = {.word = "seat", .is_normal = true},
    [CAUSE_DATA] = {.word = "data", .is_normal = true},
    [CAUSE_VOTE] = {.word = "vote", .is_normal = true},
    [CAUSE_LEFT] = {.word = "left", .is_normal = true},
    [CAUSE_LISTS] = {.word = "lists"},
    [CAUSE_ARCHIVE] = {.word = "archive", .needs_settings = true},
    [CAUSE_PERMISSION] = {.word = "permission"},
    [CAUSE_HOLDER] = {.word = "holder"},
    [CAUSE_RECOVER] = {.word = "recover"},
    [CAUSE_CONFLICT] = {.word = "cluster"},
    [CAUSE_DISK] = {.word = "disk"},
};

const char *waiting_cause_word(enum waiting_cause cause)
{
    ASSERT((size_t)cause < ARRAY_LEN(causes));
    return causes[cause].word;
}

static void set_reason(struct waiting *w, enum waiting_cause cause,
                       const char *text)
{
    buf_reset(&w->reason);
    buf_append_str(&w->reason, text);
    if (cause == CAUSE_NONE) {
        w->waits_since = w->all.now;
        w->n_logged = 0;
    }
    w->st.cause = cause;
    w->st.reason = buf_cstr(&w->reason);
}

/* Set a new reason for waiting, and clear the flags that we derived from other
 * nodes' reports. */
static void reset_status(struct waiting *w, enum waiting_cause cause,
                         const char *text)
{
    w->st = (struct waiting_status){.order = phases[w->phase].order};
    w->n_logged = 0;
    set_reason(w, cause, text);
}

/* Return whether two messages differ in anything but their numbers. A message
 * about a conflict includes counts of writes, which keep changing while a
 * cluster serves. We do not want to log it again for that. */
static bool differ_in_words(const char *a, const char *b)
{
    static const char digits[] = "0123456789";

    for (;; a++, b++) {
        a += strspn(a, digits);
        b += strspn(b, digits);
        if (*a != *b || *a == '\0') {
            return *a != *b;
        }
    }
}

static uint32_t sum_of(const char *text)
{
    return crc32c(0, text, strlen(text));
}

/* A reason can alternate between a few texts for as long as we wait. For
 * example, a lost machine is now unreachable, and now does not answer. */
static bool was_logged_lately(const struct waiting *w, const char *text)
{
    for (size_t i = 0; i < min_size(w->n_logged, LOGGED_REASONS); i++) {
        if (w->logged[i] == sum_of(text)) {
            return true;
        }
    }
    return false;
}

static bool is_news(const struct waiting *w, enum waiting_cause cause,
                    const char *text)
{
    if (cause == CAUSE_CONFLICT) {
        return differ_in_words(w->st.reason, text);
    }
    return strcmp(w->st.reason, text) != 0 && !was_logged_lately(w, text);
}

/* Log --restart-hint if the members need different settings. A rolling update
 * would get stuck here, because it waits for the first member to become
 * ready. */
static void maybe_log_restart_hint(const struct waiting *w)
{
    if (causes[w->st.cause].needs_settings && w->cfg.restart_hint != NULL) {
        log_warn(w->cfg.lg,
                 "if you change a setting, restart all members together: %s",
                 w->cfg.restart_hint);
    }
}

static enum log_level level_of_wait(const struct waiting *w,
                                    enum waiting_cause cause)
{
    if (w->all.now - w->waits_since >= waiting_timeouts(w, LASTING_TIMEOUTS)) {
        return LOG_WARN;
    }
    return causes[cause].is_normal ? LOG_INFO : LOG_WARN;
}

void waiting_say(struct waiting *w, enum waiting_cause cause, const char *fmt,
                 ...)
{
    va_list ap;

    va_start(ap, fmt);
    char *text = flag_names_vasprintf(fmt, ap);
    va_end(ap);
    enum log_level level = level_of_wait(w, cause);
    bool must_log = w->all.now >= w->log_at || level > w->logged_level ||
                    is_news(w, cause, text);

    set_reason(w, cause, text);
    xfree(text);
    if (must_log) {
        log_at(w->cfg.lg, level, "%s", w->st.reason);
        if (!was_logged_lately(w, w->st.reason)) {
            w->logged[w->n_logged++ % LOGGED_REASONS] = sum_of(w->st.reason);
        }
        w->logged_level = level;
        maybe_log_restart_hint(w);
        w->log_at = w->all.now + LOG_AGAIN_MS / w->cfg.tick_ms;
    }
}

void waiting_lack_majority(struct waiting *w)
{
    set_reason(w, CAUSE_LEADER, NO_MAJORITY_CAUSE ": " NO_MAJORITY_REMEDY);
    /* When the others are back, we wait briefly for their leader. That is no
     * reason for a warning, however long the outage has lasted. */
    w->waits_since = w->all.now;
}

/* --- this node and its directory --- */

bool waiting_check(struct waiting *w, int rc, const struct errmsg *em)
{
    if (rc < 0) {
        waiting_enter(w, PHASE_FAILED);
        reset_status(w, CAUSE_DISK, em->text);
    }
    return rc >= 0;
}

/* Record why our node is not running, and log the reason if it is new. If the
 * node is missing from its own --members, it is meant to stop, so we do not log
 * a warning. */
static void set_problem(struct waiting *w, const char *why, const char *detail)
{
    struct errmsg old = w->problem;

    (void)errmsg_text(&w->problem, 0, "%s%s", why, detail);
    if (strcmp(old.text, w->problem.text) != 0) {
        log_at(w->cfg.lg, w->all.self->seat == NULL ? LOG_INFO : LOG_WARN, "%s",
               w->problem.text);
    }
}

void waiting_give_up(struct waiting *w, const char *why, const char *detail)
{
    waiting_enter(w, PHASE_UNUSABLE);
    w->moved.n = 0;
    w->reread_at = w->all.now + waiting_timeouts(w, REREAD_TIMEOUTS);
    set_problem(w, why, detail);
}

/* Our data is usable, but was written under a different URL. If that URL is in
 * --members, the data is a copy of another node's, and we must not run with it.
 * Otherwise the member may have moved here. */
static void use_foreign_files(struct waiting *w)
{
    const char *url = w->cfg.dir->url;
    const struct seat *owner = seat_list_find(w->cfg.list, url);

    if (owner != NULL) {
        waiting_give_up(w, "this directory is a copy of ", owner->name);
    } else {
        waiting_enter(w, PHASE_AWAY);
        w->moved.n = 0;
        set_problem(w, "this directory is from ", url);
    }
    describe_files(w);
}

static void use_own_files(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->url[0] == '\0' &&
        !waiting_check(w, seat_dir_set_url(d, w->cfg.url, &em), &em)) {
        return;
    }
    waiting_enter(w, PHASE_OPENING);
    reset_status(w, CAUSE_DATA, "loading the data");
    w->replaced = 0;
    log_info(w->cfg.lg, "%s has the member id %" PRI_MEMBER, w->all.self->name,
             d->id);
}

void waiting_use_directory(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    ASSERT(w->rn == NULL);
    if (d->state == SEAT_DIR_EMPTY) {
        return;
    }
    if (w->self->id != d->id && !waiting_check(w, guard_load(w, &em), &em)) {
        return;
    }
    describe_nothing(w);
    w->self->id = d->id;
    w->self->cluster = d->cluster;
    if (d->state != SEAT_DIR_USABLE) {
        waiting_give_up(w, d->damage.text, "");
        /* The node must not vote with data that has lost entries. We still
         * report the data, because it may have writes that the others lack. */
        if (d->is_set_back) {
            describe_files(w);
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

/* --- responses of other nodes --- */

/* The node that creates a cluster learns the cluster's id only after it has
 * written its files. Record the id before we move those files away, because it
 * decides whether they are kept for ever or may be deleted. Returns false on a
 * fatal error. */
static bool record_cluster(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state != SEAT_DIR_USABLE || cluster_identity_has_id(&d->cluster)) {
        return true;
    }
    d->cluster = w->self->cluster;
    return waiting_check(w, seat_dir_set_url(d, d->url, &em), &em);
}

/* Log that we are joining as a new member. If we are empty although our URL had
 * a member before, a disk has lost its data. We recover from that
 * automatically, but we warn so that somebody looks for the cause. */
static void log_new_seat(const struct waiting *w, uint64_t id)
{
    if (w->phase != PHASE_EMPTY || w->replaced == 0 || w->replaced == id) {
        log_info(w->cfg.lg, "%s; it joins as a new member", w->problem.text);
        return;
    }
    log_warn(w->cfg.lg,
             "%s, although it was a member before: it joins again, and gets "
             "all data from the leader. Unless you have emptied or replaced "
             "its disk, check that the right volume is mounted at %s",
             w->problem.text, w->cfg.dir->cfg.data_dir);
}

/* A leader has granted us a member id in w->reply. Create the directories for
 * that member, and start the node. */
static void take_seat(struct waiting *w)
{
    const struct seat_report *r = &w->reply;
    const struct seat *own = seat_list_find(&r->members, w->cfg.url);
    struct peer_set peers = {0};
    struct errmsg em;

    ASSERT(w->rn == NULL);
    if (own == NULL || own->id != r->granted) {
        return;
    }
    /* Check the leader again, because the reply may come from a different
     * process than the one whose report we judged. */
    if (sides_is_stranger(&w->all, r) || !report_may_yield(w->self, r)) {
        return;
    }
    for (size_t i = 0; i < r->members.n; i++) {
        const struct seat *m = &r->members.items[i];

        if (m->url[0] != '\0') {
            peer_set_add(&peers, m->id, m->url);
        }
    }
    /* We need at least two members, or the node would create a new cluster
     * instead of joining. */
    if (peers.n >= 2 && record_cluster(w)) {
        log_new_seat(w, r->granted);
        int rc = seat_dir_begin(w->cfg.dir, r->granted, &r->cluster,
                                peers.items, peers.n, &em);

        if (waiting_check(w, rc, &em)) {
            waiting_use_directory(w);
            guard_begin_note(w, r);
        }
    }
    xfree(peers.items);
}

/* Handle the leader's response to our request for a member id. Takes ownership
 * of *r. */
static void take_reply(struct waiting *w, const struct seat_report *r,
                       const char *failure)
{
    ASSERT(wants_seat(w->phase));
    w->post = 0;
    seat_report_release(&w->reply);
    w->reply = *r;
    if (failure != NULL) {
        xfree(w->reply.refusal);
        w->reply.refusal = xstrdup(failure);
    } else if (r->granted != 0) {
        take_seat(w);
    }
}

/* Store the report that `c` has sent in response to our GET. Takes ownership of
 * *r. */
static void take_report(struct waiting *w, struct contact *c,
                        struct seat_report *r, const char *failure)
{
    if (failure != NULL) {
        (void)snprintf(c->failure, sizeof(c->failure), "%s", failure);
        seat_report_release(r);
    } else if (strcmp(r->url, c->url) != 0) {
        (void)snprintf(c->failure, sizeof(c->failure), "its process runs as %s",
                       r->url);
        seat_report_release(r);
    } else if (w->leader != NULL) {
        seat_leader_saw(w->leader, c->url, r);
    }
    if (c->seat != NULL &&
        (r->process != c->r.process || r->state != c->r.state ||
         (r->has_permission && !c->r.has_permission))) {
        waiting_doubt(w);
    }
    seat_report_release(&c->r);
    c->r = *r;
    c->known_call = c->call;
    c->call = 0;
    c->known_at = c->asked_at;
}

/* Warn when we first notice that `c` runs a release before 0.8. We may not be
 * waiting for that node, so no other message has to name it. */
static void note_release(struct waiting *w, struct contact *c, bool is_too_old)
{
    if (is_too_old && !c->is_too_old) {
        log_warn(w->cfg.lg, "%s runs an old release; " TOO_OLD, c->name);
    }
    c->is_too_old = is_too_old;
}

void waiting_answer(struct waiting *w, uint64_t call, struct bytes body,
                    const char *failure)
{
    struct seat_report r = {0};

    ASSERT(call != 0);
    w->has_news = true;
    if (failure == NULL && (seat_report_decode(body, &r) < 0 || r.state == 0)) {
        failure = "its response is malformed";
    }
    /* Releases before 0.8 leave out fields that we decide by, so their data
     * could look like none. We treat such a node as if it had not answered. It
     * then counts as one that may have data. */
    bool is_too_old = failure == NULL && !r.counts_writes;

    if (is_too_old) {
        seat_report_release(&r);
        failure = TOO_OLD;
    }
    if (call == w->post) {
        take_reply(w, &r, failure);
        return;
    }
    for_each_contact (c, &w->all) {
        if (c->call == call) {
            note_release(w, c, is_too_old);
            take_report(w, c, &r, failure);
            return;
        }
    }
    seat_report_release(&r);
}

/* --- ticks --- */

/* Open the node again after we have closed it on purpose. If we closed it for a
 * recovery, run the recovery first. */
static void reopen(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em = {{0}};

    ASSERT(w->phase == PHASE_RECOVERING || w->phase == PHASE_REOPENING);
    if (w->phase == PHASE_RECOVERING &&
        !waiting_check(w, in_place_run(w, &em), &em)) {
        return;
    }
    int rc = seat_dir_inspect(d, &em);

    if (rc == 0 && d->state == SEAT_DIR_EMPTY) {
        rc = errmsg_text(&em, ERR_NOT_FOUND, "the data is gone: start again");
    }
    if (waiting_check(w, rc, &em)) {
        waiting_use_directory(w);
    }
}

size_t waiting_vacant(const struct waiting *w)
{
    size_t n = 0;

    if (w->rn == NULL) {
        return 0;
    }
    for (size_t i = 0; i < roster_size(raftnode_roster(w->rn)); i++) {
        const char *url =
            addresses_dialed(w->rn, roster_at(raftnode_roster(w->rn), i).id);

        n += url != NULL && seat_list_find(w->cfg.list, url) != NULL;
    }
    return w->cfg.list->n - min_size(n, w->cfg.list->n);
}

/* Return whether we are the leader, but have been unable to commit for a long
 * time. That can happen if a voter has moved and needs a snapshot. We send the
 * snapshot to its old URL, and without it the voter cannot record its new
 * one. */
static bool is_stuck(struct waiting *w)
{
    uint64_t commit = raftnode_commit_index(w->rn);

    if (!raftnode_is_leader(w->rn) || commit != w->commit ||
        commit == raftnode_last_entry(w->rn).index) {
        w->commit = commit;
        w->commit_at = w->all.now;
    }
    return w->all.now - w->commit_at > waiting_timeouts(w, STUCK_TIMEOUTS);
}

void waiting_report_progress(struct waiting *w)
{
    uint64_t id = w->self->id;
    const char *why;

    w->st.lists_differ = seat_leader_lists_differ(w->leader);
    w->st.awaits_later = w->st.is_leaderless = false;
    if (raftnode_is_forming(w->rn) ||
        (raftnode_is_learner(w->rn, id) && !raftnode_is_copy(w->rn, id))) {
        waiting_say(w, CAUSE_VOTE, "waiting until %s",
                    id_list_contains(raftnode_voters(w->rn), id)
                        ? "the new members have caught up and vote"
                        : "this node has caught up and votes");
    } else {
        set_reason(w, CAUSE_NONE, "");
    }
    bool is_guest =
        raftnode_is_guest(w->rn, id) && raftnode_is_up_to_date(w->rn, &why);

    if (is_guest && !w->is_guest_logged) {
        log_info(w->cfg.lg,
                 "%s is a copy: it has no vote until it is in the leader's "
                 "--members",
                 w->all.self->name);
    }
    w->is_guest_logged = is_guest;
}

static void tick_running(struct waiting *w, enum seat_recover request)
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
    if (is_stuck(w) && waiting_vacant(w) > 0) {
        leaderless_follow_move(w);
        return;
    }
    waiting_report_progress(w);
}

void waiting_decide_closed(struct waiting *w, enum seat_recover request)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY && vfs_is_locked(d->files[SEAT_RESTORE])) {
        waiting_say(w, CAUSE_DATA, "waiting for the restore into %s",
                    d->cfg.data_dir);
        return;
    }
    /* Try the files again some time after a read error. The error may be
     * temporary, and the other nodes may need our data to elect a leader. */
    if (d->unreadable_rc == -EIO && w->post == 0 &&
        w->all.now >= w->reread_at &&
        waiting_check(w, seat_dir_set_unreadable(d, 0, "", &em), &em)) {
        waiting_use_directory(w);
    }
    /* Look at the directory again, because a volume may have been mounted, or
     * the operator may have deleted aside/. */
    if ((d->state == SEAT_DIR_EMPTY || d->state == SEAT_DIR_WORN) &&
        waiting_check(w, seat_dir_inspect(d, &em), &em) &&
        d->state != SEAT_DIR_EMPTY) {
        w->permitted_until = 0;
        waiting_use_directory(w);
    }
    if (w->phase == PHASE_EMPTY && w->all.now >= w->founding.look_at) {
        founding_look_at_archive(w, false);
    }
    if (!wants_seat(w->phase)) {
        return;
    }
    if (w->all.self->seat == NULL && !w->self->is_disputed) {
        waiting_say(w, CAUSE_LEFT,
                    "%s has left the cluster, and can be switched off: %s",
                    w->cfg.url, w->problem.text);
    } else if (d->state == SEAT_DIR_WORN) {
        waiting_say(w, CAUSE_DISK,
                    "replace this disk, or delete %s/aside to try again: %s",
                    d->cfg.data_dir, w->problem.text);
    } else {
        leaderless_decide(w, request);
    }
}

bool waiting_is_order_done(const struct waiting *w)
{
    if (w->rn != NULL) {
        return w->st.order == WAITING_OPEN;
    }
    return w->st.order == WAITING_CLOSE;
}

void waiting_tick(struct waiting *w)
{
    contacts_tick(&w->all);
    founding_poll_archive(w);
    permission_update(w);
    w->may_post |= w->all.now % (waiting_timeouts(w, 1) / 10 + 1) == 0;
    if (!waiting_is_order_done(w)) {
        return;
    }
    contacts_follow_up(&w->all);
    guard_tick(w);
    if (!waiting_is_order_done(w)) {
        return; /* guard_tick has just ordered the node to close */
    }
    if (w->rn != NULL) {
        tick_running(w, in_place_poll(w));
    } else if (wants_seat(w->phase)) {
        waiting_decide_closed(w, in_place_poll(w));
    } else {
        reopen(w);
    }
}

/* --- the process and its node --- */

struct waiting *waiting_new(const struct waiting_config *cfg)
{
    struct waiting *w = xcalloc(1, sizeof(*w));

    w->cfg = *cfg;
    contacts_init(&w->all, &w->cfg);
    w->self = &w->all.self->r;
    bool has_path = cfg->path != NULL && seat_report_allows(cfg->path);

    w->self->path = xstrdup(has_path ? cfg->path : "");
    (void)errmsg_text(&w->problem, 0, "%s has no data", w->all.self->name);
    reset_status(w, CAUSE_MEMBERS, w->problem.text);
    waiting_use_directory(w);
    if (w->phase == PHASE_EMPTY) {
        founding_begin(w);
    }
    return w;
}

void waiting_free(struct waiting *w)
{
    if (w == NULL) {
        return;
    }
    archive_search_release(&w->founding.search);
    contacts_release(&w->all);
    seat_leader_free(w->leader);
    seat_report_release(&w->reply);
    buf_release(&w->reason);
    buf_release(&w->recovery.answer);
    xfree(w->recovery.marks);
    xfree(w->moved.items);
    xfree(w);
}

const struct waiting_status *waiting_status(const struct waiting *w)
{
    return &w->st;
}

size_t waiting_arriving(const struct waiting *w, const char *urls[MEMBERS_MAX])
{
    return w->leader == NULL ? 0 : seat_leader_arriving(w->leader, urls);
}

uint64_t waiting_replacements(const struct waiting *w, const char *url)
{
    return w->leader == NULL ? 0 : seat_leader_replacements(w->leader, url);
}

void waiting_called(struct waiting *w, struct bytes from, bool is_raft)
{
    struct contact *c = contacts_meet(&w->all, from);
    bool is_harmless =
        c != NULL && (c->r.is_founding || sides_is_stranger(&w->all, &c->r));

    /* A node that sends raft messages has data, which may belong to our
     * cluster. So we put off creating a new one. */
    if (is_raft && !is_harmless) {
        w->called_at = w->all.now;
        waiting_doubt(w);
    }
    /* The caller may be hailing us, for example because it can now give us a
     * member id. */
    if (!is_raft && c != NULL) {
        c->has_called = w->may_post = w->has_news = true;
    }
}

void waiting_get(struct waiting *w, struct buf *out)
{
    describe_node(w);
    describe_losers(w);
    seat_report_encode(w->self, out);
}

int waiting_post(struct waiting *w, struct bytes body, bool may_be_guest,
                 struct buf *out)
{
    struct seat_verdict v = {.why = {"it does not run"}};
    struct seat_report r;

    if (seat_report_decode(body, &r) < 0) {
        return ERR_MALFORMED;
    }
    if (!r.counts_writes) {
        (void)errmsg_text(&v.why, 0, TOO_OLD);
    } else if (w->phase == PHASE_LOADING || w->phase == PHASE_COMPARING) {
        (void)errmsg_text(&v.why, 0, "the leader has just started");
    } else if (w->phase == PHASE_SERVING && sides_is_stranger(&w->all, &r)) {
        (void)errmsg_text(&v.why, 0, "the leader lists other machines");
    } else if (w->phase == PHASE_SERVING && w->leader != NULL) {
        seat_leader_ask(w->leader, &r, may_be_guest, &v);
    }
    /* If we gave our URL, the asker would repeat its request at once, and we
     * would look again. */
    if (v.needs_look) {
        contacts_ask_anonymously(&w->all,
                                 contacts_meet(&w->all, text_bytes(r.url)));
    }
    seat_report_release(&r);
    describe_node(w);
    r = *w->self;
    r.granted = v.id;
    r.refusal = v.why.text;
    r.is_held = v.is_held;
    seat_report_encode(&r, out);
    return 0;
}

static const char *name_in_list(const void *list, const char *url)
{
    return seat_list_name(list, url);
}

void waiting_configure(struct waiting *w, struct raftnode_config *cfg)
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
    cfg->seat = (struct raftnode_seat){.list = seat_list_hash(w->cfg.list),
                                       .is_listed = w->all.self->seat != NULL,
                                       .cluster = d->cluster,
                                       .name_at = name_in_list,
                                       .names = w->cfg.list};
}

void waiting_started(struct waiting *w, struct raftnode *rn)
{
    ASSERT(w->phase == PHASE_OPENING);
    ASSERT(w->rn == NULL);
    w->rn = rn;
    w->leader = seat_leader_new(rn, w->cfg.list, w->cfg.cluster_name);
    w->moved.n = 0;
    w->n_io_errors = 0;
    seat_report_release(&w->reply);
    waiting_enter(w, PHASE_LOADING);
    reset_status(w, CAUSE_NONE, "");
    guard_begin(w);
}

/* --- the end of a node --- */

/* Handle an error that kept the node from starting. We retry if it looks like a
 * bad sector, and keep the process running if the data is damaged. Any other
 * error is fatal. */
static void fail_start(struct waiting *w, int rc, const char *why)
{
    struct errmsg em;
    bool is_suspect = seat_dir_may_have_bad_sector(w->cfg.dir, rc);

    waiting_give_up(w, "", why);
    if (is_suspect && ++w->n_io_errors < BAD_SECTOR_TRIES) {
        waiting_enter(w, PHASE_REOPENING);
    } else if (is_suspect || rc == ERR_DAMAGED) {
        w->n_io_errors = 0;
        (void)waiting_check(
            w, seat_dir_set_unreadable(w->cfg.dir, rc, why, &em), &em);
    } else {
        (void)waiting_check(w, ERR_STOPPED, &w->problem);
    }
}

/* Handle the failure of a running node. The process keeps running if the log
 * has lost entries, or conflicts with the leader's. Any other failure is
 * fatal. */
static void fail_node(struct waiting *w, enum situation failure,
                      const char *why)
{
    struct errmsg em;

    waiting_give_up(w, "", why);
    if (failure == SITUATION_ENTRIES_LOST) {
        (void)waiting_check(w, seat_dir_mark_set_back(w->cfg.dir, why, &em),
                            &em);
    } else if (failure == SITUATION_ENTRIES_DIFFER) {
        w->self->is_disputed = true;
        waiting_say(w, CAUSE_CONFLICT, "%s; the files stay in place", why);
    } else {
        (void)waiting_check(w, ERR_STOPPED, &w->problem);
    }
}

void waiting_ended(struct waiting *w, int rc, const char *why)
{
    struct raftnode *rn = w->rn;

    describe_ended_node(w);
    seat_leader_free(w->leader);
    w->leader = NULL;
    w->rn = NULL;
    w->all.in_touch.n = 0;
    if (w->phase == PHASE_FAILED) {
        return;
    }
    if (rn == NULL) {
        fail_start(w, rc, why);
        return;
    }
    enum raftnode_condition end = raftnode_get_condition(rn, &why);

    if (end == RAFTNODE_REMOVED) {
        waiting_give_up(
            w, "this directory is out of date: its member was removed", "");
    } else if (end == RAFTNODE_FAILED) {
        fail_node(w, raftnode_get_failure(rn), why);
    } else if (end != RAFTNODE_RUNNING) {
        waiting_give_up(w, "", why);
    }
}
