/* Before empty nodes create a new cluster, we search --archive for an earlier
 * cluster with the same members. For --if-empty restore, we also load that
 * cluster's last state. S3 can take minutes to respond, so the search is
 * designed to run on another thread. */

#ifndef SRC_AUTOPILOT_ARCHIVE_SEARCH_H
#define SRC_AUTOPILOT_ARCHIVE_SEARCH_H

#include "src/archive/point_in_time.h"

struct seat_list;

enum archive_search_result {
    ARCHIVE_SEARCH_NONE,    /* the archive has no such cluster */
    ARCHIVE_SEARCH_FOUND,   /* it has a cluster with one of our URLs */
    ARCHIVE_SEARCH_UNKNOWN, /* the archive cannot be read */
    /* There is a cluster, but its last state is ambiguous, damaged or
     * unreadable. */
    ARCHIVE_SEARCH_UNUSABLE,
};

struct archive_search {
    /* The caller fills in these fields. The pointers are borrowed. */
    struct vfs *fs;
    const char *archive;         /* path or URL */
    const struct age_keys *keys; /* or NULL */
    const struct seat_list *list;
    const char *url;  /* this node's peer URL */
    bool may_restore; /* --if-empty restore */
    /* Load the last state into `state`, instead of only searching for it. */
    bool needs_state;
    struct hello_rules rules; /* has the ids of the lines in our --secret */

    /* Set when the search has finished. Read it atomically, and do not touch
     * the fields below until it is true. */
    bool is_done;
    enum archive_search_result result;
    /* We replayed the archive, which is too expensive to repeat soon. */
    bool has_replayed;
    /* A message for the operator, unless the result is ARCHIVE_SEARCH_NONE. It
     * is allocated, because it may end with a long command. Owned. */
    char *why;
    /* What a restore would bring back. Only set for ARCHIVE_SEARCH_FOUND
     * without needs_state. */
    struct archive_plan plan;
    /* The loaded data. Only set for ARCHIVE_SEARCH_FOUND with needs_state.
     * Owned. */
    struct archive_state state;
};

/* Run the search. The argument is a struct archive_search. This function
 * blocks. */
void archive_search_run(void *archive_search);

/* Free the results. Do not call this while a search is running. */
void archive_search_release(struct archive_search *s);

/* Append the shell command that restores an archive on the node at `url`.
 * `keys` may be NULL. */
void archive_search_put_command(struct buf *out, const char *url,
                                const struct age_keys *keys);

#endif /* SRC_AUTOPILOT_ARCHIVE_SEARCH_H */
