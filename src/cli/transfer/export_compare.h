/* The first step of an export to a folder: we compare each name with the disk,
 * and decide what to write and what to delete. This changes nothing. */

#ifndef SRC_CLI_TRANSFER_EXPORT_COMPARE_H
#define SRC_CLI_TRANSFER_EXPORT_COMPARE_H

#include "src/cli/transfer/export_folder.h"

/* Fill in the entries of f->tree, which must be sorted. Returns -errno, or
 * ERR_REFUSED with lines in f->tree.problems if we could not make all changes.
 */
MUST_CHECK int export_compare(struct export_folder *f, struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_EXPORT_COMPARE_H */
