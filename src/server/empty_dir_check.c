/* Catches a wrong --data-dir or --id before a node starts with empty data (see
 * empty_dir_check.h). */

#include "src/server/empty_dir_check.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/os/platform.h"
#include "src/os/vfs.h"
#include "src/server/options.h"
#include "wal/inspect.h"

struct search {
    struct vfs *fs;
    const char *dir;
    uint64_t id;     /* whose log we found in `dir`; 0 if none */
    const char *own; /* name of this member's log directory */
    char *other;     /* where else we found our own log, or NULL */
};

static bool has_unused_log(struct vfs *fs, const char *log)
{
    enum vfs_kind kind;

    return vfs_stat(fs, log, &kind) == 0 && wal_exists(fs, log) &&
           !recovery_is_in_use(fs, log);
}

static void note_member_log(void *arg, const char *name)
{
    struct search *s = arg;
    bool is_snap;
    uint64_t id = options_dir_id(name, &is_snap);
    AUTO_FREE char *path = vfs_join(s->dir, name);

    if (id != 0 && !is_snap && has_unused_log(s->fs, path)) {
        s->id = id;
    }
}

/* Look for a log of this member in `dir`. Takes ownership of `dir`. */
static void find_log_in(struct search *s, char *dir)
{
    AUTO_FREE char *log = vfs_join(dir, s->own);

    if (s->other == nullptr && has_unused_log(s->fs, log)) {
        s->other = dir;
    } else {
        xfree(dir);
    }
}

static void find_log_below(void *arg, const char *name)
{
    struct search *s = arg;

    find_log_in(s, vfs_join(s->dir, name));
}

/* The operator may have misspelt --data-dir. Warn if we find a log with our id
 * in the parent of `dir`, or in one of its siblings or children. */
static void warn_of_nearby_log(struct vfs *fs, const struct options *o,
                               const struct logger *lg, const char *dir)
{
    AUTO_FREE char *parent = vfs_parent(dir);
    struct search s = {
        .fs = fs, .dir = parent, .own = strrchr(o->wal_dir, '/') + 1};
    int rc = 0;

    find_log_in(&s, xstrdup(parent));
    if (vfs_list(fs, parent, find_log_below, &s) == 0 && s.other == nullptr) {
        s.dir = dir;
        rc = vfs_list(fs, dir, find_log_below, &s);
    }
    if (rc == 0 && s.other != nullptr) {
        log_warn(lg,
                 "member %" PRIu64
                 " starts without data in %s, but %s has the data of a stopped "
                 "member with this id: check --data-dir",
                 o->id, dir, s.other);
    }
    xfree(s.other);
}

/* Warn if `dir` has the data of an etcd server. This node ignores the data, but
 * `raftexample etcd` would use it. */
static void warn_of_etcd_data(struct vfs *fs, const struct logger *lg,
                              const char *dir)
{
    AUTO_FREE char *path = vfs_join(dir, "member/snap/db");

    if (vfs_exists(fs, path)) {
        log_warn(lg,
                 "%s has the data of an etcd server, but this node starts "
                 "without data: to use that data, start raftexample etcd, or "
                 "create a member with raftexample restore %s",
                 dir, path);
    }
}

static int check_other_logs(struct vfs *fs, const struct options *o,
                            const struct logger *lg, const char *dir,
                            struct errmsg *em)
{
    struct search s = {.fs = fs, .dir = dir};

    int rc = vfs_list(fs, dir, note_member_log, &s);

    if (rc == 0 && wal_exists(fs, dir)) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is the log of a member: set --data-dir or "
                           "--wal-dir to the directory that contains it",
                           dir);
    }
    if (rc < 0 || s.id == 0) {
        warn_of_etcd_data(fs, lg, dir);
        warn_of_nearby_log(fs, o, lg, dir);
        return 0; /* if vfs_list failed, opening the log will report it */
    }
    if (o->n_cluster == 1 && !o->join) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s has the data of member %" PRIu64 ", but --id is %" PRIu64
            ": use the --id of the data, or another --data-dir for a new node",
            dir, s.id, o->id);
    }
    log_warn(lg,
             "member %" PRIu64
             " starts without data in %s, which has the data of member %" PRIu64
             ": check --id",
             o->id, dir, s.id);
    return 0;
}

int empty_start_check_volume(const char *dir, const char *fstab,
                             struct errmsg *em)
{
    return platform_lacks_volume(dir, fstab)
               ? errmsg_text(
                     em, ERR_INVALID,
                     "%s: the volume in %s is not mounted, so the data is "
                     "missing: "
                     "mount the volume, or correct %s if it is out of date",
                     dir, fstab, fstab)
               : 0;
}

int empty_start_check(struct vfs *fs, const char *fstab,
                      const struct options *o, const struct logger *lg,
                      struct errmsg *em)
{
    char *dir;
    int rc;

    if (o->fixed != nullptr || o->given.members != nullptr ||
        wal_exists(fs, o->wal_dir)) {
        return 0;
    }
    dir = vfs_parent(o->wal_dir);
    rc = empty_start_check_volume(dir, fstab, em);
    rc = rc < 0 ? rc : check_other_logs(fs, o, lg, dir, em);
    xfree(dir);
    return rc;
}
