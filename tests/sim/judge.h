/* Reads an archive that several clusters share, and compares what it returns
 * with the records of these clusters (I46). */

#ifndef TESTS_SIM_JUDGE_H
#define TESTS_SIM_JUDGE_H

#include "src/archive/query.h"
#include "tests/sim/check.h"
#include "tests/sim/media.h"

struct judge {
    struct checker *checker; /* borrowed, like the fields below */
    const struct media *media;
    uint64_t n_returned; /* moments that were returned, and right */
};

/* Read the moment `at` from the folder `f`, or from the whole archive if it is
 * NULL. Fails the run if the result is wrong, or if it is from one of several
 * clusters that may be meant. Otherwise, *out is the result, and must be
 * released. Returns false if the moment was refused. */
bool judge_read(struct judge *j, const struct media_folder *f,
                const struct archive_moment *at, struct archive_state *out);

/* Like judge_read, but fails the run if the moment is refused. */
void judge_must_have(struct judge *j, const struct media_folder *f,
                     const struct archive_moment *at);

#endif /* TESTS_SIM_JUDGE_H */
