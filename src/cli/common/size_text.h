/* Formats a number of bytes as human-readable text. */

#ifndef SRC_CLI_COMMON_SIZE_TEXT_H
#define SRC_CLI_COMMON_SIZE_TEXT_H

#include "src/base/common.h"

struct size_text {
    char text[32];
};

/* Return a text such as "415 bytes" or "14.7 GiB". */
struct size_text size_text_of(uint64_t bytes);

#endif /* SRC_CLI_COMMON_SIZE_TEXT_H */
