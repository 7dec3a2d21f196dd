/* Goal: calls are counted by method and status. Method: calls that begin and
 * end, and the lines of the page. */

#include "src/modules/etcdapi/call_metrics.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

static void expect_line(struct buf *b, const char *line)
{
    char whole[300];

    (void)snprintf(whole, sizeof(whole), "\n%s\n", line);
    assert_contains(buf_cstr(b), whole);
}

/* The first failure must be an increase for Prometheus, so the metric of each
 * status exists before. */
TEST(test_calls)
{
    const struct rpc_method kv[] = {{.name = "Range"}, {.name = NULL}};
    const struct rpc_method watch[] = {
        {.name = "Watch", .takes_many = true, .sends_many = true},
        {.name = NULL}};
    const struct rpc_service services[] = {
        {"etcdserverpb.KV", kv}, {"etcdserverpb.Watch", watch}, {NULL, NULL}};
    const struct rpc_call read = {.service = services[0].name, .method = kv};
    const struct rpc_call stream = {.service = services[1].name,
                                    .method = watch};
    struct call_metrics m;
    struct buf b = {0};

    call_metrics_init(&m, services);
    m.traffic = (struct rpc_traffic){.received = 20, .sent = 21};
    call_metrics_begin(&m, &read);
    call_metrics_end(&m, &read, RPC_OK, 5);
    call_metrics_end(&m, &read, RPC_OK, 5);
    call_metrics_end(&m, &read, RPC_OUT_OF_RANGE, 5);
    call_metrics_begin(&m, &stream);
    call_metrics_put(&m, &b);
    expect_line(&b, "grpc_server_started_total{grpc_method=\"Range\","
                    "grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"} 1");
    expect_line(&b, "grpc_server_started_total{grpc_method=\"Watch\","
                    "grpc_service=\"etcdserverpb.Watch\","
                    "grpc_type=\"bidi_stream\"} 1");
    expect_line(&b, "grpc_server_handled_total{grpc_code=\"OK\","
                    "grpc_method=\"Range\",grpc_service=\"etcdserverpb.KV\","
                    "grpc_type=\"unary\"} 2");
    expect_line(&b, "grpc_server_handled_total{grpc_code=\"OutOfRange\","
                    "grpc_method=\"Range\",grpc_service=\"etcdserverpb.KV\","
                    "grpc_type=\"unary\"} 1");
    expect_line(&b, "grpc_server_handled_total{grpc_code=\"Unavailable\","
                    "grpc_method=\"Range\",grpc_service=\"etcdserverpb.KV\","
                    "grpc_type=\"unary\"} 0");
    expect_line(&b, "grpc_server_handling_seconds_sum{grpc_method=\"Range\","
                    "grpc_service=\"etcdserverpb.KV\",grpc_type=\"unary\"} "
                    "0.000000015");
    expect_line(&b, "etcd_network_client_grpc_received_bytes_total 20");
    expect_line(&b, "etcd_network_client_grpc_sent_bytes_total 21");
    call_metrics_release(&m);
    buf_release(&b);
}
