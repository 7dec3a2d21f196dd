/* The HTTP client and server for /raft/seat, where nodes exchange their status
 * reports and ask the leader for a member id (see src/autopilot/node_report.h).
 * We also check here whether a node that is not in --members may join. */

#include "src/modules/autopilot/autopilot.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/client/error_codes.h"
#include "src/net/tls_filter.h"

#define SEAT_PATH "/raft/seat"

/* How a node of release 0.8 begins its response to GET /version. */
#define VERSION_0_8 "{\"raftexample\":\"0.8."

/* A poll has to reach whichever machine has the URL now, so it needs a new
 * connection. But a start brings many requests within moments, and their TLS
 * handshakes would take most of its time. So we reuse a connection until it is
 * this old. */
#define REUSE_MS 400

/* --- outgoing requests --- */

/* A request and its connection. Afterwards, we may keep it for the next one. */
struct call {
    struct list link; /* in g->calls, or in g->idle_calls */
    struct autopilot *g;
    char url[ADDR_URL_MAX];
    uint64_t reuse_until_ms;
    uint64_t id;
    uint64_t ticks_left;
    /* NULL if we could not send the request, or if its event loop is no longer
     * in use. */
    struct http_client *client;
    struct buf post; /* what we send once we know the release, or empty */
};

/* Describe for the operator why a request failed. Returns NULL if it
 * succeeded. */
static const char *failure_of(const struct call *c, const struct http_result *r)
{
    if (r->rc == 0 && c->post.len > 0) {
        return SEAT_TOO_OLD; /* on_end has not sent it */
    }
    if (r->status == 200) {
        return nullptr;
    }
    if (r->rc == 0) {
        return refusal_of(r->body) == REFUSAL_NEEDS_TLS
                   ? "it uses TLS, but this node does not"
                   : "it does not run with --members";
    }
    if (c->client != nullptr && http_client_is_unresolved(c->client)) {
        return "its name does not resolve";
    }
    return r->rc == ERR_TIMED_OUT ? "it does not answer" : r->why;
}

static void free_call(struct call *c)
{
    list_remove(&c->link);
    http_client_close(c->client);
    buf_release(&c->post);
    xfree(c);
}

static uint64_t now_ms(void)
{
    return uv_hrtime() / 1000000;
}

static void on_end(void *ctx, const struct http_result *r)
{
    struct call *c = ctx;

    if (r->rc == 0 && c->post.len > 0 &&
        !text_starts_with(r->body, VERSION_0_8)) {
        struct http_request post = {
            .method = "POST", .target = SEAT_PATH, .body = buf_bytes(&c->post)};

        http_fetch(c->client, &post, SEAT_REPORT_MAX, on_end);
        buf_reset(&c->post);
        return;
    }
    list_remove(&c->link);
    supervisor_answer(c->g->waiting, c->id, r->body, failure_of(c, r));
    if (r->rc == 0) {
        list_push_back(&c->g->idle_calls, &c->link);
    } else {
        free_call(c);
    }
}

static struct call *find_idle_call(struct autopilot *g, const char *url)
{
    list_for_each (it, &g->idle_calls) {
        struct call *c = container_of(it, struct call, link);

        if (strcmp(c->url, url) == 0 && now_ms() < c->reuse_until_ms) {
            return c;
        }
    }
    return nullptr;
}

static struct call *new_call(struct autopilot *g, const char *url,
                             uint64_t ticks)
{
    struct call *c = xcalloc(1, sizeof(*c));
    struct http_client_options co = {.head_max = HTTP_HEADERS_MAX, .ctx = c};

    list_init(&c->link);
    c->g = g;
    (void)snprintf(c->url, sizeof(c->url), "%s", url);
    c->reuse_until_ms = now_ms() + REUSE_MS;
    if (g->net != nullptr &&
        addr_parse_url(text_bytes(url), &co.addr, nullptr) == 0 &&
        !co.addr.is_unix) {
        co.filter = g->peer_port->filter;
        http_filter_expect(co.filter, text_bytes(url)); /* it may call back */
        co.connect_timeout_ms = ticks * g->o->tick_ms;
        c->client = http_client_new(g->net, &co);
    }
    return c;
}

/* Send a request. The other node has `ticks` to accept the connection, and the
 * same time again to respond. If we cannot send the request at all, it fails at
 * the next tick.
 *
 * With a POST we ask a leader for a member id, and then move our files away. We
 * could not work with a leader of release 0.8, but its reports look like ours.
 * So we first ask for its version, and on_end sends the POST. */
void calls_begin(void *ctx, uint64_t id, const char *from, const char *url,
                 struct bytes post, uint64_t ticks)
{
    struct autopilot *g = ctx;
    struct call *c = find_idle_call(g, url);
    char target[sizeof(SEAT_PATH "?from=") + ADDR_URL_MAX];
    struct http_request r = {.method = "GET",
                             .target = post.len > 0 ? "/version" : target};

    (void)snprintf(target, sizeof(target), SEAT_PATH "?from=%s", from);
    if (c == nullptr) {
        c = new_call(g, url, ticks);
    }
    list_move_back(&g->calls, &c->link);
    c->id = id;
    c->ticks_left = ticks;
    buf_reset(&c->post);
    buf_append(&c->post, post.data, post.len);
    if (c->client != nullptr) {
        http_fetch(c->client, &r, SEAT_REPORT_MAX, on_end);
    }
}

/* Close the idle connections that we may not use after `time_ms`. */
static void close_idle_calls(struct autopilot *g, uint64_t time_ms)
{
    list_for_each_safe (it, &g->idle_calls) {
        struct call *c = container_of(it, struct call, link);

        if (c->reuse_until_ms <= time_ms) {
            free_call(c);
        }
    }
}

void calls_tick(struct autopilot *g)
{
    close_idle_calls(g, now_ms());
    list_for_each_safe (it, &g->calls) {
        struct call *c = container_of(it, struct call, link);

        if (c->client != nullptr && http_client_is_warming_up(c->client)) {
            continue;
        }
        if (c->client == nullptr || c->ticks_left-- <= 1) {
            on_end(c, &(struct http_result){.rc = ERR_TIMED_OUT});
        }
    }
}

/* Stop using the current event loop. Pending requests will fail at the first
 * tick of the next phase. We also save our current report, and answer all
 * incoming requests with it until then. */
void calls_end_phase(struct autopilot *g)
{
    g->net = nullptr;
    close_idle_calls(g, UINT64_MAX);
    buf_reset(&g->report);
    supervisor_get(g->waiting, &g->report);
    list_for_each (it, &g->calls) {
        struct call *c = container_of(it, struct call, link);

        http_client_close(c->client);
        c->client = nullptr;
    }
}

/* --- incoming requests --- */

/* Return whether the sender of a request may join at a URL that the cluster
 * does not know. A member's certificate gives it that right. Without one, it
 * may only join a cluster that has no logins and whose peer port is on
 * loopback. */
static bool may_be_guest(const struct autopilot *g,
                         const struct http_exchange *x)
{
    if (http_exchange_has_tls(x) && tls_files_verify_others(&g->o->peer_tls)) {
        return true;
    }
    return !g->o->insecure && http_exchange_is_at_loopback(x) &&
           http_gate_is_open(g->peer_port->gate);
}

static void respond(struct autopilot *g, struct http_exchange *x, int status)
{
    http_respond(x, &(struct http_response){status, "application/protobuf",
                                            .body = buf_bytes(&g->report)});
}

/* Handle a request for a member id. calls_take has set the exchange's data
 * pointer if the sender is allowed to add a member. */
static void on_post(void *ctx, struct http_exchange *x, struct bytes body)
{
    struct autopilot *g = ctx;
    int rc = 0;

    if (g->net != nullptr) {
        buf_reset(&g->report);
        rc = supervisor_post(g->waiting, body, http_exchange_data(x) != nullptr,
                             &g->report);
    }
    respond(g, x, rc < 0 ? 400 : 200);
}

bool calls_take(void *ctx, struct http_exchange *x, const struct http_head *h)
{
    static const struct http_server_ops ops = {.on_complete = on_post};
    struct bytes query = h->target;
    struct autopilot *g = ctx;

    if (!text_is(text_cut(&query, '?'), SEAT_PATH)) {
        return false;
    }
    if (text_is(h->method, "POST")) {
        bool may = g->net != nullptr && may_be_guest(g, x);

        http_exchange_set_ops(x, &ops, g);
        http_exchange_set_data(x, may ? g : nullptr);
        http_accept_body(x, SEAT_REPORT_MAX);
        return true;
    }
    if (g->net != nullptr) {
        if (text_is(text_cut(&query, '='), "from")) {
            supervisor_called(g->waiting, query, false);
        }
        buf_reset(&g->report);
        supervisor_get(g->waiting, &g->report);
    }
    respond(g, x, 200);
    return true;
}
