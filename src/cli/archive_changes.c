/* `raftexample changes ARCHIVE` and `raftexample export ARCHIVE`: print an
 * archive in the format that these commands use for a node. */

#include <errno.h>
#include <inttypes.h>

#include "httpapi/change_json.h"
#include "httpapi/pair_json.h"
#include "src/base/text.h"
#include "src/cli/archive_moment.h"
#include "src/cli/changes.h"
#include "src/cli/commands.h"
#include "src/cli/key_prefix.h"
#include "src/cli/suggest.h"
#include "src/kv/kvstore.h"
#include "src/os/time_text.h"

#define LIST_KEYS 4096 /* number of keys read from the store at once */

struct printing {
    struct key_prefix prefix;
    struct change_filter filter;
    struct history_printer lines;
    bool is_export;
    bool has_keys;
    struct buf text;
    int rc; /* the first error of stdout */
    struct errmsg *em;
};

/* --- printing archived changes --- */

static void print_change(void *arg, const struct kv_change *c, int64_t second,
                         struct bytes by)
{
    struct printing *p = arg;

    if (p->rc == 0 && key_prefix_covers(&p->prefix, c->pair.key)) {
        p->rc =
            history_print_change(&p->lines, c, second, by, CHANGE_MADE, p->em);
    }
}

/* --- exporting keys from an archive --- */

/* Print a key, or only note that there is one if the command lists changes. */
static bool print_pair(void *arg, const struct kv_pair *pair)
{
    struct printing *p = arg;

    if (key_prefix_covers(&p->prefix, pair->key)) {
        p->has_keys = true;
        if (!p->is_export) {
            return false;
        }
        buf_reset(&p->text);
        pair_json_put(&p->text, pair, true);
        (void)buf_append_byte(&p->text, '\n');
        if (fwrite(p->text.data, 1, p->text.len, stdout) < p->text.len) {
            p->rc = errmsg_set(p->em, -errno, "stdout");
        }
    }
    return p->rc == 0;
}

static void print_keys(struct printing *p, const struct kvstore *store)
{
    struct bytes after = {0};

    while (kvstore_list(store, key_prefix_common(&p->prefix), &after,
                        kvstore_revision(store), LIST_KEYS, print_pair, p) &&
           p->rc == 0 && (p->is_export || !p->has_keys)) {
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

static int print_state(struct printing *p, const char *prefix,
                       const char *command, const struct archive_state *s)
{
    if (p->lines.n == 0) {
        print_keys(p, s->store);
        history_explain_empty(p->is_export ? NULL : &p->filter, prefix,
                              p->has_keys || s->is_partial);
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

static int print(const struct command_line *c, bool is_export,
                 struct errmsg *em)
{
    const struct suggest typed = {c, is_export ? "at" : "since"};
    struct printing p = {.filter.by = c->by, .is_export = is_export, .em = em};
    struct archive_query q = {
        .dir = c->words[0], .cb = is_export ? NULL : print_change, .arg = &p};
    struct archive_state state;
    int rc = parse_moment(c, is_export, &q, em);

    if (rc < 0) {
        return rc;
    }
    key_prefix_init(&p.prefix, history_prefix(c));
    history_printer_init(&p.lines, c->json, UINT64_MAX);
    p.lines.filter = &p.filter;
    buf_init(&p.text, BUF_UNLIMITED);
    rc = suggest_read(&typed, &q, &state, em);
    if (rc == 0) {
        rc = print_state(&p, history_prefix(c), c->command->name, &state);
    }
    archive_state_release(&state);
    history_printer_release(&p.lines);
    buf_release(&p.text);
    key_prefix_release(&p.prefix);
    return rc == -EPIPE ? 0 : rc; /* the program that reads stdout has ended */
}

int changes_of_archive(const struct command_line *c, struct errmsg *em)
{
    return print(c, false, em);
}

int export_of_archive(const struct command_line *c, struct errmsg *em)
{
    return print(c, true, em);
}
