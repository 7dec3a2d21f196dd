/* Keeps the permission that `raftexample init` gives us (proto/init.h). We show
 * it in our report, where the node that creates the cluster finds it
 * (bootstrap.c). No node passes on another node's permission, so all forget it
 * soon after the command has ended. */

#include "proto/init.h"
#include "src/base/log.h"
#include "src/autopilot/supervisor_internal.h"

/* Return whether `r` shows that a cluster already exists. A node that is still
 * loading does not count yet, because it may be creating the new cluster. */
static bool shows_data(const struct seat_report *r)
{
    if (r->state == SEAT_EMPTY) {
        return r->archived.point.revision != 0;
    }
    return !r->is_founding && (r->is_loaded || r->state == SEAT_UNUSABLE);
}

static bool sees_data(const struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        if (shows_data(&c->r) && !sides_is_stranger(&w->all, &c->r)) {
            return true;
        }
    }
    return false;
}

static bool has_permission(const struct supervisor *w)
{
    return w->all.now < w->permitted_until;
}

bool supervisor_may_be_new(const struct supervisor *w)
{
    if (w->phase == PHASE_EMPTY) {
        return !sees_data(w);
    }
    /* If the permission has lasted, our data is that of the new cluster. */
    return w->self->is_founding || has_permission(w);
}

void supervisor_permit(struct supervisor *w)
{
    ASSERT(supervisor_may_be_new(w));
    if (!has_permission(w)) {
        log_info(w->cfg.lg, "an operator permits a new cluster");
        supervisor_doubt(w); /* the second round must follow the permission */
        contacts_announce(&w->all);
        w->has_news = true;
    }
    w->permitted_until =
        w->all.now +
        init_permission_ticks(w->cfg.election_ticks, w->cfg.tick_ms);
    permission_update(w);
}

void permission_update(struct supervisor *w)
{
    bool is_empty = w->phase == PHASE_EMPTY;

    if (is_empty && has_permission(w) && sees_data(w)) {
        w->permitted_until = 0;
    }
    /* If the founder loses its disk before the cluster is complete, it needs
     * the permission again. */
    w->self->has_permission =
        has_permission(w) && (is_empty || w->self->is_founding);
}
