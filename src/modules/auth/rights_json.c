/* Prints the list of rights for programs (see rights_list.h). */

#include "src/base/json.h"
#include "src/base/text.h"
#include "src/kv/prefix_rights.h"
#include "src/modules/auth/login_expiry.h"
#include "src/modules/auth/rights_list.h"
#include "src/os/time_text.h"

static const char *const states[] = {
    [LOGIN_VALID] = "valid",
    [LOGIN_EXPIRED] = "expired",
    [LOGIN_OF_DROPPED_SECRET] = "secret_dropped",
};

/* Begin the next element of an array with `text`. */
static void begin_element(struct buf *b, const char *text)
{
    buf_printf(b, "%s%s", b->data[b->len - 1] == '[' ? "" : ",", text);
}

/* Names stored by release 0.4 may not be valid UTF-8, so we escape them. */
static void put_name(struct buf *b, struct bytes name)
{
    AUTO_BUF shown = {};

    text_put_shown(&shown, name);
    (void)json_put_bytes(b, text_is_utf8(name) ? name : buf_bytes(&shown));
}

static void put_time(struct buf *b, const char *name, uint64_t second)
{
    char time[TIME_TEXT_SIZE];

    time_text_print((int64_t)second, time);
    buf_printf(b, second == SECRET_END_S ? ",\"%s\":null" : ",\"%s\":\"%s\"",
               name, time);
}

static void put_right(void *b, const struct permission *p, const char *prefix)
{
    begin_element(b, "{");
    buf_printf(b, "\"read\":%s,\"write\":%s",
               p->right != PERMISSION_WRITE ? "true" : "false",
               p->right != PERMISSION_READ ? "true" : "false");
    if (prefix != nullptr) {
        buf_append_str(b, ",\"prefix\":");
        (void)json_put_text(b, prefix);
        buf_append_byte(b, '}');
        return;
    }
    buf_append_str(b, ",\"key\":\"");
    text_put_base64(b, p->key);
    buf_append_str(b, "\",\"range_end\":\"");
    text_put_base64(b, p->end);
    buf_append_str(b, "\"}");
}

static void put_role(struct buf *b, const struct users *u, struct bytes name)
{
    const struct role *role = users_find_role(u, name);

    begin_element(b, "{\"name\":");
    put_name(b, name);
    buf_append_str(b, ",\"rights\":[");
    if (role != nullptr) {
        prefix_rights_each(role, put_right, b);
    }
    buf_append_str(b, "]}");
}

static void put_file(struct buf *b, const struct rights *r,
                     const struct user *user, const struct user_certificate *c)
{
    begin_element(b, "{");
    buf_printf(b, "\"id\":\"%s\",\"state\":\"%s\",\"needs_attention\":%s",
               user_file_id_of(c->fingerprint).text,
               states[user_certificate_state(r->users, c, r->now_s)],
               expiry_needs_warning(r->users, user, c, r->now_s) ? "true"
                                                                 : "false");
    put_time(b, "issued", c->issued_s);
    put_time(b, "expires", c->end_s);
    buf_append_str(b, ",\"secret\":");
    put_name(b, text_bytes(c->issuer));
    buf_append_byte(b, '}');
}

static void put_password(struct buf *b, const struct users *u,
                         const struct user *user)
{
    buf_printf(b, "{\"state\":\"%s\",\"secret\":",
               !u->are_on ? "users_disabled"
               : user_has_working_password(u, user)
                   ? states[LOGIN_VALID]
                   : states[LOGIN_OF_DROPPED_SECRET]);
    buf_printf(b, user->password_secret == 0 ? "null}" : "\"%s\"}",
               secret_name_of(user->password_secret).text);
}

static void put_user(struct buf *b, const struct rights *r,
                     const struct user *user)
{
    begin_element(b, "{\"name\":");
    put_name(b, user->base.name);
    buf_printf(b, ",\"admin\":%s,\"roles\":[",
               user_is_root(user) ? "true" : "false");
    for (size_t i = 0; i < user->roles.n; i++) {
        put_role(b, r->users, user->roles.items[i]->name);
    }
    buf_append_str(b, "],\"files\":[");
    for (size_t i = 0; i < user->n_certificates; i++) {
        put_file(b, r, user, &user->certificates[i]);
    }
    buf_append_str(b, "],\"password\":");
    if (user->password.len > 0) {
        put_password(b, r->users, user);
    } else {
        buf_append_str(b, "null");
    }
    buf_append_byte(b, '}');
}

/* Data of release 0.9 has no record of its secrets. If it is restored with a
 * new one, only its login files still name the old one. */
static struct secret_set find_dropped_secrets(const struct rights *r)
{
    const struct users *u = r->users;

    if (u == nullptr) {
        return (struct secret_set){};
    }
    struct secret_set dropped = u->secrets.dropped;

    for (size_t i = 0; i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        for (size_t k = 0; k < user->n_certificates; k++) {
            const struct user_certificate *c = &user->certificates[k];

            if (user_certificate_state(u, c, r->now_s) ==
                LOGIN_OF_DROPPED_SECRET) {
                (void)secret_set_add(&dropped,
                                     secret_id_of_name(text_bytes(c->issuer)));
            }
        }
    }
    return dropped;
}

static void put_secrets(struct buf *b, const char *name, struct secret_set set)
{
    buf_printf(b, ",\"%s\":[", name);
    for (size_t i = 0; i < set.n; i++) {
        begin_element(b, "");
        (void)json_put_text(b, secret_name_of(set.ids[i]).text);
    }
    buf_append_byte(b, ']');
}

void rights_put_json(const struct rights *r, struct buf *out)
{
    const struct users *u = r->users;

    buf_printf(out, "{\"users_enabled\":%s",
               u != nullptr && u->are_on ? "true" : "false");
    put_secrets(out, "secrets", r->secrets);
    put_secrets(out, "dropped_secrets", find_dropped_secrets(r));
    buf_append_str(out, ",\"users\":[");
    for (size_t i = 0; u != nullptr && i < u->users.n; i++) {
        put_user(out, r, container_of(u->users.items[i], struct user, base));
    }
    buf_append_str(out, "]}\n");
}
