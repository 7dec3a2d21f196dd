/* Parses and describes the rules in the file of tokens (access.h). */

#ifndef SRC_MODULES_AUTH_TOKEN_FILE_H
#define SRC_MODULES_AUTH_TOKEN_FILE_H

#include "src/modules/auth/access.h"
#include "src/modules/auth/rule_index.h"

struct rule {
    size_t line;       /* number of the line in the file */
    struct bytes name; /* borrows rules.text; may be empty */
    uint8_t hash[ACCESS_HASH];
    bool is_for_all; /* applies to every request */
    unsigned rights;
    unsigned ignored_rights; /* listed, but in conflict with the prefixes */
    struct bytes *prefixes;  /* each borrows rules.text */
    size_t n_prefixes;       /* 0 for all keys */
    struct bytes pattern;    /* a prefix that looks like a pattern, or empty */
};

struct rules {
    struct rule *items;
    size_t n;
    char *text;
    struct rule_index index; /* built by rules_parse */
};

/* Parse the lines in r->text, which is changed. `path` is for error messages.
 * Returns 0 or ERR_INVALID. Release `r` even after an error. */
MUST_CHECK int rules_parse(const char *path, struct rules *r,
                           struct errmsg *em);
void rules_release(struct rules *r);

/* Describe a rule. The text names the token, but has no part of its hash, from
 * which a short token could be guessed. */
void rule_describe(struct buf *b, const struct rule *r);

/* Append why r->ignored_rights have no effect, and the line that would grant
 * them. As in rule_describe, the hash is left out. */
void rule_explain_ignored(struct buf *b, const struct rule *r);

/* Append that r->pattern is taken literally, and what to write instead. */
void rule_explain_pattern(struct buf *b, const struct rule *r);

/* Log the rules of `r` that `other` does not have. Returns whether there are
 * any. */
bool rules_log_difference(const struct logger *lg, const char *path,
                          const struct rules *r, const struct rules *other,
                          const char *what);

#endif /* SRC_MODULES_AUTH_TOKEN_FILE_H */
