/* Makes a folder equal to a set of keys, for `raftexample export --into DIR`.
 *
 * Open the folder first, and only then read the keys. Opening waits for other
 * exports to this folder, so an older state never replaces a newer one. */

#ifndef SRC_CLI_TRANSFER_EXPORT_FOLDER_H
#define SRC_CLI_TRANSFER_EXPORT_FOLDER_H

#include "src/cli/transfer/folder_tree.h"

struct export_folder {
    char *path; /* ends in a slash; owned */
    int fd;     /* holds the lock; -1 if the folder does not exist yet */
    struct folder_tree tree; /* the caller adds the keys to this */
    struct buf list;         /* what FOLDER_LIST holds at the moment */

    /* The caller sets these, if it knows them. `position` is where the
     * cluster's log was when it read the keys. `is_same_history` says that the
     * keys are a later state of those in the folder, as tree.position has
     * proved. */
    struct log_position position;
    bool is_same_history;
    bool has_any_key; /* if only one that is no file, such as a lock */

    /* If this is set, we call it before each change on the disk. Tests use it
     * to make that change fail with -errno, or to end the process there. If
     * many files change, several threads call it. */
    int (*before_change)(void);

    /* What export_folder_write has done, in numbers of files. */
    uint64_t n_written;
    uint64_t n_deleted;
    uint64_t n_unchanged;
};

/* Open and lock the folder `path`, if it exists. `prefix` is borrowed. Close
 * the folder even after an error. */
MUST_CHECK int export_folder_open(struct export_folder *f, const char *path,
                                  const char *prefix, struct errmsg *em);
void export_folder_close(struct export_folder *f);

/* Return why f->tree has no keys, in words that the prefix can follow. */
const char *export_folder_why_empty(const struct export_folder *f);

/* Make the folder equal to the keys in f->tree, and create it if necessary.
 *
 * Errors after which no file has changed:
 *   ERR_NOT_FOUND  there are no keys, and is_same_history is not set
 *   ERR_REFUSED    see f->tree.problems; or the folder is another prefix's
 *   ERR_DAMAGED    the list of files is damaged
 *   ERR_CHANGED    another export has created the folder, perhaps with newer
 *                  keys: open it again, and read the keys again
 *
 * After -errno or a crash, each file is whole, with its old or its new content.
 * The next export finishes the work. */
MUST_CHECK int export_folder_write(struct export_folder *f, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_EXPORT_FOLDER_H */
