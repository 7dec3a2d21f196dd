/* Scripts of commands and their expected output, in the datadriven format.
 *
 *   # A comment.
 *   command key key=value key=(v1,v2)
 *   input lines
 *   ----
 *   expected lines, up to a blank one
 *
 * Counterpart: the Go package cockroachdb/datadriven. */

#ifndef TESTS_UNIT_RAFT_DATADRIVEN_SCRIPT_H
#define TESTS_UNIT_RAFT_DATADRIVEN_SCRIPT_H

#include "src/base/common.h"
#include "src/base/err.h"

/* An argument: `key`, `key=value` or `key=(v1,v2)`. */
struct script_arg {
    char *key;
    char **vals;
    size_t n_vals; /* 0 if there is no "=" */
};

struct script_case {
    size_t line; /* line number of the directive, from 1 */
    char *cmd;
    struct script_arg *args;
    size_t n_args;
    char *input;      /* without surrounding spaces */
    char *expected;   /* lines, each with its newline */
    size_t out_begin; /* position of the expected lines in the file */
    size_t out_end;
};

struct script {
    char *text; /* content of the file */
    size_t len;
    struct script_case *cases;
    size_t n_cases;
};

/* Read and parse a file. Returns 0, -errno or ERR_MALFORMED; `em` names the
 * line. After success the script must be released with script_release. */
MUST_CHECK int script_read(const char *path, struct script *out,
                           struct errmsg *em);
void script_release(struct script *s);

/* Return the first argument with this key, or NULL. */
const struct script_arg *script_find_arg(const struct script_case *c,
                                         const char *key);

/* Parse a decimal number, or a word that Go's ParseBool accepts. Returns false
 * for anything else. */
bool script_parse_u64(const char *s, uint64_t *out);
bool script_parse_bool(const char *s, bool *out);

#endif /* TESTS_UNIT_RAFT_DATADRIVEN_SCRIPT_H */
