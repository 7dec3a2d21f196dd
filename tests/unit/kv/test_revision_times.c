/* Goal: the table of times and authors has an answer for each revision, its
 * times never go back, and it survives a snapshot. Method: small tables, and
 * random ones that are compared with a plain list. */

#include "src/kv/revision_times.h"

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define REVISIONS 300
#define NOTHING   ((struct bytes){0})

static void expect(const struct revision_times *o, uint64_t revision,
                   uint32_t second, const char *author)
{
    const struct origin_row *row = revision_times_find(o, revision);

    assert_non_null(row);
    assert_int_equal(row->second, second);
    assert_true(text_is(origin_author_name(row), author));
}

TEST(test_rows)
{
    struct revision_times o;

    revision_times_init(&o);
    assert_null(revision_times_find(&o, 5));
    assert_null(revision_times_at(&o, 0).last);
    revision_times_set_time(&o, 100, 1, 0);
    revision_times_add(&o, 2, (struct bytes){0}, false);
    revision_times_add(&o, 3, (struct bytes){0}, false);
    revision_times_add(&o, 4, text_bytes("anna"), false);
    revision_times_add(&o, 5, text_bytes("anna"), false);
    revision_times_set_time(&o, 103, 1, 0);
    revision_times_add(&o, 6, text_bytes("anna"), false);
    revision_times_set_time(&o, 102, 1, 0); /* another clock, a little behind */
    revision_times_add(&o, 7, text_bytes("ben"), false);
    assert_int_equal(o.end, 4);
    assert_null(revision_times_find(&o, 1));
    expect(&o, 3, 100, "");
    expect(&o, 5, 100, "anna");
    expect(&o, 6, 103, "anna");
    expect(&o, 9, 103, "ben");
    assert_int_equal(revision_times_at(&o, 100).last->revision, 2);
    assert_int_equal(revision_times_at(&o, 101).last->revision, 6);
    assert_null(revision_times_at(&o, 104).last);

    revision_times_forget(&o, 5);
    assert_null(revision_times_find(&o, 3));
    expect(&o, 5, 100, "anna");
    revision_times_forget(&o, 100);
    expect(&o, 100, 103, "ben");
    assert_int_equal(o.authors.len, 1);
    revision_times_release(&o);
}

TEST(test_ends_of_leases)
{
    struct revision_times o;
    struct buf b = {0};

    revision_times_init(&o);
    revision_times_set_time(&o, 100, 1, 0);
    revision_times_add(&o, 2, text_bytes("anna"), false);
    revision_times_add(&o, 3, text_bytes("anna"), true);
    revision_times_add(&o, 4, (struct bytes){0}, true);
    revision_times_encode(&o, &b);
    assert_true(revision_times_decode(&o, buf_bytes(&b), NOTHING));
    assert_false(revision_times_find(&o, 2)->ends_lease);
    assert_true(revision_times_find(&o, 3)->ends_lease);
    expect(&o, 3, 100, "anna");
    assert_true(revision_times_find(&o, 4)->ends_lease);
    expect(&o, 4, 100, "");
    buf_release(&b);
    revision_times_release(&o);
}

TEST(test_long_name)
{
    char name[AUTHOR_MAX + 10];
    struct revision_times o;

    memset(name, 'x', sizeof(name));
    revision_times_init(&o);
    revision_times_add(&o, 1, (struct bytes){(uint8_t *)name, sizeof(name)},
                       false);
    assert_int_equal(origin_author_name(revision_times_find(&o, 1)).len,
                     AUTHOR_MAX);
    revision_times_release(&o);
}

TEST(test_random_tables)
{
    static const char *const names[] = {"", "anna", "ben", "/CN=c"};

    for (uint64_t seed = 1; seed <= 20; seed++) {
        uint32_t seconds[REVISIONS];
        size_t authors[REVISIONS];
        struct revision_times o;
        struct revision_times copy;
        struct buf b = {0};
        struct rng rng;
        uint64_t second = 1000;

        rng_seed(&rng, seed);
        revision_times_init(&o);
        revision_times_init(&copy);
        for (uint64_t r = 0; r < REVISIONS; r++) {
            if (rng_next(&rng) % 4 == 0) {
                second += rng_next(&rng) % 100;
                revision_times_set_time(&o, second, 1, 0);
            }
            seconds[r] = o.second;
            authors[r] = (size_t)(rng_next(&rng) % (seed % 4 + 1));
            revision_times_add(&o, r + 1, text_bytes(names[authors[r]]), false);
        }
        o.term = seed;
        revision_times_encode(&o, &b);
        assert_true(revision_times_decode(&copy, buf_bytes(&b), NOTHING));
        assert_int_equal(copy.second, o.second);
        assert_int_equal(copy.term, seed);
        for (uint64_t r = 0; r < REVISIONS; r++) {
            expect(&o, r + 1, seconds[r], names[authors[r]]);
            expect(&copy, r + 1, seconds[r], names[authors[r]]);
        }
        /* If a truncated table is accepted, its first row is right. */
        for (size_t len = 0; len < b.len; len++) {
            if (revision_times_decode(&copy, (struct bytes){b.data, len},
                                      NOTHING) &&
                copy.end > 0) {
                expect(&copy, 1, seconds[0], names[authors[0]]);
            }
        }
        buf_release(&b);
        revision_times_release(&o);
        revision_times_release(&copy);
    }
}

/* A snapshot lacks the oldest authors if there are too many. */
TEST(test_many_authors)
{
    struct revision_times o;
    struct revision_times copy;
    char name[AUTHOR_MAX + 1];
    struct buf b = {0};

    revision_times_init(&o);
    revision_times_init(&copy);
    revision_times_set_time(&o, 1, 1, 0);
    for (uint64_t r = 1; r <= 40000; r++) {
        (void)snprintf(name, sizeof(name), "%064d", (int)r);
        revision_times_add(&o, r, text_bytes(name), false);
    }
    revision_times_encode(&o, &b);
    assert_in_range(b.len, ORIGINS_SAVED_MAX / 2, ORIGINS_SAVED_MAX);
    assert_true(revision_times_decode(&copy, buf_bytes(&b), NOTHING));
    expect(&copy, 40000, 1, name);
    assert_null(revision_times_find(&copy, 10000));
    buf_release(&b);
    revision_times_release(&o);
    revision_times_release(&copy);
}

TEST(test_invalid_bytes)
{
    static const struct bytes all[] = {
        {0},                                              /* nothing */
        {(const uint8_t *)"\xff\xff\xff\xff\xff\x01", 6}, /* the year 3058 */
        {(const uint8_t *)"\x09", 1},                     /* no term */
        {(const uint8_t *)"\x09\x05\x00\x01\x00", 5},     /* no revision */
        {(const uint8_t *)"\x09\x05\x01\x0a\x00", 5},     /* later than now */
        {(const uint8_t *)"\x09\x05\x01\x01\x04", 5},     /* no such author */
        {(const uint8_t *)"\x09\x05\x01\x01\x02\x00", 6}, /* without a name */
        {(const uint8_t *)"\x09\x05\x01\x01\x02\x05\x61", 7}, /* cut short */
    };

    for (size_t i = 0; i < ARRAY_LEN(all); i++) {
        struct revision_times o;

        revision_times_init(&o);
        revision_times_add(&o, 1, text_bytes("anna"), false);
        assert_false(revision_times_decode(&o, all[i], NOTHING));
        assert_int_equal(o.end, 0);
        revision_times_release(&o);
    }
}

/* --- clocks that are wrong --- */

/* A time that a leader reports. The revisions 2, 3, ... are made in the seconds
 * 100, 101, ... */
struct report {
    uint64_t term;
    uint64_t earliest;
    uint64_t latest;
    enum clock_kind kind;
};

/* clang-format off */
#define ONE(term, second)         {term, second, second, CLOCK_USUAL}
#define AGREED(term, second)      {term, second, second, CLOCK_AGREED}
#define BETWEEN(term, first, last) {term, first, last, CLOCK_USUAL}
#define JUMPED(term, first, last)  {term, first, last, CLOCK_JUMPED}
#define MOVED(term, first, last)   {term, first, last, CLOCK_MOVED}
#define STEP(term, old, now)       {term, old, now, CLOCK_STEPPED}
#define BACK(term, old, now)       {term, now, old, CLOCK_STEPPED_BACK}
#define MOVED_BACK(term, old, now) {term, now, old, CLOCK_MOVED_BACK}
/* clang-format on */

/* Return a letter for the state at `second`: "." if it is right, "?" if it is
 * uncertain, and "X" if it is wrong. */
static char answer_at(const struct revision_times *o, size_t second)
{
    struct revision_times_moment at = revision_times_at(o, second);

    if (at.first != at.last) {
        return '?';
    }
    return at.first != NULL && at.first->revision == second - 98 ? '.' : 'X';
}

/* Times as they were recorded when the revisions were made. */
struct recorded {
    int64_t second;
    int64_t latest;
};

/* Return the same letter as answer_at for somebody who has only the recorded
 * times and the corrections. */
static char corrected_answer(const struct corrections *c,
                             const struct recorded *all, size_t n,
                             size_t second)
{
    uint64_t last = 1;
    bool is_certain = true;

    for (size_t k = 0; k < n; k++) {
        struct recorded r = all[k];

        corrections_apply(c, k + 2, &r.second, &r.latest);
        if (r.second >= (int64_t)second) {
            break;
        }
        is_certain = r.latest < (int64_t)second;
        last = k + 2;
    }
    if (!is_certain) {
        return '?';
    }
    return last + 1 == second - 98 ? '.' : 'X';
}

/* A write has its author even if no time is known yet. */
TEST(test_unknown_time)
{
    struct revision_times o;
    struct buf b = {0};

    revision_times_init(&o);
    revision_times_set_time(
        &o, clock_time_pack(&(struct clock_time){.latest = UINT32_MAX}), 1, 1);
    revision_times_add(&o, 2, text_bytes("anna"), false);
    revision_times_set_time(&o, 100, 1, 2);
    assert_int_equal(revision_times_find(&o, 2)->latest, 100);
    assert_int_equal(answer_at(&o, 100), '?');
    revision_times_encode(&o, &b);
    assert_true(revision_times_decode(&o, buf_bytes(&b), NOTHING));
    expect(&o, 2, 0, "anna");
    buf_release(&b);
    revision_times_release(&o);
}

TEST(test_wrong_clocks)
{
    static const struct {
        const char *name;
        const char *answers; /* for the seconds 100, 101, ... */
        struct report reports[12];
    } cases[] = {
        {"all clocks agree", "...", {ONE(1, 100), ONE(1, 101), ONE(1, 102)}},
        {"two clocks differ by two seconds",
         ".???",
         {BETWEEN(1, 100, 102), BETWEEN(1, 101, 103), BETWEEN(1, 102, 104),
          BETWEEN(1, 103, 105)}},
        {"the only clock is ahead for a moment",
         "...??.",
         {ONE(1, 100), ONE(1, 101), JUMPED(1, 102, 7302), JUMPED(1, 103, 7303),
          ONE(1, 104), ONE(1, 105)}},
        {"the only clock is behind for a moment",
         "..??..",
         {ONE(1, 100), ONE(1, 101), JUMPED(1, 40, 102), JUMPED(1, 41, 103),
          ONE(1, 104), ONE(1, 105)}},
        {"the only clock is behind now",
         "???",
         {ONE(1, 100), ONE(1, 101), JUMPED(1, 90, 102)}},
        {"a new leader does not know the other clocks yet",
         ".???.",
         {ONE(1, 100), BETWEEN(2, 0, UINT32_MAX), BETWEEN(2, 0, UINT32_MAX),
          ONE(2, 103), ONE(2, 104)}},
        {"the clock of a leader is ahead, and most clocks show it",
         "..???.",
         {ONE(1, 100), ONE(1, 101), ONE(2, 202), ONE(2, 203), AGREED(3, 104),
          ONE(3, 105)}},
        {"the clock was ahead until a restart",
         "..????",
         {ONE(1, 100), ONE(1, 101), ONE(2, 103), ONE(2, 112), ONE(3, 104),
          ONE(3, 105)}},
        {"the only clock was behind until now",
         "????",
         {ONE(1, 40), ONE(1, 41), JUMPED(1, 42, 102), JUMPED(1, 43, 103)}},
        {"the only clock was behind",
         "????..",
         {ONE(1, 40), ONE(1, 41), ONE(1, 42), ONE(1, 43), MOVED(1, 44, 104),
          ONE(1, 105)}},
        {"a step forward is taken back",
         "......",
         {ONE(1, 100), ONE(1, 101), STEP(1, 102, 7302), STEP(1, 103, 7303),
          ONE(1, 104), ONE(1, 105)}},
        {"a step back is taken back",
         "......",
         {ONE(1, 100), ONE(1, 101), BACK(1, 102, 40), BACK(1, 103, 41),
          ONE(1, 104), ONE(1, 105)}},
        {"a step leaves the times of an earlier leader alone",
         "...??",
         {ONE(1, 100), ONE(1, 101), ONE(2, 102), ONE(2, 103),
          STEP(2, 104, 200)}},
        {"a step back leaves them alone, too",
         "...??",
         {ONE(1, 100), ONE(1, 101), ONE(2, 112), ONE(2, 113),
          BACK(2, 114, 104)}},
        {"a restart keeps the doubt of a step",
         "???..",
         {ONE(1, 90), ONE(1, 91), STEP(1, 92, 102), ONE(2, 103), ONE(2, 104)}},
        {"the only clock was ahead",
         ".???.",
         {ONE(1, 110), ONE(1, 111), BACK(1, 112, 102), MOVED_BACK(1, 113, 103),
          ONE(1, 104)}},
        {"the clock has passed the time at which it was wrong",
         "..?????.",
         {ONE(1, 100), ONE(1, 101), ONE(2, 105), ONE(2, 106), ONE(3, 102),
          ONE(3, 103), ONE(3, 106), ONE(3, 107)}},
    };

    for_each_row (i, cases) {
        const struct report *r = cases[i].reports;
        char answers[ARRAY_LEN(cases[i].reports) + 1] = "";
        struct recorded recorded[ARRAY_LEN(cases[i].reports)];
        struct corrections corrections;
        size_t n = 0;
        struct revision_times o;
        struct revision_times copy;
        struct buf b = {0};
        struct buf doubts = {0};

        test_row("%s", cases[i].name);
        revision_times_init(&o);
        revision_times_init(&copy);
        for (size_t k = 0; r[k].term != 0; k++) {
            revision_times_set_time(&o,
                                    clock_time_pack(&(struct clock_time){
                                        r[k].earliest, r[k].latest, r[k].kind}),
                                    r[k].term, k + 1);
            revision_times_add(&o, k + 2, (struct bytes){0}, false);
            recorded[n++] = (struct recorded){o.second, o.latest};
        }
        for (size_t k = 0; r[k].term != 0; k++) {
            answers[k] = answer_at(&o, 100 + k);
        }
        assert_string_equal(answers, cases[i].answers);
        revision_times_corrections(&o, &corrections);
        for (size_t k = 0; k < n; k++) {
            answers[k] = corrected_answer(&corrections, recorded, n, 100 + k);
        }
        assert_string_equal(answers, cases[i].answers);

        revision_times_encode(&o, &b);
        revision_times_encode_doubts(&o, &doubts);
        assert_true(
            revision_times_decode(&copy, buf_bytes(&b), buf_bytes(&doubts)));
        assert_int_equal(copy.end, o.end - o.first);
        assert_int_equal(copy.since, o.since);
        assert_int_equal(copy.latest, o.latest);
        assert_int_equal(copy.is_behind, o.is_behind);
        assert_int_equal(copy.corrections.n, o.corrections.n);
        for (size_t k = 0; r[k].term != 0; k++) {
            assert_int_equal(answer_at(&copy, 100 + k), answers[k]);
        }
        buf_release(&b);
        buf_release(&doubts);
        revision_times_release(&o);
        revision_times_release(&copy);
    }
}

/* An archive that is written after a correction has corrected times. */
TEST(test_corrected_times_stay_as_they_are)
{
    static const struct clock_time times[] = {
        {100, 100, CLOCK_USUAL},
        {200, 210, CLOCK_MOVED},
        {300, 310, CLOCK_MOVED},
    };
    struct corrections corrections;
    struct revision_times o;

    revision_times_init(&o);
    for_each_row (i, times) {
        revision_times_set_time(&o, clock_time_pack(&times[i]), 1, i + 1);
        revision_times_add(&o, i + 2, (struct bytes){0}, false);
        revision_times_corrections(&o, &corrections);
        for (size_t k = o.first; k < o.end; k++) {
            int64_t second = o.rows[k].second;
            int64_t latest = o.rows[k].latest;

            corrections_apply(&corrections, o.rows[k].revision, &second,
                              &latest);
            assert_int_equal(second, o.rows[k].second);
            assert_int_equal(latest, o.rows[k].latest);
        }
    }
    assert_int_equal(revision_times_find(&o, 2)->latest, 120);
    revision_times_release(&o);
}
