/* Sends messages over links that are slow or lose large packets (see
 * links.h). */

#include "tests/sim/links.h"

#include "src/base/alloc.h"
#include "src/node/policy/leader_placement.h"
#include "tests/sim/world.h"
#include "transport/pipeline.h"
#include "transport/stream.h"

/* The connections of a thin link take turns this often. */
#define PIECES_PER_S 25

/* Must be equal to the constant in transport/stream.c. */
#define RECEIVING_BYTES 4096

#define ENDS (SIM_NODES_MAX + 1)

/* Return the `who` of the events of a link. */
static uint32_t who_of(uint64_t from, uint64_t to)
{
    return (uint32_t)(from * ENDS + to);
}

static struct link *link_of(struct sim *s, uint32_t who)
{
    return &s->links[who / ENDS][who % ENDS];
}

static enum connection_kind route(const struct packet *p)
{
    return p->type == RAFT_MSG_SNAP  ? CONNECTION_SNAPSHOT
           : p->type == RAFT_MSG_APP ? CONNECTION_APPENDS
                                     : CONNECTION_MESSAGES;
}

static struct packet *first_of(const struct connection *c)
{
    return container_of(c->packets.next, struct packet, link);
}

/* --- sending --- */

/* Let the message, which has left completely, travel to its receiver. */
static void travel(struct sim *s, struct link *l, struct packet *p)
{
    struct connection *c = &l->connections[route(p)];

    c->arrives_at = max_u64(c->arrives_at, network_arrival(s, p) + l->delay_us);
    sim_push(s, (struct event){.time = c->arrives_at,
                               .kind = EVENT_DELIVER,
                               .who = (uint32_t)p->to,
                               .packet = p});
}

/* Start to transmit after the present turn, so that the messages of this turn
 * share their packets. */
static void wake(struct sim *s, uint32_t who)
{
    struct link *l = link_of(s, who);

    if (!l->is_busy) {
        l->is_busy = true;
        sim_schedule(s, EVENT_LINK, who, 0);
    }
}

bool links_carry(struct sim *s, struct packet *p)
{
    struct link *l = &s->links[p->from][p->to];
    struct connection *c = &l->connections[route(p)];
    bool queues = l->bytes_per_s > 0 || l->packet_max > 0 || l->is_busy;

    if ((!queues && l->delay_us == 0 && !s->swarm.keeps_order) ||
        p->is_strange || !host_is_up(&s->machines[p->to]) ||
        s->cut[p->from][p->to]) {
        return false;
    }
    l->n_data_bytes += p->has_data ? p->len : 0;
    if (p->type == RAFT_MSG_SNAP) {
        l->snapshot_bytes = max_u64(l->snapshot_bytes, p->len);
    }
    if (queues) {
        list_push_back(&c->packets, &p->link);
        c->n_queued += p->len;
        wake(s, who_of(p->from, p->to));
    } else {
        travel(s, l, p);
    }
    return true;
}

static void end_piece(struct sim *s, uint32_t who)
{
    struct link *l = link_of(s, who);
    struct connection *c = &l->connections[l->turn];

    c->n_queued -= l->piece;
    c->n_left += l->piece;
    c->n_unreported += l->piece;
    l->piece = 0;
    while (!list_is_empty(&c->packets) && first_of(c)->len <= c->n_left) {
        struct packet *p = first_of(c);

        list_remove(&p->link);
        c->n_left -= p->len;
        c->n_unreported = p->type == RAFT_MSG_PROP ? c->n_unreported : 0;
        travel(s, l, p);
    }
    if (c->n_unreported >= RECEIVING_BYTES && l->turn != CONNECTION_SNAPSHOT) {
        c->n_unreported = 0;
        sim_schedule(s, EVENT_RECEIVING, who,
                     s->swarm.delay_min_us + l->delay_us);
    }
}

void links_report_receiving(struct sim *s, uint32_t who)
{
    struct host *m = &s->machines[who % ENDS];
    struct hello hello;

    if (host_is_up(m) && s->now >= m->paused_until &&
        network_hello(s, &m->n, who / ENDS, &hello)) {
        raftnode_report_receiving(m->n.node, sim_id_of(who / ENDS));
        checker_look(s->checker, &m->n);
        host_wake(s, m);
    }
}

/* Return whether the connection whose turn it is can send. Block it if its next
 * packet is too large. */
static bool can_send(struct sim *s, uint32_t who)
{
    struct link *l = link_of(s, who);
    struct connection *c = &l->connections[l->turn];
    uint64_t limit = l->turn == CONNECTION_SNAPSHOT
                         ? PIPELINE_SNAPSHOT_STALL_MS * SIM_MS
                         : LINK_READ_TIMEOUT_MS * SIM_MS;

    if (c->breaks_at == 0 && l->packet_max > 0 && c->n_queued > l->packet_max) {
        sim_trace(s, TRACE_FAULT, who / ENDS, 0,
                  "large packet blocks (receiver, connection)", who % ENDS,
                  l->turn);
        c->breaks_at = s->now + limit;
        sim_schedule(s, EVENT_STALL, who, limit);
    }
    return c->n_queued > 0 && c->breaks_at == 0;
}

void links_transmit(struct sim *s, uint32_t who)
{
    struct link *l = link_of(s, who);

    end_piece(s, who);
    for (int i = 0; i < CONNECTIONS; i++) {
        l->turn = (l->turn + 1) % CONNECTIONS;
        if (!can_send(s, who)) {
            continue;
        }
        l->piece = l->connections[l->turn].n_queued;
        if (l->bytes_per_s > 0) {
            l->piece = min_size(l->piece, l->bytes_per_s / PIECES_PER_S + 1);
            sim_schedule(s, EVENT_LINK, who, l->piece * SIM_S / l->bytes_per_s);
            return;
        }
        end_piece(s, who);
    }
    l->is_busy = false;
}

/* --- the end of connections --- */

/* Drop the queued messages. `reports` is whether their sender notices it. */
static void disconnect(struct sim *s, struct link *l, enum connection_kind kind,
                       bool reports)
{
    struct connection *c = &l->connections[kind];

    c->n_queued = c->n_left = c->n_unreported = 0;
    c->breaks_at = 0;
    if (l->turn == kind) {
        l->piece = 0;
    }
    list_for_each_safe (it, &c->packets) {
        struct packet *p = container_of(it, struct packet, link);

        list_remove(it);
        if (reports) {
            network_report_lost(s, p);
        }
        xfree(p);
    }
}

void links_time_out(struct sim *s, uint32_t who)
{
    struct link *l = link_of(s, who);

    for (enum connection_kind kind = 0; kind < CONNECTIONS; kind++) {
        if (l->connections[kind].breaks_at == s->now) {
            sim_trace(s, TRACE_HEAL, who / ENDS, 0,
                      "time limit ends (receiver, connection)", who % ENDS,
                      kind);
            disconnect(s, l, kind, true);
        }
    }
}

void links_forget(struct sim *s, const struct host *m)
{
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        for (enum connection_kind kind = 0; kind < CONNECTIONS; kind++) {
            disconnect(s, &s->links[m->n.id][id], kind, false);
            disconnect(s, &s->links[id][m->n.id], kind, true);
        }
    }
}

/* --- faults --- */

static void impair(struct link *l, const struct link *fault)
{
    if (fault->bytes_per_s > 0) {
        l->bytes_per_s = fault->bytes_per_s;
    }
    if (fault->packet_max > 0) {
        l->packet_max = fault->packet_max;
    }
    l->delay_us += fault->delay_us;
}

void links_impair(struct sim *s, struct link_set set, const struct link *fault)
{
    sim_trace(s, TRACE_FAULT, (uint32_t)set.id, 0,
              !set.in    ? "outgoing links (peer or 0)"
              : !set.out ? "incoming links (peer or 0)"
                         : "links in both directions (peer or 0)",
              set.peer, 0);
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        if (set.out && (set.peer == 0 || set.peer == id)) {
            impair(&s->links[set.id][id], fault);
        }
        if (set.in && (set.peer == 0 || set.peer == id)) {
            impair(&s->links[id][set.id], fault);
        }
    }
}

static uint32_t between(struct sim *s, uint32_t from, uint32_t to)
{
    return choose_between(&s->choices, SITE_FAULT, from, to);
}

uint32_t links_slow_down(struct sim *s, struct host *m)
{
    struct link far = {0};

    switch (between(s, 0, 2)) {
    case 0:
        m->slow_write_us = between(s, 30, 300) * 1000;
        fault_note(s, m, "slow disk, us:", m->slow_write_us);
        return m->slow_write_us;
    case 1:
        m->slow_turn_us = between(s, 20, 80) * 1000;
        fault_note(s, m, "slow processor, us:", m->slow_turn_us);
        return m->slow_turn_us;
    default:
        far.delay_us = between(s, 40, 150) * 1000;
        fault_note(s, m, "far away, us:", far.delay_us);
        links_impair(s, (struct link_set){m->n.id, 0, true, true}, &far);
        return far.delay_us;
    }
}

void links_strike(struct sim *s, struct host *m)
{
    uint32_t ways = between(s, 1, 3);
    struct link_set set = {m->n.id, 0, (ways & 1) != 0, (ways & 2) != 0};
    struct link fault = {0};

    if (between(s, 0, 2) == 2) {
        set.peer = 1 + choose(&s->choices, SITE_VICTIM, SIM_NODES_MAX);
    }
    switch (between(s, 0, 2)) {
    case 0:
        /* Most messages of these runs are short. */
        fault.packet_max = between(s, 80, 500);
        fault_note(s, m, "loses packets above", fault.packet_max);
        links_impair(s, set, &fault);
        break;
    case 1:
        fault.bytes_per_s = 1000U << between(s, 0, 6);
        fault_note(s, m, "thin links, bytes/s:", fault.bytes_per_s);
        links_impair(s, set, &fault);
        break;
    default:
        (void)links_slow_down(s, m);
        break;
    }
    sim_schedule(s, EVENT_HEAL_LINKS, 0,
                 choose_between(&s->choices, SITE_HEAL, 1, 20) * SIM_S);
}

void links_heal(struct sim *s)
{
    for (uint64_t from = 1; from <= SIM_NODES_MAX; from++) {
        s->machines[from].slow_write_us = s->machines[from].slow_turn_us = 0;
        for (uint64_t to = 1; to <= SIM_NODES_MAX; to++) {
            struct link *l = &s->links[from][to];

            l->bytes_per_s = l->packet_max = l->delay_us = 0;
            for (int kind = 0; kind < CONNECTIONS; kind++) {
                l->connections[kind].breaks_at = 0;
                if (l->connections[kind].n_queued > 0) {
                    wake(s, who_of(from, to));
                }
            }
        }
    }
}

/* --- what members measure --- */

struct prober {
    const struct sim *s;
    const struct host *m;
};

/* Implements placement_sample.round_trip_us. */
static uint64_t round_trip_us(void *ctx, uint64_t member)
{
    const struct prober *p = ctx;
    const struct sim *s = p->s;
    uint64_t own = p->m->n.id;
    uint64_t id = sim_machine_of(member);

    return id == own
               ? 0
               : 1 + 2 * s->swarm.delay_min_us + s->swarm.delay_mean_us +
                     s->links[own][id].delay_us + s->links[id][own].delay_us;
}

static bool has_period_ended(const struct sim *s, const struct host *m)
{
    return s->now - max_u64(m->measured_at, m->started_at) >=
           PLACEMENT_PERIOD_MS * SIM_MS;
}

void links_measure(struct sim *s, struct host *m)
{
    struct prober prober = {s, m};
    struct placement_sample sample = {
        .sync_us = m->n_writes == 0 ? 0 : m->writes_us / m->n_writes + 1,
        .stall_us = m->slow_turn_us,
        .round_trip_us = round_trip_us,
        .ctx = &prober,
    };

    if (has_period_ended(s, m)) {
        placement_review(m->n.node, &sample);
        m->measured_at = s->now;
        m->n_writes = m->writes_us = 0;
    }
}

/* --- creation and release --- */

void links_init(struct sim *s)
{
    for (uint32_t who = 0; who < ENDS * ENDS; who++) {
        for (int kind = 0; kind < CONNECTIONS; kind++) {
            list_init(&link_of(s, who)->connections[kind].packets);
        }
    }
}

void links_release(struct sim *s)
{
    for (uint32_t who = 0; who < ENDS * ENDS; who++) {
        for (enum connection_kind kind = 0; kind < CONNECTIONS; kind++) {
            disconnect(s, link_of(s, who), kind, false);
        }
    }
}
