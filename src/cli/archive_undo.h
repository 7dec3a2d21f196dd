/* `raftexample undo URL /PREFIX --from ARCHIVE`: restores keys of a running
 * cluster with old values from an archive. */

#ifndef SRC_CLI_ARCHIVE_UNDO_H
#define SRC_CLI_ARCHIVE_UNDO_H

/* Implements module.run. Returns -1 if the arguments are not an undo with
 * --from. */
int undo_archive_run(int argc, char **argv);

#endif /* SRC_CLI_ARCHIVE_UNDO_H */
