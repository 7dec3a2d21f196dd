/* The process of a node with --members. src/seats decides what happens, and
 * this module does the I/O. The process goes through three phases, and begins
 * again if its node ends without a signal:
 *
 *   waiting  The lobby serves the ports. It is a server without a node.
 *   loading  The server reads the data. A second thread runs the lobby, and
 *            only reads the status of `waiting`.
 *   running  The server has the ports, and runs the node. */

#include <netdb.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/json.h"
#include "src/client/credentials.h"
#include "src/modules/pages/health.h"
#include "src/modules/pages/metrics_page.h"
#include "src/os/vfs.h"
#include "src/rpc/http2.h"
#include "src/seats/directory.h"
#include "src/seats/waiting.h"
#include "src/server/empty_start.h"
#include "src/server/flag.h"
#include "src/server/metric_text.h"
#include "src/server/modules.h"
#include "src/server/notify.h"
#include "src/server/peer_urls.h"
#include "src/server/server.h"

#define SEAT_PATH "/raft/seat"

extern const struct module tls_module, browser_module; /* for the lobby */

/* What outlasts the servers of the process. */
static struct {
    struct seat_list list;  /* --members */
    char url[ADDR_URL_MAX]; /* this node's seat */
    struct seat_dir dir;
    struct waiting *waiting;
    const struct waiting_status *status;
    struct server *s; /* the lobby or the server; NULL between two phases */
    uv_timer_t ticks;
    struct list calls;
    struct buf credentials;    /* header line for a POST, or empty */
    struct buf report;         /* last response to /raft/seat */
    struct access_login login; /* check of another node's password */
    struct server lobby;
    struct http_listener *ports[3]; /* for members, clients and metrics */
    size_t n_ports;
    uv_prepare_t flush;
    bool is_loading;
    uv_thread_t loader;
    uv_async_t loaded; /* ends `loader` */
} me;

/* --- flags, and how a node finds itself in --members --- */

static bool set_if_empty(const struct flag *f, const char *v, void *field)
{
    (void)f;
    *(unsigned *)field = strcmp(v, "restore") == 0 ? IF_EMPTY_RESTORE
                         : strcmp(v, "wait") == 0  ? IF_EMPTY_WAIT
                                                   : IF_EMPTY_FOUND;
    return *(unsigned *)field != IF_EMPTY_FOUND || strcmp(v, "found") == 0;
}

static const struct flag flags[] = {
    {"members", "[NAME=]URL,...", FOR_MEMBERS,
     "peer URLs of members that find their own ids", "a list of URLs",
     FLAG_OWN(flag_set_lines, given.members)},
    {"if-empty", "found|restore|wait", FOR_MEMBERS,
     "what to do if all --members are empty (found)", "found, restore or wait",
     FLAG_OWN(set_if_empty, if_empty)},
    {0},
};

/* Return whether one of the two names is the other one, or its first label. */
static bool is_same_host(const char *a, const char *b)
{
    size_t len = min_size(strlen(a), strlen(b));

    return strncasecmp(a, b, len) == 0 && strchr(".", a[len] | b[len]) != NULL;
}

/* Return whether `host` has an address of this machine. */
static bool is_here(const char *host, bool *is_unresolved)
{
    struct addrinfo *all = NULL;
    bool found = false;

    *is_unresolved |= getaddrinfo(host, NULL, NULL, &all) != 0;
    for (const struct addrinfo *a = all; a != NULL && !found; a = a->ai_next) {
        int fd = socket(a->ai_family, SOCK_STREAM, 0);

        found = bind(fd, a->ai_addr, a->ai_addrlen) == 0;
        (void)close(fd);
    }
    uv_freeaddrinfo(all);
    return found;
}

/* Set me.url to the only seat with this node's name, or else its host name, or
 * else (without --name) its address. An unlisted node keeps the seat of its
 * data. Returns ERR_PENDING if a host that does not resolve may be this one. */
static int find_self(const struct options *o, struct errmsg *em)
{
    char host[ADDR_HOST_MAX] = "";
    const char *name = o->name[0] != '\0' ? o->name : host;
    bool is_unresolved = false;
    size_t n = 0;

    (void)gethostname(host, sizeof(host) - 1);
    for (int way = 0; n != 1 && way < (name == host ? 3 : 2); way++) {
        n = 0;
        for (size_t i = 0; i < me.list.n; i++) {
            const struct seat *s = &me.list.items[i];
            struct addr a;

            if (addr_parse_url(text_bytes(s->url), &a, NULL) == 0 &&
                (way == 0   ? strcmp(s->name, name) == 0
                 : way == 1 ? is_same_host(a.host, name)
                            : is_here(a.host, &is_unresolved))) {
                (void)snprintf(me.url, sizeof(me.url), "%s", s->url);
                n++;
            }
        }
    }
    if (n == 1 || seat_dir_read_url(vfs_posix(), o->given.data_dir, me.url)) {
        return 0;
    }
    return errmsg_text(
        em, n == 0 && is_unresolved ? ERR_PENDING : ERR_INVALID,
        "--members: %s %s%s: set --name to a listed name, such as %s",
        n > 1 ? "several members could be" : "no member is", name,
        is_unresolved ? ", but some hosts do not resolve" : "",
        me.list.items[0].name);
}

/* Wait for a second for a host name to resolve. */
static void await_name(const struct errmsg *em)
{
    static unsigned n_seconds;

    server_begin_start();
    if (n_seconds++ % 60 == 0) {
        (void)fprintf(stderr, "raftexample: waiting: %s\n", em->text);
        notify_status(em->text);
        notify_ready();
    }
    uv_sleep(1000);
}

static int settle(struct options *o, struct errmsg *em)
{
    int rc;

    if (o->given.members == NULL) {
        return o->if_empty == IF_EMPTY_FOUND
                   ? 0
                   : errmsg_text(em, ERR_INVALID, "--if-empty needs --members");
    }
    if (o->given.has_ids || o->join || o->moved || o->level < 3) {
        return errmsg_text(
            em, ERR_INVALID,
            "--members excludes --id, --cluster, --join, --moved "
            "and --level below 3: remove them, also as variables");
    }
    if (o->if_empty == IF_EMPTY_RESTORE && o->archive == NULL) {
        return errmsg_text(em, ERR_INVALID,
                           "--if-empty restore needs --archive");
    }
    if (seat_list_parse(o->given.members, &me.list, em) < 0) {
        return errmsg_prefix(em, ERR_INVALID, "--members");
    }
    while ((rc = find_self(o, em)) == ERR_PENDING) {
        await_name(em);
    }
    if (o->name[0] == '\0') {
        (void)snprintf(o->name, sizeof(o->name), "%.255s",
                       seat_list_name(&me.list, me.url));
    }
    o->given.cluster = me.url;
    return rc < 0 ? rc : options_check_together(o, em);
}

/* --- calls of other nodes, each on a connection of its own --- */

struct call {
    struct list link;
    uint64_t id;
    uint64_t ticks_left;
    struct http_client *client; /* NULL outside the phase of the call */
    bool is_ok;
    struct buf body;
};

static void on_response(void *ctx, const struct http_head *head)
{
    ((struct call *)ctx)->is_ok = head->status == 200;
}

static void on_body(void *ctx, struct bytes data)
{
    struct call *c = ctx;

    c->is_ok &= buf_append(&c->body, data.data, data.len) == 0;
}

static void on_end(void *ctx, int rc, const char *why)
{
    struct call *c = ctx;

    why = rc == 0 ? (c->is_ok ? NULL : "it does not run with --members")
          : strncmp(why, "resolve", 7) == 0 ? "its name does not resolve"
                                            : why;
    list_remove(&c->link);
    waiting_answer(me.waiting, c->id, buf_bytes(&c->body), why);
    http_client_close(c->client);
    buf_release(&c->body);
    xfree(c);
}

static void call(void *ctx, uint64_t id, const char *url, struct bytes post,
                 uint64_t ticks)
{
    static const struct http_client_ops ops = {on_response, on_body, on_end};
    struct call *c = xcalloc(1, sizeof(*c));
    struct http_client_options co = {
        .head_max = HTTP_HEADERS_MAX, .ops = &ops, .ctx = c};
    char target[sizeof(SEAT_PATH "?from=") + ADDR_URL_MAX];
    struct http_request r = {.method = post.len > 0 ? "POST" : "GET",
                             .target = target,
                             .body = post};

    (void)ctx;
    *c = (struct call){.id = id, .ticks_left = ticks};
    buf_init(&c->body, SEAT_REPORT_MAX);
    list_push_back(&me.calls, &c->link);
    (void)snprintf(target, sizeof(target), SEAT_PATH "?from=%s", me.url);
    /* Any node can name a leader, so only listed ones get the credentials. */
    if (post.len > 0 && seat_list_find(&me.list, url) != NULL) {
        r.fields = buf_cstr(&me.credentials);
    }
    if (me.s != NULL && addr_parse_url(text_bytes(url), &co.addr, NULL) == 0 &&
        !co.addr.is_unix) {
        co.filter = me.s->peer_port.filter;
        c->client = http_client_new(me.s->host.net, &co);
        http_client_request(c->client, &r);
    }
}

static int find_credentials(const struct options *o, struct errmsg *em)
{
    struct credentials c = {.env_path = o->env_path};
    struct endpoint to = {.token = o->token};
    int rc = credentials_find(&c, &to, options_environment, NULL, em);

    if (rc == 0 && to.token != NULL) {
        (void)buf_printf(&me.credentials, "Authorization: Bearer %s\r\n",
                         to.token);
    } else if (rc == 0 && to.login != NULL) {
        char *both = xasprintf("%.*s:%s", (int)c.login.user.len,
                               c.login.user.data, c.login.password.data);

        (void)buf_append_str(&me.credentials, "Authorization: Basic ");
        text_put_base64(&me.credentials, text_bytes(both));
        (void)buf_append_str(&me.credentials, "\r\n");
        xfree(both);
    }
    credentials_release(&c);
    return rc;
}

/* --- requests of other nodes --- */

static void on_login(struct access_login *l)
{
    l->cb = NULL;
}

/* Return whether the sender may add a member. With --peer-ca, it has shown a
 * certificate. A password is checked in the background, and counts when the
 * sender repeats its request. */
static bool may_be_guest(struct http_exchange *x, struct bytes authorization)
{
    const struct http_gate *g = &me.s->gate;

    if (me.s->o->members_from_loopback || me.s->o->peer_tls.ca != NULL ||
        http_gate_limits(g) == ACCESS_FREE) {
        return !me.s->o->members_from_loopback;
    }
    struct access_client c =
        g->identify(g->access, authorization, http_exchange_peer(x), NULL);
    enum access_verdict v = g->check(g->access, &c, ACCESS_MEMBERS,
                                     (struct bytes){0}, (struct bytes){0});

    if (v == ACCESS_PENDING && me.login.cb == NULL) {
        me.login = (struct access_login){.cb = on_login, .peer = "of a seat"};
        g->login(g->access, &me.login, authorization);
    }
    return v == ACCESS_GRANTED;
}

static void respond(struct http_exchange *x, int code, const char *type,
                    const struct buf *b)
{
    http_respond(
        x, &(struct http_response){code, type, NULL, buf_bytes(b), false});
}

/* `ctx` is NULL unless the sender may be a guest. */
static void on_post(void *ctx, struct http_exchange *x, struct bytes body)
{
    int rc = 0;

    if (me.s != NULL) {
        buf_reset(&me.report);
        rc = waiting_post(me.waiting, body, ctx != NULL, &me.report);
    }
    respond(x, rc < 0 ? 400 : 200, "application/protobuf", &me.report);
}

static void on_abort(void *ctx, struct http_exchange *x)
{
    (void)ctx;
    (void)x;
}

/* Take over a request for /raft/seat. */
static bool take(void *ctx, struct http_exchange *x, const struct http_head *h)
{
    static const struct http_server_ops ops = {.on_complete = on_post,
                                               .on_abort = on_abort};
    struct bytes query = h->target;

    (void)ctx;
    if (!text_is(text_cut(&query, '?'), SEAT_PATH)) {
        return false;
    }
    if (text_is(h->method, "POST")) {
        bool may = me.s != NULL &&
                   may_be_guest(x, http_head_field(h, "Authorization"));

        http_exchange_set_ops(x, &ops, may ? &me : NULL);
        http_accept_body(x, SEAT_REPORT_MAX);
        return true;
    }
    if (me.s != NULL) {
        if (text_is(text_cut(&query, '='), "from")) {
            waiting_called(me.waiting, query, false);
        }
        buf_reset(&me.report);
        waiting_get(me.waiting, &me.report);
    }
    respond(x, 200, "application/protobuf", &me.report);
    return true;
}

/* --- pages --- */

static void put_status(void *own, struct buf *body)
{
    (void)own;
    (void)buf_append_str(body, ",\"seat\":");
    (void)json_put_text(body, me.url);
    (void)buf_append_str(body, ",\"waits_for\":");
    (void)json_put_text(body, me.status->reason.text);
}

static void put_metrics(void *own, struct buf *body)
{
    metric_head(body, "raftexample_waiting", "gauge",
                "Whether this node waits, and for what.");
    (void)buf_printf(body, "raftexample_waiting{for=\"%s\"} %d\n",
                     me.status->word, me.status->word[0] != '\0');
    metric_put(body, "raftexample_lists_differ", "gauge",
               "Whether another node has a different --members.",
               me.status->lists_differ);
    metric_head(
        body, "raftexample_replacements_total", "counter",
        "How often this leader has replaced the member with this name.");
    for (size_t i = 0; own != NULL && i < me.list.n; i++) {
        (void)buf_append_str(body, "raftexample_replacements_total{");
        metric_put_label(body, "name", me.list.items[i].name);
        (void)buf_printf(
            body, "} %" PRIu64 "\n",
            waiting_replacements(me.waiting, me.list.items[i].url));
    }
}

/* Append /readyz if the seat alone decides it. */
static int page(void *own, enum module_port port, struct bytes path,
                struct buf *body, const char **type)
{
    (void)own;
    (void)port;
    if (body == NULL || me.status->word[0] == '\0' ||
        !text_is(text_cut(&path, '?'), "/readyz")) {
        return 0;
    }
    bool is_ready =
        me.status->awaits_later && health_has(path, "ordered", NULL);

    *type = "text/plain; charset=utf-8";
    (void)buf_printf(body, is_ready ? "ok\n" : "[-]seat failed: %s\n",
                     me.status->reason.text);
    return is_ready ? 200 : 503;
}

/* --- the lobby --- */

static const char *reason(void *ctx)
{
    (void)ctx;
    return me.status->reason.text;
}

/* Respond to probes, and to all else with status 503 and the reason. `ctx` is
 * NULL except at the peer port. */
static void on_request(void *ctx, struct http_exchange *x,
                       const struct http_head *h)
{
    bool reads = text_is(h->method, "GET") || text_is(h->method, "HEAD");
    struct bytes query = reads ? h->target : text_bytes("");
    struct bytes path = text_cut(&query, '?');
    const char *type = "text/plain; charset=utf-8";
    struct buf b;
    int code = 503;

    if (ctx != NULL && take(NULL, x, h)) {
        return;
    }
    if (ctx != NULL && me.s != NULL &&
        http_head_count(h, "X-Server-From") > 0) {
        waiting_called(me.waiting, http_head_field(h, "X-PeerURLs"), true);
    }
    buf_init(&b, BUF_UNLIMITED);
    if (text_is(path, "/livez") || text_starts_with(path, "/livez/") ||
        (text_is(path, "/health") &&
         health_has(query, "serializable", "true"))) {
        (void)buf_append_str(&b, "ok\n");
        code = 200;
    } else if (text_is(path, "/readyz") && me.status->word[0] != '\0') {
        code = page(NULL, MODULE_CLIENTS, h->target, &b, &type);
    } else if (text_is(path, "/metrics")) {
        put_metrics(NULL, &b);
        type = METRICS_TYPE;
        code = 200;
    } else if (text_is(path, "/status") || text_is(path, "/health") ||
               text_starts_with(h->target, "/v3")) {
        /* One object has the fields of these pages, and of etcd's errors. */
        (void)buf_append_str(
            &b, "{\"health\":\"false\",\"healthy\":false,\"reason\":");
        (void)json_put_text(&b, reason(NULL));
        (void)buf_printf(&b, ",\"code\":%d,\"message\":", RPC_UNAVAILABLE);
        (void)json_put_text(&b, reason(NULL));
        put_status(NULL, &b);
        (void)buf_append_str(&b, "}\n");
        type = "application/json";
    } else {
        (void)buf_printf(&b, "%s\n", reason(NULL));
    }
    respond(x, code, type, &b);
    buf_release(&b);
}

/* Clients of gRPC spread their calls over all members that accept HTTP/2, and
 * do not repeat a write. So it is refused while other members may serve. */
static void on_http2(void *ctx, struct http_conn *c,
                     const struct http_listener_options *o)
{
    if (!o->http2_unoffered) {
        http2_accept(ctx, c, o);
    }
}

static void on_port_closed(void *ctx)
{
    (void)ctx;
    me.n_ports--;
}

static void close_lobby(void)
{
    for (size_t i = 0; i < me.n_ports; i++) {
        http_listener_close(me.ports[i], on_port_closed, NULL);
    }
    while (me.n_ports > 0) {
        (void)uv_run(&me.lobby.loop, UV_RUN_NOWAIT);
    }
}

static int open_lobby(struct server *s, struct errmsg *em)
{
    static const struct http_server_ops ops = {.on_request = on_request};
    struct http_listener_options all[] = {s->peer_port, s->client_port,
                                          server_metrics_port(s)};
    int rc = 0;

    all[0].ctx = &me;
    for (size_t i = 0; i < 3 && rc == 0 && addr_is_set(&all[i].addr); i++) {
        all[i].what = "waiting";
        all[i].listens_later = all[i].binds_later = false;
        all[i].conns_max = PEER_CONNS_MAX;
        all[i].evicts = all[i].http2_unoffered = true;
        all[i].ops = &ops;
        rc = http_listener_open(s->host.net, &all[i], &me.ports[i], em);
        me.n_ports += rc == 0;
    }
    return rc;
}

static void on_flush(uv_prepare_t *h)
{
    http_net_flush(me.lobby.host.net);
    if (me.s != NULL && me.status->order != WAITING_CLOSE) {
        uv_stop(h->loop);
    }
}

static void on_loaded(uv_async_t *h)
{
    uv_stop(h->loop);
}

static void run_lobby(void *loop)
{
    (void)uv_run(loop, UV_RUN_DEFAULT);
}

/* --- the phases --- */

static void on_tick(uv_timer_t *t)
{
    list_for_each_safe (it, &me.calls) {
        struct call *c = container_of(it, struct call, link);

        if (c->client == NULL || c->ticks_left-- <= 1) {
            on_end(c, ERR_TIMED_OUT, "it does not answer");
        }
    }
    waiting_tick(me.waiting);
    notify_status(reason(NULL));
    if (t->loop == &me.lobby.loop) {
        notify_ready();
        tls_module.tick(me.lobby.own[0]);
        http_listener_offer_http2(
            me.ports[1], strstr("members lists founder archive leader recover",
                                me.status->word) != NULL);
    }
}

static void begin_phase(struct server *s)
{
    me.s = s;
    (void)uv_timer_init(&s->loop, &me.ticks);
    (void)uv_timer_start(&me.ticks, on_tick, 0, s->o->tick_ms);
}

/* Calls in flight fail at the first tick of the next phase. */
static void end_phase(void)
{
    me.s = NULL;
    uv_close((uv_handle_t *)&me.ticks, NULL);
    buf_reset(&me.report); /* the response to all until the next phase */
    waiting_get(me.waiting, &me.report);
    list_for_each (it, &me.calls) {
        struct call *c = container_of(it, struct call, link);

        http_client_close(c->client);
        c->client = NULL;
    }
}

/* Open what lasts until the process ends. */
static int open_process(const struct options *o, const struct logger *lg,
                        struct errmsg *em)
{
    const char *name = o->cluster_name == NULL ? "" : o->cluster_name;
    const char *wal = o->given.wal_dir == NULL ? o->data_dir : o->given.wal_dir;
    struct seat_dir_config dc = {.fs = vfs_posix(),
                                 .lg = lg,
                                 .data_dir = o->data_dir,
                                 .wal_dir = wal,
                                 .seed = host_random(),
                                 .now_us = server_wall_us};
    struct rpc_services none = {.elsewhere = reason, .is_waiting = true};
    struct server *s = &me.lobby;
    int rc = server_init(s, o, lg, em);

    list_init(&me.calls);
    buf_init(&me.credentials, BUF_UNLIMITED);
    buf_init(&me.report, BUF_UNLIMITED);
    rc = rc < 0 ? rc : empty_start_check_volume(o->data_dir, "/etc/fstab", em);
    rc = rc < 0 ? rc : empty_start_check_volume(wal, "/etc/fstab", em);
    rc = rc < 0 ? rc : find_credentials(o, em);
    rc = rc < 0 ? rc : tls_module.open(s, &s->own[0], em);
    rc = rc < 0 ? rc : browser_module.open(s, &s->own[1], em);
    rc = rc < 0 ? rc : seat_dir_open(&me.dir, &dc, em);
    if (rc < 0) {
        return rc;
    }
    s->client_port.http2 = on_http2;
    s->client_port.http2_ctx = http2_new(&none);
    (void)uv_async_init(&s->loop, &me.loaded, on_loaded);
    (void)uv_prepare_init(&s->loop, &me.flush);
    (void)uv_prepare_start(&me.flush, on_flush);
    me.waiting = waiting_new(&(struct waiting_config){
        .list = &me.list,
        .url = me.url,
        .process = s->host.process,
        .cluster_name = crc32c(0, name, strlen(name)),
        .is_copy = o->copy,
        .if_empty = (enum if_empty)o->if_empty,
        .election_ticks = o->election_ticks,
        .tick_ms = o->tick_ms,
        .archive = o->archive,
        .dir = &me.dir,
        .seam = {.call = call},
        .lg = lg,
    });
    me.status = waiting_status(me.waiting);
    return 0;
}

/* Wait until there is a node to open, and begin the phase "loading". */
static int prepare(struct options *o, const struct logger *lg,
                   struct errmsg *em)
{
    if (o->given.members == NULL) {
        return 0;
    }
    int rc = me.waiting == NULL ? open_process(o, lg, em) : 0;

    while (rc == 0 && ((rc = open_lobby(&me.lobby, em)) == UV_EAI_NONAME ||
                       rc == UV_EAI_AGAIN || rc == UV_EAI_NODATA)) {
        close_lobby();
        await_name(em);
        rc = 0;
    }
    if (rc < 0) {
        return rc;
    }
    if (me.status->order == WAITING_CLOSE) {
        peer_urls_warn(o, lg, http_listener_addr(me.ports[1], 0),
                       http_listener_addr(me.ports[0], 0));
    }
    begin_phase(&me.lobby);
    while (me.status->order == WAITING_CLOSE) {
        run_lobby(&me.lobby.loop);
    }
    end_phase();
    if (me.status->order == WAITING_EXIT) {
        return errmsg_text(em, ERR_STOPPED, "%s", reason(NULL));
    }
    options_set_id(o, me.dir.id);
    http_listener_offer_http2(me.ports[1], false);
    me.is_loading = true;
    rc = uv_thread_create(&me.loader, run_lobby, &me.lobby.loop);
    return rc < 0 ? errmsg_set(em, rc, "start a thread") : 0;
}

/* End the phase "loading", so that the server can have the ports. */
static void end_loading(void *own)
{
    (void)own;
    if (me.is_loading) {
        (void)uv_async_send(&me.loaded);
        (void)uv_thread_join(&me.loader);
        close_lobby();
        me.is_loading = false;
    }
}

static void configure(struct raftnode_config *cfg)
{
    waiting_configure(me.waiting, cfg);
}

static void on_load_failed(int rc, const char *why)
{
    end_loading(NULL);
    waiting_ended(me.waiting, rc, why);
}

static int open_seat(struct server *s, void **own, struct errmsg *em)
{
    (void)em;
    if (s->o->given.members != NULL) {
        *own = s;
        s->host.process = me.lobby.host.process;
        s->starts_over = true;
        s->seat = (struct server_seat){take, configure, on_load_failed};
    }
    return 0;
}

static void start(void *s)
{
    end_loading(NULL);
    begin_phase(s);
    waiting_started(me.waiting, me.s->host.node);
}

static bool turn(void *s)
{
    ((struct server *)s)->must_close = me.status->order != WAITING_OPEN;
    return false;
}

static void close_seat(void *s)
{
    if (me.login.cb != NULL) {
        me.s->gate.forget(me.s->gate.access, &me.login);
        me.login.cb = NULL;
    }
    end_phase();
    if (((struct server *)s)->starts_over) {
        waiting_ended(me.waiting, 0, NULL);
    }
}

const struct module seats_module = {
    .flags = flags,
    .settle = settle,
    .prepare = prepare,
    .open = open_seat,
    .start = start,
    .page = page,
    .metrics = put_metrics,
    .status = put_status,
    .turn = turn,
    .close = close_seat,
    .free = end_loading,
};
