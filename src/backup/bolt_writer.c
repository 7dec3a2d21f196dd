/* Writes a bbolt file (see bolt_writer.h).
 *
 * For each bucket, we write the leaves and then build the branches above them.
 * After the last bucket comes the root, which lists them all. Finally we go
 * back and fill in the two metadata pages at the start.
 *
 * bbolt requires at least two children in every branch, so we spread the
 * children evenly over the branches of a level. */

#include "src/backup/bolt_writer.h"

#include "src/backup/bolt_format.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/os/vfs.h"

/* etcd uses this page size on most machines, but it can read others, too. */
#define PAGE_SIZE ((size_t)PAGE_SIZE_WRITTEN)

#define CHILDREN_MAX ((PAGE_SIZE - PAGE_HEAD) / (ELEMENT_SIZE + BOLT_KEY_MAX))

#define OUTPUT_BYTES MiB

static_assert(CHILDREN_MAX >= 4, "each branch needs two children");

void bolt_writer_init(struct bolt_writer *w, struct vfs_file *file)
{
    *w = (struct bolt_writer){.file = file, .n_pages = 2};
    memset(buf_reserve(&w->out, 2 * PAGE_SIZE), 0, 2 * PAGE_SIZE);
    buf_commit(&w->out, 2 * PAGE_SIZE); /* space for the metadata */
}

void bolt_writer_release(struct bolt_writer *w)
{
    buf_release(&w->out);
    buf_release(&w->elements);
    buf_release(&w->data);
    buf_release(&w->buckets);
    xfree(w->children);
}

/* --- writing the pages of a bbolt file --- */

static int write_out(struct bolt_writer *w)
{
    int rc = vfs_pwrite(w->file, w->out.data, w->out.len, w->written);

    w->written += w->out.len;
    buf_reset(&w->out);
    return rc;
}

static void put_page_head(uint8_t *p, uint64_t page, enum page_kind kind,
                          size_t n_elements, size_t n_pages)
{
    put_le(p, page, 8);
    put_le(p + 8, (uint64_t)kind, 2);
    put_le(p + 10, n_elements, 2);
    put_le(p + 12, n_pages - 1, 4);
}

/* Turn the collected elements and data into a page, and return its number.
 *
 * So far, each element holds its key's offset within w->data. bbolt counts from
 * the element itself, so we adjust the offsets here. `pos_at` says where in an
 * element the offset is stored. */
static uint64_t add_page(struct bolt_writer *w, enum page_kind kind,
                         size_t pos_at)
{
    size_t len = PAGE_HEAD + w->elements.len + w->data.len;
    size_t n_pages = (len + PAGE_SIZE - 1) / PAGE_SIZE;
    uint8_t *p = buf_reserve(&w->out, n_pages * PAGE_SIZE);
    uint64_t page = w->n_pages;

    ASSERT(w->n_elements <= UINT16_MAX);
    put_page_head(p, page, kind, w->n_elements, n_pages);
    for (size_t i = 0; i < w->n_elements; i++) {
        uint8_t *at = w->elements.data + i * ELEMENT_SIZE + pos_at;

        put_le(at, get_le(at, 4) + w->elements.len - i * ELEMENT_SIZE, 4);
    }
    if (w->n_elements > 0) {
        memcpy(p + PAGE_HEAD, w->elements.data, w->elements.len);
        memcpy(p + PAGE_HEAD + w->elements.len, w->data.data, w->data.len);
    }
    memset(p + len, 0, n_pages * PAGE_SIZE - len);
    buf_commit(&w->out, n_pages * PAGE_SIZE);
    w->n_pages += n_pages;
    w->n_elements = 0;
    buf_reset(&w->elements);
    buf_reset(&w->data);
    return page;
}

/* --- writing the leaves of a bbolt tree --- */

static void add_leaf_element(struct bolt_writer *w, unsigned flags,
                             struct bytes key, struct bytes value)
{
    uint8_t e[ELEMENT_SIZE];

    put_le(e, flags, 4);
    put_le(e + 4, w->data.len, 4);
    put_le(e + 8, key.len, 4);
    put_le(e + 12, value.len, 4);
    buf_append(&w->elements, e, sizeof(e));
    buf_append(&w->data, key.data, key.len);
    buf_append(&w->data, value.data, value.len);
    w->n_elements++;
}

static struct bolt_child *add_child(struct bolt_writer *w)
{
    w->children = xgrow(w->children, &w->children_cap, w->n_children + 1,
                        sizeof(*w->children));
    return &w->children[w->n_children++];
}

static int end_leaf(struct bolt_writer *w)
{
    w->children[w->n_children - 1].page = add_page(w, PAGE_LEAF, 4);
    return w->out.len >= OUTPUT_BYTES ? write_out(w) : 0;
}

void bolt_writer_use_one_leaf(struct bolt_writer *w)
{
    w->has_one_leaf = true;
}

int bolt_writer_put(struct bolt_writer *w, struct bytes key, struct bytes value)
{
    size_t len = PAGE_HEAD + w->elements.len + w->data.len + ELEMENT_SIZE +
                 key.len + value.len;
    int rc = 0;

    ASSERT(key.len > 0);
    if (w->has_one_leaf) {
        if (w->n_elements == UINT16_MAX) {
            return ERR_TOO_LARGE;
        }
    } else if (w->n_elements > 0 && len > PAGE_SIZE) {
        rc = end_leaf(w);
    }
    if (w->n_elements == 0) {
        struct bolt_child *c = add_child(w);

        ASSERT(w->has_one_leaf || key.len <= BOLT_KEY_MAX);
        c->key_len = (uint8_t)min_u64(key.len, BOLT_KEY_MAX);
        memcpy(c->key, key.data, c->key_len);
    }
    add_leaf_element(w, 0, key, value);
    return rc;
}

/* --- writing the branches of a bbolt tree --- */

static void add_branch_element(struct bolt_writer *w,
                               const struct bolt_child *c)
{
    uint8_t e[ELEMENT_SIZE];

    put_le(e, w->data.len, 4);
    put_le(e + 4, c->key_len, 4);
    put_le(e + 8, c->page, 8);
    buf_append(&w->elements, e, sizeof(e));
    buf_append(&w->data, c->key, c->key_len);
    w->n_elements++;
}

/* Build the next level of the tree. We create branches that point to the pages
 * in w->children, and then replace that list with the new branches. */
static void add_level(struct bolt_writer *w)
{
    size_t n = w->n_children;
    size_t n_branches = (n + CHILDREN_MAX - 1) / CHILDREN_MAX;
    size_t from = 0;

    for (size_t i = 0; i < n_branches; i++) {
        size_t to = (i + 1) * n / n_branches;
        struct bolt_child branch = w->children[from];

        ASSERT(to - from >= 2);
        for (; from < to; from++) {
            add_branch_element(w, &w->children[from]);
        }
        branch.page = add_page(w, PAGE_BRANCH, 0);
        w->children[i] = branch;
    }
    w->n_children = n_branches;
}

int bolt_writer_end_bucket(struct bolt_writer *w, const char *name)
{
    uint8_t bucket[BUCKET_SIZE] = {};
    uint8_t len = (uint8_t)strlen(name);
    int rc;

    if (w->n_children == 0) {
        add_child(w)->key_len = 0; /* an empty leaf */
    }
    rc = end_leaf(w);
    while (w->n_children > 1) {
        add_level(w);
    }
    put_le(bucket, w->children[0].page, 8);
    w->n_children = 0;
    w->has_one_leaf = false;
    buf_append_byte(&w->buckets, len);
    buf_append(&w->buckets, name, len);
    buf_append(&w->buckets, bucket, sizeof(bucket));
    return rc;
}

/* --- writing the root and metadata of a bbolt file --- */

/* Add the leaf that lists the buckets. */
static uint64_t add_root(struct bolt_writer *w)
{
    const uint8_t *p = w->buckets.data;
    const uint8_t *end = p + w->buckets.len;

    while (p < end) {
        struct bytes name = {p + 1, p[0]};

        p += 1 + name.len;
        add_leaf_element(w, ELEMENT_IS_BUCKET, name,
                         (struct bytes){p, BUCKET_SIZE});
        p += BUCKET_SIZE;
    }
    return add_page(w, PAGE_LEAF, 4);
}

static void put_meta_page(const struct bolt_writer *w, uint64_t txid,
                          uint64_t root, uint64_t freelist, uint8_t *page)
{
    memset(page, 0, PAGE_SIZE);
    put_page_head(page, txid % 2, PAGE_META, 0, 1);
    put_le(page + PAGE_HEAD, META_MAGIC, 4);
    put_le(page + PAGE_HEAD + 4, META_VERSION, 4);
    put_le(page + META_PAGE_SIZE, PAGE_SIZE, 4);
    put_le(page + META_ROOT, root, 8);
    put_le(page + META_FREELIST, freelist, 8);
    put_le(page + META_N_PAGES, w->n_pages, 8);
    put_le(page + META_TXID, txid, 8);
    put_le(page + META_CHECKSUM, meta_checksum(page), 8);
}

int bolt_writer_finish(struct bolt_writer *w, uint64_t *size)
{
    uint8_t meta[2 * PAGE_SIZE];
    uint64_t root = add_root(w);
    uint64_t freelist = add_page(w, PAGE_FREELIST, 0);
    int rc = write_out(w);

    put_meta_page(w, 2, root, freelist, meta);
    put_meta_page(w, 1, root, freelist, meta + PAGE_SIZE);
    *size = w->n_pages * PAGE_SIZE;
    return rc < 0 ? rc : vfs_pwrite(w->file, meta, sizeof(meta), 0);
}
