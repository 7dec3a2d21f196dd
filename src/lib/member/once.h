/* Recognizes commands that are in the log more than once.
 *
 * Each start of a member is a session, which numbers its writes. All members
 * record which numbers they have applied, and skip a repetition. The table is a
 * part of the replicated state. It stays small, because each write also tells
 * which numbers its session will never repeat. */

#ifndef SRC_LIB_MEMBER_ONCE_H
#define SRC_LIB_MEMBER_ONCE_H

#include "src/base/buf.h"

/* If there are more sessions, the one that was unused for longest is dropped.
 */
#define ONCE_SESSIONS_MAX 256

#define ONCE_TAG_SIZE 32

struct once_tag {
    uint64_t session;
    uint64_t number;
    uint64_t floor; /* lower numbers are settled */
    uint64_t since; /* no copy of the write is at this index, or before it */
};

void once_tag_put(uint8_t *p, const struct once_tag *t);
struct once_tag once_tag_get(const uint8_t *p);

/* All zero if it is empty. */
struct once_table {
    struct once_session *items;
    size_t n;
    uint64_t dropped_at; /* last index at which a dropped session was used */
};

enum once_verdict {
    ONCE_FIRST,    /* apply the command */
    ONCE_REPEATED, /* it was applied, or its session has given it up */
    ONCE_TOO_LATE, /* the table no longer shows whether it was applied */
};

/* Record the entry at `index`. */
enum once_verdict once_record(struct once_table *t, const struct once_tag *tag,
                              uint64_t index);

void once_encode(const struct once_table *t, struct buf *out);

/* Read a table into the empty *out, which must be released in any case. Returns
 * false if it is malformed. */
bool once_decode(struct bytes in, struct once_table *out);
void once_release(struct once_table *t);

#endif /* SRC_LIB_MEMBER_ONCE_H */
