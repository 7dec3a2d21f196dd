/* A member of a raft group in an event loop: a node with its log, its
 * connections to the other members, its timers and its threads.
 *
 * The program that uses a host provides the state machine, and may do work of
 * its own in each turn. src/server serves the keys in this way. Flags, clients
 * and signals are not the subject of this folder.
 *
 * Order of the calls:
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

#include "src/host/standby.h"
#include "src/host/ticker.h"
#include "src/host/workers.h"
#include "src/node/policy/placement.h"
#include "src/node/raftnode.h"
#include "src/node/storage/persist.h"
#include "transport/transport.h"

#define HOST_WORKERS_MAX 12

struct host;

/* Functions of the program that uses the host. All are optional. */
struct host_user {
    /* Add to the description of this node that other members get. */
    void (*hello)(struct host *h, struct hello *out);
    /* Return the URL at which this node connects to a member whose URL in the
     * log is `url`. Borrowed. */
    const char *(*dialed_url)(struct host *h, uint64_t id, const char *url);
    /* Submit requests, in each turn before the node works. */
    void (*feed)(struct host *h);
    /* Work in each turn, after the node. Return whether the loop must continue
     * without waiting for input. `more` is true if the node has more to do. */
    bool (*turn)(struct host *h, bool more);
    /* Record the duration of a turn, without the wait for input. */
    void (*turn_took)(struct host *h, uint64_t ns);
    /* Do periodic work. Called after each tick, and at least every 100 ms. */
    void (*upkeep)(struct host *h);
    /* The node had a fatal error, whose line is `why`, and is not used any
     * more. Without this function, a fatal error ends the process. */
    void (*broken)(struct host *h, const char *why);
};

/* A timer that the node starts. */
struct host_timer {
    uv_timer_t handle; /* its `data` is the host */
    void (*pass)(struct raftnode *rn);
};

/* Measurements of the current period; see delays.c. */
struct host_delays {
    uv_timer_t timer;
    uint64_t due_ms;             /* time for which `timer` is set */
    uint64_t stall_us, n_stalls; /* sum and number of the timer's delays */
    uint64_t began_ms, cpu_ms;   /* time and processor time at the start */
};

struct host {
    /* --- set before host_init --- */

    struct host_user user;
    const struct logger *lg;
    uv_loop_t *loop;
    uint64_t id;
    /* Highest level that the node accepts (proto/cluster_identity.h). */
    uint64_t level;
    uint64_t tick_ms;
    uint64_t heartbeat_ms; /* time between two heartbeats; at least one tick */
    /* URL of this node for other members, until its log has one. Optional. */
    const char *url;
    size_t n_worker_threads; /* shared by the workers of host_new_worker */
    bool uses_host_run;      /* false if the program runs the loop itself */
    bool moves_leader;       /* take part in src/node/policy/placement.h */

    /* --- for the program --- */

    struct http_net *net;        /* NULL after it was closed */
    struct transport *transport; /* NULL while it is not open */
    struct persist *persist;     /* NULL if nothing is written to disk */
    struct raftnode *node;       /* NULL before host_open_node */
    bool is_stopped;             /* host_stop was called, or is_broken is set */
    bool is_broken;              /* a fatal error has ended the node */
    /* While the program sets this, it may begin jobs even after host_close. */
    bool needs_workers;

    /* --- private to src/host --- */

    uv_timer_t tick_timer;
    struct host_timer node_timer;   /* speeds up elections (failover.c) */
    struct host_timer sync_timer;   /* delays writes (sync_delay_ms) */
    struct host_timer commit_timer; /* delays commit indexes (commit_delay.h) */
    struct host_delays delays;
    uv_prepare_t prepare;
    uv_check_t check;
    uv_idle_t idle; /* active while the loop must not wait for input */
    struct standby standby;
    struct worker log_worker; /* writes the log */
    struct worker workers[HOST_WORKERS_MAX];
    size_t n_workers;
    /* The log has a thread of its own, so that it waits for no other job. Both
     * pools are NULL after the host was closed. */
    struct job_pool *log_pool;
    struct job_pool *work_pool; /* runs the jobs of `workers` */
    uint64_t process;           /* random number that identifies this process */
    struct ticker ticker;       /* decides when the node ticks */
    uint64_t upkeep_ms;         /* time of the next upkeep */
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

/* Open the port for other members. The host sets all fields of `o` that concern
 * the node. Call host_handler for o->handler first. Errors are those of
 * transport_open. */
MUST_CHECK int host_open_transport(struct host *h, struct transport_options *o,
                                   struct errmsg *em);

/* Open the data directory. The host sets the fields of `o` for the id, the log
 * lines, the clock, the workers and lone_sync_ns. Errors are those of
 * persist_open. */
MUST_CHECK int host_open_data(struct host *h, struct persist_options *o,
                              struct raftnode_recovered *found,
                              struct errmsg *em);

/* Create the node. The host sets the fields of `cfg` that connect the node with
 * its environment, and those that need a clock or a random number. If there is
 * no data directory, the caller sets cfg->persist_seam. Errors are those of
 * raftnode_new. */
MUST_CHECK int host_open_node(struct host *h, struct raftnode_config *cfg,
                              struct raftnode_recovered *found,
                              struct errmsg *em);

/* Create a worker, which runs one blocking job at a time. With `may_be_left`,
 * the process may exit before a job ends. */
struct raftnode_worker host_new_worker(struct host *h, bool may_be_left);

/* Return whether a worker that was created with this `may_be_left` has a job.
 * The log is written by a worker that must not be left. */
bool host_is_working(const struct host *h, bool may_be_left);

/* End host_run although workers are busy. The process must exit without freeing
 * anything that they use. */
void host_leave_workers(struct host *h);

/* Stop the node. Its remaining requests end with an error. */
void host_stop(struct host *h);

/* Close everything that the host has opened in the loop. `on_closed`, which may
 * be NULL, is called when the last job has ended, and all handles and
 * connections are closed. The program must close its own users of h->net. */
void host_close(struct host *h, void (*on_closed)(struct host *h));

/* Free the node, and sync and close the log. Returns the result of the sync. */
MUST_CHECK int host_free(struct host *h, struct errmsg *em);

/* Close the log after a fatal error. Replaces host_free. The memory of the node
 * is not freed, because it may be in a wrong state. Set `is_loop_lost` if the
 * loop will not run again, so that host_close cannot end the threads. */
void host_abandon(struct host *h, bool is_loop_lost);

/* --- fatal errors, in host.c --- */

/* Call fn(arg). If host_user.broken is set, a fatal error only ends the call:
 * the result is then false, and `why` is the line of the error. Any thread may
 * call this function. */
MUST_CHECK bool host_try(const struct host *h, void (*fn)(void *arg), void *arg,
                         struct errmsg *why);

/* Call fn(arg), which uses the node. If host_user.broken is set, a fatal error
 * only ends the node. Returns false if the node has ended in this way, now or
 * before. */
bool host_guard(struct host *h, void (*fn)(void *arg), void *arg);

/* Call fn(arg), which ends a job. This also happens after a fatal error, so
 * that the log can be closed. */
void host_end_job(struct host *h, void (*fn)(void *arg), void *arg);

/* End the node after the fatal error `why`. */
void host_break(struct host *h, const char *why);

/* --- turns of the event loop, in turn.c --- */

/* Begin to process ticks and input. */
void host_start(struct host *h);

/* Process everything that has arrived. The loop calls this before it waits for
 * input. A program that only runs the loop from time to time also calls it
 * afterwards. */
void host_turn(struct host *h);

/* Let the loop call host_turn without waiting for input. */
void host_wake(struct host *h);

/* Run the loop until it has ended. A second thread continues it while the disk
 * is slow (standby.h). */
void host_run(struct host *h);

/* Return a timer for raftnode_config that calls `pass` when it expires. */
struct raftnode_timer host_timer_seam(struct host_timer *t,
                                      void (*pass)(struct raftnode *rn));

/* Continue the measurements of delays.c. Called with each upkeep. */
void host_measure_delays(struct host *h, struct host_delays *d);

/* --- closing, called by host.c and turn.c --- */

/* Call host_close_when_idle in each turn. */
void host_await_end(struct host *h);

/* Close all handles, unless a job or a connection still exists. */
void host_close_when_idle(struct host *h);

/* --- connecting the node and the transport, in peers.c --- */

/* Return the functions that the transport calls; `ctx` is `h`. The caller sets
 * `page`, and may set or replace others. */
struct transport_handler host_handler(struct host *h);

/* Return the functions through which the node reaches its peers. */
struct raftnode_peers host_peers(struct host *h);

/* Implements raftnode_peers.check_url; `ctx` is not used. */
char *host_check_url(void *ctx, struct bytes url);

/* Implements raftnode_peers.compare_urls; `ctx` is not used. */
enum url_relation host_compare_urls(void *ctx, const char *a, const char *b);

#endif /* SRC_HOST_HOST_H */
