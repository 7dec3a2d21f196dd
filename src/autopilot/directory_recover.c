/* Does the file work for `raftexample recover --in-place`. We read the
 * command's request, and turn our data into a new cluster with one member.
 * recover_in_place.c decides whether that is allowed.
 *
 * src/backup/rewrite_as_new_cluster.h rewrites the directories. If we find at
 * startup that this was interrupted, we repeat it. */

#include "proto/attributes.h"
#include "src/backup/rewrite_as_new_cluster.h"
#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/log.h"
#include "src/kv/kvstore.h"
#include "src/node/storage/note_files.h"
#include "src/os/vfs.h"
#include "src/autopilot/history_compare.h"
#include "src/autopilot/directory_internal.h"

/* --- the request --- */

static bool is_request(char c)
{
    return c == SEAT_RECOVER_ASKED || c == SEAT_RECOVER_FORCED ||
           c == SEAT_RECOVER_CHOSEN || c == SEAT_RECOVER_CHOSEN_FORCED;
}

enum seat_recover seat_dir_request(struct seat_dir *d)
{
    char c;

    if (vfs_pread(d->files[SEAT_REQUEST], &c, 1, 0) != 1 || !is_request(c)) {
        return SEAT_RECOVER_NONE;
    }
    /* If the command was interrupted, its request is still in the file, but its
     * lock is gone. We ignore such a request. */
    if (!vfs_is_locked(d->files[SEAT_COMMAND])) {
        return SEAT_RECOVER_NONE;
    }
    return (enum seat_recover)c;
}

void seat_dir_answer(struct seat_dir *d, bool is_done, const char *text)
{
    AUTO_FREE char *line = xasprintf(
        "%c%s", is_done ? SEAT_RECOVER_DONE : SEAT_RECOVER_REFUSED, text);

    if (vfs_pwrite(d->files[SEAT_REQUEST], line, strlen(line), 0) < 0) {
        log_warn(d->cfg.lg, "the answer to recover cannot be written: %s",
                 text);
    }
}

/* --- the new cluster --- */

/* List all current and former members as removed, so that the new cluster never
 * reuses their ids. */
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

/* Return a mark that says how far our own data has come. It lets nodes that did
 * not answer join the new cluster later, provided that they have no writes that
 * we lack. */
static struct mark own_mark(const struct offline_state *s)
{
    struct seat_report own = {.cluster = s->identity,
                              .revision = kvstore_revision(s->store),
                              .last_index = s->index,
                              .lineage = s->lineage};

    return report_mark(&own);
}

/* Write the new cluster. We record d->cluster as the cluster that it was
 * recovered from. */
static int write_recovered(struct seat_dir *d, struct rewrite *r,
                           const struct mark *seen, size_t n_seen,
                           struct errmsg *em)
{
    AUTO_FREE struct mark *marks = xcalloc(n_seen + 1, sizeof(*marks));
    struct new_cluster c = {
        .stage = CLUSTER_FORMED,
        .id_end = get_be(d->cluster.id, 8),
        .marks = marks,
        .n_marks = n_seen + 1,
    };
    /* An interrupted attempt may have written the new cluster already. */
    bool is_new = !cluster_identity_same_id(&r->found.identity, &d->cluster);
    AUTO_BUF removed = {};

    for (size_t i = 0; i < n_seen; i++) {
        marks[i] = seen[i];
    }
    marks[n_seen] = own_mark(&r->found);
    put_old_members(&r->found.roster, &removed);
    c.attributes = buf_bytes(&removed);
    seat_dir_set_system(d, &c);
    return rewrite_finish(r, c, is_new ? nullptr : &d->cluster, em);
}

/* --- the steps --- */

/* Save the old cluster's id in the file `seat`. We need it to repeat the
 * recovery after a crash, when the data may already have the new id. */
static int note_old_cluster(struct seat_dir *d, const char *url,
                            const struct offline_state *s, struct errmsg *em)
{
    struct seat_note note = {.url = url, .cluster = &s->identity};

    d->cluster = s->identity;
    d->recovered =
        (struct last_write){kvstore_revision(s->store), s->written_at};
    return seat_note_write(d->cfg.fs, d->snap_dir, note, em);
}

/* Rewrite the directories. If we repeat an interrupted recovery, the file
 * `seat` has the old cluster's id already. */
static int rewrite(struct seat_dir *d, const char *url, bool is_repeated,
                   const struct mark *marks, size_t n_marks, struct errmsg *em)
{
    struct raftnode_peer self = {d->id, url};
    struct options o = seat_dir_sole_member(&self, d->log_dir, d->snap_dir);
    struct rewrite r;
    int rc = rewrite_open(&r, d->cfg.fs, &o, d->cfg.lg, em);

    if (rc == ERR_INVALID) {
        (void)errmsg_text(
            em, rc,
            "this member has received no data yet: recover on a member that "
            "has data, or restore a backup. Only for an empty cluster, move "
            "the data directories of all members away");
    }
    if (rc == 0 && !is_repeated) {
        rc = note_old_cluster(d, url, &r.found, em);
    }
    if (rc == 0) {
        rc = rewrite_begin(&r, em);
    }
    /* Data that has lost entries is fine for a new cluster. */
    if (rc == 0) {
        rc = seat_dir_unmark_set_back(d, em);
    }
    if (rc == 0) {
        rc = write_recovered(d, &r, marks, n_marks, em);
    }
    rewrite_close(&r);
    return rc;
}

int seat_dir_recover(struct seat_dir *d, const char *url,
                     const struct mark *marks, size_t n_marks,
                     struct errmsg *em)
{
    int rc = rewrite(d, url, false, marks, n_marks, em);

    return rc < 0 ? rc : seat_dir_inspect(d, em);
}

/* We no longer know which other nodes the interrupted recovery had seen. So if
 * one of them has writes that we lack, it will wait until the operator chooses
 * again. */
int seat_dir_repeat_recovery(struct seat_dir *d, struct errmsg *em)
{
    ASSERT(d->url[0] != '\0');
    return rewrite(d, d->url, true, nullptr, 0, em);
}
