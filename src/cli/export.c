/* `raftexample export` prints keys as lines of JSON, like a list of keys
 * (docs/http-api.md). */

#include <errno.h>

#include "src/cli/changes.h"
#include "src/cli/commands.h"

static int write_to_stdout(void *ctx, struct bytes piece, struct errmsg *em)
{
    (void)ctx;
    return fwrite(piece.data, 1, piece.len, stdout) == piece.len
               ? 0
               : errmsg_set(em, -errno, "stdout");
}

int export_run(const struct command_line *c, struct errmsg *em)
{
    char at[HISTORY_MOMENT_SIZE];
    char fields[200];
    const struct http_call call = {
        .method = "GET", .fields = fields, .on_body = write_to_stdout};
    struct http_answer a;
    int n =
        snprintf(fields, sizeof(fields), "Accept: application/x-ndjson\r\n");
    int rc = history_moment(&c->to, "--at", c->at, at, em);

    rc = rc < 0 ? rc : history_check_prefix(c, em);
    if (rc < 0) {
        return rc;
    }
    if (c->at != NULL) {
        (void)snprintf(fields + n, sizeof(fields) - (size_t)n,
                       "X-Revision: %s\r\n", at);
    }
    rc = history_call(c, &call, &a, em);
    if (rc == 0 && fflush(stdout) != 0) {
        rc = errmsg_set(em, -errno, "stdout");
    }
    if (rc == 0) {
        history_explain_empty(NULL, history_prefix(c), a.has_body);
    }
    http_answer_release(&a);
    return rc;
}
