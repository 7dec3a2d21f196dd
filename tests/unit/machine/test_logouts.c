/* A token that was logged out must never come back, although the list is
 * bounded. We compare the list with a plain record of random logouts. */

#include "src/machine/logouts.h"

#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/users.h"
#include "tests/lib/test.h"

enum {
    ANN = 2,
    BEN = 3,
    N_TIMES = 200
};

static struct users *users;
static struct logouts list;

static void setup(void **state)
{
    users = users_new();
    users_set_password(users, users_insert_user(users, 0, text_bytes("ann")),
                       text_bytes(""), ANN);
    users_set_password(users, users_insert_user(users, 1, text_bytes("ben")),
                       text_bytes(""), BEN);
}

static void teardown(void **state)
{
    logouts_release(&list);
    users_unref(users);
}

FIXTURE(setup, teardown);

static void add(uint64_t user, uint64_t made_s)
{
    logouts_add(&list, (struct token_id){user, made_s}, users);
}

static bool covers(uint64_t user, uint64_t made_s)
{
    return logouts_cover(&list, (struct token_id){user, made_s});
}

/* Check the list against the times `is_out` at which Ann's tokens are logged
 * out. */
static void compare(const bool is_out[N_TIMES])
{
    size_t n_newer = 0;

    for (uint64_t s = N_TIMES; s-- > 0;) {
        uint64_t free_s = logouts_free_time(&list, (struct token_id){ANN, s});

        assert_int_equal(covers(ANN, s), is_out[s] || n_newer >= LOGOUTS_MAX);
        assert_int_equal(covers(BEN, s), s == 7);
        assert_false(covers(ANN, free_s));
        assert_int_equal(free_s == s, !covers(ANN, s));
        n_newer += is_out[s];
    }
}

TEST(test_random_logouts_with_restarts)
{
    bool is_out[N_TIMES] = {false};
    struct buf saved = {0};
    struct rng rng;

    rng_seed(&rng, 1);
    add(BEN, 7);
    for (int i = 0; i < N_TIMES; i++) {
        uint64_t s = rng_below(&rng, N_TIMES);

        is_out[s] = true;
        add(ANN, s);
        compare(is_out);
        assert_true(list.n <= 1 + LOGOUTS_MAX);

        buf_reset(&saved);
        logouts_encode(&list, &saved);
        logouts_decode(&list, buf_bytes(&saved));
        compare(is_out);
    }
    buf_release(&saved);
}

TEST(test_new_password_frees_the_logouts)
{
    add(ANN, 1);
    users_set_password(users, user_by_id(users, ANN), text_bytes(""), 4);
    add(ANN, 2);
    add(BEN, 3);
    assert_int_equal(list.n, 1);
    assert_true(covers(BEN, 3));
}

TEST(test_malformed_lists)
{
    static const struct {
        const char *in;
        size_t n;
    } cases[] = {
        {"", 0},         {"\2", 0},       {"\2\200", 0},
        {"\2\5\2\5", 1}, {"\3\5\2\6", 1}, {"\2\5\3\1\3", 2},
    };

    for_each_row (i, cases) {
        logouts_decode(&list, text_bytes(cases[i].in));
        assert_int_equal(list.n, cases[i].n);
    }
}
