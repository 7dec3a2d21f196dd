/* Goal: members that apply the same requests have the same snapshot, byte for
 * byte, and a refused change of users or alarms has no effect on it. Method:
 * random requests to two stores. One of them frees memory at other times, and
 * is now and then replaced by a copy from a snapshot. */

#include <stdio.h>

#include "proto/command.h"
#include "src/base/buf.h"
#include "src/base/rng.h"
#include "src/base/text.h"
#include "src/kv/alarms.h"
#include "src/kv/users.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/test.h"

#define REQUEST_SIZE 80

#define PRINT(...) (void)snprintf(out, REQUEST_SIZE, __VA_ARGS__)

/* Print a request. Its random key is between `a` and `j`. */
static void make_request(struct rng *r, char out[REQUEST_SIZE])
{
    char key = (char)('a' + rng_below(r, 10));
    int n = (int)rng_below(r, 5) + 1;

    switch (rng_below(r, 12)) {
    case 0:
        PRINT("grant %d 100", n);
        break;
    case 1:
        PRINT("revoke %d", n);
        break;
    case 2:
        PRINT("compact %d", (int)rng_below(r, 100));
        break;
    case 3:
        PRINT("put %c 1 lease=%d", key, n);
        break;
    case 4:
        PRINT("put %c 22 ttl=%d", key, n);
        break;
    case 5:
        PRINT("put %c '' keep_value", key);
        break;
    case 6:
        PRINT("delete %c..e", key);
        break;
    case 7:
        PRINT("if version %c = %d then put x 1 delete a..d else delete x end",
              key, n);
        break;
    case 8:
        PRINT("if then put y 1 get %c rev=%d else end", key, 10 * n);
        break;
    default:
        PRINT("put %c 333", key);
    }
}

/* Make a random change of users, roles or alarms. */
static int change_settings(struct kvstore *s, uint64_t seed)
{
    static const char *const names[] = {"root", "ann", "eve"};
    struct rng r;

    rng_seed(&r, seed);
    struct auth_change c = {
        .kind = (enum auth_change_kind)(rng_below(&r, AUTH_ROLE_REVOKE) + 1),
        .name = text_bytes(names[rng_below(&r, ARRAY_LEN(names))]),
        .role = text_bytes(names[rng_below(&r, ARRAY_LEN(names))]),
        .key = text_bytes("a"),
    };
    struct kv_alarm alarm = {rng_below(&r, 3), ALARM_CORRUPT};

    return rng_below(&r, 4) == 0
               ? kvstore_set_alarm(s, &alarm, rng_below(&r, 2) == 0)
               : kvstore_change_users(s, &c);
}

static void take_snapshot(const struct kvstore *s, struct buf *out)
{
    buf_init(out, BUF_UNLIMITED);
    assert_int_equal(kvstore_snapshot(s, out), 0);
}

/* Check that both have the same bytes, and release the second one. */
static void expect_equal(const struct buf *a, struct buf *b)
{
    assert_int_equal(b->len, a->len);
    assert_memory_equal(b->data, a->data, a->len);
    buf_release(b);
}

/* Change the settings of both stores. If this is refused, the snapshot must
 * stay the same. */
static void change_both(struct kvstore *a, struct kvstore *b, uint64_t seed)
{
    struct buf before;
    struct buf after;

    take_snapshot(a, &before);
    int rc = change_settings(a, seed);

    assert_int_equal(change_settings(b, seed), rc);
    if (rc < 0) {
        take_snapshot(a, &after);
        expect_equal(&before, &after);
    }
    buf_release(&before);
}

static void compare_stores(const struct kvstore *a, struct kvstore *b,
                           bool copies)
{
    struct buf x;
    struct buf y;

    take_snapshot(a, &x);
    take_snapshot(b, &y);
    expect_equal(&x, &y);
    if (copies) {
        assert_int_equal(kvstore_restore(b, buf_bytes(&x), NULL), 0);
    }
    buf_release(&x);
}

static void run_requests(struct rng *r, struct kvstore *a, struct kvstore *b)
{
    struct buf answers[2];

    buf_init(&answers[0], BUF_UNLIMITED);
    buf_init(&answers[1], BUF_UNLIMITED);
    for (int i = 0; i < 200; i++) {
        char request[REQUEST_SIZE];

        make_request(r, request);
        kv_answer(a, request, &answers[0]);
        kv_answer(b, request, &answers[1]);
        if (rng_below(r, 10) == 0) {
            change_both(a, b, rng_below(r, UINT32_MAX));
        }
        kvstore_tidy(b, (size_t)rng_below(r, 5));
        if (rng_below(r, 20) == 0) {
            compare_stores(a, b, rng_below(r, 3) == 0);
        }
    }
    expect_equal(&answers[0], &answers[1]);
    buf_release(&answers[0]);
}

TEST(test_equal_requests_give_equal_snapshots)
{
    struct rng r;

    rng_seed(&r, 1);
    for (int i = 0; i < 300; i++) {
        struct kvstore *a = kv_new_store();
        struct kvstore *b = kvstore_new(2);

        kvstore_begin_revisions(b);
        run_requests(&r, a, b);
        kvstore_free(a);
        kvstore_free(b);
    }
}
