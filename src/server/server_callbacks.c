/* The server's callbacks for the host and its transport.
 *
 * In each turn of the event loop, the host first does the node's work
 * (src/host/event_loop.c), and then calls us to serve watchers and modules. The
 * other callbacks exchange URLs, clocks and logins with other members. */

#include "src/base/buf.h"
#include "src/kv/kvstore.h"
#include "src/kv/watch.h"
#include "src/machine/clock_skew.h"
#include "src/machine/machine.h"
#include "src/net/http.h"
#include "src/node/policy/startup.h"
#include "src/server/modules.h"
#include "src/server/peer_urls.h"
#include "src/server/server.h"

/* Do the next piece of work for watches, long lists and modules. Returns true
 * if more work is waiting. */
static bool continue_feeds(struct server *s)
{
    bool more = false;

    modules_applied(s);
    more |= watch_hub_turn(machine_watches(s->host.node), uv_now(&s->loop));
    more |= httpapi_turn(s->api);
    more |= machine_is_tidying(s->host.node);
    more |= modules_turn(s);
    return more;
}

/* Log once when the node becomes ready. We use etcd's wording, because some
 * programs wait for that line. Until then we also keep updating writes_before,
 * so that /metrics does not count writes replayed from the log. */
static void note_ready(struct server *s)
{
    const char *why;

    if (s->is_ready) {
        return;
    }
    s->metrics.writes_before = kvstore_writes(machine_store(s->host.node));
    if (raftnode_healthy(s->host.node, &why)) {
        s->is_ready = true;
        log_info(s->lg, "ready to serve client requests");
    }
}

static bool on_turn(struct host *h, bool more)
{
    struct server *s = server_of_host(h);

    metrics_record_leader(&s->metrics, raftnode_leader(h->node));
    server_memory_turn(s);
    more |= continue_feeds(s);
    server_check_end(s);
    s->is_catching_up = s->is_catching_up && startup_is_behind(h->node);
    note_ready(s);
    return more;
}

static void on_turn_took(struct host *h, uint64_t ns)
{
    metrics_turn(&server_of_host(h)->metrics, ns);
}

static void on_upkeep(struct host *h)
{
    server_memory_tick(server_of_host(h));
    modules_tick(server_of_host(h));
    server_warnings_tick(server_of_host(h));
}

/* --- what this process and the other members report to each other --- */

/* Write all our client URLs except the first to `out`, separated by commas. We
 * skip any URL that does not fit. */
static void put_more_urls(const struct server *s, char out[HELLO_MORE_SIZE])
{
    size_t len = 0;

    for (size_t i = 1; i < s->o->n_client_urls; i++) {
        const char *url = s->own_client_urls[i];

        if (len + strlen(url) + 2 <= HELLO_MORE_SIZE) {
            len += (size_t)snprintf(out + len, HELLO_MORE_SIZE - len, "%s%s",
                                    len == 0 ? "" : ",", url);
        }
    }
}

static void describe(struct host *h, struct hello *out)
{
    const struct server *s = server_of_host(h);

    (void)snprintf(out->client_url, sizeof(out->client_url), "%s",
                   s->own_client_urls[0]);
    put_more_urls(s, out->more_urls);
    (void)snprintf(out->name, sizeof(out->name), "%s", s->o->name);
    out->rules = s->rules;
}

static void pass_hello(struct host *h, const struct hello *its)
{
    modules_hear(server_of_host(h), its);
}

static const char *url_to_dial(struct host *h, uint64_t id, const char *url)
{
    return peer_urls_dialed_url(server_of_host(h)->o, id, url);
}

static void on_peer_clock(void *ctx, uint64_t id, uint64_t wall_ms,
                          uint64_t age_ms)
{
    struct host *h = ctx;

    if (h->node != nullptr) {
        machine_report_clock(h->node, id, wall_ms, age_ms);
    }
}

static void on_clock_confirmed(void *ctx, uint64_t id)
{
    struct host *h = ctx;

    if (h->node != nullptr) {
        machine_confirm_clock(h->node, id);
    }
}

static void put_logins(void *ctx, struct buf *out)
{
    const struct server *s = server_of_host(ctx);

    if (s->logins.put != nullptr && s->host.node != nullptr) {
        s->logins.put(s->logins.ctx, out);
    }
}

static void take_logins(void *ctx, struct bytes text)
{
    const struct server *s = server_of_host(ctx);

    if (s->logins.take != nullptr && s->host.node != nullptr) {
        s->logins.take(s->logins.ctx, text);
    }
}

static int on_page(void *ctx, struct bytes path, struct buf *body,
                   const char **type)
{
    int status =
        modules_page(server_of_host(ctx), MODULE_MEMBERS, path, body, type);

    if (status == 0) {
        *type = "text/plain; charset=utf-8";
        buf_append_str(body, "404 page not found\n");
        status = 404;
    }
    return status;
}

struct transport_handler server_handler(struct server *s)
{
    struct transport_handler handler = host_handler(&s->host);

    handler.report_clock = on_peer_clock;
    handler.confirm_clock = on_clock_confirmed;
    handler.put_logins = put_logins;
    handler.take_logins = take_logins;
    handler.page = on_page;
    handler.take = s->seat.take;
    handler.take_ctx = s->seat.ctx;
    return handler;
}

struct host_user server_host_user(void)
{
    return (struct host_user){
        .hello = describe,
        .hear = pass_hello,
        .dialed_url = url_to_dial,
        .turn = on_turn,
        .turn_took = on_turn_took,
        .upkeep = on_upkeep,
    };
}
