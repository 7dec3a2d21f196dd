/* `raftexample undo` begins here. We look at --from to choose where the old
 * values come from (see undo.h). */

#include "src/cli/commands.h"
#include "src/cli/common/source.h"
#include "src/cli/history/archive_undo.h"
#include "src/cli/history/backup_undo.h"
#include "src/cli/history/cluster_undo.h"

int undo_run(const struct command_line *c, struct errmsg *em)
{
    struct source s;

    /* An empty name usually comes from an unset shell variable. */
    if (c->prefix[0] == '\0') {
        return errmsg_text(em, ERR_USAGE,
                           "the name is empty: give a key or a folder, or / "
                           "for all keys");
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
