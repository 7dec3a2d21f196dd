/* Check that a snapshot with a preface is saved completely or not at all. The
 * files are on a disk in memory, whose calls fail. */

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "tests/lib/snap_disk.h"
#include "tests/lib/snap_memory.h"
#include "tests/lib/test.h"

#define PIECE_BYTES 10000

FIXTURE(snap_disk_set_up, snap_disk_tear_down);

/* The content of a snapshot: its preface, followed by its data. */
struct parts {
    struct bytes all;
    size_t preface_len;
};

/* Pass the content to `sink` in pieces. A piece must not span both parts. */
static int write_parts(void *ctx, int (*sink)(void *arg, struct bytes piece),
                       void *arg)
{
    const struct parts *p = ctx;
    int rc = 0;

    for (size_t at = 0; rc == 0 && at < p->all.len;) {
        size_t end = at < p->preface_len ? p->preface_len : p->all.len;
        size_t n = min_size(end - at, PIECE_BYTES);

        rc = sink(arg, (struct bytes){p->all.data + at, n});
        at += n;
    }
    return rc;
}

static void expect_part(const struct raft_snapshot *snap, bool is_of_preface,
                        const uint8_t *want, size_t len)
{
    struct raft_snapshot_reader r = {.snap = snap,
                                     .is_of_preface = is_of_preface};
    uint8_t *got = xmalloc(len + 1);

    assert_int_equal(raft_snapshot_read(&r, got, len + 1, NULL), len);
    assert_memory_equal(got, want, len);
    xfree(got);
}

/* The length of the data stands between the two parts, and a wrong guess leaves
 * the wrong room for it. The decoder for memory knows no preface, like older
 * releases, and must find the data. */
TEST(test_content_with_a_preface)
{
    static const size_t guesses[] = {0, 1, 10000, 20000, 3000000};
    static uint8_t all[320000];
    const size_t preface_len = 300000;
    const size_t len = sizeof(all) - preface_len;
    struct snap_disk *d = *state;
    struct raft_snapshot *snap = snap_disk_snapshot(1, 5, "", 0);
    struct raft_snapshot *head = raft_snapshot_head(snap);

    for (size_t i = 0; i < sizeof(all); i++) {
        all[i] = (uint8_t)(i * i >> 5);
    }
    head->preface_len = preface_len;
    for_each_row (i, guesses) {
        struct parts parts = {{all, sizeof(all)}, preface_len};
        const struct snapshot_content content = {&parts, write_parts};
        struct raft_snapshot *back;
        struct raft_snapshot *in_memory;

        d->s.guess = guesses[i];
        assert_int_equal(snapshotter_save_content(&d->s, head, &content, NULL),
                         0);
        assert_int_equal(
            snapshotter_load(&d->s, raft_snapshot_id(head), &back, NULL), 0);
        expect_part(back, true, all, preface_len);
        expect_part(back, false, all + preface_len, len);
        raft_snapshot_unref(back);
        assert_int_equal(snapshotter_open_to_send(&d->s, raft_snapshot_id(head),
                                                  &back, NULL),
                         0);
        assert_int_equal(snap_memory_copy(back, &in_memory, NULL), 0);
        expect_part(in_memory, false, all + preface_len, len);
        raft_snapshot_unref(in_memory);
        raft_snapshot_unref(back);
    }
    raft_snapshot_unref(head);
    raft_snapshot_unref(snap);
}

/* The length of the data stands after the preface, and we fill it in at the
 * end. That takes two writes if it crosses the 256 KiB boundary between two
 * pieces of the file. We try prefaces that end around there, and let each write
 * fail in turn. */
TEST(test_each_write_around_the_end_of_a_preface_fails)
{
    static uint8_t all[256 * KiB + 20000];
    struct snap_disk *d = *state;
    struct raft_snapshot *snap = snap_disk_snapshot(1, 5, "", 0);
    struct raft_snapshot *head = raft_snapshot_head(snap);

    memset(all + 1, 'x', sizeof(all) - 1);
    for (size_t len = 256 * KiB - 24; len < 256 * KiB; len += 2) {
        struct parts parts = {{all, sizeof(all)}, len};
        const struct snapshot_content content = {&parts, write_parts};
        struct sim_fault fault = {.ops = SIM_CALL_WRITE, .rc = -EIO};
        struct raft_snapshot *back;
        int rc;

        head->preface_len = len;
        do {
            sim_vfs_fail(d->v, fault);
            fault.after++;
            rc = snapshotter_save_content(&d->s, head, &content, NULL);
            assert_int_equal(rc, sim_vfs_has_failed(d->v) ? -EIO : 0);
            assert_int_equal(snap_disk_n_files(d), rc == 0 ? 1 : 0);
        } while (rc < 0);
        sim_vfs_heal(d->v);

        assert_int_equal(
            snapshotter_load(&d->s, raft_snapshot_id(head), &back, NULL), 0);
        expect_part(back, true, all, len);
        expect_part(back, false, all + len, sizeof(all) - len);
        raft_snapshot_unref(back);
        snapshotter_purge(&d->s, 5, NULL, 0);
    }
    raft_snapshot_unref(head);
    raft_snapshot_unref(snap);
}

/* Saving a loaded snapshot again copies it from its file, preface first. If we
 * cannot read the preface, we must not go on with the data. */
TEST(test_preface_is_copied_or_the_save_fails)
{
    static const uint8_t all[] = {RAFT_PREFACE_MARK, 'p', '{', '}'};
    struct snap_disk *d = *state;
    struct raft_snapshot *snap = snap_disk_snapshot(1, 5, "", 0);
    struct raft_snapshot *head = raft_snapshot_head(snap);
    struct entry_id id = raft_snapshot_id(head);
    struct parts parts = {{all, sizeof(all)}, 2};
    const struct snapshot_content content = {&parts, write_parts};
    struct raft_snapshot *back;

    head->preface_len = 2;
    assert_int_equal(snapshotter_save_content(&d->s, head, &content, NULL), 0);
    assert_int_equal(snapshotter_load(&d->s, id, &back, NULL), 0);
    snap_disk_fail(d, SIM_CALL_READ, -EIO);
    assert_int_equal(snapshotter_save(&d->s, back, NULL), -EIO);
    assert_int_equal(snapshotter_save(&d->s, back, NULL), 0);
    raft_snapshot_unref(back);

    assert_int_equal(snapshotter_load(&d->s, id, &back, NULL), 0);
    expect_part(back, true, all, 2);
    expect_part(back, false, all + 2, 2);
    raft_snapshot_unref(back);
    raft_snapshot_unref(head);
    raft_snapshot_unref(snap);
}
