/* Finds the node with the newest archive (see restorer.h). We compare the
 * archives by their last revision. That works even across clusters, because a
 * restored cluster continues at a higher revision.
 *
 * One archive may have a lower revision than another, but a clearly later time.
 * Then a machine was rolled back, or the clusters are unrelated, and the
 * operator has to choose. */

#include "src/seats/restorer.h"

/* The machines' clocks may differ, so we ignore differences of up to this many
 * seconds. */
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
    const struct contact *newest = NULL;

    for_each_contact (c, all) {
        if (!has_archived(c)) {
            continue;
        }
        if (newest == NULL || has_newer_archive(c, newest)) {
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
    ASSERT(r->newest != NULL);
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
    if (r->chosen == NULL || c->seat < r->chosen->seat) {
        r->chosen = c;
    }
}

struct restorer restorer_find(struct contacts *all)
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
