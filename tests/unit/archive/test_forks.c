/* Goal: where histories branch, a reader gets the state that it means, or the
 * choices. Method: imagined machines write the files directly. They are copied,
 * set back and restored. */

#include "src/base/rng.h"
#include "src/archive/restorable_ranges.h"
#include "tests/unit/archive/machines.h"

/* --- forks --- */

/* After one different change, both machines have the same data again. The copy
 * may even have the memory of the original, and so its folder. */
TEST(test_a_copy_that_differs_in_one_change)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    for (int i = 0; i < 2; i++) {
        put(&processes[i], 20, i == 0 ? "original" : "copy");
        put(&processes[i], 20, "same");
        finish(&processes[i], 22);
    }
    put(copy, 30, "later");
    finish(copy, 40);
    finish(p, 40);
    refuse("ar", LAST, 2);
    expect(p->dir, LAST, "same");
    expect(copy->dir, LAST, "later");
    expect(copy->dir, 11, "1");
    for (int i = 0; i < 2; i++) {
        struct archive_query q = {.dir = processes[i].dir, .at.revision = 3};

        assert_int_equal(read_query(q, LAST), 0);
        expect_value(i == 0 ? "original" : "copy");
        q = (struct archive_query){.dir = "ar",
                                   .own = {"5a5a", processes[i].at}};
        assert_int_equal(read_query(q, LAST), 0);
        expect_value(i == 0 ? "same" : "later");
    }
}

/* Two members of each of two forks write files that end at random points. Each
 * revision is read from the right fork, by the point of its last state. */
TEST(test_forks_with_several_members)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        int64_t fork = 1 + (int64_t)(seed % 11);
        char value[2] = "";
        struct rng rng;

        tear_down(state);
        set_up(state);
        rng_seed(&rng, seed);
        for (size_t i = 0; i < 4; i++) {
            struct process *p = start(SHOP, NULL);
            int64_t first =
                i == 0 ? 1 : 1 + (int64_t)rng_below(&rng, (uint64_t)fork);
            int64_t end =
                i < 2
                    ? 12
                    : first + (int64_t)rng_below(&rng, (uint64_t)(13 - first));

            for (int64_t t = 1; t <= end; t++) {
                if (t == first) {
                    buf_reset(&p->lines);
                    p->file.from = p->at;
                }
                value[0] = (char)((t >= fork && i % 2 == 1 ? 'A' : 'a') + t);
                if (t % 3 == 1) {
                    put(p, t, value);
                } else {
                    change_user(p, t,
                                t % 3 == 2 ? AUTH_USER_ADD : AUTH_USER_DELETE);
                }
                uint64_t choice = t == end ? 0 : rng_below(&rng, 6);

                if (t >= first && choice < 3) {
                    (choice < 2 ? finish : write_file)(p, t + 1);
                } else if (t >= first && choice == 3) {
                    write_base(p, t);
                }
            }
        }
        for (int64_t i = 0; i < 8; i++) {
            int64_t t = 1 + 3 * (i / 2);
            struct archive_query q = {.dir = "ar",
                                      .at.revision = 2 + (uint64_t)i / 2,
                                      .own = {SHOP, processes[i % 2].at}};

            test_row("seed %d, fork %d, second %d", (int)seed, (int)(i % 2),
                     (int)t);
            assert_int_equal(read_query(q, LAST), 0);
            value[0] = (char)((t >= fork && i % 2 == 1 ? 'A' : 'a') + t);
            expect_value(value);
        }
    }
}

/* The copy has archived the shared changes again, in one file with its own. */
TEST(test_a_file_of_a_fork_replaces_a_lost_one)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    delete_last(p);
    put(p, 30, "original");
    finish(p, 40);
    put(copy, 20, "2");
    put(copy, 30, "copy");
    finish(copy, 40);
    expect(p->dir, 25, "2");
    expect(p->dir, LAST, "original");
    expect(copy->dir, LAST, "copy");
    refuse("ar", 25, 2);
    follow_choices();
    refuse("ar", 35, 2);
}

/* The damaged file has the last revision of the fork. Earlier ones differ. */
TEST(test_a_damaged_file_does_not_hide_a_fork)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "lost");
    finish(p, 21);
    put(p, 22, "lost");
    put(p, 23, "lost");
    finish(p, 24);
    sim_vfs_put(disk, p->path, text_bytes("cut"));
    put(back, 20, "2");
    put(back, 22, "3");
    finish(back, 24);
    expect(back->dir, LAST, "3");
    assert_false(got.is_damaged);
}

TEST(test_a_copy_of_the_memory_shares_the_folder)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    xfree(copy->dir);
    copy->dir = xstrdup(p->dir);
    copy->file.number = p->file.number;
    for (int i = 0; i < 2; i++) {
        put(&processes[i], 20, i == 0 ? "original" : "copy");
        write_base(&processes[i], 21);
        finish(&processes[i], 40);
    }
    refuse(p->dir, LAST, 2);
    expect(p->path, LAST, "original");
    expect(copy->path, LAST, "copy");
}

/* Nothing shows which of the two is the original. */
TEST(test_a_folder_before_a_fork_selects_neither)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);
    struct process *again = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 21);
    put(again, 22, "original");
    finish(again, 23);
    finish(copy, 40);
    finish(again, 40);
    refuse(p->dir, LAST, 2);
    refuse(p->dir, 30, 2);
    refuse(p->dir, 11, 2);
    follow_choices();
    expect(copy->dir, 11, "1");
}

TEST(test_a_machine_that_was_set_back)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "lost");
    put(p, 21, "lost");
    finish(p, 50);
    put(back, 100, "new");
    finish(back, 102);
    refuse("ar", LAST, 2);
    follow_choices();
    refuse("ar", 30, 2);
    follow_choices();
    refuse("ar", 15, 2);
    expect(p->dir, 15, "1");
    expect("ar", 101, "new");
    expect(back->dir, 30, "1");
}

/* The abandoned change may seem to be the later one. */
TEST(test_no_clock_decides_between_forks)
{
    for (int64_t second = 13; second < 200; second += 15) {
        tear_down(state);
        set_up(state);
        struct process *image = found();
        struct process *p = start(SHOP, image);
        struct process *back = start(SHOP, image);

        put(p, 100, "abandoned");
        finish(p, 104);
        put(back, second, "in use");
        finish(back, second + 5);
        refuse("ar", LAST, 2);
        follow_choices();
        expect(back->dir, LAST, "in use");
    }
}

/* The files of the copy's first process are lost, and its second one writes
 * their changes again. Nothing shows when the copy began to run. */
TEST(test_a_copy_whose_beginning_is_lost)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "original");
    finish(p, 30);
    put(copy, 31, "copy");
    finish(copy, 50);
    refuse("ar", 25, 2);
    expect(p->dir, 25, "original");
}

/* The original restarts just before its copy ends. */
TEST(test_a_change_before_a_restart_is_not_left_out)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);
    struct process *again = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 23);
    put(again, 20, "original");
    finish(again, 22);
    finish(again, 60);
    refuse("ar", 21, 2);
    refuse("ar", 22, 2);
    expect("ar", 30, "original");
}

/* --- restored clusters --- */

TEST(test_a_trial_is_not_the_newest_history)
{
    struct process *p = found();
    struct process *trial = restore(BANK, p, 1000);
    struct process *real = restore(BANK, p, 2000);

    put(p, 20, "2");
    finish(p, 30);
    finish(trial, 100);
    finish(trial, 150);
    refuse("ar", LAST, 2);
    assert_contains(got.choices[1].text, "without writes");
    follow_choices();
    expect("ar/" SHOP, LAST, "2");
    expect("ar", 120, "1");
    expect("ar/" BANK, LAST, "1");
    /* The second cluster has the same id, and is lost before its first base. */
    finish(real, 200);
    put(real, 210, "3");
    finish(real, 220);
    expect("ar", LAST, "3");
    assert_int_equal(got.n_later, 0);
    /* Both other changes are newer than the last write of this state. */
    expect("ar", 205, "1");
    assert_int_equal(got.n_later, 2);
    assert_int_equal(got.later[0].since, 2000);
    assert_int_equal(got.later[1].since, 2);
    expect(real->dir, 25, "2");
    expect(trial->dir, LAST, "1");
    refuse("ar", 60, 3);
    follow_choices();
}

TEST(test_a_trial_does_not_hide_a_change_of_users)
{
    struct process *p = found();
    struct process *trial = restore(BANK, p, 1000);

    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 30);
    finish(trial, 100);
    refuse("ar", LAST, 2);
    expect("ar/" SHOP, LAST, "1");
    assert_int_equal(got.sum, p->at.sum);
}

/* A key of a restored cluster has ended in a gap. That may have been its lease,
 * or a client. A write in its files shows that the cluster is no trial. */
TEST(test_a_gap_leaves_open_whether_a_cluster_is_a_trial)
{
    struct process *parent = found();
    struct process *p = restore(BANK, parent, 1000);

    put(parent, 20, "2");
    finish(parent, 30);
    finish(p, 100);
    kvstore_go_on_at(p->store, ++p->at.revision);
    p->at.sum += 2;
    p = start(BANK, p);
    write_base(p, 110);
    finish(p, 110);
    refuse("ar", LAST, 2);
    follow_choices();
    put(p, 120, "3");
    finish(p, 130);
    expect("ar", LAST, "3");
}

/* The named folder begins after a gap, but its cluster was restored long
 * before, while the parent went on. */
TEST(test_a_gap_does_not_lead_to_the_parent)
{
    struct process *parent = found();
    struct process *before_gap = restore(BANK, parent, 1000);
    struct process *p = before_gap;

    put(parent, 15, "of the parent");
    finish(parent, 60);
    put(p, 20, "2");
    finish(p, 30);
    put(p, 32, "lost");
    finish(p, 40);
    delete_last(p);
    p = start(BANK, p);
    finish(p, 50);
    refuse(p->dir, 25, 2);
    assert_string_equal(got.choices[1].dir, before_gap->dir);
    follow_choices();
    expect(before_gap->dir, 25, "2");
    expect(p->dir, 11, "1");
}

/* A folder has two gaps, and between them a file that ends before a step of
 * another one. They are one history, so the folder needs no choice. */
TEST(test_a_revision_between_two_gaps_of_a_folder)
{
    struct process *p = start(SHOP, found());

    put(p, 18, "before the gap");
    finish(p, 19);
    put(p, 20, "2");
    finish(p, 21);
    delete_last(p);
    put(p, 21, "after the gap");
    write_file(p, 22);
    struct process *part = start(SHOP, p);

    xfree(part->dir);
    part->dir = xstrdup(p->dir);
    put(part, 22, "3");
    finish(part, 23);
    put(p, 22, "3");
    change_user(p, 23, AUTH_USER_ADD);
    finish(p, 23);
    write_base(p, 24);
    put(p, 25, "4");
    finish(p, 26);
    delete_last(p);
    put(p, 27, "5");
    finish(p, 28);
    p = start(SHOP, p);
    put(p, 30, "6");
    finish(p, 31);
    struct archive_query q = {.dir = part->dir,
                              .at.revision = part->at.revision};

    assert_int_equal(read_query(q, LAST), 0);
    expect_value("3");
}

/* Both forks have the same change, as after the end of a lease. */
TEST(test_the_file_of_another_fork_is_the_second_choice)
{
    struct process *p = found();
    struct process *late = start(SHOP, p);

    put(p, 20, "2");
    put(p, 21, "original");
    finish(p, 22);
    put(late, 50, "2");
    finish(late, 52);
    late = start(SHOP, late);
    put(late, 60, "3");
    finish(late, 62);
    expect(late->dir, 40, "1");
}

/* A machine that was set back has stayed at an earlier revision for longer. */
TEST(test_a_span_ends_with_its_last_revision)
{
    struct process *p = found();

    finish(start(SHOP, p), 50);
    put(p, 20, "2");
    finish(p, 22);
    expect_spans("ar", "2-22");
}

TEST(test_forks_without_a_base_are_no_choice)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    finish(p, 12);
    delete_last(p);
    struct process *copy = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 30);
    put(copy, 20, "other");
    finish(copy, 30);
    struct process *restored = restore(BANK, p, 1000);

    put(restored, 50, "3");
    finish(restored, 60);
    write_base(restored, 60);
    refuse("ar", 25, 1);
    follow_choices();
}
