/* Scenes (scenes.h) in which a new cluster begins. It is founded from empty
 * machines, recovered from the survivors of an old cluster, or restored from an
 * archive. */

#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "src/node/state.h"
#include "src/raft/rawnode.h"
#include "tests/sim/seats/scenes.h"

static bool all_wait(struct world *w, unsigned seats)
{
    for_each_of (c, w, seats) {
        if (c->node != NULL || waits_for(c, "")) {
            return false;
        }
    }
    return true;
}

/* Expect that no cluster begins within `ms`, and that each machine in `seats`
 * gives a reason. */
static void expect_waiting(struct world *w, unsigned seats, uint64_t ms)
{
    const struct cluster *newest = w->clusters;

    KEEP(w, w->clusters == newest, ms);
    EXPECT(w, all_wait(w, seats));
}

static bool is_refused(struct computer *c, bool is_forced)
{
    return !recover_end(c, recover_begin(c, is_forced));
}

/* --- founding --- */

static void found_with_crashes(struct world *w, unsigned all)
{
    start_all(w, all);
    run_ms(w, draw(w, 0, 3000));
    for (uint32_t n = draw(w, 1, 8); n > 0; n--) {
        struct computer *c = chance(w, 40) ? &w->computers[1] : pick(w, all);

        if (chance(w, 50)) {
            process_plan_crash(c, draw(w, 0, 80));
        } else {
            process_crash(c);
        }
        run_ms(w, draw(w, 0, 2500));
    }
    for_each_of (c, w, all) {
        process_cancel_crash(c);
    }
    count(w, FACT_FOUND_CRASHES);
}

static void found_late(struct world *w, unsigned all, struct computer *late)
{
    bool is_hour = all <= FIRST(3) && chance(w, 40);

    w->names[late->number] = chance(w, 50) ? late : NULL;
    start_all(w, without(all, late));
    expect_waiting(w, without(all, late), is_hour ? 3600000 : 40000);
    count(w, is_hour ? FACT_FOUND_HOUR : FACT_FOUND_LATE);
    w->names[late->number] = late;
    process_start(late);
}

static void found_with_lists(struct world *w, unsigned all, struct computer *c)
{
    c->flags.seats = all | SEAT(6);
    start_all(w, all);
    expect_waiting(w, all, 10000);
    EXPECT(w, waits_for(&w->computers[1], "lists") || c->number == 1);
    count(w, FACT_FOUND_LISTS);
    process_stop(c);
    c->flags.seats = all;
    process_start(c);
}

static void found_with_two_urls(struct world *w, unsigned all,
                                struct computer *absent)
{
    w->names[absent->number] = pick(w, without(all, absent));
    start_all(w, without(all, absent));
    expect_waiting(w, without(all, absent), 10000);
    count(w, FACT_FOUND_TWO_URLS);
    w->names[absent->number] = absent;
    process_start(absent);
}

/* Exactly one cluster is founded, once everybody is there. */
void scene_founding(struct world *w)
{
    static const unsigned sizes[] = {1, 2, 3, 5};
    uint32_t size = draw(w, 0, 3);
    unsigned all = FIRST(sizes[size]);
    uint32_t kind = size == 0 ? 0 : draw(w, 0, 4);

    set_lists(w, all, all);
    if (kind <= 1) {
        found_with_crashes(w, all);
    } else if (kind == 2) {
        found_late(w, all, pick(w, all));
    } else if (kind == 3) {
        found_with_lists(w, all, pick(w, all));
    } else {
        found_with_two_urls(w, all, pick(w, all));
    }
    settle(w, all);
    EXPECT(w, w->clusters->next == NULL);
    count(w, (enum fact)(FACT_FOUND_1 + size));
}

/* --- raftexample init --- */

/* Do as `raftexample init` does at `c`, for at most `ms`. Returns whether the
 * node serves. */
static bool run_init(struct computer *c, uint64_t ms)
{
    struct world *w = c->world;
    uint64_t end = w->now + ms * MS;
    bool has_data = false;

    trace(w, c, "** init");
    while (!process_is_ready(c, false) && w->now < end) {
        if (c->waiting != NULL && !has_data) {
            has_data = !supervisor_may_be_new(c->waiting);
        }
        if (c->waiting != NULL && !has_data) {
            w->permitted_at = w->now;
            supervisor_permit(c->waiting);
            process_after_input(c);
        }
        run_ms(w, 50);
    }
    return process_is_ready(c, false);
}

/* Machines crash or lose their disks in the first moments of the cluster. */
static void init_with_accidents(struct world *w, unsigned all)
{
    struct computer *wiped = NULL;

    for (uint32_t n = draw(w, 1, 4); n > 0; n--) {
        struct computer *c = chance(w, 50) ? &w->computers[1] : pick(w, all);

        if (run_init(pick(w, all), draw(w, 0, 1500))) {
            return;
        }
        if (wiped == NULL && all != FIRST(1) && chance(w, 50)) {
            wiped = c;
            drive_wipe(c);
            process_start(c);
        } else {
            process_crash(c);
        }
    }
    count(w, FACT_INIT_ACCIDENTS);
}

/* The operator gives up, because a machine is off. It comes back later. */
static void abort_init(struct world *w, unsigned all)
{
    struct computer *late = pick(w, all);

    process_stop(late);
    EXPECT(w, !run_init(pick(w, without(all, late)), draw(w, 100, 10000)));
    run_ms(w, 6000);
    process_start(late);
    expect_waiting(w, all, 15000);
    count(w, FACT_INIT_ABORTED);
}

/* All volumes are missing, except perhaps that of `keeper`. Then somebody runs
 * init by mistake, while the keeper is up or down. */
static void miss_volumes(struct world *w, unsigned all, struct computer *keeper)
{
    unsigned missing = keeper == NULL ? all : without(all, keeper);
    const struct cluster *first = w->clusters;

    stop_all(w, all);
    for_each_of (c, w, missing) {
        drive_hide(c);
    }
    start_all(w, chance(w, 50) ? all : missing);
    if (keeper != NULL) {
        EXPECT(w, !run_init(pick(w, missing), 10000));
        EXPECT(w, w->clusters == first);
        count(w, FACT_INIT_BESIDE_DATA);
        run_ms(w, 6000);
        drive_hide(keeper);
        process_start(keeper);
    }
    expect_waiting(w, all, 20000);
    count(w, FACT_INIT_NO_VOLUMES);
    for_each_of (c, w, all) {
        drive_swap(c);
    }
    start_all(w, all);
    settle(w, all);
    EXPECT(w, w->clusters == first);
}

/* With --if-empty wait, a cluster begins on request, and never by accident. */
void scene_init(struct world *w)
{
    static const unsigned sizes[] = {1, 3, 3, 5};
    unsigned all = FIRST(sizes[draw(w, 0, 3)]);
    bool has_others = all != FIRST(1);

    set_lists(w, all, all);
    for_each_of (c, w, all) {
        c->flags.if_empty = IF_EMPTY_WAIT;
    }
    start_all(w, all);
    expect_waiting(w, all, draw(w, 0, 8000));
    if (has_others && chance(w, 40)) {
        abort_init(w, all);
    }
    if (chance(w, 60)) {
        init_with_accidents(w, all);
    }
    w->is_calm = true;
    EXPECT(w, run_init(pick(w, all), PATIENCE_MS));
    settle(w, all);
    miss_volumes(w, all, has_others && chance(w, 50) ? pick(w, all) : NULL);
}

/* --- members that only look empty --- */

/* Let B and C take turns: one runs without its volume, while the other one is
 * down with it. They change places as soon as the running one has answered, so
 * the other one may still get the request of the same round. */
static void look_empty_in_turn(struct world *w)
{
    struct computer *up = &w->computers[2];
    struct computer *down = &w->computers[3];
    const struct cluster *first = w->clusters;

    w->weather.delay_us = 30000;
    drive_hide(up);
    down->spare = drive_new();
    process_start(up);
    for (int n = 0; n < 20; n++) {
        struct computer *next = down;
        uint64_t n_answers = up->n_answers;

        run_ms(w, chance(w, 80) ? 0 : draw(w, 0, 4000));
        RUN_UNTIL(w, up->n_answers > n_answers, 2000)
        drive_swap(up);
        drive_swap(down);
        process_start(down);
        down = up;
        up = next;
        EXPECT(w, w->clusters == first);
    }
    drive_swap(up);
}

/* A disk, mostly the founder's, is lost during the founding. */
static void wipe_founder(struct world *w)
{
    unsigned all = FIRST(chance(w, 70) ? 3 : 5);
    struct computer *lost = chance(w, 70) ? &w->computers[1] : pick(w, all);

    set_lists(w, all, all);
    start_all(w, all);
    AWAIT(w, w->clusters != NULL, PATIENCE_MS);
    RUN_UNTIL(w, w->clusters->voters == all, draw(w, 0, 3000))
    drive_wipe(lost);
    process_start(lost);
    w->is_calm = true;
    settle(w, all);
    count(w, w->clusters->next == NULL ? FACT_EMPTY_FORMED : FACT_EMPTY_AGAIN);
}

/* No second cluster is founded while one member has data. */
void scene_empty(struct world *w)
{
    enum fact kind = (enum fact)draw(w, FACT_EMPTY_IN_TURN, FACT_EMPTY_FORMED);
    struct computer *a = &w->computers[1];
    struct computer *keeper;
    unsigned all;

    if (kind == FACT_EMPTY_FORMED) {
        wipe_founder(w);
        return;
    }
    all = found(w, 3);
    stop_all(w, all);
    keeper = pick(w, kind == FACT_EMPTY_DAMAGED ? all : without(all, a));
    if (kind == FACT_EMPTY_IN_TURN) {
        drive_hide(a);
        process_start(a);
        look_empty_in_turn(w);
        drive_swap(a);
    } else {
        for_each_of (c, w, without(all, keeper)) {
            drive_hide(c);
            process_start(c);
        }
        if (kind == FACT_EMPTY_DAMAGED) {
            drive_damage(keeper);
            process_start(keeper);
        }
        expect_waiting(w, without(all, keeper),
                       kind == FACT_EMPTY_SILENT ? 45000 : 12000);
        for_each_of (c, w, without(all, keeper)) {
            drive_swap(c);
        }
    }
    count(w, kind);
    start_all(w, all);
    settle(w, all);
}

/* --- recover --in-place --- */

/* Run the command until it is done, and crash the node at one of its calls of
 * the disk. */
static void recover_with_crash(struct world *w, unsigned all,
                               struct computer *c)
{
    struct vfs_file *request = recover_begin(c, false);
    uint64_t process = c->process;

    process_plan_crash(c, draw(w, 0, 90));
    (void)recover_end(c, request);
    process_cancel_crash(c);
    w->counts->facts[FACT_RECOVER_CRASH] +=
        !c->is_running || c->process != process;
    process_start(c);
    run_ms(w, 6000);
    if (w->n_heirs > 0) {
        EXPECT(w, !is_refused(c, false));
    }
    settle(w, all);
}

/* Return whether the log of `a` is older than that of `b`. */
static bool is_behind(const struct computer *a, const struct computer *b)
{
    struct entry_id x = rawnode_last_entry_id(a->node->raw);
    struct entry_id y = rawnode_last_entry_id(b->node->raw);

    return x.term != y.term ? x.term < y.term : x.index < y.index;
}

/* Two of five survive, of which `b` may lag. */
static void recover_of_two(struct world *w, unsigned all, struct computer *a,
                           struct computer *b)
{
    unsigned two = SEAT(a->number) | SEAT(b->number);
    uint64_t ids[2] = {a->id, b->id};
    uint32_t kind = draw(w, 0, 2);

    if (kind == 0) { /* `b` returns after `a` was forced */
        bool is_unsure =
            rawnode_last_entry_id(b->node->raw).index > b->node->applied;

        process_stop(b);
        run_ms(w, 3000);
        EXPECT(w, is_refused(a, false));
        count(w, FACT_RECOVER_SILENT);
        (void)recover_any(w, SEAT(a->number), true);
        run_ms(w, draw(w, 0, 8000));
        process_start(b);
        /* Its uncommitted writes may have been confirmed, so a person decides.
         */
        RUN_UNTIL(w, !is_unsure || waits_for(b, "cluster"), 20000)
        if (is_unsure && waits_for(b, "cluster")) {
            drive_wipe(b);
            process_start(b);
            settle(w, all);
            return;
        }
        count(w, FACT_RECOVER_RETURN);
    } else if (kind == 1) {
        if (is_behind(b, a)) {
            EXPECT(w, is_refused(b, chance(w, 50)));
            count(w, FACT_RECOVER_SHORTER);
        }
        (void)recover_any(w, two, false);
    } else {
        struct vfs_file *first = recover_begin(a, false);
        struct vfs_file *second;
        int n_done;

        expect_heir(w, two);
        run_ms(w, chance(w, 50) ? 0 : draw(w, 0, 1500));
        second = recover_begin(b, false);
        n_done = recover_end(a, first);
        n_done += recover_end(b, second);
        EXPECT(w, n_done == 1);
        count(w, FACT_RECOVER_TWO);
    }
    settle(w, all);
    EXPECT(w,
           drive_has(a->drive, DATA_DIR "/before-recover", ids[0], false) !=
               drive_has(b->drive, DATA_DIR "/before-recover", ids[1], false));
}

/* A majority is lost, and a person runs the one command. */
void scene_recover(struct world *w)
{
    bool has_two = chance(w, 60);
    unsigned all = found(w, has_two ? 5 : 3);
    struct computer *a = pick(w, all);
    struct computer *b = pick(w, without(all, a));
    unsigned lost = has_two ? without(without(all, a), b) : without(all, a);

    w->is_calm = true;
    if (chance(w, 30)) {
        EXPECT(w, is_refused(a, chance(w, 50)));
        count(w, FACT_RECOVER_HEALTHY);
    }
    if (has_two && chance(w, 70)) {
        cut_off(w, SEAT(b->number));
        run_ms(w, 3000);
        await_writes(w, 2);
    }
    stop_all(w, lost);
    run_ms(w, 3000);
    heal_cuts(w);
    for_each_of (c, w, lost) {
        lose_data(c);
    }
    start_all(w, lost);
    run_ms(w, 7000);
    for_each_of (c, w, lost) {
        EXPECT(w, waits_for(c, "recover"));
    }
    if (has_two) {
        recover_of_two(w, all, a, b);
    } else {
        expect_heir(w, SEAT(a->number));
        recover_with_crash(w, all, a);
    }
}

/* --- archives --- */

/* Invert 8 bytes in the middle of every file below `dir` but the descriptions.
 * Fewer could all be padding, or fields of a gzip header that nothing checks.
 */
static void damage_archive(struct world *w, const char *dir)
{
    struct vfs_names names;

    sim_vfs_names(w->archive, dir, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *path = vfs_join(dir, names.names[i]);
        int64_t size = sim_vfs_size(w->archive, path);

        if (size < 0) {
            damage_archive(w, path);
        } else if (size > 0 && strstr(path, "about") == NULL) {
            for (int64_t at = size / 2; at < size / 2 + 8 && at < size; at++) {
                sim_vfs_flip(w->archive, path, (uint64_t)at, 0xff);
            }
        }
        xfree(path);
    }
    vfs_names_release(&names);
}

/* Move the clusters of the archive `from` into the one that is in use. */
static void merge_archive(struct world *w, const char *from)
{
    struct vfs_names names;

    sim_vfs_names(w->archive, from, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *old = vfs_join(from, names.names[i]);
        char *new = vfs_join(ARCHIVE_DIR, names.names[i]);

        sim_vfs_move(w->archive, old, new);
        xfree(old);
        xfree(new);
    }
    vfs_names_release(&names);
}

/* All disks are lost, but the archive is not. */
void scene_archive(struct world *w)
{
    enum {
        GOOD,
        DAMAGED,
        AMBIGUOUS,
        FOREIGN
    } kind = chance(w, 25) ? 0 : draw(w, 0, 3);
    enum if_empty if_empty = chance(w, 50) ? IF_EMPTY_RESTORE : draw(w, 0, 2);
    bool restores = kind == GOOD && if_empty == IF_EMPTY_RESTORE;
    unsigned all = FIRST(3);

    w->is_calm = true;
    for_each_computer (c, w) {
        c->flags.has_archive = true;
    }
    (void)found(w, 3);
    lose_everything(w, all, restores);
    if (kind == DAMAGED) {
        damage_archive(w, ARCHIVE_DIR);
    } else if (kind == AMBIGUOUS) { /* a second cluster has these URLs, too */
        sim_vfs_move(w->archive, ARCHIVE_DIR, "elsewhere");
        (void)found(w, 3);
        lose_everything(w, all, false);
        merge_archive(w, "elsewhere");
    } else if (kind == FOREIGN) {
        all = FIRST(6) & ~all;
        set_lists(w, all, all);
    }
    for_each_of (c, w, all) {
        c->flags.if_empty = if_empty;
    }
    w->n_heirs = restores;
    start_all(w, all);
    if (restores && chance(w, 50)) {
        struct computer *first = &w->computers[1];

        AWAIT(w, waits_for(first, "founder"), PATIENCE_MS);
        process_plan_crash(first, draw(w, 0, 300));
        RUN_UNTIL(w, !first->is_running || w->n_heirs == 0, PATIENCE_MS)
        w->counts->facts[FACT_ARCHIVE_CRASH] += !first->is_running;
        process_cancel_crash(first);
    }
    if (restores || (kind == FOREIGN && if_empty != IF_EMPTY_WAIT)) {
        settle(w, all);
        EXPECT(w, w->n_heirs == 0);
        count(w, restores ? FACT_ARCHIVE_RESTORED : FACT_ARCHIVE_FOREIGN);
        return;
    }
    expect_waiting(w, all, 12000);
    count(w, if_empty == IF_EMPTY_WAIT    ? FACT_ARCHIVE_WAIT
             : if_empty == IF_EMPTY_FOUND ? FACT_ARCHIVE_NOT_ASKED
             : kind == DAMAGED            ? FACT_ARCHIVE_DAMAGED
                                          : FACT_ARCHIVE_AMBIGUOUS);
}
