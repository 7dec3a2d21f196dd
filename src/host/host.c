/* Opens and closes a host, and handles fatal errors of its node (see
 * host.h). */

#include "src/host/host.h"

#include "src/host/catch_fatal.h"
#include "src/net/http.h"

/* A sync blocks the event loop if we do it on the loop's thread. We accept that
 * for a single entry only if this many syncs fit between two heartbeats (see
 * persist_options.lone_sync_ns). */
#define LONE_SYNCS 2

uint64_t host_random(void)
{
    uint64_t n = 0;

    /* We cannot go on without a random number. Members that use the same number
     * would mix up their requests. */
    if (uv_random(nullptr, nullptr, &n, sizeof(n), 0, nullptr) < 0) {
        log_fatal(nullptr, "the operating system provides no random numbers");
    }
    return n;
}

void host_init(struct host *h)
{
    (void)uv_timer_init(h->loop, &h->tick_timer);
    (void)uv_timer_init(h->loop, &h->node_timer.handle);
    (void)uv_timer_init(h->loop, &h->sync_timer.handle);
    (void)uv_timer_init(h->loop, &h->commit_timer.handle);
    (void)uv_timer_init(h->loop, &h->read_timer.handle);
    (void)uv_timer_init(h->loop, &h->delays.timer);
    (void)uv_prepare_init(h->loop, &h->prepare);
    (void)uv_check_init(h->loop, &h->check);
    (void)uv_idle_init(h->loop, &h->idle);
    h->tick_timer.data = h;
    h->node_timer.handle.data = h;
    h->sync_timer.handle.data = h;
    h->commit_timer.handle.data = h;
    h->read_timer.handle.data = h;
    h->delays.timer.data = h;
    h->prepare.data = h;
    h->check.data = h;
    h->idle.data = h;
    h->process = host_random();
    h->log_pool = job_pool_open(h->loop, 1);
    h->work_pool = job_pool_open(h->loop, h->n_worker_threads);
    worker_init_brief(&h->log_worker, h,
                      h->uses_host_run ? &h->standby : nullptr);
    h->net = http_net_new(h->loop, h->lg);
}

/* --- fatal errors --- */

void host_break(struct host *h, const char *why)
{
    if (!h->is_broken) {
        h->is_broken = true;
        h->is_stopped = true;
        h->user.broken(h, why);
    }
}

bool host_try(const struct host *h, void (*fn)(void *arg), void *arg,
              struct errmsg *why)
{
    if (h->user.broken == nullptr) {
        fn(arg);
        return true;
    }
    return catch_fatal(fn, arg, why);
}

bool host_guard(struct host *h, void (*fn)(void *arg), void *arg)
{
    struct errmsg why;

    if (h->is_broken) {
        return false;
    }
    if (!host_try(h, fn, arg, &why)) {
        host_break(h, why.text);
    }
    return !h->is_broken;
}

void host_end_job(struct host *h, void (*fn)(void *arg), void *arg)
{
    struct errmsg why;

    if (!host_try(h, fn, arg, &why)) {
        host_break(h, why.text);
    }
}

/* --- opening --- */

int host_open_threads(struct host *h, struct errmsg *em)
{
    int rc = job_pool_start_threads(h->log_pool);

    if (rc == 0) {
        rc = job_pool_start_threads(h->work_pool);
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "a thread for the disk cannot be started");
    }
    return 0;
}

int host_open_transport(struct host *h, struct transport_options *o,
                        struct errmsg *em)
{
    o->net = h->net;
    o->lg = h->lg;
    o->id = h->id;
    o->seed = host_random();
    return transport_open(o, &h->transport, em);
}

int host_open_data(struct host *h, struct persist_options *o,
                   struct raftnode_recovered *found, struct errmsg *em)
{
    ASSERT(h->heartbeat_ms >= h->tick_ms);
    o->lone_sync_ns = h->heartbeat_ms * 1000000 / LONE_SYNCS;
    o->lg = h->lg;
    o->id = h->id;
    o->level = h->level;
    o->worker = worker_seam(&h->log_worker);
    o->snapshot_worker = host_new_worker(h, false);
    o->sync_mark_worker = host_new_worker(h, false);
    o->now_ns = uv_hrtime;
    o->sleep_ms = uv_sleep;
    return persist_open(o, &h->persist, found, em);
}

int host_open_node(struct host *h, struct raftnode_config *cfg,
                   struct raftnode_recovered *found, struct errmsg *em)
{
    cfg->id = h->id;
    cfg->level = h->level;
    cfg->tick_ms = h->tick_ms;
    cfg->lg = h->lg;
    cfg->peers_seam = host_peers(h);
    if (h->persist != nullptr) {
        cfg->persist_seam = persist_seam(h->persist);
    }
    cfg->worker = host_new_worker(h, false);
    cfg->timer = host_timer_seam(&h->node_timer, raftnode_on_timer);
    cfg->sync_timer = host_timer_seam(&h->sync_timer, raftnode_on_sync_timer);
    cfg->commit_timer =
        host_timer_seam(&h->commit_timer, raftnode_on_commit_timer);
    cfg->read_timer = host_timer_seam(&h->read_timer, raftnode_on_read_timer);
    cfg->id_base = host_random();
    cfg->seed = host_random();
    (void)uv_random(nullptr, nullptr, cfg->new_cluster_id,
                    sizeof(cfg->new_cluster_id), 0, nullptr);
    return raftnode_new(cfg, found, &h->node, em);
}

/* --- threads --- */

struct raftnode_worker host_new_worker(struct host *h, bool may_be_left)
{
    ASSERT(h->n_workers < HOST_WORKERS_MAX);
    struct worker *w = &h->workers[h->n_workers++];

    *w = (struct worker){
        .host = h, .pool = h->work_pool, .may_be_left = may_be_left};
    return worker_seam(w);
}

bool host_is_working(const struct host *h, bool may_be_left)
{
    bool works = !may_be_left && worker_is_busy(&h->log_worker);

    for (size_t i = 0; i < h->n_workers; i++) {
        const struct worker *w = &h->workers[i];

        works |= w->may_be_left == may_be_left && worker_is_busy(w);
    }
    return works;
}

void host_leave_workers(struct host *h)
{
    h->leaves_workers = true;
    uv_stop(h->loop);
}

/* --- closing --- */

static void stop_node(void *arg)
{
    raftnode_stop(((struct host *)arg)->node);
}

void host_stop(struct host *h)
{
    h->is_stopped = true;
    (void)uv_timer_stop(&h->tick_timer);
    (void)uv_timer_stop(&h->node_timer.handle);
    (void)uv_timer_stop(&h->sync_timer.handle);
    (void)uv_timer_stop(&h->commit_timer.handle);
    (void)uv_timer_stop(&h->read_timer.handle);
    if (h->node != nullptr) {
        (void)host_guard(h, stop_node, h);
    }
}

static void on_handle_closed(uv_handle_t *handle)
{
    struct host *h = handle->data;

    h->n_closing--;
    if (h->n_closing == 0 && h->on_closed != nullptr) {
        h->on_closed(h);
    }
}

void host_close_when_idle(struct host *h)
{
    uv_handle_t *own[] = {
        (uv_handle_t *)&h->tick_timer,
        (uv_handle_t *)&h->node_timer.handle,
        (uv_handle_t *)&h->sync_timer.handle,
        (uv_handle_t *)&h->commit_timer.handle,
        (uv_handle_t *)&h->read_timer.handle,
        (uv_handle_t *)&h->delays.timer,
        (uv_handle_t *)&h->prepare,
        (uv_handle_t *)&h->check,
        (uv_handle_t *)&h->idle,
    };

    if (h->net != nullptr || h->needs_workers || host_is_working(h, false) ||
        host_is_working(h, true)) {
        return;
    }
    h->n_closing = ARRAY_LEN(own) + 1;
    for (size_t i = 0; i < ARRAY_LEN(own); i++) {
        uv_close(own[i], on_handle_closed);
    }
    h->log_worker.late.data = h;
    worker_close(&h->log_worker, on_handle_closed);
    job_pool_close(h->log_pool);
    job_pool_close(h->work_pool);
    h->log_pool = nullptr;
    h->work_pool = nullptr;
}

static void on_net_closed(void *ctx)
{
    struct host *h = ctx;

    h->net = nullptr;
}

static void on_transport_closed(void *ctx)
{
    struct host *h = ctx;

    h->transport = nullptr;
    http_net_close(h->net, on_net_closed, h);
}

void host_close(struct host *h, void (*on_closed)(struct host *h))
{
    h->on_closed = on_closed;
    h->is_closing = true;
    host_await_end(h);
    if (h->transport != nullptr) {
        transport_close(h->transport, on_transport_closed, h);
    } else {
        on_transport_closed(h);
    }
}

int host_free(struct host *h, struct errmsg *em)
{
    raftnode_free(h->node);
    h->node = nullptr;
    return persist_close(h->persist, em);
}

static void close_data(void *arg)
{
    struct host *h = arg;

    (void)persist_close(h->persist, nullptr);
}

/* Wait for all jobs and end the threads, without running the event loop. We
 * cannot close the log while it has a job. Finishing one job can start another,
 * so we repeat until none is left. */
static void end_jobs(struct host *h)
{
    bool has_jobs = h->log_pool != nullptr;

    if (h->net != nullptr) {
        http_net_end_threads(h->net);
    }
    while (has_jobs) {
        has_jobs = job_pool_finish_without_loop(h->log_pool);
        has_jobs |= job_pool_finish_without_loop(h->work_pool);
    }
}

void host_abandon(struct host *h, bool is_loop_lost)
{
    struct errmsg why;

    ASSERT(h->is_broken);
    if (is_loop_lost) {
        end_jobs(h);
    }
    if (!catch_fatal(close_data, h, &why)) {
        log_warn(h->lg,
                 "the data directory stays in use until this process ends");
    }
}
