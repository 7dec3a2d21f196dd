/* Goal: negative lease ids work like positive ones. Method: tables. */

#include "src/kv/lease_id.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

TEST(test_text_has_a_sign)
{
    assert_string_equal(lease_id_text_of(42).text, "2a");
    assert_string_equal(lease_id_text_of(-42).text, "-2a");
    assert_string_equal(lease_id_text_of(INT64_MAX).text, "7fffffffffffffff");
    assert_string_equal(lease_id_text_of(INT64_MIN).text, "-8000000000000000");
}

TEST(test_ticket_is_named_after_its_lease)
{
    static const struct {
        const char *key;
        int64_t id;
        const char *queue;
    } cases[] = {
        {"/job/2a", 42, "/job/"},
        {"/job/-2a", -42, "/job/"},
        {"/job/ffffffffffffffd6", -42, "/job/"},
        {"a/b/2a", 42, "a/b/"},
        {"/job/2a", -42, ""},
        {"/job/-2a", 42, ""},
        {"/job/12a", 42, ""},
        {"/job/2a/", 42, ""},
        {"/job/0", 0, ""},
        {"2a", 42, ""},
        {"", 42, ""},
    };

    for_each_row (i, cases) {
        assert_true(
            text_is(lease_id_queue_of(text_bytes(cases[i].key), cases[i].id),
                    cases[i].queue));
    }
}

TEST(test_negative_id_of_a_client_is_not_private)
{
    assert_true(lease_id_is_private(lease_id_private(7, 0), 7));
    assert_true(lease_id_is_private(lease_id_private(7, 300), 7));
    assert_false(lease_id_is_private(lease_id_private(7, 0), 8));
    assert_false(lease_id_is_private(-7, 7));
    assert_false(lease_id_is_private(7, 7));
}
