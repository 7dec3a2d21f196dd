/* Showing an archive. See view.h.
 *
 * The node starts with the requested state. The whole history is loaded later,
 * into a second store, because a store can only be extended at its end. The
 * history of a small archive is loaded before the start. */

#include "src/cli/view.h"

#include <inttypes.h>
#include <time.h>

#include "src/base/bounds.h"
#include "src/base/crc32c.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/kv/users.h"
#include "src/cli/archive_moment.h"
#include "src/cli/suggest.h"
#include "src/archive/timeline.h"
#include "src/os/memory.h"
#include "src/os/time_text.h"
#include "src/os/vfs.h"
#include "src/server/server_fixed.h"

#define PORT "12390"

/* Read the history before the node starts if its files have at most this size.
 * This takes a second or two. */
#define SMALL_BYTES (16 * MiB)

#define LIST_KEYS 4096 /* number of keys read from a store at once */

static const char usage[] =
    "usage:\n"
    "  raftexample view ARCHIVE [--at MOMENT] [--port PORT] [--host HOST]\n"
    "      look into an archive before a restore, with a browser, curl or "
    "etcdctl\n";

static const char help[] =
    "\n"
    "ARCHIVE is the archive directory of a cluster. It is only read.\n"
    "  --at MOMENT   state of the archive at \"2026-12-21 14:02\", at "
    "14:02:30, "
    "or with\n"
    "                10m, 10 minutes ago (the latest state)\n"
    "  --port PORT   port to open (" PORT ")\n"
    "  --host HOST   address to open (127.0.0.1). Everybody who can connect "
    "can "
    "read all\n"
    "                keys, without a login\n";

struct view {
    struct server_fixed node;
    struct suggest typed;
    const char *at;
    const char *port;
    const char *host;
    struct archive_moment moment;
    struct archive_state state; /* the requested state */
    uint32_t sum;               /* checksum of the requested state */
    struct timeline timeline;   /* the whole history */
};

/* --- loading the history of an archive --- */

static bool add_pair(void *arg, const struct kv_pair *pair)
{
    const struct kv_numbers *n = &pair->numbers;
    const uint64_t numbers[] = {n->mod, n->created, n->version, pair->key.len};
    uint32_t *sum = arg;

    *sum = crc32c(*sum, numbers, sizeof(numbers));
    *sum = crc32c(*sum, pair->key.data, pair->key.len);
    *sum = crc32c(*sum, pair->value.data, pair->value.len);
    return true;
}

/* Return a checksum of all keys and values at a revision. */
static uint32_t sum_of(const struct kvstore *s, uint64_t revision)
{
    struct bytes after = {0};
    uint32_t sum = 0;

    while (kvstore_list(s, (struct bytes){0}, &after, revision, LIST_KEYS,
                        add_pair, &sum)) {
    }
    return sum;
}

/* Return whether the history has the requested state. */
static bool has_state(const struct view *v)
{
    const struct kvstore *s = v->timeline.store;
    uint64_t revision = v->state.revision;

    return s != NULL && kvstore_revision(s) >= revision &&
           kvstore_compacted(s) <= revision && sum_of(s, revision) == v->sum;
}

/* Pass a store to the node. Removes the users, because a view has no login. */
static void set_data(const struct view *v, struct kvstore *store,
                     struct fixed_data *out)
{
    const struct archive_moment *at = &v->moment;

    (void)kvstore_load_users(store, (struct bytes){0});
    out->store = store;
    out->shown = (struct shown_moment){
        v->state.revision, at->second != 0 ? at->second : v->state.second + 1};
    out->second = out->shown.second;
}

/* Implements server_fixed.read_more. */
static bool read_timeline(struct server_fixed *node, struct fixed_data *out)
{
    struct view *v = container_of(node, struct view, node);
    struct timeline_query q = {
        .fs = vfs_posix(),
        .dir = v->typed.from,
        .folder = v->state.folder,
        .revision = v->state.revision,
        .bytes_max = memory_available("") / 2,
    };

    timeline_read(&q, &v->timeline);
    if (!has_state(v)) {
        buf_reset(&v->timeline.notes);
        (void)buf_append_str(&v->timeline.notes,
                             "the archive has only this state, and no other "
                             "moment can be read\n");
        return false;
    }
    set_data(v, v->timeline.store, out);
    out->second =
        v->timeline.second > out->second ? v->timeline.second : out->second;
    out->origins = v->timeline.origins;
    v->timeline.store = NULL;
    revision_times_init(&v->timeline.origins);
    return true;
}

static void print_notes(struct server_fixed *node)
{
    const struct view *v = container_of(node, struct view, node);

    suggest_notes("view", &v->timeline.notes);
}

/* --- serving the data of an archive --- */

static void put_moment(const struct view *v, struct buf *b)
{
    char time[TIME_TEXT_SIZE];

    if (v->moment.second != 0) {
        time_text_print(v->moment.second, time);
        (void)buf_append_str(b, time);
    } else {
        (void)buf_printf(b, "%" PRIu64, v->state.revision);
    }
}

/* Print the URL, the moment, and the command that restores this state. */
static void on_open(struct server_fixed *node, const char *url)
{
    const struct view *v = container_of(node, struct view, node);
    char written[TIME_TEXT_SIZE];
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    (void)buf_printf(&b, "%s/ shows ", url);
    if (v->moment.second != 0) {
        put_moment(v, &b);
        (void)buf_append_str(&b, ", ");
    }
    (void)buf_printf(&b, "revision %" PRIu64, v->state.revision);
    if (v->state.second != 0) {
        time_text_print(v->state.second, written);
        (void)buf_printf(&b, ", written at %s", written);
    }
    (void)buf_append_str(&b, ". To restore this state: raftexample restore");
    suggest_word(&b, v->state.dir);
    (void)buf_append_str(&b, " --at ");
    put_moment(v, &b);
    (void)buf_append_str(&b, " --id N --cluster ID=URL,...");
    (void)puts(buf_cstr(&b));
    (void)fflush(stdout);
    buf_release(&b);
}

static void print_line(void *ctx, enum log_level level, const char *line)
{
    (void)ctx;
    (void)fprintf(stderr, "%s: %s\n", log_level_name(level), line);
}

/* Read the requested state, and also the history if the archive is small. */
static int read_data(struct view *v, struct errmsg *em)
{
    struct archive_query q = {.fs = vfs_posix(),
                              .dir = v->typed.from,
                              .at = v->moment,
                              .now = (int64_t)time(NULL)};
    int rc = archive_read(&q, &v->state, em);

    suggest_notes("view", &v->state.notes);
    if (rc < 0 && v->state.n_choices > 0) {
        (void)fprintf(stderr, "raftexample view: %s\n", em->text);
        suggest_choices(&v->typed, &v->state);
        em->text[0] = '\0';
    }
    if (rc < 0) {
        return rc;
    }
    v->sum = sum_of(v->state.store, v->state.revision);
    if (timeline_size(vfs_posix(), v->typed.from) > SMALL_BYTES) {
        v->node.read_more = read_timeline;
        v->node.on_more = print_notes;
    } else {
        bool is_read = read_timeline(&v->node, &v->node.data);

        print_notes(&v->node);
        if (is_read) {
            return 0;
        }
    }
    revision_times_init(&v->node.data.origins);
    set_data(v, v->state.store, &v->node.data);
    v->state.store = NULL;
    return 0;
}

static int serve(struct view *v, struct errmsg *em)
{
    const struct logger lg = {.level = LOG_WARN, .sink = print_line};
    struct options o;
    int status = 2;

    if (server_fixed_options(v->host, v->port, &o, em) == 0 &&
        archive_moment_parse("--at", v->at, &v->moment, em) == 0) {
        server_fixed_prepare();
        v->node.on_open = on_open;
        status = 1;
        if (read_data(v, em) == 0) {
            o.cluster_name = v->state.name;
            status = server_fixed_run(&v->node, &o, &lg);
        }
    }
    options_release(&o);
    return status;
}

/* --- the command "view" --- */

/* Set the field of the flag `name`. Returns false if there is no such flag. */
static const char **field_of(struct view *v, struct bytes name)
{
    return text_is(name, "at")     ? &v->at
           : text_is(name, "port") ? &v->port
           : text_is(name, "host") ? &v->host
                                   : NULL;
}

static bool parse(struct view *v, int argc, char *const *argv)
{
    for (int i = 2; i < argc; i++) {
        struct bytes name;
        const char *value;
        const char **field;

        if (!options_split(argv[i], &name, &value)) {
            if (v->typed.from != NULL) {
                return false;
            }
            v->typed.from = argv[i];
            continue;
        }
        field = field_of(v, name);
        if (field == NULL || (value == NULL && ++i == argc)) {
            return false;
        }
        *field = value == NULL ? argv[i] : value;
    }
    return v->typed.from != NULL;
}

static bool wants_help(int argc, char *const *argv)
{
    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0) {
            return true;
        }
    }
    return false;
}

int view_run(int argc, char **argv)
{
    static struct view v; /* a thread may use it until the process exits */
    struct errmsg em = {{0}};
    int status;

    if (argc < 2 || strcmp(argv[1], "view") != 0) {
        return -1;
    }
    if (wants_help(argc, argv)) {
        (void)printf("%s%s", usage, help);
        return 0;
    }
    v.typed = (struct suggest){.argv = argv, .argc = argc, .flag = "at"};
    v.port = PORT;
    v.host = "127.0.0.1";
    if (!parse(&v, argc, argv)) {
        (void)fprintf(stderr, "%s", usage);
        return 2;
    }
    status = serve(&v, &em);
    if (em.text[0] != '\0') {
        (void)fprintf(stderr, "raftexample view: %s\n", em.text);
    }
    /* `v` is not released, because a worker may still read the history. */
    return status;
}
