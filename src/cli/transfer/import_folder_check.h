/* What the plan of `import DIR` needs beyond that of a file: after the import,
 * `export --into` must be able to write the keys below --to as the same files.
 *
 * So we must also look at some keys that are not in the input, even without
 * --prune: marks of files that are no longer executable (executable_mark.h),
 * and keys that need the name of a file as a folder, or the other way round. */

#ifndef SRC_CLI_TRANSFER_IMPORT_FOLDER_CHECK_H
#define SRC_CLI_TRANSFER_IMPORT_FOLDER_CHECK_H

#include "src/cli/transfer/import_plan.h"

/* Add these keys to the plan, whose keys must be sorted. */
MUST_CHECK int import_tree_list(struct import_plan *p, struct bulk_lookup *l,
                                struct errmsg *em);

/* If `k` is the mark of a file in the input, return that file's key. */
const struct bulk_key *import_tree_file_of(const struct import_plan *p,
                                           const struct bulk_key *k);

/* Return ERR_REFUSED if a name would be both a file and a folder, or if the
 * plan deletes the keys of a subfolder that is empty in the input. */
MUST_CHECK int import_tree_check(const struct import_plan *p,
                                 struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_IMPORT_FOLDER_CHECK_H */
