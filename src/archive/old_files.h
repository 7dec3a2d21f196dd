/* Finds the files of an archive that have been kept for long enough.
 *
 * The bases divide a run into sections, even if nothing has changed between two
 * of them. A section is deleted as a whole, once its end is older than the
 * period that each of its writers has recorded. That is at least RUN_SILENCE_S,
 * in which a quiet copy writes a file. A file that several runs share stays
 * until none of them needs it.
 *
 * A cluster deletes in its own runs, and in those of its ancestors. It also
 * deletes *leftovers*: other clusters of its family that had ended before it
 * began, or to which no client has written. These are abandoned attempts and
 * trials of a restore, and nobody else would ever delete them. A leftover goes
 * when all of its files have expired.
 *
 * Nothing is deleted on the strength of a file that cannot be read. Such a base
 * ends no section, and a folder without a readable head is kept for ever. */

#ifndef SRC_ARCHIVE_OLD_FILES_H
#define SRC_ARCHIVE_OLD_FILES_H

#include "src/depot/depot.h"

/* Each list is to be deleted in its order, up to the first error. */
struct old_files {
    struct depot_listing own; /* of our cluster and its ancestors */
    struct depot_listing leftovers;
};

/* List the files that the process which writes `folder` may delete at the time
 * `now`. `folder` is CLUSTER/FOLDER, and `keep_s` is the period of this
 * process, or 0 for ever. Release *out in any case. */
MUST_CHECK int archive_old_files(struct depot *d, const char *folder,
                                 uint64_t keep_s, int64_t now,
                                 struct old_files *out, struct errmsg *em);
void old_files_release(struct old_files *old);

#endif /* SRC_ARCHIVE_OLD_FILES_H */
