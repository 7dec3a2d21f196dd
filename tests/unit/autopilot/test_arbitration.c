/* Goal: each row of the table decides its own cases, and two nodes never
 * disagree on a verdict. Method: for each row, a story that would end otherwise
 * without that row; then random stories, which we judge from both sides. */

#include <inttypes.h>

#include "src/base/rng.h"
#include "tests/unit/autopilot/histories.h"

#define NO_ROW 5

FIXTURE(NULL, forget_reports);

/* Return a history that works on `n_present` machines. That is 0 for a
 * minority. */
static struct side side_of(const struct seat_report *r, uint64_t n_present)
{
    return (struct side){.asked = r,
                         .newest = r,
                         .members = &r->members,
                         .n_present = n_present,
                         .is_empty = report_is_empty(r)};
}

static enum outcome opposite_of(enum outcome outcome)
{
    switch (outcome) {
    case OUTCOME_WINS:
        return OUTCOME_LOSES;
    case OUTCOME_LOSES:
        return OUTCOME_WINS;
    case OUTCOME_BOTH_LOSE:
        break;
    }
    return OUTCOME_BOTH_LOSE;
}

/* Return the verdict for `x`, and check that `y` arrives at the same one. */
static struct arbitration judge(struct side x, struct side y)
{
    struct arbitration of_x = arbitration_of(&x, &y);
    struct arbitration of_y = arbitration_of(&y, &x);

    assert_int_equal(of_y.outcome, opposite_of(of_x.outcome));
    assert_int_equal(of_y.row, of_x.row);
    assert_int_equal(of_x.outcome == OUTCOME_BOTH_LOSE, of_x.row == NO_ROW);
    return of_x;
}

static void expect_winner(struct side winner, struct side loser, unsigned row)
{
    struct arbitration v = judge(winner, loser);

    assert_false(reports_on_one_line(winner.asked, loser.asked));
    assert_int_equal(v.row, row);
    assert_int_equal(v.outcome, OUTCOME_WINS);
}

static void expect_two_losers(struct side x, struct side y)
{
    assert_int_equal(judge(x, y).outcome, OUTCOME_BOTH_LOSE);
}

static struct seat_report *production(void)
{
    struct seat_report *r = found_on('a', "abc");

    put_keys(r, 60);
    return r;
}

/* --- one case for each row --- */

/* Without the row, the empty cluster would win by row 4. */
TEST(test_row_1_data_stops_an_empty_majority)
{
    struct seat_report *empty = found_on('b', "abc");

    expect_winner(side_of(production(), 0), side_of(empty, 2), 1);
}

TEST(test_row_1_empty_stores_agree_on_one_of_them)
{
    struct seat_report *first = found_on('a', "abc");
    struct seat_report *second = found_on('b', "abc");

    expect_winner(side_of(first, 1), side_of(second, 1), 1);
    expect_winner(side_of(second, 1), side_of(first, 0), 1);
    fill_list(&first->list, "abcd");
    expect_winner(side_of(second, 1), side_of(first, 1), 1);
}

/* Without the row, the majority would win by row 4. */
TEST(test_row_2_chosen_node_wins_even_if_the_other_writes)
{
    struct seat_report *old = production();
    struct seat_report *chosen = member_on('c', old);

    put_keys(old, 5);
    recover(chosen, "c", old);
    fill_list(&chosen->list, "abc");
    expect_winner(side_of(chosen, 1), side_of(old, 2), 2);
    put_keys(old, 1);
    expect_winner(side_of(chosen, 1), side_of(old, 2), 2);
}

/* Without the row, the old volumes would win by row 4. */
TEST(test_row_3_restored_cluster_stops_a_majority_of_old_volumes)
{
    struct seat_report *old = production();
    struct seat_report *restored = restore_on('c', old, "abc");

    put_keys(old, 5);
    expect_winner(side_of(old, 2), side_of(restored, 0), 4);
    put_keys(restored, 1);
    expect_winner(side_of(restored, 0), side_of(old, 2), 3);
}

/* Without the row, nobody would win. */
TEST(test_row_4_majority_stops_any_stray)
{
    struct seat_report *cluster = production();
    struct seat_report *trial = restore_on('c', cluster, "c");
    struct seat_report *package = found_on('c', "c");
    struct seat_report *fork = member_on('c', cluster);

    put_keys(trial, 1);
    expect_winner(side_of(cluster, 2), side_of(trial, 1), 4);
    put_keys(package, 1);
    expect_winner(side_of(cluster, 2), side_of(package, 1), 4);
    elect(fork);
    put_keys(fork, 100);
    put_keys(cluster, 1);
    expect_winner(side_of(cluster, 2), side_of(fork, 0), 4);
}

TEST(test_row_4_more_machines_win_if_both_work)
{
    struct seat_report *large = found_on('a', "abcde");
    struct seat_report *small = found_on('c', "abc");

    put_keys(large, 1);
    put_keys(small, 1);
    expect_winner(side_of(large, 3), side_of(small, 2), 4);
    expect_two_losers(side_of(large, 3), side_of(small, 3));
}

TEST(test_row_5_trial_does_not_take_over_an_idle_minority)
{
    struct seat_report *cluster = production();
    struct seat_report *trial = restore_on('c', cluster, "c");

    put_keys(trial, 1);
    expect_two_losers(side_of(trial, 1), side_of(cluster, 0));
    fill_list(&trial->list, "abc");
    expect_two_losers(side_of(trial, 1), side_of(cluster, 0));
}

TEST(test_row_5_clones_with_data_both_lose)
{
    struct seat_report *first = found_on('a', "a");
    struct seat_report *second;

    put_keys(first, 3);
    fill_list(&first->list, "abc");
    second = clone_on('b', first);
    fill_list(&second->members, "b");
    expect_two_losers(side_of(first, 1), side_of(second, 1));
}

TEST(test_row_5_two_minorities_with_writes_both_lose)
{
    struct seat_report *x = production();
    struct seat_report *y = member_on('b', x);

    elect(y);
    put_keys(x, 1);
    put_keys(y, 1);
    expect_two_losers(side_of(x, 0), side_of(y, 0));
}

/* --- random stories --- */

static const char *draw_list(struct rng *rng)
{
    static const char *const lists[] = {"a", "b", "ab", "abc", "abd", "abcde"};

    return lists[rng_below(rng, ARRAY_LEN(lists))];
}

static void draw_event(struct rng *rng, struct seat_report *r,
                       const struct seat_report *other)
{
    switch (rng_below(rng, 8)) {
    case 0:
        recover(r, draw_list(rng), other);
        break;
    case 1:
        begin_cluster(r, EPOCH_RESTORE, draw_list(rng));
        break;
    case 2:
        fill_list(&r->list, draw_list(rng));
        break;
    case 3:
        lineage_forget_epochs(&r->lineage);
        break;
    case 4:
    case 5:
        elect(r);
        break;
    default:
        put_keys(r, 1);
    }
}

TEST(test_exchanging_the_sides_gives_the_opposite_outcome)
{
    unsigned n_decided[NO_ROW + 1] = {0};
    struct rng rng;

    for (uint64_t seed = 1; seed <= 5000; seed++) {
        test_row("seed %" PRIu64, seed);
        rng_seed(&rng, seed);
        struct seat_report *pair[2] = {found_on('a', draw_list(&rng))};

        put_keys(pair[0], rng_below(&rng, 2));
        pair[1] = rng_below(&rng, 2) == 0 ? clone_on('b', pair[0])
                                          : found_on('b', draw_list(&rng));
        for (uint64_t n = rng_below(&rng, 8); n > 0; n--) {
            uint64_t i = rng_below(&rng, 2);

            draw_event(&rng, pair[i], pair[1 - i]);
        }
        struct side x = side_of(pair[0], rng_below(&rng, 4));
        struct side y = side_of(pair[1], rng_below(&rng, 4));

        n_decided[judge(x, y).row]++;
        forget_reports(NULL);
    }
    for (unsigned row = 1; row <= NO_ROW; row++) {
        test_row("row %u", row);
        assert_true(n_decided[row] > 0);
    }
}
