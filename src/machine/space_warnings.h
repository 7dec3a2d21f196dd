/* What we tell the operator when the store runs out of room. This is the only
 * place that knows which limit is the cause, and what helps against it. */

#ifndef SRC_MACHINE_SPACE_WARNINGS_H
#define SRC_MACHINE_SPACE_WARNINGS_H

#include "src/base/err.h"
#include "src/base/warning.h"

struct raftnode;

/* Add the warnings about room that apply now. */
void space_add_warnings(const struct raftnode *rn, struct warning_list *list);

/* Return how the operator can raise the limit for all data, such as "enlarge
 * the disk". */
struct errmsg space_way_to_room(const struct raftnode *rn);

/* Log the warnings about the limit for all data that have just begun. */
void space_log_warnings(struct raftnode *rn);

#endif /* SRC_MACHINE_SPACE_WARNINGS_H */
