/* Members of a small program in this process, which are connected over
 * loopback. Most tests run them on one event loop of the test. */

#ifndef TESTS_UNIT_MEMBER_GROUP_H
#define TESTS_UNIT_MEMBER_GROUP_H

#include "src/lib/member/state.h"

#include <stdlib.h>
#include <unistd.h>
#include <uv.h>

#include "src/base/alloc.h"
#include "tests/lib/http_fixture.h"
#include "tests/lib/test.h"
#include "tests/lib/vfs_dir.h"

#define N_FOUNDERS 3
#define N_MAX      4
#define WAIT_MS    5
#define WAITS_MAX  4000

/* A member of the test. Its state is a number, to which each command adds the
 * value of its byte. */
struct one {
    struct etcdraft_member *m;
    uint64_t count;
    int ended; /* argument of `ended`, or 0 */
    bool is_closed;
    uint64_t first;     /* `count` at the start */
    uint64_t leader;    /* last argument of `leader` */
    uint64_t committed; /* `count` at the last `batch` */
};

static char dir[64];
static char members[128];
static char addresses[N_MAX + 1][32];
static struct one ones[N_MAX + 1]; /* by id */
static uv_loop_t loop;
static struct etcdraft_member_options options; /* added to those of start() */

/* Member whose next command or snapshot causes a fatal error in the library, as
 * if a condition of the node were not true. */
static struct etcdraft_member *fails_in_apply;
static struct etcdraft_member *_Atomic fails_on_thread;

/* How the next member is opened, if not with etcdraft_member_open. */
static struct etcdraft_member *(*opener)(
    const struct etcdraft_member_options *o);

/* --- the program --- */

static inline void apply(void *ctx, const struct etcdraft_member_command *c)
{
    struct one *one = ctx;

    assert_int_equal((uintptr_t)c->data % sizeof(uint64_t), 0);
    ASSERT(one->m == NULL || one->m != fails_in_apply);
    one->count += *(const uint8_t *)c->data;
    assert_int_equal(
        etcdraft_member_put(c->answer, &one->count, sizeof(one->count)), 0);
}

static inline int save(void *ctx, struct etcdraft_member_stream *to)
{
    struct one *one = ctx;

    return etcdraft_member_put(to, &one->count, sizeof(one->count));
}

static inline int load(void *ctx, struct etcdraft_member_stream *from)
{
    struct one *one = ctx;

    assert_int_equal(etcdraft_member_left(from), sizeof(one->count));
    return etcdraft_member_get(from, &one->count, sizeof(one->count));
}

/* A copy of the state, for members that save it on another thread. */
struct frozen {
    struct etcdraft_member *m;
    uint64_t count;
};

static inline void *freeze(void *ctx)
{
    const struct one *one = ctx;
    struct frozen *f = xmalloc(sizeof(*f));

    *f = (struct frozen){one->m, one->count};
    return f;
}

static inline void thaw(void *ctx, void *frozen)
{
    xfree(frozen);
}

static inline int save_frozen(void *ctx, struct etcdraft_member_stream *to)
{
    struct frozen *f = ctx;

    ASSERT(f->m == NULL || f->m != fails_on_thread);
    return etcdraft_member_put(to, &f->count, sizeof(f->count));
}

static inline void on_ended(void *ctx, int error)
{
    ((struct one *)ctx)->ended = error;
}

static inline void on_closed(void *ctx)
{
    ((struct one *)ctx)->is_closed = true;
}

/* Lines are printed if the environment has LOG, to find out why a test fails.
 */
static inline void on_line(void *ctx, int level, const char *line)
{
    (void)printf("%d %d: %s\n", (int)((struct one *)ctx - ones), level, line);
}

/* --- running the members --- */

static inline void on_time(uv_timer_t *t)
{
    (void)t;
    uv_stop(&loop);
}

static inline void run_for(uint64_t ms)
{
    uv_timer_t t;

    (void)uv_timer_init(&loop, &t);
    (void)uv_timer_start(&t, on_time, ms, 0);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    uv_close((uv_handle_t *)&t, NULL);
    (void)uv_run(&loop, UV_RUN_NOWAIT);
}

/* Run the members until the condition is true. */
#define run_until(condition)                                                   \
    do {                                                                       \
        int wait = 0;                                                          \
                                                                               \
        while (!(condition)) {                                                 \
            if (wait == WAITS_MAX) {                                           \
                fail_msg("never true: %s", #condition);                        \
            }                                                                  \
            wait++;                                                            \
            run_for(WAIT_MS);                                                  \
        }                                                                      \
    } while (0)

/* Open member `i` with the options that the tests share. */
static inline void open_member(int i, const char *list, uv_loop_t *its_loop)
{
    char *own = xasprintf("%s/%d", dir, i);
    struct etcdraft_member_options o = options;

    o.id = (uint64_t)i;
    o.dir = own;
    o.members = list;
    o.address = addresses[i];
    o.ctx = &ones[i];
    o.apply = o.apply == NULL ? apply : o.apply;
    o.save = o.save != NULL ? o.save : o.freeze == NULL ? save : save_frozen;
    o.load = load;
    if (o.log == NULL && getenv("LOG") != NULL) {
        o.log = on_line;
    }
    o.loop = its_loop;
    o.ended = on_ended;
    o.closed = on_closed;
    o.election_ms = o.election_ms == 0 ? 200 : o.election_ms;
    o.save_every = 20;
    ones[i] = (struct one){.count = ones[i].first, .first = ones[i].first};
    ones[i].m = (opener == NULL ? etcdraft_member_open : opener)(&o);
    opener = NULL;
    xfree(own);
}

static inline void start(int i, const char *list)
{
    open_member(i, list, &loop);
}

static inline void stop(int i)
{
    if (ones[i].m != NULL) {
        etcdraft_member_close(ones[i].m);
        ones[i].m = NULL;
        run_until(ones[i].is_closed);
    }
}

static struct etcdraft_member_result result;
static uint64_t answered;
static char why[256];

static inline void on_done(void *ctx, const struct etcdraft_member_result *r)
{
    bool *is_done = ctx;

    assert_false(*is_done);
    *is_done = true;
    result = *r;
    (void)snprintf(why, sizeof(why), "%s", r->why);
    if (r->len == sizeof(answered)) {
        memcpy(&answered, r->data, sizeof(answered));
    }
}

/* Add `by` to the count by a command to member `i`. Returns the error. */
static inline int add(int i, uint8_t by)
{
    bool is_done = false;

    etcdraft_member_write(ones[i].m, &by, 1, on_done, &is_done);
    assert_false(is_done);
    run_until(is_done);
    return result.error;
}

static inline int add_member(int by, int i)
{
    bool is_done = false;

    etcdraft_member_add(ones[by].m, (uint64_t)i, addresses[i], on_done,
                        &is_done);
    run_until(is_done);
    return result.error;
}

static inline int remove_member(int by, int i)
{
    bool is_done = false;

    etcdraft_member_remove(ones[by].m, (uint64_t)i, on_done, &is_done);
    run_until(is_done);
    return result.error;
}

static inline void remove_files(const char *path)
{
    char *command = xasprintf("rm -rf %s", path);

    assert_int_equal(system(command), 0);
    xfree(command);
}

/* --- fixture --- */

static int reserved[N_MAX + 1];

/* Return a port on which a member can listen, but which the system gives to no
 * other test while *fd is open. */
static inline unsigned reserve_port(int *fd)
{
    struct sockaddr_in a = {.sin_family = AF_INET,
                            .sin_addr = {htonl(INADDR_LOOPBACK)}};
    socklen_t len = sizeof(a);

    *fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(*fd, (struct sockaddr *)&a, len), 0);
    assert_int_equal(
        setsockopt(*fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(getsockname(*fd, (struct sockaddr *)&a, &len), 0);
    return ntohs(a.sin_port);
}

static inline void set_up(void **state)
{
    size_t len = 0;

    vfs_dir_make_in_memory(dir, sizeof(dir));
    assert_int_equal(uv_loop_init(&loop), 0);
    options = (struct etcdraft_member_options){0};
    memset(ones, 0, sizeof(ones));
    for (int i = 1; i <= N_MAX; i++) {
        (void)snprintf(addresses[i], sizeof(addresses[i]), "127.0.0.1:%u",
                       reserve_port(&reserved[i]));
        if (i <= N_FOUNDERS) {
            len +=
                (size_t)snprintf(members + len, sizeof(members) - len,
                                 "%s%d=%s", i == 1 ? "" : ",", i, addresses[i]);
        }
    }
}

static inline void tear_down(void **state)
{
    for (int i = 1; i <= N_MAX; i++) {
        stop(i);
        (void)close(reserved[i]);
    }
    assert_int_equal(uv_run(&loop, UV_RUN_DEFAULT), 0);
    assert_int_equal(uv_loop_close(&loop), 0);
    remove_files(dir);
}

static inline void start_all(void)
{
    for (int i = 1; i <= N_FOUNDERS; i++) {
        start(i, members);
    }
}

/* --- a member with a loop of its own --- */

static inline struct etcdraft_member *
open_alone(struct etcdraft_member_options *o)
{
    static char list[64];

    (void)snprintf(list, sizeof(list), "1=%s", addresses[1]);
    o->id = 1;
    o->dir = o->dir == NULL ? dir : o->dir;
    o->members = o->members == NULL ? list : o->members;
    o->ctx = &ones[1];
    o->apply = o->apply == NULL ? apply : o->apply;
    o->save = save;
    o->load = load;
    o->election_ms = o->election_ms == 0 ? 100 : o->election_ms;
    ones[1] = (struct one){0};
    return etcdraft_member_open(o);
}

static inline void on_done_wake(void *ctx,
                                const struct etcdraft_member_result *r)
{
    bool is_done = false;

    on_done(&is_done, r);
    etcdraft_member_wake(ctx);
}

static inline void expect_refusal(struct etcdraft_member_options *o,
                                  const char *text)
{
    struct etcdraft_member *m = open_alone(o);
    bool is_done = false;

    assert_int_equal(etcdraft_member_run(m, -1), ETCDRAFT_MEMBER_FAILED);
    if (strstr(etcdraft_member_why(m), text) == NULL) {
        fail_msg("%s", etcdraft_member_why(m));
    }
    etcdraft_member_write(m, "\1", 1, on_done, &is_done);
    etcdraft_member_close(m);
    assert_true(is_done);
    assert_int_equal(result.error, ETCDRAFT_MEMBER_ENDED);
}

#endif /* TESTS_UNIT_MEMBER_GROUP_H */
