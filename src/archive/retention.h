/* Decides which files of an archive have expired and may be deleted.
 *
 * The bases (full backups) divide a run into *sections*, even if nothing has
 * changed between two bases. We delete a section as a whole, once its end is
 * older than the --archive-for of every member that wrote to it. We always wait
 * at least RUN_SILENCE_S, because an idle copy of a machine needs that long to
 * show up with a new file. If several runs share a file, it stays until none of
 * them needs it.
 *
 * A cluster deletes its own files, and the files of the clusters that it was
 * restored from. It also deletes *leftovers*, which are abandoned or trial
 * restores that nobody else would ever clean up. A related cluster counts as a
 * leftover if it ended before ours began, or if no client ever wrote to it. We
 * delete a leftover only when all of its files have expired.
 *
 * We never rely on a file that we cannot read. An unreadable base does not end
 * a section, and a folder whose headers we cannot read is kept for ever. */

#ifndef SRC_ARCHIVE_RETENTION_H
#define SRC_ARCHIVE_RETENTION_H

#include "src/objstore/objstore.h"

/* The files to delete. Go through each list in order and stop at the first
 * error, so that no gap appears in the archive. */
struct expired_files {
    struct objstore_listing own; /* from our cluster and its ancestors */
    struct objstore_listing leftovers;
};

/* List the files that we may delete at the time `now`. `folder` is the
 * CLUSTER/FOLDER that this process writes to. `keep_s` is its --archive-for, or
 * 0 to keep files for ever. The caller must release *out even after an
 * error. */
MUST_CHECK int archive_expired_files(struct objstore *d, const char *folder,
                                     uint64_t keep_s, int64_t now,
                                     struct expired_files *out,
                                     struct errmsg *em);
void expired_files_release(struct expired_files *expired);

#endif /* SRC_ARCHIVE_RETENTION_H */
