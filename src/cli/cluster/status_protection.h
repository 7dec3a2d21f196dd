/* `raftexample status` prints a line that says how the data is protected
 * against losing all machines: by an archive, by backups, or not at all. */

#ifndef SRC_CLI_CLUSTER_STATUS_PROTECTION_H
#define SRC_CLI_CLUSTER_STATUS_PROTECTION_H

#include "src/client/survey.h"

/* Append the "Protection:" line. If `is_json` is set, append a comma and the
 * JSON field "protection" instead. */
void status_put_protection(struct buf *b, const struct survey *s, bool is_json);

#endif /* SRC_CLI_CLUSTER_STATUS_PROTECTION_H */
