/* Goal: the members of a group reach equal states, in which each confirmed
 * command had its effect exactly once, and all answers are linearizable.
 * Method: a program with numbered registers runs on simulated members. They
 * crash and lose data that is not synced, they are cut off, added and removed,
 * and their disks hang or fail. Each member saves and loads its state in one of
 * the forms that member.h offers. New members begin with wrong states, commands
 * fail, and in half of the groups, writes with an unknown outcome are repeated.
 * Members restart with outdated lists. Some groups are lost, and begin again
 * from a backup or from one survivor.
 *
 * The environment variables of tests/lib/property.h apply. SIM_LOG=1 prints the
 * log lines of the members. */

#include "tests/lib/property.h"
#include "tests/unit/member/simulation.h"

#define CASES_DEFAULT (TEST_SANITIZED ? 20 : 100)
#define STEPS         3000

static void pass_steps(uint64_t n)
{
    while (n-- > 0) {
        step();
    }
}

/* --- the loss of a group --- */

/* Implements rescue.check_others, so that crashes also hit its replay. */
static int expect_others_down(void *ctx, const struct roster *logged,
                              struct errmsg *em)
{
    for (size_t i = 0; i < roster_size(logged); i++) {
        assert_false(is_up(roster_at(logged, i).id));
    }
    return 0;
}

/* Call rescue_restore or rescue_recover, as a process that has just started. */
static int call_rescue(uint64_t id, bool is_restore, struct errmsg *em)
{
    struct sim_node *n = &r.c.nodes[id];
    struct etcdraft_member_options o = start_program(id);
    struct rescue rescue = {
        .directory = {.fs = sim_vfs_base(n->disk),
                      .lg = &n->lg,
                      .wal_dir = "wal",
                      .snap_dir = "snap",
                      .segment_bytes = 65536},
        .program = &o,
        .url = n->url,
        .random = {rng_next(&rng), rng_next(&rng)},
        .check_others = expect_others_down,
    };

    r.is_starting = true;
    return is_restore ? rescue_restore(&rescue, BACKUP, em)
                      : rescue_recover(&rescue, em);
}

/* Give a member an empty disk, with a copy of the backup if there is one. */
static void wipe(uint64_t id)
{
    sim_vfs_free(r.c.nodes[id].disk);
    r.c.nodes[id].disk = sim_vfs_new();
    programs[id].on_disk = (struct state){0};
    if (sim_vfs_size(r.shelf, BACKUP) >= 0) {
        size_t len;
        uint8_t *bytes = sim_vfs_get(r.shelf, BACKUP, &len);

        sim_vfs_put(r.c.nodes[id].disk, BACKUP, (struct bytes){bytes, len});
        xfree(bytes);
    }
}

/* After a failed recovery, a member must not bring further commands into its
 * old group. `last` is the index that its state on disk had before. */
static void start_unrecovered(uint64_t id, uint64_t last)
{
    struct errmsg em;

    if (programs[id].on_disk.last <= last) {
        return;
    }
    if (sim_start(&r.c, id, id > r.c.o.n, &em) == 0) {
        assert_true(r.c.nodes[id].node->applied >= programs[id].on_disk.last);
        crash(id);
    }
}

/* Repeat a rescue until it succeeds. An attempt may end in a power failure. */
static void rescue(uint64_t id, bool is_restore)
{
    uint64_t last = programs[id].on_disk.last;
    struct errmsg em = {{0}};

    if (is_restore) {
        wipe(id);
    }
    for (int i = 0; i < 20; i++) {
        if (i < 3 && chance(50)) {
            fail_disk(r.c.nodes[id].disk, 60);
        }
        int rc = call_rescue(id, is_restore, &em);

        cut_power(r.c.nodes[id].disk);
        if (rc == 0) {
            return;
        }
        start_unrecovered(id, last);
    }
    fail_msg("member %d is not rescued: %s", (int)id, em.text);
}

/* Let `s` be all that has happened: the other commands must never be done. */
static void begin_again_with(const struct state *s)
{
    for (uint32_t i = 1; i <= r.n_commands; i++) {
        assert_false(r.is_refused[i] && s->is_done[i]);
        r.is_confirmed[i] = s->is_done[i];
        r.is_refused[i] = !s->is_done[i];
    }
    memset(crcs + s->last + 1, 0, sizeof(crcs) - (s->last + 1) * sizeof(*crcs));
    judge_history();
    linear_free(r.history);
    r.history = linear_new();
    for (uint32_t i = 0; i < REGISTERS; i++) {
        if (s->registers[i] != 0) {
            linear_return_done(
                r.history, linear_call_write(r.history, key_of(i),
                                             number_bytes(&s->registers[i])));
        }
    }
}

/* Lose all members at once, and begin a new group with one of them. */
static void lose_group(void)
{
    uint64_t id = any_member();
    bool is_restore = r.has_backup && chance(50);

    if (id == 0 || !r.is_member[id] || programs[id].state.last == 0) {
        return;
    }
    struct state had = is_restore ? r.backup : programs[id].state;

    for (uint64_t i = 1; i <= r.n_ids; i++) {
        if (is_up(i)) {
            crash(i);
        }
        r.is_member[i] = i == id;
        r.is_gone[i] = i != id;
    }
    sim_vfs_heal(r.c.nodes[id].disk);
    heal();
    r.changed = 0;
    r.has_faults = false;
    /* The last entries of a survivor may differ from those of the old group. */
    memset(crcs + had.last + 1, 0,
           sizeof(crcs) - (had.last + 1) * sizeof(*crcs));
    rescue(id, is_restore);
    start_member(id);
    for (uint32_t i = 1; i <= r.n_commands; i++) {
        bool is_done = programs[id].state.is_done[i];

        assert_true(is_restore ? is_done == had.is_done[i]
                               : is_done >= had.is_done[i]);
    }
    begin_again_with(&programs[id].state);
    r.has_faults = true;
    count.rescues++;
}

/* --- tests --- */

TEST(test_groups_with_faults)
{
    struct search s = property_search(CASES_DEFAULT);

    for (uint64_t i = 0; property_begin_case(&s, i); i++) {
        begin_case(s.seed + i);
        uint64_t before = rng_below(&rng, STEPS);

        pass_steps(before);
        if (chance(50)) {
            lose_group();
        }
        pass_steps(STEPS - before);
        /* Old lists matter most if no member stays connected. */
        for (uint64_t id = 1; r.has_old_lists && id <= r.n_ids; id++) {
            if (is_up(id)) {
                crash(id);
            }
        }
        recover();
        judge();
        end();
    }
    (void)printf("%u commands, %u repetitions, %u crashes, %u restored states, "
                 "%u changes of the members, %u rescued groups, "
                 "%u histories not decided\n",
                 count.confirmed, count.repeated, count.crashes, count.restored,
                 count.changes, count.rescues, count.undecided);
}

/* Repetitions are recognized until so many other sessions have written that the
 * table forgets the session. They are never applied twice. */
TEST(test_table_that_forgets_a_session)
{
    const struct dedup_tag old = {.session = 1000, .number = 1, .floor = 1};
    struct dedup_table t = {0};
    uint64_t index = 1;

    assert_int_equal(dedup_record(&t, &old, index++), DEDUP_FIRST);
    assert_int_equal(dedup_record(&t, &old, index++), DEDUP_REPEATED);
    for (uint64_t s = 1; s <= DEDUP_SESSIONS_MAX; s++, index++) {
        assert_int_equal(
            dedup_record(&t, &(struct dedup_tag){s, 1, 1, index - 1}, index),
            DEDUP_FIRST);
    }
    assert_int_equal(dedup_record(&t, &old, index++), DEDUP_TOO_LATE);
    assert_int_equal(
        dedup_record(&t, &(struct dedup_tag){1000, 2, 1, index - 1}, index),
        DEDUP_FIRST);
    dedup_release(&t);
}

/* A program with a state on disk has commands that its node applies again after
 * a restart. Until then, no snapshot is taken, because it would have an index
 * that does not belong to the state. */
TEST(test_no_snapshot_of_a_later_state)
{
    uint64_t last;
    uint64_t snapshot;

    begin(1, (struct sim_options){.n = 1, .turn_items = 1});
    start();
    for (int i = 0; i < 10; i++) {
        begin_request(&r.clients[0], 1);
        sim_run(&r.c, 1);
    }
    last = programs[1].state.last;
    programs[1].on_disk = programs[1].state;
    programs[1].has_disk = true;
    r.c.o.snapshot_count = 2;
    crash(1);
    start_member(1);
    snapshot = r.c.nodes[1].node->newest.index;
    while (r.c.nodes[1].node->newest.index == snapshot) {
        if (!sim_round(&r.c)) {
            tick(1);
        }
    }
    crash(1);
    programs[1].has_disk = false;
    start();
    sim_run(&r.c, 20);
    assert_int_equal(programs[1].state.last, last);
    end();
}

/* Send random requests until one is a write, which must succeed. */
static void write_now(uint64_t id)
{
    uint32_t n_old = r.n_commands;

    while (r.n_commands == n_old) {
        begin_request(&r.clients[0], id);
        sim_run(&r.c, 2);
    }
    assert_true(r.is_confirmed[r.n_commands]);
}

TEST(test_once_does_not_wait_for_a_member_that_has_never_connected)
{
    begin(1, (struct sim_options){.n = 3});
    r.is_once = true;
    start();
    stop(3);
    assert_int_equal(sim_elect(&r.c), 1);
    sim_run(&r.c, 20);
    while (r.n_commands == 0) {
        begin_request(&r.clients[0], 1);
        sim_run(&r.c, 2);
    }
    assert_true(r.is_confirmed[1]);
    end();
}

/* A crash leaves the state on disk ahead of the commit index. As leader, this
 * member cannot commit without a follower that needs a new snapshot. */
TEST(test_leader_with_a_later_state_sends_a_snapshot)
{
    begin(1, (struct sim_options){
                 .n = 3, .snapshot_count = 30, .catchup_entries = 1});
    start();
    assert_int_equal(sim_elect(&r.c), 1);
    stop(3);
    while (r.c.nodes[1].node->newest.index < 30) {
        write_now(1);
    }
    /* Add a member, so that the leader cannot send this snapshot. */
    r.changed = 4;
    while (r.changed != 0) {
        continue_change();
        sim_run(&r.c, 1);
    }
    write_now(1);
    programs[1].on_disk = programs[1].state;
    programs[1].has_disk = true;
    sim_crash(&r.c, 1, SIM_CRASH_DROP);
    /* The crash came before the witness had the commit index. */
    sim_vfs_cut(r.c.nodes[1].disk, "wal/lock", 0);
    stop(2);

    start_member(1);
    assert_true(r.c.nodes[1].node->applying.recovered < programs[1].state.last);
    start_member(3);
    sim_run(&r.c, 10 * SIM_ELECTION_TICKS);
    assert_int_equal(programs[3].state.last, programs[1].state.last);
    write_now(3);
    end();
}
