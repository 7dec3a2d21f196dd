/* `raftexample undo` begins here. We look at --from to choose where the old
 * values come from (see undo.h). */

#include "src/cli/commands.h"
#include "src/cli/common/source.h"
#include "src/cli/history/archive_undo.h"
#include "src/cli/history/backup_undo.h"
#include "src/cli/history/cluster_undo.h"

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

int undo_run(const struct command_line *c, struct errmsg *em)
{
    struct source s;

    if (lacks_name(c)) {
        return errmsg_text(em, ERR_USAGE,
                           "the name is empty: give a key or a folder, or / "
                           "as a separate word for all keys");
    }
    if (c->is_exact && c->is_prefix) {
        return errmsg_text(em, ERR_USAGE,
                           "--exact and --prefix contradict each other: leave "
                           "out one of the two");
    }
    if (c->from == NULL) {
        return undo_from_cluster(c, em);
    }
    source_open(&s, c);
    int rc = s.is_backup ? undo_from_backup(&s, em)
                         : source_explain(&s, undo_from_archive(c, em), em);

    source_close(&s);
    return rc;
}
