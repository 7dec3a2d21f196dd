/* Goal: the archive can return the keys of every moment as clients saw them,
 * whatever happened to the node and to the files. It refuses moments that it
 * lacks. Method: a node in virtual time gets random writes. The state at each
 * second is compared with what the archive returns. */

#include "tests/lib/archive_rig.h"

#include "proto/command.h"
#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/kv/watch.h"
#include "src/machine/machine.h"
#include "src/modules/archive/archive_internal.h"
#include "src/node/state.h"
#include "tests/lib/sim_corruption.h"

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

TEST(test_each_second_comes_back)
{
    struct archive_rig *r = archive_rig_begin(1, 0);

    archive_rig_pass(r, 45, 4);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

/* After a minute without writes, the archive gets a mark. It shows that nothing
 * was written until then. */
TEST(test_a_quiet_time_is_known)
{
    struct archive_rig *r = archive_rig_begin(2, 0);

    archive_rig_pass(r, 10, 1);
    archive_rig_pass(r, 150, 0);
    assert_int_equal(archive_rig_check(r, RIG_FIRST_BASE, 120, true),
                     120 - RIG_FIRST_BASE);
}

TEST(test_restarts_leave_no_gap)
{
    struct archive_rig *r = archive_rig_begin(3, 0);

    archive_rig_pass(r, 10, 4);
    for (int i = 0; i < 12; i++) {
        archive_rig_pass(r, 1 + (size_t)i, 3);
        archive_rig_restart(r, i % 2 == 0);
    }
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

/* Write a revision with more changes than the feed holds. */
static void write_large_revision(struct archive_rig *r)
{
    uint8_t *value = xcalloc(1, MiB);
    struct txn_op ops[10];
    struct command c = {.kind = COMMAND_TXN,
                        .txn.success = {ops, ARRAY_LEN(ops)}};

    for (size_t i = 0; i < ARRAY_LEN(ops); i++) {
        ops[i] = (struct txn_op){
            .kind = TXN_OP_PUT,
            .put = {.key = {(const uint8_t *)"/abcdefghij", i + 2},
                    .value = {value, MiB}}};
    }
    archive_rig_command(r, &c);
    xfree(value);
}

/* It is written in one file. */
TEST(test_a_large_revision)
{
    struct archive_rig *r = archive_rig_begin(28, 0);
    uint64_t before;

    archive_rig_pass(r, 8, 0);
    before = r->a.durable;
    write_large_revision(r);
    assert_int_equal(r->a.draft, DRAFT_BEGUN);
    assert_int_equal(r->a.durable, before);
    archive_rig_pass(r, 3, 0);
    assert_true(
        archive_rig_has(r, (struct archive_moment){0}, r->states[r->n - 1]));
}

/* The store needs the memory of a revision of which the archive has a part. */
TEST(test_the_rest_of_a_revision_is_lost)
{
    struct archive_rig *r = archive_rig_begin(29, 0);
    struct watch_hub *hub = machine_watches(r->a.o.node);
    struct archive_moment large = {0};

    archive_rig_pass(r, 8, 1);
    hub->held_max = hub->store_max = 0;
    r->is_hung = true;
    archive_rig_pass(r, 3, 1);
    write_large_revision(r);
    large.revision = kvstore_revision(hub->store);
    archive_rig_pass(r, 1, 4);
    assert_true(r->a.feed.is_inside);
    archive_rig_command(r, &(struct command){.kind = COMMAND_COMPACTION,
                                             .compact_to = large.revision + 2});
    r->is_hung = false;
    archive_rig_pass(r, 6, 0);
    assert_false(archive_is_ok(&r->a));
    assert_int_equal(archive_rig_check(r, RIG_FIRST_BASE, 11, false),
                     11 - RIG_FIRST_BASE);
    assert_false(archive_rig_has(r, large, ""));
    assert_int_equal(archive_rig_check(r, r->n - 1, r->n, false), 1);
}

/* A lease starts again with its whole TTL. Leases without a key are not
 * returned. */
TEST(test_leases_are_as_they_were)
{
    struct archive_rig *r = archive_rig_begin(8, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct txn_op put = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes("/a"), .value = text_bytes("1"), .lease = 7},
    };
    struct command grant = {.kind = COMMAND_GRANT, .grant = {7, 300}};
    struct command txn = {.kind = COMMAND_TXN, .txn.success = {&put, 1}};
    struct archive_state got;
    struct kv_pair pair;
    struct errmsg em;

    archive_rig_command(r, &grant);
    grant.grant.id = 8;
    archive_rig_command(r, &grant);
    archive_rig_pass(r, 10, 0);
    archive_rig_command(r, &txn);
    archive_rig_settle(r);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_true(kvstore_get_pair(got.store, text_bytes("/a"), &pair));
    assert_int_equal(pair.numbers.lease, 7);
    assert_int_equal(pair.ttl, 300);
    assert_int_equal(kvstore_n_leases(got.store), 1);
    archive_state_release(&got);
}

/* While the disk does not respond, a lease ends, and a client uses its id again
 * with a short TTL. A key of the first lease must keep its own. */
TEST(test_a_lease_id_that_is_used_again)
{
    struct archive_rig *r = archive_rig_begin(31, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct txn_op put = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes("/a"), .value = text_bytes("1"), .lease = 7},
    };
    struct command grant = {.kind = COMMAND_GRANT, .grant = {7, 5000}};
    struct command txn = {.kind = COMMAND_TXN, .txn.success = {&put, 1}};
    int64_t id = 7;
    struct archive_state got;
    struct kv_pair pair;
    struct errmsg em;

    archive_rig_pass(r, 10, 1);
    r->is_hung = true;
    archive_rig_command(r, &grant);
    archive_rig_command(r, &txn);
    q.at.revision = kvstore_revision(machine_store(r->a.o.node));
    archive_rig_command(r, &(struct command){.kind = COMMAND_REVOKE,
                                             .revoke = {.ids = &id, .n = 1}});
    grant.grant.ttl = 5;
    archive_rig_command(r, &grant);
    archive_rig_restart(r, true);
    r->is_hung = false;
    archive_rig_pass(r, 25, 0);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_true(kvstore_get_pair(got.store, text_bytes("/a"), &pair));
    assert_int_equal(pair.numbers.lease, 7);
    assert_int_equal(pair.ttl, 5000);
    archive_state_release(&got);
}

/* Each write with a TTL creates a lease. The cluster has room for the last one,
 * but not for all of them. */
TEST(test_leases_of_a_key_that_is_written_often)
{
    struct archive_rig *r = archive_rig_begin(17, 0);
    struct txn_op put = {
        .kind = TXN_OP_PUT,
        .put = {.key = text_bytes("/a"), .value = text_bytes("1"), .ttl = 300}};
    struct command txn = {.kind = COMMAND_TXN, .txn.success = {&put, 1}};

    archive_rig_pass(r, 5, 0);
    archive_rig_command(
        r, &(struct command){.kind = COMMAND_MAX_DATA, .max_data = 20000});
    r->a.needs_base = true;
    archive_rig_pass(r, 5, 0);
    for (int i = 0; i < 300; i++) {
        archive_rig_command(r, &txn);
    }
    archive_rig_settle(r);
    assert_true(
        archive_rig_has(r, (struct archive_moment){0}, r->states[r->n - 1]));
}

struct changes {
    char text[400];
};

static void put_change(void *arg, const struct kv_change *c, int64_t second,
                       struct bytes by)
{
    char *text = ((struct changes *)arg)->text;
    size_t len = strlen(text);

    (void)snprintf(text + len, sizeof(struct changes) - len,
                   "%d %.*s: %.*s -> %.*s by %.*s\n", (int)(second - RIG_BEGIN),
                   (int)c->pair.key.len, (const char *)c->pair.key.data,
                   c->has_before ? (int)c->before.value.len : 0,
                   (const char *)c->before.value.data, (int)c->pair.value.len,
                   (const char *)c->pair.value.data, (int)by.len,
                   (const char *)by.data);
}

TEST(test_changes_with_what_was_before)
{
    struct archive_rig *r = archive_rig_begin(9, 0);
    struct changes found = {""};
    struct archive_query q = {
        .fs = sim_vfs_base(r->disk),
        .dir = "archive",
        .since.second = RIG_BEGIN + 6,
        .cb = put_change,
        .arg = &found,
    };
    struct archive_state got;
    struct errmsg em;

    archive_rig_pass(r, 4, 0);
    for (int i = 0; i < 4; i++) {
        struct txn_op op = {
            .kind = i == 3 ? TXN_OP_DELETE : TXN_OP_PUT,
            .put = {.key = text_bytes("/a"),
                    .value = text_bytes(i % 2 == 0 ? "x" : "y")}};
        struct command c = {.kind = COMMAND_TXN,
                            .txn.success = {&op, 1},
                            .author = text_bytes("anna")};

        if (i == 3) {
            op.delete = (struct txn_delete){.key = text_bytes("/a")};
        }
        archive_rig_pass(r, 1, 0);
        archive_rig_command(r, &c);
    }
    archive_rig_settle(r);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_string_equal(found.text, "6 /a: x -> y by anna\n"
                                    "7 /a: y -> x by anna\n"
                                    "8 /a: x ->  by anna\n");
    archive_state_release(&got);

    /* The start may be before the first change of the cluster. */
    found.text[0] = '\0';
    q.since.second = 1;
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_non_null(strstr(found.text, "\n6 /a: x -> y by anna\n"));
    archive_state_release(&got);
}

static void count_change(void *arg, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    ++*(size_t *)arg;
}

/* A cluster gets many writes in its first second, before the archive is open.
 * A restored cluster begins at a high revision. */
TEST(test_changes_of_the_first_second)
{
    static const uint64_t begins[] = {1, 1000};

    for_each_row (i, begins) {
        struct archive_rig *r = archive_rig_begin(24 + i, 0);
        const struct kvstore *s = machine_store(r->a.o.node);
        struct txn_op op = {
            .kind = TXN_OP_PUT,
            .put = {.key = text_bytes("/a"), .value = text_bytes("x")}};
        size_t n = 0;
        struct archive_query q = {.fs = sim_vfs_base(r->disk),
                                  .dir = "archive",
                                  .since.revision = begins[i],
                                  .cb = count_change,
                                  .arg = &n};
        struct archive_state got;
        struct errmsg em;
        uint64_t want;

        if (begins[i] > 1) {
            archive_rig_command(r, &(struct command){.kind = COMMAND_RESTORED,
                                                     .goes_on_at = begins[i]});
        }
        for (int k = 0; k < 1100; k++) {
            archive_rig_command(r, &(struct command){
                                       .kind = COMMAND_TXN,
                                       .txn.success = {&op, 1},
                                   });
        }
        want = kvstore_end_place(s) - kvstore_place_of(s, begins[i] + 1);
        archive_rig_settle(r);
        assert_int_equal(archive_read(&q, &got, &em), 0);
        assert_int_equal(n, want);
        archive_state_release(&got);
    }
}

/* Copy the member's folder to `to`: the id of another member, or /NAME for
 * another cluster. */
static void copy_folder(struct archive_rig *r, const char *to)
{
    struct vfs_names names;
    char from[200];

    (void)snprintf(from, sizeof(from), "archive/%s", r->a.folder);
    sim_vfs_names(r->disk, from, &names);
    for (size_t i = 0; i < names.n; i++) {
        char *path = vfs_join(from, names.names[i]);
        char *target = to[0] == '/'
                           ? xasprintf("archive%s/1/%s", to, names.names[i])
                           : xasprintf("archive/%s/%s/%s", r->a.head.cluster,
                                       to, names.names[i]);
        size_t len;
        uint8_t *content = sim_vfs_get(r->disk, path, &len);

        sim_vfs_put(r->disk, target, (struct bytes){content, len});
        xfree(content);
        xfree(target);
        xfree(path);
    }
    vfs_names_release(&names);
}

TEST(test_another_member_has_what_is_damaged)
{
    struct archive_rig *r = archive_rig_begin(10, 0);

    archive_rig_pass(r, 20, 4);
    archive_rig_settle(r);
    copy_folder(r, "2-copy");
    sim_vfs_flip(r->disk, archive_rig_file(r, true, 0), 60, 1);
    sim_vfs_cut(r->disk, archive_rig_file(r, false, 3), 300);
    archive_rig_expect_all(r);
}

/* The archive returns the right keys of a moment, or refuses it. */
TEST(test_lines_that_are_damaged)
{
    struct archive_rig *r = archive_rig_begin(18, 0);
    const char *path;

    archive_rig_pass(r, 12, 1);
    archive_rig_settle(r);
    path = archive_rig_file(r, false, 3);
    sim_vfs_flip(r->disk, path, (uint64_t)sim_vfs_size(r->disk, path) - 20, 1);
    assert_in_range(archive_rig_check(r, 0, r->n, false), 1, r->n - 1);
    assert_in_range(archive_rig_check(r, 0, r->n, true), 1, r->n - 1);
}

/* Files are missing because a copy was interrupted. Everything before them can
 * be read, but only on request. */
TEST(test_a_file_is_missing)
{
    struct archive_rig *r = archive_rig_begin(13, 0);
    struct archive_query q = {.fs = sim_vfs_base(r->disk), .dir = "archive"};
    struct archive_state got;
    struct errmsg em;

    archive_rig_pass(r, 20, 4);
    archive_rig_settle(r);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    assert_false(got.is_damaged);
    archive_state_release(&got);
    sim_vfs_remove(r->disk, archive_rig_file(r, false, 4));
    assert_int_equal(archive_read(&q, &got, &em), ERR_NOT_FOUND);
    assert_true(got.is_damaged);
    q.at = got.choices[0].at;
    archive_state_release(&got);
    assert_int_equal(archive_read(&q, &got, &em), 0);
    archive_state_release(&got);
}

/* Only root may read lost+found, so the archive ignores it. */
TEST(test_root_of_a_volume)
{
    struct archive_rig *r = archive_rig_begin(12, 0);

    archive_rig_pass(r, 20, 4);
    archive_rig_settle(r);
    copy_folder(r, "/lost+found");
    archive_rig_expect_all(r);
}

/* Each day has a base. After it is written, files are deleted that only moments
 * older than --archive-for need. */
TEST(test_only_some_days_are_kept)
{
    struct archive_rig *r = archive_rig_begin(12, 0);

    r->a.o.keep_s = r->a.head.keep_s = 2 * 86400;
    for (int day = 0; day < 6; day++) {
        archive_rig_pass(r, 20, 2);
        archive_rig_skip(r, 86400 - 20);
    }
    archive_rig_settle(r);
    assert_int_equal(archive_rig_check(r, 80, 120, true), 40);
    assert_int_equal(archive_rig_check(r, 0, 40, true), 0);
}

static size_t count_files(const struct archive_rig *r)
{
    char *folder = vfs_join("archive", r->a.folder);
    struct vfs_names names;
    size_t n;

    sim_vfs_names(r->disk, folder, &names);
    n = names.n;
    vfs_names_release(&names);
    xfree(folder);
    return n;
}

/* A program copies the archive while it is written, each file only once, as
 * rclone does. The copy has every state. */
TEST(test_a_copy_of_a_live_archive)
{
    struct archive_rig *r = archive_rig_begin(32, 0);
    struct sim_vfs *copy = sim_vfs_new();
    struct sim_vfs *disk = r->disk;
    size_t n_copied[2] = {0, 0};
    const char *path;

    for (int i = 0; i < 12; i++) {
        archive_rig_pass(r, 1, i < 9 ? 2 : 0);
        for (size_t is_base = 0; is_base < 2; is_base++) {
            while ((path = archive_rig_file(r, is_base, n_copied[is_base]))) {
                size_t len;
                uint8_t *content = sim_vfs_get(disk, path, &len);

                sim_vfs_put(copy, path, (struct bytes){content, len});
                xfree(content);
                n_copied[is_base]++;
            }
        }
    }
    assert_int_equal(sim_vfs_hash(copy, "archive"),
                     sim_vfs_hash(disk, "archive"));
    r->disk = copy;
    assert_int_equal(archive_rig_check(r, RIG_FIRST_BASE, r->n, false),
                     r->n - RIG_FIRST_BASE);
    r->disk = disk;
    sim_vfs_free(copy);
}

/* The parts of a joined file remain for a while, for those who copy them. */
TEST(test_small_files_are_joined)
{
    struct archive_rig *r = archive_rig_begin(29, 0);
    size_t n;

    archive_rig_pass(r, 30, 2);
    n = count_files(r);
    archive_rig_skip(r, 600);
    archive_rig_pass(r, 3, 2);
    assert_true(count_files(r) > n);
    archive_rig_skip(r, 900);
    archive_rig_settle(r);
    assert_in_range(count_files(r), 2, 8);
    archive_rig_expect_all(r);
}

/* The store has dropped these changes, so only the parts still have them. */
TEST(test_parts_stay_if_their_joined_file_is_lost)
{
    struct archive_rig *r = archive_rig_begin(31, 10);

    archive_rig_pass(r, 30, 2);
    archive_rig_skip(r, 600);
    archive_rig_pass(r, 3, 2);
    assert_int_equal(
        vfs_unlink(sim_vfs_base(r->disk), archive_rig_file(r, false, 0)), 0);
    archive_rig_settle(r);
    archive_rig_skip(r, 900);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

TEST(test_a_damaged_file_is_not_joined)
{
    struct archive_rig *r = archive_rig_begin(30, 0);
    const char *path;

    archive_rig_pass(r, 12, 2);
    path = archive_rig_file(r, false, 3);
    sim_vfs_flip(r->disk, path, (uint64_t)sim_vfs_size(r->disk, path) - 20, 1);
    archive_rig_skip(r, 600);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
}

TEST(test_corrupt_member_writes_no_base)
{
    struct archive_rig *r = archive_rig_begin(1, 0);

    archive_rig_pass(r, 20, 2);
    sim_set_corrupt(r->c, 1, true);
    archive_rig_skip(r, 86400);
    r->c->nodes[1].node->cfg.log_bytes = 1;
    for (int i = 0; i < 100; i++) { /* a long log forces a snapshot */
        sim_set_corrupt(r->c, 1, true);
        archive_rig_pass(r, 1, 0);
    }
    assert_null(archive_rig_file(r, true, 1));
    assert_non_null(archive_problem(&r->a));
    assert_contains(archive_problem(&r->a), "CORRUPT");
    sim_set_corrupt(r->c, 1, false);
    archive_rig_pass(r, 30, 0);
    assert_non_null(archive_rig_file(r, true, 1));
    assert_null(archive_problem(&r->a));
}

/* To disarm the alarm repairs nothing. */
TEST(test_own_alarm_is_no_reason_for_a_base)
{
    struct archive_rig *r = archive_rig_begin(1, 0);

    archive_rig_pass(r, 20, 2);
    sim_set_corrupt(r->c, 1, true);
    archive_rig_pass(r, 20, 0);
    sim_set_corrupt(r->c, 1, false);
    archive_rig_pass(r, 20, 0);
    assert_null(archive_rig_file(r, true, 1));
}

/* Let a day pass, so that a base is written. */
static void write_next_base(struct archive_rig *r)
{
    archive_rig_pass(r, 5, 2);
    archive_rig_skip(r, 86400);
    archive_rig_pass(r, 30, 2);
}

/* `want` has an 'x' for each base that must be named, and else a '.'. */
static void expect_verdicts(struct archive_rig *r, const char *want)
{
    struct catalog catalog;
    struct runs all;
    struct buf problems = {0};

    assert_int_equal(catalog_open(sim_vfs_base(r->disk), NULL, NULL, "archive",
                                  &catalog, NULL),
                     0);
    runs_find(&catalog, &all);
    run_verify(&all, &all.items[0]);
    run_print_problems(&all.items[0], &problems);
    for (size_t i = 0; want[i] != '\0'; i++) {
        const char *path = archive_rig_file(r, true, i);

        assert_non_null(path);
        assert_int_equal(strstr(buf_cstr(&problems), path) != NULL,
                         want[i] == 'x');
    }
    assert_true(problems.len == 0 ||
                strstr(buf_cstr(&problems), "the key \"old\"") != NULL);
    runs_release(&all);
    catalog_release(&catalog);
    buf_release(&problems);
}

/* A single node has nobody to compare its data with, and each file has a valid
 * checksum. */
TEST(test_verification_finds_a_base_from_damaged_memory)
{
    struct archive_rig *r = archive_rig_begin(1, 0);

    assert_int_equal(sim_put_now(r->c, 1, "old", "v"), 0);
    archive_rig_pass(r, 20, 2);
    write_next_base(r);
    expect_verdicts(r, "..");
    sim_flip_bit(r->c, 1, "old");
    write_next_base(r);
    write_next_base(r);
    expect_verdicts(r, ".xx.");
    sim_flip_bit(r->c, 1, "old");
    write_next_base(r);
    expect_verdicts(r, ".xxxx");
    for (size_t i = 2; i <= 3; i++) {
        assert_int_equal(
            vfs_unlink(sim_vfs_base(r->disk), archive_rig_file(r, true, i)), 0);
    }
    expect_verdicts(r, ".....");
}

static bool put_pair(void *b, const struct kv_pair *pair)
{
    pair_json_put(b, pair, true);
    return true;
}

/* Append the keys that begin with /k1 at `revision`. Returns how many keys the
 * query has stored. */
static size_t put_some_keys(struct buf *b, const struct archive_rig *r,
                            uint64_t revision, const char *query_prefix)
{
    const struct archive_query q = {.fs = sim_vfs_base(r->disk),
                                    .dir = "archive",
                                    .at.revision = revision,
                                    .prefix = text_bytes(query_prefix)};
    struct archive_state s;
    struct bytes after = {0};

    assert_int_equal(archive_read(&q, &s, NULL), 0);
    (void)kvstore_list(s.store, text_bytes("/k1"), &after, s.revision, SIZE_MAX,
                       put_pair, b);
    size_t n = kvstore_len(s.store);

    archive_state_release(&s);
    return n;
}

TEST(test_a_prefix_does_not_change_its_keys)
{
    struct archive_rig *r = archive_rig_begin(31, 0);
    size_t n_all = 0;
    size_t n_some = 0;

    archive_rig_pass(r, 30, 4);
    archive_rig_settle(r);
    for (size_t i = RIG_FIRST_BASE; i < 30; i++) {
        struct buf all = {0};
        struct buf some = {0};

        n_all += put_some_keys(&all, r, r->revisions[i], "");
        n_some += put_some_keys(&some, r, r->revisions[i], "/k1");
        assert_string_equal(buf_cstr(&some), buf_cstr(&all));
        buf_release(&all);
        buf_release(&some);
    }
    assert_true(n_some < n_all);
}
