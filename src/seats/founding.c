/* If all nodes are empty, one of them begins a cluster. Each node can object in
 * its report: because of --if-empty wait, or because its archive may have the
 * data of these members. The first seat founds an empty cluster, and the one
 * with the newest archive restores it (restorer.h). */

#include "src/base/alloc.h"
#include "src/seats/restorer.h"
#include "src/seats/waiting_internal.h"
#include "src/base/log.h"
#include "src/base/text.h"

/* In election timeouts: the time between the two rounds of a founding, and
 * between two attempts to restore an archive. */
#define FOUND_TIMEOUTS   3
#define RESTORE_TIMEOUTS 60

/* Put into our report why no cluster may be founded, or NULL. */
static void object(struct waiting *w, const char *why, bool restores)
{
    xfree(w->self->refusal);
    w->self->refusal = xstrdup(why);
    w->self->restores = restores;
}

static void report_look(struct waiting *w)
{
    const struct old_cluster *o = &w->founding.old;
    bool is_found = o->result == OLD_CLUSTER_FOUND;
    bool is_none = o->result == OLD_CLUSTER_NONE;

    object(w, is_none ? NULL : o->why.text, is_found && o->may_restore);
    if (!is_found) {
        w->self->archived = (struct archived_state){.is_unknown = !is_none};
    } else if (!o->needs_state) {
        w->self->archived = (struct archived_state){.point = o->plan.last,
                                                    .until = o->plan.until};
    }
}

void founding_poll_archive(struct waiting *w)
{
    const struct old_cluster *o = &w->founding.old;

    if (w->founding.is_looking &&
        __atomic_load_n(&o->is_done, __ATOMIC_ACQUIRE)) {
        uint64_t pause = o->has_replayed ? RESTORE_TIMEOUTS : FOUND_TIMEOUTS;

        w->founding.is_looking = false;
        w->founding.look_at = w->all.now + waiting_timeouts(w, pause);
        if (w->phase == PHASE_EMPTY) {
            report_look(w);
        }
    }
    if (!w->founding.is_looking && w->phase != PHASE_EMPTY) {
        archive_state_release(&w->founding.old.state);
    }
}

void founding_look_at_archive(struct waiting *w, bool needs_state)
{
    const struct seat_dir_config *d = &w->cfg.dir->cfg;

    if (w->founding.is_looking || w->cfg.archive == NULL ||
        w->cfg.if_empty == IF_EMPTY_WAIT) {
        return;
    }
    archive_state_release(&w->founding.old.state);
    w->founding.old =
        (struct old_cluster){.fs = d->archive_fs ? d->archive_fs : d->fs,
                             .archive = w->cfg.archive,
                             .keys = w->cfg.archive_keys,
                             .list = w->cfg.list,
                             .url = w->cfg.url,
                             .may_restore = w->cfg.if_empty == IF_EMPTY_RESTORE,
                             .needs_state = needs_state};
    w->founding.is_looking = true;
    if (w->cfg.run_aside != NULL) {
        w->cfg.run_aside(old_cluster_find, &w->founding.old);
    } else {
        old_cluster_find(&w->founding.old);
        founding_poll_archive(w);
    }
}

void founding_begin(struct waiting *w)
{
    if (w->cfg.if_empty == IF_EMPTY_WAIT) {
        object(w, "--if-empty wait forbids a new cluster", false);
    } else if (w->cfg.archive != NULL) {
        object(w, "waiting for a response from its archive", false);
        w->self->archived.is_unknown = true;
        founding_look_at_archive(w, false);
    }
}

/* Log the reader's warnings, such as that files are not encrypted. */
static void log_archive_notes(const struct waiting *w)
{
    for (struct bytes rest = buf_bytes(&w->founding.old.state.notes);
         rest.len > 0;) {
        struct bytes line = text_cut(&rest, '\n');

        log_warn(w->cfg.lg, "archive: %.*s", (int)line.len,
                 (const char *)line.data);
    }
}

/* Begin a cluster of one, empty or from the archive. The caller repeats this
 * until the archive has been read, unless a node has got data meanwhile. */
static void found(struct waiting *w, bool restores)
{
    struct raftnode_peer self = {1, w->cfg.url};
    struct cluster_identity none = {0};
    struct errmsg em;
    int rc;

    if (restores && !w->founding.is_looking &&
        w->founding.old.state.store == NULL) {
        founding_look_at_archive(w, true);
    }
    if (restores &&
        (w->founding.is_looking || w->founding.old.state.store == NULL)) {
        return;
    }
    rc = restores ? seat_dir_restore(w->cfg.dir, self.url,
                                     &w->founding.old.state, &em)
                  : seat_dir_begin(w->cfg.dir, 1, &none, &self, 1, &em);
    if (waiting_check(w, rc, &em)) {
        log_archive_notes(w);
        waiting_use_directory(w);
    }
    founding_poll_archive(
        w); /* frees the state before the node loads it again */
}

static void explain_objection(struct waiting *w, const struct contact *c)
{
    waiting_say(w, w->cfg.if_empty == IF_EMPTY_WAIT ? "permission" : "archive",
                "all members are empty; %s: %s", c->name, c->r.refusal);
}

/* Wait for `founder`. If that is this node, begin after the second round. */
static void await_founder(struct waiting *w, const struct survey *s,
                          const struct contact *founder)
{
    bool restores = founder->r.restores;
    bool finds_none = !restores && w->cfg.if_empty == IF_EMPTY_RESTORE;

    waiting_say(
        w, "founder", "all %zu members are empty: %s is %s a cluster%s%s",
        w->cfg.list->n, founder->name, restores ? "restoring" : "creating",
        finds_none ? ", because no data of these peer URLs is in " : "",
        finds_none ? w->cfg.archive : "");
    if (founder == w->all.self &&
        s->known_at > w->doubted_at + waiting_timeouts(w, FOUND_TIMEOUTS)) {
        found(w, restores);
    }
}

static void explain_rival(struct waiting *w, const struct restorer *r)
{
    struct buf commands = {0};

    old_cluster_put_command(&commands, r->newest->url, w->cfg.archive_keys);
    (void)buf_append_str(&commands, ", or ");
    old_cluster_put_command(&commands, r->rival->url, w->cfg.archive_keys);
    waiting_say(w, "archive",
                "all members are empty, and the archives of %s and %s have "
                "different histories. Compare them with raftexample archive, "
                "stop one of these nodes, and run there %s",
                r->newest->name, r->rival->name, buf_cstr(&commands));
    buf_release(&commands);
}

static void explain_unable(struct waiting *w, const struct contact *newest,
                           const struct contact *founder)
{
    struct buf command = {0};

    old_cluster_put_command(&command, founder->url, w->cfg.archive_keys);
    waiting_say(w, "archive",
                "all members are empty, and %s has the newest archive, but has "
                "--copy or lacks --if-empty restore. Copy its archive to %s, "
                "stop that node, and run there %s",
                newest->name, founder->name, buf_cstr(&command));
    buf_release(&command);
}

static void decide_restore(struct waiting *w, const struct survey *s,
                           const struct restorer *r)
{
    if (r->unknown != NULL) {
        explain_objection(w, r->unknown);
    } else if (r->rival != NULL) {
        explain_rival(w, r);
    } else if (r->chosen == NULL) {
        explain_unable(w, r->newest, s->founder);
    } else {
        /* The node that was chosen before may have begun meanwhile. */
        if (w->founding.restorer != r->chosen->seat) {
            w->founding.restorer = r->chosen->seat;
            w->doubted_at = w->all.now;
        }
        await_founder(w, s, r->chosen);
    }
}

/* Return whether the archives decide which node begins. Otherwise the first
 * seat decides: it objects, there is nothing to restore, or it runs release
 * 0.6, which restores without a comparison. */
static bool goes_by_archives(const struct seat_report *first,
                             const struct restorer *r)
{
    bool has_nothing = first->refusal == NULL || first->refusal[0] == '\0';

    if (has_nothing) {
        return r->chosen != NULL;
    }
    return first->restores && first->archived.point.revision != 0;
}

void founding_decide(struct waiting *w, const struct survey *s)
{
    struct restorer r = restorer_find(&w->all);

    if (s->differs != NULL) {
        struct buf list = {0};

        seat_list_print(&s->differs->r.list, &list);
        waiting_say(w, "lists",
                    "%s has another --members or --cluster-name: %s",
                    s->differs->name, buf_cstr(&list));
        buf_release(&list);
    } else if (s->founder == NULL) {
        waiting_say(w, "lists",
                    "all members have --copy, so none can create a cluster");
    } else if (goes_by_archives(&s->founder->r, &r)) {
        decide_restore(w, s, &r);
    } else if (s->objector != NULL && !s->founder->r.restores) {
        explain_objection(w, s->objector);
    } else {
        await_founder(w, s, s->founder);
    }
}
