/* Simulates the process on a machine, and the supervisor that restarts it.
 *
 * We stand in for src/modules/autopilot here. Like that module, we open and
 * close the node when src/autopilot tells us to, and decide nothing ourselves.
 */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/storage/persist.h"
#include "tests/sim/seats/world.h"

#define BEGIN_S UINT64_C(1797948000) /* wall clock at the time 0 */

static void on_tick(struct world *w, struct computer *c, void *data);
static void finish(struct computer *c);

/* --- clocks, timers and threads --- */

uint64_t process_wall_us(void *computer)
{
    return BEGIN_S * SECOND + ((const struct computer *)computer)->world->now;
}

static uint64_t wall_ms(void *ctx)
{
    return process_wall_us(ctx) / MS;
}

/* The clock of archives has no argument. */
static const struct world *the_world;

static uint64_t wall_s(void)
{
    return BEGIN_S + the_world->now / SECOND;
}

static void on_timer(struct world *w, struct computer *c, void *data)
{
    (void)data;
    for (struct timer *t = c->timers; t < c->timers + ARRAY_LEN(c->timers);
         t++) {
        if (t->at <= w->now) {
            t->at = UINT64_MAX;
            t->expire(c->node);
        }
    }
}

static void start_timer(void *ctx, uint64_t ms)
{
    struct timer *t = ctx;

    t->at = t->computer->world->now + ms * MS;
    schedule(t->computer->world, ms * MS, on_timer, t->computer, NULL);
}

static struct raftnode_timer timer_seam(struct computer *c, size_t i,
                                        void (*expire)(struct raftnode *rn))
{
    c->timers[i] = (struct timer){c, expire, UINT64_MAX};
    return (struct raftnode_timer){&c->timers[i], start_timer};
}

static void finish_work(struct work *slot)
{
    struct work job = *slot;

    slot->run = NULL;
    job.run(job.arg);
    job.done(job.arg);
}

static void on_work(struct world *w, struct computer *c, void *data)
{
    (void)w;
    (void)c;
    finish_work(*(struct work **)data);
}

static void hold_work(void *ctx, bool brief, void (*run)(void *arg),
                      void (*done)(void *arg), void *arg)
{
    struct work *slot = ctx;
    struct computer *c = slot->computer;

    ASSERT(slot->run == NULL);
    *slot = (struct work){c, run, done, arg};
    schedule(c->world,
             draw(c->world, 0, c->world->weather.disk_us) * (brief ? 1 : 3),
             on_work, c, xmemdup(&slot, sizeof(slot)));
}

static struct raftnode_worker worker_seam(struct computer *c, size_t i)
{
    c->works[i] = (struct work){.computer = c};
    return (struct raftnode_worker){&c->works[i], hold_work};
}

static void finish_all_work(struct computer *c)
{
    for (size_t i = 0; i < ARRAY_LEN(c->works);) {
        if (c->works[i].run != NULL) {
            finish_work(&c->works[i]);
            i = 0;
        } else {
            i++;
        }
    }
}

/* --- the node --- */

/* Void the pending events of the process, and close its connections. */
static void begin_life(struct computer *c)
{
    c->life++;
    c->has_turn = false;
    c->n_peers = 0;
    schedule(c->world, draw(c->world, 0, TICK), on_tick, c, NULL);
}

void process_hello(const struct computer *c, struct hello *out)
{
    members_hello(c->node, out);
    out->process = c->process;
}

/* Fill in --id and --cluster, in ascending order of ids. */
static void configure_cluster(const struct flags *f,
                              struct raftnode_config *cfg,
                              struct raftnode_peer peers[SEATS])
{
    cfg->id = f->ids[f->seat];
    cfg->cluster = peers;
    for (unsigned seat = 1; seat <= SEATS; seat++) {
        size_t at = cfg->n_cluster;

        if ((f->seats & SEAT(seat)) == 0) {
            continue;
        }
        for (; at > 0 && peers[at - 1].id > f->ids[seat]; at--) {
            peers[at] = peers[at - 1];
        }
        peers[at] = (struct raftnode_peer){f->ids[seat], seat_url(seat)};
        cfg->n_cluster++;
    }
}

static int new_node(struct computer *c, struct raftnode_recovered *found,
                    struct errmsg *em)
{
    struct world *w = c->world;
    struct raftnode_peer peers[SEATS];
    struct machine_config machine = {
        .seed = rng_next(&w->rng),
        .started_at = process_wall_us(c),
        .chance = c->process,
        .history_ms = 100 * TICK / MS,
        .history_bytes = MiB,
        .max_data = GiB, /* a server always has a limit */
        .clock_ms = wall_ms,
        .clock_ctx = c,
    };
    struct raftnode_config cfg = {
        .id = c->id,
        .can_be_dialed = true,
        .election_ticks = ELECTION_TICKS,
        .heartbeat_ticks = 1,
        .snapshot_count = w->weather.snapshot_count,
        .snapshot_catchup_entries = w->weather.snapshot_count / 2,
        .spare_log_bytes = SPARE_LOG_BYTES,
        .request_timeout_ticks = 50,
        .level = CLUSTER_LEVEL_COMMANDS,
        .level_is_default = true,
        .tick_ms = TICK / MS,
        .lg = &c->lg,
        .machine = machine_new(&machine),
        .peers_seam = network_seam(c),
        .persist_seam = persist_seam(c->persist),
        .worker = worker_seam(c, 2),
        .timer = timer_seam(c, 0, raftnode_on_timer),
        .sync_timer = timer_seam(c, 1, raftnode_on_sync_timer),
    };

    cfg.seed = rng_next(&w->rng);
    cfg.id_base = rng_next(&w->rng);
    for (size_t i = 0; i < sizeof(cfg.new_cluster_id); i++) {
        cfg.new_cluster_id[i] = (uint8_t)rng_next(&w->rng);
    }
    if (c->waiting != NULL) {
        supervisor_configure(c->waiting, &cfg);
    } else {
        configure_cluster(&c->given, &cfg, peers);
    }
    return raftnode_new(&cfg, found, &c->node, em);
}

static int open_log(struct computer *c, struct raftnode_recovered *found,
                    struct errmsg *em)
{
    char *log_dir = xasprintf(DATA_DIR "/raftexample-%" PRIu64, c->id);
    char *snap_dir = xasprintf("%s-snap", log_dir);
    struct persist_options o = {
        .fs = sim_vfs_base(c->drive->disk),
        .lg = &c->lg,
        .wal_dir = log_dir,
        .snap_dir = snap_dir,
        .id = c->id,
        .cluster_id = 0x1000,
        .level = CLUSTER_LEVEL_COMMANDS,
        .segment_bytes = c->world->weather.segment_bytes,
        .worker = worker_seam(c, 0),
        .snapshot_worker = worker_seam(c, 1),
    };
    int rc = persist_open(&o, &c->persist, found, em);

    xfree(log_dir);
    xfree(snap_dir);
    return rc;
}

static void open_archive(struct computer *c)
{
    (void)snprintf(c->snap_dir, sizeof(c->snap_dir), "%s", c->dir.snap_dir);
    archive_init(&c->archive, &(struct archive_options){
                                  .fs = sim_vfs_base(c->world->archive),
                                  .dir = ARCHIVE_DIR,
                                  .id = c->id,
                                  .data_fs = sim_vfs_base(c->drive->disk),
                                  .data_dir = c->snap_dir,
                                  .seed = rng_next(&c->world->rng),
                                  .node = c->node,
                                  .lg = &c->lg,
                                  .rehearses = true,
                                  .now_s = wall_s,
                              });
}

static void open_node(struct computer *c)
{
    struct raftnode_recovered found;
    struct errmsg em = {{0}};
    int rc;

    calls_expire(c, UINT64_MAX);
    begin_life(c);
    c->id = c->waiting != NULL ? c->dir.id : c->given.ids[c->seat];
    rc = open_log(c, &found, &em);
    if (rc == 0) {
        truth_opened(c, found.is_new);
        check_opened(c, found.is_new);
        rc = new_node(c, &found, &em);
    }
    if (rc < 0 && c->waiting == NULL) {
        fail(c->world, "exits", "a node with --cluster: %s", em.text);
    }
    if (rc < 0) {
        (void)persist_close(c->persist, NULL);
        c->persist = NULL;
        supervisor_ended(c->waiting, rc, em.text);
        return;
    }
    if (c->given.has_archive) {
        open_archive(c);
    }
    if (c->waiting != NULL) {
        supervisor_started(c->waiting, c->node);
    }
}

static void close_node(struct computer *c)
{
    if (c->node == NULL) {
        return;
    }
    raftnode_stop(c->node);
    finish_all_work(c);
    if (c->given.has_archive) {
        /* Unlike archive_close, this writes no last file. */
        if (c->archive.is_mark_pending) {
            raftnode_cancel(c->node, &c->archive.mark.base);
        }
        feed_stop(&c->archive.feed);
        archive_release(&c->archive);
    }
    if (c->waiting != NULL) {
        calls_expire(c, UINT64_MAX);
        supervisor_ended(c->waiting, 0, NULL);
    }
    raftnode_free(c->node);
    c->node = NULL;
    (void)persist_close(c->persist, NULL);
    c->persist = NULL;
    begin_life(c);
}

/* --- turns --- */

/* Return by how much the next tick is late, as on a busy machine. */
static uint64_t draw_tick_delay(struct world *w)
{
    if (!chance(w, w->weather.late_tick_percent)) {
        return 0;
    }
    count(w, FACT_LATE_TICK);
    return draw(w, 1, 2 * TICK);
}

/* No scene with an archive runs a cluster beside another history of its URLs.
 */
static void check_rehearsal(const struct computer *c)
{
    const char *alarm = c->archive.problems[ARCHIVE_RESTORE].text;

    if (alarm[0] != '\0' && c->drive->cluster == c->world->confirming) {
        fail(c->world, "archive", "a false alarm: %s", alarm);
    }
}

static void on_tick(struct world *w, struct computer *c, void *data)
{
    (void)data;
    schedule(w, c->tick + draw_tick_delay(w), on_tick, c, NULL);
    if (c->node != NULL) {
        network_tick(c);
        raftnode_tick(c->node);
        if (c->given.has_archive) {
            archive_tick(&c->archive, w->now / MS);
            check_rehearsal(c);
        }
    }
    if (c->waiting != NULL) {
        calls_expire(c, w->now);
        supervisor_tick(c->waiting);
    }
}

static void on_turn(struct world *w, struct computer *c, void *data)
{
    (void)w;
    (void)data;
    c->has_turn = false;
}

static void put_off_turn(struct computer *c)
{
    c->has_turn = true;
    schedule(c->world, draw(c->world, 0, 500), on_turn, c, NULL);
}

/* Let the node process its input, mostly at once. */
static void turn(struct computer *c)
{
    if (c->has_turn) {
        return;
    }
    if (chance(c->world, 10)) {
        put_off_turn(c);
        return;
    }
    bool more = raftnode_process(c->node);

    if (c->waiting != NULL && !process_is_dying(c)) {
        more |= supervisor_step(c->waiting);
    }
    if (more) {
        put_off_turn(c);
    }
    if (c->given.has_archive) {
        (void)watch_hub_turn(machine_watches(c->node), c->world->now / MS);
        archive_turn(&c->archive);
    }
    if (!process_is_dying(c)) {
        check_node(c);
    }
}

static void exit_with_error(struct computer *c, const char *why)
{
    trace(c->world, c, "exits: %s", why);
    count(c->world, FACT_EXIT);
    if (!c->may_exit) {
        fail(c->world, "exits", "%s", why);
    }
    finish(c);
}

/* Open or close the node, or exit. Returns whether the order may have
 * changed. */
static bool obey(struct computer *c)
{
    const char *why = NULL;
    enum supervisor_order order = SUPERVISOR_OPEN;
    bool has_ended = c->node != NULL &&
                     raftnode_get_condition(c->node, &why) != RAFTNODE_RUNNING;

    if (c->waiting != NULL) {
        order = supervisor_status(c->waiting)->order;
        why = supervisor_status(c->waiting)->reason;
    }
    if (order == SUPERVISOR_EXIT || (has_ended && c->waiting == NULL)) {
        exit_with_error(c, why);
        return false;
    }
    if (c->node != NULL && (has_ended || order == SUPERVISOR_CLOSE)) {
        close_node(c);
        return true;
    }
    if (c->node == NULL && order == SUPERVISOR_OPEN) {
        open_node(c);
        return true;
    }
    return false;
}

void process_after_input(struct computer *c)
{
    for (unsigned n = 0; c->is_running; n++) {
        if (n == 10) {
            fail(c->world, "exits", "a node is opened again and again");
        }
        if (c->node != NULL && !process_is_dying(c)) {
            turn(c);
        } else if (c->waiting != NULL && !process_is_dying(c)) {
            (void)supervisor_step(c->waiting);
        }
        if (process_is_dying(c)) {
            process_crash(c);
            return;
        }
        check_files(c);
        if (!obey(c)) {
            return;
        }
    }
}

/* --- what probes and clients see --- */

const char *process_waits_for(const struct computer *c)
{
    return c->waiting == NULL
               ? ""
               : waiting_cause_word(supervisor_status(c->waiting)->cause);
}

bool process_is_ready(const struct computer *c, bool is_ordered)
{
    const char *why;

    if (is_ordered && c->waiting != NULL &&
        supervisor_status(c->waiting)->awaits_later) {
        return true;
    }
    return c->node != NULL && raftnode_healthy(c->node, &why) &&
           process_waits_for(c)[0] == '\0' &&
           (!raftnode_is_learner(c->node, c->id) ||
            raftnode_is_guest(c->node, c->id));
}

/* --- starts and ends --- */

static void on_line(void *ctx, enum log_level level, const char *line)
{
    struct computer *c = ctx;

    if (level == LOG_FATAL) {
        fail(c->world, "exits", "fatal: %s", line);
    }
    if (!c->is_ending) {
        trace(c->world, c, "%s", line);
        truth_logged(c, line);
    }
}

static void parse_list(struct computer *c)
{
    struct buf text = {0};
    int rc;

    for (unsigned seat = 1; seat <= SEATS; seat++) {
        if ((c->given.seats & SEAT(seat)) != 0) {
            buf_printf(&text, ",%s", seat_url(seat));
        }
    }
    rc = seat_list_parse(buf_cstr(&text) + 1, &c->list, &(struct errmsg){{0}});
    ASSERT(rc == 0);
    buf_release(&text);
}

int process_open_dir(struct computer *c, struct errmsg *em)
{
    struct world *w = c->world;
    struct seat_dir_config dir = {
        .fs = sim_vfs_base(c->drive->disk),
        .archive_fs = sim_vfs_base(w->archive),
        .lg = &c->lg,
        .data_dir = DATA_DIR,
        .wal_dir = DATA_DIR,
        .segment_bytes = w->weather.segment_bytes,
        .seed = rng_next(&w->rng),
        .ctx = c,
        .now_us = process_wall_us,
    };

    return seat_dir_open(&c->dir, &dir, em);
}

static int begin_waiting(struct computer *c, struct errmsg *em)
{
    int rc = process_open_dir(c, em);

    if (rc < 0) {
        return rc;
    }
    truth_started(c);
    parse_list(c);
    c->is_empty = c->dir.state == SEAT_DIR_EMPTY;
    c->waiting = supervisor_new(&(struct supervisor_config){
        .list = &c->list,
        .url = seat_url(c->seat),
        .process = c->process,
        .is_copy = c->given.is_copy,
        .cluster_name = c->given.has_own_name ? c->number : 0,
        .may_restore = c->given.if_empty == IF_EMPTY_RESTORE,
        .awaits_init = c->given.if_empty == IF_EMPTY_WAIT,
        .election_ticks = ELECTION_TICKS,
        .tick_ms = TICK / MS,
        .archive = c->given.has_archive ? ARCHIVE_DIR : NULL,
        .dir = &c->dir,
        .seam = calls_seam(c),
        .lg = &c->lg,
    });
    return 0;
}

void process_start(struct computer *c)
{
    struct errmsg em = {{0}};
    int rc;

    c->is_supervised = true;
    if (c->is_running) {
        return;
    }
    c->is_running = true;
    c->given = c->flags;
    c->seat = c->flags.seat;
    c->process = rng_next(&c->world->rng) | 1;
    trace(c->world, c, "** starts as db%x, with the list %04x", c->seat,
          c->given.seats);
    check_note_drives(c->world);
    begin_life(c);
    rc = c->given.program == PROGRAM_MEMBERS
             ? begin_waiting(c, &em)
             : vfs_make_dirs(sim_vfs_base(c->drive->disk), DATA_DIR, &em);
    if (rc < 0 && !process_is_dying(c)) {
        exit_with_error(c, em.text);
    }
    process_after_input(c);
}

static void on_restart(struct world *w, struct computer *c, void *data)
{
    (void)w;
    (void)data;
    if (c->is_supervised) {
        process_start(c);
    }
}

/* Free the process. The supervisor starts the next one a little later. */
static void finish(struct computer *c)
{
    struct world *w = c->world;

    c->is_ending = true;
    c->n_calls = 0;
    close_node(c);
    if (c->waiting != NULL) {
        supervisor_free(c->waiting);
        c->waiting = NULL;
    }
    seat_list_release(&c->list);
    seat_dir_close(&c->dir);
    c->is_running = c->is_ending = c->is_asleep = false;
    c->life++;
    schedule(w, draw(w, 1, chance(w, 70) ? 500 : 3000) * MS, on_restart, c,
             NULL);
}

bool process_is_dying(const struct computer *c)
{
    return c->is_ending ||
           (c->loses_power && sim_vfs_has_failed(c->drive->disk));
}

void process_crash(struct computer *c)
{
    struct world *w = c->world;
    struct sim_vfs *disk = c->drive->disk;
    bool is_planned = process_is_dying(c);
    bool is_killed = !is_planned && chance(w, 40);

    if (!c->is_running) {
        return;
    }
    accident(w, c,
             is_planned  ? FACT_POWER_IN_CALL
             : is_killed ? FACT_KILL
                         : FACT_POWER);
    sim_vfs_kill(disk);
    sim_vfs_fail_from(disk, 1, -EIO);
    finish(c);
    process_cancel_crash(c);
    if (!is_killed) {
        sim_vfs_crash(disk, (enum sim_crash_mode)draw(w, 0, SIM_CRASH_SECTORS),
                      &w->rng);
    }
}

void process_cut_power(struct computer *c)
{
    struct sim_vfs *disk = c->drive->disk;

    c->is_supervised = false;
    if (c->is_running) {
        accident(c->world, c, FACT_POWER);
        sim_vfs_kill(disk);
        sim_vfs_fail_from(disk, 1, -EIO);
        finish(c);
        process_cancel_crash(c);
        sim_vfs_crash(disk, SIM_CRASH_DROP, &c->world->rng);
    }
}

void process_terminate(struct computer *c)
{
    c->is_supervised = false;
    process_cancel_crash(c);
    if (c->node != NULL && !c->is_asleep) {
        uint64_t end = c->world->now + SECOND;

        raftnode_drain(c->node);
        if (raftnode_is_handing_over(c->node)) {
            process_after_input(c);
            while (c->node != NULL && raftnode_is_leader(c->node) &&
                   step(c->world, end)) {
            }
        }
    }
    if (c->is_running) {
        accident(c->world, c, FACT_STOP);
        finish(c);
    }
}

void process_stop(struct computer *c)
{
    c->is_supervised = false;
    if (c->is_running && chance(c->world, 20)) {
        accident(c->world, c, FACT_STOP);
        process_cancel_crash(c);
        finish(c);
    }
    process_crash(c);
    process_cancel_crash(c);
}

void process_plan_crash(struct computer *c, uint64_t n)
{
    c->loses_power = true;
    sim_vfs_fail(c->drive->disk, (struct sim_fault){.ops = SIM_CALLS_CHANGE,
                                                    .after = n,
                                                    .rc = -EIO,
                                                    .forever = true});
}

void process_cancel_crash(struct computer *c)
{
    c->loses_power = false;
    sim_vfs_heal(c->drive->disk);
}

/* --- the world --- */

static void draw_weather(struct world *w)
{
    struct weather *x = &w->weather;

    x->delay_us = chance(w, 50) ? 500 : draw(w, 500, 30000);
    x->late_percent = chance(w, 25) ? 1 : 0;
    x->loss_percent = chance(w, 25) ? draw(w, 1, 3) : 0;
    x->bad_post_percent = chance(w, 25) ? draw(w, 1, 15) : 0;
    x->disk_us = chance(w, 50) ? 1000 : draw(w, 1000, 60000);
    x->think_ms = draw(w, 200, 1500);
    x->value_bytes = chance(w, 50) ? 20 : 1000;
    x->snapshot_count = chance(w, 40) ? 10000 : draw(w, 5, 40);
    x->segment_bytes = chance(w, 50) ? 16384 : 4096;
    x->late_tick_percent = w->age.is_old ? draw(w, 0, 8) : 0;
}

void world_init(struct world *w)
{
    struct rng ages; /* the seed itself would tie the age to the scene */

    the_world = w;
    rng_seed(&ages, ~w->seed);
    w->age = sim_age_draw(rng_next(&ages));
    rng_seed(&w->rng, w->seed);
    draw_weather(w);
    w->archive = sim_vfs_new();
    for (unsigned n = 1; n <= COMPUTERS; n++) {
        struct computer *c = &w->computers[n];

        c->world = w;
        c->number = c->flags.seat = n;
        c->drive = drive_new();
        c->tick = draw(w, 95, 105) * MS;
        c->lg = (struct logger){LOG_INFO, on_line, c};
        c->writer.computer = c->reader.computer = c;
        w->names[n] = c;
    }
    clients_begin(w);
}

void world_release(struct world *w)
{
    w->verbosity = 0;
    for_each_computer (c, w) {
        if (c->is_running) {
            finish(c);
        }
    }
    for_each_computer (c, w) {
        drive_free(c->drive);
        drive_free(c->spare);
        xfree(c->peers);
        xfree(c->calls);
    }
    drive_free(w->backup);
    sim_vfs_free(w->archive);
    events_release(w);
    check_release(w);
}
