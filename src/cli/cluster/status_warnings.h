/* Builds the warnings that `raftexample status` prints about the members. */

#ifndef SRC_CLI_CLUSTER_STATUS_WARNINGS_H
#define SRC_CLI_CLUSTER_STATUS_WARNINGS_H

#include "src/client/survey.h"

/* Append one line per warning. `url` is the member that ran the survey, and we
 * use it in any commands that we suggest. */
void status_put_warnings(struct buf *lines, const struct survey *s,
                         const char *url);

#endif /* SRC_CLI_CLUSTER_STATUS_WARNINGS_H */
