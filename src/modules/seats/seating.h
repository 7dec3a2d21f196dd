/* The process of a node with --members. src/seats decides what happens, and
 * this module does the I/O. The process goes through three phases, and begins
 * again if its node ends without a signal:
 *
 *   waiting  The lobby serves the ports. It is a server without a node.
 *   loading  The server reads the data. A second thread runs the lobby, and
 *            only reads the status of `waiting`.
 *   running  The server has the ports, and runs the node. */

#ifndef SRC_MODULES_SEATS_SEATING_H
#define SRC_MODULES_SEATS_SEATING_H

#include "src/base/list.h"
#include "src/net/gate.h"
#include "src/net/http.h"
#include "src/seats/waiting.h"
#include "src/server/module.h"
#include "src/server/options.h"

struct roll_call {
    struct roll_entry *entries; /* one for each seat of the list */
    size_t n_awaited;           /* calls in flight */
    uint64_t answered_ms;       /* when the last call has ended */
};

struct seating {
    const struct options *o;
    struct seat_list list;  /* --members */
    char url[ADDR_URL_MAX]; /* this node's seat */
    struct waiting *waiting;
    const struct waiting_status *status;
    /* Those of the lobby or of the server. `net` is NULL unless `waiting` may
     * be called. */
    struct http_net *net;
    const struct http_listener_options *peer_port;
    const struct raftnode *node; /* NULL outside the phase "running" */
    struct list calls;
    struct roll_call roll_call;
    struct buf credentials;         /* header line for a POST, or empty */
    struct buf report;              /* last response to /raft/seat */
    struct access_login login;      /* check of another node's password */
    struct http_listener *ports[3]; /* for members, clients and metrics */
    size_t n_ports;
    struct http2 *http2;
    bool refuses_http2; /* set while other members may serve */
};

/* self.c: set g->url to this node's seat, as soon as it can be found. */
MUST_CHECK int self_find(struct seating *g, struct errmsg *em);

/* Listen on all addresses if other machines cannot reach the one that this
 * node's name has here. Addresses that the operator has set stay unchanged. */
void self_choose_addresses(struct options *o, const struct logger *lg);

/* If listening has failed with `rc` because a name or an address does not exist
 * yet, wait for a moment. Returns whether to try again. */
bool self_await_address(const struct seating *g, int rc,
                        const struct errmsg *em);

/* calls.c: both ends of /raft/seat. `ctx` is the struct seating. */
MUST_CHECK int calls_init(struct seating *g, struct errmsg *em);
void calls_begin(void *ctx, uint64_t id, const char *url, struct bytes post,
                 uint64_t ticks);
void calls_tick(struct seating *g);
void calls_end_phase(struct seating *g);
bool calls_take(void *ctx, struct http_exchange *x, const struct http_head *h);

/* Send a GET to the peer port `url`. `cb` is called once, but not at once. Its
 * status is 0 if there is no complete response. */
void calls_get(struct seating *g, const char *url, const char *target,
               uint64_t ticks,
               void (*cb)(void *ctx, int status, struct bytes body), void *ctx);

/* roll_call.c: append the fields `listed` and `asking_listed` of the page about
 * the cluster (src/modules/pages/module.c). `ctx` is the struct seating. */
void roll_call_init(struct seating *g);
void roll_call_put(void *ctx, struct buf *b);

/* lobby.c: the ports without a node. Close them even after an error. */
MUST_CHECK int lobby_open(struct seating *g, struct http_net *net,
                          struct http_listener_options ports[3],
                          struct errmsg *em);
void lobby_close(struct seating *g, uv_loop_t *loop);

/* lobby.c: functions of struct module, for pages of all phases. */
void seating_put_status(void *own, struct buf *body);
void seating_put_metrics(void *own, struct buf *body);
int seating_readyz(void *own, enum module_port port, struct bytes path,
                   struct buf *body, const char **type);

#endif /* SRC_MODULES_SEATS_SEATING_H */
