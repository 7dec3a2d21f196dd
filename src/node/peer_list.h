/* Helpers for arrays of member ids and URLs, such as the list given in
 * --cluster. */

#ifndef SRC_NODE_PEER_LIST_H
#define SRC_NODE_PEER_LIST_H

#include "src/node/raftnode.h"

/* Return the URL of member `id`, borrowed from the list, or NULL if the member
 * is not listed. */
const char *peer_list_url(const struct raftnode_peer *list, size_t n,
                          uint64_t id);

/* Sort the list by id. Each founding member writes this list at the start of
 * its log, so all of them must use the same order. */
void peer_list_sort(struct raftnode_peer *list, size_t n);

/* Free the list and its URLs. */
void peer_list_free(struct raftnode_peer *list, size_t n);

#endif /* SRC_NODE_PEER_LIST_H */
