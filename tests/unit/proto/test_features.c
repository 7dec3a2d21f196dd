/* Check the table of features, and what we conclude from a member's hello
 * header. tests/unit/node/test_features.c checks how a cluster uses both. */

#include "proto/features.h"

#include "proto/hello.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define BEGIN "takes=3 process=0123456789abcdef level="

/* These releases are published, so their numbers can never change. */
TEST(test_first_release_of_each_feature)
{
    static const struct {
        enum feature feature;
        struct feature_row want;
    } cases[] = {
        {FEATURE_ALARMS, {"alarms", 3, IF_UNKNOWN_WAIT}},
        {FEATURE_USERS, {"users and roles", 3, IF_UNKNOWN_WAIT}},
        {FEATURE_MAX_DATA, {"limits in the log", 3, IF_UNKNOWN_WAIT}},
        {FEATURE_SPELLINGS, {"other spellings of keys", 4, IF_UNKNOWN_USE}},
        {FEATURE_KEY_NAMES, {"decoded names of keys", 5, IF_UNKNOWN_WAIT}},
        {FEATURE_ONCE, {"writes with the option once", 6, IF_UNKNOWN_USE}},
    };

    for_each_row (i, cases) {
        const struct feature_row *row = feature_row(cases[i].feature);

        assert_string_equal(row->text, cases[i].want.text);
        assert_int_equal(row->release, cases[i].want.release);
        assert_int_equal(row->if_unknown, cases[i].want.if_unknown);
    }
}

TEST(test_release_of_a_hello)
{
    static const struct {
        const char *hello;
        uint64_t release;
    } cases[] = {
        {"", 1},
        {BEGIN "3 client=http://a:1", 2},
        {BEGIN "3 client=http://a:1 data=9 binds=1 users=1 named=1", 3},
        {BEGIN "3 data=9 binds=1 users=1 named=4 keys=1 release=4", 4},
        {BEGIN "3 data=9 binds=1 users=1 named=4 release=12", 12},
        /* Any release, before its node has started or after it has failed. */
        {BEGIN "0 client=http://a:1", 0},
    };
    struct hello h;

    for_each_row (i, cases) {
        assert_int_equal(hello_parse(text_bytes(cases[i].hello), &h), 0);
        assert_int_equal(hello_release(&h), cases[i].release);
    }
}

TEST(test_abilities_of_a_hello)
{
    const char *text = BEGIN "3 data=100 named=4 room=200 release=7 disk=300";
    struct hello h;

    assert_int_equal(hello_parse(text_bytes(text), &h), 0);
    struct abilities a = hello_abilities(&h);

    assert_int_equal(a.release, 7);
    assert_int_equal(a.max_data, 100);
    assert_int_equal(a.room, 200);
    assert_int_equal(a.disk, 300);
}

TEST(test_abilities_without_a_hello_are_those_of_the_first_release)
{
    struct abilities a = hello_abilities(&(struct hello){0});

    assert_int_equal(a.release, 1);
    assert_int_equal(a.max_data, 0);
    assert_int_equal(a.room, 0);
    assert_int_equal(a.disk, 0);
}
