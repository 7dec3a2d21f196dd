/* The startup server keeps our ports open while the process has
 * no raft node (see autopilot.h). It answers health checks, /raft/seat and
 * `raftexample init`, and tells everybody else what we are waiting for.
 *
 * This file also adds that reason to /status, /metrics and /readyz once the
 * real server is running. */

#include "src/modules/autopilot/autopilot.h"

#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/modules/init/request.h"
#include "src/modules/pages/health.h"
#include "src/modules/pages/metrics_page.h"
#include "src/modules/pages/startup_page.h"
#include "src/rpc/gateway.h"
#include "src/rpc/http2.h"
#include "src/server/metric_text.h"
#include "src/diagnosis/status_survey.h"
#include "transport/headers.h"

static void put_arriving(const struct autopilot *g, struct buf *body)
{
    const char *urls[MEMBERS_MAX];
    size_t n = supervisor_arriving(g->waiting, urls);

    buf_append_str(body, ",\"arriving\":[");
    for (size_t i = 0; i < n; i++) {
        buf_printf(body, "%s{\"name\":", i == 0 ? "" : ",");
        (void)json_put_text(body, seat_list_name(&g->list, urls[i]));
        buf_append_str(body, ",\"url\":");
        (void)json_put_text(body, urls[i]);
        buf_append_byte(body, '}');
    }
    buf_append_byte(body, ']');
}

void autopilot_put_status(void *own, struct buf *body)
{
    const struct autopilot *g = own;
    struct buf list = {};

    seat_list_print(&g->list, &list);
    buf_append_str(body, ",\"list\":");
    (void)json_put_text(body, buf_cstr(&list));
    buf_release(&list);
    buf_append_str(body, ",\"seat\":");
    (void)json_put_text(body, g->url);
    if (g->net != nullptr) {
        put_arriving(g, body);
    }
    buf_printf(body, ",\"vacant\":%zu,\"cause\":\"%s\",\"waits_for\":",
               supervisor_vacant(g->waiting),
               waiting_cause_word(g->status->cause));
    (void)json_put_text(body, g->status->reason);
}

void autopilot_put_metrics(void *own, struct buf *body)
{
    const struct autopilot *g = own;

    metric_head(body, "raftexample_waiting", "gauge",
                "Whether this node waits, and for what.");
    buf_printf(body, "raftexample_waiting{for=\"%s\"} %d\n",
               waiting_cause_word(g->status->cause),
               g->status->cause != CAUSE_NONE);
    metric_put(body, "raftexample_lists_differ", "gauge",
               "Whether another node has a different --members.",
               g->status->lists_differ);
    metric_head(
        body, "raftexample_replacements_total", "counter",
        "How often this leader has replaced the member with this name.");
    for (size_t i = 0; g->net != nullptr && i < g->list.n; i++) {
        buf_append_str(body, "raftexample_replacements_total{");
        metric_put_label(body, "name", g->list.items[i].name);
        buf_printf(body, "} %" PRIu64 "\n",
                   supervisor_replacements(g->waiting, g->list.items[i].url));
    }
}

/* The operator may be able to reach only one node. That node knows the state of
 * its cluster's members, but this is not enough. A node with conflicting data
 * is often not a member, and a process that is still waiting has no cluster. So
 * we also pass on what the other nodes say in their reports. */
void autopilot_add_listed(void *ctx, struct survey *s)
{
    const struct autopilot *g = ctx;

    survey_add_node(s, seat_list_name(&g->list, g->url), g->url,
                    survey_wait_of(g->status->reason,
                                   waiting_cause_word(g->status->cause)));
    /* While the data is loading, we run on a second thread, which must not send
     * requests. */
    for (size_t i = 0; i < g->list.n && g->net != nullptr; i++) {
        const struct seat *seat = &g->list.items[i];
        const struct seat_report *r =
            supervisor_report_of(g->waiting, seat->url, &s->is_asking_listed);

        if (r == nullptr) {
            continue;
        }
        /* The report of release 0.9 has no reason. Such a node must not pass
         * for one that serves. */
        const char *why =
            r->reason[0] == '\0' && r->state != SEAT_RUNNING
                ? "it waits, and raftexample status at its own URL shows why"
                : r->reason;

        survey_add_node(s, seat->name, seat->url,
                        survey_wait_of(why, r->cause));
    }
}

/* Append a JSON object that says why we are not serving. It combines the fields
 * of /status, /health and an etcd error, so it can answer any of them. */
static void put_unhealthy(struct autopilot *g, struct buf *b)
{
    buf_append_str(b, "{\"health\":\"false\",\"healthy\":false,\"reason\":");
    (void)json_put_text(b, g->status->reason);
    buf_printf(b, ",\"code\":%d,\"message\":", RPC_UNAVAILABLE);
    (void)json_put_text(b, g->status->reason);
    autopilot_put_status(g, b);
    buf_append_str(b, "}\n");
}

/* Answer /readyz while we are waiting for something, and /health while that
 * depends on the data of a certain node. In all other cases we return 0, and
 * the usual handlers answer. */
int autopilot_readyz(void *own, enum module_port, struct bytes path,
                     struct buf *body, const char **type)
{
    const struct autopilot *g = own;

    if (body != nullptr && text_is(path, "/health") &&
        (g->status->cause == CAUSE_CONFLICT ||
         g->status->cause == CAUSE_ABSENT)) {
        put_unhealthy(own, body);
        *type = "application/json";
        return 503;
    }
    if (body == nullptr || g->status->cause == CAUSE_NONE ||
        !text_is(text_cut(&path, '?'), "/readyz")) {
        return 0;
    }
    bool is_ready =
        g->status->awaits_later && health_has(path, "ordered", nullptr);

    *type = "text/plain; charset=utf-8";
    buf_printf(body, is_ready ? "ok\n" : "[-]seat failed: %s\n",
               g->status->reason);
    return is_ready ? 200 : 503;
}

static const char *reason(void *ctx)
{
    return ((struct autopilot *)ctx)->status->reason;
}

/* Choose the text for a 503 response. Other members log only the start of that
 * text, which could cut a suggested command in half. So if our reason is long,
 * we refer them to `raftexample status` instead. */
static const char *reason_for(const struct autopilot *g, struct bytes path)
{
    if (text_starts_with(path, "/raft") &&
        strlen(g->status->reason) >= sizeof((struct peer_answer){}.text)) {
        return "it waits, and raftexample status shows why";
    }
    return g->status->reason;
}

/* Answer liveness checks and /metrics. All other requests get a 503 that
 * explains what we are waiting for, except that /readyz?ordered can succeed. */
static void answer(struct autopilot *g, struct http_exchange *x,
                   const struct http_head *h)
{
    bool reads = text_is(h->method, "GET") || text_is(h->method, "HEAD");
    struct bytes query = reads ? h->target : text_bytes("");
    struct bytes path = text_cut(&query, '?');
    const char *type = "text/plain; charset=utf-8";
    AUTO_BUF b = {};
    int code = 503;

    if (text_is(path, "/livez") || text_starts_with(path, "/livez/") ||
        (text_is(path, "/health") &&
         health_has(query, "serializable", "true"))) {
        buf_append_str(&b, "ok\n");
        code = 200;
    } else if (text_is(path, "/readyz") && g->status->cause != CAUSE_NONE) {
        code = autopilot_readyz(g, MODULE_CLIENTS, h->target, &b, &type);
    } else if (text_is(path, "/metrics")) {
        autopilot_put_metrics(g, &b);
        type = METRICS_TYPE;
        code = 200;
    } else if (gateway_asks_for_stream(h)) {
        gateway_put_stream_refusal(&b, RPC_UNAVAILABLE, g->status->reason,
                                   nullptr);
        type = "application/json";
    } else if (text_is(path, "/status") || text_is(path, "/health") ||
               text_starts_with(h->target, "/v3")) {
        put_unhealthy(g, &b);
        type = "application/json";
    } else {
        buf_printf(&b, "%s\n", reason_for(g, path));
    }
    http_respond(x, &(struct http_response){code, type, .body = buf_bytes(&b)});
}

/* Answer the requests of web pages and of `raftexample status`. */
static bool take_page(struct autopilot *g, bool is_client_port,
                      struct http_exchange *x, const struct http_head *h)
{
    const struct startup_page page = {
        .reason = g->status->reason,
        .cause = waiting_cause_word(g->status->cause),
        .add_listed = autopilot_add_listed,
        .ctx = g,
    };

    return startup_page_take(&page, is_client_port, x, h);
}

static void on_request(void *ctx, struct http_exchange *x,
                       const struct http_head *h)
{
    if (!take_page(ctx, false, x, h)) {
        answer(ctx, x, h);
    }
}

bool autopilot_take_init(void *own, struct http_exchange *x,
                         const struct http_head *h)
{
    struct autopilot *g = own;

    if (g->net == nullptr || !init_is_request(h)) {
        return false;
    }
    if (init_answer(g->o, x, h, supervisor_may_be_new(g->waiting),
                    g->status->reason)) {
        supervisor_permit(g->waiting);
    }
    return true;
}

static void on_client_request(void *ctx, struct http_exchange *x,
                              const struct http_head *h)
{
    if (!autopilot_take_init(ctx, x, h) && !take_page(ctx, true, x, h)) {
        answer(ctx, x, h);
    }
}

static void on_member_request(void *ctx, struct http_exchange *x,
                              const struct http_head *h)
{
    struct autopilot *g = ctx;

    /* A raft request suggests that a cluster already exists, so we put off
     * creating one. But the sender may belong to an unrelated cluster, and we
     * need its URL to check that. Raft's probes carry no URL and could delay us
     * for ever, so we skip them. We recognize them by the missing cluster
     * id. */
    if (g->net != nullptr && http_head_count(h, "X-Etcd-Cluster-ID") > 0) {
        supervisor_called(g->waiting, http_head_field(h, "X-PeerURLs"), true);
    }
    if (init_is_request(h)) {
        /* As a running node does. The command then asks for the client URL. */
        http_respond(x, &(struct http_response){
                            405, "text/plain; charset=utf-8",
                            .body = text_bytes("this is the peer port\n")});
    } else if (!calls_take(g, x, h)) {
        on_request(g, x, h);
    }
}

int startup_server_open(struct autopilot *g, struct http_net *net,
                        struct http_listener_options ports[3],
                        struct errmsg *em)
{
    static const struct http_server_ops ops[] = {
        {.on_request = on_member_request},
        {.on_request = on_client_request},
        {.on_request = on_request}};
    int rc = 0;

    g->refuses_http2 = true;
    g->http2 = http2_new(&(struct rpc_services){
        .ctx = g, .elsewhere = reason, .is_waiting = true});
    for (size_t i = 0; i < 3 && rc == 0 && addr_is_set(&ports[i].addr); i++) {
        struct http_listener_options *o = &ports[i];

        o->what = "waiting";
        o->listens_later = o->binds_later = false;
        o->evicts = true;
        o->conns_max = PEER_CONNS_MAX;
        o->header_timeout_ms = o->body_timeout_ms = HTTP_HEADER_TIMEOUT_MS;
        o->ops = &ops[i];
        o->ctx = g;
        o->http2 = i == 1 ? http2_accept : nullptr;
        o->refuses_http2 = &g->refuses_http2;
        o->http2_ctx = g->http2;
        rc = http_listener_open(net, o, &g->ports[i], em);
        g->n_ports += rc == 0;
    }
    return rc;
}

static void on_port_closed(void *ctx)
{
    ((struct autopilot *)ctx)->n_ports--;
}

/* Finish the requests of clients before we close the ports, because curl
 * retries after a 503 but not after a connection reset. We skip the peer port,
 * since members always retry. */
static void drain_clients(struct autopilot *g, uv_loop_t *loop)
{
    uv_update_time(loop);
    uint64_t end = uv_now(loop) + HTTP_DRAIN_MS;

    for (size_t i = 1; i < g->n_ports; i++) {
        http_listener_drain(g->ports[i]);
        while (http_listener_is_busy(g->ports[i]) && uv_now(loop) < end) {
            uv_sleep(1);
            (void)uv_run(loop, UV_RUN_NOWAIT);
        }
    }
}

void startup_server_close(struct autopilot *g, uv_loop_t *loop)
{
    drain_clients(g, loop);
    for (size_t i = 0; i < g->n_ports; i++) {
        http_listener_close(g->ports[i], on_port_closed, g);
    }
    while (g->n_ports > 0) {
        (void)uv_run(loop, UV_RUN_NOWAIT);
    }
    http2_free(g->http2);
}
