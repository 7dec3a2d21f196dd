/* What a starting node asks of the running members: --join URL, and whether
 * their release can work with this one. */

#include "src/modules/join/join.h"
#include "src/modules/join/older_cluster.h"
#include "src/server/module.h"

static int prepare(struct options *o, const struct logger *lg,
                   struct errmsg *em)
{
    int rc = join_cluster(o, lg, em);

    return rc < 0 ? rc : older_cluster_check(o, lg, em);
}

const struct module join_module = {.prepare = prepare};
