/* `raftexample view ARCHIVE`: look at the state of an archive, and at its
 * history, before a restore. */

#ifndef SRC_CLI_VIEW_H
#define SRC_CLI_VIEW_H

/* Implements module.run for `raftexample view`. Returns -1 for all other
 * commands. */
int view_run(int argc, char **argv);

#endif /* SRC_CLI_VIEW_H */
