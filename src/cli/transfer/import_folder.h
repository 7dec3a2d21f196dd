/* Reads the files of a folder for `raftexample import DIR`.
 *
 * We leave out `.git` and an export's own files, at any depth (folder_names.h).
 * A link counts as the file or folder that it points to, if that is inside the
 * folder. Whatever else we cannot read is an error. If we skipped it, --prune
 * would delete its key. */

#ifndef SRC_CLI_TRANSFER_IMPORT_FOLDER_H
#define SRC_CLI_TRANSFER_IMPORT_FOLDER_H

#include "src/base/err.h"

struct import_entry {
    /* The path relative to the folder, such as "db/port". It ends in a slash
     * for an empty subfolder. */
    struct bytes name;
    struct bytes content;
    bool is_executable;
};

/* Called for each file and each empty subfolder. `e` is borrowed for the call.
 */
typedef int import_folder_cb(void *ctx, const struct import_entry *e,
                             struct errmsg *em);

/* Call `cb` for each file in `dir` and its subfolders. The entries of each
 * folder come in the order of strcmp. We only know at the end that the files
 * belong together, so write no key before this has returned 0.
 *
 * Returns 0, an error from `cb`, or one of these, with the path in `em`:
 *   ERR_REFUSED    a pipe, socket or device, or a link that leaves the folder,
 *                  points to a file that we leave out, or forms a loop
 *   ERR_TOO_LARGE  a file is larger than any value can be
 *   ERR_CHANGED    the folder has changed while we were reading it
 *   -errno         from the file system */
MUST_CHECK int import_folder_read(const char *dir, import_folder_cb *cb,
                                  void *ctx, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_IMPORT_FOLDER_H */
