/* Goal: a run gives the state of each moment, however its members have divided
 * it into files. Method: imagined machines write the files directly. */

#include "src/archive/replayer.h"

#include "tests/unit/archive/machines.h"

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
    assert_int_equal(got.later[0].n_revisions, 1);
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
