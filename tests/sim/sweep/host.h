/* Runs a fixed workload on a node's storage, so that the sweeps can inject
 * faults into it. The storage consists of the log and the snapshot files, on a
 * disk in memory.
 *
 * The workload makes about sixty writes across several segments. It also takes
 * snapshots, receives a snapshot from the leader, changes the membership, and
 * restarts. Alongside, we keep a model of what the next start may find after a
 * crash at any point. */

#ifndef TESTS_SIM_SWEEP_HOST_H
#define TESTS_SIM_SWEEP_HOST_H

#include "tests/sim/sweep/sweep.h"

struct raftnode_recovered;
struct persist;

/* The model keeps the whole log, including entries that the node has
 * compacted. */
struct host {
    struct wal_rig model;
    uint64_t segment_bytes;
    struct persist *st; /* NULL: closed */
    uint64_t term;
    struct hard_state written; /* last hard state passed to the storage */
    bool stop; /* stop at the first successful write after the fault */
    /* Called with true before the code under test runs, and with false after
     * it. May be NULL. */
    void (*watch)(bool in_program);
};

/* Call persist_open for the disk `v`. */
int host_open(struct host *m, struct sim_vfs *v, struct persist **st,
              struct raftnode_recovered *found, struct errmsg *em);

/* Segment sizes with which the workload fills many segments, some, or none. */
#define MACHINE_SEGMENTS {2048, 8192, 65536}

/* Run the workload up to the first error. Returns that error. */
int host_work(struct host *m);

/* Run the workload on a new disk with this fault. Returns whether a call
 * failed. The caller must release the model with rig_release. */
bool host_run(struct host *m, struct sim_fault fault);

/* Open the storage on the disk `v`, and compare its content with the model. */
enum sweep_verdict host_start(struct host *m, struct sim_vfs *v);

/* Call host_start on a copy of the disk after the power cut `crash`, or after a
 * crash of only the process if it is NULL. A second power cut must not change
 * the verdict, which is added to *counts. */
void host_cut(struct host *m, const struct sim_crash *crash,
              struct sweep_counts *counts);

#endif /* TESTS_SIM_SWEEP_HOST_H */
