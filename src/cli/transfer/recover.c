/* `raftexample recover` creates a new cluster from the data of one member of
 * the old cluster (src/backup/offline_read.h). We keep its whole log, because
 * clients may have been told of writes that it did not know to be committed.
 *
 * If the member's files are damaged, we can often save their intact part. That
 * may lose acknowledged writes, so we only do it with --salvage. Without that
 * flag, the command fails and shows what --salvage would save. */

#include "src/cli/commands.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>
#include <uv.h>

#include "src/archive/survivor_lag.h"
#include "src/backup/data_dir.h"
#include "src/backup/new_cluster.h"
#include "src/backup/offline_read.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/new_member_flags.h"
#include "src/cli/transfer/service_dirs.h"
#include "src/cli/terminal.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"
#include "src/autopilot/directory.h"
#include "src/server/options.h"
#include "wal/wal.h"

#define READING "reading the old directory"

/* The directories of the member that we recover from. */
struct old_member {
    char *data_dir; /* the directory that contains the other two */
    char *wal_dir;
    char *snap_dir;
    uint64_t id; /* 1 if it is unknown */
};

/* --- finding the member to recover from --- */

/* Find the log directory, which is `dir` itself or a directory in `dir`. The
 * caller owns *out. */
static int find_log(const char *dir, char **out, struct errmsg *em)
{
    size_t len = strlen(dir);
    enum vfs_kind kind;
    uint64_t id = 0;
    int rc;

    if (vfs_stat(vfs_posix(), dir, &kind) == 0 && kind != VFS_DIR) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is a file: to create a member from a backup, "
                           "run raftexample restore",
                           dir);
    }
    while (len > 1 && dir[len - 1] == '/') {
        len--; /* because we append "-snap" later */
    }
    if (vfs_exists(vfs_posix(), dir) && wal_exists(vfs_posix(), dir)) {
        *out = xasprintf("%.*s", (int)len, dir);
        return 0;
    }
    rc = data_dir_find(vfs_posix(), dir, &id, em);
    if (rc == ERR_INVALID) {
        return errmsg_text(em, rc,
                           "%s has several members: name the one to use, "
                           "such as %s/raftexample-%" PRIu64,
                           dir, dir, id);
    }
    if (rc == 0 && id == 0) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "%s has no data of a member: use a directory that "
                           "contains raftexample-N",
                           dir);
    }
    *out = rc < 0 ? nullptr : xasprintf("%s/raftexample-%" PRIu64, dir, id);
    return rc;
}

/* Find the member in `dir`. After success, call release_member. */
static int find_member(const char *dir, struct old_member *out,
                       struct errmsg *em)
{
    bool is_snap;
    int rc = find_log(dir, &out->wal_dir, em);

    if (rc < 0) {
        return rc;
    }
    const char *slash = strrchr(out->wal_dir, '/');
    const char *name = slash != nullptr ? slash + 1 : out->wal_dir;

    out->id = max_u64(options_dir_id(name, &is_snap), 1);
    out->snap_dir = xasprintf("%s-snap", out->wal_dir);
    out->data_dir = vfs_parent(out->wal_dir);
    return 0;
}

static void release_member(struct old_member *old)
{
    xfree(old->data_dir);
    xfree(old->wal_dir);
    xfree(old->snap_dir);
}

/* --- reports --- */

/* Append the time of the last write. If `archive` is not NULL, also say how the
 * state compares with that archive. */
static void put_age(const struct offline_state *s, const char *archive,
                    const struct age_keys *keys, struct buf *out)
{
    struct last_write last = {kvstore_revision(s->store), s->written_at};
    struct archived_end archived = {};

    if (archive != nullptr) {
        survivor_find_archived(vfs_posix(), archive, keys, &s->identity,
                               &archived);
    }
    survivor_describe(last, time(nullptr), archive, keys, &archived, out);
    buf_append_str(out, "\n");
}

/* Point out that we keep entries whose writes may never have been confirmed. */
static void note_uncommitted(const struct offline_state *s)
{
    if (s->n_uncommitted > 0) {
        (void)fputs("raftexample recover: the new member also has the last "
                    "entries of the old log, which may not have been "
                    "committed\n",
                    stderr);
    }
}

/* --- showing the progress of reading --- */

/* The node's code for logs and snapshots reads large files, but has no meter of
 * its own. So we give it a file system that counts the bytes. We replace only
 * `open`, and wrap the files that it returns. They are read-only, so they need
 * no functions that write. */

struct metered_reads {
    struct vfs fs; /* pass this to the code that reads */
    struct vfs_ops ops;
    const char *what;
    uint64_t n_bytes; /* read so far */
};

struct metered_file {
    struct vfs_file base;
    struct vfs_file *real; /* owned */
    struct metered_reads *reads;
};

static struct metered_file *metered_of(struct vfs_file *f)
{
    return container_of(f, struct metered_file, base);
}

static int close_file(struct vfs_file *f)
{
    int rc = vfs_close(metered_of(f)->real);

    xfree(metered_of(f));
    return rc;
}

static int64_t read_file(struct vfs_file *f, void *p, size_t len, uint64_t off)
{
    struct metered_reads *m = metered_of(f)->reads;
    int64_t n = vfs_pread(metered_of(f)->real, p, len, off);

    m->n_bytes += n > 0 ? (uint64_t)n : 0;
    meter_bytes(&progress_line, m->what, m->n_bytes, 0);
    return n;
}

static int64_t size_of_file(struct vfs_file *f)
{
    return vfs_size(metered_of(f)->real);
}

static bool is_locked(struct vfs_file *f)
{
    return vfs_is_locked(metered_of(f)->real);
}

static int open_file(struct vfs *fs, const char *path, int flags,
                     struct vfs_file **out)
{
    static const struct vfs_file_ops ops = {.close = close_file,
                                            .pread = read_file,
                                            .size = size_of_file,
                                            .is_locked = is_locked};
    int rc = vfs_open(vfs_posix(), path, flags, out);

    if (rc == 0 && flags == VFS_READ) {
        struct metered_file *f = xmalloc(sizeof(*f));

        *f = (struct metered_file){
            {&ops}, *out, container_of(fs, struct metered_reads, fs)};
        *out = &f->base;
    }
    return rc;
}

/* Make m->fs the real file system, but count all that is read from files that
 * are opened read-only. The progress line shows that count after `what`. Do not
 * move *m, and close the files before it goes away. */
static void metered_reads_init(struct metered_reads *m, const char *what)
{
    *m = (struct metered_reads){
        .fs.ops = &m->ops, .ops = *vfs_posix()->ops, .what = what};
    m->ops.open = open_file;
}

/* --- messages about damaged files --- */

/* We put both folders inside the old data directory. The service may not be
 * able to write anywhere else, and a directory that we create there gets the
 * right owner from its parent. */
#define SAVED_FOLDER   "salvaged"
#define DAMAGED_FOLDER "damaged"

/* Append a description of what is lost after the state `saved`, and where the
 * operator might still find it. */
static void put_loss(const struct offline_state *saved, struct buf *out)
{
    uint64_t n = saved->loss.n_entries;

    if (saved->loss.n_ambiguous > 0) {
        buf_printf(out,
                   "skipped: %" PRIu64
                   " %s of the log that could be either a commit index or a "
                   "damaged entry\n",
                   saved->loss.n_ambiguous,
                   saved->loss.n_ambiguous == 1 ? "record" : "records");
    }
    if (n == 0 && saved->loss.is_exact) {
        buf_append_str(out, "lost: nothing, because all entries that are "
                            "still needed are intact\n");
        return;
    }
    if (n == 0) {
        buf_append_str(out, "lost: all later writes, if there were any");
    } else {
        buf_printf(out,
                   "lost: all later writes, which are in %s%" PRIu64
                   " %s of the log",
                   saved->loss.is_exact ? "" : "at least ", n,
                   n == 1 ? "entry" : "entries");
    }
    if (!saved->loss.is_exact) {
        buf_append_str(out, ". It is not known where the log ended");
    }
    buf_append_str(out, "\na backup or an archive may have more: if it "
                        "is newer than the last write above, use "
                        "raftexample restore instead\n");
}

static void put_proposed_flags(const struct old_member *old,
                               const struct offline_state *saved,
                               struct buf *out)
{
    const char *url = roster_url(&saved->roster, old->id);
    AUTO_FREE char *cluster =
        xasprintf("%" PRIu64 "=%s", old->id, url != nullptr ? url : "PEER-URL");
    AUTO_FREE char *dir = vfs_join(old->data_dir, SAVED_FOLDER);

    buf_printf(out, " --id %" PRIu64 " --cluster", old->id);
    text_put_shell_word(out, cluster);
    buf_append_str(out, " --data-dir");
    text_put_shell_word(out, dir);
}

/* Append the command that salvages the intact data. If the operator gave the
 * flags for a new member (`has_member`), we repeat that command with --salvage.
 * Otherwise we propose a one-node cluster, in a folder next to the damaged
 * files. */
static void put_salvage_command(const struct command_line *typed,
                                bool has_member, const struct old_member *old,
                                const struct offline_state *saved,
                                struct buf *out)
{
    buf_append_str(out, "  raftexample recover --salvage");
    if (has_member) {
        for (int i = 2; i < typed->argc; i++) {
            text_put_shell_word(out, typed->argv[i]);
        }
    } else {
        text_put_shell_word(out, typed->words[0]);
        put_proposed_flags(old, saved, out);
    }
    buf_append_str(out, "\n");
}

/* Append a shell command that swaps the old member's files for the new ones. We
 * do this only if the new member is in the folder that put_salvage_command
 * proposes. */
static void put_exchange(const struct old_member *old, const struct options *o,
                         struct buf *out)
{
    const char *const old_dirs[] = {old->wal_dir, old->snap_dir};
    AUTO_FREE char *saved = vfs_join(old->data_dir, SAVED_FOLDER);
    AUTO_FREE char *damaged = vfs_join(old->data_dir, DAMAGED_FOLDER);

    if (o->id == old->id && strcmp(o->data_dir, saved) == 0) {
        buf_append_str(
            out,
            "to keep the settings of the old node, stop it, exchange the files "
            "with this command, and start it again:\n  mkdir");
        text_put_shell_word(out, damaged);
        buf_append_str(out, " && mv");
        for (size_t i = 0; i < ARRAY_LEN(old_dirs); i++) {
            if (vfs_exists(vfs_posix(), old_dirs[i])) {
                text_put_shell_word(out, old_dirs[i]);
            }
        }
        text_put_shell_word(out, damaged);
        buf_append_str(out, " && mv");
        text_put_shell_word(out, o->wal_dir);
        text_put_shell_word(out, o->snap_dir);
        text_put_shell_word(out, old->data_dir);
        buf_append_str(out, "\n");
    }
}

/* --- damaged files --- */

/* A read error also counts as damage, because it may come from a bad sector. */
static bool is_damage(int rc)
{
    return rc == ERR_DAMAGED || rc == -EIO;
}

/* Read the member's state, unless some of its writes are lost. Without the log,
 * we would only get the last snapshot. The caller releases *s, even after an
 * error. */
static int read_undamaged(const struct old_member *old, const struct logger *lg,
                          struct offline_state *s, struct errmsg *em)
{
    if (!wal_exists(vfs_posix(), old->wal_dir)) {
        *s = (struct offline_state){};
        return errmsg_text(em, ERR_DAMAGED,
                           "the log %s is missing: if the node had --wal-dir, "
                           "move the log from there to this path",
                           old->wal_dir);
    }
    struct metered_reads reads;

    metered_reads_init(&reads, READING);
    int rc =
        offline_read(&reads.fs, lg, old->wal_dir, old->snap_dir, true, s, em);

    progress_line_clear();
    return rc;
}

/* Read what is intact of the member's state. The caller releases *s, even after
 * an error. */
static int read_intact(const struct old_member *old, struct offline_state *s,
                       struct errmsg *em)
{
    struct metered_reads reads;

    metered_reads_init(&reads, READING);
    int rc = offline_read_intact(&reads.fs, old->wal_dir, old->snap_dir, s, em);

    progress_line_clear();
    return rc;
}

/* Print the error in `em`, and then show what --salvage would save. We clear
 * `em`, so that the caller does not print the error again. `has_member` is true
 * if the operator has given the flags for a new member. `archive` may be
 * NULL. */
static void offer_salvage(const struct command_line *l, bool has_member,
                          const char *archive, const struct old_member *old,
                          struct errmsg *em)
{
    AUTO(offline_state_release) struct offline_state s = {};
    AUTO_BUF text = {};
    struct errmsg why;

    buf_printf(&text, "raftexample recover: %s\n", em->text);
    em->text[0] = '\0';
    if (read_intact(old, &s, &why) < 0) {
        buf_printf(&text, "%s\n", why.text);
    } else {
        if (roster_size(&s.roster) > 1) {
            buf_append_str(
                &text,
                "this member was not alone. If the others still have the data, "
                "you lose nothing: with --members, it fetches the data from "
                "them, and otherwise you run raftexample member replace\n");
        }
        buf_printf(&text,
                   "the intact part has %zu keys, as of entry %" PRIu64
                   " of the log\n",
                   kvstore_len(s.store), s.index);
        put_age(&s, archive, l->keys, &text);
        put_loss(&s, &text);
        buf_append_str(&text, "to create a new cluster from the intact "
                              "part, without changing the old files:\n");
        put_salvage_command(l, has_member, old, &s, &text);
    }
    (void)fputs(buf_cstr(&text), stderr);
}

/* Call this if the command failed before reading any files. We check whether
 * the files are damaged, because that matters more to the operator than the
 * original error. If they are, we suggest --salvage and return true. */
static bool maybe_offer_salvage(const struct command_line *l,
                                const char *archive, struct errmsg *em)
{
    struct old_member old;
    struct offline_state s;
    struct errmsg why;

    if (find_member(l->words[0], &old, nullptr) < 0) {
        return false;
    }
    int rc = read_undamaged(&old, nullptr, &s, &why);

    offline_state_release(&s);
    if (is_damage(rc)) {
        *em = why;
        offer_salvage(l, false, archive, &old, em);
    }
    release_member(&old);
    return is_damage(rc);
}

/* --- creating a new member --- */

/* The caller releases *s, even after an error. */
static int read_state(const struct command_line *l, const struct options *o,
                      const struct old_member *old, struct offline_state *s,
                      struct errmsg *em)
{
    if (l->salvage) {
        return read_intact(old, s, em);
    }
    int rc = read_undamaged(old, &command_logger, s, em);

    if (is_damage(rc)) {
        offer_salvage(l, true, o->archive, old, em);
    }
    return rc;
}

static int create_member(const struct command_line *l, const struct options *o,
                         const struct old_member *old, struct offline_state *s,
                         struct errmsg *em)
{
    struct new_cluster c = {.store = s->store,
                            .index = s->index,
                            .term = s->term,
                            .lineage = &s->lineage,
                            .is_recovery = true,
                            .is_survivor = roster_size(&s->roster) > 1,
                            .meter = &progress_line};
    AUTO_BUF text = {};
    int rc;

    /* Describe the old state first, because writing the new cluster increases
     * the store's revision. */
    put_age(s, o->archive, l->keys, &text);
    if (l->salvage) {
        put_loss(s, &text);
    }
    new_cluster_set_parent(&c, &s->identity);
    rc = original_read(vfs_posix(), old->snap_dir, &s->roster, &c.original, em);
    rc = rc < 0 ? rc : service_dirs_make(l, o, em);
    if (rc == 0) {
        rc = new_cluster_write(&c, o, &command_logger, em);
        progress_line_clear();
    }
    if (rc == 0) {
        note_uncommitted(s);
        new_cluster_report(&c, o);
        put_exchange(old, o, &text);
        (void)fputs(buf_cstr(&text), stdout);
    }
    original_release(&c.original);
    return rc;
}

static int recover(const struct command_line *l, const struct options *o,
                   struct errmsg *em)
{
    struct offline_state s;
    struct old_member old;
    int rc = new_cluster_check(o, em);

    /* If the operator passed the node's own settings, the check fails because
     * the new data directory is the old one. The files may be damaged as well,
     * so we look for that. */
    if (rc < 0 && strcmp(l->words[0], o->data_dir) == 0) {
        (void)maybe_offer_salvage(l, o->archive, em);
    }
    if (rc < 0) {
        return rc;
    }
    rc = find_member(l->words[0], &old, em);
    if (rc < 0) {
        return rc;
    }
    rc = read_state(l, o, &old, &s, em);
    if (rc == 0) {
        rc = create_member(l, o, &old, &s, em);
    }
    offline_state_release(&s);
    release_member(&old);
    return rc;
}

/* --- --in-place --- */

static enum seat_recover request_of(const struct command_line *c)
{
    if (c->to.forces_changes) {
        return c->choose ? SEAT_RECOVER_CHOSEN_FORCED : SEAT_RECOVER_FORCED;
    }
    return c->choose ? SEAT_RECOVER_CHOSEN : SEAT_RECOVER_ASKED;
}

/* For --in-place, write our request into the file that the running node
 * watches. */
static int send_request(const struct command_line *c, struct vfs_file **files)
{
    char request = (char)request_of(c);

    /* The node only accepts a request while the command holds its lock. A
     * killed command may have left a request behind, so we clear the file
     * before we take the lock. */
    if (vfs_is_locked(files[SEAT_COMMAND])) {
        return ERR_LOCKED;
    }
    int rc = vfs_truncate(files[SEAT_REQUEST], 0);

    if (rc == 0) {
        rc = vfs_lock(files[SEAT_COMMAND]);
    }
    return rc < 0 ? rc : vfs_pwrite(files[SEAT_REQUEST], &request, 1, 0);
}

static int read_whole(struct vfs_file *file, struct buf *out)
{
    char piece[4096];
    int64_t n;

    buf_reset(out);
    while ((n = vfs_pread(file, piece, sizeof(piece), out->len)) > 0) {
        buf_append(out, piece, (size_t)n);
    }
    return (int)n;
}

/* Wait until the node overwrites our request with its answer, or exits. The
 * first byte of the answer is the outcome, and the rest is a message. */
static int await_answer(struct vfs_file **files, struct buf *answer)
{
    size_t last_len;
    bool is_running;
    int rc;

    /* We may read a long answer while the node is still writing it. So we keep
     * reading until its length stops changing. */
    do {
        uv_sleep(50);
        last_len = answer->len;
        is_running = vfs_is_locked(files[SEAT_LOCK]);
        rc = read_whole(files[SEAT_REQUEST], answer);
    } while (rc == 0 && is_running &&
             (answer->len <= 1 || answer->len != last_len));
    return rc;
}

/* Pass the request to the node, and print its answer. A refusal can be too long
 * for `em`, so we print it here, and leave `em` empty. */
static int request_in_place(const struct command_line *c,
                            struct vfs_file **files, struct errmsg *em)
{
    AUTO_BUF answer = {};
    int rc = send_request(c, files);

    if (rc == 0) {
        rc = await_answer(files, &answer);
    }
    const char *text = buf_cstr(&answer);

    if (rc < 0) {
        (void)errmsg_set(em, rc, "pass the request to the node in %s",
                         c->words[0]);
    } else if (answer.len <= 1) {
        rc = errmsg_text(em, ERR_INVALID,
                         "the node has ended without an answer: start it "
                         "again, and read its log");
    } else if (text[0] == SEAT_RECOVER_DONE) {
        (void)puts(text + 1);
    } else {
        (void)fprintf(stderr, "raftexample recover: %s\n", text + 1);
        em->text[0] = '\0';
        rc = ERR_INVALID;
    }
    return rc;
}

static int recover_in_place(const struct command_line *c, struct errmsg *em)
{
    const char *dir = c->words[0];
    static const char *const names[] = SEAT_FILE_NAMES;
    struct vfs_file *files[SEAT_FILES] = {nullptr};
    int rc = 0;

    for (size_t i = 0; i <= SEAT_REQUEST && rc == 0; i++) {
        AUTO_FREE char *path = vfs_join(dir, names[i]);

        rc = vfs_open(vfs_posix(), path, VFS_READ | VFS_WRITE, &files[i]);
        rc = rc < 0 ? errmsg_set(em, rc, "open %s", path) : 0;
    }
    if (rc == -ENOENT || (rc == 0 && !vfs_is_locked(files[SEAT_LOCK]))) {
        rc = errmsg_text(em, ERR_NOT_FOUND,
                         "no node with --members runs in %s: start it with "
                         "this --data-dir, and repeat the command, because the "
                         "node must compare its data with the others",
                         dir);
    }
    rc = rc < 0 ? rc : request_in_place(c, files, em);
    for (size_t i = 0; i < SEAT_FILES; i++) {
        (void)vfs_close(files[i]);
    }
    return rc;
}

/* --- the command --- */

int recover_run(const struct command_line *c, struct errmsg *em)
{
    bool has_member_flags = c->member_argc > 1;
    int rc;

    if (c->in_place ? has_member_flags : c->to.forces_changes || c->choose) {
        return errmsg_text(
            em, ERR_USAGE,
            "use either --in-place, with or without --force and --choose, or "
            "the flags of a new member");
    }
    /* --in-place overwrites the old files. We must not do that to damaged
     * files, because they may hold the only copy of the writes that --salvage
     * drops. */
    if (c->in_place && c->salvage) {
        (void)errmsg_text(em, ERR_USAGE,
                          "--salvage never changes the old files, so it does "
                          "not work with --in-place");
        return maybe_offer_salvage(c, nullptr, em) ? ERR_DAMAGED : ERR_USAGE;
    }
    if (c->in_place) {
        rc = recover_in_place(c, em);
        return rc < 0 && maybe_offer_salvage(c, nullptr, em) ? ERR_DAMAGED : rc;
    }
    /* A node with damaged files tells the operator to run this command without
     * any flags. So if the flags are missing, we check for damage before we
     * report a usage error. */
    rc = new_member_create(c, recover, em);
    return rc == ERR_USAGE && !has_member_flags &&
                   maybe_offer_salvage(c, nullptr, em)
               ? ERR_DAMAGED
               : rc;
}
