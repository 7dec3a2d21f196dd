/* Prints the plan of an import (see import_report.h). */

#include "src/cli/copies/import_report.h"

#include <inttypes.h>

#include "httpapi/pair_json.h"
#include "src/base/bounds.h"
#include "src/cli/command_line.h"
#include "src/cli/common/change_line.h"
#include "src/cli/common/change_text.h"
#include "src/cli/common/key_text.h"

/* --- the changes of a plan --- */

static const char *const action_names[IMPORT_ACTIONS] = {
    [IMPORT_CREATE] = "create",       [IMPORT_CHANGE] = "change",
    [IMPORT_RENEW] = "renew",         [IMPORT_DELETE] = "delete",
    [IMPORT_OVERWRITE] = "overwrite",
};

static void put_name(struct buf *b, const struct import_key *k)
{
    buf_append_str(b,
                   import_key_is_newer(k) ? "newer" : action_names[k->action]);
    buf_append_str(b, ": ");
    key_text_put(b, k->name);
    buf_append_byte(b, '\n');
}

static void put_diff(struct buf *b, const struct import_key *k)
{
    struct change_line l;

    if (k->action != IMPORT_CREATE && k->action != IMPORT_CHANGE) {
        put_name(b, k);
        return;
    }
    change_line_init(&l);
    buf_append(&l.key, k->name.data, k->name.len);
    buf_append(&l.value, k->value.data, k->value.len);
    buf_append(&l.before, k->before.data, k->before.len);
    l.has_value = true;
    l.has_before = k->action == IMPORT_CHANGE;
    buf_append_str(b, import_key_is_newer(k) ? "newer: " : "");
    change_text_put_whole(b, &l);
    change_line_release(&l);
}

static void put_json(struct buf *b, const struct import_key *k)
{
    struct buf line = {0};

    pair_json_put_member(&line, '{', "key", k->name);
    buf_printf(&line, ",\"action\":\"%s\"", action_names[k->action]);
    if (k->action == IMPORT_CHANGE || k->action == IMPORT_DELETE) {
        pair_json_put_member(&line, ',', "before", k->before);
    }
    if (k->action != IMPORT_DELETE) {
        pair_json_put_member(&line, ',', "value", k->value);
    }
    if (k->ttl_s > 0) {
        buf_printf(&line, ",\"ttl\":%" PRIu64, k->ttl_s);
    }
    buf_append_str(&line, import_key_is_newer(k) ? ",\"newer\":true}" : "}");
    key_text_put_json(b, buf_bytes(&line));
    buf_release(&line);
}

static int flush(struct buf *b, enum import_view view, struct errmsg *em)
{
    if (view != IMPORT_VIEW_NAMES) {
        return key_text_print(b, em);
    }
    (void)fputs(buf_cstr(b), stderr);
    buf_reset(b);
    return 0;
}

int import_report_changes(const struct import_plan *p, enum import_view view,
                          struct errmsg *em)
{
    struct buf b = {0};
    int rc = 0;

    for (size_t i = 0; i < p->n_changes && rc == 0; i++) {
        switch (view) {
        case IMPORT_VIEW_DIFF:
            put_diff(&b, p->changes[i]);
            break;
        case IMPORT_VIEW_NAMES:
            put_name(&b, p->changes[i]);
            break;
        case IMPORT_VIEW_JSON:
            put_json(&b, p->changes[i]);
            break;
        }
        if (b.len >= 64 * KiB || i + 1 == p->n_changes) {
            rc = flush(&b, view, em);
        }
    }
    buf_release(&b);
    return rc;
}

/* --- the numbers of keys --- */

/* Return how many keys of the input --missing leaves alone. */
static size_t count_existing(const struct import_plan *p)
{
    return p->c->missing ? p->n_input - p->counts[IMPORT_CREATE] : 0;
}

static void put_deletions(struct buf *b, const struct import_plan *p,
                          const char *verb)
{
    size_t n_leased = p->counts[IMPORT_SPARE] - count_existing(p);

    if (p->prune.typed != NULL) {
        buf_printf(b, "%zu keys %s deleted\n", p->counts[IMPORT_DELETE], verb);
    }
    if (n_leased > 0) {
        buf_printf(b, "not deleted, because they have a TTL: %zu\n", n_leased);
    }
}

void import_report_forecast(struct buf *b, const struct import_plan *p)
{
    size_t n_new = p->counts[IMPORT_CREATE];
    size_t n_other = p->counts[IMPORT_CHANGE];

    if (p->c->missing) {
        buf_printf(b, "%zu keys would be set; %zu exist already\n", n_new,
                   count_existing(p));
    } else {
        buf_printf(b,
                   "%zu keys would be set: %zu new, %zu with another value, "
                   "%zu unchanged\n",
                   p->n_input, n_new, n_other, p->n_input - n_new - n_other);
    }
    if (p->n_newer > 0) {
        buf_printf(b, "%zu of them were written after the export\n",
                   p->n_newer);
    }
    if (p->counts[IMPORT_RENEW] > 0) {
        buf_printf(b,
                   "%zu of the unchanged keys would be written, because they "
                   "have a TTL\n",
                   p->counts[IMPORT_RENEW]);
    }
    put_deletions(b, p, "would be");
}

/* Scripts compare the "keys are set" count with the number of keys in their
 * file. So we include unchanged keys in that count. */
void import_report_result(struct buf *b, const struct import_plan *p)
{
    buf_printf(b, "%zu keys are set\n", p->n_input - count_existing(p));
    if (p->c->missing) {
        buf_printf(b, "skipped, because they already exist: %zu\n",
                   count_existing(p));
    }
    put_deletions(b, p, "are");
}
