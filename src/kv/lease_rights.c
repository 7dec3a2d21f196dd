/* Implements lease_rights.h.
 *
 * Each put appends its key to the lease's list of keys, and increments the
 * lease's n_attached. Suppose that all keys passed a test, and n_attached has
 * grown by n since. Then we only need to test the last n keys in the list. */

#include "src/kv/lease_rights.h"

#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/buf.h"
#include "src/kv/state.h"

/* We do not cache results for a lease with this many keys or fewer. */
#define FEW_KEYS 64

/* The cache may use BYTES_MIN, plus BYTES_PER_KEY for each key in the store,
 * since more keys allow more large leases. */
#define BYTES_MIN     (256 * KiB)
#define BYTES_PER_KEY 4

/* The cached result of one test for one lease. */
struct result {
    struct bytes id; /* built by put_result_id; owned */
    /* The value of lease.n_attached when all keys last passed, or 0. */
    uint64_t n_passed;
    /* The key that failed the last test, or empty; owned. We try this key
     * first, so that refusing the same client again is cheap. */
    struct bytes failed;
};

static struct bytes id_of_result(const void *result)
{
    return ((const struct result *)result)->id;
}

static void set_bytes(struct lease_rights *l, struct bytes *field,
                      struct bytes v)
{
    l->bytes = l->bytes - field->len + v.len;
    xfree((void *)(uintptr_t)field->data);
    *field =
        (struct bytes){v.len == 0 ? nullptr : xmemdup(v.data, v.len), v.len};
}

void lease_rights_init(struct lease_rights *l, uint64_t seed)
{
    map_init(&l->results, id_of_result, seed);
    l->bytes = 0;
}

void lease_rights_reset(struct lease_rights *l)
{
    uint64_t seed = l->results.seed;
    struct result *r;
    size_t pos = 0;

    while ((r = map_next(&l->results, &pos)) != nullptr) {
        set_bytes(l, &r->id, (struct bytes){});
        set_bytes(l, &r->failed, (struct bytes){});
        xfree(r);
    }
    map_release(&l->results);
    lease_rights_init(l, seed);
}

/* Build the id under which we cache a result. It includes everything that the
 * result depends on, except the lease's keys. When a user loses a right, all
 * ids change, so the old results are never found again. The next reset frees
 * them. */
static void put_result_id(struct buf *b, const struct users *u,
                          const struct lease *lease, const struct key_test *t)
{
    uint64_t numbers[] = {
        lease->serial,
        u == nullptr ? 1 : u->lowered_at, /* new users begin with 1 */
        u != nullptr && u->are_on,
        t->kind,
    };

    buf_append(b, numbers, sizeof(numbers));
    buf_append(b, t->name.data, t->name.len);
}

/* Find the cached result of a test for a lease. If there is none, add an empty
 * result. */
static struct result *result_for(struct kv_state *st, const struct lease *lease,
                                 const struct key_test *t)
{
    struct lease_rights *l = &st->leases.rights;
    AUTO_BUF id = {};
    struct result *r;

    if (l->bytes > BYTES_MIN + BYTES_PER_KEY * st->keys.len) {
        lease_rights_reset(l);
    }
    put_result_id(&id, st->users, lease, t);
    r = map_find(&l->results, buf_bytes(&id));
    if (r == nullptr) {
        r = xcalloc(1, sizeof(*r));
        l->bytes += sizeof(*r) + 2 * sizeof(struct map_slot);
        set_bytes(l, &r->id, buf_bytes(&id));
        (void)map_put(&l->results, r);
    }
    return r;
}

/* Test the `n` most recently attached keys, or all keys if there are fewer.
 * Returns the first key that fails, or NULL if they all pass. */
static const struct item *find_failing(const struct lease *lease, uint64_t n,
                                       const struct key_test *t)
{
    for (struct list *it = lease->keys.prev; n > 0 && it != &lease->keys;
         it = it->prev, n--) {
        const struct item *item = item_of_lease_link(it);

        if (!t->passes(t->arg, item_key(item))) {
            return item;
        }
    }
    return nullptr;
}

static bool fails_again(const struct kv_state *st, int64_t id,
                        const struct result *r, const struct key_test *t)
{
    const struct item *item =
        r->failed.len == 0 ? nullptr : kv_state_find(st, r->failed);

    return item != nullptr && item_lease(item) == id &&
           !t->passes(t->arg, r->failed);
}

bool kvstore_test_lease_keys(const struct kvstore *s, int64_t id,
                             const struct key_test *t)
{
    struct kv_state *st = s->state;
    const struct lease *lease = leases_find(&st->leases, id);
    const struct item *failing;
    struct result *r;

    if (!kvstore_lease_has_many(s, id, FEW_KEYS)) {
        return lease == nullptr || find_failing(lease, FEW_KEYS, t) == nullptr;
    }
    r = result_for(st, lease, t);
    if (fails_again(st, id, r, t)) {
        return false;
    }
    failing = find_failing(lease, lease->n_attached - r->n_passed, t);
    if (failing != nullptr) {
        set_bytes(&st->leases.rights, &r->failed, item_key(failing));
        return false;
    }
    set_bytes(&st->leases.rights, &r->failed, (struct bytes){});
    r->n_passed = lease->n_attached;
    return true;
}
