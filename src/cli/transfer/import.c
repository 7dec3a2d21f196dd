/* `raftexample import` writes the keys from a file or a folder to the cluster.
 * It takes these steps, and changes no key before the last:
 *
 *   1. Read the whole input, once (import_file.h, import_folder.h).
 *   2. Compare it with the cluster, which gives the plan (import_plan.h).
 *   3. Check that the cluster would accept the plan (bulk_parts.h).
 *   4. Show the plan (import_report.h), and ask if it destroys something.
 *   5. Carry out exactly that plan (import_write.h). */

#include <errno.h>
#include <inttypes.h>
#include <sys/stat.h>
#include <unistd.h>

#include <uv.h>

#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/key_text.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/transfer/folder_tree.h"
#include "src/cli/transfer/import_file.h"
#include "src/cli/transfer/import_folder.h"
#include "src/cli/transfer/import_report.h"
#include "src/cli/transfer/import_secrets.h"
#include "src/cli/transfer/import_write.h"
#include "src/cli/terminal.h"
#include "src/os/private_stdout.h"

struct import {
    const struct command_line *c;
    bool is_stdin;
    bool is_folder;
    struct key_prefix from;
    struct buf name;    /* of the key that we are adding */
    struct buf refused; /* a line for each file that we must not import */
    struct import_notes notes;
    uint64_t n_expired;
    bool has_revisions; /* the input says when some key was exported */
    struct import_plan plan;
    struct bulk_parts parts;
};

/* --- reading the input --- */

static const char *target_of(const struct import *im)
{
    return im->c->target == nullptr ? "" : im->c->target;
}

/* Return the name that is --to, if that is set, followed by `rest` and `end`.
 */
static struct bytes name_for(struct import *im, struct bytes rest,
                             const char *end)
{
    buf_reset(&im->name);
    buf_append_str(&im->name, target_of(im));
    buf_append(&im->name, rest.data, rest.len);
    buf_append_str(&im->name, end);
    return buf_bytes(&im->name);
}

static struct bulk_key *add_key(struct import *im, struct bytes rest,
                                struct bytes value)
{
    meter_count(&progress_line, "reading", im->plan.n_keys, 0, "keys");
    return import_plan_add(&im->plan, name_for(im, rest, ""), value);
}

/* Return `key` as the name of a file in an export of the widest prefix. */
static struct bytes as_file(struct bytes key)
{
    size_t skip = text_starts_with(key, "/");

    return (struct bytes){key.data + skip, key.len - skip};
}

/* Implements import_folder_cb. We go on after a file that we refuse, so that
 * the user learns of all such files at once. */
static int take_file(void *import, const struct import_entry *e,
                     struct errmsg *)
{
    struct import *im = import;
    struct bytes key = name_for(im, e->name, "");

    if (key.data[key.len - 1] == '/') {
        buf_append(&im->plan.empty_folders, key.data, key.len);
        buf_append_byte(&im->plan.empty_folders, 0);
        return 0;
    }
    const char *why = folder_name_problem(as_file(key));

    if (why != nullptr) {
        text_put_shown(&im->refused, e->name);
        buf_printf(&im->refused, ": %s\n", why);
        return 0;
    }
    (void)add_key(im, e->name, e->content);
    if (e->is_executable) {
        (void)import_plan_add(&im->plan, name_for(im, e->name, FOLDER_MARK),
                              (struct bytes){});
    }
    return 0;
}

/* Return whether `rest`, which is a whole name in its folder, would run into
 * the last word of --to. "/a" and "b" would give "/ab". */
static bool lacks_slash(const struct import *im, struct bytes rest)
{
    const struct command_line *c = im->c;

    return (c->from == nullptr || text_ends_in(c->from, "/")) &&
           c->target != nullptr && !text_ends_in(c->target, "/") &&
           !text_starts_with(rest, "/");
}

/* Implements import_key_cb. */
static int take_line(void *import, struct change_line *l, struct errmsg *)
{
    struct import *im = import;
    struct bytes from = key_prefix_of(&im->from, buf_bytes(&l->key));
    struct bytes rest = {l->key.data + from.len, l->key.len - from.len};

    if (from.data == nullptr) {
        (void)snprintf(l->problem, sizeof(l->problem),
                       "its key does not begin with %s", im->c->from);
    } else if (text_ends_in(target_of(im), "/") &&
               text_starts_with(rest, "/") &&
               (im->c->from == nullptr || !text_ends_in(im->c->from, "/"))) {
        (void)snprintf(l->problem, sizeof(l->problem),
                       "its key would get two slashes in a row: let --from end "
                       "in a slash");
    } else if (lacks_slash(im, rest)) {
        (void)snprintf(l->problem, sizeof(l->problem),
                       "its key would follow --to without a slash: let --to "
                       "end in a slash");
    } else if (l->has_expired) {
        im->n_expired++;
    } else {
        struct bulk_key *k = add_key(im, rest, buf_bytes(&l->value));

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
    struct buf text = {};
    size_t n;

    if (f == nullptr) {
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

static int refuse_files(const struct import *im, struct errmsg *em)
{
    return errmsg_text(em, ERR_REFUSED,
                       "the files above cannot be imported, so nothing was "
                       "changed: move them out of %s",
                       im->c->words[1]);
}

static int read_input(struct import *im, struct errmsg *em)
{
    int rc = im->is_folder
                 ? import_folder_read(im->c->words[1], take_file, im, em)
                 : read_file(im, em);

    progress_line_clear();
    if (rc == 0 && im->refused.len > 0) {
        (void)fputs(buf_cstr(&im->refused), stderr);
        return refuse_files(im, em);
    }
    return rc;
}

/* --- mistakes in the flags and in the input --- */

static bool has_terminal(const struct import *im)
{
    return uv_guess_handle(im->is_stdin ? 2 : 0) == UV_TTY;
}

/* An empty variable in "/config/$team/" would give keys that no machine can
 * write as files. */
static int check_target(const struct import *im, struct errmsg *em)
{
    struct bytes folder = as_file(text_bytes(target_of(im)));

    if (folder.len == 0 || !text_ends_in(target_of(im), "/")) {
        return 0;
    }
    folder.len--;
    const char *why = text_ends_in(target_of(im), "//")
                          ? "it has two slashes in a row"
                          : folder_name_problem(folder);

    return why == nullptr
               ? 0
               : errmsg_text(em, ERR_USAGE,
                             "--to %s cannot be a folder, because %s",
                             target_of(im), why);
}

/* The same variable in "/$team" would delete the keys of all teams. So a slash
 * alone is only enough if we are going to ask. */
static int check_prune(const struct import *im, struct errmsg *em)
{
    const struct command_line *c = im->c;

    if (c->prune.n == 0 || strcmp(c->prune.items[0], "/") != 0 ||
        (has_terminal(im) && !c->yes)) {
        return 0;
    }
    return errmsg_text(
        em, ERR_USAGE,
        "--prune / may come from an empty variable, so nothing was "
        "changed: for one folder, write --prune /FOLDER/; for all "
        "keys below /, write --prune '/*'");
}

static int check_flags(const struct import *im, struct errmsg *em)
{
    const struct command_line *c = im->c;

    if (c->prune.n > 1) {
        return errmsg_text(em, ERR_USAGE,
                           "--prune can be set only once: name a folder that "
                           "contains both, or run one import for each");
    }
    if (!im->is_folder && c->from != nullptr && c->target == nullptr) {
        return errmsg_text(em, ERR_USAGE, "--from needs --to");
    }
    if (im->is_folder && (c->from != nullptr || c->target == nullptr ||
                          !text_ends_in(c->target, "/"))) {
        return errmsg_text(em, ERR_USAGE,
                           "%s is a folder: set --to to a prefix that ends "
                           "with a slash, such as /config/, and no --from",
                           c->words[1]);
    }
    int rc = check_target(im, em);

    return rc < 0 ? rc : check_prune(im, em);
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
            im->c->target != nullptr ? ", which applies to the names after --to"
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
        return errmsg_text(em, ERR_REFUSED,
                           "the file has no values: export the keys without "
                           "--keys-only; if they really are empty, write lines "
                           "such as {\"key\":\"/a\",\"value\":\"\"}");
    }
    /* Such keys are often locks, which nobody would ever release. */
    if (im->notes.n_leases > 0) {
        return errmsg_text(
            em, ERR_REFUSED,
            "%" PRIu64 " keys had a lease, and would never expire, so nothing "
            "was changed. To leave them out, pass the output of etcdctl "
            "through jq 'del(.kvs[] | select(.lease))'. To make them "
            "permanent, use jq 'del(.kvs[].lease)'",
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

/* Consul lets a key have a value and also keys below it. That is fine for keys,
 * but people who come from consul-template will want files. */
static void warn_unless_files(const struct import *im)
{
    AUTO(folder_tree_release) struct folder_tree t = {};
    size_t skip = strlen(target_of(im));

    folder_tree_init(&t, target_of(im));
    for (size_t i = 0; i < im->plan.n_keys; i++) {
        const struct bulk_key *k = im->plan.keys[i];

        folder_tree_add_key(
            &t, (struct bytes){k->name.data + skip, k->name.len - skip},
            k->value);
    }
    folder_tree_check(&t);
    if (t.problems.len > 0) {
        (void)fprintf(
            stderr,
            "warning: export --into cannot write these keys as files:\n%s",
            buf_cstr(&t.problems));
    }
}

/* In a folder, a credential is there by mistake. But a file of keys is usually
 * an export, which must stay fit for copying and restoring, whatever its owner
 * has chosen to store. There we only refuse to write the cluster's own secret.
 */
static bool is_forbidden(const struct import *im, const struct bulk_key *k,
                         enum credential c)
{
    return im->is_folder || (c == CREDENTIAL_LIVE_SECRET &&
                             k->action != BULK_KEEP && k->action != BULK_SPARE);
}

/* We also name the keys that need no change. A dry run of an export thus finds
 * the credentials that are already in a cluster. */
static int check_credentials(const struct import *im, struct errmsg *em)
{
    AUTO(import_secrets_release) struct import_secrets secrets = {};
    size_t skip = im->is_folder ? strlen(target_of(im)) : 0;
    bool is_refused = false;

    import_secrets_init(&secrets, &im->c->to);
    for (size_t i = 0; i < im->plan.n_keys; i++) {
        const struct bulk_key *k = im->plan.keys[i];
        enum credential c = import_secrets_find(&secrets, k->name, k->value);
        AUTO_BUF name = {};

        if (c == CREDENTIAL_NONE) {
            continue;
        }
        key_text_put(&name,
                     (struct bytes){k->name.data + skip, k->name.len - skip});
        (void)fprintf(stderr, "%s%s: %s\n",
                      is_forbidden(im, k, c) ? "" : "warning: ",
                      buf_cstr(&name), import_secrets_reason(c));
        is_refused |= is_forbidden(im, k, c);
    }
    if (!is_refused) {
        return 0;
    }
    return im->is_folder
               ? refuse_files(im, em)
               : errmsg_text(em, ERR_REFUSED,
                             "the secret of this cluster cannot be imported, "
                             "so nothing was changed: remove its keys from the "
                             "file, and replace the secret if others could "
                             "read them");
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
    if (im->notes.is_consul && text_ends_in(target_of(im), "/")) {
        warn_unless_files(im);
    }
    rc = import_plan_compare(&im->plan, &im->c->to, em);
    if (rc < 0) {
        return errmsg_prefix(em, rc, "nothing was changed");
    }
    rc = check_credentials(im, em);
    return rc < 0 ? rc : import_plan_check(&im->plan, em);
}

/* Check that the cluster would accept the plan, and warn of the promises that
 * it cannot keep. */
static int make_parts(struct import *im, struct errmsg *em)
{
    int rc = bulk_parts_make(import_plan_to_bulk(&im->plan), &im->parts, em);

    if (rc < 0) {
        return errmsg_prefix(em, rc, "nothing was changed");
    }
    if (im->plan.is_blind) {
        (void)fputs("warning: you may not read these keys, so they are "
                    "overwritten without a comparison\n",
                    stderr);
    }
    if (im->plan.n_changes > 0 && !im->parts.is_undoable) {
        (void)fputs("warning: this import replaces more than an undo can bring "
                    "back, so it cannot be undone\n",
                    stderr);
    }
    for (size_t i = 0; i < im->plan.n_changes; i++) {
        const struct bulk_key *k = im->plan.changes[i];

        if (k->ttl_s > 0 && k->revision > 0) {
            (void)fputs("warning: keys that exist get a TTL, and no undo takes "
                        "it away again\n",
                        stderr);
            break;
        }
    }
    if (im->parts.list.n > 1) {
        (void)fprintf(stderr,
                      "warning: this import has %zu parts, so readers can see "
                      "a mix of old and new keys while it runs\n",
                      im->parts.list.n);
    }
    return 0;
}

/* Values may be secret, and a file or a pipe often ends in a pipeline's log. */
static int show_changes(const struct import *im, bool is_reviewed,
                        struct errmsg *em)
{
    enum import_view view = im->c->json ? IMPORT_VIEW_JSON
                            : is_reviewed && isatty(STDOUT_FILENO)
                                ? IMPORT_VIEW_DIFF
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
    struct buf summary = {};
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
    size_t n_deletions = p->counts[BULK_DELETE];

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
    AUTO_BUF question = {};

    if (!im->c->yes) {
        put_question(&question, im);
    }
    bool must_ask = question.len > 0;
    int rc = show_changes(im, must_ask && has_terminal(im), em);

    if (rc == 0 && must_ask && !has_terminal(im)) {
        rc = errmsg_text(em, ERR_REFUSED,
                         "there is no terminal to ask for confirmation, so "
                         "nothing was changed: add --dry-run to see the "
                         "changes, or --yes to %s",
                         buf_cstr(&question));
    } else if (rc == 0 && must_ask && !terminal_confirm(buf_cstr(&question))) {
        rc = errmsg_text(em, ERR_REFUSED, "import cancelled: no keys were set");
    }
    return rc;
}

/* --- the command "import" --- */

static int carry_out(struct import *im, struct errmsg *em)
{
    AUTO_BUF summary = {};
    AUTO_BUF changed = {};
    int rc = make_parts(im, em);

    rc = rc < 0 ? rc : show_and_confirm(im, em);
    if (rc < 0) {
        return rc;
    }
    /* We count before we write, because that can replace the plan. */
    import_report_result(&summary, &changed, &im->plan);
    rc = import_write(&im->plan, &im->parts, em);
    if (rc == 0) {
        print_summary(im, &summary);
        (void)fputs(buf_cstr(&changed), stderr);
    }
    return rc;
}

static int run(struct import *im, struct errmsg *em)
{
    int rc = make_plan(im, em);

    if (rc < 0) {
        return rc;
    }
    bool differs = im->plan.n_changes > 0;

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

    if (rc == 0 && c->json) {
        rc = private_stdout_ensure(em); /* the plan has the values */
    }
    if (rc < 0) {
        return rc;
    }
    key_prefix_init(&im.from, c->from == nullptr ? "" : c->from);
    import_plan_init(&im.plan, c);
    im.plan.is_folder = im.is_folder;
    rc = run(&im, em);
    bulk_parts_release(&im.parts);
    import_plan_release(&im.plan);
    key_prefix_release(&im.from);
    buf_release(&im.name);
    buf_release(&im.refused);
    return rc;
}
