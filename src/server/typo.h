/* Finds the name that a mistyped command, flag or variable probably means. */

#ifndef SRC_SERVER_TYPO_H
#define SRC_SERVER_TYPO_H

#include "src/base/common.h"

struct typo {
    struct bytes typed; /* borrowed */
    const char *meant;  /* most similar name so far, or NULL; borrowed */
    size_t distance;    /* typing mistakes between `typed` and `meant` */
};

/* Set t->meant to `name` if it is similar to t->typed, and more so than the
 * earlier names. Case is ignored, and "_" equals "-". */
void typo_compare(struct typo *t, const char *name);

#endif /* SRC_SERVER_TYPO_H */
