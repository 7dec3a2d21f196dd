/* Goal: --if-empty restore gets the last state of its own members or none, and
 * its plan agrees. Method: imagined machines write the files directly. */

#include "src/archive/timeline_choice.h"

#include "tests/unit/archive/cold_storage.h"

#define OTHER "c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2c2"

static char our_url[] = "http://prod:1";
static char other_url[] = "http://test:1";

static bool is_url(const void *url, const char *urls)
{
    return strcmp(url, urls) == 0;
}

/* Check the value that our members would restore. NULL means that they wait. */
static void expect_self_restore(const char *value)
{
    const struct archive_query q = {.fs = sim_vfs_base(disk),
                                    .dir = "ar",
                                    .is_member = is_url,
                                    .members = our_url};
    struct archive_plan plan;
    bool is_read = read_query(q, LAST) == 0;

    assert_int_equal(is_read, value != NULL);
    assert_int_equal(archive_plan(&q, &plan, &em), is_read ? 0 : ERR_NOT_FOUND);
    assert_int_equal(plan.is_ambiguous, got.is_ambiguous);
    if (value != NULL) {
        expect_value(value);
        assert_string_equal(plan.cluster, got.cluster);
        assert_int_equal(plan.last.sum, got.sum);
    }
}

static struct process *found_at(const char *cluster, char *url,
                                const char *value)
{
    struct process *p = start(cluster, NULL);

    p->head.urls = url;
    put(p, 10, value);
    finish(p, 12);
    return p;
}

TEST(test_a_cluster_with_other_urls_does_not_count)
{
    (void)found_at(OTHER, other_url, "staging");
    expect_self_restore(NULL);
    (void)found_at(SHOP, our_url, "prod");
    expect_self_restore("prod");
    refuse("ar", LAST, 2);
}

TEST(test_a_drill_with_other_urls_does_not_count)
{
    struct process *p = found_at(SHOP, our_url, "prod");
    struct process *drill = restore(BANK, p, 1000);

    drill->head.urls = other_url;
    put(drill, 20, "drill");
    finish(drill, 30);
    expect_self_restore("prod");
    put(p, 25, "later");
    finish(p, 40);
    expect_self_restore("later");
}

TEST(test_members_wait_beside_a_drill_whose_urls_are_in_cold_storage)
{
    struct process *p = found_at(SHOP, our_url, "prod");
    struct process *drill = restore(BANK, p, 1000);

    drill->head.urls = other_url;
    put(drill, 20, "drill");
    finish(drill, 30);
    finish(p, 90);
    freeze_until(50);
    expect_self_restore(NULL);
    write_base(p, 100);
    expect_self_restore(NULL);
    expect("ar/" SHOP, LAST, "prod");
}

static char prod[] = "prod";
static char staging[] = "staging";

static struct process *restore_as(char *name, const char *cluster,
                                  const struct process *from, int64_t second)
{
    struct process *p = restore(cluster, from, (uint64_t)second * 10);

    p->head.urls = our_url;
    p->head.name = name;
    put(p, second, name);
    finish(p, second + 2);
    return p;
}

static struct process *found_prod(void)
{
    struct process *p = start(SHOP, nullptr);

    p->head.urls = our_url;
    p->head.name = prod;
    put(p, 10, "original");
    finish(p, 12);
    return p;
}

TEST(test_a_cluster_with_another_name_replaces_nothing)
{
    struct process *copy = restore_as(staging, BANK, found_prod(), 100);

    expect_self_restore(nullptr);
    refuse("ar", LAST, 2);
    (void)restore_as(staging, OTHER, copy, 200);
    expect_self_restore(nullptr);
}

TEST(test_a_real_restore_follows_one_with_another_name)
{
    struct process *original = found_prod();

    (void)restore_as(staging, BANK, original, 100);
    (void)restore_as(prod, OTHER, original, 200);
    expect_self_restore("prod");
}

TEST(test_a_restored_cluster_may_change_its_name_later)
{
    static char renamed[] = "renamed";
    struct process *p = start(BANK, restore_as(prod, BANK, found_prod(), 100));

    p->head.urls = our_url;
    p->head.name = renamed;
    put(p, 110, "written since");
    finish(p, 112);
    expect_self_restore("written since");
    (void)restore_as(renamed, OTHER, p, 200);
    expect_self_restore("renamed");
}

/* Members must neither bring back a trial, nor take back a real restore. Until
 * the first write of a key, nothing tells the two apart. */
TEST(test_members_wait_until_an_earlier_state_has_had_a_write)
{
    struct process *lost = found_at(SHOP, our_url, "good");
    struct process *p = restore(BANK, lost, 1000);

    put(lost, 20, "accident");
    finish(lost, 22);
    finish(p, 100);
    expect_self_restore(NULL);
    assert_true(got.is_ambiguous);
    change_user(p, 101, AUTH_USER_ADD);
    change_user(p, 102, AUTH_CLOSE);
    finish(p, 103);
    expect_self_restore(NULL);
    put(p, 110, "in use");
    finish(p, 120);
    expect_self_restore("in use");
    finish(restore(OTHER, p, 2000), 200);
    expect_self_restore("in use");
    finish(lost, 300); /* the old cluster has run again */
    expect_self_restore(NULL);
}

TEST(test_a_restore_without_a_state_is_not_taken_back)
{
    struct process *lost = found_at(SHOP, our_url, "good");
    struct process *p = restore(BANK, lost, 1000);

    delete_last(lost);
    put(lost, 20, "accident");
    write_base(lost, 21);
    finish(lost, 22);
    put(p, 90, "in use");
    finish(p, 100);
    expect_self_restore(NULL);
    refuse("ar", LAST, 1);
    assert_contains(buf_cstr(&got.notes), "ar/" BANK " cannot be restored");
    follow_choices();
}

TEST(test_members_wait_for_a_base_after_a_gap)
{
    struct process *p = found_at(SHOP, our_url, "1");

    put(p, 20, "2");
    p = start(SHOP, p);
    finish(p, 30);
    expect_self_restore(NULL);
    write_base(p, 31);
    expect_self_restore("2");
}

TEST(test_members_wait_after_a_rollback)
{
    struct process *p = found_at(SHOP, our_url, "1");
    struct process *back = start(SHOP, p);

    put(p, 20, "abandoned");
    finish(p, 22);
    put(back, 100, "in use");
    finish(back, 102);
    expect_self_restore(NULL);
}

/* The drill outlives the original, and has lost the files from the time in
 * which both ran. */
TEST(test_a_gap_does_not_hide_that_two_clusters_ran_together)
{
    struct process *p = found();
    struct process *drill = restore(BANK, p, 1000);

    put(drill, 20, "drill");
    finish(drill, 21);
    put(p, 30, "original");
    finish(p, 40);
    put(drill, 45, "lost");
    finish(drill, 50);
    delete_last(drill);
    write_base(drill, 60);
    finish(drill, 70);
    refuse("ar", LAST, 2);
    follow_choices();
}
