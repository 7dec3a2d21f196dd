/* Evaluates the flags that depend on each other, such as --id and --cluster.
 * This runs after options.c has read all flags. */

#include "src/server/options.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/flag_names.h"
#include "src/base/text.h"
#include "src/node/peer_list.h"

/* --- members in --id and --cluster --- */

#define BLANKS " \t\r\n"

/* Split one "ID=URL" element of --cluster into *id and the URL, which stays in
 * *text. If there is no "ID=", we set *id to 0. */
static int take_id(struct bytes *text, uint64_t *id)
{
    const uint8_t *p = text->data;
    const uint8_t *equals = memchr(p, '=', text->len);
    const uint8_t *colon = memchr(p, ':', text->len);

    *id = 0;
    if (equals == nullptr || (colon != nullptr && colon < equals)) {
        return 0;
    }
    p += strspn((const char *)p, BLANKS);
    struct bytes digits = {p, (size_t)(equals - p)};

    *text = (struct bytes){equals + 1,
                           text->len - (size_t)(equals + 1 - text->data)};
    return text_get_u64(digits, UINT64_MAX, id) && *id > 0 ? 0 : ERR_INVALID;
}

/* Parse one element of --cluster and append it to the members. */
static int parse_member(struct bytes text, struct options *o,
                        struct addr *addrs, struct errmsg *em)
{
    size_t n = o->n_cluster;
    int shown = (int)min_u64(text.len, 200);
    const char *given = (const char *)text.data;
    struct errmsg why = {{0}};
    char printed[ADDR_URL_MAX];
    uint64_t id;

    if (n == MEMBERS_MAX) {
        return errmsg_text(em, ERR_INVALID, "--cluster: more than %d members",
                           MEMBERS_MAX);
    }
    if (take_id(&text, &id) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--cluster: \"%.*s\" does not begin with a member "
                           "id from 1",
                           shown, given);
    }
    if (addr_parse_typed_url(text, &addrs[n], &why) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--cluster: \"%.*s\" is not a URL of the form "
                           "http://host:port: %s",
                           shown, given, why.text);
    }
    if (n > 0 && (id == 0) != (o->ids_are_positions)) {
        return errmsg_text(em, ERR_INVALID,
                           "--cluster: \"%.*s\": either all members are given "
                           "as ID=URL, or none",
                           shown, given);
    }
    o->ids_are_positions = id == 0;
    addr_print_url(&addrs[n], printed);
    o->cluster[n] =
        (struct raftnode_peer){id == 0 ? n + 1 : id, xstrdup(printed)};
    o->n_cluster++;
    return 0;
}

/* Check that the member we just added does not repeat an earlier id or URL. */
static int check_unique(const struct options *o, const struct addr *addrs,
                        struct errmsg *em)
{
    size_t last = o->n_cluster - 1;

    for (size_t i = 0; i < last; i++) {
        if (o->cluster[i].id == o->cluster[last].id) {
            return errmsg_text(em, ERR_INVALID,
                               "--cluster: member %" PRIu64 " is given twice",
                               o->cluster[i].id);
        }
        if (addr_equal(&addrs[i], &addrs[last])) {
            return errmsg_text(em, ERR_INVALID,
                               "--cluster: members %" PRIu64 " and %" PRIu64
                               " have the same URL",
                               o->cluster[i].id, o->cluster[last].id);
        }
    }
    return 0;
}

static int parse_cluster(const char *text, struct options *o,
                         struct addr *addrs, struct errmsg *em)
{
    struct bytes member;
    int rc;

    do {
        (void)options_next(&text, &member);
        rc = parse_member(member, o, addrs, em);
        if (rc == 0) {
            rc = check_unique(o, addrs, em);
        }
    } while (rc == 0 && text[strspn(text, BLANKS)] != '\0');
    return rc;
}

static int find_own_addr(struct options *o, const struct addr *addrs,
                         struct errmsg *em)
{
    for (size_t i = 0; i < o->n_cluster; i++) {
        if (o->cluster[i].id == o->id) {
            o->peer_addr = addrs[i];
            return 0;
        }
    }
    if (o->ids_are_positions) {
        return errmsg_text(
            em, ERR_INVALID,
            "--id: %" PRIu64
            " is not a position in --cluster, which has %zu URLs: if the ids "
            "are not 1, 2 and so on, write ID=URL,...",
            o->id, o->n_cluster);
    }
    return errmsg_text(em, ERR_INVALID,
                       "--id: %" PRIu64 " is not listed in --cluster", o->id);
}

/* Parse --cluster, and sort the members by id. */
static int check_cluster(struct options *o, struct errmsg *em)
{
    AUTO_FREE struct addr *addrs = xcalloc(MEMBERS_MAX, sizeof(*addrs));
    int rc;

    o->cluster = xcalloc(MEMBERS_MAX, sizeof(*o->cluster));
    rc = parse_cluster(o->given.cluster, o, addrs, em);
    if (rc == 0) {
        rc = find_own_addr(o, addrs, em);
    }
    peer_list_sort(o->cluster, o->n_cluster);
    return rc;
}

/* Call `add` for each element of a comma-separated list. */
static int each_element(const char *list,
                        int (*add)(const char *text, struct options *o,
                                   struct errmsg *em),
                        struct options *o, struct errmsg *em)
{
    struct bytes rest = text_bytes(list);
    struct bytes e;
    int rc = 0;

    while (rc == 0 && text_take_element(&rest, &e)) {
        AUTO_FREE char *text =
            xasprintf("%.*s", (int)e.len, (const char *)e.data);

        rc = add(text, o, em);
    }
    return rc;
}

/* Add an address to listen on. Ignores duplicates. */
static int add_addr(const struct addr *a, struct addr *first,
                    struct more_addrs *more, const char *flag,
                    struct errmsg *em)
{
    bool found = addr_equal(a, first);

    for (size_t i = 0; i < more->n; i++) {
        found |= addr_equal(a, &more->items[i]);
    }
    if (!addr_is_set(first)) {
        *first = *a;
    } else if (!found && more->n == MORE_ADDRS_MAX) {
        return errmsg_text(em, ERR_INVALID, "%s: more than %d addresses",
                           flag_names_in(flag).text, MORE_ADDRS_MAX + 1);
    } else if (!found) {
        more->items[more->n++] = *a;
    }
    return 0;
}

static bool peers_use_tls(const struct options *o)
{
    return o->peer_addr.is_tls || o->peer_tls.covers_http;
}

/* Add one element of --listen-peers. */
static int add_listen_addr(const char *text, struct options *o,
                           struct errmsg *em)
{
    struct errmsg why = {{0}};
    struct addr a;

    if (addr_parse_listen(text, &o->peer_addr, &a, &why) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--listen-peers: \"%s\" is not a host, :port or "
                           "host:port: %s",
                           text, why.text);
    }
    if (a.port == 0 && !a.is_unix) {
        return errmsg_text(
            em, ERR_INVALID,
            "--listen-peers: \"%s\": set a port, because members must know it",
            text);
    }
    a.is_tls = peers_use_tls(o);
    return add_addr(&a, &o->listen_addr, &o->more_listen_addrs,
                    "--listen-peers", em);
}

/* Add one element of --host. */
static int add_client_addr(const char *text, struct options *o,
                           struct errmsg *em)
{
    bool is_tls = tls_files_have_cert(&o->client_tls);
    struct addr own = o->listen_addr;
    struct errmsg why = {{0}};
    struct addr a;

    own.port = (uint16_t)o->given.port;
    own.is_tls = is_tls;
    if (addr_parse_listen(text, &own, &a, &why) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--host: \"%s\" is not a host or host:port: %s",
                           text, why.text);
    }
    if (a.is_tls && !is_tls) {
        return errmsg_text(em, ERR_INVALID, "--host: %s needs --cert and --key",
                           text);
    }
    a.is_tls |= o->client_tls.covers_http;
    if ((a.port != 0 || a.is_unix) && a.port == o->listen_addr.port &&
        strcmp(a.host, o->listen_addr.host) == 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--port: %u is this node's peer port already",
                           (unsigned)a.port);
    }
    return add_addr(&a, &o->client_addr, &o->more_client_addrs, "--host", em);
}

/* If --client-url is not given, advertise one of our client addresses. We
 * prefer an address that other machines can reach. */
static void set_default_client_url(struct options *o)
{
    struct addr a = o->client_addr;

    if (o->n_client_urls > 0) {
        return;
    }
    for (size_t i = 0; i < o->more_client_addrs.n && addr_is_loopback(&a);
         i++) {
        a = o->more_client_addrs.items[i];
    }
    if (addr_is_any(&a)) {
        (void)snprintf(a.host, sizeof(a.host), "%s",
                       addr_server_name(&o->peer_addr));
    }
    o->client_urls[o->n_client_urls++] = a;
}

/* With a secret, we advertise https:// even if --client-url says otherwise.
 * While the port also takes plain connections, we add an http:// URL, so that
 * commands without a login can still move on to this member. */
static void set_client_schemes(struct options *o)
{
    for (size_t i = 0; i < o->n_client_urls; i++) {
        o->client_urls[i].is_tls |= o->client_tls.covers_http;
    }
    if (o->client_tls.allows_plain && o->n_client_urls < CLIENT_URLS_MAX) {
        struct addr plain = o->client_urls[0];

        plain.is_tls = false;
        o->client_urls[o->n_client_urls++] = plain;
    }
}

/* --- other flags that depend on each other --- */

/* For automatic TLS, choose the same paths for the certificate and key as etcd
 * does. If the operator has given either file, we generate neither. Nor do we
 * if the secret gives us a certificate. */
static void name_auto_files(const struct options *o, const char *dir,
                            struct tls_files *f, char **names)
{
    f->is_auto = f->is_auto && f->cert == nullptr && f->key == nullptr;
    if (f->is_auto && f->secret == nullptr) {
        f->cert = names[0] =
            xasprintf("%s/fixtures/%s/cert.pem", o->given.data_dir, dir);
        f->key = names[1] =
            xasprintf("%s/fixtures/%s/key.pem", o->given.data_dir, dir);
    }
}

/* Add one element of --listen-metrics. */
static int add_metrics_addr(const char *text, struct options *o,
                            struct errmsg *em)
{
    struct addr own = o->listen_addr;
    struct errmsg why = {{0}};
    struct addr a;

    own.port = 0;
    own.is_tls = false;
    if (addr_parse_listen(text, &own, &a, &why) < 0) {
        return errmsg_text(em, ERR_INVALID,
                           "--listen-metrics: \"%s\" is not :port or "
                           "host:port: %s",
                           text, why.text);
    }
    if (a.is_tls && !tls_files_have_cert(&o->client_tls)) {
        return errmsg_text(em, ERR_INVALID,
                           "--listen-metrics: %s needs --cert and --key", text);
    }
    return add_addr(&a, &o->metrics_addr, &o->more_metrics_addrs,
                    "--listen-metrics", em);
}

/* Check that the time limits are compatible. */
static int check_times(const struct options *o, struct errmsg *em)
{
    uint64_t election_ms = o->tick_ms * o->election_ticks;

    if (o->election_ticks <= o->heartbeat_ticks) {
        return errmsg_text(
            em, ERR_INVALID,
            "--election-ticks: %" PRIu64
            " must be greater than --heartbeat-ticks, which is %" PRIu64,
            o->election_ticks, o->heartbeat_ticks);
    }
    if (o->sync_delay_ms > election_ms / 2) {
        return errmsg_text(
            em, ERR_INVALID,
            "--sync-delay: %" PRIu64
            " ms is more than half of the election timeout, %" PRIu64
            " ms (--tick-ms times --election-ticks)",
            o->sync_delay_ms, election_ms);
    }
    if (o->sync_delay_ms > o->request_timeout_ms / 2) {
        return errmsg_text(em, ERR_INVALID,
                           "--sync-delay: %" PRIu64
                           " ms is more than half of --request-timeout, "
                           "%" PRIu64 " ms",
                           o->sync_delay_ms, o->request_timeout_ms);
    }
    return 0;
}

void options_set_id(struct options *o, uint64_t id)
{
    if (o->n_cluster == 1) {
        o->cluster[0].id = o->id = id;
    }
    xfree(o->wal_dir);
    xfree(o->snap_dir);
    o->wal_dir = xasprintf(
        "%s/raftexample-%" PRIu64,
        o->given.wal_dir == nullptr ? o->data_dir : o->given.wal_dir, o->id);
    o->snap_dir =
        xasprintf("%s/raftexample-%" PRIu64 "-snap", o->data_dir, o->id);
}

int options_check_together(struct options *o, struct errmsg *em)
{
    int rc = check_cluster(o, em);

    tls_files_use_secret(&o->client_tls, o->client_tls.secret, o->insecure);
    tls_files_use_secret(&o->peer_tls, o->client_tls.secret, o->insecure);
    o->peer_tls.member_host = addr_server_name(&o->peer_addr);
    name_auto_files(o, "client", &o->client_tls, &o->auto_files[0]);
    name_auto_files(o, "peer", &o->peer_tls, &o->auto_files[2]);
    if (rc == 0 && o->given.listen_peers != nullptr) {
        rc = each_element(o->given.listen_peers, add_listen_addr, o, em);
    } else {
        o->listen_addr = o->peer_addr;
        o->listen_addr.is_tls = peers_use_tls(o);
    }
    if (rc == 0 && o->given.listen_metrics != nullptr) {
        rc = each_element(o->given.listen_metrics, add_metrics_addr, o, em);
    }
    rc = rc < 0 ? rc : check_times(o, em);
    if (rc < 0) {
        return rc;
    }
    if (o->copy && o->join_url == nullptr && o->given.members == nullptr) {
        /* A node can only join without a vote through --join URL or
         * --members. */
        return errmsg_text(em, ERR_INVALID,
                           "--copy requires --join URL. To take the vote from "
                           "an existing member, run raftexample member demote");
    }
    rc = each_element(o->given.host == nullptr
                          ? addr_server_name(&o->listen_addr)
                          : o->given.host,
                      add_client_addr, o, em);
    if (rc < 0) {
        return rc;
    }
    set_default_client_url(o);
    set_client_schemes(o);
    if (o->name[0] == '\0') {
        (void)snprintf(o->name, sizeof(o->name), "raftexample%" PRIu64, o->id);
    }
    o->data_dir = xstrdup(o->given.data_dir);
    options_set_id(o, o->id);
    return 0;
}

uint64_t options_dir_id(const char *name, bool *is_snap)
{
    static const char prefix[] = "raftexample-";
    struct bytes rest = text_bytes(name);
    uint64_t id = 0;

    if (!text_starts_with(rest, prefix)) {
        return 0;
    }
    rest = text_bytes(name + strlen(prefix));
    *is_snap = text_take_u64(&rest, UINT64_MAX, &id) && text_is(rest, "-snap");
    return *is_snap || rest.len == 0 ? id : 0;
}

int options_add_member(struct options *o, uint64_t id, const char *url)
{
    if (peer_list_url(o->cluster, o->n_cluster, id) != nullptr) {
        return 0;
    }
    if (o->n_cluster == MEMBERS_MAX) {
        return ERR_TOO_LARGE;
    }
    o->cluster[o->n_cluster++] = (struct raftnode_peer){id, xstrdup(url)};
    peer_list_sort(o->cluster, o->n_cluster);
    return 0;
}
