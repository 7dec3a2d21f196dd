/* Scenes (scenes.h) in which random accidents follow each other so quickly that
 * they overlap. */

#include "src/node/state.h"
#include "tests/sim/seats/scenes.h"

/* Return whether a majority of the seats keeps its data without `victim`, and
 * its members know that they vote. */
static bool may_lose(struct world *w, unsigned all,
                     const struct computer *victim)
{
    size_t n_seats = count_seats(all);
    size_t n_sound = 0;

    for_each_of (c, w, without(all, victim)) {
        n_sound += process_is_ready(c, false) &&
                   check_is_member(w->confirming, c->id) &&
                   c->node->conf_state.voters.n >= n_seats - 1;
    }
    return 2 * n_sound > n_seats;
}

static void take_data(struct world *w, struct computer *c)
{
    sim_vfs_set_capacity(c->drive->disk, UINT64_MAX);
    if (c->spare != NULL && chance(w, 50)) {
        drive_swap(c);
    } else if (chance(w, 40)) {
        drive_hide(c);
    } else if (c->node != NULL &&
               sim_vfs_hash(c->drive->disk, DATA_DIR "/aside") == 0) {
        lose_data(c);
    } else {
        drive_wipe(c);
    }
    process_start(c);
}

static void pause_briefly(struct world *w)
{
    run_ms(w, draw(w, 0, chance(w, 50) ? 500 : 5000));
}

/* A majority keeps its data, so the cluster heals by itself. */
void scene_storm(struct world *w)
{
    unsigned all = found(w, chance(w, 50) ? 3 : 5);

    for (uint32_t n = draw(w, 5, 20); n > 0; n--) {
        struct computer *c = pick(w, all);

        if (chance(w, 60) && may_lose(w, all, c)) {
            take_data(w, c);
        } else {
            strike(w, all, c);
        }
        pause_briefly(w);
    }
    end_accidents(w);
    settle(w, all);
    count(w, FACT_STORM);
}

/* Return whether a machine that every list has keeps files, besides `victim`.
 * Otherwise the founding of a second cluster is a limit of the design. */
static bool has_other_files(struct world *w, const struct computer *victim)
{
    for_each_of (c, w, without(FIRST(3), victim)) {
        if (c->drive->id != 0) {
            return true;
        }
    }
    return false;
}

/* Do what the waiting machines ask for. Returns false if no data is left. */
static bool rescue(struct world *w, unsigned all)
{
    unsigned survivors = 0;
    bool is_asked = false;

    for_each_of (c, w, all) {
        is_asked |= waits_for(c, "recover");
        survivors |=
            c->node != NULL && c->node->applied > 0 ? SEAT(c->number) : 0;
    }
    if (survivors == 0) {
        count(w, FACT_CHAOS_LOST);
        return false;
    }
    EXPECT(w, is_asked);
    (void)recover_any(w, survivors, false);
    count(w, FACT_CHAOS_RECOVERED);
    return true;
}

/* Any disk may be lost while the lists change. No rule is broken, and in the
 * end the cluster heals, or asks for the command that heals it. */
void scene_chaos(struct world *w)
{
    unsigned all = FIRST(5);
    unsigned list = found(w, chance(w, 50) ? 3 : 5);
    size_t n_writes;

    set_lists(w, all, list);
    for (uint32_t n = draw(w, 5, 25); n > 0; n--) {
        struct computer *c = pick(w, all);
        uint32_t kind = draw(w, 0, 9);

        list = chance(w, 15) ? FIRST(draw(w, 3, 5)) : list;
        if (kind < 3) {
            process_stop(c);
            c->flags.seats = list;
            process_start(c);
        } else if (kind < 6 && has_other_files(w, c)) {
            take_data(w, c);
        } else {
            strike(w, all, c);
        }
        pause_briefly(w);
    }
    end_accidents(w);
    for_each_of (c, w, all) {
        if (!c->is_running || c->given.seats != all) {
            process_stop(c);
            c->flags.seats = all;
            process_start(c);
        }
    }
    w->is_calm = true;
    run_ms(w, 5000);
    n_writes = w->n_writes;
    RUN_UNTIL(w, w->n_writes > n_writes, 20000)
    if (w->n_writes > n_writes) {
        count(w, FACT_CHAOS_HEALED);
    } else if (!rescue(w, all)) {
        return;
    }
    settle(w, all);
}
