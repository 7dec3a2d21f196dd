/* Check that the sync mark exposes a lost end of the log, that it restores the
 * commit index, and that it never claims more than is durable. The logs are on
 * a disk in memory. */

#include "wal/sync_mark.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "tests/lib/test.h"
#include "tests/lib/wal_rig.h"
#include "wal/salvage.h"

#define ONE_FILE   65536
#define MANY_FILES 2048

#define LOCK "wal/lock"

/* The name of a second segment, which follows the entries 1 to 3. */
#define SECOND "0000000000000001-0000000000000004.wal"

FIXTURE(rig_set_up, rig_tear_down);

static void write_sync_mark(struct wal_rig *r)
{
    assert_int_equal(wal_write_sync_mark(r->w, wal_sync_mark(r->w), &r->em), 0);
}

static void lose_power(struct wal_rig *r)
{
    rig_crash(r, &(struct sim_crash){0});
}

static void commit_without_sync(struct wal_rig *r, uint64_t commit)
{
    struct hard_state hs = r->now.hs;

    hs.commit = commit;
    assert_int_equal(rig_save_state(r, hs), 0);
}

/* Return `body` with its checksum. The result is freed with xfree. */
static char *line_of(const char *body)
{
    return xasprintf("%s %08" PRIx32 "\n", body, crc32c(0, body, strlen(body)));
}

/* Open a copy of the disk that has lost the last segment from `off` on. */
static int open_without_end(const struct wal_rig *r, uint64_t off, bool is_cut)
{
    char *path = rig_last_segment(r);
    struct wal_rig copy;

    rig_fork(&copy, r);
    if (is_cut) {
        sim_vfs_cut(copy.v, path, off);
    } else {
        sim_vfs_zero(copy.v, path, off,
                     (uint64_t)sim_vfs_size(copy.v, path) - off);
    }
    uint32_t before = sim_vfs_hash(copy.v, "wal");
    int rc = rig_open(&copy);

    assert_true(rc == 0 || sim_vfs_hash(copy.v, "wal") == before);
    rig_release(&copy);
    xfree(path);
    return rc;
}

/* The last 8 bytes of a record may be zeros anyway, so we spare them. */
static void expect_every_loss_is_damage(const struct wal_rig *r)
{
    struct sync_mark w;

    assert_int_equal(sync_mark_peek(r->o.fs, "wal", &w, NULL), 0);
    assert_true(w.offset > 8);
    for (uint64_t off = 0; off < w.offset - 8; off += 4) {
        assert_int_equal(open_without_end(r, off, false), ERR_DAMAGED);
        assert_int_equal(open_without_end(r, off, true), ERR_DAMAGED);
    }
    assert_int_equal(open_without_end(r, w.offset, false), 0);
}

TEST(test_lost_end_after_a_stop_is_damage)
{
    struct wal_rig *r = *state;

    rig_must_create(r, MANY_FILES);
    rig_fill(r, 1, 12);
    assert_int_equal(rig_close(r), 0);
    expect_every_loss_is_damage(r);
}

TEST(test_lost_end_after_a_power_failure_is_damage)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    write_sync_mark(r);
    rig_fill(r, 4, 5);
    lose_power(r);
    expect_every_loss_is_damage(r);
}

TEST(test_commit_index_survives_a_power_failure)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_must_save(r, 1, 1, 5, 2);
    commit_without_sync(r, 5);
    write_sync_mark(r);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(r->now.hs.commit, 5);

    /* The start has put it into the log. */
    lose_power(r);
    sim_vfs_remove(r->v, LOCK);
    rig_must_reopen(r);
    assert_int_equal(r->now.hs.commit, 5);
}

/* The commit index refers to the new entries, but the disk has the old ones. */
TEST(test_pending_entries_commit_nothing)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_must_save(r, 1, 1, 5, 2);
    assert_int_equal(rig_save(r, 2, 3, 2, 20, 3), 0);
    commit_without_sync(r, 4);
    write_sync_mark(r);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(r->now.hs.commit, 2);
}

TEST(test_pending_snapshot_commits_nothing)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_must_save(r, 1, 1, 5, 2);
    assert_int_equal(rig_restore(r, 4, 2), 0);
    assert_int_equal(rig_save_state(r, (struct hard_state){2, 0, 4}), 0);
    write_sync_mark(r);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(r->now.hs.commit, 2);
}

/* A slow worker may write its sync mark long after it was taken. */
TEST(test_old_sync_mark_stays_true)
{
    struct wal_rig *r = *state;

    rig_must_create(r, MANY_FILES);
    rig_must_save(r, 1, 1, 9, 2);
    struct sync_mark old = *wal_sync_mark(r->w);

    rig_must_save(r, 2, 3, 1, 3); /* a new leader shortens the log */
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(wal_write_sync_mark(r->w, &old, NULL), 0);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(wal_state_last(&r->now), 3);

    /* The segment that it names is deleted. */
    rig_must_save(r, 2, 4, 100, 103);
    rig_must_save(r, 2, 104, 1, 104);
    assert_int_equal(rig_snapshot(r, 104), 0);
    assert_int_equal(rig_sync(r), 0);
    assert_int_equal(rig_release_to(r, 104), 0);
    assert_int_equal(rig_segments(r), 1);
    assert_int_equal(wal_write_sync_mark(r->w, &old, NULL), 0);
    lose_power(r);
    rig_must_reopen(r);
}

TEST(test_sync_mark_of_another_log_commits_nothing)
{
    struct wal_rig *r = *state;
    struct wal_rig other;

    rig_must_create(&other, ONE_FILE);
    rig_must_save(&other, 2, 1, 5, 5);
    rig_must_create(r, ONE_FILE);
    rig_must_save(r, 1, 1, 5, 2);
    rig_must_save(r, 1, 6, 1, 2);
    assert_int_equal(wal_write_sync_mark(r->w, wal_sync_mark(other.w), NULL),
                     0);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(r->now.hs.commit, 2);
    rig_release(&other);
}

/* The sync mark matches the log, but claims an entry that we did not find. */
TEST(test_sync_mark_commits_nothing_beyond_the_log)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_must_save(r, 1, 1, 5, 2);
    struct sync_mark w = *wal_sync_mark(r->w);

    w.last_index = w.commit = 6;
    assert_int_equal(wal_write_sync_mark(r->w, &w, NULL), 0);
    lose_power(r);
    rig_must_reopen(r);
    assert_int_equal(wal_state_last(&r->now), 5);
    assert_int_equal(r->now.hs.commit, 2);
}

TEST(test_damaged_sync_mark_says_nothing)
{
    struct wal_rig *r = *state;
    size_t len;

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    assert_int_equal(rig_close(r), 0);
    uint8_t *text = sim_vfs_get(r->v, LOCK, &len);

    assert_true(sync_mark_parse((struct bytes){text, len}).exists);
    for (size_t i = 0; i < len; i++) {
        assert_false(sync_mark_parse((struct bytes){text, i}).exists);
        text[i] ^= 1;
        assert_false(sync_mark_parse((struct bytes){text, len}).exists);
        text[i] ^= 1;
    }
    xfree(text);
}

TEST(test_malformed_line_with_a_correct_checksum_says_nothing)
{
    static const struct {
        const char *name;
        const char *commit; /* the last index is 5 */
        bool exists;
    } cases[] = {
        {SECOND, "0000000000000005", true},
        {SECOND, "0000000000000006", false},
        {SECOND, "000000000000000x", false},
        {"0000000000000001-0000000000000004.tmp", "0000000000000005", false},
    };

    for_each_row (i, cases) {
        char *body = xasprintf(
            "%s 0000000000000100 00000000000000ab 0000000000000005 %s",
            cases[i].name, cases[i].commit);
        char *line = line_of(body);
        struct sync_mark w = sync_mark_parse(text_bytes(line));

        assert_int_equal(w.exists, cases[i].exists);
        assert_int_equal(w.offset, cases[i].exists ? 0x100 : 0);
        assert_int_equal(w.commit, cases[i].exists ? 5 : 0);
        xfree(line);
        xfree(body);
    }
}

TEST(test_line_of_release_0_8_names_the_newest_segment)
{
    struct wal_rig *r = *state;
    char *line = line_of(SECOND);

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    assert_int_equal(rig_close(r), 0);
    sim_vfs_put(r->v, LOCK, text_bytes(line));
    assert_int_equal(rig_open(r), ERR_WAL_CUT_OFF);
    assert_contains(r->em.text, SECOND);
    xfree(line);
}

TEST(test_failure_of_the_sync_mark_leaves_the_log_usable)
{
    struct wal_rig *r = *state;

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    sim_vfs_fail(r->v,
                 (struct sim_fault){.ops = SIM_CALL_WRITE, .rc = -ENOSPC});
    write_sync_mark(r);
    sim_vfs_fail(r->v, (struct sim_fault){.ops = SIM_CALL_SYNC, .rc = -EIO});
    assert_int_equal(wal_write_sync_mark(r->w, wal_sync_mark(r->w), &r->em),
                     -EIO);
    assert_contains(r->em.text, "write " LOCK);
    rig_fill(r, 4, 5);
    rig_must_reopen(r);
}

TEST(test_salvage_counts_entries_that_left_no_trace)
{
    struct wal_rig *r = *state;
    struct salvage s;

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    uint64_t end = wal_sync_mark(r->w)->offset;
    char *path = rig_last_segment(r);

    rig_fill(r, 4, 5);
    assert_int_equal(rig_close(r), 0);
    sim_vfs_cut(r->v, path, end);
    assert_int_equal(
        salvage_read(r->o.fs, "wal", (struct entry_id){0}, &s, NULL), 0);
    assert_int_equal(s.entries.len, 3);
    assert_int_equal(s.last_index, 5);
    assert_false(s.is_end_known);
    salvage_release(&s);
    xfree(path);
}

/* The line of release 0.8 has no last index. Only the name in it shows that the
 * log may have gone on. */
TEST(test_salvage_notices_a_missing_segment_by_its_name)
{
    struct wal_rig *r = *state;
    char *line = line_of(SECOND);
    struct salvage s;

    rig_must_create(r, ONE_FILE);
    rig_fill(r, 1, 3);
    assert_int_equal(rig_close(r), 0);
    sim_vfs_put(r->v, LOCK, text_bytes(line));
    assert_int_equal(
        salvage_read(r->o.fs, "wal", (struct entry_id){0}, &s, NULL), 0);
    assert_int_equal(s.entries.len, 3);
    assert_int_equal(s.last_index, 3);
    assert_false(s.is_end_known);
    salvage_release(&s);
    xfree(line);
}
