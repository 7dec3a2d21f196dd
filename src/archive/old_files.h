/* Finds the files of an archive that have been kept for long enough.
 *
 * The bases divide a run into sections. A section is deleted as a whole,
 * once its end is older than the period that each of its writers has recorded.
 * That is at least RUN_SILENCE_S, in which a quiet copy writes a file.
 * A cluster deletes only in its own runs, and in those of its ancestors. A file
 * that several runs share stays until none of them needs it.
 *
 * Nothing is deleted on the strength of a file that cannot be read. Such a base
 * ends no section, and a folder without a readable head is kept for ever. */

#ifndef SRC_ARCHIVE_OLD_FILES_H
#define SRC_ARCHIVE_OLD_FILES_H

#include "src/depot/depot.h"

/* List the files that the process which writes `folder` may delete at the time
 * `now`. `folder` is CLUSTER/FOLDER, and `keep_s` is the period of this
 * process, or 0 for ever. Release *out in any case. */
MUST_CHECK int archive_old_files(struct depot *d, const char *folder,
                                 uint64_t keep_s, int64_t now,
                                 struct depot_listing *out, struct errmsg *em);

#endif /* SRC_ARCHIVE_OLD_FILES_H */
