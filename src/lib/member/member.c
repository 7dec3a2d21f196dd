/* Starts, runs and closes a member.
 *
 * A member stops by itself if it fails or is removed. Its handles and files
 * still stay open until the program calls etcdraft_member_close. Closing then
 * goes through these steps:
 *
 *   on_wake      tells the node to finish its requests and hand over leadership
 *   on_turn      waits until that is done; on_timer gives up after LEAVE_MS
 *   close_host   closes the connections, the threads and the timers
 *   free_parts   frees the node, and closes the files
 *
 * If the node hits a fatal error, on_broken is called. We then never use the
 * node again, and do not free its memory. */

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "src/base/alloc.h"
#include "src/base/fatal.h"
#include "src/base/warning.h"
#include "src/host/catch_fatal.h"
#include "src/lib/member/future.h"
#include "src/lib/member/write_signals.h"
#include "src/net/http.h"
#include "src/node/machine_services.h"
#include "src/os/vfs.h"

#define LEAVE_MS         3000
#define REMOVED_LEAVE_MS 300  /* used instead if the member was removed */
#define REFRESH_MS       1000 /* how often we check the TLS files */

#define THROWN "an exception has left a function of the program"

/* Counts the fork() calls that led to this process. It only goes up in the
 * child. */
static unsigned n_forks;

static struct etcdraft_member *member_of(struct host *h)
{
    return container_of(h, struct etcdraft_member, host);
}

static bool owns_loop(const struct etcdraft_member *m)
{
    return m->host.loop == &m->own_loop;
}

unsigned member_count_forks(void)
{
    return n_forks;
}

bool member_is_inherited(const struct etcdraft_member *m)
{
    return m->n_forks != n_forks;
}

bool member_has_node(const struct etcdraft_member *m)
{
    return m->host.node != nullptr && !m->host.is_broken &&
           !member_is_inherited(m);
}

static void end_run(struct etcdraft_member *m)
{
    if (owns_loop(m)) {
        m->must_return = true;
        uv_stop(m->host.loop);
    }
}

/* --- the end of a member --- */

/* If the member has stopped, call the program's `ended` callback, but only
 * once. */
static void report_end(struct etcdraft_member *m)
{
    if (m->error != 0 && !m->is_reported && !m->is_leaving) {
        m->is_reported = true;
        if (m->o.ended != nullptr) {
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
        end_run(m);
        (void)uv_async_send(&m->mail);
    }
    if (is == RAFTNODE_FAILED) {
        host_stop(&m->host);
    }
}

void etcdraft_member_fail(struct etcdraft_member *m, const char *why)
{
    struct raftnode *rn = m == nullptr         ? member_caller()
                          : member_has_node(m) ? m->host.node
                                               : nullptr;

    if (rn != nullptr) {
        raftnode_fail(
            rn, RAFTNODE_FAILED, "%s",
            why == nullptr || why[0] == '\0' ? "the program has failed" : why);
    }
    if (rn != nullptr && m != nullptr) {
        m->has_work = true;
        host_wake(&m->host);
    }
}

/* Free a member. After a fatal error its memory may be corrupt, so we keep it
 * in a list instead. The list stops leak checkers from reporting it. */
static void release(struct etcdraft_member *m)
{
    static _Atomic(struct etcdraft_member *) broken;

    if (m->host.is_broken) {
        m->next_broken = atomic_exchange(&broken, m);
    } else {
        uv_mutex_destroy(&m->lock);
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
    member_report_rest(m);
    if (m->tls_ctx != nullptr) {
        m->tls->close(m->tls_ctx);
    }
    member_free_options(m);
}

static void on_wake_closed(uv_handle_t *h)
{
    struct etcdraft_member *m = h->data;

    free_parts(m);
    if (owns_loop(m)) {
        m->is_closed = true; /* etcdraft_member_close will free `m` */
        return;
    }
    if (m->o.closed != nullptr) {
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
    struct etcdraft_member *m = member_of(h);

    m->is_shut = true;
    uv_close((uv_handle_t *)&m->mail, nullptr);
    uv_close((uv_handle_t *)&m->timer, on_timer_closed);
}

static void close_host(struct etcdraft_member *m)
{
    if (m->host.is_closing) {
        return;
    }
    (void)uv_timer_stop(&m->timer);
    if (m->backup.state.image != nullptr) {
        raftnode_machine(m->host.node)->stop(m->backup.state.image);
    }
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
        end_run(m);
    }
}

static void begin_to_leave(struct etcdraft_member *m)
{
    if (m->host.node == nullptr || m->error == ETCDRAFT_MEMBER_FAILED) {
        close_host(m);
    } else if (!m->host.is_stopped) {
        raftnode_drain(m->host.node);
        host_wake(&m->host);
        (void)uv_timer_start(&m->timer, on_timer,
                             m->error == 0 ? LEAVE_MS : REMOVED_LEAVE_MS, 0);
    }
}

/* A member that has stopped no longer processes requests in its turns, so we
 * fail them here. */
static void refuse_requests(struct etcdraft_member *m)
{
    if (m->error != 0 || m->host.is_stopped) {
        member_feed(m);
        member_report_finished(m);
    }
    if (m->error != 0) {
        member_end_waits(m);
    }
}

/* Called when a request arrives in the inbox. A running member has nothing to
 * do here, because its next turn reads the inbox. */
static void on_mail(uv_async_t *a)
{
    refuse_requests(a->data);
}

static void on_wake(uv_async_t *a)
{
    struct etcdraft_member *m = a->data;

    refuse_requests(m);
    if (m->is_leaving) {
        begin_to_leave(m);
    } else if (owns_loop(m)) {
        end_run(m);
    } else {
        report_end(m);
    }
}

/* --- callbacks from the host (struct host_user) --- */

static void on_feed(struct host *h)
{
    member_feed(member_of(h));
}

static bool on_turn(struct host *h, bool more)
{
    struct etcdraft_member *m = member_of(h);

    member_end_batch(h->node);
    check_condition(m);
    member_watch_group(m);
    member_report_finished(m);
    report_end(m);
    if (m->is_leaving && !m->has_work && list_is_empty(&m->calls) &&
        raftnode_is_drained(h->node)) {
        close_host(m);
    }
    return more || m->has_work;
}

static void on_broken(struct host *h, const char *why)
{
    struct etcdraft_member *m = member_of(h);

    if (m->error == 0) {
        m->error = ETCDRAFT_MEMBER_FAILED;
        (void)errmsg_text(&m->why, 0, "%s", why);
    }
    log_error(&m->lg, "%s", why);
    member_set_caller(nullptr);
    member_end_calls(m);
    (void)uv_async_send(&m->wake);
}

/* A member has no status page, so only its log can show this warning. */
static void log_full_disk(struct etcdraft_member *m)
{
    AUTO(warning_list_release) struct warning_list list = {};

    raftnode_warn_of_full_disk(m->host.node, &list);
    if (list.n > 0 && !m->is_disk_full) {
        warning_log(&list.items[0], &m->lg);
    } else if (list.n == 0 && m->is_disk_full) {
        log_info(&m->lg, "the disk has space again, and writes continue");
    }
    m->is_disk_full = list.n > 0;
}

static void on_upkeep(struct host *h)
{
    struct etcdraft_member *m = member_of(h);

    log_full_disk(m);
    if (m->tls != nullptr && uv_now(h->loop) >= m->refresh_at_ms) {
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

/* Mark the member as failed because it could not start. The reason is already
 * in m->why. */
static void fail_start(struct etcdraft_member *m)
{
    m->error = ETCDRAFT_MEMBER_FAILED;
    m->has_ended = true;
    log_error(&m->lg, "%s", m->why.text);
    etcdraft_member_wake(m); /* makes the program's loop call `ended` */
}

struct start {
    struct etcdraft_member *m;
    struct origin from;
    struct fatal_handler outer;
    bool has_returned;
};

static void start_member(void *arg)
{
    const struct start *s = arg;
    struct etcdraft_member *m = s->m;

    if (member_open_parts(m, s->from, &m->why) < 0) {
        fail_start(m);
    } else {
        host_start(&m->host);
    }
}

/* If a callback throws an exception during the start, the program never gets
 * the member, so we have to close it. We turn off the `log` and `closed`
 * callbacks, because their `ctx` may be about to disappear. */
static void end_start(const struct start *s)
{
    (void)fatal_handler_set(s->outer);
    if (!s->has_returned) {
        s->m->lg = (struct logger){};
        s->m->o.closed = nullptr;
        host_break(&s->m->host, THROWN);
        etcdraft_member_close(s->m);
    }
}

static void start_guarded(struct etcdraft_member *m, struct origin from)
{
    struct start s __attribute__((cleanup(end_start))) = {
        m, from, fatal_handler_set((struct fatal_handler){}), false};

    (void)host_guard(&m->host, start_member, &s);
    s.has_returned = true;
}

static void init_host(struct etcdraft_member *m)
{
    m->host.user = (struct host_user){.feed = on_feed,
                                      .turn = on_turn,
                                      .upkeep = on_upkeep,
                                      .broken = on_broken};
    m->host.lg = &m->lg;
    m->host.id = m->o.id;
    m->host.level = CLUSTER_LEVEL_COMMANDS;
    m->host.url = m->url;
    /* With a single worker thread, the program's callbacks for saving and
     * loading never run at the same time. */
    m->host.n_worker_threads = 1;
    host_init(&m->host);
    (void)uv_timer_init(m->host.loop, &m->timer);
    (void)uv_async_init(m->host.loop, &m->wake, on_wake);
    (void)uv_async_init(m->host.loop, &m->mail, on_mail);
    m->is_shut = false;
    m->mail.data = m;
    m->timer.data = m;
    m->wake.data = m;
}

static void count_fork(void)
{
    n_forks++;
}

static void watch_forks(void)
{
    (void)pthread_atfork(nullptr, nullptr, count_fork);
}

static struct etcdraft_member *
new_member(const struct etcdraft_member_options *o)
{
    static uv_once_t once = UV_ONCE_INIT;
    struct etcdraft_member *m = xcalloc(1, sizeof(*m));
    int rc = uv_mutex_init(&m->lock);

    ASSERT(rc == 0);
    uv_once(&once, watch_forks);
    m->n_forks = n_forks;
    m->runner = future_thread_number();
    m->is_shut = true;
    m->o = *o;
    if (o->log != nullptr) {
        m->lg = (struct logger){(enum log_level)(o->log_level + (int)LOG_INFO),
                                on_line, m};
    }
    list_init(&m->inbox);
    list_init(&m->calls);
    list_init(&m->polled);
    list_init(&m->finished);
    return m;
}

static struct etcdraft_member *
open_member(const struct etcdraft_member_options *o, struct origin from)
{
    struct etcdraft_member *m = new_member(o);
    int rc;

    vfs_posix_fill_standard_files();
    if (o->loop == nullptr && (rc = uv_loop_init(&m->own_loop)) < 0) {
        (void)errmsg_set(&m->why, rc, "the event loop cannot be created");
        fail_start(m);
        return m;
    }
    write_signals_catch();
    m->host.loop = o->loop == nullptr ? &m->own_loop : o->loop;
    rc = member_read_options(m, &m->why);
    init_host(m);
    if (rc < 0) {
        fail_start(m);
    } else {
        start_guarded(m, from);
    }
    return m;
}

struct etcdraft_member *
etcdraft_member_open(const struct etcdraft_member_options *o)
{
    return open_member(o, (struct origin){});
}

struct etcdraft_member *
etcdraft_member_restore(const struct etcdraft_member_options *o,
                        const char *path)
{
    return open_member(o,
                       (struct origin){.backup = path == nullptr ? "" : path});
}

struct etcdraft_member *
etcdraft_member_recover(const struct etcdraft_member_options *o)
{
    return open_member(o, (struct origin){.is_recovered = true});
}

/* --- running and closing a member --- */

static void run_once(void *arg)
{
    struct etcdraft_member *m = arg;

    (void)uv_run(m->host.loop, UV_RUN_NOWAIT);
    host_turn(&m->host); /* handle the input that just arrived */
}

/* Run the loop until etcdraft_member_run should return. The loop also stops for
 * each small write to the log. We do that write on this thread, which saves two
 * context switches. */
static void run_until_return(void *arg)
{
    struct etcdraft_member *m = arg;
    struct worker *log = &m->host.log_worker;

    m->must_return = false;
    log->may_block = true;
    while (!m->must_return) {
        (void)uv_run(m->host.loop, UV_RUN_DEFAULT);
        log->may_block = !m->must_return;
        (void)worker_run_here(log);
    }
    log->may_block = false;
    host_turn(&m->host);
}

static void run_to_end(void *arg)
{
    (void)uv_run(((struct etcdraft_member *)arg)->host.loop, UV_RUN_DEFAULT);
}

static void lose_loop(struct etcdraft_member *m, const char *why)
{
    m->is_loop_lost = true;
    host_break(&m->host, why);
}

struct running {
    struct etcdraft_member *m;
    struct fatal_handler outer;
    bool has_returned;
};

/* Cleanup handler for run_callbacks. It also runs if a callback throws an
 * exception. */
static void end_running(const struct running *r)
{
    (void)fatal_handler_set(r->outer);
    if (!r->has_returned) {
        lose_loop(r->m, THROWN);
    }
    r->m->is_running = false;
}

/* Call run(m), which may call back into the program. If a fatal error happens
 * outside the node, we catch it here, and never run our loop again. */
static void run_callbacks(struct etcdraft_member *m, void (*run)(void *m))
{
    struct running r __attribute__((cleanup(end_running))) = {
        m, fatal_handler_set((struct fatal_handler){}), false};
    struct errmsg why;

    m->is_running = m->o.loop == nullptr;
    if (!catch_fatal(run, m, &why)) {
        lose_loop(m, why.text);
    }
    r.has_returned = true;
}

/* Return true, and log an error, if the program has called the function `name`
 * from inside a callback. That is not allowed. */
static bool is_nested(const struct etcdraft_member *m, const char *name)
{
    if (m->is_running) {
        log_error(&m->lg, "%s was called in a function that the member calls",
                  name);
    }
    return m->is_running;
}

static void report_after_end(void *arg)
{
    refuse_requests(arg);
    report_end(arg);
}

int etcdraft_member_run(struct etcdraft_member *m, int ms)
{
    if (member_is_inherited(m)) {
        return ETCDRAFT_MEMBER_FAILED;
    }
    if (is_nested(m, "etcdraft_member_run")) {
        return ETCDRAFT_MEMBER_REFUSED;
    }
    if (m->error == 0 && owns_loop(m)) {
        if (ms > 0) {
            uv_update_time(m->host.loop);
            (void)uv_timer_start(&m->timer, on_timer, (uint64_t)ms, 0);
        }
        run_callbacks(m, ms == 0 ? run_once : run_until_return);
        (void)uv_timer_stop(&m->timer);
    }
    if (m->error != 0) {
        run_callbacks(m, report_after_end);
    }
    return m->error;
}

void etcdraft_member_wake(struct etcdraft_member *m)
{
    if (m->host.loop != nullptr && !member_is_inherited(m)) {
        (void)uv_async_send(&m->wake);
    }
}

/* Close a handle's socket directly. We cannot use uv_close, because the loop
 * can no longer run. */
static void close_socket(uv_handle_t *h, void *)
{
    uv_os_fd_t fd;

    if (uv_fileno(h, &fd) == 0) {
        (void)close(fd);
    }
}

static void close_own_loop(struct etcdraft_member *m)
{
    while (!m->is_closed && !m->is_loop_lost) {
        run_callbacks(m, run_to_end);
    }
    if (m->is_loop_lost) {
        m->is_shut = true;
        m->host.log_worker.may_block = false;
        (void)worker_run_here(&m->host.log_worker);
        uv_walk(m->host.loop, close_socket, nullptr);
        free_parts(m);
        return;
    }
    if (uv_loop_close(m->host.loop) < 0) {
        m->host.is_broken = true; /* a handle in `m` is still open */
    }
}

void etcdraft_member_close(struct etcdraft_member *m)
{
    if (m == nullptr || member_is_inherited(m) ||
        is_nested(m, "etcdraft_member_close")) {
        return;
    }
    if (m->host.loop == nullptr) {
        member_report_rest(m);
        release(m);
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

    if (member_is_inherited(m)) {
        return "the member belongs to the parent of this process: open it "
               "after fork()";
    }
    if (m->error != 0) {
        return m->why.text;
    }
    if (m->host.node == nullptr) {
        return "the member is being closed";
    }
    if (!raftnode_healthy(m->host.node, &why)) {
        return why;
    }
    why = member_problem(m->host.node);
    return why == nullptr ? "" : why;
}

int etcdraft_member_fd(const struct etcdraft_member *m)
{
    return m->host.loop == nullptr ? -1 : uv_backend_fd(m->host.loop);
}

int etcdraft_member_wait_ms(struct etcdraft_member *m)
{
    if (m->error != 0 || member_is_inherited(m)) {
        return 0;
    }
    uv_update_time(m->host.loop);
    return uv_backend_timeout(m->host.loop);
}
