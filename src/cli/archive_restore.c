/* New clusters from an archive. See archive_restore.h. */

#include "src/cli/archive_restore.h"

#include <inttypes.h>
#include <time.h>

#include "src/base/alloc.h"
#include "src/base/log.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/archive/base.h"
#include "src/cli/archive_moment.h"
#include "src/cli/suggest.h"
#include "src/cli/command_line.h"
#include "src/backup/new_cluster.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"
#include "src/server/environment.h"

/* Take --at and its value out of the arguments. Returns false if the value is
 * missing. */
static bool take_at(char **args, size_t *n, const char **at)
{
    size_t left = 0;

    *at = NULL;
    for (size_t i = 0; i < *n; i++) {
        struct bytes name;
        const char *value;

        if (!options_split(args[i], &name, &value) || !text_is(name, "at")) {
            args[left++] = args[i];
            continue;
        }
        if (value == NULL && ++i == *n) {
            return false;
        }
        *at = value == NULL ? args[i] : value;
    }
    *n = left;
    return true;
}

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
                    const struct suggest *typed, const struct options *o,
                    struct buf *out)
{
    struct archive_moment same = {.second = at->second,
                                  .revision = s->revision};

    (void)buf_append_str(out, "next: on the machines of the other members:\n");
    for (size_t i = 0; i < o->n_cluster; i++) {
        if (o->cluster[i].id != o->id) {
            (void)buf_append_str(out, "  ");
            suggest_print(typed, s->dir, &same, o->cluster[i].id, out);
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
                        const struct suggest *typed,
                        const struct member_line *l, const struct logger *lg,
                        struct errmsg *em)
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
        propose(s, at, typed, &l->o, &next);
        c.next = buf_cstr(&next);
    }
    rc = new_cluster_write(&c, &l->o, lg, em);
    if (rc == 0) {
        new_cluster_report(&c, &l->o);
    }
    buf_release(&moment);
    buf_release(&next);
    return rc;
}

/* Read a single backup file of an archive, without the changes after it. */
static int read_base(const struct member_line *l, struct archive_state *out,
                     struct errmsg *em)
{
    int rc;

    out->store = kvstore_new(0);
    rc = base_read(vfs_posix(), l->from, out->store, em);
    out->revision = kvstore_revision(out->store);
    return rc;
}

static int restore(const struct member_line *l, const struct archive_moment *at,
                   const struct suggest *typed, const struct logger *lg,
                   struct errmsg *em)
{
    struct archive_query q = {.fs = vfs_posix(),
                              .dir = l->from,
                              .at = *at,
                              .now = (int64_t)time(NULL)};
    struct archive_state state = {0};
    int rc = new_cluster_check(&l->o, em);

    if (rc == 0) {
        rc = is_compressed(l->from) ? read_base(l, &state, em)
                                    : archive_read(&q, &state, em);
    }
    suggest_notes("restore", &state.notes);
    if (rc == 0) {
        rc = write_member(&state, at, typed, l, lg, em);
    } else if (state.n_choices > 0) {
        (void)fprintf(stderr, "raftexample restore: %s\n", em->text);
        suggest_choices(typed, &state);
        em->text[0] = '\0';
    }
    archive_state_release(&state);
    return rc;
}

/* --- the command "restore" for archives --- */

static void print_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), line);
}

static int run_restore(char **args, size_t n, const char *at,
                       struct suggest *typed)
{
    const struct logger lg = {.level = LOG_WARN, .sink = print_line};
    struct archive_moment moment = {0};
    struct errmsg em = {{0}};
    struct member_line l;
    int status = -1;
    int rc = member_line_parse(args, n, "--without-users", options_environment,
                               NULL, &l, &em);

    typed->from = l.from;
    if (at != NULL || (rc == 0 && (archive_exists(vfs_posix(), l.from) ||
                                   is_compressed(l.from)))) {
        environment_check(environ, &lg);
        rc = rc == 0 ? archive_moment_parse("--at", at, &moment, &em) : rc;
        status = rc < 0 ? 2 : restore(&l, &moment, typed, &lg, &em) < 0 ? 1 : 0;
    }
    if (status > 0 && em.text[0] != '\0') {
        (void)fprintf(stderr, "raftexample restore: %s\n", em.text);
    }
    member_line_release(&l);
    return status;
}

int restore_archive_run(int argc, char **argv)
{
    struct suggest typed = {.argv = argv, .argc = argc, .flag = "at"};
    char **args;
    const char *at;
    size_t n;
    int status = -1;

    if (argc < 3 || strcmp(argv[1], "restore") != 0) {
        return -1;
    }
    n = (size_t)argc - 2;
    args = xcalloc(n, sizeof(*args));
    memcpy(args, argv + 2, n * sizeof(*args));
    if (take_at(args, &n, &at)) {
        status = run_restore(args, n, at, &typed);
    }
    xfree(args);
    return status;
}
