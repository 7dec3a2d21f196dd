/* This file implements `raftexample changes ARCHIVE`, and lists the keys for
 * `raftexample export ARCHIVE`. Both have the same format as for a running
 * node. `export` can also read a backup. */

#include <errno.h>

#include "httpapi/pair_json.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/common/data_source.h"
#include "src/cli/history/changes.h"
#include "src/cli/terminal.h"
#include "src/kv/kvstore.h"
#include "src/os/private_stdout.h"

/* Flush the output, and print to stderr which revision was read. */
static int finish(const struct source *s, struct errmsg *em)
{
    int rc = fflush(stdout) != 0 ? errmsg_set(em, -errno, "stdout") : 0;
    AUTO_BUF b = {};

    source_describe(s, &b);
    (void)fprintf(stderr, "raftexample %s: %s\n", s->c->command->name,
                  buf_cstr(&b));
    return rc;
}

struct printing {
    struct source source;
    struct key_prefix prefix;
    struct history_printer lines; /* only for changes */
    bool has_keys;                /* only for changes */
    struct buf line;              /* only for export, like `cb` and `ctx` */
    history_line_cb *cb;
    void *ctx;
    int rc; /* first error when passing on a line */
    struct errmsg *em;
};

/* Call `cb` for each key that may match the prefix, until it returns false.
 * This can include other keys, so `cb` must still check key_prefix_covers. */
static void each_key(struct printing *p, kv_pair_cb *cb)
{
    struct bytes after = {};

    (void)kvstore_list(p->source.state.store, key_prefix_common(&p->prefix),
                       &after, kvstore_revision(p->source.state.store),
                       SIZE_MAX, cb, p);
}

/* --- changes --- */

static void print_change(void *arg, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    struct printing *p = arg;
    const struct revision_origin origin = {.second = second,
                                           .author = by,
                                           .is_expiry =
                                               p->source.state.is_expired};

    if (p->rc == 0 && key_prefix_covers(&p->prefix, c->pair.key)) {
        p->rc = history_print_change(&p->lines, c, origin, CHANGE_MADE, p->em);
    }
}

static bool note_key(void *arg, const struct kv_pair *pair)
{
    struct printing *p = arg;

    p->has_keys = key_prefix_covers(&p->prefix, pair->key);
    return !p->has_keys;
}

int changes_of_archive(const struct command_line *c, struct errmsg *em)
{
    struct printing p = {.em = em};
    struct history_period period;
    int rc;

    if (c->follow) {
        return errmsg_text(
            em, ERR_USAGE,
            "--follow needs the URL of a running cluster, not an archive");
    }
    rc = private_stdout_ensure(em);
    if (rc < 0) {
        return rc;
    }
    source_open(&p.source, c);
    if (p.source.is_backup) {
        return errmsg_text(em, ERR_INVALID,
                           "%s is not an archive, and a backup has no changes: "
                           "to see its keys, run raftexample export",
                           c->words[0]);
    }
    struct archive_query q = p.source.query;

    rc = history_period(c, &period, em);
    if (rc < 0) {
        return rc;
    }
    key_prefix_init(&p.prefix, history_prefix(c));
    q.prefix = key_prefix_common(&p.prefix);
    q.cb = print_change;
    q.arg = &p;
    q.since = period.start;
    history_printer_init(&p.lines, c->json, UINT64_MAX);
    p.lines.filter = &period.filter;
    rc = archive_moment_check(q, period.filter.until, em);
    q.until = period.filter.until;
    rc = rc < 0 ? rc : archive_moment_read(c, &q, &p.source.state, em);
    rc = rc < 0 ? rc : p.rc;
    if (rc == 0 && p.lines.n == 0) {
        each_key(&p, note_key);
        history_explain_empty(&period.filter, history_prefix(c),
                              p.has_keys || p.source.state.is_partial);
    }
    rc = rc < 0 ? rc : finish(&p.source, em);
    source_close(&p.source);
    history_printer_release(&p.lines);
    key_prefix_release(&p.prefix);
    return terminal_allow_closed_pipe(rc);
}

/* --- export --- */

static bool pass_pair(void *arg, const struct kv_pair *pair)
{
    struct printing *p = arg;
    struct buf *line = &p->line;

    if (key_prefix_covers(&p->prefix, pair->key)) {
        buf_reset(line);
        pair_json_put(line, pair, true);
        p->rc = p->cb(p->ctx, buf_bytes(line), p->em);
    }
    return p->rc == 0;
}

int history_list_archive(const struct command_line *c, history_line_cb *cb,
                         void *ctx, struct errmsg *em)
{
    struct printing p = {.cb = cb, .ctx = ctx, .em = em};

    key_prefix_init(&p.prefix, history_prefix(c));
    source_open(&p.source, c);
    p.source.query.prefix = key_prefix_common(&p.prefix);
    int rc = source_read(&p.source, em);

    if (rc == 0) {
        each_key(&p, pass_pair);
        rc = p.rc < 0 ? p.rc : finish(&p.source, em);
    }
    source_close(&p.source);
    buf_release(&p.line);
    key_prefix_release(&p.prefix);
    return rc;
}
