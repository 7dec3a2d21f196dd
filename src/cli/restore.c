/* raftexample restore: create a member of a new cluster from a backup, or with
 * the state of an archive at a moment. */

#include <errno.h>
#include <inttypes.h>

#include "src/archive/survivor.h"
#include "src/backup/new_cluster.h"
#include "src/backup/restore.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/archive_moment.h"
#include "src/cli/local_time.h"
#include "src/cli/commands.h"
#include "src/kv/users.h"
#include "src/os/vfs.h"

/* --- creating a member from an archive --- */

/* Describe the restored state, its age, and the changes that it lacks. */
static void describe(const struct archive_state *s,
                     const struct archive_query *q,
                     const struct command_line *typed, struct buf *out)
{
    const struct archive_later *later = &s->later;
    int64_t second = q->at.second != 0 ? q->at.second
                     : s->until != 0   ? s->until
                                       : s->second;
    char time[TIME_TEXT_ZONE_SIZE];

    archive_moment_describe(typed, s, out);
    if (second == 0) {
        (void)buf_append_str(out, "\nthe age of this state is unknown");
    } else {
        (void)buf_printf(out, "\nthis is the state as of %s, ",
                         time_text_print_in(second, q->zone, time));
        survivor_put_age(out, q->now - second);
        (void)buf_append_str(out, " ago");
    }
    if (later->n_revisions == 0) {
        (void)buf_append_str(out, s->is_damaged
                                      ? "\nall later changes are left out"
                                      : "\nthe archive has no newer changes: "
                                        "any writes after this time are lost");
        return;
    }
    (void)buf_printf(out, "\nleft out: %" PRIu64 " later revision%s",
                     later->n_revisions, later->n_revisions == 1 ? "" : "s");
    if (later->second != 0) {
        (void)buf_printf(out, ", the last one at %s",
                         time_text_print_in(later->second, q->zone, time));
    }
    if (!s->is_damaged) {
        (void)buf_append_str(out, ". To list them: raftexample changes");
        text_put_shell_word(out, later->dir);
        age_keys_put_flag(out, q->keys);
        (void)buf_printf(out, " --since %" PRIu64, s->revision);
    }
}

/* Print the commands that create the other members from the same state. --at
 * needs the time, too, because changes of users have no revision. */
static void propose(const struct archive_state *s,
                    const struct archive_moment *at,
                    const struct command_line *typed, const struct options *o,
                    struct buf *out)
{
    struct archive_moment same = {.second = at->second,
                                  .revision = s->revision};

    (void)buf_append_str(out, "next: on the machines of the other members:\n");
    for (size_t i = 0; i < o->n_cluster; i++) {
        if (o->cluster[i].id != o->id) {
            archive_moment_suggest(typed, s->dir, same, o->cluster[i].id, out);
        }
    }
    (void)buf_append_str(out, "then start each with the flags that it was made "
                              "with");
}

static int write_member(const struct archive_state *s,
                        const struct archive_query *q,
                        const struct command_line *typed,
                        const struct options *o, struct errmsg *em)
{
    /* All members must begin with the same log position. */
    struct new_cluster c = {
        .store = s->store,
        .index = max_u64(s->revision, 1),
        .term = 1,
    };
    struct buf moment = {0};
    struct buf next = {0};
    int rc;

    if (typed->without_users) {
        (void)kvstore_load_users(s->store, (struct bytes){0});
    }
    describe(s, q, typed, &moment);
    c.moment = buf_cstr(&moment);
    memcpy(c.parent.cluster, s->cluster, sizeof(c.parent.cluster));
    c.parent.sum = typed->without_users ? 0 : s->sum;
    propose(s, &q->at, typed, o, &next);
    c.next = buf_cstr(&next);
    rc = new_cluster_write(&c, o, &command_logger, em);
    if (rc == 0) {
        new_cluster_report(&c, o);
    }
    buf_release(&moment);
    buf_release(&next);
    return rc;
}

static int restore_archive(const struct command_line *c,
                           const struct options *o, struct errmsg *em)
{
    struct archive_query q = archive_moment_query(c);
    struct archive_state state = {0};
    int rc;

    local_time_announce("--at", c->at, q.at.second);
    rc = archive_moment_read(c, &q, &state, em);
    if (rc == 0) {
        rc = write_member(&state, &q, c, o, em);
    }
    archive_state_release(&state);
    return rc;
}

/* --- the command "restore" --- */

/* Return 1 if `url` is that of a single file in a bucket, 0 if it is not, or an
 * error. */
static int find_object(const char *url, struct errmsg *em)
{
    struct depot *d = NULL;
    struct vfs_file *file = NULL;
    const char *name;
    int rc = depot_open_parent(url, &d, &name, em);

    if (rc == 0 && name[0] != '\0') {
        rc = depot_read(d, name, &file, em);
        rc = rc < 0 ? rc : vfs_size(file) > 0;
    }
    (void)vfs_close(file);
    depot_close(d);
    return rc == -ENOENT ? 0 : rc;
}

static int restore(const struct command_line *c, const struct options *o,
                   struct errmsg *em)
{
    const struct restore r = {.from = c->words[0],
                              .keys = c->keys,
                              .o = o,
                              .skips_users = c->without_users};
    enum vfs_kind kind;
    struct archive_file f; /* a file of changes selects its history */
    bool is_dir = vfs_stat(vfs_posix(), r.from, &kind) == 0 && kind == VFS_DIR;
    struct errmsg unread;
    int object = depot_is_url(r.from) ? find_object(r.from, &unread) : 0;
    /* A policy may deny the prefix itself, and allow the files below it. */
    bool is_archive =
        is_dir || (depot_is_url(r.from) && object <= 0) ||
        (archive_file_parse(r.from, &f) && (!f.is_base || c->at != NULL));

    if (!is_archive && c->at == NULL) {
        return restore_backup(&r, &command_logger, em);
    }
    if (!is_archive) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is not the directory of an archive, which --at "
                           "needs: a backup has only one state",
                           r.from);
    }
    int rc = new_cluster_check(o, em);

    if (rc < 0) {
        return rc;
    }
    rc = restore_archive(c, o, em);
    if (rc == ERR_NOT_FOUND && object < 0 &&
        !archive_exists(vfs_posix(), r.from)) {
        return errmsg_text(em, object, "%s", unread.text);
    }
    if (rc < 0 && is_dir && !archive_exists(vfs_posix(), r.from)) {
        const struct errmsg why = *em;

        return errmsg_text(em, rc,
                           "%s. If the directory has backups, name one. If "
                           "it has the data of a stopped member, run "
                           "raftexample recover",
                           why.text);
    }
    return rc;
}

int restore_run(const struct command_line *c, struct errmsg *em)
{
    return command_create_member(c, restore, em);
}
