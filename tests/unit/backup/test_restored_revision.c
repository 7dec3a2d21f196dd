/* Goal: if a backup is restored several times, no revision of one restored
 * cluster occurs in another one, and all members agree. Method: clusters in one
 * process that all start from one backup, with random writes, crashes and
 * changes of the leader. */

#include "src/base/text.h"
#include "src/machine/state.h"
#include "src/node/state.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist.h"
#include "tests/lib/sim_cluster.h"
#include "tests/lib/sim_restore.h"
#include "tests/lib/test.h"

#define N_MEMBERS 3
#define N_LIVES   6

static uint64_t revision(struct sim_cluster *c, uint64_t id)
{
    return kvstore_revision(machine_store(c->nodes[id].node));
}

/* Run a cluster that was restored from the backup. Returns its last revision;
 * *first is that of its first write. */
static uint64_t live(struct kvstore *backup, uint64_t now, uint64_t *first)
{
    struct sim_cluster *c =
        CLUSTER(.n = N_MEMBERS, .level = 3, .is_stopped = true,
                .snapshot_count = 20, .seed = now);
    uint64_t note;

    for (uint64_t id = 1; id <= N_MEMBERS; id++) {
        sim_restore(&c->nodes[id], &(struct sim_backup){backup, 50, 5, 1},
                    N_MEMBERS, now);
        sim_start_now(c, id, false);
    }
    uint64_t leader = sim_elect(c);
    assert_int_not_equal(leader, 0);
    assert_int_equal(sim_put_now(c, sim_other(leader), "/first", "1"), 0);
    *first = revision(c, leader);
    assert_true(kvstore_compacted(machine_store(c->nodes[leader].node)) >= now);
    for (uint64_t i = rng_below(&c->rng, 40); i > 0; i--) {
        uint64_t id = 1 + rng_below(&c->rng, N_MEMBERS);

        if (rng_below(&c->rng, 8) == 0) {
            sim_crash(c, id, SIM_CRASH_DROP);
            sim_start_now(c, id, false);
            assert_int_not_equal(sim_elect(c), 0);
        }
        assert_int_equal(sim_put_now(c, id, "/k", "v"), 0);
    }
    sim_run(c, 20);
    sim_expect_equal_maps(c);
    for (uint64_t id = 1; id <= N_MEMBERS; id++) {
        assert_int_equal(revision(c, id), revision(c, 1));
        assert_int_equal(note_read(sim_vfs_base(c->nodes[id].disk), "snap",
                                   NOTE_RESTORED, &note, NULL),
                         0);
        assert_int_equal(note, 0);
    }
    return revision(c, 1);
}

TEST(test_no_revision_comes_again)
{
    struct kvstore *backup = kvstore_new(0);
    uint64_t now = UINT64_C(1790000000000000);
    uint64_t last = 0;

    kvstore_begin_revisions(backup);
    (void)kvstore_set(backup, text_bytes("/color"), text_bytes("blue"));
    for (int i = 0; i < N_LIVES; i++) {
        uint64_t first;
        uint64_t end = live(backup, now, &first);

        assert_true(first > last);
        last = end;
        now += 1000; /* 1 ms later */
    }
    kvstore_free(backup);
}

/* Return the first revision that a restored cluster of one member writes. */
static uint64_t begin(struct kvstore *backup, uint64_t clock, uint64_t chance)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .is_stopped = true);

    sim_restore(&c->nodes[1], &(struct sim_backup){backup, 50, 5, 1}, 1, clock);
    sim_start_now(c, 1, false);
    machine_of(c->nodes[1].node)->chance = chance;
    assert_int_equal(sim_elect(c), 1);
    assert_int_equal(sim_put_now(c, 1, "/k", "v"), 0);
    return revision(c, 1);
}

/* `lock` waits for 15 s after a restore. So that is the earliest time at which
 * a job can have got a fence, before somebody restores again. */
TEST(test_revisions_rise_if_a_job_ran_between_two_restores)
{
    const uint64_t now = UINT64_C(1790000000000000);
    struct kvstore *backup = kvstore_new(0);

    kvstore_begin_revisions(backup);
    assert_true(begin(backup, now, UINT64_MAX) <
                begin(backup, now + 15000000, 0));
    kvstore_free(backup);
}

/* The clock shows the same time at each restore. */
TEST(test_no_revision_comes_again_with_a_wrong_clock)
{
    static const uint64_t clocks[] = {
        1,                          /* stuck at the beginning of 1970 */
        UINT64_C(40000000),         /* 40 s after that */
        (uint64_t)-5,               /* before 1970 */
        UINT64_C(946684800000000),  /* 2000 */
        UINT64_C(1790000000000000), /* plausible */
        UINT64_C(4099999999000000), /* in 2099 */
        UINT64_C(9000000000000000), /* 2255 */
        UINT64_C(1) << 63,
    };
    /* The second revision is a time in the future, in microseconds since
     * 1970. */
    static const uint64_t revisions[] = {3, UINT64_C(4000000000000000)};
    struct rng rng;

    rng_seed(&rng, 1);
    for_each_row (i, clocks) {
        for_each_row (k, revisions) {
            struct kvstore *backup = kvstore_new(0);

            kvstore_begin_revisions(backup);
            kvstore_go_on_at(backup, revisions[k]);
            uint64_t a = begin(backup, clocks[i], rng_next(&rng));
            uint64_t b = begin(backup, clocks[i], rng_next(&rng));
            assert_true(min_u64(a, b) > revisions[k]);
            assert_true(max_u64(a, b) < UINT64_C(1) << 53);
            assert_true(max_u64(a, b) - min_u64(a, b) > 10000);
            kvstore_free(backup);
        }
    }
}

/* A member starts after the log was compacted, and gets a snapshot. When it
 * leads later, the revisions must continue without a gap, so that watches
 * continue, too. */
TEST(test_last_member_gets_a_snapshot)
{
    struct kvstore *backup = kvstore_new(0);
    uint64_t now = UINT64_C(1790000000000000);
    struct sim_cluster *c = CLUSTER(.n = N_MEMBERS, .level = 3,
                                    .is_stopped = true, .snapshot_count = 5);

    kvstore_begin_revisions(backup);
    for (uint64_t id = 1; id <= N_MEMBERS; id++) {
        sim_restore(&c->nodes[id], &(struct sim_backup){backup, 50, 5, 1},
                    N_MEMBERS, now + id * 1000000);
    }
    kvstore_free(backup);
    sim_start_now(c, 1, false);
    sim_start_now(c, 2, false);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(sim_put_now(c, 1, "/k", "v"), 0);
    }
    sim_start_now(c, 3, false);
    sim_run(c, 50);
    assert_true(c->nodes[3].node->newest.index > 50);
    uint64_t before = revision(c, 3);
    assert_true(raftnode_hand_over_to(c->nodes[sim_elect(c)].node, 3));
    sim_run(c, 5);
    assert_int_equal(sim_elect(c), 3);
    assert_int_equal(sim_put_now(c, 3, "/k", "v"), 0);
    assert_int_equal(revision(c, 3), before + 1);
    sim_expect_equal_maps(c);
}

/* After an interrupted restore, the node must not start an empty cluster. */
TEST(test_interrupted_command)
{
    struct sim_cluster *c = CLUSTER(.n = 1, .level = 3, .is_stopped = true);
    struct raftnode_recovered found;
    struct errmsg em;

    assert_int_equal(sim_node_open(&c->nodes[1], 65536, &found, &em), 0);
    raftnode_recovered_release(&found);
    struct raftnode_storage seam = persist_seam(c->nodes[1].storage);
    assert_int_equal(seam.set_note(seam.ctx, NOTE_RESTORED, 7, &em), 0);
    sim_node_close(&c->nodes[1]);
    assert_int_equal(sim_start(c, 1, false, &em), ERR_INVALID);
    assert_contains(em.text, "interrupted");
}

/* --- watches --- */

static bool ignore(void *arg, const struct watch_event *e)
{
    (void)arg;
    (void)e;
    return true;
}

static size_t n_told;

static void go_on(struct watcher *w)
{
    n_told += watcher_is_lost(w);
    (void)watcher_take(w, 100, ignore, NULL);
}

/* A watch from a revision before the restore reports lost changes. */
TEST(test_watch_from_an_old_revision)
{
    static const struct watch_owner owner = {go_on, NULL};
    struct kvstore *store = kvstore_new(0);
    struct watch_hub hub;
    struct watcher w;

    kvstore_begin_revisions(store);
    watch_hub_init(&hub, store);
    watcher_start_prefix(&w, &hub, &owner, text_bytes("/"), 1000);
    (void)watch_hub_turn(&hub, 0);
    assert_int_equal(n_told, 0);
    kvstore_go_on_at(store, 2000);
    (void)kvstore_set(store, text_bytes("/color"),
                      text_bytes("red")); /* before go_on is called */
    (void)watch_hub_turn(&hub, 0);
    assert_int_equal(n_told, 1);
    watcher_stop(&w);
    watch_hub_release(&hub);
    kvstore_free(store);
}
