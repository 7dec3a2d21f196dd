/* `raftexample import` writes the keys from a file or a folder to the cluster.
 * It takes these steps, and changes no key before the last:
 *
 *   1. Read the whole input, once (import_file.h, import_folder.h).
 *   2. Compare it with the cluster, which gives the plan (import_plan.h).
 *   3. Check that the cluster would accept the plan (import_parts.h).
 *   4. Show the plan (import_report.h), and ask if it destroys something.
 *   5. Carry out exactly that plan (import_write.h). */

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>

#include <uv.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/base/upgrade_step.h"
#include "src/cli/commands.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/copies/import_file.h"
#include "src/cli/copies/import_folder.h"
#include "src/cli/copies/import_report.h"
#include "src/cli/copies/import_write.h"
#include "src/cli/terminal.h"

struct import {
    const struct command_line *c;
    bool is_stdin;
    bool is_folder;
    struct key_prefix from;
    struct buf name; /* of the key that we are adding */
    struct import_notes notes;
    uint64_t n_expired;
    bool has_revisions; /* the input says when some key was exported */
    struct import_plan plan;
    struct import_parts parts;
};

/* --- reading the input --- */

/* Add a key whose name is --to, if that is set, followed by `rest`. */
static struct import_key *add_key(struct import *im, struct bytes rest,
                                  struct bytes value)
{
    buf_reset(&im->name);
    buf_append_str(&im->name, im->c->target == NULL ? "" : im->c->target);
    buf_append(&im->name, rest.data, rest.len);
    meter_count(&progress_line, "reading", im->plan.n_keys, 0, "keys");
    return import_plan_add(&im->plan, buf_bytes(&im->name), value);
}

/* Implements import_folder_cb. */
static int take_file(void *import, struct bytes name, struct bytes content,
                     struct errmsg *em)
{
    (void)em;
    (void)add_key(import, name, content);
    return 0;
}

/* Implements import_key_cb. */
static int take_line(void *import, struct change_line *l, struct errmsg *em)
{
    struct import *im = import;
    struct bytes from = key_prefix_of(&im->from, buf_bytes(&l->key));

    (void)em;
    if (from.data == NULL) {
        (void)snprintf(l->problem, sizeof(l->problem),
                       "its key does not begin with %s", im->c->from);
    } else if (l->has_expired) {
        im->n_expired++;
    } else {
        struct bytes rest = {l->key.data + from.len, l->key.len - from.len};
        struct import_key *k = add_key(im, rest, buf_bytes(&l->value));

        k->ttl_s = l->ttl;
        k->exported_at = l->revision;
        im->has_revisions |= l->revision > 0;
    }
    return 0;
}

/* We copy the file instead of mapping it, because the next run of a pipeline
 * may already be rewriting it. */
static int read_file(struct import *im, struct errmsg *em)
{
    const char *path = im->c->words[1];
    FILE *f = im->is_stdin ? stdin : fopen(path, "re");
    struct buf text = {0};
    size_t n;

    if (f == NULL) {
        return errmsg_set(em, -errno, "%s", path);
    }
    while ((n = fread(buf_reserve(&text, 64 * KiB), 1, 64 * KiB, f)) > 0) {
        buf_commit(&text, n);
    }
    int rc = ferror(f) ? errmsg_set(em, -errno, "%s", path)
                       : import_file_read(buf_bytes(&text), take_line, im,
                                          &im->notes, em);

    buf_release(&text);
    if (!im->is_stdin) {
        (void)fclose(f);
    }
    return rc;
}

static int read_input(struct import *im, struct errmsg *em)
{
    int rc = im->is_folder
                 ? import_folder_read(im->c->words[1], take_file, im, em)
                 : read_file(im, em);

    progress_line_clear();
    return rc;
}

/* --- mistakes in the flags and in the input --- */

static int check_flags(const struct import *im, struct errmsg *em)
{
    const struct command_line *c = im->c;

    if (c->prune.n > 1) {
        return errmsg_text(
            em, ERR_USAGE,
            "--prune can be set only once: name a folder that "
            "contains both, or run one import for each" SEE_CHECK_IMPORTS);
    }
    if (!im->is_folder && (c->from == NULL) != (c->target == NULL)) {
        return errmsg_text(em, ERR_USAGE,
                           "--from and --to must be set together, unless you "
                           "import a folder");
    }
    if (im->is_folder && (c->from != NULL || c->target == NULL ||
                          !text_ends_in(c->target, "/"))) {
        return errmsg_text(em, ERR_USAGE,
                           "%s is a folder: set --to to a prefix that ends "
                           "with a slash, such as /config/, and no --from",
                           c->words[1]);
    }
    return 0;
}

/* Refuse an input with which --prune would delete too much. */
static int check_for_pruning(const struct import *im, struct errmsg *em)
{
    const struct import_plan *p = &im->plan;
    const char *input = im->is_folder ? "folder" : "file";
    bool has_key_below = false;

    if (p->n_keys == 0) {
        return errmsg_text(em, ERR_REFUSED,
                           "the %s is empty, so nothing was changed: to delete "
                           "all keys below %s, use raftexample del --prefix",
                           input, p->prune.typed);
    }
    for (size_t i = 0; i < p->n_keys && !has_key_below; i++) {
        has_key_below = import_prune_covers(&p->prune, p->keys[i]->name);
    }
    if (!has_key_below) {
        return errmsg_text(
            em, ERR_REFUSED,
            "the %s has no key below %s, so nothing was changed: check the %s "
            "and the prefix of --prune%s",
            input, p->prune.typed, input,
            im->c->target != NULL ? ", which applies to the names after --to"
                                  : "");
    }
    if (im->notes.is_partial) {
        return errmsg_text(em, ERR_REFUSED,
                           "--prune needs a complete file, so nothing was "
                           "changed: export the keys without --limit");
    }
    return 0;
}

static int check_input(const struct import *im, struct errmsg *em)
{
    if (im->notes.lacks_values) {
        return errmsg_text(
            em, ERR_REFUSED,
            "the file has no values: export the keys without "
            "--keys-only; if they really are empty, write lines "
            "such as {\"key\":\"/a\",\"value\":\"\"}" SEE_CHECK_IMPORTS);
    }
    /* Such keys are often locks, which nobody would ever release. */
    if (im->notes.n_leases > 0) {
        return errmsg_text(
            em, ERR_REFUSED,
            "%" PRIu64 " keys had a lease, and would never expire, so nothing "
            "was changed. To leave them out, pass the output of etcdctl "
            "through jq 'del(.kvs[] | select(.lease))'. To make them "
            "permanent, use jq 'del(.kvs[].lease)'" SEE_CHECK_IMPORTS,
            im->notes.n_leases);
    }
    return im->c->prune.n > 0 ? check_for_pruning(im, em) : 0;
}

static void print_notes(const struct import_notes *n)
{
    if (n->n_flags > 0) {
        (void)fprintf(stderr,
                      "warning: %" PRIu64
                      " keys have flags of Consul, which are not stored\n",
                      n->n_flags);
    }
    if (n->is_partial) {
        (void)fputs("warning: the file lacks some keys, because etcdctl had a "
                    "--limit\n",
                    stderr);
    }
}

/* --- making and showing the plan --- */

static int make_plan(struct import *im, struct errmsg *em)
{
    int rc = read_input(im, em);

    rc = rc < 0 ? rc : check_input(im, em);
    if (rc < 0) {
        return rc;
    }
    print_notes(&im->notes);
    rc = import_plan_compare(&im->plan, &im->c->to, em);
    if (rc < 0) {
        return errmsg_prefix(em, rc, "nothing was changed");
    }
    return import_plan_check(&im->plan, em);
}

/* Check that the cluster would accept the plan, and warn of the promises that
 * it cannot keep. */
static int make_parts(struct import *im, struct errmsg *em)
{
    int rc = import_parts_make(&im->plan, &im->parts, em);

    if (rc < 0) {
        return errmsg_prefix(em, rc, "nothing was changed");
    }
    if (im->plan.is_blind) {
        (void)fputs("warning: you may not read these keys, so they are "
                    "overwritten without a comparison\n",
                    stderr);
    }
    if (im->parts.list.n > 1) {
        (void)fprintf(stderr,
                      "warning: this import has %zu parts, so readers can see "
                      "a mix of old and new keys while it runs\n",
                      im->parts.list.n);
    }
    return 0;
}

static int show_changes(const struct import *im, bool has_reader,
                        struct errmsg *em)
{
    enum import_view view = im->c->json  ? IMPORT_VIEW_JSON
                            : has_reader ? IMPORT_VIEW_DIFF
                                         : IMPORT_VIEW_NAMES;

    return import_report_changes(&im->plan, view, em);
}

/* Print `summary` and release it. With --json, stdout has only the plan. */
static void print_summary(const struct import *im, struct buf *summary)
{
    if (im->n_expired > 0) {
        buf_printf(summary, "skipped, because they have expired: %" PRIu64 "\n",
                   im->n_expired);
    }
    (void)fputs(buf_cstr(summary), im->c->json ? stderr : stdout);
    (void)fflush(stdout);
    buf_release(summary);
}

/* We show the plan before we check it, because a reviewer may have only the
 * right to read. */
static int run_dry(struct import *im, struct errmsg *em)
{
    struct buf summary = {0};
    int rc = terminal_allow_closed_pipe(show_changes(im, true, em));

    if (rc < 0) {
        return rc;
    }
    import_report_forecast(&summary, &im->plan);
    print_summary(im, &summary);
    return make_parts(im, em);
}

/* --- asking for confirmation --- */

/* Append what the user has to agree to, if there is anything. */
static void put_question(struct buf *b, const struct import *im)
{
    const struct import_plan *p = &im->plan;
    size_t n_deletions = p->counts[IMPORT_DELETE];

    if (p->is_blind && im->has_revisions) {
        buf_append_str(b, "overwrite keys that may be newer than the export");
    }
    if (p->n_newer > 0) {
        buf_printf(b, "overwrite %zu %s written after the export", p->n_newer,
                   p->n_newer == 1 ? "key that was" : "keys that were");
    }
    if (n_deletions > 0) {
        buf_printf(b, "%sdelete %zu %s below %s that the %s lacks",
                   b->len > 0 ? ", and " : "", n_deletions,
                   n_deletions == 1 ? "key" : "keys", p->prune.typed,
                   im->is_folder ? "folder" : "file");
    }
}

static int show_and_confirm(const struct import *im, struct errmsg *em)
{
    bool has_terminal = uv_guess_handle(im->is_stdin ? 2 : 0) == UV_TTY;
    struct buf question = {0};

    if (!im->c->yes) {
        put_question(&question, im);
    }
    bool must_ask = question.len > 0;
    int rc = show_changes(im, must_ask && has_terminal, em);

    if (rc == 0 && must_ask && !has_terminal) {
        rc = errmsg_text(em, ERR_REFUSED,
                         "there is no terminal to ask for confirmation, so "
                         "nothing was changed: add --dry-run to see the "
                         "changes, or --yes to %s" SEE_CHECK_IMPORTS,
                         buf_cstr(&question));
    } else if (rc == 0 && must_ask && !terminal_confirm(buf_cstr(&question))) {
        rc = errmsg_text(em, ERR_REFUSED, "import cancelled: no keys were set");
    }
    buf_release(&question);
    return rc;
}

/* --- the command "import" --- */

static int carry_out(struct import *im, struct errmsg *em)
{
    size_t n_unchanged = 0;
    struct buf summary = {0};
    int rc = make_parts(im, em);

    rc = rc < 0 ? rc : show_and_confirm(im, em);
    if (rc < 0) {
        return rc;
    }
    /* We count before we write, because that can replace the plan. */
    for (size_t i = 0; i < im->plan.n_keys; i++) {
        const struct import_key *k = im->plan.keys[i];

        n_unchanged += k->is_in_input && k->action == IMPORT_KEEP;
    }
    import_report_result(&summary, &im->plan);
    rc = import_write(&im->plan, &im->parts, em);
    if (rc < 0) {
        buf_release(&summary);
        return rc;
    }
    print_summary(im, &summary);
    if (n_unchanged > 0) {
        (void)fprintf(stderr,
                      "%zu of them were unchanged, and were not written "
                      "again\n",
                      n_unchanged);
    }
    return 0;
}

static int run(struct import *im, struct errmsg *em)
{
    int rc = make_plan(im, em);

    if (rc < 0) {
        return rc;
    }
    bool differs = import_plan_differs(&im->plan);

    rc = im->c->dry_run ? run_dry(im, em) : carry_out(im, em);
    if (rc == 0 && im->c->exit_code && differs) {
        return errmsg_text(em, ERR_ANSWER_IS_NO, "%s", "");
    }
    return rc;
}

int import_run(const struct command_line *c, struct errmsg *em)
{
    struct import im = {.c = c, .is_stdin = strcmp(c->words[1], "-") == 0};
    struct stat st;

    if (!im.is_stdin && stat(c->words[1], &st) < 0) {
        return errmsg_set(em, -errno, "%s", c->words[1]);
    }
    im.is_folder = !im.is_stdin && S_ISDIR(st.st_mode);
    int rc = check_flags(&im, em);

    if (rc < 0) {
        return rc;
    }
    key_prefix_init(&im.from, c->from == NULL ? "" : c->from);
    import_plan_init(&im.plan, c);
    im.plan.is_folder = im.is_folder;
    rc = run(&im, em);
    import_parts_release(&im.parts);
    import_plan_release(&im.plan);
    key_prefix_release(&im.from);
    buf_release(&im.name);
    return rc;
}
