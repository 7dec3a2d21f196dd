/* A B+ tree that keeps the store's items sorted by key.
 *
 * The tree is copy-on-write: before we change a node that a view may be using,
 * we copy it. So creating a view takes constant time, and another thread can
 * safely read it.
 *
 * Counterpart: Comer, The Ubiquitous B-Tree, 1979; copy-on-write as in LMDB. */

#ifndef SRC_KV_BTREE_H
#define SRC_KV_BTREE_H

#include "src/kv/item.h"

struct tree_node;

struct tree {
    struct slab slab;        /* allocates the nodes and separators */
    struct reclaim *reclaim; /* borrowed */
    struct tree_node *root;  /* NULL if there are no items */
    size_t len;              /* number of items */
};

void tree_init(struct tree *t, struct reclaim *r);

/* Free up to `n` blocks of nodes, and return true once all are gone. The items
 * are not freed. Before you start, call reclaim_some until it returns true. */
bool tree_release_some(struct tree *t, size_t n);

/* Add an item whose key is not in the tree. `exists` is false if the item only
 * records that the key was deleted. */
void tree_insert(struct tree *t, struct item *item, bool exists);

/* A faster tree_insert for an item whose key sorts after all others in the
 * tree. The item must not be a deletion, and no view may be using the tree. */
void tree_append(struct tree *t, struct item *item);

/* Replace `before` with `item`, which has the same key. `change` is -1 if this
 * deletes the key, 1 if it brings a deleted key back, and 0 otherwise. */
void tree_replace(struct tree *t, const struct item *before, struct item *item,
                  int change);

/* Remove an item from the tree. This does not update the key counts, so the
 * item must already count as deleted (see tree_insert and tree_replace). */
void tree_remove(struct tree *t, const struct item *item);

/* Count the keys in the tree, leaving out deleted ones. tree_count_below only
 * counts keys that sort before `key`. `root` may be NULL. */
size_t tree_count(const struct tree_node *root);
size_t tree_count_below(const struct tree_node *root, struct bytes key);

/* Return the item at position `n` in key order, counting from 0 and skipping
 * deleted keys. `n` must be less than tree_count. */
const struct item *tree_item_at(const struct tree_node *root, size_t n);

/* Receives an item. Returns false to stop. */
typedef bool tree_item_cb(void *arg, const struct item *item);

/* Call `cb` for each item in a key range (key_is_in_range) that was written at
 * revision `since` or later. Returns false if `cb` stopped us. */
bool tree_each_change(const struct tree *t, struct bytes from, struct bytes end,
                      uint64_t since, tree_item_cb *cb, void *arg);

/* --- reading the tree in the order of the keys --- */

#define TREE_HEIGHT_MAX 16

/* A position in a tree. It becomes invalid when the tree changes. If it reads
 * from a view, it stays valid until that view ends. */
struct tree_cursor {
    const struct tree_node *nodes[TREE_HEIGHT_MAX];
    unsigned at[TREE_HEIGHT_MAX];
    unsigned height; /* height of the root; nodes[0] is the leaf */

    /* These let tree_next skip whole leaves that hold only deletions, or only
     * items older than `since`. Other leaves can still yield such items, so the
     * caller must check each one. tree_seek resets both fields, so set them
     * afterwards. */
    bool skips_deletions;
    uint64_t since;
};

/* Move the cursor to `key`, or to the next higher key if it is missing. `root`
 * may be NULL. */
void tree_seek(struct tree_cursor *c, const struct tree_node *root,
               struct bytes key);

/* Return the next item, or NULL at the end. */
struct item *tree_next(struct tree_cursor *c);

/* Return the item of a key, or NULL. `root` may be NULL. */
struct item *tree_find(const struct tree_node *root, struct bytes key);

#endif /* SRC_KV_BTREE_H */
