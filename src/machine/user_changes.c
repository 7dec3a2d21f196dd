/* Applies changes of users and roles (src/kv/users.h), and logs them. The lines
 * contain neither passwords nor keys that sign tokens. */

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/machine/state.h"

/* --- log lines --- */

/* Describe a change that has succeeded. */
static void put_change(struct buf *b, const struct auth_change *c)
{
    const struct permission p = {c->key, c->range_end, c->right};
    bool is_of_role = c->kind == AUTH_ROLE_ADD || c->kind == AUTH_ROLE_DELETE ||
                      c->kind == AUTH_ROLE_GRANT || c->kind == AUTH_ROLE_REVOKE;

    if (c->kind == AUTH_ENABLE || c->kind == AUTH_DISABLE) {
        (void)buf_printf(b, "users and roles %s",
                         c->kind == AUTH_ENABLE ? "enabled" : "disabled");
        return;
    }
    (void)buf_append_str(b, is_of_role ? "role " : "user ");
    text_put_quoted(b, c->name);
    switch (c->kind) {
    case AUTH_USER_ADD:
    case AUTH_ROLE_ADD:
        (void)buf_append_str(b, " added");
        return;
    case AUTH_USER_DELETE:
    case AUTH_ROLE_DELETE:
        (void)buf_append_str(b, " deleted");
        return;
    case AUTH_USER_PASSWORD:
        (void)buf_append_str(b, " has a new password");
        return;
    case AUTH_USER_GRANT:
    case AUTH_USER_REVOKE:
        (void)buf_printf(b, " %s the role ",
                         c->kind == AUTH_USER_GRANT ? "has got" : "has lost");
        text_put_quoted(b, c->role);
        return;
    case AUTH_ROLE_GRANT:
        (void)buf_append_str(b, " may ");
        permission_put(b, &p);
        return;
    case AUTH_ROLE_REVOKE:
        (void)buf_append_str(b, " has lost the permission for ");
        permission_put_keys(b, &p);
        return;
    }
    UNREACHABLE();
}

/* Append the name of the user who has requested the change. Call this before
 * the change, which may give the user a new id. */
static void put_author(struct buf *b, const struct users *u,
                       const struct auth_change *c)
{
    const struct user *by = users_by_id(u, c->by);

    if (by != NULL) {
        (void)buf_append_str(b, ", by ");
        text_put_quoted(b, by->base.name);
    }
}

/* --- applying --- */

int user_changes_apply(struct kv_machine *m, const struct auth_change *c,
                       size_t *items)
{
    bool had_users = kvstore_users(m->store) != NULL;
    uint64_t before = kvstore_users_version(m->store);
    struct buf author;
    struct buf line;
    int rc;

    buf_init(&author, BUF_UNLIMITED);
    buf_init(&line, BUF_UNLIMITED);
    put_author(&author, kvstore_users(m->store), c);
    rc = kvstore_change_users(m->store, c);
    if (rc == 0 && kvstore_users_version(m->store) != before) {
        put_change(&line, c);
        log_change(m->rn, "%s%s", buf_cstr(&line), buf_cstr(&author));
        /* Apply the next entry in the next turn. The archive looks at users and
         * roles once per turn, and must know at which revision they
         * changed. */
        *items = 0;
    }
    buf_release(&author);
    buf_release(&line);
    /* Take a snapshot, so that earlier releases refuse this data, and a
     * restarted node requires authentication at once. */
    m->rn->take.is_wanted |= (!had_users && kvstore_users(m->store) != NULL) ||
                             (rc == 0 && c->kind == AUTH_ENABLE);
    return rc;
}
