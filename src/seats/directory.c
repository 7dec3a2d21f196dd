/* The data directory of a node with --members. directory.h has the contract.
 *
 * New directories are completed under temporary names. The rename of the log
 * makes them valid, and seat_dir_inspect repeats the second rename. A recovery
 * rewrites the directories in place, and is repeated while its note exists. */

#include "src/seats/directory.h"

#include <errno.h>

#include "proto/attributes.h"
#include "src/archive/query.h"
#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/node/members/offline.h"
#include "src/node/storage/notes.h"
#include "src/node/storage/owner.h"
#include "src/node/storage/persist.h"
#include "src/os/time_text.h"
#include "src/seats/compare.h"
#include "wal/inspect.h"

#define NEW_LOG  "raftexample-new"
#define NEW_SNAP "raftexample-new-snap"
#define DAY_US   (UINT64_C(86400) * 1000000)

/* A path by value. One that is cut off is too long for the file system. */
struct path {
    char text[4100];
};
#define PATH(dir, name) path_of(dir, name).text

static struct path path_of(const char *dir, const char *name)
{
    struct path p;
    int n = snprintf(p.text, sizeof(p.text), "%s/%s", dir, name);

    ASSERT(n > 0);
    return p;
}

/* Move `from`, if it exists, durably. */
static int move_dir(struct vfs *fs, const char *from, const char *to,
                    struct errmsg *em)
{
    int rc = vfs_exists(fs, from) ? vfs_rename(fs, from, to) : 1;

    if (rc != 0) {
        return rc < 0 ? errmsg_set(em, rc, "rename %s to %s", from, to) : 0;
    }
    rc = vfs_sync_parent(fs, to, em);
    return rc < 0 ? rc : vfs_sync_parent(fs, from, em);
}

/* Delete a directory of files, if it exists, durably. */
static int remove_dir(struct vfs *fs, const char *dir, struct errmsg *em)
{
    int rc = data_dir_clear(fs, dir, em);

    if (rc < 0 || !vfs_exists(fs, dir)) {
        return rc;
    }
    rc = vfs_sync_dir(fs, dir);
    rc = rc < 0 ? rc : vfs_rmdir(fs, dir);
    return rc < 0 ? errmsg_set(em, rc, "delete %s", dir)
                  : vfs_sync_parent(fs, dir, em);
}

/* --- the notes --- */

static int write_note(struct vfs *fs, const char *dir, const char *name,
                      const char *text, struct errmsg *em)
{
    int rc = note_write_text(fs, PATH(dir, name), text, true);

    return rc < 0 ? errmsg_set(em, rc, "write %s/%s", dir, name)
                  : vfs_sync_names(fs, dir, em);
}

static int write_seat(struct vfs *fs, const char *dir, const char *url,
                      const struct cluster_identity *cluster,
                      const struct raftnode_peer *members, size_t n,
                      struct errmsg *em)
{
    struct buf b = {0};
    int rc;

    (void)buf_printf(&b, "%s %016" PRIx64 " %016" PRIx64, url,
                     get_be(cluster->id, 8), get_be(cluster->id + 8, 8));
    for (size_t i = 0; i < n; i++) {
        (void)buf_printf(&b, " %" PRIu64 "=%s", members[i].id, members[i].url);
    }
    (void)buf_printf(&b, "\n%08" PRIx32 "\n", crc32c(0, b.data, b.len));
    rc = write_note(fs, dir, "seat", buf_cstr(&b), em);
    buf_release(&b);
    return rc;
}

/* Read the note `seat`. One with a wrong checksum counts as absent. */
static int read_seat(struct seat_dir *d, struct errmsg *em)
{
    uint8_t *data = NULL;
    struct bytes rest = {0};
    uint64_t n = 0;
    int rc = vfs_read_file(d->cfg.fs, PATH(d->snap_dir, "seat"), MiB, &data,
                           &rest.len, em);

    rest.data = data;
    struct bytes line = text_cut(&rest, '\n');
    if (text_get_hex(text_cut(&rest, '\n'), &n) &&
        n == crc32c(0, line.data, line.len) && line.len > 0) {
        struct bytes url = text_cut(&line, ' ');

        memcpy(d->url, url.data, min_size(url.len, sizeof(d->url) - 1));
        for (size_t i = 0; i < 2 && text_get_hex(text_cut(&line, ' '), &n);
             i++) {
            put_be(d->cluster.id + 8 * i, n, 8);
        }
        d->members = xcalloc(line.len / 2 + 1, sizeof(*d->members));
        while (text_get_u64(text_cut(&line, '='), UINT64_MAX, &n)) {
            url = text_cut(&line, ' ');
            d->members[d->n_members++] = (struct raftnode_peer){
                n, xasprintf("%.*s", (int)url.len, (const char *)url.data)};
        }
    }
    xfree(data);
    return rc == -ENOENT ? 0 : rc;
}

static bool is_writable(struct vfs *fs, const char *dir)
{
    return note_write(fs, dir, "seat.tmp", 1, NULL) == 0 &&
           note_write(fs, dir, "seat.tmp", 0, NULL) == 0;
}

bool seat_dir_may_have_bad_sector(const struct seat_dir *d, int rc)
{
    return rc == -EIO && d->id != 0 &&
           is_writable(d->cfg.fs, d->cfg.data_dir) &&
           is_writable(d->cfg.fs, d->cfg.wal_dir);
}

/* Read the notes `recovering` and `seat`. A bad sector sets d->unreadable. */
static int read_notes(struct seat_dir *d, uint64_t *is_recovering,
                      struct errmsg *em)
{
    struct errmsg why;

    for (int i = 0; i < BAD_SECTOR_TRIES; i++) {
        int rc = note_read(d->cfg.fs, d->snap_dir, NOTE_RECOVERING,
                           is_recovering, &why);

        rc = rc < 0 ? rc : read_seat(d, &why);
        if (rc == 0 || (rc == -EIO && d->unreadable_rc < 0)) {
            return 0;
        }
        if (!seat_dir_may_have_bad_sector(d, rc)) {
            return errmsg_text(em, rc, "%s", why.text);
        }
    }
    d->unreadable = why;
    d->unreadable_rc = -EIO;
    return 0;
}

int seat_dir_set_url(struct seat_dir *d, const char *url, struct errmsg *em)
{
    int rc = write_seat(d->cfg.fs, d->snap_dir, url, &d->cluster, NULL, 0, em);

    return rc < 0 ? rc : seat_dir_inspect(d, em);
}

int seat_dir_set_unreadable(struct seat_dir *d, int rc, const char *why,
                            struct errmsg *em)
{
    d->unreadable_rc = errmsg_text(&d->unreadable, rc, "%s", why);
    return seat_dir_inspect(d, em);
}

int seat_dir_mark_set_back(struct seat_dir *d, const char *why,
                           struct errmsg *em)
{
    int rc = write_note(d->cfg.fs, d->snap_dir, "unusable", why, em);

    return rc < 0 && rc != -ENOENT ? rc : seat_dir_inspect(d, em);
}

int seat_dir_write_histories(struct seat_dir *d, struct bytes content,
                             struct errmsg *em)
{
    struct path draft = path_of(d->snap_dir, "histories.new");
    struct vfs_file *file = NULL;
    int64_t rc = vfs_open(d->cfg.fs, draft.text, VFS_WRITE | VFS_CREATE, &file);

    rc = rc < 0 ? rc : vfs_truncate(file, 0);
    rc = rc < 0 ? rc : vfs_pwrite(file, content.data, content.len, 0);
    rc = rc < 0 ? rc : vfs_datasync(file);
    (void)vfs_close(file);
    rc = rc < 0 ? rc
                : vfs_rename(d->cfg.fs, draft.text,
                             PATH(d->snap_dir, "histories"));
    return rc < 0 ? errmsg_set(em, (int)rc, "write %s", draft.text)
                  : vfs_sync_names(d->cfg.fs, d->snap_dir, em);
}

/* Append a note without which the node can still start. */
static void read_optional(const struct seat_dir *d, const char *name,
                          struct buf *out)
{
    uint8_t *data = NULL;
    struct errmsg em;
    size_t len;
    int rc = vfs_read_file(d->cfg.fs, PATH(d->snap_dir, name), 16 * MiB, &data,
                           &len, &em);

    if (rc == 0) {
        (void)buf_append(out, data, len);
    } else if (rc != -ENOENT) {
        log_warn(d->cfg.lg, "%s", em.text);
    }
    xfree(data);
}

void seat_dir_read_histories(const struct seat_dir *d, struct buf *out)
{
    read_optional(d, "histories", out);
}

/* --- aside/ --- */

/* Return the size of a file, or of all files below a directory. */
static uint64_t size_of(struct vfs *fs, const char *path)
{
    struct vfs_names names;
    struct vfs_file *file = NULL;
    int64_t size = 0;

    if (vfs_list_sorted(fs, path, &names) < 0 &&
        vfs_open(fs, path, VFS_READ, &file) == 0) {
        size = vfs_size(file);
    }
    for (size_t i = 0; i < names.n; i++) {
        size += (int64_t)size_of(fs, PATH(path, names.names[i]));
    }
    (void)vfs_close(file);
    vfs_names_release(&names);
    return size < 0 ? 0 : (uint64_t)size;
}

/* Delete the directories in both aside/, with `for_room` only if the volume is
 * short of space. New data needs about twice the size of the old. */
static int clear_aside(struct seat_dir *d, bool for_room, struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    int rc = 0;

    for (int half = 0; half < 2 && rc == 0; half++) {
        struct path aside =
            path_of(half == 0 ? d->cfg.wal_dir : d->cfg.data_dir, "aside");
        struct vfs_names names = {0};
        struct vfs_space space;
        bool is_snap;

        if (!for_room || (vfs_space(fs, aside.text, &space) &&
                          space.free / 2 < size_of(fs, aside.text))) {
            rc = vfs_list_sorted(fs, aside.text, &names);
            rc = rc < 0 && rc != -ENOENT
                     ? errmsg_set(em, rc, "read %s", aside.text)
                     : 0;
        }
        for (size_t i = 0; i < names.n && rc == 0; i++) {
            if (options_dir_id(names.names[i], &is_snap) != 0) {
                log_info(d->cfg.lg, "deleting the old files in %s/%s",
                         aside.text, names.names[i]);
                rc = remove_dir(fs, PATH(aside.text, names.names[i]), em);
            }
        }
        vfs_names_release(&names);
    }
    return rc;
}

/* Return the number of earlier members that were set aside as damaged in the
 * last 24 hours. Each has the note aside/ID, so that none counts twice. */
static size_t count_damages(const struct seat_dir *d)
{
    struct path aside = path_of(d->cfg.data_dir, "aside");
    uint64_t now = d->cfg.now_us(d->cfg.ctx);
    struct vfs_names names;
    size_t n = 0;
    int rc = vfs_list_sorted(d->cfg.fs, aside.text, &names);

    for (size_t i = 0; i < names.n && rc == 0; i++) {
        uint64_t id;
        uint64_t at;

        n += text_get_u64(text_bytes(names.names[i]), UINT64_MAX, &id) &&
             id != d->id &&
             note_read(d->cfg.fs, aside.text, names.names[i], &at, NULL) == 0 &&
             max_u64(now, at) - min_u64(now, at) < DAY_US;
    }
    vfs_names_release(&names);
    return n;
}

/* Members of different clusters can have the same id. If `dir` has the files of
 * such a namesake of d->id, move them to a folder with a new number. */
static int move_namesake(struct seat_dir *d, const char *dir, const char *own,
                         struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    const char *name = strrchr(own, '/') + 1;
    struct path folder;
    char number[24];
    unsigned n = 0;

    if (!vfs_exists(fs, own) || !vfs_exists(fs, PATH(dir, name))) {
        return 0;
    }
    do {
        (void)snprintf(number, sizeof(number), "earlier-%u", ++n);
        folder = path_of(dir, number);
    } while (vfs_exists(fs, PATH(folder.text, name)));
    int rc = vfs_make_dirs(fs, folder.text, em);

    return rc < 0 ? rc
                  : move_dir(fs, PATH(dir, name), PATH(folder.text, name), em);
}

/* Move the directories of d->id out of the way of a member of `cluster`. */
static int set_aside(struct seat_dir *d, const struct cluster_identity *cluster,
                     struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    bool is_kept = cluster_identity_has_id(&d->cluster) &&
                   !cluster_identity_same_id(&d->cluster, cluster);
    struct path logs =
        path_of(d->cfg.wal_dir, is_kept ? "before-recover" : "aside");
    struct path snaps =
        path_of(d->cfg.data_dir, is_kept ? "before-recover" : "aside");
    const char *log_name = strrchr(d->log_dir, '/') + 1;
    struct path log = path_of(logs.text, log_name);
    int has_log = vfs_probe(fs, d->log_dir);
    int is_resumed = has_log == 0 ? vfs_probe(fs, log.text) : 0;
    int rc = has_log < 0      ? errmsg_set(em, has_log, "read %s", d->log_dir)
             : is_resumed < 0 ? errmsg_set(em, is_resumed, "read %s", log.text)
                              : vfs_make_dirs(fs, snaps.text, em);

    rc = rc < 0 ? rc : vfs_make_dirs(fs, logs.text, em);
    rc = rc < 0 || is_kept || is_resumed ? rc : clear_aside(d, false, em);
    if (rc == 0 && !is_kept && !is_resumed && d->state != SEAT_DIR_USABLE) {
        rc = note_write(fs, snaps.text, strrchr(d->log_dir, '-') + 1,
                        d->cfg.now_us(d->cfg.ctx) | 1, em);
    }
    if (is_kept) {
        rc = rc < 0 ? rc : move_namesake(d, logs.text, d->log_dir, em);
        rc = rc < 0 ? rc : move_namesake(d, snaps.text, d->snap_dir, em);
    }
    rc = rc < 0 ? rc : move_dir(fs, d->log_dir, log.text, em);
    /* A log may be left from the time before --wal-dir was set. */
    rc = rc < 0 ? rc
                : move_dir(fs, PATH(d->cfg.data_dir, log_name),
                           PATH(snaps.text, log_name), em);
    rc = rc < 0 ? rc
                : move_dir(fs, d->snap_dir,
                           PATH(snaps.text, strrchr(d->snap_dir, '/') + 1), em);
    if (rc == 0) {
        log_warn(d->cfg.lg, "%sthe old files are in %s%s",
                 is_kept ? "" : "the others have all data: ", snaps.text,
                 is_kept ? ", and may have writes that are missing" : "");
    }
    return rc;
}

/* --- new content --- */

/* Write `c` as a cluster of the one member `self`. */
static int write_cluster(struct seat_dir *d, struct new_cluster *c,
                         struct raftnode_peer self, char *log_dir,
                         char *snap_dir, struct errmsg *em)
{
    struct options o = {.id = self.id,
                        .cluster = &self,
                        .n_cluster = 1,
                        .wal_dir = log_dir,
                        .snap_dir = snap_dir};
    char origin[48];

    c->fs = d->cfg.fs;
    c->segment_bytes = d->cfg.segment_bytes;
    c->now_us = d->cfg.now_us(d->cfg.ctx);
    c->chance = d->cfg.seed++;
    (void)snprintf(origin, sizeof(origin), "%" PRIu64 " %" PRIu64, c->chance,
                   c->now_us);
    c->origin = origin;
    int rc = new_cluster_replace(c, &o, d->cfg.lg, em);
    c->origin = NULL;
    return rc;
}

/* Like seat_dir_begin, but with the state `c` unless it is NULL. */
static int begin_with(struct seat_dir *d, struct new_cluster *c, uint64_t id,
                      const struct cluster_identity *cluster,
                      const struct raftnode_peer *members, size_t n,
                      struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    struct path log = path_of(d->cfg.wal_dir, NEW_LOG);
    struct path snap = path_of(d->cfg.data_dir, NEW_SNAP);
    struct wal_options wo = {
        .fs = fs, .dir = log.text, .segment_bytes = d->cfg.segment_bytes};
    struct wal *wal = NULL;
    char name[40];
    size_t own = 0;
    int rc = seat_dir_inspect(d, em);

    while (members[own].id != id) {
        own++;
        ASSERT(own < n);
    }
    (void)snprintf(name, sizeof(name), "raftexample-%" PRIu64, id);
    if (rc == 0 && n == 1 && d->state != SEAT_DIR_EMPTY) {
        return errmsg_text(em, -EEXIST, "%s is not empty any more",
                           d->cfg.data_dir);
    }
    rc = rc < 0 ? rc : remove_dir(fs, snap.text, em);
    rc = rc < 0 ? rc : remove_dir(fs, log.text, em);
    rc = rc < 0 || d->id == 0 ? rc : set_aside(d, cluster, em);
    d->unreadable.text[0] = '\0';
    d->unreadable_rc = 0;
    rc = rc < 0 ? rc : clear_aside(d, true, em);
    rc = rc < 0 ? rc : wal_create(&wo, &wal, em);
    rc = rc < 0 ? rc : wal_close(wal, em);
    rc = rc < 0 ? rc : vfs_make_dirs(fs, snap.text, em);
    rc = rc < 0 || c == NULL
             ? rc
             : write_cluster(d, c, members[own], log.text, snap.text, em);
    rc = rc < 0 ? rc
                : write_seat(fs, snap.text, members[own].url, cluster, members,
                             n, em);
    rc = rc < 0 ? rc : move_dir(fs, log.text, PATH(d->cfg.wal_dir, name), em);
    return rc < 0 ? rc : seat_dir_inspect(d, em);
}

int seat_dir_begin(struct seat_dir *d, uint64_t id,
                   const struct cluster_identity *cluster,
                   const struct raftnode_peer *members, size_t n,
                   struct errmsg *em)
{
    return begin_with(d, NULL, id, cluster, members, n, em);
}

/* --- recovering --- */

/* Record that a recovery begins, and of which cluster. After a crash, we repeat
 * it, and the data may then already be that of the new cluster. */
static int begin_recovery(struct seat_dir *d, const char *url,
                          const struct offline_state *s, struct errmsg *em)
{
    d->cluster = s->identity;
    d->recovered =
        (struct last_write){kvstore_revision(s->store), s->written_at};
    int rc = write_seat(d->cfg.fs, d->snap_dir, url, &d->cluster, NULL, 0, em);

    if (rc < 0) {
        return rc;
    }
    return note_write(d->cfg.fs, d->snap_dir, NOTE_RECOVERING, 1, em);
}

/* List all present and former members as removed, so that the new cluster gives
 * none of their ids to another node. */
static void put_old_members(const struct roster *roster, struct buf *out)
{
    for (size_t i = 0; i < roster->n; i++) {
        attributes_put(
            out, &(struct member_attributes){.id = roster_at(roster, i).id});
    }
    for (size_t i = 0; i < roster->n_removed; i++) {
        attributes_put(out,
                       &(struct member_attributes){.id = roster->removed[i]});
    }
}

/* Return the mark of our own state. It also covers the nodes that have the same
 * writes or fewer, but did not answer. */
static struct mark own_mark(const struct offline_state *s)
{
    struct seat_report own = {.cluster = s->identity,
                              .revision = kvstore_revision(s->store),
                              .lineage = s->lineage};

    return report_mark(&own);
}

/* Write `s` as a child of d->cluster, with the one member at `url`. */
static int write_recovered(struct seat_dir *d, const char *url,
                           const struct offline_state *s,
                           const struct mark *seen, size_t n_seen,
                           struct errmsg *em)
{
    struct mark *marks = xcalloc(n_seen + 1, sizeof(*marks));
    struct new_cluster c = {
        .store = s->store,
        .index = s->index + 1,
        .term = s->term + 1,
        .stage = CLUSTER_FORMED,
        .id_end = get_be(d->cluster.id, 8),
        .parent.is_recorded =
            !cluster_identity_same_id(&s->identity, &d->cluster),
        .lineage = &s->lineage,
        .is_recovery = true,
        .marks = marks,
        .n_marks = n_seen + 1,
    };
    struct buf removed = {0};

    for (size_t i = 0; i < n_seen; i++) {
        marks[i] = seen[i];
    }
    marks[n_seen] = own_mark(s);
    put_old_members(&s->roster, &removed);
    c.attributes = buf_bytes(&removed);
    new_cluster_set_parent(&c, &d->cluster);
    int rc = write_cluster(d, &c, (struct raftnode_peer){d->id, url},
                           d->log_dir, d->snap_dir, em);

    buf_release(&removed);
    xfree(marks);
    return rc;
}

static int read_whole_log(const struct seat_dir *d, struct offline_state *out,
                          struct errmsg *em)
{
    int rc = offline_read(d->cfg.fs, d->cfg.lg, d->log_dir, d->snap_dir, true,
                          out, em);

    if (rc == ERR_INVALID) {
        return errmsg_text(
            em, rc,
            "this member has received no data yet: restore a backup or, for an "
            "empty cluster, delete the data directories of all members");
    }
    return rc;
}

/* Finish a recovery that a crash has interrupted. Its marks of other nodes are
 * lost, so a node with other writes waits for another choice. */
static int repeat_recovery(struct seat_dir *d, struct errmsg *em)
{
    struct offline_state s;
    int rc = read_whole_log(d, &s, em);

    if (rc == 0) {
        rc = write_recovered(d, d->url, &s, NULL, 0, em);
    }
    offline_state_release(&s);
    return rc;
}

/* Files that were set back are as good as any for a cluster of their own. */
static int unmark_set_back(const struct seat_dir *d, struct errmsg *em)
{
    if (!d->is_set_back) {
        return 0;
    }
    return note_write(d->cfg.fs, d->snap_dir, "unusable", 0, em);
}

int seat_dir_recover(struct seat_dir *d, const char *url,
                     const struct mark *marks, size_t n_marks,
                     struct errmsg *em)
{
    struct offline_state s;
    int rc = read_whole_log(d, &s, em);

    if (rc == 0) {
        rc = begin_recovery(d, url, &s, em);
    }
    if (rc == 0) {
        rc = unmark_set_back(d, em);
    }
    if (rc == 0) {
        rc = write_recovered(d, url, &s, marks, n_marks, em);
    }
    offline_state_release(&s);
    return rc < 0 ? rc : seat_dir_inspect(d, em);
}

enum seat_recover seat_dir_request(struct seat_dir *d)
{
    char c;

    return vfs_pread(d->files[SEAT_REQUEST], &c, 1, 0) == 1 &&
                   (c == SEAT_RECOVER_ASKED || c == SEAT_RECOVER_FORCED ||
                    c == SEAT_RECOVER_CHOSEN ||
                    c == SEAT_RECOVER_CHOSEN_FORCED) &&
                   vfs_is_locked(d->files[SEAT_COMMAND])
               ? (enum seat_recover)c
               : SEAT_RECOVER_NONE;
}

void seat_dir_answer(struct seat_dir *d, bool is_done, const char *text)
{
    char *line = xasprintf(
        "%c%s", is_done ? SEAT_RECOVER_DONE : SEAT_RECOVER_REFUSED, text);

    if (vfs_pwrite(d->files[SEAT_REQUEST], line, strlen(line), 0) < 0) {
        log_warn(d->cfg.lg, "the answer to recover cannot be written: %s",
                 text);
    }
    xfree(line);
}

/* --- what the directory holds --- */

/* Reset the fields from `state` up to the open files. */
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

/* Open d->files, or open them again if a volume was mounted over them. */
static int open_files(struct seat_dir *d, struct errmsg *em)
{
    static const char *const names[] = SEAT_FILE_NAMES;

    for (size_t i = 0; i < SEAT_FILES; i++) {
        struct path path = path_of(d->cfg.data_dir, names[i]);
        struct vfs_file *file = NULL;

        if (d->files[i] != NULL && vfs_is_at(d->files[i], path.text)) {
            continue;
        }
        int rc = vfs_open(d->cfg.fs, path.text,
                          VFS_READ | VFS_WRITE | VFS_CREATE, &file);

        rc = rc < 0 || i != SEAT_LOCK ? rc : vfs_lock(file);
        if (rc < 0) {
            (void)vfs_close(file);
            return rc != ERR_LOCKED
                       ? errmsg_set(em, rc, "open %s", path.text)
                       : errmsg_text(em, rc,
                                     "another process uses %s: give each "
                                     "member its own --data-dir",
                                     d->cfg.data_dir);
        }
        (void)vfs_close(d->files[i]);
        d->files[i] = file;
    }
    return 0;
}

static int find_dirs(struct seat_dir *d, struct errmsg *em)
{
    uint64_t of_log = 0;
    int rc = data_dir_find(d->cfg.fs, d->cfg.data_dir, &d->id, em);

    rc = rc < 0 ? rc : data_dir_find(d->cfg.fs, d->cfg.wal_dir, &of_log, em);
    d->id = d->id != 0 ? d->id : of_log;
    if (rc == 0 && of_log != 0 && of_log != d->id) {
        rc = errmsg_text(
            em, ERR_INVALID,
            "%s has the log of member %" PRIu64 ", but %s is of member %" PRIu64
            ": correct --wal-dir or --data-dir, or move the older files away",
            d->cfg.wal_dir, of_log, d->cfg.data_dir, d->id);
    }
    d->log_dir = xasprintf("%s/raftexample-%" PRIu64, d->cfg.wal_dir, d->id);
    d->snap_dir =
        xasprintf("%s/raftexample-%" PRIu64 "-snap", d->cfg.data_dir, d->id);
    return rc;
}

/* Files and directories whose mere presence decides the state. */
enum sign {
    HAS_ASIDE,
    HAS_BEFORE_RECOVER,
    HAS_NEW_LOG,
    HAS_SNAP_DIR,
    HAS_UNUSABLE,
    HAS_RESTORED,
    N_SIGNS
};

/* Fails if it cannot tell, because a guess would last until the next start. */
static int find_signs(const struct seat_dir *d, bool has[N_SIGNS],
                      struct errmsg *em)
{
    const char *const places[N_SIGNS][2] = {
        [HAS_ASIDE] = {d->cfg.data_dir, "aside"},
        [HAS_BEFORE_RECOVER] = {d->cfg.data_dir, "before-recover"},
        [HAS_NEW_LOG] = {d->cfg.wal_dir, NEW_LOG},
        [HAS_SNAP_DIR] = {d->cfg.data_dir, strrchr(d->snap_dir, '/') + 1},
        [HAS_UNUSABLE] = {d->snap_dir, "unusable"},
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

/* Set d->damage, and return ERR_DAMAGED, if names or notes show damage. */
static int find_damage(struct seat_dir *d, const bool has[N_SIGNS],
                       bool had_snapshots)
{
    struct vfs *fs = d->cfg.fs;
    struct errmsg *why = &d->damage;

    if (d->id == 0) {
        return has[HAS_ASIDE] || has[HAS_BEFORE_RECOVER]
                   ? errmsg_text(
                         why, ERR_DAMAGED,
                         "%s has only old files, in aside or before-recover",
                         d->cfg.data_dir)
                   : 0;
    }
    *why = d->unreadable;
    d->is_set_back = why->text[0] == '\0' && has[HAS_UNUSABLE];
    if (why->text[0] == '\0' && has[HAS_UNUSABLE] &&
        note_read_text(fs, PATH(d->snap_dir, "unusable"), why->text,
                       sizeof(why->text)) <= 0) {
        (void)errmsg_text(why, 0, "%s is marked as unusable", d->snap_dir);
    }
    if (why->text[0] != '\0' || has[HAS_UNUSABLE]) {
        return ERR_DAMAGED;
    }
    if (!wal_exists(fs, d->log_dir)) {
        return errmsg_text(why, ERR_DAMAGED, "the log in %s is missing",
                           d->log_dir);
    }
    /* Wait instead of failing, because a restore needs a running container. */
    if (has[HAS_RESTORED] && !offline_has_data(fs, d->log_dir, d->snap_dir)) {
        return errmsg_text(why, ERR_DAMAGED, "a restore was interrupted");
    }
    /* etcd's raftexample leaves this directory empty at first. */
    return has[HAS_SNAP_DIR] &&
                   (!had_snapshots || persist_is_used(fs, d->snap_dir))
               ? 0
               : errmsg_text(why, ERR_DAMAGED,
                             "the snapshots in %s are missing", d->snap_dir);
}

int seat_dir_inspect(struct seat_dir *d, struct errmsg *em)
{
    struct vfs *fs = d->cfg.fs;
    uint64_t known = d->id; /* our own node may still have its log open */
    uint64_t is_recovering = 0;
    bool has[N_SIGNS] = {0};
    int rc;

    forget_content(d);
    d->state = SEAT_DIR_DAMAGED;
    rc = find_dirs(d, em);
    rc = rc < 0 || !vfs_exists(fs, d->cfg.data_dir) ? rc : open_files(d, em);
    if (rc == 0 && d->id != known && recovery_is_in_use(fs, d->log_dir)) {
        rc = errmsg_text(em, ERR_LOCKED, "another process uses %s", d->log_dir);
    }
    rc = rc < 0 ? rc : find_signs(d, has, em);
    if (rc == 0 && d->id != 0 && !has[HAS_SNAP_DIR] && !has[HAS_NEW_LOG] &&
        wal_exists(fs, d->log_dir)) {
        rc = move_dir(fs, PATH(d->cfg.data_dir, NEW_SNAP), d->snap_dir, em);
        rc = rc < 0 ? rc : find_signs(d, has, em);
    }
    rc = rc < 0 ? rc : read_notes(d, &is_recovering, em);
    if (rc == 0 && is_recovering != 0 && d->url[0] != '\0') {
        rc = repeat_recovery(d, em);
    }
    if (rc < 0) {
        return rc;
    }
    struct cluster_identity of_log = owner_read(fs, d->log_dir).cluster;
    struct cluster_identity of_snap = owner_read(fs, d->snap_dir).cluster;

    d->cluster = cluster_identity_has_id(&of_snap)  ? of_snap
                 : cluster_identity_has_id(&of_log) ? of_log
                                                    : d->cluster;
    if (find_damage(d, has, cluster_identity_has_id(&of_log)) < 0) {
        d->state = d->id != 0 && count_damages(d) >= 2 ? SEAT_DIR_WORN
                                                       : SEAT_DIR_DAMAGED;
        return 0;
    }
    d->state = d->id == 0 ? SEAT_DIR_EMPTY : SEAT_DIR_USABLE;
    return clear_aside(d, true, em);
}

int seat_dir_open(struct seat_dir *d, const struct seat_dir_config *cfg,
                  struct errmsg *em)
{
    int rc = vfs_make_dirs(cfg->fs, cfg->data_dir, em);

    *d = (struct seat_dir){.cfg = *cfg};
    rc = rc < 0 ? rc : open_files(d, em);
    rc = rc < 0 ? rc : vfs_make_dirs(cfg->fs, cfg->wal_dir, em);
    return rc < 0 ? rc : seat_dir_inspect(d, em);
}

bool seat_dir_read_url(struct vfs *fs, const char *data_dir,
                       char out[ADDR_URL_MAX])
{
    struct seat_dir d = {
        .cfg = {.fs = fs, .data_dir = data_dir, .wal_dir = data_dir}};
    bool has = find_dirs(&d, NULL) == 0 && read_seat(&d, NULL) == 0;

    memcpy(out, d.url, sizeof(d.url));
    forget_content(&d);
    return has && out[0] != '\0';
}

void seat_dir_close(struct seat_dir *d)
{
    forget_content(d);
    for (size_t i = 0; i < SEAT_FILES; i++) {
        (void)vfs_close(d->files[i]);
        d->files[i] = NULL;
    }
}

/* --- --if-empty --- */

int seat_dir_restore(struct seat_dir *d, const char *url,
                     const struct archive_state *s, struct errmsg *em)
{
    char time[TIME_TEXT_SIZE];
    struct new_cluster c = {.store = s->store,
                            .index = max_u64(s->revision, 1),
                            .term = 1,
                            .stage = CLUSTER_FORMING,
                            .parent.sum = s->sum};

    time_text_print(s->until != 0 ? s->until : s->second, time);
    log_warn(d->cfg.lg, "restoring the state of %s; later writes are lost",
             time);
    if (s->later.n_revisions > 0) {
        log_warn(d->cfg.lg, "%" PRIu64 " later revisions in %s are left out",
                 s->later.n_revisions, s->later.dir);
    }
    memcpy(c.parent.cluster, s->cluster, sizeof(s->cluster));
    return begin_with(d, &c, 1, &(struct cluster_identity){0},
                      &(struct raftnode_peer){1, url}, 1, em);
}
