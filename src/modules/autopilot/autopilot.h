/* This module runs the process of a node that was started with --members. The
 * code in src/autopilot makes the decisions, and we do the network I/O for it.
 *
 * Such a process may have to wait before it can run a raft node, for example
 * until a leader gives it a member id. Meanwhile it must still answer health
 * checks and the other nodes. For that it has the startup server, a small
 * server without a raft node (startup_server.c).
 *
 * The process goes through three phases. If its node ends for any reason but a
 * signal, it begins again with the first.
 *
 *   waiting  The startup server serves the ports.
 *   loading  The real server reads the data. A second thread keeps the startup
 *            server running, and may only read the supervisor's status.
 *   running  The real server has taken over the ports, and runs the node. */

#ifndef SRC_MODULES_AUTOPILOT_AUTOPILOT_H
#define SRC_MODULES_AUTOPILOT_AUTOPILOT_H

#include "src/base/list.h"
#include "src/net/access_gate.h"
#include "src/net/http.h"
#include "src/autopilot/supervisor.h"
#include "src/server/module.h"
#include "src/server/options.h"

struct survey;

struct autopilot {
    const struct options *o;
    struct seat_list list;  /* --members */
    char url[ADDR_URL_MAX]; /* this node's peer URL */
    struct supervisor *waiting;
    const struct supervisor_status *status;
    /* These two belong to the startup server or to the real server, depending
     * on the phase. While `net` is NULL, we must not call into `waiting`. */
    struct http_net *net;
    const struct http_listener_options *peer_port;
    const struct raftnode *node; /* NULL outside the phase "running" */
    struct list calls;
    struct list idle_calls; /* finished, but their connections are open */
    struct buf report;      /* our last response to /raft/seat */
    struct http_listener *ports[3]; /* for members, clients and metrics */
    size_t n_ports;
    struct http2 *http2;
    /* While this is set, the startup server refuses HTTP/2, so that gRPC
     * clients go to another member that may be able to serve them. */
    bool refuses_http2;
};

/* Find this node in --members, and store its URL in g->url. If that needs a
 * name or an address that does not exist yet, we wait for it (own_url.c). */
MUST_CHECK int own_url_find(struct autopilot *g, struct errmsg *em);

/* Some systems resolve their own host name to a loopback address, which other
 * machines cannot reach. In that case, change `o` so that we listen on all
 * addresses. We never change an address that the operator has set. */
void own_url_choose_addresses(struct options *o, const struct logger *lg);

/* Call this after trying to listen, with the result in `rc`. If a host name or
 * an address does not exist yet, we sleep for a second and return true, and the
 * caller should try again. */
bool own_url_await_address(const struct autopilot *g, int rc,
                           const struct errmsg *em);

/* These functions send and answer requests to /raft/seat (peer_calls.c). `ctx`
 * is the struct autopilot. */
void calls_begin(void *ctx, uint64_t id, const char *from, const char *url,
                 struct bytes post, uint64_t ticks);
void calls_tick(struct autopilot *g);
void calls_end_phase(struct autopilot *g);
bool calls_take(void *ctx, struct http_exchange *x, const struct http_head *h);

/* Add what we and the other nodes in --members are waiting for to a survey
 * (startup_server.c). `ctx` is the struct autopilot. */
void autopilot_add_listed(void *ctx, struct survey *s);

/* Open and close the ports that we serve while no raft node runs
 * (startup_server.c). Call startup_server_close even if startup_server_open
 * fails. */
MUST_CHECK int startup_server_open(struct autopilot *g, struct http_net *net,
                                   struct http_listener_options ports[3],
                                   struct errmsg *em);
void startup_server_close(struct autopilot *g, uv_loop_t *loop);

/* If the request is that of `raftexample init`, answer it and return true
 * (startup_server.c). `own` is the struct autopilot. */
bool autopilot_take_init(void *own, struct http_exchange *x,
                         const struct http_head *h);

/* Callbacks for struct module. They add to /status, /metrics and /readyz,
 * whether or not a raft node is running (startup_server.c). */
void autopilot_put_status(void *own, struct buf *body);
void autopilot_put_metrics(void *own, struct buf *body);
int autopilot_readyz(void *own, enum module_port port, struct bytes path,
                     struct buf *body, const char **type);

#endif /* SRC_MODULES_AUTOPILOT_AUTOPILOT_H */
