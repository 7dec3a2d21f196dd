/* Goal: a fatal error ends only the function that catch_fatal has called.
 * Method: functions that fail in the ways of the node, one inside of the other.
 */

#include "src/host/catch_fatal.h"

#include "src/base/log.h"
#include "tests/lib/test.h"

static void fail_by_assert(void *arg)
{
    ASSERT(arg == NULL);
    log_fatal(NULL, "index %d is missing", 7);
}

static void succeed(void *arg)
{
    *(bool *)arg = true;
}

/* Call catch_fatal inside of another one, and fail afterwards. */
static void fail_twice(void *arg)
{
    struct errmsg why;

    assert_false(catch_fatal(fail_by_assert, arg, &why));
    fail_by_assert(NULL);
}

TEST(test_fatal_errors)
{
    struct errmsg why;
    bool done = false;

    assert_true(catch_fatal(succeed, &done, &why));
    assert_true(done);
    assert_false(catch_fatal(fail_by_assert, &done, &why));
    assert_non_null(strstr(why.text, "assertion failed: arg == NULL"));
    assert_false(catch_fatal(fail_by_assert, NULL, &why));
    assert_string_equal(why.text, "index 7 is missing");
}

TEST(test_nested_fences)
{
    struct errmsg why;
    bool done = false;

    assert_false(catch_fatal(fail_twice, &done, &why));
    assert_string_equal(why.text, "index 7 is missing");
}
