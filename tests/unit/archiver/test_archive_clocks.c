/* Goal: a wrong clock never makes the archive return the keys of another
 * moment. Method: a node in virtual time gets random writes while its clock is
 * late or jumps. The state at each second is compared with what the archive
 * returns. */

#include "tests/lib/archive_rig.h"

#include "src/machine/machine.h"
#include "src/machine/state.h"
#include "src/machine/revision_times.h"
#include "src/modules/archive/archive_internal.h"

static void tear_down(void **state)
{
    archive_rig_end();
}

FIXTURE(NULL, tear_down);

/* Times in the archive are those of the leader. Its clock may be ahead of the
 * clock of the archive's node. */
TEST(test_a_clock_that_is_late)
{
    struct archive_rig *r = archive_rig_begin(21, 0);

    r->behind = 40;
    archive_rig_pass(r, 45, 4);
    archive_rig_settle(r);
    archive_rig_expect_all(r);
    /* These moments may be missing. */
    (void)archive_rig_check(r, 0, RIG_FIRST_BASE, true);
}

/* The time of the cluster is unknown, and the clock of this node is late. A
 * backup of all keys must still not be dated before a write that it has. */
TEST(test_a_backup_is_not_older_than_its_writes)
{
    struct archive_rig *r = archive_rig_begin(22, 0);
    uint64_t revision;

    r->behind = 40;
    archive_rig_pass(r, 20, 4);
    revision = kvstore_revision(machine_store(r->a.o.node));
    machine_of(r->a.o.node)->times.clock_ms = NULL;
    assert_true(archive_bound_of_now(&r->a) >=
                machine_origin_of(r->a.o.node, revision).second);
}

/* The clock of the only member is wrong for some seconds. The archive has the
 * right state for all other seconds. */
TEST(test_a_clock_that_was_wrong)
{
    static const int64_t cases[] = {7200, -7200, 30};

    for_each_row (i, cases) {
        struct archive_rig *r = archive_rig_begin(22 + i, 0);
        size_t end;

        archive_rig_pass(r, 20, 4);
        r->ahead = cases[i];
        archive_rig_pass(r, 3, 4);
        r->ahead = 0;
        archive_rig_pass(r, 20, 4);
        archive_rig_restart(r, false);
        end = r->n;
        archive_rig_settle(r);
        assert_int_equal(archive_rig_check(r, RIG_FIRST_BASE, 20, true),
                         20 - RIG_FIRST_BASE);
        (void)archive_rig_check(r, 20, 25, true); /* these may be refused */
        assert_int_equal(archive_rig_check(r, 25, end, true), end - 25);
    }
}

/* The node starts while its clock is wrong, so the error is noticed later.
 * Times that were archived before are corrected. */
TEST(test_a_clock_that_is_corrected_later)
{
    static const int64_t cases[] = {7200, -7200, 30};

    for_each_row (i, cases) {
        struct archive_rig *r = archive_rig_begin(25 + i, 0);
        struct archive_moment at = {0};

        archive_rig_pass(r, 20, 4);
        r->ahead = cases[i];
        archive_rig_restart(r, true);
        archive_rig_pass(r, 20, 4);
        r->ahead = 0;
        archive_rig_pass(r, 20, 4);
        at.second = r->seconds[30];
        archive_rig_settle(r);
        assert_false(archive_rig_has(r, at, NULL));
        (void)archive_rig_check(r, RIG_FIRST_BASE, r->n, true);
        assert_int_equal(archive_rig_check(r, RIG_FIRST_BASE, r->n, false),
                         r->n - RIG_FIRST_BASE);
        archive_rig_restart(r, true);
        archive_rig_settle(r);
        (void)archive_rig_check(r, RIG_FIRST_BASE, r->n, true);
    }
}
