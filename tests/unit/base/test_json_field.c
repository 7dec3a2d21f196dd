/* Goal: an index finds exactly what json_field finds. Method: look up the same
 * names in both ways, in valid and in invalid objects. */

#include "src/base/json_field.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

static void expect(const char *object, const char *name, const char *value)
{
    struct json_index ix;

    json_index_read(text_bytes(object), &ix);
    assert_true(text_is(json_index_find(&ix, name), value));
    assert_true(text_is(json_field(text_bytes(object), name), value));
    json_index_release(&ix);
}

TEST(test_only_fields_at_the_top_are_found)
{
    static const char object[] = "{\"ab\": {\"c\":1}, \"a\":\"x\"}";

    expect(object, "a", "\"x\"");
    expect(object, "ab", "{\"c\":1}");
    expect(object, "c", "");
    expect(object, "", "");
}

TEST(test_names_are_decoded_and_the_last_one_counts)
{
    expect("{\"\":1}", "", "1");
    expect("{\"a\":1,\"\\u0061\":2}", "a", "2");
}

TEST(test_invalid_object_has_no_fields)
{
    expect("", "a", "");
    expect("[1]", "a", "");
    expect("{\"a\":1,\"b\":}", "a", "");
    expect("{\"a\":1", "a", "");
}
