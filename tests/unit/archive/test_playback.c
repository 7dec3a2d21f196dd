/* Goal: a query with a prefix stores few other keys, but gives the same answer
 * and notices the same faults as one for all keys. Method: imagined machines
 * write the files directly. */

#include "src/archive/playback.h"

#include "tests/unit/archive/machines.h"

/* Write a key other than /a, and return its line without adding it. */
static struct line change_other(struct process *p, const char *key)
{
    struct line l = {.kind = LINE_PUT};

    p->at.revision = kvstore_set(p->store, text_bytes(key), text_bytes("x"));
    assert_true(kvstore_get_pair(p->store, text_bytes(key), &l.pair));
    return l;
}

static void add_change(struct process *p, struct line l, int64_t second)
{
    p->at.sum += change_sum(p->at.revision, false, &l.pair);
    add_line(p, l, second);
}

static void put_other(struct process *p, int64_t second, const char *key)
{
    add_change(p, change_other(p, key), second);
}

static int read_a(struct archive_query q)
{
    q.dir = q.dir == NULL ? "ar" : q.dir;
    q.prefix = text_bytes("/a");
    return read_query(q, LAST);
}

static void count_change(void *n, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    ++*(size_t *)n;
}

TEST(test_other_keys_are_not_stored)
{
    struct process *p = found();

    put(p, 20, "2");
    put_other(p, 21, "/b");
    put_other(p, 22, "/b");
    finish(p, 30);
    assert_int_equal(read_a((struct archive_query){0}), 0);
    expect_value("2");
    assert_int_equal(kvstore_len(got.store), 1);
    assert_int_equal(kvstore_revision(got.store), p->at.revision);
    assert_int_equal(got.sum, p->at.sum);
}

TEST(test_a_missing_change_of_another_key_is_noticed)
{
    struct process *p = found();

    put_other(p, 20, "/b");
    finish(p, 22);
    delete_last(p);
    put_other(p, 30, "/c");
    finish(p, 32);
    assert_int_equal(read_a((struct archive_query){0}), ERR_NOT_FOUND);
    assert_true(got.is_damaged);
}

TEST(test_a_wrong_value_of_another_key_is_noticed)
{
    struct process *p = found();

    put_other(p, 20, "/b");
    p->at.sum++;
    finish(p, 22);
    assert_int_equal(read_a((struct archive_query){0}), ERR_DAMAGED);
}

/* The base has a wrong value of /a, and lacks /b. Only the next change of /b
 * shows that we have to do without it. */
TEST(test_a_base_must_fit_the_changes_of_other_keys)
{
    struct process *p = found();
    struct process *faulty = start(SHOP, p);

    put_other(p, 20, "/b");
    finish(p, 22);
    put(faulty, 20, "wrong");
    faulty->at = p->at;
    write_base(faulty, 25);
    put_other(p, 30, "/b");
    finish(p, 32);
    assert_int_equal(read_a((struct archive_query){0}), 0);
    expect_value("1");
}

TEST(test_all_keys_of_the_old_format_are_stored)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    put_other(p, 20, "/b");
    write_old(p, "ar/" SHOP "/1-old");
    assert_int_equal(read_a((struct archive_query){0}), 0);
    assert_int_equal(kvstore_len(got.store), 2);
}

/* The line of /a lacks the TTL, which only the line of /b has. */
TEST(test_another_key_supplies_the_ttl_of_a_lease)
{
    struct process *p = found();
    struct kv_pair pair;

    put_other(p, 19, "/b");
    for (int i = 0; i < 2; i++) {
        struct line l = change_other(p, i == 0 ? "/b" : "/a");

        l.pair.numbers.lease = 7;
        l.pair.ttl = i == 0 ? 30 : 0;
        add_change(p, l, 20 + i);
    }
    finish(p, 30);
    assert_int_equal(read_a((struct archive_query){0}), 0);
    assert_true(kvstore_get_pair(got.store, text_bytes("/a"), &pair));
    assert_int_equal(kv_pair_granted_ttl(&pair), 30);
}

TEST(test_another_key_is_changed_again_after_a_restore)
{
    struct process *parent = found();
    size_t n = 0;

    put_other(parent, 20, "/b");
    finish(parent, 25);
    struct process *p = restore(BANK, parent, 1000);

    put_other(p, 40, "/b");
    put(p, 41, "2");
    finish(p, 50);
    assert_int_equal(read_a((struct archive_query){.dir = "ar/" BANK,
                                                   .since.revision = 1,
                                                   .cb = count_change,
                                                   .arg = &n}),
                     0);
    expect_value("2");
    assert_int_equal(n, 4);
}

TEST(test_a_check_of_until_stops_at_the_first_change)
{
    struct process *p = found();
    size_t n = 0;

    for (int64_t second = 20; second < 30; second++) {
        put(p, second, "2");
        finish(p, second + 1);
    }
    assert_int_equal(read_a((struct archive_query){.until.second = BEGIN + 22,
                                                   .only_checks_until = true,
                                                   .cb = count_change,
                                                   .arg = &n}),
                     0);
    assert_int_equal(n, 1);
}

static uint64_t revisions_shown;

static void show_progress(const char *what, uint64_t done, uint64_t total,
                          const char *unit)
{
    assert_true(done <= total);
    if (strcmp(unit, "revisions") == 0) {
        revisions_shown = done;
    }
}

TEST(test_progress_counts_the_revisions_after_the_base)
{
    static const struct meter meter = {.show = show_progress};
    struct process *p = found();

    write_base(p, 15);
    put(p, 20, "2");
    put_other(p, 21, "/b");
    finish(p, 30);
    assert_int_equal(read_a((struct archive_query){.meter = &meter}), 0);
    assert_int_equal(revisions_shown, 2);
}
