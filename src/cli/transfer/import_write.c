/* See import_write.h.
 *
 * A large import cannot guard all its keys (bulk_parts.h). So we compare the
 * keys with the input once more at the end. Of two imports that overlap, the
 * one that compares last has then seen the writes of both. */

#include "src/cli/transfer/import_write.h"

#include <inttypes.h>

#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/bulk_write.h"
#include "src/cli/common/signals.h"
#include "src/cli/common/undo_advice.h"

/* --- the commands that undo an import --- */

/* Return the longest beginning that all changed keys share. */
static struct bytes common_start(const struct import_plan *p)
{
    struct bytes start = p->changes[0]->name;

    for (size_t i = 1; i < p->n_changes; i++) {
        struct bytes name = p->changes[i]->name;
        size_t len = 0;

        while (len < min_size(start.len, name.len) &&
               start.data[len] == name.data[len]) {
            len++;
        }
        start.len = len;
    }
    return start;
}

/* Return a prefix of all changed keys, which may be empty. We prefer their
 * folder, unless it is /, which to an undo means all keys. The prefix must not
 * end inside a character or an escape such as %20. */
static struct bytes common_prefix(const struct import_plan *p)
{
    struct bytes start = common_start(p);
    const uint8_t *slash = text_find_last(start, '/');
    size_t len = 0;

    if (slash != nullptr && slash != start.data) {
        return (struct bytes){start.data, (size_t)(slash - start.data) + 1};
    }
    while (len < start.len && start.data[len] != '%' &&
           start.data[len] < 0x80) {
        len++;
    }
    return (struct bytes){start.data, len};
}

/* Append the words that limit an undo to the keys of the import. They must not
 * ask for more than the import's login may write. */
static void put_scope(struct buf *b, const struct import_plan *p)
{
    bool is_pruned = true;

    for (size_t i = 0; i < p->n_changes; i++) {
        is_pruned &= import_prune_covers(&p->prune, p->changes[i]->name);
    }
    struct bytes prefix = is_pruned ? p->prune.prefix.text : common_prefix(p);

    if (p->n_changes == 1 && !is_pruned) {
        undo_advice_put_key(b, p->changes[0]->name);
    } else {
        undo_advice_put_prefix(b, prefix.len == 0
                                      ? text_bytes("/")
                                      : undo_advice_prefix_for(prefix));
    }
}

/* `until` is 0 if the undo has no end. */
static void print_command(const struct import_plan *p, uint64_t to,
                          uint64_t until)
{
    AUTO_BUF command = {};

    undo_advice_begin(&command, p->c);
    buf_printf(&command, " --to %" PRIu64, to);
    if (until > 0) {
        buf_printf(&command, " --until %" PRIu64, until);
    }
    buf_append_str(&command, " --yes");
    put_scope(&command, p);
    (void)fprintf(stderr, "  %s\n", buf_cstr(&command));
}

/* Other clients may have written between our parts, and a single undo would
 * revert their writes too. So we print one command for each run of our own
 * revisions, the newest first. */
static void print_undo(const struct import_plan *p, const struct bulk_writer *w)
{
    bool has_open_end = w->n_uncertain > 0 && w->revision > 0;

    if (w->n_parts == 0 && !has_open_end) {
        return;
    }
    (void)fflush(stdout);
    if (has_open_end) {
        (void)fputs("to undo this import, and all later changes in its folder, "
                    "run:\n",
                    stderr);
        print_command(p, w->revision, 0);
    } else {
        (void)fputs("to undo this import, run:\n", stderr);
    }
    for (size_t end = w->n_parts; end > 0;) {
        size_t first = end - 1;

        while (first > 0 &&
               w->revisions[first - 1] + 1 == w->revisions[first]) {
            first--;
        }
        print_command(p, w->revisions[first] - 1, w->revisions[end - 1]);
        end = first;
    }
}

/* --- writing, and comparing again --- */

/* Return whether another client may have changed a key of the import without
 * making a part fail. That is impossible if all revisions since the plan are
 * ours. */
static bool may_be_mixed(const struct bulk_parts *parts,
                         const struct bulk_writer *w)
{
    return !parts->plan.is_blind && parts->list.items[0].guards != GUARDS_ALL &&
           w->revision != parts->plan.first_revision + w->n_parts;
}

static int compare_again(struct import_plan *p, const struct endpoint *to,
                         struct errmsg *em)
{
    int rc = import_plan_compare(p, to, em);

    if (rc < 0) {
        return errmsg_prefix(em, rc,
                             "all changes were written, but we cannot tell "
                             "whether another import has interfered");
    }
    for (size_t i = 0; i < p->n_changes; i++) {
        /* A key with a TTL may simply have expired. */
        if (p->changes[i]->ttl_s == 0 || p->changes[i]->action == BULK_CHANGE) {
            return errmsg_text(em, ERR_CHANGED,
                               "all changes were written, but another client "
                               "has changed the keys meanwhile: repeat the "
                               "import");
        }
    }
    return 0;
}

int import_write(struct import_plan *plan, const struct bulk_parts *parts,
                 struct errmsg *em)
{
    struct bulk_writer w;

    if (parts->list.n == 0) {
        return 0;
    }
    bulk_writer_init(&w, plan->c);
    interruption_defer();
    int rc = bulk_write(&w, parts, em);

    if (parts->is_undoable && !parts->is_etcd) {
        print_undo(plan, &w);
    }
    interruption_allow();
    if (rc < 0) {
        (void)bulk_writer_explain(&w, rc, plan->n_changes, em);
    } else if (may_be_mixed(parts, &w)) {
        rc = compare_again(plan, &w.retrier.to, em);
    }
    bulk_writer_release(&w);
    return rc;
}
