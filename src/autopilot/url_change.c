/* Lets a whole cluster move to new URLs, taking its data directories along.
 *
 * After such a move, the members still dial each other at the old URLs, so they
 * cannot elect a leader. But their reports show which member id is now at which
 * URL in --members, and we restart our node with those URLs.
 *
 * The danger is that the directories are only copies. The originals may still
 * be running, or may have newer writes. So we also poll the old URLs before we
 * accept a move. */

#include "src/base/text.h"
#include "src/node/members/members.h"
#include "src/autopilot/supervisor_internal.h"

/* --- nodes at the old URLs --- */

bool url_change_has_outrun(const struct seat_report *r,
                           const struct seat_report *own)
{
    bool is_original = r->id == own->id && report_has_data_of(r, own);
    /* If our log is newer than the one in `r`, our files were copied after that
     * report was made. */
    bool is_copied_again = reports_order_logs(own, r) > 0;

    if (is_original && r->leader != 0 && !is_copied_again) {
        return true;
    }
    return report_lacks_entries(own, r) || report_was_recovered(r, own) ||
           report_was_restored(r, own);
}

/* Return whether some node in --members has all the entries that `r` has
 * committed. */
static bool is_covered(const struct supervisor *w, const struct seat_report *r)
{
    for_each_contact (c, &w->all) {
        if (c->seat != nullptr && report_has_data_of(&c->r, r) &&
            !report_lacks_entries(&c->r, r)) {
            return true;
        }
    }
    return false;
}

const struct contact *url_change_find_original(const struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        const struct seat_report *r = &c->kept;

        /* If this is the node that our data was copied from, it always blocks
         * the move. It may have confirmed more writes since we last saw it
         * running. */
        if (r->state != 0 && (r->id == w->self->id || !is_covered(w, r))) {
            return c;
        }
    }
    return nullptr;
}

/* --- whether the members have moved --- */

/* Return whether we still have to switch to the new URLs, even though the
 * cluster has a leader. If nodes restart during a move, we and the leader can
 * end up dialing each other's old URL. */
static bool is_left_behind(struct supervisor *w, const struct contact *leader)
{
    const struct seat *own = seat_list_find_id(&leader->r.members, w->self->id);

    if (own == nullptr) {
        return false;
    }
    bool is_known_here = strcmp(own->url, w->cfg.url) == 0;

    if (w->phase == PHASE_AWAY) {
        return is_known_here;
    }
    const char *dialed = addresses_dialed(w->rn, leader->r.id);

    /* Also poll the URL that the leader has for us. If our data is a copy, the
     * original may be running there. */
    (void)contacts_meet(&w->all, text_bytes(own->url));
    return leader->seat != nullptr && !is_known_here &&
           (dialed == nullptr || strcmp(dialed, leader->url) != 0);
}

/* Return whether every node in --members has answered. Other contacts may be
 * down, but we must have tried them. */
static bool has_asked_all(const struct supervisor *w)
{
    for_each_contact (c, &w->all) {
        if (c->known_at == 0 || (c->seat != nullptr && c->r.state == 0)) {
            return false;
        }
    }
    return true;
}

/* Return whether the same member id answers at two URLs, which means that one
 * of the two is a clone. */
static bool has_member_twice(const struct supervisor *w)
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

/* Fill `found` with the nodes in --members that have data of our cluster.
 * Returns whether any of them is at a different URL than we have on record. */
static bool find_members(const struct supervisor *w, struct peer_set *found)
{
    bool differs = false;

    for_each_contact (c, &w->all) {
        const struct seat *m = seat_list_find_id(&w->self->members, c->r.id);

        if (c->seat != nullptr && report_has_data_of(&c->r, w->self)) {
            differs |= m != nullptr && strcmp(m->url, c->url) != 0;
            peer_set_add(found, c->r.id, c->url);
        }
    }
    return differs;
}

static bool may_move(struct supervisor *w, const struct contact *leader)
{
    if (w->all.self->seat == nullptr) {
        return false;
    }
    if (leader != nullptr ? !is_left_behind(w, leader)
                          : url_change_find_original(w) != nullptr) {
        return false;
    }
    return has_asked_all(w) && !has_member_twice(w);
}

bool url_change_try(struct supervisor *w, const struct contact *leader)
{
    struct errmsg em;

    ASSERT(w->rn != nullptr || w->phase == PHASE_AWAY);
    ASSERT(w->moved.n == 0);
    if (!may_move(w, leader)) {
        return false;
    }
    bool differs = find_members(w, &w->moved) || w->phase == PHASE_AWAY ||
                   leader != nullptr;

    if (!differs || 2 * w->moved.n <= w->cfg.list->n) {
        w->moved.n = 0;
        return false;
    }
    if (supervisor_check(w, seat_dir_set_url(w->cfg.dir, w->cfg.url, &em),
                         &em)) {
        supervisor_say(w, CAUSE_DATA, "the members have moved");
        supervisor_enter(w, PHASE_REOPENING);
    }
    return true;
}
