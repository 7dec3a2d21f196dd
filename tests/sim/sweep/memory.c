/* Makes each allocation fail in turn (see allocs.h). The program must abort
 * with one line of output. When we start it again on the same disk, it must
 * find everything that was acknowledged.
 *
 * We do this for three workloads: writing to a node's storage (host.h),
 * recovering that storage after a crash at each disk call, and running a whole
 * cluster in one process. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "src/node/raftnode.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_cluster.h"
#include "tests/sim/sweep/allocs.h"
#include "tests/sim/sweep/host.h"

#define RANDOM_CUTS 3

static const uint64_t SEGMENTS[] = MACHINE_SEGMENTS;

/* --- the storage --- */

static void restart_storage(void *ctx, struct sweep_counts *counts)
{
    struct host *m = ctx;
    struct rng rng;

    rng_seed(&rng, sim_vfs_calls(m->model.v, SIM_CALLS_ALL) + 1);
    host_cut(m, NULL, counts);
    host_cut(m, &(struct sim_crash){.data = SIM_KEEP_NONE}, counts);
    host_cut(m, &(struct sim_crash){.names = SIM_KEEP_ALL}, counts);
    for (int i = 0; i < RANDOM_CUTS; i++) {
        host_cut(m,
                 &(struct sim_crash){SIM_KEEP_SOME, 0, SIM_KEEP_SOME, 0, &rng},
                 counts);
    }
}

static struct allocs allocs_of(const struct sweep_job *j)
{
    return (struct allocs){.job = j->job, .n_jobs = j->n_jobs};
}

static void report_allocs(const struct allocs *a, const char *what,
                          sweep_report_cb *report, void *ctx)
{
    char name[80];

    (void)snprintf(name, sizeof(name), "%6" PRIu64 " allocations: %.40s", a->n,
                   what);
    report(ctx, name, &a->counts);
}

static void sweep_storage(const struct sweep_job *j, uint64_t segment_bytes,
                          sweep_report_cb *report, void *ctx)
{
    struct host m = {.segment_bytes = segment_bytes, .watch = allocs_watch};
    struct allocs a = allocs_of(j);
    char what[40];

    a.restart = restart_storage;
    a.ctx = &m;
    rig_init(&m.model, segment_bytes);
    allocs_spare(m.model.v);
    allocs_arm(&a);
    ASSERT(host_work(&m) == 0);
    ASSERT(persist_close(m.st, NULL) == 0);
    allocs_disarm();
    rig_release(&m.model);
    (void)snprintf(what, sizeof(what), "segments of %" PRIu64, segment_bytes);
    report_allocs(&a, what, report, ctx);
}

/* --- starts --- */

static void start_short_of_memory(struct host *m, struct allocs *a)
{
    struct raftnode_recovered found;
    struct persist *st;
    struct errmsg em;

    allocs_spare(m->model.v);
    m->watch = allocs_watch;
    allocs_arm(a);
    if (host_open(m, m->model.v, &st, &found, &em) == 0) {
        raftnode_recovered_release(&found);
        ASSERT(persist_close(st, NULL) == 0);
    } else {
        a->counts.n[SWEEP_LOST]++;
        printf("refused: %s\n", em.text);
    }
    allocs_disarm();
}

/* Interrupt the workload at call number `call`, with a torn write, and make
 * allocations of the next start fail. Returns whether the workload has that
 * many calls. */
static bool sweep_start(uint64_t segment_bytes, uint64_t call, struct allocs *a)
{
    struct host m = {.segment_bytes = segment_bytes};
    struct rng rng;
    bool struck = host_run(&m, (struct sim_fault){.ops = SIM_CALLS_ALL,
                                                  .after = call,
                                                  .rc = -EIO,
                                                  .forever = true,
                                                  .half = true});

    if (struck) {
        rng_seed(&rng, call + 1);
        sim_vfs_crash_as(m.model.v, &(struct sim_crash){SIM_KEEP_SOME, 0,
                                                        SIM_KEEP_ALL, 0, &rng});
        a->restart = restart_storage;
        a->ctx = &m;
        start_short_of_memory(&m, a);
    }
    rig_release(&m.model);
    return struck;
}

static void sweep_starts(const struct sweep_job *j, uint64_t segment_bytes,
                         sweep_report_cb *report, void *ctx)
{
    struct allocs a = allocs_of(j);
    char what[40];

    for (uint64_t call = 0; sweep_start(segment_bytes, call, &a); call++) {
    }
    (void)snprintf(what, sizeof(what), "starts, segments of %" PRIu64,
                   segment_bytes);
    report_allocs(&a, what, report, ctx);
}

/* --- whole nodes --- */

#define KEYS 40

struct cluster {
    struct sim_cluster c;
    bool is_member[SIM_NODES_MAX + 1]; /* has ever been started */
    bool joined[SIM_NODES_MAX + 1];
    uint64_t n_puts; /* acknowledged PUTs, of the keys from 0 on */
};

static void key_of(uint64_t i, char out[32])
{
    (void)snprintf(out, 32, "key-%" PRIu64, i);
}

static void put_next(struct cluster *w)
{
    char key[32];

    key_of(w->n_puts, key);
    ASSERT(sim_put_now(&w->c, sim_elect(&w->c), key, key) == 0);
    w->n_puts++;
}

static void start_node(struct cluster *w, uint64_t id, bool join)
{
    struct errmsg em;

    w->is_member[id] = true;
    w->joined[id] = join;
    ASSERT(sim_start(&w->c, id, join, &em) == 0);
}

/* Create a cluster of three nodes, isolate one, add a fourth, and restart one.
 * The isolated and the new node need a snapshot. */
static void work(struct cluster *w)
{
    for (uint64_t id = 1; id <= 3; id++) {
        start_node(w, id, false);
    }
    while (w->n_puts < KEYS / 4) {
        put_next(w);
    }
    uint64_t away = sim_elect(&w->c) == 3 ? 2 : 3;

    sim_isolate(&w->c, away, true);
    while (w->n_puts < KEYS / 2) {
        put_next(w);
    }
    sim_isolate(&w->c, away, false);
    ASSERT(sim_member_now(&w->c, sim_elect(&w->c), REQUEST_ADD_MEMBER, 4) == 0);
    start_node(w, 4, true);
    while (w->n_puts < KEYS * 3 / 4) {
        put_next(w);
    }
    sim_stop(&w->c, 1);
    start_node(w, 1, false);
    while (w->n_puts < KEYS) {
        put_next(w);
    }
}

/* Start all nodes again, on copies of their disks. A power cut comes first if
 * `crash` is not NULL. */
static bool starts_again(const struct cluster *w, const struct sim_crash *crash,
                         struct sim_cluster *again)
{
    sim_cluster_init(again, &w->c.o);
    again->starts = w->c.starts;
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        struct errmsg em;

        if (!w->is_member[id]) {
            continue;
        }
        sim_vfs_free(again->nodes[id].disk);
        again->nodes[id].disk = sim_vfs_clone(w->c.nodes[id].disk);
        if (crash != NULL) {
            sim_vfs_crash_as(again->nodes[id].disk, crash);
        }
        if (sim_start(again, id, w->joined[id], &em) < 0) {
            printf("node %" PRIu64 ": %s\n", id, em.text);
            return false;
        }
    }
    return true;
}

static void restart_one_way(const struct cluster *w,
                            const struct sim_crash *crash,
                            struct sweep_counts *counts)
{
    struct sim_cluster again;
    uint64_t leader;
    char key[32];

    if (!starts_again(w, crash, &again)) {
        counts->n[SWEEP_LOST]++;
        return;
    }
    /* If not all founders had been started, there may be no majority. */
    leader = w->is_member[3] ? sim_elect(&again) : 0;
    if (w->is_member[3] && leader == 0) {
        printf("no leader again\n");
        counts->n[SWEEP_LOST]++;
        return;
    }
    /* If a key is missing, this process aborts, which counts as a loss. */
    for (uint64_t i = 0; i < w->n_puts; i++) {
        key_of(i, key);
        sim_expect(&again, leader, key, key);
    }
    sim_cluster_release(&again);
    counts->n[SWEEP_SAME]++;
}

static void restart_cluster(void *ctx, struct sweep_counts *counts)
{
    const struct cluster *w = ctx;
    struct rng rng;

    rng_seed(&rng, w->n_puts + 1);
    restart_one_way(w, NULL, counts);
    restart_one_way(w, &(struct sim_crash){.data = SIM_KEEP_NONE}, counts);
    restart_one_way(
        w, &(struct sim_crash){SIM_KEEP_SOME, 0, SIM_KEEP_SOME, 0, &rng},
        counts);
}

static void sweep_cluster(const struct sweep_job *j, sweep_report_cb *report,
                          void *ctx)
{
    struct cluster w = {.n_puts = 0};
    struct allocs a = allocs_of(j);

    sim_cluster_init(&w.c, &(struct sim_options){.n = 3,
                                                 .seed = 1,
                                                 .snapshot_count = 7,
                                                 .catchup_entries = 2,
                                                 .segment_bytes = 2048});
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        allocs_spare(w.c.nodes[id].disk);
    }
    a.restart = restart_cluster;
    a.ctx = &w;
    allocs_arm(&a);
    allocs_watch(true);
    work(&w);
    allocs_disarm();
    sim_cluster_release(&w.c);
    report_allocs(&a, "four nodes", report, ctx);
}

void sweep_memory(const struct sweep_job *j, sweep_report_cb *report, void *ctx)
{
    for (size_t s = 0; s < ARRAY_LEN(SEGMENTS); s++) {
        sweep_storage(j, SEGMENTS[s], report, ctx);
        sweep_starts(j, SEGMENTS[s], report, ctx);
    }
    sweep_cluster(j, report, ctx);
}
