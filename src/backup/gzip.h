/* gzip [RFC 1952] for files of struct vfs, with zlib.
 *
 * A file may consist of several gzip streams, called parts, each with its own
 * checksum. A stream remains readable if later ones are damaged. */

#ifndef SRC_BACKUP_GZIP_H
#define SRC_BACKUP_GZIP_H

#include <zlib.h>

#include "src/base/buf.h"

#define GZIP_MAGIC "\x1f\x8b" /* first bytes of a stream */

struct vfs_file;

/* --- writing gzip files --- */

struct gzip_writer {
    struct vfs_file *file; /* borrowed */
    struct buf *memory;    /* gets the output if `file` is NULL */
    uint64_t at;           /* offset of the next write */
    /* First error of the file; later calls return it, too. */
    int rc;
    z_stream z;
    uint8_t *out;
};

/* How much time to spend on compression. */
enum gzip_effort {
    GZIP_SMALL,  /* normal compression: 40 MB of base64 text take 1.8 s */
    GZIP_QUICK,  /* Huffman codes only: 40 MB of base64 text take 0.7 s */
    GZIP_STORED, /* no compression: 40 MB of base64 text take 0.03 s */
};

/* Begin to write a gzip stream at the offset `at` of the file. Complete it with
 * gzip_end. */
void gzip_begin(struct gzip_writer *w, struct vfs_file *file, uint64_t at,
                enum gzip_effort effort);

/* Compress and write a piece. Returns 0 or -errno. */
int gzip_put(struct gzip_writer *w, struct bytes piece);

/* Write the end of the gzip stream, and free the memory. Does not sync the
 * file. Returns 0, or the first error since gzip_begin. */
int gzip_end(struct gzip_writer *w);

/* Append `text` to `b` as one gzip stream. */
void gzip_append(struct buf *b, struct bytes text, enum gzip_effort effort);

/* --- reading gzip files --- */

struct gzip_reader {
    struct vfs_file *file; /* borrowed */
    uint64_t at;           /* file offset of the next read */
    bool is_inside;        /* a gzip stream has begun */
    bool is_over;          /* the end of the gzip stream was reached */
    z_stream z;
    uint8_t *in;
};

void gzip_reader_init(struct gzip_reader *r, struct vfs_file *file);
void gzip_reader_release(struct gzip_reader *r);

/* Read the next bytes of a gzip stream. Returns 0 at its end, if its checksum
 * is right.
 *   ERR_EOF      there are no more streams
 *   ERR_TORN     the file ends within the stream
 *   ERR_DAMAGED  it is not gzip, or the checksum is wrong
 *   -errno */
MUST_CHECK int64_t gzip_read(struct gzip_reader *r, uint8_t *p, size_t len);

/* Uncompress the next gzip stream, and append it to `b`. Returns ERR_TOO_LARGE
 * if it does not fit, or the errors of gzip_read. Appends nothing after an
 * error. */
MUST_CHECK int gzip_read_part(struct gzip_reader *r, struct buf *b);

/* Return a file with the uncompressed content of `file`, which must be a single
 * gzip stream. `size` is the uncompressed size. Only sequential reading is
 * fast. vfs_close does not close `file`. */
struct vfs_file *gzip_view(struct vfs_file *file, uint64_t size);

#endif /* SRC_BACKUP_GZIP_H */
