/* Check how long the permission to create a cluster lasts. */

#include "proto/init.h"

#include "tests/lib/test.h"

TEST(test_permission_lasts_three_election_timeouts)
{
    assert_int_equal(init_permission_ticks(11, 100), 33);
    assert_int_equal(init_permission_ticks(10, 5000), 30);
}

TEST(test_permission_lasts_at_least_three_seconds)
{
    assert_int_equal(init_permission_ticks(9, 100), 30);
    assert_int_equal(init_permission_ticks(10, 10), 300);
}
