/* A key has no mode. So `import DIR` gives an executable file a second key
 * without a value, its "mark", whose name is that of the file with this ending.
 * As an ordinary key, the mark follows its file through exports, undos and
 * backups. `del` deletes it together with the file. */

#ifndef SRC_CLI_COMMON_EXECUTABLE_MARK_H
#define SRC_CLI_COMMON_EXECUTABLE_MARK_H

#define FOLDER_MARK ".raftexample-executable"

#endif /* SRC_CLI_COMMON_EXECUTABLE_MARK_H */
