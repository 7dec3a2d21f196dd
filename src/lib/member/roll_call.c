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

#define CHECK_EVERY_MS 100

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
    uint64_t waited_ms; /* time since connecting, without a response */
};

struct roll_call {
    const struct etcdraft_member *m;
    uv_loop_t loop;
    uv_timer_t check;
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

static void on_body(void *probe, struct bytes data)
{
    (void)probe;
    (void)data;
}

static void on_end(void *probe, int rc, const char *why)
{
    struct probe *p = probe;
    bool is_unreachable = rc == UV_ECONNREFUSED || rc == UV_EHOSTUNREACH ||
                          rc == UV_EHOSTDOWN || rc == UV_ENETUNREACH ||
                          rc == UV_EADDRNOTAVAIL || rc == ERR_TIMED_OUT ||
                          http_client_is_unresolved(p->client);

    (void)why;
    conclude(p, is_unreachable ? PRESENCE_NONE : PRESENCE_UNCLEAR);
}

/* Time out the probes that have connected but get no response. The HTTP
 * client's own timeout only covers connecting. */
static void on_check(uv_timer_t *timer)
{
    struct roll_call *c = timer->data;

    for (size_t i = 0; i < c->n_probes; i++) {
        struct probe *p = &c->probes[i];

        if (!http_client_is_warming_up(p->client)) {
            p->waited_ms += CHECK_EVERY_MS;
        }
        if (p->waited_ms >= ROLL_CALL_MS) {
            conclude(p, PRESENCE_UNCLEAR);
        }
    }
}

static bool needs_probe(const struct roll_call *c, const char *url)
{
    if (url == NULL || strcmp(url, c->m->url) == 0) {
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
    char *fields = xasprintf(HELLO_FIELD ": %s\r\n", hello);

    http_client_request(client, &(struct http_request){.method = "GET",
                                                       .target = PATH_PROBING,
                                                       .fields = fields});
    xfree(fields);
}

static void maybe_send_probe(struct roll_call *c, const char *url)
{
    static const struct http_client_ops ops = {on_response, on_body, on_end};
    struct http_client_options o = {.connect_timeout_ms = ROLL_CALL_MS,
                                    .head_max = HTTP_HEADERS_MAX,
                                    .ops = &ops};

    if (!needs_probe(c, url) ||
        addr_parse_url(text_bytes(url), &o.addr, NULL) < 0) {
        return;
    }
    struct probe *p = &c->probes[c->n_probes++];

    o.ctx = p;
    /* Ignore the URL's scheme, because TLS may have been turned on or off since
     * it was written to the log. */
    o.addr.is_tls = c->m->o.tls_cert != NULL;
    if (c->m->tls != NULL) {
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
    return NULL;
}

static void await_responses(struct roll_call *c)
{
    (void)uv_timer_init(&c->loop, &c->check);
    c->check.data = c;
    (void)uv_timer_start(&c->check, on_check, CHECK_EVERY_MS, CHECK_EVERY_MS);
    while (find_address(c, PRESENCE_PENDING) != NULL) {
        http_net_flush(c->net);
        (void)uv_run(&c->loop, UV_RUN_ONCE);
    }
    uv_close((uv_handle_t *)&c->check, NULL);
}

static int check_responses(const struct roll_call *c, struct errmsg *em)
{
    const char *running = find_address(c, PRESENCE_MEMBER);
    const char *unclear = find_address(c, PRESENCE_UNCLEAR);

    if (running == NULL && unclear == NULL) {
        return 0;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "no new group was begun, because a member %s running at %s: "
        "to continue in its group, use etcdraft_member_open. If "
        "that group is lost, stop its members first, or set the "
        "option force",
        running != NULL ? "is" : "may be", running != NULL ? running : unclear);
}

static void on_net_closed(void *roll_call)
{
    ((struct roll_call *)roll_call)->net = NULL;
}

static void end_roll_call(struct roll_call *c)
{
    for (size_t i = 0; i < c->n_probes; i++) {
        http_client_close(c->probes[i].client);
    }
    http_net_close(c->net, on_net_closed, c);
    (void)uv_run(&c->loop, UV_RUN_DEFAULT);
    ASSERT(c->net == NULL);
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
    await_responses(&c);
    rc = check_responses(&c, em);
    end_roll_call(&c);
    return rc;
}
