/* `raftexample watch` prints the changes of keys as they happen.
 *
 * The member sends Server-sent events (docs/http-api.md). The last event of
 * each revision has an id, from which any member can continue. Events are held
 * back until this id has arrived, so that none is printed twice if the
 * connection breaks in the middle of a revision. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/keys/watch_command.h"
#include "src/cli/terminal.h"
#include "src/client/key_calls.h"
#include "src/client/roaming.h"

struct watch {
    const struct command_line *c;
    struct roaming cluster;
    struct buf prefix;
    uint64_t revision; /* all changes up to this revision are printed */
    bool is_connected; /* the current connection has delivered a line */
    const char *event; /* "put" or "delete" if the current event is a change */
    uint64_t id;       /* of the current event, or 0 */
    struct change_line change;
    struct buf held; /* output that waits for an id */
    int failure;     /* an error that no other member can help with, or 0 */
};

/* --- events of a watch --- */

static void hold_change(struct watch *w, struct bytes json)
{
    struct buf *b = &w->held;

    if (w->c->json) {
        buf_printf(b, "{\"event\":\"%s\",", w->event);
        key_text_put_json(b, (struct bytes){json.data + 1, json.len - 1});
        return;
    }
    buf_printf(b, "%" PRIu64 "  %-6s  ", w->change.revision, w->event);
    key_text_put(b, buf_bytes(&w->change.key));
    if (w->change.has_value) {
        buf_append_str(b, "  ");
        text_put_shown(b, buf_bytes(&w->change.value));
    }
    buf_append_byte(b, '\n');
}

/* Remove `name` from the front of *line, if it is there. */
static bool take_name(struct bytes *line, const char *name)
{
    size_t len = text_starts_with(*line, name) ? strlen(name) : 0;

    *line = (struct bytes){line->data + len, line->len - len};
    return len > 0;
}

static int take_event_line(struct watch *w, struct bytes line,
                           struct errmsg *em)
{
    if (line.len == 0) { /* the event is complete */
        w->event = NULL;
        w->revision = max_u64(w->revision, w->id);
        int rc = w->id == 0 ? 0 : key_text_print(&w->held, em);

        roaming_note_progress(&w->cluster);
        return rc;
    }
    if (text_is(line, "event: reset")) {
        return errmsg_text(em, ERR_REFUSED,
                           "the changes after revision %" PRIu64 " are not "
                           "stored: read the keys again, and start a new watch",
                           w->revision);
    }
    if (take_name(&line, "event: ")) {
        w->id = 0;
        w->event = text_is(line, "put")      ? "put"
                   : text_is(line, "delete") ? "delete"
                                             : NULL;
    } else if (take_name(&line, "id: ")) {
        (void)text_get_u64(line, UINT64_MAX, &w->id);
    } else if (w->event != NULL && take_name(&line, "data: ")) {
        if (!change_line_read(&w->change, line)) {
            return errmsg_text(em, ERR_MALFORMED, "an event has no key");
        }
        hold_change(w, line);
    }
    return 0;
}

/* --- connections of a watch --- */

/* Check the cluster again at the first line of a connection, because it may
 * have been replaced just before we connected. */
static int take_line(void *ctx, struct bytes line, struct errmsg *em)
{
    struct watch *w = ctx;

    if (!w->is_connected) {
        int rc = cluster_check_same(&w->cluster.to, &w->cluster.cluster, em);

        w->failure = rc == ERR_REFUSED ? rc : 0;
        if (rc < 0) {
            return rc;
        }
        w->is_connected = true;
    }
    w->failure = take_event_line(w, line, em);
    return w->failure;
}

/* Print the changes that the current member sends. Returns 0 if we should not
 * try another member, and w->failure then has the reason. */
static int follow(void *ctx, struct errmsg *em)
{
    struct watch *w = ctx;
    struct endpoint to = w->cluster.to;

    to.limit = NULL;
    w->is_connected = false;
    w->event = NULL;
    w->id = 0;
    buf_reset(&w->held);
    int rc =
        key_watch(&to, buf_bytes(&w->prefix), w->revision, take_line, w, em);

    if (w->failure < 0) {
        return 0;
    }
    if (w->is_connected) {
        (void)fprintf(stderr,
                      "%s; continuing after revision %" PRIu64
                      " as soon as a member answers\n",
                      em->text, w->revision);
    }
    return rc;
}

/* Without a prefix before it, a word after "--" is the prefix. Whoever meant it
 * as a command must learn that nothing will run. */
static void warn_of_missing_prefix(const struct command_line *c)
{
    if (c->prefix == c->argv[c->argc - 1] &&
        strcmp(c->argv[c->argc - 2], "--") == 0) {
        (void)fputs("the word after -- is the prefix: to run it as a command, "
                    "name a prefix such as / before --\n",
                    stderr);
    }
}

static int print_changes(const struct command_line *c, struct errmsg *em)
{
    struct watch w = {.c = c};
    int rc;

    warn_of_missing_prefix(c);
    change_line_init(&w.change);
    key_text_get(&w.prefix, c->prefix != NULL ? c->prefix : "");
    rc = key_revision(&c->to, buf_bytes(&w.prefix), &w.revision, em);
    rc = rc < 0 ? rc : roaming_init(&w.cluster, &c->to, c->urls, c->n_urls, em);
    if (rc == 0) {
        (void)fprintf(stderr,
                      "watching for changes after revision %" PRIu64 "\n",
                      w.revision);
        rc = roaming_repeat(&w.cluster, ROAMING_NO_END, follow, &w, em);
    }
    roaming_release(&w.cluster);
    change_line_release(&w.change);
    buf_release(&w.held);
    buf_release(&w.prefix);
    return terminal_allow_closed_pipe(rc < 0 ? rc : w.failure);
}

int watch_run(const struct command_line *c, struct errmsg *em)
{
    return c->program != NULL ? watch_and_run(c, em) : print_changes(c, em);
}
