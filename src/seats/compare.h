/* What two reports prove about each other: whether their nodes belong together,
 * whether their histories have parted, and who has written since.
 *
 * Two nodes are *on one line* if they are of the same cluster, and what one has
 * committed is the beginning of what the other has. Raft takes care of such
 * nodes. All others have *parted*. The *own writes* of a node are those writes
 * of clients that the other node lacks.
 *
 * The proofs come from the lineages (proto/lineage.h). Where these have no
 * epoch in common, we assume the worst, so that no write is lost by a guess.
 * verdict.h decides what follows. All functions are pure, and use no clock. */

#ifndef SRC_SEATS_COMPARE_H
#define SRC_SEATS_COMPARE_H

#include "src/seats/report.h"

/* --- one report --- */

/* Return whether `r` has files that are not known to be damaged. */
bool report_has_files(const struct seat_report *r);

/* Return whether `r` describes committed entries. An empty node does not, and
 * neither does one that is still loading, or whose files are damaged. */
bool report_has_history(const struct seat_report *r);

/* Return whether `r` has files, but cannot describe them yet. */
bool report_is_loading(const struct seat_report *r);

/* Return whether a client may ever have written to the store of `r`. */
bool report_was_written(const struct seat_report *r);

/* Return whether `url` is in the --members of `r`. */
bool report_lists(const struct seat_report *r, const char *url);

/* Return whether the voters of `r` have most of the seats in `list`. */
bool report_has_majority(const struct seat_report *r,
                         const struct seat_list *list);

/* --- two reports --- */

/* Return whether two nodes are meant for the same cluster: most of the shorter
 * --members is also in the longer one. That allows for growing and shrinking,
 * but not for a foreign cluster that has got one of our addresses. */
bool reports_belong(const struct seat_report *a, const struct seat_report *b);

/* Return whether both know the id of their cluster, and it is the same. */
bool reports_same_cluster(const struct seat_report *a,
                          const struct seat_report *b);

/* A report without a history is on one line with all of its cluster. */
bool reports_on_one_line(const struct seat_report *a,
                         const struct seat_report *b);

/* Order two logs on one line as an election does. Returns a positive number if
 * that of `a` is newer, a negative one if it is older, and otherwise 0. */
int reports_order_logs(const struct seat_report *a,
                       const struct seat_report *b);

struct own_writes {
    uint64_t n;
    bool is_uncounted; /* there may be any number, and `n` is 1 */
};

/* Return the committed writes that `r` has and `other` lacks. */
struct own_writes report_own_writes(const struct seat_report *r,
                                    const struct seat_report *other);

/* Return whether `r` may have uncommitted writes that `other` lacks. */
bool report_has_unsure_writes(const struct seat_report *r,
                              const struct seat_report *other);

/* Return whether `other` is on our line, and has committed entries after the
 * end of the log of `r`. The second function only counts writes. */
bool report_lacks_entries(const struct seat_report *r,
                          const struct seat_report *other);
bool report_lacks_writes(const struct seat_report *r,
                         const struct seat_report *other);

/* Return whether `r` was recovered, or restored, since it parted from `other`.
 */
bool report_was_recovered(const struct seat_report *r,
                          const struct seat_report *other);
bool report_was_restored(const struct seat_report *r,
                         const struct seat_report *other);

/* Return whether a recovery of `r` has seen `other`, which has had no write,
 * recovery or restore since. A person has then agreed to give it up. */
bool report_has_seen(const struct seat_report *r,
                     const struct seat_report *other);

/* Return the mark by which a recovery records that it has seen `r`. */
struct mark report_mark(const struct seat_report *r);

/* Return whether the node of `r` may set its files aside and join the cluster
 * of `other`, without asking a person. */
bool report_may_yield(const struct seat_report *r,
                      const struct seat_report *other);

#endif /* SRC_SEATS_COMPARE_H */
