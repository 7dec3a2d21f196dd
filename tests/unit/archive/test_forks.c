/* Goal: where histories branch, a reader gets the state that it means, or the
 * choices. Method: imagined machines write the files directly. They are copied,
 * set back and restored. */

#include "src/base/rng.h"
#include "src/archive/spans.h"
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

/* The original was quiet just after the first change of its copy, and has then
 * restarted. It was not set back, although its process began last. */
TEST(test_a_restart_beside_a_young_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(copy, 20, "copy");
    finish(copy, 20);
    finish(p, 21);
    put(copy, 24, "more");
    finish(copy, 24);
    p = start(SHOP, p);
    put(p, 24, "original");
    finish(p, 24);
    refuse("ar", LAST, 2);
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
    struct archive_spans spans;
    struct histories all;

    finish(start(SHOP, p), 50);
    put(p, 20, "2");
    finish(p, 22);
    assert_int_equal(
        histories_open(sim_vfs_base(disk), NULL, NULL, "ar", &all, &em), 0);
    spans_find(&all, 0, 0, &spans);
    assert_int_equal(spans.items[0].to, BEGIN + 22);
    spans_release(&spans);
    histories_release(&all);
}

/* Return the revision that `shown` has for a time, or 0 if it is uncertain. */
static uint64_t shown_at(int64_t second)
{
    struct revision_times_moment at =
        revision_times_at(&shown.origins, (uint64_t)(BEGIN + second));

    return at.first != at.last ? 0
           : at.first == NULL  ? kvstore_revision(shown.store)
                               : at.first->revision - 1;
}

/* The parent has lost a change. No time after it leads to a wrong state. */
TEST(test_the_timeline_of_a_restored_cluster)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    put(p, 20, "lost");
    finish(p, 30);
    finish(child, 100);
    put(child, 110, "2");
    finish(child, 120);
    expect("ar", LAST, "2");
    show("ar");
    assert_int_equal(shown.second, BEGIN + 120);
    for (int64_t s = 2; s <= 110; s++) {
        assert_int_equal(shown_at(s) == 0, s > 20 && s <= 100);
    }
}

TEST(test_the_timeline_of_a_cluster_whose_parent_runs_on)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    finish(child, 20);
    put(child, 30, "2");
    put(child, 40, "3");
    finish(child, 60);
    finish(p, 50);
    expect(child->dir, LAST, "3");
    show("ar");
    assert_int_equal(shown_at(35), 1001);
    assert_int_equal(shown_at(45), 1002);
}

/* The named machine was set back, and has repeated a change much later. */
TEST(test_the_timeline_beyond_a_named_folder)
{
    struct process *p = found();
    struct process *late = start(SHOP, p);

    put(p, 20, "2");
    put(p, 30, "3");
    put(p, 40, "4");
    finish(p, 60);
    put(late, 50, "2");
    finish(late, 52);
    expect(late->dir, LAST, "4");
    show(late->dir);
    assert_int_equal(shown_at(35), 4);
}

/* The base was uploaded some time after its snapshot. */
TEST(test_the_timeline_after_a_late_base)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    p = start(SHOP, p);
    write_base(p, 50);
    put(p, 20, "2");
    put(p, 30, "3");
    put(p, 40, "4");
    finish(p, 60);
    expect("ar", LAST, "4");
    show("ar");
    assert_int_equal(shown_at(25), 3);
    assert_int_equal(shown_at(45), 5);
}

static void append_value(void *values, const struct kv_change *c,
                         int64_t second, struct bytes by)
{
    assert_int_equal(buf_append(values, c->pair.value.data, c->pair.value.len),
                     0);
}

/* Check the values that were written in the history of `dir`. */
static void expect_changes(const char *dir, const char *expected)
{
    struct buf values;
    struct archive_query q = {
        .dir = dir, .since.second = BEGIN, .cb = append_value, .arg = &values};

    buf_init(&values, BUF_UNLIMITED);
    assert_int_equal(read_query(q, LAST), 0);
    assert_string_equal(buf_cstr(&values), expected);
    assert_null(strstr(buf_cstr(&got.notes), "missing"));
    buf_release(&values);
}

TEST(test_changes_of_the_second_of_a_restore)
{
    struct process *old = found();

    put(old, 20, "2");
    struct process *next = restore(BANK, old, 1000);

    put(old, 20, "3");
    put(old, 21, "4");
    finish(old, 22);
    put(next, 20, "5");
    finish(next, 30);
    expect_changes("ar/" BANK, "1235");
}

TEST(test_changes_before_a_restore_with_a_slow_clock)
{
    struct process *old = found();

    put(old, 20, "2");
    finish(old, 22);
    struct process *next = restore(BANK, old, 1000);

    put(next, 15, "3");
    finish(next, 30);
    expect_changes("ar/" BANK, "123");
}

/* Read the changes of `p` since a time, as `undo --from` does. */
static int read_for_undo(const struct process *p, int64_t since)
{
    struct buf values = {0};

    int rc = read_query((struct archive_query){.dir = "ar",
                                               .since.second = BEGIN + since,
                                               .cb = append_value,
                                               .arg = &values,
                                               .skips_lost = true,
                                               .refuses_lost = true,
                                               .needs_times = true,
                                               .own = {p->head.cluster, p->at}},
                        LAST);

    buf_release(&values);
    return rc;
}

/* Only the step shows that the change is older than some moments. */
TEST(test_no_undo_of_a_change_without_a_time)
{
    struct process *p = found();

    put(p, -BEGIN, "2");
    change_user(p, 30, AUTH_USER_ADD);
    put(p, 40, "3");
    finish(p, 42);
    assert_int_equal(read_for_undo(p, 20), ERR_NOT_FOUND);
    assert_true(got.is_uncertain);
    assert_int_equal(read_for_undo(p, 35), 0);
}

TEST(test_no_undo_to_a_gap_of_the_parent)
{
    struct process *p = found();
    struct process *child = restore(BANK, p, 1000);

    put(p, 20, "lost");
    finish(p, 22);
    delete_last(p);
    put(p, 30, "lost, too");
    finish(p, 32);
    put(child, 110, "2");
    finish(child, 120);
    assert_int_equal(read_for_undo(child, 11), 0);
    assert_int_equal(read_for_undo(child, 25), ERR_NOT_FOUND);
}

TEST(test_no_undo_across_the_lost_beginning_of_a_child)
{
    struct process *child = restore(BANK, found(), 1000);

    put(child, 110, "2");
    finish(child, 112);
    delete_last(child);
    write_base(child, 115);
    put(child, 120, "3");
    finish(child, 122);
    assert_int_equal(read_for_undo(child, 118), 0);
    assert_int_equal(got.missing, 0);
    assert_int_equal(read_for_undo(child, 11), 0);
    assert_int_equal(got.missing, 1001);
}

/* The only file that shows the fork is lost. */
TEST(test_no_undo_with_the_changes_of_a_copy)
{
    struct process *p = found();
    struct process *copy = start(SHOP, p);

    put(p, 20, "original");
    finish(p, 22);
    delete_last(p);
    change_user(p, 23, AUTH_USER_ADD);
    finish(p, 24);
    put(copy, 30, "copy");
    put(copy, 31, "more");
    finish(copy, 32);
    assert_int_equal(read_for_undo(p, 11), ERR_NOT_FOUND);
}

/* The view goes on from the named folder to the machine that was set back, and
 * has repeated one of its changes. */
TEST(test_a_view_has_the_times_of_the_fork_that_it_follows)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    put(p, 30, "lost");
    finish(p, 32);
    put(back, 60, "2");
    put(back, 61, "3");
    finish(back, 62);
    expect(p->dir, 11, "1");
    show(p->dir);
    assert_int_equal(shown_at(40), 2);
}

TEST(test_the_parent_is_no_fork_that_had_the_state_only_later)
{
    struct process *p = found();
    struct process *back = start(SHOP, p);

    put(p, 20, "2");
    struct process *child = restore(BANK, p, 1000);

    put(p, 21, "lost");
    finish(p, 22);
    put(child, 30, "3");
    finish(child, 90);
    put(back, 60, "2");
    put(back, 61, "other");
    put(back, 62, "longer");
    finish(back, 63);
    expect(child->dir, LAST, "3");
    show(child->dir);
    assert_int_equal(shown_at(40), 1001);
}
