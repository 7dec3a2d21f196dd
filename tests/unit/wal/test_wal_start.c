/* Check what a start leaves unread, and how it gives space back to the volume.
 * The logs are on a disk in memory (tests/lib/wal_rig.h). */

#include "wal/wal.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/test.h"
#include "tests/lib/wal_rig.h"

#define SMALL 4096
#define FIRST "wal/0000000000000000-0000000000000000.wal"

FIXTURE(rig_set_up, rig_tear_down);

/* Open the log with only the snapshot at `index`. Returns the number of entries
 * after it, or an error. */
static int start_at(struct wal_rig *r, uint64_t index)
{
    struct wal_contents c;
    int rc = wal_open(&r->o, &r->w, &r->em);

    if (rc < 0) {
        return rc;
    }
    rc = wal_start(r->w, rig_load_one, &index, &c, &r->em);
    rc = rc < 0 ? rc : (int)c.entries.len;
    wal_contents_release(&c);
    (void)rig_close(r);
    return rc;
}

/* --- skipping old segments --- */

/* Write 300 entries, and markers of snapshots at 10 and at `newest`. */
static void write_long_log(struct wal_rig *r, uint64_t newest)
{
    rig_must_create(r, SMALL);
    rig_fill(r, 1, 11);
    assert_int_equal(rig_snapshot(r, 10), 0);
    rig_fill(r, 12, 300);
    assert_int_equal(rig_snapshot(r, newest), 0);
    assert_int_equal(rig_close(r), 0);
    assert_true(rig_segments(r) > WAL_SKIP_MIN + 2);
    r->o.newest_index = newest;
}

TEST(test_segments_before_the_snapshot_are_skipped)
{
    struct wal_rig *r = *state;

    write_long_log(r, 290);
    sim_vfs_flip(r->v, FIRST, 200, 0xff);
    assert_int_equal(start_at(r, 290), 10);
    assert_int_equal(start_at(r, 10), ERR_DAMAGED);
    assert_contains(r->em.text, FIRST);
}

TEST(test_few_segments_are_not_skipped)
{
    struct wal_rig *r = *state;

    write_long_log(r, 40);
    sim_vfs_flip(r->v, FIRST, 200, 0xff);
    assert_int_equal(start_at(r, 40), ERR_DAMAGED);
}

/* A start measures few segments to decide whether to skip them. */
TEST(test_each_call_of_a_start_with_few_segments_fails)
{
    struct wal_rig *r = *state;
    bool has_failed = true;
    bool has_failed_to_measure = false;

    write_long_log(r, 40);
    for (uint64_t k = 1; has_failed; k++) {
        sim_vfs_fail_once(r->v, k, -EMFILE);
        int rc = start_at(r, 40);

        has_failed = sim_vfs_has_failed(r->v);
        sim_vfs_heal(r->v);
        assert_true(rc == 260 || (has_failed && rc == -EMFILE));
        has_failed_to_measure |=
            rc < 0 && strstr(r->em.text, "size of a segment") != NULL;
    }
    assert_true(has_failed_to_measure);
}

TEST(test_few_large_segments_are_skipped)
{
    struct wal_rig *r = *state;
    struct vfs_file *first;

    write_long_log(r, 40);
    assert_int_equal(vfs_open(r->o.fs, FIRST, VFS_WRITE, &first), 0);
    assert_int_equal(vfs_truncate(first, WAL_SKIP_BYTES_MIN), 0);
    assert_int_equal(vfs_close(first), 0);
    sim_vfs_flip(r->v, FIRST, 200, 0xff);
    assert_int_equal(start_at(r, 40), 260);
}

TEST(test_older_snapshot_gets_the_skipped_segments)
{
    struct wal_rig *r = *state;

    write_long_log(r, 290);
    assert_int_equal(start_at(r, 10), 290);
}

/* With few segments, we read the covered entries but do not keep their data. */
TEST(test_older_snapshot_gets_the_data_of_covered_entries)
{
    static const uint64_t starts[] = {40, 10, 0};
    struct wal_rig *r = *state;

    write_long_log(r, 40);
    for (size_t i = 0; i < ARRAY_LEN(starts); i++) {
        uint64_t start = starts[i];
        struct wal_contents c;

        assert_int_equal(wal_open(&r->o, &r->w, &r->em), 0);
        assert_int_equal(wal_start(r->w, rig_load_one, &start, &c, NULL), 0);
        assert_int_equal(c.entries.len, 300 - start);
        for (size_t k = 0; k < c.entries.len; k++) {
            assert_int_equal(c.entries.items[k]->len, 200);
        }
        wal_contents_release(&c);
        assert_int_equal(rig_close(r), 0);
    }
}

/* Like rig_load_one, but the snapshot 290 has a bad sector. */
static int load_with_bad_sector(void *ctx, struct entry_id id,
                                struct raft_snapshot **out, struct errmsg *em)
{
    return id.index == 290 ? errmsg_set(em, -EIO, "read 290")
                           : rig_load_one(ctx, id, out, em);
}

TEST(test_read_error_leads_to_the_older_snapshot)
{
    struct wal_rig *r = *state;
    struct wal_contents c;

    write_long_log(r, 290);
    assert_int_equal(wal_open(&r->o, &r->w, &r->em), 0);
    assert_int_equal(
        wal_start(r->w, load_with_bad_sector, &(uint64_t){10}, &c, NULL), 0);
    assert_int_equal(c.entries.len, 290);
    wal_contents_release(&c);
}

/* A read error may be temporary, so it is not reported as damage. */
TEST(test_read_error_is_returned_if_nothing_else_loads)
{
    struct wal_rig *r = *state;
    struct wal_contents c;

    rig_must_create(r, SMALL);
    rig_fill(r, 1, 300);
    assert_int_equal(rig_snapshot(r, 280), 0);
    assert_int_equal(rig_snapshot(r, 290), 0);
    assert_int_equal(rig_release_to(r, 280), 0);
    assert_int_equal(rig_close(r), 0);
    assert_int_equal(wal_open(&r->o, &r->w, &r->em), 0);
    assert_int_equal(
        wal_start(r->w, load_with_bad_sector, &(uint64_t){0}, &c, &r->em),
        -EIO);
    assert_contains(r->em.text, "read 290");
}

TEST(test_damage_after_skipped_segments_is_refused)
{
    struct wal_rig *r = *state;

    write_long_log(r, 200);
    char *path = rig_segment(r, rig_segments(r) - 2);

    sim_vfs_flip(r->v, path, 200, 0xff);
    assert_int_equal(start_at(r, 200), ERR_DAMAGED);
    assert_contains(r->em.text, path);
    xfree(path);
}

/* --- giving space back --- */

static void limit_segments(void *ctx)
{
    wal_limit_segments(((struct wal_rig *)ctx)->w, WAL_STEP_BYTES);
}

/* Write a log whose segment has `size` bytes, and prepare a start on a small
 * volume. */
static void write_on_small_volume(struct wal_rig *r, uint64_t size)
{
    rig_must_create(r, 0);
    rig_must_save(r, 1, 1, 3, 0);
    assert_int_equal(rig_close(r), 0);
    sim_vfs_cut(r->v, FIRST, size);
    r->o.make_room = limit_segments;
    r->o.ctx = r;
}

/* Earlier releases have allocated whole segments. */
TEST(test_unused_space_is_cut_off)
{
    struct wal_rig *r = *state;

    write_on_small_volume(r, 8 * MiB);
    sim_vfs_fail(r->v, (struct sim_fault){SIM_CALL_TRUNCATE, .rc = -EIO});
    assert_int_equal(start_at(r, 0), -EIO);
    assert_contains(r->em.text, "truncate");
    for (int i = 0; i < 2; i++) {
        assert_int_equal(start_at(r, 0), 3);
        assert_in_range(sim_vfs_size(r->v, FIRST), 2 * MiB, 3 * MiB);
    }
}

TEST(test_segment_without_unused_space_stays)
{
    struct wal_rig *r = *state;
    struct wal_stats s;

    rig_must_create(r, 0);
    assert_int_equal(rig_save(r, 1, 1, 1, WAL_STEP_BYTES, 0), 0);
    assert_int_equal(rig_sync(r), 0);
    wal_get_stats(r->w, &s);
    rig_crash(r, &(struct sim_crash){0});
    sim_vfs_cut(r->v, FIRST, s.tail_offset);
    r->o.make_room = limit_segments;
    r->o.ctx = r;
    sim_vfs_fail(r->v, (struct sim_fault){SIM_CALL_TRUNCATE, .rc = -EIO});
    assert_int_equal(start_at(r, 0), 1);
    assert_false(sim_vfs_has_failed(r->v));
}

/* The file ends within the last record, at a whole step or after one. */
TEST(test_torn_record_in_a_grown_segment)
{
    for (uint64_t extra = 0; extra <= 8; extra += 8) {
        struct wal_rig r;

        rig_must_create(&r, 0);
        rig_must_save(&r, 1, 1, 3, 0);
        assert_int_equal(rig_save(&r, 1, 4, 1, 3 * WAL_STEP_BYTES, 0), 0);
        assert_int_equal(rig_sync(&r), 0);
        rig_crash(&r, &(struct sim_crash){0});
        sim_vfs_cut(r.v, FIRST, 2 * WAL_STEP_BYTES + extra);
        assert_int_equal(start_at(&r, 0), 3);
        rig_release(&r);
    }
}
