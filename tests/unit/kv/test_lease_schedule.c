/* Check that the schedule returns each timer in time and in the right order,
 * and that a restart loses none. The timers belong to no leases here. */

#include "src/kv/lease_schedule.h"

#include "tests/lib/test.h"

static struct lease_schedule schedule;
static struct lease_timer timers[6];

static void add_timers(size_t n)
{
    lease_schedule_init(&schedule);
    for (size_t i = 0; i < n; i++) {
        lease_schedule_add(&schedule, &timers[i]);
    }
}

/* We put a timer back if it comes too early, as the leader does. The last time
 * lies several revolutions of the wheel ahead. */
TEST(test_a_timer_is_due_at_the_first_advance_to_its_time)
{
    static const uint64_t times[] = {0, 1, 127, 128, 1050, 300000, 2000000};
    static const uint64_t steps[] = {10, 100, 1000, 700000};

    for_each_row (i, times) {
        for_each_row (k, steps) {
            uint64_t now = 0;

            add_timers(1);
            while (now < times[i] || now == 0) {
                if (lease_schedule_next(&schedule) != NULL) {
                    lease_schedule_at(&schedule, &timers[0], times[i]);
                }
                now += steps[k];
                lease_schedule_advance(&schedule, now);
            }
            assert_ptr_equal(lease_schedule_next(&schedule), &timers[0]);
            lease_schedule_release(&schedule);
        }
    }
}

TEST(test_short_leases_reach_the_log_first)
{
    static const uint64_t ttls[] = {9000000000, 170, 170, 2, 10};
    static const size_t order[] = {3, 4, 1, 2, 0};

    add_timers(ARRAY_LEN(ttls));
    for_each_row (i, ttls) {
        lease_schedule_queue(&schedule, &timers[i], LEASE_TASK_EXPIRY, ttls[i]);
    }
    assert_null(lease_schedule_take(&schedule, LEASE_TASK_REST));
    for_each_row (i, order) {
        assert_true(lease_schedule_has_tasks(&schedule));
        assert_ptr_equal(lease_schedule_take(&schedule, LEASE_TASK_EXPIRY),
                         &timers[order[i]]);
    }
    assert_false(lease_schedule_has_tasks(&schedule));
    lease_schedule_release(&schedule);
}

TEST(test_a_restart_finds_every_timer_and_new_ones_go_first)
{
    struct lease_timer *t;
    size_t n = 0;

    add_timers(5);
    lease_schedule_at(&schedule, &timers[0], 0);
    lease_schedule_advance(&schedule, 0);
    lease_schedule_at(&schedule, &timers[1], 5000);
    lease_schedule_queue(&schedule, &timers[2], LEASE_TASK_REST, 60);
    lease_schedule_retire(&schedule, &timers[3]);
    timers[3].end = 1;
    timers[3].proposal = LEASE_PROPOSED_EXPIRY;
    lease_schedule_restart(&schedule);
    lease_schedule_add(&schedule, &timers[5]);

    assert_ptr_equal(lease_schedule_next(&schedule), &timers[5]);
    assert_false(timers[5].is_inherited);
    assert_true(lease_schedule_is_behind(&schedule));
    for (; (t = lease_schedule_next(&schedule)) != NULL; n++) {
        assert_true(t->is_inherited);
        assert_int_equal(t->end, 0);
        assert_int_equal(t->proposal, LEASE_PROPOSED_NOTHING);
    }
    assert_int_equal(n, 5);
    lease_schedule_release(&schedule);
}
