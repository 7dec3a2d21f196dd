/* Compares the histories that two reports describe. Serving, moving,
 * recovering and setting files aside all depend on this one comparison. The
 * functions are pure, and accept the shorter reports of release 0.6. */

#ifndef SRC_SEATS_COMPARE_H
#define SRC_SEATS_COMPARE_H

#include "src/seats/report.h"

/* What the files of another node are, seen from our own. */
enum relation {
    /* One history, in which the logs are ordered as in an election. */
    RELATION_SAME,
    RELATION_AHEAD,
    RELATION_BEHIND,

    RELATION_SUCCESSOR,   /* a cluster that has replaced ours */
    RELATION_PREDECESSOR, /* a cluster that ours has replaced, or none at all */
    RELATION_RIVAL,       /* each side may have writes that the other lacks */
};

enum relation report_compare(const struct seat_report *own,
                             const struct seat_report *other);

/* Return whether a leader of `other` may replace the files of `own`. */
bool report_may_yield(const struct seat_report *own,
                      const struct seat_report *other);

/* Return whether `own` must not serve clients beside the listed node `other`.
 */
bool report_must_stop(const struct seat_report *own,
                      const struct seat_report *other);

/* Return whether `other` has committed entries of the same history after the
 * end of the log of `own`. */
bool report_lacks_entries(const struct seat_report *own,
                          const struct seat_report *other);

/* Return whether the cluster of `r` was made from that of `old`, in any number
 * of steps. */
bool report_descends_from(const struct seat_report *r,
                          const struct seat_report *old);

/* Return whether the voters of `r` have most of the seats in `list`. */
bool report_has_majority(const struct seat_report *r,
                         const struct seat_list *list);

/* Return whether `r` has files that are not known to be damaged. */
bool report_has_history(const struct seat_report *r);

#endif /* SRC_SEATS_COMPARE_H */
