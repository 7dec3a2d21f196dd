/* Simulates the requests that machines send to each other's /raft/seat. A
 * request and its response each take some time, and are lost if the network is
 * cut at the moment when they would arrive. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "tests/sim/seats/world.h"

/* The sender of a request. */
struct caller {
    struct computer *from;
    uint64_t process;
    uint64_t call;
    unsigned seat; /* the one that it gives as its own, or 0 */
};

struct letter {
    struct caller sender;
    struct computer *to;
    const char *failure; /* of a response; NULL if it has a body */
    size_t len;
    uint8_t body[];
};

static struct letter *letter_new(struct caller sender, struct computer *to,
                                 struct bytes body)
{
    struct letter *l = xcalloc(1, sizeof(*l) + body.len);

    l->sender = sender;
    l->to = to;
    l->len = body.len;
    if (body.len > 0) {
        memcpy(l->body, body.data, body.len);
    }
    return l;
}

/* Remove a pending call. Returns false if it already has an outcome. */
static bool take_call(struct computer *c, uint64_t number)
{
    for (size_t i = 0; i < c->n_calls; i++) {
        if (c->calls[i].number == number) {
            c->calls[i] = c->calls[--c->n_calls];
            return true;
        }
    }
    return false;
}

static void on_response(struct world *w, struct computer *none, void *data)
{
    const struct letter *l = data;
    struct computer *c = l->sender.from;

    (void)w;
    (void)none;
    if (c->is_running && c->process == l->sender.process && !c->is_asleep &&
        (l->to == NULL || l->to->island == c->island) &&
        take_call(c, l->sender.call)) {
        supervisor_answer(c->waiting, l->sender.call,
                          (struct bytes){l->body, l->len}, l->failure);
        process_after_input(c);
    }
}

static void respond(struct caller sender, struct computer *by,
                    struct bytes body, const char *failure)
{
    struct world *w = sender.from->world;
    struct letter *l = letter_new(sender, by, body);
    uint64_t delay = network_delay(w);

    if (!w->is_calm && chance(w, w->weather.slow_report_percent)) {
        count(w, FACT_SLOW_REPORT);
        delay = draw(w, 100, 1500) * MS;
    }
    l->failure = failure;
    schedule(w, delay, on_response, NULL, l);
}

static bool is_bad_post(struct world *w)
{
    return !w->is_calm && chance(w, w->weather.bad_post_percent);
}

/* Make a report look as if its sender had never recorded an epoch. */
static void drop_epochs(struct buf *body)
{
    struct seat_report r;
    int rc = seat_report_decode(buf_bytes(body), &r);

    ASSERT(rc == 0);
    lineage_forget_epochs(&r.lineage);
    buf_reset(body);
    seat_report_encode(&r, body);
    seat_report_release(&r);
}

static void note_grant(struct computer *c, const struct letter *l,
                       struct bytes response)
{
    struct seat_report r;
    int rc = seat_report_decode(response, &r);

    ASSERT(rc == 0);
    if (r.granted != 0) {
        truth_granted(c, l->sender.from, r.granted);
    }
    seat_report_release(&r);
}

static void serve(struct computer *c, const struct letter *l)
{
    struct buf body;

    buf_init(&body, SEAT_REPORT_MAX);
    if (l->len == 0) {
        if (l->sender.seat != 0) {
            supervisor_called(c->waiting, text_bytes(seat_url(l->sender.seat)),
                              false);
        }
        supervisor_get(c->waiting, &body);
        c->n_answers++;
    } else if (supervisor_post(c->waiting, (struct bytes){l->body, l->len},
                               true, &body) < 0) {
        fail(c->world, "expected", "a POST is refused as malformed");
    } else {
        note_grant(c, l, buf_bytes(&body));
    }
    if (c->given.reports_no_epochs) {
        drop_epochs(&body);
    }
    if (l->len > 0 && is_bad_post(c->world)) {
        accident(c->world, c, FACT_CALL_LOST);
    } else if (!process_is_dying(c)) {
        respond(l->sender, c, buf_bytes(&body), NULL);
    }
    buf_release(&body);
}

static void on_request(struct world *w, struct computer *none, void *data)
{
    const struct letter *l = data;
    struct computer *c = l->to;

    (void)w;
    (void)none;
    if (c->island != l->sender.from->island || c->is_asleep ||
        (l->sender.from->cannot_dial & SEAT(c->number)) != 0) {
        return;
    }
    if (!c->is_running || c->waiting == NULL) {
        respond(l->sender, c, (struct bytes){0},
                c->is_running ? "it does not run with --members"
                              : "connection refused");
        return;
    }
    serve(c, l);
    process_after_input(c);
}

static void send_request(struct caller sender, struct computer *to,
                         struct bytes body, uint64_t delay)
{
    struct letter *l = letter_new(sender, to, body);

    schedule(to->world, delay + network_delay(to->world), on_request, NULL, l);
}

static void seam_call(void *ctx, uint64_t call, const char *from,
                      const char *url, struct bytes post, uint64_t ticks)
{
    struct computer *c = ctx;
    struct world *w = c->world;
    struct caller sender = {c, c->process, call, from[0] == '\0' ? 0 : c->seat};
    struct computer *to = w->names[seat_of_url(url)];

    if (process_is_dying(c)) {
        return;
    }
    c->calls =
        xgrow(c->calls, &c->calls_cap, c->n_calls + 1, sizeof(*c->calls));
    c->calls[c->n_calls++] = (struct call){call, w->now + ticks * c->tick};
    if (to == NULL) {
        respond(sender, NULL, (struct bytes){0}, "its name does not resolve");
        return;
    }
    send_request(sender, to, post, 0);
    if (post.len > 0 && is_bad_post(w)) {
        accident(w, c, FACT_CALL_DOUBLED);
        send_request(sender, to, post,
                     chance(w, 50) ? 0 : draw(w, 0, 5000) * MS);
    }
}

struct seat_seam calls_seam(struct computer *c)
{
    return (struct seat_seam){c, seam_call};
}

void calls_expire(struct computer *c, uint64_t time)
{
    /* Go backwards, because supervisor_answer may append new calls. */
    for (size_t i = c->n_calls; i-- > 0;) {
        struct call call = c->calls[i];

        if (call.deadline <= time && take_call(c, call.number)) {
            supervisor_answer(c->waiting, call.number, (struct bytes){0},
                              "it does not answer");
        }
    }
}
