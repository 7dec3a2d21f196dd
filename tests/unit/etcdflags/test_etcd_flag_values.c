/* Goal: values have the same meaning as in etcd. Method: values that Go's
 * parsers accept or refuse, as observed with etcd 3.5 and 3.7. */

#include "src/modules/etcdflags/etcd_flag_values.h"

#include "tests/lib/test.h"

#define NO UINT64_MAX

TEST(test_numbers)
{
    static const struct {
        const char *text;
        uint64_t number;
    } cases[] = {
        {"0", 0},
        {"10", 10},
        {"1_000", 1000},
        {"0x1F", 31},
        {"0X1f", 31},
        {"0o17", 15},
        {"017", 15},
        {"0b101", 5},
        {"", NO},
        {"-1", NO},
        {"+1", NO},
        {"1e3", NO},
        {"08", NO},
        {"0x", NO},
        {"0x-1", NO},
        {"five", NO},
        {"1 ", NO},
        {"0b2", NO},
        {"18446744073709551616", NO},
        {"18446744073709551614", NO - 1},
    };

    for_each_row (i, cases) {
        uint64_t n = 0;

        test_row("%s", cases[i].text);
        if (!etcd_value_number(cases[i].text, &n)) {
            n = NO;
        }
        assert_int_equal(n, cases[i].number);
    }
}

TEST(test_durations)
{
    static const struct {
        const char *text;
        double ms; /* -1: refused */
    } cases[] = {
        {"1h30m", 5400000}, {"+5m", 300000}, {"-5m", 0}, {"0", 0},
        {"1.5s", 1500},     {"100ms", 100},  {"5", -1},  {"", -1},
        {"-", -1},          {"--5m", -1},    {"5x", -1},
    };

    for_each_row (i, cases) {
        double ms = 0;

        test_row("%s", cases[i].text);
        if (!etcd_value_duration(cases[i].text, &ms)) {
            ms = -1;
        }
        assert_true(ms == cases[i].ms);
    }
}

TEST(test_levels)
{
    assert_string_equal(etcd_value_level("INFO"), "info");
    assert_string_equal(etcd_value_level("Warning"), "warn");
    assert_string_equal(etcd_value_level("dpanic"), "error");
    assert_null(etcd_value_level("information"));
    assert_null(etcd_value_level(""));
}
