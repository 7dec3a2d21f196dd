/* `raftexample changes DIR` and `raftexample export DIR`: print an archive in
 * the format that these commands use for a node. */

#ifndef SRC_CLI_ARCHIVE_CHANGES_H
#define SRC_CLI_ARCHIVE_CHANGES_H

/* Implements module.run. Returns -1 if the arguments do not name an archive. */
int history_archive_run(int argc, char **argv);

#endif /* SRC_CLI_ARCHIVE_CHANGES_H */
