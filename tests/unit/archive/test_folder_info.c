/* Goal: what is written about a folder is read again, also after a crash, and
 * files of later releases can be read. Method: files in memory. */

#include "src/archive/folder_info.h"

#include <errno.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/vfs.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define CLUSTER "2ee3000000000000000000000000abcd"
#define PARENT  "77ab0000000000000000000000001234"

static const char whole[] =
    "{\"cluster\":\"" CLUSTER "\",\"name\":\"the \\\"shop\\\"\",\"member\":1,"
    "\"urls\":[\"http://10.0.0.1:12379\",\"http://[::1]:12379\"],"
    "\"owner\":\"00000000000000ff\","
    "\"parent\":{\"cluster\":\"" PARENT "\",\"folder\":\"1-2\","
    "\"revision\":1234,\"time\":\"2026-12-21T14:02:00Z\"},"
    "\"began\":\"2026-12-22T08:00:00Z\",\"folder\":\"/mnt/a/b\","
    "\"next_owner\":\"ffffffffffffffff\",\"revision\":18446744073709551615,"
    "\"passed\":\"2026-12-22T08:00:01Z\"}\n";

static void put(struct sim_vfs *v, const char *text)
{
    sim_vfs_put(v, "a/about.json", text_bytes(text));
}

TEST(test_all_members)
{
    struct sim_vfs *v = sim_vfs_new();
    struct vfs *fs = sim_vfs_base(v);
    struct folder_info a;
    uint8_t *text;
    size_t len;

    put(v, whole);
    assert_int_equal(folder_info_read(fs, "a/about.json", &a, NULL), 0);
    assert_string_equal(a.cluster, CLUSTER);
    assert_string_equal(a.name, "the \"shop\"");
    assert_int_equal(a.member, 1);
    assert_string_equal(a.urls, "http://10.0.0.1:12379,http://[::1]:12379");
    assert_int_equal(a.owner, 255);
    assert_string_equal(a.parent.cluster, PARENT);
    assert_int_equal(a.parent.revision, 1234);
    assert_int_equal(a.parent.second, 1797861720);
    assert_int_equal(a.began, 1797926400);
    assert_int_equal(folder_info_write(fs, "a/copy", &a, NULL), 0);
    assert_int_equal(vfs_read_file(fs, "a/copy", 9999, &text, &len, NULL), 0);
    assert_true(text_is((struct bytes){text, len}, whole));
    xfree(text);
    folder_info_release(&a);
    sim_vfs_free(v);
}

/* Unknown members are those of later releases. */
TEST(test_few_and_unknown_members)
{
    struct sim_vfs *v = sim_vfs_new();
    struct folder_info a;

    put(v, " { \"new\": [1, {\"x\": null}], \"member\" : 7, \"parent\": "
           "{\"why\": \"restore\"} } ");
    assert_int_equal(
        folder_info_read(sim_vfs_base(v), "a/about.json", &a, NULL), 0);
    assert_int_equal(a.member, 7);
    assert_string_equal(a.cluster, "");
    assert_string_equal(a.parent.cluster, "");
    assert_null(a.name);
    folder_info_release(&a);
    sim_vfs_free(v);
}

TEST(test_files_that_cannot_be_read)
{
    static const char *const texts[] = {
        "",
        "{",
        "[]",
        "{\"member\":\"1\"}",
        "{\"member\":-1}",
        "{\"owner\":\"x\"}",
        "{\"began\":\"soon\"}",
        "{\"cluster\":\"2ee3\"}",
        "{\"name\":\"a\",\"name\":7}",
        "{\"urls\":[\"a\",7]}",
        "{} {}",
    };
    struct sim_vfs *v = sim_vfs_new();
    struct folder_info a;
    struct errmsg em;

    assert_int_equal(
        folder_info_read(sim_vfs_base(v), "a/about.json", &a, NULL), -ENOENT);
    folder_info_release(&a);
    for_each_row (i, texts) {
        put(v, texts[i]);
        assert_int_equal(
            folder_info_read(sim_vfs_base(v), "a/about.json", &a, &em),
            ERR_DAMAGED);
        assert_non_null(strstr(em.text, "a/about.json: "));
        folder_info_release(&a);
    }
    sim_vfs_free(v);
}

/* At each moment the file has the old or the new text. */
TEST(test_each_call_of_the_disk_may_fail)
{
    struct rng rng;
    bool is_over = false;

    rng_seed(&rng, 1);
    for (uint64_t k = 1; !is_over; k++) {
        struct sim_vfs *v = sim_vfs_new();
        struct vfs *fs = sim_vfs_base(v);
        struct folder_info a = {.member = 1};
        int rc;

        assert_int_equal(vfs_make_dirs(fs, "a", NULL), 0);
        assert_int_equal(folder_info_write(fs, "a/b", &a, NULL), 0);
        sim_vfs_fail_from(v, k, -EIO);
        a.member = 2;
        rc = folder_info_write(fs, "a/b", &a, NULL);
        is_over = !sim_vfs_has_failed(v);
        sim_vfs_power_off(v);
        sim_vfs_crash(v, SIM_CRASH_TORN, &rng);
        assert_int_equal(folder_info_read(fs, "a/b", &a, NULL), 0);
        assert_true(a.member == 2 || (a.member == 1 && rc < 0));
        folder_info_release(&a);
        sim_vfs_free(v);
    }
}
