/* Compares two sets of users, and repeats the removals between them in a store,
 * as an administrator would. See removed_logins.h. */

#include "src/backup/removed_logins.h"

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"

#define ROOT text_bytes(ROOT_NAME)

struct removal {
    struct kvstore *store;
    const struct users *earlier;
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

/* One user in the store, and at both ends of the period. If the period did not
 * have the user, that is an empty one, with no login and no role. */
struct versions {
    const struct user *own;
    const struct user *earlier;
    const struct user *later;
};

static bool is_dropped(const struct users *u, uint64_t secret)
{
    return u != nullptr && secret_set_has(&u->secrets.dropped, secret);
}

/* Return whether the file has ended with its secret during the period. It would
 * work again if the restored cluster were given that secret. */
static bool has_lost_secret(const struct removal *r, const struct user *later,
                            const struct user_certificate *c)
{
    if (user_certificate_state(kvstore_users(r->store), c, 0) ==
        LOGIN_OF_DROPPED_SECRET) {
        return false;
    }
    if (user_find_certificate(later, c->fingerprint) == nullptr) {
        return is_dropped(r->later, secret_id_of_name(text_bytes(c->issuer)));
    }
    return user_certificate_state(r->later, c, 0) == LOGIN_OF_DROPPED_SECRET;
}

static void remove_files(const struct removal *r, const struct versions *v)
{
    struct bytes name = v->own->base.name;

    for (size_t i = 0; i < v->own->n_certificates; i++) {
        const struct user_certificate *c = &v->own->certificates[i];
        bool is_removed =
            user_find_certificate(v->earlier, c->fingerprint) != nullptr &&
            user_find_certificate(v->later, c->fingerprint) == nullptr;

        if (is_removed || has_lost_secret(r, v->later, c)) {
            kvstore_end_certificate(r->store, name, c->fingerprint);
            report(r, name, "the file ");
            buf_append_str(r->out, user_file_id_of(c->fingerprint).text);
            buf_append_str(
                r->out, is_removed ? "" : ", which has ended with its secret");
        }
    }
}

static void remove_password(const struct removal *r, const struct versions *v)
{
    struct bytes name = v->own->base.name;

    if (v->own->password.len == 0 ||
        (r->spares_root && bytes_equal(name, ROOT))) {
        return;
    }
    bool is_same = bytes_equal(v->own->password, v->later->password);
    bool is_changed = !is_same && v->earlier->password.len > 0 &&
                      !bytes_equal(v->earlier->password, v->later->password);
    /* The restored state may not know which secret the password belongs to. */
    bool has_ended = is_same ? !user_has_working_password(r->later, v->later)
                             : is_dropped(r->later, v->own->password_secret);

    if ((is_changed || has_ended) &&
        change(r, (struct auth_change){.kind = AUTH_USER_PASSWORD,
                                       .name = name})) {
        report(r, name,
               is_changed ? "a password, which was changed"
                          : "a password, which has ended with its secret");
    }
}

static void remove_memberships(const struct removal *r,
                               const struct versions *v)
{
    for (size_t i = 0; i < v->own->roles.n; i++) {
        const struct auth_change c = {.kind = AUTH_USER_REVOKE,
                                      .name = v->own->base.name,
                                      .role = v->own->roles.items[i]->name};

        if (user_has_role(v->earlier, c.role) &&
            !user_has_role(v->later, c.role) && change(r, c)) {
            report(r, c.name, "the role ");
            text_put_shown(r->out, c.role);
        }
    }
}

static void narrow_user(const struct removal *r, const struct user *user)
{
    struct bytes name = user->base.name;
    const struct user nobody = {};
    const struct user *earlier = users_find(r->earlier, name);
    const struct user *later = users_find(r->later, name);
    const struct versions v = {.own = user,
                               .earlier =
                                   earlier != nullptr ? earlier : &nobody,
                               .later = later != nullptr ? later : &nobody};

    if (earlier == nullptr || later != nullptr) {
        remove_files(r, &v);
        remove_password(r, &v);
        remove_memberships(r, &v);
    } else if (change(r, (struct auth_change){.kind = AUTH_USER_DELETE,
                                              .name = name})) {
        report(r, name, "the whole user");
    }
}

/* --- roles --- */

/* `right` is to read or to write. */
static bool grants(const struct permission *p, enum permission_right right)
{
    return p->right == right || p->right == PERMISSION_BOTH;
}

/* Return whether `role` grants `right` for all keys of `p`. */
static bool covers(const struct role *role, const struct permission *p,
                   enum permission_right right)
{
    for (size_t i = 0; i < role->n; i++) {
        const struct permission *q = &role->permissions[i];

        if (grants(q, right) && permission_covers_keys(q, p)) {
            return true;
        }
    }
    return false;
}

static bool overlap(const struct permission *a, const struct permission *b)
{
    return key_is_in_range(a->key, b->key, b->end) ||
           key_is_in_range(b->key, a->key, a->end);
}

/* Return whether `right` is part of `p`, and may stay. It may not if the role
 * has lost it for any key of `p` between `earlier` and `later`. */
static bool keeps_right(const struct role *earlier, const struct role *later,
                        const struct permission *p, enum permission_right right)
{
    if (!grants(p, right)) {
        return false;
    }
    for (size_t i = 0; i < earlier->n; i++) {
        const struct permission *q = &earlier->permissions[i];

        if (grants(q, right) && overlap(p, q) && !covers(later, q, right)) {
            return covers(later, p, right);
        }
    }
    return true;
}

static void narrow_permission(const struct removal *r,
                              const struct role *earlier,
                              const struct role *later,
                              const struct permission *p)
{
    bool reads = keeps_right(earlier, later, p, PERMISSION_READ);
    bool writes = keeps_right(earlier, later, p, PERMISSION_WRITE);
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
    const struct role *earlier = users_find_role(r->earlier, name);
    const struct role *later = users_find_role(r->later, name);

    if (earlier == nullptr) {
        return;
    }
    if (later != nullptr) {
        for (size_t i = 0; i < role->n; i++) {
            narrow_permission(r, earlier, later, &role->permissions[i]);
        }
    } else if (change(r, (struct auth_change){.kind = AUTH_ROLE_DELETE,
                                              .name = name})) {
        report(r, name, "the whole role");
    }
}

void removed_logins_apply(struct kvstore *s, struct users_period period,
                          bool spares_root, struct buf *out)
{
    const struct removal r = {s, period.earlier, period.later, spares_root,
                              out};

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
