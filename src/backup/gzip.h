/* Reads and writes gzip files [RFC 1952], using zlib on top of struct vfs_file.
 *
 * A file may consist of several gzip streams, which we also call parts. Each
 * stream has a separate checksum, so it stays readable if later ones are
 * damaged. */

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
    /* The first write error. All later calls return it, too. */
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

/* Start a gzip stream at offset `at` in the file. Finish it with gzip_end. */
void gzip_begin(struct gzip_writer *w, struct vfs_file *file, uint64_t at,
                enum gzip_effort effort);

/* Compress `piece` and add it to the stream. Returns 0 or -errno. */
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
    bool is_inside;        /* we have started to read a stream */
    bool is_over;          /* we have reached the end of that stream */
    z_stream z;
    uint8_t *in;
};

void gzip_reader_init(struct gzip_reader *r, struct vfs_file *file);
void gzip_reader_release(struct gzip_reader *r);

/* Decompress up to `len` bytes, and return how many we got. At the end of each
 * stream, we verify its checksum and return 0. Errors:
 *   ERR_EOF      there are no more streams
 *   ERR_TORN     the file ends in the middle of a stream
 *   ERR_DAMAGED  the data is not gzip, or the checksum is wrong
 *   -errno       the file could not be read */
MUST_CHECK int64_t gzip_read(struct gzip_reader *r, uint8_t *p, size_t len);

/* Decompress the next stream, and append it to `b`. Returns ERR_TOO_LARGE if it
 * does not fit, and otherwise fails like gzip_read. After an error, `b` has its
 * old content. */
MUST_CHECK int gzip_read_part(struct gzip_reader *r, struct buf *b);

/* Return a read-only file that decompresses `file` on demand. `file` must hold
 * a single gzip stream, which expands to `size` bytes. Only sequential reads
 * are fast. Closing the returned file does not close `file`. */
struct vfs_file *gzip_view(struct vfs_file *file, uint64_t size);

#endif /* SRC_BACKUP_GZIP_H */
