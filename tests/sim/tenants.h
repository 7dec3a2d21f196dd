/* A "tenant" is one of the small clusters in branches.c. All tenants write
 * their archives to the same directory or bucket. This module runs a tenant's
 * members and its client, and can copy the tenant or set it back. */

#ifndef TESTS_SIM_TENANTS_H
#define TESTS_SIM_TENANTS_H

#include "tests/lib/sim_cluster.h"
#include "tests/sim/archivist.h"
#include "tests/sim/record.h"

#define TENANT_MEMBERS 3

struct tenant;

struct tenant_member {
    struct archivist archivist;
    struct tenant *tenant;
    struct sim_vfs *image; /* earlier copy of the disk, or NULL */
};

/* Things that all clusters share. */
struct tenant_world {
    struct choices *choices; /* borrowed */
    struct place place;      /* has the time of the wall clocks */
    uint64_t now_ms;
    uint64_t troubled_ms; /* last fault of the place, or jump of the time */
    uint64_t prune_ms;    /* no member looks for old files before this time */
    bool drops_history;   /* stores may drop changes that are not archived */
    bool has_periods;     /* some clusters have --archive-for */
};

struct tenant {
    struct tenant_world *w;
    struct sim_cluster c;
    struct record *record;
    struct tenant_member members[TENANT_MEMBERS + 1]; /* indexed by id */
    uint64_t n;
    bool is_trial;        /* restored only to look at it, so nobody writes */
    bool has_copy;        /* another cluster has or had the same id */
    uint64_t troubled_ms; /* last start or stop of a member */
    int64_t ahead_s;      /* error of its clocks */
    int64_t imaged_s;     /* its time when the images were made */
    size_t n_imaged;      /* states of the record that the images have */
};

/* The state from which a new cluster is made. */
struct tenant_source {
    struct kvstore *store; /* borrowed */
    struct head_parent parent;
    uint64_t number; /* determines the id of the cluster */
};

/* Create a cluster of `n` members. `from` is NULL for an empty one. The record
 * is borrowed. */
struct tenant *tenant_new(struct tenant_world *w, uint64_t n,
                          struct record *record,
                          const struct tenant_source *from);

/* Create a cluster whose members have copies of the disks of `from`. Its
 * clocks may be wrong. */
struct tenant *tenant_copy(struct tenant *from, struct record *record);
void tenant_free(struct tenant *t);

/* Start the members that are down. */
void tenant_start(struct tenant *t);

/* Stop all members in order, or kill their processes. */
void tenant_stop(struct tenant *t, bool is_crash);

/* Stop or kill one member, usually the leader, if the others have a majority.
 */
void tenant_lose_member(struct tenant *t, bool is_crash);

/* Keep copies of the disks, and replace the disks by these copies later. The
 * members must be down for the latter, and may then have wrong clocks. */
void tenant_keep_image(struct tenant *t);
void tenant_set_back(struct tenant *t, struct record *record);

/* Let a quarter of a second pass. `writes` determines whether a client sends a
 * command. */
void tenant_tick(struct tenant *t, bool writes);

#endif /* TESTS_SIM_TENANTS_H */
