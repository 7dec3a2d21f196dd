/* Checks the rule `majority` in truth.h: a stray node, such as a clone or a
 * machine with an old disk image, must not stop a working majority.
 *
 * We track the last write that the production cluster has confirmed. Nodes that
 * applied this write while they were serving must share a history, and have a
 * write that any stray node lacks. We call these nodes "protected" as long as
 * they keep their drives and reach each other. They must also be a majority
 * both of their voters and of their --members list. */

#include "tests/sim/seats/scenes.h"

/* A protected node must be open after the first time, and one of them must
 * serve after the second. */
#define OPEN_TIME  (8 * SECOND)
#define SERVE_TIME (25 * SECOND)

/* A report can still arrive for so long after its sender has changed. */
#define REPORT_AGE (3 * SECOND)

void majority_confirmed(struct computer *c, uint64_t key)
{
    struct world *w = c->world;
    struct majority *m = &w->truth.majority;

    if (c->given.owner != OWNER_PRODUCTION) {
        return;
    }
    m->key = key;
    m->confirmed_at = w->now;
    m->cluster = c->drive->cluster;
    m->list = c->given.seats;
    for_each_computer (other, w) {
        if (is_serving(other) && keys_has(&other->witness.stored, key)) {
            other->drive->worked_on = key;
        }
    }
}

/* --- who is protected --- */

static bool knows_as_voter(const struct drive *d, uint64_t id)
{
    for (size_t i = 0; i < d->n_voters; i++) {
        if (d->voters[i] == id) {
            return true;
        }
    }
    return false;
}

static bool is_holder(const struct majority *m, const struct computer *c)
{
    return c->is_running && c->given.seats == m->list &&
           c->drive->worked_on == m->key && c->drive->cluster == m->cluster &&
           knows_as_voter(c->drive, c->drive->member);
}

/* A member that was removed may still take itself for a voter. So each node
 * counts only those that are among its own voters. */
static bool are_working(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        size_t n_voters = 0;

        for_each_of (other, w, machines) {
            if (!are_linked(c, other)) {
                return false;
            }
            n_voters += knows_as_voter(c->drive, other->drive->member);
        }
        if (2 * n_voters <= c->drive->n_voters) {
            return false;
        }
    }
    return 2 * count_seats(machines) > count_seats(w->truth.majority.list);
}

static unsigned find_working(struct world *w)
{
    unsigned holders = 0;

    for_each_computer (c, w) {
        if (is_holder(&w->truth.majority, c)) {
            holders |= SEAT(c->number);
        }
    }
    /* Those that are cut off do not count. */
    for_each_of (c, w, holders) {
        unsigned linked = 0;

        for_each_of (other, w, holders) {
            linked |= are_linked(c, other) ? SEAT(other->number) : 0;
        }
        if (are_working(w, linked)) {
            return linked;
        }
    }
    return 0;
}

/* --- who may stop them --- */

static bool descends_from(const struct cluster *cl, const struct cluster *old)
{
    while (cl != NULL && cl != old) {
        cl = cl->parent;
    }
    return cl != NULL;
}

/* Return whether a person has made `cl` to replace the cluster of the majority.
 * A restore on a few machines is only a trial. */
static bool is_deliberate(const struct majority *m, const struct cluster *cl)
{
    bool covers = 2 * count_seats(cl->seats) > count_seats(m->list);

    for (; cl->parent != NULL && !descends_from(m->cluster, cl);
         cl = cl->parent) {
        if (!cl->is_restored || covers) {
            return true;
        }
    }
    return false;
}

static bool has_strong_rival(struct world *w)
{
    const struct majority *m = &w->truth.majority;

    for_each_computer (c, w) {
        const struct cluster *cl = c->drive->cluster;

        if (cl == NULL || !lists_belong(c->given.seats, m->list)) {
            continue;
        }
        /* They must also be most of the machines that the rival lists. */
        if (2 * count_seats(m->list) <= count_seats(m->list | c->given.seats)) {
            return true;
        }
        if (cl == m->cluster) {
            continue;
        }
        /* A rival can only be as large if it has machines outside of the list.
         */
        bool may_be_as_large =
            (cl->seats & ~m->list) != 0 &&
            2 * count_seats(cl->seats) > count_seats(m->list);

        if (is_deliberate(m, cl) || may_be_as_large) {
            return true;
        }
    }
    return false;
}

/* --- the rule --- */

static void check_protected(struct world *w)
{
    struct majority *m = &w->truth.majority;

    /* A restart may be over before we look, and yet break the majority. */
    for_each_of (c, w, m->machines) {
        m->since = max_u64(m->since, c->witness.started_at);
    }
    /* A node that lags on their line may remember that one of them was once set
     * back. That one is then replaced, but the history must still serve. */
    for_each_of (c, w, m->machines) {
        if (c->node == NULL && !c->dir.is_set_back &&
            w->now > m->since + OPEN_TIME) {
            fail(w, "majority", "db%x is stopped", c->seat);
        }
    }
    for_each_of (c, w, m->list) {
        if (is_serving(c) && c->drive->cluster == m->cluster &&
            keys_has(&c->witness.stored, m->key)) {
            m->served_at = w->now;
        }
    }
    if (w->now > max_u64(m->since, m->served_at) + SERVE_TIME) {
        fail(w, "majority", "the machines %04x do not serve", m->machines);
    }
}

void majority_watch(struct world *w)
{
    struct majority *m = &w->truth.majority;

    if (m->key == 0) {
        return;
    }
    if (has_strong_rival(w)) {
        m->rival_at = w->now;
    }
    /* A loser remembers a rival even after that has gone. */
    bool is_excused =
        m->rival_at != 0 && m->rival_at + REPORT_AGE >= m->confirmed_at;
    unsigned machines = is_excused ? 0 : find_working(w);

    if (machines != m->machines) {
        m->machines = machines;
        m->since = w->now;
    }
    if (machines != 0) {
        check_protected(w);
    }
}
