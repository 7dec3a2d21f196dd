/* Drives the node from the event loop. We call one iteration of the loop a
 * turn.
 *
 * I/O callbacks only pass messages, requests and ticks to the node. The real
 * work happens in the `prepare` handle, which libuv runs just before it waits
 * for input. There we call raftnode_process, and then flush all connections.
 *
 * Small writes of the log run on the loop's thread, after it has read any input
 * that has already arrived (workers.h). Longer work goes to the threads that
 * host_open_threads starts.
 *
 * Ticks happen in the `check` handle, which libuv runs after reading input. If
 * the process was stopped for a while, messages from the leader may be waiting.
 * We must process them before a tick can start an election (ticker.h). */

#include "src/host/host.h"
#include "src/net/http.h"

/* We do periodic work (do_upkeep) after each tick, and at least this often even
 * if ticks are longer. It sends the heartbeats that keep our connections to
 * other members open. */
#define UPKEEP_EVERY_MS 100

static void on_idle(uv_idle_t *)
{
}

/* Measure how long this turn took, not counting the time spent waiting for
 * input. We do not use libuv's own measurement, which costs two system calls
 * for each wait. */
static void measure_turn(struct host *h)
{
    uint64_t now = uv_hrtime();
    uint64_t input = http_net_woken(h->net);
    bool goes_on =
        h->log_worker.is_due || uv_is_active((uv_handle_t *)&h->idle);

    if (input != 0 && (h->turn_began_ns == 0 || input < h->turn_began_ns)) {
        h->turn_began_ns = input;
    }
    if (h->turn_began_ns != 0) {
        h->user.turn_took(h, now - h->turn_began_ns);
    }
    h->turn_began_ns = goes_on ? now : 0;
}

/* There is nothing to do here. The timer only wakes the loop up, so that
 * on_check runs. */
static void on_tick_timer(uv_timer_t *)
{
}

static uint64_t next_tick_or_upkeep_ms(const struct host *h)
{
    return min_u64(h->ticker.due_ms, h->upkeep_ms);
}

/* Start the timer again if it has expired. */
static void set_tick_timer(struct host *h)
{
    uint64_t now = uv_now(h->loop);
    uint64_t due = max_u64(next_tick_or_upkeep_ms(h), now);

    if (!uv_is_active((uv_handle_t *)&h->tick_timer)) {
        (void)uv_timer_start(&h->tick_timer, on_tick_timer, due - now, 0);
    }
}

/* Let the node and the program do their work. While there is more to do, the
 * loop does not wait for input. */
static void do_work(struct host *h)
{
    if (h->user.feed != nullptr) {
        h->user.feed(h);
    }
    bool more = raftnode_process(h->node);

    if (h->user.turn != nullptr) {
        more = h->user.turn(h, more);
    }
    if (more && !h->is_stopped) {
        (void)uv_idle_start(&h->idle, on_idle);
    } else {
        (void)uv_idle_stop(&h->idle);
    }
}

/* Do the work of one turn. We flush the connections before a small log write
 * runs on this thread, so that the followers write while we do. */
static void run_turn(void *arg)
{
    struct host *h = arg;

    if (!h->is_stopped) {
        do_work(h);
    }
    http_net_flush(h->net);
    if (!h->is_stopped) {
        set_tick_timer(h);
    }
    if (h->user.turn_took != nullptr) {
        measure_turn(h);
    }
}

void host_turn(struct host *h)
{
    (void)host_guard(h, run_turn, h);
}

void host_wake(struct host *h)
{
    if (!h->is_stopped) {
        (void)uv_idle_start(&h->idle, on_idle);
    }
}

static void on_prepare(uv_prepare_t *t)
{
    struct host *h = t->data;

    if (h->net != nullptr) {
        host_turn(h);
    }
    if (h->is_stopped) {
        (void)uv_idle_stop(&h->idle);
    }
    if (h->is_closing) {
        host_close_when_idle(h);
    }
}

void host_await_end(struct host *h)
{
    (void)uv_idle_stop(&h->idle);
    (void)uv_prepare_start(&h->prepare, on_prepare);
}

static void do_upkeep(struct host *h)
{
    h->upkeep_ms = uv_now(h->loop) + UPKEEP_EVERY_MS;
    if (h->moves_leader && h->persist != nullptr) {
        host_measure_delays(h, &h->delays);
    }
    transport_tick(h->transport);
    if (h->user.upkeep != nullptr) {
        h->user.upkeep(h);
    }
}

static void do_ticks(void *arg)
{
    struct host *h = arg;

    if (h->is_stopped || uv_now(h->loop) < next_tick_or_upkeep_ms(h)) {
        return;
    }
    if (h->turn_began_ns == 0) {
        h->turn_began_ns = uv_hrtime();
    }
    if (ticker_take(&h->ticker, uv_now(h->loop))) {
        raftnode_tick(h->node);
        do_upkeep(h);
    } else if (uv_now(h->loop) >= h->upkeep_ms) {
        do_upkeep(h);
    }
}

static void on_check(uv_check_t *t)
{
    (void)host_guard(t->data, do_ticks, t->data);
}

/* --- timers of the node --- */

static void pass_timer(void *arg)
{
    const struct host_timer *t = arg;
    const struct host *h = t->handle.data;

    t->pass(h->node);
}

static void on_node_timer(uv_timer_t *t)
{
    (void)host_guard(t->data, pass_timer,
                     container_of(t, struct host_timer, handle));
}

static void start_timer(void *ctx, uint64_t ms)
{
    struct host_timer *t = ctx;
    const struct host *h = t->handle.data;

    if (!h->is_stopped) {
        (void)uv_timer_start(&t->handle, on_node_timer, ms, 0);
    }
}

struct raftnode_timer host_timer_seam(struct host_timer *t,
                                      void (*pass)(struct raftnode *rn))
{
    t->pass = pass;
    return (struct raftnode_timer){t, start_timer};
}

/* --- the loop --- */

void host_start(struct host *h)
{
    ticker_init(&h->ticker, uv_now(h->loop), h->tick_ms);
    h->upkeep_ms = uv_now(h->loop);
    (void)uv_prepare_start(&h->prepare, on_prepare);
    (void)uv_check_start(&h->check, on_check);
}

/* Run the event loop until it ends. Returns false if a write to disk took so
 * long that the standby thread has taken over the loop (standby_thread.h). */
static bool run_loop(void *arg)
{
    struct host *h = arg;

    while (uv_run(h->loop, UV_RUN_DEFAULT) != 0) {
        if (!worker_run_brief(&h->log_worker)) {
            return false;
        }
        if (h->leaves_workers) {
            return true;
        }
    }
    return true;
}

void host_run(struct host *h)
{
    standby_run(&h->standby, run_loop, h);
}
