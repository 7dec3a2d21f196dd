/* Creates a new cluster from existing data (see new_cluster.h).
 *
 * Each member gets a snapshot of the data, and a log that begins after the
 * snapshot. Normally all members get the same snapshot. After a move from etcd,
 * however, each member keeps the data, index and term that it had there, so
 * that raft cannot elect a member that lacks entries.
 *
 * Clients of the old cluster may have seen later revisions than our data has.
 * So the new cluster continues at a much higher revision. A second cluster made
 * from the same data would jump to the same number, so the first leader then
 * picks a unique revision (src/machine/revision_bump.c).
 *
 * A single-member cluster gets a random id, so that restoring twice gives two
 * distinct clusters. Several members have to agree on the id without talking to
 * each other, so they derive it from the data. */

#include "src/backup/new_cluster.h"

#include <errno.h>
#include <inttypes.h>
#include <uv.h>

#include "src/backup/backup_format.h"
#include "src/backup/data_dir.h"
#include "src/base/alloc.h"
#include "src/base/endian.h"
#include "src/base/log.h"
#include "src/base/progress_meter.h"
#include "src/base/text.h"
#include "src/kv/alarms.h"
#include "src/kv/kvstore.h"
#include "src/kv/quota.h"
#include "src/kv/users.h"
#include "src/machine/epochs.h"
#include "src/machine/machine.h"
#include "src/node/members/members.h"
#include "src/node/members/offline_data.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist.h"
#include "src/os/vfs.h"
#include "src/server/advice.h"

#define REVISIONS_SKIPPED UINT64_C(1000000000)

/* What a snapshot usually needs for the lengths and numbers of one key. */
#define RECORD_BYTES_PER_KEY 8

#define SECOND_US 1000000

/* --- protection of existing data --- */

/* If a node with --members uses the data directory, refuse to add a second
 * member there. The node would not start with two. */
static int check_no_other(const struct options *o, struct errmsg *em)
{
    char *lock = vfs_join(o->data_dir, DATA_DIR_RESTORE_LOCK);
    uint64_t id = 0;
    int rc = vfs_exists(vfs_posix(), lock)
                 ? data_dir_find(vfs_posix(), o->data_dir, &id, em)
                 : 0;

    xfree(lock);
    if (rc < 0 || id == 0 || id == o->id) {
        return rc;
    }
    return errmsg_text(em, ERR_INVALID,
                       "%s has the data of member %" PRIu64
                       ", and nothing was changed. A cluster with --members "
                       "needs only one restore. To restore here, stop the "
                       "node, and move its directories to another place",
                       o->data_dir, id);
}

int new_cluster_check(const struct options *o, struct errmsg *em)
{
    return offline_has_data(vfs_posix(), o->wal_dir, o->snap_dir)
               ? errmsg_text(
                     em, ERR_INVALID,
                     "member %" PRIu64
                     " already has data in %s, and nothing was changed: choose "
                     "another --data-dir, or move %s and %s to another place",
                     o->id, o->data_dir, o->wal_dir, o->snap_dir)
               : check_no_other(o, em);
}

void new_cluster_set_parent(struct new_cluster *c,
                            const struct cluster_identity *parent)
{
    if (cluster_identity_has_id(parent)) {
        cluster_id_print(parent, c->parent.cluster);
    }
}

/* --- snapshot of the new cluster --- */

/* Estimate the size of a snapshot of `store` without its history. */
static uint64_t estimate_bytes(const struct kvstore *store)
{
    return kvstore_data_bytes(store) -
           (uint64_t)kvstore_len(store) *
               (SPACE_PER_KEY - RECORD_BYTES_PER_KEY);
}

/* Writes the content of a store to `sink`, and reports the progress. */
struct content {
    struct kv_view *view;
    const struct meter *meter;
    uint64_t done;
    uint64_t estimate; /* of the bytes that we will write */
    int (*sink)(void *arg, struct bytes piece);
    void *arg;
};

static int write_content_piece(void *ctx, struct bytes piece)
{
    struct content *c = ctx;

    c->done += piece.len;
    meter_bytes(c->meter, "writing the new directory", c->done,
                max_u64(c->done, c->estimate));
    return c->sink(c->arg, piece);
}

static int write_content(void *ctx, int (*sink)(void *arg, struct bytes piece),
                         void *arg)
{
    struct content *c = ctx;

    c->sink = sink;
    c->arg = arg;
    c->done = 0;
    return kv_view_write(c->view, write_content_piece, c);
}

static int add_to_hash(void *arg, struct bytes piece)
{
    backup_hash_add(arg, piece.data, piece.len);
    return 0;
}

static struct backup_hash *hash_state(struct content *content,
                                      const struct options *o,
                                      const struct raft_snapshot *snap)
{
    struct backup_hash *hash = backup_hash_begin();
    char line[ADDR_URL_MAX + 24];
    int n = snprintf(line, sizeof(line), "%" PRIu64 "\n", snap->index);

    backup_hash_add(hash, line, (size_t)n);
    (void)write_content(content, add_to_hash, hash);
    for (size_t i = 0; i < o->n_cluster; i++) {
        n = snprintf(line, sizeof(line), "%" PRIu64 "=%s\n", o->cluster[i].id,
                     o->cluster[i].url);
        backup_hash_add(hash, line, (size_t)n);
    }
    return hash;
}

/* Make a cluster identity out of `hash`, and free the hash. */
static struct cluster_identity identity_from(struct backup_hash *hash)
{
    struct cluster_identity made = {.level = 3, .origin = 3};
    uint8_t sum[BACKUP_HASH];

    backup_hash_end(hash, sum);
    memcpy(made.id, sum, sizeof(made.id));
    return made;
}

struct cluster_identity new_cluster_identity(const char *origin)
{
    struct backup_hash *hash = backup_hash_begin();

    backup_hash_add(hash, origin, strlen(origin));
    return identity_from(hash);
}

static bool has_random_id(const struct new_cluster *c, const struct options *o)
{
    return c->origin == nullptr && o->n_cluster == 1;
}

static struct cluster_identity random_identity(const struct new_cluster *c)
{
    char origin[48];

    (void)snprintf(origin, sizeof(origin), "%" PRIu64 " %" PRIu64, c->chance,
                   c->now_us);
    return new_cluster_identity(origin);
}

static void set_identity(struct content *content, const struct new_cluster *c,
                         const struct options *o, struct raft_snapshot *snap)
{
    if (has_random_id(c, o)) {
        snap->identity = random_identity(c);
    } else if (c->origin != nullptr) {
        snap->identity = new_cluster_identity(c->origin);
    } else {
        snap->identity = identity_from(hash_state(content, o, snap));
    }
    if (c->id_end != 0) {
        put_be(snap->identity.id + 8, c->id_end, 8);
    }
}

static struct raft_snapshot *new_snapshot(const struct new_cluster *c,
                                          const struct options *o)
{
    struct raft_snapshot *snap = raft_snapshot_new();

    snap->index = c->index;
    snap->term = c->term;
    snap->stage = c->stage & 3;
    snap->members = xcalloc(o->n_cluster, sizeof(*snap->members));
    for (size_t i = 0; i < o->n_cluster; i++) {
        const struct raftnode_peer *m = &o->cluster[i];

        id_list_push(&snap->conf_state.voters, m->id);
        snap->members[snap->n_members++] = (struct snapshot_member){
            m->id, xstrdup(m->url), false, false, false};
    }
    snap->always_one = o->n_cluster == 1 && !c->is_survivor;
    if (c->attributes.len > 0) {
        snap->attributes = xmemdup(c->attributes.data, c->attributes.len);
        snap->attributes_len = (uint32_t)c->attributes.len;
    }
    return snap;
}

/* --- lineage of the new cluster --- */

/* Describes the store as it was before we raised its revision. */
struct old_state {
    uint64_t revision;
    bool has_data;
};

static void add_parent(const struct new_cluster *c, uint64_t revision,
                       struct lineage *l)
{
    struct lineage_parent parent = {.revision = revision,
                                    .sum = c->parent.sum,
                                    .is_recovered = c->is_recovery};
    /* A lineage stores only the first half of a cluster id. */
    struct bytes first_half = {(const uint8_t *)c->parent.cluster,
                               2 * sizeof(parent.cluster)};

    if (c->parent.cluster[0] == '\0' || c->parent.is_recorded) {
        return;
    }
    if (text_get_hex(first_half, &parent.cluster)) {
        lineage_add_parent(l, parent);
    }
}

/* Add a new epoch to the old lineage, and store the result in `snap`. All
 * members must agree on the epoch's id, so we take it from the cluster id. */
static void set_lineage(const struct new_cluster *c, struct old_state old,
                        struct raft_snapshot *snap)
{
    struct epoch epoch = {
        .id = get_be(snap->identity.id, 8) | 1,
        .kind = c->is_recovery ? EPOCH_RECOVERY : EPOCH_RESTORE,
        .term = c->term,
        .first_index = c->index,
    };
    struct lineage l = {};
    struct buf encoded = {};

    ASSERT(cluster_identity_has_id(&snap->identity));
    if (c->lineage != nullptr) {
        lineage_copy(&l, c->lineage);
    }
    lineage_begin(&l, epoch, old.has_data);
    add_parent(c, old.revision, &l);
    for (size_t i = 0; i < c->n_marks; i++) {
        struct mark m = c->marks[i];

        m.recovery = epoch.id;
        lineage_add_mark(&l, m);
    }
    lineage_encode(&l, &encoded);
    lineage_release(&l);
    snap->lineage_len = (uint32_t)encoded.len;
    snap->lineage = buf_detach(&encoded, &(size_t){});
}

/* --- data directory of a new member --- */

/* Return the time in microseconds since 1970. We store it in a note
 * (src/node/storage/note_files.h), which cannot hold 0, so we return 1 if the
 * clock fails. */
static uint64_t clock_us(void)
{
    uv_timeval64_t now;

    return uv_gettimeofday(&now) < 0
               ? 1
               : max_u64((uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_usec,
                         1);
}

/* Pick the term in which the new cluster starts. Two clusters made from the
 * same data must get different terms, or raft could confuse their log
 * entries. */
static uint64_t first_term(const struct new_cluster *c)
{
    return machine_draw_revision(c->now_us, c->term * 1000, SECOND_US,
                                 c->chance) /
           1000;
}

static int write_state(const struct new_cluster *c, const struct options *o,
                       struct old_state old, struct persist *disk,
                       struct errmsg *em)
{
    struct raft_snapshot *snap = new_snapshot(c, o);
    struct content content = {.view = kvstore_freeze(c->store),
                              .meter = c->meter,
                              .estimate = estimate_bytes(c->store)};
    int rc;

    set_identity(&content, c, o, snap);
    set_lineage(c, old, snap);
    rc = offline_write(disk, snap,
                       &(struct snapshot_content){&content, write_content},
                       first_term(c), em);
    kv_view_free(content.view);
    raft_snapshot_unref(snap);
    return rc;
}

/* Invent a parent cluster for data that does not name one, such as an etcd
 * snapshot.
 *
 * If the snapshot is restored twice, each attempt gets a random id, and an
 * archive would treat them as unrelated. A common parent links them. We do not
 * hash the keys into its id, because that would let someone confirm a guess
 * about them. */
static void make_up_parent(struct new_cluster *c, const struct options *o)
{
    AUTO_FREE char *origin =
        xasprintf("%" PRIu64 " %" PRIu64 " %" PRIu64 " %s", c->index, c->term,
                  kvstore_revision(c->store), o->cluster[0].url);
    struct cluster_identity parent = new_cluster_identity(origin);

    new_cluster_set_parent(c, &parent);
}

/* Record the old cluster's id in archive.json, where the archive module looks
 * for it (src/modules/archive/archive_io.c). If we do not know the id, delete
 * the file. */
static int note_parent(const struct new_cluster *c, const struct options *o,
                       struct errmsg *em)
{
    const struct new_cluster_parent *p = &c->parent;
    AUTO_FREE char *path = vfs_join(o->snap_dir, "archive.json");
    AUTO_FREE char *text =
        xasprintf("{\"parent\":{\"cluster\":\"%s\",\"revision\":%" PRIu64
                  ",\"sum\":\"%016" PRIx64 "\"}}\n",
                  p->cluster, kvstore_revision(c->store), p->sum);
    int rc = vfs_unlink(c->fs, path);

    if (p->cluster[0] != '\0' && (rc == 0 || rc == -ENOENT)) {
        rc = note_write_text(c->fs, path, text, true);
    }
    return rc < 0 && rc != -ENOENT ? errmsg_set(em, rc, "write %s", path) : 0;
}

static int open_disk(const struct new_cluster *c, const struct options *o,
                     const struct logger *lg, struct persist **out,
                     struct errmsg *em)
{
    struct persist_options po = {
        .fs = c->fs,
        .segment_bytes = c->segment_bytes,
        .lg = lg,
        .advisor = server_advisor(o),
        .wal_dir = o->wal_dir,
        .snap_dir = o->snap_dir,
        .id = o->id,
        .replaces_data = true,
        .new_snapshot_bytes =
            c->store == nullptr ? 0 : estimate_bytes(c->store),
    };
    struct raftnode_recovered found;
    int rc = persist_open(&po, out, &found, em);

    if (rc == 0) {
        raftnode_recovered_release(&found);
    }
    return rc;
}

int new_cluster_open(const struct options *o, const struct logger *lg,
                     struct persist **out, struct errmsg *em)
{
    return open_disk(&(struct new_cluster){.fs = vfs_posix()}, o, lg, out, em);
}

/* Clear the CORRUPT alarms for all members except `kept`. They refer to members
 * of the old cluster, and the new cluster may reuse those ids. */
static void end_alarms(struct kvstore *store, uint64_t kept,
                       const struct logger *lg)
{
    const struct alarms *all = kvstore_alarms(store);

    for (size_t i = all->n; i-- > 0;) {
        struct kv_alarm a = all->items[i];

        if (a.kind == ALARM_CORRUPT && a.member != kept) {
            log_warn(lg,
                     "member %" PRI_MEMBER
                     " of the old cluster had the alarm CORRUPT: if this data "
                     "is from that member, prefer that of another",
                     a.member);
            (void)kvstore_set_alarm(store, &a, false);
        }
    }
}

int new_cluster_replace(const struct new_cluster *given,
                        const struct options *o, const struct logger *lg,
                        struct errmsg *em)
{
    struct new_cluster c = *given;
    struct old_state old = {.revision = kvstore_revision(c.store),
                            .has_data = machine_store_has_data(c.store)};
    struct raftnode_storage seam;
    struct persist *disk;
    int closed;
    int rc;

    if (c.fs == nullptr) {
        c.fs = vfs_posix();
        c.now_us = clock_us();
        (void)uv_random(nullptr, nullptr, &c.chance, sizeof(c.chance), 0,
                        nullptr);
    }
    rc = open_disk(&c, o, lg, &disk, em);
    if (rc < 0) {
        return rc;
    }
    rc = c.parent.is_recorded ? 0 : note_parent(&c, o, em);
    rc = rc < 0 ? rc : original_write(c.fs, o->snap_dir, &c.original, em);
    end_alarms(c.store, o->id, lg);
    if (!kvstore_has_revisions(c.store)) {
        kvstore_begin_revisions(c.store);
    }
    kvstore_go_on_at(c.store, kvstore_revision(c.store) + REVISIONS_SKIPPED);
    seam = persist_seam(disk);
    rc = rc < 0
             ? rc
             : seam.set_note(seam.ctx, NOTE_RESTORED, max_u64(c.now_us, 1), em);
    rc = rc < 0 ? rc : write_state(&c, o, old, disk, em);
    closed = persist_close(disk, rc == 0 ? em : nullptr);
    return rc < 0 ? rc : closed;
}

/* We write an empty log and the note NOTE_JOINING. When the node finds both at
 * startup, it joins the existing cluster (src/node/members/join_guard.c). */
int new_cluster_join(const struct options *o, const struct logger *lg,
                     struct errmsg *em)
{
    struct raftnode_storage seam;
    struct persist *disk;
    int closed;
    int rc = new_cluster_open(o, lg, &disk, em);

    if (rc < 0) {
        return rc;
    }
    seam = persist_seam(disk);
    rc = seam.set_note(seam.ctx, NOTE_JOINING, clock_us(), em);
    rc = rc < 0 ? rc : offline_write(disk, nullptr, nullptr, 1, em);
    closed = persist_close(disk, rc == 0 ? em : nullptr);
    return rc < 0 ? rc : closed;
}

/* --- data directories of new members, and their owner --- */

/* Give `path` the same owner as its parent directory. Backups are often
 * restored by root, while the server runs as another user. */
static void give_to_owner(const char *path, const struct logger *lg)
{
    int rc = vfs_posix_give_to_owner(path);

    if (rc < 0 && rc != -ENOENT) {
        log_warn(lg,
                 "%s belongs to root, because its owner could not be changed "
                 "(%s): run chown before another user starts the member",
                 path, err_str(rc));
    }
}

/* Create the data directory and its missing parents. */
static int make_data_dir(const char *dir, const struct logger *lg,
                         struct errmsg *em)
{
    char *parent;
    int rc;

    if (vfs_exists(vfs_posix(), dir)) {
        return 0;
    }
    parent = vfs_parent(dir);
    rc = make_data_dir(parent, lg, em);
    xfree(parent);
    if (rc == 0) {
        rc = vfs_make_dirs(vfs_posix(), dir, em);
    }
    if (rc == 0) {
        give_to_owner(dir, lg);
    }
    return rc;
}

/* If a node with --members uses `dir`, take the restore lock, so that the node
 * waits for us. Closing *lock lets it continue. */
static int hold_node(const char *dir, struct vfs_file **lock, struct errmsg *em)
{
    char *path = vfs_join(dir, DATA_DIR_RESTORE_LOCK);
    int rc = vfs_open(vfs_posix(), path, VFS_WRITE, lock);

    xfree(path);
    return rc == 0 && vfs_lock(*lock) == ERR_LOCKED
               ? errmsg_text(em, ERR_LOCKED, "another restore is writing to %s",
                             dir)
               : 0;
}

int new_cluster_write(const struct new_cluster *c, const struct options *o,
                      const struct logger *lg, struct errmsg *em)
{
    struct vfs_file *lock = nullptr;
    int rc = hold_node(o->data_dir, &lock, em);

    rc = rc < 0 ? rc : new_cluster_check(o, em);
    rc = rc < 0 ? rc : make_data_dir(o->data_dir, lg, em);
    if (rc == 0) {
        struct new_cluster made = *c;

        if (has_random_id(c, o) && c->parent.cluster[0] == '\0') {
            make_up_parent(&made, o);
        }
        end_alarms(c->store, RAFT_NONE, lg);
        /* A backup of release 0.8 has the key that signs tokens, which the
         * original cluster may still use. */
        (void)kvstore_drop_users_secret(c->store);
        rc = new_cluster_replace(&made, o, lg, em);
        /* Even a failed attempt may leave files, so we always fix their
         * owner. */
        give_to_owner(o->wal_dir, lg);
        give_to_owner(o->snap_dir, lg);
    }
    (void)vfs_close(lock);
    return rc;
}

static const char *next_step(const struct new_cluster *c,
                             const struct options *o)
{
    if (o->given.members != nullptr && !o->given.has_ids) {
        return "next: start the nodes on all machines. Do not run this command "
               "on the others: they start empty, and join this one";
    }
    if (o->n_cluster == 1 && !o->given.has_ids) {
        return "next: start the node with the same settings";
    }
    if (o->n_cluster == 1) {
        return "next: start it with this --data-dir, and with --members or the "
               "same --id and --cluster";
    }
    if (c->next != nullptr) {
        return c->next;
    }
    return "next: run this command for the other members, with the same source "
           "and the same --cluster. Then start each member with its --id, "
           "--cluster and --data-dir";
}

void new_cluster_report(const struct new_cluster *c, const struct options *o)
{
    (void)printf("member %" PRIu64 " of a new cluster of %zu has %zu keys in "
                 "%s, ",
                 o->id, o->n_cluster, kvstore_len(c->store), o->wal_dir);
    if (c->moment != nullptr) {
        (void)printf("%s\n", c->moment);
    } else {
        (void)printf("as of entry %" PRIu64 " of the old log\n", c->index);
    }
    struct errmsg refusal;

    if (trial_check(&c->original, o, &refusal) < 0) {
        (void)printf("it will not start yet: %s\n", refusal.text);
    } else {
        (void)puts(next_step(c, o));
    }
}
