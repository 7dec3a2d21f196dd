/* Tells archives and backups apart (see data_source.h). A directory is an
 * archive, and a single file is a backup. The exception is a file inside an
 * archive. Users name such a file to select the history that it belongs to. */

#include "src/cli/common/data_source.h"

#include <errno.h>
#include <inttypes.h>

#include "src/archive/survivor_lag.h"
#include "src/base/alloc.h"
#include "src/cli/command_line.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/terminal.h"
#include "src/kv/kvstore.h"
#include "src/os/vfs.h"

/* --- archive or backup? --- */

/* Return 1 if `url` names a single non-empty object in a bucket, 0 if it does
 * not, or a negative error. */
static int find_object(const char *url, struct errmsg *em)
{
    struct objstore *d = nullptr;
    struct vfs_file *file = nullptr;
    const char *name;
    int rc = objstore_open_parent(url, &d, &name, em);

    if (rc == 0 && name[0] != '\0') {
        rc = objstore_read(d, name, &file, em);
        rc = rc < 0 ? rc : vfs_size(file) > 0;
    }
    (void)vfs_close(file);
    objstore_close(d);
    return rc == -ENOENT ? 0 : rc;
}

static bool is_restore(const struct source *s)
{
    return strcmp(s->c->command->name, "restore") == 0;
}

static bool is_backup(struct source *s)
{
    const char *from = s->query.dir;
    struct archive_file file;
    enum vfs_kind kind;

    /* An archive's base file is a complete backup, so restore accepts it as a
     * backup. That way, the file is still useful without the rest of the
     * archive. */
    if (archive_file_parse(from, &file) &&
        !(file.is_base && is_restore(s) && s->c->at == nullptr)) {
        return false;
    }
    if (objstore_is_url(from)) {
        int rc = find_object(from, &s->unread);

        /* A bucket policy may deny access to this exact name but allow the
         * files under it. So after an error, we go on to try the URL as an
         * archive. */
        s->unread_rc = rc < 0 ? rc : 0;
        return rc > 0;
    }
    if (vfs_stat(vfs_posix(), from, &kind) < 0) {
        /* The path does not exist, so our answer only decides which error
         * message the user gets. */
        return is_restore(s) || strcmp(from, "-") == 0;
    }
    return kind != VFS_DIR;
}

void source_open(struct source *s, const struct command_line *c)
{
    const char *temporary = getenv("TMPDIR");

    *s = (struct source){
        .c = c,
        .query = archive_moment_query(c),
        .scratch_dir = temporary != nullptr ? temporary : "/tmp",
    };
    s->is_backup = is_backup(s);
}

void source_close(struct source *s)
{
    archive_state_release(&s->state);
    backup_state_release(&s->backup);
}

/* --- reading --- */

static int refuse_moment(const struct source *s, struct errmsg *em)
{
    const char *flag = s->c->at != nullptr ? "--at" : "--to";

    return errmsg_text(em, ERR_INVALID,
                       "%s is not the directory of an archive, which %s needs: "
                       "a backup has only one state. To use that state, leave "
                       "out %s",
                       s->query.dir, flag, flag);
}

/* Anybody who can write to a bucket can replace an encrypted backup there with
 * an unencrypted one. So if the user has a key, we build no cluster from such a
 * file. Naming a file of an archive is how the user accepts an unencrypted one
 * (src/archive/forgery_check.c), so we let that pass. */
static int check_encrypted(const struct source *s, struct errmsg *em)
{
    const char *from = s->query.dir;
    struct archive_file file;

    if (s->c->keys == nullptr || s->backup.is_encrypted || !is_restore(s) ||
        !objstore_is_url(from) || archive_file_parse(from, &file)) {
        return 0;
    }
    (void)errmsg_text(em, 0, "%s is not encrypted, although you have a key",
                      from);
    return errmsg_add_advice(
        em, ERR_REFUSED,
        ", so anybody who can write to the bucket may have made it. If it is "
        "your own backup, download it, and restore from that "
        "file");
}

static void warn_of_backup(const struct source *s)
{
    const struct backup_state *b = &s->backup;

    if (s->c->keys != nullptr && !b->is_encrypted) {
        log_warn(&command_logger,
                 "%s is not encrypted, so --archive-key is not used",
                 s->query.dir);
    }
    if (b->file.is_unhashed) {
        log_warn(&command_logger,
                 "%s has no checksum, because it was copied from the data "
                 "directory of etcd: it is only complete if etcd was stopped "
                 "before the copy",
                 s->query.dir);
    }
    if (s->c->without_users && b->n_users > 0) {
        log_warn(&command_logger,
                 "%zu users and %zu roles of etcd were not restored: all "
                 "clients can read and write all keys",
                 b->n_users, b->n_roles);
    }
}

/* Move the backup's store into s->state, and fill in the other fields. */
static void take_backup(struct source *s)
{
    struct archive_state *state = &s->state;
    const struct cluster_identity *cluster = &s->backup.origin.cluster;

    state->store = s->backup.store;
    s->backup.store = nullptr;
    if (!kvstore_has_revisions(state->store)) {
        kvstore_begin_revisions(state->store);
    }
    state->revision = kvstore_revision(state->store);
    state->until = s->backup.file.second;
    state->dir = xstrdup(s->query.dir);
    if (s->backup.file.has_name) {
        state->original.name = xstrdup(s->backup.file.name);
    }
    if (s->backup.client_urls.len > 0) {
        state->original.client_urls = xstrdup(buf_cstr(&s->backup.client_urls));
    }
    if (cluster_identity_has_id(cluster)) {
        cluster_id_print(cluster, state->cluster);
    }
}

static int read_backup(struct source *s, struct errmsg *em)
{
    const struct command_line *c = s->c;
    const char *typed = c->at != nullptr ? c->at : c->target;
    const struct archive_moment moment = archive_moment_of(typed);
    const struct backup_query q = {
        .from = s->query.dir,
        .keys = c->keys,
        .scratch_dir = s->scratch_dir,
        .skips_users = c->without_users,
        .needs_history = s->needs_history,
        .meter = &progress_line,
    };

    if (moment.second != 0) {
        return refuse_moment(s, em);
    }
    int rc = backup_state_read(&q, &s->backup, em);

    progress_line_clear();
    rc = rc < 0 ? rc : check_encrypted(s, em);
    if (rc < 0) {
        return rc;
    }
    warn_of_backup(s);
    take_backup(s);
    if (typed != nullptr && moment.revision != s->state.revision) {
        return refuse_moment(s, em);
    }
    return 0;
}

int source_explain(const struct source *s, int rc, struct errmsg *em)
{
    if (rc == ERR_NOT_FOUND && s->unread_rc < 0 &&
        !archive_exists(vfs_posix(), s->query.dir)) {
        return errmsg_text(em, s->unread_rc, "%s", s->unread.text);
    }
    return rc;
}

int source_read(struct source *s, struct errmsg *em)
{
    if (s->is_backup) {
        return read_backup(s, em);
    }
    int rc = archive_moment_read(s->c, &s->query, &s->state, em);

    return source_explain(s, rc, em);
}

/* --- describing the state --- */

void source_describe(const struct source *s, struct buf *b)
{
    char time[TIME_TEXT_ZONE_SIZE];

    if (!s->is_backup) {
        archive_moment_describe(s->c, &s->state, b);
        return;
    }
    buf_printf(b, "revision %" PRIu64 ", from a backup of %s",
               s->state.revision,
               s->state.until == 0
                   ? "an unknown time"
                   : time_text_print_in(s->state.until, s->query.zone, time));
}

int64_t source_time(const struct source *s)
{
    if (s->query.at.second != 0) {
        return s->query.at.second;
    }
    return s->state.until != 0 ? s->state.until : s->state.second;
}

void source_put_age(const struct source *s, struct buf *b)
{
    int64_t second = source_time(s);
    char time[TIME_TEXT_ZONE_SIZE];

    if (second == 0) {
        buf_append_str(b, "the age of this state is unknown");
        return;
    }
    buf_printf(b, "this is the state as of %s, ",
               time_text_print_in(second, s->query.zone, time));
    survivor_put_age(b, s->query.now - second);
    buf_append_str(b, " ago");
}
