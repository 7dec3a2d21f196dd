/* `raftexample undo` without --from takes the old values from the history that
 * the members keep. */

#ifndef SRC_CLI_HISTORY_CLUSTER_UNDO_H
#define SRC_CLI_HISTORY_CLUSTER_UNDO_H

#include "src/cli/command_line.h"

command_run undo_from_cluster;

#endif /* SRC_CLI_HISTORY_CLUSTER_UNDO_H */
