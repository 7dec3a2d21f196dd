/* See subject_alt_names.h.
 *
 * For a listener on all addresses, we do not list those of the network
 * interfaces. They can change at any time, so a client that relied on them
 * would fail only now and then. */

#include "src/modules/tls/subject_alt_names.h"

#include <arpa/inet.h>
#include <ctype.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/server/options.h"

#define LABEL_MAX    63
#define NAME_MAX_LEN 253

static bool is_valid_label(struct bytes label)
{
    for (size_t i = 0; i < label.len; i++) {
        if (!isalnum(label.data[i]) && strchr("-_", label.data[i]) == nullptr) {
            return false;
        }
    }
    return label.len > 0 && label.len <= LABEL_MAX && label.data[0] != '-' &&
           label.data[label.len - 1] != '-';
}

/* Some clients refuse a whole certificate if one of its names is malformed
 * [RFC 1123 2.1]. This also leaves out the "*" of --hosts. */
static bool is_valid(const char *host)
{
    struct bytes rest = text_bytes(host);
    struct in6_addr number;
    bool ok =
        rest.len > 0 && rest.len <= NAME_MAX_LEN && !text_ends_in(host, ".");

    while (ok && rest.len > 0) {
        ok = is_valid_label(text_cut(&rest, '.'));
    }
    return ok || inet_pton(AF_INET6, host, &number) == 1;
}

static void append(struct own_hosts *h, char *name)
{
    h->names = xrealloc_array(h->names, h->n_for_peers + 1, sizeof(*h->names));
    h->names[h->n_for_peers++] = name;
}

/* A final dot makes no other host, and has no place in a certificate. */
static void add(struct own_hosts *h, struct bytes host)
{
    bool has_dot = host.len > 0 && host.data[host.len - 1] == '.';
    char *name =
        xasprintf("%.*s", (int)(host.len - has_dot), (const char *)host.data);

    if (is_valid(name)) {
        append(h, name);
        h->n++;
    } else {
        xfree(name);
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
    struct bytes listed = text_bytes(o->hosts == nullptr ? "" : o->hosts);
    struct bytes host;

    *h = (struct own_hosts){};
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
    /* Members of 0.9 look for our name just as their list spells it. */
    if (text_ends_in(addr_server_name(&o->peer_addr), ".")) {
        append(h, xstrdup(addr_server_name(&o->peer_addr)));
    }
}

void own_hosts_release(struct own_hosts *h)
{
    for (size_t i = 0; i < h->n_for_peers; i++) {
        xfree((void *)(uintptr_t)h->names[i]);
    }
    xfree(h->names);
    *h = (struct own_hosts){};
}
