/* How messages refer to a member. We use the same text as `raftexample status`.
 * In a cluster with --members, that is the member's name, because ids are
 * generated and can change. In any other cluster, it is the id. */

#ifndef SRC_BASE_MEMBER_NAME_H
#define SRC_BASE_MEMBER_NAME_H

#include <inttypes.h>
#include <stdio.h>

#include "src/base/common.h"

/* Functions return this struct by value, so that `f(id).text` can be passed
 * straight to printf. */
struct member_name {
    char text[256];
};

static inline struct member_name member_name_of_id(uint64_t id)
{
    struct member_name name;

    (void)snprintf(name.text, sizeof(name.text), "%" PRI_MEMBER, id);
    return name;
}

#endif /* SRC_BASE_MEMBER_NAME_H */
