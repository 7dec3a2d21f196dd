/* `raftexample restore` creates a member of a new cluster. It takes the data
 * from a backup, or from an archive at a given time or revision. With
 * --etcd-snapshot, it writes that data to a snapshot file for etcd instead. */

#include <inttypes.h>
#include <time.h>
#include <uv.h>

#include "src/archive/last_users.h"
#include "src/backup/etcd_snapshot.h"
#include "src/backup/new_cluster.h"
#include "src/backup/etcd_restore.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/common/data_source.h"
#include "src/cli/transfer/new_member_flags.h"
#include "src/cli/transfer/service_dirs.h"
#include "src/cli/local_time.h"
#include "src/cli/terminal.h"
#include "src/kv/users.h"
#include "src/modules/tls/secret.h"
#include "src/os/vfs.h"

/* --- reading the state --- */

/* What an archive shows of the logins and rights that were removed later. */
struct removals {
    struct buf list; /* those that we leave out */
    bool is_unsure;  /* there may be more, for the reason in `why` */
    struct errmsg why;
};

static void removals_release(struct removals *r)
{
    buf_release(&r->list);
}

/* Like source_read, but an error has advice for a directory of another kind. */
static int read_source(struct source *s, struct errmsg *em)
{
    const char *from = s->query.dir;
    enum vfs_kind kind;
    int rc = source_read(s, em);

    if (rc < 0 && vfs_stat(vfs_posix(), from, &kind) == 0 && kind == VFS_DIR &&
        !archive_exists(vfs_posix(), from)) {
        const struct errmsg why = *em;

        return errmsg_text(em, rc,
                           "%s. If the directory has backups, name one. If "
                           "it has the data of a stopped member, run "
                           "raftexample recover",
                           why.text);
    }
    return rc;
}

/* A cluster whose nodes have a dropped secret trusts it again, because the
 * operator may have dropped it too early (src/modules/auth/secret_record.h). At
 * a restore, it is more likely a file from old settings, and the secret may
 * have leaked. So we refuse the file at `path` if it has such a line. If we
 * cannot read the file, the operator has yet to install it. */
static int check_secret(const struct source *s, const struct last_users *last,
                        const char *path, struct errmsg *em)
{
    const struct users *u = kvstore_users(s->state.store);
    struct secret *secret;
    int rc = 0;

    if (path == nullptr || secret_load(path, &secret, nullptr) < 0) {
        return 0;
    }
    for (size_t line = 0; line < SECRET_LINES_MAX && rc == 0; line++) {
        uint64_t id = secret_line_id(secret, line);
        bool was_dropped =
            u != nullptr && secret_set_has(&u->secrets.dropped, id);

        if (was_dropped || last_users_have_dropped(last, id)) {
            rc = errmsg_text(
                em, ERR_REFUSED,
                "nothing was restored: line %zu of %s has the secret \"%s\", "
                "which the cluster has dropped. Whoever has it could log in as "
                "root again. Install the cluster's present secret, or a new "
                "one from raftexample secret%s",
                line + 1, path, secret_name_of(id).text,
                was_dropped ? "" : ". To trust it again, add --old-logins");
        }
    }
    secret_free(secret);
    return rc;
}

/* Load the state, without the logins and rights that an archive shows to have
 * been removed later. With --without-users, drop all users. `secret` is the
 * path in the new member's --secret, or NULL. */
static int read_state(struct source *s, const char *secret,
                      struct removals *removed, struct errmsg *em)
{
    bool reads_ends = !s->is_backup && !s->c->old_logins &&
                      (!s->c->without_users || secret != nullptr);
    AUTO(last_users_release) struct last_users last = {};

    s->query.lists_all = true;
    local_time_announce("--at", s->c->at, s->query.at.second);
    if (reads_ends) {
        last_users_read(&s->query, &last);
    }
    int rc = read_source(s, em);

    rc = rc < 0 ? rc : check_secret(s, &last, secret, em);
    if (rc < 0) {
        return rc;
    }
    if (s->c->without_users) {
        (void)kvstore_load_users(s->state.store, (struct bytes){});
    } else if (reads_ends) {
        removed->is_unsure = !last_users_apply(
            &last, &s->state, secret == nullptr, &removed->list);
        removed->why = last.why;
    }
    return 0;
}

/* Append the flags that another command needs to read an archive as we do. */
static void put_source_flags(const struct source *s, struct buf *out)
{
    if (s->c->credentials.env_path != nullptr) {
        buf_append_str(out, " --env-file");
        text_put_shell_word(out, s->c->credentials.env_path);
    }
    age_keys_put_flag(out, s->query.keys);
}

static void put_left_out(const struct source *s,
                         const struct archive_later *later, struct buf *out)
{
    char time[TIME_TEXT_ZONE_SIZE];

    buf_printf(out, "\nleft out: %" PRIu64 " later revision%s",
               later->n_revisions, later->n_revisions == 1 ? "" : "s");
    if (later->second != 0) {
        buf_printf(out, ", the last one at %s",
                   time_text_print_in(later->second, s->query.zone, time));
    }
    buf_append_str(out, ". To list them: raftexample changes");
    text_put_shell_word(out, later->dir);
    /* If RAFTEXAMPLE_URL is set, a path alone could be a prefix of keys. */
    buf_append_str(out, " /");
    put_source_flags(s, out);
    buf_printf(out, " --since %" PRIu64, later->since);
}

/* Tell the user which later changes in the archive are not part of the restored
 * state, with one line for each timeline. */
static void put_later(const struct source *s, struct buf *out)
{
    for (size_t i = 0; i < s->state.n_later; i++) {
        put_left_out(s, &s->state.later[i], out);
    }
    if (s->state.n_later == 0) {
        buf_append_str(out, s->state.has_rest
                                ? "\nall later changes are left out"
                                : "\nthe archive has no newer changes of keys: "
                                  "any writes after this time are lost");
    }
}

/* Describe the restored state, its age, and the changes that it lacks. */
static void describe(const struct source *s, struct buf *out)
{
    if (s->is_backup) {
        buf_printf(out, "as of entry %" PRIu64 " of the old log",
                   s->backup.origin.index);
    } else {
        source_describe(s, out);
    }
    buf_append_byte(out, '\n');
    source_put_age(s, out);
    if (s->is_backup) {
        buf_append_str(out, "\nall later changes are left out");
    } else {
        put_later(s, out);
    }
}

static void put_removed(struct bytes removed, struct buf *out)
{
    if (removed.len > 0) {
        buf_append_str(out,
                       "\nthese credentials and rights were removed later, and "
                       "are left out; --old-logins would restore them:");
        buf_append(out, removed.data, removed.len);
    }
}

/* --- creating a member --- */

/* Append the logins that come back with the state, each on an indented line
 * that begins with a newline. */
static void list_logins(const struct source *s, struct buf *out)
{
    const struct users *u = kvstore_users(s->state.store);

    for (size_t i = 0; u != nullptr && i < u->users.n; i++) {
        const struct user *user =
            container_of(u->users.items[i], struct user, base);

        for (size_t k = 0; k < user->n_certificates; k++) {
            const struct user_certificate *c = &user->certificates[k];

            if (user_certificate_state(u, c, (uint64_t)time(nullptr)) ==
                LOGIN_VALID) {
                buf_append_str(out, "\n  ");
                text_put_shown(out, user->base.name);
                buf_printf(out, ": the file %s",
                           user_file_id_of(c->fingerprint).text);
            }
        }
        /* Before users are enabled, a password only has a future if it was set
         * with the secret. */
        if (user_has_working_password(u, user) &&
            (u->are_on || user->password_secret != 0)) {
            buf_append_str(out, "\n  ");
            text_put_shown(out, user->base.name);
            buf_append_str(out, ": a password");
        }
    }
}

static void put_logins(const struct source *s, struct buf *out)
{
    AUTO_BUF list = {};

    list_logins(s, &list);
    if (list.len > 0) {
        buf_printf(out,
                   "\nthese credentials work again under their secret%s; newer "
                   "ones do not:%s",
                   s->is_backup || s->c->old_logins
                       ? ", even if they were removed later"
                       : "",
                   buf_cstr(&list));
    }
}

/* A backup does not know which of its logins were removed later, and an archive
 * may be unsure. Then only the operator can tell. */
static int confirm_logins(const struct source *s,
                          const struct removals *removed, struct errmsg *em)
{
    AUTO_BUF list = {};

    list_logins(s, &list);
    if (!removed->is_unsure &&
        (!s->is_backup || s->c->old_logins || list.len == 0)) {
        return 0;
    }
    progress_line_clear();
    if (s->is_backup) {
        (void)fprintf(stderr,
                      "the backup has these credentials, and cannot know which "
                      "of them were removed later:%s\n",
                      buf_cstr(&list));
    } else {
        (void)fprintf(
            stderr, "cannot tell which credentials were removed later: %s%s\n",
            removed->why.text, buf_cstr(&list));
    }
    if (uv_guess_handle(0) == UV_TTY &&
        terminal_confirm("let them work again")) {
        return 0;
    }
    return errmsg_text(
        em, ERR_REFUSED,
        "nothing was restored. To bring back these credentials, add "
        "--old-logins, and then remove those that must not work. To restore "
        "only the keys, add --without-users: a cluster without --secret then "
        "admits clients without credentials");
}

/* After a loss, people reach for the daily backup, and may forget that the
 * archive has everything up to the last seconds. */
static void put_archive(const struct source *s, const struct options *o,
                        struct buf *out)
{
    if (s->is_backup && o->archive != nullptr) {
        buf_append_str(out, "\nthe archive may have them; before you start the "
                            "node, check with: raftexample archive");
        text_put_shell_word(out, o->archive);
        put_source_flags(s, out);
    }
}

/* Print the commands that create the other members from the same state. If the
 * user gave a time, we keep it in --at, because a revision alone does not say
 * which changes to users are included. */
static void propose(const struct archive_state *s,
                    const struct archive_moment *at,
                    const struct command_line *typed, const struct options *o,
                    struct buf *out)
{
    struct archive_moment same = {.second = at->second,
                                  .revision = s->revision};

    buf_append_str(out, "next: on the machines of the other members:\n");
    for (size_t i = 0; i < o->n_cluster; i++) {
        if (o->cluster[i].id != o->id) {
            archive_moment_suggest(typed, s->dir, same, o->cluster[i].id, out);
        }
    }
    buf_append_str(out, "then start each with the flags that it was made "
                        "with");
}

/* Return the log index and term that the new cluster starts from. All members
 * must get the same values. An archive does not record them, so we derive them
 * from the revision. */
static struct entry_id position_of(const struct source *s)
{
    if (s->is_backup) {
        return (struct entry_id){.term = s->backup.origin.term,
                                 .index = s->backup.origin.index};
    }
    return (struct entry_id){.term = 1, .index = max_u64(s->state.revision, 1)};
}

static int write_member(const struct source *s, const struct options *o,
                        struct bytes removed, struct errmsg *em)
{
    struct new_cluster c = {
        .store = s->state.store,
        .index = position_of(s).index,
        .term = position_of(s).term,
        .lineage = &s->backup.lineage,
        /* The state's checksum also covers its users and their rights. */
        .parent.sum = s->c->without_users ? 0 : s->state.sum,
        .original = s->state.original,
        .meter = &progress_line,
    };
    AUTO_BUF moment = {};
    AUTO_BUF next = {};

    memcpy(c.parent.cluster, s->state.cluster, sizeof(c.parent.cluster));
    describe(s, &moment);
    put_archive(s, o, &moment);
    put_removed(removed, &moment);
    put_logins(s, &moment);
    c.moment = buf_cstr(&moment);
    if (!s->is_backup) {
        propose(&s->state, &s->query.at, s->c, o, &next);
        c.next = buf_cstr(&next);
    }
    int rc = new_cluster_write(&c, o, &command_logger, em);

    progress_line_clear();
    if (rc == 0) {
        new_cluster_report(&c, o);
    }
    return rc;
}

static int restore_member(const struct command_line *c, const struct options *o,
                          struct errmsg *em)
{
    AUTO(removals_release) struct removals removed = {};
    struct source s;
    int rc = new_cluster_check(o, em);

    if (rc < 0) {
        return rc;
    }
    source_open(&s, c);
    s.query.new_name = o->cluster_name == nullptr ? "" : o->cluster_name;
    s.scratch_dir = o->data_dir;
    rc = read_state(&s, o->client_tls.secret, &removed, em);
    if (rc == 0 && s.backup.needs_auth) {
        rc = restore_enable_users(s.state.store, em);
        rc = rc < 0 ? errmsg_prefix(em, rc, "%s", s.query.dir) : 0;
    }
    rc = rc < 0 ? rc : confirm_logins(&s, &removed, em);
    rc = rc < 0 ? rc : service_dirs_make(c, o, em);
    rc = rc < 0 ? rc : write_member(&s, o, buf_bytes(&removed.list), em);
    source_close(&s);
    return rc;
}

/* --- writing a snapshot for etcd --- */

static int write_snapshot(const struct source *s, struct bytes removed,
                          struct errmsg *em)
{
    const char *path = s->c->etcd_snapshot;
    const struct etcd_database db = {
        .index = position_of(s).index,
        .term = position_of(s).term,
        .second = source_time(s),
        .needs_auth = s->backup.needs_auth,
        .meter = &progress_line,
    };
    AUTO_BUF b = {};
    int rc = etcd_snapshot_write(s->state.store, &db, path, em);

    progress_line_clear();
    if (rc < 0) {
        return rc;
    }
    buf_printf(&b, "%s%s has %zu keys in etcd's format, ", path,
               s->c->keys == nullptr ? "" : " is not encrypted, and",
               kvstore_len(s->state.store));
    describe(s, &b);
    put_removed(removed, &b);
    buf_append_str(&b, "\nnext: on each of etcd's machines, with its own "
                       "flags: etcdutl snapshot restore");
    text_put_shell_word(&b, path);
    (void)puts(buf_cstr(&b));
    return 0;
}

static int check_snapshot_flags(const struct command_line *c, struct errmsg *em)
{
    const char *path = c->etcd_snapshot;

    if (c->member_argc > 1) {
        return errmsg_text(
            em, ERR_USAGE, "--etcd-snapshot creates no member: leave out %.*s",
            (int)strcspn(c->member_argv[1], "="), c->member_argv[1]);
    }
    if (strcmp(path, "-") == 0 || objstore_is_url(path)) {
        return errmsg_text(em, ERR_USAGE,
                           "--etcd-snapshot: name a new file on this machine");
    }
    return etcd_snapshot_check(path, em);
}

static int restore_snapshot(const struct command_line *c, struct errmsg *em)
{
    AUTO(removals_release) struct removals removed = {};
    struct source s;
    int rc = check_snapshot_flags(c, em);

    if (rc < 0) {
        return rc;
    }
    AUTO_FREE char *dir = vfs_parent(c->etcd_snapshot);

    source_open(&s, c);
    s.scratch_dir = dir;
    rc = read_state(&s, nullptr, &removed, em);
    if (rc == 0 && !s.is_backup) {
        rc = confirm_logins(&s, &removed, em);
    }
    rc = rc < 0 ? rc : write_snapshot(&s, buf_bytes(&removed.list), em);
    source_close(&s);
    return rc;
}

int restore_run(const struct command_line *c, struct errmsg *em)
{
    return c->etcd_snapshot != nullptr
               ? restore_snapshot(c, em)
               : new_member_create(c, restore_member, em);
}
