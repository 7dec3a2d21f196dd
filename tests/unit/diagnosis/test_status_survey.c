/* Goal: a survey calls a restart safe only if current statuses prove it, and
 * does not show a member without a vote as a voter. Method: pages as member 2
 * of a cluster with the leader 1 sends them, and texts that are no such page.
 */

#include "src/diagnosis/status_survey.h"

#include "src/base/json.h"
#include "src/base/text.h"
#include "tests/lib/test.h"

#define MEMBERS                                                                \
    "\"members\":[{\"id\":1,\"url\":\"http://a:1\",\"role\":\"voter\"},"       \
    "{\"role\":\"voter\",\"id\":2},{\"id\":3,\"role\":\"voter\"},"             \
    "{\"id\":7,\"url\":null,\"role\":\"learner\"},"                            \
    "{\"id\":8,\"role\":\"\\u001b[2J\"},"                                      \
    "{\"id\":9,\"role\":\"learner\",\"copy\":true}]"
#define FOLLOWS "\"leader\":1,\"term\":5,\"healthy\":true"
#define LEADS                                                                  \
    FOLLOWS ",\"restart\":{\"1\":{\"safe\":true},\"2\":{\"safe\":true},"       \
            "\"3\":{\"safe\":true}}"

/* Append a page with the statuses of members 1 to 3. `own` are their fields, or
 * NULL for a member that has not responded. */
static void put_page(struct buf *b, const char *const own[3], const int up[3])
{
    buf_append_str(b, "{\"id\":\"2\",\"members\":[");
    for (int i = 0; i < 3; i++) {
        char status[1000];

        buf_printf(b, "%s{\"id\":\"%d\",\"status\":", i == 0 ? "" : ",", i + 1);
        (void)snprintf(status, sizeof(status),
                       "{\"id\":%d,\"uptime_seconds\":%d," MEMBERS ",%s}",
                       i + 1, up[i], own[i] == NULL ? "" : own[i]);
        (void)(own[i] == NULL ? buf_append_str(b, "null")
                              : json_put_text(b, status));
        buf_append_byte(b, '}');
    }
    buf_append_str(b, "]}\n");
}

/* The status of member `stale` is the same as in the first page. */
static void survey_of(const char *const own[3], int stale, struct survey *s)
{
    struct buf first = {0};
    struct buf page = {0};

    put_page(&first, own, (int[]){stale == 1, stale == 2, stale == 3});
    put_page(&page, own, (int[]){1, 1, 1});
    assert_true(survey_read(buf_bytes(&first), buf_bytes(&page), s));
    buf_release(&first);
    buf_release(&page);
}

TEST(test_restart_of_the_asked_member)
{
    static const struct {
        const char *own[3];
        int stale;
        const char *state_of_3;
        bool may_restart;
    } cases[] = {
        {{LEADS, FOLLOWS, FOLLOWS}, 0, "up", true},
        {{LEADS, FOLLOWS, FOLLOWS}, 2, "up", true},
        {{LEADS, FOLLOWS, FOLLOWS}, 1, "up", false},
        {{LEADS, FOLLOWS, FOLLOWS}, 3, "unknown", false},
        {{LEADS, FOLLOWS, NULL}, 0, "unreachable", false},
        {{LEADS, FOLLOWS, "\"leader\":1,\"term\":5"}, 0, "unhealthy", false},
        {{LEADS, FOLLOWS, FOLLOWS ",\"cluster\":\"other\""},
         0,
         "unreachable",
         false},
        /* The asked member has already lost its connection. */
        {{LEADS, FOLLOWS ",\"restart\":{\"3\":{\"waits_for\":\"connection\"}}",
          FOLLOWS},
         0,
         "unreachable",
         false},
        /* Member 3 has taken over from the former leader. */
        {{LEADS, FOLLOWS, "\"leader\":3,\"term\":6,\"healthy\":true"},
         0,
         "up",
         false},
        {{FOLLOWS ",\"restart\":{\"3\":{\"waits_for\":\"entries\"}}", FOLLOWS,
          FOLLOWS},
         0,
         "catching-up",
         false},
        /* The leader does not report restarts. */
        {{FOLLOWS, FOLLOWS, FOLLOWS}, 0, "up", false},
        {{FOLLOWS, FOLLOWS, NULL}, 0, "down", false},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        struct survey s;

        survey_of(cases[i].own, cases[i].stale, &s);
        assert_string_equal(survey_state_name(survey_find(&s, 3)->state),
                            cases[i].state_of_3);
        assert_int_equal(survey_find(&s, 2)->restart == SURVEY_RESTART_SAFE,
                         cases[i].may_restart);
        survey_release(&s);
    }
}

TEST(test_roles)
{
    struct survey s;

    survey_of((const char *[]){NULL, FOLLOWS, NULL}, 0, &s);
    assert_string_equal(survey_find(&s, 1)->role, "voter"); /* it is down */
    survey_release(&s);

    survey_of((const char *[]){LEADS, FOLLOWS, NULL}, 0, &s);
    assert_string_equal(survey_find(&s, 1)->role, "leader");
    assert_string_equal(survey_find(&s, 2)->role, "voter");
    assert_string_equal(survey_find(&s, 7)->role, "learner");
    assert_string_equal(survey_find(&s, 8)->role, "\\x1b[2J");
    assert_string_equal(survey_find(&s, 9)->role, "copy");
    assert_null(survey_find(&s, 4));
    survey_release(&s);
}

/* Member 3 has sent no status, and the leader reports that it `lacks`
 * something. */
TEST(test_member_without_a_status)
{
    static const struct {
        const char *lacks;
        const char *says;
        const char *asking;
        const char *state;
        const char *shown;
        bool is_complete;
    } cases[] = {
        {"connection", "null", "true", "unknown", "", false},
        {"connection", "null", "false", "down", "", true},
        {"connection", "\"a\\u001b\"", "false", "waiting", "a\\x1b", true},
        {"snapshot", "\"data\"", "false", "catching-up", "data", false},
    };

    for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
        char status[200];
        struct buf page = {0};
        struct survey s;

        (void)snprintf(status, sizeof(status),
                       "{\"id\":1,\"members\":[{\"id\":1},{\"id\":3}]," FOLLOWS
                       ",\"restart\":{\"3\":{\"waits_for\":\"%s\"}}}",
                       cases[i].lacks);
        buf_printf(&page,
                   "{\"id\":1,\"asking\":%s,\"members\":["
                   "{\"id\":3,\"waits_for\":%s},{\"id\":1,\"status\":",
                   cases[i].asking, cases[i].says);
        (void)json_put_text(&page, status);
        buf_append_str(&page, "}]}");
        assert_true(survey_read(text_bytes(""), buf_bytes(&page), &s));
        const struct survey_member *m = survey_find(&s, 3);

        assert_string_equal(survey_state_name(m->state), cases[i].state);
        assert_string_equal(m->wait.reason, cases[i].shown);
        assert_int_equal(s.is_complete, cases[i].is_complete);
        survey_release(&s);
        buf_release(&page);
    }
}

TEST(test_text_that_is_no_page)
{
    static const char *const texts[] = {
        "",
        "the key does not exist\n",
        "{\"id\":\"2\",\"members\":[{\"id\":\"2\",\"status\":null}]}",
        "{\"id\":\"2\",\"members\":{}}",
    };

    for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
        struct survey s;

        assert_false(survey_read(text_bytes(""), text_bytes(texts[i]), &s));
        survey_release(&s);
    }
}
