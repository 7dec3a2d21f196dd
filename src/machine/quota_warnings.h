/* Builds the messages that the operator sees when the store runs out of room.
 * Each message says which limit was hit and what to do about it. The limits
 * themselves are enforced in quota.c. */

#ifndef SRC_MACHINE_QUOTA_WARNINGS_H
#define SRC_MACHINE_QUOTA_WARNINGS_H

#include "src/base/err.h"
#include "src/base/warning.h"

struct raftnode;

/* Add all current warnings about lack of space to `list`. */
void quota_add_warnings(const struct raftnode *rn, struct warning_list *list);

/* Return advice on how to raise the data limit, such as "enlarge the disk". */
struct errmsg quota_way_to_room(const struct raftnode *rn);

#endif /* SRC_MACHINE_QUOTA_WARNINGS_H */
