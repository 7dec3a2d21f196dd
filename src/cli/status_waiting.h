/* The part of `raftexample status` about the nodes of --members that wait.
 *
 * Such a node is often no member of the cluster that serves, so the table of
 * members does not have it. If all nodes wait, there is no table at all. */

#ifndef SRC_CLI_STATUS_WAITING_H
#define SRC_CLI_STATUS_WAITING_H

#include "src/client/survey.h"

/* What one or more surveys have heard from the listed nodes. All zero is
 * empty. */
struct waiting_nodes {
    struct survey_node *items; /* owned; each URL occurs once */
    size_t n;
};

/* Add copies of the listed nodes in `s`. */
void waiting_nodes_add(struct waiting_nodes *all, const struct survey *s);

/* Write the first line of a report that has no members. */
void waiting_nodes_summarize(const struct waiting_nodes *all,
                             struct errmsg *out);

/* Append a line with the whole message of each node that waits, unless it has
 * already given one as a member of `s`. */
void waiting_nodes_put_warnings(const struct waiting_nodes *all,
                                const struct survey *s, struct buf *lines);

void waiting_nodes_release(struct waiting_nodes *all);

#endif /* SRC_CLI_STATUS_WAITING_H */
