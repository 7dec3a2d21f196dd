/* Compares two sets of users, and changes the earlier one as an administrator
 * would. See removed_logins.h. */

#include "src/backup/removed_logins.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"

#define ROOT text_bytes(ROOT_NAME)

struct removal {
    struct kvstore *store;
    const struct users *later;
    bool spares_root;
    struct buf *out;
};

/* Make a change in the name of root, and return whether it was made. The store
 * refuses to remove root or its role while users are enabled. */
static bool change(const struct removal *r, struct auth_change c)
{
    const struct user *root = users_find(kvstore_users(r->store), ROOT);

    c.by = root == nullptr ? 0 : root->id;
    return kvstore_change_users(r->store, &c) == 0;
}

/* Begin a line such as "anna: a password", up to `what`. */
static void report(const struct removal *r, struct bytes name, const char *what)
{
    buf_append_str(r->out, "\n  ");
    text_put_shown(r->out, name);
    buf_printf(r->out, ": %s", what);
}

/* --- users --- */

static void remove_files(const struct removal *r, const struct user *user,
                         const struct user *later)
{
    for (size_t i = 0; i < user->n_certificates; i++) {
        const struct user_certificate *c = &user->certificates[i];

        if (user_find_certificate(later, c->fingerprint) == nullptr) {
            kvstore_end_certificate(r->store, user->base.name, c->fingerprint);
            report(r, user->base.name, "the file ");
            buf_append_str(r->out, user_file_id_of(c->fingerprint).text);
        }
    }
}

static void remove_password(const struct removal *r, const struct user *user,
                            const struct user *later)
{
    struct bytes name = user->base.name;
    bool is_same = bytes_equal(user->password, later->password);

    /* The restored state may not know which secret the password belongs to. */
    if (user->password.len == 0 ||
        (is_same && user_has_working_password(r->later, later)) ||
        (r->spares_root && bytes_equal(name, ROOT))) {
        return;
    }
    if (change(r, (struct auth_change){.kind = AUTH_USER_PASSWORD,
                                       .name = name})) {
        report(r, name,
               is_same ? "a password, which has ended with its secret"
                       : "a password, which was changed");
    }
}

static void remove_memberships(const struct removal *r, const struct user *user,
                               const struct user *later)
{
    for (size_t i = 0; i < user->roles.n; i++) {
        const struct auth_change c = {.kind = AUTH_USER_REVOKE,
                                      .name = user->base.name,
                                      .role = user->roles.items[i]->name};

        if (!user_has_role(later, c.role) && change(r, c)) {
            report(r, c.name, "the role ");
            text_put_shown(r->out, c.role);
        }
    }
}

static void narrow_user(const struct removal *r, const struct user *user)
{
    struct bytes name = user->base.name;
    const struct user *later = users_find(r->later, name);

    if (later != nullptr) {
        remove_files(r, user, later);
        remove_password(r, user, later);
        remove_memberships(r, user, later);
    } else if (change(r, (struct auth_change){.kind = AUTH_USER_DELETE,
                                              .name = name})) {
        report(r, name, "the whole user");
    }
}

/* --- roles --- */

/* Return whether `right`, which is to read or to write, is part of `p`, and
 * whether the role `later` still grants it for all keys of `p`. */
static bool keeps_right(const struct role *later, const struct permission *p,
                        enum permission_right right)
{
    if (p->right != right && p->right != PERMISSION_BOTH) {
        return false;
    }
    for (size_t i = 0; i < later->n; i++) {
        const struct permission *q = &later->permissions[i];

        if ((q->right == right || q->right == PERMISSION_BOTH) &&
            permission_covers_keys(q, p)) {
            return true;
        }
    }
    return false;
}

static void narrow_permission(const struct removal *r, const struct role *later,
                              const struct permission *p)
{
    bool reads = keeps_right(later, p, PERMISSION_READ);
    bool writes = keeps_right(later, p, PERMISSION_WRITE);
    struct permission lost = *p;
    struct auth_change c = {.kind = AUTH_ROLE_REVOKE,
                            .name = later->base.name,
                            .key = p->key,
                            .range_end = p->end};

    if (p->right == PERMISSION_BOTH && reads != writes) {
        c.kind = AUTH_ROLE_GRANT;
        c.right = reads ? PERMISSION_READ : PERMISSION_WRITE;
        lost.right = reads ? PERMISSION_WRITE : PERMISSION_READ;
    } else if (reads || writes) {
        return;
    }
    if (change(r, c)) {
        report(r, c.name, "the role's right to ");
        permission_put(r->out, &lost);
    }
}

static void narrow_role(const struct removal *r, const struct role *role)
{
    struct bytes name = role->base.name;
    const struct role *later = users_find_role(r->later, name);

    if (later != nullptr) {
        for (size_t i = 0; i < role->n; i++) {
            narrow_permission(r, later, &role->permissions[i]);
        }
    } else if (change(r, (struct auth_change){.kind = AUTH_ROLE_DELETE,
                                              .name = name})) {
        report(r, name, "the whole role");
    }
}

void removed_logins_apply(struct kvstore *s, const struct users *later,
                          bool spares_root, struct buf *out)
{
    const struct removal r = {s, later, spares_root, out};

    if (kvstore_users(s) == nullptr) {
        return;
    }
    /* We go through a copy, because the changes move the store's own lists. */
    struct users *before = users_copy(kvstore_users(s));

    for (size_t i = 0; i < before->users.n; i++) {
        narrow_user(&r,
                    container_of(before->users.items[i], struct user, base));
    }
    for (size_t i = 0; i < before->roles.n; i++) {
        narrow_role(&r,
                    container_of(before->roles.items[i], struct role, base));
    }
    users_unref(before);
}
