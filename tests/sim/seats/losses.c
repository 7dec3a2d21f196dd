/* Scenes (scenes.h) in which disks are lost, damaged or copied. */

#include "proto/raftpb.h"
#include "src/node/state.h"
#include "tests/sim/seats/scenes.h"

static unsigned found_3_or_5(struct world *w)
{
    return found(w, chance(w, 75) ? 3 : 5);
}

static bool is_removed(const struct world *w, uint64_t id)
{
    return !check_is_member(w->confirming, id);
}

/* A wiped member returns with a new id, whatever it has just sent. */
void scene_wipe(struct world *w)
{
    unsigned all = found_3_or_5(w);
    enum fact kind = (enum fact)draw(w, FACT_WIPE_LEADER, FACT_WIPE_ACK);
    struct computer *c = kind == FACT_WIPE_LEADER    ? await_leader(w, all)
                         : kind == FACT_WIPE_FOUNDER ? &w->computers[1]
                                                     : pick_follower(w, all);
    uint64_t id = c->id;
    uint64_t type =
        kind == FACT_WIPE_VOTE ? RAFT_MSG_VOTE_RESP : RAFT_MSG_APP_RESP;

    c->last_sent = RAFT_MSG_HUP;
    for (int n = 0; kind >= FACT_WIPE_VOTE && c->last_sent != type; n++) {
        EXPECT(w, n < 100);
        if (kind == FACT_WIPE_VOTE) {
            process_crash(await_leader(w, all));
        }
        RUN_UNTIL(w, c->last_sent == type, 4000)
    }
    count(w, kind);
    drive_wipe(c);
    run_ms(w, chance(w, 70) ? 0 : draw(w, 0, 5000));
    process_start(c);
    settle(w, all);
    EXPECT(w, c->id > id && is_removed(w, id));
}

/* Two members have a write. One loses its data, and the other one is down. */
void scene_holder(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *lagging = pick(w, all);
    struct computer *wiped = pick(w, without(all, lagging));
    struct computer *down = pick(w, without(without(all, lagging), wiped));

    cut_off(w, SEAT(lagging->number));
    run_ms(w, 3000);
    await_writes(w, 2);
    process_stop(down);
    lose_data(wiped);
    heal_cuts(w);
    process_start(wiped);
    KEEP(w, leader_of(w, all) == NULL && wiped->node == NULL,
         chance(w, 80) ? 8000 : 40000);
    EXPECT(w, waits_for(wiped, "leader"));
    count(w, FACT_HOLDER);
    process_start(down);
    settle(w, all);
}

/* Crash `c` at one of its next calls of the disk, or after some events. */
static void crash_soon(struct world *w, struct computer *c, bool is_asker)
{
    uint64_t process = c->process;
    uint64_t applied = w->confirming->applied;
    bool had_old_files = c->drive->id != 0 && !c->drive->has_left;

    if (is_asker && chance(w, 70)) {
        process_plan_crash(c, draw(w, 0, 70));
        RUN_UNTIL(w, !c->is_running || c->process != process, 8000)
        w->counts->facts[FACT_CRASH_MOVING] +=
            had_old_files && !c->is_running &&
            sim_vfs_hash(c->drive->disk, DATA_DIR "/aside") != 0;
        process_cancel_crash(c);
        return;
    }
    if (chance(w, 70)) { /* wait for the next step of the leader */
        size_t n_members = w->confirming->n_members;
        unsigned voters = w->confirming->voters;

        RUN_UNTIL(w,
                  w->confirming->applied > applied &&
                      (w->confirming->n_members != n_members ||
                       w->confirming->voters != voters),
                  5000)
    }
    run_ms(w, chance(w, 50) ? draw(w, 0, 20) : draw(w, 0, 700));
    process_crash(c);
}

/* The asker and the leader crash while a seat is taken. */
void scene_crashes(struct world *w)
{
    unsigned all = found_3_or_5(w);
    struct computer *c = pick(w, all);
    size_t n_members = w->confirming->n_members;

    w->weather.bad_post_percent = chance(w, 50) ? 0 : 30;
    lose_data(c);
    process_start(c);
    for (uint32_t n = draw(w, 1, 3); n > 0; n--) {
        bool is_asker = chance(w, 60);

        AWAIT(w, c->is_running, 5000);
        count(w, is_asker ? FACT_CRASH_ASKER : FACT_CRASH_LEADER);
        crash_soon(w, is_asker ? c : await_leader(w, all), is_asker);
    }
    settle(w, all);
    EXPECT(w, drive_count_logs(c->drive, DATA_DIR "/aside") <= 1);
    EXPECT(w, drive_count_logs(c->drive, DATA_DIR) <= 2);
    w->counts->facts[FACT_CRASH_ID_SPENT] +=
        w->confirming->n_members > n_members + 1;
}

/* Cut off the leader and the asker after the old holder was removed. The leader
 * can still append the next entry, but not commit it. */
static void cut_midway(struct world *w, unsigned all, struct computer *c)
{
    uint64_t id = c->id;
    size_t n_members = w->confirming->n_members;

    process_start(c);
    AWAIT(w, is_removed(w, id), PATIENCE_MS);
    cut_off(w, SEAT(await_leader(w, all)->number) | SEAT(c->number));
    w->counts->facts[FACT_STALE_MIDWAY] +=
        w->confirming->n_members == n_members;
    run_ms(w, draw(w, 2000, 6000));
}

/* A leader without a majority is asked for a seat. */
void scene_stale(struct world *w)
{
    unsigned all = found_3_or_5(w);
    struct computer *leader = await_leader(w, all);
    struct computer *c = pick(w, without(all, leader));
    enum fact kind = (enum fact)draw(w, FACT_STALE_CUT, FACT_STALE_MIDWAY);
    uint32_t hash;

    if (kind == FACT_STALE_WOKEN) {
        accident(w, leader, FACT_SLEEP);
        leader->is_asleep = true;
        run_ms(w, 3000);
        await_writes(w, draw(w, 1, 10));
    }
    drive_damage(c);
    hash = drive_hash_log(c->drive);
    if (kind == FACT_STALE_MIDWAY) {
        cut_midway(w, all, c);
    } else {
        run_ms(w, chance(w, 50) ? 0 : 2500);
        cut_off(w, SEAT(leader->number) | SEAT(c->number));
        leader->is_asleep = false;
        process_start(c);
        KEEP(w, c->node == NULL, 8000);
        EXPECT(w, drive_hash_log(c->drive) == hash && !c->drive->has_left);
        count(w, kind);
    }
    heal_cuts(w);
    settle(w, all);
}

/* Replace each of three members, and then mount all their old volumes. */
static void return_all_volumes(struct world *w, unsigned all)
{
    for (unsigned left = all; left != 0;) {
        struct computer *c = pick(w, left);

        left = without(left, c);
        drive_hide(c);
        process_start(c);
        settle(w, all);
    }
    for (int round = 0; round < 2; round++) {
        for_each_of (c, w, all) {
            drive_swap(c);
        }
        start_all(w, all);
        if (round == 0) {
            KEEP(w, leader_of(w, all) == NULL, 15000);
        }
    }
    count(w, FACT_VOLUME_ALL);
    settle(w, all);
}

/* A volume is not mounted at a start, and returns at a later one. */
void scene_volume(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *c = pick(w, all);
    uint64_t id = c->id;
    uint32_t kind = draw(w, 0, 3);

    if (kind == 3) {
        return_all_volumes(w, all);
        return;
    }
    drive_hide(c);
    process_start(c);
    if (kind == 2) {
        settle(w, all);
    } else {
        RUN_UNTIL(w, is_removed(w, id), kind == 0 ? draw(w, 0, 2500) : 20000)
        run_ms(w, kind == 0 ? 0 : draw(w, 0, 1000));
    }
    count(w, !is_removed(w, id)   ? FACT_VOLUME_BEFORE
             : is_settled(w, all) ? FACT_VOLUME_AFTER
                                  : FACT_VOLUME_DURING);
    for (uint32_t n = chance(w, 70) ? 1 : draw(w, 2, 4); n > 0; n--) {
        drive_swap(c);
        process_start(c);
        run_ms(w, n == 1 ? 0 : draw(w, 0, 4000));
    }
    settle(w, all);
}

/* While the original is down, the others may take its clone for it. Either way,
 * one of the two keeps the seat, until a person stops the clone. */
static void restart_beside(struct world *w, unsigned all, struct computer *c,
                           struct computer *twin)
{
    uint64_t n_changes;

    run_ms(w, draw(w, 0, 2000));
    process_crash(c);
    run_ms(w, 15000);
    n_changes = w->confirming->n_changes;
    KEEP(w, w->confirming->n_changes == n_changes, 10000);
    EXPECT(w, process_is_ready(c, false) != process_is_ready(twin, false));
    count(w, process_is_ready(c, false) ? FACT_CLONE_RESTART : FACT_CLONE_WINS);
    process_stop(twin);
    settle(w, all);
}

/* A second machine has a copy of a member's volume, or takes over its name. */
void scene_clone(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *c = pick(w, all);
    struct computer *twin = &w->computers[4];
    enum fact kind =
        (enum fact)draw(w, FACT_CLONE_SAME_NAME, FACT_CLONE_NAME_MOVES);
    uint64_t id = c->id;
    uint64_t n_changes = w->confirming->n_changes;

    /* Lost messages could make the holder look silent. */
    w->is_calm = true;
    run_ms(w, 2500);
    twin->flags.seat = kind == FACT_CLONE_OWN_NAME ? 4 : c->seat;
    twin->flags.seats = all | SEAT(twin->flags.seat);
    if (kind == FACT_CLONE_NAME_MOVES) {
        w->names[c->seat] = twin;
    } else if (kind == FACT_CLONE_OWN_NAME || chance(w, 60)) {
        drive_free(twin->drive);
        twin->drive = drive_clone(c->drive);
        twin->drive->is_copy = true;
    }
    accident(w, twin, kind);
    process_start(twin);
    if (kind == FACT_CLONE_SAME_NAME && chance(w, 50)) {
        restart_beside(w, all, c, twin);
        return;
    }
    KEEP(w, c->node != NULL && w->confirming->n_changes == n_changes, 15000);
    await_writes(w, 2);
    if (kind == FACT_CLONE_OWN_NAME) {
        AWAIT(w, process_is_ready(twin, false), PATIENCE_MS);
        EXPECT(w, twin->id != id && raftnode_is_guest(twin->node, twin->id));
    } else if (kind == FACT_CLONE_NAME_MOVES) {
        EXPECT(w, waits_for(twin, "holder"));
        /* Without its streams, the old holder loses the seat for good. */
        process_crash(c);
        all = without(all, c) | SEAT(twin->number);
        run_ms(w, 10000);
        process_stop(c);
        settle(w, all);
        process_start(c);
        n_changes = w->confirming->n_changes;
        KEEP(w, w->confirming->n_changes == n_changes, 15000);
        EXPECT(w, waits_for(c, "holder"));
    }
    settle(w, all);
    EXPECT(w, kind == FACT_CLONE_NAME_MOVES || c->id == id);
}

/* A member is away while all others are replaced at their URLs. That takes five
 * members, because each replacement needs a majority of the rest. */
void scene_sleeper(struct world *w)
{
    unsigned all = found(w, 5);
    struct computer *sleeper = pick(w, all);

    if (chance(w, 50)) {
        accident(w, sleeper, FACT_SLEEP);
        sleeper->is_asleep = true;
    } else {
        process_stop(sleeper);
    }
    for (unsigned left = without(all, sleeper); left != 0;) {
        struct computer *c = pick(w, left);

        left = without(left, c);
        drive_wipe(c);
        process_start(c);
        w->is_calm = true;
        AWAIT(w, process_is_ready(c, false), PATIENCE_MS);
    }
    sleeper->is_asleep = false;
    process_start(sleeper);
    settle(w, all);
    count(w, FACT_SLEEPER);
}

static bool has_no_node(struct world *w, unsigned seats)
{
    for_each_of (c, w, seats) {
        if (c->node != NULL) {
            return false;
        }
    }
    return true;
}

/* A minority heals. Without a majority, all files stay where they are. */
void scene_damage(struct world *w)
{
    static const unsigned sizes[][2] = {{2, 5}, {2, 3}, {1, 2}, {1, 1}};
    uint32_t kind = draw(w, 0, 3);
    unsigned all = found(w, sizes[kind][1]);
    unsigned damaged = 0;
    uint32_t hashes[COMPUTERS + 1];

    for (unsigned n = 0; n < sizes[kind][0]; n++) {
        struct computer *c = pick(w, all & ~damaged);

        damaged |= SEAT(c->number);
        drive_damage(c);
        hashes[c->number] = drive_hash_log(c->drive);
    }
    start_all(w, damaged);
    count(w, (enum fact)(FACT_DAMAGE_2_OF_5 + kind));
    if (kind > 0) {
        KEEP(w, has_no_node(w, damaged), chance(w, 80) ? 10000 : 40000);
        for_each_of (c, w, damaged) {
            EXPECT(w, waits_for(c, "recover") || all == damaged);
            EXPECT(w, !waits_for(c, "") && !c->drive->has_left);
            EXPECT(w, drive_hash_log(c->drive) == hashes[c->number]);
        }
    }
    if (chance(w, 40)) { /* one repair brings the majority back */
        struct computer *c = pick(w, damaged);

        run_ms(w, draw(w, 0, 1000)); /* it may have asked for a seat */
        if (drive_repair(c, hashes[c->number])) {
            settle(w, all);
            return;
        }
        /* While it loads its files, it counts as a member with data. */
        AWAIT(w, kind == 0 || all == damaged || waits_for(c, "recover"),
              PATIENCE_MS);
    }
    if (kind == 1 || kind == 2) {
        struct computer *survivor = pick(w, all & ~damaged);

        /* One of two members has every confirmed write. */
        EXPECT(w, kind != 2 || survivor->drive->revision >=
                                   w->writes[w->n_writes - 1].revision);
        (void)recover_any(w, all & ~damaged, false);
    }
    if (all != damaged) {
        settle(w, all);
    }
}

/* Read errors on any number of machines pass by themselves. The network often
 * returns around the time at which the nodes read their files again. */
void scene_sectors(struct world *w)
{
    unsigned all = found(w, 1 + 2 * draw(w, 0, 2));
    unsigned struck = (draw(w, 0, all) & all) | SEAT(pick(w, all)->number);

    stop_all(w, struck);
    for_each_of (c, w, struck) {
        EXPECT(w, drive_break_sector(c));
    }
    cut_off(w, struck);
    start_all(w, struck);
    run_ms(w, draw(w, 0, 3000));
    for_each_of (c, w, struck) {
        sim_vfs_make_readable(c->drive->disk);
    }
    run_ms(w, chance(w, 70) ? draw(w, 52000, 62000) : 0);
    heal_cuts(w);
    settle(w, all);
}

/* The snapshot that a follower needs is damaged. Without that follower, no
 * write is committed that would lead to a newer one. */
void scene_rot(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *late = pick(w, all);
    struct computer *source = pick(w, without(all, late));
    unsigned third = without(without(all, late), source);

    process_stop(late);
    await_writes(w, draw(w, 1, 60));
    AWAIT(w, check_has_all(source), PATIENCE_MS);
    stop_all(w, third);
    AWAIT(w, raftnode_leader(source->node) == RAFT_NONE, PATIENCE_MS);
    (void)raftnode_request_snapshot(source->node);
    run_ms(w, draw(w, 0, 3000));
    drive_damage_snapshot(source);
    process_start(late);
    await_writes(w, 1);
    start_all(w, third);
    settle(w, all);
}

/* Leave room for the data of the member, but not for its old files, too. */
static void fill_disk(struct world *w, unsigned all, struct computer *c)
{
    static const uint8_t ballast[1 << 19];
    char path[64];

    /* The node needs the room for little data, but its old files are large. */
    drive_damage(c);
    (void)snprintf(path, sizeof(path),
                   DATA_DIR "/raftexample-%" PRIu64 "%s/ballast", c->drive->id,
                   c->drive->has_lost_log ? "-snap" : "");
    sim_vfs_put(c->drive->disk, path, (struct bytes){ballast, sizeof(ballast)});
    sim_vfs_set_capacity(c->drive->disk,
                         sim_vfs_used(c->drive->disk) + draw(w, 512, 8192));
    process_start(c);
    settle(w, all);
    EXPECT(w, drive_count_logs(c->drive, DATA_DIR "/aside") == 0);
    count(w, FACT_DISK_SMALL);
}

/* A disk damages every new directory, or is too small for two. */
void scene_disk(struct world *w)
{
    unsigned all = found(w, 3);
    struct computer *c = pick(w, all);

    if (chance(w, 40)) {
        fill_disk(w, all, c);
        return;
    }
    for (int n = 1; n <= 3; n++) {
        drive_damage(c);
        process_start(c);
        if (n < 3) {
            settle(w, all);
        }
    }
    AWAIT(w, waits_for(c, "disk"), 5000);
    KEEP(w, waits_for(c, "disk") && !c->drive->has_left, 10000);
    count(w, FACT_DISK_WORN);
    drive_delete(c->drive, DATA_DIR "/aside");
    settle(w, all);
}
