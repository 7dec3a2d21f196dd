/* Warnings about the other members, as this node sees them now. */

#ifndef SRC_MODULES_PAGES_MEMBER_WARNINGS_H
#define SRC_MODULES_PAGES_MEMBER_WARNINGS_H

#include "src/base/warning.h"

struct raftnode;

/* Add the warnings about clocks and, on the leader, about copies that get no
 * vote or no data. */
void member_warnings_add(const struct raftnode *rn, struct warning_list *list);

#endif /* SRC_MODULES_PAGES_MEMBER_WARNINGS_H */
