/* Formats of the log entries and saved states of a member. Numbers have 8
 * bytes, and are big-endian. Both begin with a head:
 *
 *   mark        ENTRY_PLAIN or ENTRY_ONCE in the first byte, then zeros
 *   number      of an entry: the request id
 *               of a state: the index of the last command in it
 *
 * After ENTRY_ONCE, an entry has the four numbers of struct once_tag, and a
 * state has the length of a table and the table (once.c). The rest is the
 * command or the state of the program. Release 0.5 reads only ENTRY_PLAIN.
 *
 * The entry that begins level 3 of a cluster has the format of proto/command.h,
 * whose first byte differs from both marks. */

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
