/* `raftexample undo --from BACKUP` puts keys back as they are in a backup. */

#ifndef SRC_CLI_HISTORY_BACKUP_UNDO_H
#define SRC_CLI_HISTORY_BACKUP_UNDO_H

#include "src/base/err.h"

struct source;

/* Run the undo with the old values from the backup `s`. The caller must have
 * opened `s`, but not read it. */
MUST_CHECK int undo_from_backup(struct source *s, struct errmsg *em);

#endif /* SRC_CLI_HISTORY_BACKUP_UNDO_H */
