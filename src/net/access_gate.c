/* Identifies the client of a request, and holds the request while its password
 * is checked. See access_gate.h. */

#include "src/net/access_gate.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/net/http.h"

struct access_client http_gate_identify(const struct http_gate *g,
                                        const struct http_exchange *x,
                                        struct bytes authorization)
{
    struct access_client c = {.certified = http_exchange_certified(x)};

    if (!http_gate_is_open(g)) {
        c = g->identify(g->access, authorization, http_exchange_peer(x),
                        c.certified);
    }
    c.is_at_loopback = http_exchange_is_at_loopback(x);
    return c;
}

/* --- requests whose password we have to check --- */

struct held_request {
    struct http_guard guard;
    struct http_exchange *x;
    struct access_client client;
    struct access_login login;
    struct buf authorization;
    bool is_checking;
};

static void free_request(struct held_request *q)
{
    buf_release(&q->authorization); /* contains a password */
    xfree(q);
}

static void on_password_checked(struct access_login *l)
{
    struct held_request *q = container_of(l, struct held_request, login);
    const struct http_guard *g = &q->guard;

    q->client.user = l->user;
    if (l->rc < 0) {
        http_respond(q->x,
                     &(struct http_response){
                         .status = 503,
                         .content_type = "text/plain; charset=utf-8",
                         .body = text_bytes(
                             "too many clients are logging in: try again\n")});
    } else {
        g->answer(g->ctx, q->x, &q->client, g->check(g->gate, &q->client));
    }
    free_request(q);
}

static void on_complete(void *, struct http_exchange *x, struct bytes body)
{
    struct held_request *q = http_exchange_data(x);
    const struct http_gate *gate = q->guard.gate;

    (void)body;
    q->is_checking = true;
    q->login = (struct access_login){.cb = on_password_checked,
                                     .peer = q->client.peer};
    gate->login(gate->access, &q->login, buf_bytes(&q->authorization));
}

static void on_abort(void *, struct http_exchange *x)
{
    struct held_request *q = http_exchange_data(x);
    const struct http_gate *gate = q->guard.gate;

    if (q->is_checking) {
        gate->forget(gate->access, &q->login);
    }
    free_request(q);
}

void http_guard_request(const struct http_guard *g, struct http_exchange *x,
                        const struct http_head *h)
{
    static const struct http_server_ops ops = {.on_complete = on_complete,
                                               .on_abort = on_abort};
    struct bytes authorization = http_head_field(h, "Authorization");
    struct access_client c = http_gate_identify(g->gate, x, authorization);
    enum access_verdict v =
        http_gate_is_open(g->gate) ? ACCESS_GRANTED : g->check(g->gate, &c);

    if (v != ACCESS_PENDING) {
        g->answer(g->ctx, x, &c, v);
        return;
    }
    struct held_request *q = xmalloc(sizeof(*q));

    *q = (struct held_request){.guard = *g, .x = x, .client = c};
    buf_append(&q->authorization, authorization.data, authorization.len);
    http_exchange_set_ops(x, &ops, nullptr);
    http_exchange_set_data(x, q);
}
