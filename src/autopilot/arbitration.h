/* Decides which of two conflicting histories may serve clients.
 *
 * history_compare.h establishes the facts, such as who has which writes. Which
 * side should continue is a matter of policy, and the table in arbitration.c is
 * the whole policy. If no row of the table decides, both sides stop and the
 * operator has to choose. docs/dev/healing.md explains the table, and what it
 * promises. */

#ifndef SRC_AUTOPILOT_ARBITRATION_H
#define SRC_AUTOPILOT_ARBITRATION_H

#include "src/autopilot/history_compare.h"

/* What we know about one history, from all the machines that have it
 * (history_sides.h). The reports are borrowed, and both may point to the same
 * one. */
struct side {
    const struct seat_report *asked;  /* the node that we are judging */
    const struct seat_report *newest; /* the node that has committed most */
    const struct seat_list *members;  /* the most recent member list */
    uint64_t n_present;               /* see seat_report.n_present */
    bool is_empty;                    /* none of its nodes has data to lose */
};

enum outcome {
    OUTCOME_WINS,
    OUTCOME_LOSES,
    OUTCOME_BOTH_LOSE,
};

struct arbitration {
    enum outcome outcome; /* from the point of view of `own` */
    unsigned row;         /* the deciding row of the table, counted from 1 */
};

/* Decide between two histories. Swapping the arguments swaps winner and loser,
 * so both sides reach the same verdict. */
struct arbitration arbitration_of(const struct side *own,
                                  const struct side *other);

/* Return whether `x` has most of the machines. We take all URLs from the
 * --members of both sides, and count how many are members of `x`, with or
 * without a vote. */
bool side_covers(const struct side *x, const struct side *y);

#endif /* SRC_AUTOPILOT_ARBITRATION_H */
