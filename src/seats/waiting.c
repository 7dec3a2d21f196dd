/* Decides what a process with --members does, from its directory and from the
 * reports of the other nodes. Unless its node has a leader, it asks all of them
 * twice per election timeout.
 *
 *   from      to        when
 *   EMPTY     RUNNING   a leader grants the seat, or all are empty (founding.c)
 *   UNUSABLE  RUNNING   a leader grants the seat (waiting_answer)
 *   UNUSABLE  RUNNING   a read error has passed (tick_closed)
 *   RUNNING   UNUSABLE  damage or removal
 *   RUNNING   CLOSED    a listed node has another history (guard.c)
 *   CLOSED    RUNNING   that history is gone, or its leader grants the seat
 *   RUNNING   RUNNING   through CLOSED: a move, recovery or read error
 *
 * No step leads back to EMPTY. The founding relies on that. */

#include "src/seats/waiting.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/flag_names.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/services.h"
#include "src/seats/leader.h"
#include "src/seats/waiting_internal.h"

#define STUCK_TIMEOUTS  10 /* election timeouts without a commit */
#define REREAD_TIMEOUTS 60 /* between attempts to read a bad sector */

/* Compare two reasons, without the last writes, which may change all the time.
 */
static bool differ_in_words(const char *a, const char *b)
{
    const char *numbers = strstr(a, ": revision ");

    return (numbers != NULL ? strncmp(a, b, (size_t)(numbers - a))
                            : strcmp(a, b)) != 0;
}

/* Log --restart-hint if all members are empty and their settings keep them from
 * starting. A rolling update cannot bring new settings to such members, because
 * it waits until the first one is ready. */
static void maybe_log_restart_hint(const struct waiting *w)
{
    bool needs_settings = strcmp(w->st.word, "archive") == 0 ||
                          strcmp(w->st.word, "permission") == 0;

    if (needs_settings && w->cfg.restart_hint != NULL) {
        log_warn(w->cfg.lg,
                 "if you change a setting, restart all members together: %s",
                 w->cfg.restart_hint);
    }
}

void waiting_say(struct waiting *w, const char *word, const char *fmt, ...)
{
    struct errmsg old = w->st.reason;
    va_list ap;

    va_start(ap, fmt);
    (void)flag_names_format(w->st.reason.text, sizeof(old.text), fmt, ap);
    va_end(ap);
    w->st.word = word;
    if (w->all.now >= w->log_at ||
        differ_in_words(old.text, w->st.reason.text)) {
        log_warn(w->cfg.lg, "%s", w->st.reason.text);
        maybe_log_restart_hint(w);
        w->log_at = w->all.now + 60000 / w->cfg.tick_ms;
    }
}

/* --- this node and its directory --- */

bool waiting_check(struct waiting *w, int rc, const struct errmsg *em)
{
    if (rc < 0) {
        w->st = (struct waiting_status){WAITING_EXIT, "disk", .reason = *em};
    }
    return rc >= 0;
}

void waiting_give_up(struct waiting *w, const char *why, const char *detail)
{
    struct errmsg old = w->problem;

    w->self->state = SEAT_UNUSABLE;
    w->st.order = WAITING_CLOSE;
    w->is_recovering = w->has_moved = w->is_stopped = false;
    w->reread_at = w->all.now + waiting_timeouts(w, REREAD_TIMEOUTS);
    (void)errmsg_text(&w->problem, 0, "%s%s", why, detail);
    if (strcmp(old.text, w->problem.text) != 0) {
        log_warn(w->cfg.lg, "%s", w->problem.text);
    }
}

void waiting_use_directory(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct ancestor parent;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY) {
        return;
    }
    if (w->self->id != d->id) {
        guard_load(w);
    }
    if (seat_dir_read_parent(d, &parent)) {
        seat_report_add_ancestor(w->self, parent);
    }
    describe_nothing(w);
    w->self->id = d->id;
    w->self->cluster = d->cluster;
    w->self->state = SEAT_CLOSED;
    w->is_away = w->is_stopped = false;
    if (d->state != SEAT_DIR_USABLE) {
        waiting_give_up(w, d->damage.text, "");
    } else if (d->url[0] != '\0' && strcmp(d->url, w->cfg.url) != 0) {
        w->is_away = seat_list_find(w->cfg.list, d->url) == NULL;
        waiting_give_up(w,
                        w->is_away ? "this directory is from "
                                   : "this directory is a copy of ",
                        seat_list_name(w->cfg.list, d->url));
        w->self->state = w->is_away ? SEAT_CLOSED : SEAT_UNUSABLE;
        describe_files(w);
    } else if (d->url[0] != '\0' ||
               waiting_check(w, seat_dir_set_url(d, w->cfg.url, &em), &em)) {
        w->st = (struct waiting_status){WAITING_OPEN, "data",
                                        .reason = {"loading the data"}};
        w->post = w->replaced = 0;
        log_info(w->cfg.lg, "%s is member %" PRI_MEMBER, w->all.self->name,
                 d->id);
    }
}

void waiting_add_peer(struct waiting *w, uint64_t id, const char *url)
{
    w->peers = xrealloc_array(w->peers, w->n_peers + 1, sizeof(*w->peers));
    size_t i = w->n_peers++;

    for (; i > 0 && w->peers[i - 1].id > id; i--) {
        w->peers[i] = w->peers[i - 1];
    }
    w->peers[i] = (struct raftnode_peer){id, url};
}

/* --- responses of other nodes --- */

/* A founder learns the id of its cluster after it has created its files. Record
 * the id, because only the files of another cluster are kept for good. */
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

/* Create the directories for the id that a leader has sent in w->reply. */
static void take_seat(struct waiting *w)
{
    const struct seat_report *r = &w->reply;
    const struct seat *own = seat_list_find(&r->members, w->cfg.url);
    struct errmsg em;

    w->n_peers = 0;
    for (size_t i = 0; i < r->members.n; i++) {
        if (r->members.items[i].url[0] != '\0') {
            waiting_add_peer(w, r->members.items[i].id,
                             r->members.items[i].url);
        }
    }
    /* A directory with only one member would found a cluster. */
    if (w->n_peers < 2 || own == NULL || own->id != r->granted ||
        !report_may_yield(w->self, r) || !record_cluster(w)) {
        return;
    }
    (void)errmsg_text(&em, 0, " in place of member %" PRI_MEMBER, w->replaced);
    log_info(w->cfg.lg, "%s; it joins as member %" PRI_MEMBER "%s",
             w->problem.text, r->granted,
             w->replaced != 0 && w->replaced != r->granted ? em.text : "");
    if (waiting_check(w,
                      seat_dir_begin(w->cfg.dir, r->granted, &r->cluster,
                                     w->peers, w->n_peers, &em),
                      &em)) {
        waiting_use_directory(w);
        guard_inherit(w, r);
        w->is_unsaved = true;
    }
}

void waiting_answer(struct waiting *w, uint64_t call, struct bytes body,
                    const char *failure)
{
    struct seat_report r = {0};

    if (failure == NULL && (seat_report_decode(body, &r) < 0 || !r.state)) {
        failure = "its response is malformed";
    }
    if (call == w->post && w->st.order == WAITING_CLOSE) {
        w->post = 0;
        seat_report_release(&w->reply);
        w->reply = r;
        if (failure != NULL) {
            xfree(w->reply.refusal);
            w->reply.refusal = xstrdup(failure);
        } else if (r.granted != 0) {
            take_seat(w);
        }
        return;
    }
    for_each_contact (c, &w->all) {
        if (c->call != call) {
            continue;
        }
        if (failure != NULL || strcmp(r.url, c->url) != 0) {
            (void)snprintf(c->failure, sizeof(c->failure), "%s%s",
                           failure ? failure : "its process runs as ",
                           failure ? "" : r.url);
            seat_report_release(&r);
        } else if (w->leader != NULL) {
            seat_leader_saw(w->leader, c->url, &r);
        }
        if (c->seat != NULL &&
            (r.process != c->r.process || r.state != c->r.state)) {
            w->doubted_at = w->all.now;
        }
        seat_report_release(&c->r);
        c->r = r;
        c->call = 0;
        c->known_at = c->asked_at;
        return;
    }
    seat_report_release(&r);
}

/* --- ticks --- */

/* Open the node again, which was closed with usable data. */
static void reopen(struct waiting *w)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em = {{0}};
    int rc = w->is_recovering ? in_place_run(w, &em) : 0;

    rc = rc < 0 ? rc : seat_dir_inspect(d, &em);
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

/* Return whether this node leads, but commits nothing. A voter that has moved
 * cannot record its URL if it needs a snapshot, which goes to the old one. */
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

static void tick_running(struct waiting *w, enum seat_recover request)
{
    uint64_t id = w->self->id;
    const char *why;

    if (!w->holds_clients) {
        seat_leader_tick(w->leader);
    }
    if (raftnode_is_cut_off(w->rn)) {
        leaderless_decide(w, request);
        return;
    }
    if (is_stuck(w) && waiting_vacant(w) > 0) {
        leaderless_follow_move(w);
        return;
    }
    w->st.lists_differ = seat_leader_lists_differ(w->leader);
    w->st.awaits_later = w->st.is_leaderless = false;
    if (raftnode_is_forming(w->rn) ||
        (raftnode_is_learner(w->rn, id) && !raftnode_is_copy(w->rn, id))) {
        waiting_say(w, "vote",
                    "waiting until the new members have caught up and vote");
    } else {
        w->st.word = "";
        w->st.reason.text[0] = '\0';
    }
    bool is_guest =
        raftnode_is_guest(w->rn, id) && raftnode_is_up_to_date(w->rn, &why);

    if (is_guest && !w->is_guest_logged) {
        log_info(w->cfg.lg,
                 "%s is a guest: it has no vote until it is in the leader's "
                 "--members",
                 w->all.self->name);
    }
    w->is_guest_logged = is_guest;
}

static void tick_closed(struct waiting *w, enum seat_recover request)
{
    struct seat_dir *d = w->cfg.dir;
    struct errmsg em;

    if (d->state == SEAT_DIR_EMPTY && vfs_is_locked(d->files[SEAT_RESTORE])) {
        waiting_say(w, "data", "waiting for the restore into %s",
                    d->cfg.data_dir);
        return;
    }
    /* A read error may pass, and the others may need this data for a leader. */
    if (d->unreadable_rc == -EIO && w->post == 0 &&
        w->all.now >= w->reread_at &&
        waiting_check(w, seat_dir_set_unreadable(d, 0, "", &em), &em)) {
        waiting_use_directory(w);
    }
    /* A volume may have been mounted, or a person may have deleted aside/. */
    if ((d->state == SEAT_DIR_EMPTY || d->state == SEAT_DIR_WORN) &&
        waiting_check(w, seat_dir_inspect(d, &em), &em)) {
        waiting_use_directory(w);
    }
    if (w->self->state == SEAT_EMPTY && w->all.now >= w->archive_at) {
        founding_look_at_archive(w, false);
    }
    if (w->st.order != WAITING_CLOSE) {
        return;
    }
    if (w->all.self->seat == NULL && !w->self->is_disputed) {
        waiting_say(w, "left",
                    "%s has left the cluster, and can be switched off: %s",
                    w->cfg.url, w->problem.text);
    } else if (d->state == SEAT_DIR_WORN) {
        waiting_say(w, "disk",
                    "replace this disk, or delete %s/aside to try again: %s",
                    d->cfg.data_dir, w->problem.text);
    } else {
        leaderless_decide(w, request);
    }
}

void waiting_tick(struct waiting *w)
{
    contacts_tick(&w->all);
    founding_poll_archive(w);
    if (w->st.order != (w->rn != NULL ? WAITING_OPEN : WAITING_CLOSE)) {
        return; /* the order is not carried out yet */
    }
    guard_tick(w);
    if (w->rn != NULL) {
        if (!w->is_stopped) {
            tick_running(w, in_place_poll(w));
        }
    } else if (w->self->state == SEAT_CLOSED && !w->is_away && !w->is_stopped) {
        reopen(w);
    } else {
        tick_closed(w, in_place_poll(w));
    }
}

/* --- the process and its node --- */

struct waiting *waiting_new(const struct waiting_config *cfg)
{
    struct waiting *w = xcalloc(1, sizeof(*w));

    w->cfg = *cfg;
    contacts_init(&w->all, &w->cfg);
    w->self = &w->all.self->r;
    w->self->path = xstrdup(
        cfg->path != NULL && seat_report_allows(cfg->path) ? cfg->path : "");
    (void)errmsg_text(&w->problem, 0, "%s has no data", w->all.self->name);
    w->st =
        (struct waiting_status){WAITING_CLOSE, "members", .reason = w->problem};
    waiting_use_directory(w);
    if (w->self->state == SEAT_EMPTY) {
        founding_begin(w);
    }
    return w;
}

void waiting_free(struct waiting *w)
{
    if (w == NULL) {
        return;
    }
    archive_state_release(&w->old.state);
    contacts_release(&w->all);
    seat_leader_free(w->leader);
    seat_report_release(&w->reply);
    xfree(w->peers);
    xfree(w);
}

const struct waiting_status *waiting_status(const struct waiting *w)
{
    return &w->st;
}

uint64_t waiting_replacements(const struct waiting *w, const char *url)
{
    return w->leader == NULL ? 0 : seat_leader_replacements(w->leader, url);
}

void waiting_called(struct waiting *w, struct bytes from, bool is_raft)
{
    const struct contact *c = contacts_meet(&w->all, from);
    bool has_no_writes = c != NULL && c->r.is_founding;

    if (is_raft && !has_no_writes) {
        w->doubted_at = w->all.now;
    }
}

void waiting_get(struct waiting *w, struct buf *out)
{
    describe_node(w);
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
    if (w->leader != NULL && w->holds_clients) {
        (void)errmsg_text(&v.why, 0, "the leader has just started");
    } else if (w->leader != NULL && w->st.order == WAITING_OPEN) {
        seat_leader_ask(w->leader, &r, may_be_guest, &v);
    }
    if (v.needs_look) {
        contacts_ask(&w->all, contacts_meet(&w->all, text_bytes(r.url)));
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

void waiting_configure(struct waiting *w, struct raftnode_config *cfg)
{
    const struct seat_dir *d = w->cfg.dir;

    if (!w->has_moved) {
        w->n_peers = 0;
        waiting_add_peer(w, d->id, w->cfg.url);
    }
    /* Founders of --cluster have no recorded URL. They announce it as after a
     * move, because no other list has it now. */
    cfg->is_moved = w->has_moved || d->n_members == 0;
    cfg->cluster = cfg->is_moved ? w->peers : d->members;
    cfg->n_cluster = cfg->is_moved ? w->n_peers : d->n_members;
    cfg->id = d->id;
    cfg->join = d->n_members != 1;
    cfg->goes_by_data = cfg->can_be_dialed = true;
    cfg->seat = (struct raftnode_seat){.list = seat_list_hash(w->cfg.list),
                                       .is_listed = w->all.self->seat != NULL,
                                       .cluster = d->cluster};
}

void waiting_started(struct waiting *w, struct raftnode *rn)
{
    w->rn = rn;
    w->leader = seat_leader_new(rn, w->cfg.list, w->cfg.cluster_name);
    w->self->state = SEAT_RUNNING;
    w->has_moved = false;
    w->is_restored = machine_awaits_revision(rn);
    guard_begin(w);
    w->n_io_errors = 0;
    w->st = (struct waiting_status){WAITING_OPEN, .word = ""};
    seat_report_release(&w->reply);
}

void waiting_ended(struct waiting *w, int rc, const char *why)
{
    enum raftnode_condition end =
        w->rn == NULL ? RAFTNODE_FAILED : raftnode_get_condition(w->rn, &why);
    enum situation failure =
        w->rn == NULL ? SITUATION_STORAGE_ERROR : raftnode_get_failure(w->rn);
    struct errmsg em;

    /* The only voter may have confirmed writes since its disk was set back. */
    if (failure == SITUATION_ENTRIES_LOST && !raftnode_is_replaying(w->rn) &&
        votes_alone(w->rn)) {
        failure = SITUATION_ENTRIES_DIFFER;
    }
    describe_node(w);
    seat_leader_free(w->leader);
    w->leader = NULL;
    w->rn = NULL;
    w->self->leader = 0;
    w->self->is_serving = false;
    if (end == RAFTNODE_RUNNING || w->st.order == WAITING_EXIT) {
        return;
    }
    waiting_give_up(
        w, end == RAFTNODE_REMOVED ? "this directory is out of date: " : "",
        why);
    bool is_suspect = seat_dir_may_have_bad_sector(w->cfg.dir, rc);

    if (is_suspect && ++w->n_io_errors < BAD_SECTOR_TRIES) {
        w->self->state = SEAT_CLOSED; /* the next tick opens the node again */
    } else if (is_suspect || rc == ERR_DAMAGED) {
        w->n_io_errors = 0;
        (void)waiting_check(
            w, seat_dir_set_unreadable(w->cfg.dir, rc, why, &em), &em);
    } else if (failure == SITUATION_ENTRIES_LOST) {
        describe_nothing(w);
        (void)waiting_check(w, seat_dir_set_damaged(w->cfg.dir, why, &em), &em);
    } else if (failure == SITUATION_ENTRIES_DIFFER) {
        w->self->is_disputed = true;
        waiting_say(w, "cluster", "%s; the files stay in place", why);
    } else if (end == RAFTNODE_FAILED) {
        (void)waiting_check(w, ERR_STOPPED, &w->problem);
    }
}
