/* Defines --members and its related flags, and takes the process through the
 * phases that autopilot.h describes: waiting, loading and running. */

#include <limits.h>
#include <stdlib.h>

#include "src/base/crc32c.h"
#include "src/modules/init/request.h"
#include "src/modules/autopilot/autopilot.h"
#include "src/net/tls_filter.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory.h"
#include "src/server/empty_dir_check.h"
#include "src/server/flag.h"
#include "src/server/log_output.h"
#include "src/server/systemd_notify.h"
#include "src/server/peer_urls.h"
#include "src/server/server.h"
#include "src/objstore/age_keys.h"

/* The startup server, which serves our ports while no node runs
 * (startup_server.c), needs these two modules. */
extern const struct module tls_module, browser_module;

/* The real server may be closed and opened again several times. These variables
 * last for the whole process. */
static struct autopilot g;
static struct seat_dir dir;
static struct age_keys *archive_keys;
static char dir_path[PATH_MAX];
static uv_timer_t ticks; /* runs on whichever event loop is in use */
static struct {
    struct server s;
    void *tls, *browser; /* private state of these two modules */
    uv_prepare_t flush;
    uv_thread_t thread; /* serves the ports while the data is loading */
    uv_async_t loaded;  /* tells `thread` to stop */
    bool has_thread;
} startup;

/* --- flags --- */

static const struct flag flags[] = {
    {"members", "[NAME=]URL,...", FOR_CLUSTER,
     "peer URLs of all nodes, the same on each machine", "a list of URLs",
     FLAG_OWN(flag_set_lines, given.members)},
    {"restart-hint", "COMMAND", FOR_CLUSTER,
     "how to restart all --members, shown in the log", "a command",
     FLAG_TEXT(restart_hint)},
    {0},
};

static int settle(struct options *o, struct errmsg *em)
{
    if (o->given.members == nullptr) {
        return 0;
    }
    if (o->given.has_ids || o->join || o->moved || o->level < 3) {
        return errmsg_text(
            em, ERR_INVALID,
            "--members excludes --id, --cluster, --join, --moved "
            "and --level below 3: remove them, also as variables");
    }
    if (seat_list_parse(o->given.members, &g.list, em) < 0) {
        return errmsg_prefix(em, ERR_INVALID, "--members");
    }
    g.o = o;
    if (own_url_find(&g, em) < 0) {
        return ERR_INVALID;
    }
    if (o->name[0] == '\0') {
        (void)snprintf(o->name, sizeof(o->name), "%.255s",
                       seat_list_name(&g.list, g.url));
    }
    o->given.cluster = g.url;
    if (options_check_together(o, em) < 0) {
        return ERR_INVALID;
    }
    if (o->starts_node) {
        own_url_choose_addresses(o, log_output_logger());
    }
    return 0;
}

/* --- the phases --- */

static void on_tick(uv_timer_t *t)
{
    struct server *s = t->data;

    calls_tick(&g);
    supervisor_tick(g.waiting);
    notify_status(g.status->reason);
    s->must_close = g.status->order != SUPERVISOR_OPEN;
    if (s == &startup.s) {
        notify_ready();
        tls_module.tick(startup.tls);
        (void)tls_module.turn(startup.tls);
        g.refuses_http2 = !g.status->is_leaderless;
    }
}

static void begin_phase(struct server *s)
{
    g.net = s->host.net;
    g.node = s->host.node;
    g.peer_port = &s->peer_port;
    for (size_t i = 0; i < g.list.n; i++) {
        http_filter_expect(s->peer_port.filter,
                           text_bytes(g.list.items[i].url));
    }
    (void)uv_timer_init(&s->loop, &ticks);
    ticks.data = s;
    (void)uv_timer_start(&ticks, on_tick, 0, s->o->tick_ms);
}

static void end_phase(void)
{
    calls_end_phase(&g);
    g.node = nullptr;
    uv_close((uv_handle_t *)&ticks, nullptr);
}

static void on_flush(uv_prepare_t *h)
{
    if (g.net != nullptr) {
        (void)supervisor_step(
            g.waiting); /* it only acts by changing its order */
    }
    http_net_flush(startup.s.host.net);
    if (g.net != nullptr && g.status->order != SUPERVISOR_CLOSE) {
        uv_stop(h->loop);
    }
}

static void on_loaded(uv_async_t *h)
{
    uv_stop(h->loop);
}

static void run_startup_server(void *loop)
{
    (void)uv_run(loop, UV_RUN_DEFAULT);
}

/* Run `work` on a detached thread (see supervisor_config.run_aside). We cannot
 * use a job pool, because a pool belongs to one event loop. If S3 hangs, the
 * work may still be running after we have closed that loop. */
static void run_aside(void (*work)(void *arg), void *arg)
{
    uv_thread_t thread;

    if (uv_thread_create(&thread, work, arg) == 0) {
        (void)pthread_detach(thread);
    } else {
        work(arg);
    }
}

/* Set up everything that lasts until the process exits. */
static int open_process(const struct options *o, const struct logger *lg,
                        struct errmsg *em)
{
    const char *name = o->cluster_name == nullptr ? "" : o->cluster_name;
    const char *wal =
        o->given.wal_dir == nullptr ? o->data_dir : o->given.wal_dir;
    struct seat_dir_config dc = {.fs = vfs_posix(),
                                 .lg = lg,
                                 .data_dir = o->data_dir,
                                 .wal_dir = wal,
                                 .seed = host_random(),
                                 .now_us = server_wall_us};
    int rc = server_init(&startup.s, o, lg, em);

    rc = rc < 0 ? rc : empty_start_check_volume(o->data_dir, "/etc/fstab", em);
    rc = rc < 0 ? rc : empty_start_check_volume(wal, "/etc/fstab", em);
    rc = rc < 0 ? rc : age_keys_read(o->archive_key, &archive_keys, em);
    rc = rc < 0 ? rc : tls_module.open(&startup.s, &startup.tls, em);
    rc = rc < 0 ? rc : browser_module.open(&startup.s, &startup.browser, em);
    rc = rc < 0 ? rc : seat_dir_open(&dir, &dc, em);
    if (rc < 0) {
        return rc;
    }
    list_init(&g.calls);
    list_init(&g.idle_calls);
    (void)uv_async_init(&startup.s.loop, &startup.loaded, on_loaded);
    (void)uv_prepare_init(&startup.s.loop, &startup.flush);
    (void)uv_prepare_start(&startup.flush, on_flush);
    g.waiting = supervisor_new(&(struct supervisor_config){
        .list = &g.list,
        .url = g.url,
        .process = startup.s.host.process,
        .cluster_name = crc32c(0, name, strlen(name)),
        .is_copy = o->copy,
        .may_restore = o->if_empty == IF_EMPTY_RESTORE,
        .awaits_init = init_is_required(o),
        .restart_hint = o->restart_hint,
        .election_ticks = o->election_ticks,
        .tick_ms = o->tick_ms,
        .archive = o->archive,
        .archive_keys = archive_keys,
        .rules = &startup.s.rules,
        .dir = &dir,
        .path = realpath(o->data_dir, dir_path),
        .seam = {.ctx = &g, .call = calls_begin},
        .run_aside = run_aside,
        .lg = lg,
    });
    g.status = supervisor_status(g.waiting);
    return 0;
}

/* Open the startup server's ports. If this machine does not have their
 * addresses yet, we wait until it does. */
static int open_ports(struct server *s, struct errmsg *em)
{
    struct http_listener_options ports[] = {s->peer_port, s->client_port,
                                            server_metrics_port(s)};
    int rc = startup_server_open(&g, s->host.net, ports, em);

    while (own_url_await_address(&g, rc, em)) {
        startup_server_close(&g, &s->loop);
        rc = startup_server_open(&g, s->host.net, ports, em);
    }
    return peer_urls_suggest(rc, "--listen-peers and --host", em);
}

/* Run the startup server until src/autopilot tells us to open the node. Then
 * hand the startup server to a second thread, so that it keeps answering while
 * our caller loads the data. */
static int prepare(struct options *o, const struct logger *lg,
                   struct errmsg *em)
{
    if (o->given.members == nullptr) {
        return 0;
    }
    int rc = 0;

    if (g.waiting == nullptr) {
        rc = open_process(o, lg, em);
        o->archive_keys = archive_keys;
    }
    rc = rc < 0 ? rc : open_ports(&startup.s, em);
    if (rc < 0) {
        return rc;
    }
    if (g.status->order == SUPERVISOR_CLOSE) {
        peer_urls_warn(o, lg, http_listener_addr(g.ports[1], 0),
                       http_listener_addr(g.ports[0], 0));
    }
    begin_phase(&startup.s);
    while (g.status->order == SUPERVISOR_CLOSE) {
        run_startup_server(&startup.s.loop);
    }
    end_phase();
    if (g.status->order == SUPERVISOR_EXIT) {
        return errmsg_text(em, ERR_STOPPED, "%s", g.status->reason);
    }
    options_set_id(o, dir.id);
    g.refuses_http2 = true;
    startup.has_thread = true;
    rc = uv_thread_create(&startup.thread, run_startup_server, &startup.s.loop);
    return rc < 0 ? errmsg_set(em, rc, "start a thread") : 0;
}

/* Stop the startup server's thread and close its ports, so that the real server
 * can take them over. */
static void end_loading(void *own)
{
    if (startup.has_thread) {
        startup.has_thread = false;
        (void)uv_async_send(&startup.loaded);
        (void)uv_thread_join(&startup.thread);
        startup_server_close(own, &startup.s.loop);
    }
}

static void configure(struct raftnode_config *cfg)
{
    supervisor_configure(g.waiting, cfg);
}

static void on_opened(struct server *s, int rc, const char *why)
{
    end_loading(&g);
    if (rc < 0) {
        supervisor_ended(g.waiting, rc, why);
    } else {
        begin_phase(s);
        supervisor_started(g.waiting, s->host.node);
    }
}

static int open_seat(struct server *s, void **own, struct errmsg *)
{
    if (s->o->given.members != nullptr) {
        *own = &g;
        s->host.process = startup.s.host.process;
        s->starts_over = true;
        s->seat = (struct server_seat){&g, calls_take, configure, on_opened,
                                       autopilot_add_listed};
    }
    return 0;
}

static bool on_turn(void *own)
{
    struct server *s = ticks.data;
    bool more = supervisor_step(((struct autopilot *)own)->waiting);

    s->must_close = g.status->order != SUPERVISOR_OPEN;
    return more;
}

static void close_seat(void *own)
{
    (void)own;
    end_phase();
    if (((struct server *)ticks.data)->starts_over) {
        supervisor_ended(g.waiting, 0, nullptr);
    }
}

static void add_warnings(void *own, struct warning_list *list)
{
    supervisor_add_warnings(((struct autopilot *)own)->waiting, list);
}

const struct module autopilot_module = {
    .flags = flags,
    .example = "Run a cluster that repairs itself, with this on each machine, "
               "and then init:\n"
               "  raftexample --secret FILE --port 12380 --data-dir DIR \\\n"
               "      --members "
               "https://db1:12379,https://db2:12379,https://db3:12379\n",
    .settle = settle,
    .prepare = prepare,
    .open = open_seat,
    .take = autopilot_take_init,
    .page = autopilot_readyz,
    .metrics = autopilot_put_metrics,
    .status = autopilot_put_status,
    .warnings = add_warnings,
    .turn = on_turn,
    .close = close_seat,
    .free = end_loading,
};
