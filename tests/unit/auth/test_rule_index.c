/* Goal: the index grants exactly what the lines of the file grant. Method:
 * random rules with prefixes that include each other are compared with a search
 * through all of them. */

#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/modules/auth/token_file.h"
#include "tests/lib/property.h"

#define RULES    6
#define PREFIXES 3

static struct bytes any_key(struct property *p)
{
    static const char *const keys[] = {"a",  "a/", "a/b", "a/b/", "a*",
                                       "ab", "a-", "ab*", "a/b*", "b"};

    return text_bytes(keys[property_below(p, ARRAY_LEN(keys))]);
}

static bool is_for(const struct rule *r, const uint8_t *hash)
{
    return hash == NULL ? r->is_for_all : r->hash[0] == hash[0];
}

static bool is_below(struct bytes key, struct bytes prefix)
{
    uint8_t last = prefix.data[prefix.len - 1];

    if (last == '*') {
        return key_begins_with(key,
                               (struct bytes){prefix.data, prefix.len - 1});
    }
    return key_begins_with(key, prefix) &&
           (last == '/' || key.len == prefix.len ||
            key.data[prefix.len] == '/');
}

static bool covers(const struct rule *r, struct bytes key)
{
    bool found = r->n_prefixes == 0;

    for (size_t i = 0; i < r->n_prefixes; i++) {
        found |= is_below(key, r->prefixes[i]);
    }
    return found;
}

static void draw_rules(struct property *p, struct rule *rules,
                       struct bytes (*prefixes)[PREFIXES], size_t n)
{
    for (size_t i = 0; i < n; i++) {
        rules[i] = (struct rule){
            .line = i + 1,
            .hash = {(uint8_t)property_below(p, 3)},
            .rights = (unsigned)property_below(p, 4),
            .prefixes = prefixes[i],
            .n_prefixes = property_below(p, PREFIXES + 1),
        };
        rules[i].is_for_all = rules[i].hash[0] == 0;
        for (size_t k = 0; k < PREFIXES; k++) {
            prefixes[i][k] = any_key(p);
        }
    }
}

PROPERTY(test_index_agrees_with_the_rules)
{
    struct bytes prefixes[RULES][PREFIXES];
    struct rule rules[RULES];
    size_t n = property_below(p, RULES + 1);
    uint8_t token[ACCESS_HASH] = {(uint8_t)property_below(p, 3)};
    const uint8_t *hash = token[0] == 0 ? NULL : token;
    unsigned right = property_chance(p, 50) ? ACCESS_READ : ACCESS_WRITE;
    struct bytes key = any_key(p);
    struct bytes end = {0};
    bool has_key = false;
    bool has_any = false;
    struct rule_index x;
    size_t n_found = 0;

    draw_rules(p, rules, prefixes, n);
    rule_index_init(&x, rules, n);
    struct rule_list found = rule_index_find(&x, hash);
    for (size_t i = 0; i < n; i++) {
        if (is_for(&rules[i], hash)) {
            PROPERTY_CHECK(p, n_found < found.n);
            PROPERTY_EQ(p, found.items[n_found++]->line, rules[i].line);
            has_any |= (rules[i].rights & right) != 0;
            has_key |= (rules[i].rights & right) != 0 && covers(&rules[i], key);
        }
    }
    PROPERTY_EQ(p, found.n, n_found);
    PROPERTY_EQ(p, rule_index_grants(&x, hash, right, NULL, end), has_any);
    PROPERTY_EQ(p, rule_index_grants(&x, hash, right, &key, end), has_key);
    rule_index_release(&x);
}

PROPERTY(test_narrowed_index_grants_what_both_do)
{
    struct bytes prefixes[2][RULES][PREFIXES];
    struct rule rules[2][RULES];
    struct rule_index x[2];
    uint8_t token[ACCESS_HASH] = {(uint8_t)property_below(p, 3)};
    const uint8_t *hash = token[0] == 0 ? NULL : token;
    struct bytes key = any_key(p);
    struct bytes end = {0};
    bool both_grant = true;

    for (size_t i = 0; i < 2; i++) {
        draw_rules(p, rules[i], prefixes[i], RULES);
        rule_index_init(&x[i], rules[i], RULES);
        both_grant &= rule_index_grants(&x[i], hash, ACCESS_READ, &key, end);
    }
    rule_index_narrow(&x[0], &x[1]);
    rule_index_release(&x[1]);
    PROPERTY_EQ(p, rule_index_grants(&x[0], hash, ACCESS_READ, &key, end),
                both_grant);
    rule_index_release(&x[0]);
}
