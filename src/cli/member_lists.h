/* Compares the --members of the nodes in a survey with each other, and with the
 * members that the cluster has. */

#ifndef SRC_CLI_MEMBER_LISTS_H
#define SRC_CLI_MEMBER_LISTS_H

#include "src/client/survey.h"
#include "src/seats/list.h"

/* Return the --members in a status, which the caller releases. The list is
 * empty if `st` is NULL, or is from a node with fixed ids or of release 0.6. */
struct seat_list member_lists_read(const struct node_status *st);

/* Return the member with this peer URL, or NULL. */
const struct survey_member *member_lists_holder(const struct survey *s,
                                                const char *url);

/* Return how many nodes in the leader's list have yet to become members. A node
 * does not count if an unlisted member has replaced it. */
uint64_t member_lists_count_vacant(const struct survey *s);

/* If the lists differ, append lines that show who has which list, and whose
 * lists are to be changed after a replacement. */
void member_lists_put_warnings(struct buf *b, const struct survey *s);

#endif /* SRC_CLI_MEMBER_LISTS_H */
