/* Implements range_difference.h. We freeze the store and walk its tree,
 * skipping the parts that have not changed. For each changed key, we follow its
 * versions back to the old revision. */

#include "src/kv/range_difference.h"

#include "src/base/alloc.h"
#include "src/kv/txn.h"

struct kv_difference {
    struct kv_moment *moment; /* frozen state; owned */
    struct bytes prefix;
    uint64_t since;
    struct tree_cursor at;
    /* The newest version of the next key, or NULL if no keys are left. */
    const struct item *item;
    /* The version that the next key had at the revision `since`. Only valid
     * after find_then has finished. */
    const struct item *then;

    kv_selection_cb *is_selected; /* NULL selects all changes */
    void *arg;
    bool has_selected; /* the next key has a selected change */
    /* How many unselected changes follow its newest selected one. */
    size_t n_later;
    /* These changes only switch between two states, and end with the one that
     * the selected change left. */
    bool is_switched_back;
    /* The newest unselected change before a selected one, or NULL. */
    const struct item *other;
};

/* --- moving through the changed keys --- */

static void go_to_next_change(struct kv_difference *d)
{
    do {
        d->item = tree_next(&d->at);
    } while (d->item != nullptr && item_mod(d->item) <= d->since &&
             key_begins_with(item_key(d->item), d->prefix));
    d->then = d->item;
    d->has_selected = false;
    d->n_later = 0;
    d->is_switched_back = true;
    d->other = nullptr;
}

void kv_difference_seek(struct kv_difference *d, struct bytes after)
{
    bool is_inside =
        after.data != nullptr && key_compare(after, d->prefix) >= 0;

    tree_seek(&d->at, d->moment->view.keys, is_inside ? after : d->prefix);
    d->at.since = d->since + 1;
    go_to_next_change(d);
    if (is_inside && d->item != nullptr &&
        key_compare(item_key(d->item), after) == 0) {
        go_to_next_change(d);
    }
}

/* --- reading the changed keys --- */

/* Return whether two versions of a key have the same value and lease. NULL
 * stands for a key that does not exist. */
static bool is_same_state(const struct item *a, const struct item *b)
{
    bool has_a = a != nullptr && item_exists(a);
    bool has_b = b != nullptr && item_exists(b);

    if (!has_a || !has_b) {
        return has_a == has_b;
    }
    return a == b || (item_numbers(a).lease == item_numbers(b).lease &&
                      bytes_equal(item_value(a), item_value(b)));
}

static void look_at_version(struct kv_difference *d)
{
    const struct item *before = item_before(d->then);
    bool is_selected = d->is_selected == nullptr ||
                       d->is_selected(d->arg, item_mod(d->then),
                                      before == nullptr ? 0 : item_mod(before));

    if (is_selected) {
        d->has_selected = true;
    } else if (!d->has_selected) {
        d->n_later++;
        d->is_switched_back =
            d->is_switched_back &&
            is_same_state(before,
                          d->n_later % 2 == 0 ? d->item : item_before(d->item));
    } else if (d->other == nullptr) {
        d->other = d->then;
    }
}

/* Walk back to the version that the next key had at the revision `since`.
 * Returns false if the budget *n runs out first. */
static bool find_then(struct kv_difference *d, size_t *n)
{
    while (d->then != nullptr && item_mod(d->then) > d->since) {
        if (*n == 0) {
            return false;
        }
        --*n;
        look_at_version(d);
        d->then = item_before(d->then);
    }
    return true;
}

/* Return the version that an undo of the selected changes would restore. */
static const struct item *restored_version(const struct kv_difference *d)
{
    return d->other != nullptr ? d->other : d->then;
}

bool kv_difference_ends_with_other(const struct kv_difference *d)
{
    if (d->n_later == 0) {
        return false;
    }
    bool is_taken_back =
        d->n_later % 2 == 0 && d->is_switched_back &&
        is_same_state(item_before(d->item), restored_version(d));

    return !is_taken_back;
}

static struct kv_pair compared_pair(const struct kv_difference *d,
                                    const struct item *item)
{
    const struct tree_node *leases = d->moment->view.leases;
    struct kv_pair pair = item_pair(item);

    if (pair.numbers.lease != 0 && !leases_has_later(leases, &pair.numbers)) {
        pair.ttl = leases_ttl_in(leases, pair.numbers.lease);
    }
    return pair;
}

static struct kv_change change_of(const struct kv_difference *d)
{
    const struct item *then =
        kv_difference_ends_with_other(d) ? d->then : restored_version(d);
    struct kv_change c = {
        .revision = item_mod(d->item),
        .is_deletion = !item_exists(d->item),
        .pair = compared_pair(d, d->item),
        .has_before = then != nullptr && item_exists(then),
    };

    if (c.has_before) {
        c.before = compared_pair(d, then);
    }
    return c;
}

bool kv_difference_was_ended(const struct kv_difference *d)
{
    return kv_view_was_ended(&d->moment->view);
}

int kv_difference_next(struct kv_difference *d, size_t *n, kv_difference_cb *cb,
                       void *arg)
{
    if (kv_difference_was_ended(d)) {
        return ERR_LIST_ENDED;
    }
    for (; d->item != nullptr && key_begins_with(item_key(d->item), d->prefix);
         go_to_next_change(d)) {
        struct kv_change c;

        if (!find_then(d, n)) {
            return 1;
        }
        if (!d->has_selected) {
            continue;
        }
        c = change_of(d);
        if (!cb(arg, &c)) {
            return 1;
        }
    }
    return 0;
}

void kv_difference_select(struct kv_difference *d, kv_selection_cb *is_selected,
                          void *arg)
{
    d->is_selected = is_selected;
    d->arg = arg;
}

uint64_t kv_difference_revision(const struct kv_difference *d)
{
    return d->moment->view.revision;
}

/* --- opening and closing a difference --- */

int kv_difference_open(const struct kvstore *s, struct bytes prefix,
                       uint64_t since, struct kv_difference **out)
{
    struct kv_difference *d;

    if (since > kvstore_revision(s)) {
        return ERR_REVISION_FUTURE;
    }
    if (since < kvstore_compacted(s)) {
        return ERR_REVISION_COMPACTED;
    }
    d = xcalloc(1, sizeof(*d));
    d->moment = kv_moment_of(s->state);
    d->prefix = prefix;
    d->since = since;
    kv_difference_seek(d, (struct bytes){});
    *out = d;
    return 0;
}

void kv_difference_close(struct kv_difference *d)
{
    if (d != nullptr) {
        kv_moment_unref(d->moment);
        xfree(d);
    }
}

/* --- undoing a difference --- */

static bool is_changed(const struct kv_change *c)
{
    if (!c->has_before || c->is_deletion) {
        return c->has_before == c->is_deletion;
    }
    return key_compare(c->before.value, c->pair.value) != 0 ||
           c->before.numbers.lease != c->pair.numbers.lease;
}

bool kv_undo_leaves_to_holder(const struct kv_change *c)
{
    int64_t now = c->is_deletion ? 0 : c->pair.numbers.lease;
    int64_t then = c->has_before ? c->before.numbers.lease : 0;

    if (now != 0 && now != then) {
        return true;
    }
    return then != 0 && (c->is_deletion || c->before.ttl == 0);
}

enum kv_undo kv_undo_of(const struct kv_change *c, bool ends_with_other)
{
    if (!is_changed(c)) {
        return KV_UNDO_IGNORE;
    }
    return ends_with_other || kv_undo_leaves_to_holder(c) ? KV_UNDO_KEEP
                                                          : KV_UNDO_RESTORE;
}

static uint64_t space_of_pair(const struct kv_pair *pair)
{
    return SPACE_PER_KEY + pair->key.len + pair->value.len +
           (pair->numbers.lease != 0 ? SPACE_PER_LEASE : 0);
}

void kv_undo_cost_add(struct kv_undo_cost *cost, const struct kv_change *c)
{
    if (c->has_before) {
        cost->added += space_of_pair(&c->before);
        cost->memory += space_of_pair(&c->before);
    } else {
        cost->memory += SPACE_PER_KEY + c->pair.key.len;
    }
    if (!c->is_deletion) {
        cost->freed += space_of_pair(&c->pair);
    }
}

bool kv_undo_is_outdated(const struct kvstore *s, const struct kv_change *c)
{
    int64_t lease = c->has_before ? c->before.numbers.lease : 0;
    struct kv_pair now;

    if (lease != 0 && leases_find(&s->state->leases, lease) == nullptr) {
        return true;
    }
    if (!kvstore_get_pair(s, c->pair.key, &now)) {
        return !c->is_deletion;
    }
    return now.numbers.mod != c->revision;
}

struct kv_change kv_newest_change(const struct kvstore *s, struct bytes key)
{
    struct kv_change c = {.revision = kvstore_revision(s)};
    struct tree_cursor at;
    const struct item *deletion;

    if (kvstore_get_pair(s, key, &c.pair)) {
        c.revision = c.pair.numbers.mod;
        return c;
    }
    c.is_deletion = true;
    c.pair = (struct kv_pair){.key = key};
    tree_seek(&at, s->state->tree.root, key);
    deletion = tree_next(&at);
    if (deletion != nullptr && key_compare(item_key(deletion), key) == 0) {
        c.revision = min_u64(c.revision, item_mod(deletion));
    }
    return c;
}
