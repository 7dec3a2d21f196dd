/* What the commands of `raftexample user` share: the requests that change a
 * user, and the beginning of the commands that they suggest. */

#ifndef SRC_CLI_CLUSTER_USER_CALLS_H
#define SRC_CLI_CLUSTER_USER_CALLS_H

#include "src/cli/command_line.h"

/* Send a change of users in JSON to /v3/auth/`method`. If the member refuses
 * it, *why says for which reason. */
MUST_CHECK int user_post(const struct command_line *c, const char *method,
                         struct buf *body, enum refusal *why,
                         struct errmsg *em);

/* Like user_post, for a request whose only field is a name. */
MUST_CHECK int user_post_name(const struct command_line *c, const char *method,
                              const char *field, const char *name,
                              enum refusal *why, struct errmsg *em);

/* Append "{", and then the field of a request that has a name. */
void user_begin_request(struct buf *b, const char *field, const char *name);

/* Report that the command's user does not exist. Returns ERR_NOT_FOUND. */
int user_report_missing(const struct command_line *c, struct errmsg *em);

/* Append "raftexample user `verb` `name`", with the URL and the connection
 * flags that were typed. */
void user_put_command(struct buf *b, const struct command_line *c,
                      const char *verb, const char *name);

#endif /* SRC_CLI_CLUSTER_USER_CALLS_H */
