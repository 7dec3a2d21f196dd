/* A sweep tries every possible fault of one kind: damage to a file (files.c), a
 * failed disk call (calls.c), or a failed allocation (memory.c).
 *
 * The faults are dealt out in turn to several parts, and each part runs in a
 * process of its own, which we call a job. We count the results for each
 * "corpus", which is a group of related faults, such as all damage to one
 * sample log. */

#ifndef TESTS_SIM_SWEEP_SWEEP_H
#define TESTS_SIM_SWEEP_SWEEP_H

#include "src/base/common.h"
#include "tests/lib/wal_sweep.h"

struct sweep_job {
    uint64_t job; /* number of this job, from 0 */
    uint64_t n_jobs;
    const char *samples; /* data directories of etcd's raftexample, or NULL */
};

/* Receives the counts of a corpus, once per job. */
typedef void sweep_report_cb(void *ctx, const char *name,
                             const struct sweep_counts *counts);

/* Damage the files of a log, and snapshot files. Each damaged log is started,
 * and also salvaged (tests/lib/salvage_sweep.h). */
void sweep_logs(const struct sweep_job *j, sweep_report_cb *report, void *ctx);
void sweep_snapshots(const struct sweep_job *j, sweep_report_cb *report,
                     void *ctx);

/* Make the k-th call on the storage of a node fail, for each k, and cut the
 * power in many ways. "Same" counts restarts that find everything that was
 * written, "repaired" those that find everything that was acknowledged, and
 * "lost" all others, including those that fail. */
void sweep_calls(const struct sweep_job *j, sweep_report_cb *report, void *ctx);

/* Make the k-th allocation fail, for each k. The process must abort with one
 * line of output. The counts are those of sweep_calls, but "lost" also includes
 * processes that do not abort. */
void sweep_memory(const struct sweep_job *j, sweep_report_cb *report,
                  void *ctx);

#endif /* TESTS_SIM_SWEEP_SWEEP_H */
