/* An outline is a listing that stays small, although a bucket that forbids
 * deletion gets 28,800 files a day.
 *
 * A chain is a series of files of changes in one folder, each of which
 * continues the previous one. In a long listing, one entry replaces up to 1,000
 * files of a chain. It has the name that they would get if they were joined,
 * and the sum of their sizes, but cannot be read. Bases keep their entries, and
 * so do the files at both ends of a chain, where other processes continue. */

#ifndef SRC_ARCHIVE_OUTLINE_H
#define SRC_ARCHIVE_OUTLINE_H

#include "src/depot/depot.h"

/* Files that must keep their entries: those in `folder` from `number` on. */
struct outline_exempt {
    const char *folder; /* or NULL */
    uint64_t number;
};

/* Like depot_list, but set *out to an outline. Returns the number of files. */
MUST_CHECK int outline_list(struct depot *d, const char *folder,
                            struct outline_exempt exempt,
                            struct depot_listing *out, struct errmsg *em);

#endif /* SRC_ARCHIVE_OUTLINE_H */
