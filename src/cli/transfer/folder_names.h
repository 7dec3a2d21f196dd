/* The rules for file names that `import DIR` and `export --into DIR` share.
 *
 * A file's name is its path relative to the folder, such as "db/port". Its key
 * is a prefix followed by that name, byte for byte. */

#ifndef SRC_CLI_TRANSFER_FOLDER_NAMES_H
#define SRC_CLI_TRANSFER_FOLDER_NAMES_H

#include "src/base/common.h"
#include "src/cli/common/executable_mark.h"

/* An export lists the files that it has made in this file. */
#define FOLDER_LIST ".raftexample-files"

/* Each folder that an export changes has this subfolder for a while. The new
 * files wait in it, until the export moves them into place. */
#define FOLDER_STAGE ".raftexample-new"

/* If `name` is a mark (executable_mark.h), return the name of its file.
 * Otherwise the result is empty. */
struct bytes folder_name_marked(struct bytes name);

/* Return whether `part`, one part of a path, belongs to git or to an export. We
 * neither import such files nor write keys to them. */
bool folder_name_is_reserved(struct bytes part);

/* Return why a key cannot be exported to the file `name`, or NULL if it can.
 * A name that passes cannot lead out of the folder, except through a link. */
const char *folder_name_problem(struct bytes name);

#endif /* SRC_CLI_TRANSFER_FOLDER_NAMES_H */
