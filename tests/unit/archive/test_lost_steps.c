/* Goal: a lost change of users, which leaves two points at one revision, hides
 * no state and mixes no histories. Method: the smallest archives of each kind
 * that the random ones of test_gaps.c have shown. */

#include "src/archive/point_in_time.h"

#include "tests/unit/archive/machines.h"

/* End a file that does not reach the archive. */
static void lose(struct process *p, int64_t until)
{
    finish(p, until);
    delete_last(p);
}

/* Add anna or delete her, in a file that is lost. */
static void lose_step(struct process *p, int64_t second, uint64_t kind)
{
    change_user(p, second, kind);
    lose(p, second + 1);
}

/* End with a change that no base leads to. */
static void end_after_gap(struct process *p)
{
    put(p, 80, "lost");
    lose(p, 81);
    put(p, 90, "unreachable");
    finish(p, 91);
}

TEST(test_the_base_with_the_later_users_is_restored)
{
    struct process *p = found();
    struct process *lagging = start(SHOP, p);

    lose_step(p, 20, AUTH_USER_ADD);
    p = start(SHOP, p);
    write_base(p, 22);
    write_base(lagging, 30);
    end_after_gap(p);
    expect_damage("ar", "1");
    assert_true(has_anna());
}

TEST(test_a_folder_does_not_overlook_its_last_base)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);

    change_user(other, 20, AUTH_USER_ADD);
    finish(other, 21);
    lose_step(p, 20, AUTH_USER_ADD);
    lose_step(p, 30, AUTH_USER_DELETE);
    lose_step(other, 30, AUTH_USER_DELETE);
    write_base(p, 32);
    write_base(other, 32);
    expect(p->dir, LAST, "1");
    assert_false(has_anna());
}

TEST(test_a_folder_keeps_its_base_before_two_lost_files)
{
    struct process *p = found();

    put(p, 20, "2");
    lose(p, 21);
    write_base(p, 22);
    lose_step(p, 30, AUTH_USER_ADD);
    finish(p, 40);
    finish(start(SHOP, NULL), 1); /* the folder is not the whole archive */
    expect_damage(p->dir, "2");
}

/* The other member has the file whose end is the earlier base. */
TEST(test_a_folder_keeps_its_last_step_before_a_gap)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);

    put(other, 20, "2");
    finish(other, 22);
    finish(other, 24);
    put(p, 20, "2");
    write_base(p, 21);
    change_user(p, 30, AUTH_USER_ADD);
    finish(p, 31);
    end_after_gap(p);
    expect_damage(p->dir, "2");
    assert_true(has_anna());
}

/* The folder's files before the lost step must not be joined with the copy. */
TEST(test_a_folder_gets_no_state_of_a_copy_across_a_gap)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 22);
    put(p, 20, "lost");
    put(p, 30, "lost");
    lose(p, 31);
    p = start(SHOP, p);
    put(p, 40, "2");
    finish(p, 41);
    lose_step(p, 50, AUTH_USER_ADD);
    write_base(p, 52);
    finish(p, 60);
    refuse(p->dir, 21, 1);
}

TEST(test_a_view_goes_on_after_a_lost_step)
{
    struct process *p = found();

    lose_step(p, 20, AUTH_USER_ADD);
    write_base(p, 22);
    put(p, 30, "2");
    finish(p, 32);
    expect("ar", LAST, "2");
    show("ar");
    assert_int_equal(kvstore_revision(shown.store), got.revision);
}
