/* A "trial" checks that a healthy majority keeps working while a fault lasts
 * (I47).
 *
 * It runs a new cluster of three or five voters over connections that deliver
 * in order (links.h), and injects a single fault. So we know which members can
 * work, and how fast. A client at each member writes and reads, and repeats
 * each request until it succeeds.
 *
 * We calculate how long a request should take from the delays of the network
 * and the disks. Any time beyond that counts as an outage, and we add up the
 * outages for each client. These are the limits:
 *
 *   fault                          outage             new leaders
 *   large packets are lost         HOLE_OUTAGE_US     HOLE_LEADERS
 *   catching up over a thin link   none               none
 *   large write over thin links    time of its bytes  none
 *   slow member                    HANDOVER_US        one, after a minute
 *   followers fall silent or lag   none, for reads    none
 *
 * The limit for outages must hold at every member that the fault does not
 * affect, and at a majority of all members. We also check that data crosses a
 * thin link only about once, and about as fast as the bandwidth allows.
 *
 * Simulating a megabyte takes as long as the rest of a trial, so we scale
 * values, messages and bandwidths down to a thirtieth or less. */

#include <inttypes.h>
#include <stdarg.h>

#include "src/kv/kvstore.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "tests/sim/clients.h"

#define ELECTION_US (SIM_ELECTION_TICKS * SIM_TICK)

/* Largest packet that passes a link with a wrong MTU, and the sizes of values
 * that fit into it or not. */
#define PACKET_MAX  1400
#define SMALL_BYTES 16
#define LARGE_BYTES 3000

/* Upper limit of the bytes that a small entry adds to a message. */
#define ENTRY_BYTES 120

#define HOLE_US        (25 * ELECTION_US)
#define HOLE_OUTAGE_US (12 * ELECTION_US)
#define HOLE_LEADERS   2
#define HANDOVER_US    ELECTION_US

/* A client waits this long before it repeats a request. */
#define RETRY_US (100 * SIM_MS)

/* Numbers of the clients that are not bound to a member. */
#define VOTERS_MAX    5
#define CLIENT_WRITES VOTERS_MAX
#define CLIENT_READS  (VOTERS_MAX + 1)
#define CLIENT_BULK   (VOTERS_MAX + 2)
static_assert(CLIENT_BULK < SIM_CLIENTS_MAX, "a trial needs more clients");

/* A client that uses one member. */
struct visitor {
    struct host *m; /* NULL: there is no such client */
    uint32_t think_us;
    uint32_t read_percent;
    uint32_t large_percent; /* of the writes */
    bool begins_large;      /* the next request is a large write */
    bool is_touched;        /* the fault may keep this member from working */
    bool is_read;           /* kind of the present request */
    bool is_sent;           /* its last attempt has not been evaluated */
    uint64_t began_at;      /* first attempt of that request; 0: none */
    uint64_t next_at;       /* time of the next attempt */
    uint64_t outage_us;     /* of the requests that have succeeded */
};

struct trial {
    struct sim *s;
    const char *fault;
    struct visitor visitors[CLIENT_BULK]; /* indexed by client */
    uint64_t usual_us;                    /* time that a request may take */
    uint64_t outage_max_us;
    uint64_t elections;   /* number of leaders before the fault */
    uint64_t leaders_max; /* number of new leaders that the fault allows */
};

static uint32_t between(struct trial *t, uint32_t from, uint32_t to)
{
    return choose_between(&t->s->choices, SITE_SWARM, from, to);
}

static bool coin(struct trial *t)
{
    return between(t, 0, 1) == 1;
}

[[noreturn]] PRINTF_LIKE(2, 3) static void fail(struct trial *t,
                                                const char *fmt, ...)
{
    char text[256];
    va_list args;

    va_start(args, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, args);
    va_end(args);
    run_fail(t->s, "I47", "%s: %s", t->fault, text);
}

/* --- clients --- */

static uint64_t outage_of(const struct trial *t, const struct visitor *v)
{
    uint64_t took = v->began_at == 0 ? 0 : t->s->now - v->began_at;

    return v->outage_us + took - min_u64(took, t->usual_us);
}

static void begin_request(struct sim *s, struct visitor *v, struct client *c)
{
    bool is_large = v->begins_large ||
                    choose_percent(&s->choices, SITE_CLIENT, v->large_percent);

    v->began_at = s->now;
    v->is_read = !v->begins_large &&
                 choose_percent(&s->choices, SITE_CLIENT, v->read_percent);
    v->begins_large = false;
    c->padding = is_large ? LARGE_BYTES : SMALL_BYTES;
}

static void visit(struct trial *t, uint32_t client)
{
    struct sim *s = t->s;
    struct visitor *v = &t->visitors[client];
    struct client *c = &s->clients[client];

    if (v->is_sent) {
        uint64_t pause = RETRY_US;

        if (c->rc == 0 || (v->is_read && c->rc == ERR_NOT_FOUND)) {
            v->outage_us = outage_of(t, v);
            v->began_at = 0;
            pause = v->think_us + choose(&s->choices, SITE_CLIENT, v->think_us);
        }
        v->is_sent = false;
        v->next_at = s->now + pause;
        sim_schedule(s, EVENT_NOTHING, 0, pause);
    } else if (s->now >= v->next_at && host_is_up(v->m)) {
        if (v->began_at == 0) {
            begin_request(s, v, c);
        }
        v->is_sent = true;
        client_pick_key(c);
        client_call_now(c, v->is_read ? CALL_GET : CALL_PUT, v->m);
    }
}

static void check_outages(struct trial *t)
{
    uint32_t n = t->s->swarm.n_founders;
    uint32_t n_working = 0;

    for (uint32_t i = 0; i < n; i++) {
        const struct visitor *v = &t->visitors[i];

        if (outage_of(t, v) <= t->outage_max_us) {
            n_working += host_is_up(v->m);
        } else if (!v->is_touched) {
            fail(t,
                 "requests at node %d have waited %" PRIu64
                 " ms in all, beyond the usual %" PRIu64 " ms each",
                 (int)v->m->n.id, outage_of(t, v) / SIM_MS,
                 t->usual_us / SIM_MS);
        }
    }
    if (2 * n_working <= n) {
        fail(t, "requests succeed in time at only %u members", n_working);
    }
}

/* Process one event, let the clients act, and check the limits. */
static void step(struct trial *t)
{
    uint64_t n_leaders;

    sim_step(t->s);
    for (uint32_t i = 0; i < ARRAY_LEN(t->visitors); i++) {
        if (t->visitors[i].m != NULL && !client_is_waiting(t->s, i)) {
            visit(t, i);
        }
    }
    check_outages(t);
    n_leaders = checker_elections(t->s->checker) - t->elections;
    if (n_leaders > t->leaders_max) {
        fail(t, "the leader has changed %" PRIu64 " times", n_leaders);
    }
}

static void pass(struct trial *t, uint64_t us)
{
    for (uint64_t end = t->s->now + us; t->s->now < end;) {
        step(t);
    }
}

/* Begin a write of a key that no other client uses. */
static struct client *write_bulk(struct trial *t, struct host *m, size_t bytes)
{
    struct client *c = &t->s->clients[CLIENT_BULK];

    (void)snprintf(c->key, sizeof(c->key), "/bulk%" PRIu64, ++c->key_number);
    c->padding = bytes;
    client_call_now(c, CALL_PUT, m);
    return c;
}

/* --- members --- */

static struct visitor *visitor_at(struct trial *t, const struct host *m)
{
    return &t->visitors[m->n.id - 1];
}

/* Return a running member other than `m`. */
static struct host *another(struct trial *t, const struct host *m)
{
    uint32_t n = t->s->swarm.n_founders;
    uint64_t at = m->n.id + choose(&t->s->choices, SITE_VICTIM, n - 1);

    while (&t->s->machines[1 + at % n] == m ||
           !host_is_up(&t->s->machines[1 + at % n])) {
        at++;
    }
    return &t->s->machines[1 + at % n];
}

static struct host *mostly_leader(struct trial *t)
{
    struct host *leader = sim_leader(t->s);

    return between(t, 0, 2) < 2 ? leader : another(t, leader);
}

static void stop_member(struct trial *t, struct host *m)
{
    visitor_at(t, m)->is_touched = true;
    host_stop(t->s, m);
}

/* --- faults --- */

/* Let the host of a member, or one of its links, lose large packets.
 *
 * If a leader only fails to receive them, all clients begin with a large write.
 * Otherwise it would work with the other followers, and could not know whether
 * the fault is at its own host or at that of the one that is stuck. */
static void lose_large_packets(struct trial *t)
{
    struct host *m = mostly_leader(t);
    uint32_t ways = between(t, 1, 3);
    struct link_set set = {m->n.id, 0, (ways & 1) != 0, (ways & 2) != 0};

    t->fault = "large packets are lost";
    t->outage_max_us = HOLE_OUTAGE_US;
    t->leaders_max = HOLE_LEADERS;
    visitor_at(t, m)->is_touched = true;
    if (between(t, 0, 3) == 3) {
        set.peer = another(t, m)->n.id;
        t->visitors[set.peer - 1].is_touched = true;
    }
    for (uint32_t i = 0; i < t->s->swarm.n_founders; i++) {
        t->visitors[i].large_percent = between(t, 0, 2) * 25;
        t->visitors[i].begins_large = !set.out && m == sim_leader(t->s);
    }
    fault_note(t->s, m, "loses packets above", PACKET_MAX);
    links_impair(t->s, set, &(struct link){.packet_max = PACKET_MAX});
    (void)write_bulk(t, sim_leader(t->s), LARGE_BYTES);
    pass(t, HOLE_US);
}

static uint64_t time_for(const struct link *l, uint64_t bytes)
{
    return bytes * SIM_S / l->bytes_per_s;
}

/* Check that the link has carried `needed` bytes about once. One message may be
 * sent in vain, because the leader guesses where a log ends. */
static void check_bytes(struct trial *t, const struct link *l, uint64_t needed)
{
    if (l->n_data_bytes > needed + needed / 4 + t->s->swarm.message_bytes) {
        fail(t, "%" PRIu64 " bytes were sent where %" PRIu64 " would do",
             l->n_data_bytes, needed);
    }
}

/* A follower that is behind. */
struct gap {
    struct host *m;
    const struct link *link; /* from the leader to `m` */
    uint64_t applied;        /* index that `m` had when it stopped */
    uint64_t bytes;          /* size of the large values after that index */
    uint64_t returned_at;
};

/* Wait until the follower has applied all that is committed now. It needs the
 * entries or one snapshot. Heartbeats take a part of the bandwidth. */
static void close_gap(struct trial *t, const struct gap *g)
{
    struct sim *s = t->s;

    for (uint64_t index = checker_committed(s->checker);
         g->m->n.node->applied < index; step(t)) {
        uint64_t needed =
            max_u64(g->bytes, g->link->snapshot_bytes) +
            ENTRY_BYTES * (checker_committed(s->checker) - g->applied);

        check_bytes(t, g->link, needed);
        if (s->now - g->returned_at >
            time_for(g->link, needed) * 3 / 2 + 2 * ELECTION_US) {
            fail(t,
                 "node %d is still behind after %" PRIu64
                 " ms, although its bytes need %" PRIu64 " ms",
                 (int)g->m->n.id, (s->now - g->returned_at) / SIM_MS,
                 time_for(g->link, needed) / SIM_MS);
        }
    }
}

/* Let a follower miss writes, and return behind a thin link. Meanwhile the
 * leader may serve many reads, and save new snapshots. */
static void catch_up(struct trial *t)
{
    struct sim *s = t->s;
    struct host *leader = sim_leader(s);
    struct gap g = {.m = another(t, leader)};
    struct link thin = {.bytes_per_s = between(t, 20, 40) * 1000};
    uint64_t bytes = thin.bytes_per_s * between(t, 2, 4);

    t->fault = "a follower catches up over a thin link";
    g.link = &s->links[leader->n.id][g.m->n.id];
    g.applied = g.m->n.node->applied;
    stop_member(t, g.m);
    while (g.bytes < bytes) {
        g.bytes += write_bulk(t, leader, between(t, 2000, 6000))->padding;
        while (client_is_waiting(s, CLIENT_BULK)) {
            step(t);
        }
    }
    if (between(t, 0, 3) > 0) {
        t->visitors[CLIENT_READS] = (struct visitor){
            .m = leader, .think_us = 30 * 1000, .read_percent = 100};
    }
    if (between(t, 0, 3) > 0) {
        t->visitors[CLIENT_WRITES] =
            (struct visitor){.m = leader, .think_us = 80 * 1000};
    }
    fault_note(s, g.m, "thin links, bytes/s:", thin.bytes_per_s);
    links_impair(s, (struct link_set){g.m->n.id, 0, coin(t), true}, &thin);
    s->links[leader->n.id][g.m->n.id].n_data_bytes = 0;
    g.returned_at = s->now;
    host_start(s, g.m);
    close_gap(t, &g);
    close_gap(t, &g); /* what was written meanwhile */
}

static bool is_stored_by_all(const struct sim *s, const char *key)
{
    struct bytes value;

    for (uint64_t id = 1; id <= s->swarm.n_founders; id++) {
        const struct host *m = &s->machines[id];

        if (host_is_up(m) &&
            !kvstore_get(machine_store(m->n.node), client_text(key), &value)) {
            return false;
        }
    }
    return true;
}

/* Write a value that needs several election timeouts to cross a link. Either
 * all links are thin, or those of a follower that the majority needs. No other
 * leader would do better. */
static void write_large_value(struct trial *t)
{
    struct sim *s = t->s;
    struct host *leader = sim_leader(s);
    struct link thin = {.bytes_per_s = between(t, 15, 30) * 1000};
    uint64_t bytes = thin.bytes_per_s * between(t, 15, 40) / 10;
    uint64_t began_at = s->now;
    struct host *at;
    const char *key;

    t->fault = "a large write crosses thin links";
    fault_note(s, NULL, "thin links, bytes/s:", thin.bytes_per_s);
    if (coin(t)) {
        for (uint64_t id = 1; id <= s->swarm.n_founders; id++) {
            links_impair(s, (struct link_set){id, 0, true, false}, &thin);
        }
        at = coin(t) ? leader : another(t, leader);
    } else {
        for (uint32_t i = 0; i < s->swarm.n_founders / 2; i++) {
            stop_member(t, another(t, leader));
        }
        at = another(t, leader);
        links_impair(s, (struct link_set){at->n.id, 0, true, coin(t)}, &thin);
    }
    /* The value goes to the leader, and from there to the followers. */
    t->outage_max_us =
        time_for(&thin, at == leader ? bytes : 2 * bytes) * 5 / 4 + ELECTION_US;
    key = write_bulk(t, at, bytes)->key;
    while (!is_stored_by_all(s, key)) {
        if (s->now - began_at > t->outage_max_us + t->usual_us) {
            fail(t,
                 "the value is not stored after %" PRIu64
                 " ms, although it crosses a link in %" PRIu64 " ms",
                 (s->now - began_at) / SIM_MS, time_for(&thin, bytes) / SIM_MS);
        }
        step(t);
    }
    pass(t, 2 * ELECTION_US);
    for (uint64_t id = 1; id <= s->swarm.n_founders; id++) {
        uint64_t needed = bytes + ENTRY_BYTES * checker_committed(s->checker);

        check_bytes(t, &s->links[leader->n.id][id], needed);
        check_bytes(t, &s->links[id][leader->n.id], needed);
    }
}

/* Slow down a member, or all but one. Some trials last until a leader that is
 * far slower than the others must have handed over, and could have returned. */
static void slow_down(struct trial *t)
{
    struct sim *s = t->s;
    struct host *m = mostly_leader(t);
    bool is_only_fast_one = between(t, 0, 3) == 3;
    uint64_t slowest = 0;

    t->fault = "members are slow";
    for (uint64_t id = 1; id <= s->swarm.n_founders; id++) {
        if ((id == m->n.id) != is_only_fast_one) {
            slowest = max_u64(slowest, links_slow_down(s, &s->machines[id]));
        }
    }
    t->usual_us += 10 * slowest;
    pass(t, 8 * ELECTION_US);
    if (between(t, 0, 7) < 5) {
        return;
    }
    pass(t, 45 * SIM_S);
    t->leaders_max = 1;
    t->outage_max_us = HANDOVER_US;
    pass(t, 35 * SIM_S);
    if (sim_leader(s) == m && !is_only_fast_one &&
        slowest > 5 * (uint64_t)(s->swarm.delay_min_us + s->swarm.disk_us)) {
        fail(t, "node %d still leads", (int)m->n.id);
    }
    pass(t, 70 * SIM_S);
}

/* Cut off or delay one follower after the other, while a client reads at the
 * leader. The leader may have chosen just that follower to confirm its reads,
 * and must then ask another one long before its next tick. */
static void silence_followers(struct trial *t)
{
    struct sim *s = t->s;
    struct host *leader = sim_leader(s);
    struct visitor *reader = visitor_at(t, leader);

    t->fault = "followers fall silent or lag";
    for (uint32_t i = 0; i < s->swarm.n_founders; i++) {
        t->visitors[i].read_percent = 100;
    }
    pass(t, 2 * ELECTION_US); /* until all writes have ended */
    for (uint32_t i = 0; i < s->swarm.n_founders; i++) {
        t->visitors[i].think_us = 100 * SIM_S;
    }
    pass(t, 2 * ELECTION_US); /* until all clients think for that long */
    /* The leader also writes entries of its own, and a read may have to wait
     * until it has synced one. */
    t->usual_us = 4 * (uint64_t)s->swarm.delay_min_us +
                  3 * (uint64_t)s->swarm.disk_us +
                  (2 * READ_QUORUM_DELAY_MS + 1) * SIM_MS;
    reader->think_us = 5 * SIM_MS;
    reader->next_at = s->now;
    for (int round = 0; round < 8; round++) {
        uint64_t id = another(t, leader)->n.id;

        if (coin(t)) {
            s->cut[leader->n.id][id] = coin(t);
            s->cut[id][leader->n.id] = !s->cut[leader->n.id][id];
        } else {
            links_impair(s, (struct link_set){.id = id, .out = true},
                         &(struct link){.delay_us = between(t, 3000, 200000)});
        }
        pass(t, between(t, 1, 4) * SIM_TICK);
        s->cut[leader->n.id][id] = s->cut[id][leader->n.id] = false;
        links_heal(s);
        pass(t, 5 * SIM_TICK);
    }
}

/* --- the run --- */

static void draw(struct trial *t)
{
    struct swarm *w = &t->s->swarm;

    *w = (struct swarm){
        .keeps_order = true,
        .reports = true,
        .segment_bytes = 64 * 1024,
        .level = 3,
        .is_at_level_3 = true,
    };
    w->n_founders = between(t, 0, 3) == 3 ? VOTERS_MAX : 3;
    w->delay_min_us = coin(t) ? between(t, 1000, 40000) : 100;
    w->delay_mean_us = w->delay_min_us / 10;
    w->disk_us = between(t, 100, 10000);
    w->file_us = between(t, 1000, 200000);
    w->snapshot_count = coin(t) ? between(t, 8, 20) : 10000;
    w->catchup_entries = between(t, 0, 5);
    w->message_bytes = between(t, 8, 32) * 1024;
    w->n_keys = between(t, 3, 6);
    w->delays_messages = coin(t);
    /* A request at a follower needs two round trips and two syncs, and may wait
     * for those of an earlier request. A commit index may wait for the next
     * heartbeat. */
    t->usual_us = 10 * (uint64_t)(w->delay_min_us + w->disk_us) + 4 * SIM_TICK;
}

void trial_run(struct sim *s)
{
    static void (*const faults[])(struct trial *t) = {
        slow_down, lose_large_packets, catch_up,
        catch_up,  write_large_value,  silence_followers};
    struct trial t = {.s = s, .fault = "no fault"};

    draw(&t);
    sim_draw_ids(s);
    run_begin(s);
    while (!run_is_well(s)) {
        if (s->now - s->skipped_us > 10 * ELECTION_US) {
            fail(&t, "the cluster does not begin to work");
        }
        sim_step(s);
        clients_begin_last_write(s);
    }
    clients_forget_last_write(s);
    for (uint32_t i = 0; i < s->swarm.n_founders; i++) {
        t.visitors[i] = (struct visitor){.m = &s->machines[i + 1],
                                         .think_us = 600 * 1000,
                                         .read_percent = 40};
    }
    t.elections = checker_elections(s->checker);
    faults[between(&t, 0, ARRAY_LEN(faults) - 1)](&t);
    run_finish(s);
}
