/* Finds the addresses that other machines can reach, and checks that they are
 * protected (see insecure_ports.h). */

#include "src/server/insecure_ports.h"

#include "src/base/flag_names.h"
#include "src/net/bind_address.h"
#include "src/server/module.h"

/* The exposed addresses of a port. Each is NULL if there is none. */
struct exposed {
    const struct addr *any;
    const struct addr *plain; /* one without TLS */
};

static void examine(struct addr *a, struct exposed *found)
{
    if (bind_address_is_loopback(a)) {
        /* A name may have another address by the time that we listen. */
        a->must_be_loopback = true;
        return;
    }
    found->any = a;
    if (!a->is_tls) {
        found->plain = a;
    }
}

static struct exposed find_exposed(struct addr *first, struct more_addrs *more)
{
    struct exposed found = {};

    if (addr_is_set(first)) {
        examine(first, &found);
    }
    for (size_t i = 0; i < more->n; i++) {
        examine(&more->items[i], &found);
    }
    return found;
}

/* Describe the unprotected address `a`, and the ways out. `own_ca` is the way
 * for operators who have a CA. */
static int report_open_port(const struct options *o, const char *port,
                            const struct addr *a, const char *own_ca,
                            struct errmsg *em)
{
    char url[ADDR_URL_MAX];

    addr_print_url(a, url);
    (void)errmsg_text(em, 0,
                      "the %s port %s is not on loopback, and would be open to "
                      "other machines",
                      port, strstr(url, "://") + 3);
    if (modules[0] == nullptr) {
        return errmsg_add_advice(
            em, ERR_INVALID,
            ": protect it with --secret, which needs a build with modules, or "
            "set --insecure if the network keeps strangers "
            "out");
    }
    (void)errmsg_add_advice(
        em, 0,
        ": protect it with %s (run raftexample secret FILE once, and give all "
        "members that file) or with %s. If the network keeps strangers out, "
        "set %s instead",
        flag_names_in("--secret").text, flag_names_in(own_ca).text,
        o->is_etcd ? "RAFTEXAMPLE_INSECURE=true" : "--insecure");
    return ERR_INVALID;
}

int exposure_check(struct options *o, struct errmsg *em)
{
    if (o->insecure) {
        return 0;
    }
    struct exposed peers = find_exposed(&o->listen_addr, &o->more_listen_addrs);
    struct exposed clients =
        find_exposed(&o->client_addr, &o->more_client_addrs);
    struct exposed metrics =
        find_exposed(&o->metrics_addr, &o->more_metrics_addrs);

    if (peers.any != nullptr && !tls_files_verify_others(&o->peer_tls)) {
        return report_open_port(o, "peer", peers.any, "--peer-ca", em);
    }
    if (clients.plain != nullptr) {
        return report_open_port(o, "client", clients.plain,
                                "--cert and https://", em);
    }
    /* With --client-ca, the handshake has already demanded a certificate. */
    o->needs_login = clients.any != nullptr && o->client_tls.ca == nullptr;
    o->exposes_metrics = metrics.any != nullptr;
    return 0;
}
