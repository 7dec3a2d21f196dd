/* Reads, checks and writes the file `member`, which says who owns a data
 * directory (see dir_owner.h). */

#include "src/node/storage/dir_owner.h"

#include <errno.h>
#include <inttypes.h>

#include "proto/command.h"
#include "proto/peer_hello.h"
#include "src/base/alloc.h"
#include "src/base/crc32c.h"
#include "src/base/endian.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/node/storage/note_files.h"
#include "src/node/storage/persist_state.h"
#include "src/os/vfs.h"

#define FILE_NAME "member"

/* The feature level that this release uses by default. */
#define ORIGIN 3

/* The second line starts at offset LINE. It holds the feature level, the ids in
 * hexadecimal, and finally a CRC-32C of those fields. */
#define LINE       2
#define ID_DIGITS  16
#define TEXT_BYTES (LINE + 2 + 4 * ID_DIGITS + 3 + 8 + 1)

/* --- reading and writing the file --- */

static void print_owner(const struct owner *o, char out[TEXT_BYTES + 1])
{
    char cluster[CLUSTER_ID_TEXT_SIZE];
    int n;

    cluster_id_print(&o->cluster, cluster);
    n = snprintf(out, TEXT_BYTES + 1,
                 "%" PRIu64 "\n%" PRIu64 " %016" PRIx64 " %016" PRIx64 " %s ",
                 o->origin % 10, o->cluster.level % 10, o->id, o->cluster_id,
                 cluster);
    n += snprintf(out + n, (size_t)(TEXT_BYTES + 1 - n), "%08" PRIx32 "\n",
                  crc32c(0, out + LINE, (size_t)n - LINE));
    ASSERT(n == TEXT_BYTES);
}

static uint64_t parse_digit(char c)
{
    return c >= '0' && c <= '9' ? (uint64_t)(c - '0') : 0;
}

static uint64_t parse_id(const char *text)
{
    uint64_t id = 0;

    (void)text_get_hex((struct bytes){(const uint8_t *)text, ID_DIGITS}, &id);
    return id;
}

static struct owner parse_owner(const char text[TEXT_BYTES + 1])
{
    const char *ids = text + LINE + 2;
    const char *cluster = ids + (size_t)2 * (ID_DIGITS + 1);
    struct owner o = {
        .origin = parse_digit(text[0]),
        .id = parse_id(ids),
        .cluster_id = parse_id(ids + ID_DIGITS + 1),
        .cluster.level = parse_digit(text[LINE]),
    };
    char same[TEXT_BYTES + 1];

    put_be(o.cluster.id, parse_id(cluster), 8);
    put_be(o.cluster.id + 8, parse_id(cluster + ID_DIGITS), 8);
    print_owner(&o, same);
    return strcmp(text, same) == 0 ? o : (struct owner){.origin = o.origin};
}

struct owner owner_read(struct vfs *fs, const char *dir)
{
    char *path = vfs_join(dir, FILE_NAME);
    char text[TEXT_BYTES + 1];
    int rc = note_read_text(fs, path, text, sizeof(text));

    /* Try once more, so that a temporary read error does not hide the owner. If
     * that fails too, we treat the file as damaged. */
    if (rc < 0 && rc != -ENOENT) {
        (void)note_read_text(fs, path, text, sizeof(text));
    }
    xfree(path);
    return parse_owner(text);
}

/* Write the file `member` in `dir`, unless it is already up to date. */
static int write_owner(struct vfs *fs, const char *dir, const struct owner *o,
                       bool may_create, struct errmsg *em)
{
    AUTO_FREE char *path = vfs_join(dir, FILE_NAME);
    char old[TEXT_BYTES + 1];
    char text[TEXT_BYTES + 1];
    int rc = note_read_text(fs, path, old, sizeof(old));
    bool is_new = rc < 0;

    print_owner(o, text);
    rc = strcmp(text, old) == 0 ? 0
                                : note_write_text(fs, path, text, may_create);
    if (rc == 0 && is_new) {
        rc = vfs_sync_dir(fs, dir);
    }
    if (rc < 0) {
        errmsg_set(em, rc, "write %s", path);
    }
    return rc;
}

/* Write st->owner to both directories. If the cluster id has changed, we first
 * erase the old id in the log directory. That way, a crash never leaves two
 * different ids behind.
 *
 * We create the file in the log directory only at startup. Later on, an
 * operator may have moved the log and put another directory in its place. */
static int write_both(struct persist *st, bool is_start, struct errmsg *em)
{
    const struct snapshotter *s = &st->snapshotter;
    const char *log_dir = wal_dir(st->wal);
    struct owner old = owner_read(s->fs, log_dir);
    int rc = 0;

    if (cluster_identity_has_id(&old.cluster) &&
        !cluster_identity_same_id(&old.cluster, &st->owner.cluster)) {
        old.cluster = (struct cluster_identity){};
        rc = write_owner(s->fs, log_dir, &old, false, em);
    }
    rc = rc < 0 ? rc : write_owner(s->fs, s->dir, &st->owner, true, em);
    return rc < 0 ? rc : write_owner(s->fs, log_dir, &st->owner, is_start, em);
}

/* --- checking the owner --- */

/* Return ERR_INVALID if the directory belongs to another member or cluster. */
static int check_directory(const char *dir, const struct owner *is,
                           const struct persist_options *o, struct errmsg *em)
{
    if (is->id != 0 && o->id != 0 && is->id != o->id) {
        return errmsg_text(em, ERR_INVALID,
                           "%s has the data of member %" PRIu64
                           ", but this is member %" PRIu64,
                           dir, is->id, o->id);
    }
    if (is->cluster_id != 0 && o->cluster_id != 0 &&
        is->cluster_id != o->cluster_id) {
        return errmsg_text(em, ERR_INVALID,
                           "%s has the data of cluster %" PRIx64
                           ", but this member is of cluster %" PRIx64,
                           dir, is->cluster_id, o->cluster_id);
    }
    return 0;
}

/* Check that the log and the snapshots belong together. We return ERR_INVALID
 * if they are from different clusters, or if the snapshot directory is empty
 * although the log names a cluster. Without this check, a new member could
 * start with another cluster's log. */
static int compare_clusters(const struct persist_options *o,
                            const struct owner *log, const struct owner *snaps,
                            struct errmsg *em)
{
    char log_id[CLUSTER_ID_TEXT_SIZE];
    char snaps_id[CLUSTER_ID_TEXT_SIZE];

    if (!cluster_identity_has_id(&log->cluster)) {
        return 0;
    }
    cluster_id_print(&log->cluster, log_id);
    if (!persist_is_used(o->fs, o->snap_dir)) {
        return errmsg_text(
            em, ERR_INVALID,
            "%s has the log of cluster %s, but its snapshots are "
            "missing in %s",
            o->wal_dir, log_id, o->snap_dir);
    }
    if (!cluster_identity_has_id(&snaps->cluster) ||
        cluster_identity_same_id(&log->cluster, &snaps->cluster)) {
        return 0;
    }
    cluster_id_print(&snaps->cluster, snaps_id);
    return errmsg_text(em, ERR_INVALID,
                       "%s has the log of cluster %s, but %s has the snapshots "
                       "of cluster %s",
                       o->wal_dir, log_id, o->snap_dir, snaps_id);
}

/* Return whether the cluster's feature level is low enough that one member may
 * run on a copy of another member's data. */
static bool may_be_copied(const struct owner *log, const struct owner *snaps)
{
    uint64_t level = max_u64(log->cluster.level, snaps->cluster.level);

    return level > 0 && level < CLUSTER_LEVEL_COMMANDS;
}

int owner_check(const struct persist_options *o, struct errmsg *em)
{
    struct owner log = owner_read(o->fs, o->wal_dir);
    struct owner snaps = owner_read(o->fs, o->snap_dir);
    struct errmsg why = {{0}};
    int rc = check_directory(o->wal_dir, &log, o, &why);

    rc = rc < 0 ? rc : check_directory(o->snap_dir, &snaps, o, &why);
    rc = rc < 0 ? rc : compare_clusters(o, &log, &snaps, &why);
    if (rc == 0) {
        return 0;
    }
    if (may_be_copied(&log, &snaps)) {
        log_warn(o->lg, "%s: this member continues with the copy", why.text);
        return 0;
    }
    (void)errmsg_text(em, rc, "%s", why.text);
    return advise(&o->advisor, SITUATION_OTHER_OWNER, rc, em);
}

/* --- recording the owner --- */

/* Update the cluster's level and id in `c` from a log entry. We accept an id
 * only from a committed entry. */
static void add_entry(struct cluster_identity *c, const struct raft_entry *e,
                      bool is_committed)
{
    struct cluster_identity in = {};

    if (e->type == RAFT_ENTRY_NORMAL) {
        in.level = command_level(raft_entry_data(e));
    } else {
        in = conf_change_identity(raft_entry_data(e));
    }
    if (is_committed && cluster_identity_has_id(&in)) {
        memcpy(c->id, in.id, sizeof(c->id));
    }
    c->level = max_u64(max_u64(c->level, in.level), 1);
}

/* Find the cluster's id and feature level in the snapshot and the entries that
 * we read from disk. Either may be missing. */
static struct cluster_identity
recovered_cluster(const struct raftnode_recovered *found)
{
    struct cluster_identity c = {};

    if (found->snapshot != nullptr) {
        c = found->snapshot->identity;
        c.level = max_u64(c.level, 1);
    }
    for (size_t i = 0; i < found->entries.len; i++) {
        const struct raft_entry *e = found->entries.items[i];

        add_entry(&c, e, e->index <= found->hard_state.commit);
    }
    return c;
}

int owner_record(struct persist *st, const struct persist_options *o,
                 struct raftnode_recovered *found, struct errmsg *em)
{
    struct owner log = owner_read(o->fs, o->wal_dir);
    struct owner snaps = owner_read(o->fs, o->snap_dir);
    uint64_t origin = max_u64(log.origin, snaps.origin);
    struct errmsg why = {{0}};
    int rc;

    st->owner = (struct owner){
        .origin = found->is_new && origin == 0 ? ORIGIN : origin,
        .id = o->id == 0 ? snaps.id : o->id,
        .cluster_id = o->cluster_id == 0 ? snaps.cluster_id : o->cluster_id,
        .cluster = recovered_cluster(found),
    };
    if (found->is_new && o->level < CLUSTER_LEVEL_COMMANDS) {
        st->owner.cluster.level = o->level;
    } else if (!found->is_new && !cluster_identity_has_id(&st->owner.cluster)) {
        memcpy(st->owner.cluster.id, snaps.cluster.id, CLUSTER_ID_SIZE);
    }
    found->origin = st->owner.origin;
    rc = write_both(st, true, &why);
    /* An existing node can start without updating the file, for example if its
     * disk is full. */
    if (rc < 0 && !found->is_new) {
        log_warn(st->lg, "%s", why.text);
        return 0;
    }
    return rc < 0 ? errmsg_text(em, rc, "%s", why.text) : 0;
}

void owner_record_cluster(struct persist *st, const struct cluster_identity *c)
{
    struct cluster_identity before = st->owner.cluster;
    struct cluster_identity now = *c;

    /* A snapshot from a cluster at level 1 may not record its level. */
    now.level = max_u64(now.level, 1);
    if (now.level == before.level && cluster_identity_same_id(&now, &before)) {
        return;
    }
    st->owner.cluster = now;
    if (write_both(st, false, nullptr) < 0) {
        st->owner.cluster = before;
    }
}
