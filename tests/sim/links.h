/* Models network links that have little bandwidth ("thin" links), have a long
 * delay, or lose large packets.
 *
 * A link leads from one machine to another. As in transport/peer.c, it carries
 * three TCP connections: a stream for appends, a stream for all other messages,
 * and a POST for snapshots. Each connection delivers in order, so a small
 * message has to wait behind a large one.
 *
 * On a thin link, the connections share the bandwidth equally. While a long
 * message is arriving on a stream, we tell the receiving node that data is
 * coming in, as transport/stream.c does.
 *
 * A link with a wrong MTU loses every packet above a certain size. TCP keeps
 * resending that packet, so its connection is stuck, while the other
 * connections still work. Eventually the receiver of the stream, or the sender
 * of the snapshot, times out. The queued messages are then lost, and a new
 * connection begins. */

#ifndef TESTS_SIM_LINKS_H
#define TESTS_SIM_LINKS_H

#include "src/base/list.h"

struct host;
struct packet;
struct sim;

enum connection_kind {
    CONNECTION_MESSAGES,
    CONNECTION_APPENDS,
    CONNECTION_SNAPSHOT,
    CONNECTIONS,
};

struct connection {
    struct list packets; /* messages that have not left completely; owned */
    size_t n_queued;     /* bytes of these messages that have not left */
    size_t n_left;       /* bytes of the first message that have left */
    size_t n_unreported; /* bytes since the last sign of life */
    uint64_t breaks_at;  /* end of the time limit if blocked; otherwise 0 */
    uint64_t arrives_at; /* arrival of the last message that has left */
};

struct link {
    uint32_t bytes_per_s; /* 0: no limit */
    uint32_t packet_max;  /* larger packets are lost; 0: no limit */
    uint32_t delay_us;    /* in addition to the delay of the network */
    struct connection connections[CONNECTIONS];
    bool is_busy;              /* an EVENT_LINK is scheduled */
    enum connection_kind turn; /* connection that sends now, or sent last */
    size_t piece;              /* bytes that it sends until that event */
    uint64_t n_data_bytes;     /* size of messages with entries or snapshots */
    uint64_t snapshot_bytes;   /* size of the largest snapshot */
};

void links_init(struct sim *s);
void links_release(struct sim *s);

/* Send a message over its link. Returns false, and leaves `p` to the caller, if
 * the run needs no model of this link. */
bool links_carry(struct sim *s, struct packet *p);

/* Process EVENT_LINK, EVENT_RECEIVING and EVENT_STALL. `who` is that of the
 * event. */
void links_transmit(struct sim *s, uint32_t who);
void links_report_receiving(struct sim *s, uint32_t who);
void links_time_out(struct sim *s, uint32_t who);

/* The node of this machine has ended, and so have its connections. */
void links_forget(struct sim *s, const struct host *m);

/* The links of a machine that a fault affects. */
struct link_set {
    uint64_t id;
    uint64_t peer; /* only the links to and from this machine; 0: all */
    bool out;
    bool in;
};

/* Give the links the limits that `fault` has, and add its delay. */
void links_impair(struct sim *s, struct link_set set, const struct link *fault);

/* Give the member a slow disk, a slow processor or a long way to all others.
 * Returns the time that this adds to a write, a turn or a message. */
uint32_t links_slow_down(struct sim *s, struct host *m);

/* Let one of these faults strike the member for some seconds. */
void links_strike(struct sim *s, struct host *m);

/* Pass the delays of the member to its node once per period, as
 * src/host/commit_latency.c does. Called at each tick. */
void links_measure(struct sim *s, struct host *m);

/* End all faults of this file. */
void links_heal(struct sim *s);

#endif /* TESTS_SIM_LINKS_H */
