/* Orders the archives by their last revisions, which also rise from a cluster
 * to one that is restored from it. If the times contradict that order, a
 * machine was set back or the clusters are unrelated, and a person has to
 * choose. */

#include "src/seats/restorer.h"

/* Seconds by which the times of two members may differ without a contradiction.
 */
#define TOLERANCE_S 5

static bool is_listed_and_empty(const struct contact *c)
{
    return c->seat != NULL && c->r.state == SEAT_EMPTY;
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
    /* Changes of users keep the revision. */
    return a->until != b->until ? a->until > b->until : c->seat < other->seat;
}

static bool is_clearly_later(int64_t second, int64_t other)
{
    return other > 0 && second > other && second - other > TOLERANCE_S;
}

static void compare_with_newest(struct restorer *r, const struct contact *c)
{
    const struct archived_state *newest = &r->newest->r.archived;

    if (point_equal(c->r.archived.point, newest->point)) {
        bool is_first = r->chosen == NULL || c->seat < r->chosen->seat;

        if (is_first && c->r.restores && !c->r.is_copy) {
            r->chosen = c;
        }
    } else if (is_clearly_later(c->r.archived.until, newest->until)) {
        r->rival = c;
    }
}

struct restorer restorer_find(struct contacts *all)
{
    struct restorer r = {0};

    for_each_contact (c, all) {
        if (is_listed_and_empty(c) && c->r.archived.is_unknown) {
            r.unknown = c;
        }
        if (has_archived(c) &&
            (r.newest == NULL || has_newer_archive(c, r.newest))) {
            r.newest = c;
        }
    }
    for_each_contact (c, all) {
        if (r.newest != NULL && has_archived(c)) {
            compare_with_newest(&r, c);
        }
    }
    return r;
}
