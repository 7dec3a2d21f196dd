/* Runs the steps of an undo, and prints its questions and results. They are the
 * same for all sources of old values. See undo.h. */

#include "src/cli/history/undo.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/key_text.h"
#include "src/cli/history/undo_overlap.h"
#include "src/cli/local_time.h"
#include "src/cli/terminal.h"
#include "src/client/key_calls.h"
#include "src/client/txn_call.h"

bool undo_is_partial(const struct undo *u)
{
    return u->c->by != NULL || u->c->until != NULL;
}

bool undo_covers(const struct undo *u, struct bytes key)
{
    return u->c->is_exact ? bytes_equal(key, buf_bytes(&u->key))
                          : key_prefix_covers(&u->prefix, key);
}

struct bytes undo_common_prefix(const struct undo *u)
{
    return u->c->is_exact ? buf_bytes(&u->key) : key_prefix_common(&u->prefix);
}

int undo_write(struct undo *u, undo_keys_cb *each_key,
               struct history_printer *p, struct errmsg *em)
{
    struct import_batch b;

    import_batch_init(&b, &u->c->to);
    int rc = each_key(u, p, &b, em);

    rc = rc < 0 ? rc : import_batch_send(&b, em);
    rc = rc < 0 ? rc : import_batch_check(&b, em);
    u->revision = b.revision;
    if (rc < 0 && (b.n_set > 0 || rc == ERR_STOPPED)) {
        (void)errmsg_prefix(em, rc, "%" PRIu64 " keys were restored", b.n_set);
    }
    import_batch_release(&b);
    return rc;
}

/* --- what an undo prints --- */

static const char *keys_word(uint64_t n)
{
    return n == 1 ? "key" : "keys";
}

/* Append a text such as "3 keys were changed, 0 created and 2 deleted". */
static void put_counts(struct buf *b, const struct history_printer *p,
                       const char *one, const char *many)
{
    uint64_t n = p->n - p->n_created - p->n_deleted;

    buf_printf(b,
               "%" PRIu64 " %s %s changed, %" PRIu64 " created and %" PRIu64
               " deleted",
               n, keys_word(n), n == 1 ? one : many, p->n_created,
               p->n_deleted);
}

/* Append a phrase such as "as they were at revision 8". If the user gave a
 * time, we print it in the zone that they used. */
static void put_state(struct buf *b, const struct undo *u, uint64_t n)
{
    bool is_time = u->period.start.second != 0;

    buf_append_str(b, n == 1 ? "as it was" : "as they were");
    if (u->is_from_backup) {
        buf_append_str(b, " in the backup");
    } else {
        buf_printf(b, " at %s%s", is_time ? "" : "revision ", u->period.since);
    }
}

/* Append a text such as "the changes of anna in 3 keys". */
static void put_selection(struct buf *b, const struct undo *u, uint64_t n)
{
    buf_append_str(b, "the changes of ");
    text_put_shown(b, text_bytes(u->c->by != NULL ? u->c->by : "this period"));
    buf_printf(b, " in %" PRIu64 " %s", n, keys_word(n));
}

static void put_question(struct buf *b, const struct undo *u,
                         const struct history_printer *p)
{
    put_counts(b, p, "will be", "will be");
    if (undo_is_partial(u)) {
        buf_append_str(b, ": undo ");
        put_selection(b, u, p->n);
    } else {
        buf_printf(b, ": restore %" PRIu64 " %s ", p->n, keys_word(p->n));
        put_state(b, u, p->n);
    }
}

static void put_result(struct buf *b, const struct undo *u,
                       const struct history_printer *p)
{
    put_counts(b, p, "was", "were");
    buf_append_byte(b, '\n');
    if (undo_is_partial(u)) {
        put_selection(b, u, p->n);
        buf_append_str(b, " are undone");
    } else {
        buf_printf(b, "%" PRIu64 " %s ", p->n,
                   p->n == 1 ? "key is" : "keys are");
        put_state(b, u, p->n);
    }
    buf_printf(b, "; to revert this, run raftexample undo with %s--to %" PRIu64,
               u->c->is_exact    ? "--exact "
               : u->c->is_prefix ? "--prefix "
                                 : "",
               u->revision - 1);
}

/* Return whether the key named with --exact exists. If we cannot find out, we
 * assume that it does. */
static bool has_exact_key(const struct undo *u)
{
    Etcd__RangeResponse *r;
    struct errmsg em;

    if (key_get(&u->c->to, buf_bytes(&u->key), &r, &em) < 0) {
        return true;
    }
    bool has_key = r != NULL && undo_covers(u, etcd_key(r->kvs[0]));

    cluster_free(r);
    return has_key;
}

/* Called when there is nothing to undo. Returns an error if the user has
 * probably mistyped the key, the prefix or the author. */
static int check_for_typo(const struct undo *u, struct errmsg *em)
{
    const struct command_line *c = u->c;
    const struct change_filter *f = &u->period.filter;

    if (c->is_exact && f->n_seen == 0 && !has_exact_key(u)) {
        return errmsg_text(em, ERR_NOT_FOUND,
                           "there is no key %s: with --exact, type the whole "
                           "name as raftexample changes prints it",
                           c->prefix);
    }
    return change_filter_check(f, history_prefix(c),
                               c->is_exact || history_has_keys(c), em);
}

/* --- the steps of an undo --- */

enum step {
    DRY_RUN,
    ASK,       /* a dry run that ends with a question */
    WRITE,     /* write without asking */
    CONFIRMED, /* write what the user confirmed, if still unchanged */
};

/* Run one step of the undo, and print the affected keys and a summary. Returns
 * 1 if the user has confirmed the undo, otherwise 0 or an error. */
static int run_step(struct undo *u, enum step step, struct errmsg *em)
{
    const struct command_line *c = u->c;
    bool is_dry = step == DRY_RUN || step == ASK;
    struct history_printer p;
    struct buf text = {0};
    int rc;

    history_printer_init(&p, c->json,
                         step == CONFIRMED ? 0
                         : c->json         ? UINT64_MAX
                                           : HISTORY_SHOWN_MAX);
    p.heading = "last changed         by      what the undo writes";
    /* Values may be secret, and other output often ends up in a log. */
    p.hides_values = uv_guess_handle(1) != UV_TTY;
    p.activity = is_dry ? "comparing" : "undoing";
    p.kept_after = step == CONFIRMED ? u->revision : 0;
    rc = u->request(u, is_dry, &p, em);
    history_print_rest(&p);
    if (rc == 0 && p.n == 0) {
        rc = check_for_typo(u, em);
        buf_append_str(&text, "there is nothing to undo");
    } else if (rc == 0 && step == ASK) {
        put_question(&text, u, &p);
        rc = terminal_confirm(buf_cstr(&text))
                 ? 1
                 : errmsg_text(em, ERR_REFUSED,
                               "undo cancelled: no keys were changed");
    } else if (step == DRY_RUN) {
        put_counts(&text, &p, "would be", "would be");
    } else {
        put_result(&text, u, &p);
    }
    if (rc == 0) {
        (void)fprintf(c->json ? stderr : stdout, "%s\n", buf_cstr(&text));
    }
    buf_release(&text);
    history_printer_release(&p);
    return rc;
}

static int read_period(struct undo *u, struct errmsg *em)
{
    const struct command_line *c = u->c;
    int rc;

    if (c->target == NULL) {
        return errmsg_text(
            em, ERR_USAGE,
            "--to is missing: set it to the time or revision to restore");
    }
    rc = history_period(c, &u->period, em);
    if (rc < 0) {
        return rc;
    }
    local_time_announce("--to", c->target, u->period.start.second);
    local_time_announce("--until", c->until, u->period.filter.until.second);
    return 0;
}

static int run_steps(struct undo *u, struct errmsg *em)
{
    const struct command_line *c = u->c;
    int rc = u->is_from_backup ? 0 : read_period(u, em);

    if (rc == 0 && !c->dry_run && !c->yes && uv_guess_handle(0) != UV_TTY) {
        rc = errmsg_text(
            em, ERR_INVALID,
            "undo asks for confirmation, but there is no terminal: add "
            "--dry-run to see the changes, or --yes to write them");
    }
    rc = rc < 0 ? rc : undo_overlap_check(u, em);
    if (rc < 0) {
        return rc;
    }
    if (c->dry_run) {
        return run_step(u, DRY_RUN, em);
    }
    if (c->yes) {
        return run_step(u, WRITE, em);
    }
    rc = run_step(u, ASK, em);
    return rc > 0 ? run_step(u, CONFIRMED, em) : rc;
}

int undo_execute(struct undo *u, struct errmsg *em)
{
    const char *name = history_prefix(u->c);
    int rc;

    if (u->c->is_exact) {
        key_text_get(&u->key, name);
    } else {
        key_prefix_init(&u->prefix, name);
    }
    u->takes_longer_names = u->c->is_prefix;
    rc = run_steps(u, em);
    buf_release(&u->key);
    key_prefix_release(&u->prefix);
    return rc;
}
