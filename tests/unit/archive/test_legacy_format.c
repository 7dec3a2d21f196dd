/* Goal: a moment is read from the history that was alive then, whichever
 * folders have it. If several histories may be meant, none is read. Method: the
 * files of small archives of the old form are written directly. */

#include "src/archive/point_in_time.h"

#include "proto/command.h"
#include "src/archive/change_record.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"
#include "tests/lib/archive_base.h"
#include "tests/lib/sim_vfs.h"
#include "tests/lib/test.h"

#define BEGIN INT64_C(1797948000) /* 2026-12-22T14:00:00Z */
#define SHOP  "5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a5a"
#define BANK  "b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1b1"

static struct sim_vfs *disk;
static struct archive_state got;
static struct errmsg em;

static void set_up(void **state)
{
    disk = sim_vfs_new();
}

static void tear_down(void **state)
{
    archive_state_release(&got);
    sim_vfs_free(disk);
}

FIXTURE(set_up, tear_down);

/* --- archives --- */

/* A line. Times are seconds after BEGIN; 0 stands for an unknown one. If the
 * next line has the same revision, one transaction has made both changes. The
 * value of a deletion is NULL. */
struct entry {
    uint64_t revision;
    int64_t second;
    const char *key; /* NULL: no change until then */
    const char *value;
    uint64_t version;
    uint64_t created;
};

#define AT(revision, second) {revision, second, NULL, NULL, 0, 0}
#define PUT(...)             {__VA_ARGS__}

static void put_text(const char *dir, const char *name, struct bytes text)
{
    char *path = vfs_join(dir, name);

    sim_vfs_put(disk, path, text);
    xfree(path);
}

/* Write a file of changes with these lines, which are released. */
static void put_file(const char *dir, uint64_t revision, struct buf *text)
{
    char *path = archive_old_path(dir, revision);

    archive_stream_append(sim_vfs_base(disk), path, buf_bytes(text));
    buf_release(text);
    xfree(path);
}

/* Write a file of changes. Its first entry has no key. It is the beginning of
 * the folder, if `begins` is set. */
static void put_changes(const char *dir, bool begins, const struct entry *e,
                        size_t n)
{
    struct buf text = {0};

    for (size_t i = 0; i < n; i++) {
        struct line l = {
            .kind = e[i].key != NULL
                        ? e[i].value == NULL ? LINE_DELETION : LINE_PUT
                    : i == 0 && begins ? LINE_BEGIN
                                       : LINE_MARK,
            .is_followed = i + 1 < n && e[i].key != NULL &&
                           e[i + 1].key != NULL &&
                           e[i + 1].revision == e[i].revision,
            .revision = e[i].revision,
            .second = e[i].second == 0 ? 0 : BEGIN + e[i].second,
        };

        if (e[i].key != NULL) {
            l.pair.key = text_bytes(e[i].key);
            l.pair.value = text_bytes(e[i].value == NULL ? "" : e[i].value);
            l.pair.numbers.version = e[i].version;
            l.pair.numbers.created = e[i].created;
        }
        line_print(&text, &l);
    }
    put_file(dir, e[0].revision, &text);
}

#define CHANGES(dir, begins, ...)                                              \
    put_changes(dir, begins, (const struct entry[]){__VA_ARGS__},              \
                sizeof((const struct entry[]){__VA_ARGS__}) /                  \
                    sizeof(struct entry))

/* --- reading --- */

static int read_at(const char *dir, struct archive_moment at, int64_t now)
{
    struct archive_query q = {.fs = sim_vfs_base(disk),
                              .dir = dir,
                              .at = at,
                              .now = now == 0 ? 0 : BEGIN + now};

    if (at.second != 0) {
        q.at.second += BEGIN;
    }
    archive_state_release(&got);
    return archive_read(&q, &got, &em);
}

static const struct archive_moment last;

static struct archive_moment at_second(int64_t s)
{
    return (struct archive_moment){.second = s};
}

/* Check that the key /a has this value at the moment. */
static void expect(const char *dir, struct archive_moment at, const char *value)
{
    struct bytes v = {0};

    if (read_at(dir, at, 0) != 0) {
        fail_msg("%s", em.text);
    }
    assert_true(kvstore_get(got.store, text_bytes("/a"), &v));
    assert_int_equal(v.len, strlen(value));
    assert_memory_equal(v.data, value, v.len);
}

/* Check that the moment is refused, with this number of choices. */
static void refuse(const char *dir, struct archive_moment at, size_t n)
{
    assert_int_equal(read_at(dir, at, 0), ERR_NOT_FOUND);
    assert_int_equal(got.n_choices, n);
}

/* --- several clusters --- */

static void put_shop(void)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "shop", 1, 2),
            AT(2, 1000));
}

TEST(test_two_clusters_are_a_choice)
{
    put_shop();
    CHANGES("ar/" BANK "/1", true, AT(1, 500), PUT(2, 600, "/a", "bank", 1, 2),
            PUT(3, 700, "/b", "1", 1, 3), AT(3, 800));
    refuse("ar", last, 2);
    assert_string_equal(got.choices[0].dir, "ar/" SHOP);
    assert_string_equal(got.choices[1].dir, "ar/" BANK);
    refuse("ar", at_second(750), 2);
    refuse("ar", at_second(900), 2);
    refuse("ar", at_second(300), 2); /* its older files may have expired */
    expect("ar/" SHOP, last, "shop");
    expect("ar/" BANK, last, "bank");
    expect("ar/" BANK "/1/", at_second(650), "bank");
    assert_string_equal(got.dir, "ar/" BANK);
}

/* A member stopped early. Its folder is neither used nor proposed. */
TEST(test_the_folder_of_a_dead_member)
{
    put_shop();
    CHANGES("ar/" BANK "/1", true, AT(1, 10), PUT(2, 20, "/a", "old", 1, 2));
    CHANGES("ar/" BANK "/2", true, AT(1, 10), PUT(2, 20, "/a", "old", 1, 2),
            PUT(3, 30, "/a", "new", 2, 2));
    refuse("ar", last, 2);
    assert_string_equal(got.choices[0].dir, "ar/" BANK);
    expect("ar/" BANK, last, "new");
    assert_string_equal(got.folder, "ar/" BANK "/2");
}

/* --- restored clusters --- */

#define CHILD(revision, began)                                                 \
    "{\"cluster\":\"" BANK "\",\"parent\":{\"cluster\":\"" SHOP                \
    "\",\"folder\":\"1\",\"revision\":" revision "},\"began\":\"" began "\"}"

TEST(test_a_restored_cluster_is_the_continuation)
{
    put_shop();
    CHANGES("ar/" BANK "/1", true, AT(1, 2000),
            PUT(2, 2010, "/a", "restored", 1, 2), AT(2, 3000));
    refuse("ar", last, 2);
    put_text("ar/" BANK "/1", "about.json",
             text_bytes(CHILD("2", "2026-12-22T14:33:20Z")));
    expect("ar", last, "restored");
    expect("ar", at_second(2500), "restored");
    expect("ar", at_second(500), "shop");
    expect("ar/" BANK, at_second(500), "shop");
    expect("ar/" SHOP, last, "shop");
    refuse("ar", at_second(1500), 2); /* no cluster was there */
}

/* A cluster was restored for a test, while the old one continued. */
TEST(test_both_clusters_live)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "shop", 1, 2),
            AT(2, 9000));
    CHANGES("ar/" BANK "/1", true, AT(1, 2000),
            PUT(2, 2010, "/a", "restored", 1, 2), AT(2, 3000));
    put_text("ar/" BANK "/1", "about.json",
             text_bytes(CHILD("2", "2026-12-22T14:33:20Z")));
    refuse("ar", last, 2);
    refuse("ar", at_second(2500), 2);
    expect("ar", at_second(1500), "shop");
    expect("ar/" BANK, last, "restored");
}

/* Write the folder of a member whose cluster was restored from SHOP, and
 * continued at `revision`. */
static void put_restored(const char *dir, uint64_t revision, int64_t began,
                         const char *value)
{
    const struct entry entries[] = {
        AT(revision, began),
        PUT(revision + 1, began + 10, "/a", value, 1, revision + 1),
        AT(revision + 1, began + 100)};
    struct kvstore *s = kvstore_new(0);
    char time[TIME_TEXT_SIZE];

    time_text_print(BEGIN + began, time);
    char *about = xasprintf(CHILD("2", "%s"), time);

    kvstore_begin_revisions(s);
    kvstore_go_on_at(s, revision);
    archive_base_write(sim_vfs_base(disk), dir, s, BEGIN + began);
    put_changes(dir, true, entries, ARRAY_LEN(entries));
    put_text(dir, "about.json", text_bytes(about));
    kvstore_free(s);
    xfree(about);
}

/* Both clusters have the same id. The first one has a second member. */
TEST(test_two_clusters_restored_from_one_state)
{
    put_shop();
    put_restored("ar/" BANK "/1", 100, 2000, "first");
    put_restored("ar/" BANK "/2", 100, 2000, "first");
    put_restored("ar/" BANK "/1-2", 200, 2050, "second");
    expect("ar/" BANK "/1", last, "first");
    expect("ar/" BANK "/1-2", last, "second");
    expect("ar/" BANK "/2", last, "first");
}

/* Likewise, but the first cluster has begun another folder, and its first one
 * was deleted. */
TEST(test_two_clusters_without_the_first_folder)
{
    put_restored("ar/" BANK "/1-2", 200, 2050, "second");
    put_restored("ar/" BANK "/1-3", 110, 2100, "first");
    put_text("ar/" BANK "/1-3", "about.json",
             text_bytes("{\"cluster\":\"" BANK "\",\"member\":1,\"parent\":"
                        "{\"cluster\":\"" BANK "\",\"folder\":\"1\","
                        "\"revision\":110},"
                        "\"began\":\"2026-12-22T14:35:00Z\"}"));
    expect("ar/" BANK "/1-2", last, "second");
    expect("ar/" BANK "/1-3", last, "first");
    refuse("ar", last, 2);
}

/* --- several histories of one cluster --- */

TEST(test_a_copy_of_a_machine)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "both", 1, 2),
            PUT(3, 100, "/a", "real", 2, 2), PUT(4, 300, "/b", "1", 1, 4));
    CHANGES("ar/" SHOP "/1-2", true, AT(1, 10), PUT(2, 20, "/a", "both", 1, 2),
            PUT(3, 110, "/a", "copy", 2, 2), PUT(4, 310, "/b", "1", 1, 4));
    refuse("ar", last, 2);
    assert_string_equal(got.choices[0].dir, "ar/" SHOP "/1");
    assert_string_equal(got.choices[1].dir, "ar/" SHOP "/1-2");
    assert_contains(got.choices[1].text, "last change: \"/b\" at ");
    expect("ar/" SHOP "/1", last, "real");
    expect("ar/" SHOP "/1-2", last, "copy");
}

/* Both have made the same last change in revision 3. */
TEST(test_a_copy_with_the_same_last_change)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "both", 1, 2),
            PUT(3, 100, "/a", "real", 2, 2), PUT(3, 100, "/b", "1", 1, 3));
    CHANGES("ar/" SHOP "/1-2", true, AT(1, 10), PUT(2, 20, "/a", "both", 1, 2),
            PUT(3, 100, "/a", "copy", 2, 2), PUT(3, 100, "/b", "1", 1, 3));
    refuse("ar", last, 2);
}

/* A member that has caught up late has archived the changes of a revision in
 * the order of their keys. After a crash, another one has repeated some. */
TEST(test_members_with_another_order_of_changes)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/b", "1", 1, 2),
            PUT(2, 20, "/a", "1", 1, 2), PUT(2, 20, "/c", "1", 1, 2));
    CHANGES("ar/" SHOP "/2", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(2, 20, "/b", "1", 1, 2), PUT(2, 20, "/c", "1", 1, 2));
    CHANGES("ar/" SHOP "/3", true, AT(1, 10), PUT(2, 20, "/b", "1", 1, 2),
            PUT(2, 20, "/b", "1", 1, 2), PUT(2, 20, "/a", "1", 1, 2),
            PUT(2, 20, "/c", "1", 1, 2));
    CHANGES("ar/" SHOP "/4", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(2, 20, "/c", "1", 1, 2), PUT(2, 20, "/b", "1", 1, 2));
    expect("ar", last, "1");
}

/* A machine was set back to revision 2. It has written the same value again, at
 * another time. */
TEST(test_a_machine_that_was_set_back)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2), AT(3, 400));
    CHANGES("ar/" SHOP "/1-2", true, AT(1, 20), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 1000, "/a", "2", 2, 2));
    put_text("ar/" SHOP "/1-2", "about.json",
             text_bytes("{\"cluster\":\"" SHOP "\",\"parent\":{\"cluster\":"
                        "\"" SHOP "\",\"folder\":\"1\",\"revision\":2},"
                        "\"began\":\"2026-12-22T14:15:00Z\"}"));
    refuse("ar", last, 2);
    expect("ar/" SHOP "/1-2", last, "2");
    assert_string_equal(got.folder, "ar/" SHOP "/1-2");
    expect("ar", at_second(950), "1");
    expect("ar", at_second(200), "2");
}

#define BRANCH(folder, revision, began)                                        \
    text_bytes("{\"cluster\":\"" SHOP "\",\"parent\":{\"cluster\":\"" SHOP     \
               "\",\"folder\":\"" folder "\",\"revision\":" revision "},"      \
               "\"began\":\"" began "\"}")

/* A machine was copied twice. Each copy has continued a folder of the original,
 * which then began another one. The first copy runs beside the original, and
 * its last change is older than the third folder. */
TEST(test_a_machine_that_was_copied_twice)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 200, "/a", "first", 2, 2));
    CHANGES("ar/" SHOP "/1-2", true, AT(2, 20), PUT(3, 100, "/a", "2", 2, 2),
            PUT(4, 300, "/a", "second", 3, 2));
    put_text("ar/" SHOP "/1-2", "about.json",
             BRANCH("1", "2", "2026-12-22T14:00:20Z"));
    CHANGES("ar/" SHOP "/1-3", true, AT(3, 100),
            PUT(4, 320, "/a", "original", 3, 2), AT(4, 400));
    put_text("ar/" SHOP "/1-3", "about.json",
             BRANCH("1-2", "3", "2026-12-22T14:05:00Z"));
    refuse("ar", last, 3);
    expect("ar/" SHOP "/1", last, "first");
    expect("ar/" SHOP "/1-2", last, "second");
    expect("ar/" SHOP "/1-3", last, "original");
}

/* The machine was set back twice, to the revisions 3 and 2. A folder contains
 * none of the changes that were made in another one after that. */
TEST(test_a_machine_that_was_set_back_twice)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2), PUT(4, 40, "/a", "3", 3, 2),
            PUT(5, 50, "/a", "4", 4, 2));
    CHANGES("ar/" SHOP "/1-2", true, AT(1, 30), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2), PUT(4, 140, "/a", "x", 3, 2),
            AT(4, 200));
    put_text("ar/" SHOP "/1-2", "about.json",
             BRANCH("1", "3", "2026-12-22T14:02:00Z"));
    CHANGES("ar/" SHOP "/1-3", true, AT(1, 20), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 230, "/a", "y", 2, 2));
    put_text("ar/" SHOP "/1-3", "about.json",
             BRANCH("1-2", "2", "2026-12-22T14:03:30Z"));
    expect("ar/" SHOP "/1", last, "4");
    expect("ar/" SHOP "/1-2", last, "x");
    expect("ar/" SHOP "/1-3", last, "y");
    refuse("ar/" SHOP "/1-3", at_second(180), 3);
    expect("ar", at_second(25), "1");
    expect("ar/" SHOP "/1-3", (struct archive_moment){.revision = 2}, "1");
    assert_int_equal(
        read_at("ar/" SHOP "/1-3", (struct archive_moment){.revision = 5}, 0),
        ERR_NOT_FOUND);
}

/* The first and the third folder of a machine that was set back twice have no
 * revision in common. Only the about.json files show that they differ. One of
 * these files is damaged, or a cleanup job has deleted it. */
TEST(test_a_folder_whose_origin_is_unknown)
{
    static const char *const dirs[] = {"ar/" SHOP "/1-2", "ar/" SHOP "/1-3"};

    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2));
    CHANGES(dirs[0], true, AT(2, 20), PUT(3, 130, "/a", "3", 2, 2),
            PUT(4, 140, "/a", "4", 3, 2));
    CHANGES(dirs[1], true, AT(3, 130), PUT(4, 250, "/a", "5", 3, 2),
            PUT(5, 260, "/a", "6", 4, 2));
    for (size_t i = 0; i < 4; i++) {
        char *path = vfs_join(dirs[i % 2], "about.json");

        put_text(dirs[0], "about.json",
                 BRANCH("1", "2", "2026-12-22T14:02:00Z"));
        put_text(dirs[1], "about.json",
                 BRANCH("1-2", "3", "2026-12-22T14:04:00Z"));
        sim_vfs_put(disk, path, text_bytes("{"));
        if (i >= 2) {
            assert_int_equal(vfs_unlink(sim_vfs_base(disk), path), 0);
        }
        test_row("%s is %s", path, i < 2 ? "damaged" : "missing");
        expect("ar/" SHOP "/1", last, "2");
        refuse("ar/" SHOP "/1", (struct archive_moment){.revision = 5},
               1 + i % 2);
        xfree(path);
    }
}

/* The folder 1-2 begins at second 900, after revision 2. Until then, the
 * machine had either the changes in the folder 1, and was set back. Or a copy
 * has made these changes, and the machine has made none. */
TEST(test_a_machine_before_its_folder)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 300, "/a", "2", 2, 2), AT(3, 400));
    CHANGES("ar/" SHOP "/1-2", true, AT(2, 20), PUT(3, 1000, "/a", "3", 2, 2));
    put_text("ar/" SHOP "/1-2", "about.json",
             BRANCH("1", "2", "2026-12-22T14:15:00Z"));
    expect("ar", at_second(350), "2");
    expect("ar/" SHOP "/1", at_second(350), "2");
    refuse("ar/" SHOP "/1-2", at_second(350), 2);
    assert_string_equal(got.choices[0].dir, "ar/" SHOP "/1");
    assert_string_equal(got.choices[1].dir, "ar/" SHOP "/1-2");
    assert_int_equal(got.choices[1].at.revision, 2);
    expect("ar/" SHOP "/1-2", (struct archive_moment){.revision = 2}, "1");
}

/* The member has lost its disk twice, and has archived nothing since. */
TEST(test_a_member_with_three_folders)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2));
    CHANGES("ar/" SHOP "/1-2", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2));
    put_text("ar/" SHOP "/1-2", "about.json",
             BRANCH("1", "2", "2026-12-22T14:00:25Z"));
    CHANGES("ar/" SHOP "/1-3", true, AT(3, 30), AT(3, 100));
    put_text("ar/" SHOP "/1-3", "about.json",
             BRANCH("1-2", "3", "2026-12-22T14:00:50Z"));
    expect("ar", last, "2");
    expect("ar", at_second(26), "1");
}

/* --- several folders of one history --- */

static void count(void *arg, const struct kv_change *c, int64_t s,
                  struct bytes by)
{
    (void)c;
    (void)s;
    (void)by;
    ++*(size_t *)arg;
}

/* Return the number of changes since a moment, or 0 if it is refused. */
static size_t changes_since(struct archive_moment since)
{
    size_t n = 0;
    struct archive_query q = {.fs = sim_vfs_base(disk),
                              .dir = "ar",
                              .since = since,
                              .cb = count,
                              .arg = &n};

    if (since.second != 0) {
        q.since.second += BEGIN;
    }
    archive_state_release(&got);
    if (archive_read(&q, &got, &em) != 0) {
        assert_int_equal(n, 0);
        assert_true(got.n_choices > 0);
    }
    return n;
}

/* Member 2 replaced member 1. No folder has everything. */
TEST(test_a_replaced_member)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 30, "/a", "2", 2, 2), PUT(4, 40, "/a", "3", 3, 2));
    CHANGES("ar/" SHOP "/2", true, AT(3, 35), PUT(4, 40, "/a", "3", 3, 2),
            PUT(5, 50, "/a", "4", 4, 2), PUT(6, 60, "/a", "5", 5, 2),
            AT(6, 100));
    expect("ar", last, "5");
    expect("ar", at_second(55), "4");
    expect("ar", at_second(35), "2");
    assert_int_equal(changes_since(at_second(1)), 5);
    assert_int_equal(changes_since(at_second(30)), 4);
    assert_int_equal(got.notes.len, 0);
}

static void take_before(void *arg, const struct kv_change *c, int64_t second,
                        struct bytes by)
{
    buf_printf(arg, "%.*s -> %.*s\n",
               c->has_before ? (int)c->before.value.len : 0,
               (const char *)c->before.value.data, (int)c->pair.value.len,
               (const char *)c->pair.value.data);
}

/* Check the changes of the restored cluster, with the value before each. */
static void expect_before(const char *want)
{
    struct buf text;
    struct archive_query q = {.fs = sim_vfs_base(disk),
                              .dir = "ar/" BANK,
                              .since.second = BEGIN + 2005,
                              .cb = take_before,
                              .arg = &text};

    buf_init(&text, BUF_UNLIMITED);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_string_equal(buf_cstr(&text), want);
    buf_release(&text);
}

/* The restored cluster changes a key before its first backup of all keys. The
 * old form does not prove that the older cluster has the previous value. */
TEST(test_values_from_before_a_restore)
{
    put_shop();
    CHANGES("ar/" BANK "/1", true, AT(1000, 0),
            PUT(1001, 2010, "/a", "restored", 2, 2), AT(1001, 3000));
    put_text("ar/" BANK "/1", "about.json",
             text_bytes(CHILD("2", "2026-12-22T14:33:20Z")));
    expect_before(" -> restored\n");
    assert_true(got.is_partial);
}

/* A restored cluster was lost before its first backup of all keys. */
TEST(test_lost_soon_after_a_restore)
{
    put_shop();
    CHANGES("ar/" BANK "/1", true, AT(1000, 0),
            PUT(1001, 2010, "/a", "restored", 2, 2), AT(1001, 3000));
    put_text("ar/" BANK "/1", "about.json",
             text_bytes(CHILD("2", "2026-12-22T14:33:20Z")));
    refuse("ar", last, 1);
    assert_true(got.is_damaged);
    assert_string_equal(got.choices[0].dir, "ar/" SHOP);
    expect("ar/" SHOP, got.choices[0].at, "shop");
    refuse("ar/" BANK, last, 1);
    assert_string_equal(got.choices[0].dir, "ar/" SHOP);
    expect("ar/" SHOP, got.choices[0].at, "shop");
}

TEST(test_changes_are_missing)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2));
    CHANGES("ar/" SHOP "/2", true, AT(5, 50), PUT(6, 60, "/b", "1", 1, 6),
            AT(6, 100));
    refuse("ar", at_second(55), 1);
    assert_int_equal(got.choices[0].at.revision, 2);
    refuse("ar", last, 1);
    assert_true(got.is_damaged);
    expect("ar", got.choices[0].at, "1");
}

TEST(test_changes_without_a_time)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 0, "/a", "2", 2, 2), PUT(4, 40, "/a", "3", 3, 2),
            PUT(5, 0, "/a", "4", 4, 2), AT(5, 100));
    assert_int_equal(changes_since(at_second(1)), 4);
    assert_int_equal(changes_since(at_second(30)), 3);
    assert_int_equal(changes_since(at_second(50)), 1);
    refuse("ar", at_second(35), 2);
    assert_int_equal(got.choices[0].at.revision, 2);
    assert_int_equal(got.choices[1].at.revision, 3);
}

/* --- users --- */

/* Append a line with the users after one was added or deleted. */
static void put_users(struct buf *b, struct kvstore *s, uint64_t kind,
                      const char *name, uint64_t revision, int64_t at)
{
    struct auth_change c = {
        .kind = kind, .name = text_bytes(name), .no_password = true};
    struct line l = {
        .kind = LINE_USERS, .revision = revision, .second = BEGIN + at};
    struct buf users = {0};

    assert_int_equal(kvstore_change_users(s, &c), 0);
    kvstore_save_users(s, &users);
    l.users = buf_bytes(&users);
    line_print(b, &l);
    buf_release(&users);
}

static bool has_user(const char *name)
{
    return users_find(kvstore_users(got.store), text_bytes(name)) != NULL;
}

/* Append a change of the key /a, which was created at revision 2. */
static void print_put(struct buf *b, uint64_t revision, int64_t at,
                      const char *value)
{
    struct line l = {
        .kind = LINE_PUT,
        .revision = revision,
        .second = BEGIN + at,
        .pair = {.key = text_bytes("/a"),
                 .value = text_bytes(value),
                 .numbers = {.created = 2, .version = revision - 1}}};

    line_print(b, &l);
}

/* No key was changed between the changes of users. */
TEST(test_users_are_those_of_the_moment)
{
    struct kvstore *s = kvstore_new(0);
    struct buf text = {0};

    kvstore_begin_revisions(s);
    line_print(&text, &(struct line){.kind = LINE_BEGIN,
                                     .revision = 1,
                                     .second = BEGIN + 10});
    put_users(&text, s, AUTH_USER_ADD, "anna", 1, 20);
    put_users(&text, s, AUTH_USER_ADD, "bert", 1, 30);
    put_users(&text, s, AUTH_USER_DELETE, "anna", 1, 40);
    line_print(&text, &(struct line){.kind = LINE_MARK,
                                     .revision = 1,
                                     .second = BEGIN + 100});
    put_file("ar/" SHOP "/1", 1, &text);
    for (int64_t at = 15; at < 60; at += 10) {
        assert_int_equal(read_at("ar", at_second(at), 0), 0);
        assert_int_equal(at > 20 && has_user("anna"), at > 20 && at < 40);
        assert_int_equal(at > 20 && has_user("bert"), at > 30);
    }
    assert_int_equal(read_at("ar", last, 0), 0);
    assert_false(has_user("anna"));
    kvstore_free(s);
}

/* The member has received the changes of users long after they were made. The
 * next change of a key shows that they were made before it. */
TEST(test_users_that_arrived_late)
{
    struct kvstore *s = kvstore_new(0);
    struct buf text = {0};

    kvstore_begin_revisions(s);
    line_print(&text, &(struct line){.kind = LINE_BEGIN,
                                     .revision = 1,
                                     .second = BEGIN + 10});
    print_put(&text, 2, 20, "1");
    put_users(&text, s, AUTH_USER_ADD, "anna", 2, 100);
    print_put(&text, 3, 30, "2");
    put_users(&text, s, AUTH_USER_ADD, "bert", 3, 101);
    print_put(&text, 4, 110, "3");
    put_file("ar/" SHOP "/1", 1, &text);
    assert_int_equal(read_at("ar", at_second(50), 0), 0);
    assert_true(has_user("anna"));
    assert_false(has_user("bert"));
    assert_int_equal(read_at("ar", at_second(105), 0), 0);
    assert_true(has_user("bert"));
    kvstore_free(s);
}

/* One member was down when anna was deleted, and goes furthest. */
TEST(test_users_that_another_member_has_noticed_in_time)
{
    for (int i = 0; i < 2; i++) {
        struct kvstore *s = kvstore_new(0);
        struct buf text = {0};

        kvstore_begin_revisions(s);
        print_put(&text, 2, 20, "1");
        put_users(&text, s, AUTH_USER_ADD, "anna", 2, 30);
        put_users(&text, s, AUTH_USER_DELETE, "anna", 2, i == 0 ? 100 : 40);
        if (i == 0) {
            print_put(&text, 3, 110, "2");
        }
        put_file(i == 0 ? "ar/" SHOP "/1" : "ar/" SHOP "/2", 1, &text);
        kvstore_free(s);
    }
    assert_int_equal(read_at("ar", at_second(35), 0), 0);
    assert_true(has_user("anna"));
    assert_int_equal(read_at("ar", at_second(50), 0), 0);
    assert_false(has_user("anna"));
}

/* Both members have the same users, but the clock of the second one is an hour
 * ahead, and its folder ends earlier. */
TEST(test_users_and_a_wrong_clock)
{
    for (int i = 0; i < 2; i++) {
        struct kvstore *s = kvstore_new(0);
        int64_t ahead = i == 0 ? 0 : 3600;
        struct buf text = {0};

        kvstore_begin_revisions(s);
        line_print(&text, &(struct line){.kind = LINE_BEGIN,
                                         .revision = 1,
                                         .second = BEGIN + 10});
        print_put(&text, 2, 20, "1");
        put_users(&text, s, AUTH_USER_ADD, "anna", 2, ahead + 25);
        put_users(&text, s, AUTH_USER_DELETE, "anna", 2, ahead + 25);
        if (i == 0) {
            print_put(&text, 3, 30, "2");
        }
        put_file(i == 0 ? "ar/" SHOP "/1" : "ar/" SHOP "/2", 1, &text);
        kvstore_free(s);
    }
    assert_int_equal(read_at("ar", last, 0), 0);
    assert_int_equal(got.revision, 3);
    assert_false(has_user("anna"));
}

/* A copy of a machine continues the folder 1 and adds the user anna, so the
 * original begins the folder 1-2. Both have written nothing after revision 2
 * then, but only the copy has the user. */
TEST(test_users_of_a_machine_and_its_copy)
{
    struct kvstore *s = kvstore_new(0);
    struct kv_change put = {.revision = 2};
    struct archive_moment both = {.revision = 2};
    struct buf text = {0};

    put.pair.key = text_bytes("/a");
    put.pair.value = text_bytes("1");
    put.pair.numbers =
        (struct kv_numbers){.created = 2, .mod = 2, .version = 1};
    kvstore_begin_revisions(s);
    kvstore_load(s, &put);
    archive_base_write(sim_vfs_base(disk), "ar/" SHOP "/1-2", s, BEGIN + 50);
    CHANGES("ar/" SHOP "/1-2", true, AT(2, 50), PUT(3, 60, "/a", "2", 2, 2));
    put_text("ar/" SHOP "/1-2", "about.json",
             BRANCH("1", "2", "2026-12-22T14:00:45Z"));

    line_print(&text, &(struct line){.kind = LINE_BEGIN,
                                     .revision = 1,
                                     .second = BEGIN + 10});
    print_put(&text, 2, 20, "1");
    put_users(&text, s, AUTH_USER_ADD, "anna", 2, 40);
    print_put(&text, 3, 100, "copy");
    put_file("ar/" SHOP "/1", 1, &text);

    assert_int_equal(read_at("ar/" SHOP "/1", both, 0), 0);
    assert_true(has_user("anna"));
    assert_int_equal(read_at("ar/" SHOP "/1-2", both, 0), 0);
    assert_null(kvstore_users(got.store));
    kvstore_free(s);
}

/* --- wrong clocks --- */

/* The clock was wrong for the changes 3 and 4, which were made between 30 and
 * 100. Member 1 was lost before this was noticed. */
TEST(test_times_that_were_corrected)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 3000, "/a", "2", 2, 2));
    expect("ar", at_second(2000), "1");
    CHANGES("ar/" SHOP "/2", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            PUT(3, 3000, "/a", "2", 2, 2), PUT(4, 3001, "/a", "3", 3, 2),
            PUT(5, 110, "/a", "4", 4, 2), AT(5, 200));
    put_text("ar/" SHOP "/2", "times.json",
             text_bytes("{\"revision\":4,\"after\":\"2026-12-22T14:00:30Z\","
                        "\"until\":\"2026-12-22T14:01:40Z\"}\n"));
    expect("ar", at_second(25), "1");
    refuse("ar", at_second(50), 2);
    assert_string_equal(em.text,
                        "a clock was wrong between 2026-12-22T14:00:30Z and "
                        "2026-12-22T14:01:40Z: give a revision instead of a "
                        "time. 2 is the state before these changes, and 4 the "
                        "one after them");
    assert_int_equal(got.choices[0].at.revision, 2);
    assert_int_equal(got.choices[1].at.revision, 4);
    expect("ar", at_second(105), "3");
    expect("ar", at_second(150), "4");
    assert_int_equal(changes_since(at_second(15)), 4);
    assert_int_equal(changes_since(at_second(25)), 3);
    assert_int_equal(changes_since(at_second(50)), 0);
    assert_int_equal(got.choices[1].at.revision, 4);
    assert_int_equal(changes_since(at_second(105)), 1);

    /* Without the corrections, no time is certain. */
    put_text("ar/" SHOP "/2", "times.json", text_bytes("{"));
    refuse("ar", at_second(105), 1);
    expect("ar", last, "4");
}

/* --- the end --- */

/* The last change was at 20. If the cluster was quiet after it, a member would
 * have written later changes within some seconds, and a mark within a
 * minute. */
TEST(test_the_last_quiet_minute)
{
    CHANGES("ar/" SHOP "/1", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2));
    assert_int_equal(read_at("ar", at_second(22), 1000), ERR_NOT_FOUND);
    CHANGES("ar/" SHOP "/1", false, AT(2, 23));
    assert_int_equal(read_at("ar", at_second(30), 0), ERR_NOT_FOUND);
    assert_int_equal(read_at("ar", at_second(30), 1000), 0);
    assert_non_null(strstr(buf_cstr(&got.notes), "nothing was archived"));
    assert_int_equal(read_at("ar", at_second(30), 31), ERR_NOT_FOUND);
    assert_int_equal(read_at("ar", at_second(200), 1000), ERR_NOT_FOUND);
    assert_int_equal(got.n_choices, 1);
    assert_int_equal(got.choices[0].at.revision, 2);

    /* Another member has written a mark at 40. */
    CHANGES("ar/" SHOP "/2", true, AT(1, 10), PUT(2, 20, "/a", "1", 1, 2),
            AT(2, 40));
    assert_int_equal(read_at("ar", at_second(30), 1000), 0);
    assert_int_equal(got.notes.len, 0);
}
