/* Says how long a search through random cases goes on.
 *
 * Case i has the seed `seed` + i. A search always tries `count` cases, so what
 * a test expects of so many cases holds on a slow machine too. If it has been
 * given a time, it then tries further cases until that time is over. */

#ifndef TESTS_LIB_SEARCH_H
#define TESTS_LIB_SEARCH_H

#include "src/base/common.h"

struct search {
    uint64_t seed;
    uint64_t count;
    uint64_t secs; /* 0: only `count` cases */
    double began;  /* see search_begin */
};

/* Start the clock. Processes that are forked afterwards share the deadline. */
void search_begin(struct search *s);

/* Return whether case `i`, counted from 0, should still be tried. */
bool search_wants(const struct search *s, uint64_t i);

/* Return the seconds since search_begin. */
double search_elapsed(const struct search *s);

#endif /* TESTS_LIB_SEARCH_H */
