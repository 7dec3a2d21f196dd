/* Scenes (scenes.h) in which a mistake leaves machines with two different
 * histories in the same --members list. Clients use all machines, so check.c
 * notices if the wrong history confirms a write or answers a read. */

#include "tests/sim/seats/scenes.h"

static void copy_drive(struct computer *to, const struct drive *from)
{
    process_stop(to);
    drive_free(to->drive);
    to->drive = drive_clone(from);
}

static bool all_wait_for(struct world *w, unsigned seats, const char *word)
{
    for_each_of (c, w, seats) {
        if (!waits_for(c, word)) {
            return false;
        }
    }
    return true;
}

/* Expect that the machines in `seats` stay closed, even if they restart while
 * those in `others` are down. */
static void expect_memory(struct world *w, unsigned seats, unsigned others)
{
    size_t n_writes;

    run_ms(w, 6000);
    stop_all(w, others);
    n_writes = w->n_writes;
    if (chance(w, 70)) {
        stop_all(w, seats);
        start_all(w, seats);
    }
    KEEP(w, w->n_writes == n_writes, 12000);
    for_each_of (c, w, seats) {
        EXPECT(w, c->node == NULL && !c->drive->has_left);
    }
    start_all(w, others);
    run_ms(w, 6000);
}

static void choose(struct world *w, struct computer *c)
{
    w->n_heirs = 1;
    EXPECT(w, recover_chosen(c));
}

/* Machines are made from the image of a lone node. Nothing says which clone
 * should go on, so all wait for a person, unless one has become a majority. */
void scene_twins(struct world *w)
{
    unsigned all = FIRST(3);
    struct computer *first = &w->computers[1];
    struct computer *c = pick(w, all);

    w->is_calm = true;
    first->flags.program = PROGRAM_CLUSTER;
    first->flags.ids[1] = 1;
    (void)found(w, 1);
    process_terminate(first);
    first->flags.program = PROGRAM_MEMBERS;
    first->spare = drive_clone(first->drive);
    set_lists(w, all, all);
    if (chance(w, 30)) {
        start_all(w, all);
        settle(w, all);
        c = pick(w, without(all, first));
        copy_drive(c, first->spare);
        c->drive->is_diverged = c->drive->is_copy = true;
        process_start(c);
        AWAIT(w, c->node == NULL, PATIENCE_MS);
        c->drive->is_diverged = false;
        count(w, FACT_TWINS_STRAY);
    } else {
        for_each_of (twin, w, all) {
            copy_drive(twin, first->spare);
            twin->drive->is_copy = twin != first;
            process_start(twin);
        }
        AWAIT(w, all_wait_for(w, all, "cluster"), PATIENCE_MS);
        choose(w, c);
        count(w, FACT_TWINS);
    }
    settle(w, all);
}

/* Two of three volumes return after one or two recoveries. */
void scene_old_volumes(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *survivor = pick(w, all);
    unsigned old = without(all, survivor);

    for (uint32_t n = draw(w, 1, 2); n > 0; n--) {
        for_each_of (c, w, old) {
            (c->spare == NULL ? drive_hide : drive_wipe)(c);
        }
        start_all(w, old);
        run_ms(w, 7000);
        (void)recover_any(w, SEAT(survivor->number), false);
        settle(w, all);
    }
    for_each_of (c, w, old) {
        drive_swap(c);
    }
    start_all(w, old);
    expect_memory(w, old, SEAT(survivor->number));
    if (chance(w, 50)) {
        expect_heir(w, SEAT(survivor->number));
        choose(w, survivor);
    } else {
        for_each_of (c, w, old) {
            drive_swap(c);
        }
        start_all(w, old);
    }
    settle(w, all);
    count(w, FACT_OLD_VOLUMES);
}

/* Copies of all directories wait under new names, and the originals pause. */
void scene_outdated(struct world *w)
{
    unsigned all = found(w, 3);
    unsigned copies = FIRST(6) & ~all;

    w->is_calm = true;
    w->is_idle = chance(w, 30);
    run_ms(w, 3000);
    for_each_of (c, w, all) {
        copy_drive(&w->computers[c->number + 3], c->drive);
    }
    set_lists(w, copies, copies);
    start_all(w, copies);
    expect_memory(w, copies, all);
    w->is_idle = false;
    settle(w, all);
    count(w, FACT_OUTDATED);
}

static void exchange_drives(struct world *w, struct computer *a,
                            struct computer *b)
{
    struct drive *of_a = a->drive;

    stop_all(w, SEAT(a->number) | SEAT(b->number));
    a->drive = b->drive;
    b->drive = of_a;
}

/* The two volumes with the last writes are attached to each other's machine. */
void scene_swapped(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *late = pick(w, all);
    struct computer *a = pick(w, without(all, late));
    struct computer *b = pick(w, without(without(all, late), a));

    process_stop(late);
    await_writes(w, draw(w, 4, 20));
    exchange_drives(w, a, b);
    w->is_calm = true;
    start_all(w, all);
    AWAIT(w, all_wait_for(w, all, "recover"), PATIENCE_MS);
    EXPECT(w, !recover_end(late, recover_begin(late, chance(w, 50))));
    if (chance(w, 50)) {
        exchange_drives(w, a, b);
        start_all(w, all);
    } else {
        w->n_heirs = 1;
        EXPECT(w, recover_chosen(a) || recover_chosen(b));
    }
    settle(w, all);
    count(w, FACT_SWAPPED);
}
