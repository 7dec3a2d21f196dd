/* Goal: lost files divide a history into runs, which are read without a
 * question. Method: imagined machines write the files directly. */

#include "src/archive/timelines.h"

#include "tests/unit/archive/machines.h"

TEST(test_a_gap)
{
    struct process *p = found();

    put(p, 20, "2");
    finish(p, 22);
    delete_last(p);
    put(p, 30, "3");
    finish(p, 32);
    refuse("ar", 15, 1);
    refuse("ar", 31, 1);
    expect_damage("ar", "1");
    p = start(SHOP, p);
    write_base(p, 40);
    finish(p, 50);
    expect("ar", 45, "3");
    expect("ar", 12, "1");
    expect_spans("ar", "2-12 41-50");
}

TEST(test_a_missing_change_of_users_ends_a_span)
{
    struct process *p = found();

    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 22);
    delete_last(p);
    put(p, 30, "2");
    finish(p, 32);
    write_base(p, 40);
    finish(p, 50);
    refuse("ar", 31, 1);
    expect_spans("ar", "2-12 41-50");
}

TEST(test_damage_that_was_verified_ends_a_span)
{
    struct process *p = found();

    put(p, 20, "2");
    buf_reset(&p->lines); /* the file lacks what its name says */
    finish(p, 22);
    write_base(p, 40);
    finish(p, 50);
    find_runs("ar");
    run_verify(&all, &all.items[0]);
    runs_release(&all);
    runs_find(&catalog, &all);
    assert_int_equal(all.n, 2);
    assert_int_equal(all.items[0].until, BEGIN + 12);
}

/* No name has the point of this base. */
TEST(test_a_span_goes_on_from_a_base_between_two_steps)
{
    struct process *p = found();

    delete_last(p);
    change_user(p, 20, AUTH_USER_ADD);
    write_base(p, 21);
    change_user(p, 22, AUTH_USER_DELETE);
    finish(p, 23);
    put(p, 30, "2");
    finish(p, 32);
    expect_spans("ar", "22-32");
}

TEST(test_a_restored_state_is_not_offered_if_its_files_are_lost)
{
    struct process *p = found();

    delete_last(p);
    p = restore(BANK, p, 1000);
    put(p, 20, "2");
    finish(p, 22);
    write_base(p, 30);
    finish(p, 40);
    refuse("ar/" BANK, 25, 2);
    follow_choices();
    expect_spans("ar/" BANK, "31-40");
}

TEST(test_a_parent_without_a_base_does_not_hide_its_child)
{
    struct process *p = start(SHOP, NULL);

    put(p, 5, "1");
    finish(p, 6);
    delete_last(p);
    put(p, 10, "2");
    finish(p, 12);
    p = restore(BANK, p, 1000);
    write_base(p, 30);
    finish(p, 40);
    refuse("ar/" BANK, 11, 1);
    assert_int_equal(got.choices[0].at.revision, 1000);
    refuse("ar", 11, 1);
    follow_choices();
}

/* The original has lost its change of second 15. */
TEST(test_a_quiet_copy_does_not_fill_a_gap_of_the_original)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    finish(copy, 20);
    put(p, 15, "lost");
    finish(p, 16);
    delete_last(p);
    for (int second = 30; second <= 40; second += 10) {
        put(p, second, "original");
        finish(p, second + 2);
        put(copy, second, "copy");
        finish(copy, second + 2);
    }
    expect(copy->dir, 18, "1");
    refuse("ar", 18, 1);
    assert_true(got.is_ambiguous);
}

/* Nothing shows that the process after a gap is not that of a copy. */
TEST(test_a_folder_does_not_reach_across_a_gap)
{
    struct process *p = found();

    put(p, 20, "2");
    struct process *next = start(SHOP, p);

    write_base(next, 40);
    finish(next, 50);
    expect("ar", 11, "1");
    expect("ar", LAST, "2");
    expect(p->dir, 11, "1");
    expect(p->dir, LAST, "1");
    assert_contains(buf_cstr(&got.notes), next->dir);
    assert_int_equal(got.later[0].n_revisions, 1);
    refuse(next->dir, 5, 1);
    assert_string_equal(got.choices[0].dir, p->dir);
}

/* The member that was cut off has the older base, at the same revision. */
TEST(test_a_step_before_a_gap_begins_no_history)
{
    struct process *cut_off = found();
    struct process *other = start(SHOP, cut_off);

    write_base(cut_off, 13);
    change_user(other, 20, AUTH_USER_ADD);
    finish(other, 22);
    change_user(cut_off, 20, AUTH_USER_ADD);
    put(cut_off, 30, "2");
    finish(cut_off, 32);
    delete_last(cut_off);
    write_base(cut_off, 40);
    finish(cut_off, 50);
    expect_spans("ar", "2-22 41-50");
    expect("ar", LAST, "2");
}

/* A member whose clock is hours behind gives its file too early an end. */
TEST(test_a_wrong_clock_after_a_gap_begins_no_history)
{
    struct process *p = found();

    put(p, 20, "lost");
    p = start(SHOP, p);
    p->file.since = 0;
    put(p, 30, "2");
    finish(p, -7200);
    write_base(p, 32);
    expect("ar", LAST, "2");
}

/* While clocks disagree, the name after a gap has the earliest possible time.
 */
TEST(test_an_uncertain_time_after_a_gap_begins_no_history)
{
    struct process *p = found();
    struct line l = {.kind = LINE_PUT, .latest = BEGIN + 60};

    finish(p, 40);
    put(p, 45, "lost");
    p = start(SHOP, p);
    p->at.revision = kvstore_set(p->store, text_bytes("/a"), text_bytes("2"));
    assert_true(kvstore_get_pair(p->store, text_bytes("/a"), &l.pair));
    p->at.sum += change_sum(p->at.revision, false, &l.pair);
    p->file.since = 0;
    add_line(p, l, 25);
    finish(p, 25);
    write_base(p, 58);
    finish(p, 70);
    expect("ar", 25, "1");
    refuse("ar", 30, 1); /* both runs claim it */
    expect(processes[0].dir, 30, "1");
    expect("ar", LAST, "2");
}

/* Nothing shows how much later than its name a file without lines was written.
 */
TEST(test_a_quiet_file_after_a_gap_begins_no_history)
{
    struct process *p = found();

    finish(p, 40);
    put(p, 45, "2");
    p = start(SHOP, p);
    p->file.since = BEGIN + 25;
    finish(p, 25);
    expect_damage("ar", "1");
    write_base(p, 58);
    expect("ar", 20, "1");
    expect("ar", LAST, "2");
}

/* The file of another process has the first line of a damaged one. Nothing
 * shows that it is the same line, so the damaged folder only offers it. */
TEST(test_another_process_has_a_step_before_a_gap)
{
    struct process *first = found();
    struct process *second = start(SHOP, first);

    change_user(first, 20, AUTH_USER_ADD);
    finish(first, 21);
    change_user(second, 20, AUTH_USER_ADD);
    put(second, 22, "2");
    finish(second, 23);
    sim_vfs_put(disk, second->path, text_bytes("cut"));
    put(second, 30, "3");
    finish(second, 31);
    expect_damage("ar", "1");
    assert_true(has_anna());
    refuse(second->dir, LAST, 1);
    follow_choices();
}

/* Return a process that begins after a gap, with one change. */
static struct process *after_gap(struct process *p, int64_t second,
                                 const char *value)
{
    put(p, second - 5, "lost");
    p = start(SHOP, p);
    p->file.since = 0;
    put(p, second, value);
    finish(p, second + 1);
    return p;
}

/* Two machines continue after a gap, and only one of them has a base. */
TEST(test_each_fork_after_a_gap_is_considered)
{
    for (size_t i = 0; i < 2; i++) {
        tear_down(state);
        set_up(state);
        struct process *p = found();
        struct process *copy = start(SHOP, p);
        struct process *forks[] = {after_gap(p, 30, "a"),
                                   after_gap(copy, 30, "b")};

        write_base(forks[i], 32);
        refuse("ar", LAST, 2);
        assert_string_equal(got.choices[i].dir, forks[i]->dir);
    }
}

/* Each of two forks has a gap behind it, or within it. */
TEST(test_the_choices_beside_a_gap_can_be_read)
{
    struct process *p = found();
    struct process *first = start(SHOP, p);
    struct process *second = start(SHOP, p);

    put(first, 20, "2");
    finish(first, 21);
    put(first, 22, "3");
    finish(first, 23);
    delete_last(first);
    put(first, 24, "4");
    finish(first, 25);
    put(second, 20, "other");
    finish(second, 25);
    put(second, 30, "lost");
    put(second, 31, "lost");
    write_base(after_gap(second, 50, "last"), 52);
    expect_damage(first->dir, "2");
    refuse(p->dir, LAST, 2);
    follow_choices();
}

/* The other process can only restore an earlier step of the same revision. */
TEST(test_an_earlier_state_is_no_reason_to_refuse)
{
    struct process *p = start(SHOP, NULL);
    struct process *other = start(SHOP, p);

    change_user(p, 5, AUTH_USER_ADD);
    finish(p, 6);
    change_user(other, 5, AUTH_USER_ADD);
    put(other, 10, "1");
    finish(other, 11);
    sim_vfs_put(disk, other->path, text_bytes("cut"));
    assert_int_equal(read_query((struct archive_query){.dir = p->dir}, LAST),
                     0);
    assert_true(has_anna());
}

/* Only a step is missing. A member that is behind writes its base later. */
TEST(test_the_base_after_a_lost_step_is_used)
{
    struct process *behind = found();
    struct process *p = start(SHOP, behind);

    change_user(p, 20, AUTH_USER_ADD);
    p = start(SHOP, p);
    write_base(p, 21);
    write_base(behind, 22);
    put(p, 23, "2");
    finish(p, 24);
    expect("ar", LAST, "2");
    expect("ar", 23, "1");
    assert_true(has_anna());
}

/* Only a lost file had the step between the earlier files and the base. */
TEST(test_a_base_between_two_gaps_is_no_history)
{
    struct process *p = found();

    change_user(p, 20, AUTH_USER_ADD);
    p = start(SHOP, p);
    write_base(p, 21);
    put(p, 22, "2");
    finish(p, 23);
    delete_last(p);
    put(p, 30, "3");
    finish(p, 31);
    assert_int_equal(
        read_query((struct archive_query){.dir = "ar", .at.revision = 2}, LAST),
        0);
    expect_value("1");
}

/* The original ends just after its copy has begun. */
TEST(test_a_second_in_which_two_machines_wrote)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "original");
    finish(p, 23);
    put(copy, 20, "copy");
    finish(copy, 21);
    finish(copy, 60);
    refuse("ar", 22, 2);
    expect("ar", 30, "copy");
}

/* The times are equal, but a cluster is younger than its parent. */
TEST(test_a_cluster_is_restored_in_its_first_second)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    finish(p, 10);
    struct process *next = restore(BANK, p, 1000);

    put(next, 10, "2");
    finish(next, 10);
    expect("ar", LAST, "2");
    finish(p, 11 + RUN_OVERLAP_S); /* both run */
    refuse("ar", LAST, 2);
}
