/* The text by which a message refers to a member. It is the same that
 * `raftexample status` shows: the name in a cluster with --members, where ids
 * change and nobody has chosen them, and the id in any other cluster. */

#ifndef SRC_BASE_MEMBER_NAME_H
#define SRC_BASE_MEMBER_NAME_H

#include <inttypes.h>
#include <stdio.h>

#include "src/base/common.h"

/* Functions return this by value, so that `f(id).text` can be an argument of a
 * format. */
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
