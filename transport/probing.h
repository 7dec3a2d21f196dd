/* Besides raft messages, we send each peer two kinds of request at regular
 * intervals:
 *
 * - GET /raft/probing, by default every 4 s. This "probe" shows whether the
 *   peer responds, measures the round trip, and lets us compare clocks.
 * - GET /status, every second, but only while someone views our status page,
 *   which shows all members. Each view also causes a request, so that a command
 *   that needs a fresh status does not wait for the next second.
 *
 * Each kind keeps its connection open. A TLS handshake takes several round
 * trips, and more CPU time than many requests do.
 *
 * Counterpart: etcd rafthttp probing_status.go.
 * Differs: etcd sends two probes each time. */

#ifndef TRANSPORT_PROBING_H
#define TRANSPORT_PROBING_H

#include "src/base/buf.h"
#include "src/base/histogram.h"
#include "src/net/http.h"

struct peer;

struct poll_request {
    struct peer *peer;
    struct http_client *client; /* NULL before the first request */
    uint64_t generation;        /* peer.generation when we created `client` */
    bool is_in_flight;
    bool is_first; /* the current request had to open a new connection */
    uint64_t next_ms;
};

struct probing {
    struct poll_request probe;
    bool is_healthy;   /* the last probe succeeded; initially true */
    uint64_t begun_ns; /* when we sent the last probe */
    unsigned n_sent;   /* how many probes we have just sent back to back */
    struct histogram round_trip; /* round-trip times of successful probes */
    uint64_t shortest_ns;        /* the shortest recent round trip */
    uint64_t trips_us[2];        /* the last two round-trip times */

    struct poll_request status;
    struct buf page; /* the peer's last response to GET /status */
    /* HTTP status of `page`. It is -1 if the request failed, and 0 if no
     * request has finished yet. */
    int page_status;
    uint64_t page_ms;  /* when `page` arrived, by http_net_now_ms */
    uint64_t asked_ms; /* when we last asked for it, by the same clock */
};

void probing_init(struct probing *po, struct peer *p);
void probing_tick(struct probing *po);
/* Send a probe now, so that we exchange hellos with the peer and read its
 * clock. */
void probing_hurry(struct probing *po);
/* Ask for the peer's status page now, unless we have only just done so. */
void probing_renew_status(struct probing *po);
/* Compare our clock with `date`, the Date header of a response that has just
 * arrived. If they agree, we call the handler's confirm_clock. If not, we do
 * nothing, because the response may simply have been delayed. */
void probing_compare_date(const struct probing *po, struct bytes date);
void probing_close(struct probing *po);

#endif /* TRANSPORT_PROBING_H */
