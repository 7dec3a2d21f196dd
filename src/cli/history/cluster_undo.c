/* The member finds the old values and writes them itself. We only tell it which
 * changes to undo, and print its response. See cluster_undo.h. */

#include "src/cli/history/cluster_undo.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/history/undo.h"

/* Return the name of the HTTP header that carries --to. The member learns from
 * this name which kind of undo we want (docs/http-api.md). */
static const char *header_of_moment(const struct undo *u)
{
    if (u->c->is_exact) {
        return "X-Undo-Key-To";
    }
    return undo_is_partial(u) ? "X-Since" : "X-Undo-To";
}

/* Append the header fields that select the changes to undo. */
static void put_scope(struct buf *b, const struct undo *u)
{
    const char *by = u->c->by;

    buf_printf(b, "%s: %s\r\n", header_of_moment(u), u->period.since);
    if (!u->c->is_exact) {
        buf_printf(b, "X-Longer-Names: %s\r\n",
                   u->takes_longer_names ? "true" : "false");
    }
    if (u->c->until != nullptr) {
        buf_printf(b, "X-Until: %s\r\n", u->period.until);
    }
    if (by != nullptr) {
        buf_append_str(b, "X-Undo-By: {\"by_base64\":\"");
        text_put_base64(b, text_bytes(strcmp(by, "-") == 0 ? "" : by));
        buf_append_str(b, "\"}\r\n");
    }
}

/* List the changes in the period without printing them, so that the filter
 * counts them. check_for_typo needs these counts. */
static int count_changes(struct undo *u, struct errmsg *em)
{
    AUTO(history_printer_release) struct history_printer p = {};
    uint64_t revision;

    history_printer_init(&p, false, 0);
    p.only_key = buf_bytes(&u->key);
    return history_list(u->c, &u->period, &p, &revision, em);
}

/* Send the undo to a member of the cluster. Implements undo.request. */
static int request(struct undo *u, bool is_dry, struct history_printer *p,
                   struct errmsg *em)
{
    const struct command_line *c = u->c;
    struct buf fields = {};
    int rc;

    put_scope(&fields, u);
    buf_append_str(&fields, "Prefer: list-leased\r\n");
    buf_append_str(&fields, is_dry ? "X-Dry-Run: true\r\n" : "");
    if (p->kept_after > 0) {
        buf_printf(&fields, "X-Revision: %" PRIu64 "\r\n", p->kept_after);
    }
    rc = history_call_and_print(c, "POST", buf_cstr(&fields), p, &u->revision,
                                em);
    buf_release(&fields);
    if (rc < 0 && !is_dry && p->n > 0) {
        return errmsg_prefix(em, rc,
                             "at least %" PRIu64
                             " keys were restored before this error; for the "
                             "others, repeat the command within ten minutes, "
                             "with --to %s",
                             p->n, u->period.since);
    }
    return rc == 0 && p->n == 0 &&
                   (c->by != nullptr || history_prefix(c)[0] != '\0')
               ? count_changes(u, em)
               : rc;
}

int undo_from_cluster(const struct command_line *c, struct errmsg *em)
{
    struct undo u = {.c = c, .request = request};

    return undo_execute(&u, em);
}
