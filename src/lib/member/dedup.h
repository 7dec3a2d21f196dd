/* Detects retried writes that are in the log more than once, so that we apply
 * them only once.
 *
 * Each time a member starts, it begins a new session, and it numbers the writes
 * in that session. All members record which numbers they have applied, and skip
 * duplicates. This table is part of the replicated state. It stays small,
 * because each write also tells us which numbers its session will never
 * retry. */

#ifndef SRC_LIB_MEMBER_DEDUP_H
#define SRC_LIB_MEMBER_DEDUP_H

#include "src/base/buf.h"

/* Maximum number of sessions in the table. When it is full, we drop the least
 * recently used session. */
#define DEDUP_SESSIONS_MAX 256

#define DEDUP_TAG_SIZE 32

struct dedup_tag {
    uint64_t session;
    uint64_t number;
    uint64_t floor; /* lower numbers will never be retried */
    /* This write cannot be in the log at this index or earlier. */
    uint64_t since;
};

void dedup_tag_put(uint8_t *p, const struct dedup_tag *t);
struct dedup_tag dedup_tag_get(const uint8_t *p);

/* A zeroed struct is an empty table. */
struct dedup_table {
    struct dedup_session *items;
    size_t n;
    /* The last log index at which any session that we have dropped was used. */
    uint64_t dropped_at;
};

enum dedup_verdict {
    DEDUP_FIRST,    /* apply the command */
    DEDUP_REPEATED, /* already applied, or abandoned by its sender */
    DEDUP_TOO_LATE, /* we no longer know whether it was applied */
};

/* Record that the log entry at `index` has this tag, and return whether its
 * command should be applied. */
enum dedup_verdict dedup_record(struct dedup_table *t,
                                const struct dedup_tag *tag, uint64_t index);

void dedup_encode(const struct dedup_table *t, struct buf *out);

/* Decode a table into *out, which must be empty. Returns false if the table is
 * malformed. Call dedup_release afterwards, even on failure. */
bool dedup_decode(struct bytes in, struct dedup_table *out);
void dedup_release(struct dedup_table *t);

#endif /* SRC_LIB_MEMBER_DEDUP_H */
