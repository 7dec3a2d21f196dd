/* Opens the data directory of a node with --members, and finds out what it
 * holds (see directory.h). The code that changes the content is in the files
 * that directory_internal.h lists.
 *
 * We do not load the data here. If in doubt, we call a directory damaged rather
 * than empty, because empty nodes may go on to create a second cluster. */

#include "src/autopilot/directory.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/node/members/members.h"
#include "src/node/members/offline_data.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/dir_owner.h"
#include "src/node/storage/persist.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory_internal.h"
#include "wal/inspect.h"

/* If we have already replaced damaged data this many times within a day, we
 * report the next damage as SEAT_DIR_WORN. */
#define DAMAGES_MAX 2

/* Clear what we know about the directory's content. These are the fields from
 * `state` up to, but not including, `files`. */
static void forget_content(struct seat_dir *d)
{
    for (size_t i = 0; i < d->n_members; i++) {
        xfree((void *)(uintptr_t)d->members[i].url);
    }
    xfree(d->members);
    xfree(d->log_dir);
    xfree(d->snap_dir);
    memset(&d->state, 0,
           offsetof(struct seat_dir, files) - offsetof(struct seat_dir, state));
}

/* --- lock files and the request file --- */

/* Open d->files[which], unless it is open already. If the open file is no
 * longer at its path, somebody has probably mounted a volume over it, so we
 * open the path again. */
static int open_file(struct seat_dir *d, enum seat_file which,
                     struct errmsg *em)
{
    static const char *const names[SEAT_FILES] = SEAT_FILE_NAMES;
    struct path path = path_of(d->cfg.data_dir, names[which]);
    struct vfs_file *file = nullptr;

    if (d->files[which] != nullptr && vfs_is_at(d->files[which], path.text)) {
        return 0;
    }
    int rc = vfs_open(d->cfg.fs, path.text, VFS_READ | VFS_WRITE | VFS_CREATE,
                      &file);

    if (rc == 0 && which == SEAT_LOCK) {
        rc = vfs_lock(file);
    }
    if (rc == 0) {
        (void)vfs_close(d->files[which]);
        d->files[which] = file;
        return 0;
    }
    (void)vfs_close(file);
    if (rc == ERR_LOCKED) {
        return errmsg_text(
            em, rc,
            "another process uses %s: give each member its own --data-dir",
            d->cfg.data_dir);
    }
    return errmsg_set(em, rc, "open %s", path.text);
}

static int open_files(struct seat_dir *d, struct errmsg *em)
{
    int rc = 0;

    for (int which = 0; which < SEAT_FILES && rc == 0; which++) {
        rc = open_file(d, (enum seat_file)which, em);
    }
    return rc;
}

/* --- the directories of the member --- */

/* Set d->id from the names of the subdirectories in --data-dir and --wal-dir.
 * We accept a match in just one of the two, because the other volume may have
 * been lost. */
static int find_id(struct seat_dir *d, struct errmsg *em)
{
    uint64_t of_log = 0;
    int rc = data_dir_find(d->cfg.fs, d->cfg.data_dir, &d->id, em);

    if (rc == 0) {
        rc = data_dir_find(d->cfg.fs, d->cfg.wal_dir, &of_log, em);
    }
    if (d->id == 0) {
        d->id = of_log;
    }
    if (rc < 0 || of_log == 0 || of_log == d->id) {
        return rc;
    }
    return errmsg_text(
        em, ERR_INVALID,
        "%s has the log of member %" PRIu64 ", but %s is of member %" PRIu64
        ": correct --wal-dir or --data-dir, or move the older files away",
        d->cfg.wal_dir, of_log, d->cfg.data_dir, d->id);
}

/* Set d->id, d->log_dir and d->snap_dir. We set the paths even if there is no
 * member or an error occurs, so that they are never NULL. */
static int find_dirs(struct seat_dir *d, struct errmsg *em)
{
    int rc = find_id(d, em);

    ASSERT(d->log_dir == nullptr);
    d->log_dir = xasprintf("%s/raftexample-%" PRIu64, d->cfg.wal_dir, d->id);
    d->snap_dir =
        xasprintf("%s/raftexample-%" PRIu64 "-snap", d->cfg.data_dir, d->id);
    return rc;
}

/* Find the member's directories, and check that no other process is using them.
 * We skip the check of the log if the member id is still `known`, because our
 * own node may have that log open. */
static int claim_dirs(struct seat_dir *d, uint64_t known, struct errmsg *em)
{
    int rc = find_dirs(d, em);

    if (rc == 0 && vfs_exists(d->cfg.fs, d->cfg.data_dir)) {
        rc = open_files(d, em);
    }
    if (rc < 0) {
        return rc;
    }
    if (d->id != known && recovery_is_in_use(d->cfg.fs, d->log_dir)) {
        return errmsg_text(em, ERR_LOCKED, "another process uses %s",
                           d->log_dir);
    }
    return 0;
}

/* --- files whose presence matters --- */

/* A "sign" is a file or directory that tells us something just by existing. */
enum sign {
    HAS_ASIDE,
    HAS_BEFORE_RECOVER,
    HAS_NEW_LOG,
    HAS_SNAP_DIR,
    HAS_UNUSABLE,
    HAS_RESTORED,
    N_SIGNS
};

/* Check which of these files exist. If we cannot tell for one of them, we fail,
 * because a wrong guess would stick until the process restarts. */
static int find_signs(const struct seat_dir *d, bool has[N_SIGNS],
                      struct errmsg *em)
{
    const char *const places[N_SIGNS][2] = {
        [HAS_ASIDE] = {d->cfg.data_dir, ASIDE},
        [HAS_BEFORE_RECOVER] = {d->cfg.data_dir, BEFORE_RECOVER},
        [HAS_NEW_LOG] = {d->cfg.wal_dir, NEW_LOG},
        [HAS_SNAP_DIR] = {d->cfg.data_dir, last_name_of(d->snap_dir)},
        [HAS_UNUSABLE] = {d->snap_dir, NOTE_UNUSABLE},
        [HAS_RESTORED] = {d->snap_dir, NOTE_RESTORED},
    };

    for (size_t i = 0; i < N_SIGNS; i++) {
        struct path path = path_of(places[i][0], places[i][1]);
        int rc = vfs_probe(d->cfg.fs, path.text);

        if (rc < 0) {
            return errmsg_set(em, rc, "read %s", path.text);
        }
        has[i] = rc > 0;
    }
    return 0;
}

/* --- finishing earlier work --- */

/* A new member is created by renaming its log directory into place
 * (directory_begin.c). If that has happened but its snapshot directory still
 * has the temporary name, rename that too, and update `has`. */
static int finish_new_member(struct seat_dir *d, bool has[N_SIGNS],
                             struct errmsg *em)
{
    if (d->id == 0 || has[HAS_SNAP_DIR] || has[HAS_NEW_LOG] ||
        !wal_exists(d->cfg.fs, d->log_dir)) {
        return 0;
    }
    int rc = seat_dir_move(d->cfg.fs, PATH(d->cfg.data_dir, NEW_SNAP),
                           d->snap_dir, em);

    if (rc < 0) {
        return rc;
    }
    return find_signs(d, has, em);
}

/* Read the small files beside the snapshots, and redo a recovery if they show
 * that one was interrupted. Our recoveries always record a URL first. Without a
 * URL, the recovery was started by --force-new-cluster, and we leave it
 * alone. */
static int follow_notes(struct seat_dir *d, struct errmsg *em)
{
    bool is_recovering;
    int rc = seat_dir_read_notes(d, &is_recovering, em);

    if (rc < 0 || !is_recovering || d->url[0] == '\0') {
        return rc;
    }
    return seat_dir_repeat_recovery(d, em);
}

/* --- damage --- */

/* The find_*damage functions return 0 if all is well. Otherwise they describe
 * the problem in d->damage, and return ERR_DAMAGED. */

/* If there is no member but there are old files, we crashed between moving
 * those files away and creating the new member. The directory must not count as
 * empty. */
static int find_damage_without_member(struct seat_dir *d,
                                      const bool has[N_SIGNS])
{
    if (!has[HAS_ASIDE] && !has[HAS_BEFORE_RECOVER]) {
        return 0;
    }
    return errmsg_text(&d->damage, ERR_DAMAGED,
                       "%s has only old files, in aside or before-recover",
                       d->cfg.data_dir);
}

/* Check whether we already know of damage, from an earlier attempt to run the
 * node. */
static int find_recorded_damage(struct seat_dir *d, const bool has[N_SIGNS])
{
    struct errmsg *why = &d->damage;

    if (d->unreadable.text[0] != '\0') {
        *why = d->unreadable;
        return ERR_DAMAGED;
    }
    if (!has[HAS_UNUSABLE]) {
        return 0;
    }
    d->is_set_back = true;
    if (note_read_text(d->cfg.fs, PATH(d->snap_dir, NOTE_UNUSABLE), why->text,
                       sizeof(why->text)) > 0) {
        return ERR_DAMAGED;
    }
    return errmsg_text(why, ERR_DAMAGED, "%s is marked as unusable",
                       d->snap_dir);
}

/* Return whether the snapshot directory or its content is missing. etcd's
 * raftexample leaves that directory empty at first. So we only expect files in
 * it if the log records a cluster id, as our own logs do. */
static bool lacks_snapshots(const struct seat_dir *d, const bool has[N_SIGNS],
                            bool log_names_cluster)
{
    if (!has[HAS_SNAP_DIR]) {
        return true;
    }
    return log_names_cluster && !persist_is_used(d->cfg.fs, d->snap_dir);
}

static int find_damage(struct seat_dir *d, const bool has[N_SIGNS],
                       bool log_names_cluster)
{
    struct vfs *fs = d->cfg.fs;
    struct errmsg *why = &d->damage;

    if (d->id == 0) {
        return find_damage_without_member(d, has);
    }
    if (find_recorded_damage(d, has) < 0) {
        return ERR_DAMAGED;
    }
    if (!wal_exists(fs, d->log_dir)) {
        return errmsg_text(why, ERR_DAMAGED, "the log in %s is missing",
                           d->log_dir);
    }
    /* We report an interrupted restore as damage, so that the process waits
     * instead of exiting. The operator needs a running container to repeat the
     * restore in. */
    if (has[HAS_RESTORED] && !offline_has_data(fs, d->log_dir, d->snap_dir)) {
        return errmsg_text(why, ERR_DAMAGED, "a restore was interrupted");
    }
    if (lacks_snapshots(d, has, log_names_cluster)) {
        return errmsg_text(why, ERR_DAMAGED, "the snapshots in %s are missing",
                           d->snap_dir);
    }
    return 0;
}

/* --- the state --- */

/* Once a node has run, both of its directories record its cluster id. That id
 * is more recent than the one in the file `seat`, so we use it for d->cluster.
 * Returns whether the log directory has an id. */
static bool read_owners(struct seat_dir *d)
{
    struct cluster_identity of_log = owner_read(d->cfg.fs, d->log_dir).cluster;
    struct cluster_identity of_snap =
        owner_read(d->cfg.fs, d->snap_dir).cluster;

    if (cluster_identity_has_id(&of_snap)) {
        d->cluster = of_snap;
    } else if (cluster_identity_has_id(&of_log)) {
        d->cluster = of_log;
    }
    return cluster_identity_has_id(&of_log);
}

static enum seat_dir_state find_state(struct seat_dir *d,
                                      const bool has[N_SIGNS])
{
    bool log_names_cluster = read_owners(d);

    if (find_damage(d, has, log_names_cluster) == 0) {
        return d->id == 0 ? SEAT_DIR_EMPTY : SEAT_DIR_USABLE;
    }
    if (d->id != 0 && seat_dir_count_damages(d) >= DAMAGES_MAX) {
        return SEAT_DIR_WORN;
    }
    return SEAT_DIR_DAMAGED;
}

int seat_dir_inspect(struct seat_dir *d, struct errmsg *em)
{
    uint64_t known = d->id;
    bool has[N_SIGNS] = {};

    forget_content(d);
    /* If we fail below, the directory must not look empty. */
    d->state = SEAT_DIR_DAMAGED;
    int rc = claim_dirs(d, known, em);

    if (rc == 0) {
        rc = find_signs(d, has, em);
    }
    if (rc == 0) {
        rc = finish_new_member(d, has, em);
    }
    if (rc == 0) {
        rc = follow_notes(d, em);
    }
    if (rc < 0) {
        return rc;
    }
    d->state = find_state(d, has);
    if (d->state == SEAT_DIR_DAMAGED && d->is_set_back &&
        note_read(d->cfg.fs, d->snap_dir, NOTE_SET_BACK, &d->lost_index,
                  nullptr) < 0) {
        d->lost_index = 0;
    }
    if (d->state == SEAT_DIR_DAMAGED || d->state == SEAT_DIR_WORN) {
        return 0;
    }
    ASSERT(!d->is_set_back);
    return seat_dir_make_room(d, em);
}

/* --- opening and closing --- */

int seat_dir_open(struct seat_dir *d, const struct seat_dir_config *cfg,
                  struct errmsg *em)
{
    int rc = vfs_make_dirs(cfg->fs, cfg->data_dir, em);

    *d = (struct seat_dir){.cfg = *cfg};
    if (rc == 0) {
        rc = open_files(d, em);
    }
    if (rc == 0) {
        rc = vfs_make_dirs(cfg->fs, cfg->wal_dir, em);
    }
    if (rc == 0) {
        rc = seat_dir_inspect(d, em);
    }
    return rc;
}

bool seat_dir_read_url(struct vfs *fs, const char *data_dir,
                       char out[ADDR_URL_MAX])
{
    struct seat_dir d = {
        .cfg = {.fs = fs, .data_dir = data_dir, .wal_dir = data_dir}};
    bool is_read =
        find_dirs(&d, nullptr) == 0 && seat_note_read(&d, nullptr) == 0;

    memcpy(out, d.url, sizeof(d.url));
    forget_content(&d);
    return is_read && out[0] != '\0';
}

void seat_dir_close(struct seat_dir *d)
{
    forget_content(d);
    for (size_t i = 0; i < SEAT_FILES; i++) {
        (void)vfs_close(d->files[i]);
        d->files[i] = nullptr;
    }
}
