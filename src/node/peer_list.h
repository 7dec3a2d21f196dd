/* Lists of members with their URLs, such as the one of --cluster. */

#ifndef SRC_NODE_PEER_LIST_H
#define SRC_NODE_PEER_LIST_H

#include "src/node/raftnode.h"

/* Return the URL of member `id`, borrowed from the list, or NULL if the member
 * is not listed. */
const char *peer_list_url(const struct raftnode_peer *list, size_t n,
                          uint64_t id);

/* Sort the list by id. Each founding member begins its log with this list, and
 * these logs must be equal. */
void peer_list_sort(struct raftnode_peer *list, size_t n);

/* Free a list that owns its URLs. */
void peer_list_free(struct raftnode_peer *list, size_t n);

#endif /* SRC_NODE_PEER_LIST_H */
