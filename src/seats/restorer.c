/* We order the archives by their last revisions. That also works across
 * clusters, because a restored cluster continues at a higher revision.
 *
 * If an archive has a lower revision but a clearly later time, a machine was
 * set back, or the clusters are unrelated. A person then has to choose. */

#include "src/seats/restorer.h"

/* Clocks differ, so a time is only clearly later after this many seconds. */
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
    /* A change of users keeps the revision, so only the time shows it. */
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

/* Several nodes may have the newest state, for example in one bucket. We choose
 * the first of them that is allowed to restore it. */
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
