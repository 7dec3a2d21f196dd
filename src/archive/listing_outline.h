/* Lists an archive in a compressed form, which we call an *outline*. A bucket
 * that forbids deletion gains 28,800 files a day, so a full listing would keep
 * growing in memory.
 *
 * A *series* is a sequence of files of changes in one folder, where each file
 * continues the previous one. In a long listing, we replace up to 1,000 files
 * of a series with a single entry. That entry has their total size, and the
 * name that they would get if they were joined, but it cannot be opened.
 *
 * We never merge bases. We also keep the files at both ends of a series,
 * because other processes may continue from there. */

#ifndef SRC_ARCHIVE_LISTING_OUTLINE_H
#define SRC_ARCHIVE_LISTING_OUTLINE_H

#include "src/objstore/objstore.h"

/* Tells outline_list not to merge the files in `folder` whose number is
 * `number` or higher. */
struct outline_exempt {
    const char *folder; /* or NULL */
    uint64_t number;
};

/* Like objstore_list, but merge consecutive files into one entry if the listing
 * is long. Returns the number of files before merging, or an error. */
MUST_CHECK int outline_list(struct objstore *d, const char *folder,
                            struct outline_exempt exempt,
                            struct objstore_listing *out, struct errmsg *em);

#endif /* SRC_ARCHIVE_LISTING_OUTLINE_H */
