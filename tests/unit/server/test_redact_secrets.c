/* Goal: we never repeat the content of a file that somebody has given in place
 * of its path, but we do repeat usual paths. Method: tables. */

#include "src/server/redact_secrets.h"

#include "tests/lib/test.h"

#define RUN_OF_31 "0123456789abcdef0123456789abcde"

TEST(test_content_in_place_of_a_path)
{
    static const struct {
        const char *path;
        bool may_be_content;
    } cases[] = {
        {"", false},
        {"shop.pem", false},
        {"/etc/raftexample/secret", false},
        {RUN_OF_31, false},
        {RUN_OF_31 "/" RUN_OF_31 "/", false},
        {RUN_OF_31 "f.pem", false},
        {"/run/secrets/" RUN_OF_31 "f", false},
        {RUN_OF_31 "f", true},
        {"ab/" RUN_OF_31 "f", true},
        {RUN_OF_31 "f/a.b", true},
        {"# The login of shop\n-----BEGIN PRIVATE KEY-----\n", true},
        {"IyBUaGUgbG9naW4gb2Yg", true}, /* "# The login of " in base64 */
        {"LS0tLS1CRUdJTiBQ", true},     /* "-----BEGIN P" in base64 */
    };

    for_each_row (i, cases) {
        assert_int_equal(secrets_may_be_content(cases[i].path),
                         cases[i].may_be_content);
    }
}

/* Base64 can begin with a slash, and have many more. */
TEST(test_long_values_are_never_repeated)
{
    char path[401] = "";

    for (size_t i = 0; i < 399; i++) {
        path[i] = i % 8 == 0 ? '/' : 'a';
    }
    assert_false(secrets_may_be_content(path));
    path[399] = 'a';
    assert_true(secrets_may_be_content(path));
}
