/* Scenes (scenes.h) in which a cluster meets "strays", which are nodes with a
 * different history. Each scene has one kind, such as a foreign cluster, a
 * trial restore, a clone or an old disk image.
 *
 * truth.h checks the general rules. In addition, each scene checks which
 * machines serve in the end, and whether an operator had to step in. */

#include "src/backup/offline_read.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/sim/seats/scenes.h"

#define STANDBY 4

static struct computer *machine(struct world *w, unsigned number)
{
    return &w->computers[number];
}

/* Expect that `machines` go on serving their history, without a restart. */
static void expect_undisturbed(struct world *w, unsigned machines)
{
    uint64_t since = w->now;

    run_ms(w, 10000);
    await_service(w, machines);
    for_each_of (c, w, machines) {
        EXPECT(w, c->witness.opened_at <= since);
    }
}

/* Expect that `machines` come to serve, and have all writes in `wanted`. */
static void expect_writes(struct world *w, unsigned machines,
                          const struct keys *wanted)
{
    await_service(w, machines);
    for_each_of (c, w, machines) {
        EXPECT(w, keys_count_missing(wanted, &c->witness.stored) == 0);
    }
}

static bool are_closed(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        if (c->node != NULL) {
            return false;
        }
    }
    return true;
}

static void expect_stopped(struct world *w, unsigned machines)
{
    AWAIT(w, are_closed(w, machines), 30000);
    KEEP(w, are_closed(w, machines), 5000);
}

static bool warns(const struct computer *c)
{
    struct warning_list list = {0};

    supervisor_add_warnings(c->waiting, &list);
    bool has_warning = list.n > 0;

    warning_list_release(&list);
    return has_warning;
}

static void maybe_restart(struct world *w, unsigned machines)
{
    if (chance(w, 50)) {
        stop_all(w, machines);
        start_all(w, machines);
    }
}

/* --- strangers --- */

/* A foreign cluster gets the address of a dead member. It is empty, or was
 * restored from a backup of production. */
void scene_strangers(struct world *w)
{
    unsigned all = found_production(w, FIRST(3));
    struct computer *c = pick(w, all);
    unsigned rest = without(all, c);
    unsigned foreign = SEAT(c->number) | SEAT(7) | SEAT(8);

    (void)take_backup(w, all);
    drive_wipe(c);
    await_service(w, rest);
    if (chance(w, 50)) {
        (void)restore_backup(pick(w, foreign), w->backup);
    }
    run_with(w, foreign, foreign, OWNER_FOREIGN);
    await_service(w, foreign);
    expect_undisturbed(w, rest);
    AWAIT(w, warns(pick(w, rest)), PATIENCE_MS);
    maybe_restart(w, rest);
    await_service(w, rest);

    /* The foreign leader must attract neither an empty node nor a recovery. */
    struct keys wanted = truth_keys_of(w, rest);

    drive_wipe(pick(w, rest));
    EXPECT(w, follow_advice(w, rest) == 1);
    expect_writes(w, rest, &wanted);
    expect_undisturbed(w, foreign);
    count(w, FACT_STRANGERS);
}

/* --- trials --- */

static unsigned found_with_standby(struct world *w)
{
    machine(w, STANDBY)->flags.is_copy = true;
    return without(found_production(w, FIRST(4)), machine(w, STANDBY));
}

/* A backup is restored on the standby's machine, to see whether it works. The
 * trial has its own --cluster-name, so the cluster's calls do not stop it. */
void scene_trial(struct world *w)
{
    unsigned voters = found_with_standby(w);
    struct computer *trial = machine(w, STANDBY);

    put_expiring_key(pick(w, voters), 10);
    w->is_idle = chance(w, 50);
    run_ms(w, 2000);
    bool has_epochs = restore_backup(trial, take_backup(w, voters));

    trial->flags.is_copy = false;
    trial->flags.has_own_name = true;
    trial->has_no_clients = chance(w, 50);
    run_with(w, SEAT(STANDBY), SEAT(STANDBY), OWNER_TRIAL);
    AWAIT(w, is_serving(trial), PATIENCE_MS);
    size_t n_keys = kvstore_len(machine_store(trial->node));

    if (trial->has_no_clients) {
        RUN_UNTIL(w, kvstore_len(machine_store(trial->node)) < n_keys, 30000)
        w->counts->facts[FACT_TRIAL_EXPIRY] +=
            kvstore_len(machine_store(trial->node)) < n_keys;
    } else {
        /* Only the trial gets writes, so only it has some of its own. */
        for_each_of (c, w, voters) {
            c->has_no_clients = w->is_idle;
        }
        w->is_idle = false;
        await_confirmed(w, SEAT(STANDBY), 3);
        count(w, FACT_TRIAL_WRITTEN);
    }
    maybe_restart(w, voters);
    run_ms(w, 5000);
    for_each_of (c, w, voters) {
        c->has_no_clients = false;
    }
    w->is_idle = false;
    await_service(w, voters);
    expect_undisturbed(w, voters);

    /* The machine becomes the standby again, but nobody empties it. */
    trial->flags.is_copy = true;
    trial->flags.has_own_name = false;
    run_with(w, SEAT(STANDBY), FIRST(4), OWNER_PRODUCTION);
    expect_undisturbed(w, voters);
    /* Without epochs, nothing proves that only a key has expired. */
    bool needs_person = !trial->has_no_clients || !has_epochs;

    trial->has_no_clients = false;
    EXPECT(w, (follow_advice(w, FIRST(4)) > 0) == needs_person);
}

/* A trial runs on a machine of a cluster whose other volumes are missing. The
 * empty nodes join it only once it has their list. */
void scene_lone_trial(struct world *w)
{
    unsigned all = found_production(w, FIRST(3));
    struct computer *trial = pick(w, all);
    unsigned own = SEAT(trial->number);
    unsigned rest = without(all, trial);

    (void)take_backup(w, all);
    wipe_all(w, all);
    (void)restore_backup(trial, w->backup);
    run_with(w, own, own, OWNER_TRIAL);
    start_all(w, rest);
    KEEP(w, are_closed(w, rest), 20000);
    maybe_restart(w, all);
    KEEP(w, are_closed(w, rest), 10000);
    EXPECT(w, follow_advice(w, all) == 1);
    count(w, FACT_LONE_TRIAL);
}

/* A trial with writes waits beside a cluster that has had none since the
 * backup. Whatever then happens to the cluster, the trial must not serve. */
void scene_waiting(struct world *w)
{
    unsigned all = found_production(w, FIRST(3));
    struct computer *trial = pick(w, all);
    unsigned own = SEAT(trial->number);
    unsigned rest = without(all, trial);

    for_each_of (c, w, rest) {
        c->has_no_clients = true;
    }
    trial->has_no_clients = true;
    run_ms(w, 3000);
    (void)restore_backup(trial, take_backup(w, all));
    trial->has_no_clients = false;
    cut_off(w, own);
    run_with(w, own, chance(w, 50) ? own : all, OWNER_PRODUCTION);
    await_confirmed(w, own, 2);
    w->is_calm = true;
    heal_cuts(w);
    expect_stopped(w, own);
    for (uint32_t left = draw(w, 1, 5); left > 0; left--) {
        struct computer *c = pick(w, all);

        if (c != trial && chance(w, 50)) {
            drive_wipe(c);
        }
        process_stop(c);
        if (chance(w, 70)) {
            process_start(c);
        }
        KEEP(w, !is_serving(trial), 15000);
    }
    for_each_of (c, w, rest) {
        c->has_no_clients = false;
    }
    run_with(w, own, all, OWNER_PRODUCTION);
    EXPECT(w, follow_advice(w, all) > 0);
    count(w, FACT_WAITING);
}

/* Two restores have stopped for the last survivor of production. Its disk is
 * then wiped, and its machine may go to a foreign cluster. The empty nodes see
 * only two histories, but their advice must still work. */
void scene_third(struct world *w)
{
    unsigned all = found_production(w, FIRST(5));
    struct computer *survivor = pick(w, all);
    unsigned rest = without(all, survivor);
    struct computer *a = pick(w, rest);
    struct computer *b = pick(w, without(rest, a));
    unsigned restored = SEAT(a->number) | SEAT(b->number);
    unsigned foreign = SEAT(survivor->number) | SEAT(7) | SEAT(8);

    (void)take_backup(w, all);
    await_confirmed(w, SEAT(survivor->number), 3);
    w->is_calm = true;
    wipe_all(w, rest);
    for_each_of (c, w, restored) {
        (void)restore_backup(c, w->backup);
    }
    start_all(w, rest);
    expect_stopped(w, restored);
    wipe_all(w, foreign);
    if (chance(w, 50)) {
        for_each_of (c, w, foreign) {
            c->has_no_clients = true;
        }
        run_with(w, foreign, foreign, OWNER_FOREIGN);
        AWAIT(w, all_serve(w, foreign), PATIENCE_MS);
        all = rest;
    }
    uint64_t since = w->now;
    struct computer *empty = pick(w, rest & ~restored);

    start_all(w, all);
    AWAIT(w,
          strstr(supervisor_status(empty->waiting)->reason, "further writes") !=
              NULL,
          PATIENCE_MS);
    EXPECT(w, follow_advice(w, all) > 0);
    EXPECT(w, all != rest || survivor->witness.started_at <= since);
    count(w, FACT_THIRD);
}

/* --- the package's data --- */

/* A cluster grows, and new machines still have the data of the lone node that
 * the package has started. */
void scene_package(struct world *w)
{
    unsigned old = found_production(w, FIRST(chance(w, 50) ? 1 : 3));
    unsigned all = FIRST(count_seats(old) + 2);
    unsigned fresh = all & ~old;
    bool is_written = old != FIRST(1) && chance(w, 30);
    unsigned stray = chance(w, 50) ? fresh : SEAT(pick(w, fresh)->number);

    for_each_of (c, w, stray) {
        install_package(c, is_written);
        c->has_no_clients = true;
    }
    struct keys wanted = truth_keys_of(w, old);

    for (unsigned left = all; left != 0;) {
        struct computer *c = pick(w, left);

        left = without(left, c);
        run_with(w, SEAT(c->number), all, OWNER_PRODUCTION);
        run_ms(w, draw(w, 0, 4000));
    }
    for_each_of (c, w, stray) {
        c->has_no_clients = false;
    }
    if (is_written) {
        expect_writes(w, all & ~stray, &wanted);
        expect_stopped(w, stray);
        (void)follow_advice(w, all);
    } else {
        expect_writes(w, all, &wanted);
    }
    count(w, FACT_PACKAGE_GROWN);
}

/* --- machines that are set back --- */

/* The third machine is off, cut off or asleep while two are set back. They
 * serve without its last writes, which no rule can prevent. It must then
 * neither stop them, nor lose those writes. */
static void set_back_two(struct world *w)
{
    unsigned all = found_production(w, FIRST(3));
    struct computer *third = pick(w, all);
    unsigned two = without(all, third);
    uint32_t how = draw(w, 0, 2);

    take_images(w, two);
    /* The third may also believe that one of the others was removed. */
    if (chance(w, 30)) {
        drive_wipe(pick(w, two));
        start_all(w, two);
        await_service(w, all);
    }
    await_confirmed(w, SEAT(third->number), draw(w, 4, 8));
    if (how == 0) {
        process_terminate(third);
    } else if (how == 1) {
        cut_off(w, SEAT(third->number));
    } else {
        third->is_asleep = true;
    }
    set_back_all(w, two);
    start_all(w, two);
    await_confirmed(w, two, draw(w, 1, 12));
    await_service(w, two);
    end_accidents(w);
    process_start(third);
    expect_undisturbed(w, two);
    expect_stopped(w, SEAT(third->number));
    EXPECT(w, !recover_end(third, recover_begin(third, chance(w, 50))));
    EXPECT(w, !recover_chosen(third));
    EXPECT(w, follow_advice(w, all) > 0);
    count(w, FACT_BACK_TWO);
}

/* All voters are set back, but the newest image, or a node that runs, still has
 * later writes. These must not be lost. */
static void set_back_beside(struct world *w, unsigned all, unsigned older)
{
    struct computer *newest = pick(w, all & ~older);

    for (unsigned left = older; left != 0;) {
        struct computer *c = pick(w, left);

        left = without(left, c);
        take_images(w, SEAT(c->number));
        await_confirmed(w, SEAT(newest->number), draw(w, 2, 5));
    }
    /* The promise needs the nodes to reach each other in time. */
    w->is_calm = true;
    run_ms(w, 2000);
    stop_all(w, older);
    if (chance(w, 50)) {
        process_terminate(newest);
    }
    set_back_all(w, older);
    process_start(newest);
    struct keys wanted = newest->drive->known;

    start_all(w, older);
    run_ms(w, 10000);
    for_each_of (c, w, all) {
        EXPECT(w, !is_serving(c) ||
                      keys_count_missing(&wanted, &c->witness.stored) == 0);
    }
    (void)follow_advice(w, all);
    expect_writes(w, all, &wanted);
}

void scene_set_back(struct world *w)
{
    uint32_t kind = draw(w, 0, 3);

    if (kind < 2) {
        set_back_two(w);
    } else if (kind == 2) {
        unsigned all = found_production(w, FIRST(3));

        set_back_beside(w, all, without(all, pick(w, all)));
        count(w, FACT_BACK_STAGGERED);
    } else {
        set_back_beside(w, FIRST(4), found_with_standby(w));
        count(w, FACT_BACK_STANDBY);
    }
}

/* All machines are restored from images of different moments. The newest log
 * contains the others, so the cluster needs no person. */
void scene_images(struct world *w)
{
    unsigned all = found_production(w, FIRST(chance(w, 70) ? 3 : 5));

    w->is_calm = true;
    for (unsigned left = all; left != 0;) {
        struct computer *c = pick(w, left);

        left = without(left, c);
        await_confirmed(w, all, draw(w, 1, 4));
        run_ms(w, 6000); /* the members hear and save each other's positions */
        await_service(w, all);
        take_images(w, SEAT(c->number));
    }
    set_back_all(w, all);
    struct keys wanted = truth_keys_of(w, all);

    EXPECT(w, follow_advice(w, all) == 0);
    expect_writes(w, all, &wanted);
    count(w, FACT_IMAGES);
}

static bool has_uncommitted_entries(const struct drive *d)
{
    struct offline_state s = {};
    bool has = drive_read(d, d->id, &s) && s.n_uncommitted > 0;

    offline_state_release(&s);
    return has;
}

/* A cluster grows or shrinks. Then one machine is set back to an image from
 * before, with the --members of that time. The others must go on. */
void scene_resized(struct world *w)
{
    static const unsigned sizes[][2] = {{1, 3}, {3, 5}, {5, 3}};
    const unsigned *size = sizes[draw(w, 0, ARRAY_LEN(sizes) - 1)];
    unsigned old = found_production(w, FIRST(size[0]));
    unsigned all = FIRST(size[1]);
    struct computer *c = pick(w, old & all);

    take_images(w, SEAT(c->number));
    run_with(w, old | all, all, OWNER_PRODUCTION);
    await_service(w, all);
    AWAIT(w, c->drive->n_voters == size[1], PATIENCE_MS);
    await_confirmed(w, all, 3);
    stop_all(w, old & ~all);
    struct keys wanted = truth_keys_of(w, all);

    set_back_all(w, SEAT(c->number));
    run_with(w, SEAT(c->number), old, OWNER_PRODUCTION);
    expect_undisturbed(w, without(all, c));
    /* A lone node serves until it is called, so it may get writes of its own.
     * It may also be stopped before it has committed one. */
    if (keys_count_missing(&c->drive->known,
                           &pick(w, without(all, c))->drive->known) == 0 &&
        (c->node != NULL || !has_uncommitted_entries(c->drive))) {
        expect_writes(w, all, &wanted);
    }
    EXPECT(w, !is_serving(c) ||
                  keys_count_missing(&wanted, &c->witness.stored) == 0);
    run_with(w, SEAT(c->number), all, OWNER_PRODUCTION);
    (void)follow_advice(w, all);
    count(w, size[0] < size[1] ? FACT_BEFORE_GROWTH : FACT_BEFORE_SHRINKING);
}

/* --- clones --- */

/* Machines are made from the image of a lone node. Unless its store is empty,
 * a person must choose. If each runs alone at first, it gets own writes. */
void scene_clones(struct world *w)
{
    unsigned all = FIRST(3);
    bool are_written = chance(w, 50);

    truth_begin(w);
    install_package(machine(w, 1), chance(w, 70));
    struct keys wanted = machine(w, 1)->drive->known;

    for_each_of (c, w, without(all, machine(w, 1))) {
        mount_copy(c, machine(w, 1)->drive);
    }
    if (!are_written) {
        w->is_idle = true;
        run_with(w, all, all, OWNER_PRODUCTION);
        EXPECT(w, (follow_advice(w, all) > 0) ==
                      (keys_count_missing(&wanted, &(struct keys){0}) > 0));
    } else {
        for_each_of (c, w, all) {
            cut_off(w, SEAT(c->number));
            run_with(w, SEAT(c->number), SEAT(c->number), OWNER_PRODUCTION);
            await_confirmed(w, SEAT(c->number), 1);
        }
        run_with(w, all, all, OWNER_PRODUCTION);
        heal_cuts(w);
        expect_stopped(w, all);
        (void)follow_advice(w, all);
    }
    expect_writes(w, all, &wanted);
    count(w, FACT_CLONES);
}

/* --- old volumes --- */

/* Two of three volumes return after a restore or a recovery, or one returns
 * after an empty cluster was founded. The volumes with the data win. */
void scene_returns(struct world *w)
{
    unsigned all = found_production(w, FIRST(3));
    struct computer *first = pick(w, all);
    unsigned old = without(all, first);
    enum fact kind =
        (enum fact)draw(w, FACT_RETURNS_RESTORED, FACT_RETURNS_FOUNDED);

    (void)take_backup(w, all);
    if (kind == FACT_RETURNS_RECOVERED && chance(w, 70)) {
        cut_off(w, SEAT(first->number));
    }
    await_confirmed(w, old, draw(w, 3, 6));
    stop_all(w, all);
    heal_cuts(w);
    if (kind == FACT_RETURNS_FOUNDED) {
        old = SEAT(first->number);
    }
    take_images(w, old);
    wipe_all(w, kind == FACT_RETURNS_FOUNDED ? all : old);
    if (kind == FACT_RETURNS_RESTORED) {
        (void)restore_backup(first, w->backup);
    }
    if (kind == FACT_RETURNS_FOUNDED) {
        w->is_idle = true;
        start_all(w, all);
        AWAIT(w, all_serve(w, all), PATIENCE_MS);
    } else {
        (void)follow_advice(w, all);
        await_confirmed(w, SEAT(first->number), 2);
        process_terminate(first);
        process_start(first);
    }
    set_back_all(w, old);
    start_all(w, old);
    expect_stopped(w, kind == FACT_RETURNS_FOUNDED ? all & ~old : old);
    (void)follow_advice(w, all);
    count(w, kind);
}

/* --- a standby --- */

/* The standby takes over while the main site is cut off. When the network
 * heals, the main site stops, although it is a working majority. */
void scene_takeover(struct world *w)
{
    unsigned voters = found_with_standby(w);
    struct computer *standby = machine(w, STANDBY);

    if (chance(w, 50)) {
        run_with(w, voters, voters, OWNER_PRODUCTION);
        await_service(w, FIRST(4));
        count(w, FACT_TAKEOVER_UNLISTED);
    }
    cut_off(w, SEAT(STANDBY));
    await_confirmed(w, voters, draw(w, 0, 4));
    standby->flags.is_copy = false;
    run_with(w, SEAT(STANDBY), chance(w, 50) ? SEAT(STANDBY) : FIRST(4),
             OWNER_PRODUCTION);
    run_ms(w, 8000);
    EXPECT(w, recover_end(standby, recover_begin(standby, true)));
    await_confirmed(w, SEAT(STANDBY), 2);
    heal_cuts(w);
    expect_stopped(w, voters);
    expect_undisturbed(w, SEAT(STANDBY));
    if (chance(w, 50) || pick(w, voters)->given.seats == voters) {
        run_with(w, FIRST(4), FIRST(4), OWNER_PRODUCTION);
    }
    (void)follow_advice(w, FIRST(4));
    count(w, FACT_TAKEOVER);
}

/* --- data without epochs --- */

/* Some nodes report no epochs. The cluster still heals a wiped disk, and a
 * stray still does not stop it. */
void scene_no_epochs(struct world *w)
{
    unsigned all = FIRST(3);
    struct computer *c = pick(w, all);

    for_each_of (other, w, all) {
        other->flags.reports_no_epochs = chance(w, 50);
    }
    (void)found_production(w, all);
    drive_wipe(pick(w, all));
    start_all(w, all);
    await_service(w, all);
    maybe_restart(w, all);
    await_service(w, all);
    install_package(c, true);
    await_service(w, without(all, c));
    process_start(c);
    expect_undisturbed(w, without(all, c));
    expect_stopped(w, SEAT(c->number));
    drive_wipe(c);
    process_start(c);
    await_service(w, all);
    count(w, FACT_NO_EPOCHS);
}
