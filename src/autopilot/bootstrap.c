/* Creates ("founds") a cluster when all nodes are empty.
 *
 * Each node first checks whether its archive has data from an earlier cluster
 * of these members. If so, it objects to a new cluster in its report. If nobody
 * objects, the first node in --members creates an empty cluster. Usually it
 * waits for `raftexample init` first (init_permission.c), because nodes whose
 * volumes are missing look just like new ones. With --if-empty restore, the
 * node with the newest archive restores it instead.
 *
 * Reports arrive at different times, so one round of them does not prove that
 * all nodes were empty at the same moment. The founder therefore waits for a
 * second round. */

#include "proto/init.h"
#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/autopilot/supervisor_internal.h"

/* Both are in election timeouts. We wait FOUND_TIMEOUTS before we ask the other
 * nodes to confirm that they are empty, and also between two searches of the
 * archive. After a search that had to replay the archive, we wait
 * RESTORE_TIMEOUTS instead. */
#define FOUND_TIMEOUTS   3
#define RESTORE_TIMEOUTS 60

/* --- our own archive --- */

/* Tell the other nodes, through our report, that they must not create an empty
 * cluster. `why` is the reason, or NULL to withdraw the objection. `restores`
 * says whether we are willing to restore our archive instead. */
static void object(struct supervisor *w, const char *why, bool restores)
{
    xfree(w->self->refusal);
    w->self->refusal = xstrdup(why);
    w->self->restores = restores;
}

/* Copy the result of our latest search of the archive into our report. */
static void report_look(struct supervisor *w)
{
    const struct archive_search *s = &w->founding.search;

    switch (s->result) {
    case ARCHIVE_SEARCH_NONE:
        object(w, nullptr, false);
        w->self->archived = (struct archived_state){};
        return;
    case ARCHIVE_SEARCH_UNKNOWN:
    case ARCHIVE_SEARCH_UNUSABLE:
        object(w, s->why, false);
        w->self->archived = (struct archived_state){.is_unknown = true};
        return;
    case ARCHIVE_SEARCH_FOUND:
        object(w, s->why, s->may_restore);
        /* A search that loads the data does not fill in s->plan, so we keep
         * reporting the previous values. */
        if (!s->needs_state) {
            w->self->archived = (struct archived_state){.point = s->plan.last,
                                                        .until = s->plan.until};
        }
        return;
    }
    UNREACHABLE();
}

static void end_look(struct supervisor *w)
{
    struct bootstrap *f = &w->founding;
    uint64_t pause = f->search.has_replayed ? RESTORE_TIMEOUTS : FOUND_TIMEOUTS;

    ASSERT(f->is_looking);
    f->is_looking = false;
    f->look_at = w->all.now + supervisor_timeouts(w, pause);
    if (w->phase == PHASE_EMPTY) {
        report_look(w);
    }
}

void bootstrap_poll_archive(struct supervisor *w)
{
    struct bootstrap *f = &w->founding;

    if (f->is_looking &&
        __atomic_load_n(&f->search.is_done, __ATOMIC_ACQUIRE)) {
        end_look(w);
    }
    /* Once the node has data, free the state that we loaded from the archive,
     * because it may be large. */
    if (!f->is_looking && w->phase != PHASE_EMPTY) {
        archive_state_release(&f->search.state);
    }
}

void bootstrap_look_at_archive(struct supervisor *w, bool needs_state)
{
    const struct seat_dir_config *d = &w->cfg.dir->cfg;
    struct bootstrap *f = &w->founding;

    if (f->is_looking || w->cfg.archive == nullptr) {
        return;
    }
    archive_search_release(&f->search);
    f->search = (struct archive_search){
        .fs = d->archive_fs != nullptr ? d->archive_fs : d->fs,
        .archive = w->cfg.archive,
        .keys = w->cfg.archive_keys,
        .list = w->cfg.list,
        .url = w->cfg.url,
        .may_restore = w->cfg.may_restore,
        .needs_state = needs_state,
    };
    if (w->cfg.rules != nullptr) {
        f->search.rules = *w->cfg.rules;
    }
    f->is_looking = true;
    if (w->cfg.run_aside != nullptr) {
        w->cfg.run_aside(archive_search_run, &f->search);
        return;
    }
    archive_search_run(&f->search);
    bootstrap_poll_archive(w);
}

void bootstrap_begin(struct supervisor *w)
{
    if (w->cfg.archive != nullptr) {
        object(w, "waiting for a response from its archive", false);
        w->self->archived.is_unknown = true;
        bootstrap_look_at_archive(w, false);
    }
}

/* --- creating the cluster --- */

/* Log any warnings from reading the archive, for example about files that are
 * not encrypted. */
static void log_archive_notes(const struct supervisor *w)
{
    for (struct bytes rest = buf_bytes(&w->founding.search.state.notes);
         rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        log_warn(w->cfg.lg, "archive: %.*s", (int)line.len,
                 (const char *)line.data);
    }
}

/* Start the node on the directory that we have just written. If writing failed
 * with `rc`, end the process instead. */
static void start_member(struct supervisor *w, int rc, const struct errmsg *em)
{
    if (supervisor_check(w, rc, em)) {
        log_archive_notes(w);
        supervisor_use_directory(w);
    }
    /* Free the state from the archive now, before the node loads a second copy
     * from disk. */
    bootstrap_poll_archive(w);
}

static void found_empty_cluster(struct supervisor *w)
{
    struct raftnode_peer self = {1, w->cfg.url};
    struct cluster_identity none = {};
    struct errmsg em;

    start_member(w, seat_dir_begin(w->cfg.dir, self.id, &none, &self, 1, &em),
                 &em);
}

static bool has_read_state(const struct bootstrap *f)
{
    return !f->is_looking && f->search.state.store != nullptr;
}

/* Restore our archive. Reading it can take minutes, so the first call only
 * starts that. We are called again on every tick for as long as all nodes stay
 * empty, and we write the data once it has been read. */
static void restore_archive(struct supervisor *w)
{
    const struct bootstrap *f = &w->founding;
    struct errmsg em;

    if (!has_read_state(f)) {
        bootstrap_look_at_archive(w, true);
    }
    if (!has_read_state(f)) {
        return;
    }
    start_member(
        w, seat_dir_restore(w->cfg.dir, w->cfg.url, &f->search.state, &em),
        &em);
}

static void explain_founder(struct supervisor *w, const struct contact *founder)
{
    size_t n = w->cfg.list->n;

    if (founder->r.restores) {
        supervisor_say(w, CAUSE_FOUNDER,
                       "all %zu members are empty: %s is restoring a cluster",
                       n, founder->name);
    } else if (w->cfg.may_restore) {
        /* The operator expects a restore, and may have mistyped the path. */
        supervisor_say(w, CAUSE_FOUNDER,
                       "all %zu members are empty: %s is creating a cluster, "
                       "because no data of these peer URLs is in %s",
                       n, founder->name, w->cfg.archive);
    } else {
        supervisor_say(w, CAUSE_FOUNDER,
                       "all %zu members are empty: %s is creating a cluster", n,
                       founder->name);
    }
}

/* Return the first tick at which we may ask the nodes to confirm that they are
 * empty. We normally leave a pause before that second round, in which a node
 * with data that is missing from our --members can call us. After `raftexample
 * init`, we only pause if one has called, or if we have just started: such a
 * node calls twice per election timeout. */
static uint64_t find_end_of_pause(const struct supervisor *w,
                                  const struct census *s,
                                  const struct contact *founder)
{
    uint64_t pause = supervisor_timeouts(w, FOUND_TIMEOUTS);
    uint64_t last = w->cfg.election_ticks / 2 + 1;

    if (!s->is_permitted || founder->r.restores) {
        last = w->doubted_at + pause;
    } else if (w->called_at != 0) {
        last = w->called_at + pause;
    }
    return last + 1;
}

/* Once the pause is over, ask each node that has not confirmed yet that it is
 * empty. Returns whether all have. */
static bool run_second_round(struct supervisor *w, const struct census *s,
                             const struct contact *founder)
{
    uint64_t from = find_end_of_pause(w, s, founder);
    bool is_complete = true;

    if (w->all.now < from) {
        return false;
    }
    for (struct contact *c = w->all.self->next; c != nullptr; c = c->next) {
        if (c->known_at < from || c->known_call <= w->doubted_call) {
            contacts_ask(&w->all, c);
            is_complete = false;
        }
    }
    return is_complete;
}

/* Wait for `founder` to create the cluster. If we are the founder, we go ahead
 * once all nodes have confirmed for a second time that they are empty. */
static void await_founder(struct supervisor *w, const struct census *s,
                          const struct contact *founder)
{
    ASSERT(!founder->r.is_copy);
    explain_founder(w, founder);
    if (founder != w->all.self || !run_second_round(w, s, founder)) {
        return;
    }
    if (founder->r.restores) {
        restore_archive(w);
    } else {
        found_empty_cluster(w);
    }
}

/* --- finding the newest archive --- */

/* When all nodes are empty, we must choose which of them restores its archive.
 * The choice matters because each machine may have its own archive directory,
 * and a machine that was down lacks the latest writes. All nodes see the same
 * reports, so they make the same choice.
 *
 * We compare the archives by their last revision. That works even across
 * clusters, because a restored cluster continues at a higher revision.
 *
 * One archive may have a lower revision than another, but a clearly later time.
 * Then a machine was rolled back, or the clusters are unrelated, and the
 * operator has to choose. */

/* Each field is NULL if there is no such node. We may only restore if `chosen`
 * is set, and both `unknown` and `rival` are NULL. */
struct restorer {
    const struct contact *newest;  /* its archive has the highest revision */
    const struct contact *chosen;  /* first node that can restore that state */
    const struct contact *unknown; /* cannot tell what its archive holds */
    /* Its archive ends at a lower revision than `newest`, but at a later
     * time. */
    const struct contact *rival;
};

/* The machines' clocks may differ, so we ignore differences of up to this many
 * seconds. */
#define TOLERANCE_S 5

static bool is_listed_and_empty(const struct contact *c)
{
    return c->seat != nullptr && c->r.state == SEAT_EMPTY;
}

static bool has_archived(const struct contact *c)
{
    return is_listed_and_empty(c) && c->r.archived.point.revision != 0;
}

static bool has_newer_archive(const struct contact *c,
                              const struct contact *other)
{
    const struct archived_state *a = &c->r.archived;
    const struct archived_state *b = &other->r.archived;

    if (a->point.revision != b->point.revision) {
        return a->point.revision > b->point.revision;
    }
    /* Changes to users do not raise the revision, so we break a tie by the
     * time. */
    if (a->until != b->until) {
        return a->until > b->until;
    }
    return c->seat < other->seat;
}

static bool is_clearly_later(int64_t second, int64_t other)
{
    return other > 0 && second > other && second - other > TOLERANCE_S;
}

static const struct contact *find_newest(struct contacts *all)
{
    const struct contact *newest = nullptr;

    for_each_contact (c, all) {
        if (!has_archived(c)) {
            continue;
        }
        if (newest == nullptr || has_newer_archive(c, newest)) {
            newest = c;
        }
    }
    return newest;
}

/* Compare the archive of `c` with the newest one, and update r->chosen or
 * r->rival. Several nodes may have the newest state, for example if they share
 * a bucket. We choose the first of them that is allowed to restore. */
static void compare_with_newest(struct restorer *r, const struct contact *c)
{
    ASSERT(r->newest != nullptr);
    const struct archived_state *newest = &r->newest->r.archived;

    if (!point_equal(c->r.archived.point, newest->point)) {
        if (is_clearly_later(c->r.archived.until, newest->until)) {
            r->rival = c;
        }
        return;
    }
    if (!c->r.restores || c->r.is_copy) {
        return;
    }
    if (r->chosen == nullptr || c->seat < r->chosen->seat) {
        r->chosen = c;
    }
}

static struct restorer find_restorer(struct contacts *all)
{
    struct restorer r = {.newest = find_newest(all)};

    for_each_contact (c, all) {
        if (is_listed_and_empty(c) && c->r.archived.is_unknown) {
            r.unknown = c;
        }
        if (has_archived(c)) {
            compare_with_newest(&r, c);
        }
    }
    return r;
}

/* --- choosing the founder --- */

static void explain_objection(struct supervisor *w, const struct contact *c)
{
    supervisor_say(w, CAUSE_ARCHIVE, "all members are empty; %s: %s", c->name,
                   c->r.refusal);
}

static void explain_no_permission(struct supervisor *w)
{
    if (w->cfg.may_restore) {
        supervisor_say(w, CAUSE_PERMISSION,
                       INIT_ALL_EMPTY "; no data of these peer URLs is in %s",
                       w->cfg.archive);
    } else {
        supervisor_say(w, CAUSE_PERMISSION, INIT_ALL_EMPTY);
    }
}

static void explain_other_list(struct supervisor *w, const struct contact *c)
{
    AUTO_BUF list = {};

    seat_list_print(&c->r.list, &list);
    supervisor_say(w, CAUSE_LISTS,
                   "%s has another --members or --cluster-name: %s", c->name,
                   buf_cstr(&list));
}

static void explain_rival(struct supervisor *w, const struct restorer *r)
{
    AUTO_BUF commands = {};

    archive_search_put_command(&commands, r->newest->url, w->cfg.archive_keys);
    buf_append_str(&commands, ", or ");
    archive_search_put_command(&commands, r->rival->url, w->cfg.archive_keys);
    supervisor_say(w, CAUSE_ARCHIVE,
                   "all members are empty, and the archives of %s and %s have "
                   "different timelines. Compare them with raftexample "
                   "archive, stop one of these nodes, and run there %s",
                   r->newest->name, r->rival->name, buf_cstr(&commands));
}

static void explain_unable(struct supervisor *w, const struct contact *newest,
                           const struct contact *founder)
{
    AUTO_BUF command = {};

    archive_search_put_command(&command, founder->url, w->cfg.archive_keys);
    supervisor_say(
        w, CAUSE_ARCHIVE,
        "all members are empty, and %s has the newest archive, but has "
        "--copy or lacks --if-empty restore. Copy its archive to %s, "
        "stop that node, and run there %s",
        newest->name, founder->name, buf_cstr(&command));
}

static void decide_restore(struct supervisor *w, const struct census *s,
                           const struct restorer *r)
{
    ASSERT(r->newest != nullptr);
    if (r->unknown != nullptr) {
        explain_objection(w, r->unknown);
        return;
    }
    if (r->rival != nullptr) {
        explain_rival(w, r);
        return;
    }
    if (r->chosen == nullptr) {
        explain_unable(w, r->newest, s->founder);
        return;
    }
    /* If we chose a different node before, that node may have started to
     * restore in the meantime. So all nodes have to confirm again that they are
     * empty. */
    if (w->founding.restorer != r->chosen->seat) {
        w->founding.restorer = r->chosen->seat;
        supervisor_doubt(w);
    }
    await_founder(w, s, r->chosen);
}

/* Return whether we should compare the archives to choose the node that creates
 * the cluster. `first` is the node that would create it by default. We do not
 * compare if there is nothing to restore, or if `first` forbids a restore. Nor
 * can we if `first` wants to restore, but does not say how far its archive
 * goes. */
static bool goes_by_archives(const struct seat_report *first,
                             const struct restorer *r)
{
    bool objects = first->refusal != nullptr && first->refusal[0] != '\0';

    if (!objects) {
        return r->chosen != nullptr;
    }
    return first->restores && first->archived.point.revision != 0;
}

void bootstrap_decide(struct supervisor *w, const struct census *s)
{
    struct restorer r = find_restorer(&w->all);

    if (s->differs != nullptr) {
        explain_other_list(w, s->differs);
    } else if (s->founder == nullptr) {
        supervisor_say(w, CAUSE_LISTS,
                       "all members have --copy, so none can create a cluster");
    } else if (goes_by_archives(&s->founder->r, &r)) {
        decide_restore(w, s, &r);
    } else if (s->objector != nullptr && !s->founder->r.restores) {
        explain_objection(w, s->objector);
    } else if (s->awaits_init && !s->is_permitted && !s->founder->r.restores) {
        /* The second round must come after the permission, because a node may
         * have got its volume back just before. */
        supervisor_doubt(w);
        explain_no_permission(w);
    } else {
        await_founder(w, s, s->founder);
    }
}
