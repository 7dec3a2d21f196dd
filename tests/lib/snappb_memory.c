/* Decodes a snapshot file in memory (see snappb_memory.h). */

#include "tests/lib/snappb_memory.h"

#include "proto/pb_table.h"

struct snapshot {
    uint64_t crc;
    struct bytes data;
};

static const struct pb_member snapshot_members[] = {
    PB_MEMBER(1, PB_NUMBER, struct snapshot, crc),
    PB_MEMBER(2, PB_DATA, struct snapshot, data),
    PB_END,
};

int snappb_decode(struct bytes in, struct snappb_snapshot *out)
{
    struct snapshot s = {0};

    if (pb_table_decode(snapshot_members, in, &s) < 0 || s.crc > UINT32_MAX) {
        return ERR_MALFORMED;
    }
    *out = (struct snappb_snapshot){(uint32_t)s.crc, s.data};
    return 0;
}
