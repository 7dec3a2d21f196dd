/* Formats of the log entries and saved states of a member.
 *
 *   log entry      8 bytes   ENTRY_MARK, then 0
 *                  8 bytes   request id, big-endian
 *                  rest      command of the program
 *
 *   saved state    8 bytes   ENTRY_MARK, then 0
 *                  8 bytes   index of the last command in it, big-endian
 *                  rest      state of the program
 *
 * The entry that begins level 3 of a cluster has the format of proto/command.h,
 * whose first byte differs from ENTRY_MARK. */

#ifndef SRC_LIB_MEMBER_ENTRY_H
#define SRC_LIB_MEMBER_ENTRY_H

#include "src/base/endian.h"
#include "src/base/types.h"

#define ENTRY_MARK 1
#define ENTRY_HEAD 16

static inline void entry_put_head(uint8_t *p, uint64_t number)
{
    put_be(p, (uint64_t)ENTRY_MARK << 56, 8);
    put_be(p + 8, number, 8);
}

/* Return whether `b` begins with a head that this release can read. */
static inline bool entry_has_head(struct bytes b)
{
    return b.len >= ENTRY_HEAD && get_be(b.data, 8) == (uint64_t)ENTRY_MARK
                                                           << 56;
}

static inline uint64_t entry_number(const uint8_t *p)
{
    return get_be(p + 8, 8);
}

#endif /* SRC_LIB_MEMBER_ENTRY_H */
