/* `import --prune` deletes the keys under a prefix that are not in its input.
 * This file knows which keys that prefix covers.
 *
 * The prefix matches all its spellings, that is, all ways to percent-encode it
 * (src/cli/common/key_prefix.h). But we compare keys byte by byte, because that
 * is how an import writes them. So if the file has "/my keys/a", we delete
 * /my%20keys/a, which could otherwise hide the new value from some clients. */

#ifndef SRC_CLI_TRANSFER_IMPORT_PRUNE_H
#define SRC_CLI_TRANSFER_IMPORT_PRUNE_H

#include "httpapi/key_aliases.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/bulk_lookup.h"

struct import_prune {
    const char *typed; /* the prefix, or NULL without --prune; borrowed */
    struct key_prefix prefix;
    /* The first spelling is what the user typed. There are none without
     * --prune. They are borrowed from `prefix`. */
    struct bytes spellings[1 + SPELLINGS_MAX];
    size_t n_spellings;
};

/* `typed` may be NULL, and the prefix then covers no key. A slash and a star
 * stand for the prefix "/". */
void import_prune_init(struct import_prune *p, const char *typed,
                       const struct endpoint *to);
void import_prune_release(struct import_prune *p);

bool import_prune_covers(const struct import_prune *p, struct bytes key);

/* Call `cb` at least once for each key that the prefix covers. We drop the
 * other spellings if we may only read the one that the user typed. */
MUST_CHECK int import_prune_list(struct import_prune *p, struct bulk_lookup *l,
                                 bulk_name_cb *cb, struct errmsg *em);

/* Return whether the prefix is `key` itself or one of its folders. With the
 * prefix /app, that is true for /app and /app/a, but not for /application. */
bool import_prune_is_whole_name(const struct import_prune *p, struct bytes key);

/* People type /app when they mean the folder /app/, and they should not lose
 * /application as a result. We cannot just require the slash, because some keys
 * use other separators, as in app.db.host. So if the input shows that the
 * prefix is a whole name, call this for each key that would be deleted. It
 * returns ERR_REFUSED for keys like /application. */
MUST_CHECK int import_prune_check_neighbour(const struct import_prune *p,
                                            struct bytes key,
                                            struct errmsg *em);

#endif /* SRC_CLI_TRANSFER_IMPORT_PRUNE_H */
