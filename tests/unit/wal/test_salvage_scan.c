/* Check which records remains_read passes on, and where it reports a gap. We
 * build a segment record by record on a disk in memory, so that it can have
 * content that the log never writes, but with correct checksums. */

#include "wal/salvage_scan.h"

#include <errno.h>
#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "tests/lib/hex.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"
#include "wal/record.h"

#define PATH "wal/0000000000000000-0000000000000000.wal"

/* The data of some records, in hexadecimal. All entries have term 2. */
#define ENTRY_4        "0800 1002 1804 220178"
#define ENTRY_5        "0800 1002 1805 220178"
#define EMPTY_ENTRY_5  "0800 1002 1805"
#define CHANGE_7       "0801 1002 1807 220178"
#define EMPTY_CHANGE_1 "0802 1002 1801"
#define EMPTY_CHANGE_5 "0802 1002 1805"
#define EMPTY_CHANGE_4 "0802 1003 1804" /* this one has term 3 */
#define STATE_0        "0802 1001 1800"
#define STATE_4        "0802 1001 1804" /* term 2, vote 1, commit 4 */
#define STATE_5        "0802 1001 1805"
#define MARKER_5       "0805 1002" /* index 5, term 2 */
#define CUT_FIELD      "08"

struct raw_record {
    enum walpb_record_type type;
    const char *hex; /* NULL ends a list of records */
};

struct log_case {
    struct raw_record records[6];
    const char *want; /* what read_segment should report */
};

static struct sim_vfs *disk_with(const struct raw_record *records)
{
    struct sim_vfs *v = sim_vfs_new();
    struct record_chain chain = {0};
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    for (; records->hex != NULL; records++) {
        size_t len;
        uint8_t *data = hex_decode(records->hex, &len);

        record_append(&b, records->type,
                      (struct bytes){len > 0 ? data : NULL, len}, &chain);
        xfree(data);
    }
    sim_vfs_put(v, PATH, buf_bytes(&b));
    buf_release(&b);
    return v;
}

/* What remains_read has told us. `text` lists the records and the gaps. */
struct report {
    char text[128];
    struct errmsg em;
};

static void add_gap(struct report *r)
{
    size_t len = strlen(r->text);

    (void)snprintf(r->text + len, sizeof(r->text) - len, "gap;");
}

static void add_record(struct report *r, const char *kind, uint64_t index)
{
    size_t len = strlen(r->text);

    (void)snprintf(r->text + len, sizeof(r->text) - len, "%s %" PRIu64 ";",
                   kind, index);
}

static void describe(void *ctx, const struct remains_record *rec)
{
    if (rec->follows_gap) {
        add_gap(ctx);
    }
    if (rec->type == WALPB_ENTRY) {
        add_record(ctx, "entry", rec->entry->index);
    } else if (rec->type == WALPB_STATE) {
        add_record(ctx, "commit", rec->hs.commit);
    } else {
        add_record(ctx, "marker", rec->marker.index);
    }
}

static int read_segment(struct sim_vfs *v, struct report *out)
{
    struct segment_name name = {0};
    const struct segment_list segments = {.items = &name, .len = 1};
    struct remains_summary summary = {0};

    *out = (struct report){0};
    int rc = remains_read(sim_vfs_base(v), "wal", &segments, &summary, out,
                          describe, &out->em);

    if (summary.ends_in_gap) {
        add_gap(out);
    }
    assert_int_equal(sim_vfs_handles(v), 0);
    return rc;
}

static void expect(const struct log_case *c)
{
    struct sim_vfs *v = disk_with(c->records);
    struct report r;

    assert_int_equal(read_segment(v, &r), 0);
    assert_string_equal(r.text, c->want);
    sim_vfs_free(v);
}

/* --- records with a correct crc --- */

TEST(test_malformed_record_is_a_gap)
{
    static const enum walpb_record_type types[] = {WALPB_ENTRY, WALPB_STATE,
                                                   WALPB_SNAPSHOT};

    for_each_row (i, types) {
        expect(&(struct log_case){{{WALPB_ENTRY, ENTRY_4},
                                   {types[i], CUT_FIELD},
                                   {WALPB_SNAPSHOT, MARKER_5}},
                                  "entry 4;gap;marker 5;"});
    }
}

TEST(test_entry_needs_a_term_and_an_index)
{
    static const struct log_case cases[] = {
        {{{WALPB_ENTRY, "0800 1000 1804"}}, "gap;"},
        {{{WALPB_ENTRY, "0800 1002 1800"}}, "gap;"},
        {{{WALPB_ENTRY, "0800 1001 1801"}}, "entry 1;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

/* The crc does not cover the type, so damage can change it unnoticed. */
TEST(test_entry_is_not_taken_for_a_hard_state)
{
    static const char *const entries[] = {ENTRY_5, EMPTY_ENTRY_5, CHANGE_7,
                                          EMPTY_CHANGE_5};

    for_each_row (i, entries) {
        expect(&(struct log_case){
            {{WALPB_ENTRY, ENTRY_4}, {WALPB_STATE, entries[i]}},
            "entry 4;gap;"});
    }
}

/* A snapshot from the leader commits an index for which the log has no entry.
 * And no type of entry has the number 3, so a hard state of that term cannot be
 * an entry. */
TEST(test_hard_state_may_commit_the_index_after_the_last_entry)
{
    static const struct log_case cases[] = {
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_SNAPSHOT, MARKER_5},
          {WALPB_STATE, STATE_5}},
         "entry 4;marker 5;commit 5;"},
        {{{WALPB_ENTRY, ENTRY_4}, {WALPB_STATE, "0803 1001 1805"}},
         "entry 4;commit 5;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

/* The node's own snapshots lag behind its log. So if we have seen no entry, a
 * marker does not tell us where the log ends. */
TEST(test_marker_alone_does_not_show_the_end_of_the_log)
{
    expect(&(struct log_case){
        {{WALPB_SNAPSHOT, MARKER_5}, {WALPB_STATE, "0802 1001 1807"}},
        "marker 5;gap;"});
}

TEST(test_hard_state_that_could_be_an_entry_is_skipped)
{
    static const struct log_case cases[] = {
        /* After other damage, any index may be the next one. */
        {{{WALPB_STATE, STATE_0},
          {WALPB_ENTRY, ENTRY_4},
          {WALPB_ENTRY, CUT_FIELD},
          {WALPB_STATE, STATE_5}},
         "commit 0;entry 4;gap;"},
        /* A new leader may have replaced entry 4. */
        {{{WALPB_STATE, STATE_0},
          {WALPB_ENTRY, ENTRY_4},
          {WALPB_ENTRY, ENTRY_5},
          {WALPB_STATE, EMPTY_CHANGE_4}},
         "commit 0;entry 4;entry 5;gap;"},
        /* The term is the same, but the vote is not. */
        {{{WALPB_STATE, STATE_0},
          {WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, "0802 1002 1804"}},
         "commit 0;entry 4;gap;"},
        /* The next hard state counts again. */
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, STATE_4},
          {WALPB_ENTRY, ENTRY_5},
          {WALPB_STATE, STATE_5}},
         "entry 4;gap;entry 5;commit 5;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

/* A node votes for member 3 and raises its commit index in one record. That
 * also reads as an entry of term 3, which no entry of term 2 could follow. */
TEST(test_next_entry_can_show_that_a_record_is_a_hard_state)
{
    static const struct log_case cases[] = {
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, EMPTY_CHANGE_4},
          {WALPB_ENTRY, ENTRY_5}},
         "entry 4;commit 4;entry 5;"},
        /* A later leader may have replaced the entry of term 3 again. */
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, EMPTY_CHANGE_4},
          {WALPB_ENTRY, ENTRY_4}},
         "entry 4;gap;entry 4;"},
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, EMPTY_CHANGE_4},
          {WALPB_ENTRY, CUT_FIELD},
          {WALPB_ENTRY, ENTRY_5}},
         "entry 4;gap;entry 5;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

TEST(test_hard_state_where_no_entry_can_be_is_accepted)
{
    static const struct log_case cases[] = {
        {{{WALPB_METADATA, ""}, {WALPB_STATE, STATE_4}}, "commit 4;"},
        {{{WALPB_SNAPSHOT, MARKER_5}, {WALPB_STATE, STATE_5}},
         "marker 5;commit 5;"},
        {{{WALPB_STATE, "0802 1000 1804"}}, "commit 4;"}, /* without a vote */
        /* An entry 7 would leave a hole in the log. */
        {{{WALPB_ENTRY, ENTRY_4}, {WALPB_STATE, "0802 1001 1807"}},
         "entry 4;commit 7;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

TEST(test_hard_state_is_not_taken_for_an_entry)
{
    static const struct log_case cases[] = {
        {{{WALPB_STATE, STATE_0},
          {WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, STATE_4}},
         "commit 0;entry 4;commit 4;"},
        {{{WALPB_ENTRY, ENTRY_4}, {WALPB_ENTRY, STATE_4}}, "entry 4;gap;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

/* An empty membership change has the same bytes as a hard state. A change with
 * data does not, so it may have any index. */
TEST(test_empty_membership_change_must_follow_the_last_entry)
{
    static const struct log_case cases[] = {
        {{{WALPB_ENTRY, ENTRY_4}, {WALPB_ENTRY, EMPTY_CHANGE_5}},
         "entry 4;entry 5;"},
        {{{WALPB_ENTRY, EMPTY_CHANGE_1}}, "gap;"},
        {{{WALPB_ENTRY, ENTRY_4},
          {WALPB_STATE, CUT_FIELD},
          {WALPB_ENTRY, EMPTY_CHANGE_5}},
         "entry 4;gap;"},
        {{{WALPB_ENTRY, ENTRY_4}, {WALPB_ENTRY, CHANGE_7}}, "entry 4;entry 7;"},
    };

    for_each_row (i, cases) {
        expect(&cases[i]);
    }
}

/* --- errors of the disk --- */

static const struct raw_record one_entry[] = {{WALPB_ENTRY, ENTRY_4}, {0}};

TEST(test_failed_read_is_repeated_page_by_page)
{
    struct sim_vfs *v = disk_with(one_entry);
    struct report r;

    sim_vfs_fail(v, (struct sim_fault){.ops = SIM_CALL_READ, .rc = -EIO});
    assert_int_equal(read_segment(v, &r), 0);
    assert_true(sim_vfs_has_failed(v));
    assert_string_equal(r.text, "entry 4;");
    sim_vfs_free(v);
}

TEST(test_unreadable_page_is_a_gap)
{
    struct sim_vfs *v = disk_with(one_entry);
    struct report r;

    sim_vfs_make_unreadable(v, PATH);
    assert_int_equal(read_segment(v, &r), 0);
    assert_string_equal(r.text, "gap;");
    sim_vfs_free(v);
}

TEST(test_file_that_a_bad_disk_cannot_open_has_no_records)
{
    struct sim_vfs *v = disk_with(one_entry);
    struct report r;

    sim_vfs_fail(v, (struct sim_fault){.ops = SIM_CALL_OPEN, .rc = -EIO});
    assert_int_equal(read_segment(v, &r), 0);
    assert_string_equal(r.text, "");
    sim_vfs_free(v);
}

TEST(test_other_errors_are_returned)
{
    static const uint32_t ops[] = {SIM_CALL_OPEN, SIM_CALL_SIZE, SIM_CALL_READ};

    for_each_row (i, ops) {
        struct sim_vfs *v = disk_with(one_entry);
        struct report r;

        sim_vfs_fail(v, (struct sim_fault){
                            .ops = ops[i], .rc = -ENOMEM, .forever = true});
        assert_int_equal(read_segment(v, &r), -ENOMEM);
        assert_contains(r.em.text, "read " PATH);
        assert_string_equal(r.text, "");
        sim_vfs_free(v);
    }
}
