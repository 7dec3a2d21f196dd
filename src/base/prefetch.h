/* Hints for the processor's cache. They never change a result. */

#ifndef SRC_BASE_PREFETCH_H
#define SRC_BASE_PREFETCH_H

#include "src/base/common.h"

#define CACHE_LINE_BYTES ((size_t)64) /* on most processors */

/* Begin to fetch `len` bytes at `p` into the cache, however they are aligned.
 * The bytes need not exist. */
static inline void prefetch_bytes(const void *p, size_t len)
{
    for (size_t at = 0; at <= len; at += CACHE_LINE_BYTES) {
        __builtin_prefetch((const void *)((uintptr_t)p + at));
    }
}

#endif /* SRC_BASE_PREFETCH_H */
