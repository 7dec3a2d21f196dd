/* Detects retried writes that are in the log more than once, so that we apply
 * them only once.
 *
 * Each time a member starts, it begins a new session, and it numbers the writes
 * in that session. All members record which numbers they have applied, and skip
 * duplicates. This table is part of the replicated state. It stays small,
 * because each write also tells us which numbers its session will never
 * retry. */

#ifndef SRC_LIB_MEMBER_ONCE_H
#define SRC_LIB_MEMBER_ONCE_H

#include "src/base/buf.h"

/* Maximum number of sessions in the table. When it is full, we drop the least
 * recently used session. */
#define ONCE_SESSIONS_MAX 256

#define ONCE_TAG_SIZE 32

struct once_tag {
    uint64_t session;
    uint64_t number;
    uint64_t floor; /* lower numbers will never be retried */
    /* This write cannot be in the log at this index or earlier. */
    uint64_t since;
};

void once_tag_put(uint8_t *p, const struct once_tag *t);
struct once_tag once_tag_get(const uint8_t *p);

/* A zeroed struct is an empty table. */
struct once_table {
    struct once_session *items;
    size_t n;
    /* The last log index at which any session that we have dropped was used. */
    uint64_t dropped_at;
};

enum once_verdict {
    ONCE_FIRST,    /* apply the command */
    ONCE_REPEATED, /* already applied, or abandoned by its sender */
    ONCE_TOO_LATE, /* we no longer know whether it was applied */
};

/* Record that the log entry at `index` has this tag, and return whether its
 * command should be applied. */
enum once_verdict once_record(struct once_table *t, const struct once_tag *tag,
                              uint64_t index);

void once_encode(const struct once_table *t, struct buf *out);

/* Decode a table into *out, which must be empty. Returns false if the table is
 * malformed. Call once_release afterwards, even on failure. */
bool once_decode(struct bytes in, struct once_table *out);
void once_release(struct once_table *t);

#endif /* SRC_LIB_MEMBER_ONCE_H */
