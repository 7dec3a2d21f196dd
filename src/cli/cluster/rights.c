/* `raftexample rights` shows who is allowed to do what. The member builds the
 * list, and we print it unchanged. While the secret is being replaced, we add
 * which of its lines signs under which name. */

#include "src/cli/cluster/rights.h"

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/cluster/user_calls.h"
#include "src/cli/commands.h"
#include "src/client/cluster_calls.h"
#include "src/modules/tls/secret.h"
#include "src/modules/tls/tls.h"
#include "src/net/access_gate.h"
#include "src/os/time_text.h"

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

    if (rc == ERR_NOT_FOUND && c->json) {
        return errmsg_text(em, rc,
                           "%s: --json needs release 0.10: leave it out, or "
                           "upgrade the member",
                           c->to.url);
    }
    if (rc == 0) {
        (void)fwrite(a.body.data, 1, a.body.len, stdout);
    }
    if (rc == 0 && !c->json) {
        print_signers(&c->to);
    }
    return rc;
}

static bool read_time(struct bytes file, const char *field, int64_t *out)
{
    AUTO_BUF text = {};

    return json_field_string(file, field, &text) &&
           time_text_parse(buf_bytes(&text), 0, out);
}

/* Returns 0 if the file has no end. */
static uint64_t lifetime_s_of(struct bytes file)
{
    int64_t issued;
    int64_t end;

    return read_time(file, "issued", &issued) &&
                   read_time(file, "expires", &end)
               ? (uint64_t)(end - issued)
               : 0;
}

static void put_file(const struct command_line *c, struct bytes user,
                     struct bytes file, struct buf *names, struct buf *remedy)
{
    AUTO_FREE char *name = json_field_text(user, "name");
    AUTO_FREE char *id = json_field_text(file, "id");

    buf_printf(names, "file %s of %s", id, name);
    buf_append_str(remedy, remedy->len == 0 ? "" : "; ");
    buf_append_str(remedy, "issue a new file with");
    user_put_command(remedy, c, "add", name);
    login_file_put_lifetime(remedy, lifetime_s_of(file));
    buf_append_str(remedy, ", hand it over, and end the old one with");
    user_put_command(remedy, c, "remove", name);
    buf_printf(remedy, " --file %s", id);
}

void rights_put_expiring(const struct command_line *c,
                         const struct endpoint *to, struct buf *names,
                         struct buf *remedy)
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
                buf_append_str(names, n == 1 ? " (" : ", ");
                put_file(c, user, file, names, remedy);
            }
        }
    }
    if (n > NAMED_MAX) {
        buf_printf(names, ", and %zu more", n - NAMED_MAX);
    }
    buf_append_str(names, n > 0 ? ")" : "");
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
        out->newest_lifetime_s = lifetime_s_of(file);
        out->n_files++;
        out->n_valid += out->is_newest_valid;
        out->n_without_end += text_is(json_field(file, "expires"), "null");
    }
}

static struct secret_set read_secrets(struct bytes names)
{
    struct secret_set set = {};
    struct bytes item;

    while (json_field_take_item(&names, &item)) {
        AUTO_FREE char *name = json_value_text(item);

        (void)secret_set_add(&set, secret_id_of_name(text_bytes(name)));
    }
    return set;
}

int rights_read_logins(const struct endpoint *to, const char *name,
                       struct user_logins *out, struct errmsg *em)
{
    AUTO(http_answer_release) struct http_answer a = {};
    int rc = get_list(to, true, &a, em);
    struct bytes list = rc == 0 ? buf_bytes(&a.body) : (struct bytes){};
    struct bytes users = json_field(list, "users");
    struct bytes user;

    *out = (struct user_logins){
        .dropped = read_secrets(json_field(list, "dropped_secrets"))};
    while (json_field_take_item(&users, &user)) {
        if (has_text(user, "name", name)) {
            summarize_logins(user, out);
        }
    }
    return rc == ERR_NOT_FOUND ? 0 : rc; /* a member of 0.9 has no such list */
}
