/* Simulates the connections between nodes, in place of the real transport.
 *
 * A node dials each peer's URL, and then reads that peer's messages from a
 * stream. The stream stays open if the host name is given to another machine,
 * so the stream and the URL may lead to different processes. If a peer has no
 * open stream, we post its messages to its URL. Snapshots are always posted.
 *
 * Nodes exchange hellos with each request, and in a probe every four seconds.
 * So a hello can be just as stale here as in a real cluster. */

#include "proto/message_check.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/node/members/members.h"
#include "tests/lib/snap_memory.h"
#include "tests/sim/seats/world.h"

#define PROBE_INTERVAL (4 * SECOND)
#define READ_TIMEOUT   (5 * SECOND)
#define BACKOFF_MAX    (2 * SECOND)

/* --- names and paths --- */

const char *seat_url(unsigned seat)
{
    static char urls[SEATS + 1][24];

    ASSERT(seat >= 1 && seat <= SEATS);
    if (urls[seat][0] == '\0') {
        (void)snprintf(urls[seat], sizeof(urls[seat]), "http://db%x:2380",
                       seat);
    }
    return urls[seat];
}

unsigned seat_of_url(const char *url)
{
    for (unsigned seat = 1; url != NULL && seat <= SEATS; seat++) {
        if (strcmp(url, seat_url(seat)) == 0) {
            return seat;
        }
    }
    return 0;
}

bool network_reaches(const struct computer *a, const struct computer *b)
{
    return b != NULL && a->island == b->island && !a->is_asleep &&
           !b->is_asleep && !process_is_dying(a);
}

bool network_can_dial(const struct computer *a, const struct computer *b)
{
    return network_reaches(a, b) && (a->cannot_dial & SEAT(b->number)) == 0;
}

uint64_t network_delay(struct world *w)
{
    if (!w->is_calm && chance(w, w->weather.late_percent)) {
        return draw(w, 20, 800) * MS;
    }
    return draw(w, 50, w->weather.delay_us);
}

/* --- peers of a node --- */

static struct peer *find_peer(struct computer *c, uint64_t id)
{
    for (size_t i = 0; i < c->n_peers; i++) {
        if (c->peers[i].id == id) {
            return &c->peers[i];
        }
    }
    return NULL;
}

static struct peer *find_member(struct computer *c, uint64_t id)
{
    struct peer *p = find_peer(c, id);

    return p == NULL || p->is_unknown ? NULL : p;
}

static struct peer *add_peer(struct computer *c, uint64_t id)
{
    struct peer *p = find_peer(c, id);

    if (p == NULL) {
        c->peers = xgrow(c->peers, &c->peers_cap, c->n_peers + 1, sizeof(*p));
        p = &c->peers[c->n_peers++];
    }
    *p = (struct peer){.id = id};
    return p;
}

static bool is_open(const struct stream *s)
{
    return s->end != NULL && s->end->life == s->life;
}

/* Close the stream from which `c` reads the messages of `p`. */
static void close_input(struct computer *c, struct peer *p)
{
    struct peer *me = is_open(&p->in) ? find_peer(p->in.end, c->id) : NULL;

    if (me != NULL && me->out.end == c) {
        me->out.end = NULL;
    }
    p->in.end = NULL;
}

static void close_output(struct computer *c, struct peer *p)
{
    struct peer *me = is_open(&p->out) ? find_peer(p->out.end, c->id) : NULL;

    if (me != NULL && me->in.end == c) {
        me->in.end = NULL;
    }
    p->out.end = NULL;
}

static void peers_update(void *ctx, uint64_t id, const char *url)
{
    struct peer *p = find_member(ctx, id);

    if (p == NULL) {
        add_peer(ctx, id)->seat = seat_of_url(url);
    } else if (p->seat != seat_of_url(url)) {
        close_input(ctx, p);
        p->seat = seat_of_url(url);
        p->dial_at = 0;
    }
}

static void peers_remove(void *ctx, uint64_t id)
{
    struct computer *c = ctx;
    struct peer *p = find_peer(c, id);

    if (p != NULL) {
        close_input(c, p);
        close_output(c, p);
        *p = c->peers[--c->n_peers];
    }
}

static bool peers_hello(void *ctx, uint64_t id, struct hello *out)
{
    struct computer *c = ctx;
    const struct peer *p = find_member(c, id);

    if (id == c->id) {
        process_hello(c, out);
        return true;
    }
    if (p == NULL || !is_open(&p->in) || !is_open(&p->out)) {
        return false;
    }
    *out = p->hello;
    return true;
}

static char *peers_check_url(void *ctx, struct bytes url)
{
    (void)ctx;
    return xasprintf("%.*s", (int)url.len, (const char *)url.data);
}

static enum url_relation peers_compare(void *ctx, const char *a, const char *b)
{
    (void)ctx;
    return strcmp(a, b) == 0 ? URLS_SAME : URLS_DIFFERENT;
}

/* --- requests --- */

/* Return whether `c` accepts a request, or a response, with the hello `its`, as
 * transport/cluster_id_check.c does. */
static bool admits(struct computer *c, const struct hello *its, bool is_request)
{
    struct peer *p = find_member(c, its->id);
    struct hello own;

    process_hello(c, &own);
    if (hello_check(&own, its) != HELLO_WELCOME ||
        (is_request && p != NULL && is_open(&p->in) &&
         p->in.end->process != its->process)) {
        return false;
    }
    members_report_hello(c->node, its);
    if (p != NULL) {
        p->hello = *its;
    }
    return true;
}

/* Record the URL of a sender that is no member, so that it gets responses. */
static void note_sender(struct computer *c, const struct computer *from)
{
    const char *url = members_own_url(from->node);
    struct peer *p;

    if (find_member(c, from->id) == NULL && from->id != c->id) {
        p = add_peer(c, from->id);
        p->is_unknown = true;
        p->seat = url == NULL ? from->seat : seat_of_url(url);
    }
}

enum outcome {
    NO_ANSWER,
    REFUSED,
    REMOVED,
    ACCEPTED,
};

/* Send a request of `c` to the node at `to`, which should be the member
 * `id`. */
static enum outcome request(struct computer *c, struct computer *to,
                            uint64_t id)
{
    struct hello h;
    bool is_admitted;

    if (!network_can_dial(c, to)) {
        return NO_ANSWER;
    }
    if (to->node == NULL) {
        if (to->waiting != NULL) {
            supervisor_called(to->waiting, text_bytes(seat_url(c->seat)), true);
        }
        return NO_ANSWER;
    }
    process_hello(c, &h);
    is_admitted = admits(to, &h, true);
    process_hello(to, &h);
    h.id = id;
    if (!admits(c, &h, false) || !is_admitted) {
        return REFUSED;
    }
    if (raftnode_was_removed(to->node, c->id)) {
        return REMOVED;
    }
    note_sender(to, c);
    return ACCEPTED;
}

static void report_removed(struct computer *c, uint64_t id)
{
    struct peer *p = find_member(c, id);

    if (p != NULL && !p->has_removed_us) {
        p->has_removed_us = true;
        members_report_removed(c->node, id);
    }
}

/* Report the end of a member's process, once. */
static void report_gone(struct computer *c, struct peer *p)
{
    if (p->process != 0) {
        p->process = 0;
        raftnode_report_gone(c->node, p->id);
    }
}

static void dial(struct computer *c, struct peer *p)
{
    struct world *w = c->world;
    struct computer *to = w->names[p->seat];
    enum outcome outcome = request(c, to, p->id);
    struct peer *me = outcome == ACCEPTED ? find_member(to, c->id) : NULL;

    p->backoff = min_u64(max_u64(2 * p->backoff, TICK), BACKOFF_MAX);
    p->dial_at = w->now + p->backoff;
    if (outcome == REMOVED) {
        report_removed(c, p->id);
    } else if (outcome == NO_ANSWER && network_reaches(c, to) &&
               !to->is_running) {
        report_gone(c, p);
    } else if (outcome == ACCEPTED && me == NULL) {
        members_report_unknown(c->node, p->id);
    } else if (outcome == ACCEPTED && to->id == p->id) {
        close_output(to, me);
        me->out = (struct stream){c, c->life};
        me->dial_at = 0;
        p->in = (struct stream){to, to->life};
        p->heard_at = w->now;
        p->backoff = 0;
        p->dial_at = 0;
        if (p->process != to->process) {
            report_gone(c, p);
        }
        p->process = to->process;
    }
}

void network_tick(struct computer *c)
{
    struct world *w = c->world;

    for (size_t i = 0; i < c->n_peers; i++) {
        struct peer *p = &c->peers[i];

        if (p->is_unknown) {
            continue;
        }
        if (!is_open(&p->in)) {
            if (w->now >= p->dial_at) {
                dial(c, p);
            }
        } else if (network_reaches(c, p->in.end)) {
            p->heard_at = w->now;
        } else if (w->now >= p->heard_at + READ_TIMEOUT) {
            close_input(c, p);
        }
        p = &c->peers[i]; /* a node that dials itself may have got a peer */
        if (w->now >= p->probe_at) {
            p->probe_at = w->now + PROBE_INTERVAL;
            (void)request(c, w->names[p->seat], p->id);
        }
    }
}

/* --- messages --- */

struct packet {
    bool is_snapshot;
    size_t len;
    uint8_t data[];
};

struct report {
    uint64_t id;
    bool is_snapshot;
    bool is_delivered;
    bool is_removed;
};

static void on_report(struct world *w, struct computer *c, void *data)
{
    const struct report *r = data;

    (void)w;
    if (r->is_snapshot) {
        raftnode_report_snapshot(c->node, r->id, r->is_delivered);
    }
    if (!r->is_delivered) {
        raftnode_report_unreachable(c->node, r->id);
    }
    if (r->is_removed) {
        report_removed(c, r->id);
    }
}

static void report(struct computer *c, uint64_t delay, struct report r)
{
    schedule(c->world, delay, on_report, c, xmemdup(&r, sizeof(r)));
}

static void on_packet(struct world *w, struct computer *c, void *data)
{
    const struct packet *p = data;
    struct raft_message m = {0};
    const char *reason;
    int rc = raft_message_decode((struct bytes){p->data, p->len}, &m);

    ASSERT(rc == 0);
    if (message_check(&m, c->id, &reason) == MESSAGE_GOOD &&
        !raftnode_was_removed(c->node, m.from)) {
        if (w->verbosity > 1) {
            trace(w, c, "%s from %" PRIu64 ", term %" PRIu64 ", index %" PRIu64,
                  raft_message_type_name(m.type), m.from, m.term, m.index);
        }
        w->counts->facts[FACT_SNAPSHOT] += p->is_snapshot;
        (void)raftnode_step(c->node, &m);
    }
    raft_message_release(&m);
}

/* Put a message on its way to `to`. Returns its delay. */
static uint64_t carry(struct computer *c, struct computer *to, struct peer *p,
                      const struct raft_message *m)
{
    struct world *w = c->world;
    size_t len = raft_message_size(m);
    struct packet *packet = xmalloc(sizeof(*packet) + len);

    *packet = (struct packet){m->type == RAFT_MSG_SNAP, len};
    (void)raft_message_encode(m, packet->data);
    p->arrives_at = max_u64(p->arrives_at, w->now + network_delay(w));
    schedule(w, p->arrives_at - w->now, on_packet, to, packet);
    return p->arrives_at - w->now;
}

static void post(struct computer *c, uint64_t id, const struct raft_message *m)
{
    struct world *w = c->world;
    struct computer *to = w->names[find_peer(c, id)->seat];
    enum outcome outcome = request(c, to, id);
    struct report r = {id, m->type == RAFT_MSG_SNAP,
                       outcome == ACCEPTED && to->id == id, outcome == REMOVED};
    uint64_t delay = r.is_delivered ? carry(c, to, find_peer(c, id), m) : 0;

    if (r.is_snapshot || !r.is_delivered) {
        report(c, delay + w->weather.disk_us + MS, r);
    }
}

static void post_snapshot(struct computer *c, const struct raft_message *m)
{
    struct raft_message copy;
    struct raft_snapshot *loaded;
    struct errmsg em;

    if (snap_memory_copy(m->snapshot, &loaded, &em) < 0) {
        report(c, MS, (struct report){.id = m->to, .is_snapshot = true});
        return;
    }
    raft_message_copy(&copy, m);
    raft_snapshot_unref(copy.snapshot);
    copy.snapshot = loaded;
    post(c, m->to, &copy);
    raft_message_release(&copy);
}

static void peers_send(void *ctx, const struct raft_message *messages, size_t n)
{
    struct computer *c = ctx;
    struct world *w = c->world;

    for (const struct raft_message *m = messages; m < messages + n; m++) {
        struct peer *p = find_peer(c, m->to);

        if (p == NULL || process_is_dying(c)) {
            continue;
        }
        c->last_sent = m->type;
        if (m->type == RAFT_MSG_SNAP) {
            post_snapshot(c, m);
        } else if (!is_open(&p->out)) {
            post(c, m->to, m);
        } else if (network_reaches(c, p->out.end) &&
                   (w->is_calm || !chance(w, w->weather.loss_percent))) {
            (void)carry(c, p->out.end, p, m);
        }
    }
}

/* The sender of a snapshot does not wait for the result of its receiver. */
static void peers_answer(void *ctx, uint64_t from, int rc)
{
    (void)ctx;
    (void)from;
    (void)rc;
}

struct raftnode_peers network_seam(struct computer *c)
{
    return (struct raftnode_peers){
        .ctx = c,
        .send = peers_send,
        .remove = peers_remove,
        .update = peers_update,
        .check_url = peers_check_url,
        .compare_urls = peers_compare,
        .answer = peers_answer,
        .hello = peers_hello,
    };
}
