/* Check how much salvage_read saves after each kind of damage, and what it
 * reports as lost. The logs are on a disk in memory. test_wal_sweep.c checks
 * for damage in every place that the result is true. */

#include "wal/salvage.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "tests/lib/test.h"
#include "tests/lib/wal_rig.h"
#include "wal/record.h"
#include "wal/recover.h"

#define ONE_FILE   65536
#define MANY_FILES 2048

#define NO_SNAPSHOT ((struct entry_id){0})

/* Return the offset of record number `n` of a type in the first file. Both are
 * counted from 1. */
static uint64_t find_record(const struct wal_rig *r, uint64_t type, size_t n)
{
    char *path = rig_segment(r, 0);
    size_t len;
    uint8_t *data = sim_vfs_get(r->v, path, &len);
    size_t off = 0;

    for (;;) {
        struct record rec;

        assert_int_equal(
            record_decode((struct bytes){data + off, len - off}, &rec),
            RECORD_OK);
        if (rec.pb.type == type && --n == 0) {
            break;
        }
        off += (size_t)rec.size;
    }
    xfree(data);
    xfree(path);
    return off;
}

static void zero(struct wal_rig *r, uint64_t off, uint64_t len)
{
    char *path = rig_segment(r, 0);

    sim_vfs_zero(r->v, path, off, len);
    xfree(path);
}

static void remove_file(struct wal_rig *r, size_t n)
{
    char *path = rig_segment(r, n);

    sim_vfs_remove(r->v, path);
    xfree(path);
}

/* Write the entries 1 to 40, with a snapshot at 20, and commit them all. */
static void write_log(struct wal_rig *r, uint64_t segment_bytes)
{
    rig_must_create(r, segment_bytes);
    rig_fill(r, 1, 22);
    assert_int_equal(rig_snapshot(r, 20), 0);
    rig_fill(r, 23, 39);
    rig_must_save(r, 1, 40, 1, 40);
    assert_int_equal(rig_close(r), 0);
}

struct result {
    uint64_t commit;
    uint64_t n_uncommitted;
    uint64_t last_index;
    bool is_end_known;
};

/* Salvage the log, compare the result, and release the rig. */
static void expect(struct wal_rig *r, struct entry_id start, struct result want)
{
    struct salvage s;

    assert_int_equal(salvage_read(sim_vfs_base(r->v), "wal", start, &s, NULL),
                     0);
    assert_int_equal(s.commit, want.commit);
    assert_int_equal(start.index + s.entries.len - s.commit,
                     want.n_uncommitted);
    assert_int_equal(s.last_index, want.last_index);
    assert_int_equal(s.is_end_known, want.is_end_known);
    salvage_release(&s);
    rig_release(r);
}

static const struct entry_id snapshot = {.term = 1, .index = 20};
static const struct result everything = {40, 0, 40, true};

TEST(test_log_ends_before_a_damaged_entry)
{
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    zero(&r, find_record(&r, WALPB_ENTRY, 30) + 50, 8);
    expect(&r, snapshot, (struct result){29, 0, 40, true});
}

TEST(test_damage_beside_the_entries_costs_nothing)
{
    static const uint64_t types[] = {WALPB_CRC, WALPB_METADATA, WALPB_SNAPSHOT,
                                     WALPB_STATE};

    for_each_row (i, types) {
        struct wal_rig r;

        write_log(&r, ONE_FILE);
        zero(&r, find_record(&r, types[i], 1), RECORD_LENGTH_BYTES);
        expect(&r, NO_SNAPSHOT, everything);
    }
}

TEST(test_damage_before_the_snapshot_costs_nothing)
{
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    zero(&r, 0, 4096);
    expect(&r, snapshot, everything);

    write_log(&r, MANY_FILES);
    remove_file(&r, 1);
    expect(&r, snapshot, everything);
}

TEST(test_snapshot_of_the_last_entry_leaves_no_doubt)
{
    struct wal_rig r;

    rig_must_create(&r, ONE_FILE);
    rig_fill(&r, 1, 39);
    rig_must_save(&r, 1, 40, 1, 40);
    assert_int_equal(rig_snapshot(&r, 40), 0);
    assert_int_equal(rig_close(&r), 0);
    zero(&r, find_record(&r, WALPB_ENTRY, 10) + 50, 8);
    expect(&r, (struct entry_id){.term = 1, .index = 40}, everything);
}

TEST(test_snapshot_beyond_the_log_leaves_the_loss_open)
{
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    expect(&r, (struct entry_id){.term = 1, .index = 41},
           (struct result){41, 0, 41, false});
}

TEST(test_nothing_without_the_first_entry_or_a_snapshot)
{
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    zero(&r, 0, 4096);
    expect(&r, NO_SNAPSHOT, (struct result){0, 0, 40, true});
}

TEST(test_damaged_end_leaves_the_loss_open)
{
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    zero(&r, find_record(&r, WALPB_ENTRY, 30) + 50, 8192);
    expect(&r, snapshot, (struct result){28, 1, 40, false});
}

TEST(test_missing_newest_file_leaves_the_loss_open)
{
    struct salvage s;
    struct wal_rig r;

    write_log(&r, MANY_FILES);
    remove_file(&r, rig_segments(&r) - 1);
    assert_int_equal(salvage_read(sim_vfs_base(r.v), "wal", snapshot, &s, NULL),
                     0);
    assert_false(s.is_end_known);
    assert_int_equal(s.last_index, 40);
    salvage_release(&s);
    rig_release(&r);
}

/* The entries 3 to 5 are intact, and a later commit index covers them. But the
 * damage hides that they were replaced. */
TEST(test_replaced_entries_stay_out)
{
    struct wal_rig r;

    rig_must_create(&r, ONE_FILE);
    rig_must_save(&r, 1, 1, 5, 2);
    rig_must_save(&r, 2, 3, 3, 2);
    rig_must_save(&r, 2, 6, 1, 6);
    assert_int_equal(rig_close(&r), 0);
    for (size_t n = 8; n >= 6; n--) {
        zero(&r, find_record(&r, WALPB_ENTRY, n) + 30, 8);
    }
    expect(&r, NO_SNAPSHOT, (struct result){2, 0, 6, true});
}

/* The value of entry 3 is a log, which has an entry 3 of the same term. Damage
 * to the head of the real entry makes us search for frames in its value. */
TEST(test_records_inside_a_value_stay_out)
{
    struct wal_rig inner;

    rig_must_create(&inner, MANY_FILES);
    rig_must_save(&inner, 1, 1, 4, 4);
    char *path = rig_segment(&inner, 0);
    size_t len;
    uint8_t *log = sim_vfs_get(inner.v, path, &len);

    /* The head of a command comes before the value. */
    for (size_t shift = 8; shift < 8 + RECORD_ALIGN; shift++) {
        uint8_t value[1024] = {0};
        struct raft_entry *e;
        struct wal_rig r;

        memcpy(value + shift, log, sizeof(value) - shift);
        e = raft_entry_new(RAFT_ENTRY_NORMAL,
                           (struct bytes){value, sizeof(value)});
        e->term = 1;
        e->index = 3;
        rig_must_create(&r, ONE_FILE);
        rig_must_save(&r, 1, 1, 2, 2);
        assert_int_equal(rig_save_entry(&r, e, 2), 0);
        rig_must_save(&r, 1, 4, 2, 5);
        assert_int_equal(rig_close(&r), 0);
        zero(&r, find_record(&r, WALPB_ENTRY, 3), RECORD_LENGTH_BYTES);
        expect(&r, NO_SNAPSHOT, (struct result){2, 0, 5, true});
    }
    xfree(log);
    xfree(path);
    rig_release(&inner);
}

TEST(test_bad_sectors_are_damage_but_other_errors_are_not)
{
    struct errmsg em;
    struct salvage s;
    struct wal_rig r;

    write_log(&r, MANY_FILES);
    sim_vfs_fail(r.v, (struct sim_fault){.ops = SIM_CALL_OPEN, .rc = -EACCES});
    assert_int_equal(salvage_read(sim_vfs_base(r.v), "wal", snapshot, &s, &em),
                     -EACCES);
    assert_contains(em.text, ".wal");

    char *path = rig_segment(&r, 0);

    sim_vfs_make_unreadable(r.v, path);
    xfree(path);
    expect(&r, snapshot, everything);
}

/* The lock file names the newest segment. Without it, we cannot tell whether
 * that segment is missing. */
TEST(test_unreadable_lock_file_leaves_the_loss_open)
{
    struct wal_rig r;

    write_log(&r, MANY_FILES);
    sim_vfs_make_unreadable(r.v, "wal/" WAL_LOCK_NAME);
    expect(&r, snapshot, (struct result){40, 0, 40, false});
}

/* The node has installed a leader's snapshot at index 9, but we start without
 * it. Its marker shows that entry 2 was not the end of the log. */
TEST(test_marker_beyond_the_entries_leaves_the_loss_open)
{
    struct wal_rig r;

    rig_must_create(&r, ONE_FILE);
    rig_must_save(&r, 3, 1, 2, 2);
    assert_int_equal(rig_restore(&r, 9, 3), 0);
    assert_int_equal(rig_close(&r), 0);
    expect(&r, NO_SNAPSHOT, (struct result){2, 0, 9, false});
}

TEST(test_missing_directory_leaves_only_the_snapshot)
{
    struct wal_rig r;

    rig_init(&r, ONE_FILE);
    expect(&r, snapshot, (struct result){20, 0, 20, false});
}

TEST(test_error_of_listing_the_directory_is_returned)
{
    struct errmsg em;
    struct salvage s;
    struct wal_rig r;

    write_log(&r, ONE_FILE);
    sim_vfs_fail(r.v, (struct sim_fault){.ops = SIM_CALL_LIST, .rc = -EACCES});
    assert_int_equal(salvage_read(sim_vfs_base(r.v), "wal", snapshot, &s, &em),
                     -EACCES);
    assert_contains(em.text, "list wal");
    assert_int_equal(s.entries.len, 0);
    assert_int_equal(s.commit, 0);
    rig_release(&r);
}

/* The entry that leaves a joint configuration has type 2 and no data. If one
 * bit of its record's type flips, it reads as a hard state of term 2, with its
 * own index as the commit index. */
TEST(test_entry_with_a_damaged_type_commits_nothing)
{
    struct raft_entry *e =
        raft_entry_new(RAFT_ENTRY_CONF_CHANGE_V2, (struct bytes){0});
    struct wal_rig r;

    e->term = 2;
    e->index = 4;
    rig_must_create(&r, ONE_FILE);
    rig_must_save(&r, 2, 1, 3, 1);
    assert_int_equal(rig_save_entry(&r, e, 1), 0);
    assert_int_equal(rig_close(&r), 0);

    /* The type comes after the length field and a tag of one byte. */
    uint64_t off = find_record(&r, WALPB_ENTRY, 4) + RECORD_LENGTH_BYTES + 1;
    char *path = rig_segment(&r, 0);

    sim_vfs_flip(r.v, path, off, WALPB_ENTRY ^ WALPB_STATE);
    xfree(path);
    expect(&r, NO_SNAPSHOT, (struct result){1, 2, 4, false});
}

/* The same entry replaces entry 3 here. Taken for a hard state, it would commit
 * the entry that it has replaced. */
TEST(test_replacing_entry_with_a_damaged_type_commits_nothing)
{
    struct raft_entry *e =
        raft_entry_new(RAFT_ENTRY_CONF_CHANGE_V2, (struct bytes){0});
    struct salvage s;
    struct wal_rig r;

    e->term = 3;
    e->index = 3;
    rig_must_create(&r, ONE_FILE);
    rig_must_save(&r, 2, 1, 4, 1);
    assert_int_equal(rig_save_entry(&r, e, 1), 0);
    assert_int_equal(rig_close(&r), 0);

    uint64_t off = find_record(&r, WALPB_ENTRY, 5) + RECORD_LENGTH_BYTES + 1;
    char *path = rig_segment(&r, 0);

    sim_vfs_flip(r.v, path, off, WALPB_ENTRY ^ WALPB_STATE);
    assert_int_equal(salvage_read(r.o.fs, "wal", NO_SNAPSHOT, &s, NULL), 0);
    assert_int_equal(s.commit, 1);
    assert_int_equal(s.entries.len, 1);
    assert_int_equal(s.n_ambiguous, 1);
    salvage_release(&s);
    xfree(path);
    rig_release(&r);
}
