/* This module runs the process of a node that was started with --members. The
 * code in src/seats makes the decisions, and we do the network I/O for it.
 *
 * Such a process may have to wait before it can run a raft node, for example
 * until a leader gives it a member id. Meanwhile it must still answer health
 * checks and the other nodes. For that it has the "lobby", a small server
 * without a raft node (lobby.c).
 *
 * The process goes through three phases. If its node ends for any reason but a
 * signal, it begins again with the first.
 *
 *   waiting  The lobby serves the ports.
 *   loading  The real server reads the data. A second thread keeps the lobby
 *            running, and may only read the status of `struct waiting`.
 *   running  The real server has taken over the ports, and runs the node. */

#ifndef SRC_MODULES_SEATS_SEATING_H
#define SRC_MODULES_SEATS_SEATING_H

#include "src/base/list.h"
#include "src/net/gate.h"
#include "src/net/http.h"
#include "src/seats/waiting.h"
#include "src/server/module.h"
#include "src/server/options.h"

struct survey;

struct seating {
    const struct options *o;
    struct seat_list list;  /* --members */
    char url[ADDR_URL_MAX]; /* this node's peer URL */
    struct waiting *waiting;
    const struct waiting_status *status;
    /* These two belong to the lobby or to the real server, depending on the
     * phase. While `net` is NULL, we must not call into `waiting`. */
    struct http_net *net;
    const struct http_listener_options *peer_port;
    const struct raftnode *node; /* NULL outside the phase "running" */
    struct list calls;
    struct list idle_calls; /* finished, but their connections are open */
    struct buf report;      /* our last response to /raft/seat */
    struct http_listener *ports[3]; /* for members, clients and metrics */
    size_t n_ports;
    struct http2 *http2;
    /* While this is set, the lobby refuses HTTP/2, so that gRPC clients go to
     * another member that may be able to serve them. */
    bool refuses_http2;
};

/* Find this node in --members, and store its URL in g->url. If that needs a
 * name or an address that does not exist yet, we wait for it (self.c). */
MUST_CHECK int self_find(struct seating *g, struct errmsg *em);

/* Some systems resolve their own host name to a loopback address, which other
 * machines cannot reach. In that case, change `o` so that we listen on all
 * addresses. We never change an address that the operator has set. */
void self_choose_addresses(struct options *o, const struct logger *lg);

/* Call this after trying to listen, with the result in `rc`. If a host name or
 * an address does not exist yet, we sleep for a second and return true, and the
 * caller should try again. */
bool self_await_address(const struct seating *g, int rc,
                        const struct errmsg *em);

/* These functions send and answer requests to /raft/seat (calls.c). `ctx` is
 * the struct seating. */
void calls_begin(void *ctx, uint64_t id, const char *from, const char *url,
                 struct bytes post, uint64_t ticks);
void calls_tick(struct seating *g);
void calls_end_phase(struct seating *g);
bool calls_take(void *ctx, struct http_exchange *x, const struct http_head *h);

/* Add what we and the other nodes in --members are waiting for to a survey
 * (lobby.c). `ctx` is the struct seating. */
void seating_add_listed(void *ctx, struct survey *s);

/* Open and close the ports that we serve while no raft node runs (lobby.c).
 * Call lobby_close even if lobby_open fails. */
MUST_CHECK int lobby_open(struct seating *g, struct http_net *net,
                          struct http_listener_options ports[3],
                          struct errmsg *em);
void lobby_close(struct seating *g, uv_loop_t *loop);

/* If the request is that of `raftexample init`, answer it and return true
 * (lobby.c). `own` is the struct seating. */
bool seating_take_init(void *own, struct http_exchange *x,
                       const struct http_head *h);

/* Callbacks for struct module. They add to /status, /metrics and /readyz,
 * whether or not a raft node is running (lobby.c). */
void seating_put_status(void *own, struct buf *body);
void seating_put_metrics(void *own, struct buf *body);
int seating_readyz(void *own, enum module_port port, struct bytes path,
                   struct buf *body, const char **type);

#endif /* SRC_MODULES_SEATS_SEATING_H */
