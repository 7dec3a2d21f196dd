/* Goal: files for etcd have the same meaning here, and unsupported content is
 * refused with the number of its line. Method: texts, and the resulting
 * settings or errors. etcd's results are those of sigs.k8s.io/yaml 1.6. */

#include "src/modules/etcdflags/etcd_config_file.h"

#include "src/base/buf.h"
#include "tests/lib/test.h"

static struct buf found; /* "SECTION.KEY=VALUE;" for each setting */

static int on_setting(void *ctx, const char *section, const char *key,
                      const char *value, struct errmsg *em)
{
    (void)ctx;
    buf_printf(&found, "%s%s%s=%s;", section, section[0] == '\0' ? "" : ".",
               key, value);
    return strcmp(value, "wrong") == 0
               ? errmsg_text(em, ERR_INVALID, "%s is wrong", key)
               : 0;
}

static const char *read_text(const char *text, struct errmsg *em)
{
    buf_release(&found);
    buf_init(&found, BUF_UNLIMITED);
    return etcd_file_read((struct bytes){(const uint8_t *)text, strlen(text)},
                          on_setting, NULL, em) == 0
               ? buf_cstr(&found)
               : NULL;
}

static void teardown(void **state)
{
    buf_release(&found);
}

FIXTURE(NULL, teardown);

TEST(test_settings)
{
    static const struct {
        const char *text;
        const char *settings;
    } cases[] = {
        {"", ""},
        {"# only a comment", ""},
        {"name: db1", "name=db1;"},
        {"---\nname: 'db1' # one\r\n\nsnapshot-count: 5\n",
         "name=db1;snapshot-count=5;"},
        {"a: 'it''s # here'\nb: \"a \\\"b\\\" \\\\\"",
         "a=it's # here;b=a \"b\" \\;"},
        {"a: x#y # z", "a=x#y;"},
        {"a:\nb: ''\nc: ~\nd: 1", "d=1;"},
        {"urls: http://a:1,http://b:2", "urls=http://a:1,http://b:2;"},
        {"a: [x, 'y', \"z\"]\nb: []", "a=x,y,z;"},
        {"a: [\n  x, # one\n\n  z\n]\nb: 1", "a=x,z;b=1;"},
        {"a:\n- x\n- z\nb: 1", "a=x,z;b=1;"},
        {"a:\n  - x\n  - z", "a=x,z;"},
        {"s:\n  # files\n  a: 1\n  b:\n\n  c: 3\nd: 4", "s.a=1;s.c=3;d=4;"},
        {"s:\n  a:\n    - x\n  b: 2\nt:\n b: 3", "s.a=x;s.b=2;t.b=3;"},
        {"\"name\": db1", "name=db1;"},
        {"a: |\n  x\n  y\n", "a=x\ny;"},
        {"a: >-\n  x\n  y", "a=x y;"},
        {"a: x=1,\n  y=2", "a=x=1, y=2;"},
        {"a: \"x=1,\\\n  y=2\"", "a=x=1,y=2;"},
        {"a:\n  x", "a=x;"},
        {"a: \"\\x41\"", "a=A;"},
        {"\xef\xbb\xbf"
         "a: 1",
         "a=1;"},
        {"a:\tx\t# y", "a=x;"},
        {"Data-Dir: /Data", "data-dir=/Data;"},
        {"a: &x 1\nb: *x", "a=1;b=1;"},
        {"a: 1\na: 2", "a=1;a=2;"},
        {"s: &x {a: 1}\nt:\n  b: 2\n  <<: *x", "s.a=1;t.a=1;t.b=2;"},
        {"s: &x {a: 1}\nt: &y {a: 2}\n<<: [*x, *y]\na: 3",
         "a=2;a=1;s.a=1;t.a=2;a=3;"},
        {"a: !!int 5\nb: !!bool true\nc: !!null ''", "a=5;b=true;"},
        {"a: 1\n---\na: 2", "a=1;"},
        {"{\"a\":\"x\",\"b\":[\"y\",2],\"s\":{\"c\":true},\"t\":{}}",
         "a=x;b=y,2;s.c=true;"},
    };
    struct errmsg em = {{0}};

    for_each_row (i, cases) {
        const char *got = read_text(cases[i].text, &em);

        assert_string_equal(got == NULL ? em.text : got, cases[i].settings);
    }
}

/* Values in quotes are strings. */
TEST(test_numbers_and_truth_values)
{
    static const struct {
        const char *text;
        const char *settings;
    } cases[] = {
        {"a: yes\nb: Off\nc: TRUE\nd: n", "a=true;b=false;c=true;d=false;"},
        {"a: 'yes'\nb: \"010\"", "a=yes;b=010;"},
        {"a: null\nb: Null\nc: 'null'", "c=null;"},
        {"a: 8_589_934_592\nb: 0x10\nc: 010\nd: 0b11",
         "a=8589934592;b=16;c=8;d=3;"},
        {"a: 0o17\nb: 1e4\nc: 1.5e+3\nd: 08", "a=15;b=10000;c=1500;d=8;"},
        {"a: 1.10\nb: -5\nc: 1e99\nd: 0x\ne: 1:30",
         "a=1.10;b=-5;c=1e99;d=0x;e=1:30;"},
        {"a: 99999999999999999999\nb: 18446744073709551615",
         "a=99999999999999999999;b=18446744073709551615;"},
        {"a: 10.0.0.1\nb: 1234567890123456789012345678901234567890",
         "a=10.0.0.1;b=1234567890123456789012345678901234567890;"},
    };
    struct errmsg em = {{0}};

    for_each_row (i, cases) {
        const char *got = read_text(cases[i].text, &em);

        assert_string_equal(got == NULL ? em.text : got, cases[i].settings);
    }
}

/* With its aliases expanded, the value would be much longer than the file. */
TEST(test_aliases_are_bounded)
{
    struct errmsg em = {{0}};
    struct buf text = {0};

    buf_printf(&text, "a: &x %02000d\nb: [*x", 7);
    for (int i = 0; i < 1000; i++) {
        buf_append_str(&text, ",*x");
    }
    buf_append_str(&text, "]");
    assert_null(read_text(buf_cstr(&text), &em));
    assert_contains(em.text, "line 2: the value is too long");
    buf_release(&text);
}

TEST(test_refusals)
{
    static const struct {
        const char *text;
        const char *says;
    } cases[] = {
        {"name", "line 1: not of the form"},
        {"name:db1", "line 1: not of the form"},
        {"- a", "line 1: not of the form"},
        {"a: 1\n\n: x", "line 3: "},
        {"'': x", "line 1: the name of a key"},
        {"a: 1\n[b]: 2", "line 2: the name of a key"},
        {"a: {b: {c: 1}}", "line 1: a section inside another"},
        {"a:\n- b: 1", "line 2: only text"},
        {"a: 1\nb: !vault x", "line 2: a tag"},
        {"a: 1\n<<: x", "line 2: \"<<\" needs a section"},
        {"a: &x {<<: *x}", "line 1: too many \"<<\""},
        {"a: *x", "line 1: found undefined alias"},
        {"a: 'x", "line 1: "},
        {"a: 'x' y", "line 1: "},
        {"a: \"x\\0\"", "line 1: a text with a NUL"},
        {"a: [x\nb: 1", "line 2: "},
        {"a: [x,", "line 1: "},
        {"a: 1\n  b: 2", "line 2: "},
        {"s:\n  a: 1\n    b: 2", "line 3: "},
        {"\ta: 1", "line 1: "},
        {"a: 1\nb: \xff", "line 2: invalid leading UTF-8"},
        {"a: 1\nb: wrong\nc: 3\n", "line 2: b is wrong"},
    };

    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_null(read_text(cases[i].text, &em));
        assert_contains(em.text, cases[i].says);
    }
    assert_int_equal(etcd_file_read((struct bytes){(const uint8_t *)"a\0b", 3},
                                    on_setting, NULL, NULL),
                     ERR_INVALID);
}
