/* Module with all commands, and with --join URL of the server. */

#include "src/cli/commands.h"
#include "src/modules/join/join.h"
#include "src/modules/join/older_cluster.h"
#include "src/server/module.h"

static int prepare(struct options *o, const struct logger *lg,
                   struct errmsg *em)
{
    int rc = join_cluster(o, lg, em);

    return rc < 0 ? rc : older_cluster_check(o, lg, em);
}

const struct module commands_module = {
    .commands = "changes blame undo export import backup restore recover "
                "member move-leader check-downgrade rights health "
                "archive view etcd",
    .run = commands_run,
    .prepare = prepare,
};
