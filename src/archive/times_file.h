/* Corrections of times in the folder of one member (docs/formats.md,
 * "Archives").
 *
 * Lines of the archive have the times that were known when they were written.
 * If a wrong clock is noticed later, this file has the corrections. Readers
 * apply them to all lines (folder.h). */

#ifndef SRC_ARCHIVE_TIMES_FILE_H
#define SRC_ARCHIVE_TIMES_FILE_H

#include "src/base/err.h"
#include "src/kv/corrections.h"

struct vfs;

#define TIMES_NAME "times.json"

/* Read the corrections in the folder `dir`. Returns false if there is no file.
 * An unreadable file makes all times uncertain. */
bool times_file_read(struct vfs *fs, const char *dir, struct corrections *out);

/* Write `c` to the file, atomically and durably. Keeps corrections that are
 * older than `c`. */
MUST_CHECK int times_file_write(struct vfs *fs, const char *dir,
                                const struct corrections *c, struct errmsg *em);

#endif /* SRC_ARCHIVE_TIMES_FILE_H */
