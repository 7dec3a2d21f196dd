/* Makes each disk call in the storage workload (host.h) fail in turn. We try
 * several errors, and let either that one call fail or all calls from then on.
 *
 * Afterwards we cut the power, and let the disk keep all, some or none of the
 * unsynced writes. The node must be able to start again. It must find
 * everything that was acknowledged, and nothing that was never written. */

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#include "src/node/storage/persist.h"
#include "tests/sim/sweep/host.h"

#define PREFIXES_MAX 24
#define RANDOM_CUTS  20

struct error {
    const char *name;
    int rc;
    bool half; /* a failed write still writes half of its bytes */
};

static const struct error ERRORS[] = {
    {"EIO", -EIO, false},       {"ENOSPC", -ENOSPC, false},
    {"EMFILE", -EMFILE, false}, {"short", -ENOSPC, true},
    {"EINTR", -EINTR, false},
};

static const uint64_t SEGMENTS[] = MACHINE_SEGMENTS;

static void cut_all_ways(struct host *m, struct rng *rng,
                         struct sweep_counts *counts)
{
    uint64_t names;
    uint64_t n = sim_vfs_unsynced(m->model.v, &names);

    n = min_u64(n, PREFIXES_MAX);
    host_cut(m, NULL, counts);
    for (enum sim_keep with = SIM_KEEP_NONE; with <= SIM_KEEP_ALL; with++) {
        struct sim_crash c = {.names = with, .rng = rng};

        for (c.data = SIM_KEEP_NONE; c.data <= SIM_KEEP_ALL; c.data++) {
            host_cut(m, &c, counts);
        }
        for (c.data_n = 0; c.data_n < n; c.data_n++) {
            c.data = SIM_KEEP_FIRST;
            host_cut(m, &c, counts);
            c.data = SIM_KEEP_ONLY;
            host_cut(m, &c, counts);
        }
    }
    for (int i = 0; n + names > 1 && i < RANDOM_CUTS; i++) {
        host_cut(m,
                 &(struct sim_crash){SIM_KEEP_SOME, 0, SIM_KEEP_SOME, 0, rng},
                 counts);
    }
}

/* Cut the power at each disk call while the node starts on `from`. The next
 * start must lose nothing. */
static void cut_start(struct host *m, const struct sim_vfs *from,
                      struct rng *rng, struct sweep_counts *counts)
{
    bool struck = true;

    for (uint64_t k = 1; struck; k++) {
        struct sim_vfs *v = sim_vfs_clone(from);
        struct raftnode_recovered found;
        struct persist *st;
        struct errmsg em;
        enum sweep_verdict verdict;

        sim_vfs_fail_from(v, k, -EIO);
        if (host_open(m, v, &st, &found, &em) == 0) {
            raftnode_recovered_release(&found);
            sim_vfs_power_off(v);
            (void)persist_close(st, NULL);
        }
        struck = sim_vfs_has_failed(v);
        sim_vfs_crash(v, SIM_CRASH_SECTORS, rng);
        verdict = host_start(m, v);
        counts->n[verdict]++;
        sim_vfs_free(v);
    }
}

/* Call cut_start for the disk after a power cut, and after a crash of only the
 * process. */
static void cut_starts(struct host *m, struct rng *rng,
                       struct sweep_counts *counts)
{
    struct sim_vfs *torn = sim_vfs_clone(m->model.v);

    sim_vfs_crash_as(
        torn, &(struct sim_crash){SIM_KEEP_SOME, 0, SIM_KEEP_SOME, 0, rng});
    cut_start(m, torn, rng, counts);
    cut_start(m, m->model.v, rng, counts);
    sim_vfs_free(torn);
}

/* Run the workload with this fault. Returns whether a call failed. */
static bool run_with(uint64_t segment_bytes, struct sim_fault fault, bool stop,
                     struct sweep_counts *counts)
{
    struct host m = {.segment_bytes = segment_bytes, .stop = stop};
    struct rng rng;
    bool struck = host_run(&m, fault);

    rng_seed(&rng, fault.after + 1);
    if (struck) {
        cut_all_ways(&m, &rng, counts);
        if (fault.forever && fault.rc == -EIO) {
            cut_starts(&m, &rng, counts);
        }
    }
    rig_release(&m.model);
    return struck;
}

enum mode {
    ONCE,         /* the workload continues if it can */
    ONCE_AND_DIE, /* the process ends after the next successful write */
    FOR_EVER,
    MODES,
};

static void sweep_error(const struct sweep_job *j, uint64_t segment_bytes,
                        const struct error *error, enum mode mode,
                        sweep_report_cb *report, void *ctx)
{
    static const char *const modes[] = {"once", "once, then the process dies",
                                        "and so do all after it"};
    struct sim_fault f = {
        .ops = SIM_CALLS_ALL,
        .after = j->job,
        .rc = error->rc,
        .forever = mode == FOR_EVER,
        .half = error->half,
    };
    struct sweep_counts counts = {{0}};
    char name[80];

    while (run_with(segment_bytes, f, mode == ONCE_AND_DIE, &counts)) {
        f.after += j->n_jobs;
    }
    (void)snprintf(name, sizeof(name), "%5" PRIu64 ": %s, %s", segment_bytes,
                   error->name, modes[mode]);
    report(ctx, name, &counts);
}

void sweep_calls(const struct sweep_job *j, sweep_report_cb *report, void *ctx)
{
    for (size_t s = 0; s < ARRAY_LEN(SEGMENTS); s++) {
        for (size_t e = 0; e < ARRAY_LEN(ERRORS); e++) {
            for (enum mode mode = ONCE; mode < MODES; mode++) {
                sweep_error(j, SEGMENTS[s], &ERRORS[e], mode, report, ctx);
            }
        }
    }
}
