/* Reads a bbolt file (see bolt_reader.h). The format is described in
 * bolt_format.h.
 *
 * In a damaged file, the pages can point to each other in a loop. To be sure
 * that we finish, we require the keys to ascend, and we limit a tree's height
 * and its number of nodes. */

#include "src/backup/bolt_reader.h"

#include <inttypes.h>

#include "proto/raftpb.h"
#include "src/backup/bolt_format.h"
#include "src/base/alloc.h"
#include "src/base/bounds.h"
#include "src/base/text.h"
#include "src/kv/kvstore.h"

/* Maximum height of a tree. No real file gets this deep, even if every branch
 * has only two children. */
#define DEPTH_MAX 48

/* Memory limit for a leaf and all branches above it, which we hold at the same
 * time. bbolt may put four values of the maximum size into one leaf. */
#define NODE_BYTES_MAX (4 * (VALUE_SIZE_LIMIT + MiB))

static int damaged(const struct bolt_reader *r, uint64_t page, const char *what)
{
    return errmsg_text(r->em, ERR_DAMAGED,
                       "the database is damaged at page %" PRIu64 ": %s", page,
                       what);
}

/* --- reading the metadata of a bbolt file --- */

static uint64_t page_size_of(const uint8_t *page)
{
    return get_le(page + META_PAGE_SIZE, 4);
}

static bool is_valid_meta(const uint8_t *page)
{
    uint64_t size = page_size_of(page);

    return get_le(page + PAGE_HEAD, 4) == META_MAGIC &&
           get_le(page + PAGE_HEAD + 4, 4) == META_VERSION &&
           size >= PAGE_SIZE_MIN && size <= PAGE_SIZE_MAX &&
           (size & (size - 1)) == 0 &&
           get_le(page + META_CHECKSUM, 8) == meta_checksum(page);
}

/* Read the metadata page at `off`. Adopt it if it is valid and newer than any
 * that we have seen. */
static int try_meta(struct bolt_reader *r, uint64_t off, uint64_t size,
                    uint64_t *txid)
{
    uint8_t page[META_END];
    int rc = 0;

    if (off + sizeof(page) > size) {
        return 0;
    }
    rc = r->file->ops->read(r->file, page, sizeof(page), off, r->em);
    if (rc == 0 && is_valid_meta(page) &&
        (off == 0 || page_size_of(page) == off) &&
        (r->page_size == 0 || get_le(page + META_TXID, 8) > *txid)) {
        r->page_size = page_size_of(page);
        r->n_pages = get_le(page + META_N_PAGES, 8);
        memcpy(r->root, page + META_ROOT, sizeof(r->root));
        *txid = get_le(page + META_TXID, 8);
    }
    return rc;
}

int bolt_reader_open(struct bolt_reader *r, struct raft_file *file,
                     uint64_t size, struct errmsg *em)
{
    uint64_t txid = 0;
    int rc;

    *r = (struct bolt_reader){.file = file, .em = em};
    rc = try_meta(r, 0, size, &txid);
    if (rc == 0 && r->page_size > 0) {
        rc = try_meta(r, r->page_size, size, &txid);
    }
    /* If the first metadata page is damaged, we do not know the page size. So
     * we look for the second one at every offset where it could be. */
    for (uint64_t at = PAGE_SIZE_MIN;
         rc == 0 && r->page_size == 0 && at <= PAGE_SIZE_MAX; at *= 2) {
        rc = try_meta(r, at, size, &txid);
    }
    if (rc < 0) {
        return rc;
    }
    if (r->page_size == 0) {
        return errmsg_text(
            em, ERR_DAMAGED,
            "the database is damaged: both metadata pages are invalid");
    }
    if (r->n_pages > size / r->page_size) {
        return errmsg_text(em, ERR_DAMAGED,
                           "the database is incomplete: it has %" PRIu64
                           " of %" PRIu64 " bytes",
                           size, r->n_pages * r->page_size);
    }
    return 0;
}

void bolt_reader_release(struct bolt_reader *r)
{
    buf_release(&r->last_key);
}

/* --- reading the trees of a bbolt file --- */

struct node {
    uint64_t page;
    struct bytes bytes; /* the whole node, including the page header */
    unsigned depth;
};

/* A callback for the entries in a tree. Depending on `takes_buckets`, it sees
 * either only the nested buckets or only the ordinary keys. */
struct visitor {
    bool takes_buckets;
    bolt_entry_cb *cb;
    void *arg;
};

static int walk(struct bolt_reader *r, const struct node *n,
                const struct visitor *v);

/* Read the node that starts at `page`. The caller must free out->data. */
static int read_node(struct bolt_reader *r, uint64_t page, struct bytes *out)
{
    uint8_t head[PAGE_HEAD];
    uint64_t n_pages;
    uint8_t *p;
    int rc;

    if (page < 2 || page >= r->n_pages) {
        return damaged(r, page, "the file has no such page");
    }
    rc = r->file->ops->read(r->file, head, sizeof(head), page * r->page_size,
                            r->em);
    if (rc < 0) {
        return rc;
    }
    n_pages = get_le(head + 12, 4) + 1;
    if (get_le(head, 8) != page || n_pages > r->n_pages - page) {
        return damaged(r, page, "invalid page header");
    }
    if (n_pages > (NODE_BYTES_MAX - r->held) / r->page_size) {
        return damaged(r, page, "the page is too large");
    }
    *out = (struct bytes){nullptr, (size_t)(n_pages * r->page_size)};
    p = xmalloc(out->len);
    out->data = p;
    rc = r->file->ops->read(r->file, p, out->len, page * r->page_size, r->em);
    if (rc < 0) {
        xfree(p);
    }
    return rc;
}

static int walk_page(struct bolt_reader *r, uint64_t page, unsigned depth,
                     const struct visitor *v)
{
    struct node n = {.page = page, .depth = depth};
    int rc;

    if (depth > DEPTH_MAX || ++r->n_read > r->n_pages) {
        return damaged(r, page, "the pages form a cycle");
    }
    rc = read_node(r, page, &n.bytes);
    if (rc == 0) {
        r->held += n.bytes.len;
        rc = walk(r, &n, v);
        r->held -= n.bytes.len;
        xfree((void *)(uintptr_t)n.bytes.data);
    }
    return rc;
}

/* Point *out at the `len` bytes that start `pos` bytes after `element`. Returns
 * false if they do not lie within the node. */
static bool find_data(const struct node *n, const uint8_t *element,
                      uint64_t pos, uint64_t len, struct bytes *out)
{
    uint64_t at = (uint64_t)(element - n->bytes.data) + pos;

    if (at > n->bytes.len || len > n->bytes.len - at) {
        return false;
    }
    *out = (struct bytes){n->bytes.data + at, (size_t)len};
    return true;
}

static bool is_after_last(struct bolt_reader *r, struct bytes key)
{
    bool is_after =
        !r->has_key || key_compare(buf_bytes(&r->last_key), key) < 0;

    r->has_key = true;
    buf_reset(&r->last_key);
    buf_append(&r->last_key, key.data, key.len);
    return is_after;
}

static int take_leaf_element(struct bolt_reader *r, const struct node *n,
                             const uint8_t *e, const struct visitor *v)
{
    bool is_bucket = (get_le(e, 4) & ELEMENT_IS_BUCKET) != 0;
    uint64_t key_len = get_le(e + 8, 4);
    struct bytes both;
    struct bytes key;

    if (!find_data(n, e, get_le(e + 4, 4), key_len + get_le(e + 12, 4),
                   &both)) {
        return damaged(r, n->page, "a key or value ends outside the page");
    }
    key = (struct bytes){both.data, (size_t)key_len};
    if (!is_after_last(r, key)) {
        return damaged(r, n->page, "the keys are not in order");
    }
    if (is_bucket != v->takes_buckets) {
        return 0;
    }
    return v->cb(
        v->arg, key,
        (struct bytes){both.data + key_len, both.len - (size_t)key_len});
}

static int walk(struct bolt_reader *r, const struct node *n,
                const struct visitor *v)
{
    uint64_t kind = get_le(n->bytes.data + 8, 2);
    size_t n_elements = (size_t)get_le(n->bytes.data + 10, 2);
    int rc = 0;

    if ((kind != PAGE_LEAF && kind != PAGE_BRANCH) ||
        n_elements > (n->bytes.len - PAGE_HEAD) / ELEMENT_SIZE) {
        return damaged(r, n->page, "not a page with keys");
    }
    for (size_t i = 0; i < n_elements && rc == 0; i++) {
        const uint8_t *e = n->bytes.data + PAGE_HEAD + i * ELEMENT_SIZE;

        rc = kind == PAGE_LEAF
                 ? take_leaf_element(r, n, e, v)
                 : walk_page(r, get_le(e + 8, 8), n->depth + 1, v);
    }
    return rc;
}

/* Visit all entries in a bucket. `bucket` is the encoded value that points to
 * its tree (see bolt_format.h). */
static int walk_bucket(struct bolt_reader *r, struct bytes bucket,
                       const struct visitor *v)
{
    uint64_t page;

    r->n_read = 0;
    r->has_key = false;
    if (bucket.len < BUCKET_SIZE) {
        return damaged(r, 0, "a bucket has no root page");
    }
    page = get_le(bucket.data, 8);
    if (page != 0) {
        return walk_page(r, page, 0, v);
    }
    if (bucket.len < BUCKET_SIZE + PAGE_HEAD ||
        get_le(bucket.data + BUCKET_SIZE + 8, 2) != PAGE_LEAF) {
        return damaged(r, 0, "a bucket has no content");
    }
    return walk(r,
                &(struct node){.bytes = {bucket.data + BUCKET_SIZE,
                                         bucket.len - BUCKET_SIZE}},
                v);
}

/* --- reading the buckets of a bbolt file --- */

struct search {
    const char *name;
    struct buf bucket; /* receives the value stored under `name` */
};

static int look_at_bucket(void *arg, struct bytes key, struct bytes value)
{
    struct search *s = arg;

    if (text_is(key, s->name)) {
        buf_append(&s->bucket, value.data, value.len);
    }
    return 0;
}

int bolt_reader_each(struct bolt_reader *r, const char *bucket,
                     bolt_entry_cb *cb, void *arg)
{
    struct search s = {.name = bucket};
    const struct visitor buckets = {true, look_at_bucket, &s};
    /* Buckets inside a bucket are ignored, because etcd has none. */
    const struct visitor entries = {false, cb, arg};
    int rc;

    rc = walk_bucket(r, (struct bytes){r->root, sizeof(r->root)}, &buckets);
    if (rc == 0) {
        rc = s.bucket.len == 0 ? ERR_NOT_FOUND
                               : walk_bucket(r, buf_bytes(&s.bucket), &entries);
    }
    buf_release(&s.bucket);
    return rc;
}
