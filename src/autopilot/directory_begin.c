/* Creates the log and snapshot directories of a new member. We need that when a
 * node creates a cluster, gets a member id from a leader, or restores an
 * archive.
 *
 * A crash must not leave half a member. So we build both directories under
 * temporary names, and then rename the log directory. From that moment the
 * member exists. seat_dir_inspect renames the snapshot directory afterwards,
 * even if we crash in between. */

#include <errno.h>
#include <inttypes.h>

#include "src/archive/point_in_time.h"
#include "src/backup/new_cluster.h"
#include "src/base/log.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory_internal.h"
#include "wal/wal.h"

/* The member that we are about to create. */
struct newcomer {
    uint64_t id;
    struct seat_note seat;
    const struct new_cluster *state; /* initial data, or NULL for none */
};

struct options seat_dir_sole_member(struct raftnode_peer *self, char *log_dir,
                                    char *snap_dir)
{
    ASSERT(self->id != 0);
    return (struct options){.id = self->id,
                            .cluster = self,
                            .n_cluster = 1,
                            .wal_dir = log_dir,
                            .snap_dir = snap_dir};
}

void seat_dir_set_system(struct seat_dir *d, struct new_cluster *c)
{
    c->fs = d->cfg.fs;
    c->segment_bytes = d->cfg.segment_bytes;
    c->now_us = d->cfg.now_us(d->cfg.ctx);
    c->chance = d->cfg.seed++;
}

/* --- the steps --- */

/* Delete any leftovers from an interrupted attempt, and move the old member's
 * files away. */
static int clear_the_way(struct seat_dir *d,
                         const struct cluster_identity *cluster,
                         struct errmsg *em)
{
    int rc = seat_dir_remove(d->cfg.fs, PATH(d->cfg.data_dir, NEW_SNAP), em);

    if (rc == 0) {
        rc = seat_dir_remove(d->cfg.fs, PATH(d->cfg.wal_dir, NEW_LOG), em);
    }
    if (rc == 0 && d->id != 0) {
        rc = seat_dir_set_aside(d, cluster, em);
    }
    /* Forget any read error, because it was about the old files. */
    d->unreadable.text[0] = '\0';
    d->unreadable_rc = 0;
    if (rc < 0) {
        return rc;
    }
    return seat_dir_make_room(d, em);
}

static int create_empty_log(const struct seat_dir *d, const char *dir,
                            struct errmsg *em)
{
    struct wal_options o = {
        .fs = d->cfg.fs, .dir = dir, .segment_bytes = d->cfg.segment_bytes};
    struct wal *wal = nullptr;
    int rc = wal_create(&o, &wal, em);

    if (rc < 0) {
        return rc;
    }
    return wal_close(wal, em);
}

/* Write all files of `m` under the temporary names. */
static int write_draft(struct seat_dir *d, const struct newcomer *m,
                       struct errmsg *em)
{
    struct path log = path_of(d->cfg.wal_dir, NEW_LOG);
    struct path snap = path_of(d->cfg.data_dir, NEW_SNAP);
    struct raftnode_peer self = {m->id, m->seat.url};
    int rc = create_empty_log(d, log.text, em);

    if (rc == 0) {
        rc = vfs_make_dirs(d->cfg.fs, snap.text, em);
    }
    if (rc == 0 && m->state != nullptr) {
        struct options o = seat_dir_sole_member(&self, log.text, snap.text);
        struct new_cluster c = *m->state;

        seat_dir_set_system(d, &c);
        rc = new_cluster_replace(&c, &o, d->cfg.lg, em);
    }
    if (rc == 0) {
        rc = seat_note_write(d->cfg.fs, snap.text, m->seat, em);
    }
    return rc;
}

static int rename_log(struct seat_dir *d, uint64_t id, struct errmsg *em)
{
    char name[40];

    (void)snprintf(name, sizeof(name), "raftexample-%" PRIu64, id);
    return seat_dir_move(d->cfg.fs, PATH(d->cfg.wal_dir, NEW_LOG),
                         PATH(d->cfg.wal_dir, name), em);
}

static int create(struct seat_dir *d, const struct newcomer *m,
                  struct errmsg *em)
{
    bool is_founder = m->seat.n_members == 1;
    int rc = seat_dir_inspect(d, em);

    ASSERT(m->id != 0);
    if (rc < 0) {
        return rc;
    }
    /* Data may have appeared since we decided to create a cluster, for example
     * because a volume was mounted late. */
    if (is_founder && d->state != SEAT_DIR_EMPTY) {
        return errmsg_text(em, -EEXIST, "%s is not empty any more",
                           d->cfg.data_dir);
    }
    rc = clear_the_way(d, m->seat.cluster, em);
    if (rc == 0) {
        rc = write_draft(d, m, em);
    }
    if (rc == 0) {
        rc = rename_log(d, m->id, em);
    }
    if (rc == 0) {
        rc = seat_dir_inspect(d, em);
    }
    return rc;
}

/* --- a member without data --- */

static const char *url_of(uint64_t id, const struct raftnode_peer *members,
                          size_t n)
{
    for (size_t i = 0; i < n; i++) {
        if (members[i].id == id) {
            return members[i].url;
        }
    }
    UNREACHABLE();
}

int seat_dir_begin(struct seat_dir *d, uint64_t id,
                   const struct cluster_identity *cluster,
                   const struct raftnode_peer *members, size_t n,
                   struct errmsg *em)
{
    struct newcomer m = {.id = id,
                         .seat = {.url = url_of(id, members, n),
                                  .cluster = cluster,
                                  .members = members,
                                  .n_members = n}};

    return create(d, &m, em);
}

/* --- a member restored from an archive --- */

static void warn_of_losses(const struct seat_dir *d,
                           const struct archive_state *s)
{
    char time[TIME_TEXT_SIZE];

    time_text_print(s->until != 0 ? s->until : s->second, time);
    log_warn(d->cfg.lg, "restoring the state of %s; later writes are lost",
             time);
    for (size_t i = 0; i < s->n_later; i++) {
        log_warn(d->cfg.lg, "%" PRIu64 " later revisions in %s are left out",
                 s->later[i].n_revisions, s->later[i].dir);
    }
}

int seat_dir_restore(struct seat_dir *d, const char *url,
                     const struct archive_state *s, struct errmsg *em)
{
    struct raftnode_peer self = {1, url};
    struct cluster_identity unknown = {};
    struct new_cluster c = {.store = s->store,
                            .index = max_u64(s->revision, 1),
                            .term = 1,
                            .stage = CLUSTER_FORMING,
                            .parent.sum = s->sum,
                            .original = s->original};
    struct newcomer m = {.id = self.id,
                         .seat = {.url = url,
                                  .cluster = &unknown,
                                  .members = &self,
                                  .n_members = 1},
                         .state = &c};

    ASSERT(s->store != nullptr);
    warn_of_losses(d, s);
    memcpy(c.parent.cluster, s->cluster, sizeof(s->cluster));
    return create(d, &m, em);
}
