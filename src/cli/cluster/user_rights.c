/* See user_rights.h. We keep the roles in the store's own structs, so that we
 * sort and compare permissions just as the cluster does. */

#include "src/cli/cluster/user_rights.h"

#include "src/base/alloc.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/cluster/user_calls.h"
#include "src/cli/common/key_prefix.h"
#include "src/client/cluster_calls.h"
#include "src/kv/prefix_rights.h"

static struct role *role_named(struct user_rights *r, const char *name)
{
    size_t pos;

    if (role_by_name(r->roles, text_bytes(name), &pos) == nullptr) {
        users_insert_role(r->roles, pos, text_bytes(name));
    }
    return role_by_name(r->roles, text_bytes(name), nullptr);
}

static const struct role *role_at(const struct user_rights *r, size_t i)
{
    return container_of(r->roles->roles.items[i], struct role, base);
}

void user_rights_init(struct user_rights *r, const struct command_line *c)
{
    AUTO_FREE char *name = xasprintf(OWN_ROLE_PREFIX "%s", c->words[1]);

    *r = (struct user_rights){.roles = users_new()};
    r->own = role_named(r, name);
}

void user_rights_release(struct user_rights *r)
{
    users_unref(r->roles);
}

/* --- from the flags --- */

static int check_prefixes(const struct prefix_list *list, bool grants,
                          struct errmsg *em)
{
    for (size_t i = 0; i < list->n; i++) {
        const char *prefix = list->items[i];
        const char *star = strchr(prefix, '*');

        if (grants && strcmp(prefix, "/") == 0) {
            return errmsg_text(
                em, ERR_USAGE,
                "/ alone may come from an empty variable, so nothing was "
                "granted: for all keys, write '" KEY_PREFIX_ALL "'");
        }
        if (star != nullptr && star[1] != '\0') {
            return errmsg_text(em, ERR_USAGE,
                               "%s: a * can only be at the end of a prefix",
                               prefix);
        }
        if (prefix[0] == '-' || strstr(prefix, ",/") != nullptr) {
            return errmsg_text(em, ERR_USAGE,
                               "%s: write one prefix, such as /shop/, after "
                               "each --read and --write",
                               prefix);
        }
    }
    return 0;
}

int user_rights_check_flags(const struct command_line *c, bool grants,
                            struct errmsg *em)
{
    int rc = check_prefixes(&c->reads, grants, em);

    return rc < 0 ? rc : check_prefixes(&c->writes, grants, em);
}

void user_rights_of_flags(struct user_rights *r, const struct command_line *c)
{
    user_rights_init(r, c);
    r->is_admin = c->admin;
    for (size_t i = 0; i < c->reads.n; i++) {
        prefix_rights_add(r->roles, r->own, c->reads.items[i], PERMISSION_READ);
    }
    for (size_t i = 0; i < c->writes.n; i++) {
        prefix_rights_add(r->roles, r->own, c->writes.items[i],
                          PERMISSION_BOTH);
    }
}

/* --- from the cluster --- */

/* Ask for the user or the role `name`. *out is NULL if there is none. */
static int get(const struct command_line *c, const char *target,
               const char *field, const char *name,
               const ProtobufCMessageDescriptor *d, void *out,
               struct errmsg *em)
{
    AUTO_BUF body = {};
    AUTO(http_answer_release) struct http_answer a = {};

    user_begin_request(&body, field, name);
    buf_append_byte(&body, '}');
    const struct http_call call = {
        .method = "POST", .target = target, .body = buf_cstr(&body)};
    int rc = cluster_call(&c->to, &call, &a, em);

    if (rc == 0) {
        rc = cluster_read_answer(&c->to, buf_bytes(&a.body), d, out, em);
    } else if (a.refusal == REFUSAL_NO_USER || a.refusal == REFUSAL_NO_ROLE) {
        rc = 0;
    }
    return rc;
}

static struct bytes bytes_of(ProtobufCBinaryData data)
{
    return data.len == 0 ? text_bytes("") : (struct bytes){data.data, data.len};
}

static int read_role(struct user_rights *r, const struct command_line *c,
                     const char *name, struct errmsg *em)
{
    Etcd__AuthRoleGetResponse *got = nullptr;
    struct role *role = role_named(r, name);
    int rc = get(c, "/v3/auth/role/get", "role", name,
                 &etcd__auth_role_get_response__descriptor, &got, em);

    r->has_own_role |= role == r->own;
    for (size_t i = 0; got != nullptr && i < got->n_perm; i++) {
        const Etcd__Permission *p = got->perm[i];

        users_widen_role(r->roles, role,
                         &(struct permission){bytes_of(p->key),
                                              bytes_of(p->range_end),
                                              (uint64_t)p->permtype});
    }
    cluster_free(got);
    return rc;
}

int user_rights_read(struct user_rights *r, const struct command_line *c,
                     struct errmsg *em)
{
    Etcd__AuthRolesResponse *got = nullptr;
    int rc = get(c, "/v3/auth/user/get", "name", c->words[1],
                 &etcd__auth_roles_response__descriptor, &got, em);

    user_rights_init(r, c);
    r->exists = got != nullptr;
    for (size_t i = 0; got != nullptr && rc == 0 && i < got->n_roles; i++) {
        if (strcmp(got->roles[i], ROOT_NAME) == 0) {
            r->is_admin = true;
        } else {
            rc = read_role(r, c, got->roles[i], em);
        }
    }
    cluster_free(got);
    return rc;
}

/* --- comparing --- */

bool user_rights_has_any(const struct user_rights *r)
{
    return r->is_admin || r->own->n > 0;
}

static bool role_covers(const struct role *role, const struct permission *p)
{
    for (size_t i = 0; i < role->n; i++) {
        const struct permission *q = &role->permissions[i];

        if ((q->right == p->right || q->right == PERMISSION_BOTH) &&
            permission_covers_keys(q, p)) {
            return true;
        }
    }
    return false;
}

bool user_rights_cover(const struct user_rights *r, const struct permission *p)
{
    bool is_covered = r->is_admin;

    for (size_t i = 0; i < r->roles->roles.n; i++) {
        is_covered |= role_covers(role_at(r, i), p);
    }
    return is_covered;
}

/* --- printing --- */

static void put_right(void *b, const struct permission *p, const char *prefix)
{
    if (prefix != nullptr) {
        prefix_rights_put_flag(b, p->right, prefix);
        return;
    }
    buf_append_str(b, " (");
    permission_put(b, p);
    buf_append_byte(b, ')');
}

void user_rights_put(struct buf *b, const struct user_rights *r)
{
    size_t begin = b->len;

    buf_append_str(b, r->is_admin ? " --admin" : "");
    prefix_rights_each(r->own, put_right, b);
    for (size_t i = 0; i < r->roles->roles.n; i++) {
        if (role_at(r, i) != r->own) {
            buf_append_str(b, b->len == begin ? " the role " : ", the role ");
            text_put_quoted(b, role_at(r, i)->base.name);
            buf_append_str(b, role_at(r, i)->n > 0 ? " with" : "");
            prefix_rights_each(role_at(r, i), put_right, b);
        }
    }
    buf_append_str(b, b->len == begin ? " no rights" : "");
}

struct flag_list {
    struct buf *out;
    const struct role *covering;
};

static void put_uncovered(void *arg, const struct permission *p,
                          const char *prefix)
{
    const struct flag_list *list = arg;

    if (prefix != nullptr && !role_covers(list->covering, p)) {
        prefix_rights_put_flag(list->out, p->right, prefix);
    }
}

void user_rights_put_flags(struct buf *b, const struct user_rights *r,
                           const struct user_rights *others)
{
    buf_append_str(b, r->is_admin && !others->is_admin ? " --admin" : "");
    prefix_rights_each(r->own, put_uncovered,
                       &(struct flag_list){b, others->own});
}

void user_rights_put_json(struct buf *b, const struct permission *p)
{
    buf_printf(b, "{\"permType\":\"%s\"",
               p->right == PERMISSION_READ ? "READ" : "READWRITE");
    json_field_put_base64(b, ",", "key", p->key);
    json_field_put_base64(b, ",", "range_end", p->end);
    buf_append_byte(b, '}');
}
