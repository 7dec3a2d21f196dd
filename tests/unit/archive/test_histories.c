/* Goal: files of the new form give the state that a machine really had, or
 * none. Method: imagined machines write the files directly. These are joined,
 * damaged and deleted, and follow files of the old form. */

#include "src/archive/histories.h"

#include "src/archive/playback.h"
#include "src/archive/spans.h"
#include "tests/unit/archive/machines.h"

/* --- one history --- */

static void put_leased(struct process *p, int64_t second, uint64_t ttl)
{
    struct line l = {.kind = LINE_PUT};

    p->at.revision = kvstore_set(p->store, text_bytes("/a"), text_bytes("x"));
    assert_true(kvstore_get_pair(p->store, text_bytes("/a"), &l.pair));
    l.pair.numbers.lease = second;
    l.pair.ttl = ttl;
    p->at.sum += change_sum(p->at.revision, false, &l.pair);
    add_line(p, l, second);
}

TEST(test_guessed_ttl_is_reported)
{
    static const uint64_t ttls[] = {LOST_TTL, 0, 5};
    struct process *p = found();

    for (size_t i = 0; i < ARRAY_LEN(ttls); i++) {
        int64_t second = 20 + 10 * (int64_t)i;

        put_leased(p, second, ttls[i]);
        finish(p, second + 5);
        expect("ar", second + 1, "x");
        assert_int_equal(strstr(buf_cstr(&got.notes), "TTL of 600") != NULL,
                         ttls[i] == 0);
    }
}

TEST(test_guessed_ttl_of_the_parent_is_reported)
{
    struct process *parent = found();

    put_leased(parent, 20, 0);
    finish(parent, 25);
    finish(restore(BANK, parent, 1000), 40);
    expect("ar/" BANK, LAST, "x");
    assert_int_equal(got.revision, 1000);
    assert_contains(buf_cstr(&got.notes), "TTL of 600");
}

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

/* Check the spans of the history that `dir` selects, given as their seconds. */
static void expect_spans(const char *dir, const char *want)
{
    struct archive_spans spans;
    struct histories all;
    struct buf text = {0};
    size_t named = 0;

    assert_int_equal(
        histories_open(sim_vfs_base(disk), NULL, NULL, dir, &all, &em), 0);
    while (!all.items[named].is_named) {
        named++;
    }
    spans_find(&all, named, 0, &spans);
    for (size_t i = 0; i < spans.n; i++) {
        if (spans.items[i].from != 0) {
            (void)buf_printf(&text, "%s%d-%d", text.len == 0 ? "" : " ",
                             (int)(spans.items[i].from - BEGIN),
                             (int)(spans.items[i].to - BEGIN));
        }
    }
    assert_string_equal(buf_cstr(&text), want);
    buf_release(&text);
    spans_release(&spans);
    histories_release(&all);
}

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
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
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
    struct archive_spans spans;
    struct histories all;

    put(p, 20, "2");
    buf_reset(&p->lines); /* the file lacks what its name says */
    finish(p, 22);
    write_base(p, 40);
    finish(p, 50);
    assert_int_equal(
        histories_open(sim_vfs_base(disk), NULL, NULL, "ar", &all, &em), 0);
    histories_verify(&all, 0, &all.notes);
    spans_find(&all, 0, 0, &spans);
    assert_int_equal(spans.n, 2);
    assert_int_equal(spans.items[0].to, BEGIN + 12);
    spans_release(&spans);
    histories_release(&all);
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
    refuse("ar/" BANK, 25, 1);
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
    refuse("ar", 11, 2);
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
    refuse("ar", 18, 2);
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
    expect("ar", 30, "1");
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
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
    write_base(p, 58);
    expect("ar", 20, "1");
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
    finish(p, 11); /* both run */
    refuse("ar", LAST, 2);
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

TEST(test_a_refusal_offers_no_damaged_moments)
{
    struct process *p = found();

    put(p, 20, "2");
    finish(p, 22);
    sim_vfs_cut(disk, p->path, 9);
    put(p, 30, "3");
    finish(p, 32);
    write_base(p, 40);
    finish(p, 50);
    refuse("ar", 31, 1);
    assert_non_null(strstr(em.text, "to 2026-12-22T14:00:12Z, "
                                    "2026-12-22T14:00:41Z to "));
    expect("ar", 12, "1");
    expect("ar", 41, "3");
}

/* Do to the name of a file what gunzip does, with or without --keep. */
static void unpack(const char *path, bool keeps)
{
    char *plain = xasprintf("%.*s", (int)(strlen(path) - strlen(".gz")), path);

    sim_vfs_put(disk, plain, text_bytes("{}"));
    if (!keeps) {
        sim_vfs_remove(disk, path);
    }
    xfree(plain);
}

TEST(test_an_unpacked_file_is_missed)
{
    struct process *p = found();
    struct process *other = start(SHOP, p);

    put(p, 20, "2");
    finish(p, 22);
    unpack(p->path, true);
    expect("ar", LAST, "2");
    assert_int_equal(got.notes.len, 0);

    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
    assert_non_null(strstr(buf_cstr(&got.notes), "was unpacked"));

    put(other, 20, "2");
    finish(other, 23);
    expect("ar", LAST, "2");
    assert_false(got.is_damaged);
}

TEST(test_an_unpacked_file_without_new_revisions)
{
    struct process *p = found();

    finish(p, 15);
    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_false(got.is_damaged);

    change_user(p, 21, AUTH_USER_ADD);
    finish(p, 22);
    unpack(p->path, false);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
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

/* --- the old form --- */

TEST(test_an_unpacked_file_of_the_old_form)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    write_old(old, "ar/" SHOP "/1");
    unpack("ar/" SHOP "/1/changes-00000000000000000002.gz", true);
    expect("ar", LAST, "1");
    assert_true(got.is_damaged);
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

/* A member is upgraded, writes `first`, and returns to the earlier release.
 * That has the value "2" at this revision, and goes on. Then it is upgraded
 * again. */
static void upgrade_twice(const char *first, bool has_overlap)
{
    struct process *old = start(SHOP, NULL);

    put(old, 10, "1");
    struct process *p = upgrade(old, 15);

    write_base(p, 16);
    put(p, 20, first);
    finish(p, 22);
    put(old, strcmp(first, "2") == 0 ? 20 : 30, "2");
    put(old, 40, "3");
    put(old, 45, "4");
    p = upgrade(old, 50);
    write_base(p, 51);
    put(p, 60, "5");
    put(p, 70, "6");
    finish(p, 80);
    if (has_overlap) {
        put(old, 60, "5");
    }
    write_old(old, "ar/" SHOP "/1");
}

TEST(test_a_downgrade_between_two_upgrades)
{
    for (int i = 0; i < 2; i++) {
        tear_down(state);
        set_up(state);
        upgrade_twice("2", i == 1);
        expect("ar", LAST, "6");
        expect("ar", 21, "2");
        expect("ar", 42, "3");
        expect("ar", 65, "5");
    }
}

TEST(test_a_disk_that_was_set_back_between_two_upgrades)
{
    for (int i = 0; i < 2; i++) {
        tear_down(state);
        set_up(state);
        upgrade_twice("lost", i == 1);
        refuse("ar", 35, 2);
        expect("ar/" SHOP "/1", 35, "2");
        refuse("ar", LAST, 2);
        follow_choices();
        expect(processes[2].dir, LAST, "6");
    }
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

/* The same, but the step is in a file that repeats the earlier changes. */
TEST(test_a_base_in_a_rewritten_file_is_not_in_the_first_one)
{
    struct process *p = found();

    delete_last(p);
    put(p, 20, "2");
    write_file(p, 30);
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

/* The same, but no file ends at the base. Its name has the time of its upload,
 * which may be after the step. */
TEST(test_a_base_is_not_within_a_later_file)
{
    struct process *p = start(SHOP, NULL);

    put(p, 10, "1");
    write_base(p, 22);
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
