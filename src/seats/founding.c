/* If all nodes are empty, one of them begins a cluster. Each node can object in
 * its report: because of --if-empty wait, or because its archive may have the
 * data of these members. */

#include "src/base/alloc.h"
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

void founding_poll_archive(struct waiting *w)
{
    const struct old_cluster *o = &w->old;

    if (w->is_looking && __atomic_load_n(&o->is_done, __ATOMIC_ACQUIRE)) {
        bool is_unusable = o->result == OLD_CLUSTER_UNUSABLE;

        w->is_looking = false;
        w->archive_at =
            w->all.now + waiting_timeouts(w, is_unusable ? RESTORE_TIMEOUTS
                                                         : FOUND_TIMEOUTS);
        if (w->self->state == SEAT_EMPTY) {
            object(w, o->result == OLD_CLUSTER_NONE ? NULL : o->why.text,
                   o->result == OLD_CLUSTER_FOUND &&
                       w->cfg.if_empty == IF_EMPTY_RESTORE);
        }
    }
    if (!w->is_looking && w->self->state != SEAT_EMPTY) {
        archive_state_release(&w->old.state);
    }
}

void founding_look_at_archive(struct waiting *w, bool needs_state)
{
    const struct seat_dir_config *d = &w->cfg.dir->cfg;

    if (w->is_looking || w->cfg.archive == NULL ||
        w->cfg.if_empty == IF_EMPTY_WAIT) {
        return;
    }
    archive_state_release(&w->old.state);
    w->old = (struct old_cluster){.fs = d->archive_fs ? d->archive_fs : d->fs,
                                  .archive = w->cfg.archive,
                                  .keys = w->cfg.archive_keys,
                                  .list = w->cfg.list,
                                  .url = w->cfg.url,
                                  .needs_state = needs_state};
    w->is_looking = true;
    if (w->cfg.run_aside != NULL) {
        w->cfg.run_aside(old_cluster_find, &w->old);
    } else {
        old_cluster_find(&w->old);
        founding_poll_archive(w);
    }
}

void founding_begin(struct waiting *w)
{
    if (w->cfg.if_empty == IF_EMPTY_WAIT) {
        object(w, "--if-empty wait forbids a new cluster", false);
    } else if (w->cfg.archive != NULL) {
        object(w, "waiting for a response from its archive", false);
        founding_look_at_archive(w, false);
    }
}

/* Log the reader's warnings, such as that files are not encrypted. */
static void log_archive_notes(const struct waiting *w)
{
    for (struct bytes rest = buf_bytes(&w->old.state.notes); rest.len > 0;) {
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

    if (restores && !w->is_looking && w->old.state.store == NULL) {
        founding_look_at_archive(w, true);
    }
    if (restores && (w->is_looking || w->old.state.store == NULL)) {
        return;
    }
    rc = restores ? seat_dir_restore(w->cfg.dir, self.url, &w->old.state, &em)
                  : seat_dir_begin(w->cfg.dir, 1, &none, &self, 1, &em);
    if (waiting_check(w, rc, &em)) {
        log_archive_notes(w);
        waiting_use_directory(w);
    }
    founding_poll_archive(
        w); /* frees the state before the node loads it again */
}

void founding_decide(struct waiting *w, const struct survey *s)
{
    bool restores = s->founder != NULL && s->founder->r.restores;

    if (s->differs != NULL) {
        struct buf list = {0};

        seat_list_print(&s->differs->r.list, &list);
        waiting_say(w, "lists",
                    "%s has another --members or --cluster-name: %s",
                    s->differs->name, buf_cstr(&list));
        buf_release(&list);
    } else if (s->founder == NULL) {
        waiting_say(w, "lists",
                    "all members have --copy, so none founds a cluster");
    } else if (s->objector != NULL && !restores) {
        waiting_say(w,
                    w->cfg.if_empty == IF_EMPTY_WAIT ? "permission" : "archive",
                    "all members are empty; %s: %s", s->objector->name,
                    s->objector->r.refusal);
    } else {
        bool finds_none = !restores && w->cfg.if_empty == IF_EMPTY_RESTORE;

        waiting_say(
            w, "founder", "all %zu members are empty: %s is %s a cluster%s%s",
            w->cfg.list->n, s->founder->name,
            restores ? "restoring" : "founding",
            finds_none ? ", because no data of these peer URLs is in " : "",
            finds_none ? w->cfg.archive : "");
        if (s->founder == w->all.self &&
            s->known_at > w->doubted_at + waiting_timeouts(w, FOUND_TIMEOUTS)) {
            found(w, restores);
        }
    }
}
