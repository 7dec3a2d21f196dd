/* A host runs a raft node in a libuv event loop. It provides the node's
 * storage, its connections to the other members, its timers and its threads.
 *
 * The program that uses the host provides the state machine. It may also do its
 * own work in each turn of the loop, which is how src/server serves clients.
 * Flags, clients and signals are left to that program.
 *
 * Call the functions in this order:
 *
 *   host_init            after the first fields of struct host were set
 *   host_open_threads
 *   host_open_transport  reserves the port, so that nothing is written if it is
 *                        in use
 *   host_open_data       reads the log and the snapshots
 *   host_open_node
 *   host_start           the loop works from now on
 *   raftnode_drain       optional; then wait for raftnode_is_drained
 *   host_stop            the node answers its remaining requests
 *   host_close           ends the connections, the timers and the threads
 *   host_free            when everything is closed
 *
 * The program either calls host_run, or runs the loop itself. */

#ifndef SRC_HOST_HOST_H
#define SRC_HOST_HOST_H

#include <uv.h>

#include "src/host/standby_thread.h"
#include "src/host/ticker.h"
#include "src/host/workers.h"
#include "src/node/policy/leader_placement.h"
#include "src/node/raftnode.h"
#include "src/node/storage/persist.h"
#include "transport/transport.h"

/* Many features need workers of their own. This leaves room for a server that
 * has all of them turned on. */
#define HOST_WORKERS_MAX 32

struct host;

/* Callbacks into the program that uses the host. All are optional. */
struct host_user {
    /* Add the program's fields to the hello, in which we describe this node to
     * the other members. */
    void (*hello)(struct host *h, struct hello *out);
    /* Called with each hello of another member, before the node gets the
     * messages that follow it. */
    void (*hear)(struct host *h, const struct hello *its);
    /* Return the URL that we should connect to for member `id`. `url` is the
     * one recorded in the log. The host only borrows the result. */
    const char *(*dialed_url)(struct host *h, uint64_t id, const char *url);
    /* Called in each turn before raftnode_process, so that the program can
     * submit requests. */
    void (*feed)(struct host *h);
    /* Called in each turn after raftnode_process. `more` is true if the node
     * has work left. Return true to keep the loop from sleeping. */
    bool (*turn)(struct host *h, bool more);
    /* Report how long a turn took, not counting the time spent waiting for
     * input. */
    void (*turn_took)(struct host *h, uint64_t ns);
    /* Do periodic work. Called after each tick, and at least every 100 ms. */
    void (*upkeep)(struct host *h);
    /* Called after a fatal error in the node, with the error message in `why`.
     * We never use the node again. If this is NULL, a fatal error ends the
     * process. */
    void (*broken)(struct host *h, const char *why);
};

/* A timer that the node can start. When it expires, we call `pass`. */
struct host_timer {
    uv_timer_t handle; /* its `data` is the host */
    void (*pass)(struct raftnode *rn);
};

/* What commit_latency.c has measured in the current period. */
struct host_delays {
    uv_timer_t timer;
    uint64_t due_ms;             /* when `timer` should fire */
    uint64_t stall_us, n_stalls; /* total lateness, and number of samples */
    uint64_t began_ms, cpu_ms;   /* clock and CPU time at the period's start */
};

struct host {
    /* --- set before host_init --- */

    struct host_user user;
    const struct logger *lg;
    uv_loop_t *loop;
    uint64_t id;
    /* Highest feature level that the node accepts
     * (proto/cluster_identity.h). */
    uint64_t level;
    uint64_t tick_ms;
    uint64_t heartbeat_ms; /* time between two heartbeats; at least one tick */
    /* Optional. The URL that we tell other members until the log records one
     * for us. */
    const char *url;
    size_t n_worker_threads; /* threads shared by all host_new_worker workers */
    bool uses_host_run;      /* false if the program runs the loop itself */
    /* Let leadership move to a faster member (leader_placement.h). */
    bool moves_leader;

    /* --- for the program --- */

    struct http_net *net;        /* NULL after it was closed */
    struct transport *transport; /* NULL while it is not open */
    struct persist *persist;     /* NULL if nothing is written to disk */
    struct raftnode *node;       /* NULL before host_open_node */
    bool is_stopped;             /* host_stop was called, or is_broken is set */
    bool is_broken;              /* a fatal error has ended the node */
    /* The program sets this if it still has to start jobs after host_close. We
     * keep the threads running until it is cleared. */
    bool needs_workers;

    /* --- private to src/host --- */

    uv_timer_t tick_timer;
    struct host_timer node_timer;   /* speeds up elections (failover.c) */
    struct host_timer sync_timer;   /* ends a delay of log writes */
    struct host_timer commit_timer; /* sends delayed commit indexes */
    struct host_timer read_timer;   /* asks more followers to confirm reads */
    struct host_delays delays;
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle; /* active while the loop must not wait for input */
    struct standby standby;
    struct worker log_worker; /* writes the log */
    struct worker workers[HOST_WORKERS_MAX];
    size_t n_workers;
    /* The log gets a separate pool with one thread, so that it never waits for
     * other jobs. Both pools are NULL after the host was closed. */
    struct job_pool *log_pool;
    struct job_pool *work_pool; /* runs the jobs of `workers` */
    uint64_t process;           /* random number that identifies this process */
    struct ticker ticker;       /* decides when the node ticks */
    uint64_t upkeep_ms;         /* when user.upkeep is due next */
    uint64_t turn_began_ns;     /* start of the turn; 0 if idle */
    bool leaves_workers;        /* host_leave_workers was called */
    bool is_closing;            /* host_close was called */
    unsigned n_closing; /* handles whose close callback was not called yet */
    void (*on_closed)(struct host *h);
};

/* Return a random number from the operating system. */
uint64_t host_random(void);

/* --- opening and closing, in host.c --- */

/* Initialize the timers, the network and the job pools. */
void host_init(struct host *h);

/* Start the threads for the log and the other workers now, instead of with
 * their first jobs. Returns -errno if the system does not allow all of them. */
MUST_CHECK int host_open_threads(struct host *h, struct errmsg *em);

/* Start listening for other members. The caller must first set o->handler from
 * host_handler. We fill in the network, the logger, the id and the seed. For
 * errors, see transport_open. */
MUST_CHECK int host_open_transport(struct host *h, struct transport_options *o,
                                   struct errmsg *em);

/* Open the data directory. We fill in the id, level, logger, clock, workers and
 * lone_sync_ns in `o`. For errors, see persist_open. */
MUST_CHECK int host_open_data(struct host *h, struct persist_options *o,
                              struct raftnode_recovered *found,
                              struct errmsg *em);

/* Create the node. We fill in the fields of `cfg` for peers, storage, timers
 * and workers, and those that need a random number. If there is no data
 * directory, the caller must set cfg->persist_seam. For errors, see
 * raftnode_new. */
MUST_CHECK int host_open_node(struct host *h, struct raftnode_config *cfg,
                              struct raftnode_recovered *found,
                              struct errmsg *em);

/* Create a worker, which runs one blocking job at a time. Set `may_be_left` if
 * the process may exit without waiting for its job. */
struct raftnode_worker host_new_worker(struct host *h, bool may_be_left);

/* Return whether any worker is busy. We look only at workers that were created
 * with the same value of `may_be_left`. For the log worker, that value is
 * false. */
bool host_is_working(const struct host *h, bool may_be_left);

/* Make host_run return even though workers are still busy. The process must
 * then exit without freeing anything that they use. */
void host_leave_workers(struct host *h);

/* Stop the node. Its remaining requests end with an error. */
void host_stop(struct host *h);

/* Close everything that the host has opened in the loop. We call `on_closed`,
 * unless it is NULL, once the last job has ended and all handles and
 * connections are closed. The program must close whatever else it has opened on
 * h->net. */
void host_close(struct host *h, void (*on_closed)(struct host *h));

/* Free the node, and sync and close the log. Returns the result of the sync. */
MUST_CHECK int host_free(struct host *h, struct errmsg *em);

/* Call this instead of host_free after a fatal error. We close the log, but do
 * not free the node, because its memory may be inconsistent. Set `is_loop_lost`
 * if the loop will never run again. We then end the threads here, since
 * host_close cannot. */
void host_abandon(struct host *h, bool is_loop_lost);

/* --- fatal errors, in host.c --- */

/* Call fn(arg). If host_user.broken is set, we catch a fatal error in the call,
 * store its message in `why`, and return false. Any thread may call this. */
MUST_CHECK bool host_try(const struct host *h, void (*fn)(void *arg), void *arg,
                         struct errmsg *why);

/* Call fn(arg), a function that uses the node. If host_user.broken is set, a
 * fatal error in the call ends the node instead of the process. Returns false
 * if the node has ended that way. If it had already ended, `fn` is not
 * called. */
bool host_guard(struct host *h, void (*fn)(void *arg), void *arg);

/* Call fn(arg), the completion callback of a job. Unlike host_guard, we call it
 * even after a fatal error, because the log cannot be closed until its jobs
 * have ended. */
void host_end_job(struct host *h, void (*fn)(void *arg), void *arg);

/* Stop using the node after a fatal error, and pass the message `why` to
 * host_user.broken. */
void host_break(struct host *h, const char *why);

/* --- turns of the event loop, in event_loop.c --- */

/* Begin to process ticks and input. */
void host_start(struct host *h);

/* Process all input that has arrived. The loop calls this each time before it
 * sleeps. If a program runs the loop only now and then, it should also call
 * this after each run. */
void host_turn(struct host *h);

/* Make the loop call host_turn again without sleeping first. */
void host_wake(struct host *h);

/* Run the loop until it ends. If a write to disk hangs, a second thread takes
 * over the loop (standby_thread.h). */
void host_run(struct host *h);

/* Return a timer for raftnode_config that calls `pass` when it expires. */
struct raftnode_timer host_timer_seam(struct host_timer *t,
                                      void (*pass)(struct raftnode *rn));

/* Measure how long syncs take and how late the loop runs (commit_latency.c).
 * Called at least every 100 ms. */
void host_measure_delays(struct host *h, struct host_delays *d);

/* --- closing, called by host.c and event_loop.c --- */

/* Arrange for host_close_when_idle to be called in each turn from now on. */
void host_await_end(struct host *h);

/* Close all handles, unless a job or a connection still exists. */
void host_close_when_idle(struct host *h);

/* --- connecting the node and the transport, in peers.c --- */

/* Return the callbacks for the transport, with `h` as their context. The caller
 * must set `page`, and may set or replace other callbacks. */
struct transport_handler host_handler(struct host *h);

/* Return the functions through which the node reaches its peers. */
struct raftnode_peers host_peers(struct host *h);

/* Implements raftnode_peers.check_url; `ctx` is not used. */
char *host_check_url(void *ctx, struct bytes url);

/* Implements raftnode_peers.compare_urls; `ctx` is not used. */
enum url_relation host_compare_urls(void *ctx, const char *a, const char *b);

#endif /* SRC_HOST_HOST_H */
