/* What `raftexample recover` tells the operator about damaged files: what
 * --salvage saves, what is lost, and which command to run next. */

#ifndef SRC_CLI_SALVAGE_REPORT_H
#define SRC_CLI_SALVAGE_REPORT_H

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

/* Append lines that say how much lies behind `saved`, and where else to look
 * for it. */
void salvage_put_loss(const struct offline_state *saved, struct buf *out);

/* Append the command that saves the intact part. If the operator has described
 * the new member, it is the typed command with --salvage. Otherwise we propose
 * a cluster of one, in a folder beside the damaged files. */
void salvage_put_command(const struct command_line *typed, bool has_member,
                         const struct old_member *old,
                         const struct offline_state *saved, struct buf *out);

/* Append the command that puts the new member in place of the old one, if it
 * was created where we proposed. */
void salvage_put_exchange(const struct old_member *old, const struct options *o,
                          struct buf *out);

#endif /* SRC_CLI_SALVAGE_REPORT_H */
