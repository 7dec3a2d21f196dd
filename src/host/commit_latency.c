/* Measures how quickly this member can commit, so that
 * src/node/policy/leader_placement.h can choose a fast leader.
 *
 * We track the duration of syncs. While the log is being written, we also set a
 * timer to see how late the event loop runs. We set it for random times,
 * because a regular timer would fall into step with CPU throttling. */

#include "src/host/host.h"

static void on_stall_timer(uv_timer_t *t)
{
    struct host_delays *d = container_of(t, struct host_delays, timer);

    d->stall_us += (uv_now(t->loop) - d->due_ms) * 1000;
    d->n_stalls++;
}

static uint64_t peer_round_trip_us(void *ctx, uint64_t id)
{
    struct transport_peer_status st;

    return transport_peer_status(ctx, id, &st) ? st.trip_us : 0;
}

void host_measure_delays(struct host *h, struct host_delays *d)
{
    struct sync_times *syncs = persist_seam(h->persist).syncs;
    uint64_t now = uv_now(h->loop);
    struct placement_sample s = {.round_trip_us = peer_round_trip_us,
                                 .ctx = h->transport};

    if (syncs->n > 0 && !uv_is_active((uv_handle_t *)&d->timer)) {
        d->due_ms = now + 1 + host_random() % 500;
        (void)uv_timer_start(&d->timer, on_stall_timer, d->due_ms - now, 0);
    }
    if (now - d->began_ms >= PLACEMENT_PERIOD_MS) {
        uint64_t cpu = (uint64_t)clock() * 1000 / CLOCKS_PER_SEC;

        s.sync_us = syncs->n == 0 ? 0 : syncs->sum_ns / syncs->n / 1000 + 1;
        s.stall_us = d->stall_us / max_u64(d->n_stalls, 1);
        s.work_us = s.stall_us * (cpu - d->cpu_ms) / (now - d->began_ms);
        placement_review(h->node, &s);
        syncs->n = syncs->sum_ns = d->n_stalls = d->stall_us = 0;
        d->began_ms = now;
        d->cpu_ms = cpu;
    }
}
