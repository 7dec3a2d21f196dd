/* Implements rule_index.h with sorted arrays and binary search. */

#include "src/modules/auth/rule_index.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/base/buf.h"
#include "src/kv/kvstore.h"
#include "src/modules/auth/token_file.h"

/* A grant gives one token one right, either on one key or on all keys with a
 * prefix. We sort the grants by token, right and key, and drop any grant that
 * another one already covers. To check a key, we then only need to look at the
 * last grant that sorts at or before it. */
struct grant {
    const uint8_t *hash; /* NULL for everybody */
    unsigned right;
    struct bytes key; /* owned; the empty prefix covers all keys */
    bool is_prefix;
};

/* --- the order of rules and grants --- */

static const uint8_t *hash_of_rule(const struct rule *r)
{
    return r->is_for_all ? NULL : r->hash;
}

static int compare_hashes(const uint8_t *a, const uint8_t *b)
{
    return a == NULL || b == NULL ? (a != NULL) - (b != NULL)
                                  : memcmp(a, b, ACCESS_HASH);
}

static int compare_rules(const void *pa, const void *pb)
{
    const struct rule *a = *(const struct rule *const *)pa;
    const struct rule *b = *(const struct rule *const *)pb;
    int order = compare_hashes(hash_of_rule(a), hash_of_rule(b));

    return order != 0 ? order : (a->line > b->line) - (a->line < b->line);
}

static int compare_token_and_right(const struct grant *a, const struct grant *b)
{
    int order = compare_hashes(a->hash, b->hash);

    return order != 0 ? order : (a->right > b->right) - (a->right < b->right);
}

static int compare_grants(const void *pa, const void *pb)
{
    const struct grant *a = pa;
    const struct grant *b = pb;
    int order = compare_token_and_right(a, b);

    order = order != 0 ? order : key_compare(a->key, b->key);
    return order != 0 ? order : b->is_prefix - a->is_prefix;
}

static bool includes_grant(const struct grant *a, const struct grant *b)
{
    return compare_token_and_right(a, b) == 0 &&
           (a->is_prefix ? key_begins_with(b->key, a->key)
                         : !b->is_prefix && bytes_equal(a->key, b->key));
}

/* --- building the index --- */

/* Append a copy of `g`. */
static void add_grant(struct rule_index *x, struct grant g)
{
    x->grants =
        xgrow(x->grants, &x->grants_cap, x->n_grants + 1, sizeof(*x->grants));
    g.key.data = xmemdup(g.key.data, g.key.len);
    x->grants[x->n_grants++] = g;
}

static void release_grant(struct grant *g)
{
    xfree((void *)(uintptr_t)g->key.data);
}

static void add_rights(struct rule_index *x, const struct rule *r,
                       struct bytes key, bool is_prefix)
{
    for (unsigned right = 1; right <= r->rights; right <<= 1) {
        if ((r->rights & right) != 0) {
            add_grant(x,
                      (struct grant){hash_of_rule(r), right, key, is_prefix});
        }
    }
}

/* Add the grants for one of a rule's prefixes (see access.h for the three ways
 * to write one). */
static void add_prefix(struct rule_index *x, const struct rule *r,
                       struct bytes prefix)
{
    struct buf folder = {0};

    if (rule_prefix_has_star(prefix)) {
        add_rights(x, r, (struct bytes){prefix.data, prefix.len - 1}, true);
        return;
    }
    buf_append(&folder, prefix.data, prefix.len);
    if (prefix.data[prefix.len - 1] != '/') {
        add_rights(x, r, prefix, false);
        buf_append_byte(&folder, '/');
    }
    add_rights(x, r, buf_bytes(&folder), true);
    buf_release(&folder);
}

static void sort_grants(struct rule_index *x)
{
    size_t last = 0;

    if (x->n_grants == 0) {
        return;
    }
    qsort(x->grants, x->n_grants, sizeof(*x->grants), compare_grants);
    for (size_t i = 1; i < x->n_grants; i++) {
        if (includes_grant(&x->grants[last], &x->grants[i])) {
            release_grant(&x->grants[i]);
        } else {
            x->grants[++last] = x->grants[i];
        }
    }
    x->n_grants = last + 1;
}

void rule_index_init(struct rule_index *x, const struct rule *rules, size_t n)
{
    *x = (struct rule_index){
        .rules = {xcalloc(n + 1, sizeof(struct rule *)), n}};
    for (size_t i = 0; i < n; i++) {
        const struct rule *r = &rules[i];

        x->rules.items[i] = r;
        if (r->n_prefixes == 0) {
            add_rights(x, r, (struct bytes){(const uint8_t *)"", 0}, true);
        }
        for (size_t k = 0; k < r->n_prefixes; k++) {
            add_prefix(x, r, r->prefixes[k]);
        }
    }
    qsort(x->rules.items, n, sizeof(struct rule *), compare_rules);
    sort_grants(x);
}

void rule_index_release(struct rule_index *x)
{
    for (size_t i = 0; i < x->n_grants; i++) {
        release_grant(&x->grants[i]);
    }
    xfree(x->rules.items);
    xfree(x->grants);
    *x = (struct rule_index){0};
}

/* --- searching the index --- */

/* Count the rules whose token sorts before `hash`. If `or_equal` is set, we
 * also count the rules for `hash` itself. */
static size_t count_rules(const struct rule_list *l, const uint8_t *hash,
                          bool or_equal)
{
    size_t lo = 0;
    size_t hi = l->n;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        int order = compare_hashes(hash_of_rule(l->items[mid]), hash);

        if (order < 0 || (order == 0 && or_equal)) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

struct rule_list rule_index_find(const struct rule_index *x,
                                 const uint8_t *hash)
{
    size_t first = count_rules(&x->rules, hash, false);
    size_t n = count_rules(&x->rules, hash, true) - first;

    return (struct rule_list){n == 0 ? NULL : &x->rules.items[first], n};
}

/* Find the last grant that sorts at or before `wanted`, or return NULL. We
 * compare the token and the right, and also the key if `by_key` is set. */
static const struct grant *find_grant(const struct rule_index *x,
                                      const struct grant *wanted, bool by_key)
{
    size_t lo = 0;
    size_t hi = x->n_grants;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        int order = by_key ? compare_grants(&x->grants[mid], wanted)
                           : compare_token_and_right(&x->grants[mid], wanted);

        if (order <= 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo == 0 ? NULL : &x->grants[lo - 1];
}

/* Given a key range that starts inside `prefix`, return whether the whole range
 * stays inside it. `end` is the range's exclusive upper bound. */
static bool ends_within(struct bytes end, struct bytes prefix)
{
    size_t n = prefix.len;

    if (end.len == 0 || key_begins_with(end, prefix)) {
        return true;
    }
    /* The range may also end exactly where the prefix ends: for "ab", that is
     * "ac". To find that bound, we drop trailing 0xff bytes and increment the
     * last byte. */
    while (n > 0 && prefix.data[n - 1] == 0xff) {
        n--;
    }
    return n > 0 && end.len == n && memcmp(end.data, prefix.data, n - 1) == 0 &&
           end.data[n - 1] == prefix.data[n - 1] + 1;
}

/* Return whether the range [key, end) has no other key than `key`. */
static bool is_one_key(struct bytes key, struct bytes end)
{
    return end.len == 0 ||
           (key.len > 0 && end.len == key.len + 1 &&
            key_begins_with(end, key) && end.data[key.len] == 0);
}

bool rule_index_grants(const struct rule_index *x, const uint8_t *hash,
                       enum access_right right, const struct bytes *key,
                       struct bytes end)
{
    struct bytes none = {0};
    struct grant wanted = {hash, right, key == NULL ? none : *key, false};
    const struct grant *g = find_grant(x, &wanted, key != NULL);

    if (g == NULL || compare_token_and_right(g, &wanted) != 0) {
        return false;
    }
    if (key == NULL) {
        return true;
    }
    return g->is_prefix
               ? key_begins_with(*key, g->key) && ends_within(end, g->key)
               : bytes_equal(*key, g->key) && is_one_key(*key, end);
}

void rule_index_each(const struct rule_index *x, const uint8_t *hash,
                     enum access_right right, access_range_cb *cb, void *arg)
{
    const struct grant wanted = {.hash = hash, .right = right};
    const struct grant *last = find_grant(x, &wanted, false);
    size_t hi = last == NULL ? 0 : (size_t)(last - x->grants) + 1;
    size_t lo = hi;
    struct buf end = {0};

    while (lo > 0 &&
           compare_token_and_right(&x->grants[lo - 1], &wanted) == 0) {
        lo--;
    }
    for (size_t i = lo; i < hi; i++) {
        const struct grant *g = &x->grants[i];

        buf_reset(&end);
        if (g->key.len > 0) {
            cb(arg, g->key,
               g->is_prefix ? key_end_of_prefix(&end, g->key)
                            : (struct bytes){NULL, 0});
        }
    }
    buf_release(&end);
}

/* --- comparing indexes --- */

/* Return the grant of `x` that covers `g`, or NULL. */
static const struct grant *find_cover(const struct rule_index *x,
                                      const struct grant *g)
{
    const struct grant *cover = find_grant(x, g, true);

    return cover != NULL && includes_grant(cover, g) ? cover : NULL;
}

/* Two grants either have no key in common, or one covers the other. So the keys
 * that both indexes grant are those of the covered grants. */
void rule_index_narrow(struct rule_index *x, const struct rule_index *other)
{
    struct rule_index both = {
        .rules.items = xcalloc(x->rules.n + 1, sizeof(struct rule *))};

    for (size_t i = 0; i < x->rules.n; i++) {
        if (rule_index_find(other, hash_of_rule(x->rules.items[i])).n > 0) {
            both.rules.items[both.rules.n++] = x->rules.items[i];
        }
    }
    for (size_t i = 0; i < x->n_grants; i++) {
        if (find_cover(other, &x->grants[i]) != NULL) {
            add_grant(&both, x->grants[i]);
        }
    }
    for (size_t i = 0; i < other->n_grants; i++) {
        struct grant g = other->grants[i];
        const struct grant *cover = find_cover(x, &g);

        if (cover != NULL) {
            g.hash = cover->hash;
            add_grant(&both, g);
        }
    }
    sort_grants(&both);
    rule_index_release(x);
    *x = both;
}

void rule_index_encode(const struct rule_index *x, struct buf *out)
{
    for (size_t i = 0; i < x->n_grants; i++) {
        const struct grant *g = &x->grants[i];

        buf_printf(out, "%d %u %d %zu ", g->hash != NULL, g->right,
                   g->is_prefix, g->key.len);
        buf_append(out, g->key.data, g->key.len);
        if (g->hash != NULL) {
            buf_append(out, g->hash, ACCESS_HASH);
        }
    }
}
