/* See permission_advice.h. */

#include "src/cli/common/permission_advice.h"

#include "src/base/text.h"
#include "src/client/login_file.h"

int write_right_explain(const struct command_line *c, int rc, struct errmsg *em)
{
    if (rc != ERR_PERMISSION_DENIED || c->to.login_file == nullptr) {
        return rc;
    }
    AUTO_BUF user = {};
    AUTO_BUF grant = {};

    text_put_shown(&user, buf_bytes(&c->to.login_file->pem.holder));
    text_put_shell_word(&grant, buf_cstr(&user));
    text_put_shell_word(&grant, "--write");
    text_put_shell_word(&grant, c->prefix);
    (void)errmsg_text(em, 0, "permission denied: %s may not write %s",
                      buf_cstr(&user), c->prefix);
    (void)errmsg_add_advice(
        em, 0, ": ask an administrator to run raftexample user grant %s",
        buf_cstr(&grant));
    return rc;
}
