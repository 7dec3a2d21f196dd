/* Looks into --archive for an earlier cluster of these members, before they
 * found an empty one, and reads its last state for --if-empty restore. A bucket
 * can take minutes to respond, so this is made to run on another thread. */

#ifndef SRC_SEATS_OLD_CLUSTER_H
#define SRC_SEATS_OLD_CLUSTER_H

#include "src/archive/query.h"

struct seat_list;

enum old_cluster_result {
    OLD_CLUSTER_NONE,     /* the archive certainly has none */
    OLD_CLUSTER_FOUND,    /* a cluster has one of the URLs */
    OLD_CLUSTER_UNKNOWN,  /* the archive cannot be read */
    OLD_CLUSTER_UNUSABLE, /* the state is ambiguous, damaged or unread */
};

struct old_cluster {
    /* The request. The pointers are borrowed. */
    struct vfs *fs;
    const char *archive;         /* path or URL */
    const struct age_keys *keys; /* or NULL */
    const struct seat_list *list;
    const char *url;  /* this node's seat */
    bool may_restore; /* --if-empty restore */
    bool needs_state;

    /* The other fields may be read once this is true. Access is atomic. */
    bool is_done;
    enum old_cluster_result result;
    bool has_replayed; /* the request was too costly to be repeated soon */
    /* A line for the operator, unless OLD_CLUSTER_NONE. It may end with a
     * command, so it has no limit. Owned. */
    char *why;
    struct archive_plan plan; /* for OLD_CLUSTER_FOUND without needs_state */
    /* Has a store only with needs_state and OLD_CLUSTER_FOUND. Owned. */
    struct archive_state state;
};

/* Carry out the request in `old_cluster`, a struct old_cluster. Blocks. */
void old_cluster_find(void *old_cluster);

/* Free the result of a request that is done, or was never made. */
void old_cluster_release(struct old_cluster *o);

/* Append the command that restores the seat `url`. `keys` may be NULL. */
void old_cluster_put_command(struct buf *out, const char *url,
                             const struct age_keys *keys);

#endif /* SRC_SEATS_OLD_CLUSTER_H */
