/* Matches keys against a prefix that the user has typed, in the same way as a
 * member would.
 *
 * A prefix that begins with a slash is a URL path, and a path can be
 * percent-encoded in several ways. We call these its spellings
 * (httpapi/url_spellings.h). A key matches if it begins with any of them. */

#ifndef SRC_CLI_COMMON_KEY_PREFIX_H
#define SRC_CLI_COMMON_KEY_PREFIX_H

#include "src/base/buf.h"

/* In a script, a slash alone usually comes from an empty variable, as in
 * "/$team". So del and undo need this word to act on all keys without asking.
 * It is also how user add grants them. */
#define KEY_PREFIX_ALL                                                         \
    "/"                                                                        \
    "*"

struct key_prefix {
    struct bytes text;       /* borrowed */
    struct aliases *aliases; /* other encodings of `text`, or NULL if none */
};

void key_prefix_init(struct key_prefix *p, const char *text);
void key_prefix_release(struct key_prefix *p);

/* If `key` matches the prefix, return the form of the prefix that it begins
 * with. Otherwise the result's `data` is NULL. */
struct bytes key_prefix_of(const struct key_prefix *p, struct bytes key);

static inline bool key_prefix_covers(const struct key_prefix *p,
                                     struct bytes key)
{
    return key_prefix_of(p, key).data != nullptr;
}

/* Return the leading bytes that all encodings of the prefix have in common. */
struct bytes key_prefix_common(const struct key_prefix *p);

/* Append `key` as a URL path, percent-encoding any spaces and control
 * characters. Returns the content of `b` as a C string. */
const char *key_put_path(struct buf *b, struct bytes key);

#endif /* SRC_CLI_COMMON_KEY_PREFIX_H */
