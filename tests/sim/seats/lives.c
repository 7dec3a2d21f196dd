/* A scene (scenes.h) that takes one cluster through several major events, such
 * as resizing, moving or losing disks, with or without clients. Each event has
 * to cope with whatever the earlier events have left in the logs, the volumes
 * and the archive.
 *
 * The function for an event takes the set of machines that vote now, and
 * returns the set that must vote afterwards. */

#include "tests/sim/seats/scenes.h"

#define COPY      6 /* this machine may run a copy */
#define COPY_URLS (SEAT(COPY) | SEAT(COPY + COMPUTERS))
#define MACHINES  FIRST(COPY)

/* Return the set with only the copy, or 0 if the cluster has none. */
static unsigned copies(const struct world *w)
{
    return w->computers[COPY].flags.is_copy ? SEAT(COPY) : 0;
}

static unsigned seats_of(struct world *w, unsigned machines)
{
    unsigned seats = 0;

    for_each_of (c, w, machines) {
        seats |= SEAT(c->flags.seat);
    }
    return seats;
}

/* Voters may or may not list the copy. */
static void list_voters(struct world *w, unsigned all)
{
    set_lists(w, MACHINES, seats_of(w, chance(w, 50) ? all : all | copies(w)));
    set_lists(w, copies(w), seats_of(w, all | copies(w)));
}

/* The first member of a new cluster records in its first file which cluster it
 * continues. Until then, only its own disk says so. */
static void await_archives(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        AWAIT(w,
              !c->flags.has_archive ||
                  (c->node != NULL && c->archive.n_files > 0),
              PATIENCE_MS);
    }
}

/* --- other sizes --- */

/* Machines that have left keep their volumes, as in a StatefulSet. Empty those
 * that the cluster does not recognise any more, as only a person may do. */
static void wipe_strangers(struct world *w)
{
    for_each_computer (c, w) {
        const struct cluster *its = c->drive->cluster;

        if (its != NULL && its != w->confirming &&
            !seat_is_parent(&its->identity, &w->confirming->identity)) {
            drive_wipe(c);
        }
    }
}

static void roll(struct world *w, unsigned machines)
{
    while (machines != 0) {
        struct computer *c = pick(w, machines);

        machines = without(machines, c);
        process_terminate(c);
        process_start(c);
        run_ms(w, draw(w, 0, 3000));
    }
}

static unsigned resize(struct world *w, unsigned all)
{
    unsigned next = FIRST(all != FIRST(3) ? 3 : chance(w, 70) ? 5 : 1);
    unsigned both = all | next | copies(w);
    unsigned late = chance(w, 30) ? SEAT(pick(w, both)->number) : 0;

    stop_all(w, late);
    list_voters(w, next);
    roll(w, both & ~late);
    run_ms(w, late == 0 ? 0 : draw(w, 0, 80000));
    start_all(w, late);
    return next;
}

/* --- other URLs --- */

/* Stop all machines, and rename those in `moved`. Each has two names, so a
 * second move leads back. */
static void stop_and_rename(struct world *w, unsigned next, unsigned moved)
{
    stop_all(w, MACHINES);
    for_each_of (c, w, moved) {
        w->names[c->flags.seat] = NULL;
        c->flags.seat ^= COMPUTERS;
        w->names[c->flags.seat] = c;
    }
    list_voters(w, next);
}

static unsigned draw_moved(struct world *w)
{
    return chance(w, 50) ? MACHINES : draw(w, 0, MACHINES) & MACHINES;
}

/* The move may be rolled back before it is complete. */
static unsigned move(struct world *w, unsigned all)
{
    unsigned moved = draw_moved(w);

    for (uint32_t n = draw(w, 1, 2); n > 0; n--) {
        run_ms(w, draw(w, 0, 5000));
        stop_and_rename(w, all, moved);
        start_all(w, all | copies(w));
    }
    return all;
}

/* One machine is down from before the move until after it. */
static unsigned move_without_one(struct world *w, unsigned all)
{
    struct computer *late = pick(w, all | copies(w));

    process_stop(late);
    run_ms(w, draw(w, 0, 30000));
    stop_and_rename(w, all, draw_moved(w));
    start_all(w, without(all | copies(w), late));
    run_ms(w, draw(w, 0, 20000));
    process_start(late);
    return all;
}

static unsigned move_and_resize(struct world *w, unsigned all)
{
    unsigned next = FIRST(all == FIRST(3) ? 5 : all == FIRST(5) ? 3 : 1);

    stop_and_rename(w, next, MACHINES);
    start_all(w, next | copies(w));
    return next;
}

/* --- lost disks --- */

static unsigned lose_one(struct world *w, unsigned all)
{
    if (all != FIRST(1)) {
        drive_wipe(pick(w, all | copies(w)));
        start_all(w, all | copies(w));
    }
    return all;
}

static unsigned lose_most(struct world *w, unsigned all)
{
    unsigned survivors = all;

    if (all == FIRST(1)) {
        return all;
    }
    while (2 * count_seats(survivors) > count_seats(all)) {
        struct computer *c = pick(w, survivors);

        survivors = without(survivors, c);
        drive_wipe(c);
    }
    w->is_calm = true;
    start_all(w, all);
    run_ms(w, 7000);
    if (recover_any(w, survivors | copies(w), false)->number == COPY) {
        settle(w, all | SEAT(COPY)); /* it votes until it is replaced */
        await_archives(w, SEAT(COPY));
        drive_wipe(&w->computers[COPY]);
        start_all(w, SEAT(COPY));
    }
    return all;
}

static unsigned lose_all(struct world *w, unsigned all)
{
    if (w->computers[1].flags.has_archive) {
        w->is_calm = true;
        lose_everything(w, all | copies(w), true);
        w->n_heirs = 1;
        start_all(w, all | copies(w));
    }
    return all;
}

/* --- the scene --- */

static void strike_some(struct world *w, unsigned machines)
{
    for (uint32_t n = chance(w, 20) ? 0 : draw(w, 1, 8); n > 0; n--) {
        run_ms(w, draw(w, 0, chance(w, 50) ? 300 : 3000));
        strike(w, machines, pick(w, machines));
    }
    run_ms(w, draw(w, 0, 4000));
    end_accidents(w);
}

static bool is_working_copy(struct computer *c)
{
    return c->node != NULL && c->drive->cluster == c->world->confirming &&
           raftnode_is_copy(c->node, c->id) &&
           raftnode_leader(c->node) != RAFT_NONE && check_has_all(c);
}

static void settle_with_copy(struct world *w, unsigned all)
{
    settle(w, all);
    w->is_calm = true;
    for_each_of (c, w, copies(w)) {
        AWAIT(w, is_working_copy(c), PATIENCE_MS);
    }
    stop_all(w, MACHINES & ~all & ~copies(w));
    wipe_strangers(w);
    await_archives(w, all);
}

/* The cluster heals after each event, and keeps no member that is gone. The
 * exception is a copy that moved on before it had received its id. */
void scene_life(struct world *w)
{
    static unsigned (*const events[])(struct world *, unsigned) = {
        resize,   move,      move_without_one, move_and_resize,
        lose_one, lose_most, lose_all};
    unsigned all;

    if (chance(w, 40)) {
        for_each_computer (c, w) {
            c->flags.has_archive = true;
            c->flags.if_empty = IF_EMPTY_RESTORE;
        }
    }
    all = found(w, chance(w, 60) ? 3 : 5);
    w->computers[COPY].flags.is_copy = chance(w, 50);
    list_voters(w, all);
    roll(w, all | copies(w));
    settle_with_copy(w, all);
    for (uint32_t n = draw(w, 2, 5); n > 0; n--) {
        uint32_t i = draw(w, 0, ARRAY_LEN(events) - 1);

        w->is_calm = false;
        w->is_idle = chance(w, 50);
        trace(w, NULL, "** event %u%s", i, w->is_idle ? ", no clients" : "");
        all = events[i](w, all);
        strike_some(w, all | copies(w));
        settle_with_copy(w, all);
    }
    w->is_idle = false;
    settle(w, all);
    AWAIT(w, (w->confirming->learners & ~COPY_URLS) == 0, PATIENCE_MS);
    count(w, FACT_LIFE);
}
