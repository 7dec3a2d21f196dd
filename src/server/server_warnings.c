/* Collects the warnings from all parts of the node, and regularly passes them
 * to warning_log.h. */

#include "src/base/size_text.h"
#include "src/kv/prefix_usage.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/machine/member_warnings.h"
#include "src/machine/quota_warnings.h"
#include "src/net/client_usage.h"
#include "src/server/modules.h"
#include "src/server/server.h"

/* How often we check whether a warning has begun or ended. */
#define REVIEW_MS 5000

struct warning_list server_warnings(struct server *s)
{
    struct warning_list list = {};

    quota_add_warnings(s->host.node, &list);
    member_warnings_add(s->host.node, &list);
    gauge_add_warning(&s->gauge, &list);
    modules_warnings(s, &list);
    return list;
}

/* We log only this many key prefixes, because more might not fit into one line
 * once they are escaped. */
#define LOGGED_PREFIXES 3

static void put_use(struct server *s, struct buf *out)
{
    const struct kvstore *store = machine_store(s->host.node);
    struct kv_prefixes all;
    struct http_clients clients;

    kvstore_largest_prefixes(store, &all);
    for (size_t i = 0; i < min_size(all.n, LOGGED_PREFIXES); i++) {
        buf_append_str(out, i == 0 ? "; largest prefixes: " : ", ");
        slow_log_put_name(out, all.items[i].name);
        buf_printf(out, " (%s%s)", all.is_estimate ? "about " : "",
                   size_text_of(all.items[i].bytes).text);
    }
    buf_printf(out, "; %zu leases, %zu watches", kvstore_n_leases(store),
               machine_watches(s->host.node)->n_watchers);
    http_clients_count(httpapi_listener(s->api), &clients);
    for (size_t i = 0; i < clients.n_top; i++) {
        const struct http_client_use *c = &clients.top[i];

        buf_printf(out, "%s%s (%zu connections, %s)",
                   i == 0 ? "; largest clients: " : ", ", c->host, c->n_conns,
                   size_text_of(c->bytes).text);
    }
}

/* Log who is using the store. That names key prefixes and clients, so it cannot
 * be part of a warning, which anybody may read. */
static void log_use(struct server *s)
{
    AUTO_BUF use = {};

    put_use(s, &use);
    log_info(s->lg, "the store has %zu keys%s",
             kvstore_len(machine_store(s->host.node)), buf_cstr(&use));
}

static bool is_about_store(uint64_t kinds)
{
    return (kinds & (UINT64_C(1) << WARNING_DATA_NEAR_LIMIT |
                     UINT64_C(1) << WARNING_STORE_FULL)) != 0;
}

void server_warnings_tick(struct server *s)
{
    uint64_t now_ms = uv_now(&s->loop);

    if (s->warnings_due_ms == 0) {
        s->warnings_due_ms = now_ms + REVIEW_MS;
    }
    if (now_ms < s->warnings_due_ms) {
        return;
    }
    s->warnings_due_ms = now_ms + REVIEW_MS;
    uint64_t begun = warning_log_tell(&s->warning_news, s->host.node,
                                      server_warnings(s), now_ms);

    if (is_about_store(begun)) {
        log_use(s);
    }
}
