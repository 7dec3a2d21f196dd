/* Reads an archive that several clusters share (branches.c), and checks each
 * result against the states that these clusters really had (I46). record.h
 * keeps those states. */

#ifndef TESTS_SIM_JUDGE_H
#define TESTS_SIM_JUDGE_H

#include "tests/sim/places.h"
#include "tests/sim/record.h"

struct judge {
    struct record **records; /* of all clusters that have existed; owned */
    size_t n_records;
    size_t records_cap;
    uint64_t n_returned; /* moments that were returned, and right */
};

/* A state in a record. */
struct judge_state {
    const struct record *record;
    size_t i;
};

/* Read the moment `at` from the folder of `f`, or from the whole archive if `f`
 * is NULL. Fails the run in these cases:
 *
 * - The keys, leases, users or roles are not those of that moment.
 * - The result is from one of several clusters that may be meant.
 * - The last state is requested, and files lead further than the result.
 * - The moment is refused, although files of the folder's history have it.
 * - An undo to the moment, or a view of its history, has wrong keys.
 * - An error of the disk leads to another state.
 *
 * Files do not show which machine has written them. So after a cluster or one
 * of its relatives was copied or set back, less is demanded. A result must be a
 * state that really existed in the chosen run, by the times that any machine
 * has recorded for that run. A refusal must offer requests that work.
 *
 * Returns the state of the result, whose `record` is NULL after a refusal. *out
 * must be released. */
struct judge_state judge_read(struct judge *j, struct place *p,
                              const struct place_file *f,
                              const struct archive_moment *at,
                              struct archive_state *out);

#endif /* TESTS_SIM_JUDGE_H */
