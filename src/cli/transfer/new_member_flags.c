/* Reads the settings of a new member from the flags and the environment, as a
 * server would (see new_member_flags.h). */

#include "src/cli/transfer/new_member_flags.h"

#include <unistd.h>

#include "src/cli/transfer/service_dirs.h"
#include "src/server/env_check.h"

int new_member_create(const struct command_line *c,
                      int (*create)(const struct command_line *c,
                                    const struct options *o, struct errmsg *em),
                      struct errmsg *em)
{
    struct options o;
    int rc = environment_check(environ, em);

    if (rc < 0) {
        return ERR_USAGE;
    }
    rc = command_line_member(c, options_environment, nullptr, &o, em);
    rc = rc < 0 ? rc : service_dirs_check(c, &o, em);
    rc = rc < 0 ? rc : create(c, &o, em);
    options_release(&o);
    return rc;
}
