/* The steps and expectations that many scenes share, such as founding a
 * cluster, stopping machines and waiting for it to heal (see scenes.h). */

#include <errno.h>

#include "src/base/alloc.h"
#include "tests/sim/seats/scenes.h"

#define RECOVER_PATH DATA_DIR "/seat.recover"

const struct scene scenes[] = {
#define X(name) {#name, scene_##name},
    SCENES(X)
#undef X
};
const size_t n_scenes = ARRAY_LEN(scenes);

/* --- choosing machines --- */

struct computer *pick(struct world *w, unsigned seats)
{
    unsigned n;

    ASSERT((seats & FIRST(COMPUTERS)) != 0);
    do {
        n = draw(w, 1, COMPUTERS);
    } while ((seats & SEAT(n)) == 0);
    return &w->computers[n];
}

unsigned pick_many(struct world *w, unsigned machines, unsigned n)
{
    while (count_seats(machines) > n) {
        machines = without(machines, pick(w, machines));
    }
    return machines;
}

unsigned without(unsigned seats, const struct computer *c)
{
    return seats & ~SEAT(c->number);
}

struct computer *leader_of(struct world *w, unsigned seats)
{
    struct computer *best = NULL;

    for_each_of (c, w, seats) {
        if (c->node != NULL && raftnode_is_leader(c->node) &&
            (best == NULL ||
             raftnode_term(c->node) > raftnode_term(best->node))) {
            best = c;
        }
    }
    return best;
}

struct computer *await_leader(struct world *w, unsigned seats)
{
    AWAIT(w, leader_of(w, seats) != NULL, PATIENCE_MS);
    return leader_of(w, seats);
}

struct computer *pick_follower(struct world *w, unsigned seats)
{
    return pick(w, without(seats, await_leader(w, seats)));
}

/* --- starting and stopping --- */

void set_lists(struct world *w, unsigned seats, unsigned list)
{
    for_each_of (c, w, seats) {
        c->flags.seats = list;
    }
}

void start_all(struct world *w, unsigned seats)
{
    uint32_t apart_ms = chance(w, 50) ? 10 : 1000;

    while (seats != 0) {
        struct computer *c = pick(w, seats);

        seats = without(seats, c);
        process_start(c);
        run_ms(w, draw(w, 0, apart_ms));
    }
}

void stop_all(struct world *w, unsigned seats)
{
    for_each_of (c, w, seats) {
        process_stop(c);
    }
}

void cut_off(struct world *w, unsigned seats)
{
    for_each_of (c, w, seats) {
        accident(w, c, FACT_CUT);
        c->island = seats;
    }
}

void heal_cuts(struct world *w)
{
    trace(w, NULL, "** the network heals");
    truth_watch(w);
    for_each_computer (c, w) {
        c->island = c->cannot_dial = 0;
    }
}

void end_accidents(struct world *w)
{
    heal_cuts(w);
    for_each_computer (c, w) {
        c->is_asleep = false;
        process_cancel_crash(c);
        sim_vfs_set_capacity(c->drive->disk, UINT64_MAX);
    }
}

void strike(struct world *w, unsigned all, struct computer *c)
{
    switch (draw(w, 0, 7)) {
    case 0:
        process_crash(c);
        break;
    case 1:
        process_plan_crash(c, draw(w, 0, 40));
        break;
    case 2:
        cut_off(w, SEAT(c->number) | SEAT(pick(w, all)->number));
        break;
    case 3:
        accident(w, c, FACT_SLEEP);
        c->is_asleep = c->is_running;
        break;
    case 4:
        accident(w, c, FACT_FULL);
        c->may_exit = true;
        sim_vfs_set_capacity(c->drive->disk,
                             sim_vfs_used(c->drive->disk) + draw(w, 0, 2000));
        break;
    case 5:
        accident(w, c, FACT_DISK_ERROR);
        c->may_exit = true;
        process_cancel_crash(c);
        sim_vfs_fail_once(c->drive->disk, draw(w, 1, 60), -EIO);
        break;
    default:
        end_accidents(w);
    }
}

void lose_data(struct computer *c)
{
    if (chance(c->world, 50)) {
        drive_wipe(c);
    } else {
        drive_damage(c);
    }
}

void lose_everything(struct world *w, unsigned all, bool is_kept)
{
    size_t n_archived = is_kept ? w->n_writes : 0;

    run_ms(w, 4000); /* an archive may lack the last 3 s */
    for_each_of (c, w, all) {
        drive_wipe(c);
    }
    w->n_writes = n_archived;
    w->confirming = NULL;
}

/* --- expectations --- */

bool waits_for(const struct computer *c, const char *word)
{
    return strcmp(process_waits_for(c), word) == 0;
}

bool is_settled(struct world *w, unsigned seats)
{
    const struct cluster *cl = NULL;
    unsigned urls = 0;

    for_each_of (c, w, seats) {
        if (c->node == NULL || c->drive->cluster == NULL ||
            (cl != NULL && c->drive->cluster != cl) ||
            raftnode_is_learner(c->node, c->id)) {
            return false;
        }
        cl = c->drive->cluster;
        urls |= SEAT(c->seat);
    }
    if (cl->voters != urls) {
        return false;
    }
    for_each_of (c, w, seats) {
        if (!process_is_ready(c, false) || !check_has_all(c) ||
            !check_is_member(cl, c->id)) {
            return false;
        }
    }
    return true;
}

void await_writes(struct world *w, size_t n)
{
    size_t wanted = w->n_writes + n;

    AWAIT(w, w->n_writes >= wanted, PATIENCE_MS);
}

void settle(struct world *w, unsigned seats)
{
    uint64_t end = w->now + PATIENCE_MS * MS;
    size_t n_writes = SIZE_MAX;
    bool was_calm = w->is_calm;

    trace(w, NULL, "** the seats %04x must settle", seats);
    /* The losses continue for a while, so that they hit the healing. */
    for (uint64_t calm_at = w->now + 15 * SECOND;; run_ms(w, 50)) {
        w->is_calm = w->now >= calm_at;
        if (is_settled(w, seats)) {
            if (w->n_writes > n_writes || w->is_idle) {
                break;
            }
            n_writes = w->n_writes;
        }
        if (w->now > end) {
            fail(w, "expected", "the seats %04x do not settle", seats);
        }
    }
    w->is_calm = was_calm;
}

unsigned found(struct world *w, unsigned n)
{
    bool is_old = w->age.is_old && w->clusters == NULL;
    bool has_seats = w->computers[1].flags.program == PROGRAM_MEMBERS;

    if (is_old && has_seats) {
        age_write_drives(w, n);
    }
    set_lists(w, FIRST(n), FIRST(n));
    start_all(w, FIRST(n));
    settle(w, FIRST(n));
    if (is_old) {
        age_skip_uptime(w);
        settle(w, FIRST(n));
    }
    await_writes(w, draw(w, 0, 6));
    return FIRST(n);
}

/* --- recover --in-place --- */

struct vfs_file *recover_send(struct computer *c, enum seat_recover kind)
{
    uint8_t request = (uint8_t)kind;
    struct vfs_file *lock = NULL;
    int rc = vfs_open(sim_vfs_base(c->drive->disk), DATA_DIR "/seat.command",
                      VFS_READ | VFS_WRITE | VFS_CREATE, &lock);

    trace(c->world, c, "** recover --in-place, request %c", request);
    rc = rc < 0 ? rc : vfs_lock(lock);
    ASSERT(rc == 0);
    sim_vfs_put(c->drive->disk, RECOVER_PATH, (struct bytes){&request, 1});
    return lock;
}

struct vfs_file *recover_begin(struct computer *c, bool is_forced)
{
    return recover_send(c,
                        is_forced ? SEAT_RECOVER_FORCED : SEAT_RECOVER_ASKED);
}

bool recover_chosen(struct computer *c)
{
    bool is_done = recover_end(c, recover_send(c, SEAT_RECOVER_CHOSEN));

    c->world->counts->facts[FACT_CHOSEN] += is_done;
    return is_done;
}

bool recover_end(struct computer *c, struct vfs_file *lock)
{
    struct world *w = c->world;
    uint64_t process = c->process;
    uint8_t *answer;
    size_t len;
    bool is_done;

    AWAIT(w,
          !c->is_running || c->process != process ||
              sim_vfs_size(c->drive->disk, RECOVER_PATH) > 1,
          PATIENCE_MS);
    answer = sim_vfs_get(c->drive->disk, RECOVER_PATH, &len);
    trace(w, c, "** recover: %.*s", (int)len, (const char *)answer);
    is_done = len > 0 && answer[0] == SEAT_RECOVER_DONE;
    xfree(answer);
    (void)vfs_close(lock);
    return is_done;
}

void expect_heir(struct world *w, unsigned survivors)
{
    check_excuse(w, survivors);
    w->n_heirs = 1;
}

struct computer *recover_any(struct world *w, unsigned survivors,
                             bool is_forced)
{
    w->is_calm = true;
    expect_heir(w, survivors);
    while (survivors != 0) {
        struct computer *c = pick(w, survivors);

        survivors = without(survivors, c);
        if (recover_end(c, recover_begin(c, is_forced))) {
            count(w, FACT_RECOVER_DONE);
            return c;
        }
    }
    /* The newest log may be that of a removed member. */
    for_each_computer (c, w) {
        if (c->node == NULL && waits_for(c, "recover") && recover_chosen(c)) {
            return c;
        }
    }
    fail(w, "expected", "no survivor agrees to recover");
}
