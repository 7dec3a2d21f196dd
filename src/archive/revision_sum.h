/* Checksums of revisions, to compare the changes in two folders of an archive,
 * or in a folder and in the store.
 *
 * Only the last change of each key counts, in any order. A member that has
 * caught up late writes the changes of a revision ordered by key, and a folder
 * can have some of them twice after a crash. */

#ifndef SRC_ARCHIVE_REVISION_SUM_H
#define SRC_ARCHIVE_REVISION_SUM_H

#include "src/kv/kvstore.h"

struct revision_sum {
    uint64_t revision;
    struct revision_sum_part *parts; /* one for each change; owned */
    size_t n;
    size_t cap;
};

/* Add a change. If it is of another revision than the last one, begin again. */
void revision_sum_add(struct revision_sum *s, uint64_t revision,
                      bool is_deletion, const struct kv_pair *pair);

/* Return the checksum of the changes that were added. */
uint32_t revision_sum_get(struct revision_sum *s);
void revision_sum_release(struct revision_sum *s);

#endif /* SRC_ARCHIVE_REVISION_SUM_H */
