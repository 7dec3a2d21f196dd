/* `raftexample restore DIR [--at MOMENT]`: create a new cluster with the state
 * of an archive at a moment. */

#ifndef SRC_CLI_ARCHIVE_RESTORE_H
#define SRC_CLI_ARCHIVE_RESTORE_H

/* Implements module.run for `raftexample restore` with an archive, a compressed
 * backup or --at. Returns -1 for all other arguments. */
int restore_archive_run(int argc, char **argv);

#endif /* SRC_CLI_ARCHIVE_RESTORE_H */
