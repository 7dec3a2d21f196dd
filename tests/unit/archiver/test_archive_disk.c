/* Goal: the node serves its clients whatever happens to the archive's disk. The
 * archive reports the problem, catches up, and refuses moments that it lacks.
 * Method: a node in virtual time gets random writes while that disk fails or
 * hangs. The state at each second is compared with what the archive returns. */

#include "tests/lib/archive_rig.h"

#include <errno.h>

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/machine/machine.h"
#include "src/modules/archive/archive_internal.h"

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

TEST(test_a_full_disk_stops_nothing)
{
    struct archive_rig *r = archive_rig_begin(4, 0);

    archive_rig_pass(r, 20, 4);
    sim_vfs_fail(r->disk, (struct sim_fault){.ops = SIM_CALL_WRITE,
                                             .rc = -ENOSPC,
                                             .forever = true,
                                             .half = true});
    archive_rig_pass(r, 40, 4);
    assert_non_null(strstr(archive_problem(&r->a), "No space left"));
    sim_vfs_heal(r->disk);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

/* No error of a sync may be taken for a file system without syncs. What the
 * sync has not written is lost in the power failure. */
TEST(test_a_failed_sync_is_repeated)
{
    static const struct sim_fault cases[] = {
        {.ops = SIM_CALL_SYNC, .rc = -ETIMEDOUT, .forever = true},
        {.ops = SIM_CALL_SYNC, .rc = -ESTALE, .forever = true},
        {.ops = SIM_CALL_SYNC_DIR, .rc = -ETIMEDOUT, .forever = true},
    };

    for_each_row (i, cases) {
        struct archive_rig *r = archive_rig_begin(24 + i, 0);
        uint64_t durable;

        archive_rig_pass(r, 6, 1);
        durable = r->a.durable;
        sim_vfs_fail(r->disk, cases[i]);
        archive_rig_pass(r, 3, 1);
        assert_false(archive_is_ok(&r->a));
        assert_int_equal(r->a.durable, durable);
        sim_vfs_heal(r->disk);
        archive_rig_settle(r);
        sim_vfs_crash(r->disk, SIM_CRASH_DROP, &r->rng);
        archive_rig_expect_all(r);
    }
}

/* A process leaves a file whose name is not synced, and another one continues
 * it. The first may have been this member, or another one. */
TEST(test_a_continued_file_becomes_durable)
{
    static const char members[] = {'1', '2'};

    for_each_row (i, members) {
        struct archive_rig *r = archive_rig_begin(27, 0);
        struct vfs *fs = sim_vfs_base(r->disk);

        archive_rig_pass(r, 6, 1);
        char *folder = vfs_parent(archive_rig_file(r, false, 0));
        char *renamed = xstrdup(folder);

        strrchr(renamed, '/')[1] = members[i];
        sim_vfs_fail(r->disk, (struct sim_fault){.ops = SIM_CALL_SYNC_DIR,
                                                 .rc = -EROFS,
                                                 .forever = true});
        archive_rig_pass(r, 3, 1);
        archive_rig_restart(r, false);
        if (strcmp(folder, renamed) != 0) {
            assert_int_equal(vfs_rename(fs, folder, renamed), 0);
        }
        xfree(folder);
        xfree(renamed);
        archive_rig_pass(r, 2, 1);
        sim_vfs_heal(r->disk);
        archive_rig_settle(r);
        sim_vfs_crash(r->disk, SIM_CRASH_DROP, &r->rng);
        archive_rig_expect_all(r);
    }
}

/* The calls write changes, write bases and delete old files. */
TEST(test_each_call_of_the_disk_may_fail)
{
    bool has_failed = true;
    uint64_t k = 0;

    for (; has_failed; k++) {
        struct archive_rig *r = archive_rig_begin(k, 0);

        sim_vfs_fail_once(r->disk, k + 1, -EIO);
        archive_rig_pass(r, 3, 1);
        has_failed = sim_vfs_has_failed(r->disk);
        sim_vfs_heal(r->disk);
        archive_rig_settle(r);
        assert_int_equal(archive_rig_check(r, 2, 5, false), 3);
    }
    assert_true(k > 20);
}

TEST(test_a_disk_that_hangs_stops_nothing)
{
    struct archive_rig *r = archive_rig_begin(5, 0);

    archive_rig_pass(r, 20, 4);
    r->is_hung = true;
    archive_rig_pass(r, 40, 4);
    assert_string_equal(archive_problem(&r->a), "archive does not respond");
    r->is_hung = false;
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

/* An archive that is behind is reported before the disk counts as hung, and a
 * gap for some minutes. */
TEST(test_a_delay_is_reported)
{
    struct archive_rig *r = archive_rig_begin(22, 50);

    archive_rig_pass(r, 20, 4);
    assert_true(archive_is_ok(&r->a));
    r->is_hung = true;
    archive_rig_pass(r, 6, 4);
    assert_false(archive_is_ok(&r->a));
    assert_in_range(archive_delay_ms(&r->a), 3001, 6000);
    r->is_hung = false;
    archive_rig_settle(r);
    assert_true(archive_is_ok(&r->a));
    assert_int_equal(archive_delay_ms(&r->a), 0);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    archive_rig_pass(r, 10, 4);
    archive_rig_restart(r, false);
    archive_rig_pass(r, 20, 4);
    sim_vfs_heal(r->disk);
    archive_rig_settle(r);
    assert_int_equal(archive_rig_check(r, 40, 50, false), 10);
}

/* The disk fails for longer than the store keeps its history, and with more
 * changes than the archive keeps in memory. */
TEST(test_a_disk_that_is_away_for_long)
{
    struct archive_rig *r = archive_rig_begin(15, 50);
    uint8_t *value = xcalloc(1, MiB);
    struct txn_op op = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes("/long"), .value = {value, MiB}}};
    struct command c = {.kind = COMMAND_TXN, .txn.success = {&op, 1}};

    archive_rig_pass(r, 20, 4);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    archive_rig_pass(r, 30, 4);
    for (int i = 0; i < 6; i++) {
        archive_rig_command(r, &c);
    }
    op = (struct txn_op){.kind = TXN_OP_DELETE,
                         .delete = {.key = text_bytes("/long")}};
    archive_rig_command(r, &c);
    xfree(value);
    archive_rig_pass(r, 30, 4);
    sim_vfs_heal(r->disk);
    archive_rig_settle(r);
    for (size_t i = RIG_FIRST_BASE; i < r->n; i += r->n / 5) {
        assert_int_equal(archive_rig_check(r, i, i + 1, false), 1);
        assert_int_equal(archive_rig_check(r, i, i + 1, true), 1);
    }
}

/* A client compacts changes that the archive could not write yet. */
TEST(test_compacted_before_it_is_durable)
{
    struct archive_rig *r = archive_rig_begin(16, 0);

    archive_rig_pass(r, 20, 4);
    sim_vfs_fail(r->disk,
                 (struct sim_fault){.ops = SIM_CALL_WRITE, .rc = -EIO});
    archive_rig_pass(r, 1, 4);
    archive_rig_command(r, &(struct command){.kind = COMMAND_COMPACTION,
                                             .compact_to = kvstore_revision(
                                                 machine_store(r->a.o.node))});
    archive_rig_pass(r, 20, 4);
    assert_true(sim_vfs_has_failed(r->disk));
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

/* The node restarts while the disk fails. Afterwards its store lacks some of
 * the changes since the failure. */
TEST(test_a_gap_is_refused)
{
    struct archive_rig *r = archive_rig_begin(6, 50);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct archive_state got;
    struct errmsg em;

    archive_rig_pass(r, 20, 4);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    archive_rig_pass(r, 60, 4);
    archive_rig_restart(r, false);
    sim_vfs_heal(r->disk);
    archive_rig_pass(r, 40, 4);
    archive_rig_settle(r);
    assert_true(archive_rig_check(r, RIG_FIRST_BASE, 16, true) ==
                16 - RIG_FIRST_BASE);
    assert_int_equal(archive_rig_check(r, 25, 75, true), 0);
    assert_int_equal(archive_rig_check(r, 95, 120, true), 25);
    q.at.second = RIG_BEGIN + 50;
    assert_int_equal(archive_read(&q, &got, &em), ERR_NOT_FOUND);
    assert_non_null(strstr(em.text, "archive does not have this moment; it has "
                                    "2026-12-22T14:00:0"));
    assert_non_null(strstr(em.text, ", 2026-12-22T14:01:"));
    archive_state_release(&got);
}

/* The node restarts after a gap, before the archive has a new base. */
TEST(test_a_gap_without_a_base)
{
    struct archive_rig *r = archive_rig_begin(19, 50);

    archive_rig_pass(r, 20, 4);
    sim_vfs_fail_from(r->disk, 1, -EROFS);
    archive_rig_pass(r, 60, 4);
    archive_rig_restart(r, false);
    sim_vfs_heal(r->disk);
    r->a.base_ms = UINT64_MAX;
    archive_rig_pass(r, 20, 4);
    archive_rig_restart(r, false);
    archive_rig_settle(r);
    assert_int_equal(archive_rig_check(r, r->n - 10, r->n, false), 10);
}
