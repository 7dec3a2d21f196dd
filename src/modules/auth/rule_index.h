/* Finds the rules of a token, and the prefix that permits a key.
 *
 * A file of tokens can have thousands of lines and prefixes, and we need them
 * for every request. So we sort them once, when the file is loaded. In all
 * functions, a `hash` of NULL selects the rules for everybody. */

#ifndef SRC_MODULES_AUTH_RULE_INDEX_H
#define SRC_MODULES_AUTH_RULE_INDEX_H

#include "src/net/gate.h"

struct rule;
struct grant; /* opaque */

struct rule_list {
    const struct rule **items;
    size_t n;
};

struct rule_index {
    struct rule_list rules; /* sorted by token, then by line */
    struct grant *grants;
    size_t n_grants;
};

/* Index `n` rules, which are borrowed until the index is released. */
void rule_index_init(struct rule_index *x, const struct rule *rules, size_t n);
void rule_index_release(struct rule_index *x);

/* Return the rules of a token in the order of their lines. The list is borrowed
 * from the index. */
struct rule_list rule_index_find(const struct rule_index *x,
                                 const uint8_t *hash);

/* Return whether one rule of a token gives a right for all keys from `key` up
 * to `end` (see http_gate.check). If `key` is NULL, any key will do. */
bool rule_index_grants(const struct rule_index *x, const uint8_t *hash,
                       enum access_right right, const struct bytes *key,
                       struct bytes end);

#endif /* SRC_MODULES_AUTH_RULE_INDEX_H */
