/* Goal: words and flags of the commands are accepted in any order, and checked.
 * Method: lines for the commands of the real table, and their results. */

#include "src/cli/command_line.h"

#include "src/base/alloc.h"
#include "src/cli/commands.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

#define URL     "RAFTEXAMPLE_URL=db:1 "
#define MEMBERS "--cluster=1=http://a:1,2=http://b:1"

/* A parsed line. Its leading words NAME=VALUE are the environment. */
struct typed {
    char text[256];
    char *words[16];
    int n_variables;
    struct command_line c;
    struct errmsg em;
};

static const char *fake_getenv(void *ctx, const char *name)
{
    const struct typed *t = ctx;
    size_t len = strlen(name);

    for (int i = 1; i <= t->n_variables; i++) {
        if (strncmp(t->words[i], name, len) == 0 && t->words[i][len] == '=') {
            return t->words[i] + len + 1;
        }
    }
    return NULL;
}

/* Parse `line`, in which "+" stands for a blank inside a word. */
static int parse(const char *line, struct typed *t)
{
    static char program[] = "raftexample";
    static char *argv[16] = {program};
    const struct cli_command *c = cli_commands;
    const char *name;
    int n = 1;

    *t = (struct typed){0};
    (void)snprintf(t->text, sizeof(t->text), "%s", line);
    for (char *rest = t->text; rest != NULL; n++) {
        t->words[n] = strsep(&rest, " ");
        t->n_variables += strncmp(t->words[n], "RAFTEXAMPLE_", 12) == 0 &&
                          t->n_variables == n - 1;
        for (char *plus; (plus = strchr(t->words[n], '+')) != NULL;) {
            *plus = ' ';
        }
    }
    name = line + (t->words[t->n_variables + 1] - t->text);
    while (strncmp(c->name, name, strlen(c->name)) != 0) {
        c++;
    }
    n -= t->n_variables;
    memcpy(argv + 1, t->words + 1 + t->n_variables,
           (size_t)(n - 1) * sizeof(*argv));
    return command_line_parse(c, n, argv, fake_getenv, t, &t->c, &t->em);
}

static void parse_good(const char *line, struct typed *t)
{
    if (parse(line, t) < 0) {
        fail_msg("%s: %s", line, t->em.text);
    }
}

TEST(test_words_and_flags_in_any_order)
{
    struct typed t;

    parse_good(
        "RAFTEXAMPLE_TOKEN=other backup --cacert ca http://a:1 -token=t=1 file",
        &t);
    assert_string_equal(t.c.to.url, "http://a:1");
    assert_string_equal(t.c.words[1], "file");
    assert_string_equal(t.c.to.tls.ca, "ca");
    assert_string_equal(t.c.to.token, "t=1");
    command_line_release(&t.c);

    parse_good("RAFTEXAMPLE_TOKEN=variable undo a:1 --cert=c / --key k --to "
               "14:02 --json",
               &t);
    assert_string_equal(t.c.to.tls.cert, "c");
    assert_string_equal(t.c.to.tls.key, "k");
    assert_string_equal(t.c.to.token, "variable");
    assert_true(t.c.json);
    command_line_release(&t.c);
}

/* The result is the URLs, or "path", and then the further words. */
/* Check the URLs and the further words of a line. In `meaning`, "path" stands
 * for a line without URLs. */
static void assert_meaning(const char *line, const char *meaning)
{
    struct typed t;
    struct buf b = {0};

    parse_good(line, &t);
    buf_append_str(&b, t.c.n_urls == 0 ? " path" : "");
    for (size_t k = 0; k < t.c.n_urls; k++) {
        buf_printf(&b, " %s", t.c.urls[k]);
    }
    for (size_t k = 1; k < COMMAND_WORDS_MAX && t.c.words[k] != NULL; k++) {
        buf_printf(&b, " %s", t.c.words[k]);
    }
    assert_string_equal(buf_cstr(&b) + 1, meaning);
    buf_release(&b);
    command_line_release(&t.c);
}

TEST(test_meaning_of_the_words)
{
    static const char *const cases[][2] = {
        {"export http://a:1", "http://a:1"},
        {"export http://a:1/", "http://a:1/ /"},
        {"export http://a:1/b,c/", "http://a:1/b,c/ /b,c/"},
        {"export http://a:1/b,httpd", "http://a:1/b,httpd /b,httpd"},
        {"export http://a:1/ /b/", "http://a:1/ /b/"},
        {"export unix:///a/b /c", "unix:///a/b /c"},
        {"export http://a:1 b",
         "http://a:1 b"}, /* a key as etcd's clients name it */
        {"export http://a:1 /a+b", "http://a:1 /a b"},
        {"export http://a:1,https://b:2 /c/", "http://a:1 https://b:2 /c/"},
        /* URLs without a scheme */
        {"export localhost:12380/a", "http://localhost:12380/a /a"},
        {"export [::1]:2,db-2.x:3,http://c:4",
         "http://[::1]:2 https://db-2.x:3 http://c:4"},
        {"export a:1", "https://a:1"},
        {"export localhost:1 --cacert ca", "https://localhost:1"},
        {"export 127.0.0.1:1 --secret s", "https://127.0.0.1:1"},
        {"RAFTEXAMPLE_CACERT=ca export a:1,http://b:2",
         "https://a:1 http://b:2"},
        /* the URL of the variable */
        {URL "export", "https://db:1"},
        {URL "export .", "path"},
        {URL "export /web/http://a", "https://db:1 /web/http://a"},
        {URL "export http://a:1", "http://a:1"},
        {URL "export localhost:2", "http://localhost:2"},
        {URL "export 10.0.0.1:2", "https://10.0.0.1:2"},
        {URL "export a:1 /b", "https://a:1 /b"},
        {URL "blame user:7", "https://db:1 user:7"},
        {URL "backup a:1 f", "https://a:1 f"},
        {URL "backup s3://b/f", "https://db:1 s3://b/f"},
        {URL "export s3://b/p", "path"},
        {URL "member add 4 http://p:1", "https://db:1 4 http://p:1"},
        {URL "health", "https://db:1"},
        {URL "health --port 1", "path"},
        {"health", "path"},
        /* words that look like flags */
        {"backup a:1 -", "https://a:1 -"},
        {"backup a:1 -5", "https://a:1 -5"},
        {"backup a:1 -- --keep", "https://a:1 --keep"},
        {"backup a:1 -- \u201cf\u201d", "https://a:1 \u201cf\u201d"},
    };

    for_each_row (i, cases) {
        assert_meaning(cases[i][0], cases[i][1]);
    }
}

/* Check that the example of `c` selects `url` and keeps its other words, if
 * `variable` is set and `typed_url` replaces its first word. */
static void check_example(const struct cli_command *c, const char *variable,
                          const char *typed_url, const char *url)
{
    const char *rest = c->example + strcspn(c->example, " ");
    const char *redirection = strstr(rest, " >");
    int len =
        redirection == NULL ? (int)strlen(rest) : (int)(redirection - rest);
    struct typed full, t;
    char line[200];

    (void)snprintf(line, sizeof(line), "%s http://a:1%.*s", c->name, len, rest);
    parse_good(line, &full);
    (void)snprintf(line, sizeof(line), "%s%s%s%.*s", variable, c->name,
                   typed_url, len, rest);
    parse_good(line, &t);
    assert_string_equal(t.c.n_urls > 0 ? t.c.to.url : t.c.words[0], url);
    for (size_t i = 1; i < COMMAND_WORDS_MAX && full.c.words[i] != NULL; i++) {
        assert_string_equal(t.c.words[i], full.c.words[i]);
    }
    command_line_release(&full.c);
    command_line_release(&t.c);
}

TEST(test_every_command_with_and_without_the_variable)
{
    for (const struct cli_command *c = cli_commands; c->example != NULL; c++) {
        if (c->with_url == NULL) {
            check_example(c, "", " s3://b/p", "s3://b/p");
            check_example(c, URL, " s3://b/p", "s3://b/p");
            continue;
        }
        check_example(c, "", " a:1", "https://a:1");
        check_example(c, URL, " a:1", "https://a:1");
        check_example(c, URL, "", "https://db:1");
        if (!c->takes_member_flags) {
            check_example(c, "RAFTEXAMPLE_CLUSTER=http://127.0.0.2:1 ", "",
                          "http://127.0.0.2:9121");
        }
    }
}

/* Members can announce URLs without TLS, and some commands go there. */
TEST(test_login_stays_hidden_unless_the_user_wrote_http)
{
    struct http_call call = {.method = "GET", .target = "/"};
    struct http_answer a;
    struct typed t;

    parse_good("status localhost:1,https://a:1 --token t", &t);
    t.c.to.url = "http://member.invalid:1";
    assert_int_equal(http_exchange(&t.c.to, &call, &a, &t.em), ERR_REFUSED);
    assert_contains(t.em.text, "without encryption");
    http_answer_release(&a);
    command_line_release(&t.c);

    parse_good("status http://a:1 --token t", &t);
    assert_false(t.c.to.hides_login);
    command_line_release(&t.c);
}

TEST(test_errors)
{
    static const char *const cases[][2] = {
        {"backup f", "URL is missing"},
        {"lock /a -- true", "such as localhost:12380, or set RAFTEXAMPLE_URL"},
        {"RAFTEXAMPLE_PORT=1 RAFTEXAMPLE_DATA_DIR=/d status", "URL is missing"},
        {"backup db1 f", "\"db1\" is not a URL"},
        {"put db1 /a", "\"db1\" is not a URL"},
        {URL "put /a two words", "words: one argument too many"},
        {"RAFTEXAMPLE_URL= del /a", "RAFTEXAMPLE_URL is empty"},
        {"export /nowhere", "neither a URL nor a directory"},
        {"RAFTEXAMPLE_CLUSTER=http://127.0.0.1:1 export /dev/nowhere/",
         "export http://127.0.0.1:9121 /dev/nowhere/"},
        {"export ./nowhere", "neither a URL nor a directory"},
        {"export /nowhere /a", "neither a URL nor a directory"},
        {"backup a:1", "FILE|DIR|- is missing"},
        {"blame a:1", "/KEY is missing"},
        {"backup a:1 f x", "x: one argument too many"},
        {"backup a:1 f -", "-: one argument too many"},
        {"backup http://a:1/b f", "is not a URL of the form"},
        {"backup a:1,b:99999 f", "is not a URL of the form"},
        {"backup a:1,a:2,a:3,a:4,a:5,a:6,a:7,a:8,a:9 f", "too many URLs"},
        {"export http://a:1/b /c", "already selects the keys"},
        {"export a:1,http://b:2/c/",
         "http://b:2/c/: in a list, URLs have no path"},
        {"RAFTEXAMPLE_URL=a:1/b export",
         "RAFTEXAMPLE_URL: \"https://a:1/b\" is not"},
        {URL "export user:7 --at 5", "raftexample export db:1 user:7 --at 5\n"},
        {URL "export user:7 --at 5",
         "raftexample export https://user:7 --at 5"},
        {"backup a:1 f --cacert", "--cacert: a value is missing"},
        {"backup a:1 f --key=", "--key: \"\" is not a value"},
        {"backup a:1 f --nonsense", "--nonsense: no such flag"},
        {"put a:1 /java -Xmx2g", "write -- before it"},
        {"backup a:1 f --json", "--json: no such flag"},
        {"backup a:1 f --kep 1", "did you mean --keep?"},
        {"restore f --clutser x", "did you mean --cluster?"},
        {"restore f --cacert x", "--cacert: no such flag"},
        {"restore f --version", "--version: no such flag"},
        {"export a:1 --at noon", "--at: \"noon\" is not a revision, or a time"},
        {"health a:1 --port 2", "--port is a flag of a member"},
        {"backup a:1 \u2013json", "\u2013json: it begins with a typographic"},
        {"backup a:1 \u201cf\u201d", "the quotes are part of it"},
        {"backup a:1 f --key=\u201ck\u201d", "the quotes are part of it"},
        {"backup a:1 f --key \u201ck\u201d", "the quotes are part of it"},
        {"backup a:1 f --cert=c", "must be set together"},
        {"backup a:1 f --token=a+b", "blanks"},
        {"backup a:1 f --token=a\r\nX:y", "blanks"},
    };

    for_each_row (i, cases) {
        struct typed t;

        assert_true(parse(cases[i][0], &t) < 0);
        assert_contains(t.em.text, cases[i][1]);
        command_line_release(&t.c);
    }
}

TEST(test_ids)
{
    static const char *const bad[] = {"", "0", "-1", "18446744073709551616"};
    struct typed t;

    parse_good("member replace a:1 18446744073709551615 2 http://b:1", &t);
    assert_true(t.c.ids[1] == UINT64_MAX);
    assert_int_equal(t.c.ids[2], 2);
    command_line_release(&t.c);
    /* The name of a member is looked up later. A new member has none. */
    parse_good("member replace a:1 10.0.0.1 2 http://b:1", &t);
    assert_true(t.c.has_name);
    command_line_release(&t.c);
    assert_int_equal(parse("member add a:1 1x http://b:1", &t), ERR_USAGE);
    assert_contains(t.em.text, "is not a member id");
    command_line_release(&t.c);
    for_each_row (i, bad) {
        char line[80];

        (void)snprintf(line, sizeof(line), "member remove a:1 %s", bad[i]);
        assert_int_equal(parse(line, &t), ERR_USAGE);
        assert_contains(t.em.text, "is not a member id");
        command_line_release(&t.c);
    }
}

/* --- commands that create a member --- */

static int parse_member(const char *line, struct typed *t, struct options *o)
{
    int rc = parse(line, t);

    *o = (struct options){0};
    return rc < 0 ? rc : command_line_member(&t->c, fake_getenv, t, o, &t->em);
}

TEST(test_member_lines_in_any_order)
{
    static const char *const cases[] = {
        "recover dir --id 2 " MEMBERS " --salvage",
        "recover --salvage dir --id 2 " MEMBERS,
        "recover -salvage --id 2 " MEMBERS " --data-dir d dir",
        "recover " MEMBERS " --moved --salvage --id=2 --join dir",
        "recover " MEMBERS " --join http://a:1 dir --salvage --id=2",
        "recover " MEMBERS " --salvage --id=2 --auto-tls dir",
        "RAFTEXAMPLE_ID=2 RAFTEXAMPLE_CLUSTER=http://a:1,http://b:1 recover "
        "--salvage dir",
    };

    for_each_row (i, cases) {
        struct options o;
        struct typed t;

        if (parse_member(cases[i], &t, &o) < 0) {
            fail_msg("%s: %s", cases[i], t.em.text);
        }
        assert_string_equal(t.c.words[0], "dir");
        assert_true(t.c.salvage);
        assert_int_equal(o.id, 2);
        assert_int_equal(o.n_cluster, 2);
        options_release(&o);
        command_line_release(&t.c);
    }
}

TEST(test_member_lines_that_are_wrong)
{
    static const char *const cases[][2] = {
        {"recover", "DIR is missing"},
        {"recover --id=1 " MEMBERS, "DIR is missing"},
        {"recover dir", "--id and --cluster are missing"},
        {"recover dir --id=2", "--cluster is missing"},
        {"recover dir " MEMBERS, "--id is missing"},
        {"recover dir --id=1 " MEMBERS " x", "x: one argument too many"},
        {"recover dir --id=1 " MEMBERS " \u2013all", "\u2013all: it begins"},
        {"recover --id=1 " MEMBERS " \u201cdir\u201d", "the quotes are part"},
        {"recover dir --id=3 " MEMBERS, "3 is not listed"},
        {"recover dir --id", "--id: a value is missing"},
    };

    for_each_row (i, cases) {
        struct options o;
        struct typed t;

        assert_int_equal(parse_member(cases[i][0], &t, &o), ERR_USAGE);
        assert_contains(t.em.text, cases[i][1]);
        options_release(&o);
        command_line_release(&t.c);
    }
}

FIXTURE(vfs_dir_set_up, vfs_dir_tear_down);

TEST(test_meaning_of_an_empty_directory)
{
    char *dir = vfs_dir_path(".");
    char line[200], meaning[200];

    (void)snprintf(line, sizeof(line), "export %s /a/", dir);
    assert_meaning(line, "path /a/");

    /* Only the first word can be an archive. */
    (void)snprintf(meaning, sizeof(meaning), "https://db:1 %s", dir);
    (void)snprintf(line, sizeof(line), "export db:1 %s", dir);
    assert_meaning(line, meaning);

    /* With RAFTEXAMPLE_URL, a directory without an archive is a prefix. */
    (void)snprintf(line, sizeof(line), URL "export %s", dir);
    assert_meaning(line, meaning);
    xfree(dir);
}
