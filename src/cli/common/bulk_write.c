/* See bulk_write.h.
 *
 * If a member fails while we wait for its response, we send the part again,
 * perhaps to another member. It cannot be applied twice, because the first
 * success makes its conditions false. But false conditions then leave us in
 * doubt about who has changed the keys. So we look for the revision of that
 * change, and check whether it is our part.
 *
 * A piece is simpler. It changes no key, and the cluster ignores one that it
 * has already. So after any doubt we just send it again. */

#include "src/cli/common/bulk_write.h"

#include <stdlib.h>

#include "src/base/alloc.h"
#include "src/cli/command_line.h"
#include "src/cli/common/bulk_lookup.h"
#include "src/cli/common/signals.h"
#include "src/cli/common/progress_line.h"
#include "src/kv/kvstore.h"
#include "src/os/platform.h"

/* For how long we try to get one request through. */
#define REPEAT_MS 15000

void bulk_writer_init(struct bulk_writer *w, const struct command_line *c)
{
    *w = (struct bulk_writer){};
    retrier_init(&w->retrier, nullptr, &c->to, c->urls, c->n_urls);
    w->retrier.to.limit = nullptr; /* a part may take long on a slow link */
}

void bulk_writer_release(struct bulk_writer *w)
{
    retrier_release(&w->retrier);
    buf_release(&w->body);
    xfree(w->revisions);
}

/* --- finding a write whose response was lost --- */

struct search {
    struct bulk_lookup lookup;
    bool is_true; /* for all keys that we have looked up */
};

/* Implements bulk_found_cb. */
static void test_unchanged(void *search, struct bulk_key *k,
                           const Etcd__KeyValue *then)
{
    struct search *s = search;

    s->is_true &=
        k->revision == (then == nullptr ? 0 : (uint64_t)then->mod_revision);
}

/* Implements bulk_found_cb. */
static void test_written(void *search, struct bulk_key *k,
                         const Etcd__KeyValue *then)
{
    struct search *s = search;

    if (k->action == BULK_DELETE) {
        s->is_true &= then == nullptr;
    } else {
        s->is_true &= then != nullptr &&
                      (uint64_t)then->mod_revision == s->lookup.at &&
                      bytes_equal(k->value, etcd_value(then));
    }
}

static int compare_names(const void *a, const void *b)
{
    return key_compare((*(struct bulk_key *const *)a)->name,
                       (*(struct bulk_key *const *)b)->name);
}

/* Return 1 if `test` holds for all `keys` at the revision `at`, 0 if it does
 * not, or an error. */
static int test_at(const struct endpoint *to, uint64_t at,
                   struct bulk_key *const *keys, size_t n, bulk_found_cb *test,
                   struct errmsg *em)
{
    struct search s = {{.to = to, .at = at, .ctx = &s, .found_cb = test}, true};
    AUTO_FREE struct bulk_key **sorted =
        xmemdup(keys, n * sizeof(struct bulk_key *));

    qsort(sorted, n, sizeof(struct bulk_key *), compare_names);
    int rc = bulk_lookup_keys(&s.lookup, sorted, n, em);

    return rc < 0 ? rc : s.is_true;
}

/* Return 1 if the current part was written, 0 if it was not, or an error. On
 * entry, *revision is the cluster's newest, and we set it to that of the write.
 * We search by bisection, because a deleted key does not tell when it went. */
static int find_lost_write(const struct bulk_writer *w, uint64_t *revision,
                           struct errmsg *em)
{
    const struct endpoint *to = &w->retrier.to;
    const struct bulk_part *part = w->part;
    uint64_t unchanged_at = w->revision;

    while (unchanged_at + 1 < *revision) {
        uint64_t middle = unchanged_at + (*revision - unchanged_at) / 2;
        int rc = test_at(to, middle, part->keys, 1, test_unchanged, em);

        if (rc < 0) {
            return rc;
        }
        if (rc > 0) {
            unchanged_at = middle;
        } else {
            *revision = middle;
        }
    }
    return test_at(to, *revision, part->keys, part->n_keys, test_written, em);
}

/* --- sending one request --- */

/* Return whether the member has clearly refused a request, so that it has had
 * no effect, and repeating it would not help. */
static bool is_refusal(int rc)
{
    return rc == ERR_REFUSED || rc == ERR_AUTH_FAILED ||
           rc == ERR_PERMISSION_DENIED || rc == ERR_TOO_LARGE ||
           rc == ERR_NOT_FOUND || rc == ERR_LEASE_NOT_FOUND ||
           rc == ERR_CHANGED;
}

/* Send w->body. Returns 1 if the response says "succeeded", 0 if it does not,
 * or an error. *revision receives the cluster's revision. */
static int post(struct bulk_writer *w, uint64_t *revision, struct errmsg *em)
{
    const struct endpoint *to = &w->retrier.to;
    const struct http_call call = {.method = "POST",
                                   .target = bulk_parts_target(w->parts),
                                   .body = (const char *)w->body.data,
                                   .body_len = w->body.len};
    struct http_answer a;
    Etcd__TxnResponse *r = nullptr;
    int rc = cluster_call(to, &call, &a, em);

    w->may_try_next = rc < 0 && cluster_may_try_next(rc, &a);
    if (rc == 0) {
        rc = cluster_read_answer(to, buf_bytes(&a.body),
                                 &etcd__txn_response__descriptor, &r, em);
    }
    if (rc == 0) {
        *revision = r->header == nullptr ? 0 : (uint64_t)r->header->revision;
        rc = r->succeeded != 0;
    }
    http_answer_release(&a);
    cluster_free(r);
    return rc;
}

static int send_piece(struct bulk_writer *w, struct errmsg *em)
{
    uint64_t revision;
    int rc = post(w, &revision, em);

    if (rc == 0) {
        return errmsg_text(em, ERR_CHANGED,
                           "the cluster has dropped what was sent so far, "
                           "because the command has stalled for a minute, or "
                           "rights have changed: repeat the command");
    }
    return rc < 0 ? rc : 0;
}

static int send_part(struct bulk_writer *w, struct errmsg *em)
{
    uint64_t revision = 0;
    int rc = w->body.len > 0 ? 0
                             : bulk_parts_encode(w->parts, w->part,
                                                 &w->retrier.to, &w->body, em);

    if (rc < 0) {
        return rc;
    }
    rc = post(w, &revision, em);
    if (rc < 0 && !w->may_try_next && !is_refusal(rc)) {
        w->n_uncertain = w->part->n_keys;
    } else if (rc == 0 && w->n_uncertain > 0) {
        rc = find_lost_write(w, &revision, em);
    }
    if (rc < 0) {
        return rc;
    }
    w->n_uncertain = 0;
    if (rc == 0) {
        return errmsg_text(em, ERR_CHANGED,
                           "another client has changed the keys since the plan "
                           "was made: repeat the command");
    }
    w->revisions =
        xrealloc_array(w->revisions, w->n_parts + 1, sizeof(revision));
    w->revisions[w->n_parts++] = w->revision = revision;
    w->n_keys += w->part->n_keys;
    return 0;
}

/* Implements retrier_attempt. Returns 0 if another attempt would not help. */
static int attempt(void *writer, struct errmsg *em)
{
    struct bulk_writer *w = writer;

    w->may_try_next = false;
    w->result = w->part == nullptr ? send_piece(w, em) : send_part(w, em);
    /* Without conditions, a repeated part could be applied twice. And after a
     * signal, we only go on to learn what we have written. */
    if (w->n_uncertain > 0 ? w->parts->plan.is_blind
                           : interruption_is_pending()) {
        return 0;
    }
    return is_refusal(w->result) && !w->may_try_next ? 0 : w->result;
}

/* Send the current piece or part, to several members if necessary. */
static int send_request(struct bulk_writer *w, struct errmsg *em)
{
    if (interruption_is_pending()) {
        return errmsg_text(em, ERR_STOPPED, "interrupted");
    }
    int rc = retrier_repeat(&w->retrier, platform_uptime_ms() + REPEAT_MS,
                            attempt, w, em);

    return rc < 0 ? rc : w->result;
}

/* --- writing all parts --- */

int bulk_write(struct bulk_writer *w, const struct bulk_parts *parts,
               struct errmsg *em)
{
    size_t n_earlier = w->n_keys;
    int rc = 0;

    w->parts = parts;
    w->part = nullptr;
    w->revision = parts->plan.last_revision;
    for (size_t i = 0; i < parts->pieces.n && rc == 0; i++) {
        meter_count(&progress_line, "sending", i, parts->pieces.n, "pieces");
        buf_reset(&w->body);
        bulk_parts_encode_piece(parts, i, &w->body);
        rc = send_request(w, em);
    }
    for (size_t i = 0; i < parts->list.n && rc == 0; i++) {
        meter_count(&progress_line, "writing", w->n_keys - n_earlier,
                    parts->plan.n_changes, "keys");
        buf_reset(&w->body);
        w->part = &parts->list.items[i];
        rc = send_request(w, em);
    }
    progress_line_clear();
    if (rc < 0 && parts->pieces.n > 0) {
        struct errmsg ignored;

        /* If this fails, the cluster drops the pieces after a minute. */
        buf_reset(&w->body);
        bulk_parts_encode_cancel(parts, &w->body);
        (void)send_piece(w, &ignored);
    }
    return rc;
}

int bulk_writer_explain(const struct bulk_writer *w, int rc, size_t n_changes,
                        struct errmsg *em)
{
    if (w->n_uncertain > 0) {
        return errmsg_prefix(em, rc,
                             "%zu of %zu changes were written, and %zu more "
                             "may have been",
                             w->n_keys, n_changes, w->n_uncertain);
    }
    return w->n_keys == 0
               ? errmsg_prefix(em, rc, "nothing was changed")
               : errmsg_prefix(em, rc, "%zu of %zu changes were written",
                               w->n_keys, n_changes);
}
