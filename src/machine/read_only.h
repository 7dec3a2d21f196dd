/* A read-only state machine, whose data is supplied by the caller instead of
 * coming from the log. `raftexample view` uses it to serve an archive.
 *
 * The data can contain many revisions. Clients that do not ask for a particular
 * revision get read_only_data.shown. */

#ifndef SRC_MACHINE_READ_ONLY_H
#define SRC_MACHINE_READ_ONLY_H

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

struct read_only_data {
    struct kvstore *store; /* must have revisions, but no users */
    struct revision_times
        origins; /* when the revisions were made, and by whom */
    struct shown_moment shown;
    /* The machine's clock stands still at this time, in seconds since 1970. */
    int64_t second;
};

/* Create a read-only machine for use in raftnode_config. It takes ownership of
 * data->store and data->origins. */
struct machine machine_new_read_only(const struct machine_config *cfg,
                                     struct read_only_data *data);

/* Replace the machine's data, for example to add revisions.
 * data->shown.revision must stay the same. The machine takes ownership of
 * data->store and data->origins. */
void machine_extend_read_only(struct raftnode *rn, struct read_only_data *data);

/* Return the revision that clients read by default, with its time. The revision
 * is 0 if they read the current state. */
struct shown_moment machine_shown(const struct raftnode *rn);

#endif /* SRC_MACHINE_READ_ONLY_H */
