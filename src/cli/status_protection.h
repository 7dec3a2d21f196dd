/* The line of `raftexample status` that says how the data is protected against
 * the loss of all machines: by an archive, by backups, or not at all. */

#ifndef SRC_CLI_STATUS_PROTECTION_H
#define SRC_CLI_STATUS_PROTECTION_H

#include "src/client/survey.h"

/* Append the line, or with `is_json`, the field "protection" after a comma. */
void status_put_protection(struct buf *b, const struct survey *s, bool is_json);

#endif /* SRC_CLI_STATUS_PROTECTION_H */
