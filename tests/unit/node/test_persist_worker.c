/* Check which work on the disk is left to a worker thread, and what the node
 * does meanwhile. The disk is in memory, and the tests run the jobs of the
 * worker. */

#include "src/node/storage/peer_positions.h"
#include "tests/unit/node/storage.h"
#include "wal/sync_mark.h"

/* A worker that runs each job immediately. */
struct worker {
    int n_brief;
    int n_long;
};

static void run_now(void *ctx, bool brief, void (*work)(void *arg),
                    void (*done)(void *arg), void *arg)
{
    struct worker *w = ctx;

    w->n_brief += brief;
    w->n_long += !brief;
    work(arg);
    done(arg);
}

static struct raft_entry *make_long_entry(uint64_t index, size_t len)
{
    struct raft_entry *e = raft_entry_alloc(RAFT_ENTRY_NORMAL, len);

    memset(e->data, 'x', len);
    e->term = 1;
    e->index = index;
    return e;
}

/* A write of much data is done by another thread, because it takes longer than
 * its sync. */
TEST(test_worker_is_told_what_is_brief)
{
    static const struct {
        const char *name;
        size_t len; /* size of each of the two entries */
        bool brief;
    } cases[] = {
        {"small", 100, true},
        {"just so", 8 * 1024, true},
        {"large", 8 * 1024 + 1, false},
        {"begins a segment", 100, false},
        {"in the new segment", 100, true},
    };
    struct sim_vfs *disk = sim_vfs_new();
    struct worker worker = {0};
    struct persist_options o = {
        .fs = sim_vfs_base(disk),
        .wal_dir = "wal",
        .snap_dir = "snap",
        .segment_bytes = 32 * 1024,
        .worker = {.ctx = &worker, .run = run_now},
    };
    struct raftnode_recovered found;
    struct persist *st;
    struct errmsg em;

    assert_int_equal(persist_open(&o, &st, &found, &em), 0);
    for_each_row (i, cases) {
        struct raftnode_storage seam = persist_seam(st);
        struct raft_entries entries = {0};
        struct result r = {0};

        raft_entries_take(&entries, make_long_entry(2 * i + 1, cases[i].len));
        raft_entries_take(&entries, make_long_entry(2 * i + 2, cases[i].len));
        struct raftnode_write w = {
            .hard_state = {1, 1, 0},
            .entries = entries.items,
            .n_entries = entries.len,
            .must_sync = true,
        };
        worker = (struct worker){0};
        seam.submit(seam.ctx, &w, on_done, &r);
        assert_true(r.called);
        if (worker.n_brief != cases[i].brief ||
            worker.n_long == cases[i].brief) {
            fail_msg("%s", cases[i].name);
        }
        raft_entries_release(&entries);
    }
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* Time that passes between two calls of stepping_clock. */
static uint64_t step_ns;

static uint64_t stepping_clock(void)
{
    static uint64_t now_ns;

    now_ns += step_ns;
    return now_ns;
}

/* After a slow sync, the next ones are done by another thread, for longer
 * if it was slower. Writes without a sync do not reach the disk, so their
 * duration does not matter. */
TEST(test_slow_disk_is_left_to_another_thread)
{
    static const struct {
        bool must_sync;
        uint64_t step_ns;
        bool brief;
        unsigned n; /* number of such writes */
        size_t n_entries;
    } writes[] = {
        {true, 1000000, true, 1, 0},
        {true, 1000001, true, 1, 0},
        {true, 5000000, false, 1, 0},
        {false, 1, true, 1, 0},
        {true, 5000000, false, 1, 0},
        {false, 5000000, true, 1, 0},
        {true, 1000, false, 40, 0},
        {true, 1000000, true, 2, 0},
        {true, 30000000, true, 1, 0},
        {true, 1000, false, 290, 0},
        {true, 1000, true, 1, 0},
        /* One quick sync is enough for a single entry, up to lone_sync_ns. */
        {true, 9000000, true, 1, 1},
        {true, 1000, false, 1, 1},
        {true, 1000, true, 3, 1},
        {true, 1000, false, 1, 2},
        {true, 11000000, true, 1, 1},
        {true, 1000, false, 10, 1},
        {true, 1000, true, 1, 1},
    };
    struct sim_vfs *disk = sim_vfs_new();
    struct worker worker = {0};
    struct persist_options o = {
        .fs = sim_vfs_base(disk),
        .wal_dir = "wal",
        .snap_dir = "snap",
        .worker = {.ctx = &worker, .run = run_now},
        .now_ns = stepping_clock,
        .lone_sync_ns = 10000000,
    };
    struct raftnode_recovered found;
    struct raft_entries log = {0};
    struct persist *st;
    struct errmsg em;

    assert_int_equal(persist_open(&o, &st, &found, &em), 0);
    struct raftnode_storage seam = persist_seam(st);
    for (uint64_t i = 0, n = 0, term = 1; i < ARRAY_LEN(writes); term++) {
        size_t first = log.len;

        while (log.len < first + writes[i].n_entries) {
            raft_entries_take(&log, make_long_entry(log.len + 1, 10));
        }
        struct raftnode_write w = {
            .hard_state = {term, 1, 0},
            .entries = log.len > first ? log.items + first : NULL,
            .n_entries = log.len - first,
            .must_sync = writes[i].must_sync};
        struct result r = {0};

        step_ns = writes[i].step_ns;
        worker = (struct worker){0};
        seam.submit(seam.ctx, &w, on_done, &r);
        assert_int_equal(r.rc, 0);
        /* A HardState without a sync stays in memory. */
        assert_int_equal(worker.n_brief,
                         writes[i].must_sync && writes[i].brief);
        assert_int_equal(worker.n_long, !writes[i].brief);
        if (++n == writes[i].n) {
            n = 0;
            i++;
        }
    }
    raft_entries_release(&log);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

static struct {
    uint64_t n;
    uint64_t sum;
} events[NODE_SNAPSHOT_WRITTEN + 1];

static void count_event(void *ctx, enum node_event e, uint64_t value)
{
    (void)ctx;
    events[e].n++;
    events[e].sum += value;
}

TEST(test_times_of_syncs_and_snapshots)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct persist_options o = {
        .fs = sim_vfs_base(disk),
        .wal_dir = "wal",
        .snap_dir = "snap",
        .now_ns = stepping_clock,
        .observer = {NULL, count_event},
    };
    struct raftnode_recovered found;
    struct persist *st;
    struct errmsg em;

    memset(events, 0, sizeof(events));
    step_ns = 3000000;
    assert_int_equal(persist_open(&o, &st, &found, &em), 0);
    assert_int_equal(write_entries(st, 1, 10).rc, 0);
    assert_int_equal(save_snapshot(st, 8).rc, 0); /* syncs the log */
    assert_int_equal(compact(st), 0);             /* reports no event */
    assert_int_equal(events[NODE_WRITE_BEGINS].n, 2);
    assert_int_equal(events[NODE_WRITE_ENDS].n, 2);
    assert_int_equal(events[NODE_SYNCED].n, 2);
    assert_int_equal(events[NODE_SYNCED].sum, 6000000);
    assert_int_equal(events[NODE_SNAPSHOT_WRITTEN].n, 1);
    assert_int_equal(events[NODE_SNAPSHOT_WRITTEN].sum, 3000000);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* A worker that holds its job until the test calls run_held and done_held. */
struct held_worker {
    void (*work)(void *arg); /* NULL if the job is done or there is none */
    void (*done)(void *arg); /* NULL if there is no job */
    void *arg;
};

static void hold_job(void *ctx, bool brief, void (*work)(void *arg),
                     void (*done)(void *arg), void *arg)
{
    struct held_worker *w = ctx;

    (void)brief;
    assert_true(w->done == NULL); /* raftnode_worker has one job at a time */
    *w = (struct held_worker){work, done, arg};
}

static void run_held(struct held_worker *w)
{
    w->work(w->arg);
    w->work = NULL;
}

static void done_held(struct held_worker *w)
{
    void (*done)(void *arg) = w->done;

    assert_true(w->work == NULL);
    w->done = NULL;
    done(w->arg);
}

static const char *const log_path = "wal/0000000000000000-0000000000000000.wal";

static struct persist *open_with(struct sim_vfs *disk, struct held_worker *w,
                                 uint64_t (*clock)(void),
                                 struct raftnode_recovered *found)
{
    struct persist_options o = {
        .fs = sim_vfs_base(disk),
        .wal_dir = "wal",
        .snap_dir = "snap",
        .segment_bytes = 4096,
        .worker = {w, hold_job},
        .now_ns = clock,
    };
    struct persist *st;
    struct errmsg em = {{0}};

    assert_int_equal(persist_open(&o, &st, found, &em), 0);
    return st;
}

/* A tick must not repeat a write before the event loop has processed its
 * result. */
TEST(test_tick_between_the_end_of_a_write_and_its_completion)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct raftnode_recovered found;
    struct raftnode_write w = {.hard_state = {1, 1, 0}, .must_sync = true};
    struct result r = {0};
    struct persist *st = open_with(disk, &worker, NULL, &found);
    struct raftnode_storage seam = persist_seam(st);

    sim_vfs_move(disk, log_path, "elsewhere");
    seam.submit(seam.ctx, &w, on_done, &r);
    run_held(&worker);
    sim_vfs_move(disk, "elsewhere", log_path);
    (void)seam.is_in_place(seam.ctx); /* a tick */
    done_held(&worker);
    assert_false(r.called);
    /* The next tick finds the log, and the write is repeated. */
    (void)seam.is_in_place(seam.ctx);
    run_held(&worker);
    done_held(&worker);
    run_held(&worker);
    done_held(&worker);
    assert_true(r.called);
    assert_int_equal(r.rc, 0);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* A tick must not access the disk on the thread of the node, which would stand
 * still while the disk hangs. A write that is submitted during the check waits
 * for it, because only one thread may use the log. */
TEST(test_worker_checks_whether_the_log_is_missing)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct raftnode_recovered found;
    struct raftnode_write w = {.hard_state = {1, 1, 0}, .must_sync = true};
    struct result r = {0};
    struct persist *st = open_with(disk, &worker, NULL, &found);
    struct raftnode_storage seam = persist_seam(st);

    sim_vfs_move(disk, log_path, "elsewhere");
    assert_true(seam.is_in_place(seam.ctx)); /* begins a check */
    run_held(&worker);
    done_held(&worker);
    sim_vfs_move(disk, "elsewhere", log_path);
    assert_false(seam.is_in_place(seam.ctx)); /* begins a check */
    seam.submit(seam.ctx, &w, on_done, &r);
    run_held(&worker);
    done_held(&worker);
    assert_false(r.called);
    run_held(&worker);
    done_held(&worker);
    assert_true(r.called);
    assert_int_equal(r.rc, 0);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* Old log files are not deleted while a worker checks that the log exists. */
TEST(test_deletion_waits_for_the_check)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct raftnode_recovered found;
    struct result r = {0};
    struct persist *st = open_with(disk, &worker, NULL, &found);
    struct raftnode_storage seam = persist_seam(st);

    (void)seam.is_in_place(seam.ctx);
    seam.compact(seam.ctx, on_done, &r);
    assert_false(r.called);
    run_held(&worker);
    done_held(&worker);
    assert_true(r.called);
    assert_int_equal(r.rc, 0);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* An idle node rarely checks whether its log exists. While the log is missing,
 * the node checks at every tick. */
TEST(test_ticks_check_rarely)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct raftnode_recovered found;
    struct raftnode_write w = {.hard_state = {1, 1, 0}, .must_sync = true};
    struct result r = {0};

    step_ns = UINT64_C(6000000000);
    struct persist *st = open_with(disk, &worker, stepping_clock, &found);
    struct raftnode_storage seam = persist_seam(st);

    (void)seam.is_in_place(seam.ctx);
    run_held(&worker);
    step_ns = 1000;
    done_held(&worker);
    sim_vfs_move(disk, log_path, "elsewhere");
    assert_true(seam.is_in_place(seam.ctx));
    assert_true(worker.done == NULL);
    step_ns = UINT64_C(6000000000);
    assert_true(seam.is_in_place(seam.ctx));
    step_ns = 1000;
    run_held(&worker);
    done_held(&worker);
    seam.submit(seam.ctx, &w, on_done, &r);
    run_held(&worker);
    done_held(&worker);
    assert_false(r.called);
    assert_false(seam.is_in_place(seam.ctx));
    run_held(&worker);
    done_held(&worker);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* One record follows a series of writes, after a second. Writes do not wait for
 * it, and then the node is silent. */
TEST(test_sync_mark_follows_a_write)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct persist_options o = {.fs = sim_vfs_base(disk),
                                .wal_dir = "wal",
                                .snap_dir = "snap",
                                .sync_mark_worker = {&worker, hold_job},
                                .now_ns = stepping_clock};
    struct raftnode_write w = {.hard_state = {1, 1, 0}, .must_sync = true};
    struct raftnode_recovered found;
    struct result r = {0};
    struct sync_mark sync_mark;
    struct persist *st;

    step_ns = 1000;
    assert_int_equal(persist_open(&o, &st, &found, NULL), 0);
    struct raftnode_storage seam = persist_seam(st);

    seam.submit(seam.ctx, &w, on_done, &r);
    (void)seam.is_in_place(seam.ctx); /* a tick */
    assert_true(worker.done == NULL);
    step_ns = UINT64_C(1000000000);
    (void)seam.is_in_place(seam.ctx);
    assert_true(worker.done != NULL);

    r = (struct result){0};
    w.hard_state.term = 2;
    seam.submit(seam.ctx, &w, on_done, &r);
    assert_true(r.called);
    run_held(&worker);
    done_held(&worker);

    /* The second write needs a record too, which we repeat after a failure. */
    (void)seam.is_in_place(seam.ctx);
    sim_vfs_fail(disk, (struct sim_fault){.ops = SIM_CALL_WRITE, .rc = -EIO});
    run_held(&worker);
    done_held(&worker);
    (void)seam.is_in_place(seam.ctx);
    run_held(&worker);
    done_held(&worker);
    assert_int_equal(sync_mark_peek(o.fs, "wal", &sync_mark, NULL), 0);
    assert_true(sync_mark.exists);
    assert_int_equal(sim_vfs_unsynced(disk, NULL), 0);

    (void)seam.is_in_place(seam.ctx);
    assert_true(worker.done == NULL);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

/* The positions go to the same worker, so the log never waits for them. */
TEST(test_positions_are_saved_beside_the_log)
{
    struct sim_vfs *disk = sim_vfs_new();
    struct held_worker worker = {0};
    struct persist_options o = {.fs = sim_vfs_base(disk),
                                .wal_dir = "wal",
                                .snap_dir = "snap",
                                .sync_mark_worker = {&worker, hold_job}};
    struct hello_peers p = {.ids = {2}, .kept = {500}};
    struct raftnode_recovered found;
    struct persist *st;

    assert_int_equal(persist_open(&o, &st, &found, NULL), 0);
    struct raftnode_storage seam = persist_seam(st);

    seam.save_positions(seam.ctx, &p);
    (void)seam.is_in_place(seam.ctx); /* a tick */
    assert_false(vfs_exists(o.fs, "snap/" POSITIONS_NAME));

    /* We repeat the write after a failure, and are then silent. */
    sim_vfs_fail(disk, (struct sim_fault){.ops = SIM_CALL_WRITE, .rc = -EIO});
    run_held(&worker);
    done_held(&worker);
    assert_int_equal(positions_read(o.fs, "snap").kept[0], 0);
    (void)seam.is_in_place(seam.ctx);
    run_held(&worker);
    done_held(&worker);
    assert_int_equal(positions_read(o.fs, "snap").kept[0], 500);
    assert_int_equal(sim_vfs_unsynced(disk, NULL), 0);
    (void)seam.is_in_place(seam.ctx);
    assert_true(worker.done == NULL);
    close_storage(st, &found);
    sim_vfs_free(disk);
}

TEST(test_positions_of_release_9_are_read)
{
    static const uint8_t file[260] = {[7] = 2,  [14] = 0x01, 0xf4,
                                      [23] = 3, [31] = 7,    [256] = 0x35,
                                      0xc6,     0x31,        0x3e};
    struct hello_peers expected = {.ids = {2, 3}, .kept = {500, 7}};
    struct sim_vfs *disk = sim_vfs_new();

    assert_int_equal(vfs_make_dirs(sim_vfs_base(disk), "snap", NULL), 0);
    sim_vfs_put(disk, "snap/positions", (struct bytes){file, sizeof(file)});
    struct hello_peers found = positions_read(sim_vfs_base(disk), "snap");

    assert_memory_equal(&found, &expected, sizeof(expected));
    sim_vfs_free(disk);
}
