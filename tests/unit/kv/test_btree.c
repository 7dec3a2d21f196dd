/* Goal: the ordered index has every item once and in order, counts them, and a
 * view does not change. Method: random operations on trees of several heights,
 * compared with a bitmap of the keys. */

#include "src/kv/btree.h"

#include <stdio.h>

#include "src/base/alloc.h"
#include "src/base/rng.h"
#include "tests/lib/test.h"

#define N_KEYS 20000

/* Return the key of a number: its digits after a prefix of varying length. */
static struct bytes key_of(unsigned number, char out[32])
{
    int n =
        snprintf(out, 32, "/%.*s%05u", (int)(number / 1000 % 4), "aaa", number);

    return (struct bytes){(const uint8_t *)out, (size_t)n};
}

struct model {
    struct reclaim reclaim;
    struct item_heap heap;
    struct tree tree;
    struct item *items[N_KEYS]; /* by number; NULL: absent */
    size_t n_existing;
};

static struct item *make_item(struct model *m, unsigned number, bool exists)
{
    char key[32];
    struct item_parts parts = {.key = key_of(number, key),
                               .mod = 1,
                               .created = 1,
                               .is_deletion = !exists};

    return item_new(&m->heap, &parts);
}

static int compare_items(const void *a, const void *b)
{
    return key_compare(item_key(*(struct item *const *)a),
                       item_key(*(struct item *const *)b));
}

static size_t sorted_items(const struct model *m, struct item **out)
{
    size_t n = 0;

    for (size_t i = 0; i < N_KEYS; i++) {
        if (m->items[i] != NULL) {
            out[n++] = m->items[i];
        }
    }
    qsort(out, n, sizeof(struct item *), compare_items);
    return n;
}

static void assert_same(const struct tree_node *root, struct item *const *want,
                        size_t n)
{
    struct tree_cursor c;

    tree_seek(&c, root, (struct bytes){0});
    for (size_t i = 0; i < n; i++) {
        assert_ptr_equal(tree_next(&c), want[i]);
    }
    assert_null(tree_next(&c));
    for (size_t i = 0; i < n; i += 1 + n / 50) {
        tree_seek(&c, root, item_key(want[i]));
        assert_ptr_equal(tree_next(&c), want[i]);
    }
}

/* Return the next existing item. Adds the number of items that were read to
 * *steps. */
static const struct item *next_existing(struct tree_cursor *c, size_t *steps)
{
    const struct item *item;

    do {
        item = tree_next(c);
        ++*steps;
    } while (item != NULL && !item_exists(item));
    return item;
}

static void assert_same_existing(const struct tree_node *root,
                                 struct item *const *want, size_t n)
{
    struct tree_cursor c;
    size_t steps = 0;

    tree_seek(&c, root, (struct bytes){0});
    c.skips_deletions = true;
    for (size_t i = 0; i < n; i++) {
        if (item_exists(want[i])) {
            assert_ptr_equal(next_existing(&c, &steps), want[i]);
        }
    }
    assert_null(next_existing(&c, &steps));
    assert_null(tree_next(&c));
}

static void assert_counts(const struct model *m, struct item *const *items,
                          size_t n)
{
    size_t below = 0;

    for (size_t i = 0; i < n; i++) {
        if (i % 97 == 0) {
            assert_int_equal(tree_count_below(m->tree.root, item_key(items[i])),
                             below);
        }
        below += item_exists(items[i]);
    }
    assert_int_equal(below, m->n_existing);
}

/* Insert, replace or remove the item of a key. */
static void change(struct model *m, unsigned number, unsigned choice)
{
    struct item *before = m->items[number];
    bool exists = choice % 4 != 0;

    if (before == NULL) {
        m->items[number] = make_item(m, number, exists);
        tree_insert(&m->tree, m->items[number], exists);
        m->n_existing += exists;
        return;
    }
    if (!item_exists(before) && choice % 2 == 0) {
        tree_remove(&m->tree, before);
        m->items[number] = NULL;
        item_free(&m->heap, before);
        return;
    }
    m->items[number] = make_item(m, number, exists);
    tree_replace(&m->tree, before, m->items[number],
                 (int)exists - (int)item_exists(before));
    m->n_existing += (size_t)exists - (size_t)item_exists(before);
    item_free(&m->heap, before);
}

static void run(struct model *m, struct rng *rng, size_t n_steps,
                unsigned n_keys, unsigned removals)
{
    static struct item *frozen[N_KEYS];
    static struct item *now[N_KEYS];
    const struct tree_node *view = m->tree.root;
    struct reclaim_pin pin;
    size_t n_frozen = sorted_items(m, frozen);

    reclaim_pin(&m->reclaim, &pin, 1, false);
    for (size_t i = 0; i < n_steps; i++) {
        unsigned choice = (unsigned)rng_below(rng, 8);

        change(m, (unsigned)rng_below(rng, n_keys),
               rng_below(rng, 8) < removals ? choice & ~3U : choice);
    }
    assert_same(view, frozen, n_frozen);
    assert_same_existing(view, frozen, n_frozen);
    reclaim_unpin(&m->reclaim, &pin);
    assert_true(reclaim_some(&m->reclaim, SIZE_MAX));
    n_frozen = sorted_items(m, now);
    assert_same(m->tree.root, now, n_frozen);
    assert_same_existing(m->tree.root, now, n_frozen);
    assert_counts(m, now, n_frozen);
    assert_int_equal(m->tree.len, n_frozen);
}

TEST(test_random_changes)
{
    static struct model m;
    struct rng rng;

    rng_seed(&rng, 5);
    reclaim_init(&m.reclaim);
    item_heap_init(&m.heap, &m.reclaim);
    tree_init(&m.tree, &m.reclaim);
    run(&m, &rng, 10, 5, 4);
    run(&m, &rng, 2000, 300, 4);
    for (int i = 0; i < 6; i++) {
        run(&m, &rng, 30000, N_KEYS, 1); /* grows */
    }
    for (int i = 0; i < 12; i++) {
        run(&m, &rng, 30000, N_KEYS, 8); /* shrinks */
    }
    for (unsigned i = 0; i < N_KEYS; i++) {
        while (m.items[i] != NULL) {
            change(&m, i, 0);
        }
    }
    assert_null(m.tree.root);
    assert_true(tree_release_some(&m.tree, SIZE_MAX));
    assert_true(item_heap_release_some(&m.heap, SIZE_MAX));
}

/* Many programs write ascending keys. The leaves must then be full. */
TEST(test_ascending_keys_fill_the_leaves)
{
    static struct model m;
    const struct tree_node *leaf = NULL;
    struct tree_cursor c;
    size_t n_leaves = 0;

    memset(&m, 0, sizeof(m));
    reclaim_init(&m.reclaim);
    item_heap_init(&m.heap, &m.reclaim);
    tree_init(&m.tree, &m.reclaim);
    for (unsigned i = 0; i < N_KEYS; i++) {
        char key[32];
        struct item_parts parts = {.mod = 1, .created = 1};
        int n = snprintf(key, sizeof(key), "/%08u", i);

        parts.key = (struct bytes){(const uint8_t *)key, (size_t)n};
        m.items[i] = item_new(&m.heap, &parts);
        tree_insert(&m.tree, m.items[i], true);
    }
    m.n_existing = N_KEYS;
    assert_same(m.tree.root, m.items, N_KEYS);
    assert_counts(&m, m.items, N_KEYS);
    tree_seek(&c, m.tree.root, (struct bytes){0});
    while (tree_next(&c) != NULL) {
        n_leaves += c.nodes[0] != leaf;
        leaf = c.nodes[0];
    }
    assert_true(n_leaves <= N_KEYS / 60 + 1);
    assert_true(tree_release_some(&m.tree, SIZE_MAX));
    assert_true(item_heap_release_some(&m.heap, SIZE_MAX));
}

/* A search for the next existing key skips leaves with only deleted keys. */
TEST(test_deletions_are_passed_by)
{
    static struct model m;
    struct tree_cursor c;
    size_t steps = 0;

    memset(&m, 0, sizeof(m));
    reclaim_init(&m.reclaim);
    item_heap_init(&m.heap, &m.reclaim);
    tree_init(&m.tree, &m.reclaim);
    for (unsigned i = 0; i < N_KEYS; i++) {
        bool exists = i == N_KEYS - 2;

        m.items[i] = make_item(&m, i, exists);
        tree_insert(&m.tree, m.items[i], exists);
    }
    tree_seek(&c, m.tree.root, (struct bytes){0});
    c.skips_deletions = true;
    assert_ptr_equal(next_existing(&c, &steps), m.items[N_KEYS - 2]);
    assert_in_range(steps, 1, 120);
    assert_true(tree_release_some(&m.tree, SIZE_MAX));
    assert_true(item_heap_release_some(&m.heap, SIZE_MAX));
}

/* Keys of 2 KB can be removed while a view is open. */
TEST(test_long_keys)
{
    enum {
        N = 4000,
        PREFIX = 2000
    };
    static struct item *items[N];
    struct reclaim reclaim;
    struct reclaim_pin pin;
    struct item_heap heap;
    struct tree tree;
    uint8_t key[PREFIX + 16];

    reclaim_init(&reclaim);
    item_heap_init(&heap, &reclaim);
    tree_init(&tree, &reclaim);
    memset(key, 'k', sizeof(key));
    for (unsigned i = 0; i < N; i++) {
        struct item_parts parts = {.key = {key, sizeof(key)}, .mod = 1};

        (void)snprintf((char *)key + PREFIX, 16, "%015u", i * 7 % N);
        items[i] = item_new(&heap, &parts);
        tree_insert(&tree, items[i], false);
    }
    reclaim_pin(&reclaim, &pin, 1, false);
    for (unsigned i = 0; i < N; i += 2) {
        tree_remove(&tree, items[i]);
    }
    reclaim_unpin(&reclaim, &pin);
    assert_true(reclaim_some(&reclaim, SIZE_MAX));
    assert_int_equal(tree.len, N / 2);
    while (!tree_release_some(&tree, 1)) {
    }
    for (unsigned i = 0; i < N; i++) {
        item_free(&heap, items[i]);
    }
    assert_true(item_heap_release_some(&heap, SIZE_MAX));
}
