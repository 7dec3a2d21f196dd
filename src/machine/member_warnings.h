/* Produces warnings about the other members, based on what this node currently
 * knows about them. */

#ifndef SRC_MACHINE_MEMBER_WARNINGS_H
#define SRC_MACHINE_MEMBER_WARNINGS_H

#include "src/base/warning.h"

struct raftnode;

/* Add a warning for each member whose clock differs from ours. On the leader,
 * also warn about copies (non-voting members) that cannot get a vote or have no
 * room for the data. */
void member_warnings_add(const struct raftnode *rn, struct warning_list *list);

#endif /* SRC_MACHINE_MEMBER_WARNINGS_H */
