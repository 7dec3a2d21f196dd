/* Probes a peer, and fetches its status page (see probing.h).
 *
 * A probe succeeds if the response has status 200 and contains "OK":true. */

#include "transport/probing.h"

#include <inttypes.h>

#include "src/base/bounds.h"
#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/net/tls_filter.h"
#include "src/os/time_text.h"
#include "transport/handler.h"
#include "transport/peer.h"
#include "transport/cluster_id_check.h"

#define PROBING_TIMEOUT_MS 3000
#define STATUS_INTERVAL_MS 1000
#define STATUS_TIMEOUT_MS  2000

/* However many people ask for a peer's status, our requests for it are at least
 * this far apart. */
#define STATUS_PAUSE_MS 20

/* We only trust a reading of the peer's clock if the round trip took no longer
 * than this. */
#define CLOCK_TRIP_MAX_MS 1000

#define ANSWER_HEAD_MAX (4 * KiB)
#define ANSWER_MAX      (64 * KiB)

/* Histogram buckets for round-trip times. As in etcd, they range from 0.1 ms to
 * 3.3 s. */
#define ROUND_TRIP_FIRST_NS  100000
#define ROUND_TRIP_N_BUCKETS 16

static void close_poll(struct poll_request *r)
{
    http_client_close(r->client);
    r->client = nullptr;
    r->is_in_flight = false;
}

/* Clean up after a request. If it failed (rc < 0), we also close the
 * connection, because it cannot be used again. */
static void end_poll(struct poll_request *r, int rc)
{
    if (rc < 0) {
        close_poll(r);
    }
    r->is_in_flight = false;
}

/* Close the connection if it is idle and either side has reloaded its
 * certificates since we opened it. */
static void close_if_outdated(struct poll_request *r)
{
    if (!r->is_in_flight && r->generation != r->peer->generation) {
        close_poll(r);
    }
}

static bool is_poll_due(struct poll_request *r, uint64_t interval_ms)
{
    uint64_t now = r->peer->t->now_ms;

    if (r->is_in_flight || now < r->next_ms) {
        return false;
    }
    r->next_ms = now + interval_ms;
    return true;
}

/* Return the IP address to connect to, or zeros if we should look up the host
 * name. For the status page, a user is waiting and DNS may be slow, so we reuse
 * the address of our open stream. */
static struct sockaddr_storage poll_address(const struct poll_request *r)
{
    const struct stream_reader *stream = &r->peer->readers[STREAM_MESSAGE];

    if (r == &r->peer->polling.status && stream->state == STREAM_READER_OPEN) {
        return stream->at;
    }
    return (struct sockaddr_storage){};
}

static void begin_poll(struct poll_request *r, const char *target,
                       const char *fields, uint64_t timeout_ms,
                       const struct http_client_ops *ops, http_fetch_cb *cb)
{
    const struct transport *t = r->peer->t;
    const struct http_request request = {.method = "GET",
                                         .target = target,
                                         .fields = fields,
                                         .read_timeout_ms = timeout_ms};

    if (r->client == nullptr) {
        r->generation = r->peer->generation;
        r->client =
            http_client_new(t->net, &(struct http_client_options){
                                        .addr = r->peer->addr,
                                        .at = poll_address(r),
                                        .filter = t->filter,
                                        .connect_timeout_ms = timeout_ms,
                                        .head_max = ANSWER_HEAD_MAX,
                                        .ops = ops,
                                        .ctx = r,
                                    });
    }
    r->is_in_flight = true;
    r->is_first = !http_client_is_ready(r->client);
    http_fetch(r->client, &request, ANSWER_MAX, cb);
}

/* --- probes --- */

static void probe_on_response(void *ctx, const struct http_head *head)
{
    struct poll_request *r = ctx;

    (void)screening_answer(r->peer, head);
}

/* Extract the peer's time from its response to a probe, in ms since 1970. The
 * response looks like {"OK":true,"Now":"2026-12-22T14:02:30.123456Z"}, but may
 * use another time zone. Returns false if it has no valid time. */
static bool read_time(struct bytes answer, uint64_t *ms)
{
    char text[48];
    int64_t second;
    uint64_t fraction = 0;

    json_field_shown(answer, "Now", text, sizeof(text));
    /* time_text_parse takes whole seconds, so we cut the fraction out. */
    char *dot = strchr(text, '.');

    if (dot != nullptr) {
        const char *zone = dot + 1;

        for (uint64_t unit = 100; *zone >= '0' && *zone <= '9'; unit /= 10) {
            fraction += unit * (uint64_t)(*zone++ - '0');
        }
        memmove(dot, zone, strlen(zone) + 1);
    }
    if (!time_text_parse(text_bytes(text), 0, &second) || second <= 0) {
        return false;
    }
    *ms = (uint64_t)second * 1000 + fraction;
    return true;
}

/* Tell the handler what the peer's clock showed, unless the probe was too slow
 * to be accurate. We assume that the reading is half a round trip old. */
static void report_clock(const struct peer *p, struct bytes answer,
                         uint64_t trip_ms)
{
    const struct transport_handler *h = &p->t->handler;
    uint64_t ms;

    if (h->report_clock != nullptr && trip_ms <= CLOCK_TRIP_MAX_MS &&
        read_time(answer, &ms)) {
        h->report_clock(h->ctx, p->id, ms, trip_ms / 2);
    }
}

static bool is_date_of(struct bytes date, time_t second)
{
    char text[40];
    struct tm tm;

    return gmtime_r(&second, &tm) != nullptr &&
           strftime(text, sizeof(text), "%a, %d %b %Y %H:%M:%S GMT", &tm) > 0 &&
           text_is(date, text);
}

void probing_compare_date(const struct probing *po, struct bytes date)
{
    const struct peer *p = po->probe.peer;
    const struct transport_handler *h = &p->t->handler;
    uv_timeval64_t wall;

    if (h->confirm_clock == nullptr || uv_gettimeofday(&wall) < 0) {
        return;
    }
    time_t now = (time_t)wall.tv_sec;

    if (is_date_of(date, now - 1) || is_date_of(date, now) ||
        is_date_of(date, now + 1)) {
        h->confirm_clock(h->ctx, p->id);
    }
}

/* The response to a probe may list the logins that clients have recently used
 * at the peer. Pass that list to the handler.
 *
 * It may also list the members that the peer knows. Accept their certificates,
 * because our own log may not have them yet. */
static void take_news(void *transport, const struct json_member *m)
{
    const struct transport *t = transport;
    struct bytes urls = m->value;
    struct bytes url;

    if (text_is(m->name, "Logins") && t->handler.take_logins != nullptr) {
        t->handler.take_logins(t->handler.ctx, m->value);
    }
    while (text_is(m->name, "Peers") && text_take_element(&urls, &url)) {
        http_filter_expect(t->filter, url);
    }
}

/* Return whether we should send another probe right away. There are two cases:
 *
 * - The probe opened a new connection, so its time includes the TCP and TLS
 *   handshakes. We need a second probe to measure the round trip.
 * - The probe failed on an old connection. The peer may just have restarted, so
 *   we try a new connection. */
static bool must_repeat(const struct poll_request *r, int rc, bool is_healthy)
{
    return r->is_first ? is_healthy && http_client_is_ready(r->client)
                       : rc < 0 && rc != ERR_TIMED_OUT;
}

/* We send at most this many probes back to back. In the worst case, the first
 * fails on a broken connection, the second opens a new one, and the third
 * measures the round trip. */
#define PROBES_MAX 3

static void send_probe(struct probing *po);

static void probe_on_end(void *ctx, const struct http_result *result)
{
    struct probing *po = container_of(ctx, struct probing, probe);
    const struct peer *p = po->probe.peer;
    int rc = result->rc;
    bool is_healthy = result->status == 200 &&
                      json_field_is_true(result->body, "OK") &&
                      json_read_members(result->body, take_news, p->t) == 0;

    if (po->n_sent < PROBES_MAX && must_repeat(&po->probe, rc, is_healthy)) {
        end_poll(&po->probe, rc);
        send_probe(po);
        return;
    }
    if (is_healthy) {
        uint64_t trip_ns = uv_hrtime() - po->begun_ns;
        uint64_t most_ns = po->shortest_ns + po->shortest_ns / 16;

        po->shortest_ns = most_ns == 0 ? trip_ns : min_u64(trip_ns, most_ns);
        histogram_add(&po->round_trip, trip_ns);
        po->trips_us[histogram_count(&po->round_trip) % 2] = trip_ns / 1000;
        report_clock(p, result->body, trip_ns / 1000000);
        /* A peer that is still starting responds slowly. So we take our first
         * three measurements in quick succession, rather than rely on the
         * first. */
        if (p->t->handler.report_clock != nullptr &&
            histogram_count(&po->round_trip) < 3) {
            po->probe.next_ms = p->t->now_ms + 50;
        }
    }
    if (is_healthy != po->is_healthy && !peer_absence_is_expected(p, rc)) {
        po->is_healthy = is_healthy;
        if (is_healthy) {
            log_debug(p->t->lg, "peer %" PRI_MEMBER ": probes succeed again",
                      p->id);
        } else {
            log_debug(p->t->lg, "peer %" PRI_MEMBER ": probe failed: %s", p->id,
                      rc < 0 ? result->why : "the response is an error");
        }
    }
    end_poll(&po->probe, rc);
}

static void send_probe(struct probing *po)
{
    static const struct http_client_ops ops = {
        .on_response = probe_on_response,
    };

    po->n_sent++;
    po->begun_ns = uv_hrtime();
    begin_poll(&po->probe, PATH_PROBING,
               transport_fields(po->probe.peer->t)->probe, PROBING_TIMEOUT_MS,
               &ops, probe_on_end);
}

/* --- fetching a peer's status page --- */

/* We do not log a failure, because the probes already show whether the peer
 * responds. */
static void status_on_end(void *ctx, const struct http_result *result)
{
    struct probing *po = container_of(ctx, struct probing, status);

    buf_reset(&po->page);
    buf_append(&po->page, result->body.data, result->body.len);
    po->page_status = result->rc == 0 ? result->status : -1;
    po->page_ms = http_net_now_ms(po->status.peer->t->net);
    end_poll(&po->status, result->rc);
}

static void close_status(struct probing *po)
{
    close_poll(&po->status);
    buf_release(&po->page);
    po->page_status = 0;
}

static void ask_for_status(struct probing *po)
{
    const struct transport *t = po->status.peer->t;

    po->asked_ms = http_net_now_ms(t->net);
    po->status.next_ms = t->now_ms + STATUS_INTERVAL_MS;
    begin_poll(&po->status, TRANSPORT_BRIEF_STATUS, nullptr, STATUS_TIMEOUT_MS,
               nullptr, status_on_end);
}

void probing_renew_status(struct probing *po)
{
    uint64_t now_ms = http_net_now_ms(po->status.peer->t->net);

    if (!po->status.is_in_flight && now_ms - po->asked_ms >= STATUS_PAUSE_MS) {
        close_if_outdated(&po->status);
        ask_for_status(po);
    }
}

/* --- starting and stopping --- */

void probing_init(struct probing *po, struct peer *p)
{
    *po = (struct probing){
        .probe = {.peer = p, .next_ms = p->t->now_ms + p->t->probing_ms},
        .is_healthy = true,
        .status = {.peer = p},
    };
    histogram_init(&po->round_trip, ROUND_TRIP_FIRST_NS, ROUND_TRIP_N_BUCKETS);
}

void probing_tick(struct probing *po)
{
    struct transport *t = po->probe.peer->t;

    close_if_outdated(&po->probe);
    close_if_outdated(&po->status);
    if (is_poll_due(&po->probe, t->probing_ms)) {
        po->n_sent = 0;
        send_probe(po);
    }
    if (t->now_ms >= t->status_until_ms) {
        close_status(po);
    } else if (is_poll_due(&po->status, STATUS_INTERVAL_MS)) {
        ask_for_status(po);
    }
}

void probing_hurry(struct probing *po)
{
    po->probe.next_ms = po->probe.peer->t->now_ms;
    probing_tick(po);
}

void probing_close(struct probing *po)
{
    close_poll(&po->probe);
    close_status(po);
}
