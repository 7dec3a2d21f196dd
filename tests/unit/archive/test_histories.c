/* Goal: files of the new form give the state that a machine really had, or
 * none. Method: imagined machines write the files directly. They are copied,
 * set back and restored, and their files are joined, damaged and deleted. */

#include "src/archive/histories.h"

#include "src/archive/spans.h"
#include "src/archive/timeline.h"
#include "src/base/rng.h"
#include "tests/unit/archive/machines.h"

/* --- one history --- */

TEST(test_restarts_and_quiet_files)
{
    struct process *p = start(SHOP, found());

    finish(p, 100);
    put(p, 110, "2");
    finish(p, 112);
    finish(p, 170);
    expect("ar", 50, "1");
    assert_int_equal(got.until, BEGIN + 110);
    assert_int_equal(got.later.n_revisions, 1);
    expect("ar", 170, "2");
    expect(processes[0].dir, LAST, "2");
    assert_string_equal(got.dir, "ar/" SHOP);
    assert_int_equal(got.until, BEGIN + 170);
    assert_int_equal(got.sum, p->at.sum);
    refuse("ar", 171, 1);
    refuse("ar", -5, 1);
    assert_int_equal(
        read_query((struct archive_query){.dir = "ar", .now = BEGIN + 200},
                   180),
        0);
    assert_contains(buf_cstr(&got.notes), "nothing was archived");
}

/* Three members make the same changes and steps. Each ends its files elsewhere,
 * writes some of them twice, and stops at another time. */
TEST(test_members_with_other_files)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        char value[2] = "";
        struct rng rng;

        tear_down(state);
        set_up(state);
        rng_seed(&rng, seed);
        for (int64_t end = 24; end > 0;
             end -= 1 + (int64_t)rng_below(&rng, 12)) {
            struct process *p = start(SHOP, NULL);

            for (int64_t t = 1; t <= end; t++) {
                value[0] = (char)('a' + t);
                if (t % 4 < 2) {
                    put(p, t, value);
                } else {
                    change_user(p, t,
                                t % 4 == 2 ? AUTH_USER_ADD : AUTH_USER_DELETE);
                }
                uint64_t choice = t == end ? 0 : rng_below(&rng, 6);

                if (choice < 3) {
                    (choice < 2 ? finish : write_file)(p, t + 1);
                } else if (choice == 3) {
                    write_base(p, t);
                }
            }
            end = n_processes == 3 ? 0 : end;
        }
        for (int64_t t = 1; t <= 24; t++) {
            value[0] = (char)('a' + (t % 4 < 2 ? t : t - t % 4 + 1));
            expect("ar", t + 1, value);
            assert_int_equal(has_anna(), t % 4 == 2);
        }
        expect("ar", LAST, value);
        assert_int_equal(got.notes.len, 0);
    }
}

TEST(test_a_gap)
{
    struct process *p = found();
    struct histories all;
    struct archive_spans spans;

    put(p, 20, "2");
    finish(p, 22);
    delete_last(p);
    put(p, 30, "3");
    finish(p, 32);
    refuse("ar", 15, 1);
    refuse("ar", 31, 1);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
    p = start(SHOP, p);
    write_base(p, 40);
    finish(p, 50);
    expect("ar", 45, "3");
    expect("ar", 12, "1");
    assert_int_equal(histories_open(sim_vfs_base(disk), NULL, "ar", &all, &em),
                     0);
    assert_int_equal(all.n, 1);
    spans_find(&all, 0, &spans);
    assert_int_equal(spans.n, 2);
    assert_int_equal(spans.items[0].to, BEGIN + 12);
    assert_int_equal(spans.items[1].from, BEGIN + 41);
    spans_release(&spans);
    histories_release(&all);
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
    refuse(p->dir, LAST, 2);
    assert_string_equal(got.choices[1].dir, next->dir);
    refuse(next->dir, 5, 2);
    assert_string_equal(got.choices[1].dir, p->dir);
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

/* Only a change of users is later than what the named folder can restore. */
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
    refuse(second->dir, LAST, 2);
}

/* The longer of two forks need not be the one that continues after a gap. */
TEST(test_either_fork_may_continue_after_a_gap)
{
    struct process *first = found();
    struct process *second = start(SHOP, first);

    put(first, 20, "2");
    put(first, 21, "3");
    finish(first, 22);
    put(second, 30, "other");
    finish(second, 31);
    put(second, 40, "lost");
    put(second, 41, "lost");
    put(second, 42, "lost");
    struct process *later = start(SHOP, second);

    later->file.since = 0;
    put(later, 50, "last");
    write_base(later, 51);
    finish(later, 52);
    refuse(first->dir, LAST, 2);
    refuse(second->dir, LAST, 2);
    expect(later->dir, LAST, "last");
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
        refuse(p->dir, LAST, 2);
        assert_string_equal(got.choices[1].dir, forks[i]->dir);
    }
}

/* Check that no choice of the last refusal leads to another one. */
static void follow_choices(void)
{
    struct archive_state refusal = got;

    got = (struct archive_state){0};
    for (size_t i = 0; i < refusal.n_choices; i++) {
        struct archive_query q = {.dir = refusal.choices[i].dir,
                                  .at = refusal.choices[i].at};

        test_row("%s", refusal.choices[i].text);
        assert_int_equal(read_query(q, LAST), 0);
    }
    archive_state_release(&refusal);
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
    refuse(first->dir, LAST, 2);
    follow_choices();
    refuse(p->dir, LAST, 3);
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

/* The copy has changes while the original has none. */
TEST(test_a_quiet_machine_and_its_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 22);
    finish(p, 60);
    expect(copy->dir, 21, "copy");
    expect(p->dir, 21, "1");
    delete_last(copy);
    put(copy, 70, "later");
    finish(copy, 72);
    assert_int_equal(read_query((struct archive_query){.dir = copy->dir}, 30),
                     ERR_NOT_FOUND);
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

/* A file is cut at each length. Only a second member can replace it. */
TEST(test_a_shortened_file)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);
    uint8_t *whole;
    size_t len;

    put(p, 20, "2");
    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 30);
    assert_int_equal(
        vfs_read_file(sim_vfs_base(disk), p->path, 4096, &whole, &len, &em), 0);
    for (size_t i = 0; i < 2 * len; i += 1) {
        if (i == len) {
            put(other, 20, "2");
            change_user(other, 21, AUTH_USER_ADD);
            finish(other, 25);
        }
        sim_vfs_put(disk, p->path, (struct bytes){whole, i % len});
        expect("ar", LAST, i < len ? "1" : "2");
        assert_int_equal(got.is_damaged, i < len);
        assert_int_equal(has_anna(), i >= len);
        if (i < len) {
            refuse("ar", 25, 1);
        }
    }
    xfree(whole);
}

TEST(test_a_file_with_other_content_than_its_name)
{
    struct process *p = found();

    put(p, 20, "2");
    p->at.sum++;
    finish(p, 30);
    assert_int_equal(read_query((struct archive_query){.dir = "ar"}, LAST),
                     ERR_DAMAGED);
}

TEST(test_a_later_head_corrects_times)
{
    struct process *p = found();

    put(p, 5000, "2");
    finish(p, 5002);
    p->head.corrections = (struct corrections){
        {{.revision = 3, .after = BEGIN + 12, .until = BEGIN + 40}}, 1};
    p->file.since = 0;
    put(p, 50, "3");
    finish(p, 60);
    expect("ar", 45, "2");
    expect("ar", 55, "3");
    refuse("ar", 30, 2);
    assert_true(got.is_uncertain);
    refuse("ar", 100, 1);
}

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
    expect("ar", 25, "2");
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

/* A machine that was set back repeats a change, and so arrives at the same
 * point. Its file has the change, but not the time in the other history. */
TEST(test_a_fork_has_repeated_a_change_later)
{
    struct process *first = found();
    struct process *second = start(SHOP, first);

    put(first, 20, "2");
    finish(first, 21);
    delete_last(first);
    put(first, 40, "3");
    finish(first, 41);
    put(second, 50, "2");
    put(second, 60, "other");
    finish(second, 61);
    expect(first->dir, LAST, "3");
    refuse(first->dir, 30, 2);
    expect(second->dir, 30, "1");
}

/* The times of a folder end with its files. What the machine had then is
 * unknown, and the process that went on had not repeated the change yet. */
TEST(test_a_folder_has_no_times_after_its_end)
{
    struct process *first = found();
    struct process *back = start(SHOP, first);

    put(first, 20, "2");
    finish(first, 21);
    put(back, 30, "2");
    put(back, 32, "3");
    finish(back, 40);
    expect(first->dir, 21, "2");
    expect(first->dir, 25, "1");
    expect(first->dir, 31, "2");
}

/* Let `p` make the changes from "b" to "g" at random seconds, and write files
 * and bases at random points. Sets values[t] to the value at second t. */
static void change_at_random(struct process *p, struct rng *rng, char *values,
                             size_t n_values)
{
    int64_t t = 20;

    memset(values, '1', n_values);
    for (char value[] = "b"; value[0] <= 'g'; value[0]++) {
        uint64_t choice = rng_below(rng, 6);

        t += 1 + (int64_t)rng_below(rng, 6);
        put(p, t, value);
        memset(values + t + 1, value[0], n_values - (size_t)t - 1);
        if (choice < 2 || choice == 5) {
            write_base(p, t);
        }
        if (choice % 2 == 1) {
            finish(p, t + 1);
        }
    }
}

/* A machine and its copy make the same changes, but not at the same times, and
 * may then differ. Each folder has the times of its own machine. */
TEST(test_a_copy_repeats_changes_at_other_times)
{
    for (uint64_t seed = 1; seed <= 60; seed++) {
        char values[2][60];
        struct rng rng;

        tear_down(state);
        set_up(state);
        rng_seed(&rng, seed);
        (void)start(SHOP, found());
        for (size_t i = 0; i < 2; i++) {
            change_at_random(&processes[i], &rng, values[i], sizeof(values[i]));
            if (rng_below(&rng, 3) > 0) {
                put(&processes[i], 70, i == 0 ? "original" : "copy");
            }
            finish(&processes[i], 71);
        }
        for (size_t i = 0; i < 2 * 40; i++) {
            size_t t = 20 + i / 2;

            expect(processes[i % 2].dir, (int64_t)t,
                   (char[]){values[i % 2][t], '\0'});
        }
    }
}

/* The copy repeats a change and restarts. Its new folder lacks that change, so
 * the time is from the process that has come further in this history. */
TEST(test_a_restarted_copy_has_repeated_a_change)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "2");
    write_base(p, 20);
    finish(p, 21);
    put(p, 22, "original");
    finish(p, 50);
    put(copy, 30, "2");
    put(copy, 32, "copy");
    finish(copy, 33);
    copy = start(SHOP, copy);
    put(copy, 40, "restarted");
    finish(copy, 50);
    expect(copy->dir, 30, "1");
    expect(copy->dir, 31, "2");
    expect(p->dir, 21, "2");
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
    expect(p->dir, 11, "1");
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
    expect("ar", LAST, "new");
    assert_int_equal(got.later.n_revisions, 2);
    expect("ar", 30, "lost");
    expect("ar", 101, "new");
    expect(back->dir, 30, "1");
}

/* The first file of a process may come late, after an outage of the archive. */
TEST(test_a_late_first_file_is_no_new_beginning)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);
    struct process *late = start(SHOP, p);
    char *folder = archive_folder_name(SHOP, 1, BEGIN + 20, 0);

    xfree(late->dir);
    late->dir = xasprintf("ar/%s", folder);
    xfree(folder);
    put(copy, 30, "copy");
    finish(copy, 40);
    finish(copy, 101);
    put(late, 50, "original");
    finish(late, 100);
    refuse("ar", LAST, 2);
}

/* A machine restarts shortly before the last file of its copy. */
TEST(test_a_restart_does_not_replace_a_running_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);
    struct process *again = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 21);
    put(copy, 31, "copy");
    finish(copy, 32);
    put(again, 30, "original");
    finish(again, 30);
    refuse("ar", LAST, 2);
}

/* The archive fails. The original restarts meanwhile, after the last file of
 * its copy, but its changes show that it was not set back. */
TEST(test_a_late_restart_does_not_replace_a_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);
    struct process *again = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 30);
    put(again, 22, "original");
    finish(again, 50);
    refuse("ar", 25, 2);
    refuse("ar", LAST, 2);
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
    expect("ar", LAST, "2");
    assert_contains(buf_cstr(&got.notes), "has had no writes");
    expect("ar", 120, "1");
    expect("ar/" BANK, LAST, "1");
    /* The second cluster has the same id, and is lost before its first base. */
    finish(real, 200);
    put(real, 210, "3");
    finish(real, 220);
    expect("ar", LAST, "3");
    assert_int_equal(got.later.revision, 3);
    expect("ar", 205, "1");
    expect(real->dir, 25, "2");
    expect(trial->dir, LAST, "1");
    refuse("ar", 60, 1);
}

TEST(test_a_trial_does_not_hide_a_change_of_users)
{
    struct process *p = found();
    struct process *trial = restore(BANK, p, 1000);

    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 30);
    finish(trial, 100);
    expect("ar", LAST, "1");
    assert_int_equal(got.sum, p->at.sum);
}

/* A key of a restored cluster has ended in a gap. That may have been its lease,
 * or a client. Any other write shows that the cluster is no trial. */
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
    p = start(BANK, p);
    write_base(p, 130);
    finish(p, 130);
    expect("ar", LAST, "3");
}

/* Two restores of one state have the same first point. The first cluster has
 * changed it since. */
TEST(test_the_first_second_of_a_repeated_restore)
{
    struct process *p = found();
    struct process *first = restore(BANK, p, 1000);
    struct process *second = restore(BANK, p, 1000);

    write_base(first, 20);
    put(first, 21, "2");
    finish(first, 30);
    finish(second, 40);
    expect(second->dir, 40, "1");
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
    assert_string_equal(got.choices[0].dir, "ar/" SHOP);
    assert_string_equal(got.choices[1].dir, before_gap->dir);
    expect(before_gap->dir, 25, "2");
    expect(p->dir, 11, "1");
}

/* The parent has lost a change. No time after it leads to a wrong state. */
TEST(test_the_timeline_of_a_restored_cluster)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);
    struct timeline t;

    put(p, 20, "lost");
    finish(p, 30);
    finish(child, 100);
    put(child, 110, "2");
    finish(child, 120);
    expect("ar", LAST, "2");
    timeline_read(&(struct timeline_query){.fs = sim_vfs_base(disk),
                                           .dir = "ar",
                                           .history = got.dir,
                                           .revision = got.revision,
                                           .bytes_max = UINT64_MAX},
                  &t);
    assert_int_equal(t.second, BEGIN + 120);
    for (int64_t s = 2; s <= 110; s++) {
        struct revision_times_moment at =
            revision_times_at(&t.origins, (uint64_t)(BEGIN + s));

        assert_int_equal(at.first != at.last, s > 20 && s <= 100);
    }
    kvstore_free(t.store);
    revision_times_release(&t.origins);
    buf_release(&t.notes);
}

/* --- the old form --- */

/* Write the lines so far as a member of an earlier release. */
static void write_old(const struct process *p, const char *dir)
{
    char *path = archive_old_path(dir, 1);

    archive_stream_append(
        sim_vfs_base(disk), path,
        text_bytes("{\"time\":\"2026-12-22T14:00:01Z\",\"revision\":1,"
                   "\"begins\":true}\n"));
    archive_stream_append(sim_vfs_base(disk), path, buf_bytes(&p->lines));
    xfree(path);
}

/* Start the new release with the data of `from`. Its first line is a step. */
static struct process *upgrade(const struct process *from, int64_t second)
{
    struct process *p = start(SHOP, from);

    p->file.from.sum = 0;
    p->file.since = 0;
    change_user(p, second, AUTH_USER_ADD);
    return p;
}

TEST(test_an_old_archive_is_continued)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    write_old(old, "ar/" SHOP "/1");
    struct process *p = upgrade(old, 20);

    put(p, 30, "2");
    finish(p, 40);
    /* Another member still has the earlier release. */
    put(old, 30, "2");
    put(old, 50, "3");
    for (int i = 0; i < 2; i++) {
        expect("ar", 15, "1");
        expect("ar", 35, "2");
        expect("ar", LAST, i == 0 ? "2" : "3");
        assert_int_equal(got.notes.len, 0);
        assert_true(i == 1 || has_anna());
        write_old(old, i == 0 ? "ar/" SHOP "/2" : "elsewhere");
    }
}

TEST(test_a_machine_that_was_set_back_before_its_upgrade)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    struct process *p = upgrade(old, 100);

    put(old, 20, "lost");
    put(old, 30, "lost");
    write_old(old, "ar/" SHOP "/1");
    write_base(p, 100);
    put(p, 110, "2");
    finish(p, 120);
    expect("ar", LAST, "2");
    expect("ar", 25, "lost");
}

/* --- names and heads --- */

static bool has_base(struct point p)
{
    struct depot_listing l;
    struct archive_files files;
    struct depot *d;

    assert_int_equal(depot_open("ar", sim_vfs_base(disk), NULL, &d, &em), 0);
    assert_int_equal(depot_list(d, "", &l, &em), 0);
    archive_files_parse(&l, &files);
    bool has = archive_files_have_base(&files, p);

    archive_files_release(&files);
    depot_listing_release(&l);
    depot_close(d);
    return has;
}

TEST(test_names_lead_to_a_base)
{
    struct process *p = found();

    assert_true(has_base(p->at));
    assert_false(has_base((struct point){p->at.revision, 7}));
    delete_last(p);
    put(p, 20, "2");
    finish(p, 30);
    assert_false(has_base(p->at));
    put(p, 40, "3");
    write_base(p, 41);
    put(p, 42, "4");
    finish(p, 50);
    assert_true(has_base(p->at));
}

/* The base is at the last revision of a file, but after a later step. */
TEST(test_a_base_after_a_file_is_not_within_it)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    finish(p, 30);
    struct point before = p->at;

    change_user(p, 31, AUTH_USER_ADD);
    write_base(p, 32);
    put(p, 33, "3");
    finish(p, 40);
    assert_true(has_base(p->at));
    assert_false(has_base(before));
}

/* The base is between two steps, and further files have the same revision. */
TEST(test_a_base_among_steps)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    write_base(p, 21);
    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 22);
    change_user(p, 23, AUTH_USER_DELETE);
    finish(p, 24);
    put(p, 25, "3");
    finish(p, 26);
    assert_true(has_base(p->at));
}

/* A step is missing between the base and the file, at the same revision. */
TEST(test_a_base_before_a_gap_leads_nowhere)
{
    struct process *p = found();

    write_base(p, 13);
    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 21);
    delete_last(p);
    put(p, 30, "2");
    finish(p, 31);
    assert_false(has_base(p->at));
}

/* The same, but no file ends at the base. Only its time shows the gap. */
TEST(test_a_base_is_not_within_a_later_file)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    write_base(p, 11);
    change_user(p, 20, AUTH_USER_ADD);
    finish(p, 21);
    delete_last(p);
    put(p, 30, "2");
    finish(p, 31);
    assert_false(has_base(p->at));
}

/* Archives that users have must open in all later releases. */
TEST(test_names_and_checksums_never_change)
{
    struct process *p = found();

    assert_string_equal(
        p->path + strlen(p->dir),
        "/changes-00000002-1-0000000000000001-2-1ff772ad5e4285c9-"
        "20261222T140001Z-20261222T140012Z.gz");
    assert_int_equal(point_of_restore(1000).sum, UINT64_C(0x3c1eba8b4dccc149));
    assert_int_equal(step_sum(1, text_bytes("users")),
                     UINT64_C(0x4abb2a9457c069));
}
