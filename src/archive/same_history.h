/* Decides whether a folder of an archive has the same history as others
 * (histories.h).
 *
 * The members of a cluster make the same changes. A copy of a machine, or a
 * machine that was set back, makes other changes with the same cluster id. The
 * last common changes show this, or about.json if there are none. */

#ifndef SRC_ARCHIVE_SAME_HISTORY_H
#define SRC_ARCHIVE_SAME_HISTORY_H

#include "src/archive/histories.h"

/* Return the last part of a path, borrowed. */
const char *history_folder_name(const char *path);

/* Return whether the folders are in the same directory and have the same
 * cluster id. */
bool history_are_neighbours(const struct history_folder *a,
                            const struct history_folder *b);

/* Return the folder that this one continues, if both are of the same cluster.
 * Otherwise return NULL. */
const struct history_folder *
history_folder_before(const struct histories *all,
                      const struct history_folder *f);

/* Return whether `f` continues `other`, maybe with other folders in between.
 * Returns false if `other` also continues `f`: the name of a lost folder can be
 * used again. */
bool history_folder_continues(const struct histories *all,
                              const struct history_folder *f,
                              const struct history_folder *other);

enum likeness {
    FOLDERS_EQUAL,
    FOLDERS_DIFFERENT,
    FOLDERS_APART, /* they have no revision in common */
};

/* Compare the i-th folder with the folders of the history `h` before it, which
 * are grouped already. If they have no revision in common, the result is
 * FOLDERS_APART, or FOLDERS_DIFFERENT if the cluster id or about.json shows
 * that the histories differ, or if an about.json is lost. */
enum likeness history_compare(const struct histories *all, size_t i, size_t h);

#endif /* SRC_ARCHIVE_SAME_HISTORY_H */
