/* Decides which of two parted histories may serve clients.
 *
 * compare.h proves who has which writes. Which side should continue is a
 * policy, and the table in verdict.c is all of it. If the table does not
 * decide, both sides stop, and a person chooses. docs/guarantees.md states the
 * promise. */

#ifndef SRC_SEATS_VERDICT_H
#define SRC_SEATS_VERDICT_H

#include "src/seats/compare.h"

/* One history, as far as we can see it on all its machines (sides.h). The
 * reports are borrowed, and may be the same. */
struct side {
    const struct seat_report *asked;  /* of the node that we ask about */
    const struct seat_report *newest; /* has committed most on its line */
    const struct seat_list *members;  /* the newest ones that are reported */
    uint64_t n_present;               /* as in struct seat_report */
};

enum outcome {
    OUTCOME_WINS,
    OUTCOME_LOSES,
    OUTCOME_BOTH_LOSE,
};

struct verdict {
    enum outcome outcome; /* for the first side */
    unsigned row;         /* the row that has decided, from 1 on */
};

/* Exchanging the sides gives the opposite outcome, by the same row. */
struct verdict verdict_of(const struct side *own, const struct side *other);

/* Return the writes that the side `own` has, and `other` lacks. */
struct own_writes side_own_writes(const struct side *own,
                                  const struct side *other);

#endif /* SRC_SEATS_VERDICT_H */
