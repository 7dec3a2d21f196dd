/* Compares the data of two nodes, using their status reports (node_report.h).
 * Disks get cloned, rolled back and restored, so two nodes can end up with
 * different writes. The code in this folder uses three terms for that:
 *
 * - Two nodes are "on one line" if they have the same history. They belong to
 *   the same cluster, and their committed entries agree, although one node may
 *   be behind. Raft can take care of such nodes.
 * - All other nodes have "parted": their histories have diverged.
 * - A node's "own writes" are client writes that it has and the other node
 *   lacks.
 *
 * We work this out from the epochs in the reports (proto/lineage.h). If two
 * nodes have no epoch in common, we assume the worst, so that a wrong guess
 * cannot lose a write. arbitration.h then decides which node may serve. All
 * functions are pure, and none uses a clock. */

#ifndef SRC_AUTOPILOT_HISTORY_COMPARE_H
#define SRC_AUTOPILOT_HISTORY_COMPARE_H

#include "src/autopilot/node_report.h"

/* --- one report --- */

/* Return whether the node has data files, and has not found them to be
 * damaged. */
bool report_has_files(const struct seat_report *r);

/* Return whether the report describes committed entries that we can compare. It
 * does not if the node is empty, is still loading, or has damaged files. */
bool report_has_history(const struct seat_report *r);

/* Return whether the node has data, but has not finished loading it. */
bool report_is_loading(const struct seat_report *r);

/* Return whether the node's cluster was made by a recovery or a restore. */
bool report_has_begun_anew(const struct seat_report *r);

/* Return whether no client has ever written to the node's store, so that it is
 * as good as none. A restored or recovered store is never empty. */
bool report_is_empty(const struct seat_report *r);

/* Return whether the node has `url` in its --members, or a member there. */
bool report_names(const struct seat_report *r, const char *url);

/* Return whether most of the URLs in `list` belong to voters in the node's
 * cluster. */
bool report_has_majority(const struct seat_report *r,
                         const struct seat_list *list);

/* --- two reports --- */

/* Return whether two nodes were configured for the same cluster. We say so if
 * one of them names most URLs in the --members of the other. This lets a
 * cluster grow and shrink, but excludes an unrelated cluster that has been
 * given one of our addresses. */
bool reports_belong(const struct seat_report *a, const struct seat_report *b);

/* Return whether `r` has its own --cluster-name, and does not list `other`. A
 * trial can run like that on a machine that a cluster lists. */
bool report_ignores(const struct seat_report *r,
                    const struct seat_report *other);

/* Return whether both nodes know their cluster id, and the ids are equal. */
bool reports_same_cluster(const struct seat_report *a,
                          const struct seat_report *b);

/* Return whether two nodes have the same history, although one of them may be
 * behind. If either has no history to compare, it is enough that they belong to
 * the same cluster. */
bool reports_on_one_line(const struct seat_report *a,
                         const struct seat_report *b);

/* Compare two logs as raft does in an election. Returns a positive number if
 * `a` has the newer log, a negative number if `b` has, and 0 if they are equal.
 * The nodes must have the same history. */
int reports_order_logs(const struct seat_report *a,
                       const struct seat_report *b);

struct own_writes {
    uint64_t n;
    bool is_uncounted; /* we cannot tell how many, and set `n` to 1 */
};

/* Count the committed writes that `r` has and `other` lacks. */
struct own_writes report_own_writes(const struct seat_report *r,
                                    const struct seat_report *other);

/* Return whether `r` may have uncommitted writes that `other` lacks. */
bool report_has_unsure_writes(const struct seat_report *r,
                              const struct seat_report *other);

/* Return whether `r` is behind `other`: they have the same history, and `other`
 * has committed entries beyond the end of the log of `r`. report_lacks_writes
 * also requires that one of the missing entries is a client's write. */
bool report_lacks_entries(const struct seat_report *r,
                          const struct seat_report *other);
bool report_lacks_writes(const struct seat_report *r,
                         const struct seat_report *other);

/* Return whether `r` has gone through a recovery, or a restore, since its
 * history diverged from `other`. */
bool report_was_recovered(const struct seat_report *r,
                          const struct seat_report *other);
bool report_was_restored(const struct seat_report *r,
                         const struct seat_report *other);

/* Return whether the operator has preferred `r` to the history of `other`, by
 * recovering `r` while it could see that history. */
bool report_was_chosen(const struct seat_report *r,
                       const struct seat_report *other);

/* Return a mark that says how far the history of `r` has come. A recovery
 * stores such a mark for every node that it can see. */
struct mark report_mark(const struct seat_report *r);

/* Return whether the node `r` may set its files aside and join the cluster of
 * `other`, without asking the operator. */
bool report_may_yield(const struct seat_report *r,
                      const struct seat_report *other);

#endif /* SRC_AUTOPILOT_HISTORY_COMPARE_H */
