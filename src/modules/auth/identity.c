/* Tells a client who we take it for (see identity.h). */

#include "src/modules/auth/identity.h"

#include "src/base/buf.h"
#include "src/base/json.h"
#include "src/modules/auth/access.h"
#include "src/net/http.h"

static bool can_log_in(const struct access *a)
{
    return access_has_users_on(a) || access_has_viewer(a);
}

/* Return whether the client's login is its Authorization header. */
static bool goes_by_header(const struct access *a,
                           const struct access_client *c)
{
    return c->has_token && can_log_in(a);
}

static const char *kind_of(const struct access *a,
                           const struct access_client *c)
{
    if (goes_by_header(a, c)) {
        return access_has_users_on(a) ? "user" : "token";
    }
    return c->certified != NULL ? "certificate" : "none";
}

/* Check the login, whatever its rights are. Unlike other requests, this one
 * also fails for a wrong token where a client needs none. */
static enum access_verdict check(const struct http_gate *gate,
                                 const struct access_client *c)
{
    const struct access *a = gate->access;

    return c->has_token ? access_check_any(a, c, ACCESS_READ)
                        : access_check_login(a, c);
}

static void put_name(struct buf *b, const struct access *a,
                     struct access_client c)
{
    if (goes_by_header(a, &c)) {
        c.certified = NULL; /* its name is not that of the token */
    }
    buf_append_str(b, ",\"name\":");
    (void)json_put_bytes(b, access_name(a, &c));
}

static void respond(void *ctx, struct http_exchange *x,
                    const struct access_client *c, enum access_verdict v)
{
    const struct access *a = ctx;
    struct http_response r = {.content_type = IDENTITY_TYPE,
                              .fields = "Cache-Control: no-store\r\n"};
    struct buf b = {0};

    buf_printf(&b, "{\"kind\":\"%s\"", kind_of(a, c));
    if (v == ACCESS_GRANTED) {
        r.status = 200;
        put_name(&b, a, *c);
        buf_printf(&b, ",\"can_log_in\":%s", can_log_in(a) ? "true" : "false");
    } else {
        r.status = v == ACCESS_NOT_YET || v == ACCESS_SUSPENDED ? 503 : 401;
    }
    buf_append_str(&b, "}\n");
    r.body = buf_bytes(&b);
    http_respond(x, &r);
    buf_release(&b);
}

void identity_answer(const struct http_gate *gate, struct http_exchange *x,
                     const struct http_head *head)
{
    const struct http_guard guard = {gate, check, respond, gate->access};

    http_guard_request(&guard, x, head);
}
