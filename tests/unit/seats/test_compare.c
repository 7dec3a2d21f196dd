/* Goal: the comparison of two reports finds each relation from both sides, and
 * stops the right node. Method: the tests change two reports of one cluster. */

#include "src/base/endian.h"
#include "src/seats/compare.h"
#include "tests/lib/test.h"

static char urls[][12] = {"http://a:1", "http://b:1", "http://c:1"};
static struct seat seats[] = {{urls[0], NULL, 1, true},
                              {urls[1], NULL, 2, true},
                              {urls[2], NULL, 3, true}};
static struct seat clone_of_a = {urls[1], NULL, 1, true};
static struct ancestor source;
static struct seat_report a, b;

static void set_up(void **state)
{
    a = (struct seat_report){.state = SEAT_RUNNING,
                             .process = 1,
                             .id = 1,
                             .list = {seats, 3},
                             .members = {seats, 3},
                             .cluster = {.id = {1}},
                             .term = 5,
                             .last_term = 5,
                             .last_index = 20,
                             .commit = 20,
                             .revision = 10,
                             .written_at = 1000,
                             .has_writes = true};
    b = a;
    b.process = b.id = 2;
}

static void tear_down(void **state)
{
}

FIXTURE(set_up, tear_down);

static void expect(enum relation of_b, enum relation of_a, const char *stopped)
{
    assert_int_equal(report_compare(&a, &b), of_b);
    assert_int_equal(report_compare(&b, &a), of_a);
    assert_int_equal(report_must_stop(&a, &b), strchr(stopped, 'a') != NULL);
    assert_int_equal(report_must_stop(&b, &a), strchr(stopped, 'b') != NULL);
}

static void expect_rivals(const char *stopped)
{
    expect(RELATION_RIVAL, RELATION_RIVAL, stopped);
}

static void expect_b_replaces_a(void)
{
    expect(RELATION_SUCCESSOR, RELATION_PREDECESSOR, "a");
}

static void restore_on_b(void)
{
    source = (struct ancestor){get_be(a.cluster.id, 8), a.revision};
    b.ancestors = &source;
    b.n_ancestors = 1;
    b.cluster.id[0] = 2;
    b.members = (struct seat_list){&seats[1], 1};
    b.has_writes = false;
}

static void recover_on_b(void)
{
    restore_on_b();
    memcpy(b.cluster.id + 8, a.cluster.id, 8);
}

TEST(test_logs_of_one_history_are_ordered)
{
    expect(RELATION_SAME, RELATION_SAME, "");
    b.last_index++;
    expect(RELATION_AHEAD, RELATION_BEHIND, "");
    assert_false(report_lacks_entries(&a, &b));
    b.commit++;
    assert_true(report_lacks_entries(&a, &b));
}

TEST(test_leader_without_committed_entries_stops)
{
    a.term = a.last_term = 6;
    b.last_index = b.commit = b.revision = 30;
    expect_rivals("a");
    b.term = 7; /* a later leader may have committed them [Raft figure 8] */
    expect(RELATION_BEHIND, RELATION_AHEAD, "");
}

TEST(test_clone_stops_only_a_minority)
{
    b.id = 1;
    b.members = (struct seat_list){&clone_of_a, 1};
    b.written_at++;
    expect_rivals("b");
    a.id = 3;
    expect_rivals("b");
    a.id = a.members.n = 1;
    expect_rivals("ab");
}

TEST(test_restore_counts_after_its_first_write)
{
    restore_on_b();
    expect_rivals("b");
    b.has_writes = true;
    expect_b_replaces_a();
    a.last_index++;
    expect_rivals("ab");
    a.commit++;
    a.revision++;
    expect_rivals("ab");
}

TEST(test_recovery_drops_writes_only_with_a_majority)
{
    recover_on_b();
    expect_b_replaces_a();
    a.revision++;
    expect_rivals("b");
    b.members = a.members;
    b.leader = 2;
    expect_b_replaces_a();
}

TEST(test_recovery_by_the_previous_release)
{
    recover_on_b();
    b.n_ancestors = b.commit = b.revision = 0;
    expect_b_replaces_a();
    a.commit = ++a.last_index;
    expect_rivals("b");
}

TEST(test_older_of_two_unrelated_clusters_stops)
{
    b.cluster.id[0] = 2;
    b.written_at++;
    expect_rivals("a");
}

TEST(test_abandoned_founding_yields_to_a_leader)
{
    b.cluster.id[0] = 2;
    a.is_founding = true;
    expect_rivals("");
    b.leader = 2;
    expect_b_replaces_a();
}
