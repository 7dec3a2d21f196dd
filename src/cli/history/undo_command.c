/* `raftexample undo` begins here. We look at --from to choose where the old
 * values come from (see undo.h). */

#include <uv.h>

#include "src/cli/commands.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/data_source.h"
#include "src/cli/history/archive_undo.h"
#include "src/cli/history/backup_undo.h"
#include "src/cli/history/cluster_undo.h"
#include "src/os/private_stdout.h"

/* Return whether the name is empty, which usually comes from an unset shell
 * variable. In "$url/$folder", that leaves only the slash after the host. */
static bool lacks_name(const struct command_line *c)
{
    for (size_t i = 0; i < c->n_urls; i++) {
        if (c->prefix == endpoint_path(c->urls[i])) {
            return strcmp(c->prefix, "/") == 0;
        }
    }
    return c->prefix[0] == '\0';
}

static int check_name(const struct command_line *c, struct errmsg *em)
{
    bool asks = !c->yes && uv_guess_handle(0) == UV_TTY;

    if (lacks_name(c)) {
        return errmsg_text(em, ERR_USAGE,
                           "the name is empty: give a key or a folder, or "
                           "'" KEY_PREFIX_ALL "' for all keys");
    }
    if (strcmp(c->prefix, "/") == 0 && !c->is_exact && !c->dry_run && !asks) {
        return errmsg_text(
            em, ERR_USAGE,
            "/ alone may come from an empty variable, so nothing was "
            "undone: for all keys, write '" KEY_PREFIX_ALL "'");
    }
    if (c->is_exact && c->is_prefix) {
        return errmsg_text(em, ERR_USAGE,
                           "--exact and --prefix contradict each other: leave "
                           "out one of the two");
    }
    return 0;
}

static int undo_from_source(const struct command_line *c, struct errmsg *em)
{
    struct source s;

    source_open(&s, c);
    int rc = s.is_backup ? undo_from_backup(&s, em)
                         : source_explain(&s, undo_from_archive(c, em), em);

    source_close(&s);
    return rc;
}

int undo_run(const struct command_line *c, struct errmsg *em)
{
    struct command_line plain = *c;
    int rc = check_name(c, em);

    if (rc == 0 && c->json) {
        rc = private_stdout_ensure(em); /* only JSON has values in a file */
    }
    if (rc < 0) {
        return rc;
    }
    if (!c->is_exact && strcmp(c->prefix, KEY_PREFIX_ALL) == 0) {
        plain.prefix = "/"; /* history_prefix takes this for all keys */
    }
    return c->from == nullptr ? undo_from_cluster(&plain, em)
                              : undo_from_source(&plain, em);
}
