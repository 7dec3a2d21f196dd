/* Goal: where a login is required and the node has none, only logging in and
 * health checks pass. While users are enabled, clients without a user get the
 * same result as from etcd. Method: calls of each kind, whose carrier records
 * how they end. */

#include "src/modules/etcdapi/internal.h"
#include "tests/lib/test.h"

static enum rpc_status ended_with;

static void note_end(struct rpc_call *call, enum rpc_status status,
                     const char *text)
{
    (void)call;
    assert_non_null(text);
    ended_with = status;
}

TEST(test_without_logins)
{
    static const struct rpc_carrier carrier = {.end = note_end};
    static const struct {
        const char *method;
        bool is_for_all;
    } cases[] = {{"Authenticate", true}, {"Check", true},
                 {"Put", false},         {"Txn", false},
                 {"LeaseLeases", false}, {"MemberList", false},
                 {"MemberAdd", false},   {"AnyNewMethod", false}};
    struct etcdapi api = {.is_stopping = false};

    api.o.access = access_new(true, NULL);
    for_each_row (i, cases) {
        struct rpc_method method = {.name = cases[i].method};
        struct rpc_call call = {
            .method = &method, .carrier = &carrier, .ctx = &api};

        ended_with = RPC_OK;
        assert_int_equal(permit(&call, (struct bytes){NULL, 0}),
                         cases[i].is_for_all);
        assert_int_equal(ended_with,
                         cases[i].is_for_all ? RPC_OK : RPC_UNAUTHENTICATED);
        call.client.is_at_loopback = true;
        assert_true(permit(&call, (struct bytes){NULL, 0}));
    }
    access_free(api.o.access);
}

/* --- users --- */

static bool yes(void *ctx)
{
    (void)ctx;
    return true;
}

static struct bytes no_name(void *ctx, uint64_t user)
{
    (void)ctx;
    (void)user;
    return (struct bytes){NULL, 0};
}

/* tests/foreign/interop/test_permissions.py compares these results with etcd.
 */
TEST(test_clients_without_a_user)
{
    static const struct rpc_carrier carrier = {.end = note_end};
    static const struct access_users users = {
        .are_known = yes, .are_on = yes, .name = no_name};
    static const struct {
        const char *method;
        enum rpc_status nobody, wrong_token, no_such_user;
    } cases[] = {
        {"Status", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED, RPC_OK},
        {"MemberList", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED, RPC_OK},
        /* etcd would give a lease to a certificate without a user. */
        {"LeaseGrant", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED,
         RPC_PERMISSION_DENIED},
        {"LeaseRevoke", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED,
         RPC_PERMISSION_DENIED},
        {"AuthStatus", RPC_OK, RPC_UNAUTHENTICATED, RPC_OK},
        {"Authenticate", RPC_OK, RPC_OK, RPC_OK},
        /* etcd would answer this one, because it has no operations. */
        {"Txn", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED, RPC_OK},
        {"Put", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED,
         RPC_PERMISSION_DENIED},
        {"Snapshot", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED,
         RPC_FAILED_PRECONDITION},
        {"MemberAdd", RPC_INVALID_ARGUMENT, RPC_UNAUTHENTICATED,
         RPC_FAILED_PRECONDITION},
    };
    struct etcdapi api = {.is_stopping = false};

    api.o.access = access_new(false, NULL);
    access_set_users(api.o.access, &users);
    for_each_row (i, cases) {
        const struct {
            struct access_client client;
            enum rpc_status status;
        } clients[] = {
            {{.user = 0}, cases[i].nobody},
            {{.has_token = true}, cases[i].wrong_token},
            {{.user = ACCESS_USER_UNKNOWN}, cases[i].no_such_user},
        };

        for_each_row (k, clients) {
            struct rpc_method method = {.name = cases[i].method};
            struct rpc_call call = {.method = &method,
                                    .carrier = &carrier,
                                    .ctx = &api,
                                    .client = clients[k].client};

            ended_with = RPC_OK;
            (void)permit(&call, (struct bytes){NULL, 0});
            assert_int_equal(ended_with, clients[k].status);
        }
    }
    access_free(api.o.access);
}
