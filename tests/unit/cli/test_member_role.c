/* Goal: a member that has no vote yet is not shown as a voter. Method: pages as
 * nodes write them, and texts that are no such page. */

#include "src/cli/member_role.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

/* Node 2 reports member 7 as a learner. The status of node 1 is outdated. */
#define PAGE                                                                   \
    "{\"id\":\"2\",\"members\":["                                              \
    "{\"id\":\"1\",\"status\":\"{\\\"id\\\":1,\\\"members\\\":["               \
    "{\\\"id\\\":7,\\\"url\\\":null,\\\"role\\\":\\\"voter\\\"}]}\"},"         \
    "{\"id\":\"2\",\"status\":\"{\\\"id\\\":2,\\\"members\\\":["               \
    "{\\\"id\\\":2,\\\"url\\\":\\\"http://b:1\\\",\\\"role\\\":\\\"voter\\\"}" \
    ",{\\\"id\\\":7,\\\"url\\\":null,\\\"role\\\":\\\"learner\\\"},"           \
    "{\\\"id\\\":9,\\\"role\\\":\\\"learner\\\",\\\"copy\\\":true},"           \
    "{\\\"id\\\":8,\\\"role\\\":\\\"\\\\u001b[2J\\\"}],\\\"healthy\\\":true}"  \
    "\""                                                                       \
    "},{\"id\":\"7\",\"status\":null}],\"asking\":false}\n"

static void check(const char *page, uint64_t id, const char *role)
{
    const char *found = member_role(text_bytes(page), id);

    assert_string_equal(found == NULL ? "none" : found, role);
}

TEST(test_roles_are_those_that_the_asked_node_knows)
{
    check(PAGE, 2, "voter");
    check(PAGE, 7, "learner");
    check(PAGE, 9, "copy");
}

TEST(test_page_that_does_not_say)
{
    check(PAGE, 1, "none");
    check(PAGE, 8, "none"); /* the role is a control sequence */
    check("", 7, "none");
    check("the key does not exist\n", 7, "none");
    check("{\"id\":\"2\",\"members\":[{\"id\":\"2\",\"status\":null}]}", 2,
          "none");
    check("{\"id\":\"2\",\"members\":{}}", 2, "none");
}
