/* Decodes a snapshot file in memory, so that tests can look into the files that
 * the program writes. The program itself uses a different decoder. */

#ifndef TESTS_LIB_SNAPPB_MEMORY_H
#define TESTS_LIB_SNAPPB_MEMORY_H

#include "src/base/err.h"

struct snappb_snapshot {
    uint32_t crc; /* CRC-32C of data */
    struct bytes data;
};

/* Decode a snapshot file in memory, without checking its CRC. `data` points
 * into `in`, or is NULL. After ERR_MALFORMED, *out is unchanged. */
MUST_CHECK int snappb_decode(struct bytes in, struct snappb_snapshot *out);

#endif /* TESTS_LIB_SNAPPB_MEMORY_H */
