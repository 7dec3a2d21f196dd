/* `raftexample user remove` removes a user, or some of its login files. */

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/cluster/rights.h"
#include "src/cli/cluster/user_calls.h"
#include "src/cli/cluster/user_members.h"
#include "src/cli/commands.h"
#include "src/kv/users.h"

static bool parse_file_id(const char *text, uint8_t out[USER_FILE_ID_BYTES])
{
    uint64_t number;

    if (strlen(text) != (size_t)2 * USER_FILE_ID_BYTES ||
        !text_get_hex(text_bytes(text), &number)) {
        return false;
    }
    put_be(out, number, USER_FILE_ID_BYTES);
    return true;
}

static int remove_file(const struct command_line *c, enum refusal *why,
                       struct errmsg *em)
{
    uint8_t id[USER_FILE_ID_BYTES];
    AUTO_BUF body = {};

    if (!parse_file_id(c->file, id)) {
        return errmsg_text(em, ERR_USAGE,
                           "--file takes the id of a login file, which has 12 "
                           "hex digits: raftexample rights lists them");
    }
    user_begin_request(&body, "name", c->words[1]);
    json_field_put_base64(&body, ",", "file", (struct bytes){id, sizeof(id)});
    buf_append_byte(&body, '}');
    int rc = user_post(c, "login/remove", &body, why, em);

    if (rc == ERR_NOT_FOUND) {
        return errmsg_text(
            em, rc,
            "%s: --file needs release 0.10: upgrade the "
            "cluster, or end all files but the newest with --old",
            c->to.url);
    }
    return rc;
}

/* The cluster keeps the newest file whatever its state, so we look first. */
static int remove_old_files(const struct command_line *c, enum refusal *why,
                            struct errmsg *em)
{
    const char *name = c->words[1];
    struct user_logins logins;
    int rc = rights_read_logins(&c->to, name, &logins, em);

    if (rc == 0 && logins.exists && !logins.is_newest_valid) {
        AUTO_BUF flag = {};

        login_file_put_lifetime(&flag, logins.newest_lifetime_s);
        return errmsg_text(
            em, ERR_REFUSED,
            "nothing was removed, because %s %s: issue a file "
            "with raftexample user add %s%s first, or end single "
            "files with --file ID",
            logins.n_files == 0 ? "there is no login file of"
                                : "the newest file has ended for",
            name, name, buf_cstr(&flag));
    }
    rc = rc < 0 ? rc : user_post_name(c, "login/end", "name", name, why, em);
    if (rc == 0 && logins.has_password) {
        (void)printf("the password of %s keeps working\n", name);
    }
    return rc;
}

/* We delete the user's own role first, if it has one. If we are interrupted,
 * the user is left without rights, and the command can be repeated. */
static int remove_user(const struct command_line *c, enum refusal *why,
                       struct errmsg *em)
{
    char *role = xasprintf(OWN_ROLE_PREFIX "%s", c->words[1]);
    int rc = user_post_name(c, "role/delete", "role", role, why, em);

    xfree(role);
    return rc < 0 && *why != REFUSAL_NO_ROLE
               ? rc
               : user_post_name(c, "user/delete", "name", c->words[1], why, em);
}

static int remove_logins(const struct command_line *c, struct errmsg *em)
{
    enum refusal why = REFUSAL_OTHER;
    int rc;

    if (c->file != nullptr) {
        rc = remove_file(c, &why, em);
    } else if (c->old) {
        rc = remove_old_files(c, &why, em);
    } else {
        rc = remove_user(c, &why, em);
    }
    return why == REFUSAL_NO_USER ? user_report_missing(c, em) : rc;
}

static void report(const struct command_line *c, bool is_confirmed)
{
    const char *name = c->words[1];

    if (c->file != nullptr) {
        (void)printf("user %s has lost the login file %s\n", name, c->file);
    } else if (c->old) {
        (void)printf("user %s has only its newest login file now\n", name);
    } else {
        (void)printf("user %s is removed%s\n", name,
                     is_confirmed ? ", and its credentials no longer work"
                                  : "");
    }
}

int user_remove(const struct command_line *c, struct errmsg *em)
{
    struct user_members members = {};

    if (strcmp(c->words[1], ROOT_NAME) == 0) {
        return errmsg_text(em, ERR_USAGE,
                           "root is whoever has the secret: to lock somebody "
                           "out, replace the secret");
    }
    if (c->file != nullptr && c->old) {
        return errmsg_text(em, ERR_USAGE, "leave out either --file or --old");
    }
    int rc = user_members_find(c, &members, em);

    rc = rc < 0 ? rc : remove_logins(c, em);
    if (rc == 0) {
        report(c, user_members_await(c, &members, true));
    }
    user_members_release(&members);
    return rc;
}
