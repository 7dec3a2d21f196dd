/* Issues and ends passes (see pass_requests.h). */

#include "src/modules/auth/pass_requests.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/modules/auth/access.h"
#include "src/net/http.h"

static void refuse(struct http_exchange *x, enum access_verdict v)
{
    bool is_temporary = v == ACCESS_NOT_YET || v == ACCESS_SUSPENDED;

    http_respond(x,
                 &(struct http_response){.status = is_temporary ? 503 : 401});
}

static enum access_verdict check_password(const struct http_gate *gate,
                                          const struct access_client *c)
{
    return access_check_any(gate->access, c, ACCESS_READ);
}

static void respond_with_pass(void *access, struct http_exchange *x,
                              const struct access_client *c,
                              enum access_verdict v)
{
    AUTO_BUF pass = {};
    AUTO_BUF body = {};

    /* Users may have been disabled while we checked the password. */
    if (v == ACCESS_GRANTED && !access_has_users_on(access)) {
        v = ACCESS_WRONG_USER;
    }
    if (v != ACCESS_GRANTED) {
        refuse(x, v);
        return;
    }
    access_issue_pass(access, c->user, &pass);
    buf_printf(&body, "{\"token\":\"%s\"}\n", buf_cstr(&pass));
    http_respond(x, &(struct http_response){
                        .status = 200,
                        .content_type = PASS_TYPE,
                        .fields = "Cache-Control: no-store\r\n",
                        .body = buf_bytes(&body),
                    });
}

bool pass_take_request(const struct http_gate *gate, struct http_exchange *x,
                       const struct http_head *head)
{
    if (!text_is(head->target, "/") ||
        !text_is(http_head_field(head, "Accept"), PASS_TYPE)) {
        return false;
    }
    struct bytes authorization = http_head_field(head, "Authorization");
    bool has_password =
        access_has_users_on(gate->access) &&
        access_after_scheme(authorization, "Basic ").data != nullptr;
    const struct http_guard guard = {gate, check_password, respond_with_pass,
                                     gate->access};

    if (text_is(head->method, "GET") && has_password) {
        http_guard_request(&guard, x, head);
    } else if (text_is(head->method, "DELETE") &&
               access_end_pass(gate->access, authorization)) {
        http_respond(x, &(struct http_response){.status = 204});
    } else {
        refuse(x, ACCESS_WRONG_USER);
    }
    return true;
}
