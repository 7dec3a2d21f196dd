/* A prefix of keys that the user has typed. It selects the same keys as in a
 * request to a member: a prefix that begins with a slash is a path, and stands
 * for all its spellings (httpapi/spellings.h). */

#ifndef SRC_CLI_KEY_PREFIX_H
#define SRC_CLI_KEY_PREFIX_H

#include "src/base/buf.h"

struct key_prefix {
    struct bytes text;       /* borrowed */
    struct aliases *aliases; /* NULL if `text` is the only spelling */
};

void key_prefix_init(struct key_prefix *p, const char *text);
void key_prefix_release(struct key_prefix *p);

/* Return the spelling with which `key` begins. Its `data` is NULL if there is
 * none. */
struct bytes key_prefix_of(const struct key_prefix *p, struct bytes key);

static inline bool key_prefix_covers(const struct key_prefix *p,
                                     struct bytes key)
{
    return key_prefix_of(p, key).data != NULL;
}

/* Return the longest beginning that all spellings share. */
struct bytes key_prefix_common(const struct key_prefix *p);

/* Append `key` as the path of a request, which cannot contain spaces and
 * control characters. Returns the text of `b`. */
const char *key_put_path(struct buf *b, struct bytes key);

#endif /* SRC_CLI_KEY_PREFIX_H */
