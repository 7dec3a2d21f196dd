/* The format of bbolt's files, in which etcd stores its state.
 *
 * A file is a sequence of pages of equal size, at least 512 bytes. Pages 0 and
 * 1 have the metadata of the last two transactions. The valid page with the
 * higher transaction number is used. Each other page is a node of a B+ tree, a
 * list of free pages, or free. A node that is too large continues in the pages
 * after its first.
 *
 * Each line has an offset, a size in bytes, and the content:
 *
 *   page      0   8  number of this page
 *             8   2  kind: PAGE_BRANCH, ...
 *            10   2  number of elements
 *            12   4  number of further pages of the same node
 *            16      elements, then the keys and values
 *
 *   metadata 16   4  magic number
 *            20   4  version, 2
 *            24   4  page size
 *            28   4  0
 *            32  16  the root bucket, as in a bucket's value
 *            48   8  page with the list of free pages; 2^64 - 1 if none
 *            56   8  number of pages in use, from the beginning of the file
 *            64   8  number of the transaction
 *            72   8  FNV-1a of bytes 16 to 71
 *
 *   element   0   4  1 if the value is a bucket, otherwise 0
 *   of a      4   4  offset of the key from this element
 *   leaf      8   4  length of the key
 *            12   4  length of the value, which follows the key
 *
 *   element   0   4  offset of the key from this element
 *   of a      4   4  length of the key, which is the first one in the child
 *   branch    8   8  page of the child
 *
 *   bucket    0   8  page of the tree's root; 0 if the tree is a single leaf,
 *                    which then follows the bucket
 *             8   8  a sequence number, which etcd does not use
 *
 * Integers have the byte order of the machine that wrote the file, which is
 * nearly always little-endian. Keys are ordered by their bytes.
 *
 * Private to src/backup.
 *
 * Counterpart: go.etcd.io/bbolt internal/common page.go, meta.go, bucket.go. */

#ifndef SRC_BACKUP_BOLT_FORMAT_H
#define SRC_BACKUP_BOLT_FORMAT_H

#include "src/base/endian.h"

#define PAGE_SIZE_MIN 512
#define PAGE_SIZE_MAX 65536

#define PAGE_SIZE_WRITTEN 4096 /* the page size in files that we write */

#define PAGE_HEAD    16
#define ELEMENT_SIZE 16
#define BUCKET_SIZE  16

enum page_kind {
    PAGE_BRANCH = 1,
    PAGE_LEAF = 2,
    PAGE_META = 4,
    PAGE_FREELIST = 16,
};

#define ELEMENT_IS_BUCKET 1U

#define META_MAGIC   0xed0cdaedU
#define META_VERSION 2
#define META_END     80 /* where the metadata ends in its page */

/* Offsets of the metadata fields, counted from the start of the page. */
#define META_PAGE_SIZE 24
#define META_ROOT      32
#define META_FREELIST  48
#define META_N_PAGES   56
#define META_TXID      64
#define META_CHECKSUM  72

/* Return the checksum of the metadata in a page. */
static inline uint64_t meta_checksum(const uint8_t *page)
{
    uint64_t h = UINT64_C(0xcbf29ce484222325);

    for (unsigned i = PAGE_HEAD; i < META_CHECKSUM; i++) {
        h = (h ^ page[i]) * UINT64_C(0x100000001b3);
    }
    return h;
}

#endif /* SRC_BACKUP_BOLT_FORMAT_H */
