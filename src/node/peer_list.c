/* A cluster has few members, so we keep them in plain arrays (see
 * peer_list.h). */

#include "src/node/peer_list.h"

#include "src/base/alloc.h"

const char *peer_list_url(const struct raftnode_peer *list, size_t n,
                          uint64_t id)
{
    for (size_t i = 0; i < n; i++) {
        if (list[i].id == id) {
            return list[i].url;
        }
    }
    return nullptr;
}

static int compare_peers(const void *a, const void *b)
{
    uint64_t x = ((const struct raftnode_peer *)a)->id;
    uint64_t y = ((const struct raftnode_peer *)b)->id;

    return (x > y) - (x < y);
}

void peer_list_sort(struct raftnode_peer *list, size_t n)
{
    if (n > 1) {
        qsort(list, n, sizeof(*list), compare_peers);
    }
}

void peer_list_free(struct raftnode_peer *list, size_t n)
{
    for (size_t i = 0; i < n; i++) {
        xfree((void *)(uintptr_t)list[i].url);
    }
    xfree(list);
}
