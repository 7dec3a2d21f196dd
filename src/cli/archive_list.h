/* `raftexample archive DIR`: list what an archive has, and what can be restored
 * from it. Changes nothing. */

#ifndef SRC_CLI_ARCHIVE_LIST_H
#define SRC_CLI_ARCHIVE_LIST_H

/* Implements module.run. Returns -1 if the arguments name another command. */
int list_archive_run(int argc, char **argv);

#endif /* SRC_CLI_ARCHIVE_LIST_H */
