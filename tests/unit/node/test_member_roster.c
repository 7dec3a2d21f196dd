/* Check that the list of members is sorted, and that removed members are
 * remembered. The functions get ids in any order. */

#include "src/node/member_roster.h"

#include "tests/lib/test.h"

TEST(test_members_are_sorted_by_id)
{
    static const uint64_t ids[] = {5, 1, UINT64_MAX, 3, 2};
    static const uint64_t want[] = {1, 2, 3, 5, UINT64_MAX};
    struct roster r = {0};

    for (size_t i = 0; i < ARRAY_LEN(ids); i++) {
        roster_set(&r, ids[i], "http://x:1");
    }
    assert_int_equal(roster_size(&r), ARRAY_LEN(want));
    for_each_row (i, want) {
        assert_true(roster_at(&r, i).id == want[i]);
        assert_true(roster_has(&r, want[i]));
    }
    roster_release(&r);
}

TEST(test_member_url)
{
    struct roster r = {0};

    assert_null(roster_url(&r, 1));
    roster_set(&r, 1, NULL);
    assert_true(roster_has(&r, 1));
    assert_null(roster_url(&r, 1));
    roster_set(&r, 1, "http://a:1");
    assert_string_equal(roster_url(&r, 1), "http://a:1");
    roster_set(&r, 1, roster_url(&r, 1)); /* its own URL */
    assert_string_equal(roster_url(&r, 1), "http://a:1");
    roster_set(&r, 1, "http://b:2");
    assert_string_equal(roster_at(&r, 0).url, "http://b:2");
    assert_int_equal(roster_size(&r), 1);
    roster_release(&r);
}

TEST(test_removed_ids_are_remembered)
{
    struct roster r = {0};

    for (uint64_t id = 1; id <= 9; id++) {
        roster_set(&r, id, "http://a:1");
    }
    roster_remove(&r, 5);
    roster_remove(&r, 1);
    roster_remove(&r, 9);
    roster_remove(&r, 5);  /* already removed */
    roster_remove(&r, 77); /* was never a member */
    assert_int_equal(roster_size(&r), 6);
    assert_true(roster_was_removed(&r, 1));
    assert_true(roster_was_removed(&r, 5));
    assert_true(roster_was_removed(&r, 9));
    assert_true(roster_was_removed(&r, 77));
    assert_false(roster_was_removed(&r, 2));
    assert_false(roster_has(&r, 5));
    assert_null(roster_url(&r, 5));
    roster_set(&r, 5, "http://b:1");
    assert_false(roster_was_removed(&r, 5));
    assert_true(roster_was_removed(&r, 9));
    roster_release(&r);
}
