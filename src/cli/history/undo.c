/* Runs the steps of an undo, and prints its questions and results. They are the
 * same for all sources of old values. See undo.h. */

#include "src/cli/history/undo.h"

#include <inttypes.h>

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/bulk_lookup.h"
#include "src/cli/common/bulk_write.h"
#include "src/cli/common/signals.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/undo_advice.h"
#include "src/cli/history/undo_overlap.h"
#include "src/cli/local_time.h"
#include "src/cli/terminal.h"
#include "src/client/key_calls.h"
#include "src/kv/range_difference.h"

bool undo_is_partial(const struct undo *u)
{
    return u->c->by != nullptr || u->c->until != nullptr;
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

/* --- writing the old values of an archive or a backup ---
 *
 * We write all keys as one revision, on the condition that nobody has changed
 * them since we saw them. Unlike an import, we do not give up if somebody has,
 * because one busy key would then prevent every undo. We leave that key alone,
 * and try again. If clients keep changing further keys, we take fewer keys at a
 * time. */

static constexpr int TRIES_WITH_ALL_KEYS = 3;

int undo_plan_key(struct undo *u, const struct kv_change *c,
                  struct revision_origin origin, bool ends_with_other,
                  bool is_dry, struct history_printer *p, struct errmsg *em)
{
    enum kv_undo t = kv_undo_of(c, ends_with_other);

    if (t == KV_UNDO_IGNORE) {
        return 0;
    }
    if (t == KV_UNDO_RESTORE && !is_dry) {
        const struct bulk_key k = {
            .action = !c->has_before   ? BULK_DELETE
                      : c->is_deletion ? BULK_CREATE
                                       : BULK_CHANGE,
            .name = c->pair.key,
            .value = c->before.value,
            .lease = c->before.numbers.lease,
            .revision = c->is_deletion ? 0 : c->revision,
            .before = c->pair.value,
            .has_lease = c->pair.numbers.lease != 0,
        };

        u->writes = xgrow(u->writes, &u->writes_cap, u->n_writes + 1,
                          sizeof(struct bulk_key *));
        u->writes[u->n_writes++] = xmemdup(&k, sizeof(k));
    }
    return history_print_change(
        p, c, origin, t == KV_UNDO_KEEP ? CHANGE_KEPT : CHANGE_UNDONE, em);
}

/* Implements bulk_found_cb. */
static void spare_if_changed(void *, struct bulk_key *k,
                             const Etcd__KeyValue *now)
{
    if (k->revision != (now == nullptr ? 0 : (uint64_t)now->mod_revision)) {
        k->action = BULK_SPARE;
    }
}

/* Remove the spared keys from u->writes, and return their number. */
static size_t drop_spared(struct undo *u)
{
    size_t n_before = u->n_writes;

    u->n_writes = 0;
    for (size_t i = 0; i < n_before; i++) {
        if (u->writes[i]->action == BULK_SPARE) {
            xfree(u->writes[i]);
        } else {
            u->writes[u->n_writes++] = u->writes[i];
        }
    }
    return n_before - u->n_writes;
}

/* Write the next `n` keys, except for those that others have changed. */
static int write_next(struct undo *u, struct bulk_writer *w, size_t n,
                      struct errmsg *em)
{
    struct bulk_key *const *keys = u->writes + w->n_keys;
    struct bulk_lookup l = {
        .to = &u->c->to, .skips_values = true, .found_cb = spare_if_changed};
    struct bulk_parts parts;
    int rc = bulk_lookup_keys(&l, keys, n, em);

    if (rc < 0) {
        return rc;
    }
    n -= drop_spared(u);
    const struct bulk_plan plan = {.c = u->c,
                                   .keys = keys,
                                   .n_keys = n,
                                   .changes = keys,
                                   .n_changes = n,
                                   .last_revision = l.last_revision};

    rc = bulk_parts_make(plan, &parts, em);
    rc = rc < 0 ? rc : bulk_write(w, &parts, em);
    bulk_parts_release(&parts);
    /* A key that comes and goes could pass each lookup, and fail each write. */
    if (rc == ERR_CHANGED && n == 1) {
        keys[0]->action = BULK_SPARE;
    }
    return rc;
}

/* Carry out u->writes, and set u->revision. */
static int write_planned_keys(struct undo *u, struct errmsg *em)
{
    size_t n_planned = u->n_writes;
    size_t most = n_planned;
    int n_conflicts = 0;
    AUTO(bulk_writer_release) struct bulk_writer w = {};
    int rc = 0;

    bulk_writer_init(&w, u->c);
    interruption_defer();
    while (rc == 0 && w.n_keys < u->n_writes) {
        rc = write_next(u, &w, min_size(most, u->n_writes - w.n_keys), em);
        if (rc == 0) {
            most = min_size(2 * most, n_planned);
        } else if (rc == ERR_CHANGED) {
            most = ++n_conflicts < TRIES_WITH_ALL_KEYS ? most : (most + 1) / 2;
            rc = 0;
        }
    }
    interruption_allow();
    if (rc == 0 && w.n_keys < n_planned) {
        rc = errmsg_text(em, ERR_CHANGED,
                         "%zu keys were changed by others during this command, "
                         "and were not overwritten",
                         n_planned - w.n_keys);
    }
    if (rc < 0) {
        (void)bulk_writer_explain(&w, rc, n_planned, em);
    } else {
        u->revision = w.revisions[0];
    }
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
    text_put_shown(b,
                   text_bytes(u->c->by != nullptr ? u->c->by : "this period"));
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

static void put_flag(struct buf *b, const char *flag, const char *value)
{
    if (value != nullptr && value[0] != '\0') {
        text_put_shell_word(b, flag);
        text_put_shell_word(b, value);
    }
}

/* We print times with their full date, because a relative time such as 10m
 * would mean something else when the user runs the command. */
void undo_put_command(struct buf *b, const struct command_line *c,
                      const struct history_period *period)
{
    undo_advice_begin(b, c);
    put_flag(b, "--to", period->since);
    put_flag(b, "--until", period->until);
    put_flag(b, "--by", c->by);
    put_flag(b, "--from", c->from);
    put_flag(b, "--archive-key", c->from != nullptr ? c->archive_key : nullptr);
    buf_append_str(b, c->dry_run ? " --dry-run" : "");
    buf_append_str(b, c->yes ? " --yes" : "");
    buf_append_str(b, c->json ? " --json" : "");
}

/* Print the undo that also reverts the changes after --until. It asks first,
 * because these may be the work of others. */
static void print_undo_without_end(const struct undo *u)
{
    struct command_line c = *u->c;
    struct history_period period = u->period;
    AUTO_BUF command = {};

    c.yes = false;
    period.until[0] = '\0';
    undo_put_command(&command, &c, &period);
    if (c.is_exact) {
        undo_advice_put_key(&command, buf_bytes(&u->key));
    } else if (c.is_prefix || u->prefix.text.len == 0) {
        undo_advice_put_prefix(&command, u->prefix.text);
    } else {
        undo_advice_put_name(&command, u->prefix.text);
    }
    (void)fflush(stdout);
    (void)fprintf(stderr, "to revert all later changes too%s, run:\n  %s\n",
                  c.is_exact ? "" : ", even those of other keys",
                  buf_cstr(&command));
}

/* `import` and `del` print an undo with --until and --yes, and promise that it
 * reverts them. If it has left keys alone that were written again, even by
 * another undo, it has restored only a part, and must not report success. With
 * --by, leaving the changes of others alone is what the user has asked for. */
static int check_complete(const struct undo *u, const struct history_printer *p,
                          struct errmsg *em)
{
    uint64_t n = p->n_overwritten;

    if (n == 0 || u->c->until == nullptr || u->c->by != nullptr) {
        return 0;
    }
    print_undo_without_end(u);
    return errmsg_text(em, ERR_CHANGED,
                       "%" PRIu64 " %s not restored, because %s changed again "
                       "after --until: see the command above",
                       n, n == 1 ? "key was" : "keys were",
                       n == 1 ? "it has" : "they have");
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
    bool has_key = r != nullptr && undo_covers(u, etcd_key(r->kvs[0]));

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
    AUTO(history_printer_release) struct history_printer p = {};
    AUTO_BUF text = {};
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
    if (rc == 0 && u->n_writes > 0) {
        rc = write_planned_keys(u, em);
    }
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
    return rc == 0 && step == WRITE ? check_complete(u, &p, em) : rc;
}

static int read_period(struct undo *u, struct errmsg *em)
{
    const struct command_line *c = u->c;
    int rc;

    if (c->target == nullptr) {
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
    for (size_t i = 0; i < u->n_writes; i++) {
        xfree(u->writes[i]);
    }
    xfree(u->writes);
    buf_release(&u->key);
    key_prefix_release(&u->prefix);
    return rc;
}
