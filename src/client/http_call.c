/* Decides with which token a request is sent (see http_call.h). We only repeat
 * a request that has had no effect, because its token was refused. */

#include "src/client/http_call.h"

/* Log in unless we already have a token, and send the request with it. */
static int send_as_user(const struct endpoint *to, const struct http_call *c,
                        struct http_answer *out, struct errmsg *em)
{
    struct endpoint as_user = *to;
    int rc = login_begin(to->login, to, em);

    if (rc < 0) {
        *out = (struct http_answer){};
        return rc;
    }
    if (to->login->token.len > 0) {
        as_user.token = buf_cstr(&to->login->token);
    }
    return http_exchange(&as_user, c, out, em);
}

int http_call(const struct endpoint *to, const struct http_call *c,
              struct http_answer *out, struct errmsg *em)
{
    if (to->token != nullptr || to->login == nullptr) {
        return http_exchange(to, c, out, em);
    }
    int rc = send_as_user(to, c, out, em);

    if (rc == 0 && login_has_expired(to->login, out)) {
        http_answer_release(out);
        rc = send_as_user(to, c, out, em);
    }
    return rc;
}
