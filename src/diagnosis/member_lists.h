/* Each node has its own --members list, and the lists can differ, for example
 * after a machine was replaced. These functions compare the lists in a survey
 * (src/diagnosis/status_survey.h) with each other and with the cluster's actual
 * members. */

#ifndef SRC_DIAGNOSIS_MEMBER_LISTS_H
#define SRC_DIAGNOSIS_MEMBER_LISTS_H

#include "src/diagnosis/status_survey.h"
#include "src/autopilot/members_flag.h"

/* Return the --members list from a node's status. The caller must release it.
 * The list is empty if `st` is NULL, or if the node uses fixed ids. */
struct seat_list member_lists_read(const struct node_status *st);

/* Return the member with this peer URL, or NULL. */
const struct survey_member *member_lists_holder(const struct survey *s,
                                                const char *url);

/* Return how many nodes in the leader's --members have not joined the cluster
 * yet. We don't count a node that has been replaced by a member outside that
 * list. */
uint64_t member_lists_count_vacant(const struct survey *s);

/* If the nodes have different --members lists, append a warning that shows
 * which node has which list. After a replacement, it also says which lists to
 * update. */
void member_lists_put_warnings(struct buf *b, const struct survey *s);

#endif /* SRC_DIAGNOSIS_MEMBER_LISTS_H */
