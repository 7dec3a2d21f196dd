/* Goal: the store detects whether a range was unchanged since a revision,
 * however much was compacted in the meantime. Method: random changes,
 * compactions and copies by snapshots, compared with the last change of each
 * key. */

#include "src/kv/tombstones.h"

#include "proto/command.h"
#include "src/base/alloc.h"
#include "src/kv/state.h"
#include "tests/lib/kv_whole.h"
#include "tests/lib/property.h"

#define N_KEYS    60
#define N_CHANGES 100

struct model {
    struct kvstore *store;
    uint64_t changed[N_CHANGES + 2]; /* key that each revision changed */
    bool exists[N_KEYS];
    uint64_t restored; /* revision of the snapshot that the store has read */
};

static bool is_quiet(const struct kvstore *s, struct bytes from,
                     struct bytes end, uint64_t since, uint64_t until)
{
    size_t n = SIZE_MAX;

    return kvstore_is_quiet(s, from, end, since, until, &n);
}

/* Return a key of four letters. Keys have the order of their numbers. */
static struct bytes key_of(uint64_t number, char out[8])
{
    (void)snprintf(out, 8, "k%03u", (unsigned)(number % 1000));
    return (struct bytes){(const uint8_t *)out, 4};
}

static void delete_range(struct kvstore *s, struct bytes from, struct bytes end)
{
    struct txn_op op = {.kind = TXN_OP_DELETE,
                        .delete = {.key = from, .range_end = end}};
    struct txn t = {.success = {&op, 1}};

    assert_int_equal(kvstore_apply_txn(s, &t, NULL), 0);
}

static void change(struct property *p, struct model *m)
{
    uint64_t i = property_below(p, N_KEYS);
    char key[8];

    if (m->exists[i]) {
        delete_range(m->store, key_of(i, key), (struct bytes){0});
    } else {
        (void)kvstore_set(m->store, key_of(i, key), (struct bytes){0});
    }
    m->exists[i] = !m->exists[i];
    m->changed[kvstore_revision(m->store)] = i;
}

static void compact(struct property *p, struct model *m)
{
    uint64_t revision = kvstore_revision(m->store);
    uint64_t compacted = kvstore_compacted(m->store);

    if (revision > compacted) {
        PROPERTY_OK(
            p, kvstore_compact(m->store,
                               property_between(p, compacted + 1, revision)));
        kvstore_tidy(m->store, (size_t)property_below(p, 100));
    }
}

/* Replace the store by another one that has read a snapshot of it. */
static void copy(struct property *p, struct model *m)
{
    struct kvstore *to = kvstore_new(p->seed);
    struct buf image = {0};
    struct buf again = {0};

    PROPERTY_OK(p, kvstore_snapshot(m->store, &image));
    PROPERTY_OK(p, kvstore_restore(to, buf_bytes(&image), NULL));
    PROPERTY_OK(p, kvstore_snapshot(to, &again));
    PROPERTY_EQ(p, again.len, image.len);
    PROPERTY_CHECK(p, memcmp(again.data, image.data, image.len) == 0);
    PROPERTY_EQ(p, kvstore_len(to), kvstore_len(m->store));
    buf_release(&image);
    buf_release(&again);
    kvstore_free(m->store);
    m->store = to;
    m->restored = kvstore_revision(to);
}

static void ask(struct property *p, const struct model *m)
{
    uint64_t revision = kvstore_revision(m->store);
    uint64_t first = property_below(p, N_KEYS);
    uint64_t last = property_between(p, first, N_KEYS - 1);
    uint64_t since = property_between(p, 1, revision + 1);
    uint64_t until =
        property_between(p, kvstore_compacted(m->store), revision + 1);
    char from[8];
    char to[8];
    struct bytes end = key_of(last + 1, to);
    bool quiet = true;

    if (property_chance(p, 30)) {
        last = first;
        end.len = 0;
    }
    for (uint64_t r = since + 1; r < until; r++) {
        quiet &= m->changed[r] < first || m->changed[r] > last;
    }
    bool answer = is_quiet(m->store, key_of(first, from), end, since, until);
    PROPERTY_CHECK(p, quiet || !answer);
    /* A snapshot lacks the deletions of keys that were created again. After a
     * restore, the store may therefore report an unchanged range as changed. */
    PROPERTY_CHECK(p, !quiet || answer || until <= m->restored);
}

PROPERTY(test_quiet_ranges_are_known)
{
    struct model m = {.store = kvstore_new(p->seed)};

    m.changed[1] = N_KEYS; /* no key */
    kvstore_begin_revisions(m.store);
    for (uint64_t n = property_below(p, N_CHANGES); n > 0; n--) {
        change(p, &m);
        if (property_chance(p, 5)) {
            compact(p, &m);
        }
        if (property_chance(p, 1)) {
            copy(p, &m);
        }
        ask(p, &m);
    }
    kvstore_free(m.store);
}

/* Put and delete `n` keys, with a revision for each change. */
static void churn(struct kvstore *s, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        char key[24];
        struct bytes k = {(const uint8_t *)key, 0};

        k.len = (size_t)snprintf(key, sizeof(key), "churn%zu", i);
        (void)kvstore_set(s, k, (struct bytes){0});
        delete_range(s, k, (struct bytes){0});
    }
}

TEST(test_old_deletions_are_forgotten)
{
    static const struct bytes quiet = {(const uint8_t *)"quiet", 5};
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    (void)kvstore_set(s, quiet, quiet);
    uint64_t since = kvstore_revision(s) + 1;
    churn(s, TOMBSTONES_HALF);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_tidy(s, SIZE_MAX);
    assert_int_equal(s->state->n_deletions, TOMBSTONES_HALF);
    assert_true(is_quiet(s, quiet, (struct bytes){0}, since, UINT64_MAX));
    churn(s, TOMBSTONES_HALF);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    assert_false(is_quiet(s, quiet, (struct bytes){0}, since, UINT64_MAX));
    kvstore_tidy(s, SIZE_MAX);
    assert_in_range(s->state->n_deletions, 1, TOMBSTONES_HALF);
    assert_int_equal(kvstore_len(s), 1);
    kvstore_free(s);
}

TEST(test_older_revisions_can_be_refused)
{
    static const struct bytes quiet = {(const uint8_t *)"quiet", 5};
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    churn(s, 10);
    assert_int_equal(kvstore_compact(s, 15), 0);
    assert_true(is_quiet(s, quiet, (struct bytes){0}, 1, UINT64_MAX));
    kvstore_forget_deletions(s);
    assert_false(is_quiet(s, quiet, (struct bytes){0}, 14, UINT64_MAX));
    assert_true(is_quiet(s, quiet, (struct bytes){0}, 15, UINT64_MAX));
    kvstore_go_on_at(s, 121);
    assert_false(is_quiet(s, quiet, (struct bytes){0}, 120, UINT64_MAX));
    kvstore_free(s);
}

/* Put and delete a key `n` times. */
static void load(struct kvstore *s, size_t n)
{
    for (size_t i = 0; i < 2 * n; i++) {
        uint64_t revision = kvstore_revision(s) + 1;
        struct kv_change c = {
            .revision = revision,
            .is_deletion = i % 2 == 1,
            .pair = {.key = {(const uint8_t *)"k", 1},
                     .numbers = {revision, revision, 1, 0}},
        };

        kvstore_load(s, &c);
    }
}

/* Only the first kvstore_load must search all keys for old deletions. */
TEST(test_loading_needs_one_sweep)
{
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    churn(s, 10);
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    load(s, 10);
    assert_true(s->state->deletions.is_sweeping);
    kvstore_tidy(s, SIZE_MAX);
    assert_in_range(s->state->n_deletions, 0, 2);
    load(s, 10);
    assert_false(s->state->deletions.is_sweeping);
    assert_in_range(s->state->n_deletions, 0, 2);
    kvstore_free(s);
}

static struct kvstore *copy_of(const struct kvstore *s)
{
    struct kvstore *to = kvstore_new(2);
    struct buf image = {0};

    assert_int_equal(kvstore_snapshot(s, &image), 0);
    assert_int_equal(kvstore_restore(to, buf_bytes(&image), NULL), 0);
    buf_release(&image);
    return to;
}

/* A store and its copy from a snapshot remember the same deletions. */
TEST(test_copies_remember_the_same)
{
    for (int goes_on = 0; goes_on < 2; goes_on++) {
        struct kvstore *s = kvstore_new(1);

        kvstore_begin_revisions(s);
        churn(s, 10);
        if (goes_on) {
            kvstore_go_on_at(s, 0);
        } else {
            assert_int_equal(kvstore_compact(s, 5), 0);
            kvstore_forget_deletions(s);
        }
        struct kvstore *copy = copy_of(s);
        churn(s, 10);
        churn(copy, 10);
        assert_int_equal(copy->state->deletions.since,
                         s->state->deletions.since);
        assert_int_equal(copy->state->deletions.recent,
                         s->state->deletions.recent);
        assert_int_equal(copy->state->deletions.n_recent,
                         s->state->deletions.n_recent);
        kvstore_free(s);
        kvstore_free(copy);
    }
}

TEST(test_fewer_long_keys_are_remembered)
{
    static uint8_t key[8192];
    struct kvstore *s = kvstore_new(1);

    kvstore_begin_revisions(s);
    kvstore_set_max_data(s, 8 << 20);
    for (unsigned i = 0; i < 900; i++) {
        memcpy(key, &i, sizeof(i));
        (void)kvstore_set(s, (struct bytes){key, sizeof(key)},
                          (struct bytes){0});
        delete_range(s, (struct bytes){key, sizeof(key)}, (struct bytes){0});
    }
    assert_int_equal(kvstore_compact(s, kvstore_revision(s)), 0);
    kvstore_tidy(s, SIZE_MAX);
    assert_true(s->state->n_deletions * sizeof(key) <=
                (8 << 20) / TOMBSTONES_SHARE);
    kvstore_free(s);
}
