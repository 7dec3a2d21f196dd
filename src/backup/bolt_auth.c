/* See bolt_auth.h. The messages are those of etcd's authpb, with their field
 * numbers:
 *
 *   Role         name (1), permissions (2): Permission
 *   Permission   right (1), key (2), range_end (3)
 *   User         name (1), hash of the password (2), names of roles (3),
 *                options (4): Options
 *   Options      no_password (1) */

#include "src/backup/bolt_auth.h"

#include "proto/pb_append.h"
#include "proto/pb_wire.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/users.h"
#include "src/backup/revision_key.h"
#include "src/backup/bolt_writer.h"

/* --- saving users and roles in etcd's format --- */

static void encode_role(struct buf *b, const struct role *role)
{
    pb_append_bytes(b, 1, role->base.name);
    for (size_t i = 0; i < role->n; i++) {
        const struct permission *p = &role->permissions[i];
        size_t at = pb_begin_message(b, 2);

        pb_append_u64(b, 1, p->right);
        pb_append_bytes(b, 2, p->key);
        pb_append_bytes(b, 3, p->end);
        pb_end_message(b, at);
    }
}

static void encode_user(struct buf *b, const struct user *user)
{
    size_t at;

    pb_append_bytes(b, 1, user->base.name);
    pb_append_bytes(b, 2, user->password);
    for (size_t i = 0; i < user->roles.n; i++) {
        pb_append_bytes(b, 3, user->roles.items[i]->name);
    }
    at = pb_begin_message(b, 4);
    pb_append_u64(b, 1, user->no_password);
    pb_end_message(b, at);
}

static int save_names(struct bolt_writer *w, const struct names *names,
                      bool are_users)
{
    struct buf value;
    int rc = 0;

    buf_init(&value, BUF_UNLIMITED);
    bolt_writer_use_one_leaf(w);
    for (size_t i = 0; i < names->n && rc == 0; i++) {
        struct named *item = names->items[i];

        buf_reset(&value);
        if (are_users) {
            encode_user(&value, container_of(item, struct user, base));
        } else {
            encode_role(&value, container_of(item, struct role, base));
        }
        rc = bolt_writer_put(w, item->name, buf_bytes(&value));
    }
    buf_release(&value);
    return rc;
}

static int save_settings(struct bolt_writer *w, const struct users *users)
{
    static const char enabled[] = "authEnabled";
    static const char revision[] = "authRevision";
    uint8_t is_on = users->are_on;
    uint8_t number[8];
    int rc = bolt_writer_put(w, text_bytes(enabled), (struct bytes){&is_on, 1});

    put_be(number, users->revision, 8);
    return rc < 0 ? rc
                  : bolt_writer_put(w, text_bytes(revision),
                                    (struct bytes){number, sizeof(number)});
}

int auth_save(struct bolt_writer *w, const char *bucket,
              const struct users *users)
{
    if (users == NULL) {
        return 0;
    }
    if (strcmp(bucket, "auth") == 0) {
        return save_settings(w, users);
    }
    if (strcmp(bucket, "authRoles") == 0) {
        return save_names(w, &users->roles, false);
    }
    return strcmp(bucket, "authUsers") == 0 ? save_names(w, &users->users, true)
                                            : 0;
}

/* --- loading users and roles in etcd's format --- */

static bool add_permission(struct kvstore *store, struct bytes role,
                           struct bytes in)
{
    struct auth_change c = {.kind = AUTH_ROLE_GRANT, .name = role};
    struct pb_reader r = pb_reader_of(in);
    struct pb_field f;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        c.right = f.number == 1 ? f.value : c.right;
        c.key = f.number == 2 && f.wire == PB_BYTES ? f.bytes : c.key;
        c.range_end =
            f.number == 3 && f.wire == PB_BYTES ? f.bytes : c.range_end;
    }
    if (rc == 0) {
        rc = kvstore_change_users(store, &c);
    }
    /* Ignore ranges without a key. Earlier releases of etcd store them, and
     * they permit nothing. */
    return rc == 0 || rc == ERR_AUTH_MANAGEMENT;
}

/* Return the name in the protobuf message of a role or a user. */
static struct bytes name_in(struct bytes value)
{
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;

    return pb_next(&r, &f) > 0 && f.number == 1 && f.wire == PB_BYTES
               ? f.bytes
               : (struct bytes){0};
}

bool auth_load_role(struct kvstore *store, struct bytes value)
{
    struct auth_change c = {.kind = AUTH_ROLE_ADD, .name = name_in(value)};
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;
    int rc = kvstore_change_users(store, &c);

    while (rc == 0 && (rc = pb_next(&r, &f)) > 0) {
        rc = f.number != 2 || (f.wire == PB_BYTES &&
                               add_permission(store, c.name, f.bytes))
                 ? 0
                 : ERR_DAMAGED;
    }
    return rc == 0;
}

static bool has_no_password(struct bytes options)
{
    struct pb_reader r = pb_reader_of(options);
    struct pb_field f;

    return pb_next(&r, &f) > 0 && f.number == 1 && f.value == 1;
}

bool auth_load_user(struct kvstore *store, struct bytes value)
{
    struct auth_change c = {.kind = AUTH_USER_ADD, .name = name_in(value)};
    struct pb_reader r = pb_reader_of(value);
    struct pb_field f;
    int rc;

    while ((rc = pb_next(&r, &f)) > 0) {
        if (f.number == 2 && f.wire == PB_BYTES) {
            c.secret = f.bytes;
        } else if (f.number == 4 && f.wire == PB_BYTES) {
            c.no_password = has_no_password(f.bytes);
        }
    }
    rc = rc < 0 ? rc : kvstore_change_users(store, &c);
    c.kind = AUTH_USER_GRANT;
    r = pb_reader_of(value);
    while (rc == 0 && (rc = pb_next(&r, &f)) > 0) {
        c.role =
            f.number == 3 && f.wire == PB_BYTES ? f.bytes : (struct bytes){0};
        rc = c.role.len > 0 ? kvstore_change_users(store, &c) : 0;
    }
    return rc == 0;
}
