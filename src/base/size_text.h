/* Formats a number of bytes for people. Use this for every size in a log line,
 * an error, a warning or a report. JSON and metrics have plain numbers. */

#ifndef SRC_BASE_SIZE_TEXT_H
#define SRC_BASE_SIZE_TEXT_H

#include "src/base/common.h"

struct size_text {
    char text[32];
};

/* Return a text such as "415 bytes" or "14.7 GiB". */
struct size_text size_text_of(uint64_t bytes);

#endif /* SRC_BASE_SIZE_TEXT_H */
