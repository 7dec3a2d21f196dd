/* If `raftexample recover` finds damaged files, these functions tell the
 * operator what --salvage would save, what is lost, and which command to run
 * next. */

#ifndef SRC_CLI_COPIES_SALVAGE_REPORT_H
#define SRC_CLI_COPIES_SALVAGE_REPORT_H

#include "src/backup/offline_read.h"
#include "src/cli/command_line.h"

struct options;

/* The directories of the member that we recover from. */
struct old_member {
    char *data_dir; /* the directory that contains the other two */
    char *wal_dir;
    char *snap_dir;
    uint64_t id; /* 1 if it is unknown */
};

/* Append a description of what is lost after the state `saved`, and where the
 * operator might still find it. */
void salvage_put_loss(const struct offline_state *saved, struct buf *out);

/* Append the command that salvages the intact data. If the operator gave the
 * flags for a new member (`has_member`), we repeat that command with --salvage.
 * Otherwise we propose a one-node cluster, in a folder next to the damaged
 * files. */
void salvage_put_command(const struct command_line *typed, bool has_member,
                         const struct old_member *old,
                         const struct offline_state *saved, struct buf *out);

/* Append a shell command that swaps the old member's files for the new ones. We
 * do this only if the new member is in the folder that salvage_put_command
 * proposes. */
void salvage_put_exchange(const struct old_member *old, const struct options *o,
                          struct buf *out);

#endif /* SRC_CLI_COPIES_SALVAGE_REPORT_H */
