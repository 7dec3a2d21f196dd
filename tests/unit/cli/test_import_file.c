/* Goal: a file that we cannot read with certainty is refused with its line, and
 * what our own commands, etcdctl and Consul write is accepted. Method: a table
 * of files, each with its keys or a part of its error message. */

#include "src/cli/transfer/import_file.h"

#include "src/base/text.h"
#include "src/cli/transfer/export_output.h"
#include "tests/lib/test.h"

#define GOOD   "{\"key\":\"/a\",\"value\":\"1\"}\n"
#define CONSUL "{\"key\":\"c\",\"flags\":0,\"value\":\"MQ==\"}\n"
#define ETCD   "{\"key\":\"L2U=\",\"mod_revision\":2,\"value\":\"MQ==\"}\n"

struct row {
    const char *text;
    const char *expected;
};

static int append_key(void *keys, struct change_line *l, struct errmsg *em)
{
    (void)em;
    buf_printf(keys, "%s=%s;", buf_cstr(&l->key), buf_cstr(&l->value));
    return 0;
}

static void check(const struct row *rows, size_t n, int expected_rc)
{
    for (size_t i = 0; i < n; i++) {
        struct import_notes notes;
        struct errmsg em = {{0}};
        struct buf keys = {0};
        int rc = import_file_read(text_bytes(rows[i].text), append_key, &keys,
                                  &notes, &em);

        if (rc != expected_rc ||
            (rc == 0 ? strcmp(buf_cstr(&keys), rows[i].expected) != 0
                     : strstr(em.text, rows[i].expected) == NULL)) {
            fail_msg("%s: %s %s", rows[i].text, buf_cstr(&keys), em.text);
        }
        buf_release(&keys);
    }
}

TEST(test_fields_of_other_programs_are_accepted)
{
    static const struct row rows[] = {
        {"{\"key\":\"/a\",\"value\":\"1\",\"revision\":3,\"created\":2,"
         "\"version\":2,\"ttl\":5}",
         "/a=1;"},
        {"{\"time\":\"2026-12-22T14:02:30Z\",\"revision\":3,\"key\":\"/a\","
         "\"before\":\"0\",\"value\":\"1\",\"by\":\"anna\"}",
         "/a=1;"},
        {"{\"event\":\"put\",\"key\":\"/a\",\"value\":\"1\"}", "/a=1;"},
        {"[{\"key\":\"c\",\"flags\":0,\"value\":\"MQ==\",\"namespace\":\"n\","
         "\"partition\":\"p\"}]",
         "c=1;"},
        {"{\"count\":1,\"header\":{},\"kvs\":[" ETCD "]}", "/e=1;"},
        {"{\"header\":{},\"kvs\":[" ETCD "],\"more\":true,\"count\":2}",
         "/e=1;"},
    };

    check(rows, ARRAY_LEN(rows), 0);
}

TEST(test_base64_may_have_line_breaks)
{
    static const struct row rows[] = {
        {"{\"key_base64\":\"L2E=\\n\",\"value_base64\":\"YWJj\\r\\nZA==\"}",
         "/a=abcd;"},
        {"{\"key\":\"c\",\"flags\":0,\"value\":\"YWJj\\nZA==\\n\"}", "c=abcd;"},
    };

    check(rows, ARRAY_LEN(rows), 0);
}

TEST(test_values_that_only_resemble_base64_are_text)
{
    static const struct row rows[] = {
        {"{\"key\":\"a\",\"value\":\"MQ==\"}", "a=MQ==;"},
        {"[{\"key\":\"/a\",\"value\":\"MQ==\"}]", "/a=MQ==;"},
        {"[{\"key\":\"a\",\"value\":\"true\"}]", "a=true;"},
        {"[{\"key\":\"a\",\"value\":\"MQ\"}]", "a=MQ;"},
        {"[{\"key\":\"a\",\"value\":\"MQ==\"},{\"key\":\"b\",\"value\":\"8\"}]",
         "a=MQ==;b=8;"},
    };

    check(rows, ARRAY_LEN(rows), 0);
}

TEST(test_doubtful_files_are_refused_with_their_line)
{
    static const struct row rows[] = {
        {GOOD "{\"key\":\"/b\",\"value\":\"1\",\"TTL\":5}",
         "line 2: unknown field \"TTL\""},
        {GOOD "{\"key\":\"/b\",\"\\u001b\":1}", "unknown field \"\\x1b\""},
        {GOOD "{\"key\":\"/b\",\"value\":\"1\",\"count\":5}",
         "line 2: unknown field \"count\""},
        {GOOD "{\"key\":\"/b\",\"value\":\"1\",\"lease\":60}", "write \"ttl\""},
        {GOOD CONSUL, "line 2: only some keys have \"flags\""},
        {CONSUL GOOD, "line 2: only some keys have \"flags\""},
        {ETCD GOOD, "line 2: only some keys have the fields of etcdctl"},
        {"[{\"key\":\"db/port\",\"value\":\"NTQzMg==\"}]",
         "line 1: the values look like base64"},
        {GOOD "{\"key\":\"/caf\xe9\",\"value\":\"1\"}\r\n",
         "line 2: this is not text in UTF-8"},
        {GOOD "{\"key\":\"/b\n" EXPORT_BROKEN_LINE "\n" GOOD,
         "line 3: the file is incomplete"},
    };

    check(rows, ARRAY_LEN(rows), ERR_MALFORMED);
}

TEST(test_configuration_files_get_advice)
{
    static const struct row rows[] = {
        {"port: 80\n", "import its folder"},
        {"---\nport: 80\n", "import its folder"},
        {"# comment\nPORT=80\n", "import its folder"},
        {"[server]\nport = 80\n", "import its folder"},
        {"{\n  \"port\": 80\n}\n", "import its folder"},
        {"{\"version\":\"1.0\",\"time\":5}", "import its folder"},
        {"[1, 2]", "import its folder"},
    };

    check(rows, ARRAY_LEN(rows), ERR_MALFORMED);
}
