/* A node with --members may be waiting for something before it can serve
 * clients. This part of `raftexample status` reports such nodes.
 *
 * A waiting node often has not joined the cluster, so it is missing from the
 * table of members. If all nodes are waiting, there is no table at all. */

#ifndef SRC_CLI_CLUSTER_STATUS_WAITING_H
#define SRC_CLI_CLUSTER_STATUS_WAITING_H

#include "src/client/survey.h"

/* What our surveys have heard from the nodes in --members. A zeroed struct is
 * an empty set. */
struct waiting_nodes {
    struct survey_node *items; /* owned; each URL occurs once */
    size_t n;
};

/* Copy the nodes from s->listed into `all`, skipping any that we already
 * have. */
void waiting_nodes_add(struct waiting_nodes *all, const struct survey *s);

/* Write the report's summary line, for the case that no node could give us a
 * member list. */
void waiting_nodes_summarize(const struct waiting_nodes *all,
                             struct errmsg *out);

/* Append one line per waiting node, with its own explanation of why it waits.
 * We skip members of `s` whose explanation is already in the report. */
void waiting_nodes_put_warnings(const struct waiting_nodes *all,
                                const struct survey *s, struct buf *lines);

void waiting_nodes_release(struct waiting_nodes *all);

#endif /* SRC_CLI_CLUSTER_STATUS_WAITING_H */
