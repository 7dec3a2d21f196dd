/* Check what we conclude from a member's hello header.
 * tests/unit/node/test_capabilities.c checks how a cluster uses that. */

#include "proto/capabilities.h"

#include "proto/peer_hello.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define BEGIN "takes=3 process=0123456789abcdef level="

TEST(test_release_of_a_hello)
{
    static const struct {
        const char *hello;
        uint64_t release;
    } cases[] = {
        {"", 1},
        {BEGIN "3 data=9 binds=1 named=4 keys=1 release=9", 9},
        {BEGIN "3 data=9 binds=1 named=4 release=12", 12},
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
    const char *text = BEGIN "3 data=100 named=4 room=200 release=8 disk=300";
    struct hello h;

    assert_int_equal(hello_parse(text_bytes(text), &h), 0);
    struct abilities a = hello_abilities(&h);

    assert_int_equal(a.release, 8);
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
