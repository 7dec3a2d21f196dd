/* A copy-on-write B+ tree (see btree.h).
 *
 * All leaves are at height 0. An inner node has up to WIDTH children, with a
 * separator between each pair of neighbours. A separator is a short key. All
 * keys in the left child are less than it, and all keys in the right child are
 * equal or greater.
 *
 * When a node overflows, we split it in half. But if we are appending at the
 * very end of the tree, we leave the node full and start a new one. This saves
 * memory when keys are inserted in order. We join two neighbours when together
 * they would fill at most three quarters of a node. */

#include "src/kv/btree.h"

#include "src/base/prefetch.h"

#define WIDTH      60
#define JOIN_WIDTH (WIDTH * 3 / 4)

/* Items are scattered all over memory. To hide the cache misses, a cursor
 * prefetches this many items ahead of the one that it returns. */
#define ITEMS_AHEAD 8

/* A key that separates two neighbouring children. It is reference-counted,
 * because copies of a node share their separators. */
struct separator {
    uint32_t refs;
    uint32_t len;
    uint8_t bytes[];
};

struct tree_node {
    uint64_t epoch;       /* when the node was created (memory_reclaim.h) */
    uint32_t n;           /* number of entries */
    uint32_t height;      /* 0 for a leaf */
    void *entries[WIDTH]; /* items or nodes */
};

struct inner_node {
    struct tree_node node;
    struct separator *separators[WIDTH]; /* [0] is not used and NULL */
    size_t counts[WIDTH];   /* number of existing keys below each child */
    uint64_t newest[WIDTH]; /* highest revision of an item below each child */
};

/* Nodes must be small enough to go into the slab's blocks, because
 * tree_release_some frees whole blocks rather than single nodes. */
static_assert(sizeof(struct inner_node) <= SLAB_ITEM_MAX,
              "all nodes are in the slab");

/* The way from the root down to a leaf. For each inner node, `at` tells which
 * child we entered. */
struct path {
    struct tree_node *nodes[TREE_HEIGHT_MAX]; /* indexed by height */
    unsigned at[TREE_HEIGHT_MAX];
};

static struct inner_node *inner_of(const struct tree_node *n)
{
    ASSERT(n->height > 0);
    return container_of(n, struct inner_node, node);
}

static struct tree_node *child_of(const struct tree_node *n, unsigned at)
{
    return n->entries[at];
}

/* --- separators --- */

/* Create the shortest key that is greater than `low`, but not greater than
 * `high`. */
static struct separator *new_separator(struct tree *t, struct bytes low,
                                       struct bytes high)
{
    size_t len = 0;

    ASSERT(key_compare(low, high) < 0);
    while (len < low.len && low.data[len] == high.data[len]) {
        len++;
    }
    len++;
    ASSERT(len <= high.len);
    struct separator *s = slab_alloc(&t->slab, sizeof(*s) + len);
    *s = (struct separator){.refs = 1, .len = (uint32_t)len};
    memcpy(s->bytes, high.data, len);
    return s;
}

static void unref_separator(struct tree *t, struct separator *s)
{
    if (s != nullptr && --s->refs == 0) {
        slab_free(&t->slab, s, sizeof(*s) + s->len);
    }
}

static struct bytes separator_key(const struct separator *s)
{
    return (struct bytes){s->bytes, s->len};
}

/* --- creation and release of tree nodes --- */

static size_t node_size(unsigned height)
{
    return height == 0 ? sizeof(struct tree_node) : sizeof(struct inner_node);
}

static struct tree_node *new_tree_node(struct tree *t, unsigned height)
{
    struct tree_node *n = slab_alloc(&t->slab, node_size(height));

    n->epoch = t->reclaim->epoch;
    n->n = 0;
    n->height = height;
    return n;
}

static void free_node(void *tree, void *part)
{
    struct tree *t = tree;
    struct tree_node *n = part;

    for (unsigned i = 0; n->height > 0 && i < n->n; i++) {
        unref_separator(t, inner_of(n)->separators[i]);
    }
    slab_free(&t->slab, n, node_size(n->height));
}

/* Free a node that we have taken out of the tree. If a view may still be using
 * it, it is freed later. */
static void drop_node(struct tree *t, struct tree_node *n)
{
    if (reclaim_is_shared(t->reclaim, n->epoch)) {
        reclaim_add(t->reclaim, t, n, node_size(n->height), free_node);
    } else {
        free_node(t, n);
    }
}

/* Copy `n` entries of a node. Each separator gets one more reference. */
static void copy_entries(struct tree_node *to, unsigned to_at,
                         const struct tree_node *from, unsigned from_at,
                         unsigned n)
{
    memcpy(to->entries + to_at, from->entries + from_at,
           n * sizeof(*to->entries));
    if (to->height == 0) {
        return;
    }
    struct inner_node *out = inner_of(to);
    const struct inner_node *in = inner_of(from);
    memcpy(out->counts + to_at, in->counts + from_at, n * sizeof(*in->counts));
    memcpy(out->newest + to_at, in->newest + from_at, n * sizeof(*in->newest));
    for (unsigned i = 0; i < n; i++) {
        out->separators[to_at + i] = in->separators[from_at + i];
        if (out->separators[to_at + i] != nullptr) {
            out->separators[to_at + i]->refs++;
        }
    }
}

/* Remove the entries from `len` on. */
static void truncate_node(struct tree *t, struct tree_node *n, unsigned len)
{
    for (unsigned i = len; n->height > 0 && i < n->n; i++) {
        unref_separator(t, inner_of(n)->separators[i]);
    }
    n->n = len;
}

/* Return a version of `n` that we may change. If a view may be using `n`, we
 * return a copy, which the caller must link into the tree in its place. */
static struct tree_node *own_node(struct tree *t, struct tree_node *n)
{
    if (!reclaim_is_shared(t->reclaim, n->epoch)) {
        return n;
    }
    struct tree_node *copy = new_tree_node(t, n->height);
    copy_entries(copy, 0, n, 0, n->n);
    copy->n = n->n;
    drop_node(t, n);
    return copy;
}

/* Shift the entries up by one to make room at index `at`. */
static void open_gap(struct tree_node *n, unsigned at)
{
    unsigned behind = n->n - at;

    ASSERT(n->n < WIDTH);
    memmove(n->entries + at + 1, n->entries + at, behind * sizeof(void *));
    if (n->height > 0) {
        struct inner_node *in = inner_of(n);

        memmove(in->separators + at + 1, in->separators + at,
                behind * sizeof(*in->separators));
        memmove(in->counts + at + 1, in->counts + at,
                behind * sizeof(*in->counts));
        memmove(in->newest + at + 1, in->newest + at,
                behind * sizeof(*in->newest));
    }
    n->n++;
}

static void remove_node_entry(struct tree *t, struct tree_node *n, unsigned at)
{
    unsigned behind = n->n - at - 1;

    memmove(n->entries + at, n->entries + at + 1, behind * sizeof(void *));
    if (n->height > 0) {
        struct inner_node *in = inner_of(n);

        unref_separator(t, in->separators[at]);
        memmove(in->separators + at, in->separators + at + 1,
                behind * sizeof(*in->separators));
        memmove(in->counts + at, in->counts + at + 1,
                behind * sizeof(*in->counts));
        memmove(in->newest + at, in->newest + at + 1,
                behind * sizeof(*in->newest));
        if (at == 0 && behind > 0) {
            unref_separator(t, in->separators[0]);
            in->separators[0] = nullptr;
        }
    }
    n->n--;
}

/* --- finding a key in the tree --- */

/* Return the index of the child where `key` belongs. */
static unsigned find_child(const struct tree_node *n, struct bytes key)
{
    const struct inner_node *in = inner_of(n);
    unsigned lo = 1;
    unsigned hi = n->n;

    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;

        if (key_compare(separator_key(in->separators[mid]), key) <= 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo - 1;
}

/* Return the index of `key` in a leaf, or the index where it would be
 * inserted. */
static unsigned find_item(const struct tree_node *leaf, struct bytes key)
{
    unsigned lo = 0;
    unsigned hi = leaf->n;

    while (lo < hi) {
        unsigned mid = (lo + hi) / 2;

        /* Prefetch both items that the next iteration may look at. */
        __builtin_prefetch(leaf->entries[(lo + mid) / 2]);
        __builtin_prefetch(leaf->entries[(mid + hi) / 2]);
        if (key_compare(item_key(leaf->entries[mid]), key) < 0) {
            lo = mid + 1;
        } else {
            hi = mid;
        }
    }
    return lo;
}

/* What a write does to `counts` and `newest` in the inner nodes above its
 * leaf. */
struct effect {
    int change;        /* change in the number of existing keys */
    uint64_t revision; /* revision of the new item; 0 if there is none */
};

/* Walk down to the leaf where `key` belongs, in order to change it. On the way,
 * we update `counts` and `newest`, and copy any node that a view may be
 * using. */
static struct tree_node *enter_leaf(struct tree *t, struct bytes key,
                                    struct effect effect, struct path *path)
{
    struct tree_node *n = t->root = own_node(t, t->root);

    while (n->height > 0) {
        unsigned at = find_child(n, key);
        struct inner_node *in = inner_of(n);

        path->nodes[n->height] = n;
        path->at[n->height] = at;
        in->counts[at] += (size_t)(ptrdiff_t)effect.change;
        in->newest[at] = max_u64(in->newest[at], effect.revision);
        if (reclaim_has_views(t->reclaim)) {
            n->entries[at] = own_node(t, child_of(n, at));
        }
        n = child_of(n, at);
    }
    path->nodes[0] = n;
    return n;
}

/* Return the index of `item` in its leaf. We compare pointers rather than keys,
 * so that we do not have to load the other items from memory. */
static unsigned place_of(const struct tree_node *leaf, const struct item *item)
{
    for (unsigned i = 0; i < leaf->n; i++) {
        if (leaf->entries[i] == item) {
            return i;
        }
    }
    UNREACHABLE();
}

/* --- inserting into the tree --- */

static struct bytes first_key(const struct tree_node *n)
{
    while (n->height > 0) {
        n = child_of(n, 0);
    }
    return item_key(n->entries[0]);
}

static struct bytes last_key(const struct tree_node *n)
{
    while (n->height > 0) {
        n = child_of(n, n->n - 1);
    }
    return item_key(n->entries[n->n - 1]);
}

/* Return whether the path's node at `height` is the rightmost one on its
 * level. */
static bool is_rightmost(const struct tree *t, const struct path *path,
                         unsigned height)
{
    for (unsigned h = height + 1; h <= t->root->height; h++) {
        if (path->at[h] + 1 != path->nodes[h]->n) {
            return false;
        }
    }
    return true;
}

/* An entry to be inserted into a node. Leaves only use `what`. */
struct entry {
    void *what;
    struct separator *separator;
    size_t count;
    uint64_t newest;
};

/* Build the entry that the parent of `n` needs for it. The caller adds the
 * separator. */
static struct entry entry_of(struct tree_node *n)
{
    struct entry e = {.what = n};

    for (unsigned i = 0; i < n->n; i++) {
        if (n->height > 0) {
            e.count += inner_of(n)->counts[i];
            e.newest = max_u64(e.newest, inner_of(n)->newest[i]);
        } else {
            e.count += (size_t)item_exists(n->entries[i]);
            e.newest = max_u64(e.newest, item_mod(n->entries[i]));
        }
    }
    return e;
}

static void put_entry(struct tree_node *n, unsigned at, struct entry e)
{
    open_gap(n, at);
    n->entries[at] = e.what;
    if (n->height > 0) {
        inner_of(n)->separators[at] = e.separator;
        inner_of(n)->counts[at] = e.count;
        inner_of(n)->newest[at] = e.newest;
    }
}

/* Create a node, and move the entries with the index `from` or higher to it. */
static struct tree_node *split_node(struct tree *t, struct tree_node *n,
                                    unsigned from)
{
    struct tree_node *right = new_tree_node(t, n->height);

    copy_entries(right, 0, n, from, n->n - from);
    right->n = n->n - from;
    truncate_node(t, n, from);
    return right;
}

static void insert_at(struct tree *t, struct path *path, unsigned height,
                      unsigned at, struct entry e);

/* We have split the path's node at `height`. Add its new sibling `right` to the
 * parent. If the root was split, we create a new root. */
static void add_sibling(struct tree *t, struct path *path, unsigned height,
                        struct tree_node *right)
{
    struct tree_node *left = path->nodes[height];
    struct entry of_left = entry_of(left);
    struct entry e = entry_of(right);
    struct inner_node *parent;

    ASSERT(height + 1 < TREE_HEIGHT_MAX);
    e.separator = new_separator(t, last_key(left), first_key(right));
    if (left == t->root) {
        t->root = new_tree_node(t, height + 1);
        put_entry(t->root, 0, (struct entry){.what = left});
        path->nodes[height + 1] = t->root;
        path->at[height + 1] = 0;
    }
    /* The path has all nodes up to the root.
     * NOLINTNEXTLINE(clang-analyzer-core.CallAndMessage) */
    parent = inner_of(path->nodes[height + 1]);
    parent->counts[path->at[height + 1]] = of_left.count;
    parent->newest[path->at[height + 1]] = of_left.newest;
    insert_at(t, path, height + 1, path->at[height + 1] + 1, e);
}

/* Insert an entry into the node at `height` in the path, and split the node if
 * it is full. */
static void insert_at(struct tree *t, struct path *path, unsigned height,
                      unsigned at, struct entry e)
{
    struct tree_node *n = path->nodes[height];
    struct tree_node *right;

    if (n->n < WIDTH) {
        put_entry(n, at, e);
        return;
    }
    right = split_node(
        t, n, at == WIDTH && is_rightmost(t, path, height) ? WIDTH : WIDTH / 2);
    if (at <= n->n && right->n > 0) {
        put_entry(n, at, e);
    } else {
        put_entry(right, at - n->n, e);
    }
    if (height > 0) {
        unref_separator(t, inner_of(right)->separators[0]);
        inner_of(right)->separators[0] = nullptr;
    }
    add_sibling(t, path, height, right);
}

void tree_insert(struct tree *t, struct item *item, bool exists)
{
    struct path path;
    struct tree_node *leaf;

    t->len++;
    if (t->root == nullptr) {
        t->root = new_tree_node(t, 0);
    }
    leaf = enter_leaf(t, item_key(item),
                      (struct effect){exists, item_mod(item)}, &path);
    insert_at(t, &path, 0, find_item(leaf, item_key(item)),
              (struct entry){.what = item});
}

void tree_append(struct tree *t, struct item *item)
{
    struct tree_node *n;
    struct path path;

    ASSERT(!reclaim_has_views(t->reclaim));
    t->len++;
    if (t->root == nullptr) {
        t->root = new_tree_node(t, 0);
    }
    for (n = t->root; n->height > 0; n = child_of(n, n->n - 1)) {
        struct inner_node *in = inner_of(n);

        path.nodes[n->height] = n;
        path.at[n->height] = n->n - 1;
        in->counts[n->n - 1]++;
        in->newest[n->n - 1] = max_u64(in->newest[n->n - 1], item_mod(item));
    }
    path.nodes[0] = n;
    insert_at(t, &path, 0, n->n, (struct entry){.what = item});
}

void tree_replace(struct tree *t, const struct item *before, struct item *item,
                  int change)
{
    struct path path;
    struct tree_node *leaf = enter_leaf(
        t, item_key(before), (struct effect){change, item_mod(item)}, &path);

    leaf->entries[place_of(leaf, before)] = item;
}

/* --- removing from the tree --- */

/* Merge the children at `at` and `at + 1` if together they have at most
 * JOIN_WIDTH entries. */
static void maybe_join(struct tree *t, struct tree_node *parent, unsigned at)
{
    struct inner_node *in = inner_of(parent);
    struct tree_node *left = child_of(parent, at);
    struct tree_node *right = child_of(parent, at + 1);

    if (left->n + right->n > JOIN_WIDTH) {
        return;
    }
    left = own_node(t, left);
    copy_entries(left, left->n, right, 0, right->n);
    if (left->height > 0) {
        in->separators[at + 1]->refs++;
        inner_of(left)->separators[left->n] = in->separators[at + 1];
    }
    left->n += right->n;
    parent->entries[at] = left;
    in->counts[at] += in->counts[at + 1];
    in->newest[at] = max_u64(in->newest[at], in->newest[at + 1]);
    drop_node(t, right);
    remove_node_entry(t, parent, at + 1);
}

void tree_remove(struct tree *t, const struct item *item)
{
    struct path path;
    struct tree_node *n =
        enter_leaf(t, item_key(item), (struct effect){}, &path);

    ASSERT(t->len > 0);
    t->len--;
    remove_node_entry(t, n, place_of(n, item));
    for (unsigned h = 1; h <= t->root->height; h++) {
        struct tree_node *parent = path.nodes[h];
        unsigned at = path.at[h];

        if (child_of(parent, at)->n == 0) {
            drop_node(t, child_of(parent, at));
            remove_node_entry(t, parent, at);
        } else if (at + 1 < parent->n) {
            maybe_join(t, parent, at);
        } else if (at > 0) {
            maybe_join(t, parent, at - 1);
        }
    }
    while (t->root != nullptr && t->root->n <= 1) {
        n = t->root;
        if (n->n == 1 && n->height == 0) {
            break;
        }
        t->root = n->n == 0 ? nullptr : child_of(n, 0);
        drop_node(t, n);
    }
}

/* --- counting the keys in the tree --- */

size_t tree_count(const struct tree_node *root)
{
    size_t sum = 0;

    for (unsigned i = 0; root != nullptr && i < root->n; i++) {
        sum += root->height > 0 ? inner_of(root)->counts[i]
                                : (size_t)item_exists(root->entries[i]);
    }
    return sum;
}

size_t tree_count_below(const struct tree_node *root, struct bytes key)
{
    const struct tree_node *n = root;
    size_t sum = 0;

    if (n == nullptr) {
        return 0;
    }
    while (n->height > 0) {
        unsigned at = find_child(n, key);

        for (unsigned i = 0; i < at; i++) {
            sum += inner_of(n)->counts[i];
        }
        n = child_of(n, at);
    }
    for (unsigned i = find_item(n, key); i > 0; i--) {
        sum += (size_t)item_exists(n->entries[i - 1]);
    }
    return sum;
}

const struct item *tree_item_at(const struct tree_node *root, size_t n)
{
    const struct tree_node *node = root;
    size_t count = 0; /* existing keys below `node`; 0 if unknown */
    unsigned at;

    for (; node->height > 0; node = child_of(node, at)) {
        for (at = 0; n >= (count = inner_of(node)->counts[at]); at++) {
            n -= count;
        }
        ASSERT(at < node->n);
    }
    /* If the leaf has no deletions, we can index it directly. */
    if (count == node->n) {
        return node->entries[n];
    }
    for (at = 0; !item_exists(node->entries[at]) || n > 0; at++) {
        n -= item_exists(node->entries[at]);
    }
    return node->entries[at];
}

/* --- finding changed keys in the tree --- */

/* The recursive part of tree_each_change. We skip children in which nothing has
 * changed at revision `since` or later. */
static bool each_change(const struct tree_node *n, struct bytes from,
                        struct bytes end, uint64_t since, tree_item_cb *cb,
                        void *arg)
{
    const struct inner_node *in;
    unsigned at;

    if (n->height == 0) {
        for (at = find_item(n, from);
             at < n->n && key_is_in_range(item_key(n->entries[at]), from, end);
             at++) {
            if (item_mod(n->entries[at]) >= since && !cb(arg, n->entries[at])) {
                return false;
            }
        }
        return true;
    }
    in = inner_of(n);
    at = find_child(n, from);
    do {
        if (in->newest[at] >= since &&
            !each_change(child_of(n, at), from, end, since, cb, arg)) {
            return false;
        }
        at++;
    } while (at < n->n &&
             key_is_in_range(separator_key(in->separators[at]), from, end));
    return true;
}

bool tree_each_change(const struct tree *t, struct bytes from, struct bytes end,
                      uint64_t since, tree_item_cb *cb, void *arg)
{
    return t->root == nullptr ||
           each_change(t->root, from, end, since, cb, arg);
}

/* --- creation and release of a tree --- */

void tree_init(struct tree *t, struct reclaim *r)
{
    *t = (struct tree){.reclaim = r};
    slab_init(&t->slab);
}

/* Free all inner nodes and their separators. We need this if there are large
 * separators, because slab_release_some does not free large items. */
static void free_below(struct tree *t, struct tree_node *n)
{
    for (unsigned i = 0; n->height > 1 && i < n->n; i++) {
        free_below(t, child_of(n, i));
    }
    if (n->height > 0) {
        free_node(t, n);
    }
}

bool tree_release_some(struct tree *t, size_t n)
{
    if (t->slab.n_large > 0) {
        free_below(t, t->root);
    }
    return slab_release_some(&t->slab, n);
}

/* --- reading the tree in the order of the keys --- */

void tree_seek(struct tree_cursor *c, const struct tree_node *root,
               struct bytes key)
{
    const struct tree_node *n = root;

    c->height = 0;
    c->nodes[0] = nullptr;
    c->at[1] = 0;
    c->skips_deletions = false;
    c->since = 0;
    if (n == nullptr) {
        return;
    }
    c->height = n->height;
    for (; n->height > 0; n = child_of(n, c->at[n->height])) {
        c->nodes[n->height] = n;
        c->at[n->height] = find_child(n, key);
    }
    c->nodes[0] = n;
    c->at[0] = find_item(n, key);
}

static bool is_passed_by(const struct tree_cursor *c, const struct tree_node *n,
                         unsigned at)
{
    const struct inner_node *in = inner_of(n);

    return (c->skips_deletions && in->counts[at] == 0) ||
           in->newest[at] < c->since;
}

/* Step down into the first child at index `at` or later that the cursor does
 * not want to skip. Returns false if there is none. */
static bool go_to_child(struct tree_cursor *c, unsigned height, unsigned at)
{
    const struct tree_node *n = c->nodes[height];

    while (at < n->n && is_passed_by(c, n, at)) {
        at++;
    }
    if (at == n->n) {
        return false;
    }
    c->at[height] = at;
    c->nodes[height - 1] = child_of(n, at);
    return true;
}

/* Prefetch the header of an item, and the start of its key and value. `at` may
 * be past the end of the leaf. */
static void prefetch_item(const struct tree_node *leaf, unsigned at)
{
    if (at < leaf->n) {
        prefetch_bytes(leaf->entries[at], 2 * CACHE_LINE_BYTES);
    }
}

/* Go to the next leaf. Returns false at the end. */
static bool next_leaf(struct tree_cursor *c)
{
    unsigned h = 1;
    unsigned at = c->at[1] + 1;

    while (h > 0) {
        if (h > c->height) {
            return false;
        }
        if (go_to_child(c, h, at)) {
            h--;
            at = 0;
        } else {
            h++;
            at = h <= c->height ? c->at[h] + 1 : 0;
        }
    }
    c->at[0] = 0;
    for (unsigned i = 0; i < ITEMS_AHEAD; i++) {
        prefetch_item(c->nodes[0], i);
    }
    return true;
}

struct item *tree_next(struct tree_cursor *c)
{
    if (c->nodes[0] == nullptr) {
        return nullptr;
    }
    while (c->at[0] == c->nodes[0]->n) {
        if (!next_leaf(c)) {
            return nullptr;
        }
    }
    prefetch_item(c->nodes[0], c->at[0] + ITEMS_AHEAD);
    return c->nodes[0]->entries[c->at[0]++];
}

struct item *tree_find(const struct tree_node *root, struct bytes key)
{
    struct tree_cursor c;
    struct item *item;

    tree_seek(&c, root, key);
    item = tree_next(&c);
    return item != nullptr && key_compare(item_key(item), key) == 0 ? item
                                                                    : nullptr;
}
