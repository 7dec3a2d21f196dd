/* See own_hosts.h.
 *
 * For a listener on all addresses, we do not list those of the network
 * interfaces. They can change at any time, so a client that relied on them
 * would fail only now and then. */

#include "src/modules/tls/own_hosts.h"

#include <ctype.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/server/options.h"

/* Clients refuse a whole certificate if one of its names has other characters
 * than these. This also leaves out the "*" of --hosts. */
static bool is_valid(struct bytes host)
{
    for (size_t i = 0; i < host.len; i++) {
        if (!isalnum(host.data[i]) && strchr(".-_:", host.data[i]) == NULL) {
            return false;
        }
    }
    return host.len > 0;
}

static void add(struct own_hosts *h, struct bytes host)
{
    if (is_valid(host)) {
        h->names = xrealloc_array(h->names, h->n + 1, sizeof(*h->names));
        h->names[h->n++] =
            xasprintf("%.*s", (int)host.len, (const char *)host.data);
    }
}

static void add_addr(struct own_hosts *h, const struct addr *a)
{
    if (!addr_is_any(a)) {
        add(h, text_bytes(addr_server_name(a)));
    }
}

static void add_listener(struct own_hosts *h, const struct addr *first,
                         const struct more_addrs *more)
{
    add_addr(h, first);
    for (size_t i = 0; i < more->n; i++) {
        add_addr(h, &more->items[i]);
    }
}

static bool serves_on_all_addresses(const struct options *o)
{
    bool found = addr_is_any(&o->client_addr);

    for (size_t i = 0; i < o->more_client_addrs.n; i++) {
        found |= addr_is_any(&o->more_client_addrs.items[i]);
    }
    return found;
}

/* Docker names each new container with 12 random hex digits. No client uses
 * such a name. It would only outdate the CA for browsers, which must allow all
 * names in our certificate. */
static void add_machine(struct own_hosts *h)
{
    char name[ADDR_HOST_MAX] = "";

    (void)gethostname(name, sizeof(name) - 1);
    if (strlen(name) != 12 || strspn(name, "0123456789abcdef") != 12) {
        add(h, text_bytes(name));
    }
}

void own_hosts_init(struct own_hosts *h, const struct options *o)
{
    struct bytes listed = text_bytes(o->hosts == NULL ? "" : o->hosts);
    struct bytes host;

    *h = (struct own_hosts){0};
    add_addr(h, &o->peer_addr);
    for (size_t i = 0; i < o->n_client_urls; i++) {
        add_addr(h, &o->client_urls[i]);
    }
    add_listener(h, &o->listen_addr, &o->more_listen_addrs);
    add_listener(h, &o->client_addr, &o->more_client_addrs);
    add_listener(h, &o->metrics_addr, &o->more_metrics_addrs);
    while (text_take_element(&listed, &host)) {
        add(h, host);
    }
    if (serves_on_all_addresses(o)) {
        add_machine(h);
    }
    add(h, text_bytes("localhost"));
    add(h, text_bytes("127.0.0.1"));
    add(h, text_bytes("::1"));
}

void own_hosts_release(struct own_hosts *h)
{
    for (size_t i = 0; i < h->n; i++) {
        xfree((void *)(uintptr_t)h->names[i]);
    }
    xfree(h->names);
    *h = (struct own_hosts){0};
}
