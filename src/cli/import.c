/* `raftexample import` sets keys from the output of `raftexample export`.
 *
 * The input is read twice. The first pass checks all lines, and finds keys that
 * were written after the export. The operator must confirm that they are
 * overwritten. The second pass sets the keys (import_batch.h). */

#include <errno.h>
#include <inttypes.h>

#include <uv.h>

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"
#include "src/cli/change_text.h"
#include "src/cli/commands.h"
#include "src/cli/change_line.h"
#include "src/cli/import_batch.h"
#include "src/client/line_splitter.h"

#define SHOWN_MAX 50 /* maximum number of keys that are printed */

struct import {
    const struct command_line *c;
    bool is_check; /* check the lines, set no keys */
    struct change_line line;
    struct line_splitter lines; /* valid during read_lines */
    struct import_batch batch;
    struct buf input; /* data from a pipe, which can be read only once */
    uint64_t n_expired;

    /* Keys of the input, compared with the cluster. */
    uint64_t n_new;
    uint64_t n_same;
    uint64_t n_older; /* another value, not newer than the input */
    uint64_t n_newer;
    struct buf shown;
    uint64_t n_shown;
};

/* --- comparing the import with the cluster --- */

static void show(struct import *im, const struct change_line *l, bool is_newer)
{
    if (im->n_shown++ < SHOWN_MAX) {
        (void)buf_append_str(&im->shown, is_newer ? "newer: " : "");
        change_text_put_key(&im->shown, l);
    }
}

/* Count a key of the export as new, unchanged, older or newer. l->before is the
 * key's current value in the cluster, which was written at `revision`. */
static void on_compared(void *import, const struct change_line *l,
                        uint64_t revision)
{
    struct import *im = import;
    bool is_all = im->c->dry_run;

    if (!l->has_before) {
        im->n_new++;
    } else if (im->c->missing ||
               key_compare(buf_bytes(&l->before), buf_bytes(&l->value)) == 0) {
        im->n_same++;
        return;
    } else if (l->revision > 0 && revision > l->revision) {
        im->n_newer++;
        show(im, l, true);
        return;
    } else {
        im->n_older++;
    }
    if (is_all) {
        show(im, l, false);
    }
}

/* Return whether to compare the current line with the cluster. Lines written by
 * hand have no revision. */
static bool is_compared(const struct import *im)
{
    return im->c->dry_run ||
           (!im->c->yes && !im->c->missing && im->line.revision > 0);
}

/* --- reading the lines of an import --- */

/* Replace --from at the beginning of a key by --to. Returns false if the key
 * does not begin with --from. */
static bool rename_key(const struct command_line *c, struct buf *key)
{
    struct bytes from = text_bytes(c->from == NULL ? "" : c->from);
    struct buf name;

    if (key->len < from.len || memcmp(key->data, from.data, from.len) != 0) {
        return false;
    }
    buf_init(&name, BUF_UNLIMITED);
    (void)buf_append_str(&name, c->until == NULL ? "" : c->until);
    (void)buf_append(&name, key->data + from.len, key->len - from.len);
    buf_release(key);
    *key = name;
    return true;
}

static int import_line(void *ctx, struct bytes text, struct errmsg *em)
{
    struct import *im = ctx;
    struct change_line *l = &im->line;

    if (text.len > 0 && text.data[text.len - 1] == '\r') {
        text.len--; /* Windows ends lines with \r\n */
    }
    if (text_trim(text).len == 0) {
        return 0;
    }
    if (!change_line_read(l, text) || !l->has_value || l->key.len == 0) {
        return errmsg_text(em, ERR_MALFORMED,
                           "line %" PRIu64
                           " is not a JSON object with a key and a value, as "
                           "raftexample export writes them",
                           im->lines.n);
    }
    if (!rename_key(im->c, &l->key)) {
        return errmsg_text(em, ERR_INVALID,
                           "line %" PRIu64 ": its key does not begin with %s",
                           im->lines.n, im->c->from);
    }
    if (l->has_expired) { /* skip a key whose lease has expired */
        im->n_expired += im->is_check;
        return 0;
    }
    if (im->is_check) {
        return is_compared(im) ? import_batch_compare(&im->batch, l, em) : 0;
    }
    return import_batch_set(&im->batch, l, em);
}

static int read_file(FILE *f, struct line_splitter *lines, struct errmsg *em)
{
    static uint8_t piece[64 * KiB];
    size_t n;
    int rc = 0;

    while (rc == 0 && (n = fread(piece, 1, sizeof(piece), f)) > 0) {
        rc = line_splitter_add(lines, (struct bytes){piece, n}, em);
    }
    return rc;
}

static int read_lines(struct import *im, FILE *f, struct errmsg *em)
{
    int rc;

    line_splitter_init(&im->lines, import_line, im);
    rc = im->input.len > 0
             ? line_splitter_add(&im->lines, buf_bytes(&im->input), em)
             : read_file(f, &im->lines, em);
    if (rc == 0 && ferror(f)) {
        rc = errmsg_set(em, -errno, "%s", im->c->words[1]);
    }
    if (rc == 0) {
        rc = line_splitter_end(&im->lines, em);
    }
    line_splitter_release(&im->lines);
    return rc < 0 ? rc : import_batch_end(&im->batch, em);
}

/* --- plan and confirmation of an import --- */

static void print_shown(const struct import *im)
{
    (void)fwrite(im->shown.data, 1, im->shown.len, stdout);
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
}

static bool reads_stdin(const struct command_line *c)
{
    return strcmp(c->words[1], "-") == 0;
}

/* Return whether somebody can answer a question. */
static bool has_terminal(const struct command_line *c)
{
    return uv_guess_handle(reads_stdin(c) ? 2 : 0) == UV_TTY;
}

/* Ask for confirmation if the import overwrites newer values. */
static int confirm(const struct import *im, struct errmsg *em)
{
    char answer[8];
    bool is_yes;
    FILE *f;

    if (im->n_newer == 0) {
        return 0;
    }
    print_shown(im);
    (void)fflush(stdout);
    f = reads_stdin(im->c) ? fopen("/dev/tty", "re") : stdin;
    if (f == NULL) {
        return errmsg_set(em, -errno, "/dev/tty");
    }
    (void)fprintf(stderr,
                  "overwrite %" PRIu64
                  " keys that were written after the export? [y/N] ",
                  im->n_newer);
    is_yes = fgets(answer, sizeof(answer), f) != NULL &&
             (answer[0] == 'y' || answer[0] == 'Y');
    if (f != stdin) {
        (void)fclose(f);
    }
    return is_yes ? 0
                  : errmsg_text(em, ERR_REFUSED,
                                "import cancelled: no keys were set");
}

/* --- the command "import" --- */

static void print_result(const struct import *im)
{
    (void)printf("%" PRIu64 " keys are set\n", im->batch.n_set);
    if (im->c->missing) {
        (void)printf("skipped, because they already exist: %" PRIu64 "\n",
                     im->batch.n_refused);
    }
    if (im->n_expired > 0) {
        (void)printf("skipped, because they have expired: %" PRIu64 "\n",
                     im->n_expired);
    }
}

/* Read a pipe into memory, because the input is read twice. */
static int read_pipe(struct import *im, FILE *f, struct errmsg *em)
{
    static uint8_t piece[64 * KiB];
    size_t n;

    while ((n = fread(piece, 1, sizeof(piece), f)) > 0) {
        (void)buf_append(&im->input, piece, n);
    }
    return ferror(f) ? errmsg_set(em, -errno, "%s", im->c->words[1]) : 0;
}

static int check_and_set(struct import *im, FILE *f, struct errmsg *em)
{
    off_t start = ftello(f);
    int rc = start < 0 ? read_pipe(im, f, em) : 0;

    im->is_check = true;
    rc = rc < 0 ? rc : read_lines(im, f, em);
    im->is_check = false;
    if (rc < 0) {
        return rc;
    }
    if (im->c->dry_run) {
        print_plan(im);
        return 0;
    }
    rc = confirm(im, em);
    if (rc == 0 && start >= 0 && fseeko(f, start, SEEK_SET) < 0) {
        rc = errmsg_set(em, -errno, "%s", im->c->words[1]);
    }
    rc = rc < 0 ? rc : read_lines(im, f, em);
    if (rc == 0) {
        print_result(im);
    }
    return rc;
}

static int run_import(const struct command_line *c, FILE *f, struct errmsg *em)
{
    struct import im = {.c = c};
    int rc;

    change_line_init(&im.line);
    buf_init(&im.input, BUF_UNLIMITED);
    buf_init(&im.shown, BUF_UNLIMITED);
    import_batch_init(&im.batch, c, on_compared, &im);
    rc = check_and_set(&im, f, em);
    if (rc < 0 && im.batch.n_set > 0) {
        (void)errmsg_prefix(
            em, rc,
            "%" PRIu64
            " keys were set before this error; the import can be repeated",
            im.batch.n_set);
    }
    import_batch_release(&im.batch);
    buf_release(&im.shown);
    buf_release(&im.input);
    change_line_release(&im.line);
    return rc;
}

int import_run(const struct command_line *c, struct errmsg *em)
{
    struct command_line line = *c;
    bool is_stdin = reads_stdin(c);
    FILE *f;
    int rc;

    if ((c->from == NULL) != (c->until == NULL)) {
        return errmsg_text(em, ERR_USAGE,
                           "--from and --to must be set together");
    }
    f = is_stdin ? stdin : fopen(c->words[1], "re");
    if (f == NULL) {
        return errmsg_set(em, -errno, "%s", c->words[1]);
    }
    /* Without a terminal, overwrite newer values as release 0.4 did. Otherwise
     * existing scripts would fail. */
    line.yes |= !has_terminal(c);
    rc = run_import(&line, f, em);
    if (!is_stdin) {
        (void)fclose(f);
    }
    return rc;
}
