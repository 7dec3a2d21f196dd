/* Lets a scene begin with an old cluster (tests/lib/sim_age.h). We prepare the
 * machines' drives, and later skip ahead by the cluster's age. */

#include "src/node/storage/persist.h"
#include "tests/sim/seats/scenes.h"

static void write_log(struct computer *c, const struct raftnode_peer *voters,
                      size_t n)
{
    struct persist_options o = {
        .fs = sim_vfs_base(c->drive->disk),
        .lg = &c->lg,
        .wal_dir = c->dir.log_dir,
        .snap_dir = c->dir.snap_dir,
        .id = c->dir.id,
        .cluster_id = 0x1000,
        .level = CLUSTER_LEVEL_COMMANDS,
        .segment_bytes = c->world->weather.segment_bytes,
    };
    struct raftnode_recovered recovered;
    struct persist *disk;
    struct errmsg em;
    int rc = persist_open(&o, &disk, &recovered, &em);

    ASSERT(rc == 0);
    raftnode_recovered_release(&recovered);
    sim_age_write(&c->world->age, disk, voters, n);
    rc = persist_close(disk, &em);
    ASSERT(rc == 0);
}

void age_write_drives(struct world *w, unsigned n)
{
    struct raftnode_peer voters[COMPUTERS];

    accident(w, NULL, FACT_OLD);
    w->age.stage = CLUSTER_FORMED;
    for (unsigned seat = 1; seat <= n; seat++) {
        voters[seat - 1] =
            (struct raftnode_peer){w->age.n_former + seat, seat_url(seat)};
    }
    for (unsigned i = 0; i < n; i++) {
        struct computer *c = &w->computers[i + 1];
        struct errmsg em;
        int rc = process_open_dir(c, &em);

        ASSERT(rc == 0);
        rc = seat_dir_begin(&c->dir, voters[i].id, &w->age.identity, voters, n,
                            &em);
        ASSERT(rc == 0);
        write_log(c, voters, n);
        seat_dir_close(&c->dir);
    }
}

void age_skip_uptime(struct world *w)
{
    uint64_t us = w->age.uptime_ms * MS;

    trace(w, NULL, "** %" PRIu64 " s pass", us / SECOND);
    w->now += us;
    w->skipped += us;
    for (size_t i = 0; i < w->n_events; i++) {
        w->heap[i].time += us;
    }
    for_each_computer (c, w) {
        for (size_t i = 0; i < c->n_peers; i++) {
            c->peers[i].heard_at += us;
            c->peers[i].arrives_at += us;
        }
        for (size_t i = 0; i < c->n_calls; i++) {
            c->calls[i].deadline += us;
        }
        if (c->node != NULL) {
            sim_age_skip(c->node, us / c->tick);
        }
    }
}
