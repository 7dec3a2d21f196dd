/* Builds the warnings that `raftexample status` prints about the members. */

#ifndef SRC_CLI_STATUS_WARNINGS_H
#define SRC_CLI_STATUS_WARNINGS_H

#include "src/client/survey.h"

/* Append one line per warning. `url` is the member that ran the survey, and we
 * use it in any commands that we suggest. */
void status_put_warnings(struct buf *lines, const struct survey *s,
                         const char *url);

/* Return whether the status comes from release 0.7 or earlier. Those releases
 * report only some of their problems as warnings. Returns false if `st` is
 * NULL. */
bool status_has_few_warnings(const struct node_status *st);

#endif /* SRC_CLI_STATUS_WARNINGS_H */
