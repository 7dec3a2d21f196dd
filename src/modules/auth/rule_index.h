/* An index over the token file, for finding a token's rules and checking its
 * rights on a key.
 *
 * The file can have thousands of lines and prefixes, and we consult it for
 * every request. So we sort them once, when the file is loaded. In all
 * functions, passing NULL as `hash` selects the rules that apply to
 * everybody. */

#ifndef SRC_MODULES_AUTH_RULE_INDEX_H
#define SRC_MODULES_AUTH_RULE_INDEX_H

#include "src/net/gate.h"

struct buf;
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
    size_t grants_cap;
};

/* Build an index over `n` rules. They must stay valid until the index is
 * released. */
void rule_index_init(struct rule_index *x, const struct rule *rules, size_t n);
void rule_index_release(struct rule_index *x);

/* Take away every token and every right that `other` does not have, too. The
 * result does not refer to `other`. */
void rule_index_narrow(struct rule_index *x, const struct rule_index *other);

/* Return a token's rules, in file order. The list is borrowed from the
 * index. */
struct rule_list rule_index_find(const struct rule_index *x,
                                 const uint8_t *hash);

/* Return whether a single rule gives the token `right` for all keys from `key`
 * up to `end` (see http_gate.check). If `key` is NULL, it is enough that the
 * token has the right for some key. */
bool rule_index_grants(const struct rule_index *x, const uint8_t *hash,
                       enum access_right right, const struct bytes *key,
                       struct bytes end);

/* Call `cb` for each range of keys on which the token has `right`, as
 * http_gate.each_grant does. We leave out a right for all keys. */
void rule_index_each(const struct rule_index *x, const uint8_t *hash,
                     enum access_right right, access_range_cb *cb, void *arg);

/* Append bytes that depend only on who may do what, and not on how the file
 * spells it. They contain the hashes of the tokens. */
void rule_index_encode(const struct rule_index *x, struct buf *out);

#endif /* SRC_MODULES_AUTH_RULE_INDEX_H */
