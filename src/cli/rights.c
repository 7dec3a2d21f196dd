/* `raftexample rights` shows who is allowed to do what. The member builds the
 * list, and we print it unchanged. */

#include <stdio.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/net/gate.h"

int rights_run(const struct command_line *c, struct errmsg *em)
{
    const struct http_call call = {
        .method = "GET",
        .target = "/",
        .fields = "Accept: " ACCESS_LIST_TYPE "\r\n",
        .field = "Content-Type",
    };
    struct http_answer a;
    int rc = cluster_call(&c->to, &call, &a, em);

    /* Releases up to 0.4 ignore our Accept header, and treat "/" as a key or a
     * web page. */
    if ((rc == 0 || a.status == 404) &&
        !text_is(buf_bytes(&a.field), ACCESS_LIST_TYPE)) {
        rc =
            errmsg_text(em, ERR_REFUSED,
                        "%s runs an earlier release that does not support this "
                        "command: upgrade it",
                        c->to.url);
    }
    if (rc == 0) {
        (void)fwrite(a.body.data, 1, a.body.len, stdout);
    }
    http_answer_release(&a);
    return rc;
}
