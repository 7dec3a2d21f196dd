/* raftexample undo: restores keys of a running cluster. See undo.h. */

#include "src/cli/undo.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/text.h"
#include "src/cli/change_text.h"
#include "src/cli/commands.h"
#include "src/os/time_text.h"

/* Append the header fields that select the changes to undo. With X-Undo-To,
 * release 0.4 would ignore X-Undo-By. */
static void put_scope(struct buf *b, const struct undo *u)
{
    if (u->c->by == NULL) {
        (void)buf_printf(b, "X-Undo-To: %s\r\n", u->to);
        return;
    }
    (void)buf_printf(b, "X-Since: %s\r\nX-Undo-By: {\"by_base64\":\"", u->to);
    text_put_base64(b, text_bytes(strcmp(u->c->by, "-") == 0 ? "" : u->c->by));
    (void)buf_append_str(b, "\"}\r\n");
}

/* Send the undo to a member of the cluster. Implements undo.request. */
static int request_undo(struct undo *u, bool is_dry, uint64_t unless_after,
                        uint64_t shown_max, struct errmsg *em)
{
    struct history_printer p;
    struct buf fields;
    int rc;

    buf_init(&fields, BUF_UNLIMITED);
    put_scope(&fields, u);
    (void)buf_append_str(&fields, is_dry ? "X-Dry-Run: true\r\n" : "");
    if (unless_after > 0) {
        (void)buf_printf(&fields, "X-Revision: %" PRIu64 "\r\n", unless_after);
    }
    history_printer_init(&p, u->c->json, shown_max);
    p.kept_after = unless_after;
    p.heading = "last changed         by      what the undo writes";
    rc = history_call_and_print(u->c, "POST", buf_cstr(&fields), &p,
                                &u->revision, em);
    buf_release(&fields);
    u->n = p.n;
    u->n_kept = p.n_kept;
    history_print_rest(&p);
    if (rc < 0 && !is_dry && u->n > 0) {
        (void)errmsg_prefix(em, rc,
                            "at least %" PRIu64
                            " keys were restored before this error; repeat the "
                            "command for the others",
                            u->n);
    }
    history_printer_release(&p);
    return rc;
}

static uint64_t lines_shown(const struct command_line *c)
{
    return c->json ? UINT64_MAX : HISTORY_SHOWN_MAX;
}

/* Print "at revision 8", or "at" and a time in the time zone of this
 * machine. */
static void print_moment(const char *to)
{
    int64_t second;
    struct buf b;

    buf_init(&b, BUF_UNLIMITED);
    if (strchr(to, ':') != NULL &&
        time_text_parse(text_bytes(to), 0, &second)) {
        change_text_put_time(&b, second);
    } else {
        (void)buf_printf(&b, "revision %s", to);
    }
    (void)printf("at %s", buf_cstr(&b));
    buf_release(&b);
}

/* Ask for confirmation at the terminal. */
static bool is_confirmed(const struct undo *u)
{
    char answer[8];

    if (u->c->by != NULL) {
        (void)printf("undo the changes of %s in %" PRIu64 " %s? [y/N] ",
                     u->c->by, u->n, u->n == 1 ? "key" : "keys");
    } else {
        (void)printf("restore %" PRIu64 " %s as %s ", u->n,
                     u->n == 1 ? "key" : "keys",
                     u->n == 1 ? "it was" : "they were");
        print_moment(u->to);
        (void)printf("? [y/N] ");
    }
    (void)fflush(stdout);
    return fgets(answer, sizeof(answer), stdin) != NULL &&
           (answer[0] == 'y' || answer[0] == 'Y');
}

static void print_undone(const struct undo *u)
{
    if (u->c->json) {
        return;
    }
    if (u->n == 0) {
        (void)printf("there is nothing to undo%s\n",
                     u->c->by == NULL || u->n_kept > 0
                         ? ""
                         : ": `raftexample changes` shows the authors");
    } else if (u->c->by != NULL) {
        (void)printf("the changes of %s in %" PRIu64
                     " %s are undone; to revert this, run raftexample undo "
                     "with --to %" PRIu64 "\n",
                     u->c->by, u->n, u->n == 1 ? "key" : "keys",
                     u->revision - 1);
    } else {
        (void)printf("%" PRIu64 " %s ", u->n,
                     u->n == 1 ? "key is as it was" : "keys are as they were");
        print_moment(u->to);
        (void)printf("; to revert this, run raftexample undo with --to %" PRIu64
                     "\n",
                     u->revision - 1);
    }
}

/* Show what the undo changes, ask for confirmation, and do it unless somebody
 * has changed the keys since. */
static int undo_shown(struct undo *u, struct errmsg *em)
{
    int rc = u->request(u, true, 0, lines_shown(u->c), em);

    if (rc < 0 || u->c->dry_run || u->n == 0) {
        if (rc == 0 && u->n == 0) {
            print_undone(u);
        }
        return rc;
    }
    if (!is_confirmed(u)) {
        return errmsg_text(em, ERR_REFUSED,
                           "undo cancelled: no keys were changed");
    }
    rc = u->request(u, false, u->revision, 0, em);
    if (rc == 0) {
        print_undone(u);
    }
    return rc;
}

int undo_execute(struct undo *u, struct errmsg *em)
{
    const struct command_line *c = u->c;
    int rc;

    if (c->until == NULL || c->prefix == NULL) {
        return errmsg_text(
            em, ERR_USAGE,
            c->until == NULL
                ? "--to is missing: set it to the time or revision to restore"
                : "the prefix of the keys is missing: add one such as "
                  "/config/, or / for all keys");
    }
    rc = history_moment(&c->to, "--to", c->until, u->to, em);
    if (rc < 0) {
        return rc;
    }
    if (c->yes && !c->dry_run) {
        rc = u->request(u, false, 0, lines_shown(c), em);
        if (rc == 0) {
            print_undone(u);
        }
        return rc;
    }
    if (!c->dry_run && uv_guess_handle(0) != UV_TTY) {
        return errmsg_text(
            em, ERR_INVALID,
            "undo asks for confirmation, but there is no terminal: add "
            "--dry-run to see the changes, or --yes to write them");
    }
    return undo_shown(u, em);
}

int undo_run(const struct command_line *c, struct errmsg *em)
{
    struct undo u = {.c = c, .request = request_undo};

    return c->from == NULL ? undo_execute(&u, em) : undo_from_archive(c, em);
}
