/* Goal: the state of a program is saved and loaded as member.h promises, on
 * this thread and on others, and mistakes of the program are errors. Method:
 * one member, whose state is a text, to which each command adds a letter. */

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "src/lib/member/state.h"
#include "tests/lib/http_fixture.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

#define SAVE_EVERY 5

static char dir[64];
static char members[32];
static char text[256];        /* the state */
static uint64_t last;         /* index of the last command in `text` */
static unsigned n_loads;      /* calls of load, or of adopt */
static unsigned n_applies;    /* calls of apply */
static unsigned n_saves;      /* calls of save */
static unsigned n_prepared;   /* results of prepare that exist */
static unsigned n_frozen;     /* results of freeze that exist */
static bool reads_too_little; /* load leaves a byte */
static bool cannot_freeze;    /* freeze returns NULL */

/* The thread that saves a frozen state uses these, too. */
static atomic_bool saves_badly; /* save writes other bytes each time */
static pthread_mutex_t log_lock = PTHREAD_MUTEX_INITIALIZER;
static char log_text[4096];

/* --- the program --- */

static void apply(void *ctx, const struct etcdraft_member_command *c)
{
    size_t len = strlen(text);

    assert_true(c->index > last);
    assert_true(len + 1 < sizeof(text));
    last = c->index;
    n_applies++;
    text[len] = *(const char *)c->data;
    text[len + 1] = '\0';
    (void)etcdraft_member_put(c->answer, text, len + 2);
}

static int save(void *state, struct etcdraft_member_stream *to)
{
    const char *saved = state == NULL ? text : state;

    n_saves++;
    if (saves_badly) {
        (void)etcdraft_member_put(to, &n_saves, sizeof(n_saves));
    }
    (void)etcdraft_member_put(to, saved, strlen(saved) / 2);
    return etcdraft_member_put(to, saved + strlen(saved) / 2,
                               strlen(saved) - strlen(saved) / 2);
}

static int load(void *ctx, struct etcdraft_member_stream *from)
{
    size_t len = (size_t)etcdraft_member_left(from) - reads_too_little;

    assert_true(len < sizeof(text));
    n_loads++;
    text[len] = '\0';
    return etcdraft_member_get(from, text, len);
}

static void *freeze(void *ctx)
{
    if (cannot_freeze) {
        return NULL;
    }
    n_frozen++;
    return xstrdup(text);
}

static void thaw(void *ctx, void *frozen)
{
    n_frozen--;
    xfree(frozen);
}

static void *prepare(void *ctx, struct etcdraft_member_stream *from)
{
    size_t len = (size_t)etcdraft_member_left(from);
    char *state = xcalloc(1, len + 1);

    n_prepared++;
    for (size_t i = 0; i < len; i++) {
        assert_int_equal(etcdraft_member_get(from, &state[i], 1), 0);
    }
    assert_int_equal(etcdraft_member_get(from, state, 0), 0);
    return state;
}

static void discard(void *ctx, void *prepared)
{
    n_prepared--;
    xfree(prepared);
}

static void adopt(void *ctx, void *prepared)
{
    (void)snprintf(text, sizeof(text), "%s", (const char *)prepared);
    n_loads++;
    discard(ctx, prepared);
}

static void on_line(void *ctx, int level, const char *line)
{
    (void)pthread_mutex_lock(&log_lock);
    size_t len = strlen(log_text);

    (void)snprintf(log_text + len, sizeof(log_text) - len, "%s\n", line);
    (void)pthread_mutex_unlock(&log_lock);
}

static bool has_logged(const char *line)
{
    (void)pthread_mutex_lock(&log_lock);
    bool has = strstr(log_text, line) != NULL;

    (void)pthread_mutex_unlock(&log_lock);
    return has;
}

/* --- running the member --- */

static void set_up(void **state)
{
    uint16_t port;

    vfs_dir_make_in_memory(dir, sizeof(dir));
    (void)close(raw_listen(&port));
    (void)snprintf(members, sizeof(members), "1=127.0.0.1:%u", port);
    text[0] = '\0';
    last = 0;
    saves_badly = false;
    reads_too_little = false;
    cannot_freeze = false;
}

static void tear_down(void **state)
{
    char *command = xasprintf("rm -rf %s", dir);

    assert_int_equal(system(command), 0);
    xfree(command);
    assert_int_equal(n_frozen, 0);
    assert_int_equal(n_prepared, 0);
}

FIXTURE(set_up, tear_down);

/* Open the member. `o` has further options. */
static struct etcdraft_member *open_with(struct etcdraft_member_options o)
{
    o.id = 1;
    o.dir = dir;
    o.members = members;
    o.apply = apply;
    o.save = save;
    o.load = o.prepare == NULL ? load : NULL;
    o.log = on_line;
    o.election_ms = 50;
    o.save_every = SAVE_EVERY;
    log_text[0] = '\0';
    n_loads = 0;
    n_applies = 0;
    n_saves = 0;
    return etcdraft_member_open(&o);
}

#define OPEN(...) open_with((struct etcdraft_member_options){__VA_ARGS__})

static struct etcdraft_member *member;

static void on_done(void *ctx, const struct etcdraft_member_result *r)
{
    assert_int_equal(r->error, 0);
    assert_string_equal(r->data, text);
    *(bool *)ctx = true;
    etcdraft_member_wake(member);
}

/* Add the letters of `more` to the state, by one command each. */
static void add(struct etcdraft_member *m, const char *more)
{
    member = m;
    for (; *more != '\0'; more++) {
        bool is_done = false;

        etcdraft_member_write(m, more, 1, on_done, &is_done);
        while (!is_done) {
            assert_int_equal(etcdraft_member_run(m, 1000), 0);
        }
    }
}

/* Run the member until it has written `line` to its log. */
static void await_line(struct etcdraft_member *m, const char *line)
{
    for (int i = 0; i < 1000 && !has_logged(line); i++) {
        assert_int_equal(etcdraft_member_run(m, 10), 0);
    }
    assert_true(has_logged(line));
}

/* --- tests --- */

static void restart(struct etcdraft_member_options o)
{
    struct etcdraft_member *m = open_with(o);

    add(m, "abcdefghijkl");
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
    text[0] = '\0';
    last = 0;
    m = open_with(o);
    add(m, "m");
    assert_string_equal(text, "abcdefghijklm");
    assert_int_equal(n_loads, 1);
    assert_true(n_applies < 13);
    etcdraft_member_close(m);
}

TEST(test_small_state)
{
    restart((struct etcdraft_member_options){0});
}

TEST(test_large_state)
{
    restart((struct etcdraft_member_options){.freeze = freeze,
                                             .thaw = thaw,
                                             .prepare = prepare,
                                             .adopt = adopt,
                                             .discard = discard});
}

TEST(test_state_on_disk)
{
    struct etcdraft_member *m = OPEN(0);

    add(m, "abcdefghijkl");
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
    m = OPEN(.applied = last);
    add(m, "m");
    assert_string_equal(text, "abcdefghijklm");
    assert_int_equal(n_loads, 0);
    assert_int_equal(n_applies, 1);
    etcdraft_member_close(m);
    m = OPEN(.applied = last + 100);
    assert_int_equal(etcdraft_member_run(m, -1), ETCDRAFT_MEMBER_FAILED);
    assert_non_null(strstr(etcdraft_member_why(m), "but the log ends"));
    etcdraft_member_close(m);
}

TEST(test_save_that_writes_different_bytes)
{
    struct etcdraft_member *m = OPEN(.freeze = freeze, .thaw = thaw);

    saves_badly = true;
    add(m, "abcdefghijkl");
    await_line(m, "two different forms");
    saves_badly = false;
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
}

TEST(test_state_that_cannot_be_frozen)
{
    struct etcdraft_member *m = OPEN(.freeze = freeze, .thaw = thaw);

    cannot_freeze = true;
    add(m, "abcdefghijkl");
    await_line(m, "the program could not freeze its state");
    cannot_freeze = false;
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
}

TEST(test_load_that_reads_too_little)
{
    struct etcdraft_member *m = OPEN(0);

    add(m, "abcdefghijkl");
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
    reads_too_little = true;
    m = OPEN(0);
    assert_int_equal(etcdraft_member_run(m, -1), ETCDRAFT_MEMBER_FAILED);
    assert_non_null(strstr(etcdraft_member_why(m), "the last 1 byte "));
    etcdraft_member_close(m);
}

static void fail_to_adopt(void *ctx, void *prepared)
{
    discard(ctx, prepared);
    etcdraft_member_fail(NULL, "the disk is full");
}

/* `adopt` has no result, and at the start the program has no member yet. */
TEST(test_adopt_that_fails_at_the_start)
{
    struct etcdraft_member *m = OPEN(0);

    add(m, "abcdefghijkl");
    await_line(m, "snapshot saved at index 1");
    etcdraft_member_close(m);
    last = 0;
    m = OPEN(.prepare = prepare, .adopt = fail_to_adopt, .discard = discard);
    assert_int_equal(etcdraft_member_run(m, 0), ETCDRAFT_MEMBER_FAILED);
    assert_contains(etcdraft_member_why(m), "the disk is full");
    assert_int_equal(n_applies, 0);
    etcdraft_member_close(m);
}

static uint64_t fail_to_sum(void *ctx)
{
    etcdraft_member_fail(NULL, "the database cannot be read");
    return 0;
}

TEST(test_checksum_that_fails_at_the_start)
{
    struct etcdraft_member *m = OPEN(.checksum = fail_to_sum);

    assert_int_equal(etcdraft_member_run(m, 0), ETCDRAFT_MEMBER_FAILED);
    assert_string_equal(etcdraft_member_why(m), "the database cannot be read");
    etcdraft_member_close(m);
    m = OPEN(0);
    add(m, "a");
    etcdraft_member_close(m);
}

/* The data of another program cannot be opened by mistake. */
TEST(test_directory_in_use)
{
    struct etcdraft_member *m = OPEN(0);
    struct etcdraft_member *other = OPEN(.listen = "127.0.0.1:0");

    assert_int_equal(etcdraft_member_run(other, -1), ETCDRAFT_MEMBER_FAILED);
    assert_non_null(
        strstr(etcdraft_member_why(other), "each member needs a directory"));
    etcdraft_member_close(other);
    add(m, "a");
    etcdraft_member_close(m);
}
