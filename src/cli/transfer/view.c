/* `raftexample view ARCHIVE` serves the data in an archive, so that users can
 * inspect it and its history before a restore. It also works with a backup,
 * which has only one state.
 *
 * Any user of the machine can connect to our port, but only ours may read the
 * files. So we admit only a random token, which we print.
 *
 * We start serving as soon as we have loaded the requested state. We then load
 * the whole history in the background. That needs a second store, because we
 * cannot add older revisions to an existing one. For a small archive, we load
 * the history before we start. */

#include <inttypes.h>
#include <uv.h>

#include "src/archive/view_history.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/data_source.h"
#include "src/cli/terminal.h"
#include "src/kv/hash_point.h"
#include "src/kv/users.h"
#include "src/os/memory.h"
#include "src/os/memory_guard.h"
#include "src/os/private_stdout.h"
#include "src/server/module.h"
#include "src/server/server_read_only.h"

/* If the archive is no larger than this, we read its history before we start
 * serving. That takes a second or two. */
#define SMALL_BYTES (16 * MiB)

#define TOKEN_BYTES 16

struct view {
    struct server_read_only node;
    struct source source;     /* holds the requested state */
    uint64_t sum;             /* checksum of that state, for an archive */
    struct timeline timeline; /* the whole history */
    char token[2 * TOKEN_BYTES + 1];
};

/* --- loading the history of an archive --- */

static bool add_pair(void *sum, const struct kv_pair *pair)
{
    *(uint64_t *)sum += change_sum(pair->numbers.mod, false, pair);
    return true;
}

/* Return a checksum of all keys and values at a revision. */
static uint64_t sum_of(const struct kvstore *s, uint64_t revision)
{
    struct bytes all = {};
    uint64_t sum = 0;

    (void)kvstore_list(s, all, &all, revision, SIZE_MAX, add_pair, &sum);
    return sum;
}

/* Return whether the history that we have loaded contains the requested
 * state. */
static bool has_state(const struct view *v)
{
    const struct kvstore *s = v->timeline.store;
    uint64_t revision = v->source.state.revision;

    return s != nullptr && kvstore_revision(s) >= revision &&
           kvstore_compacted(s) <= revision && sum_of(s, revision) == v->sum;
}

/* Fill in `out` so that the node serves `store`. We remove the users, because
 * our own token is the only login. */
static void set_data(const struct view *v, struct kvstore *store,
                     struct read_only_data *out)
{
    int64_t at = v->source.is_backup ? source_time(&v->source)
                                     : v->source.query.at.second;

    (void)kvstore_load_users(store, (struct bytes){});
    out->store = store;
    out->shown = (struct shown_moment){
        v->source.state.revision, at != 0 ? at : v->source.state.second + 1};
    out->second = out->shown.second;
}

/* Implements server_fixed.read_more. */
static bool read_timeline(struct server_read_only *node,
                          struct read_only_data *out)
{
    struct view *v = container_of(node, struct view, node);
    struct timeline_query q = {
        .fs = v->source.query.fs,
        .keys = v->source.query.keys,
        .dir = v->source.query.dir,
        .history = v->source.state.dir,
        .now = v->source.query.now,
        .revision = v->source.state.revision,
        .sum = v->source.state.sum,
        .bytes_max = min_u64(memory_available(""), memory_guard_left()) / 2,
    };

    timeline_read(&q, &v->timeline);
    if (!has_state(v)) {
        buf_append_str(&v->timeline.notes, "no other moment can be read\n");
        return false;
    }
    set_data(v, v->timeline.store, out);
    out->second =
        v->timeline.second > out->second ? v->timeline.second : out->second;
    out->origins = v->timeline.origins;
    v->timeline.store = nullptr;
    revision_times_init(&v->timeline.origins);
    return true;
}

static void print_notes(struct server_read_only *node)
{
    const struct view *v = container_of(node, struct view, node);

    archive_moment_print_notes("view", &v->timeline.notes);
}

/* --- serving the data of an archive --- */

static int make_token(struct view *v, struct errmsg *em)
{
    uint8_t bytes[TOKEN_BYTES];
    int rc = uv_random(nullptr, nullptr, bytes, sizeof(bytes), 0, nullptr);

    if (rc < 0) {
        return errmsg_set(em, rc, "draw a token");
    }
    for (size_t i = 0; i < sizeof(bytes); i++) {
        (void)snprintf(v->token + 2 * i, 3, "%02x", bytes[i]);
    }
    v->node.token = v->token;
    return 0;
}

/* Append how each kind of client logs in. The browser gets the token in the
 * fragment of the URL, which it sends to no server. */
static void put_logins(const struct view *v, const char *url, struct buf *b)
{
    buf_printf(b, "\nOnly this token opens it:\n  browser:  %s/#token=%s", url,
               v->token);
    buf_printf(b,
               "\n  commands: export RAFTEXAMPLE_URL=%s RAFTEXAMPLE_TOKEN=%s",
               url, v->token);
    buf_printf(b, "\n  curl:     curl -u \"view:$RAFTEXAMPLE_TOKEN\" %s/KEY",
               url);
    buf_printf(b,
               "\n  etcdctl:  etcdctl --endpoints=%s --user "
               "\"view:$RAFTEXAMPLE_TOKEN\" get KEY",
               url);
}

/* Print the URL, the moment, the command that restores this state, and how to
 * log in. */
static void on_open(struct server_read_only *node, const char *url)
{
    const struct view *v = container_of(node, struct view, node);
    char at[TIME_TEXT_ZONE_SIZE];
    AUTO_BUF b = {};

    buf_printf(&b, "%s/ shows ", url);
    if (v->source.query.at.second != 0) {
        buf_printf(&b, "%s, ",
                   time_text_print_in(v->source.query.at.second,
                                      v->source.query.zone, at));
    } else {
        (void)snprintf(at, sizeof(at), "%" PRIu64, v->source.state.revision);
    }
    source_describe(&v->source, &b);
    buf_append_str(&b, ". To restore this state: raftexample restore");
    text_put_shell_word(&b, v->source.state.dir);
    age_keys_put_flag(&b, v->source.query.keys);
    if (!v->source.is_backup) {
        buf_printf(&b, " --at %s", at);
    }
    buf_append_str(&b, " --members URL,...");
    put_logins(v, url, &b);
    (void)puts(buf_cstr(&b));
    (void)fflush(stdout);
}

/* Read the requested state, and also the history if the archive is small. */
static int read_data(struct view *v, struct errmsg *em)
{
    int rc = source_read(&v->source, em);

    if (rc < 0) {
        return rc;
    }
    if (!v->source.is_backup) {
        v->sum = sum_of(v->source.state.store, v->source.state.revision);
    }
    if (v->source.is_backup) {
        kvstore_reset_settings(
            v->source.state.store); /* clear alarms, which could block reads */
    } else if (v->source.state.bytes > SMALL_BYTES) {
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
    set_data(v, v->source.state.store, &v->node.data);
    v->source.state.store = nullptr;
    return 0;
}

int view_run(const struct command_line *c, struct errmsg *em)
{
    /* We never free this, because a worker thread may still be reading the
     * history when the process exits. */
    static struct view v;
    AUTO(options_release) struct options o = {};
    int rc = ERR_USAGE;

    if (server_read_only_options(c->host == nullptr ? "127.0.0.1" : c->host,
                                 c->port == nullptr ? "12390" : c->port, &o,
                                 em) == 0) {
        server_begin_start();
        source_open(&v.source, c);
        v.source.query.keys = age_keys_copy(c->keys);
        v.source.needs_history = true;
        v.node.on_open = on_open;
        rc = read_data(&v, em);
    }
    rc = rc < 0 ? rc : private_stdout_ensure(em); /* we print the token */
    rc = rc < 0 ? rc : make_token(&v, em);
    if (rc == 0) {
        const char *name = v.source.state.original.name;

        o.cluster_name = name == nullptr || name[0] == '\0' ? nullptr : name;
        rc = server_read_only_run(&v.node, &o, &command_logger);
    }
    return rc;
}
