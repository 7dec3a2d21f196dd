/* Creating a new cluster from what a member of the old one has committed
 * (src/backup/offline_read.h). */

#include "src/cli/commands.h"

#include <inttypes.h>

#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"
#include "wal/wal.h"

/* --- finding the member to recover from --- */

/* Find the log directory of the only member in the data directory `dir`. */
static int find_member(const char *dir, char **out, struct errmsg *em)
{
    struct vfs_names names;
    uint64_t found = 0;
    int rc = vfs_list_sorted(vfs_posix(), dir, &names);

    if (rc < 0) {
        return errmsg_set(em, rc, "read %s", dir);
    }
    for (size_t i = 0; i < names.n && rc == 0; i++) {
        bool is_snap; /* whether this is a snapshot directory; not used */
        uint64_t id = options_dir_id(names.names[i], &is_snap);

        if (found != 0 && id != 0 && id != found) {
            rc = errmsg_text(em, ERR_INVALID,
                             "%s has several members: name the one to use, "
                             "such as %s/raftexample-%" PRIu64,
                             dir, dir, found);
        }
        found = id != 0 ? id : found;
    }
    if (rc == 0 && found == 0) {
        rc = errmsg_text(em, ERR_NOT_FOUND,
                         "%s has no data of a member: use a directory that "
                         "contains raftexample-N",
                         dir);
    }
    if (rc == 0) {
        *out = xasprintf("%s/raftexample-%" PRIu64, dir, found);
    }
    vfs_names_release(&names);
    return rc;
}

/* Find the log directory, which is `dir` itself or a directory in `dir`. The
 * caller owns *out. */
static int find_log(const char *dir, char **out, struct errmsg *em)
{
    size_t len = strlen(dir);
    enum vfs_kind kind;

    if (vfs_stat(vfs_posix(), dir, &kind) == 0 && kind != VFS_DIR) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is a file: to create a member from a backup, "
                           "run raftexample restore",
                           dir);
    }
    while (len > 1 && dir[len - 1] == '/') {
        len--; /* "-snap" is appended to the path */
    }
    if (vfs_exists(vfs_posix(), dir) && wal_exists(vfs_posix(), dir)) {
        *out = xasprintf("%.*s", (int)len, dir);
        return 0;
    }
    return find_member(dir, out, em);
}

/* --- the command "recover" --- */

static void report_left_out(uint64_t n)
{
    (void)printf("the last %" PRIu64
                 " entries of the old log were left out, because they may not "
                 "be committed. If the old member crashed, they may include "
                 "acknowledged writes: to keep them, repeat this command with "
                 "--uncommitted and another --data-dir\n",
                 n);
}

static int recover(const struct command_line *l, const struct options *o,
                   struct errmsg *em)
{
    struct offline_state s = {.store = NULL};
    char *wal_dir = NULL;
    char *snap_dir;
    int rc = new_cluster_check(o, em);

    if (rc == 0) {
        rc = find_log(l->words[0], &wal_dir, em);
    }
    if (rc < 0) {
        return rc;
    }
    snap_dir = xasprintf("%s-snap", wal_dir);
    rc = offline_read(vfs_posix(), &command_logger, wal_dir, snap_dir,
                      l->uncommitted, &s, em);
    if (rc == 0) {
        struct new_cluster c = {
            .store = s.store, .index = s.index, .term = s.term};

        new_cluster_set_parent(&c, &s.identity);
        rc = new_cluster_write(&c, o, &command_logger, em);
        if (rc == 0 && s.n_uncommitted > 0 && !l->uncommitted) {
            report_left_out(s.n_uncommitted);
        }
        if (rc == 0) {
            new_cluster_report(&c, o);
        }
    }
    kvstore_free(s.store);
    roster_release(&s.roster);
    xfree(wal_dir);
    xfree(snap_dir);
    return rc;
}

int recover_run(const struct command_line *c, struct errmsg *em)
{
    return command_create_member(c, recover, em);
}
