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

    if (u == nullptr) {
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
    struct bytes none = {};

    users_set_password(u, user, user->no_password ? none : c->secret,
                       u->revision + 1);
    user->password_secret = user->password.len > 0 ? c->password_secret : 0;
}

static int add_user(struct users *u, const struct auth_change *c)
{
    struct user *user;
    size_t pos;

    if (c->name.len == 0) {
        return ERR_USER_EMPTY;
    }
    if (user_by_name(u, c->name, &pos) != nullptr) {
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
    if (user_by_name(u, c->name, &pos) == nullptr) {
        return ERR_USER_NOT_FOUND;
    }
    users_remove_user(u, pos);
    return CHANGE_LOWERS;
}

static int change_password(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, nullptr);

    if (user == nullptr) {
        return ERR_USER_NOT_FOUND;
    }
    set_password(u, user, c);
    return CHANGE_LOWERS;
}

/* Grant a role to a user. The role "root" need not exist, as in etcd. */
static int grant_role(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, nullptr);
    size_t pos;

    if (user == nullptr) {
        return ERR_USER_NOT_FOUND;
    }
    if (key_compare(c->role, ROOT) != 0 &&
        role_by_name(u, c->role, nullptr) == nullptr) {
        return ERR_ROLE_NOT_FOUND;
    }
    if (names_find(&user->roles, c->role, &pos) != nullptr) {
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
    user = user_by_name(u, c->name, nullptr);
    if (user == nullptr) {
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
    if (role_by_name(u, c->name, &pos) != nullptr) {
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
    if (role_by_name(u, c->name, &pos) == nullptr) {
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
    role = role_by_name(u, c->name, nullptr);
    if (role == nullptr) {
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
    struct role *role = role_by_name(u, c->name, nullptr);
    bool is_there;
    size_t pos;

    if (role == nullptr) {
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

/* Logs of 0.9 have AUTH_LOGIN_ADD, which replaces the rights of a user, and
 * ends a certificate to stay within this limit. */
#define CERTIFICATES_MAX_OF_0_9 16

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

static void add_permissions(struct users *u, struct role *role,
                            const struct auth_change *c)
{
    for (size_t i = 0; i < c->n_permissions; i++) {
        struct permission p = permission_of(&c->permissions[i]);

        users_widen_role(u, role, &p);
    }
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
    add_permissions(u, role, c);
    return has_lost;
}

static void add_role_to_user(struct users *u, struct user *user,
                             struct bytes role)
{
    size_t pos;

    if (names_find(&user->roles, role, &pos) == nullptr) {
        users_insert_membership(u, user, pos, role);
    }
}

static struct bytes name_of_own_role(struct buf *b, struct bytes user)
{
    buf_append_str(b, OWN_ROLE_PREFIX);
    buf_append(b, user.data, user.len);
    return buf_bytes(b);
}

/* Give the user the rights in `c`, instead of those from the last such change.
 * Returns whether it may have lost one. */
static bool replace_rights(struct users *u, struct user *user,
                           const struct auth_change *c)
{
    AUTO_BUF name = {};
    const struct auth_change own = {.name = name_of_own_role(&name, c->name)};
    bool has_lost = false;

    if (c->n_permissions == 0) {
        has_lost = delete_role(u, &own) > 0;
    } else {
        (void)add_role(u, &own); /* it may already exist */
        has_lost =
            replace_permissions(u, role_by_name(u, own.name, nullptr), c);
        add_role_to_user(u, user, own.name);
    }
    if (c->is_admin) {
        add_role_to_user(u, user, ROOT);
    } else {
        has_lost |= users_remove_role_of(u, user, ROOT);
    }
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

/* Record a certificate. If the user already has `most` of them, the one that
 * expires first makes room. */
static void add_certificate(struct users *u, struct user *user,
                            const struct auth_certificate *c, size_t most)
{
    if (user_find_certificate(user, c->fingerprint.data) != nullptr) {
        return;
    }
    if (user->n_certificates >= most) {
        users_remove_certificate(u, user, first_to_expire(user));
    }
    users_append_certificate(u, user, c);
}

/* Create the user if necessary, set its rights, and add the login. This is one
 * change, so an interrupted command never leaves a user with half its
 * rights. */
static int add_login(struct users *u, const struct auth_change *c,
                     size_t most_certificates)
{
    bool has_rights = c->n_permissions > 0 || c->is_admin;
    bool is_new = user_by_name(u, c->name, nullptr) == nullptr;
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
    struct user *user = user_by_name(u, c->name, nullptr);

    if (has_rights) {
        has_lost = replace_rights(u, user, c);
    }
    if (c->secret.len > 0) {
        user->no_password = false;
        set_password(u, user, c);
        has_lost |= !is_new;
    } else {
        add_certificate(u, user, &c->certificate, most_certificates);
    }
    return has_lost ? CHANGE_LOWERS : CHANGE_ADDS;
}

/* Return whether `c` names no rights, or just those that an earlier such change
 * would have given to the user. */
static bool keeps_rights(const struct users *u, const struct user *user,
                         const struct auth_change *c)
{
    if (c->n_permissions == 0 && !c->is_admin) {
        return true;
    }
    AUTO_BUF b = {};
    struct bytes name = name_of_own_role(&b, c->name);
    struct users *scratch = users_new();

    users_insert_role(scratch, 0, name);
    struct role *named = role_by_name(scratch, name, nullptr);

    add_permissions(scratch, named, c);
    bool is_same = c->is_admin == user_is_root(user) &&
                   roles_are_equal(named, user_has_role(user, name)
                                              ? users_find_role(u, name)
                                              : nullptr);

    users_unref(scratch);
    return is_same;
}

/* Like add_login, but refuse anything that would affect the user's other
 * logins. */
static int issue_login(struct users *u, const struct auth_change *c)
{
    const struct user *user = user_by_name(u, c->name, nullptr);

    if (user != nullptr && is_valid_login(c) && !keeps_rights(u, user, c)) {
        return ERR_OTHER_RIGHTS;
    }
    if (user != nullptr && c->secret.len == 0 &&
        user->n_certificates == USER_CERTIFICATES_MAX &&
        user->certificates[first_to_expire(user)].end_s >= c->now_s) {
        return ERR_TOO_MANY_LOGINS;
    }
    return add_login(u, c, USER_CERTIFICATES_MAX);
}

static int remove_login(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, nullptr);
    struct bytes id = c->certificate.fingerprint;

    if (user == nullptr) {
        return ERR_USER_NOT_FOUND;
    }
    for (size_t i = 0; id.len == USER_FILE_ID_BYTES && i < user->n_certificates;
         i++) {
        if (memcmp(user->certificates[i].fingerprint, id.data, id.len) == 0) {
            users_remove_certificate(u, user, i);
            return CHANGE_ADDS; /* for the reason in end_old_logins */
        }
    }
    return ERR_LOGIN_NOT_FOUND;
}

/* End all certificates of a user but the newest. This is the last step of
 * replacing a login, which must not make anybody's write fail. So we let the
 * requests that are already on their way finish, and do not return
 * CHANGE_LOWERS. */
static int end_old_logins(struct users *u, const struct auth_change *c)
{
    struct user *user = user_by_name(u, c->name, nullptr);

    if (user == nullptr) {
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
    struct user *user = user_by_name(u, name, nullptr);
    const struct user_certificate *c = user_find_certificate(user, fingerprint);

    ASSERT(c != nullptr);
    users_remove_certificate(u, user, (size_t)(c - user->certificates));
    u->lowered_at = ++u->revision;
}

/* --- the record of secrets --- */

/* Assign the passwords that belong to no secret yet to the secret `id`. */
static void assign_passwords(struct users *u, uint64_t id)
{
    for (size_t i = 0; i < u->users.n; i++) {
        struct user *user = container_of(u->users.items[i], struct user, base);

        if (user->password.len > 0 && user->password_secret == 0) {
            user->password_secret = id;
        }
    }
}

/* Return the secrets of `all` that are not in `others`. */
static struct secret_set secrets_without(const struct secret_set *all,
                                         const struct secret_set *others)
{
    struct secret_set rest = {};

    for (size_t i = 0; i < all->n; i++) {
        if (!secret_set_has(others, all->ids[i])) {
            (void)secret_set_add(&rest, all->ids[i]);
        }
    }
    return rest;
}

static int record_secrets(struct users *u, const struct auth_change *c)
{
    struct secret_record *r = &u->secrets;
    struct secret_set trusted = {};

    for (size_t i = 0; i < c->n_secrets; i++) {
        (void)secret_set_add(&trusted, c->secrets[i]);
    }
    if (trusted.n == 0 || secret_set_equal(&trusted, &r->trusted)) {
        return 0;
    }
    struct secret_set dropped = secrets_without(&r->trusted, &trusted);

    /* If we cannot tell which secret is the older one, we let the passwords end
     * with the first that is dropped. */
    if (r->trusted.n == 1 || dropped.n > 0) {
        assign_passwords(u, dropped.n > 0 ? dropped.ids[0] : r->trusted.ids[0]);
    }
    r->trusted = trusted;
    if (dropped.n > 0) {
        r->dropped_at = u->revision + 1;
    }
    /* A member may still have an earlier secret in its file, so we remember
     * those too, as far as there is room. */
    struct secret_set earlier = secrets_without(&r->dropped, &trusted);

    for (size_t i = 0; i < earlier.n; i++) {
        (void)secret_set_add(&dropped, earlier.ids[i]);
    }
    r->dropped = dropped;
    /* Clients that have done all steps must not see a write fail, so we let the
     * requests that are on their way finish. */
    return CHANGE_ADDS;
}

void kvstore_forget_secret_record(struct kvstore *s)
{
    if (s->state->users != nullptr) {
        own_users(s)->secrets = (struct secret_record){};
    }
}

/* --- turning authentication on and off --- */

/* Turn authentication on. As in etcd, u->revision does not grow. The new
 * signing key makes all earlier tokens invalid. */
static int enable(struct users *u, const struct auth_change *c)
{
    const struct user *root = user_by_name(u, ROOT, nullptr);

    if (u->are_on) {
        return 0;
    }
    if (root == nullptr) {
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
    add_role_to_user(u, user_by_name(u, ROOT, nullptr), ROOT);

    int rc = enable(u, c);

    ASSERT(rc == 0);
    return CHANGE_ADDS;
}

bool kvstore_drop_users_secret(struct kvstore *s)
{
    if (s->state->users == nullptr || s->state->users->secret.len == 0) {
        return false;
    }
    users_set_secret(own_users(s), (struct bytes){});
    return true;
}

static int disable(struct users *u)
{
    bool were_on = u->are_on;

    u->are_on = false;
    return were_on ? CHANGE_ADDS : 0;
}

/* Check whether the user c->by may make this change. Some kinds come only from
 * holders of the cluster's secret, whose rights do not depend on any user. */
static int check_root(const struct users *u, const struct auth_change *c)
{
    const struct user *user;

    if (!u->are_on || c->kind == AUTH_CLOSE || c->kind == AUTH_LOGIN_ADD ||
        c->kind == AUTH_LOGIN_ISSUE || c->kind == AUTH_SECRETS) {
        return 0;
    }
    if (c->by == 0) {
        return ERR_USER_EMPTY;
    }
    user = users_by_id(u, c->by);
    if (user == nullptr) {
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
        return add_login(u, c, CERTIFICATES_MAX_OF_0_9);
    case AUTH_LOGIN_ISSUE:
        return issue_login(u, c);
    case AUTH_LOGIN_REMOVE:
        return remove_login(u, c);
    case AUTH_SECRETS:
        return record_secrets(u, c);
    case AUTH_LOGINS_END:
        return end_old_logins(u, c);
    default:
        return ERR_AUTH_MANAGEMENT;
    }
}

int kvstore_change_users(struct kvstore *s, const struct auth_change *c)
{
    bool had_users = s->state->users != nullptr;
    struct users *u = own_users(s);
    int rc = check_root(u, c);

    if (rc == 0) {
        rc = carry_out_change(u, c);
    }
    if (rc <= 0 && !had_users) {
        /* Remove the empty struct that own_users has created, so that a change
         * without effect leaves no trace in snapshots. */
        users_unref(u);
        s->state->users = nullptr;
    }
    if (rc > 0) {
        u->revision++;
    }
    if (rc == CHANGE_LOWERS) {
        u->lowered_at = u->revision;
    }
    return rc < 0 ? rc : 0;
}
