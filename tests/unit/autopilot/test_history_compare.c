/* Goal: two reports prove whether their nodes have parted, and which writes
 * each has that the other lacks. Where they prove nothing, we assume the worst.
 * Method: each test tells the story of two nodes, and asks from both sides. */

#include "tests/unit/autopilot/histories.h"

#define UNCOUNTED UINT64_MAX

/* Two members of a cluster of three, which both have its ten writes. */
static struct seat_report *a, *b;

static void set_up(void **state)
{
    a = found_on('a', "abc");
    put_keys(a, 10);
    b = member_on('b', a);
}

FIXTURE(set_up, forget_reports);

static uint64_t own_writes(const struct seat_report *r,
                           const struct seat_report *other)
{
    struct own_writes w = report_own_writes(r, other);

    assert_true(!w.is_uncounted || w.n == 1);
    return w.is_uncounted ? UNCOUNTED : w.n;
}

static void expect(bool is_one_line, uint64_t writes_of_a, uint64_t writes_of_b)
{
    assert_int_equal(reports_on_one_line(a, b), is_one_line);
    assert_int_equal(reports_on_one_line(b, a), is_one_line);
    assert_int_equal(own_writes(a, b), writes_of_a);
    assert_int_equal(own_writes(b, a), writes_of_b);
}

#define expect_one_line(...) expect(true, __VA_ARGS__)
#define expect_parted(...)   expect(false, __VA_ARGS__)

/* --- belonging --- */

TEST(test_nodes_belong_if_most_of_the_shorter_list_is_shared)
{
    static const struct {
        const char *of_a, *of_b;
        bool belong;
    } rows[] = {
        {"abc", "abc", true},     {"a", "abc", true},   {"abc", "abcde", true},
        {"abcdefg", "abc", true}, {"abc", "abd", true}, {"abc", "cde", false},
        {"a", "b", false},        {"ab", "bc", false},
    };

    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        test_row("%s and %s", rows[i].of_a, rows[i].of_b);
        set_cluster(a, rows[i].of_a);
        set_cluster(b, rows[i].of_b);
        assert_int_equal(reports_belong(a, b), rows[i].belong);
        assert_int_equal(reports_belong(b, a), rows[i].belong);
    }
}

TEST(test_unlisted_member_belongs)
{
    set_cluster(b, "d");
    assert_false(reports_belong(a, b));
    fill_list(&a->members, "abcd");
    assert_true(reports_belong(a, b));
    assert_true(reports_belong(b, a));
}

/* --- empty stores --- */

TEST(test_store_is_empty_until_it_may_have_a_write)
{
    struct seat_report *fresh = found_on('c', "c");

    elect(fresh);
    assert_true(report_is_empty(fresh));
    assert_false(report_is_empty(restore_on('d', fresh, "d")));
    fresh->n_unsure = 1;
    assert_false(report_is_empty(fresh));
    fresh->n_unsure = 0;
    lineage_last(&fresh->lineage)->n_writes++; /* a user, so no revision */
    assert_false(report_is_empty(fresh));
}

TEST(test_only_voters_make_a_majority)
{
    assert_true(report_has_majority(a, &b->list));
    a->members.items[2].is_voter = false;
    assert_true(report_has_majority(a, &b->list));
    fill_list(&b->list, "abcd");
    assert_false(report_has_majority(a, &b->list));
}

/* --- one cluster --- */

TEST(test_node_that_lags_is_on_one_line)
{
    expect_one_line(0, 0);
    put_keys(a, 2);
    elect(a);
    put_keys(a, 3);
    expect_one_line(5, 0);
    assert_true(reports_order_logs(a, b) > 0);
    assert_true(reports_order_logs(b, a) < 0);
    assert_true(report_lacks_writes(b, a));
    assert_true(report_may_yield(b, a));
    assert_false(report_may_yield(a, b));
}

TEST(test_entries_in_the_log_are_not_lacking)
{
    put_keys(a, 2);
    b->last_index = a->commit;
    assert_int_equal(reports_order_logs(a, b), 0);
    assert_false(report_lacks_entries(b, a));
    assert_false(report_lacks_writes(b, a));
}

TEST(test_expiries_and_elections_are_no_writes)
{
    expire(a);
    elect(a);
    expect_one_line(0, 0);
    assert_true(report_lacks_entries(b, a));
    assert_false(report_lacks_writes(b, a));
}

TEST(test_different_epochs_at_one_index_have_parted)
{
    put_keys(a, 2);
    elect(b);
    expect_parted(2, 0);
    elect(a);
    put_keys(a, 2);
    b->term += 5;
    elect(b);
    put_keys(b, 9);
    expect_parted(4, 9);
    assert_false(report_lacks_entries(a, b));
}

TEST(test_clones_of_one_member_have_parted)
{
    b = clone_on('b', a);
    expect_parted(0, 0);
    seat_list_release(&b->members); /* the files only lie there */
    expect_one_line(0, 0);
}

TEST(test_epochs_are_found_in_a_full_lineage)
{
    for (int i = 0; i < LINEAGE_EPOCHS_MAX; i++) {
        elect(a);
    }
    b = member_on('b', a);
    for (int i = 0; i < LINEAGE_EPOCHS_MAX - 1; i++) {
        elect(a);
        put_keys(a, 1);
    }
    expect_one_line(LINEAGE_EPOCHS_MAX - 1, 0);
    elect(a); /* forgets the last epoch of `b` */
    expect_parted(UNCOUNTED, UNCOUNTED);
    assert_false(report_may_yield(b, a));
}

TEST(test_unloaded_node_is_on_one_line_with_its_cluster)
{
    elect(a);
    elect(b);
    b->commit = 0;
    assert_false(report_has_history(b));
    assert_true(reports_on_one_line(a, b));
    assert_false(reports_on_one_line(found_on('c', "abc"), b));
}

TEST(test_dispute_parts_nodes_whose_epochs_agree)
{
    b->is_disputed = true;
    expect_parted(10, 10);
}

/* --- different clusters --- */

TEST(test_all_writes_of_unrelated_clusters_are_their_own)
{
    b = found_on('b', "abc");
    expect_parted(10, 0);
    assert_true(report_is_empty(b));
    put_keys(b, 1);
    expect_parted(10, 1);
    assert_false(report_is_empty(b));
}

TEST(test_restore_has_only_later_writes)
{
    b = restore_on('b', a, "b");
    expire(b);
    expect_parted(0, 0);
    put_keys(a, 3);
    put_keys(b, 1);
    expect_parted(3, 1);
    assert_true(report_was_restored(b, a));
    assert_false(report_was_recovered(b, a));
    assert_false(report_was_restored(a, b));
}

TEST(test_restore_before_the_parting_does_not_count)
{
    a = restore_on('a', a, "abc");
    b = clone_on('b', a);
    elect(b);
    assert_false(report_was_restored(a, b));
    assert_false(report_was_restored(b, a));
}

TEST(test_restore_of_an_unrelated_cluster_does_not_count)
{
    b = restore_on('b', found_on('b', "b"), "abc");
    recover(b, "abc", NULL);
    assert_false(report_was_restored(b, a));
    assert_false(report_was_recovered(b, a));
    assert_false(report_was_chosen(b, a));
}

TEST(test_restored_archive_is_known_by_its_parent)
{
    b = restore_archive_on('b', a, "abc");
    assert_true(report_was_restored(b, a));
    expect_parted(0, UNCOUNTED);

    a->sum = 1; /* the same revision, but of another history */
    b->lineage.parents[0].sum = 2;
    expect_parted(10, UNCOUNTED);
    a->sum = 2;
    expect_parted(0, UNCOUNTED);
    put_keys(a, 1);
    expect_parted(11, UNCOUNTED);
}

/* --- what a recovery has seen --- */

TEST(test_choice_holds_but_gives_up_no_later_write)
{
    put_keys(a, 2);
    recover(b, "abc", a);
    assert_true(report_was_recovered(b, a));
    assert_false(report_was_restored(b, a));
    assert_false(report_was_chosen(a, b));
    elect(a);
    expire(a);
    assert_true(report_was_chosen(b, a));
    assert_true(report_may_yield(a, b));
    put_keys(a, 1);
    assert_true(report_was_chosen(b, a));
    assert_false(report_may_yield(a, b));
}

TEST(test_recovery_has_not_seen_later_writes_in_the_same_epoch)
{
    recover(b, "abc", NULL);
    assert_true(report_was_chosen(b, a));
    put_keys(a, 1);
    assert_false(report_was_chosen(b, a));
}

TEST(test_recovery_has_not_seen_a_later_recovery_or_restore)
{
    recover(b, "abc", a);
    assert_false(report_was_chosen(b, restore_on('c', a, "abc")));
    recover(a, "abc", NULL);
    assert_false(report_was_chosen(b, a));
}

TEST(test_recovery_before_the_parting_has_seen_nothing)
{
    recover(a, "abc", b);
    b = clone_on('b', a);
    elect(b);
    assert_false(report_was_chosen(a, b));
    assert_false(report_was_chosen(b, a));
}

/* --- giving up files --- */

TEST(test_only_a_node_without_own_writes_yields)
{
    elect(a);
    elect(b);
    assert_true(report_may_yield(b, a));
    b->n_unsure = 1;
    assert_false(report_may_yield(b, a));
    put_keys(a, 1);
    assert_false(report_may_yield(a, b));
}

/* Such an entry may be a confirmed write whose commit index was not synced. */
TEST(test_entries_that_a_recovery_has_not_seen_do_not_yield)
{
    elect(b);
    put_keys(b, 1);
    b->n_unsure = 1;
    b->last_index++;
    recover(a, "abc", b);
    assert_true(report_may_yield(b, a));
    b->n_unsure++;
    b->last_index++;
    assert_false(report_may_yield(b, a));
}

TEST(test_damaged_files_yield_only_to_their_cluster_or_its_recovery)
{
    struct seat_report damaged = {.state = SEAT_UNUSABLE,
                                  .cluster = a->cluster};

    assert_false(report_has_files(&damaged));
    assert_true(report_may_yield(&damaged, a));
    assert_false(report_may_yield(&damaged, restore_on('c', a, "abc")));
    assert_false(report_may_yield(&damaged, found_on('c', "abc")));
    recover(b, "abc", NULL);
    assert_true(report_may_yield(&damaged, b));
}

/* --- data of earlier releases --- */

TEST(test_data_of_0_7_is_left_to_raft_until_it_reports_a_dispute)
{
    use_data_of_0_7(b);
    expect_one_line(0, 0);
    put_keys(b, 1);
    expect_one_line(0, UNCOUNTED);
    b->is_disputed = true;
    expect_parted(10, UNCOUNTED);
}

TEST(test_recovery_names_data_of_0_7_by_its_revision)
{
    use_data_of_0_7(a);
    put_keys(a, 2);
    recover(b, "abc", a);
    assert_true(report_was_recovered(b, a));
    assert_true(report_was_chosen(b, a));
    put_keys(a, 1);
    assert_false(report_was_chosen(b, a));
}

TEST(test_parent_of_a_recovery_by_release_0_7_yields_without_later_writes)
{
    recover(b, "abc", NULL);
    use_data_of_0_7(b);
    assert_true(report_was_recovered(b, a));
    expect_parted(0, UNCOUNTED);
    assert_true(report_may_yield(a, b));
    put_keys(a, 1);
    assert_false(report_may_yield(a, b));
}

TEST(test_restore_by_release_0_7_has_seen_nothing)
{
    b = restore_on('b', a, "abc");
    use_data_of_0_7(b);
    assert_true(report_was_restored(b, a));
    assert_false(report_was_chosen(b, a));
}

TEST(test_stored_report_of_0_7_has_a_majority_if_it_has_a_leader)
{
    uint64_t commit = b->commit;

    b->last_index += 2;
    b->leader = a->id;
    store_by_0_7(b);
    assert_int_equal(b->commit, commit);
    assert_true(b->is_loaded);
    assert_int_equal(b->n_present, 2);
    b->leader = 0;
    store_by_0_7(b);
    assert_int_equal(b->n_present, 0);
}

/* Release 0.7 also stored the reports of nodes that still ran 0.6. */
static void store_report_of_0_6(struct seat_report *r)
{
    lineage_release(&r->lineage);
    r->commit = r->revision = 0;
    store_by_0_7(r);
}

TEST(test_stored_report_of_0_6_has_a_history_only_if_its_node_ran)
{
    store_report_of_0_6(b);
    assert_true(report_has_history(b));
    assert_false(report_is_loading(b));
    assert_false(report_is_empty(b));
    assert_true(reports_on_one_line(a, b));
    b->state = SEAT_CLOSED;
    store_report_of_0_6(b);
    assert_false(report_has_history(b));
    assert_true(report_is_loading(b));
}

TEST(test_stored_report_of_another_cluster_of_0_6_may_have_writes)
{
    b = found_on('b', "abc");
    store_report_of_0_6(b);
    expect_parted(10, UNCOUNTED);
    assert_false(report_may_yield(b, a));
}

/* Only the id of the cluster shows such a recovery. */
TEST(test_recovery_by_release_0_6_has_seen_nothing)
{
    recover(b, "abc", NULL);
    lineage_release(&b->lineage);
    assert_true(report_was_recovered(b, a));
    assert_false(report_was_chosen(b, a));
}
