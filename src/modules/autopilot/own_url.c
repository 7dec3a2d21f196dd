/* All machines get the same --members, so each node has to work out which entry
 * is its own. This file does that, and chooses the addresses to listen on. */

#include "src/modules/autopilot/autopilot.h"

#include <netdb.h>
#include <unistd.h>

#include "src/backup/local_host.h"
#include "src/base/alloc.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory.h"
#include "src/server/log_output.h"
#include "src/server/systemd_notify.h"

/* Debian and Ubuntu map the machine's own name to this address in
 * /etc/hosts. */
#define DEBIAN_OWN_ADDRESS "127.0.1.1"

/* Listening on this host covers all addresses, both IPv6 and IPv4. */
#define ALL_ADDRESSES "::"

enum way {
    BY_NAME,
    BY_HOST
};

/* Return whether two host names are equal, or one is a short form of the other,
 * such as "db1" and "db1.example.com". */
static bool is_same_host(const char *a, const char *b)
{
    size_t len = min_size(strlen(a), strlen(b));

    return strncasecmp(a, b, len) == 0 &&
           strchr(".", a[len] | b[len]) != nullptr;
}

/* --- the addresses of this machine --- */

/* A DNS lookup that finds out whether a host in --members is this machine. */
struct inquiry {
    struct addr addr;
    uv_thread_t thread;
    bool has_thread;
    bool is_here;
    bool is_unresolved;
};

static void inquire(void *arg)
{
    struct inquiry *q = arg;
    int rc = local_host_check(&q->addr);

    q->is_unresolved = rc < 0;
    q->is_here = rc > 0;
}

/* Look up every host in `list`, and return an array of the results, which the
 * caller frees. The lookups run in parallel, because each can take seconds if a
 * name server is down. */
static struct inquiry *inquire_all(const struct seat_list *list)
{
    struct inquiry *all = xcalloc(list->n, sizeof(*all));

    for (size_t i = 0; i < list->n; i++) {
        struct inquiry *q = &all[i];

        if (addr_parse_url(text_bytes(list->items[i].url), &q->addr, nullptr) <
            0) {
            continue;
        }
        q->has_thread = uv_thread_create(&q->thread, inquire, q) == 0;
        if (!q->has_thread) {
            inquire(q);
        }
    }
    for (size_t i = 0; i < list->n; i++) {
        if (all[i].has_thread) {
            (void)uv_thread_join(&all[i].thread);
        }
    }
    return all;
}

/* --- finding this node in --members --- */

/* Count the entries in `list` whose host resolves to an address of this
 * machine. The last match is stored in `url`. */
static size_t count_by_address(const struct seat_list *list,
                               char url[ADDR_URL_MAX], bool *is_unresolved)
{
    AUTO_FREE struct inquiry *all = inquire_all(list);
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        *is_unresolved |= all[i].is_unresolved;
        if (all[i].is_here) {
            (void)snprintf(url, ADDR_URL_MAX, "%s", list->items[i].url);
            n++;
        }
    }
    return n;
}

static bool is_like(const struct seat *s, enum way way, const char *name)
{
    struct addr a;

    if (way == BY_NAME || addr_parse_url(text_bytes(s->url), &a, nullptr) < 0) {
        return strcmp(s->name, name) == 0;
    }
    return is_same_host(a.host, name) || is_same_host(s->name, name);
}

/* Count the entries in `list` that match `name`. The last match is stored in
 * `url`. */
static size_t count_by_name(const struct seat_list *list, enum way way,
                            const char *name, char url[ADDR_URL_MAX])
{
    size_t n = 0;

    for (size_t i = 0; i < list->n; i++) {
        if (is_like(&list->items[i], way, name)) {
            (void)snprintf(url, ADDR_URL_MAX, "%s", list->items[i].url);
            n++;
        }
    }
    return n;
}

/* Find this node in --members, and store its URL in `url`. We compare --name,
 * or else our host name, with the entries' names and then with their hosts.
 * Without --name, we also try our IP addresses. If there is no unique match, we
 * use the URL that is recorded in the data directory.
 *
 * Returns ERR_PENDING if an entry may still match later. Names and addresses
 * sometimes appear only after a service has started. */
static int look(const struct autopilot *g, char url[ADDR_URL_MAX],
                struct errmsg *em)
{
    char host[ADDR_HOST_MAX] = "";
    const char *name = g->o->name[0] != '\0' ? g->o->name : host;
    bool is_unresolved = false;

    (void)gethostname(host, sizeof(host) - 1);
    size_t n = count_by_name(&g->list, BY_NAME, name, url);

    if (n != 1) {
        n = count_by_name(&g->list, BY_HOST, name, url);
    }
    if (n != 1 && name == host) {
        n = count_by_address(&g->list, url, &is_unresolved);
    }
    if (n == 1 || seat_dir_read_url(vfs_posix(), g->o->given.data_dir, url)) {
        return 0;
    }
    if (n > 1) {
        return errmsg_text(em, ERR_INVALID,
                           "--members: several members could be %s: set --name "
                           "to the listed name of this node, such as %s",
                           name, seat_list_name(&g->list, url));
    }
    /* The settings often come from a machine that is lost. We suggest no listed
     * name, because the others would look for us at that machine's address. */
    if (name != host) {
        return errmsg_text(em, ERR_INVALID,
                           "--members: no member is %s: add this machine to "
                           "the list, or correct --name",
                           name);
    }
    return errmsg_text(
        em, ERR_PENDING,
        "--members: no member is %s or has an address of this machine%s: put "
        "the new addresses into --members. If a listed URL does lead here, for "
        "example through a mapped port, name that member in --name",
        name, is_unresolved ? ", but some hosts do not resolve" : "");
}

/* Sleep for a second, and log the reason once a minute. The first message is
 * not a warning, because names and addresses are often a little late while a
 * machine boots. */
static void wait_a_second(const struct errmsg *em)
{
    static unsigned n_seconds;

    server_begin_start();
    if (n_seconds == 0) {
        log_info(log_output_logger(), "waiting: %s", em->text);
    } else if (n_seconds % 60 == 0) {
        log_warn(log_output_logger(), "still waiting: %s", em->text);
    }
    if (n_seconds++ % 60 == 0) {
        notify_status(em->text);
        notify_ready();
    }
    uv_sleep(1000);
}

int own_url_find(struct autopilot *g, struct errmsg *em)
{
    int rc;

    while ((rc = look(g, g->url, em)) == ERR_PENDING && g->o->starts_node) {
        wait_a_second(em);
    }
    return rc;
}

/* --- the addresses to listen on --- */

bool own_url_await_address(const struct autopilot *g, int rc,
                           const struct errmsg *em)
{
    bool is_late = rc == UV_EAI_NONAME || rc == UV_EAI_AGAIN ||
                   rc == UV_EAI_NODATA || rc == UV_EADDRNOTAVAIL;
    char url[ADDR_URL_MAX];

    if (!is_late) {
        return false;
    }
    struct errmsg why = *em;

    (void)errmsg_add_advice(
        &why, rc, "; if this machine has a new address, put it into --members");
    wait_a_second(&why);
    /* If this machine had no address yet, we took our URL from the data
     * directory. It may since have been given the address of a different entry
     * in --members. In that case we give up and let the start fail. The next
     * start will find the right entry. */
    bool has_moved = look(g, url, nullptr) == 0 && strcmp(url, g->url) != 0;

    return !has_moved;
}

/* Return whether `a` is a loopback address, or a name that stands for one on
 * every machine, such as "localhost" [RFC 6761 6.3]. */
static bool is_meant_as_loopback(const struct addr *a)
{
    const char *last_label = strrchr(a->host, '.');

    return addr_is_loopback(a) || is_same_host(a->host, "localhost") ||
           (last_label != nullptr && strcasecmp(last_label, ".localhost") == 0);
}

/* Return whether `host` is this machine's own name, but resolves only to
 * loopback addresses here. We ignore other names that resolve to loopback
 * addresses, because people use them to run several nodes on one machine with
 * the same port. */
static bool is_own_name_hidden(const char *host)
{
    char machine[ADDR_HOST_MAX] = "";
    struct addrinfo *all;
    bool is_hidden = true;

    if (getaddrinfo(host, nullptr, nullptr, &all) != 0) {
        return false;
    }
    (void)gethostname(machine, sizeof(machine) - 1);
    bool is_own = is_same_host(host, machine);

    for (const struct addrinfo *i = all; i != nullptr; i = i->ai_next) {
        struct addr a = {};

        (void)uv_ip_name(i->ai_addr, a.host, sizeof(a.host));
        is_hidden &= addr_is_loopback(&a);
        is_own |= strcmp(a.host, DEBIAN_OWN_ADDRESS) == 0;
    }
    freeaddrinfo(all);
    return is_own && is_hidden;
}

void own_url_choose_addresses(struct options *o, const struct logger *lg)
{
    if (o->given.listen_peers != nullptr ||
        is_meant_as_loopback(&o->listen_addr) ||
        !is_own_name_hidden(o->listen_addr.host)) {
        return;
    }
    log_info(lg,
             "listening on all addresses, because %s is a loopback address on "
             "this machine; set --listen-peers to choose one",
             o->listen_addr.host);
    (void)snprintf(o->listen_addr.host, ADDR_HOST_MAX, ALL_ADDRESSES);
    if (o->given.host == nullptr) {
        (void)snprintf(o->client_addr.host, ADDR_HOST_MAX, ALL_ADDRESSES);
    }
}
