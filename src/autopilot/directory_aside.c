/* When a node gets a new member id, we have to move its old files out of the
 * way.
 *
 * If it rejoins the same cluster, the other members have all its data. We then
 * move the files to aside/, and keep them until newer ones replace them or we
 * need the space. If it joins a different cluster, the files may have writes
 * that exist nowhere else. We move those to before-recover/, and never delete
 * them.
 *
 * With --wal-dir, each volume has its own aside/ and before-recover/, so that
 * moving only takes a rename. */

#include <errno.h>
#include <inttypes.h>

#include "src/base/log.h"
#include "src/base/text.h"
#include "src/node/storage/note_files.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory_internal.h"
#include "src/server/options.h"

#define DAY_US (UINT64_C(86400) * 1000000)

/* --- moving and deleting a directory --- */

int seat_dir_move(struct vfs *fs, const char *from, const char *to,
                  struct errmsg *em)
{
    if (!vfs_exists(fs, from)) {
        return 0;
    }
    int rc = vfs_rename(fs, from, to);

    if (rc < 0) {
        return errmsg_set(em, rc, "rename %s to %s", from, to);
    }
    rc = vfs_sync_parent(fs, to, em);
    if (rc < 0) {
        return rc;
    }
    return vfs_sync_parent(fs, from, em);
}

int seat_dir_remove(struct vfs *fs, const char *dir, struct errmsg *em)
{
    int rc = data_dir_clear(fs, dir, em);

    if (rc < 0 || !vfs_exists(fs, dir)) {
        return rc;
    }
    rc = vfs_sync_dir(fs, dir);
    if (rc == 0) {
        rc = vfs_rmdir(fs, dir);
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "delete %s", dir);
    }
    return vfs_sync_parent(fs, dir, em);
}

/* --- deleting the files in aside/ --- */

/* Return the size of a file, or the total size of the files below a directory.
 * Anything that we cannot read counts as 0. */
static uint64_t size_of(struct vfs *fs, const char *path)
{
    AUTO(vfs_names_release) struct vfs_names names = {};
    struct vfs_file *file = nullptr;
    uint64_t sum = 0;

    if (vfs_list_sorted(fs, path, &names) < 0 &&
        vfs_open(fs, path, VFS_READ, &file) == 0) {
        int64_t size = vfs_size(file);

        sum = size < 0 ? 0 : (uint64_t)size;
        (void)vfs_close(file);
    }
    for (size_t i = 0; i < names.n; i++) {
        sum += size_of(fs, PATH(path, names.names[i]));
    }
    return sum;
}

/* Delete the old logs and snapshots in `volume`/aside. We leave other files
 * there, because seat_dir_count_damages needs some of them. */
static int clear_aside(struct seat_dir *d, const char *volume,
                       struct errmsg *em)
{
    struct path aside = path_of(volume, ASIDE);
    struct vfs_names names;
    int rc = vfs_list_sorted(d->cfg.fs, aside.text, &names);

    if (rc == -ENOENT) {
        return 0;
    }
    if (rc < 0) {
        return errmsg_set(em, rc, "read %s", aside.text);
    }
    for (size_t i = 0; i < names.n && rc == 0; i++) {
        struct path old = path_of(aside.text, names.names[i]);
        bool is_snap;

        if (options_dir_id(names.names[i], &is_snap) != 0) {
            log_info(d->cfg.lg, "deleting the old files in %s", old.text);
            rc = seat_dir_remove(d->cfg.fs, old.text, em);
        }
    }
    vfs_names_release(&names);
    return rc;
}

/* Delete the old files on `volume` if space is short. We expect the new member
 * to need about twice their size. */
static int make_room_on(struct seat_dir *d, const char *volume,
                        struct errmsg *em)
{
    struct path aside = path_of(volume, ASIDE);
    struct vfs_space space;

    if (!vfs_space(d->cfg.fs, aside.text, &space)) {
        return 0;
    }
    if (space.free / 2 >= size_of(d->cfg.fs, aside.text)) {
        return 0;
    }
    return clear_aside(d, volume, em);
}

int seat_dir_make_room(struct seat_dir *d, struct errmsg *em)
{
    int rc = make_room_on(d, d->cfg.wal_dir, em);

    if (rc < 0) {
        return rc;
    }
    return make_room_on(d, d->cfg.data_dir, em);
}

/* --- counting damages --- */

/* Write the current time to the file aside/ID, to record that this member was
 * damaged. If a crash makes us do it twice, the member still counts only
 * once. */
static int note_damage(struct seat_dir *d, struct errmsg *em)
{
    char name[24];

    (void)snprintf(name, sizeof(name), "%" PRIu64, d->id);
    /* We set the lowest bit, because note_write cannot store 0. */
    return note_write(d->cfg.fs, PATH(d->cfg.data_dir, ASIDE), name,
                      d->cfg.now_us(d->cfg.ctx) | 1, em);
}

/* Return whether the file `name` in aside/ records that an earlier member was
 * damaged within 24 hours of `now`. The time may be in the future if the clock
 * was set back. */
static bool is_recent_damage(const struct seat_dir *d, const char *name,
                             uint64_t now)
{
    uint64_t id;
    uint64_t at;

    if (!text_get_u64(text_bytes(name), UINT64_MAX, &id) || id == d->id) {
        return false;
    }
    if (note_read(d->cfg.fs, PATH(d->cfg.data_dir, ASIDE), name, &at, nullptr) <
        0) {
        return false;
    }
    return max_u64(now, at) - min_u64(now, at) < DAY_US;
}

size_t seat_dir_count_damages(const struct seat_dir *d)
{
    uint64_t now = d->cfg.now_us(d->cfg.ctx);
    struct vfs_names names;
    size_t n = 0;

    if (vfs_list_sorted(d->cfg.fs, PATH(d->cfg.data_dir, ASIDE), &names) < 0) {
        return 0;
    }
    for (size_t i = 0; i < names.n; i++) {
        n += is_recent_damage(d, names.names[i], now);
    }
    vfs_names_release(&names);
    return n;
}

/* --- moving the files of a member --- */

/* The folders that we move a member's old files into. */
struct destination {
    struct path logs;  /* on the same volume as the log */
    struct path snaps; /* in the data directory */
    /* The log is already there, which means that a crash interrupted an earlier
     * move. */
    bool is_resumed;
};

/* Create a folder called `folder` on each of our volumes, and fill in *to. */
static int open_destination(struct seat_dir *d, const char *folder,
                            struct destination *to, struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    int rc = vfs_probe(fs, d->log_dir);

    *to = (struct destination){.logs = path_of(d->cfg.wal_dir, folder),
                               .snaps = path_of(d->cfg.data_dir, folder)};
    if (rc < 0) {
        return errmsg_set(em, rc, "read %s", d->log_dir);
    }
    if (rc == 0) {
        struct path moved = path_of(to->logs.text, last_name_of(d->log_dir));

        rc = vfs_probe(fs, moved.text);
        if (rc < 0) {
            return errmsg_set(em, rc, "read %s", moved.text);
        }
        to->is_resumed = rc > 0;
    }
    rc = vfs_make_dirs(fs, to->snaps.text, em);
    if (rc < 0) {
        return rc;
    }
    return vfs_make_dirs(fs, to->logs.text, em);
}

static int move_member(struct seat_dir *d, const struct destination *to,
                       struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    const char *log_name = last_name_of(d->log_dir);
    int rc = seat_dir_move(fs, d->log_dir, PATH(to->logs.text, log_name), em);

    if (rc < 0) {
        return rc;
    }
    /* The data directory may still have a log from before --wal-dir was set. */
    rc = seat_dir_move(fs, PATH(d->cfg.data_dir, log_name),
                       PATH(to->snaps.text, log_name), em);
    if (rc < 0) {
        return rc;
    }
    return seat_dir_move(fs, d->snap_dir,
                         PATH(to->snaps.text, last_name_of(d->snap_dir)), em);
}

/* We keep the files of only one old member in aside/, so delete the previous
 * ones first. If the current files are damaged, record that too. */
static int prepare_aside(struct seat_dir *d, struct errmsg *em)
{
    int rc = clear_aside(d, d->cfg.wal_dir, em);

    if (rc == 0) {
        rc = clear_aside(d, d->cfg.data_dir, em);
    }
    if (rc == 0 && d->state != SEAT_DIR_USABLE) {
        rc = note_damage(d, em);
    }
    return rc;
}

static int move_to_aside(struct seat_dir *d, struct errmsg *em)
{
    struct destination to;
    int rc = open_destination(d, ASIDE, &to, em);

    /* If we are resuming after a crash, aside/ already has half of our files,
     * so we must not clear it. */
    if (rc == 0 && !to.is_resumed) {
        rc = prepare_aside(d, em);
    }
    if (rc == 0) {
        rc = move_member(d, &to, em);
    }
    if (rc == 0) {
        log_warn(d->cfg.lg, "the others have all data: the old files are in %s",
                 to.snaps.text);
    }
    return rc;
}

/* Make room in `folder` for the directory `own`. A directory with that name may
 * be there already, because members of different clusters can have the same id.
 * We move it into a subfolder earlier-N, using the first N where the name is
 * free. */
static int move_namesake(struct vfs *fs, const char *folder, const char *own,
                         struct errmsg *em)
{
    const char *name = last_name_of(own);
    struct path earlier;
    unsigned n = 0;

    if (!vfs_exists(fs, own) || !vfs_exists(fs, PATH(folder, name))) {
        return 0;
    }
    do {
        char numbered[24];

        (void)snprintf(numbered, sizeof(numbered), "earlier-%u", ++n);
        earlier = path_of(folder, numbered);
    } while (vfs_exists(fs, PATH(earlier.text, name)));
    int rc = vfs_make_dirs(fs, earlier.text, em);

    if (rc < 0) {
        return rc;
    }
    return seat_dir_move(fs, PATH(folder, name), PATH(earlier.text, name), em);
}

static int move_to_before_recover(struct seat_dir *d, struct errmsg *em)
{
    struct destination to;
    int rc = open_destination(d, BEFORE_RECOVER, &to, em);

    if (rc == 0) {
        rc = move_namesake(d->cfg.fs, to.logs.text, d->log_dir, em);
    }
    if (rc == 0) {
        rc = move_namesake(d->cfg.fs, to.snaps.text, d->snap_dir, em);
    }
    if (rc == 0) {
        rc = move_member(d, &to, em);
    }
    if (rc == 0) {
        log_warn(
            d->cfg.lg,
            "the old files are in %s, and may have writes that are missing",
            to.snaps.text);
    }
    return rc;
}

int seat_dir_set_aside(struct seat_dir *d,
                       const struct cluster_identity *cluster,
                       struct errmsg *em)
{
    bool is_of_other_cluster = cluster_identity_has_id(&d->cluster) &&
                               !cluster_identity_same_id(&d->cluster, cluster);

    ASSERT(d->id != 0);
    ASSERT(d->state != SEAT_DIR_EMPTY);
    if (is_of_other_cluster) {
        return move_to_before_recover(d, em);
    }
    return move_to_aside(d, em);
}
