/* A program with numbered registers on simulated members, with its clients and
 * its faults, and the judge of their answers. */

#ifndef TESTS_UNIT_MEMBER_SIMULATION_H
#define TESTS_UNIT_MEMBER_SIMULATION_H

#include "src/lib/member/backup_restore.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/lib/member/dedup.h"
#include "src/node/loop/requests.h"
#include "src/node/members/members.h"
#include "src/node/state.h"
#include "tests/lib/linear.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define END_TICKS    2000 /* time limit for the recovery after the faults */
#define JUDGE_STEPS  1000000
#define REGISTERS    4
#define CLIENTS      6
#define COMMANDS_MAX 4096
#define INDEX_MAX    16384
#define BACKUP       "backup"

struct assignment {
    uint32_t number; /* unique number, and the new value of the register */
    uint32_t place;  /* number of the register */
    uint32_t is_cas; /* nothing changes unless the register has `from` */
    uint32_t from;
};

struct state {
    uint64_t last; /* index of the last command */
    uint32_t crc;  /* checksum of all commands */
    uint32_t registers[REGISTERS];
    uint8_t is_done[COMMANDS_MAX]; /* indexed by assignment.number */
};

struct program {
    struct state state;
    struct state on_disk; /* survives crashes, but may be older */
    bool has_disk;
    bool saves_copies; /* has freeze and thaw */
    bool loads_copies; /* has prepare, adopt and discard */
    bool has_batch;    /* stores its state only at the end of a batch */
    bool is_in_batch;
};

struct client {
    struct member_write w;
    bool repeats; /* the write waits for its next attempt */
    size_t len;   /* of the command */
    uint64_t at;  /* member that processes the request, or 0 */
    size_t op;    /* number of the request in the history */
    struct assignment cmd;
    uint32_t seen[REGISTERS]; /* last values that the client has read */
};

static struct run {
    struct sim_cluster c;
    struct client clients[CLIENTS];
    struct linear *history;
    uint32_t n_commands;
    bool is_confirmed[COMMANDS_MAX];
    bool is_refused[COMMANDS_MAX];
    bool has_old_lists;
    bool has_urls[SIM_NODES_MAX + 1]; /* has started from a snapshot */
    bool is_gone[SIM_NODES_MAX + 1];  /* was removed, and has stopped */
    bool may_fail[SIM_NODES_MAX + 1]; /* a call of the disk returns an error */
    bool is_member[SIM_NODES_MAX + 1];
    uint64_t n_ids;
    bool is_once; /* the option `once` */
    bool has_checksum;
    bool has_faults;       /* commands may fail */
    uint32_t first;        /* state of the founders at their start */
    bool is_starting;      /* a member is being started */
    uint64_t changed;      /* id of the member to add or remove, or 0 */
    struct request change; /* adds or removes this member */
    uint64_t change_at;    /* member that processes `change`, or 0 */
    struct sim_vfs *shelf; /* the disk for backups */
    bool has_backup;       /* the last attempt has succeeded */
    struct state backup;   /* what it has written */
} r;

/* Numbers of events in all runs, which show that the runs are useful. */
static struct {
    unsigned confirmed; /* commands */
    unsigned repeated;  /* writes with an unknown outcome */
    unsigned restored;  /* saved states */
    unsigned crashes;
    unsigned changes;   /* added and removed members */
    unsigned rescues;   /* lost groups that have begun again */
    unsigned undecided; /* histories that take too long to check */
} count;

static struct program programs[SIM_NODES_MAX + 1]; /* indexed by id */
static uint32_t crcs[INDEX_MAX]; /* checksum after each command, or 0 */
static unsigned n_copies;        /* results of freeze and prepare that exist */
static struct rng rng;

/* --- the program --- */

static bool chance(unsigned percent)
{
    return rng_below(&rng, 100) < percent;
}

/* Check that each command leads to equal states on all members. */
static void compare(const struct state *s)
{
    assert_true(s->last < INDEX_MAX);
    if (crcs[s->last] == 0) {
        crcs[s->last] = s->crc;
    }
    assert_int_equal(s->crc, crcs[s->last]);
}

/* Let some commands reach the disk of the program. */
static void maybe_store(struct program *p)
{
    if (chance(30)) {
        p->on_disk = p->state;
    }
}

/* The program has replaced its state by a saved one. */
static void check_restored(struct program *p)
{
    assert_false(p->is_in_batch);
    count.restored++;
    compare(&p->state);
    maybe_store(p);
}

static void apply(void *ctx, const struct etcdraft_member_command *c)
{
    struct program *p = ctx;
    struct state *s = &p->state;
    const struct assignment *cmd = c->data;
    uint8_t is_changed;

    assert_int_equal((uintptr_t)c->data % 8, 0);
    assert_true(c->len >= sizeof(*cmd));
    assert_true(c->index > s->last);
    assert_false(s->is_done[cmd->number]);
    if (r.has_faults && rng_below(&rng, 500) == 0) {
        r.may_fail[p - programs] = true;
        raftnode_fail(member_caller(), RAFTNODE_FAILED,
                      "the command has failed");
        return;
    }
    is_changed = !cmd->is_cas || s->registers[cmd->place] == cmd->from;
    if (is_changed) {
        s->registers[cmd->place] = cmd->number;
    }
    s->is_done[cmd->number] = true;
    s->last = c->index;
    s->crc = crc32c(s->crc, c->data, c->len);
    compare(s);
    p->is_in_batch = p->has_batch;
    if (!p->has_batch) {
        maybe_store(p);
    }
    (void)etcdraft_member_put(c->answer, &is_changed, 1);
}

static void end_batch(void *ctx)
{
    struct program *p = ctx;

    assert_true(p->is_in_batch);
    p->is_in_batch = false;
    maybe_store(p);
}

static uint64_t checksum(void *ctx)
{
    assert_false(((struct program *)ctx)->is_in_batch);
    return ((struct program *)ctx)->state.crc;
}

/* Write the state in two pieces. Its address is also that of the program. */
static int save(void *state, struct etcdraft_member_stream *to)
{
    size_t half = offsetof(struct state, is_done);

    (void)etcdraft_member_put(to, state, half);
    return chance(5) ? 1
                     : etcdraft_member_put(to, (const uint8_t *)state + half,
                                           sizeof(struct state) - half);
}

static int load(void *ctx, struct etcdraft_member_stream *from)
{
    struct program *p = ctx;
    int rc = etcdraft_member_get(from, &p->state, sizeof(p->state));

    check_restored(p);
    return rc;
}

static void *freeze(void *ctx)
{
    assert_false(((struct program *)ctx)->is_in_batch);
    n_copies++;
    return xmemdup(ctx, sizeof(struct state));
}

static void thaw(void *ctx, void *frozen)
{
    (void)ctx;
    n_copies--;
    xfree(frozen);
}

static void *prepare(void *ctx, struct etcdraft_member_stream *from)
{
    uint8_t *state;

    (void)ctx;
    if (!r.is_starting && chance(5)) {
        return NULL; /* the leader sends the state again */
    }
    state = xmalloc(sizeof(struct state));
    for (size_t i = 0; i < sizeof(struct state); i += 4) {
        (void)etcdraft_member_get(from, state + i, 4);
    }
    n_copies++;
    return state;
}

static void adopt(void *ctx, void *prepared)
{
    struct program *p = ctx;

    p->state = *(struct state *)prepared;
    check_restored(p);
    thaw(ctx, prepared);
}

/* --- backups --- */

static void fail_disk(struct sim_vfs *disk, uint64_t within_calls)
{
    sim_vfs_fail(disk,
                 (struct sim_fault){.ops = SIM_CALLS_CHANGE,
                                    .after = rng_below(&rng, within_calls),
                                    .rc = -EIO,
                                    .forever = true,
                                    .half = true});
}

static void cut_power(struct sim_vfs *disk)
{
    sim_vfs_heal(disk);
    sim_vfs_crash(disk,
                  (enum sim_crash_mode)rng_below(&rng, SIM_CRASH_SECTORS + 1),
                  &rng);
}

/* Write a backup of a member whose state is up to date. */
static void back_up(uint64_t id)
{
    struct raftnode *rn = r.c.nodes[id].node;
    struct rescue_state s = {rn, member_copy_state(rn),
                             max_u64(rn->applied, programs[id].state.last)};
    struct errmsg em;

    if (chance(20)) {
        fail_disk(r.shelf, 8);
    }
    r.has_backup =
        rescue_write_backup(sim_vfs_base(r.shelf), BACKUP, &s, &em) == 0;
    r.backup = programs[id].state;
    rn->machine.free_image(s.image);
    cut_power(r.shelf);
}

/* --- clients --- */

static struct bytes key_of(uint32_t place)
{
    return (struct bytes){(const uint8_t *)"abcd" + place, 1};
}

static struct bytes number_bytes(const uint32_t *n)
{
    return *n == 0 ? (struct bytes){0}
                   : (struct bytes){(const uint8_t *)n, sizeof(*n)};
}

static void end_request(struct client *cl)
{
    member_write_release(&cl->w);
    cl->at = 0;
    cl->repeats = false;
}

static void on_read(struct request *req, int rc)
{
    struct client *cl = container_of(req, struct client, w.req);
    uint32_t *seen = &cl->seen[cl->cmd.place];

    if (rc == 0) {
        *seen = programs[cl->at].state.registers[cl->cmd.place];
        linear_return_value(r.history, cl->op, number_bytes(seen));
    }
    if (rc == 0 && chance(10)) {
        back_up(cl->at);
    }
    end_request(cl);
}

static void end_write(struct client *cl, int rc)
{
    if (rc == 0) {
        assert_int_equal(cl->w.answer.len, 1);
        (cl->w.answer.data[0] ? linear_return_done
                              : linear_return_unequal)(r.history, cl->op);
        count.confirmed++;
    }
    if (rc == 0 || rc == MEMBER_NO_ANSWER) {
        r.is_confirmed[cl->cmd.number] = true;
    } else if (rc != ERR_OUTCOME_UNKNOWN) {
        r.is_refused[cl->cmd.number] = true;
        linear_return_none(r.history, cl->op);
    }
    end_request(cl);
}

static void on_written(struct request *req, int rc)
{
    struct client *cl = container_of(req, struct client, w.req);
    bool is_stopping =
        r.c.nodes[cl->at].node == NULL || r.c.nodes[cl->at].node->is_stopped;

    rc = member_write_outcome(&cl->w, rc);
    if (rc == ERR_OUTCOME_UNKNOWN && r.is_once && !is_stopping && chance(90)) {
        cl->repeats = true;
        count.repeated++;
    } else {
        end_write(cl, rc);
    }
}

static void submit_write(struct client *cl)
{
    struct raftnode *rn = r.c.nodes[cl->at].node;
    uint8_t data[200] = {0};

    memcpy(data, &cl->cmd, sizeof(cl->cmd));
    member_write_prepare(rn, &cl->w, (struct bytes){data, cl->len}, on_written);
    raftnode_submit(rn, &cl->w.req);
}

static void continue_write(struct client *cl)
{
    if (!cl->repeats) {
        return;
    }
    cl->repeats = false;
    if (cl->w.has_answer) {
        end_write(cl, 0);
    } else {
        submit_write(cl);
    }
}

static void begin_read(struct client *cl, struct raftnode *rn, struct bytes key)
{
    cl->op = linear_call_read(r.history, key);
    request_init(&cl->w.req, REQUEST_READ, on_read);
    raftnode_submit(rn, &cl->w.req);
}

/* Write a register. The length of the command varies. */
static void begin_write(struct client *cl, struct raftnode *rn,
                        struct bytes key)
{
    struct assignment *cmd = &cl->cmd;

    cmd->number = ++r.n_commands;
    assert_true(cmd->number < COMMANDS_MAX);
    cmd->is_cas = chance(40);
    cmd->from = cl->seen[cmd->place];
    cl->op =
        cmd->is_cas
            ? linear_call_cas(r.history, key, number_bytes(&cmd->from),
                              number_bytes(&cmd->number))
            : linear_call_write(r.history, key, number_bytes(&cmd->number));
    cl->len = sizeof(*cmd) + rng_below(&rng, 100);
    submit_write(cl);
}

static void begin_request(struct client *cl, uint64_t at)
{
    cl->at = at;
    member_write_init(&cl->w);
    cl->cmd.place = (uint32_t)rng_below(&rng, REGISTERS);
    (chance(40) ? begin_read : begin_write)(cl, r.c.nodes[at].node,
                                            key_of(cl->cmd.place));
}

/* --- members --- */

/* Give a program the state that it has at a start, and return its options. */
static struct etcdraft_member_options start_program(uint64_t id)
{
    struct program *p = &programs[id];
    struct etcdraft_member_options o = {.id = id,
                                        .dir = "dir",
                                        .ctx = p,
                                        .apply = apply,
                                        .save = save,
                                        .load = load};

    p->state =
        p->has_disk && p->on_disk.last > 0
            ? p->on_disk
            : (struct state){.crc = id > r.c.o.n ? (uint32_t)id : r.first};
    p->is_in_batch = false;
    o.batch = p->has_batch ? end_batch : NULL;
    o.checksum = r.has_checksum ? checksum : NULL;
    o.once = r.is_once;
    o.applied = p->state.last;
    if (p->saves_copies) {
        o.freeze = freeze;
        o.thaw = thaw;
    }
    if (p->loads_copies) {
        o.prepare = prepare;
        o.adopt = adopt;
        o.discard = thaw;
    }
    return o;
}

static struct machine new_machine(uint64_t id)
{
    struct etcdraft_member_options o = start_program(id);

    return member_machine(&(struct member_machine_options){.program = &o});
}

/* Do not read a received state at once, but in sim_node_read. */
static void wait_for_reader(void *ctx, struct sim_node *n)
{
    (void)ctx;
    (void)n;
}

static bool is_up(uint64_t id)
{
    return r.c.nodes[id].node != NULL;
}

/* Return a random member that is running, or 0. */
static uint64_t any_member(void)
{
    uint64_t id = 1 + rng_below(&rng, r.n_ids);

    return is_up(id) ? id : 0;
}

/* Start a member. Only the founders have a list of members. */
/* The list may be from a time when all others had other addresses. */
static void choose_list(uint64_t id)
{
    bool is_old = r.has_old_lists && r.has_urls[id];

    for (uint64_t k = 1; k <= SIM_NODES_MAX; k++) {
        sim_node_url(is_old && k != id ? 100 + k : k, r.c.urls[k]);
    }
    r.c.o.n = is_old ? r.n_ids : r.c.o.n;
    r.c.o.list_age = is_old && chance(10) ? LIST_IS_OLD : LIST_MAY_BE_OLD;
}

static void start_member(uint64_t id)
{
    r.is_starting = true;
    r.may_fail[id] = false;
    sim_vfs_heal(r.c.nodes[id].disk);
    struct sim_options usual = r.c.o;

    choose_list(id);
    sim_start_now(&r.c, id, id > usual.n);
    r.c.o = usual;
    r.has_urls[id] = r.c.nodes[id].node->newest.index > 0;
    r.is_starting = false;
}

static void crash(uint64_t id)
{
    for (size_t i = 0; i < CLIENTS; i++) {
        if (r.clients[i].at == id) {
            if (!r.clients[i].repeats) {
                raftnode_cancel(r.c.nodes[id].node, &r.clients[i].w.req);
            }
            end_request(&r.clients[i]);
        }
    }
    if (r.change_at == id) {
        raftnode_cancel(r.c.nodes[id].node, &r.change);
        r.change_at = 0;
    }
    count.crashes++;
    sim_crash(&r.c, id,
              (enum sim_crash_mode)rng_below(&rng, SIM_CRASH_SECTORS + 1));
    r.c.timer_ms[id] = 0;
    r.c.hung[id] = false;
}

static void stop(uint64_t id)
{
    sim_stop(&r.c, id);
    for (size_t i = 0; i < CLIENTS; i++) {
        if (r.clients[i].at == id) {
            end_request(&r.clients[i]);
        }
    }
}

static void on_changed(struct request *req, int rc)
{
    bool is_added = req->kind == REQUEST_ADD_MEMBER;

    r.change_at = 0;
    if (rc == 0 || (!is_added && rc == ERR_NO_MEMBER)) {
        r.is_member[r.changed] = is_added;
        r.changed = 0;
        count.changes++;
    }
}

/* Repeat a change of the members until it is confirmed. */
static void continue_change(void)
{
    uint64_t at = any_member();

    if (r.changed == 0 || r.change_at != 0 || at == 0) {
        return;
    }
    r.change_at = at;
    raftnode_init_member(
        r.c.nodes[at].node, &r.change,
        r.is_member[r.changed] ? REQUEST_REMOVE_MEMBER : REQUEST_ADD_MEMBER,
        r.changed, r.is_member[r.changed] ? NULL : r.c.nodes[r.changed].url,
        on_changed);
    raftnode_submit(r.c.nodes[at].node, &r.change);
}

/* Add a member with a new id, or remove any member. */
static void begin_change(void)
{
    size_t n = 0;

    for (uint64_t id = 1; id <= r.n_ids; id++) {
        n += r.is_member[id];
    }
    if (r.changed != 0) {
        return;
    }
    if (n <= 3 && r.n_ids < SIM_NODES_MAX) {
        r.changed = ++r.n_ids;
        start_member(r.changed);
    } else if (n > 3) {
        do {
            r.changed = 1 + rng_below(&rng, r.n_ids);
        } while (!r.is_member[r.changed]);
    }
}

static void tick(uint64_t id)
{
    struct sim_node *n = &r.c.nodes[id];

    raftnode_tick(n->node);
    for (uint64_t to = 1; to <= r.n_ids; to++) {
        if (!r.c.cut[id][to] && !r.c.cut[to][id]) {
            sim_node_dial(n, &r.c.nodes[to]);
        }
    }
    if (r.c.timer_ms[id] > 0) {
        r.c.timer_ms[id] = 0;
        raftnode_on_timer(n->node);
    }
}

/* Stop a member that was removed, or whose disk has failed. */
static void look_at(uint64_t id)
{
    const char *why;

    switch (raftnode_get_condition(r.c.nodes[id].node, &why)) {
    case RAFTNODE_RUNNING:
        break;
    case RAFTNODE_REMOVED:
        r.is_gone[id] = true;
        stop(id);
        break;
    case RAFTNODE_FAILED:
        if (r.may_fail[id]) {
            crash(id);
            break;
        }
        fail_msg("member %d has failed: %s", (int)id, why);
    }
}

/* --- a run --- */

static void heal(void)
{
    memset(r.c.cut, 0, sizeof(r.c.cut));
    memset(r.c.hung, 0, sizeof(r.c.hung));
}

static void strike(void)
{
    uint64_t id = any_member();

    if (id == 0) {
        return;
    }
    switch (rng_below(&rng, 9)) {
    case 0:
    case 1:
        crash(id);
        break;
    case 2:
        stop(id);
        break;
    case 3:
        r.c.cut[id][1 + rng_below(&rng, r.n_ids)] = true;
        break;
    case 4:
        sim_isolate(&r.c, id, true);
        break;
    case 5:
        r.c.hung[id] = true;
        break;
    case 6:
        (void)raftnode_hand_over(r.c.nodes[id].node, HANDOVER_SHUTDOWN);
        break;
    case 7:
        begin_change();
        break;
    case 8:
        r.may_fail[id] = true;
        sim_vfs_fail(r.c.nodes[id].disk,
                     (struct sim_fault){.ops = SIM_CALL_WRITE | SIM_CALL_SYNC,
                                        .after = rng_below(&rng, 20),
                                        .rc = -EIO});
        break;
    }
}

static void begin(uint64_t seed, struct sim_options o)
{
    n_copies = 0;
    rng_seed(&rng, seed);
    memset(&r, 0, sizeof(r));
    memset(programs, 0, sizeof(programs));
    memset(crcs, 0, sizeof(crcs));
    o.machine = new_machine;
    o.seed = seed;
    o.level = 3;
    o.late_writes = true;
    sim_cluster_init(&r.c, &o);
    r.c.moved = r.c.goes_by_data = true; /* the values of member.c */
    r.history = linear_new();
    r.shelf = sim_vfs_new();
    r.n_ids = o.n;
    for (uint64_t id = 1; id <= o.n; id++) {
        r.is_member[id] = true;
    }
}

static void start(void)
{
    for (uint64_t id = 1; id <= r.n_ids; id++) {
        start_member(id);
    }
    assert_int_not_equal(sim_elect(&r.c), 0);
}

/* Begin a run with random members. */
static void begin_case(uint64_t seed)
{
    struct rng sizes;

    rng_seed(&sizes, seed);
    begin(seed, (struct sim_options){
                    .n = 1 + rng_below(&sizes, 5),
                    .snapshot_count = 1 + rng_below(&sizes, 40),
                    .catchup_entries = rng_below(&sizes, 20),
                    .turn_items = 1 + rng_below(&sizes, 10),
                    .request_timeout_ticks =
                        2 + rng_below(&sizes, 2) * rng_below(&sizes, 50),
                });
    for (uint64_t id = 1; id <= SIM_NODES_MAX; id++) {
        r.c.nodes[id].hooks.read = wait_for_reader;
        programs[id].has_disk = chance(30);
        programs[id].saves_copies = chance(50);
        programs[id].loads_copies = chance(50);
        programs[id].has_batch = chance(50);
    }
    r.is_once = chance(50);
    r.has_checksum = chance(50);
    r.has_old_lists = chance(30) && r.n_ids > 1;
    r.first = chance(50) ? 1000 : 0;
    r.has_faults = true;
    start();
}

static void step_member(uint64_t id)
{
    if (is_up(id)) {
        member_end_batch(r.c.nodes[id].node);
        look_at(id);
    } else if (!r.is_gone[id] && chance(3)) {
        start_member(id);
    }
    if (is_up(id) && chance(10)) {
        tick(id);
    }
    if (is_up(id) && chance(20)) {
        (void)sim_node_read(&r.c.nodes[id]);
    }
}

static void step(void)
{
    struct client *cl = &r.clients[rng_below(&rng, CLIENTS)];
    uint64_t at = any_member();

    for (uint64_t id = 1; id <= r.n_ids; id++) {
        step_member(id);
    }
    if (cl->at == 0 && at != 0 && is_up(at) && chance(40)) {
        begin_request(cl, at);
    }
    continue_write(cl);
    continue_change();
    if (chance(2)) {
        strike();
    }
    if (chance(1)) {
        heal();
    }
    (void)sim_round(&r.c);
}

/* Return whether all members have applied all commands, of which the last one
 * is confirmed, and not among the first `n_old`. */
static bool is_recovered(uint32_t n_old)
{
    uint64_t last = 0;

    for (uint64_t id = 1; id <= r.n_ids; id++) {
        const struct state *s = &programs[id].state;

        if (r.is_member[id] && (!is_up(id) || (last > 0 && s->last != last))) {
            return false;
        }
        last = r.is_member[id] ? s->last : last;
    }
    return r.changed == 0 && r.clients[0].at == 0 && r.n_commands > n_old &&
           r.is_confirmed[r.n_commands];
}

/* Run without faults until a new command is confirmed, and applied by all
 * members. */
static void recover(void)
{
    uint32_t n_old = r.n_commands;

    r.has_faults = false;
    heal();
    for (unsigned i = 0; i < END_TICKS && !is_recovered(n_old); i++) {
        for (uint64_t id = 1; id <= r.n_ids; id++) {
            if (is_up(id)) {
                (void)sim_node_read(&r.c.nodes[id]);
                look_at(id);
            } else if (!r.is_gone[id]) {
                start_member(id);
            }
        }
        continue_change();
        for (size_t k = 0; k < CLIENTS; k++) {
            continue_write(&r.clients[k]);
        }
        uint64_t at = any_member();
        if (at != 0 && r.clients[0].at == 0 && i % 10 == 0) {
            begin_request(&r.clients[0], at);
        }
        sim_run(&r.c, 1);
    }
    assert_true(is_recovered(n_old));
}

static void judge_history(void)
{
    struct linear_report report;

    linear_judge(r.history, JUDGE_STEPS, &report);
    assert_int_not_equal(report.verdict, LINEAR_VIOLATION);
    count.undecided += report.verdict == LINEAR_UNDECIDED;
}

/* Check the states after a run, and the history of all clients. */
static void judge(void)
{
    for (uint64_t id = 1; id <= r.n_ids; id++) {
        const struct state *s = &programs[id].state;

        for (uint32_t i = 1; r.is_member[id] && i <= r.n_commands; i++) {
            if (r.is_confirmed[i] ? !s->is_done[i]
                                  : r.is_refused[i] && s->is_done[i]) {
                fail_msg("member %d: command %d is %s", (int)id, (int)i,
                         s->is_done[i] ? "done, but was refused"
                                       : "lost, but was confirmed");
            }
        }
    }
    judge_history();
}

static void end(void)
{
    sim_cluster_release(&r.c);
    for (size_t i = 0; i < CLIENTS; i++) {
        if (r.clients[i].at != 0) {
            end_request(&r.clients[i]);
        }
    }
    linear_free(r.history);
    sim_vfs_free(r.shelf);
    assert_int_equal(n_copies, 0);
}

#endif /* TESTS_UNIT_MEMBER_SIMULATION_H */
