/* See connection_pool.h. Nothing runs the loop of an idle connection. So before
 * each request we run it once, which tells us whether the server has closed the
 * connection, and collects the answers of name servers.
 *
 * The server can still close a connection just as we send a request, or vanish
 * without a word. The request then fails like any other. We never send it again
 * ourselves, because only the caller knows whether that is safe. */

#include "src/client/connection_pool.h"

#include "src/base/alloc.h"
#include "src/net/tls_filter.h"
#include "src/net/dns_lookups.h"
#include "src/os/platform.h"

/* See connection_pool_new. This is much shorter than the time after which a
 * firewall or a server gives up on an idle connection. */
#define IDLE_MAX_MS 1000

struct connection_pool {
    /* There are only as many as have been open at one time. */
    struct connection *first;
    struct known_names names;
    bool keeps_idle; /* IDLE_MAX_MS does not apply */
};

/* --- one connection --- */

static void on_prepare(uv_prepare_t *h)
{
    http_net_flush(((struct connection *)h->data)->net);
}

static int open_connection(struct known_names *names, struct connection **out,
                           struct errmsg *em)
{
    static const struct logger silent = {.level = LOG_NONE};
    struct connection *c = xcalloc(1, sizeof(*c));
    int rc = uv_loop_init(&c->loop);

    if (rc < 0) {
        xfree(c);
        return errmsg_set(em, rc, "set up the event loop");
    }
    c->net = http_net_new(&c->loop, &silent);
    if (names != nullptr) {
        http_net_share_names(c->net, names);
    }
    (void)uv_prepare_init(&c->loop, &c->flusher);
    c->flusher.data = c;
    (void)uv_prepare_start(&c->flusher, on_prepare);
    uv_unref((uv_handle_t *)&c->flusher);
    *out = c;
    return 0;
}

/* This waits for any lookups, because they cannot be cancelled. */
static void free_connection(struct connection *c)
{
    connection_drop(c);
    uv_close((uv_handle_t *)&c->flusher, nullptr);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    http_net_free(c->net);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT); /* let c->net close its timer */
    (void)uv_loop_close(&c->loop);
    xfree(c);
}

static bool is_open(const struct connection *c)
{
    return c->client != nullptr && http_client_is_ready(c->client);
}

static bool is_open_to(const struct connection *c, const struct addr *addr)
{
    return is_open(c) && addr_equal(&c->addr, addr) &&
           c->addr.is_tls == addr->is_tls;
}

void connection_aim(struct connection *c, const struct http_client_options *o)
{
    uint64_t n_reloads = o->filter == nullptr ? 0 : o->filter->n_reloads;

    if (is_open_to(c, &o->addr) && c->n_reloads == n_reloads) {
        return;
    }
    connection_drop(c);
    c->client = http_client_new(c->net, o);
    c->addr = o->addr;
    c->n_reloads = n_reloads;
}

void connection_drop(struct connection *c)
{
    http_client_close(c->client);
    c->client = nullptr;
}

/* --- taking and giving back --- */

/* Return an idle connection that is open to `addr`, or else one that is closed,
 * or NULL. A question to another member must not cost us the connection to the
 * member that we are using. */
static struct connection *find_idle(struct connection_pool *pool,
                                    const struct addr *addr)
{
    struct connection *closed = nullptr;

    for (struct connection *c = pool->first; c != nullptr; c = c->next) {
        if (c->user != nullptr) {
            continue;
        }
        if (!pool->keeps_idle &&
            platform_uptime_ms() - c->idle_since_ms > IDLE_MAX_MS) {
            connection_drop(c);
        }
        (void)uv_run(&c->loop, UV_RUN_NOWAIT);
        if (is_open_to(c, addr)) {
            return c;
        }
        closed = is_open(c) ? closed : c;
    }
    return closed;
}

int connection_take(struct connection_pool *pool, const struct addr *addr,
                    void *user, struct connection **out, struct errmsg *em)
{
    struct connection *c = pool == nullptr ? nullptr : find_idle(pool, addr);

    if (c == nullptr) {
        int rc =
            open_connection(pool == nullptr ? nullptr : &pool->names, &c, em);

        if (rc < 0) {
            return rc;
        }
        ASSERT(c != nullptr);
        if (pool != nullptr) {
            c->pool = pool;
            c->next = pool->first;
            pool->first = c;
        }
    }
    uv_update_time(&c->loop);
    c->user = user;
    *out = c;
    return 0;
}

void connection_give_back(struct connection *c)
{
    if (c->pool == nullptr) {
        free_connection(c);
        return;
    }
    (void)uv_run(&c->loop, UV_RUN_NOWAIT);
    c->user = nullptr;
    c->idle_since_ms = platform_uptime_ms();
}

/* --- the pool --- */

struct connection_pool *connection_pool_new(void)
{
    struct connection_pool *pool = xcalloc(1, sizeof(*pool));

    pool->names.keeps_answers = true;
    return pool;
}

void connection_pool_keep_idle(struct connection_pool *pool)
{
    pool->keeps_idle = true;
}

bool connection_pool_is_open_to(struct connection_pool *pool,
                                const struct addr *addr)
{
    const struct connection *c = find_idle(pool, addr);

    return c != nullptr && is_open(c);
}

void connection_pool_prepare(struct connection_pool *pool,
                             const struct addr *addr)
{
    struct connection *c;

    if (lookup_is_due(&pool->names, addr) &&
        connection_take(pool, addr, pool, &c, nullptr) == 0) {
        lookup_begin(c->net, addr->host);
        connection_give_back(c);
    }
}

bool connection_pool_is_resolving(const struct connection_pool *pool)
{
    for (const struct connection *c = pool->first; c != nullptr; c = c->next) {
        if (lookup_is_running(c->net)) {
            return true;
        }
    }
    return false;
}

void connection_pool_keep_only(struct connection_pool *pool,
                               const struct addr *addr)
{
    for (struct connection *c = pool->first; c != nullptr; c = c->next) {
        if (c->user == nullptr && (addr == nullptr || !is_open_to(c, addr))) {
            connection_drop(c);
            (void)uv_run(&c->loop, UV_RUN_NOWAIT);
        }
    }
}

void connection_pool_free(struct connection_pool *pool)
{
    if (pool == nullptr) {
        return;
    }
    connection_pool_keep_only(pool, nullptr);
    /* The thread of a lookup still uses this memory, and may take a minute. */
    if (connection_pool_is_resolving(pool)) {
        return;
    }
    while (pool->first != nullptr) {
        struct connection *c = pool->first;

        pool->first = c->next;
        free_connection(c);
    }
    known_names_release(&pool->names);
    xfree(pool);
}
