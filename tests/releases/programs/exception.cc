// exception DIR MEMBERS: check that an exception out of `apply` or `load` ends
// only the member. The same process then opens its directory and port again.

#include <etcdraft/member.h>

#include <cstdio>
#include <cstdlib>
#include <uv.h>

#define CHECK(condition)                                                       \
    if (!(condition)) {                                                        \
        std::fprintf(stderr, "line %d: %s\n", __LINE__, #condition);           \
        std::exit(1);                                                          \
    }

struct refusal {
};

static bool must_throw = true;
static int n_applied, n_results, last_error;

static void apply(void *, const etcdraft_member_command *)
{
    if (must_throw) {
        throw refusal();
    }
    n_applied++;
}

static void done(void *, const etcdraft_member_result *r)
{
    if (!etcdraft_member_repeat(r)) {
        n_results++;
        last_error = r->error;
    }
}

static bool throws(etcdraft_member *m)
{
    try {
        while (etcdraft_member_run(m, 10) == 0) {
        }
    } catch (const refusal &) {
        return true;
    }
    std::fprintf(stderr, "%s\n", etcdraft_member_why(m));
    return false;
}

static bool throws_at_start(etcdraft_member_options o,
                            decltype(etcdraft_member_open) start)
{
    o.load = [](void *, etcdraft_member_stream *) -> int { throw refusal(); };
    try {
        std::fprintf(stderr, "%s\n", etcdraft_member_why(start(&o)));
    } catch (const refusal &) {
        return true;
    }
    return false;
}

// The member must leave nothing on the loop, and call the program no more.
static void throw_on_own_loop(etcdraft_member_options o)
{
    uv_loop_t loop;

    CHECK(uv_loop_init(&loop) == 0);
    o.loop = &loop;
    o.ended = [](void *, int) { std::abort(); };
    o.closed = [](void *) { std::abort(); };
    CHECK(throws_at_start(o, etcdraft_member_open));
    CHECK(uv_run(&loop, UV_RUN_DEFAULT) == 0 && uv_loop_close(&loop) == 0);
}

int main(int argc, char **argv)
{
    etcdraft_member_options o = {};

    CHECK(argc == 3);
    o.id = 1;
    o.dir = argv[1];
    o.members = argv[2];
    o.apply = apply;
    o.save = [](void *, etcdraft_member_stream *to) {
        return etcdraft_member_put(to, &n_applied, sizeof(n_applied));
    };
    o.load = [](void *, etcdraft_member_stream *from) {
        return etcdraft_member_get(from, &n_applied, sizeof(n_applied));
    };
    etcdraft_member *m = etcdraft_member_open(&o);

    etcdraft_member_write(m, "a", 1, done, nullptr);
    CHECK(throws(m));
    CHECK(etcdraft_member_run(m, 0) == ETCDRAFT_MEMBER_FAILED);
    CHECK(etcdraft_member_why(m)[0] != '\0');
    etcdraft_member_close(m);
    CHECK(n_results == 1 && last_error == ETCDRAFT_MEMBER_UNKNOWN);

    // The first command was final, so the next start passes it again.
    must_throw = false;
    m = etcdraft_member_open(&o);
    etcdraft_member_write(m, "b", 1, done, nullptr);
    while (n_results < 2 && etcdraft_member_run(m, 10) == 0) {
    }
    std::fprintf(stderr, "%s\n", etcdraft_member_why(m));
    CHECK(n_results == 2 && last_error == 0 && n_applied == 2);
    while (etcdraft_member_get_number(m, ETCDRAFT_MEMBER_SAVED) == 0) {
        CHECK(etcdraft_member_run(m, 10) == 0);
    }
    etcdraft_member_close(m);

    // The program gets no member that it could close.
    CHECK(throws_at_start(o, etcdraft_member_open));
    throw_on_own_loop(o);
    CHECK(throws_at_start(o, etcdraft_member_recover));
    m = etcdraft_member_recover(&o);
    CHECK(etcdraft_member_run(m, 0) == 0 && n_applied == 2);
    etcdraft_member_close(m);
}
