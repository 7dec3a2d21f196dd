/* Scenes (scenes.h) in which the operator changes the machines' command lines.
 * They cover resizing the cluster, mistakes in --members, rolling updates, and
 * moves to new URLs. */

#include "tests/sim/seats/scenes.h"

static void restart(struct computer *c, unsigned list)
{
    process_terminate(c);
    c->flags.seats = list;
    run_ms(c->world, draw(c->world, 0, 1000));
    process_start(c);
}

/* --- growing and shrinking --- */

/* Let a machine lose its disk, or its leadership, if the cluster is ready for
 * that. */
static void disturb(struct world *w, unsigned running)
{
    unsigned voters = w->confirming->voters;
    struct computer *c = pick(w, running);

    if (chance(w, 15) && leader_of(w, running) != NULL) {
        count(w, FACT_SIZE_NEW_LEADER);
        process_crash(leader_of(w, running));
    } else if (chance(w, 20) && count_seats(voters) >= 3 &&
               (voters & ~running) == 0 && is_settled(w, voters) &&
               count_seats(c->flags.seats) >= 3) {
        count(w, FACT_SIZE_WIPE);
        drive_wipe(c);
        process_start(c);
    }
}

/* Give `list` to the machines in `seats`, one after the other. Those that run
 * are restarted, and the others are started if the list has them. */
static unsigned hand_out(struct world *w, unsigned running, unsigned seats,
                         unsigned list)
{
    while (seats != 0) {
        struct computer *c = pick(w, seats);

        seats = without(seats, c);
        if (((running | list) & SEAT(c->number)) != 0) {
            restart(c, list);
            running |= SEAT(c->number);
            run_ms(w, draw(w, 0, 3000));
            disturb(w, running);
        }
    }
    return running;
}

/* The voters end as the common list, and stay so. */
void scene_size(struct world *w)
{
    unsigned list = found(w, chance(w, 50) ? 1 : 3);

    for (uint32_t n = draw(w, 1, 3); n > 0; n--) {
        unsigned size = count_seats(list);
        unsigned next = FIRST(size != 3 ? 3 : chance(w, 70) ? 5 : 1);
        unsigned running = list;
        uint64_t n_changes;

        if (chance(w, 25)) {
            running =
                hand_out(w, running, draw(w, 0, 63) & (list | next), next);
            next = list;
            count(w, FACT_SIZE_ROLLED_BACK);
        }
        running = hand_out(w, running, running | next, next);
        settle(w, next);
        for_each_of (c, w, running & ~next) {
            AWAIT(w, waits_for(c, "left"), PATIENCE_MS);
        }
        n_changes = w->confirming->n_changes;
        KEEP(w, w->confirming->n_changes == n_changes, 3000);
        AWAIT(w, w->confirming->learners == 0, PATIENCE_MS);
        stop_all(w, running & ~next);
        if (next != list) {
            count(w, next > list ? FACT_SIZE_GROWN : FACT_SIZE_SHRUNK);
        }
        list = next;
    }
}

/* --- mistakes in lists --- */

static void list_only_oneself(struct world *w)
{
    unsigned all = found(w, 3);
    uint64_t n_changes = w->confirming->n_changes;

    for_each_of (c, w, all) {
        restart(c, SEAT(c->number));
        run_ms(w, draw(w, 0, 3000));
    }
    KEEP(w, w->confirming->n_changes == n_changes,
         chance(w, 70) ? 10000 : 70000);
    settle(w, all);
    count(w, FACT_LISTS_SELF);
}

/* A wiped member lists only itself. It returns if the others call it. Otherwise
 * it founds a cluster, which is a limit of the design. Nobody writes to that
 * cluster, so the member returns by itself once the list is corrected. */
static void start_empty_alone(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *c = pick(w, all);
    const struct cluster *first = w->clusters;

    w->is_calm = true;
    drive_wipe(c);
    c->flags.seats = SEAT(c->number);
    if (chance(w, 50)) {
        process_start(c);
        settle(w, all);
        EXPECT(w, w->clusters == first);
        count(w, FACT_LISTS_CALLED);
        return;
    }
    c->drive->is_diverged = true;
    cut_off(w, SEAT(c->number));
    process_start(c);
    AWAIT(w, w->clusters != first && process_is_ready(c, false), PATIENCE_MS);
    heal_cuts(w);
    restart(c, all);
    AWAIT(w, c->node == NULL, 15000);
    c->drive->is_diverged = false;
    settle(w, all);
    count(w, FACT_LISTS_LIMIT);
}

/* Nobody is removed by a wrong list, and a removed machine gets no vote. */
void scene_lists(struct world *w)
{
    struct computer *c = &w->computers[4];
    unsigned rest = FIRST(3);
    bool has_data = chance(w, 50);
    uint64_t n_changes;

    if (chance(w, 30)) {
        start_empty_alone(w);
        return;
    }
    if (chance(w, 35)) {
        list_only_oneself(w);
        return;
    }
    (void)found(w, 4);
    if (chance(w, 25)) { /* it is switched off first, and removed much later */
        process_stop(c);
    }
    for_each_of (other, w, c->is_running ? FIRST(4) : rest) {
        restart(other, rest);
        run_ms(w, draw(w, 0, 3000));
    }
    settle(w, rest);
    n_changes = w->confirming->n_changes;
    if (!has_data) {
        drive_wipe(c);
    }
    restart(c, FIRST(4));
    w->is_calm = true;
    AWAIT(w, process_is_ready(c, false), PATIENCE_MS);
    KEEP(w, w->confirming->n_changes == n_changes, 8000);
    EXPECT(w, c->node != NULL && raftnode_is_guest(c->node, c->id));
    count(w, has_data ? FACT_LISTS_GUEST_DATA : FACT_LISTS_GUEST_EMPTY);
    settle(w, rest);
}

/* --- rolling updates --- */

/* Return whether every machine in `seats` runs a voter. */
static bool all_vote(struct world *w, unsigned seats)
{
    for_each_of (c, w, seats) {
        if (c->node == NULL || !check_is_member(w->confirming, c->id)) {
            return false;
        }
    }
    return (seats & ~w->confirming->voters) == 0;
}

/* Restart the machines as a StatefulSet does: from the last to the first, each
 * after the previous one is ready. Those in `wiped` lose their disks. */
static void roll(struct world *w, unsigned all, unsigned wiped, bool is_ordered)
{
    w->is_calm = true;
    for (unsigned n = count_seats(all); n > 0; n--) {
        struct computer *c = &w->computers[n];

        process_terminate(c);
        if ((wiped & SEAT(n)) != 0) {
            drive_wipe(c);
        }
        run_ms(w, draw(w, 0, 3000));
        process_start(c);
        RUN_UNTIL(
            w, process_is_ready(c, is_ordered) || !all_vote(w, without(all, c)),
            PATIENCE_MS)
        EXPECT(w, process_is_ready(c, is_ordered) && all_vote(w, all));
    }
    settle(w, all);
}

/* Start the machines as OrderedReady does. */
static void start_in_order(struct world *w, unsigned all)
{
    for_each_of (c, w, all) {
        process_start(c);
        AWAIT(w, process_is_ready(c, true), PATIENCE_MS);
    }
    settle(w, all);
}

static void set_program(struct world *w, unsigned all, enum program program)
{
    for_each_of (c, w, all) {
        c->flags.program = program;
        for_each_of (member, w, all) {
            c->flags.ids[member->number] =
                member->id != 0 ? member->id : member->number;
        }
    }
}

/* A rolling update finishes, and only one voter is away at a time. */
void scene_rolling(struct world *w)
{
    unsigned all = FIRST(chance(w, 75) ? 3 : 5);
    enum fact kind = (enum fact)draw(w, FACT_ROLL_DISKS, FACT_ROLL_BACK);
    bool is_from_cluster = kind == FACT_ROLL_FROM_CLUSTER;
    unsigned wiped;

    set_lists(w, all, all);
    if (is_from_cluster) {
        set_program(w, all, PROGRAM_CLUSTER);
    }
    if (kind == FACT_ROLL_ORDERED) {
        start_in_order(w, all);
        stop_all(w, all);
        start_in_order(w, all);
    } else {
        (void)found(w, count_seats(all));
    }
    set_program(w, all,
                kind == FACT_ROLL_BACK ? PROGRAM_CLUSTER : PROGRAM_MEMBERS);
    /* Only a leader with --members grants seats, so in a mix only the last
     * machine can do without its disk. */
    wiped = kind == FACT_ROLL_EMPTY            ? all
            : is_from_cluster && chance(w, 50) ? SEAT(1)
                                               : 0;
    roll(w, all, wiped,
         kind == FACT_ROLL_ORDERED ||
             (kind != FACT_ROLL_BACK && chance(w, 30)));
    if (is_from_cluster) { /* from now on, the cluster heals itself */
        struct computer *c = pick(w, all);

        lose_data(c);
        process_start(c);
        settle(w, all);
    }
    count(w, kind);
}

/* A copy gets no vote, even if its replacement lacks --copy. */
void scene_copy(struct world *w)
{
    struct computer *c = pick(w, FIRST(4));
    unsigned voters = without(FIRST(4), c);

    c->flags.is_copy = true;
    set_lists(w, FIRST(4), FIRST(4));
    start_all(w, FIRST(4));
    settle(w, voters);
    w->is_calm = true;
    AWAIT(w, c->node != NULL && check_has_all(c), PATIENCE_MS);
    lose_data(c);
    c->flags.is_copy = chance(w, 50);
    process_start(c);
    AWAIT(w, c->node != NULL && check_has_all(c), PATIENCE_MS);
    KEEP(w, w->confirming->voters == voters, 5000);
    EXPECT(w, raftnode_is_copy(c->node, c->id));
    count(w, FACT_COPY);
}

/* Restart all machines, those in `moved` under new names. */
static void rename_machines(struct world *w, unsigned all, unsigned moved)
{
    stop_all(w, all);
    for_each_of (c, w, moved) {
        w->names[c->number] = NULL;
        w->names[c->number + COMPUTERS] = c;
        c->flags.seat = c->number + COMPUTERS;
    }
    set_lists(w, all, (all & ~moved) | moved << COMPUTERS);
    start_all(w, all);
}

/* All machines get new names, and keep their data and their ids. */
void scene_move(struct world *w)
{
    unsigned all = found(w, chance(w, 20) ? 1 : 3);
    size_t n_members = w->confirming->n_members;

    rename_machines(w, all, all);
    if (chance(w, 50)) {
        run_ms(w, draw(w, 0, 4000));
        process_crash(pick(w, all));
    }
    settle(w, all);
    EXPECT(w, w->confirming->n_members == n_members);
    count(w, FACT_MOVED);
}

static bool asks_for_seat(struct world *w)
{
    for_each_computer (c, w) {
        if (waits_for(c, "seat")) {
            return true;
        }
    }
    return false;
}

/* Accidents happen before the new URLs are in the log. A node that cannot rule
 * out that it is a copy returns with a new id. No disk is lost after that,
 * because three voters do not survive two losses. */
void scene_rough_move(struct world *w)
{
    unsigned all = found(w, chance(w, 50) ? 3 : 5);
    size_t n_members = w->confirming->n_members;
    struct computer *c = pick(w, all);

    rename_machines(w, all, chance(w, 50) ? all : draw(w, 0, all) & all);
    if (chance(w, 50)) {
        RUN_UNTIL(w, asks_for_seat(w), draw(w, 0, 1500))
        if (!asks_for_seat(w) && w->confirming->n_members == n_members) {
            drive_wipe(c);
            process_start(c);
        }
    }
    for (uint32_t n = draw(w, 2, 8); n > 0; n--) {
        c = pick(w, all);
        RUN_UNTIL(w, c->node != NULL, draw(w, 0, 4000))
        run_ms(w, draw(w, 0, chance(w, 70) ? 100 : 2000));
        process_crash(c);
    }
    settle(w, all);
    count(w, FACT_MOVED);
}
