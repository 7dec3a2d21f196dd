/* Goal: commands read their credentials from a file that only its owner can
 * open, and refuse lines that other programs read in another way. Method: real
 * files, and the variables of a fake environment. */

#include "src/client/env_file.h"

#include <errno.h>
#include <sys/stat.h>
#include <unistd.h>

#include "src/client/credentials.h"
#include "tests/lib/test.h"

struct test_file {
    char path[32];
};

static struct test_file make(const char *text, mode_t mode)
{
    struct test_file f = {"/tmp/test_env_file.XXXXXX"};
    int fd = mkstemp(f.path);
    size_t len = strlen(text);

    assert_true(fd >= 0);
    assert_int_equal(write(fd, text, len), len);
    assert_int_equal(fchmod(fd, mode), 0);
    assert_int_equal(close(fd), 0);
    return f;
}

static int read_once(const char *text, mode_t mode, struct env_file *out,
                     struct errmsg *em)
{
    struct test_file f = make(text, mode);
    int rc = env_file_read(f.path, ENV_FILE_OF_CLIENT, out, em);

    assert_int_equal(unlink(f.path), 0);
    return rc;
}

TEST(test_values)
{
    struct env_file f;

    assert_int_equal(read_once("# comment\n"
                               "; comment\n"
                               "\n"
                               "BACKUP_FROM=http://a:1 b\n"
                               "RAFTEXAMPLE_USER='a:\"\\ b'\r\n"
                               " RAFTEXAMPLE_CACERT = \"/my ca.pem\" \n"
                               "RAFTEXAMPLE_TOKEN=\n"
                               "RAFTEXAMPLE_PASSWORD=a=b#c",
                               0600, &f, NULL),
                     0);
    assert_string_equal(f.values[CLIENT_USER], "a:\"\\ b");
    assert_string_equal(f.values[CLIENT_CACERT], "/my ca.pem");
    assert_string_equal(f.values[CLIENT_PASSWORD], "a=b#c");
    assert_string_equal(f.values[CLIENT_TOKEN], "");
    assert_null(f.values[CLIENT_KEY]);
    env_file_release(&f);
}

TEST(test_byte_order_mark_does_not_hide_the_first_variable)
{
    struct env_file f;

    assert_int_equal(
        read_once("\xef\xbb\xbfRAFTEXAMPLE_TOKEN=t\r\n", 0600, &f, NULL), 0);
    assert_non_null(f.values[CLIENT_TOKEN]);
    assert_string_equal(f.values[CLIENT_TOKEN], "t");
    env_file_release(&f);
}

TEST(test_spellings_of_a_line)
{
    static const char *const cases[][2] = {
        {"export RAFTEXAMPLE_USER=a", "a"},
        {"\xef\xbb\xbf export\tRAFTEXAMPLE_USER=\"a\"\r\n", "a"},
        {"RAFTEXAMPLE_USER='a # b'", "a # b"},
        {"RAFTEXAMPLE_USER=\"a'b\"", "a'b"},
        {"RAFTEXAMPLE_USER='#a$b; c'", "#a$b; c"},
        {"RAFTEXAMPLE_USER=b\nRAFTEXAMPLE_USER=a", "a"},
        /* The other lines of the file make no difference. */
        {"RAFTEXAMPLE_PORT=1\nexport RAFTEXAMPLE_USER=a\\\nb", "ab"},
        {"TZ=UTC\nexport RAFTEXAMPLE_USER=a\\\nb", "ab"},
    };
    struct env_file f;

    for_each_row (i, cases) {
        assert_int_equal(read_once(cases[i][0], 0600, &f, NULL), 0);
        assert_non_null(f.values[CLIENT_USER]);
        assert_string_equal(f.values[CLIENT_USER], cases[i][1]);
        env_file_release(&f);
    }
}

/* These are the modes of secrets in containers. */
TEST(test_read_only_files)
{
    static const mode_t modes[] = {0400, 0440, 0444};
    struct env_file f;

    for_each_row (i, modes) {
        assert_int_equal(read_once("A=1", modes[i], &f, NULL), 0);
        env_file_release(&f);
    }
}

TEST(test_refused_files)
{
    static const struct {
        const char *text;
        mode_t mode;
        const char *says;
    } cases[] = {
        {"A=1", 0640, "chmod 600"},
        {"A=1", 0604, "chmod 600"},
        {"A=1", 0460, "chmod 600"},
        {"A=1", 0442, "chmod 600"},
        {"", 0644, "is empty"},
        {"\xef\xbb\xbf \r\n", 0600, "is empty"},
        {"# RAFTEXAMPLE_URL=secret\n", 0600, "sets no variable"},
        {"\nsecret\n", 0600, "line 2 is not of the form"},
        {"set RAFTEXAMPLE_URL=secret", 0600, "line 1 is not of the form"},
        {"$env:RAFTEXAMPLE_URL=secret", 0600, "line 1 is not of the form"},
        {"raftexample_url=secret", 0600, "no variable raftexample_url"},
        {"RAFTEXAMPLE_PASWORD=secret", 0600, "no variable RAFTEXAMPLE_PASWORD"},
        {"RAFTEXAMPLE_USER=a:secret # Ann", 0600, "line 1 has a comment"},
        {"RAFTEXAMPLE_PORT=1\nA=secret # Ann", 0600, "line 2 has a comment"},
        {"export RAFTEXAMPLE_PORT=1", 0600, "remove \"export\""},
        {"\xef\xbb\xbfRAFTEXAMPLE_PORT=1", 0600, "byte order mark"},
    };
    struct env_file f;
    struct errmsg em = {{0}};

    for_each_row (i, cases) {
        assert_int_equal(read_once(cases[i].text, cases[i].mode, &f, &em),
                         ERR_INVALID);
        assert_contains(em.text, cases[i].says);
        assert_null(strstr(em.text, "secret"));
        env_file_release(&f);
    }
    assert_int_equal(env_file_read("/", ENV_FILE_OF_CLIENT, &f, &em),
                     ERR_INVALID);
    env_file_release(&f);
    assert_int_equal(env_file_read("/nonexistent", ENV_FILE_OF_CLIENT, &f, &em),
                     -ENOENT);
    env_file_release(&f);
}

/* The package's file has only comments. The daily backups must not stop if
 * somebody deletes these, too. */
TEST(test_settings_without_variables)
{
    static const struct {
        const char *text;
        enum env_file_kind kind;
        int rc;
    } cases[] = {
        {"# comment\n", ENV_FILE_OF_NODE, 0},
        {"\n", ENV_FILE_OF_NODE, ERR_INVALID},
        {"", ENV_FILE_OF_EITHER, ERR_INVALID},
        {"", ENV_FILE_OF_RUNNING_NODE, 0},
    };

    for_each_row (i, cases) {
        struct test_file file = make(cases[i].text, 0640);
        struct env_file f;

        assert_int_equal(env_file_read(file.path, cases[i].kind, &f, NULL),
                         cases[i].rc);
        env_file_release(&f);
        assert_int_equal(unlink(file.path), 0);
    }
}

/* The daily backups need the values that the service has, whatever the operator
 * has meant. */
TEST(test_settings_of_a_running_node_are_taken_as_they_are)
{
    struct test_file file = make("\xef\xbb\xbf"
                                 "A=1\nB=$2 # two\nexport B=3\nnonsense\nC=4",
                                 0640);
    struct env_file f;

    assert_int_equal(
        env_file_read(file.path, ENV_FILE_OF_RUNNING_NODE, &f, NULL), 0);
    assert_null(env_file_get(&f, "A"));
    assert_string_equal(env_file_get(&f, "B"), "$2 # two");
    assert_string_equal(env_file_get(&f, "C"), "4");
    env_file_release(&f);
    assert_int_equal(unlink(file.path), 0);
}

TEST(test_credentials_of_a_client_stay_out_of_the_environment)
{
    struct env_file f;

    assert_int_equal(unsetenv("RAFTEXAMPLE_TOKEN"), 0);
    assert_int_equal(read_once("RAFTEXAMPLE_TOKEN=t\nOWN=1", 0600, &f, NULL),
                     0);
    assert_int_equal(env_file_export(&f, NULL), 0);
    assert_null(getenv("RAFTEXAMPLE_TOKEN"));
    assert_string_equal(getenv("OWN"), "1");
    env_file_release(&f);
}

/* --- the choice between flags, the file, and the environment --- */

/* A fake environment: NAME=VALUE texts up to a NULL. */
static const char *fake_getenv(void *ctx, const char *name)
{
    size_t len = strlen(name);

    for (const char *const *v = ctx; *v != NULL; v++) {
        if (strncmp(*v, name, len) == 0 && (*v)[len] == '=') {
            return *v + len + 1;
        }
    }
    return NULL;
}

struct client {
    struct credentials found;
    struct endpoint to;
};

/* Find the credentials for this file, value of --token, and environment. */
static int parse(const char *file, const char *token, const char *const *env,
                 struct client *out, struct errmsg *em)
{
    struct test_file f = make(file, 0600);
    int rc;

    *out = (struct client){.found.env_path = f.path, .to.token = token};
    rc = credentials_find(&out->found, &out->to, fake_getenv,
                          (void *)(uintptr_t)env, em);
    if (rc < 0) {
        credentials_release(&out->found);
    }
    assert_int_equal(unlink(f.path), 0);
    return rc;
}

static void assert_login(const struct client *c, const char *user,
                         const char *password)
{
    assert_ptr_equal(c->to.login, &c->found.login);
    assert_null(c->to.token);
    assert_memory_equal(c->found.login.user.data, user, strlen(user));
    assert_int_equal(c->found.login.user.len, strlen(user));
    assert_string_equal((const char *)c->found.login.password.data, password);
}

TEST(test_sources)
{
    static const char *const none[] = {NULL};
    static const char *const env[] = {
        "RAFTEXAMPLE_USER=a:b:c", "RAFTEXAMPLE_CACERT=ca",
        "RAFTEXAMPLE_TOKEN=", "RAFTEXAMPLE_CERT=of-the-server", NULL};
    static const char *const parts[] = {"RAFTEXAMPLE_USER=a:b",
                                        "RAFTEXAMPLE_PASSWORD=c", NULL};
    struct client c;

    assert_int_equal(parse("TZ=UTC", NULL, env, &c, NULL), 0);
    assert_login(&c, "a", "b:c");
    assert_string_equal(c.to.tls.ca, "ca");
    assert_null(c.to.tls.cert);
    credentials_release(&c.found);

    assert_int_equal(parse("TZ=UTC", NULL, parts, &c, NULL), 0);
    assert_login(&c, "a:b", "c");
    credentials_release(&c.found);

    assert_int_equal(parse("RAFTEXAMPLE_USER=d:e", NULL, parts, &c, NULL), 0);
    assert_login(&c, "d", "e");
    credentials_release(&c.found);

    assert_int_equal(parse("RAFTEXAMPLE_TOKEN=t", NULL, env, &c, NULL), 0);
    assert_string_equal(c.to.token, "t");
    assert_null(c.to.login);
    credentials_release(&c.found);

    assert_int_equal(parse("RAFTEXAMPLE_USER=d:e\nRAFTEXAMPLE_CLIENT_CERT=x\n"
                           "RAFTEXAMPLE_CLIENT_KEY=y",
                           "t", none, &c, NULL),
                     0);
    assert_string_equal(c.to.token, "t");
    assert_null(c.to.login);
    assert_string_equal(c.to.tls.cert, "x");
    assert_string_equal(c.to.tls.key, "y");
    credentials_release(&c.found);
}

TEST(test_secret_and_other_logins)
{
    static const char *const others[][3] = {
        {"RAFTEXAMPLE_TOKEN=t"},
        {"RAFTEXAMPLE_USER=a:b"},
        {"RAFTEXAMPLE_CLIENT_CERT=x", "RAFTEXAMPLE_CLIENT_KEY=y"},
    };
    static const char *const both[] = {"RAFTEXAMPLE_SECRET=s",
                                       "RAFTEXAMPLE_TOKEN=t", NULL};
    struct client c;

    for_each_row (i, others) {
        assert_int_equal(
            parse("RAFTEXAMPLE_SECRET=s", NULL, others[i], &c, NULL), 0);
        assert_string_equal(c.to.tls.secret, "s");
        assert_null(c.to.token);
        assert_null(c.to.login);
        assert_null(c.to.tls.cert);
        credentials_release(&c.found);
    }

    /* An administrator exports the token of raftexample view. */
    assert_int_equal(parse("TZ=UTC", NULL, both, &c, NULL), 0);
    assert_string_equal(c.to.token, "t");
    credentials_release(&c.found);
}

TEST(test_refused_variables)
{
    static const struct {
        const char *file;
        const char *says;
    } cases[] = {
        {"RAFTEXAMPLE_USER=root", "NAME:PASSWORD"},
        {"RAFTEXAMPLE_USER=root:", "NAME:PASSWORD"},
        {"RAFTEXAMPLE_USER=:secret", "NAME:PASSWORD"},
        {"RAFTEXAMPLE_PASSWORD=x", "NAME:PASSWORD"},
        {"RAFTEXAMPLE_USER=a:b\nRAFTEXAMPLE_TOKEN=t", "remove one"},
        {"RAFTEXAMPLE_CLIENT_KEY=k", "set together"},
        {"RAFTEXAMPLE_TOKEN='a b'", "blanks"},
    };
    static const char *const none[] = {NULL};
    struct client c;

    for_each_row (i, cases) {
        struct errmsg em = {{0}};

        assert_int_equal(parse(cases[i].file, NULL, none, &c, &em),
                         ERR_INVALID);
        assert_contains(em.text, cases[i].says);
    }
}
