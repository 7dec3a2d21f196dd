/* Goal: words and flags of the commands are accepted in any order, and checked.
 * Method: argument lists and their results. */

#include "src/cli/command_line.h"

#include "tests/lib/test.h"

static const char *fake_getenv(void *ctx, const char *name)
{
    return strcmp(name, "RAFTEXAMPLE_TOKEN") == 0 ? ctx : NULL;
}

static size_t to_argv(const char *const *args, char *argv[16])
{
    size_t n = 0;

    for (; args[n] != NULL; n++) {
        argv[n] = (char *)(uintptr_t)args[n];
    }
    return n;
}

static int parse(const char *const *args, size_t n_words, const char *token,
                 struct command_line *out, struct errmsg *em)
{
    char *argv[16];
    size_t n = to_argv(args, argv);

    return command_line_parse(
        argv, n,
        &(struct command_form){.n_words = n_words, .flags = "--to --json"},
        fake_getenv, (void *)(uintptr_t)token, out, em);
}

TEST(test_words_and_flags_in_any_order)
{
    const char *const args[] = {"--cacert",   "ca",   "http://a:1",
                                "-token=t=1", "file", NULL};
    const char *const certs[] = {"u", "--cert=c", "--key", "k", NULL};
    struct command_line c;

    assert_int_equal(parse(args, 2, "other", &c, NULL), 0);
    assert_string_equal(c.to.url, "http://a:1");
    assert_string_equal(c.words[1], "file");
    assert_string_equal(c.to.tls.ca, "ca");
    assert_string_equal(c.to.token, "t=1");
    assert_int_equal(parse(certs, 1, "from-the-environment", &c, NULL), 0);
    assert_string_equal(c.to.tls.cert, "c");
    assert_string_equal(c.to.tls.key, "k");
    assert_string_equal(c.to.token, "from-the-environment");
}

TEST(test_errors)
{
    static const struct {
        const char *args[5];
        const char *says;
    } cases[] = {
        {{"u", NULL}, "missing"},
        {{"u", "f", "x", NULL}, "x: one argument too many"},
        {{"u", "f", "--cacert", NULL}, "--cacert: a value is missing"},
        {{"u", "f", "--key=", NULL}, "--key: a value is missing"},
        {{"u", "f", "--nonsense", NULL}, "no such flag"},
        {{"u", "f", "-", NULL}, "-: one argument too many"},
        {{"u", "\u2013json", NULL}, "\u2013json: it begins with a typographic"},
        {{"u", "\u201cf\u201d", NULL}, "the quotes are part of it"},
        {{"u", "f", "--key=\u201ck\u201d", NULL}, "the quotes are part of it"},
        {{"u", "f", "--cert=c", NULL}, "must be set together"},
        {{"u", "f", "--token=a b", NULL}, "blanks"},
        {{"u", "f", "--token=a\r\nX: y", NULL}, "blanks"},
    };
    struct command_line c;

    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_int_equal(parse(cases[i].args, 2, NULL, &c, &em), ERR_INVALID);
        assert_contains(em.text, cases[i].says);
    }
}

static int parse_prefix(const char *url, const char *word,
                        struct command_line *out, struct errmsg *em)
{
    const char *const args[] = {url, word, NULL};
    char *argv[16];
    size_t n = to_argv(args, argv);

    return command_line_parse(argv, n,
                              &(struct command_form){.n_words = 1,
                                                     .n_optional = 1,
                                                     .has_prefix = true},
                              fake_getenv, NULL, out, em);
}

TEST(test_prefixes)
{
    static const struct {
        const char *url;
        const char *word;
        const char *prefix; /* NULL: none */
        const char *error;
    } cases[] = {
        {"http://a:1", NULL, NULL, NULL},
        {"http://a:1/", NULL, "/", NULL},
        {"http://a:1/b,c/", NULL, "/b,c/", NULL},
        {"http://a:1", "/b/", "/b/", NULL},
        {"http://a:1/", "/b/", "/b/", NULL},
        {"unix:///a/b", "/c", "/c", NULL},
        {"http://a:1/b", "/c", NULL, "already selects the keys"},
        {"http://a:1", "b", "b", NULL}, /* as etcd's clients name keys */
        {"http://a:1", "/a b", "/a b", NULL},
    };

    for_each_row (i, cases) {
        struct errmsg em = {{0}};
        struct command_line c;
        struct addr addr;
        int rc = parse_prefix(cases[i].url, cases[i].word, &c, &em);

        if (cases[i].error != NULL) {
            assert_int_equal(rc, ERR_INVALID);
            assert_contains(em.text, cases[i].error);
            continue;
        }
        assert_int_equal(rc, 0);
        assert_int_equal(endpoint_addr(&c.to, &addr, &em), 0);
        if (cases[i].prefix == NULL) {
            assert_null(c.prefix);
        } else {
            assert_string_equal(c.prefix, cases[i].prefix);
        }
    }
}

TEST(test_lists_of_urls)
{
    char two[] = "http://a:1,http://b:2";
    char path[] = "http://a:1,http://b:2/c/";
    struct errmsg em = {{0}};
    struct command_line c;

    assert_int_equal(parse_prefix(two, "/c/", &c, &em), 0);
    assert_int_equal(c.n_urls, 2);
    assert_string_equal(c.to.url, "http://a:1");
    assert_string_equal(c.urls[1], "http://b:2");
    assert_string_equal(c.prefix, "/c/");
    assert_int_equal(parse_prefix(path, NULL, &c, &em), ERR_INVALID);
    assert_contains(em.text, "http://b:2/c/: in a list, URLs have no path");
}

TEST(test_own_flags)
{
    static const char *const given[] = {"u", "--to", "14:02", "--json", NULL};
    static const char *const others[][3] = {
        {"u", "--keep=3", NULL},  {"u", "--force", NULL},
        {"u", "--json=1", NULL},  {"u", "--jso", NULL},
        {"u", "--since=3", NULL},
    };
    struct command_line c;

    assert_int_equal(parse(given, 1, NULL, &c, NULL), 0);
    assert_string_equal(c.until, "14:02");
    assert_true(c.json);
    for_each_row (i, others) {
        struct errmsg em = {{0}};

        assert_int_equal(parse(others[i], 1, NULL, &c, &em), ERR_INVALID);
        assert_contains(em.text, "no such flag");
    }
}

TEST(test_ids)
{
    static const char *const bad[] = {
        "", "0", "-1", "1x", "0x1", " 1", "18446744073709551616"};
    uint64_t id;

    assert_int_equal(command_line_id("18446744073709551615", &id, NULL), 0);
    assert_true(id == UINT64_MAX);
    for_each_row (i, bad) {
        assert_int_equal(command_line_id(bad[i], &id, NULL), ERR_INVALID);
    }
}

/* --- commands that create a member --- */

#define LIST    "1=http://a:1,2=http://b:1"
#define MEMBERS "--cluster=" LIST

static const char *fake_service(void *ctx, const char *name)
{
    return strcmp(name, "RAFTEXAMPLE_ID") == 0        ? "2"
           : strcmp(name, "RAFTEXAMPLE_CLUSTER") == 0 ? LIST
                                                      : NULL;
}

static const char *fake_nothing(void *ctx, const char *name)
{
    return NULL;
}

static int parse_member_line(const char *const *args, options_getenv *env,
                             struct member_line *out, struct errmsg *em)
{
    char *argv[16];
    size_t n = to_argv(args, argv);

    return member_line_parse(argv, n, "--uncommitted", env, NULL, out, em);
}

TEST(test_member_lines_in_any_order)
{
    static const char *const cases[][9] = {
        {"dir", "--id", "2", MEMBERS, "--uncommitted", NULL},
        {"--uncommitted", "dir", "--id", "2", MEMBERS, NULL},
        {"-uncommitted", "--id", "2", MEMBERS, "--data-dir", "d", "dir", NULL},
        {MEMBERS, "--moved", "--uncommitted", "--id=2", "--join", "dir", NULL},
        {MEMBERS, "--join", "http://a:1", "dir", "--uncommitted", "--id=2",
         NULL},
        {MEMBERS, "--uncommitted", "--id=2", "--auto-tls", "dir", NULL},
    };
    static const char *const service[] = {"--uncommitted", "dir", NULL};

    for (size_t i = 0; i <= ARRAY_LEN(cases); i++) {
        bool is_last = i == ARRAY_LEN(cases);
        struct member_line l;
        struct errmsg em = {{0}};

        if (parse_member_line(is_last ? service : cases[i],
                              is_last ? fake_service : fake_nothing, &l,
                              &em) < 0) {
            fail_msg("case %zu: %s", i, em.text);
        }
        assert_string_equal(l.from, "dir");
        assert_true(l.own_flag);
        assert_int_equal(l.o.id, 2);
        assert_int_equal(l.o.n_cluster, 2);
        member_line_release(&l);
    }
}

TEST(test_member_lines_that_are_wrong)
{
    static const struct {
        const char *args[6];
        const char *says;
    } cases[] = {
        {{NULL}, "an argument is missing"},
        {{"--id=1", MEMBERS, NULL}, "an argument is missing"},
        {{"dir", NULL}, "--id and --cluster are missing"},
        {{"dir", "--id=2", NULL}, "--cluster is missing"},
        {{"dir", MEMBERS, NULL}, "--id is missing"},
        {{"dir", "--id=1", MEMBERS, "x", NULL}, "x: one argument too many"},
        {{"dir", "--id=1", MEMBERS, "\u2013all", NULL}, "\u2013all: it begins"},
        {{"--id=1", MEMBERS, "\u201cdir\u201d", NULL}, "the quotes are part"},
        {{"dir", "--id=3", MEMBERS, NULL}, "3 is not listed"},
        {{"dir", "--clutser", "x", NULL}, "--clutser: no such flag"},
        {{"dir", "--id", NULL}, "--id: a value is missing"},
        {{"dir", "--version", NULL}, "--version is not a flag"},
    };

    for_each_row (i, cases) {
        struct member_line l;
        struct errmsg em = {{0}};

        assert_int_equal(
            parse_member_line(cases[i].args, fake_nothing, &l, &em),
            ERR_INVALID);
        assert_contains(em.text, cases[i].says);
        member_line_release(&l);
    }
}
