/* `raftexample user grant` and `raftexample user revoke` change the rights of a
 * user, and so of all its logins.
 *
 * We use etcd's calls, which change one permission at a time. Each step only
 * moves towards the goal, so an interrupted command can be repeated. */

#include <stdio.h>

#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/cli/cluster/user_calls.h"
#include "src/cli/cluster/user_members.h"
#include "src/cli/cluster/user_rights.h"
#include "src/cli/commands.h"
#include "src/kv/prefix_rights.h"

struct change {
    const struct command_line *c;
    struct user_rights named; /* by the flags */
    struct user_rights held;
};

/* --- requests --- */

static const char *own_role_of(const struct change *ch)
{
    return (const char *)ch->held.own->base.name.data;
}

/* Close the request in `body`, send it, and release it. */
static int send_request(const struct change *ch, const char *method,
                        struct buf *body, struct errmsg *em)
{
    enum refusal why;

    buf_append_byte(body, '}');
    int rc = user_post(ch->c, method, body, &why, em);

    buf_release(body);
    return rc;
}

static int set_membership(const struct change *ch, const char *role,
                          bool is_member, struct errmsg *em)
{
    struct buf body = {};

    user_begin_request(&body, is_member ? "user" : "name", ch->c->words[1]);
    buf_append_str(&body, ",\"role\":");
    (void)json_put_text(&body, role);
    return send_request(ch, is_member ? "user/grant" : "user/revoke", &body,
                        em);
}

/* A role of this name may be left over from an earlier user, whose permissions
 * must not return. */
static int create_own_role(const struct change *ch, struct errmsg *em)
{
    enum refusal why;
    int rc =
        user_post_name(ch->c, "role/delete", "role", own_role_of(ch), &why, em);

    if (rc == 0 || why == REFUSAL_NO_ROLE) {
        rc = user_post_name(ch->c, "role/add", "name", own_role_of(ch), &why,
                            em);
    }
    return rc < 0 ? rc : set_membership(ch, own_role_of(ch), true, em);
}

static int add_permission(const struct change *ch, const struct permission *p,
                          struct errmsg *em)
{
    struct buf body = {};

    user_begin_request(&body, "name", own_role_of(ch));
    buf_append_str(&body, ",\"perm\":");
    user_rights_put_json(&body, p);
    return send_request(ch, "role/grant", &body, em);
}

static int remove_permission(const struct change *ch,
                             const struct permission *p, struct errmsg *em)
{
    struct buf body = {};

    user_begin_request(&body, "role", own_role_of(ch));
    json_field_put_base64(&body, ",", "key", p->key);
    json_field_put_base64(&body, ",", "range_end", p->end);
    return send_request(ch, "role/revoke", &body, em);
}

/* Return the permission of the own role in `r` for the keys of `p`, or NULL. */
static const struct permission *permission_in(const struct user_rights *r,
                                              const struct permission *p)
{
    bool is_there;
    size_t pos = role_find_permission(r->own, p, &is_there);

    return is_there ? &r->own->permissions[pos] : nullptr;
}

/* --- granting --- */

static int grant(struct change *ch, struct errmsg *em)
{
    const struct role *named = ch->named.own;
    int rc =
        named->n > 0 && !ch->held.has_own_role ? create_own_role(ch, em) : 0;

    for (size_t i = 0; rc == 0 && i < named->n; i++) {
        struct permission p = named->permissions[i];
        const struct permission *old = permission_in(&ch->held, &p);

        /* etcd's call replaces the right for a range, but we only add. */
        if (old != nullptr && old->right != p.right) {
            p.right = PERMISSION_BOTH;
        }
        if (old == nullptr || old->right != p.right) {
            rc = add_permission(ch, &p, em);
        }
    }
    return rc == 0 && ch->named.is_admin && !ch->held.is_admin
               ? set_membership(ch, ROOT_NAME, true, em)
               : rc;
}

/* --- revoking --- */

/* Copy the user's rights to *rest, except for those that the flags name.
 * Returns false if that would split a right, which happens if the user has /web
 * and the flags name only /web/. */
static bool find_rest(const struct change *ch, struct user_rights *rest)
{
    bool is_whole = true;

    *rest = (struct user_rights){
        .is_admin = ch->held.is_admin && !ch->named.is_admin,
        .roles = users_copy(ch->held.roles),
    };
    rest->own = role_by_name(rest->roles, ch->held.own->base.name, nullptr);
    /* The key /web is sorted before the folder /web/. So if the flags name
     * both, the key is gone when we come to the folder. */
    for (size_t i = 0; i < ch->named.own->n; i++) {
        struct permission p = ch->named.own->permissions[i];
        bool is_there;
        size_t pos = role_find_permission(rest->own, &p, &is_there);

        if (!is_there || rest->own->permissions[pos].right != p.right) {
            continue;
        }
        users_remove_permission(rest->roles, rest->own, pos);
        const struct permission *key = prefix_rights_key_of(rest->own, &p);

        if (key != nullptr && key->right == p.right) {
            is_whole = false;
        } else if (key != nullptr && key->right == PERMISSION_READ) {
            /* --read /web shares this permission with --write /web/. */
            p.right = PERMISSION_READ;
            users_widen_role(rest->roles, rest->own, &p);
        }
    }
    return is_whole;
}

/* Return whether the user has some part of each right in `list`. An interrupted
 * command may have revoked the other part. */
static bool holds_each(const struct change *ch, const struct prefix_list *list,
                       enum permission_right right)
{
    bool holds_all = true;

    for (size_t i = 0; i < list->n; i++) {
        AUTO(user_rights_release) struct user_rights one = {};
        bool holds_part = false;

        user_rights_init(&one, ch->c);
        prefix_rights_add(one.roles, one.own, list->items[i], right);
        for (size_t k = 0; k < one.own->n; k++) {
            const struct permission *p =
                permission_in(&ch->held, &one.own->permissions[k]);

            holds_part |= p != nullptr && p->right == right;
        }
        holds_all &= holds_part;
    }
    return holds_all;
}

static int refuse_revocation(const struct change *ch, struct errmsg *em)
{
    AUTO_BUF line = {};

    buf_printf(&line, "%s has:", ch->c->words[1]);
    user_rights_put(&line, &ch->held);
    (void)fprintf(stderr, "%s\n", buf_cstr(&line));
    return errmsg_text(em, ERR_REFUSED,
                       "nothing was revoked, because the user lacks a right "
                       "that you name: write each as in the line above. For a "
                       "role, use etcdctl user revoke-role");
}

static int revoke_rights(struct change *ch, struct errmsg *em)
{
    const struct role *held = ch->held.own;
    AUTO(user_rights_release) struct user_rights rest = {};
    int rc = 0;

    if (!find_rest(ch, &rest) ||
        !holds_each(ch, &ch->c->reads, PERMISSION_READ) ||
        !holds_each(ch, &ch->c->writes, PERMISSION_BOTH) ||
        (ch->named.is_admin && !ch->held.is_admin)) {
        return refuse_revocation(ch, em);
    }
    for (size_t i = 0; rc == 0 && i < held->n; i++) {
        const struct permission *p = &held->permissions[i];
        const struct permission *left = permission_in(&rest, p);

        if (left == nullptr) {
            rc = remove_permission(ch, p, em);
        } else if (left->right != p->right) {
            rc = add_permission(ch, left, em); /* this replaces `p` */
        }
    }
    /* This comes last, because we may be logged in as this very user. */
    return rc == 0 && ch->named.is_admin
               ? set_membership(ch, ROOT_NAME, false, em)
               : rc;
}

/* --- both commands --- */

static void print_rights(const char *title, const struct user_rights *r)
{
    AUTO_BUF line = {};

    buf_append_str(&line, title);
    user_rights_put(&line, r);
    (void)puts(buf_cstr(&line));
}

static int check_arguments(const struct command_line *c, bool adds,
                           struct errmsg *em)
{
    if (strcmp(c->words[1], ROOT_NAME) == 0) {
        return errmsg_text(em, ERR_USAGE, "root always has all rights");
    }
    if (c->reads.n + c->writes.n == 0 && !c->admin) {
        return errmsg_text(em, ERR_USAGE,
                           "name the rights with --read PREFIX, --write PREFIX "
                           "or --admin");
    }
    return user_rights_check_flags(c, adds, em);
}

/* A revocation can change less than its author thinks. A script looks only at
 * our status, so we must fail then, although the named rights are gone. */
static int check_remaining_access(const struct change *ch, struct errmsg *em)
{
    AUTO(user_rights_release) struct user_rights rest = {};

    (void)find_rest(ch, &rest);
    for (size_t i = 0; i < ch->named.own->n; i++) {
        if (user_rights_cover(&rest, &ch->named.own->permissions[i])) {
            return errmsg_text(em, ERR_REFUSED,
                               "the rights that you have named are gone, but "
                               "another right of %s still opens their keys: to "
                               "close them, revoke that one, too",
                               ch->c->words[1]);
        }
    }
    return 0;
}

static void report(const struct change *ch, bool adds)
{
    AUTO(user_rights_release) struct user_rights after = {};

    if (adds) {
        after = (struct user_rights){.is_admin = ch->held.is_admin ||
                                                 ch->named.is_admin,
                                     .roles = users_copy(ch->held.roles)};
        after.own = role_by_name(after.roles, ch->held.own->base.name, nullptr);
        for (size_t i = 0; i < ch->named.own->n; i++) {
            users_widen_role(after.roles, after.own,
                             &ch->named.own->permissions[i]);
        }
    } else {
        (void)find_rest(ch, &after);
    }
    (void)printf("the rights of %s, and so of all its credentials:\n",
                 ch->c->words[1]);
    print_rights("  before:", &ch->held);
    print_rights("  now:   ", &after);
}

static int run_change(const struct command_line *c, bool adds,
                      struct errmsg *em)
{
    struct change ch = {.c = c};
    struct user_members members = {};
    int rc = check_arguments(c, adds, em);

    if (rc < 0) {
        return rc;
    }
    user_rights_of_flags(&ch.named, c);
    rc = user_rights_read(&ch.held, c, em);
    if (rc == 0 && !ch.held.exists) {
        rc = user_report_missing(c, em);
    }
    rc = rc < 0 ? rc : user_members_find(c, &members, em);
    if (rc == 0) {
        rc = adds ? grant(&ch, em) : revoke_rights(&ch, em);
    }
    if (rc == 0) {
        report(&ch, adds);
        (void)user_members_await(c, &members, !adds);
        rc = adds ? 0 : check_remaining_access(&ch, em);
    }
    user_members_release(&members);
    user_rights_release(&ch.named);
    user_rights_release(&ch.held);
    return rc;
}

int user_grant(const struct command_line *c, struct errmsg *em)
{
    return run_change(c, true, em);
}

int user_revoke(const struct command_line *c, struct errmsg *em)
{
    return run_change(c, false, em);
}
