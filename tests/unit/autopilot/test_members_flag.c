/* Goal: lists are read as people type them, and reports survive their encoding.
 * Method: tables of texts, and a round trip. */

#include "src/autopilot/members_flag.h"

#include "src/base/text.h"
#include "src/autopilot/node_report.h"
#include "tests/lib/test.h"

static struct seat_list parse(const char *text)
{
    struct seat_list l;
    struct errmsg em;

    if (seat_list_parse(text, &l, &em) < 0) {
        fail_msg("%s: %s", text, em.text);
    }
    return l;
}

TEST(test_lists_are_sorted_and_named)
{
    static const char *const cases[][2] = {
        {"http://b:1,http://a:1", "a=http://a:1,b=http://b:1"},
        {" x = http://b:1/ ,\n https://a:1,\n", "x=http://b:1,a=https://a:1"},
        {"http://a:1,\n  y=http://b:1\n", "a=http://a:1,y=http://b:1"},
        {"http://db10:1,http://db9:1", "db9=http://db9:1,db10=http://db10:1"},
        {"http://a:2,http://a:1", "a:1=http://a:1,a:2=http://a:2"},
        {"http://[::1]:1", "::1=http://[::1]:1"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct seat_list l = parse(cases[i][0]);
        struct buf b = {0};

        seat_list_print(&l, &b);
        assert_string_equal(buf_cstr(&b), cases[i][1]);
        buf_release(&b);
        seat_list_release(&l);
    }
}

TEST(test_bad_lists_are_refused)
{
    static const char *const cases[][2] = {
        {"", "give 1 to"},
        {" , ", "give 1 to"},
        {"http://a:1,db1:1", "entry 2: not an http"},
        {"http://0.0.0.0:1", "cannot dial"},
        {"unix:///run/a", "cannot dial"},
        {"1=http://a:1", "no number"},
        {"=http://a:1", "one word"},
        {"a b=http://a:1", "one word"},
        {"a\x1bz=http://a:1", "one word"},
        {"a=http://a:1,a=http://b:1", "same name"},
        {"b=http://a:1,http://b:1", "same name"},
        {"x=http://a:1,y=https://A:1", "same name or address"},
        {"http://localhost:1,http://127.0.0.1:1", "same name or address"},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct seat_list l;
        struct errmsg em;

        assert_int_equal(seat_list_parse(cases[i][0], &l, &em), ERR_INVALID);
        assert_int_equal(l.n, 0);
        if (strstr(em.text, cases[i][1]) == NULL) {
            fail_msg("%s: %s", cases[i][0], em.text);
        }
    }
}

static uint64_t hash_of(const char *text)
{
    struct seat_list l = parse(text);
    uint64_t hash = seat_list_hash(&l);

    seat_list_release(&l);
    return hash;
}

TEST(test_hash_depends_only_on_the_urls)
{
    uint64_t hash = hash_of("http://a:1,http://b:1");

    assert_true(hash == hash_of("x=http://b:1/,http://a:1"));
    assert_true(hash != hash_of("http://a:1,http://c:1"));
    assert_true(hash != hash_of("http://a:1"));
}

static int round_trip(const struct seat_report *r, struct seat_report *out)
{
    struct buf b = {0};
    int rc;

    seat_report_encode(r, &b);
    rc = seat_report_decode(buf_bytes(&b), out);
    buf_release(&b);
    return rc;
}

TEST(test_report_round_trip)
{
    struct seat member = {.id = 7, .is_voter = true};
    struct seat_report r = {.state = SEAT_RUNNING,
                            .process = UINT64_MAX,
                            .list = parse("x=http://a:1"),
                            .cluster = {.level = 3, .id = {[15] = 9}},
                            .members = {&member, 1},
                            .removed = (uint64_t[]){2, 300},
                            .n_removed = 2,
                            .granted = 7};
    struct seat_report back;

    assert_int_equal(round_trip(&r, &back), 0);
    assert_true(back.process == UINT64_MAX);
    assert_string_equal(back.url, "");
    assert_string_equal(seat_list_name(&back.list, "http://a:1"), "x");
    assert_true(cluster_identity_same_id(&back.cluster, &r.cluster));
    assert_true(seat_list_find_id(&back.members, back.granted)->is_voter);
    assert_int_equal(back.n_removed, 2);
    assert_int_equal(back.removed[1], 300);
    seat_report_release(&back);
    seat_list_release(&r.list);
}

TEST(test_report_cannot_forge_log_lines)
{
    char text[] = "a\nb";
    struct seat seat = {.name = text};
    const struct seat_report cases[] = {
        {.url = text}, {.refusal = text}, {.path = text}, {.list = {&seat, 1}}};
    struct seat_report back;

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        assert_int_equal(round_trip(&cases[i], &back), ERR_MALFORMED);
        assert_null(back.url);
    }
}
