/* Prints the list of rights (see rights.h). The rules that are in force come
 * first. If users exist but are not enabled, we list them afterwards. */

#include "src/modules/auth/rights.h"

#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/users.h"
#include "src/modules/auth/access.h"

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

static void put_users(struct buf *b, const struct users *u)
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
    }
}

void rights_put(const struct access *a, const struct kvstore *store,
                struct buf *out)
{
    const struct users *u = kvstore_users(store);

    if (kvstore_has_users_on(store)) {
        buf_append_str(out, "clients must log in as users:\n");
        put_users(out, u);
        return;
    }
    if (access_has_tokens(a)) {
        buf_append_str(out, "clients need a token of --tokens:\n");
        access_put_rules(a, out);
    } else {
        buf_append_str(out, "clients need neither a user nor a token: "
                            "everybody who can connect to the client "
                            "port may do everything\n");
    }
    if (u != NULL && u->users.n > 0) {
        buf_append_str(out, "users and roles are disabled, and have no "
                            "effect yet:\n");
        put_users(out, u);
    }
}
