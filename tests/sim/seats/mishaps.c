/* The steps from which we build the scenes with several histories, such as
 * taking disk images, setting machines back and restoring backups (see
 * scenes.h). */

#include "proto/command.h"
#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/sim/seats/scenes.h"
#include "wal/wal.h"

/* --- machines --- */

void run_with(struct world *w, unsigned machines, unsigned list,
              enum owner owner)
{
    stop_all(w, machines);
    for_each_of (c, w, machines) {
        c->flags.seats = list;
        c->flags.owner = owner;
    }
    start_all(w, machines);
}

static bool have_confirmed(struct world *w, unsigned machines, uint64_t since)
{
    for_each_of (c, w, machines) {
        if (c->witness.last_confirmed_at > since) {
            return true;
        }
    }
    return false;
}

void await_confirmed(struct world *w, unsigned machines, unsigned n)
{
    for (; n > 0; n--) {
        uint64_t since = w->now;

        AWAIT(w, have_confirmed(w, machines, since), PATIENCE_MS);
    }
}

void await_service(struct world *w, unsigned machines)
{
    bool was_calm = w->is_calm;

    trace(w, NULL, "** the machines %04x must serve", machines);
    RUN_UNTIL(w, all_serve(w, machines), 15000)
    w->is_calm = true;
    AWAIT(w, all_serve(w, machines), PATIENCE_MS);
    await_confirmed(w, machines, 1);
    AWAIT(w, all_serve(w, machines), PATIENCE_MS);
    w->is_calm = was_calm;
}

unsigned found_production(struct world *w, unsigned list)
{
    truth_begin(w);
    run_with(w, list, list, OWNER_PRODUCTION);
    await_service(w, list);
    await_confirmed(w, list, draw(w, 0, 6));
    return list;
}

/* --- drives --- */

void mount_copy(struct computer *c, const struct drive *d)
{
    struct drive *copy = drive_clone(d);

    process_stop(c);
    drive_free(c->drive);
    c->drive = copy;
}

void take_images(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        trace(w, c, "** an image is taken");
        drive_free(c->spare);
        c->spare = drive_clone(c->drive);
        c->spare_seats = c->flags.seats;
    }
}

void set_back_all(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        mount_copy(c, c->spare);
        accident(w, c, FACT_SET_BACK);
    }
}

void wipe_all(struct world *w, unsigned machines)
{
    for_each_of (c, w, machines) {
        drive_wipe(c);
    }
}

void install_package(struct computer *c, bool is_written)
{
    struct world *w = c->world;
    struct flags flags = c->flags;
    unsigned island = c->island;

    drive_wipe(c);
    accident(w, c, FACT_PACKAGE);
    c->flags.program = PROGRAM_CLUSTER;
    c->flags.ids[c->flags.seat] = 1;
    c->has_no_clients = !is_written || w->is_idle;
    cut_off(w, SEAT(c->number));
    run_with(w, SEAT(c->number), SEAT(c->flags.seat), OWNER_TRIAL);
    AWAIT(w, is_serving(c) && c->drive->cluster != NULL, PATIENCE_MS);
    await_confirmed(w, SEAT(c->number), c->has_no_clients ? 0 : 2);
    process_terminate(c);
    truth_watch(w);
    c->flags = flags;
    c->island = island;
    c->has_no_clients = false;
}

/* --- backups --- */

static void write_restored(struct computer *c, struct new_cluster *state)
{
    struct world *w = c->world;
    char log_dir[] = DATA_DIR "/raftexample-1";
    char snap_dir[] = DATA_DIR "/raftexample-1-snap";
    struct raftnode_peer self = {1, seat_url(c->flags.seat)};
    struct options o = {.id = 1,
                        .cluster = &self,
                        .n_cluster = 1,
                        .wal_dir = log_dir,
                        .snap_dir = snap_dir};
    struct errmsg em;
    struct wal *wal;
    char origin[24];

    state->fs = sim_vfs_base(c->drive->disk);
    state->segment_bytes = w->weather.segment_bytes;
    state->now_us = process_wall_us(c);
    state->chance = rng_next(&w->rng);
    (void)snprintf(origin, sizeof(origin), "%" PRIu64, state->chance);
    state->origin = origin;
    EXPECT(w, vfs_make_dirs(state->fs, snap_dir, &em) == 0);
    EXPECT(w, wal_create(
                  &(struct wal_options){.fs = state->fs,
                                        .dir = log_dir,
                                        .segment_bytes = state->segment_bytes},
                  &wal, &em) == 0);
    EXPECT(w, wal_close(wal, &em) == 0);
    EXPECT(w, new_cluster_replace(state, &o, NULL, &em) == 0);
    state->origin = NULL;
}

bool restore_backup(struct computer *c, const struct drive *backup)
{
    struct world *w = c->world;
    /* An archive, or a backup of release 0.7, has no epochs. */
    bool has_epochs = chance(w, 70);
    struct offline_state s = {0};

    EXPECT(w, drive_read(backup, backup->id, &s));
    struct new_cluster state = {
        .store = s.store, .index = s.index + 1, .term = s.term + 1};

    drive_wipe(c);
    if (has_epochs) {
        state.lineage = &s.lineage;
        accident(w, c, FACT_RESTORE);
    } else {
        accident(w, c, FACT_RESTORE_PLAIN);
    }
    new_cluster_set_parent(&state, &s.identity);
    write_restored(c, &state);
    offline_state_release(&s);
    c->drive->id = 1;
    c->drive->cluster = backup->cluster;
    c->drive->is_restored = true;
    return has_epochs;
}

struct drive *take_backup(struct world *w, unsigned machines)
{
    struct computer *c = await_leader(w, machines);

    drive_free(w->backup);
    w->backup = drive_clone(c->drive);
    trace(w, c, "** a backup is taken");
    return w->backup;
}

/* --- leases --- */

static void on_done(struct request *req, int rc)
{
    struct client *cl = container_of(req, struct client, request.base);

    (void)rc;
    cl->key = 0;
}

static void submit(struct computer *c, struct command *command)
{
    AWAIT(c->world, c->node != NULL && c->reader.key == 0, PATIENCE_MS);
    c->reader.key = 1;
    kv_request_command(c->node, &c->reader.request, command, on_done);
    raftnode_submit(c->node, &c->reader.request.base);
    process_after_input(c);
    AWAIT(c->world, c->reader.key == 0, PATIENCE_MS);
}

void put_expiring_key(struct computer *c, uint64_t ttl)
{
    int64_t lease = draw(c->world, 1, 1000000);
    struct txn_op put = {
        .kind = TXN_OP_PUT,
        .put = {.key = {(const uint8_t *)"leased", 6}, .lease = lease}};

    submit(c, &(struct command){.kind = COMMAND_GRANT, .grant = {lease, ttl}});
    submit(c, &(struct command){.kind = COMMAND_TXN, .txn.success = {&put, 1}});
}
