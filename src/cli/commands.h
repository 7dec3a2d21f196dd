/* The commands of raftexample other than the server: raftexample NAME
 * ARGUMENTS.
 *
 * Results go to stdout, and errors to stderr. */

#ifndef SRC_CLI_COMMANDS_H
#define SRC_CLI_COMMANDS_H

#include "src/cli/command_line.h"

struct logger;

/* Run the command in argv[1], and return the exit status: 1 after an error, 2
 * for wrong arguments. Returns -1 if argv[1] is missing, is a flag, or has
 * typographic quotes or dashes. */
int commands_run(int argc, char **argv);

/* --- commands on a running cluster (commands.c lists their arguments) --- */

/* Save the state of the cluster to a file, from which restore_run creates a new
 * cluster. */
MUST_CHECK int backup_run(const struct command_line *c, struct errmsg *em);

/* Print the changes of keys, or undo them. */
MUST_CHECK int changes_run(const struct command_line *c, struct errmsg *em);
MUST_CHECK int undo_run(const struct command_line *c, struct errmsg *em);

/* Print who wrote each line of a value. */
MUST_CHECK int blame_run(const struct command_line *c, struct errmsg *em);

/* Write keys to stdout as lines of JSON, or set the keys in such lines. */
MUST_CHECK int export_run(const struct command_line *c, struct errmsg *em);
MUST_CHECK int import_run(const struct command_line *c, struct errmsg *em);

MUST_CHECK int member_list(const struct command_line *c, struct errmsg *em);
MUST_CHECK int member_add(const struct command_line *c, struct errmsg *em);
MUST_CHECK int member_remove(const struct command_line *c, struct errmsg *em);
MUST_CHECK int member_promote(const struct command_line *c, struct errmsg *em);
MUST_CHECK int member_demote(const struct command_line *c, struct errmsg *em);

/* Replace a member. Can be repeated after an interruption. */
MUST_CHECK int member_replace(const struct command_line *c, struct errmsg *em);
MUST_CHECK int move_leader(const struct command_line *c, struct errmsg *em);

/* Print the keys that an earlier release would not find. Returns ERR_REFUSED if
 * there are any. */
MUST_CHECK int check_downgrade(const struct command_line *c, struct errmsg *em);

/* Print which users and tokens may do what. */
MUST_CHECK int rights_run(const struct command_line *c, struct errmsg *em);

/* --- commands on files: create a member of a new cluster --- */

/* Create a member's directory from the backup l->from. */
MUST_CHECK int restore_run(const struct member_line *l, const struct logger *lg,
                           struct errmsg *em);

/* Create a member of a new cluster after an old one has lost its majority.
 * l->from is the log or data directory of a stopped member. With l->own_flag
 * (--uncommitted), also use entries not known to be committed. */
MUST_CHECK int recover_run(const struct member_line *l, const struct logger *lg,
                           struct errmsg *em);

#endif /* SRC_CLI_COMMANDS_H */
