/* `raftexample import` writes the keys from an export file (import_file.h) to
 * the cluster.
 *
 * We read the input up to three times. The first pass validates every line. The
 * second finds keys that were written after the export. If there is a terminal,
 * the user must confirm that we may overwrite those. The last pass writes the
 * keys (src/cli/common/import_batch.h), and skips those that are unchanged.
 *
 * With --prune, we find the keys to delete after the first pass, and ask about
 * them before we write anything. We delete them last, and only if all writes
 * have succeeded. So if the file renames a key, it is never missing under both
 * names (import_prune.h). */

#include <errno.h>
#include <inttypes.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <uv.h>

#include "src/backup/progress_bar.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/cli/commands.h"
#include "src/cli/common/change_text.h"
#include "src/cli/common/import_batch.h"
#include "src/cli/common/key_prefix.h"
#include "src/cli/copies/import_file.h"
#include "src/cli/copies/import_prune.h"
#include "src/cli/terminal.h"

#define SHOWN_MAX 50 /* maximum number of changes that are printed */

enum pass {
    CHECKING,
    COMPARING,
    WRITING,
};

struct import {
    const struct command_line *c;
    struct bytes input;
    struct key_prefix from;
    struct import_prune *prune; /* NULL without --prune */
    bool asks; /* we have a terminal to ask on, and --yes is not set */

    enum pass pass;
    struct progress_bar bar;
    struct import_batch batch;
    struct import_notes notes;
    uint64_t n_read; /* keys read in this pass */
    uint64_t n_keys;
    uint64_t n_expired;

    /* Results of comparing the input with the cluster. */
    uint64_t compared_at; /* revision of the first comparison, or 0 */
    uint64_t n_new;
    uint64_t n_same;
    uint64_t n_timed; /* same value, but rewritten because of a TTL */
    uint64_t n_older; /* value differs, but is not newer than the export */
    uint64_t n_newer;
    struct buf shown;
    uint64_t n_shown;
};

/* --- comparing the import with the cluster --- */

static void show(struct import *im, const struct change_line *l, bool is_newer)
{
    if (!im->asks && !im->c->dry_run) {
        /* A script's output may end up in a log. We print every key name there
         * but no values, because they may be secret. */
        buf_append_str(&im->shown, "newer: ");
        text_put_shown(&im->shown, buf_bytes(&l->key));
        buf_append_byte(&im->shown, '\n');
    } else if (im->n_shown++ < SHOWN_MAX) {
        buf_append_str(&im->shown, is_newer ? "newer: " : "");
        change_text_put_key(&im->shown, l);
    }
}

/* Count a key of the export as new, unchanged, older or newer. l->before is the
 * key's current value in the cluster. */
static void on_compared(void *import, const struct change_line *l,
                        struct import_current current)
{
    struct import *im = import;

    if (!l->has_before) {
        im->n_new++;
    } else if (im->c->missing ||
               bytes_equal(buf_bytes(&l->before), buf_bytes(&l->value))) {
        im->n_same++;
        im->n_timed += !current.is_unchanged;
        return;
    } else if (l->revision > 0 && current.revision > l->revision) {
        im->n_newer++;
        show(im, l, true);
        return;
    } else {
        im->n_older++;
    }
    if (im->c->dry_run) {
        show(im, l, false);
    }
}

/* --- the passes over the input --- */

/* Replace --from at the beginning of a key by --to. Returns false if the key
 * does not begin with --from. */
static bool rename_key(const struct import *im, struct buf *key)
{
    struct bytes from = key_prefix_of(&im->from, buf_bytes(key));
    struct buf name = {0};

    if (from.data == NULL) {
        return false;
    }
    buf_append_str(&name, im->c->target);
    buf_append(&name, key->data + from.len, key->len - from.len);
    buf_release(key);
    *key = name;
    return true;
}

/* Implements import_key_cb. */
static int take_key(void *import, struct change_line *l, struct errmsg *em)
{
    struct import *im = import;
    struct import_condition when = {IMPORT_ALWAYS, 0};

    if (im->c->from != NULL && !rename_key(im, &l->key)) {
        (void)snprintf(l->problem, sizeof(l->problem),
                       "its key does not begin with %s", im->c->from);
        return 0;
    }
    if (l->has_expired) { /* skip a key whose lease has expired */
        im->n_expired += im->pass == CHECKING;
        return 0;
    }
    progress_bar_count(&im->bar, im->n_read++, im->n_keys, "keys");
    if (im->pass == CHECKING && im->prune != NULL) {
        import_prune_keep(im->prune, buf_bytes(&l->key));
    }
    /* A hand-written line may have no revision. We then cannot tell whether the
     * cluster's value is newer, so we don't compare it. */
    if (im->pass == CHECKING ||
        (im->pass == COMPARING && !im->c->dry_run && l->revision == 0)) {
        return 0;
    }
    if (im->c->missing) {
        when = (struct import_condition){IMPORT_IF_EQUAL, 0};
    } else if (im->asks && l->revision > 0 && im->compared_at > 0) {
        when = (struct import_condition){IMPORT_IF_UP_TO, im->compared_at};
    }
    return import_batch_add(&im->batch, l, when, (struct import_lease){0}, em);
}

/* Implements import_written_cb. */
static void on_written(void *import, uint64_t revision)
{
    struct import *im = import;

    if (im->prune != NULL) {
        import_prune_note_write(im->prune, revision);
    }
}

static int run_pass(struct import *im, enum pass pass, struct errmsg *em)
{
    static const char *const names[] = {"reading", "comparing", "importing"};
    int rc;

    im->pass = pass;
    im->n_read = 0;
    import_batch_init(&im->batch, &im->c->to,
                      pass == COMPARING ? on_compared : NULL, im);
    /* With --missing, we need not look for unchanged keys, because each write
     * is conditional on the key not existing. */
    im->batch.skips_unchanged = pass == WRITING && !im->c->missing;
    im->batch.written_cb = on_written;
    progress_bar_begin(&im->bar, names[pass]);
    rc = import_file_read(im->input, take_key, im, &im->notes, em);
    rc = rc < 0 ? rc : import_batch_send(&im->batch, em);
    progress_bar_end(&im->bar);
    import_batch_release(&im->batch);
    return rc;
}

/* --- what an import prints --- */

static void print_notes(const struct import_notes *n)
{
    if (n->unknown[0] != '\0') {
        (void)fprintf(stderr, "warning: unknown fields are ignored: %s\n",
                      n->unknown);
    }
    if (n->n_flags > 0) {
        (void)fprintf(stderr,
                      "warning: %" PRIu64
                      " keys have flags of Consul, which are not stored\n",
                      n->n_flags);
    }
    if (n->n_leases > 0) {
        (void)fprintf(stderr,
                      "warning: %" PRIu64
                      " keys had a lease, but will not expire, because the "
                      "file lacks its TTL\n",
                      n->n_leases);
    }
    if (n->is_partial) {
        (void)fputs("warning: the file lacks some keys, because etcdctl had a "
                    "--limit\n",
                    stderr);
    }
}

static void print_shown(const struct import *im)
{
    if (im->shown.len > 0) {
        (void)fwrite(im->shown.data, 1, im->shown.len,
                     im->asks || im->c->dry_run ? stdout : stderr);
    }
    if (im->n_shown > SHOWN_MAX) {
        (void)printf("and %" PRIu64 " more keys\n", im->n_shown - SHOWN_MAX);
    }
}

static void print_plan(const struct import *im)
{
    print_shown(im);
    if (im->c->missing) {
        (void)printf("%" PRIu64 " keys would be set; %" PRIu64
                     " exist already\n",
                     im->n_new, im->n_same);
        return;
    }
    (void)printf("%" PRIu64 " keys would be set: %" PRIu64 " new, %" PRIu64
                 " with another value, %" PRIu64 " unchanged\n",
                 im->n_new + im->n_older + im->n_newer + im->n_same, im->n_new,
                 im->n_older + im->n_newer, im->n_same);
    if (im->n_newer > 0) {
        (void)printf("%" PRIu64 " of them were written after the export\n",
                     im->n_newer);
    }
    if (im->n_timed > 0) {
        (void)printf("%" PRIu64 " of the unchanged keys would be written, "
                     "because they have a TTL in the file or in the cluster\n",
                     im->n_timed);
    }
}

/* Return how many keys we know to have the value from the file, whether or not
 * we had to write them. */
static uint64_t count_set(const struct import *im)
{
    return im->batch.n_set + im->batch.n_unchanged;
}

/* Scripts compare the "keys are set" count with the number of keys in their
 * file. So we include unchanged keys in that count, and mention them separately
 * on stderr. */
static void print_result(const struct import *im)
{
    (void)printf("%" PRIu64 " keys are set\n", count_set(im));
    if (im->batch.n_unchanged > 0) {
        (void)fflush(stdout);
        (void)fprintf(stderr,
                      "%" PRIu64 " of them were unchanged, and were not "
                      "written again\n",
                      im->batch.n_unchanged);
    }
    if (im->c->missing) {
        (void)printf("skipped, because they already exist: %" PRIu64 "\n",
                     im->batch.n_refused);
    }
    if (im->n_expired > 0) {
        (void)printf("skipped, because they have expired: %" PRIu64 "\n",
                     im->n_expired);
    }
}

/* --- the command "import" --- */

/* List the keys that were written after the export. Without a terminal, we only
 * warn and then overwrite them, because scripts rely on that. */
static int review_newer(struct import *im, struct errmsg *em)
{
    int rc = run_pass(im, COMPARING, em);

    if (rc < 0 && rc != ERR_STOPPED && !im->asks) {
        /* The script may have the right to write, but not to read. */
        (void)fprintf(stderr, "warning: newer values cannot be listed: %s\n",
                      em->text);
        return 0;
    }
    if (rc < 0) {
        return rc == ERR_STOPPED
                   ? rc
                   : errmsg_prefix(
                         em, rc,
                         "the current values could not be read (to "
                         "overwrite them without a comparison, add --yes)");
    }
    im->compared_at = im->batch.revision;
    print_shown(im);
    if (im->n_newer > 0 && !im->asks) {
        (void)fprintf(stderr,
                      "warning: overwriting these %" PRIu64
                      " keys, which were written after the export; raftexample "
                      "export with --at %" PRIu64
                      " shows their previous values\n",
                      im->n_newer, im->compared_at);
    }
    return 0;
}

static uint64_t count_deletions(const struct import *im)
{
    return im->prune != NULL ? import_prune_count(im->prune) : 0;
}

/* Ask for confirmation once, covering both the overwrites and the deletions. */
static int confirm(const struct import *im, struct errmsg *em)
{
    struct buf question = {0};
    bool is_confirmed;

    if (im->n_newer > 0) {
        buf_printf(&question,
                   "overwrite %" PRIu64
                   " keys that were written after the export",
                   im->n_newer);
    }
    if (count_deletions(im) > 0) {
        import_prune_list(im->prune, SHOWN_MAX);
        buf_append_str(&question, im->n_newer > 0 ? ", and " : "");
        import_prune_put_question(&question, im->prune);
    }
    is_confirmed = question.len == 0 || terminal_confirm(buf_cstr(&question));
    buf_release(&question);
    return is_confirmed ? 0
                        : errmsg_text(em, ERR_REFUSED,
                                      "import cancelled: no keys were set");
}

/* Refuse to delete keys if nobody can confirm it. */
static int refuse_unconfirmed(const struct import *im, struct errmsg *em)
{
    struct buf question = {0};

    import_prune_put_question(&question, im->prune);
    (void)errmsg_text(em, ERR_REFUSED,
                      "there is no terminal to ask for confirmation, so "
                      "nothing was changed: add --dry-run to see the changes, "
                      "or --yes to %s",
                      buf_cstr(&question));
    buf_release(&question);
    return ERR_REFUSED;
}

static int show_plan(struct import *im, struct errmsg *em)
{
    int rc = run_pass(im, COMPARING, em);

    if (rc < 0) {
        return rc;
    }
    print_plan(im);
    if (im->prune != NULL) {
        import_prune_print_plan(im->prune);
    }
    return 0;
}

static int review_and_set(struct import *im, struct errmsg *em)
{
    const struct command_line *c = im->c;
    int rc;

    if (count_deletions(im) > 0 && !c->yes && !im->asks) {
        return refuse_unconfirmed(im, em);
    }
    rc = c->yes || c->missing ? 0 : review_newer(im, em);
    if (rc == 0 && im->asks) {
        rc = confirm(im, em);
    }
    rc = rc < 0 ? rc : run_pass(im, WRITING, em);
    if (rc == 0 && !c->missing) {
        rc = import_batch_check(&im->batch, em);
    }
    if (rc == 0) {
        print_result(im);
    }
    return rc;
}

static int check_and_set(struct import *im, struct errmsg *em)
{
    const struct command_line *c = im->c;
    int rc = run_pass(im, CHECKING, em);

    if (rc < 0) {
        return rc;
    }
    if (im->notes.lacks_values && !c->yes) {
        return errmsg_text(em, ERR_REFUSED,
                           "the file has no values: export the keys without "
                           "--keys-only, or add --yes if all values are empty");
    }
    print_notes(&im->notes);
    im->n_keys = im->n_read;
    if (im->prune != NULL) {
        rc = import_prune_survey(im->prune, &im->notes, em);
    }
    if (rc < 0) {
        return rc;
    }
    return c->dry_run ? show_plan(im, em) : review_and_set(im, em);
}

static int run_import(struct import *im, struct errmsg *em)
{
    int rc;

    key_prefix_init(&im->from, im->c->from == NULL ? "" : im->c->from);
    im->prune = im->c->prune != NULL ? import_prune_new(im->c) : NULL;
    rc = check_and_set(im, em);
    if (rc == ERR_STOPPED && im->pass != WRITING) {
        (void)errmsg_text(em, rc, "interrupted: 0 keys were set");
    } else if (rc == ERR_STOPPED) {
        (void)errmsg_text(em, rc,
                          "interrupted: %" PRIu64 " of %" PRIu64
                          " keys were set; the import can be repeated",
                          count_set(im), im->n_keys);
    } else if (rc < 0 && im->batch.n_set > 0) {
        (void)errmsg_prefix(
            em, rc,
            "%" PRIu64
            " keys were set before this error; the import can be repeated",
            count_set(im));
    } else if (rc == 0 && im->prune != NULL && !im->c->dry_run) {
        rc = import_prune_delete(im->prune, em);
    }
    import_prune_free(im->prune);
    key_prefix_release(&im->from);
    buf_release(&im->shown);
    return rc;
}

/* Run the import on the content of `f`. We mmap a regular file, because it may
 * be larger than memory. A pipe cannot be mapped, so we read it into a
 * buffer. */
static int import_from(struct import *im, FILE *f, struct errmsg *em)
{
    void *map = MAP_FAILED;
    struct buf copy = {0};
    struct stat st;
    size_t n;
    int rc;

    if (fstat(fileno(f), &st) == 0 && ftello(f) == 0 &&
        (uint64_t)st.st_size < SIZE_MAX) {
        map = mmap(NULL, (size_t)st.st_size, PROT_READ, MAP_PRIVATE, fileno(f),
                   0);
    }
    if (map != MAP_FAILED) {
        im->input = (struct bytes){map, (size_t)st.st_size};
        rc = run_import(im, em);
        (void)munmap(map, im->input.len);
        return rc;
    }
    while ((n = fread(buf_reserve(&copy, 64 * KiB), 1, 64 * KiB, f)) > 0) {
        buf_commit(&copy, n);
    }
    im->input = buf_bytes(&copy);
    rc = ferror(f) ? errmsg_set(em, -errno, "%s", im->c->words[1])
                   : run_import(im, em);
    buf_release(&copy);
    return rc;
}

int import_run(const struct command_line *c, struct errmsg *em)
{
    bool is_stdin = strcmp(c->words[1], "-") == 0;
    struct import im = {
        .c = c, .asks = !c->yes && uv_guess_handle(is_stdin ? 2 : 0) == UV_TTY};
    FILE *f;
    int rc;

    if ((c->from == NULL) != (c->target == NULL)) {
        return errmsg_text(em, ERR_USAGE,
                           "--from and --to must be set together");
    }
    f = is_stdin ? stdin : fopen(c->words[1], "re");
    if (f == NULL) {
        return errmsg_set(em, -errno, "%s", c->words[1]);
    }
    rc = import_from(&im, f, em);
    if (!is_stdin) {
        (void)fclose(f);
    }
    return rc;
}
