/* Serves the HTTP client API without a network (see api_rig.h). */

#include "tests/lib/wire/api_rig.h"

#include <stdlib.h>

#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "tests/lib/asserts.h"

/* api_pass ends after about this many runs of the event loop without work. */
#define QUIET_TURNS 8

static struct api_rig rig;

static void on_outcome(void *ctx, const struct httpapi_call *call,
                       const struct route *r, int outcome, uint64_t took_ns)
{
    (void)ctx;
    (void)call;
    (void)took_ns;
    rig.n_outcomes++;
    rig.outcome = outcome;
    rig.kind = r->op;
}

static void on_closed(void *ctx)
{
    (void)ctx;
    rig.is_closed = true;
}

/* Do the pending work of the cluster and the API. Returns whether some is
 * left. */
static bool work(void)
{
    struct watch_hub *hub = machine_watches(rig.c->nodes[1].node);
    bool more;

    if (rig.is_held) {
        return false;
    }
    sim_settle(rig.c);
    more = watch_hub_turn(hub, http_net_now_ms(rig.w.net));
    return (rig.api != NULL && httpapi_turn(rig.api)) || more;
}

void api_pass(uint64_t ms)
{
    for (int quiet = 0; quiet < QUIET_TURNS; quiet++) {
        size_t n = rig.n_outcomes + fake_uv_written();

        fake_uv_turn(ms);
        ms = 0;
        bool more = work();
        http_net_flush(rig.w.net);
        if (more || rig.n_outcomes + fake_uv_written() != n) {
            quiet = 0;
        }
    }
}

void api_close(void)
{
    struct httpapi *api = rig.api;

    if (api != NULL) {
        rig.api = NULL;
        httpapi_close(api, on_closed, NULL);
        api_pass(0);
        assert_true(rig.is_closed);
    }
}

static void release(void)
{
    if (rig.w.net != NULL) {
        api_close();
        wire_release(&rig.w);
    }
    rig = (struct api_rig){0};
}

struct api_rig *api_rig_begin(const struct sim_options *so,
                              const struct httpapi_options *ao)
{
    static bool is_registered;
    struct httpapi_options o = {.max_value_size = 1000000};

    release();
    rig.c = sim_begin(so);
    if (!is_registered) {
        is_registered = true;
        (void)atexit(release); /* the API must close before the cluster */
    }
    assert_true(sim_elect(rig.c) != 0);
    for (int i = 0; so->level == 3 &&
                    !kvstore_has_revisions(machine_store(rig.c->nodes[1].node));
         i++) {
        assert_true(i < 100);
        sim_run(rig.c, 1);
    }
    wire_init(&rig.w);
    if (ao != NULL) {
        o = *ao;
    }
    o.net = rig.w.net;
    o.listener.addr = (struct addr){.host = "127.0.0.1", .port = 1};
    o.listener.conns_max = 100;
    o.on_outcome = on_outcome;
    assert_int_equal(httpapi_open(&o, &rig.api, NULL), 0);
    httpapi_set_node(rig.api, rig.c->nodes[1].node);
    return &rig;
}

/* --- clients --- */

void api_dial(struct fake_end *end, size_t room)
{
    fake_uv_dial(end, room);
    api_pass(0);
}

void api_give(struct fake_end *end, struct bytes data)
{
    /* A busy node reads later, so try a few times. */
    for (int idle = 0; data.len > 0 && idle < 4; idle++) {
        size_t n = fake_uv_give(end, data);

        data = (struct bytes){data.data + n, data.len - n};
        idle = n > 0 ? 0 : idle;
        api_pass(0);
    }
}

void api_send(struct fake_end *end, const char *text)
{
    api_give(end, (struct bytes){(const uint8_t *)text, strlen(text)});
}

void api_read(struct fake_end *end, size_t room)
{
    end->room += min_u64(room, SIZE_MAX - end->room);
    api_pass(0);
}

void api_reset(struct fake_end *end)
{
    fake_uv_end_input(end, UV_ECONNRESET);
    api_pass(0);
}

void api_release(struct fake_end *end)
{
    if (end->handle != NULL) {
        api_reset(end);
        assert_null(end->handle);
    }
    fake_end_release(end);
    *end = (struct fake_end){0};
}

const struct raw_answer *api_ask_all(struct bytes requests, size_t n)
{
    static struct raw_answer answers[300];
    struct fake_end *end = &rig.w.end;

    assert_true(n < ARRAY_LEN(answers));
    api_release(end);
    api_dial(end, SIZE_MAX);
    api_give(end, requests);
    assert_int_equal(raw_parse(buf_bytes(&end->got), answers, n + 1), n);
    return answers;
}

const struct raw_answer *api_ask(const char *request)
{
    return api_ask_all(
        (struct bytes){(const uint8_t *)request, strlen(request)}, 1);
}
