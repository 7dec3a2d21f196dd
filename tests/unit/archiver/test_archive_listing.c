/* Goal: a process continues only its own history, replaces files that have
 * disappeared, writes nothing without its share, and deletes only what its
 * cluster may delete. Method: a node in virtual time, whose disks are copied,
 * set back, moved and damaged. */

#include "tests/lib/archive_rig.h"

#include <errno.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/machine/history_hash.h"
#include "tests/lib/sim_restore.h"

#define SHOP "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a"

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

static void pass(struct archive_rig *r, size_t seconds, size_t writes)
{
    for (size_t i = 0; i < seconds; i++) {
        archive_rig_second(r, writes);
    }
}

/* Let the archive catch up, and check that it has every recorded state. */
static void expect_all(struct archive_rig *r)
{
    pass(r, 14, 0);
    if (!archive_is_ok(&r->a)) {
        fail_msg("%s", archive_problem(&r->a));
    }
    assert_int_equal(archive_rig_check(r, 2, r->n, false), r->n - 2);
}

/* Write a key, or delete it if `value` is NULL. */
static void change(struct archive_rig *r, const char *key, const char *value)
{
    struct txn_op op = {.kind = TXN_OP_DELETE, .delete.key = text_bytes(key)};

    if (value != NULL) {
        op = (struct txn_op){
            .kind = TXN_OP_PUT,
            .put = {.key = text_bytes(key), .value = text_bytes(value)}};
    }
    archive_rig_command(
        r, &(struct command){.kind = COMMAND_TXN, .txn.success = {&op, 1}});
}

/* Check that the folder of the running process has this state at a revision. */
static void expect_own(struct archive_rig *r, uint64_t revision)
{
    const struct kvstore *s = machine_store(r->a.o.node);
    char *folder = vfs_join("archive", r->a.folder);
    struct archive_query q = {
        .fs = sim_vfs_base(r->disk), .dir = folder, .at.revision = revision};
    char *want = archive_rig_text_at(s, revision);
    struct archive_state state;
    struct errmsg em;
    char *got;

    if (archive_read(&q, &state, &em) < 0) {
        fail_msg("%s", em.text);
    }
    got = archive_rig_text(state.store);
    assert_string_equal(got, want);
    archive_state_release(&state);
    xfree(got);
    xfree(want);
    xfree(folder);
}

/* --- copies of the machine --- */

/* A machine and its copy write different values, and then the same change. In
 * the second case, even their states are equal afterwards. */
TEST(test_two_histories_are_not_mixed)
{
    static const char *const deleted[] = {"/lock", "/x"};

    for_each_row (i, deleted) {
        struct archive_rig *r = archive_rig_begin(1 + i, 0);
        struct sim_vfs *copy;
        uint64_t common;

        change(r, "/lock", "held");
        pass(r, 4, 0);
        common = r->a.durable;
        copy = sim_vfs_clone(r->c->nodes[1].disk);
        change(r, "/x", "of a");
        change(r, deleted[i], NULL);
        pass(r, 3, 0);
        archive_rig_set_back(r, copy);
        change(r, "/x", "of b");
        change(r, deleted[i], NULL);
        pass(r, 3, 0);
        change(r, "/y", "of b");
        pass(r, 3, 0);
        for (uint64_t revision = common; revision <= common + 3; revision++) {
            expect_own(r, revision);
        }
    }
}

/* The machine is set back, and repeats its last archived change before it has
 * seen the archive. Its files must not claim that it had this change sooner. */
TEST(test_a_repeated_change_gets_its_own_time)
{
    for (int is_step = 0; is_step <= 1; is_step++) {
        struct command c = {
            .kind = COMMAND_AUTH,
            .auth = {.kind = AUTH_ROLE_ADD, .name = text_bytes("reader")}};
        struct archive_rig *r = archive_rig_begin(1, 0);
        struct sim_vfs *copy;
        struct point before;
        struct point after;

        change(r, "/x", "1");
        pass(r, 4, 0);
        before = machine_point(r->a.o.node);
        copy = sim_vfs_clone(r->c->nodes[1].disk);
        is_step ? archive_rig_command(r, &c) : change(r, "/x", "2");
        pass(r, 3, 0);
        after = machine_point(r->a.o.node);
        archive_rig_skip(r, 10);
        archive_rig_set_back(r, copy);
        is_step ? archive_rig_command(r, &c) : change(r, "/x", "2");
        assert_false(r->a.is_placed);
        pass(r, 4, 0);
        assert_true(point_equal(r->a.files[0].f.from, before));
        assert_true(point_equal(r->a.files[0].f.to, after));
    }
}

TEST(test_a_running_copy_is_reported)
{
    struct archive_rig *r = archive_rig_begin(3, 0);
    struct archive_file f;
    char *folder;
    char *name;
    char *path;

    pass(r, 5, 1);
    f = r->a.files[0].f;
    f.until = r->seconds[r->n - 1];
    folder = archive_folder_name(r->a.head.cluster, 1, RIG_BEGIN, 7);
    name = archive_file_name(folder, &f);
    path = vfs_join("archive", name);
    sim_vfs_put(r->disk, path, text_bytes("of the copy"));
    pass(r, 12, 0);
    assert_contains(archive_problem(&r->a), "a clone of this node");
    archive_rig_skip(r, 300);
    pass(r, 3, 0);
    assert_true(archive_is_ok(&r->a));
    xfree(path);
    xfree(name);
    xfree(folder);
}

/* A start writes neither a base nor changes that the archive has. */
TEST(test_a_start_continues_the_last_file)
{
    struct archive_rig *r = archive_rig_begin(4, 0);
    struct point last;

    pass(r, 6, 2);
    pass(r, 3, 0);
    last = r->a.feed.from;
    archive_rig_restart(r, true);
    pass(r, 4, 2);
    assert_true(point_equal(r->a.files[0].f.from, last));
    assert_null(archive_rig_file(r, true, 0));
    expect_all(r);
}

/* Return the disk of a member that was restored from the cluster SHOP. Its
 * first revision follows from `second`. */
static struct sim_vfs *restored_disk(int64_t second)
{
    struct sim_backup b = {.store = kvstore_new(0), .index = 1, .term = 1};
    struct sim_node n;
    struct sim_vfs *disk;

    kvstore_begin_revisions(b.store);
    kvstore_go_on_at(b.store, 1000000001);
    sim_node_init(&n, 1, &(struct sim_node_hooks){0});
    sim_restore(&n, &b, 1, (uint64_t)second * 1000000);
    disk = sim_vfs_clone(n.disk);
    sim_vfs_put(
        disk, "snap/archive.json",
        text_bytes("{\"parent\":{\"cluster\":\"" SHOP "\",\"revision\":7}}\n"));
    sim_node_release(&n);
    kvstore_free(b.store);
    return disk;
}

/* The first leader of a restored cluster chooses its first revision. No change
 * was made before that, and none after it is missing. */
TEST(test_a_restored_cluster_begins)
{
    struct archive_rig *r = archive_rig_begin(17, 0);

    archive_rig_set_back(r, restored_disk(RIG_BEGIN));
    for (int i = 0; i < 15; i++) { /* before the archive has begun */
        change(r, "/a", "1");
    }
    pass(r, 4, 3);
    assert_true(archive_is_ok(&r->a));
    assert_true(point_is_first(r->a.files[0].f.from));
    assert_string_equal(r->a.head.parent.cluster, SHOP);
    assert_int_equal(r->a.head.parent.point.revision, 7);
}

/* Both attempts have the same id. The revisions of the first one are lower or
 * higher, depending on `ahead_s`. */
static void restore_twice(int64_t ahead_s)
{
    struct archive_rig *r = archive_rig_begin(17, 0);
    size_t n_bases = 0;

    archive_rig_set_back(r, restored_disk(RIG_BEGIN + ahead_s));
    pass(r, 30, 2);
    archive_rig_set_back(r, restored_disk(RIG_BEGIN + 1000));
    pass(r, 15, 2);
    assert_true(archive_is_ok(&r->a));
    assert_int_equal(r->a.n_lost, 0);

    archive_rig_skip(r, 2 * 86400);
    pass(r, 60, 2);
    while (archive_rig_file(r, true, n_bases) != NULL) {
        n_bases++;
    }
    assert_int_equal(n_bases, 2);
}

TEST(test_a_lower_attempt_at_the_restore_is_no_gap)
{
    restore_twice(0);
}

TEST(test_a_higher_attempt_at_the_restore_causes_no_further_bases)
{
    restore_twice(2000);
}

/* --- shares and files that disappear --- */

/* The share is missing twice, the second time also across a start. */
TEST(test_nothing_is_written_below_a_mount_point)
{
    struct archive_rig *r = archive_rig_begin(5, 0);

    for (int i = 0; i < 2; i++) {
        struct vfs_names below;

        pass(r, 6, 2);
        sim_vfs_move(r->disk, "archive", "share");
        assert_int_equal(vfs_mkdir(sim_vfs_base(r->disk), "archive"), 0);
        if (i == 1) {
            archive_rig_restart(r, false);
        }
        pass(r, 8, 2);
        assert_contains(archive_problem(&r->a), "mount its disk again");
        sim_vfs_names(r->disk, "archive", &below);
        assert_int_equal(below.n, 0);
        vfs_names_release(&below);
        assert_int_equal(vfs_rmdir(sim_vfs_base(r->disk), "archive"), 0);
        sim_vfs_move(r->disk, "share", "archive");
        expect_all(r);
    }
}

/* The share is missing at the first start after an upgrade. */
TEST(test_the_share_of_an_earlier_release_is_missing)
{
    struct archive_rig *r = archive_rig_begin(12, 0);
    char *note;

    pass(r, 3, 1);
    note = xasprintf("{\"folder\":\"archive/%s/1\"}\n", r->a.head.cluster);
    sim_vfs_put(r->c->nodes[1].disk, "snap/archive.json", text_bytes(note));
    sim_vfs_remove(r->c->nodes[1].disk, "snap/archive-place");
    xfree(note);
    sim_vfs_move(r->disk, "archive", "share");
    archive_rig_restart(r, false);
    pass(r, 3, 1);
    assert_contains(archive_problem(&r->a), "mount its disk again");
}

/* The operator follows the advice in the alarm. */
TEST(test_an_archive_that_is_lost_for_good)
{
    struct archive_rig *r = archive_rig_begin(6, 0);
    char *path;

    pass(r, 6, 2);
    sim_vfs_move(r->disk, "archive", "gone");
    pass(r, 12, 0);
    path = xstrdup(strstr(archive_problem(&r->a), "mkdir -p ") + 9);
    assert_int_equal(vfs_make_dirs(sim_vfs_base(r->disk), path, NULL), 0);
    xfree(path);
    expect_all(r);
}

TEST(test_files_that_disappear_are_replaced)
{
    for (int i = 0; i < 4; i++) {
        struct archive_rig *r = archive_rig_begin(7, 0);
        const char *path;

        pass(r, 9, 2);
        path = archive_rig_file(r, i % 2 == 0, i % 2 == 0 ? 0 : 2);
        if (i < 2) {
            sim_vfs_remove(r->disk, path);
        } else {
            sim_vfs_cut(r->disk, path, 100);
        }
        pass(r, 10, 0);
        expect_all(r);
    }
}

/* A file of the process before is cut while the node is down, or is deleted
 * later. */
TEST(test_files_of_an_earlier_process_are_replaced)
{
    for (int i = 0; i < 2; i++) {
        struct archive_rig *r = archive_rig_begin(11, 0);
        char *path;

        pass(r, 9, 2);
        path = xstrdup(archive_rig_file(r, false, 3));
        if (i == 0) {
            sim_vfs_cut(r->disk, path, r->a.files[0].head_len);
        }
        archive_rig_restart(r, false);
        pass(r, 3, 2);
        if (i == 1) {
            sim_vfs_remove(r->disk, path);
        }
        expect_all(r);
        xfree(path);
    }
}

/* The store no longer has the changes of the file. */
TEST(test_a_file_that_cannot_be_replaced)
{
    struct archive_rig *r = archive_rig_begin(8, 20);

    pass(r, 15, 2);
    sim_vfs_remove(r->disk, archive_rig_file(r, false, 3));
    pass(r, 20, 0);
    assert_true(r->a.n_lost > 0);
    assert_false(archive_is_ok(&r->a));
    assert_int_equal(archive_rig_check(r, r->n - 1, r->n, false), 1);
}

/* --- deleting old files --- */

/* Start another cluster with the same archive. */
static struct archive_rig *begin_other(struct archive_rig *r, uint64_t keep_s)
{
    struct sim_vfs *disk = sim_vfs_clone(r->disk);

    r = archive_rig_begin(99, 0);
    sim_vfs_free(r->disk);
    r->disk = disk;
    r->keep_s = keep_s;
    archive_rig_restart(r, false);
    return r;
}

static void pass_days(struct archive_rig *r, int n)
{
    for (int i = 0; i < n; i++) {
        pass(r, 5, 2);
        archive_rig_skip(r, 86400);
    }
    pass(r, 5, 0);
}

TEST(test_another_cluster_is_not_deleted)
{
    struct archive_rig *r = archive_rig_begin(9, 0);
    char *folder;
    uint32_t hash;

    r->keep_s = 10;
    archive_rig_restart(r, false);
    pass(r, 5, 2);
    folder = vfs_join("archive", r->a.head.cluster);
    hash = sim_vfs_hash(r->disk, folder);
    r = begin_other(r, 10);
    pass_days(r, 3);
    assert_int_equal(sim_vfs_hash(r->disk, folder), hash);
    xfree(folder);
}

TEST(test_a_wrong_clock_deletes_nothing)
{
    struct archive_rig *r = archive_rig_begin(10, 0);
    char *first;

    r->keep_s = 3 * 86400;
    archive_rig_restart(r, false);
    pass_days(r, 2);
    first = xstrdup(archive_rig_file(r, true, 0));
    r->ahead = 100 * INT64_C(86400);
    r->behind = -r->ahead;
    for (int i = 0; i < 2; i++) {
        archive_rig_restart(r, false);
        pass(r, 12, 2);
        archive_rig_skip(r, 3600);
        pass(r, 2, 0);
    }
    assert_true(vfs_exists(sim_vfs_base(r->disk), first));
    xfree(first);
}

/* A client can ask for the status between the end of a job and the next tick.
 * It must hear neither of a problem that is over, nor "ok" without a base. */
TEST(test_beginning_is_reported_between_ticks)
{
    struct archive_rig *r = archive_rig_begin(1, 0);

    r->is_hung = true;
    do {
        archive_rig_second(r, 1);
        archive_rig_finish_jobs(r);
        assert_int_equal(archive_is_ok(&r->a), !r->a.lacks_base);
        assert_int_equal(archive_is_beginning(&r->a), r->a.lacks_base);
    } while (r->a.lacks_base);
}
