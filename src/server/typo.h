/* Guesses what the user meant by a mistyped command, flag or variable, for "did
 * you mean" hints. Set `typed` in a struct typo, and call typo_compare for each
 * valid name. */

#ifndef SRC_SERVER_TYPO_H
#define SRC_SERVER_TYPO_H

#include "src/base/common.h"

struct typo {
    struct bytes typed; /* borrowed */
    const char *meant;  /* most similar name so far, or NULL; borrowed */
    size_t distance;    /* edit distance between `typed` and `meant` */
};

/* Set t->meant to `name` if it is close to t->typed, and closer than any
 * earlier name. We ignore case, and treat "_" like "-". */
void typo_compare(struct typo *t, const char *name);

#endif /* SRC_SERVER_TYPO_H */
