/* Groups connections by client (see client_usage.h). We add them up in a
 * temporary hash map, and then sort only the top few hosts. */

#include "src/net/client_usage.h"

#include "src/base/alloc.h"
#include "src/base/map.h"
#include "src/net/http_server.h"

struct bytes http_conn_host(struct http_conn *c)
{
    const char *peer = http_conn_peer(c);
    const char *colon = strrchr(peer, ':');

    return (struct bytes){(const uint8_t *)peer, colon == nullptr
                                                     ? strlen(peer)
                                                     : (size_t)(colon - peer)};
}

static struct bytes host_of(const void *use)
{
    return text_bytes(((const struct http_client_use *)use)->host);
}

/* Move the largest of the `n` clients to the front. */
static void select_largest(struct http_client_use *all, size_t n, bool by_bytes)
{
    for (size_t i = 1; i < n; i++) {
        if (by_bytes ? all[i].bytes > all[0].bytes
                     : all[i].n_conns > all[0].n_conns) {
            struct http_client_use first = all[0];

            all[0] = all[i];
            all[i] = first;
        }
    }
}

void http_clients_count(const struct http_listener *l, struct http_clients *out)
{
    AUTO_FREE struct http_client_use *all = xcalloc(l->n_conns, sizeof(*all));
    struct map by_host;
    size_t n = 0;

    *out = (struct http_clients){.n_conns = l->n_conns,
                                 .conns_max = http_listener_limit(l),
                                 .n_evicted = l->n_evicted};
    map_init(&by_host, host_of, uv_hrtime());
    list_for_each (it, &l->conns) {
        struct http_conn *c = &container_of(it, struct server_conn, node)->c;

        if (c->carrier != nullptr) {
            continue; /* an HTTP/2 request; we count its session instead */
        }
        struct bytes host = http_conn_host(c);
        struct http_client_use *use = map_find(&by_host, host);

        if (use == nullptr) {
            use = &all[n++];
            memcpy(use->host, host.data, host.len);
            (void)map_put(&by_host, use);
        }
        use->n_conns++;
        use->bytes += http_conn_held(c);
        out->most_bytes = max_size(out->most_bytes, use->bytes);
    }
    map_release(&by_host);
    out->n_top = min_size(n, ARRAY_LEN(out->top));
    for (size_t i = 0; i < out->n_top; i++) {
        select_largest(all + i, n - i, i >= HTTP_TOP_CLIENTS);
        out->top[i] = all[i];
    }
}
