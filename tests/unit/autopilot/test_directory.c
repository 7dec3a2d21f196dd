/* Goal: a data directory is recognised for what it holds, and no crash leaves
 * it empty, half new, or without its old files. Method: a disk in memory, on
 * which each operation is interrupted at each of its calls. */

#include "src/autopilot/directory.h"

#include <errno.h>

#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/gob.h"
#include "src/kv/kvstore.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist.h"
#include "src/autopilot/history_compare.h"
#include "src/autopilot/members_flag.h"
#include "src/autopilot/archive_search.h"
#include "tests/lib/archive_rig.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define HOUR_US (UINT64_C(3600) * 1000000)
#define SEGMENT 8192
#define OWN_URL "http://db2:1"
#define assert_ok(call)                                                        \
    do {                                                                       \
        if ((call) < 0) {                                                      \
            fail_msg("%s", em.text);                                           \
        }                                                                      \
    } while (0)

static const struct cluster_identity ours = {.id = {1, [15] = 2}};
static const struct cluster_identity other = {.id = {3, [15] = 4}};

static struct sim_vfs *disk;
static struct seat_dir d;
static struct errmsg em;
static uint64_t now;
static const char *wal_dir;
static struct vfs *archive_fs;
static struct archive_search search; /* result of search_archive */

static uint64_t read_clock(void *ctx)
{
    (void)ctx;
    return now;
}

static int reopen(void)
{
    static uint64_t seed;

    seat_dir_close(&d);
    return seat_dir_open(&d,
                         &(struct seat_dir_config){.fs = sim_vfs_base(disk),
                                                   .archive_fs = archive_fs,
                                                   .data_dir = "d",
                                                   .wal_dir = wal_dir,
                                                   .segment_bytes = SEGMENT,
                                                   .seed = seed += 100,
                                                   .now_us = read_clock},
                         &em);
}

static void set_up(void **state)
{
    disk = sim_vfs_new();
    now = (uint64_t)RIG_BEGIN * 1000000;
    wal_dir = "d";
    archive_fs = NULL;
    assert_ok(reopen());
}

static void tear_down(void **state)
{
    archive_search_release(&search);
    seat_dir_close(&d);
    sim_vfs_free(disk);
    archive_rig_end();
}

FIXTURE(set_up, tear_down);

static bool exists(const char *path)
{
    return vfs_exists(sim_vfs_base(disk), path);
}

static int take_seat(uint64_t id, const struct cluster_identity *cluster)
{
    struct raftnode_peer members[] = {{1, "http://db1:1"}, {id, OWN_URL}};

    return seat_dir_begin(&d, id, cluster, members, 2, &em);
}

static void on_written(void *arg, int rc, bool fatal, const struct errmsg *why)
{
    assert_int_equal(rc, 0);
}

/* Open the files as a node does, and write `w` unless it is NULL. */
static void start_node(const struct raftnode_write *w)
{
    struct persist_options o = {.fs = sim_vfs_base(disk),
                                .wal_dir = d.log_dir,
                                .snap_dir = d.snap_dir,
                                .id = d.id,
                                .segment_bytes = SEGMENT};
    struct raftnode_recovered found;
    struct persist *p;

    assert_int_equal(d.state, SEAT_DIR_USABLE);
    assert_ok(persist_open(&o, &p, &found, &em));
    if (w != NULL) {
        persist_seam(p).submit(persist_seam(p).ctx, w, on_written, NULL);
    }
    raftnode_recovered_release(&found);
    assert_ok(persist_close(p, &em));
}

/* Create member 2 of 3 without a seat, as with --cluster. Its only key is in an
 * entry that is not known to be committed. */
static void make_old_member(void)
{
    char log[] = "d/raftexample-2";
    char snap[] = "d/raftexample-2-snap";
    struct raftnode_peer members[] = {
        {1, "http://db1:1"}, {2, OWN_URL}, {3, "http://db3:1"}};
    struct options o = {.id = 2,
                        .cluster = members,
                        .n_cluster = 3,
                        .wal_dir = log,
                        .snap_dir = snap};
    struct new_cluster c = {.store = kvstore_new(0),
                            .index = 5,
                            .term = 1,
                            .fs = sim_vfs_base(disk),
                            .segment_bytes = SEGMENT,
                            .now_us = now};
    uint8_t gob[256];
    uint8_t *end = gob_encode(
        &(struct kv_command){.key = text_bytes("k"), .value = text_bytes("v")},
        gob);
    struct raft_entry *e = raft_entry_new(
        RAFT_ENTRY_NORMAL, (struct bytes){gob, (size_t)(end - gob)});

    log[0] = wal_dir[0];
    assert_ok(new_cluster_replace(&c, &o, NULL, &em));
    assert_ok(reopen());
    e->index = 6;
    e->term = 1;
    start_node(&(struct raftnode_write){
        .entries = &e, .n_entries = 1, .must_sync = true});
    raft_entry_unref(e);
    kvstore_free(c.store);
}

/* Run `change` on copies of the disk, and end it at each of its calls with each
 * kind of crash. Then open the directory again, and call `check`. */
static void crash_everywhere(int (*change)(void), void (*check)(void))
{
    struct sim_vfs *before = disk;
    bool has_failed = true;
    struct rng rng;
    uint64_t k;

    rng_seed(&rng, 1);
    for (k = 1; has_failed; k++) {
        for (int mode = SIM_CRASH_DROP; mode <= SIM_CRASH_SECTORS; mode++) {
            seat_dir_close(&d);
            disk = sim_vfs_clone(before);
            assert_ok(reopen());
            sim_vfs_fail(disk, (struct sim_fault){.ops = SIM_CALLS_CHANGE,
                                                  .after = k - 1,
                                                  .rc = -EIO,
                                                  .forever = true});
            int rc = change();
            has_failed = sim_vfs_has_failed(disk);
            assert_true(has_failed || rc == 0);
            sim_vfs_crash(disk, (enum sim_crash_mode)mode, &rng);
            assert_ok(reopen());
            assert_true(has_failed || d.state == SEAT_DIR_USABLE);
            check();
            seat_dir_close(&d);
            sim_vfs_free(disk);
        }
    }
    disk = before;
    assert_true(k > 10);
}

/* --- what a directory holds --- */

TEST(test_seat_and_members_survive_a_restart)
{
    char url[ADDR_URL_MAX];

    assert_false(seat_dir_read_url(sim_vfs_base(disk), "d", url));
    assert_int_equal(d.state, SEAT_DIR_EMPTY);
    assert_ok(take_seat(12, &ours));
    start_node(NULL);
    assert_ok(reopen());
    assert_int_equal(d.id, 12);
    assert_string_equal(d.url, OWN_URL);
    assert_true(cluster_identity_same_id(&d.cluster, &ours));
    assert_int_equal(d.n_members, 2);
    assert_int_equal(d.members[1].id, 12);
    assert_string_equal(d.members[0].url, "http://db1:1");
    assert_false(exists("d/aside"));

    assert_ok(seat_dir_set_url(&d, "http://a:1", &em)); /* a shorter note */
    assert_true(seat_dir_read_url(sim_vfs_base(disk), "d", url));
    assert_string_equal(url, "http://a:1");
    assert_true(cluster_identity_same_id(&d.cluster, &ours));
}

TEST(test_directory_of_other_flags_is_usable)
{
    make_old_member();
    assert_int_equal(d.id, 2);
    assert_string_equal(d.url, "");
    assert_int_equal(d.n_members, 0);
    assert_true(cluster_identity_has_id(&d.cluster));
}

TEST(test_damaged_note_counts_as_absent)
{
    assert_ok(take_seat(2, &ours));
    for (int64_t i = 0; i < sim_vfs_size(disk, "d/raftexample-2-snap/seat") - 1;
         i++) {
        sim_vfs_flip(disk, "d/raftexample-2-snap/seat", (uint64_t)i, 1);
        assert_ok(reopen());
        assert_int_equal(d.state, SEAT_DIR_USABLE);
        assert_string_equal(d.url, "");
        assert_int_equal(d.n_members, 0);
        sim_vfs_flip(disk, "d/raftexample-2-snap/seat", (uint64_t)i, 1);
    }
}

TEST(test_missing_half_is_damage_until_it_returns)
{
    const char *halves[] = {"d/raftexample-2", "d/raftexample-2-snap"};

    make_old_member();
    for (size_t i = 0; i < 2; i++) {
        sim_vfs_move(disk, halves[i], "away");
        assert_ok(reopen());
        assert_int_equal(d.state, SEAT_DIR_DAMAGED);
        assert_true(cluster_identity_has_id(&d.cluster));
        assert_ok(vfs_mkdir(sim_vfs_base(disk), halves[i]));
        assert_ok(reopen());
        assert_int_equal(d.state, SEAT_DIR_DAMAGED);
        assert_ok(vfs_rmdir(sim_vfs_base(disk), halves[i]));
        sim_vfs_move(disk, "away", halves[i]);
        assert_ok(reopen());
        start_node(NULL);
    }
}

/* The process then waits, so that its container can run the next restore. */
TEST(test_interrupted_restore_counts_as_damage)
{
    assert_ok(take_seat(2, &ours));
    assert_ok(
        note_write(sim_vfs_base(disk), d.snap_dir, NOTE_RESTORED, 1, &em));
    assert_ok(reopen());
    assert_int_equal(d.state, SEAT_DIR_DAMAGED);
    assert_contains(d.damage.text, "interrupted");
    make_old_member(); /* restores, and starts */
}

/* Open copies of the disk, and let each call fail once. That may end the
 * process, but must not give another state than `want`. */
static void expect_despite_errors(enum seat_dir_state want)
{
    struct sim_vfs *before = disk;
    bool has_failed = true;

    seat_dir_close(&d);
    for (uint64_t k = 1; has_failed; k++) {
        disk = sim_vfs_clone(before);
        sim_vfs_fail_once(disk, k, -EIO);
        int rc = reopen();

        has_failed = sim_vfs_has_failed(disk);
        if (rc < 0 ? !has_failed : d.state != want) {
            fail_msg("call %" PRIu64 " gives the state %d", k, (int)d.state);
        }
        seat_dir_close(&d);
        sim_vfs_free(disk);
    }
    disk = before;
}

TEST(test_read_error_does_not_invent_old_files)
{
    expect_despite_errors(SEAT_DIR_EMPTY);
}

TEST(test_read_error_does_not_invent_damage)
{
    assert_ok(take_seat(2, &ours));
    expect_despite_errors(SEAT_DIR_USABLE);
    sim_vfs_move(disk, "d/raftexample-2-snap", "d/raftexample-new-snap");
    expect_despite_errors(SEAT_DIR_USABLE);
}

TEST(test_read_error_does_not_hide_damage)
{
    make_old_member();
    assert_ok(seat_dir_mark_set_back(&d, "it was set back", &em));
    expect_despite_errors(SEAT_DIR_DAMAGED);
}

TEST(test_bad_sector_is_damage_unless_a_volume_fails)
{
    wal_dir = "w";
    assert_ok(reopen());
    make_old_member();
    assert_ok(seat_dir_set_url(&d, OWN_URL, &em));
    sim_vfs_make_unreadable(disk, "d/raftexample-2-snap/seat");
    uint32_t before = sim_vfs_hash(disk, "");

    for (uint64_t n = 0; n < 4; n++) { /* two volumes, after two reads */
        sim_vfs_fail(disk, (struct sim_fault){
                               .ops = SIM_CALL_SYNC, .after = n, .rc = -EIO});
        assert_int_equal(reopen(), -EIO);
        assert_contains(em.text, "raftexample-2-snap/seat");
    }
    assert_ok(reopen());
    assert_int_equal(d.state, SEAT_DIR_DAMAGED);
    assert_contains(d.damage.text, "raftexample-2-snap/seat");
    assert_true(cluster_identity_has_id(&d.cluster));
    assert_int_equal(sim_vfs_hash(disk, ""), before);
}

TEST(test_shared_directory_is_refused)
{
    struct seat_dir second;

    assert_int_equal(seat_dir_open(&second, &d.cfg, &em), ERR_LOCKED);
    seat_dir_close(&second);
    make_old_member();
    sim_vfs_put(disk, "d/raftexample-3-snap/member", text_bytes("3\n"));
    assert_int_equal(reopen(), ERR_INVALID);
    assert_non_null(strstr(em.text, "members 2 and 3"));
    assert_int_equal(take_seat(4, &ours), ERR_INVALID);
    assert_false(exists("d/aside"));
}

/* Commands find the node by these locks. */
TEST(test_volume_that_is_mounted_later_is_locked)
{
    struct seat_dir second;

    sim_vfs_move(disk, "d", "hidden");
    assert_ok(seat_dir_inspect(&d, &em));
    assert_ok(vfs_mkdir(sim_vfs_base(disk), "d"));
    assert_ok(seat_dir_inspect(&d, &em));
    assert_true(exists("d/" DATA_DIR_RESTORE_LOCK));
    assert_int_equal(seat_dir_open(&second, &d.cfg, &em), ERR_LOCKED);
    seat_dir_close(&second);
}

TEST(test_log_of_another_member_is_refused)
{
    make_old_member();
    sim_vfs_put(disk, "w/raftexample-1/member", text_bytes("1\n"));
    wal_dir = "w";
    assert_int_equal(reopen(), ERR_INVALID);
    assert_contains(em.text, "w has the log of member 1, but d is of member 2");
}

/* --- new content --- */

static int found(void)
{
    return seat_dir_begin(&d, 1, &(struct cluster_identity){0},
                          &(struct raftnode_peer){1, OWN_URL}, 1, &em);
}

static void check_founder(void)
{
    if (d.state == SEAT_DIR_EMPTY) {
        assert_ok(found());
    }
    assert_int_equal(d.n_members, 1);
    start_node(NULL);
}

TEST(test_crash_cannot_block_a_founding)
{
    crash_everywhere(found, check_founder);
}

TEST(test_founder_leaves_data_that_has_appeared)
{
    make_old_member();
    assert_int_equal(found(), -EEXIST);
    assert_int_equal(d.id, 2);
}

static int take_4(void)
{
    return take_seat(4, &ours);
}

static void check_replaced(void)
{
    assert_int_not_equal(d.state, SEAT_DIR_EMPTY);
    assert_int_not_equal(d.state, SEAT_DIR_WORN);
    if (d.id != 4) {
        assert_int_equal(d.state, SEAT_DIR_DAMAGED);
        assert_ok(take_seat(5, &ours));
    }
    assert_int_equal(d.n_members, 2);
    start_node(NULL);
    assert_true(exists(wal_dir[0] == 'd' ? "d/aside/raftexample-3/lock"
                                         : "w/aside/raftexample-3/lock"));
    assert_true(exists("d/aside/raftexample-3-snap/seat"));
    assert_false(exists("d/aside/raftexample-2") ||
                 exists("w/aside/raftexample-2") ||
                 exists("d/aside/raftexample-2-snap"));
}

static void damage_twice(void)
{
    for (uint64_t id = 2; id <= 3; id++) {
        assert_ok(take_seat(id, &ours));
        assert_ok(seat_dir_mark_set_back(&d, "a bad record", &em));
        assert_int_equal(d.state, SEAT_DIR_DAMAGED);
        assert_string_equal(d.damage.text, "a bad record");
        now += HOUR_US;
    }
}

TEST(test_damage_is_set_aside_across_crashes)
{
    damage_twice();
    crash_everywhere(take_4, check_replaced);
}

TEST(test_log_is_set_aside_on_its_own_volume)
{
    wal_dir = "w";
    assert_ok(reopen());
    damage_twice();
    crash_everywhere(take_4, check_replaced);
}

TEST(test_error_after_a_crash_keeps_the_log_that_is_aside)
{
    struct sim_vfs *before = disk;
    bool has_failed = true;

    damage_twice();
    sim_vfs_move(disk, "d/raftexample-3", "d/aside/raftexample-3");
    seat_dir_close(&d);
    for (uint64_t k = 1; has_failed; k++) {
        disk = sim_vfs_clone(before);
        assert_ok(reopen());
        sim_vfs_fail_once(disk, k, -EIO);
        int rc = take_4();

        has_failed = sim_vfs_has_failed(disk);
        assert_true(has_failed || rc == 0);
        assert_true(sim_vfs_size(disk, "d/aside/raftexample-3/lock") >= 0);
        seat_dir_close(&d);
        sim_vfs_free(disk);
    }
    disk = before;
}

static void check_one_member(void)
{
    if (d.id != 4) {
        assert_ok(take_seat(5, &ours));
    }
    start_node(NULL);
}

TEST(test_log_from_before_wal_dir_is_set_aside)
{
    make_old_member();
    wal_dir = "w";
    assert_ok(reopen());
    crash_everywhere(take_4, check_one_member);
    assert_ok(reopen());
    assert_ok(take_4());
    assert_true(exists("d/before-recover/raftexample-2/lock"));
}

TEST(test_third_damage_in_a_day_waits)
{
    damage_twice();
    assert_ok(take_4());
    assert_ok(seat_dir_mark_set_back(&d, "again", &em));
    assert_int_equal(d.state, SEAT_DIR_WORN);
    now += 24 * HOUR_US;
    assert_ok(reopen());
    assert_int_equal(d.state, SEAT_DIR_DAMAGED);
    now -= 24 * HOUR_US;
    sim_vfs_move(disk, "d/aside", "deleted");
    assert_ok(seat_dir_inspect(&d, &em));
    assert_int_equal(d.state, SEAT_DIR_DAMAGED);
}

TEST(test_outdated_directories_are_no_damage)
{
    for (uint64_t id = 2; id <= 5; id++) {
        assert_ok(take_seat(id, &ours));
    }
    assert_ok(seat_dir_mark_set_back(&d, "the first", &em));
    assert_int_equal(d.state, SEAT_DIR_DAMAGED);
}

TEST(test_old_files_yield_to_the_new_data)
{
    assert_ok(take_seat(2, &ours));
    sim_vfs_set_capacity(disk, sim_vfs_used(disk) + SEGMENT / 2);
    assert_ok(seat_dir_mark_set_back(&d, "a bad record", &em));
    assert_ok(take_seat(3, &ours));
    start_node(NULL);
    assert_false(exists("d/aside/raftexample-2"));
}

static int take_4_of_other(void)
{
    return take_seat(4, &other);
}

static void check_kept(void)
{
    assert_int_not_equal(d.state, SEAT_DIR_EMPTY);
    assert_ok(take_seat(5, &other));
    assert_ok(take_seat(6, &other));
    assert_true(exists("d/before-recover/raftexample-2/member"));
    assert_true(exists("d/before-recover/raftexample-2-snap/member"));
}

TEST(test_files_of_the_parent_are_never_deleted)
{
    make_old_member();
    crash_everywhere(take_4_of_other, check_kept);
}

/* --- recover --in-place --- */

static struct cluster_identity parent;
static char parent_note[200];

static struct offline_state before_recovery;

static int recover(void)
{
    return seat_dir_recover(&d, d.url, NULL, 0, &em);
}

static struct seat_report report_of(const struct offline_state *s)
{
    return (struct seat_report){.cluster = s->identity,
                                .commit = s->index,
                                .revision = kvstore_revision(s->store),
                                .lineage = s->lineage};
}

/* However often a crash has made us repeat the recovery, the other members of
 * the old cluster must see that they can join the new one. */
static void check_recovered_lineage(const struct offline_state *s)
{
    struct seat_report child = report_of(s);
    struct seat_report former = report_of(&before_recovery);

    assert_int_equal(lineage_last(&s->lineage)->kind, EPOCH_RECOVERY);
    assert_int_equal(s->lineage.n_parents, 1);
    assert_int_equal(s->lineage.parents[0].revision, former.revision);
    assert_true(s->lineage.parents[0].is_recovered);
    assert_true(report_was_recovered(&child, &former));
    assert_true(report_was_chosen(&child, &former));
    assert_true(report_may_yield(&former, &child));
    assert_int_equal(report_own_writes(&child, &former).n, 0);
    assert_int_equal(report_own_writes(&former, &child).n, 0);
}

static void read_parent_note(char out[sizeof(parent_note)])
{
    assert_true(note_read_text(sim_vfs_base(disk),
                               "d/raftexample-2-snap/archive.json", out,
                               sizeof(parent_note)) > 0);
}

static void check_recovered(void)
{
    struct offline_state s;

    start_node(NULL);
    assert_ok(offline_read(sim_vfs_base(disk), NULL, d.log_dir, d.snap_dir,
                           true, &s, &em));
    assert_int_equal(kvstore_len(s.store), 1);
    assert_true(cluster_identity_same_id(&s.identity, &d.cluster));
    if (cluster_identity_same_id(&s.identity, &parent)) {
        assert_int_equal(roster_size(&s.roster), 3);
    } else {
        char note[sizeof(parent_note)];

        read_parent_note(note);
        assert_string_equal(note, parent_note);
        assert_true(seat_is_parent(&parent, &s.identity));
        assert_false(seat_is_parent(&s.identity, &parent));
        assert_int_equal(roster_size(&s.roster), 1);
        assert_string_equal(roster_url(&s.roster, 2), OWN_URL);
        assert_true(roster_was_removed(&s.roster, 3));
        check_recovered_lineage(&s);
    }
    offline_state_release(&s);
}

TEST(test_recovery_is_all_or_nothing)
{
    make_old_member();
    assert_ok(seat_dir_set_url(&d, OWN_URL, &em));
    parent = d.cluster;
    assert_ok(offline_read(sim_vfs_base(disk), NULL, d.log_dir, d.snap_dir,
                           true, &before_recovery, &em));
    struct sim_vfs *before = sim_vfs_clone(disk);

    assert_ok(recover());
    assert_true(seat_is_parent(&parent, &d.cluster));
    read_parent_note(parent_note);
    seat_dir_close(&d);
    sim_vfs_free(disk);
    disk = before;
    crash_everywhere(recover, check_recovered);
    offline_state_release(&before_recovery);
}

TEST(test_member_without_entries_is_not_recovered)
{
    assert_ok(take_4());
    uint32_t before = sim_vfs_hash(disk, "d");
    assert_int_equal(recover(), ERR_INVALID);
    assert_int_equal(sim_vfs_hash(disk, "d"), before);
}

TEST(test_request_counts_only_while_its_command_waits)
{
    struct vfs_file *file;
    struct vfs_file *lock;
    char answer[8] = "";

    assert_int_equal(seat_dir_request(&d), SEAT_RECOVER_NONE);
    assert_ok(vfs_open(sim_vfs_base(disk), "d/seat.recover",
                       VFS_READ | VFS_WRITE, &file));
    assert_ok(vfs_pwrite(file, "!", 1, 0));
    assert_int_equal(seat_dir_request(&d), SEAT_RECOVER_NONE);
    assert_ok(vfs_open(sim_vfs_base(disk), "d/seat.command", VFS_WRITE, &lock));
    assert_ok(vfs_lock(lock));
    assert_int_equal(seat_dir_request(&d), SEAT_RECOVER_FORCED);
    seat_dir_answer(&d, false, "no");
    assert_int_equal(seat_dir_request(&d), SEAT_RECOVER_NONE);
    assert_int_equal(vfs_pread(file, answer, 7, 0), 3);
    assert_string_equal(answer, "-no");
    (void)vfs_close(file);
    (void)vfs_close(lock);
}

/* --- --if-empty --- */

static struct seat_list members;
static struct archive_rig *rig;
static size_t n_archived;

static void make_archive(void)
{
    struct archive_state s;

    rig = archive_rig_begin(1, 0);
    for (int i = 0; i < 8; i++) {
        archive_rig_second(rig, i < 3 ? 5 : 0);
    }
    archive_fs = sim_vfs_base(rig->disk);
    assert_ok(archive_read(
        &(struct archive_query){.fs = archive_fs, .dir = "archive"}, &s, &em));
    n_archived = kvstore_len(s.store);
    assert_true(n_archived > 0);
    archive_state_release(&s);
    assert_ok(reopen());
}

/* Look for an archived cluster of this node and, if `id` is 1, of the archived
 * member. */
static enum archive_search_result search_archive(const char *archive,
                                                 uint64_t id, bool needs_state)
{
    char url[64];
    char text[200];

    sim_node_url(id, url);
    (void)snprintf(text, sizeof(text), "a=%s,b=%s", OWN_URL, url);
    assert_ok(seat_list_parse(text, &members, &em));
    archive_search_release(&search);
    search = (struct archive_search){archive_fs, archive,
                                     NULL,       &members,
                                     OWN_URL,    .needs_state = needs_state};
    archive_search_run(&search);
    seat_list_release(&members);
    return search.result;
}

static int restore(void)
{
    assert_int_equal(search_archive("archive", 1, true), ARCHIVE_SEARCH_FOUND);
    int rc = seat_dir_restore(&d, OWN_URL, &search.state, &em);

    archive_state_release(&search.state);
    return rc;
}

static void check_restored(void)
{
    struct offline_state s;

    if (d.state == SEAT_DIR_EMPTY) {
        assert_ok(restore());
    }
    start_node(NULL);
    assert_ok(offline_read(sim_vfs_base(disk), NULL, d.log_dir, d.snap_dir,
                           false, &s, &em));
    assert_int_equal(kvstore_len(s.store), n_archived);
    assert_int_equal(s.lineage.n_epochs, 1);
    assert_int_equal(s.lineage.epochs[0].kind, EPOCH_RESTORE);
    assert_true(s.lineage.has_earlier_writes);
    assert_int_equal(s.lineage.n_parents, 1);
    offline_state_release(&s);
}

TEST(test_archive_is_restored_across_crashes)
{
    make_archive();
    assert_int_equal(search_archive("archive", 1, false), ARCHIVE_SEARCH_FOUND);
    crash_everywhere(restore, check_restored);
}

TEST(test_archive_of_other_members_is_ignored)
{
    make_archive();
    assert_int_equal(search_archive("archive", 7, false), ARCHIVE_SEARCH_NONE);
    assert_int_equal(search_archive("missing", 1, false), ARCHIVE_SEARCH_NONE);
    assert_int_equal(search_archive("archive", 7, true),
                     ARCHIVE_SEARCH_UNUSABLE);
}

TEST(test_unreadable_archive_prevents_a_founding)
{
    make_archive();
    sim_vfs_fail_from(rig->disk, 1, -EIO);
    assert_int_equal(search_archive("archive", 7, false),
                     ARCHIVE_SEARCH_UNKNOWN);
    assert_int_equal(search_archive("archive", 1, true),
                     ARCHIVE_SEARCH_UNUSABLE);
    sim_vfs_heal(rig->disk);
}

static void make_damaged_archive(void)
{
    struct catalog all;

    make_archive();
    assert_ok(catalog_open(archive_fs, NULL, NULL, "archive", &all, &em));
    for (size_t i = 0; i < all.n_files; i++) {
        const struct archive_file *f = &all.files[i].f;
        char *path = catalog_path(&all, f->name);

        sim_vfs_flip(rig->disk, path, (uint64_t)f->size - 12, 1);
        xfree(path);
    }
    catalog_release(&all);
}

TEST(test_damaged_archive_is_not_restored)
{
    make_damaged_archive();
    assert_int_equal(search_archive("archive", 1, false), ARCHIVE_SEARCH_FOUND);
    assert_int_equal(search_archive("archive", 1, true),
                     ARCHIVE_SEARCH_UNUSABLE);
    assert_non_null(strstr(search.why, "raftexample restore"));
    assert_null(search.state.store);
}

TEST(test_long_path_of_an_archive_does_not_cut_the_advice)
{
    struct buf dots = {0};

    for (int i = 0; i < 300; i++) {
        buf_append_str(&dots, "./");
    }
    buf_append_str(&dots, "archive");
    const char *path = buf_cstr(&dots);

    make_damaged_archive();
    assert_int_equal(search_archive(path, 1, false), ARCHIVE_SEARCH_FOUND);
    assert_contains(search.why, "--archive for an empty cluster");
    assert_int_equal(search_archive(path, 1, true), ARCHIVE_SEARCH_UNUSABLE);
    assert_contains(search.why, path);
    assert_contains(search.why, OWN_URL " --data-dir DIR");
    buf_release(&dots);
}
