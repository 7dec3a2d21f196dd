/* Prints the list of rights (see rights.h). The rules that are in force come
 * first. If users exist but are not enabled, we list them afterwards. */

#include "src/modules/auth/rights.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/base/warning.h"
#include "src/kv/users.h"
#include "src/modules/auth/access.h"
#include "src/os/time_text.h"

/* We warn this long before a login expires, but only in the last third of its
 * life. */
#define WARNING_S (UINT64_C(30) * 24 * 60 * 60)

/* --- logins that expire --- */

/* Return the user's certificate that expires last, or NULL if it has none. */
static const struct user_certificate *last_to_expire(const struct user *user)
{
    const struct user_certificate *last = NULL;

    for (size_t i = 0; i < user->n_certificates; i++) {
        if (last == NULL || user->certificates[i].end_s >= last->end_s) {
            last = &user->certificates[i];
        }
    }
    return last;
}

/* After a login has expired, we warn for as long again. If nobody has replaced
 * it by then, it was probably meant to end. */
static bool is_near_end(const struct user_certificate *c, uint64_t now_s)
{
    uint64_t margin_s = min_u64(WARNING_S, (c->end_s - c->issued_s) / 3);

    return now_s + margin_s >= c->end_s && now_s <= c->end_s + margin_s;
}

void rights_warn_of_expiry(const struct kvstore *store, uint64_t now_s,
                           struct warning_list *list)
{
    const struct users *u = kvstore_users(store);
    uint64_t first_s = UINT64_MAX;
    char time[TIME_TEXT_SIZE];

    for (size_t i = 0; u != NULL && i < u->users.n; i++) {
        const struct user_certificate *c =
            last_to_expire(container_of(u->users.items[i], struct user, base));

        if (c != NULL && is_near_end(c, now_s)) {
            first_s = min_u64(first_s, c->end_s);
        }
    }
    if (first_s != UINT64_MAX) {
        time_text_print((int64_t)first_s, time);
        warning_add(list, WARNING_LOGIN_EXPIRES, "a login %s at %s",
                    now_s > first_s ? "expired" : "expires", time);
    }
}

/* --- the list --- */

/* List a user's certificates, but leave out expired ones that were replaced. */
static void put_logins(struct buf *b, const struct user *user, uint64_t now_s)
{
    const struct user_certificate *last = last_to_expire(user);
    char issued[TIME_TEXT_SIZE];
    char end[TIME_TEXT_SIZE];

    for (size_t i = 0; i < user->n_certificates; i++) {
        const struct user_certificate *c = &user->certificates[i];
        bool has_expired = now_s > c->end_s;

        if (has_expired && c != last) {
            continue;
        }
        time_text_print((int64_t)c->issued_s, issued);
        time_text_print((int64_t)c->end_s, end);
        buf_printf(b, "  login of %s, signed by ", issued);
        text_put_quoted(b, text_bytes(c->issuer));
        buf_printf(b, ": %s %s%s\n", has_expired ? "expired" : "expires", end,
                   !has_expired && c == last && is_near_end(c, now_s)
                       ? ", which is soon"
                       : "");
    }
}

static void put_role(struct buf *b, const struct users *u, struct bytes name)
{
    const struct role *role = users_find_role(u, name);
    bool is_root = text_is(name, ROOT_NAME);

    buf_append_str(b, "  role ");
    text_put_quoted(b, name);
    buf_append_str(b, is_root                        ? ": everything\n"
                      : role == NULL || role->n == 0 ? ": nothing\n"
                                                     : ":\n");
    for (size_t i = 0; !is_root && role != NULL && i < role->n; i++) {
        buf_append_str(b, "    ");
        permission_put(b, &role->permissions[i]);
        buf_append_byte(b, '\n');
    }
}

static void put_users(struct buf *b, const struct users *u, uint64_t now_s)
{
    for (size_t i = 0; i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        buf_append_str(b, "user ");
        text_put_quoted(b, user->base.name);
        buf_append_str(b, user->roles.n == 0 ? ": nothing\n" : "\n");
        for (size_t k = 0; k < user->roles.n; k++) {
            put_role(b, u, user->roles.items[k]->name);
        }
        put_logins(b, user, now_s);
    }
}

static bool has_logins(const struct users *u)
{
    for (size_t i = 0; i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        if (user->n_certificates > 0) {
            return true;
        }
    }
    return false;
}

void rights_put(const struct access *a, const struct kvstore *store,
                uint64_t now_s, struct buf *out)
{
    const struct users *u = kvstore_users(store);

    if (kvstore_has_users_on(store)) {
        buf_append_str(out, "clients must log in as users:\n");
        put_users(out, u, now_s);
        if (access_has_tokens(a)) {
            buf_append_str(out, "the tokens of --tokens are refused\n");
        }
        return;
    }
    if (access_has_tokens(a)) {
        buf_append_str(out, "clients need a token of --tokens:\n");
        access_put_rules(a, out);
    } else if (access_is_closed(a)) {
        buf_append_str(out, "clients need a login at this node; with "
                            "--client-ca, every certificate of that CA may do "
                            "everything\n");
    } else {
        buf_append_str(out, "clients need neither a user nor a token: "
                            "everybody who can connect to the client "
                            "port may do everything\n");
    }
    if (u != NULL && u->users.n > 0) {
        buf_append_str(out, has_logins(u)
                                ? "users and roles are disabled, and only "
                                  "limit the logins that are listed:\n"
                                : "users and roles are disabled, and have no "
                                  "effect yet:\n");
        put_users(out, u, now_s);
    }
}
