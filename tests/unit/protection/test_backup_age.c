/* Goal: each member learns the time of the last backup and keeps it, whatever
 * happens to disks and clocks. Method: three nodes in virtual time. */

#include "src/modules/protection/backup_age.h"

#include "tests/lib/sim_cluster.h"
#include "tests/lib/test.h"

#define N     3
#define DAY   UINT64_C(86400)
#define BEGIN UINT64_C(1797948000)

static struct sim_cluster *c;
static struct protection members[N + 1];
static uint64_t now_s;

static void start(uint64_t id)
{
    protection_init(&members[id], &(struct protection_options){
                                      .node = c->nodes[id].node,
                                      .fs = sim_vfs_base(c->nodes[id].disk),
                                      .dir = "snap"});
}

static void set_up(void **state)
{
    c = CLUSTER(.n = N, .level = 3);
    now_s = BEGIN;
    (void)sim_elect(c);
    for (uint64_t id = 1; id <= N; id++) {
        start(id);
    }
}

FIXTURE(set_up, NULL);

/* Let time pass, and let all members exchange their hellos. */
static void pass(uint64_t seconds)
{
    now_s += seconds;
    for (uint64_t i = 0; i < 2 * N; i++) {
        protection_tick(&members[i % N + 1], now_s);
        sim_run(c, 1);
    }
}

static void report(uint64_t id, uint64_t backup, uint64_t archive)
{
    protection_adopt(&members[id],
                     (struct hello_protection){backup, archive, 0}, now_s);
    pass(0);
}

static void expect_age(uint64_t seconds)
{
    for (uint64_t id = 1; id <= N; id++) {
        assert_int_equal(protection_age_s(&members[id], now_s), seconds);
    }
}

/* Cut the power of all members. Each then has only its notes. */
static void crash_all(void)
{
    for (uint64_t id = 1; id <= N; id++) {
        sim_crash(c, id, SIM_CRASH_DROP);
    }
    for (uint64_t id = 1; id <= N; id++) {
        sim_start_now(c, id, false);
        start(id);
    }
}

TEST(test_no_age_without_a_backup)
{
    report(1, 0, now_s);
    pass(9 * DAY);
    expect_age(0);
}

static void report_first_write(uint64_t id)
{
    protection_adopt(&members[id],
                     (struct hello_protection){.first_write = now_s}, now_s);
    pass(0);
}

TEST(test_first_write_counts_until_there_is_a_copy)
{
    report_first_write(1);
    pass(DAY);
    report_first_write(2); /* a new member, which knows no older revision */
    crash_all();
    pass(2 * DAY);
    expect_age(3 * DAY);

    report(3, 0, now_s - 5);
    expect_age(5);
    pass(3 * DAY);
    expect_age(3 * DAY + 5);
    report(2, now_s, 0);
    expect_age(0);
}

TEST(test_the_newer_copy_counts)
{
    report(1, now_s, 0);
    pass(3 * DAY);
    expect_age(3 * DAY);
    report(2, 0, now_s - 5);
    expect_age(5);
    pass(DAY);
    report(3, now_s, 0);
    report(1, BEGIN, 0);
    expect_age(0);
}

TEST(test_times_survive_a_power_failure)
{
    report(1, now_s, 0);
    pass(10);
    crash_all();
    expect_age(10);

    pass(3 * DAY);
    report(2, 0, now_s);
    pass(DAY);
    crash_all();
    expect_age(DAY);
}

TEST(test_member_without_notes_learns_from_the_others)
{
    report(1, now_s, 0);
    assert_int_equal(
        vfs_unlink(sim_vfs_base(c->nodes[1].disk), "snap/last-backup"), 0);
    start(1);
    pass(DAY);
    expect_age(DAY);
}

TEST(test_time_in_the_future_hides_no_missing_backup)
{
    report(1, now_s + 300 * DAY, 0);
    assert_true(protection_age_s(&members[2], now_s) > PROTECTION_AGE_MAX_S);
    report(2, now_s, 0);
    expect_age(0);
    pass(3 * DAY);
    expect_age(3 * DAY);
}
