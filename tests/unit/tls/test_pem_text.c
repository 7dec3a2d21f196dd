/* Goal: we name what has happened to a damaged PEM text, and invent no cause
 * for any other. Method: a table. */

#include "src/modules/tls/pem_text.h"

#include "src/base/text.h"
#include "tests/lib/test.h"

#define BEGIN "-----BEGIN CERTIFICATE-----"
#define END   "-----END CERTIFICATE-----"

#define JOINED                                                                 \
    ": its lines have been joined into one, so copy it again with its line "   \
    "breaks"
#define BASE64 ": it seems to be in base64, so decode it with base64 -d"

TEST(test_mishaps)
{
    static const char *const cases[][2] = {
        {BEGIN " MIIB " END, JOINED},
        {BEGIN "\\nMIIB\\n" END "\n", JOINED},
        {"# The login of shop\n" BEGIN "MIIB" END "\n", JOINED},
        {"LS0tLS1CRUdJTiBDRVJUSUZJQ0FURS0tLS0tCk1JSUIK", BASE64},
        {"IyBUaGUgbG9naW4gb2Ygc2hvcAo=\n", BASE64},
        {"", ""},
        {"hello\n", ""},
        {BEGIN "\nMIIB\n" END "\n", ""},
        {BEGIN "\nMIIB", ""},
        /* These are plain text, although they do not begin with a dash. */
        {"\n" BEGIN "\nMIIB", ""},
        {"# shop\n" BEGIN "\nMIIB\n" END "\n", ""},
        {"  " BEGIN "\n  MIIB\n  " END "\n", ""},
    };

    for_each_row (i, cases) {
        assert_string_equal(pem_explain_mishap(text_bytes(cases[i][0])),
                            cases[i][1]);
    }
    assert_string_equal(pem_explain_mishap((struct bytes){0}), "");
}
