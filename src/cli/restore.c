/* raftexample restore: create a member of a new cluster from a backup, or with
 * the state of an archive at a moment. */

#include <inttypes.h>

#include "src/archive/base.h"
#include "src/backup/new_cluster.h"
#include "src/backup/restore.h"
#include "src/cli/archive_moment.h"
#include "src/cli/commands.h"
#include "src/kv/kvstore.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

/* Return whether a file is compressed. Returns false for pipes, which cannot be
 * read twice. */
static bool is_compressed(const char *path)
{
    uint8_t head[2] = {0};
    struct vfs_file *file;
    enum vfs_kind kind;

    if (vfs_stat(vfs_posix(), path, &kind) < 0 || kind != VFS_FILE ||
        vfs_open(vfs_posix(), path, VFS_READ, &file) < 0) {
        return false;
    }
    int64_t n = vfs_pread(file, head, sizeof(head), 0);
    (void)vfs_close(file);
    return n == 2 && head[0] == 0x1f && head[1] == 0x8b;
}

/* --- creating a member from an archive --- */

/* Describe the restored state: its time, revision, folder and cluster. */
static void describe(const struct archive_state *s,
                     const struct archive_moment *at, struct buf *out)
{
    char time[TIME_TEXT_SIZE];

    if (at->second != 0) {
        time_text_print(at->second, time);
        (void)buf_printf(out, "as of %s: ", time);
    }
    (void)buf_printf(out, "revision %" PRIu64, s->revision);
    if (s->second != 0) {
        time_text_print(s->second, time);
        (void)buf_printf(out, ", written at %s", time);
    }
    if (s->folder != NULL) {
        (void)buf_printf(out, ", from %s", s->folder);
    }
    if (s->name != NULL) {
        (void)buf_printf(out, " of the cluster %s", s->name);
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
            (void)buf_append_str(out, "  ");
            archive_moment_suggest(typed, "at", s->dir, &same, o->cluster[i].id,
                                   out);
            (void)buf_append_byte(out, '\n');
        }
    }
    (void)buf_append_str(out, "then start each with the flags that it was made "
                              "with");
}

static void set_parent(const struct archive_state *s, struct new_cluster *c)
{
    const char *name = s->folder == NULL ? NULL : strrchr(s->folder, '/');

    memcpy(c->parent.cluster, s->cluster, sizeof(c->parent.cluster));
    c->parent.folder = name == NULL ? NULL : name + 1;
    c->parent.second = s->second;
}

static int write_member(const struct archive_state *s,
                        const struct archive_moment *at,
                        const struct command_line *typed,
                        const struct options *o, struct errmsg *em)
{
    /* All members must begin with the same log position. */
    struct new_cluster c = {
        .store = s->store,
        .index = max_u64(s->revision, 1),
        .term = 1,
    };
    struct buf moment;
    struct buf next;
    int rc;

    buf_init(&moment, BUF_UNLIMITED);
    buf_init(&next, BUF_UNLIMITED);
    describe(s, at, &moment);
    c.moment = buf_cstr(&moment);
    if (s->dir != NULL) {
        set_parent(s, &c);
        propose(s, at, typed, o, &next);
        c.next = buf_cstr(&next);
    }
    rc = new_cluster_write(&c, o, &command_logger, em);
    if (rc == 0) {
        new_cluster_report(&c, o);
    }
    buf_release(&moment);
    buf_release(&next);
    return rc;
}

/* Read a single backup file of an archive, without the changes after it. */
static int read_base(const char *path, struct archive_state *out,
                     struct errmsg *em)
{
    int rc;

    out->store = kvstore_new(0);
    rc = base_read(vfs_posix(), path, out->store, em);
    out->revision = kvstore_revision(out->store);
    return rc;
}

static int restore_archive(const struct command_line *c,
                           const struct options *o, struct errmsg *em)
{
    struct archive_query q = {
        .dir = c->words[0],
        .at = archive_moment_of(c->at),
    };
    struct archive_state state = {0};
    int rc = new_cluster_check(o, em);

    if (rc == 0) {
        rc = is_compressed(q.dir)
                 ? read_base(q.dir, &state, em)
                 : archive_moment_read(c, "at", &q, &state, em);
    }
    if (rc == 0) {
        rc = write_member(&state, &q.at, c, o, em);
    }
    archive_state_release(&state);
    return rc;
}

/* --- the command "restore" --- */

static int restore(const struct command_line *c, const struct options *o,
                   struct errmsg *em)
{
    const struct restore r = {
        .from = c->words[0], .o = o, .skips_users = c->without_users};

    return c->at != NULL || archive_exists(vfs_posix(), r.from) ||
                   is_compressed(r.from)
               ? restore_archive(c, o, em)
               : restore_backup(&r, &command_logger, em);
}

int restore_run(const struct command_line *c, struct errmsg *em)
{
    return command_create_member(c, restore, em);
}
