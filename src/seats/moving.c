/* Lets a whole cluster move to new URLs with its data directories.
 *
 * The members then dial each other at the old URLs, and cannot elect a leader.
 * But their reports show which id answers at which listed URL, so each starts
 * again with those. The danger is that the directories are copies, and that
 * their originals still run or have newer writes. So we also ask the old URLs.
 */

#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/seats/waiting_internal.h"

/* --- originals --- */

bool moving_has_outrun(const struct seat_report *r,
                       const struct seat_report *own)
{
    bool is_original = r->id == own->id && report_has_data_of(r, own);
    /* If our log is the longer one, our files were copied after that report. */
    bool is_copied_again = reports_order_logs(own, r) > 0;

    if (is_original && r->leader != 0 && !is_copied_again) {
        return true;
    }
    return report_lacks_entries(own, r) || report_was_recovered(r, own) ||
           report_was_restored(r, own);
}

/* Return whether a listed node has all entries that `r` has committed. */
static bool is_covered(const struct waiting *w, const struct seat_report *r)
{
    for_each_contact (c, &w->all) {
        if (c->seat != NULL && report_has_data_of(&c->r, r) &&
            !report_lacks_entries(&c->r, r)) {
            return true;
        }
    }
    return false;
}

const struct contact *moving_find_original(const struct waiting *w)
{
    for_each_contact (c, &w->all) {
        const struct seat_report *r = &c->kept;

        /* Our own original may have confirmed more since we last saw it work.
         */
        if (r->state != 0 && (r->id == w->self->id || !is_covered(w, r))) {
            return c;
        }
    }
    return NULL;
}

/* --- whether the members have moved --- */

/* Return whether this node has to finish a move, although another one leads.
 * After restarts during a move, both may dial each other's old URL. */
static bool is_left_behind(struct waiting *w, const struct contact *leader)
{
    const struct seat *own = seat_list_find_id(&leader->r.members, w->self->id);

    if (own == NULL) {
        return false;
    }
    bool is_known_here = strcmp(own->url, w->cfg.url) == 0;

    if (w->phase == PHASE_AWAY) {
        return is_known_here;
    }
    const char *dialed = addresses_dialed(w->rn, leader->r.id);

    /* If our data is a copy, its original may run there. */
    (void)contacts_meet(&w->all, text_bytes(own->url));
    return leader->seat != NULL && !is_known_here &&
           (dialed == NULL || strcmp(dialed, leader->url) != 0);
}

/* All listed seats must answer. The other contacts must at least have been
 * asked.
 */
static bool has_asked_all(const struct waiting *w)
{
    for_each_contact (c, &w->all) {
        if (c->known_at == 0 || (c->seat != NULL && c->r.state == 0)) {
            return false;
        }
    }
    return true;
}

/* Return whether a member answers at two URLs, so that one of them is a copy.
 */
static bool has_member_twice(const struct waiting *w)
{
    for_each_contact (c, &w->all) {
        if (!report_has_data_of(&c->r, w->self)) {
            continue;
        }
        for (const struct contact *b = w->all.self; b != c; b = b->next) {
            if (b->r.id == c->r.id) {
                return true;
            }
        }
    }
    return false;
}

/* Fill `found` with the listed nodes that have data of our cluster. Returns
 * whether one of them is at another URL than our files record. */
static bool find_members(const struct waiting *w, struct peer_set *found)
{
    bool differs = false;

    for_each_contact (c, &w->all) {
        const struct seat *m = seat_list_find_id(&w->self->members, c->r.id);

        if (c->seat != NULL && report_has_data_of(&c->r, w->self)) {
            differs |= m != NULL && strcmp(m->url, c->url) != 0;
            peer_set_add(found, c->r.id, c->url);
        }
    }
    return differs;
}

static bool may_move(struct waiting *w, const struct contact *leader)
{
    if (w->all.self->seat == NULL) {
        return false;
    }
    if (leader != NULL ? !is_left_behind(w, leader)
                       : moving_find_original(w) != NULL) {
        return false;
    }
    return has_asked_all(w) && !has_member_twice(w);
}

bool moving_try(struct waiting *w, const struct contact *leader)
{
    struct errmsg em;

    ASSERT(w->rn != NULL || w->phase == PHASE_AWAY);
    ASSERT(w->moved.n == 0);
    if (!may_move(w, leader)) {
        return false;
    }
    bool differs =
        find_members(w, &w->moved) || w->phase == PHASE_AWAY || leader != NULL;

    if (!differs || 2 * w->moved.n <= w->cfg.list->n) {
        w->moved.n = 0;
        return false;
    }
    if (waiting_check(w, seat_dir_set_url(w->cfg.dir, w->cfg.url, &em), &em)) {
        waiting_say(w, "data", "the members have moved");
        waiting_enter(w, PHASE_REOPENING);
    }
    return true;
}
