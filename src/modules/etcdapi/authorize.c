/* Lets a request go ahead, holds it back, or refuses it. method_rights.h says
 * whether the client has the rights for it.
 *
 * We hold a request back while the node is starting. A refusal has etcd's
 * status and text, because clients compare them. */

#include "httpapi/routes.h"
#include "src/modules/etcdapi/internal.h"
#include "src/modules/etcdapi/method_rights.h"

/* --- refusals --- */

struct refusal {
    enum rpc_status status;
    const char *text;
    /* The same error as a reason for cancelling a watch. Like etcd, we format
     * it the way Go prints a gRPC error. */
    const char *of_watch;
};

#define REFUSAL(status_, name_, text_)                                         \
    {status_, "etcdserver: " text_,                                            \
     "rpc error: code = " name_ " desc = etcdserver: " text_}

/* etcd reports a missing login as an invalid argument. At a port that needs a
 * login for everything, we send its text with the status that means 401. */
static bool must_log_in(const struct rpc_call *rpc)
{
    return access_check_login(api_of(rpc)->o.access, &rpc->client) !=
           ACCESS_GRANTED;
}

/* Return the error to send for a verdict. The texts must match etcd's, because
 * clients compare them. */
static const struct refusal *explain(const struct rpc_call *rpc,
                                     enum access_verdict v)
{
    static const struct refusal denied =
        REFUSAL(RPC_PERMISSION_DENIED, "PermissionDenied", "permission denied");
    static const struct refusal not_yet = REFUSAL(
        RPC_UNAVAILABLE, "Unavailable", "users and roles are not known yet");
    static const struct refusal bad_token =
        REFUSAL(RPC_UNAUTHENTICATED, "Unauthenticated", "invalid auth token");
    static const struct refusal outdated =
        REFUSAL(RPC_INVALID_ARGUMENT, "InvalidArgument",
                "revision of auth store is old");
    static const struct refusal busy = REFUSAL(
        RPC_RESOURCE_EXHAUSTED, "ResourceExhausted", "too many requests");
    static const struct refusal nobody =
        REFUSAL(RPC_INVALID_ARGUMENT, "InvalidArgument", "user name is empty");
    static const struct refusal anonymous =
        REFUSAL(RPC_UNAUTHENTICATED, "Unauthenticated", "user name is empty");
    static const struct refusal no_such_user = REFUSAL(
        RPC_FAILED_PRECONDITION, "FailedPrecondition", "user name not found");
    static const struct refusal no_logins =
        REFUSAL(RPC_UNAUTHENTICATED, "Unauthenticated", ACCESS_NO_LOGINS_TEXT);
    static const struct refusal stranger =
        REFUSAL(RPC_UNAUTHENTICATED, "Unauthenticated", ACCESS_STRANGER_TEXT);
    static const struct refusal ended =
        REFUSAL(RPC_UNAUTHENTICATED, "Unauthenticated", ACCESS_ENDED_TEXT);
    static const struct refusal suspended = REFUSAL(
        RPC_UNAVAILABLE, "Unavailable", "this member lacks its access rules");

    return v == ACCESS_DENIED         ? &denied
           : v == ACCESS_SUSPENDED    ? &suspended
           : v == ACCESS_STRANGER     ? &stranger
           : v == ACCESS_ENDED        ? &ended
           : v == ACCESS_NO_LOGINS    ? &no_logins
           : v == ACCESS_NO_SUCH_USER ? &no_such_user
           : v == ACCESS_NOT_YET      ? &not_yet
           : v == ACCESS_PENDING      ? &busy
           : v == ACCESS_OUTDATED     ? &outdated
           : rpc->client.has_token    ? &bad_token
           : must_log_in(rpc)         ? &anonymous
                                      : &nobody;
}

const char *watch_refusal(const struct rpc_call *rpc, struct bytes key,
                          struct bytes end)
{
    enum access_verdict v = method_rights_check_watch(rpc, key, end);
    struct buf why = {};

    if (v == ACCESS_GRANTED) {
        return nullptr;
    }
    access_refuse(api_of(rpc)->o.access, &rpc->client, v,
                  &(struct access_wish){ACCESS_READ, key, end, nullptr}, &why);
    buf_release(&why);
    return explain(rpc, v)->of_watch;
}

/* End a call with the error for the verdict `v`. `wish` may have no right, if
 * we do not know what exactly the request asks for. */
static void refuse(struct rpc_call *rpc, enum access_verdict v,
                   struct access_wish wish)
{
    const struct refusal *r = explain(rpc, v);
    AUTO_BUF why = {};
    char action[64];

    if (wish.right == 0 || wish.right >= ACCESS_MEMBERS) {
        (void)snprintf(action, sizeof(action), "call %s", rpc->method->name);
        wish.action = wish.right == ACCESS_BACKUP
                          ? "take a backup, which contains password hashes"
                          : action;
        wish.right = wish.right == 0 ? ACCESS_WRITE : wish.right;
    }
    access_refuse(api_of(rpc)->o.access, &rpc->client, v, &wish, &why);
    rpc_cancel(rpc);
    rpc->reason = why.len > 0 ? buf_cstr(&why) : nullptr;
    rpc_end(rpc, r->status, r->text);
}

bool permit_large(struct rpc_call *rpc)
{
    enum access_verdict v =
        access_check_known(api_of(rpc)->o.access, &rpc->client);

    if (v == ACCESS_GRANTED || v == ACCESS_NOT_YET) {
        return true; /* permit() decides */
    }
    refuse(rpc, v, (struct access_wish){.right = 0});
    return false;
}

/* --- requests that we check later --- */

/* A request that we will check when the node has finished starting. */
struct later {
    struct call c;
    struct buf message;
    permit_cb *check_cb;
};

static void release_later(struct call *c)
{
    buf_release(&container_of(c, struct later, c)->message);
}

static void check_later(struct call *c)
{
    struct later *l = container_of(c, struct later, c);
    struct rpc_call *rpc = c->rpc;
    AUTO_BUF message = l->message;
    permit_cb *check_cb = l->check_cb;

    l->message = (struct buf){};
    call_drop(c);
    rpc->on_cancel = nullptr;
    if (check_cb(rpc, buf_bytes(&message))) {
        rpc_deliver(rpc, buf_bytes(&message));
    }
}

void permit_after_start(struct rpc_call *rpc, struct bytes message,
                        unsigned needs, permit_cb *check_cb)
{
    struct later *l = call_begin(rpc, sizeof(*l), release_later);

    rpc->on_cancel = call_on_cancel;
    l->check_cb = check_cb;
    buf_append(&l->message, message.data, message.len);
    call_count(&l->c, sizeof(*l) + l->message.cap);
    call_hold(&l->c, needs, check_later);
}

/* --- the decision --- */

/* Check that the client has a login, if the address that it has called needs
 * one. Without this, some methods would serve everybody, as they do in etcd. */
static enum access_verdict check_login(const struct rpc_call *rpc)
{
    const char *method = rpc->method->name;
    bool is_public = strcmp(method, "Authenticate") == 0 ||
                     strcmp(method, "AuthStatus") == 0 ||
                     strcmp(method, "Check") == 0;

    /* If a user's token has expired, each method must refuse it in the way that
     * makes etcd's clients log in again. */
    bool has_users_token =
        access_has_users_on(api_of(rpc)->o.access) && rpc->client.has_token;

    return is_public || has_users_token
               ? ACCESS_GRANTED
               : access_check_login(api_of(rpc)->o.access, &rpc->client);
}

bool permit(struct rpc_call *rpc, struct bytes message)
{
    struct etcdapi *a = api_of(rpc);
    enum access_verdict v = check_login(rpc);

    if (v == ACCESS_GRANTED) {
        v = method_rights_check(rpc, message);
    }
    if (v == ACCESS_GRANTED) {
        return true;
    }
    struct denial denial = {.keys = {}};

    a->denial = &denial;
    (void)method_rights_check(rpc, message);
    a->denial = nullptr;
    refuse(rpc, v, denial.wish);
    buf_release(&denial.keys);
    return false;
}
