/* `raftexample watch` prints the changes of keys as they happen.
 *
 * If a member fails in the middle of a revision, the next one sends the whole
 * revision again. So we hold the changes back until their revision is complete,
 * and none is printed twice. */

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/keys/watch_command.h"
#include "src/cli/terminal.h"
#include "src/client/follow.h"

struct watch {
    const struct command_line *c;
    struct follow follow;
    struct change_line change;
    struct buf held; /* output for the current revision */
};

static void hold_change(struct watch *w, const char *event, struct bytes json)
{
    struct buf *b = &w->held;

    if (w->c->json) {
        buf_printf(b, "{\"event\":\"%s\",", event);
        key_text_put_json(b, (struct bytes){json.data + 1, json.len - 1});
        return;
    }
    buf_printf(b, "%" PRIu64 "  %-6s  ", w->change.revision, event);
    key_text_put(b, buf_bytes(&w->change.key));
    if (w->change.has_value) {
        buf_append_str(b, "  ");
        text_put_shown(b, buf_bytes(&w->change.value));
    }
    buf_append_byte(b, '\n');
}

/* Implements follow.on_event. */
static int take_event(void *ctx, enum follow_kind kind, struct bytes json,
                      struct errmsg *em)
{
    struct watch *w = ctx;

    switch (kind) {
    case FOLLOW_PUT:
    case FOLLOW_RENEWAL:
    case FOLLOW_DELETE:
        if (!change_line_read(&w->change, json)) {
            return errmsg_text(em, ERR_MALFORMED, "an event has no key");
        }
        hold_change(w, kind == FOLLOW_DELETE ? "delete" : "put", json);
        return 0;
    case FOLLOW_REACHED:
        return key_text_print(&w->held, em);
    case FOLLOW_BROKEN:
        buf_reset(&w->held);
        (void)fprintf(stderr, "%s; continuing after revision %" PRIu64 "\n",
                      em->text, w->follow.revision);
        return 0;
    }
    UNREACHABLE();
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

static int follow_from_now(struct follow *f, struct errmsg *em)
{
    int rc = follow_prefix_from_now(f, em);

    if (rc < 0) {
        return rc;
    }
    (void)fprintf(stderr, "watching for changes after revision %" PRIu64 "\n",
                  f->revision);
    rc = follow_run(f, em);
    if (rc == FOLLOW_LOST) {
        return errmsg_text(em, ERR_REFUSED,
                           "the changes after revision %" PRIu64 " are not "
                           "stored, or the cluster was rolled back: read the "
                           "keys again, and start a new watch",
                           f->revision);
    }
    return rc;
}

static int print_changes(const struct command_line *c, struct errmsg *em)
{
    struct watch w = {.c = c};
    struct roaming cluster;
    struct buf name = {0};

    warn_of_missing_prefix(c);
    change_line_init(&w.change);
    key_text_get(&name, c->prefix != NULL ? c->prefix : "");
    const struct bytes prefix = buf_bytes(&name);

    roaming_init(&cluster, "raftexample watch", &c->to, c->urls, c->n_urls);
    w.follow = (struct follow){.cluster = &cluster,
                               .source = follow_prefix,
                               .keys = &prefix,
                               .n_keys = 1,
                               .on_event = take_event,
                               .due_ms = ROAMING_NO_END,
                               .ctx = &w};
    int rc = follow_from_now(&w.follow, em);

    roaming_release(&cluster);
    change_line_release(&w.change);
    buf_release(&w.held);
    buf_release(&name);
    return terminal_allow_closed_pipe(rc);
}

int watch_run(const struct command_line *c, struct errmsg *em)
{
    return c->program != NULL ? watch_and_run(c, em) : print_changes(c, em);
}
