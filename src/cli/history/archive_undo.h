/* `raftexample undo --from ARCHIVE` takes the old values from the cluster's
 * archive, which reaches further back than the members' own history. */

#ifndef SRC_CLI_HISTORY_ARCHIVE_UNDO_H
#define SRC_CLI_HISTORY_ARCHIVE_UNDO_H

#include "src/cli/command_line.h"

command_run undo_from_archive;

#endif /* SRC_CLI_HISTORY_ARCHIVE_UNDO_H */
