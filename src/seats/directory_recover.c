/* The part of `raftexample recover --in-place` that touches files: it takes the
 * request of the command, and makes our data a new cluster of one member.
 * in_place.c decides whether we may.
 *
 * We rewrite the directories where they are. The note `recovering` exists
 * meanwhile. If a start finds that note, it repeats the recovery. */

#include "proto/attributes.h"
#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/log.h"
#include "src/kv/kvstore.h"
#include "src/node/storage/notes.h"
#include "src/os/vfs.h"
#include "src/seats/compare.h"
#include "src/seats/directory_internal.h"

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
    /* A command that was interrupted has left its request, but not its lock. */
    if (!vfs_is_locked(d->files[SEAT_COMMAND])) {
        return SEAT_RECOVER_NONE;
    }
    return (enum seat_recover)c;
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

/* --- the new cluster --- */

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
        /* An interrupted attempt may have written the new cluster already. */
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
    int rc = seat_dir_write_cluster(d, c, (struct raftnode_peer){d->id, url},
                                    d->log_dir, d->snap_dir, em);

    buf_release(&removed);
    xfree(marks);
    return rc;
}

/* --- the steps --- */

/* We also apply the entries that are not known to be committed, because a
 * leader may have confirmed them to its clients. */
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

/* Record that a recovery begins. We also put the id of the old cluster into the
 * note `seat`, because after a crash the data may be that of the new one. */
static int begin_recovery(struct seat_dir *d, const char *url,
                          const struct offline_state *s, struct errmsg *em)
{
    struct seat_note note = {.url = url, .cluster = &s->identity};

    d->cluster = s->identity;
    d->recovered =
        (struct last_write){kvstore_revision(s->store), s->written_at};
    int rc = seat_note_write(d->cfg.fs, d->snap_dir, note, em);

    if (rc < 0) {
        return rc;
    }
    return note_write(d->cfg.fs, d->snap_dir, NOTE_RECOVERING, 1, em);
}

/* Files that were set back are as good as any for a cluster of their own. */
static int unmark_set_back(const struct seat_dir *d, struct errmsg *em)
{
    if (!d->is_set_back) {
        return 0;
    }
    return note_write(d->cfg.fs, d->snap_dir, NOTE_UNUSABLE, 0, em);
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
    if (rc < 0) {
        return rc;
    }
    return seat_dir_inspect(d, em);
}

/* The crash has lost the marks of the other nodes. So a node that has other
 * writes waits until a person chooses again. */
int seat_dir_repeat_recovery(struct seat_dir *d, struct errmsg *em)
{
    struct offline_state s;

    ASSERT(d->url[0] != '\0');
    int rc = read_whole_log(d, &s, em);

    if (rc == 0) {
        rc = write_recovered(d, d->url, &s, NULL, 0, em);
    }
    offline_state_release(&s);
    return rc;
}
