/* Moves the files of an old member out of the way when the node gets a new id.
 *
 * If the node returns to the same cluster, the others have all its data. We
 * then move the files to aside/, where they stay until the next ones come, or
 * until we need the space. The files of another cluster may have writes that
 * exist nowhere else. We move those to before-recover/, and never delete them.
 *
 * With --wal-dir, each volume has its own folders, so that a rename is enough.
 */

#include <errno.h>
#include <inttypes.h>

#include "src/base/log.h"
#include "src/base/text.h"
#include "src/node/storage/notes.h"
#include "src/os/vfs.h"
#include "src/seats/directory_internal.h"
#include "src/server/options.h"

#define DAY_US (UINT64_C(86400) * 1000000)

/* --- single directories --- */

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

/* Return the size of a file, or of all files below a directory. What we cannot
 * read counts as empty. */
static uint64_t size_of(struct vfs *fs, const char *path)
{
    struct vfs_names names;
    struct vfs_file *file = NULL;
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
    vfs_names_release(&names);
    return sum;
}

/* Delete the directories of members in the aside/ of `volume`. We leave all
 * other files, such as the notes that seat_dir_count_damages needs. */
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

/* The new member needs about twice the size of the old files. */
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

/* Record in the note aside/ID when we have found this member damaged. If a
 * crash makes us do this twice, the member still counts once. */
static int note_damage(struct seat_dir *d, struct errmsg *em)
{
    char name[24];

    (void)snprintf(name, sizeof(name), "%" PRIu64, d->id);
    /* A note cannot store 0. */
    return note_write(d->cfg.fs, PATH(d->cfg.data_dir, ASIDE), name,
                      d->cfg.now_us(d->cfg.ctx) | 1, em);
}

/* Return whether `name` in aside/ is the note of an earlier member, and is less
 * than a day away. It may be in the future, if the clock was set back. */
static bool is_recent_damage(const struct seat_dir *d, const char *name,
                             uint64_t now)
{
    uint64_t id;
    uint64_t at;

    if (!text_get_u64(text_bytes(name), UINT64_MAX, &id) || id == d->id) {
        return false;
    }
    if (note_read(d->cfg.fs, PATH(d->cfg.data_dir, ASIDE), name, &at, NULL) <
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

/* Where the files go. */
struct destination {
    struct path logs;  /* the folder on the volume of the log */
    struct path snaps; /* the folder in the data directory */
    /* The log is there already, so a crash has interrupted an earlier move. */
    bool is_resumed;
};

/* Fill *to with the folders called `folder`, and create them. */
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
    /* A log may be left from the time before --wal-dir was set. */
    rc = seat_dir_move(fs, PATH(d->cfg.data_dir, log_name),
                       PATH(to->snaps.text, log_name), em);
    if (rc < 0) {
        return rc;
    }
    return seat_dir_move(fs, d->snap_dir,
                         PATH(to->snaps.text, last_name_of(d->snap_dir)), em);
}

/* aside/ holds only one member, so we delete the previous one. */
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

    /* After a crash, the files in aside/ are the first half of our own. */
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

/* Members of different clusters can have the same id, so `folder` may already
 * have a directory with the name of `own`. We then move that one further, into
 * the first folder earlier-N that has no such name. */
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
