/* A machine with fixed data, for a node that only answers reads. `raftexample
 * view` uses it to show an archive.
 *
 * The data can have many revisions. By default, clients read the revision in
 * fixed_data.shown. */

#ifndef SRC_MACHINE_FIXED_H
#define SRC_MACHINE_FIXED_H

#include "src/kv/revision_times.h"

struct kvstore;
struct machine;
struct machine_config;
struct raftnode;

/* A revision, and a time at which it was the current one. */
struct shown_moment {
    uint64_t revision;
    int64_t second; /* since 1970 */
};

struct fixed_data {
    struct kvstore *store; /* has revisions, but no users */
    struct revision_times
        origins; /* when the revisions were made, and by whom */
    struct shown_moment shown;
    /* The clock of the machine always shows this time, in seconds since
     * 1970. */
    int64_t second;
};

/* Create a machine with this data, for raftnode_config. The machine then owns
 * data->store and data->origins. */
struct machine machine_new_fixed(const struct machine_config *cfg,
                                 struct fixed_data *data);

/* Replace the data, for example to add revisions. data->shown.revision must not
 * change. The machine then owns data->store and data->origins. */
void machine_extend_fixed(struct raftnode *rn, struct fixed_data *data);

/* Return the revision that clients read by default, with its time. The revision
 * is 0 if they read the current state. */
struct shown_moment machine_shown(const struct raftnode *rn);

#endif /* SRC_MACHINE_FIXED_H */
