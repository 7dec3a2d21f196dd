/* Walks through a data directory, reads each member's log and snapshots, and
 * passes what it finds to format.c for printing (see dump.h). */

#include "src/dump/dump.h"

#include <errno.h>

#include "snap/snapshotter.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/dump/format.h"
#include "src/kv/snapshot_json.h"
#include "src/os/vfs.h"

#define NAME_PREFIX "raftexample-"
#define SNAP_DIR    "-snap"

struct dump {
    const struct dump_options *o;
    struct out out;
    /* Name of the current segment; "" if none yet. */
    char file[SEGMENT_NAME_BYTES];
    /* The valid snapshots that we have found for the current member. */
    struct entry_id *whole;
    size_t n_whole;
    /* The first damage or read error. */
    int rc;
    struct errmsg *em;
};

static void note_error(struct dump *d, int rc, const char *text)
{
    if (d->rc == 0) {
        d->rc = errmsg_text(d->em, rc, "%s", text);
    }
}

/* --- dump of the log --- */

static void on_segment(void *ctx, struct segment_name name, uint64_t size)
{
    struct dump *d = ctx;

    segment_name_format(name, d->file);
    format_segment(&d->out, d->file, size);
}

static void on_record(void *ctx, uint64_t off, const struct record *rec,
                      enum record_fit crc)
{
    struct dump *d = ctx;

    format_record(&d->out, off, rec, crc);
}

/* Return whether we stopped reading only because a running node is changing the
 * log. It may be appending to the last segment, or may have deleted an old
 * one. */
static bool is_being_written(const struct dump *d, const char *dir,
                             const struct recovery *rec, int rc)
{
    const struct segment_list *l = &rec->segments;
    char last[SEGMENT_NAME_BYTES];

    if (l->len == 0 || !recovery_is_in_use(d->o->fs, dir)) {
        return false;
    }
    segment_name_format(l->items[l->len - 1], last);
    return rc == -ENOENT || strcmp(d->file, last) == 0;
}

/* Print where and why we stopped reading the log. Returns `rc`, or 0 if the
 * cause was a running node changing the log. */
static int print_end(struct dump *d, const char *dir,
                     const struct recovery *rec, int rc,
                     const struct errmsg *em)
{
    struct dump_end end = {
        .file = d->file[0] != '\0' ? d->file : nullptr,
        .offset = rec->tail_offset,
        .state = DUMP_END_CLEAN,
    };

    if ((rc < 0 || rec->torn) && is_being_written(d, dir, rec, rc)) {
        end.state = DUMP_END_WRITING;
        rc = 0;
    } else if (rc < 0) {
        end.state = DUMP_END_DAMAGED;
        end.why = em->text;
        note_error(d, rc, em->text);
    } else if (rec->torn) {
        end.state = DUMP_END_TORN;
        end.why = rec->why;
        end.bytes = rec->torn_bytes;
        end.records = rec->torn_records;
    }
    format_end(&d->out, &end);
    return rc;
}

/* Print the log in `dir`. *rec receives what could be read, and must be
 * released by the caller. */
static int dump_wal(struct dump *d, const char *dir, struct recovery *rec)
{
    struct wal_options wo = {.fs = d->o->fs, .dir = dir};
    struct recovery_watch watch = {d, on_segment, on_record};
    struct errmsg em = {{0}};
    int rc;

    d->file[0] = '\0';
    rc = recovery_inspect(&wo, &watch, rec, &em);
    rc = print_end(d, dir, rec, rc, &em);
    if (rec->sync_mark.exists) {
        format_sync_mark(&d->out, &rec->sync_mark);
    }
    if (d->file[0] != '\0') {
        format_log(&d->out, &rec->replay);
    }
    return rc;
}

/* --- dump of snapshots --- */

static int count_pair(void *arg, struct bytes key, struct bytes value)
{
    uint64_t *n = arg;

    (void)key;
    (void)value;
    (*n)++;
    return 0;
}

static int on_pair(void *arg, struct bytes key, struct bytes value)
{
    struct dump *d = arg;

    format_pair(&d->out, key, value);
    return 0;
}

static int read_pairs(const struct raft_snapshot *snap,
                      snapshot_json_pair_cb *cb, void *arg, struct errmsg *em)
{
    struct raft_snapshot_reader reader = {.snap = snap};

    return snapshot_json_read(raft_snapshot_read, &reader, cb, arg, em);
}

/* Load a snapshot into s->store in the same way as a node does. */
static int read_store(struct dump_snapshot *s, struct errmsg *em)
{
    const struct raft_snapshot *snap = s->snap;
    struct raft_snapshot_reader data = {.snap = snap};
    struct raft_snapshot_reader preface = {.snap = snap, .is_of_preface = true};
    struct kv_content *content = kv_content_new(s->store);
    int rc = kv_content_read_from(content, raft_snapshot_read, &data, em);

    if (rc == 0) {
        rc = kv_content_read_lease_table(
            content, raft_snapshot_preface_len(snap), snap->term,
            raft_snapshot_read, &preface, em);
    }
    if (rc < 0) {
        kv_content_free(content);
        return rc;
    }
    kvstore_adopt(s->store, content);
    kvstore_load_lease_records(
        s->store, (struct bytes){snap->leases, snap->leases_len}, snap->term);
    s->keys = kvstore_len(s->store);
    return 0;
}

static bool on_lease(void *arg, const struct kv_lease *lease)
{
    struct dump *d = arg;

    format_lease(&d->out, lease);
    return true;
}

static bool on_key(void *arg, const struct kv_pair *pair)
{
    struct dump *d = arg;

    format_key(&d->out, pair);
    return true;
}

static void print_store(struct dump *d, struct kvstore *store)
{
    uint64_t at = kvstore_place_of(store, kvstore_compacted(store));
    struct bytes after = {};
    struct kv_change change;

    kvstore_each_lease(store, on_lease, d);
    (void)kvstore_list(store, (struct bytes){}, &after, kvstore_revision(store),
                       SIZE_MAX, on_key, d);
    for (; at < kvstore_end_place(store); at++) {
        kvstore_change_at(store, at, &change);
        format_change(&d->out, &change);
    }
}

/* Read the whole snapshot before we print any of it, so that we never print
 * part of a damaged one. */
static int read_content(struct dump_snapshot *s, struct errmsg *em)
{
    if (s->is_notice) {
        return 0;
    }
    return s->store != nullptr ? read_store(s, em)
                               : read_pairs(s->snap, count_pair, &s->keys, em);
}

/* Print a snapshot file and, if it is valid, its content. */
static void print_snapshot(struct dump *d, struct dump_snapshot *s)
{
    struct errmsg em = {{0}};

    if (s->snap != nullptr && read_content(s, &em) < 0) {
        s->snap = nullptr;
        s->why = em.text;
    }
    format_snapshot(&d->out, s);
    if (s->snap == nullptr) {
        note_error(d, ERR_DAMAGED, s->why);
        return;
    }
    if (s->is_notice) {
        return;
    }
    d->whole = xrealloc_array(d->whole, d->n_whole + 1, sizeof(*d->whole));
    d->whole[d->n_whole++] = raft_snapshot_id(s->snap);
    if (s->store != nullptr) {
        print_store(d, s->store);
        return;
    }
    int rc = read_pairs(s->snap, on_pair, d, &em);
    if (rc < 0) {
        note_error(d, rc, em.text);
    }
}

static void dump_snapshot_file(struct dump *d, const char *dir,
                               const char *name)
{
    struct dump_snapshot s = {.file = name};
    struct raft_snapshot *snap = nullptr;
    struct errmsg em = {{0}};
    struct entry_id id;
    struct raft_file *file = nullptr;
    uint64_t size = 0;
    char *path;
    int rc;

    if (!snapshot_name_parse(name, &id)) {
        return;
    }
    path = vfs_join(dir, name);
    rc = snapshot_file_open(d->o->fs, path, &file, &size, &em);
    if (rc == ERR_NO_SNAPSHOT) {
        xfree(path); /* a running node has deleted the file */
        return;
    }
    s.size = size;
    if (rc == 0) {
        rc = snapshot_file_check(&file, size, id, &snap, &s.why, &em);
    }
    if (rc != 0 && rc != ERR_DAMAGED) {
        s.why = em.text;
    }
    if (rc == 0) {
        s.snap = snap;
        s.is_notice = !text_ends_in(name, snapshot_suffix(snap));
        s.store = text_ends_in(name, ".snap2") ? kvstore_new(0) : nullptr;
    }
    print_snapshot(d, &s);
    kvstore_free(s.store);
    raft_snapshot_unref(snap);
    if (file != nullptr) {
        file->ops->close(file);
    }
    xfree(path);
}

static void dump_snapshots(struct dump *d, const char *dir)
{
    struct vfs_names names;
    struct errmsg em = {{0}};
    int rc = vfs_list_sorted(d->o->fs, dir, &names);

    if (rc < 0) {
        errmsg_set(&em, rc, "list %s", dir);
        note_error(d, rc, em.text);
        return;
    }
    for (size_t i = 0; i < names.n; i++) {
        dump_snapshot_file(d, dir, names.names[i]);
    }
    vfs_names_release(&names);
}

/* --- dump of one member --- */

/* A wal_load_snapshot_cb that loads nothing. It returns 0 if we have seen a
 * valid file for this snapshot, and otherwise ERR_NO_SNAPSHOT. */
static int find_whole(void *ctx, struct entry_id id, struct raft_snapshot **out,
                      struct errmsg *)
{
    const struct dump *d = ctx;

    (void)out;
    for (size_t i = 0; i < d->n_whole; i++) {
        if (entry_id_equal(d->whole[i], id)) {
            return 0;
        }
    }
    return ERR_NO_SNAPSHOT;
}

static void print_start(struct dump *d, const struct replay *log)
{
    struct raft_snapshot *none;
    struct entry_id start;
    int rc = replay_choose_start(log, find_whole, d, &none, &start, nullptr);

    ASSERT(rc == 0);
    format_start(&d->out, start.index >= log->base.index ? &start : nullptr);
}

/* Dump one member, given its log and snapshot directories. Pass NULL for a
 * directory that does not exist. */
static void dump_member(struct dump *d, const char *wal, const char *snap)
{
    AUTO(recovery_release) struct recovery rec = {};
    int rc = ERR_WAL_NOT_FOUND;

    format_member(&d->out, wal, snap);
    if (wal != nullptr) {
        rc = dump_wal(d, wal, &rec);
    }
    d->n_whole = 0;
    if (snap != nullptr) {
        dump_snapshots(d, snap);
    }
    if (rc == 0) {
        print_start(d, &rec.replay);
    }
}

/* --- finding the members in a directory --- */

/* Dump the member whose log directory is `wal`, which may be missing. */
static void dump_pair_of_dirs(struct dump *d, const char *wal)
{
    AUTO_FREE char *snap = xasprintf("%s" SNAP_DIR, wal);

    dump_member(d, vfs_exists(d->o->fs, wal) ? wal : nullptr,
                vfs_exists(d->o->fs, snap) ? snap : nullptr);
}

/* Return whether the first `len` bytes of `name` have the form "raftexample-N",
 * like a member's log directory. */
static bool is_member_name(const char *name, size_t len)
{
    size_t skip = strlen(NAME_PREFIX);

    return len > skip && memcmp(name, NAME_PREFIX, skip) == 0 &&
           strspn(name + skip, "0123456789") == len - skip;
}

/* Dump all members in a data directory, and return how many there are. We also
 * include a member that has only a snapshot directory. */
static size_t dump_all(struct dump *d, const char *dir,
                       const struct vfs_names *names)
{
    size_t suffix = strlen(SNAP_DIR);
    size_t n = 0;

    for (size_t i = 0; i < names->n; i++) {
        const char *name = names->names[i];
        size_t len = strlen(name);
        bool snap = text_ends_in(name, SNAP_DIR);
        char *path;

        len -= snap ? suffix : 0;
        if (!is_member_name(name, len)) {
            continue;
        }
        path = xasprintf("%s/%.*s", dir, (int)len, name);
        if (!snap || !vfs_exists(d->o->fs, path)) {
            dump_pair_of_dirs(d, path);
            n++;
        }
        xfree(path);
    }
    return n;
}

static int dump_path(struct dump *d, const char *path)
{
    struct vfs_names names;
    bool has_wal = false;
    bool has_snap = false;
    const char *base = strrchr(path, '/');
    int rc = vfs_list_sorted(d->o->fs, path, &names);

    if (rc < 0) {
        return errmsg_set(d->em, rc, "list %s", path);
    }
    base = base == nullptr ? path : base + 1;
    for (size_t i = 0; i < names.n; i++) {
        struct entry_id id;

        has_wal |= text_ends_in(names.names[i], SEGMENT_SUFFIX);
        has_snap |= snapshot_name_parse(names.names[i], &id);
    }
    if (has_wal || is_member_name(base, strlen(base))) {
        dump_pair_of_dirs(d, path);
    } else if (has_snap || text_ends_in(path, SNAP_DIR)) {
        dump_member(d, nullptr, path);
    } else if (dump_all(d, path, &names) == 0) {
        rc = errmsg_text(d->em, ERR_NOT_FOUND,
                         "%s has no log, no snapshots and no directory " //
                         NAME_PREFIX "N: use the --data-dir of a member",
                         path);
    }
    vfs_names_release(&names);
    return rc < 0 ? rc : d->rc;
}

int dump_run(const struct dump_options *o, struct errmsg *em)
{
    struct dump d = {
        .o = o,
        .out = {.to = o},
        .em = em,
    };
    size_t len = strlen(o->path);
    AUTO_FREE char *path = nullptr;
    int rc;

    while (len > 1 && o->path[len - 1] == '/') {
        /* Strip trailing slashes, because we will append "-snap" to the
         * path. */
        len--;
    }
    path = xasprintf("%.*s", (int)len, o->path);
    rc = dump_path(&d, path);
    buf_release(&d.out.line);
    xfree(d.whole);
    return rc;
}

const char dump_usage[] =
    "usage: raftexample-dump [--json] DIR\n"
    "\n"
    "Prints the log and the snapshots in DIR: a data directory with\n"
    "raftexample-N/ and raftexample-N-snap/, or one of these two directories.\n"
    "Writes and locks nothing, so a node may be using DIR. A damaged log is\n"
    "printed up to the damage.\n"
    "\n"
    "  --json           print one JSON object per line; its \"kind\" is one "
    "of:\n"
    "      member       paths of \"wal\" and \"snap\", null if missing\n"
    "      segment      \"file\", \"size\"\n"
    "      record       \"offset\", \"size\", \"crc\" in hexadecimal,\n"
    "                   \"crc_state\" (ok, wrong, group_wrong, or taken:\n"
    "                   not checked, because the segment before was deleted),\n"
    "                   \"record\" (crc, metadata, entry, state, snapshot)\n"
    "                   and its content\n"
    "      end          where reading ended: \"file\", \"offset\", \"state\"\n"
    "                   (clean, writing, torn, damaged), \"why\"\n"
    "      witness      how far the log was synced, by its file lock: "
    "\"file\",\n"
    "                   \"offset\", \"last_index\", \"commit\"\n"
    "      hard_state   last state of the log: \"term\", \"vote\", \"commit\"\n"
    "      log          the entries that are valid: those after "
    "\"base_index\",\n"
    "                   up to \"last_index\"\n"
    "      entry        each valid entry: \"index\", \"term\", \"type\" "
    "(empty,\n"
    "                   put, conf_change, conf_change_v2, unknown; from\n"
    "                   level 3 on also txn, lease_grant, lease_revoke,\n"
    "                   compaction, level, restored, max_data, auth,\n"
    "                   alarm), payload\n"
    "      marker       a usable snapshot marker of the log\n"
    "      snapshot     \"file\", \"state\" (ok, damaged, notice: the "
    "content\n"
    "                   is in the .snap2 of this name), \"index\", "
    "\"term\",\n"
    "                   members, \"keys\"; from level 3 on \"revision\",\n"
    "                   \"compacted\", \"leases\"\n"
    "      pair         each \"key\" and \"value\" of the snapshot; from\n"
    "                   level 3 on these three instead:\n"
    "      lease        \"lease\" in hexadecimal, \"ttl\" in seconds, and\n"
    "                   \"left_ms\" if a leader has logged its remaining time\n"
    "      key          \"key\", \"value\", \"revision\", \"created\",\n"
    "                   \"version\", and \"lease\" if it has one\n"
    "      change       each one since the last compaction: \"change\" (put,\n"
    "                   delete), and the key as it was then\n"
    "      start        where a node would start: \"index\" 0 is the\n"
    "                   beginning, null means that it could not start\n"
    "  --version, --help\n"
    "\n"
    "In JSON, bytes that are not UTF-8 are in hexadecimal, in \"value_hex\"\n"
    "instead of \"value\"; in txn, key and change they are in base64, in\n"
    "\"value_base64\". A snapshot and a conf_change have \"level\" and "
    "\"cluster\"\n"
    "if they contain the identity of the cluster, and \"names\" for the names "
    "of\n"
    "members and their client URLs.\n"
    "\n"
    "The exit status is 0, also if a crash has torn the end of the log, 1 if\n"
    "a file is damaged or cannot be read, and 2 if the arguments are "
    "invalid.\n";
