/* Reading all files of an archive, to find damaged ones. */

#ifndef SRC_ARCHIVE_VERIFY_H
#define SRC_ARCHIVE_VERIFY_H

#include "src/archive/histories.h"

/* Read all files of a history. Appends a line to `problems` for each that
 * cannot be read completely. */
void verify_history(const struct histories *all, size_t history,
                    struct buf *problems);

#endif /* SRC_ARCHIVE_VERIFY_H */
