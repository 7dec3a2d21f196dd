/* Applies the changes of users and roles that come from the log (see users.h).
 *
 * If a view shares the users, we copy them before we make a change (own_users).
 * Each function that makes a change reports whether it may have taken a right
 * away. */

#include "src/base/buf.h"
#include "src/kv/state.h"
#include "src/kv/users.h"

static const struct bytes ROOT = {(const uint8_t *)ROOT_NAME,
                                  sizeof(ROOT_NAME) - 1};

/* Return the users and roles, so that the caller can change them. If a view
 * still uses them, they are copied first. */
static struct users *own_users(struct kvstore *s)
{
    struct users *u = s->state->users;

    if (u == NULL) {
        s->state->users = users_new();
    } else if (u->refs > 1) {
        s->state->users = users_copy(u);
        users_unref(u);
    }
    return s->state->users;
}

/* The functions below return one of these if they changed users or roles.
 * CHANGE_LOWERS means that someone may have lost a right, so earlier permission
 * checks are no longer valid. */
enum {
    CHANGE_ADDS = 1,
    CHANGE_LOWERS = 2,
};

/* --- changes of users --- */

/* Set a new password. The user also gets a new id, for which we use the
 * revision that this change will have. */
static void set_password(struct users *u, struct user *user,
                         const struct auth_change *c)
{
    struct bytes none = {0};

    users_set_password(u, user, user->no_password ? none : c->secret,
                       u->revision + 1);
}

static int add_user(struct users *u, const struct auth_change *c)
{
    struct user *user;
    size_t pos;

    if (c->name.len == 0) {
        return ERR_USER_EMPTY;
    }
    if (user_by_name(u, c->name, &pos) != NULL) {
        return ERR_USER_EXISTS;
    }
    user = users_insert_user(u, pos, c->name);
    user->no_password = c->no_password;
    set_password(u, user, c);
    return CHANGE_ADDS;
}

static int delete_user(struct users *u, const struct auth_change *c)
{
    size_t pos;

    if (u->are_on && key_compare(c->name, ROOT) == 0) {
        return ERR_AUTH_MANAGEMENT;
    }
    if (user_by_name(u, c->name, &pos) == NULL) {
        return ERR_USER_NOT_FOUND;
    }
    users_remove_user(u, pos);
    return CHANGE_LOWERS;
}

static int change_password(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, NULL);

    if (user == NULL) {
        return ERR_USER_NOT_FOUND;
    }
    set_password(u, user, c);
    return CHANGE_LOWERS;
}

/* Grant a role to a user. The role "root" need not exist, as in etcd. */
static int grant_role(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, NULL);
    size_t pos;

    if (user == NULL) {
        return ERR_USER_NOT_FOUND;
    }
    if (key_compare(c->role, ROOT) != 0 &&
        role_by_name(u, c->role, NULL) == NULL) {
        return ERR_ROLE_NOT_FOUND;
    }
    if (names_find(&user->roles, c->role, &pos) != NULL) {
        return 0;
    }
    users_insert_membership(u, user, pos, c->role);
    return CHANGE_ADDS;
}

static int revoke_role(struct users *u, const struct auth_change *c)
{
    struct user *user;

    if (u->are_on && key_compare(c->name, ROOT) == 0 &&
        key_compare(c->role, ROOT) == 0) {
        return ERR_AUTH_MANAGEMENT;
    }
    user = user_by_name(u, c->name, NULL);
    if (user == NULL) {
        return ERR_USER_NOT_FOUND;
    }
    return users_remove_role_of(u, user, c->role) ? CHANGE_LOWERS
                                                  : ERR_ROLE_NOT_GRANTED;
}

/* --- changes of roles --- */

static int add_role(struct users *u, const struct auth_change *c)
{
    size_t pos;

    if (c->name.len == 0) {
        return ERR_ROLE_EMPTY;
    }
    if (role_by_name(u, c->name, &pos) != NULL) {
        return ERR_ROLE_EXISTS;
    }
    users_insert_role(u, pos, c->name);
    return CHANGE_ADDS;
}

static int delete_role(struct users *u, const struct auth_change *c)
{
    size_t pos;

    if (u->are_on && key_compare(c->name, ROOT) == 0) {
        return ERR_AUTH_MANAGEMENT;
    }
    if (role_by_name(u, c->name, &pos) == NULL) {
        return ERR_ROLE_NOT_FOUND;
    }
    users_remove_role(u, pos);
    return CHANGE_LOWERS;
}

static int grant_permission(struct users *u, const struct auth_change *c)
{
    struct permission p = {c->key, c->range_end, c->right};
    struct role *role;
    bool is_there;
    size_t pos;

    if (!permission_is_valid(&p)) {
        return ERR_AUTH_MANAGEMENT;
    }
    role = role_by_name(u, c->name, NULL);
    if (role == NULL) {
        return ERR_ROLE_NOT_FOUND;
    }
    pos = role_find_permission(role, &p, &is_there);
    if (is_there) {
        role->permissions[pos].right = p.right;
    } else {
        users_insert_permission(u, role, pos, &p);
    }
    return is_there ? CHANGE_LOWERS : CHANGE_ADDS;
}

static int revoke_permission(struct users *u, const struct auth_change *c)
{
    struct permission p = {.key = c->key, .end = c->range_end};
    struct role *role = role_by_name(u, c->name, NULL);
    bool is_there;
    size_t pos;

    if (role == NULL) {
        return ERR_ROLE_NOT_FOUND;
    }
    pos = role_find_permission(role, &p, &is_there);
    if (!is_there) {
        return ERR_PERMISSION_NOT_GRANTED;
    }
    users_remove_permission(u, role, pos);
    return CHANGE_LOWERS;
}

/* --- logins that `raftexample user add` creates --- */

static struct permission permission_of(const struct auth_permission *p)
{
    return (struct permission){p->key, p->range_end, p->right};
}

static bool is_valid_login(const struct auth_change *c)
{
    for (size_t i = 0; i < c->n_permissions; i++) {
        struct permission p = permission_of(&c->permissions[i]);

        if (!permission_is_valid(&p)) {
            return false;
        }
    }
    return c->name.len > 0 && key_compare(c->name, ROOT) != 0 &&
           (c->secret.len > 0 || auth_certificate_is_valid(&c->certificate));
}

/* Return whether `c` grants at least the permission `old`, for the same range
 * of keys. */
static bool grants_again(const struct auth_change *c,
                         const struct permission *old)
{
    for (size_t i = 0; i < c->n_permissions; i++) {
        struct permission p = permission_of(&c->permissions[i]);

        if (permission_compare(&p, old) == 0 &&
            (p.right == old->right || p.right == PERMISSION_BOTH)) {
            return true;
        }
    }
    return false;
}

/* Give `role` exactly the permissions in `c`. Returns whether it may have lost
 * one. */
static bool replace_permissions(struct users *u, struct role *role,
                                const struct auth_change *c)
{
    bool has_lost = false;

    while (role->n > 0) {
        has_lost |= !grants_again(c, &role->permissions[role->n - 1]);
        users_remove_permission(u, role, role->n - 1);
    }
    for (size_t i = 0; i < c->n_permissions; i++) {
        struct permission p = permission_of(&c->permissions[i]);
        bool is_there;
        size_t pos = role_find_permission(role, &p, &is_there);

        if (!is_there) {
            users_insert_permission(u, role, pos, &p);
        } else if (role->permissions[pos].right != p.right) {
            role->permissions[pos].right = PERMISSION_BOTH;
        }
    }
    return has_lost;
}

static void add_role_to_user(struct users *u, struct user *user,
                             struct bytes role)
{
    size_t pos;

    if (names_find(&user->roles, role, &pos) == NULL) {
        users_insert_membership(u, user, pos, role);
    }
}

/* Give the user the rights in `c`, instead of those from the last such change.
 * Returns whether it may have lost one. */
static bool replace_rights(struct users *u, struct user *user,
                           const struct auth_change *c)
{
    struct buf name = {0};
    bool has_lost = false;

    buf_append_str(&name, OWN_ROLE_PREFIX);
    buf_append(&name, c->name.data, c->name.len);

    const struct auth_change own = {.name = buf_bytes(&name)};

    if (c->n_permissions == 0) {
        has_lost = delete_role(u, &own) > 0;
    } else {
        (void)add_role(u, &own); /* it may already exist */
        has_lost = replace_permissions(u, role_by_name(u, own.name, NULL), c);
        add_role_to_user(u, user, own.name);
    }
    if (c->is_admin) {
        add_role_to_user(u, user, ROOT);
    } else {
        has_lost |= users_remove_role_of(u, user, ROOT);
    }
    buf_release(&name);
    return has_lost;
}

static size_t first_to_expire(const struct user *user)
{
    size_t first = 0;

    for (size_t i = 1; i < user->n_certificates; i++) {
        if (user->certificates[i].end_s < user->certificates[first].end_s) {
            first = i;
        }
    }
    return first;
}

static void add_certificate(struct users *u, struct user *user,
                            const struct auth_certificate *c)
{
    if (user_find_certificate(user, c->fingerprint.data) != NULL) {
        return;
    }
    if (user->n_certificates == USER_CERTIFICATES_MAX) {
        users_remove_certificate(u, user, first_to_expire(user));
    }
    users_append_certificate(u, user, c);
}

/* Create the user if necessary, set its rights, and add the login. This is one
 * change, so an interrupted command never leaves a user with half its
 * rights. */
static int add_login(struct users *u, const struct auth_change *c)
{
    bool has_rights = c->n_permissions > 0 || c->is_admin;
    bool is_new = user_by_name(u, c->name, NULL) == NULL;
    bool has_lost = false;

    if (!is_valid_login(c)) {
        return ERR_AUTH_MANAGEMENT;
    }
    if (is_new && !has_rights) {
        return ERR_USER_NOT_FOUND;
    }
    if (is_new) {
        (void)add_user(
            u, &(struct auth_change){.name = c->name, .no_password = true});
    }
    struct user *user = user_by_name(u, c->name, NULL);

    if (has_rights) {
        has_lost = replace_rights(u, user, c);
    }
    if (c->secret.len > 0) {
        user->no_password = false;
        set_password(u, user, c);
        has_lost |= !is_new;
    } else {
        add_certificate(u, user, &c->certificate);
    }
    return has_lost ? CHANGE_LOWERS : CHANGE_ADDS;
}

/* End all certificates of a user but the newest. This is the last step of
 * replacing a login, which must not make anybody's write fail. So we let the
 * requests that are already on their way finish, and do not return
 * CHANGE_LOWERS. */
static int end_old_logins(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, NULL);

    if (user == NULL) {
        return ERR_USER_NOT_FOUND;
    }
    if (user->n_certificates <= 1) {
        return 0;
    }
    while (user->n_certificates > 1) {
        users_remove_certificate(u, user, 0);
    }
    return CHANGE_ADDS;
}

void kvstore_end_certificate(struct kvstore *s, struct bytes name,
                             const uint8_t fingerprint[USER_FINGERPRINT_SIZE])
{
    struct users *u = own_users(s);
    struct user *user = user_by_name(u, name, NULL);
    const struct user_certificate *c = user_find_certificate(user, fingerprint);

    ASSERT(c != NULL);
    users_remove_certificate(u, user, (size_t)(c - user->certificates));
    u->lowered_at = ++u->revision;
}

/* --- turning authentication on and off --- */

/* Turn authentication on. As in etcd, u->revision does not grow. The new
 * signing key makes all earlier tokens invalid. */
static int enable(struct users *u, const struct auth_change *c)
{
    const struct user *root = user_by_name(u, ROOT, NULL);

    if (u->are_on) {
        return 0;
    }
    if (root == NULL) {
        return ERR_NO_ROOT_USER;
    }
    if (!user_is_root(root)) {
        return ERR_NO_ROOT_ROLE;
    }
    users_set_secret(u, c->secret);
    u->are_on = true;
    return 0;
}

/* Turn authentication on, and first create the user root that this requires. It
 * needs no password, because whoever has the cluster's secret is root. */
static int close_cluster(struct users *u, const struct auth_change *c)
{
    if (u->are_on) {
        return 0;
    }
    (void)add_user(u, &(struct auth_change){.name = ROOT, .no_password = true});
    add_role_to_user(u, user_by_name(u, ROOT, NULL), ROOT);

    int rc = enable(u, c);

    ASSERT(rc == 0);
    return CHANGE_ADDS;
}

bool kvstore_drop_users_secret(struct kvstore *s)
{
    if (s->state->users == NULL || s->state->users->secret.len == 0) {
        return false;
    }
    users_set_secret(own_users(s), (struct bytes){0});
    return true;
}

static int disable(struct users *u)
{
    bool were_on = u->are_on;

    u->are_on = false;
    return were_on ? CHANGE_ADDS : 0;
}

/* Check whether the user c->by may make this change. Two kinds come only from
 * holders of the cluster's secret, whose rights do not depend on any user. */
static int check_root(const struct users *u, const struct auth_change *c)
{
    const struct user *user;

    if (!u->are_on || c->kind == AUTH_CLOSE || c->kind == AUTH_LOGIN_ADD) {
        return 0;
    }
    if (c->by == 0) {
        return ERR_USER_EMPTY;
    }
    user = users_by_id(u, c->by);
    if (user == NULL) {
        return ERR_AUTH_OLD; /* the user was deleted or has a new password */
    }
    return user_is_root(user) ? 0 : ERR_PERMISSION_DENIED;
}

static int carry_out_change(struct users *u, const struct auth_change *c)
{
    switch (c->kind) {
    case AUTH_ENABLE:
        return enable(u, c);
    case AUTH_DISABLE:
        return disable(u);
    case AUTH_USER_ADD:
        return add_user(u, c);
    case AUTH_USER_DELETE:
        return delete_user(u, c);
    case AUTH_USER_PASSWORD:
        return change_password(u, c);
    case AUTH_USER_GRANT:
        return grant_role(u, c);
    case AUTH_USER_REVOKE:
        return revoke_role(u, c);
    case AUTH_ROLE_ADD:
        return add_role(u, c);
    case AUTH_ROLE_DELETE:
        return delete_role(u, c);
    case AUTH_ROLE_GRANT:
        return grant_permission(u, c);
    case AUTH_ROLE_REVOKE:
        return revoke_permission(u, c);
    case AUTH_CLOSE:
        return close_cluster(u, c);
    case AUTH_LOGIN_ADD:
        return add_login(u, c);
    case AUTH_LOGINS_END:
        return end_old_logins(u, c);
    default:
        return ERR_AUTH_MANAGEMENT;
    }
}

int kvstore_change_users(struct kvstore *s, const struct auth_change *c)
{
    bool had_users = s->state->users != NULL;
    struct users *u = own_users(s);
    int rc = check_root(u, c);

    if (rc == 0) {
        rc = carry_out_change(u, c);
    }
    if (rc <= 0 && !had_users) {
        /* Remove the empty struct that own_users has created, so that a change
         * without effect leaves no trace in snapshots. */
        users_unref(u);
        s->state->users = NULL;
    }
    if (rc > 0) {
        u->revision++;
    }
    if (rc == CHANGE_LOWERS) {
        u->lowered_at = u->revision;
    }
    return rc < 0 ? rc : 0;
}
