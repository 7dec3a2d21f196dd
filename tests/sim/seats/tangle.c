/* A scene (scenes.h) in which random accidents create several histories.
 * Meanwhile the network has cuts and one-way links, and delays the nodes'
 * reports to each other.
 *
 * We expect no particular outcome. The rules in truth.h must hold, and
 * following the printed advice must lead to a working cluster in the end. */

#include "tests/sim/seats/scenes.h"

#define FOREIGN (SEAT(7) | SEAT(8))

/* The machines of production, and three random choices among them. */
struct site {
    unsigned list;
    struct computer *one;
    unsigned some;
    unsigned most;
};

static unsigned owned(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        if (c->flags.owner != OWNER_PRODUCTION) {
            machines = without(machines, c);
        }
    }
    return machines;
}

/* --- drives --- */

static void wipe(struct world *w, struct site *s)
{
    unsigned machines = chance(w, 60) ? SEAT(s->one->number) : s->some;

    wipe_all(w, machines);
    start_all(w, machines);
}

static void image(struct world *w, struct site *s)
{
    take_images(w, chance(w, 50) ? s->some : owned(w, s->list));
}

static void set_back(struct world *w, struct site *s)
{
    unsigned machines = chance(w, 50) ? s->some : s->most;

    set_back_all(w, machines);
    /* An image of a whole machine also has the --members of its time. */
    if (chance(w, 50)) {
        for_each_of (c, w, machines) {
            c->flags.seats = c->spare_seats != 0 ? c->spare_seats : s->list;
        }
    }
    start_all(w, machines);
}

static void clone(struct world *w, struct site *s)
{
    struct computer *from = pick(w, owned(w, s->list));

    trace(w, s->one, "** gets a clone of db%x", from->number);
    mount_copy(s->one, from->drive);
    process_start(s->one);
}

static void package(struct world *w, struct site *s)
{
    install_package(s->one, chance(w, 40));
    process_start(s->one);
}

/* --- processes and the network --- */

static void switch_off(struct world *w, struct site *s)
{
    if (chance(w, 30)) {
        accident(w, s->one, FACT_SLEEP);
        s->one->is_asleep = s->one->is_running;
    } else {
        process_stop(s->one);
    }
}

static void restart(struct world *w, struct site *s)
{
    unsigned machines = chance(w, 50) ? s->some : owned(w, s->list);

    stop_all(w, machines);
    start_all(w, machines);
}

static void cut(struct world *w, struct site *s)
{
    if (chance(w, 60)) {
        cut_off(w, s->some);
        return;
    }
    accident(w, s->one, FACT_ONE_WAY);
    s->one->cannot_dial = without(s->some, s->one);
}

static void mend(struct world *w, struct site *s)
{
    (void)s;
    end_accidents(w);
}

/* --- people --- */

static void run_recover(struct computer *c, enum seat_recover request)
{
    if (c->is_running && !c->is_asleep) {
        (void)recover_end(c, recover_send(c, request));
    }
}

static void recover(struct world *w, struct site *s)
{
    static const enum seat_recover requests[] = {
        SEAT_RECOVER_ASKED, SEAT_RECOVER_FORCED, SEAT_RECOVER_CHOSEN,
        SEAT_RECOVER_CHOSEN_FORCED};

    run_recover(s->one, requests[draw(w, 0, ARRAY_LEN(requests) - 1)]);
}

static void backup(struct world *w, struct site *s)
{
    if (is_serving(s->one) && s->one->witness.first_confirmed_at != 0 &&
        raftnode_is_leader(s->one->node)) {
        (void)take_backup(w, SEAT(s->one->number));
    }
}

static void restore(struct world *w, struct site *s)
{
    (void)restore_backup(s->one, w->backup);
    process_start(s->one);
}

/* Most volumes are lost for now. Their images may return later. */
static void lose_most(struct world *w, struct site *s)
{
    take_images(w, s->most);
    wipe_all(w, s->most);
    if (chance(w, 50)) {
        restore(w, s);
    }
    start_all(w, s->most);
    run_ms(w, draw(w, 0, 6000));
    run_recover(s->one, SEAT_RECOVER_ASKED);
}

/* --- other owners --- */

static bool may_give_away(struct world *w, const struct site *s)
{
    return count_seats(s->list) >= 3 && owned(w, s->list) == s->list;
}

static void trial(struct world *w, struct site *s)
{
    unsigned own = SEAT(s->one->number);

    if (may_give_away(w, s)) {
        (void)restore_backup(s->one, w->backup);
        s->one->flags.is_copy = false;
        s->one->has_no_clients = chance(w, 50);
        run_with(w, own, own, OWNER_TRIAL);
    }
}

static void stranger(struct world *w, struct site *s)
{
    unsigned foreign = FOREIGN | SEAT(s->one->number);

    if (may_give_away(w, s)) {
        wipe_all(w, foreign);
        if (chance(w, 60)) {
            (void)restore_backup(pick(w, foreign), w->backup);
        }
        s->one->flags.is_copy = false;
        run_with(w, foreign, foreign, OWNER_FOREIGN);
    }
}

static void take_back(struct world *w, struct computer *c, unsigned list)
{
    if (c->flags.owner == OWNER_FOREIGN) {
        stop_all(w, FOREIGN);
    }
    if (c->flags.owner == OWNER_FOREIGN || chance(w, 50)) {
        drive_wipe(c);
    }
    c->has_no_clients = false;
    run_with(w, SEAT(c->number), list, OWNER_PRODUCTION);
}

static void grow(struct world *w, struct site *s)
{
    unsigned old = s->list;

    if (count_seats(old) > 3 || owned(w, old) != old) {
        return;
    }
    s->list = FIRST(count_seats(old) + 2);
    take_images(w, s->list & ~old);
    for_each_of (c, w, s->list & ~old) {
        if (chance(w, 50)) {
            install_package(c, false);
        }
    }
    run_with(w, s->list & ~old, s->list, OWNER_PRODUCTION);
    for_each_of (c, w, old) {
        run_ms(w, draw(w, 0, 3000));
        run_with(w, SEAT(c->number), s->list, OWNER_PRODUCTION);
    }
}

static void shrink(struct world *w, struct site *s)
{
    unsigned old = s->list;

    if (old != FIRST(5) || owned(w, old) != old) {
        return;
    }
    s->list = FIRST(3);
    for_each_of (c, w, old) {
        run_ms(w, draw(w, 0, 3000));
        run_with(w, SEAT(c->number), s->list, OWNER_PRODUCTION);
    }
}

/* --- the scene --- */

static void have_accident(struct world *w, struct site *s)
{
    static void (*const accidents[])(struct world *, struct site *) = {
        wipe,  wipe,     image,  image,      set_back,  set_back, set_back,
        clone, package,  backup, switch_off, restart,   restart,  cut,
        cut,   mend,     mend,   recover,    recover,   recover,  restore,
        trial, stranger, grow,   lose_most,  lose_most, grow,     shrink};
    unsigned n = count_seats(s->list);

    s->one = pick(w, s->list);
    if (s->one->flags.owner != OWNER_PRODUCTION) {
        take_back(w, s->one, s->list);
        return;
    }
    s->some = pick_many(w, owned(w, s->list), draw(w, 1, n));
    s->most = pick_many(w, owned(w, s->list), n / 2 + 1);
    accidents[draw(w, 0, ARRAY_LEN(accidents) - 1)](w, s);
}

static bool has_writes(struct world *w, unsigned machines)
{
    struct keys known = truth_keys_of(w, machines);

    return keys_count_missing(&known, &(struct keys){0}) > 0;
}

void scene_tangle(struct world *w)
{
    static const unsigned sizes[] = {1, 3, 3, 3, 4, 5};
    unsigned n = sizes[draw(w, 0, ARRAY_LEN(sizes) - 1)];
    struct site s = {.list = FIRST(n)};

    w->computers[4].flags.is_copy = n == 4;
    (void)found_production(w, s.list);
    put_expiring_key(pick(w, s.list), 20);
    (void)take_backup(w, s.list);
    take_images(w, s.list);
    for (uint32_t left = draw(w, 2, 10); left > 0; left--) {
        w->is_idle = chance(w, 30);
        have_accident(w, &s);
        run_ms(w, draw(w, 0, chance(w, 70) ? 5000 : 30000));
    }
    /* A founding needs all listed machines. Otherwise the others may go on. */
    if (!has_writes(w, owned(w, s.list))) {
        for_each_of (c, w, s.list & ~owned(w, s.list)) {
            take_back(w, c, s.list);
        }
    }
    /* The advice does not mend lists. Machines that have left may have the
     * data, so they come back. */
    for_each_of (c, w, owned(w, FIRST(5))) {
        if (c->flags.seats != 0 && (s.list & SEAT(c->number)) == 0) {
            s.list = FIRST(5);
        }
    }
    for_each_of (c, w, owned(w, s.list)) {
        if (c->flags.seats != s.list) {
            run_with(w, SEAT(c->number), s.list, OWNER_PRODUCTION);
        }
    }
    bool needs_person = follow_advice(w, owned(w, s.list)) > 0;

    count(w, needs_person ? FACT_TANGLE_ADVISED : FACT_TANGLE_HEALED);
}
