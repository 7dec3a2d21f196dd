/* A counter on canonical/raft, whose leader sends the load. */

#include <raft.h>
#include <raft/uv.h>
#include <signal.h>
#include <string.h>

#include "tests/bench/libraries/load.h"

static struct raft node;
static uint64_t count;

static void check(int rc)
{
    if (rc != 0) {
        load_count(raft_strerror(rc));
    }
}

static int apply(struct raft_fsm *fsm, const struct raft_buffer *command,
                 void **result)
{
    count += command->len;
    *result = fsm->data;
    return 0;
}

static int save(struct raft_fsm *fsm, struct raft_buffer *out[], unsigned *n)
{
    *n = 1;
    *out = raft_malloc(sizeof(**out));
    **out = (struct raft_buffer){
        memcpy(raft_malloc(sizeof(count)), fsm->data, sizeof(count)),
        sizeof(count)};
    return 0;
}

static int load_state(struct raft_fsm *fsm, struct raft_buffer *state)
{
    memcpy(fsm->data, state->base, sizeof(count));
    raft_free(state->base);
    return 0;
}

static void send_next(struct raft_apply *request, int status, void *result)
{
    const struct raft_buffer command = {raft_calloc(1, COMMAND_SIZE),
                                        COMMAND_SIZE};

    check(status);
    if (result != NULL) {
        load_count(NULL);
    }
    check(raft_apply(&node, request, &command, 1, send_next));
}

static void begin_if_leader(uv_timer_t *t)
{
    if (raft_state(&node) == RAFT_LEADER) {
        (void)uv_timer_stop(t);
        for (int i = 0; i < load.in_flight; i++) {
            send_next(raft_calloc(1, sizeof(struct raft_apply)), 0, NULL);
        }
    }
}

int main(int argc, char **argv)
{
    static struct raft_uv_transport transport;
    static struct raft_io io;
    struct raft_fsm fsm = {.version = 1,
                           .data = &count,
                           .apply = apply,
                           .snapshot = save,
                           .restore = load_state};
    struct raft_configuration members;
    uv_loop_t *loop = uv_default_loop();
    uv_timer_t timer;

    load_read(argc, argv);
    (void)signal(SIGPIPE, SIG_IGN);
    srand((unsigned)uv_hrtime());
    check(raft_uv_tcp_init(&transport, loop));
    check(raft_uv_init(&io, loop, load.dir, &transport));
    check(raft_init(&node, &io, &fsm, load.id, load.addresses[load.id - 1]));
    raft_configuration_init(&members);
    for (unsigned i = 0; i < N_MEMBERS; i++) {
        check(raft_configuration_add(&members, i + 1, load.addresses[i],
                                     RAFT_VOTER));
    }
    check(raft_bootstrap(&node, &members));
    raft_set_snapshot_threshold(&node, SAVE_EVERY);
    raft_set_snapshot_trailing(&node, SAVE_EVERY / 2);
    check(raft_start(&node));
    (void)uv_timer_init(loop, &timer);
    (void)uv_timer_start(&timer, begin_if_leader, 100, 100);
    return uv_run(loop, UV_RUN_DEFAULT);
}
