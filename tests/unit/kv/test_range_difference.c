/* Goal: a difference has each key that has changed since a revision exactly
 * once, with its state at that revision and its state when the difference was
 * opened, whatever happens to the store in the meantime. Method: random writes.
 * The expected answer is computed beforehand from the history. */

#include <stdio.h>

#include "proto/command.h"
#include "src/base/buf.h"
#include "src/base/text.h"
#include "src/kv/range_difference.h"
#include "tests/lib/kv_requests.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/property.h"

#define N_KEYS 200

struct model {
    /* Value of each key, which is the revision that wrote it; 0 if the key does
     * not exist. */
    uint64_t now[N_KEYS];
    uint64_t then[N_KEYS];
    uint64_t last[N_KEYS]; /* revision of the last change, or 0 */
    bool in_prefix[N_KEYS];
    size_t next; /* next key of the answer */
    struct property *p;
    unsigned refuse_percent;
};

static struct bytes key_of(size_t i, char out[16])
{
    int n = snprintf(out, 16, "/%zu/%03zu", i % 3, i);

    return (struct bytes){(const uint8_t *)out, (size_t)n};
}

static size_t index_of(struct bytes key)
{
    uint64_t i = 0;

    assert_int_equal(key.len, 6);
    assert_true(text_get_u64((struct bytes){key.data + 3, 3}, N_KEYS - 1, &i));
    return (size_t)i;
}

static void write_some(struct property *p, struct kvstore *s, size_t n)
{
    char text[16];

    for (; n > 0; n--) {
        struct bytes key = key_of((size_t)property_below(p, N_KEYS), text);
        uint64_t value = kvstore_revision(s) + 1;
        struct txn_op op = {.kind = TXN_OP_DELETE, .delete = {.key = key}};
        struct txn t = {.success = {&op, 1}};

        if (property_chance(p, 40)) {
            PROPERTY_OK(p, kvstore_apply_txn(s, &t, NULL));
        } else {
            (void)kvstore_set(s, key,
                              (struct bytes){(const uint8_t *)&value, 8});
        }
    }
}

static uint64_t value_in(const struct kv_pair *pair)
{
    uint64_t value = 0;

    assert_int_equal(pair->value.len, sizeof(value));
    memcpy(&value, pair->value.data, sizeof(value));
    return value;
}

static void make_answer(struct model *m, const struct kvstore *s,
                        uint64_t since, struct bytes prefix)
{
    char text[16];

    for (uint64_t at = kvstore_place_of(s, since + 1);
         at < kvstore_end_place(s); at++) {
        struct kv_change c;
        size_t i;

        kvstore_change_at(s, at, &c);
        i = index_of(c.pair.key);
        if (m->last[i] == 0) {
            m->then[i] = c.has_before ? value_in(&c.before) : 0;
        }
        m->now[i] = c.is_deletion ? 0 : value_in(&c.pair);
        m->last[i] = c.revision;
    }
    for (size_t i = 0; i < N_KEYS; i++) {
        struct bytes key = key_of(i, text);

        m->in_prefix[i] = key.len >= prefix.len &&
                          memcmp(key.data, prefix.data, prefix.len) == 0;
    }
}

/* Return the key after `i` in the order /0/000, /0/003, ..., /1/001, ... */
static size_t after(size_t i)
{
    return i + 3 < N_KEYS ? i + 3 : i % 3 == 2 ? N_KEYS : i % 3 + 1;
}

static void skip_others(struct model *m)
{
    while (m->next < N_KEYS &&
           (m->last[m->next] == 0 || !m->in_prefix[m->next])) {
        m->next = after(m->next);
    }
}

static bool see(void *arg, const struct kv_change *c)
{
    struct model *m = arg;
    struct property *p = m->p;
    size_t i = index_of(c->pair.key);

    if (property_chance(p, m->refuse_percent)) {
        return false;
    }
    skip_others(m);
    PROPERTY_EQ(p, i, m->next);
    PROPERTY_EQ(p, c->revision, m->last[i]);
    PROPERTY_EQ(p, c->is_deletion, m->now[i] == 0);
    PROPERTY_EQ(p, c->has_before, m->then[i] != 0);
    PROPERTY_EQ(p, c->is_deletion ? 0 : value_in(&c->pair), m->now[i]);
    PROPERTY_EQ(p, c->has_before ? value_in(&c->before) : 0, m->then[i]);
    m->next = after(i);
    return true;
}

/* Restore the store from its own snapshot. */
static void restore(struct property *p, struct kvstore *s)
{
    struct buf b = {0};

    PROPERTY_OK(p, kvstore_snapshot(s, &b));
    PROPERTY_OK(p, kvstore_restore(s, buf_bytes(&b), NULL));
    buf_release(&b);
}

static void disturb(struct property *p, struct kvstore *s)
{
    write_some(p, s, (size_t)property_below(p, 20));
    if (property_chance(p, 20)) {
        (void)kvstore_compact(s, kvstore_revision(s));
    }
    if (property_chance(p, 5)) {
        restore(p, s);
    }
    kvstore_tidy(s, (size_t)property_below(p, 100));
}

static void seek(struct property *p, struct model *m, struct kv_difference *d)
{
    size_t i = (size_t)property_below(p, N_KEYS);
    char text[16];

    if (property_chance(p, 20)) {
        kv_difference_seek(d, (struct bytes){0});
        m->next = 0;
    } else {
        kv_difference_seek(d, key_of(i, text));
        m->next = after(i);
    }
}

PROPERTY(test_difference_has_each_changed_key_once)
{
    static const char *const prefixes[] = {"", "/", "/1/", "/2/00", "/3", "x"};
    struct kvstore *s = kv_new_store();
    struct bytes prefix =
        text_bytes(prefixes[property_below(p, ARRAY_LEN(prefixes))]);
    struct model m = {.p = p, .refuse_percent = 5};
    struct kv_difference *d;
    uint64_t since;
    int rc;

    write_some(p, s, (size_t)property_below(p, 400));
    since = property_between(p, kvstore_compacted(s), kvstore_revision(s));
    (void)kvstore_compact(s, since);
    write_some(p, s, (size_t)property_below(p, 200));
    make_answer(&m, s, since, prefix);
    PROPERTY_OK(p, kv_difference_open(s, prefix, since, &d));
    PROPERTY_EQ(p, kv_difference_revision(d), kvstore_revision(s));
    do {
        size_t n = (size_t)property_below(p, 50);

        if (property_chance(p, 5)) {
            seek(p, &m, d);
        }
        rc = kv_difference_next(d, &n, see, &m);
        PROPERTY_CHECK(p, rc >= 0);
        disturb(p, s);
    } while (rc > 0);
    skip_others(&m);
    PROPERTY_EQ(p, m.next, N_KEYS);
    kv_difference_close(d);
    kvstore_free(s);
}

static bool refuse(void *arg, const struct kv_change *c)
{
    return false;
}

TEST(test_difference_knows_its_limits)
{
    struct kvstore *s = kv_new_store();
    struct kv_difference *d = NULL;
    size_t n = 100;

    for (int i = 0; i < 4; i++) {
        (void)kvstore_set(s, text_bytes("k"), text_bytes("v"));
    }
    assert_int_equal(kvstore_compact(s, 3), 0);
    assert_int_equal(kv_difference_open(s, text_bytes(""), 2, &d),
                     ERR_REVISION_COMPACTED);
    assert_int_equal(
        kv_difference_open(s, text_bytes(""), kvstore_revision(s) + 1, &d),
        ERR_REVISION_FUTURE);
    kv_difference_close(d);

    /* The memory that is kept for lists is limited. */
    assert_int_equal(kv_difference_open(s, text_bytes(""), 3, &d), 0);
    (void)kvstore_set(s, text_bytes("k"), text_bytes("w"));
    assert_int_equal(kv_difference_next(d, &n, refuse, NULL), 1);
    assert_int_equal(kvstore_limit_lists(s, 0), 1);
    assert_int_equal(kv_difference_next(d, &n, refuse, NULL), ERR_LIST_ENDED);
    kv_difference_close(d);
    kvstore_free(s);
}

static bool count(void *arg, const struct kv_change *c)
{
    assert_true(text_is(c->pair.value, "v"));
    ++*(size_t *)arg;
    return true;
}

/* Between two steps of a change, the store shows the state before the
 * change. */
TEST(test_difference_within_a_long_change)
{
    struct kvstore *s = kv_new_store();
    struct txn_op ops[] = {
        {.kind = TXN_OP_PUT,
         .put = {.key = text_bytes("a"), .value = text_bytes("w")}},
        {.kind = TXN_OP_PUT,
         .put = {.key = text_bytes("b"), .value = text_bytes("w")}},
    };
    struct txn t = {.success = {ops, ARRAY_LEN(ops)}};
    struct kv_difference *d = NULL;
    struct kv_txn *x;
    size_t n_seen = 0;
    size_t n = 3;

    (void)kvstore_set(s, text_bytes("a"), text_bytes("v"));
    x = kv_txn_begin(s, &t, NULL);
    assert_int_equal(kv_txn_go_on(x, &n), 1);
    assert_int_equal(kv_difference_open(s, text_bytes(""), 1, &d), 0);
    n = 100;
    assert_int_equal(kv_txn_go_on(x, &n), 0);
    kv_txn_free(x);
    n = 100;
    assert_int_equal(kv_difference_next(d, &n, count, &n_seen), 0);
    assert_int_equal(n_seen, 1);
    assert_int_equal(kv_difference_revision(d), 2);
    kv_difference_close(d);
    kvstore_free(s);
}

static bool copy_ttls(void *arg, const struct kv_change *c)
{
    uint64_t *ttls = arg;

    ttls[0] = c->before.ttl;
    ttls[1] = c->pair.ttl;
    return true;
}

/* Leases that end or begin while a difference is read do not change it. */
TEST(test_difference_has_the_leases_of_its_time)
{
    static const struct kv_case before[] = {
        {"grant 7 10", ""}, {"put a 1 lease=7", "new put"}, {"revoke 7", "new"},
        {"grant 7 60", ""}, {"put a 2 lease=7", "new put"},
    };
    static const struct kv_case later[] = {
        {"revoke 7", "new"},
        {"grant 7 90", ""},
    };
    struct kvstore *s = kv_new_store();
    struct kv_difference *d = NULL;

    KV_CHECK(s, before);
    assert_int_equal(kv_difference_open(s, text_bytes(""), 2, &d), 0);
    for (size_t i = 0; i <= ARRAY_LEN(later); i++) {
        uint64_t ttls[2] = {1, 1};
        size_t n = 100;

        kv_difference_seek(d, (struct bytes){0});
        assert_int_equal(kv_difference_next(d, &n, copy_ttls, ttls), 0);
        assert_int_equal(ttls[0], 0); /* this lease had ended */
        assert_int_equal(ttls[1], 60);
        if (i < ARRAY_LEN(later)) {
            kv_check_requests(s, &later[i], 1);
        }
    }
    kv_difference_close(d);
    kvstore_free(s);
}

/* A snapshot does not have the revisions at which leases were granted. */
TEST(test_difference_has_leases_from_a_snapshot)
{
    static const struct kv_case before[] = {
        {"grant 7 60", ""},
        {"put a 1 lease=7", "new put"},
        {"put a 2 lease=7", "new put"},
    };
    struct kvstore *s = kv_new_store();
    struct kv_difference *d = NULL;
    uint64_t ttls[2];
    size_t n = 100;
    struct buf b = {0};

    KV_CHECK(s, before);
    assert_int_equal(kvstore_snapshot(s, &b), 0);
    assert_int_equal(kvstore_restore(s, buf_bytes(&b), NULL), 0);
    buf_release(&b);
    assert_int_equal(kv_difference_open(s, text_bytes(""), 2, &d), 0);
    assert_int_equal(kv_difference_next(d, &n, copy_ttls, ttls), 0);
    assert_int_equal(ttls[0], 60);
    assert_int_equal(ttls[1], 60);
    kv_difference_close(d);
    kvstore_free(s);
}
