/* Printing an archive. See archive_changes.h. */

#include "src/cli/archive_changes.h"

#include <errno.h>
#include <inttypes.h>
#include <time.h>

#include "httpapi/pair_json.h"
#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/cli/archive_moment.h"
#include "src/cli/suggest.h"
#include "src/cli/command_line.h"
#include "src/cli/changes.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"

#define LIST_KEYS 4096 /* number of keys read from the store at once */

struct printing {
    struct bytes prefix;
    struct history_printer lines;
    struct buf text;
    int rc; /* the first error of stdout */
    struct errmsg *em;
};

/* --- printing archived changes --- */

static void put_member(struct buf *b, const char *name, struct bytes v)
{
    (void)buf_append_byte(b, ',');
    pair_json_put_member(b, name, v);
}

/* Append a change as JSON, like the HTTP API of a server (docs/http-api.md,
 * "Changes"). */
static void put_change(struct buf *b, const struct kv_change *c, int64_t second,
                       struct bytes by)
{
    char time[TIME_TEXT_SIZE];

    (void)buf_append_byte(b, '{');
    if (second != 0) {
        time_text_print(second, time);
        (void)buf_printf(b, "\"time\":\"%s\",", time);
    }
    (void)buf_printf(b, "\"revision\":%" PRIu64, c->revision);
    put_member(b, "key", c->pair.key);
    if (c->has_before) {
        put_member(b, "before", c->before.value);
    }
    if (!c->is_deletion) {
        put_member(b, "value", c->pair.value);
    }
    if (by.len > 0) {
        put_member(b, "by", by);
    }
    (void)buf_append_byte(b, '}');
}

static bool has_prefix(struct bytes key, struct bytes prefix)
{
    return key.len >= prefix.len &&
           (prefix.len == 0 || memcmp(key.data, prefix.data, prefix.len) == 0);
}

static void print_change(void *arg, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    struct printing *p = arg;

    if (p->rc == 0 && has_prefix(c->pair.key, p->prefix)) {
        buf_reset(&p->text);
        put_change(&p->text, c, second, by);
        p->rc = history_print(&p->lines, buf_bytes(&p->text), p->em);
    }
}

/* --- exporting keys from an archive --- */

static bool print_pair(void *arg, const struct kv_pair *pair)
{
    struct printing *p = arg;

    buf_reset(&p->text);
    pair_json_put(&p->text, pair, true);
    (void)buf_append_byte(&p->text, '\n');
    if (fwrite(p->text.data, 1, p->text.len, stdout) < p->text.len) {
        p->rc = errmsg_set(p->em, -errno, "stdout");
    }
    return p->rc == 0;
}

static void print_keys(struct printing *p, const struct kvstore *store)
{
    struct bytes after = {0};

    while (kvstore_list(store, p->prefix, &after, kvstore_revision(store),
                        LIST_KEYS, print_pair, p) &&
           p->rc == 0) {
    }
}

/* --- the commands "changes" and "export" for archives --- */

/* Print to stderr which revision was read. */
static void report(const char *command, const struct archive_state *s)
{
    char last[TIME_TEXT_SIZE];

    (void)fprintf(stderr, "raftexample %s: revision %" PRIu64, command,
                  s->revision);
    if (s->second != 0) {
        time_text_print(s->second, last);
        (void)fprintf(stderr, ", written at %s", last);
    }
    (void)fprintf(stderr, ", from %s%s%s\n", s->folder,
                  s->name == NULL ? "" : " of the cluster ",
                  s->name == NULL ? "" : s->name);
}

static int print_state(struct printing *p, const struct archive_query *q,
                       const char *command, const struct archive_state *s)
{
    if (q->cb == NULL) {
        print_keys(p, s->store);
    } else if (p->lines.n == 0) {
        (void)fprintf(stderr, "no changes since then\n");
    }
    if (p->rc == 0 && fflush(stdout) != 0) {
        p->rc = errmsg_set(p->em, -errno, "stdout");
    }
    report(command, s);
    return p->rc;
}

static int parse_moment(const struct command_line *c, bool is_export,
                        struct archive_query *q, struct errmsg *em)
{
    int rc = is_export
                 ? archive_moment_parse("--at", c->at, &q->at, em)
                 : archive_moment_parse("--since",
                                        c->since == NULL ? "10m" : c->since,
                                        &q->since, em);

    if (q->since.second == 0 && q->since.revision == 0) {
        q->since.revision = 1; /* list all changes; 0 would list none */
    }
    return rc;
}

static int print(const struct command_line *c, const struct suggest *typed,
                 struct errmsg *em)
{
    const char *command = typed->argv[1];
    bool is_export = strcmp(command, "export") == 0;
    struct printing p = {.em = em};
    struct archive_query q = {.fs = vfs_posix(),
                              .dir = typed->from,
                              .cb = is_export ? NULL : print_change,
                              .arg = &p,
                              .now = (int64_t)time(NULL)};
    struct archive_state state;
    int rc = parse_moment(c, is_export, &q, em);

    if (rc < 0) {
        return rc;
    }
    if (c->prefix != NULL && strcmp(c->prefix, "/") != 0) {
        p.prefix = text_bytes(c->prefix);
    }
    history_printer_init(&p.lines, c->json, UINT64_MAX);
    buf_init(&p.text, BUF_UNLIMITED);
    rc = archive_read(&q, &state, em);
    suggest_notes(command, &state.notes);
    if (rc == 0) {
        rc = print_state(&p, &q, command, &state);
    } else if (state.n_choices > 0) {
        (void)fprintf(stderr, "raftexample %s: %s\n", command, em->text);
        suggest_choices(typed, &state);
        em->text[0] = '\0';
    }
    archive_state_release(&state);
    history_printer_release(&p.lines);
    buf_release(&p.text);
    return rc == -EPIPE ? 0 : rc; /* the program that reads stdout has ended */
}

static bool is_directory(const char *path)
{
    enum vfs_kind kind;

    return vfs_stat(vfs_posix(), path, &kind) == 0 && kind == VFS_DIR;
}

/* Return the index in `argv` of the first archive, or 0. Without a URL, any
 * directory is accepted. */
static int find_archive(int argc, char *const *argv)
{
    bool has_url = false;
    int directory = 0;

    for (int i = 2; i < argc; i++) {
        if (argv[i][0] != '-' && archive_exists(vfs_posix(), argv[i])) {
            return i;
        }
        has_url |= strstr(argv[i], "://") != NULL;
        directory = directory == 0 && is_directory(argv[i]) ? i : directory;
    }
    return has_url ? 0 : directory;
}

int history_archive_run(int argc, char **argv)
{
    static char no_url[] = "http://archive";
    bool is_export = argc > 2 && strcmp(argv[1], "export") == 0;
    struct command_form form = {
        .n_words = 1,
        .n_optional = 1,
        .has_prefix = true,
        .flags = is_export ? "--at" : "--since --json",
    };
    struct suggest typed = {.argc = argc, .flag = is_export ? "at" : "since"};
    struct errmsg em = {{0}};
    struct command_line c;
    char **words;
    int rc;
    int i;

    if (argc < 3 || (!is_export && strcmp(argv[1], "changes") != 0)) {
        return -1;
    }
    i = find_archive(argc, argv);
    if (i == 0 && (argv[2][0] == '-' || strchr(argv[2], ':') != NULL)) {
        return -1;
    }
    if (i == 0) {
        (void)fprintf(stderr,
                      "raftexample %s: \"%s\" is neither a URL such as "
                      "http://host:port nor a directory with an archive\n",
                      argv[1], argv[2]);
        return 2;
    }
    typed.argv = argv;
    typed.from = argv[i];
    words = xcalloc((size_t)argc, sizeof(*words));
    memcpy(words, argv, (size_t)argc * sizeof(*words));
    words[i] = no_url;
    rc = command_line_parse(words + 2, (size_t)argc - 2, &form,
                            options_environment, NULL, &c, &em);
    if (rc == 0) {
        rc = print(&c, &typed, &em) < 0;
        command_line_release(&c);
    } else {
        rc = 2;
    }
    if (rc != 0 && em.text[0] != '\0') {
        (void)fprintf(stderr, "raftexample %s: %s\n", argv[1], em.text);
    }
    xfree(words);
    return rc;
}
