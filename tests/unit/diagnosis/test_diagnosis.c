/* Goal: the verdict says what is known and nothing else, is good only if all is
 * well, and gives advice that can be followed. Method: a table of cluster
 * pages, as member 1 of three sends them, with all that the verdict says about
 * each. */

#include "src/diagnosis/diagnosis.h"

#include "src/base/json.h"
#include "src/base/json_field.h"
#include "src/base/text.h"
#include "src/diagnosis/diagnosis_json.h"
#include "tests/lib/test.h"

/* --- parts of a status ---
 *
 * Each begins with a comma. If a field occurs twice, the later one counts. */

#define MEMBER(id, more)                                                       \
    "{\"id\":" #id ",\"url\":\"http://m" #id ":1\"" more "}"
#define VOTER   ",\"role\":\"voter\""
#define LEARNER ",\"role\":\"learner\""
#define THIRD(more)                                                            \
    ",\"members\":[" MEMBER(1, VOTER) "," MEMBER(2, VOTER) "," MEMBER(         \
        3, more) "]"
#define TWO ",\"members\":[" MEMBER(1, VOTER) "," MEMBER(2, VOTER) "]"

#define SAFE             "{\"safe\":true}"
#define NEEDED           "{\"safe\":false,\"waits_for\":\"majority\"}"
#define LACKS(what)      "{\"safe\":true,\"waits_for\":\"" what "\"}"
#define GONE             "{\"safe\":false,\"waits_for\":\"connection\"}"
#define RESTART(a, b, c) ",\"restart\":{\"1\":" a ",\"2\":" b ",\"3\":" c "}"

#define FOLLOWS      ",\"leader\":1"
#define LEADS        FOLLOWS RESTART(SAFE, SAFE, SAFE)
#define MISSES(what) FOLLOWS RESTART(NEEDED, NEEDED, LACKS(what))
#define ALONE                                                                  \
    ",\"healthy\":false,\"reason\":\"no leader\"" RESTART(NEEDED, GONE, GONE)
#define SEATED     ",\"seat\":\"http://m1:1\""
#define ARRIVING   ",\"arriving\":[{\"name\":\"3\",\"url\":\"http://m3:1\"}]"
#define TWO_VOTERS ",\"warning\":\"two voters\""
#define BACKED_UP  ",\"protection\":{\"now\":20,\"last_backup\":10}"
#define WARNS(code)                                                            \
    ",\"warning_details\":[{\"code\":\"" code                                  \
    "\",\"cause\":\"cause\",\"remedy\":\"remedy\"}]"

/* --- parts of a page --- */

#define WAITS(cause) ",\"waits_for\":\"reason\",\"cause\":\"" cause "\""
#define HALF_WAY     ",\"transfer_bytes\":4194304,\"transferred\":2097152"
#define LISTED(cause)                                                          \
    ",\"listed\":[{\"name\":\"3\",\"url\":\"http://m3:1\"" WAITS(cause) "}]"

/* --- parts of a verdict --- */

#define UP_SAFE "up, safe to restart"
#define UP_STAY "up, do not restart"
#define STOPS   "Writes stop if a voter fails."
#define START   "systemctl start raftexample\n"

struct row {
    const char *name;
    const char *status[3]; /* NULL if the member has sent none */
    const char *item;      /* more fields for member 3 in the page */
    const char *page;      /* more fields of the page */
    enum diagnosis_severity severity;
    const char *headline;
    const char *detail;
    const char *members[3];
    /* These two have a line for each item, and are NULL if there is none. */
    const char *commands;
    const char *warnings;
};

static const struct row rows[] = {
    {"all is well",
     {LEADS, FOLLOWS, FOLLOWS},
     .severity = DIAGNOSIS_GOOD,
     "All 3 members are up",
     "Writes continue if one fails.",
     {UP_SAFE, UP_SAFE, UP_SAFE}},
    {"a warning of two members is shown once, and is no fault",
     {LEADS WARNS("backup_old"), FOLLOWS WARNS("of_a_later_release"),
      FOLLOWS WARNS("of_a_later_release")},
     .severity = DIAGNOSIS_GOOD,
     "All 3 members are up",
     "Writes continue if one fails.",
     {UP_SAFE, UP_SAFE, UP_SAFE},
     .warnings = "member 1: cause: remedy\nmembers 2, 3: cause: remedy\n"},
    {"two voters",
     {FOLLOWS RESTART(NEEDED, NEEDED, GONE) TWO TWO_VOTERS, FOLLOWS TWO},
     .severity = DIAGNOSIS_GOOD,
     "All 2 members are up",
     STOPS,
     {UP_STAY, UP_STAY},
     .warnings = "two voters\n"},

    {"the page was just opened",
     {LEADS},
     .page = ",\"asking\":true",
     .severity = DIAGNOSIS_UNKNOWN,
     "Waiting for the members to answer",
     "",
     {"up", "unknown", "unknown"}},
    {"a follower's status is overdue",
     {LEADS, FOLLOWS, FOLLOWS},
     .page = ",\"ages_ms\":{\"2\":1100,\"3\":2000}",
     .severity = DIAGNOSIS_UNKNOWN,
     "Waiting for the members to answer",
     "",
     {"up", "up", "unknown"}},
    {"the leader's status is overdue",
     {",\"leader\":3", ",\"leader\":3", LEADS ",\"leader\":3"},
     .page = ",\"ages_ms\":{\"3\":2500}",
     .severity = DIAGNOSIS_UNKNOWN,
     "Waiting for the members to answer",
     "",
     {"up", "up", "unknown"}},
    {"the leader's status has a member that was removed since",
     {",\"leader\":2,\"commit\":9" TWO TWO_VOTERS,
      LEADS ",\"leader\":2,\"commit\":8"},
     .severity = DIAGNOSIS_UNKNOWN,
     "Waiting for the members to answer",
     "",
     {"up", "up"}},

    {"one is down",
     {MISSES("connection"), FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     STOPS,
     {UP_STAY, UP_STAY, "down"},
     START "raftexample member replace http://c1 3 NEW-ID NEW-PEER-URL\n"},
    {"a listed node is down",
     {MISSES("connection") SEATED, FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     STOPS,
     {UP_STAY, UP_STAY, "down"},
     START},
    {"a listed node has been down for long",
     {MISSES("connection") SEATED THIRD(VOTER ",\"long_silent\":true"),
      FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     STOPS,
     {UP_STAY, UP_STAY, "down"},
     START "raftexample member replace http://c1 3 NEW-PEER-URL\n"},
    {"a founder has not started",
     {MISSES("connection") THIRD(VOTER ",\"awaited\":true"), FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is not started",
     STOPS,
     {UP_STAY, UP_STAY, "not started"},
     START},
    {"an added member has not started",
     {MISSES("connection") THIRD(LEARNER), FOLLOWS},
     .page = ",\"protection\":\" --secret FILE\"",
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     STOPS,
     {UP_STAY, UP_STAY, "down"},
     START
     "raftexample --id 3 --cluster 3=http://m3:1,1=http://m1:1,2=http://m2:1 "
     "--join --port PORT --data-dir DIR --secret FILE\n"},
    {"one answers only the leader",
     {LEADS, FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is unreachable",
     STOPS,
     {UP_STAY, UP_STAY, "not reached by all members"},
     "\n"},
    {"the followers do not reach each other",
     {LEADS, FOLLOWS RESTART(NEEDED, SAFE, GONE),
      FOLLOWS RESTART(NEEDED, GONE, SAFE)},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is unreachable",
     STOPS,
     {UP_STAY, UP_STAY, "not reached by all members"},
     "\n"},
    {"two are down",
     {ALONE WARNS("member_disconnected")},
     .severity = DIAGNOSIS_BAD,
     "No majority",
     "Member 1 reaches 1 of 3 voters. Nothing can be written until 2 answer.",
     {"unhealthy", "down", "down"},
     START "raftexample recover --help\n",
     "member 1 is not healthy: no leader\nmember 1: cause\n"},
    {"two are down, and the leader has not resigned yet",
     {FOLLOWS RESTART(NEEDED, GONE, GONE) WARNS("large_write_refused")},
     .severity = DIAGNOSIS_BAD,
     "No majority",
     "Member 1 reaches 1 of 3 voters. Nothing can be written until 2 answer.",
     {UP_STAY, "down", "down"},
     START "raftexample recover --help\n",
     "member 1: cause\n"},
    {"an election",
     {"", ""},
     .severity = DIAGNOSIS_BAD,
     "No leader answers",
     "Requests wait until one does.",
     {"up", "up", "down"},
     START},
    {"the new leader's status is from before its election",
     {",\"leader\":2,\"term\":6", ",\"leader\":3"},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     "",
     {"up", "unknown", "down"},
     START},
    {"the new leader's status is from its campaign",
     {",\"leader\":2", ",\"role\":\"candidate\",\"healthy\":false"},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     "",
     {"up", "unknown", "down"},
     START},
    {"the leader has resigned, and its follower does not know yet",
     {",\"leader\":2", ",\"role\":\"follower\""},
     .severity = DIAGNOSIS_BAD,
     "No leader answers",
     "Requests wait until one does.",
     {"up", "up", "down"},
     START},
    {"the leader has died, and its followers do not know yet",
     {",\"leader\":3", ",\"leader\":3"},
     .severity = DIAGNOSIS_BAD,
     "No leader answers",
     "Requests wait until one does.",
     {"up", "up", "down"},
     START},

    {"wiped: it asks for an id",
     {MISSES("connection") SEATED, FOLLOWS},
     WAITS("seat"),
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"},
     .warnings = "member 3 says: reason\n"},
    {"wiped: its old id is removed",
     {FOLLOWS RESTART(NEEDED, NEEDED, GONE) SEATED TWO TWO_VOTERS
      ",\"vacant\":1",
      FOLLOWS TWO},
     .page = LISTED("seat"),
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY},
     .warnings = "node 3 says: reason\n"},
    {"wiped: it opens its files",
     {MISSES("connection") SEATED THIRD(LEARNER), FOLLOWS},
     .page = LISTED("data"),
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped: it misses a poll while it asks for an id",
     {MISSES("connection") SEATED ARRIVING, FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped: the leader has added its new id, and we have not",
     {",\"leader\":2,\"commit\":8" SEATED TWO TWO_VOTERS ",\"vacant\":1",
      MISSES("connection") ",\"leader\":2,\"commit\":9" SEATED THIRD(LEARNER)
          ARRIVING},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped: it misses a poll between its two ids",
     {FOLLOWS RESTART(NEEDED, NEEDED, GONE) SEATED TWO TWO_VOTERS ARRIVING
      ",\"vacant\":1,\"list\":\"http://m1:1,http://m2:1,http://m3:1\"",
      FOLLOWS TWO},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY}},
    {"wiped: it misses a poll with its new id",
     {MISSES("connection") SEATED THIRD(LEARNER) ARRIVING, FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped: it runs, but is not connected yet",
     {MISSES("connection") SEATED THIRD(LEARNER) ARRIVING, FOLLOWS},
     .page = ",\"listed\":[{\"url\":\"http://m3:1\",\"waits_for\":\"\"}]",
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped: it receives a snapshot",
     {MISSES("snapshot") SEATED THIRD(LEARNER), FOLLOWS},
     WAITS("vote") HALF_WAY,
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     "It has 2.0 MiB of 4.0 MiB. " STOPS,
     {UP_STAY, UP_STAY, "fetching its data, 2.0 MiB of 4.0 MiB"}},
    {"wiped: it waits for its vote",
     {MISSES("vote") SEATED THIRD(LEARNER), FOLLOWS, FOLLOWS WAITS("vote")},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is fetching its data",
     STOPS,
     {UP_STAY, UP_STAY, "fetching its data"}},
    {"wiped, and killed while it fetches",
     {MISSES("connection") SEATED THIRD(LEARNER), FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "Member 3 is down",
     STOPS,
     {UP_STAY, UP_STAY, "down"},
     START},
    {"a restarted voter loads its own files",
     {MISSES("connection") SEATED, FOLLOWS},
     WAITS("data"),
     .severity = DIAGNOSIS_WARN,
     "Member 3 is loading its data",
     STOPS,
     {UP_STAY, UP_STAY, "loading its data"},
     .warnings = "member 3 says: reason\n"},
    {"the data will never fit",
     {MISSES("snapshot") THIRD(LEARNER ",\"too_small\":true"), FOLLOWS},
     WAITS("vote"),
     .severity = DIAGNOSIS_WARN,
     "Member 3 has too little memory for the data",
     STOPS,
     {UP_STAY, UP_STAY, "has too little memory"},
     .warnings = "member 3 says: reason\n"},

    {"a member is corrupt",
     {LEADS SEATED, FOLLOWS, FOLLOWS WARNS("alarm_corrupt")},
     .severity = DIAGNOSIS_BAD,
     "Member 3 has corrupt data",
     STOPS,
     {UP_STAY, UP_STAY, "has corrupt data"},
     "raftexample member remove http://c1 3 --force\n",
     "member 3: cause: remedy\n"},
    {"the asked member is corrupt",
     {LEADS WARNS("alarm_corrupt"), FOLLOWS, FOLLOWS},
     .severity = DIAGNOSIS_BAD,
     "Member 1 has corrupt data",
     STOPS,
     {"has corrupt data", UP_STAY, UP_STAY},
     "raftexample member replace http://c2 1 NEW-ID NEW-PEER-URL\n",
     "member 1: cause: remedy\n"},
    {"one of two voters is corrupt",
     {FOLLOWS RESTART(NEEDED, NEEDED, GONE) SEATED TWO,
      FOLLOWS TWO WARNS("alarm_corrupt")},
     .severity = DIAGNOSIS_BAD,
     "Member 2 has corrupt data",
     "Writes may wait until more voters are up.",
     {UP_STAY, "has corrupt data"},
     "raftexample member remove http://c1 2 --force\n",
     "member 2: cause\n"},
    {"NOSPACE",
     {LEADS WARNS("alarm_nospace"), FOLLOWS, FOLLOWS},
     .severity = DIAGNOSIS_BAD,
     "The alarm NOSPACE is on",
     "Writes that add data are refused.",
     {UP_SAFE, UP_SAFE, UP_SAFE},
     .warnings = "member 1: cause: remedy\n"},
    {"one large write was refused",
     {LEADS WARNS(
          "large_write_refused") ",\"data_bytes\":91136,\"data_limit\":102400",
      FOLLOWS, FOLLOWS},
     .severity = DIAGNOSIS_WARN,
     "The store had no room for a large write",
     "Smaller writes still work, because 11.0 KiB are free.",
     {UP_SAFE, UP_SAFE, UP_SAFE},
     .warnings = "member 1: cause: remedy\n"},
    {"a disk is full",
     {LEADS, FOLLOWS ",\"full\":true" WARNS("disk_full"), FOLLOWS},
     .severity = DIAGNOSIS_BAD,
     "The disk of member 2 is full",
     "Member 2 refuses writes that add data.",
     {UP_SAFE, UP_SAFE, UP_SAFE},
     .warnings = "member 2: cause: remedy\n"},
    {"the store is full, and one is down",
     {MISSES("connection") SEATED ",\"full\":true", FOLLOWS},
     .severity = DIAGNOSIS_BAD,
     "Member 3 is down",
     STOPS " The store is full. Writes that add data are refused.",
     {UP_STAY, UP_STAY, "down"},
     START},
};

static const char *or_empty(const char *text)
{
    return text != NULL ? text : "";
}

static void put_page(struct buf *b, const struct row *row)
{
    struct buf status = {0};

    buf_append_str(b, "{\"id\":\"1\",\"members\":[");
    for (int id = 1; id <= 3; id++) {
        const char *fields = row->status[id - 1];

        buf_printf(b, "%s{\"id\":\"%d\",\"status\":", id == 1 ? "" : ",", id);
        buf_reset(&status);
        buf_printf(&status,
                   "{\"id\":%d,\"term\":5,\"healthy\":true,\"client_url\":"
                   "\"http://c%d\"" THIRD(VOTER) "%s}",
                   id, id, or_empty(fields));
        (void)(fields == NULL ? buf_append_str(b, "null")
                              : json_put_bytes(b, buf_bytes(&status)));
        buf_printf(b, "%s}", id == 3 ? or_empty(row->item) : "");
    }
    buf_printf(b, "]%s}", or_empty(row->page));
    buf_release(&status);
}

static void expect(const struct row *row, struct buf *got, const char *wanted)
{
    if (strcmp(buf_cstr(got), or_empty(wanted)) != 0) {
        fail_msg("%s: got \"%s\", and not \"%s\"", row->name, buf_cstr(got),
                 or_empty(wanted));
    }
}

static void expect_lists(const struct row *row, struct diagnosis *v)
{
    struct buf lines = {0};

    for (size_t i = 0; i < v->n_advice; i++) {
        buf_printf(&lines, "%s\n", buf_cstr(&v->advice[i].command));
    }
    expect(row, &lines, row->commands);
    buf_reset(&lines);
    for (size_t i = 0; i < v->n_warnings; i++) {
        struct diagnosis_warning *w = &v->warnings[i];

        buf_printf(&lines, "%s%s%s\n", buf_cstr(&w->text),
                   w->remedy.len > 0 ? ": " : "", buf_cstr(&w->remedy));
    }
    expect(row, &lines, row->warnings);
    buf_release(&lines);
}

static void check_page(const struct row *row, struct bytes page)
{
    struct buf none = {0};
    struct survey s;
    struct diagnosis v;

    (void)survey_read(text_bytes(""), page, &s);
    diagnosis_judge(&s, NULL, &v);
    expect(row, &v.headline, row->headline);
    expect(row, &v.detail, row->detail);
    if (v.severity != row->severity) {
        fail_msg("%s: it is %s", row->name,
                 diagnosis_severity_name(v.severity));
    }
    assert_int_equal(v.fault == NULL, v.severity == DIAGNOSIS_GOOD);
    for (size_t i = 0; i < ARRAY_LEN(row->members); i++) {
        expect(row, i < v.n_members ? &v.members[i].text : &none,
               row->members[i]);
    }
    for (size_t i = 0; i < s.n_members; i++) {
        if (strcmp(row->headline, "No leader answers") == 0) {
            assert_string_not_equal(s.members[i].role, "leader");
        }
        if (s.members[i].is_corrupt || s.members[i].state == SURVEY_UNKNOWN) {
            assert_int_not_equal(s.members[i].restart, SURVEY_RESTART_SAFE);
        }
    }
    expect_lists(row, &v);
    diagnosis_release(&v);
    survey_release(&s);
    buf_release(&none);
}

TEST(test_clusters)
{
    for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
        struct buf page = {0};

        put_page(&page, &rows[i]);
        check_page(&rows[i], buf_bytes(&page));
        buf_release(&page);
    }
}

#define NODE(name, why)                                                        \
    "{\"name\":\"" name "\",\"url\":\"" name "\",\"waits_for\":\"" why "\"}"

/* Here, `page` is the whole page. */
TEST(test_nodes_that_wait)
{
    static const struct row waiting[] = {
        {"it lists no members yet", .page = "{\"id\":\"1\",\"members\":[]}",
         .severity = DIAGNOSIS_UNKNOWN, "This node is starting", ""},
        {"it fetches",
         .page = "{\"message\":\"m\",\"cause\":\"vote\"" HALF_WAY "}",
         .severity = DIAGNOSIS_WARN, "This node is fetching its data",
         "It has 2.0 MiB of 4.0 MiB."},
        {"it loads, and cannot ask the others",
         .page = "{\"message\":\"m\",\"cause\":\"data\",\"listed\":[" NODE(
             "a", "m") "]}",
         .severity = DIAGNOSIS_WARN, "This node is loading its data", "",
         .warnings = "node a says: m\n"},
        {"it has no leader", .page = "{\"message\":\"m\",\"cause\":\"leader\"}",
         .severity = DIAGNOSIS_WARN, "This node is waiting", "",
         .warnings = "this node says: m\n"},
        {"another one serves",
         .page = "{\"message\":\"m\",\"listed\":[" NODE("a", "m") "," NODE(
             "b", "") "]}",
         .severity = DIAGNOSIS_WARN, "This node is waiting",
         "To see the members, ask b.", .warnings = "node a says: m\n"},
        {"all wait",
         .page = "{\"message\":\"m\",\"listed\":[" NODE("a", "m") "," NODE(
             "b", "n") "]}",
         .severity = DIAGNOSIS_WARN, "All 2 nodes that answer are waiting", "",
         .warnings = "node a says: m\nnode b says: n\n"},
    };

    for (size_t i = 0; i < ARRAY_LEN(waiting); i++) {
        check_page(&waiting[i], text_bytes(waiting[i].page));
    }
}

static size_t count_items(struct bytes array)
{
    struct bytes item;
    size_t n = 0;

    while (json_field_take_item(&array, &item)) {
        n++;
    }
    return n;
}

static void put_verdict(struct buf *b, struct bytes page,
                        enum diagnosis_reader reader)
{
    struct survey s;

    assert_true(survey_read(text_bytes(""), page, &s));
    diagnosis_put_json(b, &s, reader);
    survey_release(&s);
}

TEST(test_overdue_backup_marks_the_protection)
{
    static const struct row both[] = {
        {.status = {LEADS BACKED_UP, FOLLOWS, FOLLOWS}},
        {.status = {LEADS BACKED_UP, FOLLOWS WARNS("backup_old"), FOLLOWS}},
    };

    for (size_t i = 0; i < ARRAY_LEN(both); i++) {
        struct buf page = {};
        struct buf b = {};

        put_page(&page, &both[i]);
        put_verdict(&b, buf_bytes(&page), VERDICT_FOR_PAGE);
        struct bytes protection = json_field(buf_bytes(&b), "protection");

        assert_true(text_is(json_field(protection, "severity"),
                            i == 0 ? "\"good\"" : "\"warn\""));
        buf_release(&b);
        buf_release(&page);
    }
}

TEST(test_stranger_sees_nothing_that_other_members_say)
{
    static const struct row row = {.status = {LEADS WARNS("backup_old"),
                                              FOLLOWS WARNS("insecure"),
                                              FOLLOWS}};
    struct buf page = {0};

    put_page(&page, &row);
    for (int is_stranger = 0; is_stranger < 2; is_stranger++) {
        struct buf b = {0};

        put_verdict(&b, buf_bytes(&page),
                    is_stranger ? VERDICT_FOR_STRANGER : VERDICT_FOR_PAGE);
        assert_true(text_is(json_field(buf_bytes(&b), "severity"), "\"good\""));
        assert_int_equal(count_items(json_field(buf_bytes(&b), "members")), 3);
        assert_int_equal(count_items(json_field(buf_bytes(&b), "warnings")),
                         is_stranger ? 1 : 2);
        assert_int_equal(strstr(buf_cstr(&b), "http://c2") == NULL,
                         is_stranger);
        buf_release(&b);
    }
    buf_release(&page);
}
