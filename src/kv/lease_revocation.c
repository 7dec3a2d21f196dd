/* Revokes a lease, and deletes all its keys in one revision.
 *
 * A lease can have very many keys, so the work can pause and continue later. We
 * first collect the keys, then sort them, and then delete them in that
 * order. */

#include "src/base/alloc.h"
#include "src/kv/sort.h"
#include "src/kv/state.h"

enum phase {
    COLLECTING,
    SORTING,
    DELETING,
};

struct kv_revocation {
    struct kv_state *st;
    struct lease *lease; /* NULL if there is no such lease */
    enum phase phase;
    const struct list *next; /* next key to collect */
    struct item_sort keys;
    size_t at;      /* index of the next key to delete */
    bool has_begun; /* we have called kv_state_begin_change */
};

struct kv_revocation *kv_revocation_begin(struct kvstore *s, int64_t id)
{
    struct kv_revocation *x = xcalloc(1, sizeof(*x));

    ASSERT(!kv_state_is_changing(s->state));
    x->st = s->state;
    x->st->n_borrowers++;
    x->lease = leases_find(&s->state->leases, id);
    if (x->lease != nullptr) {
        x->next = x->lease->keys.next;
    }
    return x;
}

void kv_revocation_free(struct kv_revocation *x)
{
    if (x == nullptr) {
        return;
    }
    if (x->has_begun) {
        kv_state_end_change(x->st);
    }
    x->st->n_borrowers--;
    item_sort_release(&x->keys);
    xfree(x);
}

/* Collect up to *n of the lease's keys. Returns false if more are left. */
static bool collect_lease_keys(struct kv_revocation *x, size_t *n)
{
    for (; x->next != &x->lease->keys; x->next = x->next->next) {
        if (*n == 0) {
            return false;
        }
        --*n;
        item_sort_add(&x->keys,
                      item_of_lease_link((struct list *)(uintptr_t)x->next));
    }
    return true;
}

static int compare_item_keys(const void *, const struct item *a,
                             const struct item *b)
{
    return key_compare(item_key(a), item_key(b));
}

static void begin_deleting(struct kv_revocation *x, size_t n)
{
    x->phase = DELETING;
    /* leases_detach removes a private lease together with its last key. We
     * still need the lease after that, so we clear the flag. */
    x->lease->is_private = false;
    if (x->keys.n > n) {
        kv_state_begin_change(x->st);
        x->has_begun = true;
    }
}

static bool delete_keys(struct kv_revocation *x, size_t *n)
{
    for (; x->at < x->keys.n; x->at++) {
        if (*n == 0) {
            return false;
        }
        --*n;
        kv_state_delete(x->st, (struct item *)(uintptr_t)x->keys.items[x->at],
                        x->st->revision + 1);
    }
    return true;
}

int kv_revocation_go_on(struct kv_revocation *x, size_t *n)
{
    if (x->lease == nullptr) {
        return ERR_LEASE_NOT_FOUND;
    }
    if (x->phase == COLLECTING) {
        if (!collect_lease_keys(x, n)) {
            return 1;
        }
        x->phase = SORTING;
    }
    if (x->phase == SORTING) {
        if (!item_sort_go_on(&x->keys, n, compare_item_keys, nullptr)) {
            return 1;
        }
        begin_deleting(x, *n);
    }
    if (!delete_keys(x, n)) {
        return 1;
    }
    x->st->revision += x->keys.n > 0;
    leases_remove(x->st, x->lease);
    return 0;
}

int kvstore_revoke(struct kvstore *s, int64_t id)
{
    struct kv_revocation *x = kv_revocation_begin(s, id);
    size_t n = SIZE_MAX;
    int rc = kv_revocation_go_on(x, &n);

    ASSERT(rc <= 0);
    kv_revocation_free(x);
    return rc;
}
