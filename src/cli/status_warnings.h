/* The warnings of `raftexample status` about the members. */

#ifndef SRC_CLI_STATUS_WARNINGS_H
#define SRC_CLI_STATUS_WARNINGS_H

#include "src/client/survey.h"

/* Append a line for each warning. `url` is that of the member which has given
 * the survey, and we use it in the commands that we suggest. */
void status_put_warnings(struct buf *lines, const struct survey *s,
                         const char *url);

/* Return whether the status is from a release up to 0.7, which reports only
 * some of its troubles as warnings. Returns false if `st` is NULL. */
bool status_has_few_warnings(const struct node_status *st);

#endif /* SRC_CLI_STATUS_WARNINGS_H */
