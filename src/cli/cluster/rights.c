/* `raftexample rights` shows who is allowed to do what. The member builds the
 * list, and we print it unchanged. While the secret is being replaced, we add
 * which of its lines signs under which name. */

#include <stdio.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/net/gate.h"

static void print_signers(const struct endpoint *to)
{
    const struct secret *s = tls_secret(*to->loaded);

    if (s != NULL && secret_ca_name(s, 1) != NULL) {
        (void)printf("the first secret in %s signs as \"%s\", and the second "
                     "as \"%s\"\n",
                     to->tls.secret, secret_ca_name(s, 0),
                     secret_ca_name(s, 1));
    }
}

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

    /* Another program may answer 200 to everything. */
    if (rc == 0 && !text_is(buf_bytes(&a.field), ACCESS_LIST_TYPE)) {
        rc = errmsg_text(em, ERR_REFUSED, CLUSTER_NOT_A_MEMBER, c->to.url);
    }
    if (rc == 0) {
        (void)fwrite(a.body.data, 1, a.body.len, stdout);
        print_signers(&c->to);
    }
    http_answer_release(&a);
    return rc;
}
