/* Goal: DELETE with X-Recursive deletes the keys of a folder and no others, and
 * nothing if the request may be a mistake. Method: a node in one process, and
 * connections in memory. test_key_aliases.c tests spellings and rights. */

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/machine/machine.h"
#include "tests/lib/test.h"
#include "tests/lib/wire/api_rig.h"

#define RECURSIVE "X-Recursive: true\r\n"

static struct api_rig *rig;

static void fill(void **state)
{
    static const char *const keys[] = {"/a",  "/a/", "/a/1", "/a/b/2",
                                       "/a0", "/ab", "a/1"};

    rig = API_RIG(.n = 1);
    for_each_row (i, keys) {
        assert_int_equal(sim_put_now(rig->c, 1, keys[i], "v"), 0);
    }
}

FIXTURE(fill, NULL);

static const struct raw_answer *expect(const char *path, const char *fields,
                                       int status, const char *body)
{
    char *request =
        xasprintf("DELETE %s HTTP/1.1\r\nHost: x\r\n%s\r\n", path, fields);
    const struct raw_answer *a = api_ask(request);
    char *got = xasprintf("%.*s", (int)a->body.len, (const char *)a->body.data);

    assert_contains(got, body);
    assert_int_equal(a->status, status);
    xfree(got);
    xfree(request);
    return a;
}

static bool exists(const char *key)
{
    struct bytes value;

    return kvstore_get(machine_store(rig->c->nodes[1].node), text_bytes(key),
                       &value);
}

TEST(test_only_the_folder_is_deleted)
{
    const struct raw_answer *a =
        expect("/a/", RECURSIVE, 200, "{\"deleted\":3}\n");

    assert_string_equal(raw_field(a, "X-Revision"), "9");
    assert_true(!exists("/a/") && !exists("/a/1") && !exists("/a/b/2"));
    assert_true(exists("/a") && exists("/a0") && exists("/ab") &&
                exists("a/1"));
    (void)expect("/a/", RECURSIVE, 200, "{\"deleted\":0}\n");
}

TEST(test_prefix_replaces_the_path)
{
    (void)expect("/1", RECURSIVE "X-Prefix: {\"key\":\"a\"}\r\n", 200, ":1}");
    (void)expect("/", RECURSIVE "X-Prefix: {\"key_base64\":\"/w==\"}\r\n", 200,
                 ":0}");
    (void)expect("/", RECURSIVE "X-Prefix: {\"key\":\"/\"}\r\n", 200, ":6}");
}

TEST(test_long_name)
{
    char *folder = xasprintf("/%08000d/", 1);
    char *key = xasprintf("%sk", folder);

    assert_int_equal(sim_put_now(rig->c, 1, key, "v"), 0);
    (void)expect(folder, RECURSIVE, 200, ":1}");
    xfree(key);
    xfree(folder);
}

TEST(test_dry_run_and_its_revision)
{
    const struct raw_answer *a = expect(
        "/a/b/", RECURSIVE "X-Dry-Run: true\r\n", 200, "{\"key\":\"/a/b/2\",");

    assert_string_equal(raw_field(a, "X-Revision"), "8");
    assert_int_equal(sim_put_now(rig->c, 1, "/a/b/new", "v"), 0);
    (void)expect("/a/b/", RECURSIVE "X-Revision: 8\r\n", 412,
                 "nothing was deleted");
    (void)expect("/a/b/", RECURSIVE "X-Revision: 9\r\n", 200, ":2}");
}

TEST(test_possible_mistakes_are_refused)
{
    static const char *const cases[][3] = {
        {"/a", RECURSIVE, "last slash"},
        {"/1", RECURSIVE, "last slash"},
        {"/", RECURSIVE, "requires a folder"},
        {"//", RECURSIVE, "requires a folder"},
        {"/a/", RECURSIVE "X-Prefix: {\"key\":\"\"}\r\n", "not empty"},
        {"/a/", RECURSIVE "X-Prefix: /a/b/\r\n", "JSON object"},
        {"/a/", RECURSIVE "X-Prefix:\r\n", "JSON object"},
        {"/a/", "X-Recursive: no\r\n", "must be true"},
        {"/a/", RECURSIVE "X-Revision: 0\r\n", "X-Revision"},
        {"/a/", RECURSIVE "X-Revision: 10m\r\n", "X-Revision"},
        {"/a/", RECURSIVE "X-Search: b\r\n", "X-Search requires"},
        {"/a/", RECURSIVE "X-Limit: 1\r\n", "X-Limit requires"},
        {"/a/", RECURSIVE "If-Match: *\r\n", "If-Match requires"},
        {"/a/", RECURSIVE "X-Undo-To: 2\r\n", "requires POST"},
    };

    for_each_row (i, cases) {
        (void)expect(cases[i][0], cases[i][1], 400, cases[i][2]);
    }
    assert_int_equal(kvstore_revision(machine_store(rig->c->nodes[1].node)), 8);
}
