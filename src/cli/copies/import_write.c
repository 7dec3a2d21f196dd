/* See import_write.h.
 *
 * If a member fails while we wait for its response, we send the part again,
 * perhaps to another member. It cannot be applied twice, because the first
 * success makes its conditions false. But false conditions then leave us in
 * doubt about who has changed the keys. So we look for the revision of that
 * change, and check whether it is our part.
 *
 * A large import cannot guard all its keys (import_parts.h). So we compare the
 * keys with the input once more at the end. Of two imports that overlap, the
 * one that compares last has then seen the writes of both. */

#include "src/cli/copies/import_write.h"

#include <inttypes.h>

#include "src/base/alloc.h"
#include "src/base/text.h"
#include "src/cli/command_line.h"
#include "src/cli/common/interruption.h"
#include "src/cli/common/progress_line.h"
#include "src/cli/common/undo_advice.h"
#include "src/cli/copies/import_stage.h"
#include "src/client/real_etcd.h"
#include "src/client/roaming.h"
#include "src/os/platform.h"

struct writer {
    const struct import_plan *plan;
    const struct import_parts *parts;
    struct roaming roaming;
    bool can_repeat;
    uint64_t *revisions; /* of the parts that are written */
    size_t n_written;
    size_t n_keys; /* in these parts */

    /* The state of the current part. */
    const struct import_part *part;
    struct buf body;
    bool is_uncertain; /* an attempt may have written it */
    bool may_try_next; /* the last one has had no effect, see cluster_calls.h */
    int result;
};

/* Return a revision at which the current part was not written yet. */
static uint64_t revision_before(const struct writer *w)
{
    return w->n_written > 0 ? w->revisions[w->n_written - 1]
                            : w->plan->last_revision;
}

/* --- finding a write whose response was lost --- */

struct search {
    struct import_lookup lookup;
    bool is_true; /* for all keys that we have looked up */
};

/* Implements import_found_cb. */
static void test_unchanged(void *search, struct import_key *k,
                           const Etcd__KeyValue *then)
{
    struct search *s = search;

    s->is_true &=
        k->revision == (then == NULL ? 0 : (uint64_t)then->mod_revision);
}

/* Implements import_found_cb. */
static void test_written(void *search, struct import_key *k,
                         const Etcd__KeyValue *then)
{
    struct search *s = search;

    if (k->action == IMPORT_DELETE) {
        s->is_true &= then == NULL;
    } else {
        s->is_true &= then != NULL &&
                      (uint64_t)then->mod_revision == s->lookup.at &&
                      bytes_equal(k->value, import_bytes_of(then->value));
    }
}

/* Return 1 if `test` holds for all `keys` at the revision `at`, 0 if it does
 * not, or an error. */
static int test_at(const struct endpoint *to, uint64_t at,
                   struct import_key *const *keys, size_t n,
                   import_found_cb *test, struct errmsg *em)
{
    struct search s = {{.to = to, .at = at, .ctx = &s, .found_cb = test}, true};
    struct import_key **sorted = xmemdup(keys, n * sizeof(struct import_key *));

    import_keys_sort(sorted, n);
    int rc = import_lookup_keys(&s.lookup, sorted, n, em);

    xfree(sorted);
    return rc < 0 ? rc : s.is_true;
}

/* Find the revision at which the current part was written, or return
 * ERR_CHANGED if it was not. On entry, *revision is the cluster's newest. We
 * search by bisection, because a deleted key does not tell when it went. */
static int find_lost_write(const struct writer *w, const struct endpoint *to,
                           uint64_t *revision, struct errmsg *em)
{
    const struct import_part *part = w->part;
    uint64_t unchanged_at = revision_before(w);
    int rc;

    while (unchanged_at + 1 < *revision) {
        uint64_t middle = unchanged_at + (*revision - unchanged_at) / 2;

        rc = test_at(to, middle, part->keys, 1, test_unchanged, em);
        if (rc < 0) {
            return rc;
        }
        if (rc > 0) {
            unchanged_at = middle;
        } else {
            *revision = middle;
        }
    }
    rc = test_at(to, *revision, part->keys, part->n_keys, test_written, em);
    return rc < 0 ? rc : rc > 0 ? 0 : ERR_CHANGED;
}

/* --- writing one part --- */

static int send_part(struct writer *w, const struct endpoint *to,
                     struct errmsg *em)
{
    const struct http_call call = {.method = "POST",
                                   .target = import_parts_target(w->parts),
                                   .body = buf_cstr(&w->body)};
    struct http_answer a;
    Etcd__TxnResponse *r = nullptr;
    int rc = cluster_call(to, &call, &a, em);

    w->may_try_next = rc < 0 && cluster_may_try_next(rc, &a);
    if (rc == 0) {
        rc = cluster_read_answer(to, buf_bytes(&a.body),
                                 &etcd__txn_response__descriptor, &r, em);
    }
    http_answer_release(&a);
    if (rc < 0) {
        w->is_uncertain |= !w->may_try_next && !import_is_refusal(rc);
        return rc;
    }
    uint64_t revision = r->header == NULL ? 0 : (uint64_t)r->header->revision;

    if (!r->succeeded) {
        rc = w->is_uncertain ? find_lost_write(w, to, &revision, em)
                             : ERR_CHANGED;
    }
    cluster_free(r);
    if (rc == 0 || rc == ERR_CHANGED) {
        w->is_uncertain = false;
        w->revisions[w->n_written] = revision;
    }
    return rc;
}

/* Implements roaming_attempt. Returns 0 if another attempt would not help. */
static int attempt(void *writer, struct errmsg *em)
{
    struct writer *w = writer;
    const struct endpoint *to = &w->roaming.to;
    int rc = 0;

    if (w->body.len == 0) {
        rc = import_parts_encode(w->parts, w->part, to, &w->body, em);
    }
    w->may_try_next = rc < 0 && !import_is_refusal(rc);
    w->result = rc < 0 ? rc : send_part(w, to, em);
    if (interruption_is_pending() && !w->is_uncertain) {
        return 0;
    }
    bool is_final = import_is_refusal(w->result) || !w->can_repeat;

    return is_final && !w->may_try_next ? 0 : w->result;
}

static int write_part(struct writer *w, struct errmsg *em)
{
    if (interruption_is_pending()) {
        return errmsg_text(em, ERR_STOPPED, "interrupted");
    }
    w->part = &w->parts->list.items[w->n_written];
    buf_reset(&w->body);
    int rc = roaming_repeat(
        &w->roaming, platform_uptime_ms() + IMPORT_REPEAT_MS, attempt, w, em);

    rc = rc < 0 ? rc : w->result;
    if (rc == 0) {
        w->n_written++;
        w->n_keys += w->part->n_keys;
    } else if (rc == ERR_CHANGED) {
        (void)errmsg_text(em, rc,
                          "another client has changed the keys since the plan "
                          "was made: repeat the import");
    }
    return rc;
}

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

    if (slash != NULL && slash != start.data) {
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
    struct buf command = {0};

    undo_advice_begin(&command, p->c);
    buf_printf(&command, " --to %" PRIu64, to);
    if (until > 0) {
        buf_printf(&command, " --until %" PRIu64, until);
    }
    buf_append_str(&command, " --yes");
    put_scope(&command, p);
    (void)fprintf(stderr, "  %s\n", buf_cstr(&command));
    buf_release(&command);
}

/* Other clients may have written between our parts, and a single undo would
 * revert their writes too. So we print one command for each run of our own
 * revisions, the newest first. A real etcd has no undo. */
static void print_undo(const struct writer *w)
{
    const struct import_plan *p = w->plan;
    bool has_open_end = w->is_uncertain && revision_before(w) > 0;

    if ((w->n_written == 0 && !has_open_end) || !w->parts->is_undoable ||
        (!w->parts->are_large && real_etcd_is_at(&p->c->to))) {
        return;
    }
    (void)fflush(stdout);
    if (has_open_end) {
        (void)fputs("to undo this import, and all later changes in its folder, "
                    "run:\n",
                    stderr);
        print_command(p, revision_before(w), 0);
    } else {
        (void)fputs("to undo this import, run:\n", stderr);
    }
    for (size_t end = w->n_written; end > 0;) {
        size_t first = end - 1;

        while (first > 0 &&
               w->revisions[first - 1] + 1 == w->revisions[first]) {
            first--;
        }
        print_command(p, w->revisions[first] - 1, w->revisions[end - 1]);
        end = first;
    }
}

/* --- writing all parts --- */

static int write_parts(struct writer *w, struct errmsg *em)
{
    size_t n_changes = w->plan->n_changes;
    int rc = import_stage(w->parts, &w->roaming, em);

    while (rc == 0 && w->n_written < w->parts->list.n) {
        meter_count(&progress_line, "importing", w->n_keys, n_changes, "keys");
        rc = write_part(w, em);
    }
    progress_line_clear();
    if (rc == 0) {
        return 0;
    }
    import_stage_cancel(w->parts, &w->roaming.to);
    if (w->is_uncertain) {
        return errmsg_prefix(em, rc,
                             "%zu of %zu changes were written, and %zu more "
                             "may have been",
                             w->n_keys, n_changes, w->part->n_keys);
    }
    return w->n_keys == 0
               ? errmsg_prefix(em, rc, "nothing was changed")
               : errmsg_prefix(em, rc, "%zu of %zu changes were written",
                               w->n_keys, n_changes);
}

/* Return whether another client may have changed a key of the import without
 * making a part fail. That is impossible if all revisions since the plan are
 * ours. */
static bool may_be_mixed(const struct writer *w)
{
    return !w->plan->is_blind && w->parts->list.items[0].guards != GUARDS_ALL &&
           revision_before(w) != w->plan->first_revision + w->n_written;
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
        if (p->changes[i]->ttl_s == 0 ||
            p->changes[i]->action == IMPORT_CHANGE) {
            return errmsg_text(em, ERR_CHANGED,
                               "all changes were written, but another client "
                               "has changed the keys meanwhile: repeat the "
                               "import");
        }
    }
    return 0;
}

int import_write(struct import_plan *plan, const struct import_parts *parts,
                 struct errmsg *em)
{
    const struct command_line *c = plan->c;
    struct writer w = {.plan = plan, .parts = parts};

    if (parts->list.n == 0) {
        return 0;
    }
    roaming_init(&w.roaming, NULL, &c->to, c->urls, c->n_urls);
    w.roaming.to.limit = NULL; /* a large part may take long on a slow link */
    /* Without conditions, a repeated part could be applied twice. */
    w.can_repeat = !plan->is_blind;
    w.revisions = xcalloc(parts->list.n, sizeof(*w.revisions));
    interruption_defer();
    int rc = write_parts(&w, em);

    print_undo(&w);
    interruption_allow();
    if (rc == 0 && may_be_mixed(&w)) {
        rc = compare_again(plan, &w.roaming.to, em);
    }
    roaming_release(&w.roaming);
    buf_release(&w.body);
    xfree(w.revisions);
    return rc;
}
