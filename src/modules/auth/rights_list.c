/* Prints the list of rights for people (see rights_list.h). */

#include "src/modules/auth/rights_list.h"

#include "src/base/text.h"
#include "src/kv/prefix_rights.h"
#include "src/modules/auth/login_expiry.h"
#include "src/os/time_text.h"

#define ENDED_WITH_SECRET "ended, because that secret was dropped"

static void put_end(struct buf *b, const struct rights *r,
                    const struct user *user, const struct user_certificate *c)
{
    enum login_state state = user_certificate_state(r->users, c, r->now_s);
    char end[TIME_TEXT_SIZE];

    time_text_print((int64_t)c->end_s, end);
    if (state == LOGIN_OF_DROPPED_SECRET) {
        buf_append_str(b, ENDED_WITH_SECRET);
    } else if (state == LOGIN_EXPIRED) {
        buf_printf(b, "expired %s", end);
    } else if (c->end_s == SECRET_END_S) {
        buf_append_str(b, "does not expire");
    } else {
        buf_printf(b, "expires %s%s", end,
                   expiry_needs_warning(r->users, user, c, r->now_s)
                       ? ", which is soon"
                       : "");
    }
}

static void put_file(struct buf *b, const struct rights *r,
                     const struct user *user, const struct user_certificate *c)
{
    char issued[TIME_TEXT_SIZE];

    time_text_print((int64_t)c->issued_s, issued);
    buf_printf(b, "  file %s of %s, signed by ",
               user_file_id_of(c->fingerprint).text, issued);
    text_put_quoted(b, text_bytes(c->issuer));
    buf_append_str(b, ": ");
    put_end(b, r, user, c);
    buf_append_byte(b, '\n');
}

static void put_password(struct buf *b, const struct users *u,
                         const struct user *user)
{
    buf_append_str(b, "  password");
    if (user->password_secret != 0) {
        buf_printf(b, ", set with \"%s\"",
                   secret_name_of(user->password_secret).text);
    }
    buf_printf(b, ": %s\n",
               !u->are_on ? "has no effect while users are disabled"
               : user_has_working_password(u, user) ? "does not expire"
                                                    : ENDED_WITH_SECRET);
}

static void put_right(void *b, const struct permission *p, const char *prefix)
{
    if (prefix == nullptr) {
        buf_append_str(b, "    ");
        permission_put(b, p);
    } else {
        buf_append_str(b, "   "); /* a blank comes with each word */
        prefix_rights_put_flag(b, p->right, prefix);
    }
    buf_append_byte(b, '\n');
}

static void put_role(struct buf *b, const struct users *u, struct bytes name)
{
    const struct role *role = users_find_role(u, name);

    buf_append_str(b, "  role ");
    text_put_quoted(b, name);
    if (text_is(name, ROOT_NAME)) {
        buf_append_str(b, ": everything\n");
    } else if (role == nullptr || role->n == 0) {
        buf_append_str(b, ": nothing\n");
    } else {
        buf_append_str(b, ":\n");
        prefix_rights_each(role, put_right, b);
    }
}

static void put_user(struct buf *b, const struct rights *r,
                     const struct user *user)
{
    buf_append_str(b, "user ");
    text_put_quoted(b, user->base.name);
    buf_append_str(b, user->roles.n == 0 ? ": nothing\n" : "\n");
    for (size_t i = 0; i < user->roles.n; i++) {
        put_role(b, r->users, user->roles.items[i]->name);
    }
    for (size_t i = 0; i < user->n_certificates; i++) {
        put_file(b, r, user, &user->certificates[i]);
    }
    if (user->password.len > 0) {
        put_password(b, r->users, user);
    }
}

static void put_who_needs_login(struct buf *b, const struct rights *r)
{
    if (r->users != nullptr && r->users->are_on) {
        buf_append_str(b, "clients must log in as users:\n");
        return;
    }
    buf_append_str(
        b, r->is_closed
               ? "clients need credentials at this node; with --client-ca, "
                 "every certificate of that CA may do everything\n"
               : "clients need no user: everybody who can connect "
                 "to the client port may do everything\n");
    if (r->users != nullptr && r->users->users.n > 0) {
        buf_append_str(b, "users and roles are disabled, and only limit the "
                          "login files that are listed:\n");
    }
}

void rights_put_text(const struct rights *r, struct buf *out)
{
    put_who_needs_login(out, r);
    for (size_t i = 0; i < r->secrets.n; i++) {
        buf_printf(out, "secret \"%s\": everything\n",
                   secret_name_of(r->secrets.ids[i]).text);
    }
    for (size_t i = 0; r->users != nullptr && i < r->users->users.n; i++) {
        put_user(out, r,
                 container_of(r->users->users.items[i], struct user, base));
    }
}
