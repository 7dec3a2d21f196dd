/* Finds the role of a member in the JSON of the cluster page
 * (src/modules/pages/module.c). Unlike this page, etcd's API lists new voters
 * before they vote. */

#ifndef SRC_CLI_MEMBER_ROLE_H
#define SRC_CLI_MEMBER_ROLE_H

#include "src/base/types.h"

/* Value of Accept for `GET /` at the client port. */
#define MEMBER_ROLE_PAGE "application/vnd.raftexample.cluster+json"

/* Return "voter", "learner", "copy" (a permanent learner) or "leaving" (being
 * removed). Returns NULL if member `id` is not in `page`, the response to a
 * request with MEMBER_ROLE_PAGE. */
const char *member_role(struct bytes page, uint64_t id);

#endif /* SRC_CLI_MEMBER_ROLE_H */
