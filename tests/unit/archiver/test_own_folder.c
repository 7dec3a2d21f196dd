/* Goal: a node writes only a folder that has its own history, and reports when
 * the archive is incomplete. Method: the node is set back to an old state, or
 * files of its archive change, while a client writes. */

#include "src/modules/archive/own_folder.h"

#include <errno.h>

#include "proto/command.h"
#include "src/archive/folder.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/lib/archive_rig.h"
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

/* Check that all changes are in the folder, which must have this name, and that
 * the last state can be read. */
static void expect_well(struct archive_rig *r, const char *name)
{
    const char *dir = r->a.writer.dir;

    if (archive_problem(&r->a) != NULL) {
        fail_msg("%s", archive_problem(&r->a));
    }
    assert_string_equal(strrchr(dir, '/') + 1, name);
    assert_int_equal(r->a.durable,
                     kvstore_revision(machine_store(r->a.o.node)));
    assert_true(
        archive_rig_has(r, (struct archive_moment){0}, r->states[r->n - 1]));
}

/* Check that a copy of the node is reported, until it no longer writes. */
static void expect_copy(struct archive_rig *r)
{
    assert_false(archive_is_ok(&r->a));
    assert_non_null(strstr(archive_problem(&r->a), "a copy of this node"));
    archive_rig_skip(r, 300);
    pass(r, 12, 0);
}

static void read_about(struct archive_rig *r, struct folder_info *out)
{
    char *path = vfs_join(r->a.writer.dir, ABOUT_NAME);

    assert_int_equal(folder_info_read(sim_vfs_base(r->disk), path, out, NULL),
                     0);
    xfree(path);
}

/* Write another number into about.json, as a copy of this node does. */
static void take_over(struct archive_rig *r)
{
    char *path = vfs_join(r->a.writer.dir, ABOUT_NAME);
    struct folder_info about;

    read_about(r, &about);
    about.owner++;
    assert_int_equal(
        folder_info_write(sim_vfs_base(r->disk), path, &about, NULL), 0);
    folder_info_release(&about);
    xfree(path);
}

TEST(test_restarts_continue_the_folder)
{
    struct archive_rig *r = archive_rig_begin(1, 0);
    struct folder_info about;
    uint64_t owner = 0;

    for (int i = 0; i < 10; i++) {
        pass(r, 4, 2);
        read_about(r, &about);
        assert_int_not_equal(about.owner, owner);
        assert_int_equal(about.member, 1);
        assert_string_equal(about.parent.cluster, "");
        owner = about.owner;
        folder_info_release(&about);
        archive_rig_restart(r, i % 2 == 0);
    }
    pass(r, 5, 0);
    expect_well(r, "1");
}

/* The last change has an empty value. */
TEST(test_an_empty_value_is_compared)
{
    struct archive_rig *r = archive_rig_begin(12, 0);
    struct txn_op op = {.kind = TXN_OP_PUT, .put = {.key = text_bytes("/a")}};
    struct command c = {.kind = COMMAND_TXN, .txn.success = {&op, 1}};

    pass(r, 5, 1);
    archive_rig_command(r, &c);
    pass(r, 5, 0);
    archive_rig_restart(r, false);
    pass(r, 5, 0);
    expect_well(r, "1");
}

TEST(test_set_back_to_an_old_state)
{
    struct archive_rig *r = archive_rig_begin(2, 0);
    struct folder_info about;
    struct sim_vfs *image;
    uint64_t revision;
    uint32_t hash;
    char *before;

    pass(r, 20, 3);
    pass(r, 3, 0);
    revision = r->a.durable;
    image = sim_vfs_clone(r->c->nodes[1].disk);
    pass(r, 20, 3);
    pass(r, 3, 0);
    before = xstrdup(r->a.writer.dir);
    hash = sim_vfs_hash(r->disk, before);
    archive_rig_set_back(r, image);
    pass(r, 20, 3);
    pass(r, 5, 0);
    expect_copy(r);
    assert_null(archive_problem(&r->a));
    assert_non_null(strstr(r->a.writer.dir, "/1-2"));
    assert_int_equal(sim_vfs_hash(r->disk, before), hash);
    read_about(r, &about);
    assert_string_equal(about.parent.cluster, about.cluster);
    assert_string_equal(about.parent.folder, "1");
    assert_int_equal(about.parent.revision, revision);
    folder_info_release(&about);
    xfree(before);
}

/* The last file of the archive begins after the state to which the node was set
 * back. */
TEST(test_set_back_to_an_earlier_file)
{
    struct archive_rig *r = archive_rig_begin(15, 0);
    struct folder_info about;
    struct sim_vfs *image;
    uint64_t revision;

    pass(r, 10, 3);
    pass(r, 3, 0);
    revision = r->a.durable;
    image = sim_vfs_clone(r->c->nodes[1].disk);
    for (int i = 0; i < 3; i++) {
        r->a.needs_base = true; /* a new file begins with each base */
        pass(r, 10, 3);
    }
    archive_rig_set_back(r, image);
    pass(r, 10, 3);
    read_about(r, &about);
    assert_string_equal(about.parent.folder, "1");
    assert_int_equal(about.parent.revision, revision);
    folder_info_release(&about);
}

/* After the node was set back, clients write more than the archive has before
 * the archive is opened. */
TEST(test_set_back_and_written_further)
{
    struct archive_rig *r = archive_rig_begin(3, 0);
    struct sim_vfs *image;

    pass(r, 5, 3);
    image = sim_vfs_clone(r->c->nodes[1].disk);
    pass(r, 5, 3);
    pass(r, 3, 0);
    archive_rig_set_back(r, image);
    r->a.state = ARCHIVE_BROKEN;
    r->a.retry_ms = r->now_ms + 20000;
    pass(r, 30, 5);
    pass(r, 5, 0);
    assert_non_null(strstr(r->a.writer.dir, "/1-2"));
}

/* Write two keys in one revision. The last one is always the same. */
static void put_two(struct archive_rig *r, const char *value)
{
    struct txn_op ops[] = {
        {.kind = TXN_OP_PUT,
         .put = {.key = text_bytes("/a"), .value = text_bytes(value)}},
        {.kind = TXN_OP_PUT,
         .put = {.key = text_bytes("/b"), .value = text_bytes("1")}},
    };
    struct command c = {.kind = COMMAND_TXN, .txn.success = {ops, 2}};

    archive_rig_command(r, &c);
}

/* The revision after the common ones has the same last change, and was made in
 * the same second. */
TEST(test_set_back_and_the_last_change_repeated)
{
    struct archive_rig *r = archive_rig_begin(19, 0);
    struct sim_vfs *image;

    pass(r, 10, 3);
    pass(r, 3, 0);
    image = sim_vfs_clone(r->c->nodes[1].disk);
    put_two(r, "1");
    archive_rig_set_back(r, image);
    put_two(r, "2");
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    expect_well(r, "1-2");
}

/* The last file of the archive shows only that nothing was written. */
TEST(test_set_back_and_a_file_without_changes)
{
    struct archive_rig *r = archive_rig_begin(21, 0);
    struct sim_vfs *image;

    pass(r, 10, 3);
    pass(r, 3, 0);
    image = sim_vfs_clone(r->c->nodes[1].disk);
    put_two(r, "1");
    pass(r, 3, 0);
    r->a.needs_base = true; /* a new file begins with each base */
    pass(r, 70, 0);
    archive_rig_set_back(r, image);
    put_two(r, "2");
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    expect_well(r, "1-2");
}

/* Read the folder that this node writes, at the start of the i-th recorded
 * second. The archive may refuse this moment, because the folder had no backup
 * yet, but it must not return another state than `want`. */
static void expect_no_other(struct archive_rig *r, size_t i, const char *want)
{
    struct archive_query q = {.fs = sim_vfs_base(r->disk),
                              .dir = r->a.writer.dir,
                              .at.second = r->seconds[i],
                              .now = r->seconds[r->n - 1]};
    struct archive_state got;
    struct errmsg em;
    int rc = archive_read(&q, &got, &em);

    if (rc == 0) {
        char *text = archive_rig_text(got.store);

        assert_string_equal(text, want);
        xfree(text);
    } else {
        assert_int_equal(rc, ERR_NOT_FOUND);
    }
    archive_state_release(&got);
}

/* While the disk of the archive fails, a machine makes changes, and is copied
 * before them. The copy continues the folder. After a restart, the machine
 * archives its own changes in a new folder, which must not return the state of
 * the copy. */
TEST(test_a_copy_while_the_disk_fails)
{
    struct archive_rig *r = archive_rig_begin(22, 0);
    struct sim_vfs *copy;
    struct sim_vfs *own;
    size_t common;
    size_t last;

    pass(r, 10, 3);
    pass(r, 3, 0);
    common = r->n;
    copy = sim_vfs_clone(r->c->nodes[1].disk);
    sim_vfs_fail_from(r->disk, 1, -EIO);
    pass(r, 5, 3);
    pass(r, 1, 0);
    last = r->n - 1;
    own = sim_vfs_clone(r->c->nodes[1].disk);
    archive_rig_set_back(r, copy);
    sim_vfs_heal(r->disk);
    pass(r, 10, 3);
    pass(r, 3, 0);
    expect_well(r, "1");
    archive_rig_set_back(r, own);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    assert_string_equal(strrchr(r->a.writer.dir, '/'), "/1-2");
    for (size_t i = common; i < last + 10; i++) {
        expect_no_other(r, i, r->states[i < last ? i : last]);
    }
}

/* A machine is set back while the disk of its archive fails. Its first changes
 * after that are archived by the next process. */
TEST(test_set_back_while_the_disk_fails)
{
    struct archive_rig *r = archive_rig_begin(23, 0);
    struct sim_vfs *image;
    size_t back;

    pass(r, 10, 3);
    pass(r, 3, 0);
    image = sim_vfs_clone(r->c->nodes[1].disk);
    pass(r, 10, 3);
    pass(r, 3, 0);
    back = r->n;
    sim_vfs_fail_from(r->disk, 1, -EIO);
    archive_rig_set_back(r, image);
    pass(r, 10, 3);
    archive_rig_restart(r, false);
    sim_vfs_heal(r->disk);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    expect_well(r, "1-2");
    for (size_t i = back + 1; i < back + 20; i++) {
        expect_no_other(r, i, r->states[i]);
    }
}

/* Each call of the disk fails once while the member reads its notes. The next
 * attempt reads them again. AddressSanitizer reports memory that this loses. */
TEST(test_the_notes_cannot_be_read_once)
{
    struct folder_info about = {.folder = "archive/" SHOP "/1", .owner = 1};
    struct sim_vfs *disk = sim_vfs_new();
    struct vfs *fs = sim_vfs_base(disk);
    struct own_folder p = {0};
    struct errmsg em;

    assert_int_equal(vfs_make_dirs(fs, "snap", &em), 0);
    assert_int_equal(folder_info_write(fs, "snap/" ABOUT_MEMORY, &about, &em),
                     0);
    assert_int_equal(folder_info_write(fs, "snap/" ABOUT_LOST, &about, &em), 0);
    for (uint64_t k = 1; !p.has_memory; k++) {
        own_folder_release(&p);
        p = (struct own_folder){.fs = fs,
                                .dir = "archive",
                                .data_fs = fs,
                                .data_dir = "snap",
                                .own = {.cluster = SHOP, .member = 1}};
        own_folder_init(&p);
        sim_vfs_fail_once(disk, k, -EIO);
        if (own_folder_find(&p, &em) < 0 && !p.has_memory) {
            assert_int_equal(own_folder_find(&p, &em), 0);
            assert_string_equal(p.lost.folder, about.folder);
            p.has_memory = false;
        }
    }
    assert_true(sim_vfs_has_failed(disk));
    own_folder_release(&p);
    sim_vfs_free(disk);
}

TEST(test_another_process_writes_the_folder)
{
    struct archive_rig *r = archive_rig_begin(4, 0);
    struct folder_info about;
    uint32_t hash;
    char *before;

    pass(r, 10, 3);
    before = xstrdup(r->a.writer.dir);
    take_over(r);
    hash = sim_vfs_hash(r->disk, before);
    pass(r, 10, 3);
    pass(r, 5, 0);
    assert_int_equal(sim_vfs_hash(r->disk, before), hash);
    assert_int_equal(r->a.n_lost, 0);
    expect_copy(r);
    expect_well(r, "1-2");
    read_about(r, &about);
    assert_string_equal(about.parent.folder, "1");
    folder_info_release(&about);
    xfree(before);

    take_over(r); /* while the node is down */
    archive_rig_restart(r, false);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    expect_well(r, "1-3");
}

/* A process that does not know about.json appends to the same file. */
TEST(test_the_file_is_longer)
{
    struct archive_rig *r = archive_rig_begin(5, 0);
    struct vfs_file *file;

    pass(r, 10, 3);
    assert_int_equal(
        vfs_open(sim_vfs_base(r->disk), r->a.writer.path, VFS_WRITE, &file), 0);
    assert_int_equal(vfs_pwrite(file, "more", 4, r->a.writer.at), 0);
    (void)vfs_close(file);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
    expect_well(r, "1-2");
}

/* A copy begins to write the folder while this node writes a base. */
TEST(test_no_base_for_another_process)
{
    struct archive_rig *r = archive_rig_begin(16, 0);
    uint32_t hash;
    char *before;

    pass(r, 10, 3);
    pass(r, 3, 0);
    before = xstrdup(r->a.writer.dir);
    r->a.needs_base = true;
    r->is_hung = true;
    pass(r, 3, 0);
    assert_non_null(r->held[1].work);
    take_over(r);
    hash = sim_vfs_hash(r->disk, before);
    r->is_hung = false;
    pass(r, 20, 3);
    assert_int_equal(sim_vfs_hash(r->disk, before), hash);
    assert_false(r->a.lacks_base);
    xfree(before);
}

/* The copy has started later, and has begun a folder of its own. */
TEST(test_a_copy_writes_another_folder)
{
    struct archive_rig *r = archive_rig_begin(13, 0);
    char *path;

    pass(r, 12, 3);
    assert_true(archive_is_ok(&r->a));
    path = xasprintf("%s-2/about.json", r->a.writer.dir);
    sim_vfs_put(r->disk, path, text_bytes("{\"owner\":\"1\"}"));
    pass(r, 12, 3);
    pass(r, 3, 0);
    expect_copy(r);
    expect_well(r, "1");
    xfree(path);
}

/* Restart the node without its notes about the archive, as if it had lost its
 * disk and received all data from the leader. */
static void forget(struct archive_rig *r)
{
    archive_rig_restart(r, false);
    sim_vfs_remove(r->c->nodes[1].disk, "snap/" ABOUT_MEMORY);
    archive_rig_restart(r, false);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_copy(r);
}

/* The node loses its disk twice. In between, its first folder is deleted
 * because of its age. That name must not be used again, because the second
 * folder names it as its parent. */
TEST(test_a_disk_that_is_lost_twice)
{
    struct archive_rig *r = archive_rig_begin(20, 0);
    struct folder_info about;
    char *first;

    pass(r, 10, 3);
    first = xstrdup(r->a.writer.dir);
    forget(r);
    expect_well(r, "1-2");
    sim_vfs_move(r->disk, first, "elsewhere");
    forget(r);
    expect_well(r, "1-3");
    read_about(r, &about);
    assert_string_equal(about.parent.folder, "1-2");
    folder_info_release(&about);
    xfree(first);
}

/* Return the disk of a member that was restored from the cluster SHOP. */
static struct sim_vfs *restored_disk(void)
{
    struct folder_info about = {.parent = {SHOP, "1", 1, RIG_BEGIN}};
    struct sim_backup b = {.store = kvstore_new(0), .index = 1, .term = 1};
    struct sim_node n;
    struct sim_vfs *disk;

    kvstore_begin_revisions(b.store);
    kvstore_go_on_at(b.store, 1000000001);
    sim_node_init(&n, 1, &(struct sim_node_hooks){0});
    sim_restore(&n, &b, 1, RIG_BEGIN * UINT64_C(1000000));
    disk = sim_vfs_clone(n.disk);
    assert_int_equal(folder_info_write(sim_vfs_base(disk), "snap/" ABOUT_MEMORY,
                                       &about, NULL),
                     0);
    sim_node_release(&n);
    kvstore_free(b.store);
    return disk;
}

/* The first leader of a restored cluster chooses its first revision. No change
 * was made before that, and none after it is missing. */
TEST(test_a_restored_cluster_begins)
{
    struct archive_rig *r = archive_rig_begin(17, 0);
    struct txn_op op = {.kind = TXN_OP_PUT, .put = {.key = text_bytes("/a")}};
    struct command c = {.kind = COMMAND_TXN, .txn.success = {&op, 1}};

    archive_rig_set_back(r, restored_disk());
    for (int i = 0; i < 15; i++) { /* before the archive is open */
        archive_rig_command(r, &c);
    }
    pass(r, 10, 3);
    pass(r, 3, 0);
    assert_int_equal(r->a.n_lost, 0);
    assert_true(archive_is_ok(&r->a));
    assert_true(r->a.begins_at <=
                kvstore_compacted(machine_store(r->a.o.node)));
}

/* Both clusters have the same id, and nothing else in common. */
TEST(test_two_clusters_restored_from_one_state)
{
    struct archive_rig *r = archive_rig_begin(18, 0);
    struct folder_info about;

    for (int i = 0; i < 2; i++) {
        archive_rig_set_back(r, restored_disk());
        pass(r, 15, 3);
        read_about(r, &about);
        assert_string_equal(about.parent.cluster, SHOP);
        assert_int_equal(about.parent.revision, 1);
        folder_info_release(&about);
    }
    assert_string_equal(strrchr(r->a.writer.dir, '/'), "/1-2");
}

/* The disk of the archive is replaced by an empty one, and is there again
 * later. */
static void lose_and_find(struct archive_rig *r, bool restarts)
{
    pass(r, 10, 3);
    sim_vfs_move(r->disk, "archive", "elsewhere");
    if (restarts) {
        archive_rig_restart(r, false);
    }
    pass(r, 15, 3);
    assert_non_null(strstr(archive_problem(&r->a),
                           "if it will not return: rm snap/archive-lost.json"));
    assert_false(archive_is_ok(&r->a));
    assert_false(r->a.lacks_base);
    assert_true(
        archive_rig_has(r, (struct archive_moment){0}, r->states[r->n - 1]) ||
        r->a.lines.len > 0);
    sim_vfs_move(r->disk, "archive", "temporary");
    sim_vfs_move(r->disk, "elsewhere", "archive");
    if (restarts) {
        archive_rig_restart(r, false);
    }
    pass(r, 15, 3);
    pass(r, 5, 0);
    expect_well(r, "1");
    assert_int_equal(r->a.n_lost, 0);
    assert_int_equal(archive_rig_check(r, 5, r->n - 5, false), r->n - 10);
}

TEST(test_a_missing_archive_returns)
{
    lose_and_find(archive_rig_begin(6, 0), false);
    lose_and_find(archive_rig_begin(7, 0), true);
}

TEST(test_a_missing_archive_is_gone)
{
    struct archive_rig *r = archive_rig_begin(8, 0);

    pass(r, 10, 3);
    sim_vfs_move(r->disk, "archive", "elsewhere");
    pass(r, 15, 3);
    assert_non_null(archive_problem(&r->a));
    sim_vfs_remove(r->c->nodes[1].disk, "snap/archive-lost.json");
    pass(r, 15, 3);
    pass(r, 5, 0);
    expect_well(r, "1");
    archive_rig_restart(r, false);
    pass(r, 5, 0);
    expect_well(r, "1");
}

/* A job deletes files that are older than some days: all bases, or also the
 * file that shows who writes the folder. */
TEST(test_old_files_are_deleted)
{
    struct archive_rig *r = archive_rig_begin(9, 0);
    struct folder f;

    for (int i = 0; i < 3; i++) {
        pass(r, 10, 3);
        assert_int_equal(
            folder_open(sim_vfs_base(r->disk), r->a.writer.dir, &f), 0);
        for (size_t k = 0; k < f.bases.n; k++) {
            sim_vfs_remove(r->disk, f.bases.items[k].path);
        }
        folder_release(&f);
        if (i > 0) {
            char *path = vfs_join(r->a.writer.dir, ABOUT_NAME);

            sim_vfs_remove(r->disk, path);
            xfree(path);
        }
        if (i == 2) {
            archive_rig_restart(r, false);
        }
        pass(r, 20, 3);
        pass(r, 5, 0);
        expect_well(r, "1");
    }
}

/* Folders of earlier releases have no about.json. */
TEST(test_the_folder_of_an_earlier_release)
{
    struct archive_rig *r = archive_rig_begin(10, 0);
    char *path;

    pass(r, 10, 3);
    path = vfs_join(r->a.writer.dir, ABOUT_NAME);
    archive_rig_restart(r, false);
    sim_vfs_remove(r->disk, path);
    sim_vfs_remove(r->c->nodes[1].disk, "snap/archive.json");
    archive_rig_restart(r, false);
    pass(r, 10, 3);
    pass(r, 5, 0);
    expect_well(r, "1");
    assert_int_equal(archive_rig_check(r, 5, r->n - 5, false), r->n - 10);
    xfree(path);
}

/* A folder of a former member ended a minute ago. It remains while the clock is
 * wrong, and is deleted when real time has passed. */
TEST(test_a_wrong_clock_deletes_nothing)
{
    struct archive_rig *r = archive_rig_begin(11, 0);
    struct vfs *fs = sim_vfs_base(r->disk);
    struct line l = {.kind = LINE_BEGIN, .revision = 1, .second = RIG_BEGIN};
    struct writer w;
    struct buf b;

    r->keep_s = 86400;
    archive_rig_restart(r, false);
    pass(r, 5, 3);
    writer_init(&w, fs, "archive/0123456789abcdef0123456789abcdef/7");
    buf_init(&b, BUF_UNLIMITED);
    line_pack(&b, &l);
    assert_int_equal(writer_open(&w, NULL), 0);
    assert_int_equal(writer_append(&w, buf_bytes(&b), NULL), 0);
    r->behind = -100 * INT64_C(86400); /* the clock is ahead */
    archive_rig_skip(r, 3600);
    pass(r, 12, 3);
    archive_rig_restart(r, false);
    pass(r, 12, 3);
    assert_true(vfs_exists(fs, w.dir));
    r->behind = 0;
    archive_rig_skip(r, 86400);
    pass(r, 12, 3);
    assert_false(vfs_exists(fs, w.dir));
    assert_false(vfs_exists(fs, "archive/0123456789abcdef0123456789abcdef"));
    assert_true(vfs_exists(fs, r->a.writer.dir));
    writer_release(&w);
    buf_release(&b);
}
