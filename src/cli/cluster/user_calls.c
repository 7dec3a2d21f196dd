/* See user_calls.h. */

#include "src/cli/cluster/user_calls.h"

#include "src/base/alloc.h"
#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/client/cluster_calls.h"

int user_post(const struct command_line *c, const char *method,
              struct buf *body, enum refusal *why, struct errmsg *em)
{
    char *target = xasprintf("/v3/auth/%s", method);
    const struct http_call call = {
        .method = "POST", .target = target, .body = buf_cstr(body)};
    struct http_answer a;
    int rc = cluster_call(&c->to, &call, &a, em);

    if (rc == 0 && json_field(buf_bytes(&a.body), "header").len == 0) {
        rc = errmsg_text(em, ERR_MALFORMED, CLUSTER_NOT_A_MEMBER, c->to.url);
    }
    *why = a.refusal;
    http_answer_release(&a);
    xfree(target);
    return cluster_was_interrupted(rc)
               ? errmsg_add_advice(em, rc, "; repeat the command")
               : rc;
}

void user_begin_request(struct buf *b, const char *field, const char *name)
{
    buf_printf(b, "{\"%s\":", field);
    (void)json_put_text(b, name);
}

int user_post_name(const struct command_line *c, const char *method,
                   const char *field, const char *name, enum refusal *why,
                   struct errmsg *em)
{
    AUTO_BUF body = {};

    user_begin_request(&body, field, name);
    buf_append_byte(&body, '}');
    return user_post(c, method, &body, why, em);
}

int user_report_missing(const struct command_line *c, struct errmsg *em)
{
    return errmsg_text(
        em, ERR_NOT_FOUND,
        "there is no user %s: raftexample rights lists the users", c->words[1]);
}

void user_put_command(struct buf *b, const struct command_line *c,
                      const char *verb, const char *name)
{
    text_put_shell_word(b, "raftexample");
    buf_printf(b, " user %s", verb);
    if (c->url_source == URL_TYPED) {
        text_put_shell_word(b, c->words[0]);
    }
    text_put_shell_word(b, name);
    buf_append(b, c->typed_connection.data, c->typed_connection.len);
}
