/* Opening, running and closing a member.
 *
 * A member ends by itself if it was removed or has failed. Its handles and
 * files stay open until the program calls etcdraft_member_close. Then:
 *
 *   on_wake          begins to drain: the node completes its requests, and lets
 *                    another member lead
 *   on_turn          ends the wait when that is done, and on_timer after
 *                    LEAVE_MS
 *   close_host       closes the connections, the threads and the timers
 *   free_parts       frees the node, and closes the files
 *
 * A fatal error of the node calls on_broken. The node is then not used any
 * more, and its memory is not freed. */

#include <signal.h>
#include <stdatomic.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/host/fence.h"
#include "src/lib/member/machine.h"
#include "src/lib/member/state.h"
#include "src/net/http.h"
#include "src/os/vfs.h"

#define ELECTION_TICKS   10
#define LEAVE_MS         3000
#define REMOVED_LEAVE_MS 300  /* replaces LEAVE_MS if the member was removed */
#define REFRESH_MS       1000 /* interval for checking the files of TLS */
/* Smallest id that the transport uses for the groups of this library.
 * raftexample uses 0x1000. */
#define FIRST_GROUP 0x2000

static struct etcdraft_member *member_of(struct host *h)
{
    return container_of(h, struct etcdraft_member, host);
}

static bool owns_loop(const struct etcdraft_member *m)
{
    return m->host.loop == &m->own_loop;
}

/* --- the end of a member --- */

/* Call the function `ended` of the program once. */
static void report_end(struct etcdraft_member *m)
{
    if (m->error != 0 && !m->is_reported && !m->is_leaving) {
        m->is_reported = true;
        if (m->o.ended != NULL) {
            m->o.ended(m->o.ctx, m->error);
        }
    }
}

static void check_condition(struct etcdraft_member *m)
{
    const char *why;
    enum raftnode_condition is = raftnode_get_condition(m->host.node, &why);

    if (is != RAFTNODE_RUNNING && m->error == 0) {
        m->error = is == RAFTNODE_REMOVED ? ETCDRAFT_MEMBER_REMOVED
                                          : ETCDRAFT_MEMBER_FAILED;
        (void)errmsg_text(&m->why, 0, "%s", why);
        log_warn(&m->lg, "%s", why);
        if (owns_loop(m)) {
            uv_stop(m->host.loop);
        }
    }
    report_end(m);
}

/* Free a member, unless a fatal error has ended it: its memory may then be in a
 * wrong state. The list lets tools that look for lost memory find it. */
static void release(struct etcdraft_member *m)
{
    static _Atomic(struct etcdraft_member *) broken;

    if (m->host.is_broken) {
        m->next_broken = atomic_exchange(&broken, m);
    } else {
        xfree(m);
    }
}

static void free_parts(struct etcdraft_member *m)
{
    struct errmsg em = {{0}};

    if (m->host.is_broken) {
        host_abandon(&m->host, m->is_loop_lost);
    } else if (host_free(&m->host, &em) < 0) {
        log_error(&m->lg, "%s", em.text);
    }
    member_report_finished(m);
    if (m->tls_ctx != NULL) {
        m->tls->close(m->tls_ctx);
    }
    member_free_options(m);
}

static void on_wake_closed(uv_handle_t *h)
{
    struct etcdraft_member *m = h->data;

    free_parts(m);
    if (owns_loop(m)) {
        m->is_closed = true; /* etcdraft_member_close frees `m` */
        return;
    }
    if (m->o.closed != NULL) {
        m->o.closed(m->o.ctx);
    }
    release(m);
}

static void on_timer_closed(uv_handle_t *h)
{
    struct etcdraft_member *m = h->data;

    uv_close((uv_handle_t *)&m->wake, on_wake_closed);
}

static void on_host_closed(struct host *h)
{
    uv_close((uv_handle_t *)&member_of(h)->timer, on_timer_closed);
}

static void close_host(struct etcdraft_member *m)
{
    if (m->host.is_closing) {
        return;
    }
    (void)uv_timer_stop(&m->timer);
    host_stop(&m->host);
    http_net_flush(m->host.net);
    host_close(&m->host, on_host_closed);
}

static void on_timer(uv_timer_t *t)
{
    struct etcdraft_member *m = t->data;

    if (m->is_leaving) {
        close_host(m);
    } else {
        uv_stop(m->host.loop);
    }
}

static void begin_to_leave(struct etcdraft_member *m)
{
    if (m->host.node == NULL || m->error == ETCDRAFT_MEMBER_FAILED) {
        close_host(m);
    } else if (!m->host.is_stopped) {
        host_drain(&m->host);
        host_wake(&m->host);
        (void)uv_timer_start(&m->timer, on_timer,
                             m->error == 0 ? LEAVE_MS : REMOVED_LEAVE_MS, 0);
    }
}

static void on_wake(uv_async_t *a)
{
    struct etcdraft_member *m = a->data;

    member_report_finished(m);
    if (m->is_leaving) {
        begin_to_leave(m);
    } else if (owns_loop(m)) {
        uv_stop(m->host.loop);
    } else {
        report_end(m);
    }
}

/* --- functions of struct host_user --- */

static bool on_turn(struct host *h, bool more)
{
    struct etcdraft_member *m = member_of(h);

    check_condition(m);
    member_report_finished(m);
    if (m->is_leaving && host_is_drained(h)) {
        close_host(m);
    }
    return more;
}

static void on_broken(struct host *h, const char *why)
{
    struct etcdraft_member *m = member_of(h);

    if (m->error == 0) {
        m->error = ETCDRAFT_MEMBER_FAILED;
        (void)errmsg_text(&m->why, 0, "%s", why);
    }
    log_error(&m->lg, "%s", why);
    member_end_calls(m);
    (void)uv_async_send(&m->wake);
}

static void on_upkeep(struct host *h)
{
    struct etcdraft_member *m = member_of(h);

    if (m->tls != NULL && uv_now(h->loop) >= m->refresh_at_ms) {
        m->refresh_at_ms = uv_now(h->loop) + REFRESH_MS;
        m->tls->refresh(m->tls_ctx, h->net);
    }
}

/* --- opening a member --- */

static void on_line(void *ctx, enum log_level level, const char *line)
{
    struct etcdraft_member *m = ctx;

    m->o.log(m->o.ctx,
             level == LOG_FATAL ? ETCDRAFT_MEMBER_LOG_ERROR
                                : (int)level - (int)LOG_INFO,
             line);
}

/* The port for other members has no web pages. */
static int no_page(void *ctx, struct bytes path, struct buf *body,
                   const char **content_type)
{
    (void)ctx;
    (void)path;
    (void)body;
    (void)content_type;
    return 404;
}

static int open_transport(struct etcdraft_member *m, struct errmsg *em)
{
    struct transport_options to = {
        .cluster_id = FIRST_GROUP + m->o.group,
        .advisor = member_advisor(),
        .listener = {.addr = m->listen, .listens_later = true},
        .handler = host_handler(&m->host),
    };

    to.handler.page = no_page;
    if (m->o.tls != NULL) {
        m->tls = m->o.tls();
        m->tls_ctx = m->tls->open(m, em);
        if (m->tls_ctx == NULL) {
            return ERR_INVALID;
        }
        to.listener.filter = m->tls->filter(m->tls_ctx);
    }
    return host_open_transport(&m->host, &to, em);
}

static int open_data(struct etcdraft_member *m,
                     struct raftnode_recovered *found, struct errmsg *em)
{
    char *wal = xasprintf("%s/wal", m->o.dir);
    char *snap = xasprintf("%s/snap", m->o.dir);
    struct persist_options so = {
        .fs = vfs_posix(),
        .advisor = member_advisor(),
        .wal_dir = wal,
        .snap_dir = snap,
        .cluster_id = FIRST_GROUP + m->o.group,
    };
    int rc = host_open_data(&m->host, &so, found, em);

    xfree(wal);
    xfree(snap);
    return rc;
}

static void on_returned(void *ctx)
{
    host_check_return(&((struct etcdraft_member *)ctx)->host);
}

static int open_node(struct etcdraft_member *m,
                     struct raftnode_recovered *found, struct errmsg *em)
{
    uint64_t tick_ms = m->host.tick_ms;
    struct raftnode_config cfg = {
        .join = m->o.members == NULL || m->o.members[0] == '\0',
        .advisor = member_advisor(),
        .cluster = m->members,
        .n_cluster = m->n_members,
        .goes_by_data = true,
        /* The first entries of a group have no URLs, and a member may have
         * moved since. Therefore, each member adds its URL to the log. */
        .is_moved = true,
        .can_be_dialed = true,
        .election_ticks = ELECTION_TICKS,
        .heartbeat_ticks = 1,
        .snapshot_count = m->o.save_every,
        .snapshot_catchup_entries = m->o.save_every / 2,
        .spare_log_bytes = SPARE_LOG_BYTES,
        .request_timeout_ticks = (m->o.request_ms + tick_ms - 1) / tick_ms,
        .machine = member_machine(&(struct member_machine_options){
            .program = &m->o,
            .answer = member_take_answer,
            .now_ns = uv_hrtime,
            .returned = on_returned,
            .ctx = m,
        }),
    };

    return host_open_node(&m->host, &cfg, found, em);
}

static int open_all(struct etcdraft_member *m, struct errmsg *em)
{
    struct raftnode_recovered found;
    int rc = host_open_threads(&m->host, em);

    rc = rc < 0 ? rc : open_transport(m, em);
    rc = rc < 0 ? rc : open_data(m, &found, em);
    rc = rc < 0 ? rc : open_node(m, &found, em);
    return rc < 0 ? rc : http_net_listen(m->host.net, em);
}

/* Record why the member could not start. */
static void fail_start(struct etcdraft_member *m)
{
    m->error = ETCDRAFT_MEMBER_FAILED;
    log_error(&m->lg, "%s", m->why.text);
    etcdraft_member_wake(m); /* calls `ended`, if there is a loop */
}

static void start_member(void *arg)
{
    struct etcdraft_member *m = arg;

    if (open_all(m, &m->why) < 0) {
        fail_start(m);
    } else {
        host_start(&m->host);
    }
}

static void init_host(struct etcdraft_member *m)
{
    m->host.user = (struct host_user){
        .turn = on_turn, .upkeep = on_upkeep, .broken = on_broken};
    m->host.lg = &m->lg;
    m->host.id = m->o.id;
    m->host.level = CLUSTER_LEVEL_COMMANDS;
    m->host.tick_ms = max_u64(m->o.election_ms / ELECTION_TICKS, 1);
    m->host.url = m->url;
    host_init(&m->host);
    (void)uv_timer_init(m->host.loop, &m->timer);
    (void)uv_async_init(m->host.loop, &m->wake, on_wake);
    m->timer.data = m;
    m->wake.data = m;
}

/* Ignore a signal that is sent when a write fails, because the write also
 * returns an error. */
static void ignore_signal(int number)
{
    struct sigaction now;

    if (sigaction(number, NULL, &now) == 0 && now.sa_handler == SIG_DFL) {
        (void)signal(number, SIG_IGN);
    }
}

struct etcdraft_member *
etcdraft_member_open(const struct etcdraft_member_options *o)
{
    struct etcdraft_member *m = xcalloc(1, sizeof(*m));
    int rc;

    m->o = *o;
    if (o->log != NULL) {
        m->lg = (struct logger){(enum log_level)(o->log_level + (int)LOG_INFO),
                                on_line, m};
    }
    list_init(&m->calls);
    list_init(&m->finished);
    if (o->loop == NULL && (rc = uv_loop_init(&m->own_loop)) < 0) {
        (void)errmsg_set(&m->why, rc, "the event loop cannot be created");
        fail_start(m);
        return m;
    }
    ignore_signal(SIGPIPE);
    ignore_signal(SIGXFSZ);
    m->host.loop = o->loop == NULL ? &m->own_loop : o->loop;
    rc = member_read_options(m, &m->why);
    init_host(m);
    if (rc < 0) {
        fail_start(m);
    } else {
        (void)host_guard(&m->host, start_member, m);
    }
    return m;
}

/* --- running and closing a member --- */

struct loop_run {
    struct etcdraft_member *m;
    uv_run_mode mode;
};

static void run_loop(void *arg)
{
    struct loop_run *r = arg;

    (void)uv_run(r->m->host.loop, r->mode);
    if (!r->m->is_leaving) {
        host_turn(&r->m->host); /* process the last input */
    }
}

/* Run the own loop of the member. A fatal error that is not in the node ends
 * the loop for ever. */
static void run_own_loop(struct etcdraft_member *m, uv_run_mode mode)
{
    struct loop_run r = {m, mode};
    struct errmsg why;

    m->is_running = true;
    if (!fence_run(run_loop, &r, &why)) {
        m->is_loop_lost = true;
        host_break(&m->host, why.text);
    }
    m->is_running = false;
}

/* Return whether the program has called `name` in a function that the member
 * calls, which cannot work. */
static bool is_nested(const struct etcdraft_member *m, const char *name)
{
    if (m->is_running) {
        log_error(&m->lg, "%s was called in a function that the member calls",
                  name);
    }
    return m->is_running;
}

int etcdraft_member_run(struct etcdraft_member *m, int ms)
{
    if (is_nested(m, "etcdraft_member_run")) {
        return ETCDRAFT_MEMBER_REFUSED;
    }
    if (m->error == 0 && owns_loop(m)) {
        if (ms > 0) {
            uv_update_time(m->host.loop);
            (void)uv_timer_start(&m->timer, on_timer, (uint64_t)ms, 0);
        }
        run_own_loop(m, ms == 0 ? UV_RUN_NOWAIT : UV_RUN_DEFAULT);
        (void)uv_timer_stop(&m->timer);
    }
    if (m->error != 0) {
        m->is_running = m->o.loop == NULL; /* for is_nested() */
        member_report_finished(m);
        report_end(m);
        m->is_running = false;
    }
    return m->error;
}

void etcdraft_member_wake(struct etcdraft_member *m)
{
    if (m->host.loop != NULL) {
        (void)uv_async_send(&m->wake);
    }
}

/* Close the socket of a handle whose loop cannot run any more. */
static void close_socket(uv_handle_t *h, void *arg)
{
    uv_os_fd_t fd;

    (void)arg;
    if (uv_fileno(h, &fd) == 0) {
        (void)close(fd);
    }
}

static void close_own_loop(struct etcdraft_member *m)
{
    while (!m->is_closed && !m->is_loop_lost) {
        run_own_loop(m, UV_RUN_DEFAULT);
    }
    if (m->is_loop_lost) {
        uv_walk(m->host.loop, close_socket, NULL);
        free_parts(m);
        return;
    }
    if (uv_loop_close(m->host.loop) < 0) {
        m->host.is_broken = true; /* a handle in `m` is still open */
    }
}

void etcdraft_member_close(struct etcdraft_member *m)
{
    if (m == NULL || is_nested(m, "etcdraft_member_close")) {
        return;
    }
    if (m->host.loop == NULL) {
        member_report_finished(m);
        xfree(m);
        return;
    }
    m->is_leaving = true;
    (void)uv_async_send(&m->wake);
    if (owns_loop(m)) {
        close_own_loop(m);
        release(m);
    }
}

const char *etcdraft_member_why(struct etcdraft_member *m)
{
    const char *why;

    if (m->error != 0) {
        return m->why.text;
    }
    if (m->host.node == NULL) {
        return "the member is being closed";
    }
    return raftnode_healthy(m->host.node, &why) ? "" : why;
}

int etcdraft_member_fd(const struct etcdraft_member *m)
{
    return m->host.loop == NULL ? -1 : uv_backend_fd(m->host.loop);
}

int etcdraft_member_wait_ms(struct etcdraft_member *m)
{
    if (m->error != 0) {
        return 0;
    }
    uv_update_time(m->host.loop);
    return uv_backend_timeout(m->host.loop);
}
