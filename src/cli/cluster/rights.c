/* `raftexample rights` shows who is allowed to do what. The member builds the
 * list, and we print it unchanged. While the secret is being replaced, we add
 * which of its lines signs under which name. */

#include "src/cli/cluster/rights.h"

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/net/access_gate.h"

/* `status` names this many expiring files. */
#define NAMED_MAX 10

static void print_signers(const struct endpoint *to)
{
    const struct secret *s = tls_secret(*to->loaded);

    if (s != nullptr && secret_ca_name(s, 1) != nullptr) {
        (void)printf("the first secret in %s signs as \"%s\", and the second "
                     "as \"%s\"\n",
                     to->tls.secret, secret_ca_name(s, 0),
                     secret_ca_name(s, 1));
    }
}

static int get_list(const struct endpoint *to, bool as_json,
                    struct http_answer *a, struct errmsg *em)
{
    const struct http_call call = {
        .method = "GET",
        .target = "/",
        .fields = as_json ? "Accept: " ACCESS_LIST_JSON_TYPE "\r\n"
                          : "Accept: " ACCESS_LIST_TYPE "\r\n",
        .field = "Content-Type",
    };
    int rc = cluster_call(to, &call, a, em);

    /* Another program may answer 200 to everything. */
    if (rc == 0 &&
        !text_is(buf_bytes(&a->field),
                 as_json ? ACCESS_LIST_JSON_TYPE : ACCESS_LIST_TYPE)) {
        rc = errmsg_text(em, ERR_REFUSED, CLUSTER_NOT_A_MEMBER, to->url);
    }
    return rc;
}

int rights_run(const struct command_line *c, struct errmsg *em)
{
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = get_list(&c->to, c->json, &a, em);

    if (rc == 0) {
        (void)fwrite(a.body.data, 1, a.body.len, stdout);
    }
    if (rc == 0 && !c->json) {
        print_signers(&c->to);
    }
    return rc;
}

static void put_file(struct buf *out, struct bytes user, struct bytes file)
{
    AUTO_FREE char *name = json_field_text(user, "name");
    AUTO_FREE char *id = json_field_text(file, "id");

    buf_printf(out, "file %s of %s", id, name);
}

void rights_put_expiring(const struct endpoint *to, struct buf *out)
{
    AUTO(http_answer_release) struct http_answer a = {};
    struct errmsg em;
    struct bytes users = {};
    struct bytes user;
    struct bytes file;
    size_t n = 0;

    if (get_list(to, true, &a, &em) == 0) {
        users = json_field(buf_bytes(&a.body), "users");
    }
    while (json_field_take_item(&users, &user)) {
        struct bytes files = json_field(user, "files");

        while (json_field_take_item(&files, &file)) {
            if (json_field_is_true(file, "needs_attention") &&
                ++n <= NAMED_MAX) {
                buf_append_str(out, n == 1 ? " (" : ", ");
                put_file(out, user, file);
            }
        }
    }
    if (n > NAMED_MAX) {
        buf_printf(out, ", and %zu more", n - NAMED_MAX);
    }
    buf_append_str(out, n > 0 ? ")" : "");
}

static bool has_text(struct bytes object, const char *field, const char *text)
{
    AUTO_BUF value = {};

    return json_field_string(object, field, &value) &&
           text_is(buf_bytes(&value), text);
}

static void summarize_logins(struct bytes user, struct user_logins *out)
{
    struct bytes files = json_field(user, "files");
    struct bytes password = json_field(user, "password");
    struct bytes file;

    out->exists = true;
    out->has_password = has_text(password, "state", "valid") ||
                        has_text(password, "state", "users_disabled");
    while (json_field_take_item(&files, &file)) {
        out->is_newest_valid = has_text(file, "state", "valid");
        out->n_files++;
        out->n_valid += out->is_newest_valid;
        out->n_without_end += text_is(json_field(file, "expires"), "null");
    }
}

int rights_read_logins(const struct endpoint *to, const char *name,
                       struct user_logins *out, struct errmsg *em)
{
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = get_list(to, true, &a, em);
    struct bytes users =
        rc == 0 ? json_field(buf_bytes(&a.body), "users") : (struct bytes){};
    struct bytes user;

    *out = (struct user_logins){};
    while (json_field_take_item(&users, &user)) {
        if (has_text(user, "name", name)) {
            summarize_logins(user, out);
        }
    }
    return rc == ERR_NOT_FOUND ? 0 : rc; /* a member of 0.9 has no such list */
}
