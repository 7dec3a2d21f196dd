/* Logs in by calling Authenticate in etcd's API (see login.h). */

#include "src/client/login.h"

#include <ctype.h>

#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/error_text.h"
#include "src/client/http_exchange.h"

int login_init(struct login *l, const char *user, const char *password,
               struct errmsg *em)
{
    const char *colon;

    user = user == nullptr ? "" : user;
    colon = password == nullptr ? strchr(user, ':') : nullptr;
    *l = (struct login){.user = text_bytes(user)};
    if (colon != nullptr) {
        l->user.len = (size_t)(colon - user);
        password = colon + 1;
    }
    if (password == nullptr || *password == '\0' || l->user.len == 0) {
        return errmsg_text(em, ERR_INVALID,
                           "RAFTEXAMPLE_USER must be NAME:PASSWORD, or a name "
                           "whose password is in RAFTEXAMPLE_PASSWORD");
    }
    l->password = text_bytes(password);
    return 0;
}

void login_release(struct login *l)
{
    buf_release(&l->token);
}

static int take_token(struct login *l, const struct endpoint *to,
                      struct bytes json, struct errmsg *em)
{
    if (!json_field_string(json, "token", &l->token)) {
        buf_reset(&l->token);
        return errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    return 0;
}

static bool has_outer_space(struct bytes text)
{
    return isspace(text.data[0]) || isspace(text.data[text.len - 1]);
}

/* Handle a refused login. If the server has authentication turned off, or does
 * not know this method, we carry on without a token. The server will refuse the
 * actual request if it needs one. */
static int process_refusal(struct login *l, const struct endpoint *to,
                           const struct http_answer *a, struct errmsg *em)
{
    if (a->status == 404 || a->status == 405 ||
        a->refusal == REFUSAL_AUTH_OFF) {
        l->is_off = true;
        return 0;
    }
    bool may_pass = a->status / 100 == 5 || a->status == 429;

    int rc =
        errmsg_text(em, may_pass ? ERR_NO_LEADER : ERR_AUTH_FAILED,
                    "%s refuses to log in the user %.*s: %s", to->url,
                    (int)min_size(l->user.len, 64), (const char *)l->user.data,
                    error_text_quote(to->long_text, buf_bytes(&a->body)).text);

    /* We do not remove them ourselves, because a password may really have them.
     */
    if (!may_pass &&
        (has_outer_space(l->user) || has_outer_space(l->password))) {
        return errmsg_add_advice(em, rc,
                                 "; the name or the password begins or ends "
                                 "with a line end or a blank");
    }
    return rc;
}

int login_begin(struct login *l, const struct endpoint *to, struct errmsg *em)
{
    struct http_call c = {.method = "POST", .target = "/v3/auth/authenticate"};
    struct http_answer a;
    AUTO_BUF body = {};
    int rc;

    if (l->token.len > 0 || l->is_off) {
        return 0;
    }
    buf_append_str(&body, "{\"name\":");
    (void)json_put_bytes(&body, l->user);
    buf_append_str(&body, ",\"password\":");
    (void)json_put_bytes(&body, l->password);
    buf_append_str(&body, "}");
    c.body = buf_cstr(&body);
    rc = http_exchange(to, &c, &a, em);
    if (rc == 0) {
        rc = a.status == 200 ? take_token(l, to, buf_bytes(&a.body), em)
                             : process_refusal(l, to, &a, em);
    }
    http_answer_release(&a);
    return rc;
}

bool login_has_expired(struct login *l, const struct http_answer *a)
{
    bool is_expired = a->status == 401 || a->refusal == REFUSAL_NO_TOKEN ||
                      a->refusal == REFUSAL_OLD_TOKEN;

    if (is_expired) {
        buf_reset(&l->token);
        l->is_off = false;
    }
    return is_expired;
}
