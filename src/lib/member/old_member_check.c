/* Before we start a new group, we check that no old member is still running.
 *
 * A single running member is enough for us to refuse. It may have newer
 * commands, or form a majority with members that we have never heard of. A
 * member of another group counts too, because someone may already have
 * recovered the group there.
 *
 * We send the transport's probe request to all addresses at once. Every release
 * answers it with a hello, even if it refuses the sender. The probes use a
 * separate event loop, because we must not run the program's loop while the
 * program is calling us. */

#include "src/base/bounds.h"
#include "src/lib/member/state.h"
#include "transport/headers.h"

/* A member gets this long to accept the connection, and as long again to
 * respond. The DNS lookup has no time limit, because a member that we miss
 * could carry on with the old group. */
#define ROLL_CALL_MS 3000

/* We only need the head of a response, but have to accept its body. */
#define ANSWER_MAX (64 * KiB)

enum presence {
    PRESENCE_PENDING,
    PRESENCE_NONE,    /* nobody, or a member without a group yet */
    PRESENCE_MEMBER,  /* a member of a group */
    PRESENCE_UNCLEAR, /* e.g. a paused member or a TLS error */
};

struct probe {
    const char *url;
    struct http_client *client;
    enum presence presence;
};

struct roll_call {
    const struct etcdraft_member *m;
    uv_loop_t loop;
    struct http_net *net;
    struct probe *probes;
    size_t n_probes;
};

static void conclude(struct probe *p, enum presence presence)
{
    if (p->presence == PRESENCE_PENDING) {
        p->presence = presence;
    }
}

static void on_response(void *probe, const struct http_head *head)
{
    struct bytes field = http_head_field(head, HELLO_FIELD);
    struct hello its;

    if (field.len == 0 || hello_parse(field, &its) < 0) {
        conclude(probe, PRESENCE_UNCLEAR);
    } else if (cluster_identity_has_id(&its.cluster)) {
        conclude(probe, PRESENCE_MEMBER);
    } else {
        conclude(probe, PRESENCE_NONE);
    }
}

/* A timeout only shows that nobody is there if we could not even connect. */
static void on_end(void *probe, const struct http_result *r)
{
    struct probe *p = probe;
    bool is_unreachable = r->rc == UV_ECONNREFUSED ||
                          r->rc == UV_EHOSTUNREACH || r->rc == UV_EHOSTDOWN ||
                          r->rc == UV_ENETUNREACH ||
                          r->rc == UV_EADDRNOTAVAIL ||
                          (r->rc == ERR_TIMED_OUT && !r->has_connected) ||
                          http_client_is_unresolved(p->client);

    conclude(p, is_unreachable ? PRESENCE_NONE : PRESENCE_UNCLEAR);
}

static bool needs_probe(const struct roll_call *c, const char *url)
{
    if (url == nullptr || strcmp(url, c->m->url) == 0) {
        return false;
    }
    for (size_t i = 0; i < c->n_probes; i++) {
        if (strcmp(url, c->probes[i].url) == 0) {
            return false;
        }
    }
    return true;
}

/* We include a hello in the probe. Otherwise the member would take us for
 * etcd's raftexample, and log that we cannot read its log. */
static void send_probe(struct http_client *client)
{
    char hello[HELLO_TEXT_SIZE];

    hello_print(&(struct hello){.takes = CLUSTER_LEVEL_COMMANDS}, hello);
    AUTO_FREE char *fields = xasprintf(HELLO_FIELD ": %s\r\n", hello);
    struct http_request r = {.method = "GET",
                             .target = PATH_PROBING,
                             .fields = fields,
                             .read_timeout_ms = ROLL_CALL_MS};

    http_fetch(client, &r, ANSWER_MAX, on_end);
}

static void maybe_send_probe(struct roll_call *c, const char *url)
{
    static const struct http_client_ops ops = {.on_response = on_response};
    struct http_client_options o = {.connect_timeout_ms = ROLL_CALL_MS,
                                    .head_max = HTTP_HEADERS_MAX,
                                    .ops = &ops};

    if (!needs_probe(c, url) ||
        addr_parse_url(text_bytes(url), &o.addr, nullptr) < 0) {
        return;
    }
    struct probe *p = &c->probes[c->n_probes++];

    o.ctx = p;
    /* Ignore the URL's scheme, because TLS may have been turned on or off since
     * it was written to the log. */
    o.addr.is_tls = c->m->o.tls_cert != nullptr;
    if (c->m->tls != nullptr) {
        o.filter = c->m->tls->filter(c->m->tls_ctx);
    }
    *p = (struct probe){.url = url, .client = http_client_new(c->net, &o)};
    send_probe(p->client);
}

/* Return the first address whose probe has the result `presence`, or NULL. */
static const char *find_address(const struct roll_call *c,
                                enum presence presence)
{
    for (size_t i = 0; i < c->n_probes; i++) {
        if (c->probes[i].presence == presence) {
            return strstr(c->probes[i].url, "://") + 3;
        }
    }
    return nullptr;
}

static int check_responses(const struct roll_call *c, struct errmsg *em)
{
    const char *running = find_address(c, PRESENCE_MEMBER);
    const char *unclear = find_address(c, PRESENCE_UNCLEAR);

    if (running == nullptr && unclear == nullptr) {
        return 0;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "no new group was begun, because a member %s running at %s: "
        "to continue in its group, use etcdraft_member_open. If "
        "that group is lost, stop its members first, or set the "
        "option force",
        running != nullptr ? "is" : "may be",
        running != nullptr ? running : unclear);
}

static void on_net_closed(void *roll_call)
{
    ((struct roll_call *)roll_call)->net = nullptr;
}

static void end_roll_call(struct roll_call *c)
{
    for (size_t i = 0; i < c->n_probes; i++) {
        http_client_close(c->probes[i].client);
    }
    http_net_close(c->net, on_net_closed, c);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    ASSERT(c->net == nullptr);
    (void)uv_loop_close(&c->loop);
    xfree(c->probes);
}

int member_check_others_are_down(void *member, const struct roster *logged,
                                 struct errmsg *em)
{
    const struct etcdraft_member *m = member;
    struct roll_call c = {.m = m};
    int rc = uv_loop_init(&c.loop);

    if (rc < 0) {
        return errmsg_set(em, rc, "the event loop cannot be created");
    }
    c.net = http_net_new(&c.loop, &m->lg);
    c.probes = xcalloc(roster_size(logged) + m->n_members, sizeof(*c.probes));
    for (size_t i = 0; i < roster_size(logged); i++) {
        maybe_send_probe(&c, roster_at(logged, i).url);
    }
    for (size_t i = 0; i < m->n_members; i++) {
        maybe_send_probe(&c, m->members[i].url);
    }
    while (find_address(&c, PRESENCE_PENDING) != nullptr) {
        http_net_flush(c.net);
        (void)uv_run(&c.loop, UV_RUN_ONCE);
    }
    rc = check_responses(&c, em);
    end_roll_call(&c);
    return rc;
}
