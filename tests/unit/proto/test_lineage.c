/* Goal: a lineage forgets only its oldest items, remembers that it has, and
 * survives its encoding. Method: the tests fill each list beyond its limit. */

#include "proto/lineage.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

static struct lineage l, other;
static struct buf encoded;

static void tear_down(void **state)
{
    lineage_release(&l);
    lineage_release(&other);
    buf_release(&encoded);
}

FIXTURE(NULL, tear_down);

static void begin(uint64_t id, uint64_t n_writes)
{
    lineage_begin(&l, (struct epoch){.id = id, .n_writes = n_writes}, false);
}

/* Give `l` two epochs, and a different value in each field. */
static void fill(void)
{
    lineage_begin(&l, (struct epoch){1, EPOCH_RESTORE, 3, 4, 5}, true);
    lineage_begin(&l, (struct epoch){UINT64_MAX, EPOCH_RECOVERY, 6, 7, 8},
                  true);
    lineage_add_mark(&l, (struct mark){9, 10, 11, 12, 13, 99});
    lineage_add_parent(&l, (struct lineage_parent){14, 15, 16, true});
}

static void expect_filled(const struct lineage *x)
{
    static const struct epoch epochs[] = {
        {1, EPOCH_RESTORE, 3, 4, 5}, {UINT64_MAX, EPOCH_RECOVERY, 6, 7, 8}};
    static const struct mark mark = {9, 10, 11, 12, 13, 99};

    assert_int_equal(x->n_epochs, 2);
    assert_memory_equal(x->epochs, epochs, sizeof(epochs));
    assert_int_equal(x->n_marks, 1);
    assert_memory_equal(x->marks, &mark, sizeof(mark));
    assert_int_equal(x->n_parents, 1);
    assert_int_equal(x->parents[0].cluster, 14);
    assert_int_equal(x->parents[0].revision, 15);
    assert_int_equal(x->parents[0].sum, 16);
    assert_true(x->parents[0].is_recovered);
    assert_true(x->has_earlier_writes);
}

TEST(test_only_data_before_the_first_epoch_is_earlier)
{
    assert_null(lineage_last(&l));
    lineage_begin(&l, (struct epoch){.id = 1}, false);
    lineage_begin(&l, (struct epoch){.id = 2}, true);
    assert_int_equal(lineage_last(&l)->id, 2);
    assert_false(l.has_earlier_writes);
    lineage_begin(&other, (struct epoch){.id = 1}, true);
    lineage_begin(&other, (struct epoch){.id = 2}, false);
    assert_true(other.has_earlier_writes);
}

TEST(test_forgotten_epoch_leaves_earlier_writes_only_if_it_had_any)
{
    for (uint64_t id = 1; id <= LINEAGE_EPOCHS_MAX + 1; id++) {
        begin(id, id == 2);
    }
    assert_int_equal(l.epochs[0].id, 2);
    assert_false(l.has_earlier_writes);
    for (uint64_t id = 5000; id <= 5001; id++) {
        begin(id, 0);
        assert_true(l.has_earlier_writes);
        assert_int_equal(l.n_epochs, LINEAGE_EPOCHS_MAX);
        assert_int_equal(lineage_last(&l)->id, id);
    }
}

TEST(test_oldest_marks_and_parents_are_forgotten)
{
    for (uint64_t i = 1; i <= LINEAGE_MARKS_MAX + 2; i++) {
        lineage_add_mark(&l, (struct mark){.epoch = i});
    }
    for (uint64_t i = 1; i <= LINEAGE_PARENTS_MAX + 2; i++) {
        lineage_add_parent(&l, (struct lineage_parent){.cluster = i});
    }
    assert_int_equal(l.n_marks, LINEAGE_MARKS_MAX);
    assert_int_equal(l.marks[0].epoch, 3);
    assert_int_equal(l.marks[l.n_marks - 1].epoch, LINEAGE_MARKS_MAX + 2);
    assert_int_equal(l.n_parents, LINEAGE_PARENTS_MAX);
    assert_int_equal(l.parents[0].cluster, 3);
}

TEST(test_cluster_is_a_parent_only_once)
{
    fill();
    lineage_add_parent(&l, (struct lineage_parent){14, 99, 0, false});
    expect_filled(&l);
}

TEST(test_parents_outlast_the_epochs)
{
    fill();
    lineage_forget_epochs(&l);
    assert_null(lineage_last(&l));
    assert_int_equal(l.n_marks, 0);
    assert_int_equal(l.n_parents, 1);
    begin(1, 0);
    assert_int_equal(l.n_epochs, 1);
}

TEST(test_copy_is_independent)
{
    fill();
    lineage_begin(&other, (struct epoch){.id = 77}, false);
    lineage_copy(&other, &l);
    lineage_release(&l);
    expect_filled(&other);
    lineage_copy(&other, &l);
    assert_null(lineage_last(&other));
}

TEST(test_all_fields_survive_the_encoding)
{
    lineage_encode(&l, &encoded);
    assert_int_equal(encoded.len, 0);
    fill();
    lineage_encode(&l, &encoded);
    lineage_decode(buf_bytes(&encoded), &l); /* replaces, and does not append */
    expect_filled(&l);
}

TEST(test_malformed_lineage_is_empty)
{
    fill();
    lineage_encode(&l, &encoded);
    encoded.len--;
    lineage_decode(buf_bytes(&encoded), &l);
    assert_int_equal(l.n_epochs + l.n_marks + l.n_parents, 0);
    assert_false(l.has_earlier_writes);
}

/* Two encodings in a row are one message with the items of both. */
TEST(test_too_many_epochs_are_malformed)
{
    for (uint64_t id = 1; id <= LINEAGE_EPOCHS_MAX / 2; id++) {
        begin(id, 0);
    }
    lineage_encode(&l, &encoded);
    lineage_encode(&l, &encoded);
    lineage_decode(buf_bytes(&encoded), &other);
    assert_int_equal(other.n_epochs, LINEAGE_EPOCHS_MAX);
    lineage_encode(&l, &encoded);
    lineage_decode(buf_bytes(&encoded), &other);
    assert_int_equal(other.n_epochs, 0);
}
