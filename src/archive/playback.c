/* Applies lines from an archive to a store (see playback.h).
 *
 * Each write raises a key's version by one, which lets us notice a missing
 * change. The archive has no lines for leases, so we create a lease when a key
 * first uses it, and revoke it when its last key is gone. */

#include "src/archive/playback.h"

#include "src/base/alloc.h"
#include "src/kv/users.h"

#define TIDY_LINES 4096 /* call kvstore_tidy after this number of lines */

void playback_begin(struct playback *r, struct kvstore *store)
{
    r->store = store;
    r->n = 0;
    r->pending = (struct buf){};
    /* Changes of settings are not archived, so a base may have old ones. */
    kvstore_reset_settings(store);
}

/* --- applying archived changes to a store --- */

/* If the key has a lease, make sure that this lease exists in the store. */
static void ensure_lease(struct kvstore *s, const struct kv_pair *pair)
{
    int64_t id = pair->numbers.lease;
    uint64_t want = pair->ttl == 0 ? LOST_TTL : pair->ttl;
    uint64_t ttl;
    bool is_there = id != 0 && kvstore_lease_ttl(s, id, &ttl);

    /* If the lease has the wrong TTL and no keys, we create it again. */
    if (is_there && ttl != want && !kvstore_lease_has_many(s, id, 0)) {
        (void)kvstore_revoke(s, id);
        is_there = false;
    }
    if (id != 0 && !is_there) {
        kvstore_load_lease(s, &pair->numbers, want);
    }
}

/* Return whether the store shows that we have already applied `c`. After a
 * crash, an old-format file can repeat changes. */
static bool is_repeated(const struct playback *r, const struct kv_change *c)
{
    if (c->is_deletion) {
        return !c->has_before && !r->is_partial;
    }
    return c->has_before && c->before.numbers.mod == c->revision;
}

/* Return whether `c` is the next change to its key, judging by the key's
 * version. If it is not, we have missed a change. */
static bool is_next(const struct playback *r, const struct kv_change *c)
{
    const struct kv_numbers *n = &c->pair.numbers;

    if (c->is_deletion) {
        return true;
    }
    if (c->has_before) {
        return n->created == c->before.numbers.created &&
               n->version == c->before.numbers.version + 1;
    }
    return r->is_partial || (n->created == c->revision && n->version == 1);
}

/* Return whether `c` changes a key that the caller does not need, and that we
 * have not stored. We go on checking the versions of all older keys, because
 * that shows whether the full backup fits the changes. */
static bool is_left_out(const struct playback *r, const struct kv_change *c)
{
    return !c->has_before && !key_begins_with(c->pair.key, r->prefix) &&
           (c->is_deletion || c->pair.numbers.created > r->first);
}

/* Revoke the lease `id` if it has no key left, to save memory. ensure_lease
 * creates it again if necessary. */
static void end_lease(struct kvstore *s, int64_t id)
{
    if (id != 0 && !kvstore_lease_has_many(s, id, 0)) {
        (void)kvstore_revoke(s, id);
    }
}

static bool apply_change(struct playback *r, const struct line *l)
{
    ASSERT(line_is_change(l));
    struct kv_change c = {
        .revision = l->revision,
        .is_deletion = l->kind == LINE_DELETION,
        .pair = l->pair,
    };
    int64_t lease;
    bool exists = kvstore_get_pair(r->store, l->pair.key, &c.before);

    c.has_before = exists;
    c.pair.numbers.mod = l->revision;
    bool is_checked = !is_left_out(r, &c);

    if (is_checked && is_repeated(r, &c)) {
        return true;
    }
    if (is_checked && !is_next(r, &c)) {
        return false;
    }
    if (r->cb != nullptr) {
        r->cb(r->arg, &c, l);
    }
    /* A key with a lease is always stored, because a needed key may share
     * that lease. */
    if (!is_checked && c.pair.numbers.lease == 0) {
        kvstore_go_on_at(r->store, c.revision);
        return true;
    }
    if (c.is_deletion && !exists) {
        return true;
    }
    if (!c.is_deletion) {
        ensure_lease(r->store, &c.pair);
        r->has_guessed |= c.pair.numbers.lease != 0 && c.pair.ttl == 0;
    }
    lease = exists ? c.before.numbers.lease : 0;
    kvstore_load(r->store, &c);
    end_lease(r->store, lease);
    return true;
}

/* Apply the changes that we have collected for the current revision. */
static bool apply_pending(struct playback *r)
{
    struct bytes lines = buf_bytes(&r->pending);
    struct line l;
    bool ok = true;

    while (ok && line_unpack(&lines, &l)) {
        ok = apply_change(r, &l);
    }
    buf_reset(&r->pending);
    return ok;
}

bool playback_line(struct playback *r, const struct line *l)
{
    bool ok = true;

    if (l->kind == LINE_BEGIN) {
        buf_reset(&r->pending);
    } else if (l->kind == LINE_USERS) {
        ok = kvstore_load_users(r->store, l->users);
    } else if (line_is_change(l)) {
        if (!l->is_followed && r->pending.len == 0) {
            ok = apply_change(r, l);
        } else {
            line_pack(&r->pending, l);
            ok = l->is_followed || apply_pending(r);
        }
    }
    if (++r->n % TIDY_LINES == 0) {
        kvstore_tidy(r->store, SIZE_MAX);
    }
    return ok;
}

/* --- cleaning up after the archived changes --- */

struct lease_survey {
    const struct kvstore *store;
    int64_t *unused; /* ids of leases without a key */
    size_t n;
    size_t cap;
    bool has_lost_ttl; /* a lease that still has keys has LOST_TTL */
};

static int survey_lease(void *arg, int64_t id, uint64_t ttl)
{
    struct lease_survey *found = arg;

    if (!kvstore_lease_has_many(found->store, id, 0)) {
        found->unused = xgrow(found->unused, &found->cap, found->n + 1,
                              sizeof(*found->unused));
        found->unused[found->n++] = id;
    } else {
        found->has_lost_ttl |= ttl == LOST_TTL;
    }
    return 0;
}

/* Remove leases without a key, and records of deleted keys. Otherwise, members
 * that were restored from different backups could have different states. */
bool playback_end(struct playback *r)
{
    struct lease_survey found = {.store = r->store};
    struct kv_view *view = kvstore_freeze(r->store);
    int rc = kv_view_each_lease(view, survey_lease, &found);

    ASSERT(rc == 0);
    kv_view_free(view);
    for (size_t i = 0; i < found.n; i++) {
        (void)kvstore_revoke(r->store, found.unused[i]);
    }
    xfree(found.unused);
    kvstore_forget_deletions(r->store);
    kvstore_tidy(r->store, SIZE_MAX);
    buf_release(&r->pending);
    return r->has_guessed && found.has_lost_ttl;
}
