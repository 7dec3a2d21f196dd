/* A node serves a few pages of its own among the keys, such as /health. Only
 * the modules know exactly which pages exist, but asking them would slow down
 * every request. This file knows how their paths begin. */

#ifndef HTTPAPI_PAGE_PATHS_H
#define HTTPAPI_PAGE_PATHS_H

#include "src/base/text.h"

/* Return false if `path` is certainly not that of a built-in page. */
static inline bool page_paths_may_include(struct bytes path)
{
    switch (path.len > 1 ? path.data[1] : 0) {
    case 'd':
        return text_starts_with(path, "/debug/vars");
    case 'h':
        return text_starts_with(path, "/health");
    case 'l':
        return text_starts_with(path, "/livez");
    case 'm':
        return text_starts_with(path, "/metrics");
    case 'r':
        return text_starts_with(path, "/readyz");
    case 't':
        return text_starts_with(path, "/times");
    case 'v':
        return text_starts_with(path, "/version");
    default:
        return false;
    }
}

#endif /* HTTPAPI_PAGE_PATHS_H */
