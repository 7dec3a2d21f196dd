/* Parses the token file into rules, one per line, and describes those rules for
 * log messages. access.h explains the file format. */

#ifndef SRC_MODULES_AUTH_TOKEN_FILE_H
#define SRC_MODULES_AUTH_TOKEN_FILE_H

#include "src/modules/auth/access.h"
#include "src/modules/auth/rule_index.h"

struct rule {
    size_t line;       /* number of the line in the file */
    struct bytes name; /* points into rules.text; may be empty */
    uint8_t hash[ACCESS_HASH];
    bool is_for_all; /* applies to every request */
    unsigned rights;
    unsigned ignored_rights; /* rights that a line with prefixes cannot grant */
    struct bytes *prefixes;  /* each points into rules.text */
    size_t n_prefixes;       /* 0 if the rule applies to all keys */
    /* The first prefix that looks like a wildcard pattern, so that we can warn
     * about it. Empty if there is none. */
    struct bytes pattern;
};

struct rules {
    struct rule *items;
    size_t n;
    char *text;
    struct rule_index index; /* built by rules_parse */
};

/* Parse r->text into rules, modifying the text in place. `path` is only used in
 * error messages. Returns ERR_INVALID if a line has a mistake. `r` then has the
 * rules of all other lines, so the caller must release it in any case. */
MUST_CHECK int rules_parse(const char *path, struct rules *r,
                           struct errmsg *em);
void rules_release(struct rules *r);

/* Return whether a prefix ends in the wildcard, as "/web*" does. A star that
 * stands alone or follows a slash is an ordinary character. */
bool rule_prefix_has_star(struct bytes prefix);

/* Append a description of a rule. We show the token's name but no part of its
 * hash, because a short token could be guessed from the hash. */
void rule_describe(struct buf *b, const struct rule *r);

/* Explain why r->ignored_rights have no effect, and suggest a line that would
 * grant them. As in rule_describe, we leave out the hash. */
void rule_explain_ignored(struct buf *b, const struct rule *r);

/* Explain that r->pattern is taken literally, and suggest what to write
 * instead. */
void rule_explain_pattern(struct buf *b, const struct rule *r);

/* Log each rule that is in `r` but not in `other`. Returns whether there were
 * any. */
bool rules_log_difference(const struct logger *lg, const char *path,
                          const struct rules *r, const struct rules *other,
                          const char *what);

#endif /* SRC_MODULES_AUTH_TOKEN_FILE_H */
