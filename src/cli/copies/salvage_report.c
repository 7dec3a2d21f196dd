/* Builds the messages about damaged files (see salvage_report.h). */

#include "src/cli/copies/salvage_report.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/os/vfs.h"
#include "src/server/options.h"

/* We put both folders inside the old data directory. The service may not be
 * able to write anywhere else, and a directory that we create there gets the
 * right owner from its parent. */
#define SAVED_FOLDER   "salvaged"
#define DAMAGED_FOLDER "damaged"

void salvage_put_loss(const struct offline_state *saved, struct buf *out)
{
    uint64_t n = saved->loss.n_entries;

    if (saved->loss.n_ambiguous > 0) {
        buf_printf(out,
                   "skipped: %" PRIu64
                   " %s of the log that could be either a commit index or a "
                   "damaged entry\n",
                   saved->loss.n_ambiguous,
                   saved->loss.n_ambiguous == 1 ? "record" : "records");
    }
    if (n == 0 && saved->loss.is_exact) {
        buf_append_str(out, "lost: nothing, because all entries that are "
                            "still needed are intact\n");
        return;
    }
    if (n == 0) {
        buf_append_str(out, "lost: all later writes, if there were any");
    } else {
        buf_printf(out,
                   "lost: all later writes, which are in %s%" PRIu64
                   " %s of the log",
                   saved->loss.is_exact ? "" : "at least ", n,
                   n == 1 ? "entry" : "entries");
    }
    if (!saved->loss.is_exact) {
        buf_append_str(out, ". It is not known where the log ended");
    }
    buf_append_str(out, "\na backup or an archive may have more: if it "
                        "is newer than the last write above, use "
                        "raftexample restore instead\n");
}

static void put_proposed_flags(const struct old_member *old,
                               const struct offline_state *saved,
                               struct buf *out)
{
    const char *url = roster_url(&saved->roster, old->id);
    char *cluster =
        xasprintf("%" PRIu64 "=%s", old->id, url != NULL ? url : "PEER-URL");
    char *dir = vfs_join(old->data_dir, SAVED_FOLDER);

    buf_printf(out, " --id %" PRIu64 " --cluster", old->id);
    text_put_shell_word(out, cluster);
    buf_append_str(out, " --data-dir");
    text_put_shell_word(out, dir);
    xfree(dir);
    xfree(cluster);
}

void salvage_put_command(const struct command_line *typed, bool has_member,
                         const struct old_member *old,
                         const struct offline_state *saved, struct buf *out)
{
    buf_append_str(out, "  raftexample recover --salvage");
    if (has_member) {
        for (int i = 2; i < typed->argc; i++) {
            text_put_shell_word(out, typed->argv[i]);
        }
    } else {
        text_put_shell_word(out, typed->words[0]);
        put_proposed_flags(old, saved, out);
    }
    buf_append_str(out, "\n");
}

void salvage_put_exchange(const struct old_member *old, const struct options *o,
                          struct buf *out)
{
    const char *const old_dirs[] = {old->wal_dir, old->snap_dir};
    char *saved = vfs_join(old->data_dir, SAVED_FOLDER);
    char *damaged = vfs_join(old->data_dir, DAMAGED_FOLDER);

    if (o->id == old->id && strcmp(o->data_dir, saved) == 0) {
        buf_append_str(
            out,
            "to keep the settings of the old node, stop it, exchange the files "
            "with this command, and start it again:\n  mkdir");
        text_put_shell_word(out, damaged);
        buf_append_str(out, " && mv");
        for (size_t i = 0; i < ARRAY_LEN(old_dirs); i++) {
            if (vfs_exists(vfs_posix(), old_dirs[i])) {
                text_put_shell_word(out, old_dirs[i]);
            }
        }
        text_put_shell_word(out, damaged);
        buf_append_str(out, " && mv");
        text_put_shell_word(out, o->wal_dir);
        text_put_shell_word(out, o->snap_dir);
        text_put_shell_word(out, old->data_dir);
        buf_append_str(out, "\n");
    }
    xfree(damaged);
    xfree(saved);
}
