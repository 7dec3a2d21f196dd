/* Module with all commands. */

#include "src/cli/commands.h"
#include "src/server/module.h"

const struct module cli_module = {
    .commands = "changes blame undo export import backup restore recover "
                "member move-leader check-downgrade rights health "
                "archive view etcd",
    .run = commands_run,
};
