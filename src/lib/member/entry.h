/* Defines the format of a member's log entries and saved states. All numbers
 * are 8 bytes, big-endian. Entries and states both start with this header:
 *
 *   mark        ENTRY_PLAIN or ENTRY_ONCE in the first byte, then zeros
 *   number      in an entry: the request id
 *               in a state: the index of the last command that it includes
 *
 * If the mark is ENTRY_ONCE, an entry continues with the four numbers in struct
 * dedup_tag. A state continues with the length of a once_table, and then the
 * table (dedup.c). The remaining bytes are the program's command or state.
 *
 * One entry is different: the entry that raises the cluster to level 3 uses the
 * format in proto/command.h. Its first byte differs from both marks. */

#ifndef SRC_LIB_MEMBER_ENTRY_H
#define SRC_LIB_MEMBER_ENTRY_H

#include "src/base/endian.h"
#include "src/base/types.h"

#define ENTRY_HEAD 16

enum entry_mark {
    ENTRY_UNKNOWN,
    ENTRY_PLAIN,
    ENTRY_ONCE,
};

static inline void entry_put_head(uint8_t *p, enum entry_mark mark,
                                  uint64_t number)
{
    put_be(p, (uint64_t)mark << 56, 8);
    put_be(p + 8, number, 8);
}

static inline enum entry_mark entry_mark_of(struct bytes b)
{
    return b.len >= ENTRY_HEAD && b.data[0] <= ENTRY_ONCE &&
                   get_be(b.data + 1, 7) == 0
               ? (enum entry_mark)b.data[0]
               : ENTRY_UNKNOWN;
}

static inline uint64_t entry_number(const uint8_t *p)
{
    return get_be(p + 8, 8);
}

#endif /* SRC_LIB_MEMBER_ENTRY_H */
