/* Implements rule_index.h with sorted arrays and binary search. */

#include "src/modules/auth/rule_index.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/modules/auth/token_file.h"

/* A grant gives one token one right on one key prefix. We sort the grants by
 * these three fields, and drop any prefix that a shorter one already covers. To
 * check a key, we then only need to look at the last grant that sorts at or
 * before it. */
struct grant {
    const uint8_t *hash; /* NULL for everybody */
    unsigned right;
    struct bytes prefix; /* empty for all keys */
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

    return order != 0 ? order : key_compare(a->prefix, b->prefix);
}

static bool includes_grant(const struct grant *a, const struct grant *b)
{
    return compare_token_and_right(a, b) == 0 &&
           key_begins_with(b->prefix, a->prefix);
}

/* --- building the index --- */

static void add_grants(struct rule_index *x, size_t *cap, const struct rule *r,
                       struct bytes prefix)
{
    for (unsigned right = 1; right <= r->rights; right <<= 1) {
        if ((r->rights & right) != 0) {
            x->grants =
                xgrow(x->grants, cap, x->n_grants + 1, sizeof(*x->grants));
            x->grants[x->n_grants++] =
                (struct grant){hash_of_rule(r), right, prefix};
        }
    }
}

static void sort_grants(struct rule_index *x)
{
    size_t last = 0;

    if (x->n_grants == 0) {
        return;
    }
    qsort(x->grants, x->n_grants, sizeof(*x->grants), compare_grants);
    for (size_t i = 1; i < x->n_grants; i++) {
        if (!includes_grant(&x->grants[last], &x->grants[i])) {
            x->grants[++last] = x->grants[i];
        }
    }
    x->n_grants = last + 1;
}

void rule_index_init(struct rule_index *x, const struct rule *rules, size_t n)
{
    size_t cap = 0;

    *x = (struct rule_index){
        .rules = {xcalloc(n + 1, sizeof(struct rule *)), n}};
    for (size_t i = 0; i < n; i++) {
        const struct rule *r = &rules[i];

        x->rules.items[i] = r;
        if (r->n_prefixes == 0) {
            add_grants(x, &cap, r, (struct bytes){(const uint8_t *)"", 0});
        }
        for (size_t k = 0; k < r->n_prefixes; k++) {
            add_grants(x, &cap, r, r->prefixes[k]);
        }
    }
    qsort(x->rules.items, n, sizeof(struct rule *), compare_rules);
    sort_grants(x);
}

void rule_index_release(struct rule_index *x)
{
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
 * compare the token and the right, and also the prefix if `by_prefix` is
 * set. */
static const struct grant *find_grant(const struct rule_index *x,
                                      const struct grant *wanted,
                                      bool by_prefix)
{
    size_t lo = 0;
    size_t hi = x->n_grants;

    while (lo < hi) {
        size_t mid = lo + (hi - lo) / 2;
        int order = by_prefix
                        ? compare_grants(&x->grants[mid], wanted)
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

bool rule_index_grants(const struct rule_index *x, const uint8_t *hash,
                       enum access_right right, const struct bytes *key,
                       struct bytes end)
{
    struct bytes none = {0};
    struct grant wanted = {hash, right, key == NULL ? none : *key};
    const struct grant *g = find_grant(x, &wanted, key != NULL);

    if (g == NULL || compare_token_and_right(g, &wanted) != 0) {
        return false;
    }
    return key == NULL ||
           (key_begins_with(*key, g->prefix) && ends_within(end, g->prefix));
}
