/* Prints the plan of an import (see import_report.h). */

#include "src/cli/transfer/import_report.h"

#include <inttypes.h>
#include <unistd.h>

#include "httpapi/pair_json.h"
#include "src/base/bounds.h"
#include "src/cli/command_line.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/change_text.h"
#include "src/cli/common/key_text.h"
#include "src/cli/transfer/import_folder_check.h"

/* --- the changes of a plan --- */

static const char *const action_names[BULK_ACTIONS] = {
    [BULK_CREATE] = "create",
    [BULK_CHANGE] = "change",
    [BULK_DELETE] = "delete",
    [BULK_OVERWRITE] = "overwrite",
};

static void put_name(struct buf *b, const struct bulk_key *k)
{
    buf_append_str(b,
                   import_key_is_newer(k) ? "newer" : action_names[k->action]);
    buf_append_str(b, ": ");
    key_text_put(b, k->name);
    buf_append_byte(b, '\n');
}

static void put_diff(struct buf *b, const struct bulk_key *k)
{
    struct change_line l;

    if (k->action != BULK_CREATE && k->action != BULK_CHANGE) {
        put_name(b, k);
        return;
    }
    change_line_init(&l);
    buf_append(&l.key, k->name.data, k->name.len);
    buf_append(&l.value, k->value.data, k->value.len);
    buf_append(&l.before, k->before.data, k->before.len);
    l.has_value = true;
    l.has_before = k->action == BULK_CHANGE;
    buf_append_str(b, import_key_is_newer(k) ? "newer: " : "");
    change_text_put_whole(b, &l);
    change_line_release(&l);
}

static void put_json(struct buf *b, const struct bulk_key *k)
{
    AUTO_BUF line = {};

    pair_json_put_member(&line, '{', "key", k->name);
    buf_printf(&line, ",\"action\":\"%s\"", action_names[k->action]);
    if (k->action == BULK_CHANGE || k->action == BULK_DELETE) {
        pair_json_put_member(&line, ',', "before", k->before);
    }
    if (k->action != BULK_DELETE) {
        pair_json_put_member(&line, ',', "value", k->value);
    }
    if (k->ttl_s > 0) {
        buf_printf(&line, ",\"ttl\":%" PRIu64, k->ttl_s);
    }
    buf_append_str(&line, import_key_is_newer(k) ? ",\"newer\":true}" : "}");
    key_text_put_json(b, buf_bytes(&line));
}

/* Show the change of a mark as one of its file's mode. That goes without saying
 * if the file is deleted, and we cannot know of one if we may not read. */
static void put_mode(struct buf *b, const struct import_plan *p,
                     const struct bulk_key *mark)
{
    const struct bulk_key *file = import_tree_file_of(p, mark);

    if (file != nullptr && (mark->is_in_input || !p->is_blind)) {
        buf_append_str(b,
                       mark->is_in_input ? "executable: " : "not executable: ");
        key_text_put(b, file->name);
        buf_append_byte(b, '\n');
    }
}

static bool is_left_to_holder(const struct import_plan *p,
                              const struct bulk_key *k)
{
    return k->has_lease &&
           (k->is_in_input || import_prune_covers(&p->prune, k->name));
}

static void print_leased(const struct import_plan *p)
{
    AUTO_BUF b = {};

    for (size_t i = 0; i < p->n_keys; i++) {
        if (is_left_to_holder(p, p->keys[i])) {
            buf_append_str(&b, "left alone, because it has a lease: ");
            key_text_put(&b, p->keys[i]->name);
            buf_append_byte(&b, '\n');
        }
    }
    (void)fputs(buf_cstr(&b), stderr);
}

static int flush(struct buf *b, bool is_for_stdout, struct errmsg *em)
{
    if (is_for_stdout) {
        return key_text_print(b, em);
    }
    (void)fputs(buf_cstr(b), stderr);
    buf_reset(b);
    return 0;
}

int import_report_changes(const struct import_plan *p, enum import_view view,
                          struct errmsg *em)
{
    struct buf b = {};
    int rc = 0;

    for (size_t i = 0; i < p->n_changes && rc == 0; i++) {
        const struct bulk_key *k = p->changes[i];

        if (view == IMPORT_VIEW_JSON) {
            put_json(&b, k);
        } else if (import_key_is_mark(p, k)) {
            put_mode(&b, p, k);
        } else if (view == IMPORT_VIEW_DIFF) {
            put_diff(&b, k);
        } else {
            put_name(&b, k);
        }
        if (b.len >= 64 * KiB || i + 1 == p->n_changes) {
            rc = flush(&b, view != IMPORT_VIEW_NAMES || p->c->dry_run, em);
        }
    }
    buf_release(&b);
    (void)fflush(stdout);
    print_leased(p);
    return rc;
}

/* --- the numbers of keys --- */

/* Return how many keys of the input we write, or whose mode we change. */
static size_t count_changed(const struct import_plan *p)
{
    return p->counts[BULK_CREATE] + p->counts[BULK_CHANGE] +
           p->counts[BULK_OVERWRITE] + p->n_modes;
}

/* Return how many keys of the input we skip. Without --missing, these are keys
 * with a lease, which count as unchanged if they have the right value. */
static size_t count_skipped(const struct import_plan *p)
{
    size_t n = 0;

    for (size_t i = 0; i < p->n_keys; i++) {
        const struct bulk_key *k = p->keys[i];

        n += k->is_in_input && k->action == BULK_SPARE &&
             !import_key_is_mark(p, k) && (p->c->missing || k->has_other_value);
    }
    return n;
}

static void put_deletions(struct buf *b, const struct import_plan *p,
                          const char *verb)
{
    size_t n_leased = 0;

    for (size_t i = 0; i < p->n_keys; i++) {
        n_leased +=
            !p->keys[i]->is_in_input && is_left_to_holder(p, p->keys[i]);
    }
    if (p->prune.typed != nullptr) {
        buf_printf(b, "%zu keys %s deleted\n", p->counts[BULK_DELETE], verb);
    }
    if (n_leased > 0) {
        buf_printf(b, "not deleted, because they have a TTL: %zu\n", n_leased);
    }
}

void import_report_forecast(struct buf *b, const struct import_plan *p)
{
    size_t n_new = p->counts[BULK_CREATE];
    size_t n_set = p->n_input - count_skipped(p);

    if (p->c->missing) {
        buf_printf(b, "%zu keys would be set; %zu exist already\n", n_new,
                   count_skipped(p));
    } else {
        buf_printf(b,
                   "%zu keys would be set: %zu new, %zu with another value, ",
                   n_set, n_new, p->counts[BULK_CHANGE]);
        if (p->n_modes > 0) {
            buf_printf(b, "%zu with another mode, ", p->n_modes);
        }
        buf_printf(b, "%zu unchanged\n", n_set - count_changed(p));
    }
    if (p->n_newer > 0) {
        buf_printf(b, "%zu of them were written after the export\n",
                   p->n_newer);
    }
    put_deletions(b, p, "would be");
}

/* Scripts compare the "keys are set" count with the number of keys in their
 * file, so it includes the unchanged keys. People take it for the number of
 * changes, so at a terminal they get only the line that tells the two apart. */
void import_report_result(struct buf *b, struct buf *for_stderr,
                          const struct import_plan *p)
{
    bool is_terminal = isatty(p->c->json ? STDERR_FILENO : STDOUT_FILENO);
    size_t n_skipped = count_skipped(p);
    size_t n_unchanged = p->n_input - n_skipped - count_changed(p);

    if (n_unchanged == 0 || !is_terminal) {
        buf_printf(b, "%zu keys are set\n", p->n_input - n_skipped);
    }
    if (n_unchanged > 0) {
        buf_printf(is_terminal ? b : for_stderr,
                   "%zu keys have changed, and %zu were already up to date\n",
                   count_changed(p), n_unchanged);
    }
    if (p->c->missing) {
        buf_printf(b, "skipped, because they already exist: %zu\n", n_skipped);
    } else if (n_skipped > 0) {
        buf_printf(b, "skipped, because they have a lease: %zu\n", n_skipped);
    }
    put_deletions(b, p, "are");
}
