/* Implements range_cursor.h. A cursor goes through up to four phases:
 *
 *   COUNTING --> COLLECTING --> SORTING --> READING
 *                     ^            |
 *                     +------------+
 *
 * COUNTING works out how many keys the range had at an old revision. We start
 * from the current count (range_count), and adjust it for each key that has
 * changed since then.
 *
 * COLLECTING and SORTING are only needed if the client wants an order other
 * than ascending by key. We sort a large range in batches. After each batch we
 * drop the pairs that are beyond the request's limit, and collect more. */

#include "src/kv/range_cursor.h"

#include "src/base/alloc.h"
#include "src/kv/sort.h"
#include "src/kv/txn.h"

enum phase {
    COUNTING,
    COLLECTING,
    SORTING,
    READING,
};

struct position {
    struct tree_cursor tree;
    size_t i; /* next index in kv_cursor.sorted */
    /* The newest version of the next key, or NULL if no keys are left. */
    const struct item *item;
    /* The version that the next key had at the requested revision. Only valid
     * after find_version has finished. */
    const struct item *then;
    size_t n; /* number of pairs returned so far */
};

struct kv_cursor {
    struct kv_state *st;      /* live state; NULL if we read `moment` */
    struct kv_moment *moment; /* frozen state, or NULL */
    struct kv_view now;       /* view of the live state, if `moment` is NULL */
    const struct kv_view *view;
    bool has_leases;    /* we list leases instead of keys */
    struct txn_range r; /* the request; its keys are borrowed */
    bool is_prefix;
    struct bytes skipped; /* prefix that kv_cursor_skip is counting */
    bool is_one;          /* the request is for a single key */
    uint64_t revision;    /* we read the pairs as of this revision */
    size_t limit;
    enum phase phase;
    /* If the client wants an order other than ascending by key, we collect and
     * sort the items here. */
    struct item_sort sorted;
    bool is_of_lease; /* `sorted` holds the keys of a lease */
    size_t count;
    bool more;
    /* If true, kv_cursor_next charges its budget once per key instead of once
     * per version. */
    bool is_brief;
    struct position at;
    struct position start;
    const struct item *last; /* the last key that we visited */
};

/* --- moving through the keys --- */

static bool is_sorted(const struct kv_cursor *c)
{
    return c->is_of_lease ||
           (!c->is_prefix && !c->is_one && !range_is_by_key(&c->r));
}

static void go_to_next_key(struct kv_cursor *c)
{
    if (c->is_one) {
        c->at.item = nullptr;
    } else if (c->phase == READING && is_sorted(c)) {
        c->at.item =
            c->at.i < c->sorted.n ? c->sorted.items[c->at.i++] : nullptr;
    } else {
        c->at.item = tree_next(&c->at.tree);
    }
    c->at.then = c->at.item;
}

static void seek(struct kv_cursor *c, struct bytes key)
{
    tree_seek(&c->at.tree, c->has_leases ? c->view->leases : c->view->keys,
              key);
    c->at.tree.skips_deletions = c->revision >= c->view->revision;
    go_to_next_key(c);
}

/* Look up the key for a single-key request. */
static void find_one(struct kv_cursor *c)
{
    c->at.item = c->st != nullptr ? map_find(&c->st->keys, c->r.key)
                                  : tree_find(c->view->keys, c->r.key);
    c->at.then = c->at.item;
}

static bool is_inside(const struct kv_cursor *c, const struct item *item)
{
    struct bytes prefix = c->phase == COUNTING ? c->skipped : c->r.key;

    return c->is_one || (c->phase == READING && is_sorted(c)) ||
           (c->is_prefix ? key_begins_with(item_key(item), prefix)
                         : key_is_before_end(item_key(item), c->r.range_end));
}

/* --- opening a cursor --- */

static void read_from_start(struct kv_cursor *c)
{
    c->phase = READING;
    c->at.i = 0;
    if (c->is_one) {
        find_one(c);
    } else if (is_sorted(c)) {
        go_to_next_key(c);
    } else {
        seek(c, c->r.key);
    }
    c->start = c->at;
}

/* Move on from counting. We go straight to READING, unless the pairs have to be
 * sorted first. Returns 0 or ERR_SORT_TOO_LONG. */
static int begin_pairs(struct kv_cursor *c)
{
    if (!is_sorted(c) || c->r.count_only) {
        read_from_start(c);
        return 0;
    }
    if (c->count > SORTED_KEYS_MAX && c->limit >= SORTED_KEYS_MAX / 2) {
        return ERR_SORT_TOO_LONG;
    }
    c->phase = COLLECTING;
    seek(c, c->r.key);
    return 0;
}

/* Initialize a cursor to read the frozen state `moment`, or the live state `st`
 * if `moment` is NULL. */
static void init_cursor(struct kv_cursor *c, struct kv_state *st,
                        struct kv_moment *moment, const struct txn_range *r,
                        bool is_prefix)
{
    c->st = moment == nullptr ? st : nullptr;
    c->moment = moment;
    c->view = moment == nullptr ? &c->now : &moment->view;
    if (moment == nullptr) {
        kv_view_init(&c->now, st);
    }
    c->has_leases = c->is_of_lease = false;
    c->r = *r;
    c->is_prefix = is_prefix;
    c->is_one = !is_prefix && r->range_end.len == 0;
    c->revision = r->revision > 0 ? (uint64_t)r->revision : UINT64_MAX;
    c->limit =
        r->limit > 0 ? (size_t)min_u64((uint64_t)r->limit, SIZE_MAX) : SIZE_MAX;
    c->sorted = (struct item_sort){.n = 0};
    c->skipped = (struct bytes){nullptr, 0};
    c->count = 0;
    c->more = c->is_brief = false;
    c->at.n = 0;
    c->last = nullptr;
}

/* Start counting the keys from `from` to `end`. For the current revision the
 * tree gives us the answer at once, and we return false. For an old revision we
 * return true, and count_some has to finish the job. */
static bool begin_count(struct kv_cursor *c, struct bytes from,
                        struct bytes end)
{
    c->count = range_count(c->view->keys, from, end);
    if (c->revision >= c->view->revision) {
        return false;
    }
    c->phase = COUNTING;
    tree_seek(&c->at.tree, c->view->keys, from);
    c->at.tree.since = c->revision + 1;
    go_to_next_key(c);
    return true;
}

static int begin_list(struct kv_cursor *c)
{
    if (c->is_prefix || c->is_one) {
        read_from_start(c);
        return 0;
    }
    return begin_count(c, c->r.key, c->r.range_end) ? 0 : begin_pairs(c);
}

static int open_list(struct kv_state *st, struct kv_moment *moment,
                     const struct txn_range *r, bool is_prefix,
                     struct kv_cursor **out)
{
    struct kv_cursor *c = xmalloc(sizeof(*c));
    int rc;

    if (moment != nullptr) {
        moment->refs++;
    }
    init_cursor(c, st, moment, r, is_prefix);
    rc = begin_list(c);
    if (rc < 0) {
        kv_cursor_close(c);
        return rc;
    }
    *out = c;
    return 0;
}

int kv_cursor_open(const struct kvstore *s, const struct txn_range *r,
                   bool is_prefix, struct kv_cursor **out)
{
    struct kv_view now;
    int rc;

    kv_view_init(&now, s->state);
    rc = range_check_revision(&now, r);
    return rc < 0
               ? rc
               : open_list(s->state, s->state->shown.moment, r, is_prefix, out);
}

int kv_cursor_open_read(const struct kv_read *read, struct kv_cursor **out)
{
    if (kv_view_was_ended(&read->moment->view)) {
        return ERR_LIST_ENDED;
    }
    return open_list(nullptr, read->moment, &read->range, false, out);
}

struct kv_cursor *kv_cursor_open_leases(const struct kvstore *s)
{
    struct txn_range all = {.key = {nullptr, 0}};
    struct kv_cursor *c;
    int rc = open_list(s->state, s->state->shown.moment, &all, true, &c);

    ASSERT(rc == 0);
    c->has_leases = true;
    read_from_start(c);
    return c;
}

/* Each lease has a list of its keys, but a view does not freeze that list, so
 * we must copy it right now. If the list is too long to copy, or a change is in
 * progress, we go through the whole store instead. */
struct kv_cursor *kv_cursor_open_lease_keys(const struct kvstore *s, int64_t id)
{
    const struct lease *lease = leases_find(&s->state->leases, id);
    struct txn_range all = {.key = {nullptr, 0}};
    struct kv_cursor *c;
    int rc = open_list(s->state, s->state->shown.moment, &all, true, &c);

    ASSERT(rc == 0);
    if (lease != nullptr && !kv_state_is_changing(s->state) &&
        !kvstore_lease_has_many(s, id, SORTED_KEYS_MAX)) {
        list_for_each (it, &lease->keys) {
            item_sort_add(&c->sorted, item_of_lease_link(it));
        }
        c->is_of_lease = true;
        read_from_start(c);
    }
    return c;
}

void kv_cursor_seek(struct kv_cursor *c, struct bytes after)
{
    ASSERT(c->is_prefix);
    if (after.data == nullptr || key_compare(after, c->r.key) < 0) {
        return;
    }
    seek(c, after);
    if (c->at.item != nullptr &&
        key_compare(item_key(c->at.item), after) == 0) {
        go_to_next_key(c);
    }
}

void kv_cursor_seek_from(struct kv_cursor *c, struct bytes key)
{
    ASSERT(c->is_prefix && c->phase == READING);
    seek(c, key);
}

/* --- keeping a cursor open while the store changes --- */

/* Assert that the caller did not change the store without calling
 * kv_cursor_hold first. */
static void check_unchanged(const struct kv_cursor *c)
{
    if (c->st != nullptr) {
        ASSERT(c->st->tree.root == c->view->keys);
        ASSERT(c->st->revision == c->view->revision);
    }
}

void kv_cursor_hold(struct kv_cursor *c)
{
    if (c->st != nullptr) {
        check_unchanged(c);
        c->moment = kv_moment_new(c->st, c->st->revision, true);
        c->view = &c->moment->view;
        c->st = nullptr;
    }
}

void kv_cursor_close(struct kv_cursor *c)
{
    if (c != nullptr) {
        kv_moment_unref(c->moment);
        item_sort_release(&c->sorted);
        xfree(c);
    }
}

/* --- finding the version at the requested revision --- */

/* Once find_version has gone through this many versions of a key, it starts to
 * search the history too. */
#define FEW_VERSIONS 16

/* Look at one change in the history, at *place, and advance *place. If it
 * changes the key that we are looking for, we jump to that version. */
static void try_history(struct kv_cursor *c, uint64_t *place)
{
    const struct history *h = &c->st->history;

    if (*place < h->end) {
        const struct item *item = history_at(h, (*place)++);

        if (key_compare(item_key(item), item_key(c->at.item)) == 0) {
            c->at.then = item;
        }
    }
}

/* Find the version that the next key had at c->revision. Returns false if the
 * budget *n runs out first.
 *
 * We walk back from the newest version, which takes long if the key changes
 * often. But such a key has probably also changed soon after c->revision, and
 * that change points to the version that we need. So we also walk forward
 * through the history from c->revision, one step for each step back. This only
 * works for the live state, because a frozen state has no history. */
static bool find_version(struct kv_cursor *c, size_t *n)
{
    uint64_t place = 0;

    for (size_t i = 0;
         c->at.then != nullptr && item_mod(c->at.then) > c->revision; i++) {
        if (*n == 0 && !c->is_brief) {
            return false;
        }
        *n -= !c->is_brief;
        if (c->st != nullptr && i == FEW_VERSIONS) {
            place = history_find(&c->st->history, c->revision + 1);
        }
        if (c->st != nullptr && i >= FEW_VERSIONS) {
            try_history(c, &place);
        }
        c->at.then = item_before(c->at.then);
    }
    return true;
}

/* Return the result of find_version, or NULL if the key did not exist at
 * c->revision. */
static const struct item *found_version(const struct kv_cursor *c)
{
    return c->at.then != nullptr && item_exists(c->at.then) ? c->at.then
                                                            : nullptr;
}

static struct kv_pair listed_pair(const struct kv_cursor *c,
                                  const struct item *item)
{
    struct kv_pair pair;

    if (c->st != nullptr) {
        return kv_state_pair(c->st, item);
    }
    pair = item_pair(item);
    if (pair.numbers.lease != 0) {
        pair.ttl = leases_ttl_in(c->view->leases, pair.numbers.lease);
    }
    return pair;
}

/* --- counting and sorting before the first pair is read --- */

/* Adjust c->count for each key that was created or deleted after c->revision.
 * Returns false if the budget *n runs out first. */
static bool count_some(struct kv_cursor *c, size_t *n)
{
    for (; c->at.item != nullptr && is_inside(c, c->at.item);
         go_to_next_key(c)) {
        if (*n == 0 || !find_version(c, n)) {
            return false;
        }
        *n -= *n > 0;
        c->count += found_version(c) != nullptr;
        c->count -= item_exists(c->at.item);
    }
    return true;
}

/* Collect the next batch of items to sort, until we have SORTED_KEYS_MAX or the
 * range ends. Returns false if the budget *n runs out first. */
static bool collect_some(struct kv_cursor *c, size_t *n)
{
    for (; c->at.item != nullptr && is_inside(c, c->at.item);
         go_to_next_key(c)) {
        const struct item *then;

        if (*n == 0 || !find_version(c, n)) {
            return false;
        }
        then = found_version(c);
        if (then != nullptr) {
            struct kv_numbers numbers = item_numbers(then);

            if (!range_is_filtered(&c->r, &numbers)) {
                if (c->sorted.n == SORTED_KEYS_MAX) {
                    return true;
                }
                item_sort_add(&c->sorted, then);
            }
        }
        *n -= *n > 0;
    }
    return true;
}

/* Do the counting and sorting that must come before the first pair. Returns 0
 * when done, 1 if the budget *n ran out, or ERR_SORT_TOO_LONG. */
static int prepare_pairs(struct kv_cursor *c, size_t *n)
{
    if (c->phase == COUNTING) {
        int rc;

        if (!count_some(c, n)) {
            return 1;
        }
        rc = begin_pairs(c);
        if (rc < 0) {
            return rc;
        }
    }
    while (c->phase != READING) {
        if (c->phase == COLLECTING && !collect_some(c, n)) {
            return 1;
        }
        c->phase = SORTING;
        if (!item_sort_go_on(&c->sorted, n, range_compare, &c->r)) {
            return 1;
        }
        if (c->at.item == nullptr || !is_inside(c, c->at.item)) {
            read_from_start(c);
        } else {
            /* Keep one extra item, so that we can tell whether the limit cut
             * the result short. */
            ASSERT(c->limit < SORTED_KEYS_MAX / 2);
            item_sort_keep(&c->sorted, c->limit + 1);
            c->phase = COLLECTING;
        }
    }
    return 0;
}

/* --- reading pairs with a cursor --- */

/* Store the next key's pair in *out. Returns false if we must not return this
 * key, for example because a filter excludes it. */
static bool find_pair(struct kv_cursor *c, struct kv_pair *out)
{
    const struct item *then = found_version(c);

    if (c->is_one) {
        c->count = then != nullptr;
    }
    if (then == nullptr || c->r.count_only) {
        return false;
    }
    *out = listed_pair(c, then);
    return !range_is_filtered(&c->r, &out->numbers);
}

static int read_listed_pairs(struct kv_cursor *c, size_t *n, kv_pair_cb *cb,
                             void *arg)
{
    for (; c->at.item != nullptr && is_inside(c, c->at.item);
         go_to_next_key(c)) {
        struct kv_pair pair;
        bool is_answer;

        if (!find_version(c, n)) {
            return 1;
        }
        is_answer = find_pair(c, &pair);
        if (is_answer && c->at.n == c->limit) {
            c->more = true;
            return 0;
        }
        if (*n == 0 || (is_answer && !cb(arg, &pair))) {
            return 1;
        }
        --*n;
        c->at.n += is_answer;
        c->last = c->at.item;
    }
    return 0;
}

bool kv_cursor_was_ended(const struct kv_cursor *c)
{
    return c->moment != nullptr && kv_view_was_ended(&c->moment->view);
}

int kv_cursor_next(struct kv_cursor *c, size_t *n, kv_pair_cb *cb, void *arg)
{
    int rc;

    check_unchanged(c);
    if (kv_cursor_was_ended(c)) {
        return ERR_LIST_ENDED;
    }
    rc = prepare_pairs(c, n);
    if (rc != 0) {
        return rc;
    }
    if (c->r.count_only && !c->is_one) {
        return 0;
    }
    return read_listed_pairs(c, n, cb, arg);
}

size_t kv_cursor_bytes(const struct kv_cursor *c)
{
    return sizeof(*c) + 2 * c->sorted.cap * sizeof(const struct item *);
}

void kv_cursor_rewind(struct kv_cursor *c)
{
    if (c->phase == READING) {
        c->at = c->start;
    }
}

/* --- skipping keys with a cursor --- */

/* A lookup in the tree costs this much of the caller's budget. */
#define LOOKUP_KEYS 8

void kv_cursor_seek_past(struct kv_cursor *c, struct bytes prefix)
{
    struct bytes end;
    AUTO_BUF b = {};

    ASSERT(c->is_prefix && c->phase == READING);
    end = key_end_of_prefix(&b, prefix);
    if (key_is_open_end(end)) {
        c->at.item = nullptr;
    } else {
        seek(c, end);
    }
}

static bool begin_skip(struct kv_cursor *c, struct bytes prefix, size_t *n)
{
    AUTO_BUF b = {};
    bool has_more;

    *n -= *n < LOOKUP_KEYS ? *n : LOOKUP_KEYS;
    c->skipped = prefix;
    has_more = begin_count(c, prefix, key_end_of_prefix(&b, prefix));
    return has_more;
}

int kv_cursor_skip(struct kv_cursor *c, struct bytes prefix, size_t *n,
                   size_t *count)
{
    ASSERT(c->is_prefix);
    check_unchanged(c);
    if (kv_cursor_was_ended(c)) {
        return ERR_LIST_ENDED;
    }
    if (*n == 0 || ((c->phase == COUNTING || begin_skip(c, prefix, n)) &&
                    !count_some(c, n))) {
        return 1;
    }
    c->phase = READING;
    c->at.n++;
    *count = c->count;
    kv_cursor_seek_past(c, prefix);
    return 0;
}

/* --- revisions and counts of a cursor --- */

uint64_t kv_cursor_revision(const struct kv_cursor *c)
{
    return c->view->revision;
}

uint64_t kv_cursor_compacted(const struct kv_cursor *c)
{
    return c->view->compacted;
}

size_t kv_cursor_count(const struct kv_cursor *c)
{
    ASSERT(!c->is_prefix);
    return c->count;
}

bool kv_cursor_has_more(const struct kv_cursor *c)
{
    return c->more;
}

/* --- the function kvstore_list --- */

bool kvstore_list(const struct kvstore *s, struct bytes prefix,
                  struct bytes *after, uint64_t revision, size_t n,
                  kv_pair_cb *cb, void *arg)
{
    struct txn_range r = {.key = prefix};
    struct kv_cursor c;
    bool more;

    ASSERT(revision >= s->state->compacted); /* older items may be freed */
    init_cursor(&c, s->state, s->state->shown.moment, &r, true);
    c.revision = revision;
    c.is_brief = true;
    read_from_start(&c);
    kv_cursor_seek(&c, *after);
    more = kv_cursor_next(&c, &n, cb, arg) > 0;
    if (c.last != nullptr) {
        *after = item_key(c.last);
    }
    return more;
}
