/* Asks the processor to load memory into its cache ahead of time. This only
 * affects speed, never results. */

#ifndef SRC_BASE_PREFETCH_H
#define SRC_BASE_PREFETCH_H

#include "src/base/common.h"

#define CACHE_LINE_BYTES ((size_t)64) /* on most processors */

/* Start loading `len` bytes at `p` into the cache. `p` does not have to be
 * aligned, and the memory does not even have to be valid. */
static inline void prefetch_bytes(const void *p, size_t len)
{
    for (size_t at = 0; at <= len; at += CACHE_LINE_BYTES) {
        __builtin_prefetch((const void *)((uintptr_t)p + at));
    }
}

#endif /* SRC_BASE_PREFETCH_H */
